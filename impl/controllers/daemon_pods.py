"""The pods of a DaemonSet: on which nodes they belong, and how each is made for its node (pkg/controller/daemon/util)."""

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.pods import has_ended, is_deleted, pod_of
from kubeproof.impl.controllers.revisions import REVISION_LABEL
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.node_selectors import required_nodes
from kubeproof.impl.scheduler.plugins.tolerations import strict_taints, untolerated

GENERATION, GENERATION_LABEL = "deprecated.daemonset.template.generation", "pod-template-generation"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
TOLERATED = (
    ("not-ready", "NoExecute"),
    ("unreachable", "NoExecute"),
    ("disk-pressure", "NoSchedule"),
    ("memory-pressure", "NoSchedule"),
    ("pid-pressure", "NoSchedule"),
    ("unschedulable", "NoSchedule"),
)
"""Taints that keep no daemon away. Those of a silent node with the effect NoSchedule are not among them."""


class Fit(NamedTuple):
    """Whether a node is to have a pod, and whether one that is there may stay."""

    runs: bool
    stays: bool


class Placement:
    """Finds out where the pods of a DaemonSet belong. Free room on a node does not count."""

    def __init__(self, daemon_set: Object, bugs: Bugs = AS_RELEASED) -> None:
        self._bugs = bugs
        spec = daemon_set["spec"]["template"]["spec"]
        self._node_name = spec.get("nodeName", "")
        self._pod = PodInfo({"metadata": daemon_set["metadata"], "spec": spec | {"tolerations": _tolerations(spec)}})

    def fit(self, node: Object) -> Fit:
        """Labels must fit all the time; a taint NoSchedule keeps new pods away, and NoExecute ends those that are there."""
        info, required = ObjectInfo(node), required_nodes(self._pod)
        if self._node_name not in ("", info.name) or (required is not None and not required.matches(info)):
            return Fit(runs=False, stays=False)
        taints = [] if self._bugs.daemons_ignore_taints else untolerated(self._pod, strict_taints(info))
        return Fit(runs=not taints, stays=all(taint.effect != "NoExecute" for taint in taints))


def new_pod(daemon_set: Object, hash_: str, node: str) -> Object:
    """A pod that the scheduler can bind to one node only."""
    pod = pod_of(daemon_set["spec"]["template"], daemon_set)
    labels = labels_of(pod) | {GENERATION_LABEL: _generation(daemon_set)}
    if hash_:  # A revision that has lost its labels has none.
        labels[REVISION_LABEL] = hash_
    affinity = pod["spec"].get("affinity") or {}
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}]
    node_affinity = (affinity.get("nodeAffinity") or {}) | {REQUIRED: {"nodeSelectorTerms": terms}}
    spec = {"tolerations": _tolerations(pod["spec"]), "affinity": affinity | {"nodeAffinity": node_affinity}}
    return {"metadata": pod["metadata"] | {"labels": labels}, "spec": pod["spec"] | spec}


def is_updated(daemon_set: Object, hash_: str, pod: Object) -> bool:
    """Whether a pod has the present template. One that was adopted has not."""
    labels = labels_of(pod)
    return (hash_ != "" and labels.get(REVISION_LABEL) == hash_) or labels.get(GENERATION_LABEL) == _generation(daemon_set)


def by_target(pods: Iterable[Object]) -> dict[str, list[Object]]:
    """The pods by the nodes for which they were made, the oldest first. Those that have ended and are being deleted are gone."""
    found = defaultdict(list)
    for pod in sorted(pods, key=_age):
        if (node := target_of(pod)) and not (has_ended(pod) and is_deleted(pod)):
            found[node].append(pod)
    return dict(found)


def target_of(pod: Object) -> str:
    """The node for which a pod was made, or ""."""
    required = ((pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}).get(REQUIRED) or {}
    fields = [field for term in required.get("nodeSelectorTerms") or () for field in term.get("matchFields") or ()]
    names = (field["values"][0] for field in fields if field["key"] == "metadata.name" and field["operator"] == "In")
    return str(pod["spec"].get("nodeName") or next(names, ""))


def _age(pod: Object) -> tuple[bool, str, str]:
    return not pod["spec"].get("nodeName"), pod["metadata"]["creationTimestamp"], pod["metadata"]["name"]


def _generation(daemon_set: Object) -> str:
    return str((daemon_set["metadata"].get("annotations") or {}).get(GENERATION, "1"))


def _tolerations(spec: Object) -> list[Object]:
    """Those of the template, and those that let the pod stay on a node that does not work."""
    taints = (*TOLERATED, ("network-unavailable", "NoSchedule")) if spec.get("hostNetwork") else TOLERATED
    own = [{"key": f"node.kubernetes.io/{name}", "operator": "Exists", "effect": effect} for name, effect in taints]
    given = [_lasting(each) if _lasting(each) in own else each for each in spec.get("tolerations") or []]
    return [*given, *[each for each in own if each not in given]]


def _lasting(toleration: Object) -> Object:
    """The toleration without an end."""
    return {name: value for name, value in toleration.items() if name != "tolerationSeconds"}
