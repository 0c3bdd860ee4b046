"""Validates an object as a release does: by the rules of its strategy, without those that the release lacks, and with its own."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL, LABEL_1035
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry import job_status, pod_status
from kubeproof.impl.apiserver.releases.fields import CONTAINERS, Match, find_fields, find_pod_fields
from kubeproof.impl.apiserver.releases.legacy_addresses import normalize_addresses
from kubeproof.impl.apiserver.releases.list_functions import check_list_functions
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Behaviour, Older, Release

SERVICE_NAMES = {
    "services": ("metadata.name",),
    "ingresses.networking.k8s.io": ("spec.defaultBackend.service.name", "spec.rules.http.paths.backend.service.name"),
}
SELINUX_POLICY = "securityContext.seLinuxChangePolicy"
STATIC_SUFFIX = ".static.k8s.io"


def validate(target: Target, value: Object, old: Object | None, context: Context) -> list[Cause]:
    """Return the problems of an object, and with an `old` one those of the change."""
    release = context.settings.release
    resource = target.kind.resource
    if (resource, target.subresource) == ("jobs.batch", "status") and Older.JOB_STATUS_UNRESTRICTED.applies(
        context.settings.minor
    ):
        return [*job_status.check_counters(value["status"])]
    if target.subresource == "resize" and not release.has(Behaviour.POD_LEVEL_RESIZE) and _has_pod_level_resources(old):
        return [forbidden_field("[]", "pods with pod-level resources cannot be resized")]
    if not release.has(Behaviour.STRICT_ADDRESSES):
        value = normalize_addresses(value, resource)
        old = old and normalize_addresses(old, resource)
    causes = [*target.kind.strategy.validate_with(value, old, target.subresource, context.libraries, context.warnings)]
    if causes:
        tolerated = {field.path for field in _find_tolerated(value, old, resource, release)}
        if Older.QOS_CLASS_MUTABLE.applies(context.settings.minor):
            tolerated.add("status.qosClass")
        causes = [cause for cause in causes if cause.field not in tolerated]
        if resource == "storageclasses.storage.k8s.io" and not release.has(Behaviour.STORAGE_CLASS_CHANGES_INVALID):
            causes = [*map(_forbid_change_of_class, causes)]
        if resource == "jobs.batch" and not release.has(Behaviour.SUSPENDED_JOBS_MUTABLE):
            causes = [*map(_blame_whole_template, causes)]
    if not target.subresource:
        # What the stored object already has stays valid, so that a cluster can be upgraded or downgraded.
        known = [*_check_object(old, resource, release)] if old else []
        causes += [cause for cause in _check_object(value, resource, release) if cause not in known]
        if not release.has(Behaviour.SELINUX_MOUNT_OPTION):
            causes += _check_selinux_policy(value, old, resource)
    if old and not causes:
        causes += _check_update(target, value, old, release)
    return causes


def _has_pod_level_resources(pod: Object | None) -> bool:
    return any(field.value for field in find_fields(pod, "spec.resources.requests|limits"))


def _find_tolerated(value: Object, old: Object | None, resource: str, release: Release) -> Iterator[Match]:
    """Yield the fields whose values the common rules reject and the release accepts."""
    if resource == "horizontalpodautoscalers.autoscaling" and release.has(Behaviour.AUTOSCALER_MINIMUM_OF_ZERO):
        yield from (field for field in find_fields(value, "spec.minReplicas") if field.value == 0)
    if not release.has(Behaviour.INIT_RESIZE_RESTART_REJECTED):
        policies = find_pod_fields(value, resource, "initContainers.resizePolicy.restartPolicy")
        yield from (field for field in policies if field.value == "RestartContainer")
    if resource == "pods" and not release.has(Behaviour.CONTAINER_RESTART_RULES):
        # The pod's policy decides alone, even for the status of a container that the pod does not have.
        for state in find_fields(old, "status.containerStatuses|initContainerStatuses.state"):
            if pod_status.may_restart({}, value["spec"], state.value.get("terminated", {}).get("exitCode", 0)):
                yield state


def _forbid_change_of_class(cause: Cause) -> Cause:
    if cause.field in ("parameters", "provisioner", "reclaimPolicy") and cause.message.endswith("field is immutable"):
        return forbidden_field(cause.field, f"updates to {cause.field} are forbidden.")
    return cause


def _blame_whole_template(cause: Cause) -> Cause:
    is_change = cause.field == "spec.template.spec" and cause.message.endswith("field is immutable")
    return cause._replace(field="spec.template") if is_change else cause


def _check_object(value: Object, resource: str, release: Release) -> Iterator[Cause]:
    if not release.has(Behaviour.RELAXED_SERVICE_NAMES):
        yield from _check_service_names(value, resource)
    if not release.has(Behaviour.CEL_LIST_FUNCTIONS):
        yield from check_list_functions(value, resource)
    if not release.has(Behaviour.RESTART_ALL_CONTAINERS):
        yield from _check_restart_rules(value, resource)
    if release.has(Behaviour.TEMPLATE_IMAGE_REFERENCE_REQUIRED) and resource != "pods":
        for image in find_pod_fields(value, resource, "volumes.image"):
            if not image.value.get("reference"):
                yield required(f"{image.path}.reference")
    if release.has(Behaviour.STATIC_ADMISSION_NAMES_RESERVED) and resource.endswith(".admissionregistration.k8s.io"):
        for name in find_fields(value, "metadata.name"):
            if name.value.endswith(STATIC_SUFFIX):
                yield invalid_value(name.path, name.value, f"only the API server's own files may use the suffix {STATIC_SUFFIX}")


def _check_selinux_policy(value: Object, old: Object | None, resource: str) -> Iterator[Cause]:
    """An object that is stored with any policy may get `MountOption`, even from `Recursive` (seLinuxChangePolicyInUse)."""
    for policy in find_pod_fields(value, resource, SELINUX_POLICY):
        if policy.value == "MountOption" and not any(find_pod_fields(old, resource, SELINUX_POLICY)):
            yield from checks.supports(policy.path, policy.value, ("Recursive",))


def _check_service_names(value: Object, resource: str) -> Iterator[Cause]:
    for pattern in SERVICE_NAMES.get(resource, ()):
        for name in find_fields(value, pattern):
            if not LABEL.problem(name.value):  # The strategy rejects the others.
                yield from checks.formed(name.path, name.value, LABEL_1035)


def _check_restart_rules(value: Object, resource: str) -> Iterator[Cause]:
    for rules in find_pod_fields(value, resource, "initContainers.restartPolicyRules"):
        if rules.value and rules.parent.get("restartPolicy") == "Always":
            yield forbidden_field(rules.path, "restartPolicyRules are not allowed for init containers with restart policy Always")
    for action in find_pod_fields(value, resource, f"{CONTAINERS}.restartPolicyRules.action"):
        if action.value == "RestartAllContainers":
            yield from checks.supports(action.path, action.value, ("Restart",))


def _check_update(target: Target, value: Object, old: Object, release: Release) -> Iterator[Cause]:
    """Yield the problems of an update that the common rules accept."""
    match target.kind.resource, target.subresource:
        case "jobs.batch", "" if not release.has(Behaviour.SUSPENDED_JOBS_MUTABLE):
            if old["status"].get("startTime") or _list_resources(value) != _list_resources(old):
                yield from checks.immutable("spec.template", value["spec"]["template"], old["spec"]["template"])
        case "pods", "status" if release.has(Behaviour.BOUND_PODS_NOT_NOMINATED) and old["spec"].get("nodeName"):
            nominated = value["status"].get("nominatedNodeName")
            if nominated and nominated != old["status"].get("nominatedNodeName"):
                yield forbidden_field("status.nominatedNodeName", "may not be set on pods that are already bound to a node")
        case "csinodes.storage.k8s.io", "" if not release.has(Behaviour.VOLUME_LIMITS_MUTABLE):
            before = {driver["name"]: driver for driver in old["spec"]["drivers"]}
            for driver in value["spec"]["drivers"]:
                yield from checks.immutable("spec.drivers", driver, before.get(driver["name"], driver))


def _list_resources(job: Object) -> list[Object]:
    return [field.value for field in find_pod_fields(job, "jobs.batch", f"{CONTAINERS}.resources")]
