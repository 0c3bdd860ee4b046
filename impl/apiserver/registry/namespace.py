"""Namespace: it ends when what is in it has been deleted, and `spec.finalizers` is empty."""

from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.names import LABEL, finalizer_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

NAME_LABEL = "kubernetes.io/metadata.name"


class NamespaceStrategy(Strategy):
    """Only /finalize changes `spec.finalizers`, with which the namespace controller keeps a deleted namespace."""

    name_format = LABEL
    subresources = ("status", "finalize")
    returns_deleted = True
    marks_before_deletion = True
    deletes_collections = False

    def default(self, value: Object) -> None:
        _label(value["metadata"])
        fill(value["status"], phase="Active")

    def prepare_for_create(self, value: Object) -> None:
        finalizers = value["spec"].get("finalizers") or []
        value["spec"] = {"finalizers": finalizers if "kubernetes" in finalizers else [*finalizers, "kubernetes"]}
        value["status"] = {"phase": "Active"}
        _label(value["metadata"])  # a generated name is known only now

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        if subresource != "finalize":
            value["spec"] = old["spec"]
        if subresource != "status":
            value["status"] = old["status"]

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if old is None or subresource == "finalize":
            for number, finalizer in enumerate(value["spec"].get("finalizers") or ()):
                yield from finalizer_problems([finalizer], "spec.finalizers" if old is None else f"spec.finalizers[{number}]")
        elif subresource == "status":
            phase = "Terminating" if old["metadata"].get("deletionTimestamp") else "Active"
            if value["status"]["phase"] != phase:
                yield invalid_value("status.Phase", value["status"]["phase"], f"may only be {phase!r}")

    def fields(self, value: Object) -> Mapping[str, str]:
        phase = (value.get("status") or {}).get("phase", "")
        return {"metadata.name": value.get("metadata", {}).get("name", ""), "status.phase": phase}

    def mark_deleted(self, value: Object, now: str) -> None:  # noqa: ARG002
        value["metadata"].pop("deletionGracePeriodSeconds", None)
        value["status"] = value["status"] | {"phase": "Terminating"}

    def ignores_deletion(self, value: Object) -> bool:
        return bool((value.get("spec") or {}).get("finalizers"))

    def is_kept(self, value: Object) -> bool:
        return self.ignores_deletion(value) or super().is_kept(value)


def _label(metadata: Object) -> None:
    if metadata.get("name"):
        metadata["labels"] = (metadata.get("labels") or {}) | {NAME_LABEL: metadata["name"]}


NAMESPACE = Kind("", "v1", "Namespace", "namespaces", NamespaceStrategy(), namespaced=False, short_names=("ns",))
