"""Deleted claims, volumes and their attributes stay while they are used (plugin StorageObjectInUseProtection)."""

from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation

FINALIZERS = {
    "persistentvolumes": "kubernetes.io/pv-protection",
    "persistentvolumeclaims": "kubernetes.io/pvc-protection",
    "volumeattributesclasses.storage.k8s.io": "kubernetes.io/vac-protection",
}


class StorageObjectInUseProtection(Admission):
    """Adds a finalizer, which a controller removes when nobody uses the object."""

    resources = (*FINALIZERS,)

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is not None and write.old is None and not write.target.subresource:
            metadata, finalizer = write.value["metadata"], FINALIZERS[write.target.kind.resource]
            finalizers = metadata.get("finalizers", [])
            if finalizer not in finalizers:
                metadata["finalizers"] = [*finalizers, finalizer]
        return
        yield
