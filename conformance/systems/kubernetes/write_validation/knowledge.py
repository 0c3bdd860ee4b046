"""Knows each field of an object for as long as no logged write could have changed it, backwards as well as forwards.

A response, a client's read or a snapshot shows a whole state. `rewind` carries that back over one write, which costs only the
fields that changes.py names. `spread_knowledge` does so for all versions of an object, in both directions, and
logs/snapshots/origins.py for the start of the logs. Whether writes may be missing from the logs is for the callers to decide.
"""

from collections.abc import Sequence
from itertools import pairwise
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    ANYTHING,
    CONDITIONS,
    DELETION,
    EVERYTHING,
    FINALIZERS,
    GENERATION,
    GRACE_PERIOD,
    OWNERS,
    REPLICAS,
    SPEC,
    STATUS,
    Field,
    Knowledge,
    replace_field,
)
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.changes import (
    TOPOLOGY,
    list_changed,
    list_overwritten,
    list_side_effects,
)
from kubeproof.conformance.systems.kubernetes.write_validation.effects import (
    PARTS,
    REMOVED_FINALIZERS,
    apply_call,
    is_deletion,
    undo_call,
)
from kubeproof.conformance.systems.kubernetes.write_validation.versions import (
    ANY_REVISION,
    NO_BODY,
    NO_REACTION,
    NO_START,
    NO_WRITE,
    Version,
    remove_pod,
)
from kubeproof.impl.client.requests import POD_DISRUPTION_BUDGETS, PODS, RESOURCE_QUOTAS, Object
from kubeproof.impl.client.times import seconds

SELF_WRITTEN = (POD_DISRUPTION_BUDGETS, RESOURCE_QUOTAS)
"""The API server writes the status of these while it handles requests for other objects."""
RESOURCE_VERSION: Field = ("metadata", "resourceVersion")


def rewind(after: Knowledge, call: Call, *, was_deleted: bool = False) -> Knowledge:
    """Return what is known of an object before a call. It `was_deleted` if an earlier call has deleted or evicted it."""
    if at(call.response, "kind") == "Scale" and at(after.value, *REPLICAS) is not None:
        after = after.learn(REPLICAS, at(call.response, *REPLICAS) or 0)
    changed = list_changed(call)
    if not changed:
        return after
    before = Knowledge(undo_call(after.value, call, was_deleted=was_deleted), after.unknown).learn(RESOURCE_VERSION, ANY_REVISION)
    if not call.is_accepted:
        return before.forget(changed)
    if is_deletion(call):
        return _rewind_deletion(before.forget(list_side_effects(call)), after.value, call, was_deleted=was_deleted)
    if call.subresource == "binding":
        return before.forget([*list_side_effects(call), *[label for label in TOPOLOGY if at(after.value, *label)]])
    if changed == {OWNERS} and (adopter := _find_adopter(call)):
        return before.learn(OWNERS, [owner for owner in items(after.value, *OWNERS) if owner["uid"] != adopter] or None)
    if changed == {FINALIZERS} and call.sender and call.response and at(call.body, "metadata", REMOVED_FINALIZERS):
        return before  # A patch that changes nothing makes no version, so the object has had that finalizer.
    if _keeps_spec(call):
        before = before._replace(value=replace_field(before.value, SPEC, after.value.get("spec")))
        return before.forget(field for field in changed if field != GENERATION and field[:1] != SPEC)
    if call.sender and call.method == "PUT" and (generation := at(call.body, *GENERATION)):
        return before.forget(changed).learn(GENERATION, generation)
    return before.forget(changed)


def _rewind_deletion(before: Knowledge, deleted: Object, call: Call, *, was_deleted: bool) -> Knowledge:
    """Take back what a deletion has set, if its time shows that this one has marked the object."""
    if not at(deleted, *DELETION):
        return before
    if not {"orphan", "foregroundDeletion"}.isdisjoint(items(deleted, *FINALIZERS)):
        before = before.forget([FINALIZERS])
    options = at(call.body, "deleteOptions") or call.body
    # A shorter grace period replaces the deletionTimestamp, so the pod may have been terminating (BeforeDelete).
    may_shorten = call.resource == PODS and (options is None or at(options, "gracePeriodSeconds") is not None)
    if may_shorten and (at(before.value, *DELETION) or (at(deleted, *GRACE_PERIOD) or 0) <= 1):
        return before.forget([DELETION, GRACE_PERIOD, GENERATION])
    if was_deleted or at(before.value, *DELETION):
        return before.forget([FINALIZERS]) if at(options, "propagationPolicy") else before
    if before.has(GENERATION) and (generation := at(deleted, *GENERATION)):
        before = before.learn(GENERATION, max(1, generation - 1))
    return before


def _find_adopter(patch: Call) -> str:
    """Return the uid of the owner that a controller adds to an object, or "". The garbage collector only alters references."""
    owners = items(patch.body, *OWNERS)
    is_adoption = patch.method == "PATCH" and patch.sender not in ("", "generic-garbage-collector") and len(owners) == 1
    return str(owners[0]["uid"]) if is_adoption and patch.response and owners[0].get("controller") else ""


def _keeps_spec(call: Call) -> bool:
    """Whether the generation in a response shows that the write has left the spec. Pods have long had none."""
    generation = at(call.response, *GENERATION)
    if not generation or call.resource == PODS:
        return False
    is_repeated = call.method == "PUT" and call.base > 0 and generation == at(call.body, *GENERATION)
    return bool(generation == 1 or is_repeated)


