"""Namespaces do not use more than their quotas allow (plugin ResourceQuota).

A quota is enforced from its status. What an object is going to use is added to `status.used` by compare-and-swap before the
object is created, so that several API servers do not exceed the quota together. Only the quota controller counts down.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.admission.usage import usage_of
from kubeproof.impl.apiserver.admission.usage.objects import ObjectUsage
from kubeproof.impl.apiserver.admission.usage.scopes import is_about
from kubeproof.impl.apiserver.amounts import ZERO, Amounts, parsed, plus, shown
from kubeproof.impl.apiserver.context import SERVER, Admission, Context, Write
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.resource_quota import RESOURCE_QUOTA
from kubeproof.impl.apiserver.schema import load
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import update

IGNORED = ("events", "events.events.k8s.io")


class ResourceQuota(Admission):
    """Checks creations, and updates with which an object uses more than before. Dry runs are not counted."""

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def validate(self, write: Write, context: Context) -> Operation[None]:
        target = write.target
        if write.value is None or not target.namespace or target.kind.resource in IGNORED:
            return
        usage = usage_of(target.kind.resource)
        if not usage.may_grow(write):
            return
        quotas = self._caches.below(f"/resourcequotas/{target.namespace}")
        added = [(quota, _added(quota, write, usage, context.now)) for quota in quotas]
        for quota, amounts in added:
            _used(quota, write, amounts)
        for quota, amounts in added:
            if amounts and not context.dry_run:
                yield from _count(quota, write, amounts, context)
                if not context.bugs.failed_creations_stay_counted:
                    write.undo.append(_change(quota, partial(_without, added=amounts), context))


def _count(quota: Object, write: Write, added: Amounts, context: Context) -> Operation[None]:
    """Add to the usage of a quota. If somebody else has changed the quota meanwhile, it is checked again."""
    if context.bugs.quota_usage_overwritten:
        overwritten = _with_usage(quota, _used(quota, write, added))
        yield from storage.update(f"/resourcequotas/{write.target.namespace}/{quota['metadata']['name']}", lambda _: overwritten)
        return
    yield from _change(quota, lambda present: _used(present, write, added), context)


def _change(quota: Object, used: Callable[[Object], Amounts], context: Context) -> Operation[None]:
    """Write the usage of a quota, which is computed from its present state."""
    metadata = quota["metadata"]
    target = Target(RESOURCE_QUOTA, metadata["namespace"], metadata["name"], "status")

    def changed(stored: Object) -> Object:
        present = load(stored)
        return _with_usage(present, used(present))

    try:
        yield from update(target, changed, Admission(), replace(context, manager=SERVER))
    except ApiError as error:
        if error.reason != "NotFound":  # a quota that is deleted meanwhile limits nothing
            raise


def _with_usage(quota: Object, used: Amounts) -> Object:
    return quota | {"status": quota["status"] | {"used": {name: str(amount) for name, amount in used.items()}}}


def _without(quota: Object, added: Amounts) -> Amounts:
    """The usage of a quota without what has been added to it."""
    used = parsed(quota["status"].get("used"))
    less = {name: used[name].minus(amount) for name, amount in added.items() if name in used}
    return used | {name: max(amount, amount._replace(nanos=0)) for name, amount in less.items()}


def _added(quota: Object, write: Write, usage: ObjectUsage, now: str) -> Amounts:
    """Usage that a write adds to a quota. Raises ApiError if this cannot be known."""
    assert write.value is not None
    hard, name = quota["status"].get("hard", {}), quota["metadata"]["name"]
    limited = sorted(filter(usage.counts, hard))
    if not limited or not is_about(quota, write.value, usage):
        return {}
    if missing := usage.missing(write.value, limited):
        raise forbidden(write, f"failed quota: {name}: must specify {missing}")
    if not set(limited) <= quota["status"].get("used", {}).keys():
        raise forbidden(write, f"status unknown for quota: {name}, resources: {','.join(limited)}")
    added = usage.of(write.value, now)
    if write.old is not None and is_about(quota, write.old, usage):
        before = usage.of(write.old, now)
        added = {each: amount.minus(before.get(each, ZERO)) for each, amount in added.items()}
    return {each: amount for each, amount in added.items() if each in hard and amount.nanos > 0}


def _used(quota: Object, write: Write, added: Amounts) -> Amounts:
    """The usage of a quota after a write. Raises ApiError if it exceeds the quota. What has been allocated is always counted."""
    status = quota["status"]
    hard, before = parsed(status.get("hard")), parsed(status.get("used"))
    used = plus(before, added)
    exceeded = [name for name in added if name in hard and used[name].nanos > hard[name].nanos]
    if exceeded and write.target.subresource != "status":
        requested, present, limited = [
            shown({name: each[name] for name in exceeded if name in each}) for each in (added, before, hard)
        ]
        message = f"exceeded quota: {quota['metadata']['name']}, requested: {requested}, used: {present}, limited: {limited}"
        raise forbidden(write, message)
    return used
