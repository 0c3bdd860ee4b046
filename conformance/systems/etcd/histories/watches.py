"""Checks of etcd's guarantees for watches (https://etcd.io/docs/v3.6/learning/api_guarantees/#watch-apis).

Kubernetes' caches rely on these: events are ordered, unique and complete. Each guarantee is a function whose name is the id of
the property in results. It compares what one watch has delivered with the state of the store at every revision (timeline.py),
and yields the violations. promises.py applies them to all watches of a history.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.systems.etcd.histories.operations import NEVER, NO_VALUE, NO_VERSION, PUT, Operation, Pair
from kubeproof.conformance.systems.etcd.histories.order import OrderedOperation
from kubeproof.conformance.systems.etcd.histories.store import OTHER_STATE, compare_pairs, make_next_pair
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watching import Event, FullEvent, Response, Watch

ANY_KIND = "any"
"""The kind of the violations of a guarantee that can be broken in only one way."""


class Absence(NamedTuple):
    """At a time, a client has learned that one of some leases no longer exists."""

    leases: Sequence[int]
    time_ms: int


class Broken(NamedTuple):
    """An operation, a response or a watch that violates a guarantee, and why."""

    item: Operation | Response | Watch
    reason: str
    kind: str = ANY_KIND
    """Tells it from the other ways to violate the guarantee, so that a user can accept it alone."""
    operation: Operation | None = None
    """The operation, if the item is only its response."""
    absence: Absence | None = None
    """What the item shows, if that is an early expiry."""


class Known(NamedTuple):
    """What is known about the store when guarantees are checked: its states, and whether each revision has one change.

    `expired` are the revisions at which a lease has expired, with the lease. `unanswered` are those that requests without a
    response have created. No compaction has gone beyond the revision `compacted`.
    """

    timeline: Timeline
    unique_revisions: bool
    expired: Sequence[tuple[int, int]] = ()
    unanswered: Collection[int] = ()
    compacted: int = NEVER
    uncertain_keys: Collection[str] | None = None
    """All keys that can have changed at the guessed revisions of the timeline, if they are known."""
    order: Sequence[OrderedOperation] = ()


WatchGuarantee = Callable[[Watch, Known], Iterator[Broken]]


def iter_events(watch: Watch) -> Iterator[tuple[Response, Event]]:
    """Yield all events of a watch, each with its response."""
    for response in watch.responses or ():
        for event in response.events or ():
            yield response, event


def _name_event(event: Event) -> str:
    return f"an event of {event.key} at revision {event.revision}"


def classify_skipped(pair: Pair | None) -> str:
    """Return the kind of a violation in which a watch omits a change."""
    return "skipped deletion" if pair is None else "skipped put"


def watch_filter(watch: Watch, _: Known) -> Iterator[Broken]:
    """All events are about keys that the watch has selected, and of types that it has not filtered out."""
    for response, event in iter_events(watch):
        if not watch.request.selects(event.key):
            reason = f"the watch of {watch.request.key} delivers an event of {event.key}, which it does not select"
            yield Broken(response, reason, "other key")
        elif event.type in watch.request.omitted:
            yield Broken(response, f"the watch delivers {_name_event(event)}, although it filters out that type", "filtered type")


def watch_ordered(watch: Watch, _: Known) -> Iterator[Broken]:
    """Events come in the order of their revisions."""
    last = 0
    for response, event in iter_events(watch):
        if event.revision < last:
            yield Broken(response, f"the watch delivers {_name_event(event)} after one of revision {last}")
        last = event.revision


def watch_unique(watch: Watch, known: Known) -> Iterator[Broken]:
    """No event comes twice."""
    delivered = set()
    for response, event in iter_events(watch):
        key = (event.revision, "" if known.unique_revisions else event.key)
        if key in delivered:
            yield Broken(response, f"the watch delivers a second event of {event.key} at revision {event.revision}")
        delivered.add(key)


def watch_atomic(watch: Watch, _: Known) -> Iterator[Broken]:
    """The events of a revision come in one response."""
    last = 0
    for response in watch.responses or ():
        if response.events:
            if response.events[0].revision == last:
                yield Broken(response, f"the watch splits the events of revision {last} over several responses")
            last = response.events[-1].revision


def watch_bookmarkable(watch: Watch, _: Known) -> Iterator[Broken]:
    """After a progress notification, only events of later revisions come."""
    progress = last = 0
    for response in watch.responses or ():
        for event in response.events or ():
            if event.revision <= progress:
                reason = f"the watch delivers {_name_event(event)} after reporting progress to revision {progress}"
                yield Broken(response, reason, "overtaken event")
            last = event.revision
        if response.is_progress_notify:
            if response.revision < max(progress, last):
                reason = f"the watch reports progress to revision {response.revision}, but has reached {max(progress, last)}"
                yield Broken(response, reason, "falling progress")
            progress = response.revision


def find_early_progress(watches: Iterable[Watch]) -> Iterator[Broken]:
    """Yield the first progress notification of each watch that lies before its start, which violates `watch_bookmarkable`.

    etcd's client resumes after the revision of a notification, so it would get events that it has not requested (etcd#20221).
    Progress must have been requested only after the watch was confirmed, or a notification may be older than the watch.
    """
    for watch in watches:
        start = watch.request.revision
        for response in watch.responses or ():
            if response.is_progress_notify and response.revision < start - 1:
                reason = f"the watch from revision {start} reports progress to the older revision {response.revision}"
                yield Broken(response, reason, "before_start")
                break


def watch_resumable(watch: Watch, known: Known) -> Iterator[Broken]:
    """A watch from a given revision starts with the first change that it selects."""
    first = next(iter_events(watch), None)
    if watch.request.revision and first is not None:
        response, event = first
        first_skipped: dict[str, str] = {}
        for revision, changes in known.timeline.iter_changes(watch.request.revision, event.revision - 1):
            for key, pair in changes.items():
                if watch.request.wants(key, pair):
                    first_skipped.setdefault(classify_skipped(pair), f"the change of {key} at revision {revision}")
        for kind, skipped in first_skipped.items():
            yield Broken(response, f"the watch skips {skipped}, and starts with revision {event.revision}", kind)


def watch_is_create(watch: Watch, known: Known) -> Iterator[Broken]:
    """An event is marked as a creation exactly if the key did not exist."""
    for response, event in iter_events(watch):
        if event.revision <= known.timeline.last and known.timeline.is_known(event.key, event.revision - 1):
            existed = known.timeline.get_pair(event.key, event.revision - 1) is not None
            if event.is_create == existed:
                mistake = "as a creation, but the key existed" if existed else "as a change of a key that did not exist"
                kind = "update as creation" if existed else "creation as update"
                yield Broken(response, f"the watch delivers {_name_event(event)} {mistake}", kind)


def watch_reliable(watch: Watch, known: Known) -> Iterator[Broken]:
    """No change is missing between the first and the last revision of a watch, and each event is what has happened."""
    for response, event in iter_events(watch):
        if event.revision < watch.request.revision:
            yield Broken(response, f"the watch from revision {watch.request.revision} delivers {_name_event(event)}", "old event")
        elif event.revision <= known.timeline.last:
            changed = known.timeline.changes.get(event.revision, {})
            pair = changed.get(event.key)
            is_put = event.type == PUT
            value = NO_VALUE if pair is None else pair.value
            if event.key not in changed or is_put != (pair is not None) or not value.is_same(event.value):
                reason = f"the watch delivers {_name_event(event)}, but the store has made no such change"
                yield Broken(response, reason, "invented event")
            elif isinstance(event, FullEvent):
                for kind, problem in _check_event_fields(event, pair, known).items():
                    yield Broken(response, f"in the event at revision {event.revision}, {problem}", kind)
    delivered = {(event.revision, event.key) for _, event in iter_events(watch)}
    for revision, changes in known.timeline.iter_changes(watch.first, watch.last):
        for key, pair in changes.items():
            if (revision, key) not in delivered and watch.request.wants(key, pair):
                reason = f"the watch skips the change of {key} at revision {revision}"
                yield Broken(_find_response_after(watch, revision), reason, classify_skipped(pair))
    keys = known.uncertain_keys
    # If the watch selects every key that a guessed revision can have changed, it must deliver something for each.
    if keys is not None and not watch.request.omitted and all(map(watch.request.selects, keys)):
        revisions = {revision for revision, _ in delivered}
        for revision in known.timeline.list_guessed(watch.first, watch.last):
            if revision not in revisions:
                yield Broken(
                    _find_response_after(watch, revision),
                    f"the watch skips the change at revision {revision}, whichever request has made it",
                    "skipped change",
                )


def _check_event_fields(event: FullEvent, pair: Pair | None, known: Known) -> dict[str, str]:
    """Return why the version, the creation revision or the lease in an event is wrong, by the kind of each mistake."""
    if pair is None:
        if event.pair == Pair(event.key, mod_revision=event.revision):
            return {}
        return {"fields of a deletion": f"{event.key} is deleted, but delivered with a version, a creation or a lease"}
    if known.timeline.is_certain(event.revision):
        return _compare_delivered(pair, event.pair, known)
    if event.previous is None and not event.is_create:
        return {}
    return compare_pairs(make_next_pair(event.previous, event.key, event.value, event.revision, event.pair.lease), event.pair)


def _compare_delivered(pair: Pair, delivered: Pair, known: Known) -> dict[str, str]:
    """Compare all fields. Requests without a response may differ only in their lease, so the order may have the wrong one."""
    return compare_pairs(replace(pair, lease=delivered.lease) if pair.mod_revision in known.unanswered else pair, delivered)


def _find_response_after(watch: Watch, revision: int) -> Response:
    """Return the first response that has passed a revision, or else the last one."""
    responses = watch.responses or ()
    for response in responses:
        if response.revision > revision or (response.is_progress_notify and response.revision == revision):
            return response
    return next(reversed(responses))


def watch_prev_kv(watch: Watch, known: Known) -> Iterator[Broken]:
    """A previous value is that before the change. It may be missing only if its revision may have been compacted."""
    for response, event in iter_events(watch):
        delivered = event.prev_value
        if delivered is None:
            if watch.request.with_prev_kv and not event.is_create and event.revision > known.compacted:
                yield Broken(
                    response, f"the watch omits the previous value of {event.key} at revision {event.revision}", "omitted"
                )
        elif event.revision <= known.timeline.last and known.timeline.is_known(event.key, event.revision - 1):
            before = known.timeline.get_pair(event.key, event.revision - 1)
            if not known.timeline.is_certain(event.revision - 1):
                pair = Pair(event.key, delivered.value, delivered.mod_revision, NO_VERSION)
            elif isinstance(event, FullEvent) and event.previous is not None:
                pair = event.previous
            else:
                pair = Pair(event.key, delivered.value, delivered.mod_revision, delivered.version)
            kinds = [OTHER_STATE] if before is None or pair.key != event.key else [*_compare_delivered(before, pair, known)]
            for kind in kinds:
                reason = f"the watch delivers a wrong previous value of {event.key} at revision {event.revision}"
                yield Broken(response, reason, "wrong" if kind == OTHER_STATE else kind)


WATCH_GUARANTEES: tuple[WatchGuarantee, ...] = (
    watch_filter,
    watch_ordered,
    watch_unique,
    watch_atomic,
    watch_bookmarkable,
    watch_resumable,
    watch_is_create,
    watch_reliable,
    watch_prev_kv,
)
