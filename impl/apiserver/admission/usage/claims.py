"""Counts claims and their storage, also by class (kubernetes, pkg/quota/v1/evaluator/core/persistent_volume_claims.go)."""

from kubeproof.impl.apiserver.admission.usage.objects import ObjectUsage
from kubeproof.impl.apiserver.admission.usage.scopes import selects
from kubeproof.impl.apiserver.amounts import ONE, Amounts, parsed
from kubeproof.impl.apiserver.context import Write
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.apiserver.strategy import Object

CLAIMS, STORAGE = "persistentvolumeclaims", "requests.storage"
OF_CLASS = ".storageclass.storage.k8s.io/"
BYTE = 10**9


class ClaimUsage(ObjectUsage):
    """A claim can grow. A driver may allocate more than it requests."""

    def __init__(self) -> None:
        self._names = frozenset({f"count/{CLAIMS}", CLAIMS, STORAGE})

    def counts(self, name: str) -> bool:
        return name in self._names or name.endswith((OF_CLASS + CLAIMS, OF_CLASS + STORAGE))

    def may_grow(self, write: Write) -> bool:
        return write.target.subresource in ("", "status")

    def of(self, value: Object, now: str) -> Amounts:  # noqa: ARG002
        usage = {f"count/{CLAIMS}": ONE, CLAIMS: ONE}
        requested = parsed(value["spec"].get("resources", {}).get("requests")).get("storage")
        if requested is not None:
            allocated = parsed(value["status"].get("allocatedResources")).get("storage", requested)
            usage[STORAGE] = max(requested, allocated, key=lambda each: each.nanos).rounded_up(BYTE)
        name = storage_class(value)
        return usage | {f"{name}{OF_CLASS}{each}": usage[each] for each in (CLAIMS, STORAGE) if name and each in usage}

    def is_in_scope(self, value: Object, scope: Object) -> bool:
        spec, status = value["spec"], value["status"]
        target = status.get("modifyVolumeStatus", {}).get("targetVolumeAttributesClassName")
        classes = {spec.get("volumeAttributesClassName"), status.get("currentVolumeAttributesClassName"), target} - {None, ""}
        return scope["scopeName"] == "VolumeAttributesClass" and any(selects(scope, each) for each in classes or {None})
