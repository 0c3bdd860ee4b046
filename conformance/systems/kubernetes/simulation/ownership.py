"""What belongs to somebody stays as long as its owner, and what was taken away belongs to nobody else."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.simulation.broken import Broken
from kubeproof.conformance.systems.kubernetes.simulation.truth import Change, Object, Truth
from kubeproof.impl.control_plane.workloads.ownership import DONE, EXAMINED

ACCOUNT = "kubernetes.io/service-account.name"


class Ownership:
    """Looks at each change of the store."""

    def __init__(self, truth: Truth, checked: set[str]) -> None:
        self._truth, self._checked = truth, checked

    def take(self, change: Change) -> None:
        """Judge a change. Raises Broken."""
        if change.new is not None and change.new["kind"] == "Pod" and _is_examined(change.new):
            self._checked.add("released_pods_stay")
        if change.new is not None and change.new["kind"] in ("ConfigMap", "Secret") and any(_accounts(change.new)):
            self._checked.add("owned_objects_stay")
        if change.old is None or "deletionTimestamp" in change.old["metadata"]:
            return
        if change.new is not None and "deletionTimestamp" not in change.new["metadata"]:
            return
        kind, name = change.old["kind"], change.old["metadata"]["name"]
        if kind == "Pod" and _is_examined(change.old):
            raise Broken("released_pods_stay", f"{name} was deleted, though it was taken away from its ReplicaSet")
        for owner in _accounts(change.old) if kind in ("ConfigMap", "Secret") else ():
            if any(each["metadata"]["name"] == owner for each in self._truth.all("ServiceAccount")):
                raise Broken("owned_objects_stay", f"the {kind} {name} was deleted, though its ServiceAccount exists")


def _is_examined(pod: Object) -> bool:
    """Whether a pod is out of service, and was neither given back nor evicted."""
    labels, conditions = pod["metadata"].get("labels", {}), pod["status"].get("conditions") or ()
    return labels.get("app") == EXAMINED and DONE not in labels and all(each["type"] != "DisruptionTarget" for each in conditions)


def _accounts(value: Object) -> Iterator[str]:
    """The names of the ServiceAccounts to which an object belongs."""
    yield from [each["name"] for each in value["metadata"].get("ownerReferences") or () if each["kind"] == "ServiceAccount"]
    if name := (value["metadata"].get("annotations") or {}).get(ACCOUNT):
        yield name
