"""Confirms and explains the first violation of linearizability in a very long history of etcd.

The compiled replay has stopped at a response that it could not explain, but it does not try every outcome of the requests
without a response. The proof that does (../possible.py) is too slow for the whole history. The state of a key depends only on
the operations on that key, and on the revisions without an acknowledged write. So the proof is run on the operations on the
affected keys alone, while the order and the times of all others are checked with numpy.
"""

from bisect import bisect_right
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined, tabulate_operations
from kubeproof.conformance.systems.etcd.histories.compiled.order import ANSWERED, UNANSWERED
from kubeproof.conformance.systems.etcd.histories.compiled.selection import select
from kubeproof.conformance.systems.etcd.histories.excerpt.objects import ObjectLoader
from kubeproof.conformance.systems.etcd.histories.explain import Explanation, Part, explain
from kubeproof.conformance.systems.etcd.histories.judge import MOST_OF_PREFIX, MOST_VIOLATIONS
from kubeproof.conformance.systems.etcd.histories.operations import ALL, Operation, Pair, Range, Result
from kubeproof.conformance.systems.etcd.histories.order import MAY_WRITE, READS, WRITES, Conflict, check_time, list_written_keys
from kubeproof.conformance.systems.etcd.histories.possible import PossibleStore, Reason, check_all, make_gap_conflict
from kubeproof.conformance.systems.etcd.histories.store import describe_difference

MOST_KEYS = 20
MOST_OPERATIONS = 200_000
"""The maximum number of operations on these keys. With more, the Python checker would take minutes."""


class Contradiction(NamedTuple):
    """A conflict that is certain, with its explanation.

    `operations` are those on its keys, and those that return a lower revision than an earlier one did.
    """

    conflict: Conflict
    operations: Sequence[Operation]
    explanation: Explanation


class OperationTable(NamedTuple):
    """The operations with a response, sorted by revision, as parallel arrays. `before` is the revision of the previous one."""

    records: Any
    revisions: Any
    ranks: Any
    calls: Any
    ends: Any
    before: Any


def confirm_contradiction(examined: Examined, objects: ObjectLoader, limits: Limits) -> Contradiction | None:
    """Return the first contradiction between the responses, or None if a small excerpt cannot prove one."""
    total = examined.counts.operations
    rows = tabulate_operations(examined.records, examined.known, examined.operations, ANSWERED, total)
    rows = rows[:, np.lexsort((rows[3], rows[2], rows[1]))]  # This sorts by revision, then by rank, then by call.
    table = OperationTable._make((*rows, np.append(1, rows[1, :-1])))
    revisions_before = np.where(table.ranks == READS, table.revisions, table.revisions - 1)
    if revisions_before[0] > 1 + total - len(table.records):
        return None  # The history does not start with an empty store.
    if len(inverted := _find_time_inversion(table)):
        operations = objects.load_operations(table.records[inverted])
        return _explain_conflict(lambda: check_time(operations), operations, Part((), ()), table, objects, limits)

    # Each missing revision needs a request without a response, which was called before any later operation had returned.
    unanswered = tabulate_operations(examined.records, examined.known, examined.operations, UNANSWERED, total)
    latest_calls: Any = np.minimum.accumulate(table.ends[::-1])[::-1]
    missing = revisions_before - table.before
    has_unexplained_gap = missing > np.searchsorted(np.sort(unanswered[3]), latest_calls, "right")
    is_duplicate_write = (table.ranks == WRITES) & (table.revisions == table.before)
    doubts = np.flatnonzero(has_unexplained_gap | is_duplicate_write | (table.records == examined.wrong))
    stop = int(doubts[0]) if len(doubts) else len(missing) - 1

    # Only the keys of the first suspicious operation matter, or those of both writes if two claim one revision.
    keys = {objects.load_string(int(key)) for key in np.flatnonzero(examined.doubts.keys)}
    if len(doubts):
        start = max(0, stop - 1) if is_duplicate_write[stop] else stop
        for operation in objects.load_operations(table.records[start : stop + 1]):
            keys.update(_list_suspect_keys(operation, examined, objects))
    if len(keys) > MOST_KEYS or len(selected := _select_by_keys(keys, examined)) > MOST_OPERATIONS:
        return None
    until = table.records[: stop + 1]
    kept = objects.load_operations(until[np.isin(until, selected) | (until == until[-1])])
    unknown = objects.load_operations(selected[np.isin(selected, unanswered[0])])
    gap_ends = np.where(table.ranks == WRITES, table.revisions - 1, table.revisions)
    unmade: dict[int, int] = {}
    for index in np.flatnonzero(gap_ends[: stop + 1] > table.before[: stop + 1]):
        for revision in range(int(table.before[index]) + 1, int(gap_ends[index]) + 1):
            unmade[revision] = int(latest_calls[index])

    def check() -> None:
        store = SomeKeys(unknown, keys, unmade)
        if has_unexplained_gap[stop]:
            check_all(store, kept[:-1], limits)  # An earlier conflict takes precedence over the gap.
            raise make_gap_conflict(int(table.before[stop]) + 1, kept[-1])
        check_all(store, kept, limits)

    concerned = {id(operation): operation for operation in (*objects.load_operations(selected), kept[-1])}
    return _explain_conflict(check, [*concerned.values()], Part(keys, unmade), table, objects, limits)


