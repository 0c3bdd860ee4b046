"""Eviction: deletes a pod if its disruption budget allows it (kubernetes, pkg/registry/core/pod/storage/eviction.go)."""

from dataclasses import replace

from kubeproof.impl.apiserver import label_selectors, storage
from kubeproof.impl.apiserver.actions.subresources import CREATED, admitted
from kubeproof.impl.apiserver.bodies import object_of
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.delete_options import DeleteOptions
from kubeproof.impl.apiserver.deletion import delete
from kubeproof.impl.apiserver.errors import ApiError, Cause, bad_request, method_not_allowed
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry import pod_status
from kubeproof.impl.apiserver.registry.pod_conditions import set_condition
from kubeproof.impl.apiserver.registry.pod_disruption_budget import POD_DISRUPTION_BUDGET, set_allowance
from kubeproof.impl.apiserver.storage import ListOptions, NotFound, Operation, PreconditionFailed
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.writes import read

EVICTED = {
    "type": "DisruptionTarget",
    "status": "True",
    "reason": "EvictionByEvictionAPI",
    "message": "Eviction API: evicting",
}
EVICTION = Kind("policy", "v1", "Eviction", "evictions")
ENDED = ("Succeeded", "Failed")
WAITING_MAX = 2000
"""As many evictions may wait for the controller to notice them."""


def evict(admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Object]]:
    """Answer a request to /eviction."""
    if request.method != "POST":
        raise method_not_allowed()
    eviction = object_of(request, Target(EVICTION, target.namespace), context, same_versions=["policy/v1beta1"])
    if eviction["metadata"].get("name") != target.name:
        raise bad_request("name in URL does not match name in Eviction object")
    yield from admitted(admission, target, eviction, context)
    options = DeleteOptions.of(eviction.get("deleteOptions") or {})
    options = options._replace(dry_run=context.dry_run or options.dry_run)
    context = replace(context, dry_run=options.dry_run)
    while not (yield from _try_eviction(admission, target, options, context)):
        pass
    return 201, CREATED


def _try_eviction(admission: Admission, target: Target, options: DeleteOptions, context: Context) -> Operation[bool]:
    """Evict a pod. Returns False if it was pending, and has changed before its deletion.

    A pod that is pending or not ready bypasses its budget, so it is deleted only in the version that was read.
    """
    pod = yield from read(target)
    phase = pod["status"].get("phase")
    bypassed = None
    is_pending = False
    if not pod["metadata"].get("deletionTimestamp") and phase not in ENDED:
        if phase == "Pending":
            is_pending = True
        else:
            bypassed = yield from _ask_budget(pod, target, context)
    is_guarded = options.resource_version is None and (is_pending or bypassed is not None)
    if is_guarded:
        options = options._replace(resource_version=pod["metadata"]["resourceVersion"])
    try:
        yield from _announce_and_delete(admission, target, options, context)
    except ApiError as error:
        if error.code != 409 or not is_guarded:
            raise
        if bypassed:
            raise _still_processed(bypassed) from None
        if options.uid not in (None, pod["metadata"]["uid"]):
            raise
        return False
    return True


def _announce_and_delete(admission: Admission, target: Target, options: DeleteOptions, context: Context) -> Operation[None]:
    if not context.dry_run:
        announced = yield from _announce(target, options, context.now)
        if announced and options.resource_version is not None:
            options = options._replace(resource_version=announced["metadata"]["resourceVersion"])
    yield from delete(target, options, admission, context)


def _ask_budget(pod: Object, target: Target, context: Context) -> Operation[Object | None]:
    """Count the eviction in the budget of the pod, or return the budget that it bypasses. Raises ApiError if it is rejected."""
    while True:
        budget = yield from _budget(pod, target.namespace)
        if budget is None or _is_free(pod, budget):
            return budget
        _require_allowance(budget)
        if context.dry_run:
            return None
        status = dict(budget["status"])
        status["disruptedPods"] = (status.get("disruptedPods") or {}) | {target.name: context.now}
        changed = budget | {"status": status}
        set_allowance(changed, status["disruptionsAllowed"] - 1, context.now)
        try:
            yield from storage.replace(_budgets(target.namespace, budget["metadata"]["name"]).key, changed, budget)
        except PreconditionFailed, NotFound:
            continue
        return None


def _budgets(namespace: str, name: str = "") -> Target:
    return Target(POD_DISRUPTION_BUDGET, namespace, name)


def _budget(pod: Object, namespace: str) -> Operation[Object | None]:
    """The budget that covers a pod. In policy/v1 an empty selector covers all pods of the namespace, and an absent one none."""
    kind, labels = POD_DISRUPTION_BUDGET, pod["metadata"].get("labels") or {}
    found = yield from storage.list_(_budgets(namespace).key, ListOptions(True), kind.strategy.fields)
    covering = [each for each in found.items if label_selectors.selector_of(each["spec"].get("selector")).matches(labels)]
    if len(covering) > 1:
        message = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."
        raise ApiError(500, "", message)
    return covering[0] if covering else None


def _is_free(pod: Object, budget: Object) -> bool:
    """Whether the pod is not ready anyway, and the others are enough or need not be."""
    if any(each["type"] == "Ready" and each["status"] == "True" for each in pod["status"].get("conditions") or ()):
        return False
    status = budget["status"]
    wanted = status.get("desiredHealthy") or 0
    has_enough = 0 < wanted <= (status.get("currentHealthy") or 0)
    return has_enough or budget["spec"].get("unhealthyPodEvictionPolicy") == "AlwaysAllow"


def _require_allowance(budget: Object) -> None:
    name, status = budget["metadata"]["name"], budget["status"]
    allowed = status.get("disruptionsAllowed") or 0
    if (status.get("observedGeneration") or 0) < budget["metadata"].get("generation", 0):
        raise _still_processed(budget)
    if allowed < 0 or len(status.get("disruptedPods") or ()) > WAITING_MAX:
        message = f'poddisruptionbudget.policy "{name}" is forbidden: too many evictions not confirmed by PDB controller'
        raise ApiError(403, "Forbidden", message, group="policy", kind="poddisruptionbudget", name=name)
    if not allowed:
        healthy, current = status.get("desiredHealthy"), status.get("currentHealthy")
        raise _too_many(f"The disruption budget {name} needs {healthy} healthy pods and has {current} currently")


def _still_processed(budget: Object) -> ApiError:
    name = budget["metadata"]["name"]
    return _too_many(f"The disruption budget {name} is still being processed by the server.", retry_after=10)


def _too_many(cause: str, retry_after: int = 0) -> ApiError:
    message = "Cannot evict pod as it would violate the pod's disruption budget."
    causes = [Cause("", "DisruptionBudget", cause)]
    return ApiError(429, "TooManyRequests", message, causes=causes, retry_after=retry_after)


def _announce(target: Target, options: DeleteOptions, now: str) -> Operation[Object | None]:
    """Say in the status of the pod why it is deleted. Returns None if the pod does not meet the preconditions."""
    while True:
        pod = yield from read(target)
        if options.resource_version not in (None, pod["metadata"]["resourceVersion"]) or options.uid not in (
            None,
            pod["metadata"]["uid"],
        ):
            return None  # the deletion is going to reject it
        status = pod["status"] | {"conditions": list(pod["status"].get("conditions") or ())}
        set_condition(status, EVICTED, now)
        pod_status.carry_over(status, pod["status"])
        try:
            return (yield from storage.replace(target.key, pod | {"status": status}, pod))
        except PreconditionFailed, NotFound:
            continue
