"""Claims and volumes of pods (component-helpers, storage/volume)."""

from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo, Snapshot, remembered
from kubeproof.impl.scheduler.framework.infos import Object

CLASS_ANNOTATION = "volume.beta.kubernetes.io/storage-class"
BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
LATE = "WaitForFirstConsumer"


@remembered
def claim_names(pod: PodInfo) -> tuple[str, ...]:
    """The claims that a pod names."""
    volumes = [each.get("persistentVolumeClaim") for each in pod.spec.get("volumes") or ()]
    return tuple([each["claimName"] for each in volumes if each])


@remembered
def all_claim_names(pod: PodInfo) -> tuple[str, ...]:
    """Also the claims that are made for the pod alone."""
    names = [_claim_name(pod, each) for each in pod.spec.get("volumes") or ()]
    return tuple([name for name in names if name])


def _claim_name(pod: PodInfo, volume: Object) -> str | None:
    if volume.get("persistentVolumeClaim"):
        return str(volume["persistentVolumeClaim"]["claimName"])
    return f"{pod.name}-{volume['name']}" if volume.get("ephemeral") else None


def claim(snapshot: Snapshot, namespace: str, name: str) -> ObjectInfo | None:
    """A claim by its name."""
    return snapshot.get("persistentvolumeclaims", name, namespace)


def no_claim(name: str) -> str:
    """The reason if a claim does not exist."""
    return f'persistentvolumeclaim "{name}" not found'


def storage_class(snapshot: Snapshot, claim: ObjectInfo) -> ObjectInfo | None:
    """The class of a claim, if it has one that exists."""
    return snapshot.get("storageclasses", class_name(claim))


def class_name(info: ObjectInfo) -> str:
    """The name of the class of a claim or volume; "" if it has none. The annotation has precedence, even if it is empty."""
    return str(info.annotations.get(CLASS_ANNOTATION, info.spec.get("storageClassName") or ""))


def is_bound(claim: ObjectInfo) -> bool:
    """Whether the claim has its volume for good."""
    return bool(claim.spec.get("volumeName")) and BIND_COMPLETED in claim.annotations
