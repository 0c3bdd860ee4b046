"""Counts what the objects of a namespace use of a quota, and writes it into the quota's status.

The API server counts creations itself, from the status. So it is this controller that counts down when objects go, and that
corrects the usage in each period. See kubernetes, pkg/controller/resourcequota.
"""

from collections.abc import Iterable, Mapping
from functools import partial
from math import ceil

from kubeproof.impl.apiserver.admission.usage import usage_of
from kubeproof.impl.apiserver.admission.usage.scopes import is_about
from kubeproof.impl.apiserver.amounts import ZERO, Amounts, plus
from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched, no_keys, sent_unless_gone
from kubeproof.impl.client.requests import DEFINITIONS, PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS, SERVICES, Object, replace
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers.kinds import STORED, custom_kinds
from kubeproof.impl.controllers.options import Options
from kubeproof.impl.controllers.pods import has_ended

COUNTED = tuple([each for each in STORED if each.is_namespaced])
DEVICES = ".deviceclass.resource.k8s.io/devices"
"""Kubernetes counts these, too. The reference allocates none."""


def resource_quota(options: Options) -> Controller:
    """The controller for all quotas."""
    watches = [Watched(each.resource, partial(_quotas, each.name)) for each in COUNTED if each.resource != RESOURCE_QUOTAS]
    quotas = Watched(RESOURCE_QUOTAS, _changed)
    reconcile = partial(_reconcile, options.resource_quota_sync_period)
    return Controller("resourcequota-controller", (quotas, *watches, Watched(DEFINITIONS, no_keys)), reconcile, custom=_custom)


def _custom(view: View) -> Iterable[Watched]:
    return [Watched(each.resource, partial(_quotas, each.name)) for each in custom_kinds(view) if each.is_namespaced]


def _changed(view: View, change: Change) -> Iterable[Key]:
    """A quota whose limits have changed, or those that counted a deleted one. Scopes and status wait for the next period."""
    if change.new is None:
        return _quotas(RESOURCE_QUOTAS.plural, view, change)
    is_same = change.old is not None and change.old["spec"].get("hard") == change.new["spec"].get("hard")
    return () if is_same else (key_of(change.new),)


def _quotas(name: str, view: View, change: Change) -> Iterable[Key]:
    """The quotas of which an object used something that it does not use any more."""
    if change.old is None or (change.new and not _uses_less(change)):
        return ()
    quotas = view.select(RESOURCE_QUOTAS, by_namespace, key_of(change.value).namespace)
    return [key_of(each) for each in quotas if any(usage_of(name).counts(limit) for limit in each["status"].get("hard") or ())]


def _uses_less(change: Change) -> bool:
    """Whether an update may lower the usage (pkg/quota/v1/install, DefaultUpdateFilter)."""
    assert change.old
    assert change.new
    if change.resource == PODS:
        return _may_pod_use_less(change.old, change.new)
    if change.resource == SERVICES:
        types = {change.old["spec"]["type"], change.new["spec"]["type"]}
        return len(types) > 1 and not types.isdisjoint(("NodePort", "LoadBalancer"))
    return change.resource == PERSISTENT_VOLUME_CLAIMS  # Kubernetes compares two pointers here, which always differ.


def _may_pod_use_less(old: Object, new: Object) -> bool:
    """Whether a pod has ended, has got a deadline and so another scope, or reports that a container was resized."""
    if _is_over(new) and not _is_over(old):
        return True
    if ("activeDeadlineSeconds" in old["spec"]) != ("activeDeadlineSeconds" in new["spec"]):
        return True
    before, after = _list_allocations(old), _list_allocations(new)
    return any(after.get(container, resources) != resources for container, resources in before.items())


def _is_over(pod: Object) -> bool:
    return has_ended(pod) or pod["metadata"].get("deletionGracePeriodSeconds") == 0


def _list_allocations(pod: Object) -> dict[tuple[str, str], Object | None]:
    kinds = ("containerStatuses", "initContainerStatuses")
    return {(kind, status["name"]): status.get("resources") for kind in kinds for status in pod["status"].get(kind) or ()}


def _reconcile(period: float, view: View, _memory: None, key: Key, now: float) -> Step:
    quota = view.get(RESOURCE_QUOTAS, key)
    if quota is None:
        return None
    hard = quota["spec"].get("hard") or {}
    used = {name: str(amount) for name, amount in _used(view, quota, hard, now).items()}
    status = quota.get("status") or {}
    # A name that nothing counts, such as a kind that is not served, gets no usage instead of 0 (syncResourceQuota).
    usages = [usage_of(kind.name) for kind in (*COUNTED, *custom_kinds(view)) if kind.is_namespaced]
    counted = {
        name: amount for name, amount in used.items() if name.endswith(DEVICES) or any(usage.counts(name) for usage in usages)
    }
    used = {name: amount for name, amount in (status.get("used") or {}).items() if name in hard} | counted
    if (status.get("hard") or {}, status.get("used") or {}) != (hard, used):
        path = f"{RESOURCE_QUOTAS.path(*key)}/status"
        yield from sent_unless_gone(replace(path, quota | {"status": {"hard": hard, "used": used}}))
    return Next(after_s=period)


def _used(view: View, quota: Object, hard: Mapping[str, str], now: float) -> Amounts:
    """The usage of each resource that a quota limits."""
    moment = timestamp(ceil(now))  # A deadline has whole seconds, and has passed in any later fraction of its second.
    total: Amounts = dict.fromkeys(sorted(hard), ZERO)
    for resource, name, _ in (*COUNTED, *custom_kinds(view)):
        usage = usage_of(name)
        if any(map(usage.counts, hard)):
            for value in view.select(resource, by_namespace, quota["metadata"]["namespace"]):
                if is_about(quota, value, usage):
                    total = plus(total, {each: amount for each, amount in usage.of(value, moment).items() if each in hard})
    return total
