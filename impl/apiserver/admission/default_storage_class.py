"""Claims without a class get the default one (plugin DefaultStorageClass)."""

from kubeproof.impl.apiserver.admission.default_classes import newest_default
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.registry.persistent_volume_claim import OLD_CLASS
from kubeproof.impl.apiserver.storage import Operation, WatchCaches

IS_DEFAULT = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


class DefaultStorageClass(Admission):
    """Chooses the newest of the default classes, if there are any."""

    resources = ("persistentvolumeclaims",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or write.old is not None or write.target.subresource:
            return
        spec = write.value["spec"]
        if spec.get("storageClassName") is None and OLD_CLASS not in write.value["metadata"].get("annotations", {}):
            name = newest_default(self._caches.below("/storageclasses"), *IS_DEFAULT)
            if name is not None:
                spec["storageClassName"] = name
        return
        yield
