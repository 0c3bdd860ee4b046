"""Drops the fields that only later releases store (dropDisabledFields). schema/gated.py drops those that none stores."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.releases.fields import CONTAINERS, Match, find_fields, find_pod_fields
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Behaviour, Release

STATUSES = "containerStatuses|initContainerStatuses|ephemeralContainerStatuses"
FIELDS = {
    "csidrivers.storage.k8s.io": [(Behaviour.VOLUME_LIMITS_MUTABLE, "spec.nodeAllocatableUpdatePeriodSeconds")],
    "deployments.apps": [(Behaviour.TERMINATING_REPLICAS, "status.terminatingReplicas")],
    "horizontalpodautoscalers.autoscaling": [(Behaviour.AUTOSCALER_TOLERANCE, "spec.behavior.scaleUp|scaleDown.tolerance")],
    "nodes": [
        (Behaviour.DECLARED_FEATURES_REQUIRED, "status.declaredFeatures"),
        (Behaviour.USER_NAMESPACE_OF_NODE_STORED, "status.nodeInfo.runningInUserNamespace"),
    ],
    "pods": [
        (Behaviour.POD_LEVEL_RESIZE, "status.allocatedResources|resources"),
        (Behaviour.DEVICES_IN_POD_STATUS, "status.extendedResourceClaimStatus"),
        (Behaviour.DEVICES_IN_POD_STATUS, f"status.{STATUSES}.allocatedResourcesStatus"),
    ],
    "replicasets.apps": [(Behaviour.TERMINATING_REPLICAS, "status.terminatingReplicas")],
}
POD_FIELDS = (
    (Behaviour.CONTAINER_RESTART_RULES, f"{CONTAINERS}.restartPolicy|restartPolicyRules"),
    (Behaviour.ENV_FILES, f"{CONTAINERS}.env.valueFrom.fileKeyRef"),
    (Behaviour.HOSTNAME_OVERRIDE, "hostnameOverride"),
)


def drop_disabled_fields(value: Object, resource: str, release: Release) -> list[str]:
    """Remove them from a decoded object, and return their paths."""
    dropped = [*_find_disabled(value, resource, release)]
    for field in dropped:
        del field.parent[field.name]
    if not release.has(Behaviour.IMAGE_VOLUMES):
        dropped += _drop_image_volumes(value, resource)
    return [field.path for field in dropped]


def drop_pod_level_resize(pod: Object, old: Object, release: Release) -> None:
    """Remove the `spec.resources` that a resize adds, unless the release supports it (dropNonResizeUpdates)."""
    if not release.has(Behaviour.POD_LEVEL_RESIZE) and "resources" not in old["spec"]:
        pod["spec"].pop("resources", None)


def _find_disabled(value: Object, resource: str, release: Release) -> Iterator[Match]:
    for behaviour, pattern in FIELDS.get(resource, ()):
        if not release.has(behaviour):
            yield from find_fields(value, pattern)
    for behaviour, pattern in POD_FIELDS:
        if not release.has(behaviour):
            yield from (field for field in find_pod_fields(value, resource, pattern) if not _marks_sidecar(field))


def _marks_sidecar(field: Match) -> bool:
    return ".initContainers[" in field.path and field.value == "Always"


def _drop_image_volumes(value: Object, resource: str) -> list[Match]:
    """Remove the whole volumes, and their mounts."""
    images = [*find_pod_fields(value, resource, "volumes.image")]
    if not images:
        return []
    names = {image.parent.get("name") for image in images}
    for volumes in find_pod_fields(value, resource, "volumes"):
        _replace_list(volumes, [volume for volume in volumes.value if "image" not in volume])
    for mounts in find_pod_fields(value, resource, f"{CONTAINERS}.volumeMounts"):
        _replace_list(mounts, [mount for mount in mounts.value if mount.get("name") not in names])
    return images


def _replace_list(field: Match, entries: list[Object]) -> None:
    if entries:
        field.parent[field.name] = entries
    else:
        del field.parent[field.name]
