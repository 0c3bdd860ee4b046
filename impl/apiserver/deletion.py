"""Deletes objects, at once or in steps (apiserver, pkg/registry/rest/delete.go and pkg/registry/generic/registry/store.go).

Finalizers and a grace period keep an object: it is marked with the time of its deletion, and goes with the last finalizer, or by
another deletion with a grace period of 0.
"""

from dataclasses import replace

from kubeproof.impl.apiserver import metadata, storage
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.custom.conversion import in_version
from kubeproof.impl.apiserver.delete_options import FINALIZERS, DeleteOptions
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage import NotFound, Operation, PreconditionFailed, Preconditions
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import conflict, not_found
from kubeproof.impl.release import Behaviour


def delete(target: Target, options: DeleteOptions, admission: Admission, context: Context) -> Operation[tuple[Object, bool]]:
    """Delete an object. Returns the object if it is kept, or if its kind shows what is gone; otherwise a Status.

    Returns also whether it is gone.
    """
    context = replace(context, dry_run=context.dry_run or options.dry_run, options=options.given)
    marked: Object | None = None
    while True:
        try:
            old = yield from storage.get(target.key)
        except NotFound:
            return _answer_lost_race(target, marked), True
        _check(target, options._replace(uid=None) if context.bugs.uid_of_deletion_ignored else options, old)
        write = Write(target, None, (yield from in_version(target.kind, old, context)))
        yield from admission.validate(write, context)
        last, stays = _marked(target, old, options, context)
        try:
            if context.dry_run:
                return _dry_answer(
                    target, old, (yield from in_version(target.kind, last, context)) if stays else last, stays=stays
                ), not stays
            if not stays and options.resource_version is not None and _drops_last_finalizer(old, last):
                raise _report_lost_version(target, old)
            if last is not old:
                last = yield from storage.replace(target.key, last, old)
                marked = last
            if stays:
                yield from admission.finish(Write(target, last, old), context)
                return (yield from in_version(target.kind, last, context)), False
            required = Preconditions(resource_version=last["metadata"]["resourceVersion"])
            if context.bugs.deletion_ignores_new_finalizer and options.resource_version is None:
                required = Preconditions(uid=options.uid or "")  # Store.Delete passes on only the client's preconditions.
            last = yield from storage.delete(target.key, required, cached=last)
        except PreconditionFailed:
            continue
        except NotFound:
            return _answer_lost_race(target, marked), True
        yield from admission.finish(write, context)
        return _answer(target, last), True


def _check(target: Target, options: DeleteOptions, old: Object) -> None:
    for name, field, wanted in (("UID", "uid", options.uid), ("ResourceVersion", "resourceVersion", options.resource_version)):
        found = old["metadata"].get(field)
        if wanted is not None and wanted != found:
            message = f"the {name} in the precondition ({wanted}) does not match the {name} in record ({found})"
            raise conflict(target, message, is_precondition=not target.kind.strategy.marks_before_deletion)


