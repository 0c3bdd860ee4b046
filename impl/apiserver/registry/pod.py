"""Pod: containers that run together on a node."""

from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field
from kubeproof.impl.apiserver.registry import (
    pod_annotations,
    pod_containers,
    pod_level_resources,
    pod_resize,
    pod_scheduling,
    pod_spec,
    pod_status,
    pod_updates,
    pod_volumes,
)
from kubeproof.impl.apiserver.registry.pod_conditions import set_condition
from kubeproof.impl.apiserver.registry.pod_resources import quality_of_service
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

ENDED = ("Succeeded", "Failed")
GATED = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "SchedulingGated",
    "message": "Scheduling is blocked due to non-empty scheduling gates",
}
KEPT_BY_PARTS = ("labels", "annotations", "finalizers", "ownerReferences")
"""Metadata that /ephemeralcontainers and /resize do not change."""


class PodStrategy(Strategy):
    """A pod keeps nearly all of its specification; /resize and /ephemeralcontainers change the parts that they name."""

    keeps_generation = True
    returns_deleted = True
    subresources = ("status", "ephemeralcontainers", "resize")
    kept_by_status = ("deletionTimestamp", "ownerReferences")
    actions = ("attach", "binding", "eviction", "exec", "log", "portforward")

    def default(self, value: Object) -> None:
        spec = value["spec"]
        pod_spec.default(spec)
        fill(spec, enableServiceLinks=True)
        if spec["terminationGracePeriodSeconds"] < 0:
            spec["terminationGracePeriodSeconds"] = 1
        for _, container in pod_spec.all_containers(spec, ""):
            pod_containers.request_limits(container)
            for port in container.get("ports") or () if spec.get("hostNetwork") else ():
                port["hostPort"] = port.get("hostPort") or port.get("containerPort")
        pod_level_resources.default(spec)
        pod_status.default(value.get("status") or {})

    def prepare_for_create(self, value: Object) -> None:
        pod_spec.share_account(value["spec"])
        pod_scheduling.merge_label_keys(value["spec"], value["metadata"].get("labels") or {})
        pod_annotations.copy_app_armor(value)
        # A client that sends a class keeps it, whatever the resources are (GetPodQOS).
        qos_class = (value.get("status") or {}).get("qosClass") or quality_of_service(value["spec"])
        value["status"] = {"phase": "Pending", "qosClass": qos_class}
        if value["spec"].get("schedulingGates"):
            set_condition(value["status"], GATED, value["metadata"]["creationTimestamp"])

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        metadata, before = value["metadata"], old["metadata"]
        if subresource == "status":
            value["spec"] = old["spec"]
            metadata["ownerReferences"] = before.get("ownerReferences")
            pod_status.carry_over(value["status"], old["status"])
            return
        value["status"] = old["status"]
        if not subresource:
            pod_spec.share_account(value["spec"])
            return
        metadata |= {name: before.get(name) for name in KEPT_BY_PARTS}
        if subresource == "resize":
            value["spec"] = pod_resize.resized(value["spec"], old["spec"])
        else:
            value["spec"] = old["spec"] | {"ephemeralContainers": value["spec"].get("ephemeralContainers") or []}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        spec, annotations = value["spec"], value["metadata"].get("annotations") or {}
        yield from pod_annotations.problems(annotations, spec, "metadata.annotations")
        if old is not None and subresource != "resize":
            yield from pod_annotations.changes(annotations, old["metadata"].get("annotations") or {}, "metadata.annotations")
        if old is not None and subresource == "status":
            yield from pod_status.problems(value["status"], old["status"], spec)
            return
        yield from pod_spec.problems(spec, "spec", value["metadata"].get("name") or "")
        if not spec.get("serviceAccountName"):
            yield from pod_volumes.token_problems(spec.get("volumes") or (), "spec.volumes")
        yield from pod_spec.host_port_problems(spec, "spec", is_pod=True)
        for path, container in pod_spec.all_containers(spec, "spec"):
            yield from pod_containers.image_problems(container, path)
        if old is None:
            if spec.get("ephemeralContainers"):
                yield forbidden_field("spec.ephemeralContainers", "cannot be set on create")
            if spec.get("nodeName") and spec.get("schedulingGates"):
                yield forbidden_field("spec.nodeName", "cannot be set until all schedulingGates have been cleared")
        elif subresource == "resize":
            yield from pod_resize.problems(value, old)
        elif subresource == "ephemeralcontainers" and pod_annotations.MIRROR in annotations:
            yield forbidden_field("[]", "static pods do not support ephemeral containers")
        elif subresource == "ephemeralcontainers":
            yield from pod_updates.ephemeral_problems(spec, old["spec"])
        else:
            yield from pod_updates.problems(spec, old["spec"])

    def grace_period(self, value: Object, wanted: int | None) -> int:
        """A pod that no node runs goes at once."""
        spec = value["spec"]
        if not spec.get("nodeName") or value["status"].get("phase") in ENDED:
            return 0
        period: int = spec.get("terminationGracePeriodSeconds", 0) if wanted is None else wanted
        return period if period >= 0 else 1

    def fields(self, value: Object) -> Mapping[str, str]:
        spec, status = value.get("spec") or {}, value.get("status") or {}
        of_spec = {
            f"spec.{name}": spec.get(name) or "" for name in ("nodeName", "restartPolicy", "schedulerName", "serviceAccountName")
        }
        of_status = {f"status.{name}": status.get(name) or "" for name in ("phase", "podIP", "nominatedNodeName")}
        others = {"spec.hostNetwork": str(bool(spec.get("hostNetwork"))).lower(), "spec.host": of_spec["spec.nodeName"]}
        return {**super().fields(value), **of_spec, **of_status, **others, "status.podIPs": ""}


POD = Kind("", "v1", "Pod", "pods", PodStrategy(), short_names=("po",), categories=("all",))
