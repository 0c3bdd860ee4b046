"""Claims only grow if their class allows it (plugin PersistentVolumeClaimResize)."""

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.registry.persistent_volume_claim import requested_storage, storage_class
from kubeproof.impl.apiserver.storage import Operation

UNSUPPORTED = "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"


class PersistentVolumeClaimResize(Admission):
    """Rejects updates with which a claim requests more storage."""

    resources = ("persistentvolumeclaims",)

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        value, old = write.value, write.old
        if value is None or old is None or write.target.subresource:
            return
        if requested_storage(value) <= requested_storage(old):
            return
        if old["status"].get("phase") != "Bound":
            raise forbidden(write, "Only bound persistent volume claims can be expanded")
        name = storage_class(value)
        if not name or name != storage_class(old):
            raise forbidden(write, UNSUPPORTED)
        if not (yield from storage.get(f"/storageclasses/{name}", ignore_not_found=True)).get("allowVolumeExpansion"):
            raise forbidden(write, UNSUPPORTED)