def _marked(target: Target, old: Object, options: DeleteOptions, context: Context) -> tuple[Object, bool]:
    """The object after this deletion, and whether it stays. It is the old one if there is nothing to write."""
    strategy, before, now = target.kind.strategy, old["metadata"], context.now
    if before.get("deletionTimestamp") and strategy.ignores_deletion(old):
        return old, True
    value = old | {"metadata": dict(before)}
    marks = value["metadata"]
    wanted, present = strategy.grace_period(old, options.grace_period), before.get("deletionGracePeriodSeconds")
    if wanted is not None and before.get("deletionTimestamp") and present:  # a later deletion can only shorten the grace period
        grace = options.grace_period
        if grace is None or grace >= present:
            return old, True
        end = metadata.later(before["deletionTimestamp"], grace - present)
        ends_now = context.settings.exact_grace_periods and context.settings.release.has(Behaviour.SHORTENED_GRACE_ENDS_NOW)
        # The real server compares with a clock that has fractions of a second, so the present second has already begun.
        if ends_now and end <= now:
            end, grace = now, min(grace, 1)
        marks |= {"deletionTimestamp": end, "deletionGracePeriodSeconds": grace}
    else:
        grace = None if before.get("deletionTimestamp") else wanted
        if grace is not None:
            _mark(marks, metadata.later(now, grace), grace)
    finalizers = before.get("finalizers") or []
    if not before.get("deletionTimestamp"):
        finalizers = [*finalizers, *(each for each in strategy.finalizers_on_deletion if each not in finalizers)]
    marks["finalizers"] = _finalizers(strategy.default_propagation, finalizers, options.propagation)
    stays = strategy.is_kept(value) or (strategy.marks_before_deletion and not before.get("deletionTimestamp"))
    if grace is None and not stays:
        return old, False
    if not marks.get("deletionTimestamp"):
        _mark(marks, now, 0, keeps_generation=strategy.marks_before_deletion and context.settings.exact_definitions)
        strategy.mark_deleted(value, now)
    elif grace is None:
        marks["deletionGracePeriodSeconds"] = 0  # the first deletion of a namespace does not set it
    return value, stays or bool(grace)


def _mark(marks: Object, time: str, grace: int, *, keeps_generation: bool = False) -> None:
    marks |= {"deletionTimestamp": time, "deletionGracePeriodSeconds": grace}
    if marks.get("generation") and not keeps_generation:
        marks["generation"] += 1


def _finalizers(default: str | None, present: list[str], wanted: str | None) -> list[str]:
    """The finalizers after a deletion: those of the garbage collector follow the propagation policy."""
    policy = wanted or next((policy for policy, name in FINALIZERS.items() if name in present), default)
    others = [name for name in present if name not in FINALIZERS.values()]
    added = [FINALIZERS[policy]] if default and policy in FINALIZERS else []
    return present if {*others, *added} == {*present} else others + added


def _drops_last_finalizer(old: Object, last: Object) -> bool:
    """Whether an object that does not stay goes with its finalizer, without a write that marks it (errDeleteNow)."""
    return last is old and bool(old["metadata"].get("finalizers"))


def _report_lost_version(target: Target, old: Object) -> ApiError:
    """Store.Delete replaces the client's precondition by the version that the marking has written, which is none here."""
    found = old["metadata"]["resourceVersion"]
    return conflict(
        target,
        f"StorageError: invalid object, Code: 4, Key: /registry{target.key}, ResourceVersion: 0, AdditionalErrorMsg: "
        f"Precondition failed: ResourceVersion in precondition: , ResourceVersion in object meta: {found}",
    )


def _dry_answer(target: Target, old: Object, last: Object, *, stays: bool) -> Object:
    """The answer to a dry run. The real server shows an empty object for one that would go with its last finalizer."""
    if stays:
        return encode(last)
    if _drops_last_finalizer(old, last):
        return encode(target.kind.empty({}))
    return _answer(target, encode(last))


def _answer_lost_race(target: Target, marked: Object | None) -> Object:
    """A deletion that has marked its object succeeds even if another request removes it first (Store.Delete, ignoreNotFound).

    It returns the object as it has handed it to the storage, which has cleared the resourceVersion (PrepareObjectForStorage).
    """
    if marked is None:
        raise not_found(target) from None
    unversioned = {field: each for field, each in marked["metadata"].items() if field != "resourceVersion"}
    return _answer(target, marked | {"metadata": unversioned})


def _answer(target: Target, value: Object) -> Object:
    """The answer to the deletion of an object that is gone."""
    kind = target.kind
    if kind.strategy.returns_deleted:
        return value
    details = {"name": target.name, "group": kind.group, "kind": kind.plural, "uid": value["metadata"]["uid"]}
    shown = {field: each for field, each in details.items() if each}
    return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": shown}
