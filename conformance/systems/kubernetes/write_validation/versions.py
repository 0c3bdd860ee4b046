"""Derives the versions of one object from the calls that mention it, for store.py.

A response with a resourceVersion has an exact position in the history. Other writes, such as bindings, have only their times:
they are placed among the exact ones, and their effect is computed (effects.py). Where that is impossible, or where a call
mentions a version that no call has made, the history gets a version with a `lack`. It lasts until the next whole response.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate, product
from math import inf, nextafter
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect, is_final
from kubeproof.conformance.systems.kubernetes.objects.fields import at, labels, uid
from kubeproof.conformance.systems.kubernetes.objects.partial import ANYTHING, EVERYTHING, OWNERS, Field, Knowledge
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.changes import list_changed
from kubeproof.conformance.systems.kubernetes.write_validation.effects import (
    PARTS,
    apply_call,
    is_deletion,
    mark_evicted,
)
from kubeproof.impl.client.requests import CONFIG_MAPS, PODS, SECRETS, Object, Resource
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.kinds import BY_NAME
from kubeproof.impl.controllers.pods import is_ready, phase

ANY_REVISION = "0"
"""The resourceVersion of an object whose real one is not recorded."""
OPAQUE: dict[Resource, Object] = {
    CONFIG_MAPS: {"apiVersion": "v1", "kind": "ConfigMap"},
    SECRETS: {"apiVersion": "v1", "kind": "Secret", "type": "Opaque"},
}
"""Audit policies omit the bodies of these. Each has the fields that stand in for one."""
TYPES: dict[Resource, Object] = {
    stored.resource: {"apiVersion": version, "kind": kind}
    for (version, kind), stored in BY_NAME.items()
    if stored.resource.group_version.endswith(version)
}
"""Every stored object names its type, although a request need not."""
UNNAMED_S = 60
NO_BODY = "the body of a write"
NO_OUTCOME = "the outcome of a failed write"
NO_WRITE = "a write"
NO_START = "the earlier versions"
NO_REACTION = "the reactions to the first write"
NO_MATCH = "a usable snapshot"
"""The value is from a snapshot that is stale, too late or edited, so any of its fields may be wrong."""


@dataclass(eq=False, slots=True)
class Version:
    """A state of an object, or None if it is absent. It was stored between two times, at a revision from `low` to `high`."""

    call: Call
    began: float
    ended: float
    low: float
    high: float
    value: Object | None = None
    lack: str = ""
    """What the recording lacks to know this state. The value is then the last known one."""
    unknown: frozenset[Field] = EVERYTHING
    """The fields that a lack affects, as knowledge.py has narrowed them."""

    @property
    def knowledge(self) -> Knowledge | None:
        """What is known of an existing object, or None if no field is."""
        if not self.value or (self.lack and ANYTHING in self.unknown):
            return None
        return Knowledge(self.value, self.unknown if self.lack else frozenset())


Clean = Callable[[Version], Version]
"""Returns a version without its value if that is invalid."""


class Timeline:
    """Relates revisions and times: a revision is stored after all lower ones began, and before any higher one ended."""

    def __init__(self, calls: Iterable[Call]) -> None:
        writes = [call for call in calls if call.method != "GET" and call.is_accepted]
        # A patch or a deletion may return an old version, so its start proves nothing.
        points = sorted(
            (revision, call.began if call.method == "POST" or 0 < call.base < revision else -inf, call.ended)
            for call in writes
            if (revision := find_revision(call))
        )
        self._revisions = [0, *[revision for revision, _, _ in points], inf]
        self._starts = [-inf, *accumulate((began for _, began, _ in points), max)]
        self._ends = [*accumulate((ended for _, _, ended in reversed(points)), min, initial=inf), -inf][::-1]

    def place_revision(self, call: Call, revision: int) -> Version:
        """Return a version with a known revision, and the times that follow from it."""
        ended = min(call.ended, self._ends[bisect_left(self._revisions, revision)])
        began = self._starts[bisect_right(self._revisions, revision) - 1]
        return Version(call, min(began, ended), ended, revision, revision)

    def place_call(self, call: Call) -> Version:
        """Return a version with the times of a call, and the revisions that follow from them."""
        low = self._revisions[bisect_left(self._ends, call.began) - 1] + 0.5
        high = self._revisions[bisect_right(self._starts, call.ended)] - 0.5
        return Version(call, call.began, call.ended, low, max(low, high))


def find_revision(call: Call) -> int:
    """Return the revision of the version in a response, or 0. The removal of the last finalizer returns the one before."""
    revision = read_revision(call.response)
    if not revision or not call.key.name or (call.method in ("PUT", "PATCH") and _removes(call)):
        return 0
    return revision


def derive_versions(calls: Sequence[Call], timeline: Timeline, first: Version | None, clean: Clean) -> list[Version]:
    """Return the versions of an object in their order. `first` is its version before these calls, if one is known."""
    versions = [clean(first)] if first else []
    for version in _order(calls, timeline, first):
        before = versions[-1] if versions else None
        try:
            if before and len(versions) > 1 and _are_concurrent(before, version):
                # A watch may have delivered the effect of either write without that of the other.
                versions += map(clean, _evaluate(replace(version), versions[-2]))
            if before and _misjudges_deletion(before, version.call, calls):
                raise UnknownEffect("the object has outlived its deletion, so it was not as guessed")
            versions += map(clean, _evaluate(version, before))
        except UnknownEffect:
            versions.append(replace(version, value=before.value if before else None, lack=NO_BODY))
    return versions


def _misjudges_deletion(before: Version, call: Call, calls: Iterable[Call]) -> bool:
    """Whether a deletion would remove a partly guessed state, although a later response still has that object.

    The guess for an unknown field is its later value. But a pod that has ended, for example, is removed without a grace period.
    """
    old = before.value
    if not old or before.lack != NO_START or not (is_deletion(call) and call.is_accepted) or find_revision(call):
        return False
    later = (other.response for other in calls if other.began > call.ended and other.is_accepted)
    return any(at(response, "metadata", "uid") == uid(old) for response in later) and is_final(apply_call(old, call))


def _are_concurrent(first: Version, second: Version) -> bool:
    """Whether neither revisions nor times order two writes. A binding precedes what reacts to it."""
    if find_revision(first.call) or find_revision(second.call) or first.call.subresource == "binding":
        return False
    return first.value is not None and second.began < first.ended and not _removes(second.call)


def _order(calls: Sequence[Call], timeline: Timeline, first: Version | None) -> list[Version]:
    """Return a version without a value for each change that the calls show."""
    exact: dict[float, Version] = {}
    vague = []
    for call in calls:
        if call.method == "GET" or 300 <= call.code < 500:
            continue
        revision = find_revision(call)
        if not revision:
            vague.append(timeline.place_call(call))
        elif revision not in exact and revision != call.base:
            version = exact[revision] = timeline.place_revision(call, revision)
            version.began = min(max(version.began, call.began), version.ended)
        elif _removes(call):
            vague.append(timeline.place_call(call))
    ordered = sorted(exact.values(), key=attrgetter("low"))
    for version in vague:
        _narrow(version, ordered)
    _delay_deletions(vague)
    accepted = [version for version in vague if version.call.is_accepted] + ([first] if first else [])
    for call in calls:
        revision = find_revision(call) if call.method == "GET" else call.base
        if not revision or revision in exact or not call.is_accepted:
            continue
        if any(version.low <= revision <= version.high for version in accepted):
            continue
        timed_out = [version for version in vague if _may_have_stored(version.call, revision, call)]
        if timed_out and timed_out[-1].call.base == max((low for low in exact if low < revision), default=0):
            vague.remove(timed_out[-1])
            exact[revision] = timeline.place_revision(_confirm(timed_out[-1].call, revision, call), revision)
        else:
            exact[revision] = replace(timeline.place_revision(call, revision), lack=NO_WRITE)
    known = [version for version in exact.values() if first is None or version.low > first.low]
    return sorted([*known, *vague], key=lambda version: (version.low, _removes(version.call), version.began))


def _delay_deletions(vague: Sequence[Version]) -> None:
    """Put each deletion after a binding that it overlaps, which would have been rejected otherwise."""
    bindings = [version for version in vague if version.call.subresource == "binding" and version.call.is_accepted]
    for binding, version in product(bindings, vague):
        if is_deletion(version.call) and version.began <= binding.began < version.ended and binding.low <= version.high:
            version.low = max(version.low, binding.low)
            version.began = nextafter(binding.began, inf)


def _may_have_stored(failed: Call, revision: int, witness: Call) -> bool:
    return failed.method == "PUT" and failed.code >= 500 and 0 < failed.base < revision and failed.began < witness.began


def _confirm(failed: Call, revision: int, witness: Call) -> Call:
    """Return an update that has timed out as an accepted one, since a later call has the version that it made."""
    seen = (witness.response if witness.method == "GET" else witness.body) or {}
    metadata = failed.body["metadata"] | {"resourceVersion": str(revision)}
    if "generation" in seen.get("metadata", ()):
        metadata["generation"] = seen["metadata"]["generation"]
    return replace(failed, code=200, response=failed.body | {"metadata": metadata}, ended=witness.ended)


def _narrow(vague: Version, exact: Sequence[Version]) -> None:
    """Restrict the revisions of a write to those between two exact versions of its object."""
    for index in range(bisect_left(exact, vague.low, key=attrgetter("low")), len(exact)):
        other = exact[index]
        if other.low > vague.high:
            return
        if not _precedes(other, vague):
            vague.high = other.low - 0.5
            return
        vague.low = other.low + 0.5


def _precedes(exact: Version, vague: Version) -> bool:
    """Whether an exact version comes before a concurrent write. It does if it lacks the effect of that write."""
    response = exact.call.response or {}
    if exact.began > vague.ended or _removes(exact.call):
        return False
    if exact.call.method == "POST":
        return exact.call.began < vague.began or not (is_deletion(vague.call) or _removes(vague.call))
    if _removes(vague.call):
        return True
    if is_deletion(vague.call):
        return "deletionTimestamp" not in response["metadata"]
    try:
        return _drop_empty(apply_call(response, vague.call)) != _drop_empty(response)
    except UnknownEffect:
        return exact.ended < vague.ended


def _drop_empty(value: object) -> object:
    """Return a value without the empty fields that the API server adds to a patch, such as the `lastState` of a container."""
    if isinstance(value, dict):
        return {name: kept for name, field in value.items() if (kept := _drop_empty(field))}
    if isinstance(value, list):
        return [*map(_drop_empty, value)]
    return value


def _removes(call: Call) -> bool:
    """Whether the response to a write shows that its object is gone."""
    response = call.response
    if not response or not call.is_accepted or not call.key.name:
        return False
    return is_final(response) or (call.method == "DELETE" and "deletionTimestamp" not in response["metadata"])


def _evaluate(version: Version, before: Version | None) -> list[Version]:
    """Give a version its value. A deletion of a pod may make two versions, and a write without effect none."""
    call = version.call
    old = before.value if before else None
    is_whole = bool(find_revision(call)) and (call.response or {}).get("kind") not in PARTS
    if version.lack:
        return _evaluate_unlogged(version, before, is_whole=is_whole)
    if not call.is_accepted:
        uncertain = replace(version, value=old, lack=NO_OUTCOME)
        if call.method == "POST" and not call.key.name:
            # If the object was created, other calls soon mention it under its name.
            return [uncertain, replace(version, began=call.ended + UNNAMED_S, ended=call.ended + UNNAMED_S)]
        return [uncertain]
    if before and old and is_whole and not before.lack and shows_unlogged_write(old, call):
        unlogged = replace(version, value=old, began=before.ended, low=before.low, lack=NO_WRITE)
        return [unlogged, *_evaluate(version, unlogged)]
    if _removes(call):
        if old and call.resource == PODS and old["metadata"].get("deletionGracePeriodSeconds") != 0:
            return remove_pod(version, apply_call(old, call))
        return [version]
    if is_whole:
        version.value = call.response
        return [version]
    if before is None or old is None:
        if not call.key.name and call.method == "DELETE":
            return []
        if before and not before.lack and (call.subresource or is_deletion(call)):
            return []
        return [replace(version, value=_name_opaque(call), lack=NO_BODY)]
    new = apply_call(old, call)
    if is_deletion(call) and new == old and not find_revision(call) and not is_final(new):
        return []  # A repeated deletion stores nothing.
    if call.subresource == "eviction":
        new = mark_evicted(new, call)
    new = new | {"metadata": new["metadata"] | {"resourceVersion": str(find_revision(call) or ANY_REVISION)}}
    version.lack = before.lack
    if is_final(new):
        return remove_pod(version, new) if call.resource == PODS else [version]
    version.value = new
    return [version]


def _name_opaque(call: Call) -> Object | None:
    """Return a ConfigMap or Secret that was written without a logged body. A quota counts it, whatever it contains."""
    if call.resource not in OPAQUE or is_deletion(call):
        return None
    return OPAQUE[call.resource] | {"metadata": _make_metadata(call)}


def make_stand_in(call: Call) -> Object:
    """Return the sent object in place of a stored one that is not recorded. Whatever reads it must note a lack."""
    body = call.body if call.method in ("POST", "PUT") and call.body else {}
    return (
        {"status": {}} | TYPES.get(call.resource, {}) | body | {"metadata": (body.get("metadata") or {}) | _make_metadata(call)}
    )


def _make_metadata(call: Call) -> Object:
    """Return the metadata that every stored object has, with arbitrary values for what is unknown."""
    return {
        "namespace": call.key.namespace,
        "name": call.key.name or "unknown",
        "uid": "unknown",
        "resourceVersion": ANY_REVISION,
        "generation": 1,
        "creationTimestamp": timestamp(0),
    }


def shows_unlogged_write(old: Object, call: Call) -> bool:
    """Whether a response differs from the version before it in something that its own request cannot have changed."""
    new = call.response or {}
    if old["metadata"].get("uid") != new["metadata"].get("uid"):
        return True
    # Labels decide an adoption or a release, whose patch leaves them. A binding may have added some.
    if call.method == "PATCH" and not labels(old).items() <= labels(new).items() and list_changed(call) == {OWNERS}:
        return True
    # In a journal, an update without a body stands for any request.
    if call.resource != PODS or (call.method == "PUT" and call.body is None):
        return False
    if new["spec"].get("nodeName") and not old["spec"].get("nodeName"):
        return True
    return call.subresource != "status" and not _removes(call) and (phase(old), is_ready(old)) != (phase(new), is_ready(new))


def _evaluate_unlogged(version: Version, before: Version | None, *, is_whole: bool) -> list[Version]:
    """Return what follows from a version that a call has read or replaced, but that no call has made."""
    call = version.call
    is_shown = is_whole and find_revision(call) == version.low
    shown = [replace(version, value=call.response, lack="")] if is_shown else []
    if before is None:
        return shown or [replace(version, lack=NO_START)]
    if before.lack:
        return shown
    # There may have been more such writes, at any time since the last known one.
    return [replace(version, value=before.value, began=before.ended, low=before.low), *shown]


def remove_pod(version: Version, marked: Object) -> list[Version]:
    """Return both steps in which a pod is removed: watches first deliver it with a deletionTimestamp."""
    return [replace(version, value=marked, began=min(version.began, version.call.began), low=0), version]