def vet_origin(origin: Knowledge, start: float) -> Knowledge:
    """Return the state at the start of the logs, with nothing known if a later time in it reveals an unlogged write."""
    value = origin.value
    times = [seconds(value["metadata"]["creationTimestamp"])]
    if origin.has(DELETION) and (deleted := at(value, *DELETION)):
        times.append(seconds(deleted) - (at(value, *GRACE_PERIOD) or 0) + 1)  # It is rounded down.
    if value.get("kind") in ("Pod", "Node"):
        for condition in items(value, *CONDITIONS):
            if condition.get("lastTransitionTime") and origin.has((*CONDITIONS, condition["type"], "lastTransitionTime")):
                times.append(seconds(condition["lastTransitionTime"]))
    return origin.forget(EVERYTHING) if max(times) > start else origin


def shows_object(call: Call) -> bool:
    """Whether the response to a call has its whole object."""
    is_stored = call.is_accepted and bool(at(call.response, "metadata", "uid")) and read_revision(call.response) > 0
    return is_stored and at(call.response, "kind") not in PARTS


def is_creation(call: Call) -> bool:
    """Whether a call creates its object. Server-side apply does that with a patch."""
    return not call.subresource and (call.method == "POST" or call.code == 201)


def prepend_origin(versions: list[Version], start: float) -> None:
    """Give an object whose creation is not recorded its states from its creationTimestamp up to its first whole response."""
    origin = Version(versions[0].call, -inf, -inf, 0, inf, None, NO_START)
    versions.insert(0, origin)
    count = next((index for index, version in enumerate(versions) if version.lack in ("", NO_REACTION)), 0)
    first = versions[count]
    shown = None if is_creation(first.call) else first.value  # That would be a successor.
    if count and not first.value and shows_object(first.call):
        shown = first.call.response  # The removal of some kinds returns the object.
        if shown and first.call.resource == PODS and is_deletion(first.call) and at(shown, *DELETION):
            versions[count : count + 1] = remove_pod(first, shown)
    if shown:
        origin.began = seconds(shown["metadata"]["creationTimestamp"])
        origin.ended = origin.began + 1
        states = _list_earlier_states(versions[: count + 1], shown)
        doubted = vet_origin(states[0], start).unknown - states[0].unknown
        for version, state in zip(versions, states, strict=False):
            version.value, version.unknown = state.forget(doubted)
    origin.high = next((version.low for version in versions[1:] if version.low), inf) - 0.5  # A mark has no lower bound.
    origin.began = min(origin.began, versions[1].began)


def _list_earlier_states(versions: Sequence[Version], last: Object) -> list[Knowledge]:
    """Return what the value of the last of some versions tells of each of the others."""
    deletions = (
        index for index, version in enumerate(versions) if index and version.lack != NO_START and is_deletion(version.call)
    )
    first_deletion = next(deletions, inf)
    known = Knowledge(last).learn(RESOURCE_VERSION, ANY_REVISION)
    states = []
    for index in reversed(range(1, len(versions))):
        version = versions[index]
        call = version.call
        if version.lack != NO_START:  # Its call has only mentioned such a version, and has not made it.
            known = rewind(known, call, was_deleted=first_deletion < index)
        is_unlogged = version.lack == NO_START or call.method == "GET" or version.ended < call.began
        if call.resource in SELF_WRITTEN:
            known = known.forget([STATUS])
        elif is_unlogged and version.began > -inf:
            known = known.forget(EVERYTHING)
        states.append(known)
    return states[::-1]


def spread_knowledge(versions: Sequence[Version]) -> None:
    """Narrow the unknown fields of each uncertain version by the version before it, and then by the one after it."""
    for before, version in pairwise(versions):
        if version.lack and (known := before.knowledge) and (advanced := _advance(known, version)):
            _merge(version, advanced)
    for after, version in pairwise(reversed(versions)):
        is_derived = version.lack == NO_BODY or (version.lack == NO_START and version.call.is_logged and version.knowledge)
        if is_derived and (known := after.knowledge) and _is_made_by_call(after) and not is_deletion(after.call):
            _merge(version, rewind(known, after.call))


def _is_made_by_call(version: Version) -> bool:
    call = version.call
    return call.method != "GET" and call.began <= version.ended and call.resource not in SELF_WRITTEN


def _advance(before: Knowledge, version: Version) -> Knowledge | None:
    """Return what a version keeps of the one before it, with what its write tells."""
    call = version.call
    if version.lack == NO_WRITE and call.resource in SELF_WRITTEN:
        return before.forget([STATUS])
    if version.lack not in (NO_START, NO_BODY) or not version.value or version.low == call.base or call.method == "GET":
        return None
    if is_deletion(call):
        is_kept = version.lack == NO_START and before.has(FINALIZERS, DELETION, ("status", "phase"))
        return Knowledge(version.value, before.unknown) if is_kept else None
    before = before.learn(RESOURCE_VERSION, at(version.value, *RESOURCE_VERSION))
    try:
        return Knowledge(apply_call(before.value, call), before.unknown - list_overwritten(call))
    except UnknownEffect:
        # The write may have removed the last finalizer, and the object with it.
        may_remove = at(before.value, *DELETION) and not call.subresource
        return None if may_remove else before.learn(RESOURCE_VERSION, ANY_REVISION).forget(list_changed(call))


def _merge(version: Version, other: Knowledge) -> None:
    """Add to a version what another account of the same state knows."""
    if ANYTHING in other.unknown or at(other.value, "metadata", "uid") != at(version.value, "metadata", "uid"):
        return
    known = version.knowledge
    if known is None or other.unknown < known.unknown:
        known = other
    for field in known.unknown:
        is_condition = field[:2] == CONDITIONS and field != CONDITIONS
        if other.has(field) and not is_condition:
            known = known.learn(field, at(other.value, *field))
    version.value, version.unknown = known
