"""What etcd promises of revisions and of reads that need not be the newest, a function for each promise."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain

from kubeproof.conformance.systems.etcd.histories.causality import revision_causal
from kubeproof.conformance.systems.etcd.histories.expiry import lease_kept, leases_end
from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    NEVER,
    NO_VERSION,
    Operation,
    Pair,
    Range,
    Result,
)
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.store import Store, Wrong, compare_read, difference
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import WATCH_PROMISES, Broken, Known
from kubeproof.conformance.systems.etcd.histories.watches import Promise as WatchPromise
from kubeproof.conformance.systems.etcd.histories.watching import Event, FullEvent

Promise = Callable[[Recording, Known], Iterator[Broken]]


def serializable_revision(recording: Recording, known: Known) -> Iterator[Broken]:
    """A read at a past revision shows the state of that revision."""
    for operation in recording.operations:
        for wanted, result in operation.reads():
            if wanted.revision:
                yield from _wrong_state(operation, wanted, result, known.timeline)


def serializable_stale(recording: Recording, known: Known) -> Iterator[Broken]:
    """A read that may be stale shows a state of the store: of the revision it has asked for, or else of that in its answer."""
    for operation in recording.stale_reads:
        revision = operation.answer.revision
        for wanted, result in operation.reads():
            yield from _wrong_state(operation, wanted, result, known.timeline)
        if operation.request.txn and revision <= known.timeline.last and known.timeline.is_certain(revision):
            try:  # the conditions
                Store(revision, known.timeline.range("", ALL, revision)).changes(operation.request, operation.answer)
            except Wrong as wrong:
                yield Broken(operation, f"at revision {revision}, {wrong}")


def _wrong_state(operation: Operation, wanted: Range, result: Result, timeline: Timeline) -> Iterator[Broken]:
    revision = wanted.revision or operation.answer.revision
    if revision > operation.answer.revision:
        yield Broken(operation, f"revision {revision} is read, but the store was at {operation.answer.revision}")
    elif revision <= min(timeline.last, timeline.ordered):
        try:
            if timeline.is_certain(revision):
                compare_read(wanted, timeline.range(wanted.start, wanted.end, revision), result)
            else:
                _compare_known(wanted, result, timeline, revision)
        except Wrong as wrong:
            yield Broken(operation, f"at revision {revision}, {wrong}")


def _compare_known(wanted: Range, result: Result, timeline: Timeline, revision: int) -> None:
    """Compare the keys that are known whatever has happened at revisions that nothing shows. Raises Wrong."""
    shown = {each.key: Pair(each.key, each.value, each.mod_revision, NO_VERSION) for each in result.pairs or ()}
    is_whole = len(shown) == result.count
    existing = [each.key for each in timeline.range(wanted.start, wanted.end, revision)] if is_whole else ()
    for key in sorted({*shown, *existing}):
        if timeline.is_known(key, revision) and (
            problem := difference(timeline.pair(key, revision), shown.get(key), keys_only=wanted.keys_only)
        ):
            raise Wrong(problem)


def revision_monotone(recording: Recording, _: Known) -> Iterator[Broken]:
    """No answer has a lower revision than one that had returned before the call."""
    answered = [each for each in recording.operations if each.end != NEVER and each.answer.revision > 0]
    returned = iter(sorted(answered, key=lambda each: each.end))
    next_returned = next(returned, None)
    highest = 0
    for operation in sorted(answered, key=lambda each: each.call):
        while next_returned is not None and next_returned.end < operation.call:
            highest = max(highest, next_returned.answer.revision)
            next_returned = next(returned, None)
        if operation.answer.revision < highest:
            reason = f"it returns revision {operation.answer.revision}, although {highest} had been returned before its call"
            yield Broken(operation, reason)


def header_revision(recording: Recording, _: Known) -> Iterator[Broken]:
    """The revision in the header of a response is not below that of a change in it."""
    for response in chain(recording.shown, *[watch.responses or () for watch in recording.watches]):
        for event in response.events or ():
            if response.revision and response.revision < event.revision:
                change = f"the change of {event.key} at revision {event.revision}"
                yield Broken(response, f"a response with {change} has revision {response.revision} in its header")
                break


def no_revision_reuse(recording: Recording, _: Known) -> Iterator[Broken]:
    """No two watches show different changes of a key at one revision."""
    seen: dict[tuple[int, str], Event] = {}
    for response in chain(recording.shown, *[watch.responses or () for watch in recording.watches]):
        for event in response.events or ():
            first = seen.setdefault((event.revision, event.key), event)
            if first is event:
                continue
            has_other_fields = isinstance(first, FullEvent) and isinstance(event, FullEvent) and first.pair != event.pair
            if first.type != event.type or not first.value.is_same(event.value) or has_other_fields:
                yield Broken(response, f"{event.key} was changed twice at revision {event.revision}")


def watch_alive(recording: Recording, known: Known) -> Iterator[Broken]:
    """An open watch shows each change within some seconds."""
    for watch in recording.awaited:
        shown = max((each.revision for each in watch.responses or ()), default=watch.first - 1)
        for revision, changes in known.timeline.between(shown + 1, recording.settled):
            if missed := [key for key, pair in changes.items() if watch.request.wants(key, pair)]:
                yield Broken(
                    watch,
                    f"the watch has delivered nothing since revision {shown}: {missed[0]} was changed at revision {revision}",
                )
                break


def _of_watches(promise: WatchPromise, recording: Recording, known: Known) -> Iterator[Broken]:
    for watch in recording.watches:
        if watch.responses:
            yield from promise(watch, known)


OTHER_PROMISES: tuple[Promise, ...] = (
    watch_alive,
    lease_kept,
    leases_end,
    serializable_revision,
    serializable_stale,
    revision_monotone,
    no_revision_reuse,
    header_revision,
    revision_causal,
)

PROMISES: dict[str, Promise] = {
    **{promise.__name__: partial(_of_watches, promise) for promise in WATCH_PROMISES},
    **{promise.__name__: promise for promise in OTHER_PROMISES},
}
"""By the names of properties. The reader of Runs checks two more (`Recording.compared`)."""