def _explain_conflict(
    check: Callable[[], None],
    operations: list[Operation],
    part: Part,
    table: OperationTable,
    objects: ObjectLoader,
    limits: Limits,
) -> Contradiction | None:
    """Run a check, and return the conflict that it finds among these operations with its explanation."""
    try:
        check()
    except Conflict as conflict:
        core, _ = explain(conflict, operations, limits, can_expire=False, part=part)
        stuck = [objects.get_record(op) for op in (conflict.operation, conflict.other) if op is not None]
        end = np.flatnonzero(np.isin(table.records, stuck))[0]
        prefix = objects.load_operations(table.records[max(0, end - MOST_OF_PREFIX) : end])
        both = [*operations, *objects.load_operations(table.records[_find_revision_regressions(table)])]
        return Contradiction(conflict, [*{id(op): op for op in both}.values()], Explanation(core, prefix))
    return None


def _find_time_inversion(table: OperationTable) -> Any:
    """Return the indices of an operation and of the first later one that had returned before its call, or an empty array."""
    certain = np.flatnonzero(table.ranks != MAY_WRITE)
    calls = table.calls[certain]
    ends = table.ends[certain]
    inverted = np.flatnonzero(ends[1:] < np.maximum.accumulate(calls)[:-1])[:1] + 1
    return certain[[np.argmax(calls[: inverted[0]]), inverted[0]]] if len(inverted) else inverted


def _find_revision_regressions(table: OperationTable) -> Any:
    """Return the indices of operations with a lower revision than one that had returned before, and of those earlier ones."""
    by_end = np.argsort(table.ends, kind="stable")
    highest = np.maximum.accumulate(table.revisions[by_end])
    returned = np.searchsorted(table.ends[by_end], table.calls)
    lower = np.flatnonzero((returned > 0) & (table.revisions < highest[returned - 1]))
    lower = lower[np.argsort(table.calls[lower], kind="stable")][:MOST_VIOLATIONS]
    return np.append(lower, by_end[np.searchsorted(highest, highest[returned[lower] - 1])])


def _select_by_keys(keys: Collection[str], examined: Examined) -> Any:
    """Return the records of all operations that may read or change these keys."""
    slots = examined.records.slots
    ranks = examined.store.ranks
    numbers = [examined.records.intern(key) for key in keys]
    chosen = np.zeros(len(examined.store.latest), np.bool_)
    key_ranks = ranks[numbers] if len(ranks) and numbers else [0]
    chosen[numbers] = True
    selected = np.zeros(examined.counts.operations, np.int64)
    return selected[: select(slots, examined.known, examined.operations, chosen, ranks, min(key_ranks), max(key_ranks), selected)]


def _list_suspect_keys(operation: Operation, examined: Examined, objects: ObjectLoader) -> Iterator[str]:
    """Yield the keys about which a response may be wrong. Of a range, only those that differ from the replayed store."""
    request = operation.request
    response = operation.answer
    if request.txn is not None:
        yield from (condition.key for condition in request.txn.conditions or ())
        yield from list_written_keys(operation)
        has_failed = response.txn is not None and response.txn.failure
        steps = request.txn.operations_on_failure if has_failed else request.txn.operations_on_success
        for step, result in zip(steps or (), (response.txn and response.txn.results) or (), strict=False):
            if step.range is not None:
                yield from _list_differing_keys(step.range, result, examined, objects)
    if request.range is not None and response.range is not None:
        yield from _list_differing_keys(request.range, response.range, examined, objects)


def _list_differing_keys(wanted: Range, result: Result, examined: Examined, objects: ObjectLoader) -> Iterator[str]:
    returned = {pair.key: pair for pair in result.pairs or ()}
    last = max(returned, default="") if wanted.limit and len(returned) >= wanted.limit else None
    changes = examined.store.latest[np.flatnonzero(examined.store.latest)]
    existing = {pair.key: pair for change in changes if (pair := objects.load_pair(int(change))) is not None}
    for key in {*returned, *existing}:
        is_selected = wanted.start <= key and (key < wanted.end or wanted.end == ALL) if wanted.end else key == wanted.start
        is_expected = is_selected and (last is None or key <= last)
        if key not in returned and not is_expected:
            continue
        if describe_difference(existing.get(key), returned.get(key), keys_only=wanted.keys_only):
            yield key


class SomeKeys(PossibleStore):
    """The possible states of some keys, given only the operations on these keys.

    `unmade` are the revisions without an acknowledged write, each with the latest time at which its request can have been
    called.
    """

    def __init__(self, unknown: Sequence[Operation], keys: Collection[str], unmade: Mapping[int, int]) -> None:
        super().__init__(unknown)
        self._some = keys
        self._unmade = unmade
        self._revisions = sorted(unmade)

    def skip_to(self, revision: int, latest_call: int, following: Operation) -> None:  # noqa: ARG002
        for made in self._revisions[bisect_right(self._revisions, self.revision) : bisect_right(self._revisions, revision)]:
            self.change(made, latest_call)
        self.revision = max(self.revision, revision)

    def change(self, revision: int, latest_call: int) -> None:  # noqa: ARG002
        if revision in self._unmade:
            super().change(revision, self._unmade[revision])

    def keep(self, operation: Operation, key: str, is_right: Callable[[Pair | None], bool], wrong: Reason) -> None:
        if key in self._some:
            super().keep(operation, key, is_right, wrong)
