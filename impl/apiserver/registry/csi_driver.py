"""CSIDriver: how the cluster works with a volume driver."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

GROUP_POLICIES = ("File", "None", "ReadWriteOnceWithFSType")
LIFECYCLE_MODES = ("Ephemeral", "Persistent")


class CsiDriverStrategy(Strategy):
    """Volumes are attached, and live longer than pods, unless the driver says something else from the beginning."""

    updates_without_version = False
    returns_deleted = True

    def default(self, value: Object) -> None:
        spec = value["spec"]
        fill(spec, attachRequired=True, podInfoOnMount=False, storageCapacity=False, requiresRepublish=False, seLinuxMount=False)
        fill(spec, fsGroupPolicy="ReadWriteOnceWithFSType")
        spec["volumeLifecycleModes"] = spec.get("volumeLifecycleModes") or ["Persistent"]

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:  # noqa: ARG002
        """A new driver has no generation; its first change has number 1."""
        return bool(value["spec"] != old["spec"])

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec = value["spec"]
        yield from checks.supports("spec.fsGroupPolicy", spec["fsGroupPolicy"], GROUP_POLICIES)
        for mode in spec["volumeLifecycleModes"]:
            yield from checks.supports("spec.volumeLifecycleModes", mode, LIFECYCLE_MODES)
        if old is not None:
            yield from checks.immutable("spec.attachedRequired", spec["attachRequired"], old["spec"]["attachRequired"])
            modes = (each["spec"]["volumeLifecycleModes"] for each in (value, old))
            yield from checks.immutable("spec.volumeLifecycleModes", *modes)


CSI_DRIVER = Kind("storage.k8s.io", "v1", "CSIDriver", "csidrivers", CsiDriverStrategy(), namespaced=False)
