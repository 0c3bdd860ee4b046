"""Checks of etcd's guarantees about revisions and stale reads, and the table of all guarantees besides linearizability.

Each guarantee is a function whose name is the id of the property in results. It gets the client history and what is `Known`
about the store, above all its state at every revision (timeline.py), and yields the responses that violate it. judge.py runs
all of `GUARANTEES`, which includes those of watches.py, expiry.py and causality.py.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain

from kubeproof.conformance.systems.etcd.histories.causality import revision_causal
from kubeproof.conformance.systems.etcd.histories.expiry import lease_kept, leases_end
from kubeproof.conformance.systems.etcd.histories.headers import compare_with_earlier
from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    NO_VERSION,
    Operation,
    Pair,
    Range,
    Result,
)
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.store import (
    OTHER_STATE,
    WRONG_COUNT,
    WRONG_MORE,
    Store,
    WrongResponse,
    compare_pairs,
    find_read_differences,
)
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import WATCH_GUARANTEES, Broken, Known, classify_skipped
from kubeproof.conformance.systems.etcd.histories.watches import WatchGuarantee as WatchPromise
from kubeproof.conformance.systems.etcd.histories.watching import Event, FullEvent

Guarantee = Callable[[Recording, Known], Iterator[Broken]]


def serializable_revision(recording: Recording, known: Known) -> Iterator[Broken]:
    """A read at a past revision returns the state of that revision."""
    for operation in recording.operations:
        for wanted, result in operation.iter_reads():
            if wanted.revision:
                yield from _check_read(operation, wanted, result, known.timeline)


def serializable_stale(recording: Recording, known: Known) -> Iterator[Broken]:
    """A serializable read returns a state of the store: that of the requested revision, or else of the one in its response."""
    for operation in recording.stale_reads:
        revision = operation.answer.revision
        of_reads = [broken for read in operation.iter_reads() for broken in _check_read(operation, *read, known.timeline)]
        yield from of_reads
        if operation.request.txn and revision <= known.timeline.last and known.timeline.is_certain(revision):
            try:  # This checks the conditions of the transaction.
                Store(revision, known.timeline.get_range("", ALL, revision)).compute_changes(operation.request, operation.answer)
            except WrongResponse as wrong:
                if wrong.kind == OTHER_STATE or not of_reads:  # A wrong count may only follow from another state.
                    yield Broken(operation, f"at revision {revision}, {wrong}", wrong.kind)


def _check_read(operation: Operation, wanted: Range, result: Result, timeline: Timeline) -> Iterator[Broken]:
    revision = wanted.revision or operation.answer.revision
    if revision > operation.answer.revision:
        yield Broken(operation, f"revision {revision} is read, but the store was at {operation.answer.revision}", "future")
    elif revision <= min(timeline.last, timeline.ordered):
        if timeline.is_certain(revision):
            mistakes = [*find_read_differences(wanted, timeline.get_range(wanted.start, wanted.end, revision), result)]
        else:
            mistakes = [*_compare_known(wanted, result, timeline, revision)]
        for kind, wrong in _select_first_of_kinds(mistakes).items():
            yield Broken(operation, f"at revision {revision}, {wrong}", kind)


def _select_first_of_kinds(mistakes: Sequence[WrongResponse]) -> dict[str, WrongResponse]:
    """Return a mistake of each kind. Another state has another number of keys, so that is then no mistake of its own."""
    has_other_state = any(wrong.kind == OTHER_STATE for wrong in mistakes)
    first: dict[str, WrongResponse] = {}
    for wrong in mistakes:
        is_consequence = has_other_state and wrong.kind in (WRONG_COUNT, WRONG_MORE)
        first.setdefault(OTHER_STATE if is_consequence else wrong.kind, wrong)
    return first


def _compare_known(wanted: Range, result: Result, timeline: Timeline, revision: int) -> Iterator[WrongResponse]:
    """Compare only the keys whose state does not depend on revisions that no client has observed."""
    returned = {pair.key: Pair(pair.key, pair.value, pair.mod_revision, NO_VERSION) for pair in result.pairs or ()}
    is_whole = len(returned) == result.count
    existing = [pair.key for pair in timeline.get_range(wanted.start, wanted.end, revision)] if is_whole else ()
    for key in sorted({*returned, *existing}):
        if not timeline.is_known(key, revision):
            continue
        reasons = compare_pairs(timeline.get_pair(key, revision), returned.get(key), keys_only=wanted.keys_only)
        yield from (WrongResponse(reason, kind=kind) for kind, reason in reasons.items())


def revision_monotone(recording: Recording, _: Known) -> Iterator[Broken]:
    """No response has a lower revision than one that had returned before the call."""
    return compare_with_earlier(recording)


def header_revision(recording: Recording, _: Known) -> Iterator[Broken]:
    """The revision in the header of a response is not below that of a change in it."""
    for response in chain(recording.shown, *[watch.responses or () for watch in recording.watches]):
        for event in response.events or ():
            if response.revision and response.revision < event.revision:
                change = f"the change of {event.key} at revision {event.revision}"
                yield Broken(
                    response, f"a response with {change} has revision {response.revision} in its header", "below its change"
                )
                break


def no_revision_reuse(recording: Recording, _: Known) -> Iterator[Broken]:
    """No two watches deliver different changes of a key at one revision."""
    first_events: dict[tuple[int, str], Event] = {}
    for response in chain(recording.shown, *[watch.responses or () for watch in recording.watches]):
        for event in response.events or ():
            first = first_events.setdefault((event.revision, event.key), event)
            if first is event:
                continue
            if first.type != event.type or not first.value.is_same(event.value):
                yield Broken(response, f"{event.key} was changed twice at revision {event.revision}", "other change")
            elif isinstance(first, FullEvent) and isinstance(event, FullEvent) and first.pair != event.pair:
                yield Broken(response, f"{event.key} was changed twice at revision {event.revision}", "other fields")


def watch_alive(recording: Recording, known: Known) -> Iterator[Broken]:
    """An open watch delivers each change within some seconds."""
    for watch in recording.awaited:
        # The header of a response with events has the revision of the store, which the watch need not have reached.
        delivered = max(watch.last, watch.first - 1)
        first_missed: dict[str, str] = {}
        for revision, changes in known.timeline.iter_changes(delivered + 1, recording.settled):
            for key, pair in changes.items():
                if watch.request.wants(key, pair):
                    first_missed.setdefault(classify_skipped(pair), f"{key} was changed at revision {revision}")
        for kind, missed in first_missed.items():
            yield Broken(watch, f"the watch has delivered nothing since revision {delivered}: {missed}", kind)


def _check_each_watch(guarantee: WatchPromise, recording: Recording, known: Known) -> Iterator[Broken]:
    for watch in recording.watches:
        if watch.responses:
            yield from guarantee(watch, known)


OTHER_GUARANTEES: tuple[Guarantee, ...] = (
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

GUARANTEES: dict[str, Guarantee] = {
    **{promise.__name__: partial(_check_each_watch, promise) for promise in WATCH_GUARANTEES},
    **{promise.__name__: promise for promise in OTHER_GUARANTEES},
}
"""All checks by the id of their property. The reader of Runs checks more itself (`Recording.compared`)."""
