"""Confirms the first wrong answer of a long history, and explains it, by the operations about its keys alone.

What a key may be depends on these, and on the revisions that no answered request has made. The order and the times of all others
are in arrays.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined, listed
from kubeproof.conformance.systems.etcd.histories.compiled.order import ANSWERED, UNANSWERED
from kubeproof.conformance.systems.etcd.histories.compiled.selection import select
from kubeproof.conformance.systems.etcd.histories.excerpt.objects import Objects
from kubeproof.conformance.systems.etcd.histories.explain import Explanation, Part, explain
from kubeproof.conformance.systems.etcd.histories.judge import MOST_OF_PREFIX, MOST_VIOLATIONS
from kubeproof.conformance.systems.etcd.histories.operations import ALL, Operation, Pair, Range, Result
from kubeproof.conformance.systems.etcd.histories.order import MAY_WRITE, READS, WRITES, Conflict, changed_keys, check_time
from kubeproof.conformance.systems.etcd.histories.possible import PossibleStore, Reason, check_all, no_request
from kubeproof.conformance.systems.etcd.histories.store import difference

MOST_KEYS = 20
MOST_OPERATIONS = 200_000
"""About these keys. With more, the engines for short histories would take minutes."""


class Contradiction(NamedTuple):
    """A conflict that is certain, and what explains it.

    `operations` are those about its keys, and those that show a lower revision than others before.
    """

    conflict: Conflict
    operations: Sequence[Operation]
    explanation: Explanation


class Answered(NamedTuple):
    """The answered operations in the order of their revisions, as arrays. `before` is the store's revision before each."""

    records: Any
    revisions: Any
    ranks: Any
    calls: Any
    ends: Any
    before: Any


def contradiction(found: Examined, objects: Objects, limits: Limits) -> Contradiction | None:
    """The first contradiction between the answers, if what is in doubt is one for certain."""
    most = found.counts.operations
    rows = listed(found.records, found.known, found.operations, ANSWERED, most)
    rows = rows[:, np.lexsort((rows[3], rows[2], rows[1]))]
    answered = Answered._make((*rows, np.append(1, rows[1, :-1])))
    if answered.revisions[0] - (answered.ranks[0] != READS) > 1 + most - len(answered.records):
        return None  # the recording does not begin with the store
    if len(late := _too_late(answered)):
        operations = objects.operations(answered.records[late])
        return _explained(lambda: check_time(operations), operations, Part((), ()), answered, objects, limits)
    unanswered = listed(found.records, found.known, found.operations, UNANSWERED, most)
    latest_calls: Any = np.minimum.accumulate(answered.ends[::-1])[::-1]
    """Until when a request was called that has made a revision before an operation."""
    missing = answered.revisions - (answered.ranks != READS) - answered.before
    lacks = missing > np.searchsorted(np.sort(unanswered[3]), latest_calls, "right")
    is_second = (answered.ranks == WRITES) & (answered.revisions == answered.before)
    doubts = np.flatnonzero(lacks | is_second | (answered.records == found.wrong))
    stop = int(doubts[0]) if len(doubts) else len(missing) - 1
    keys = {objects.text(int(each)) for each in np.flatnonzero(found.doubts.keys)}
    for operation in objects.operations(answered.records[max(0, stop - is_second[stop]) : stop + 1]) if len(doubts) else ():
        keys.update(_keys(operation, found, objects))
    if len(keys) > MOST_KEYS or len(selected := _about(keys, found)) > MOST_OPERATIONS:
        return None
    until = answered.records[: stop + 1]
    kept = objects.operations(until[np.isin(until, selected) | (until == until[-1])])
    unknown = objects.operations(selected[np.isin(selected, unanswered[0])])
    last = answered.revisions - (answered.ranks == WRITES)
    unmade = {
        revision: int(latest_calls[at])
        for at in np.flatnonzero(last[: stop + 1] > answered.before[: stop + 1])
        for revision in range(int(answered.before[at]) + 1, int(last[at]) + 1)
    }

    def check() -> None:
        check_all(SomeKeys(unknown, keys, unmade), kept[: len(kept) - int(lacks[stop])], limits)
        if lacks[stop]:
            raise no_request(int(answered.before[stop]) + 1, kept[-1])

    concerned = {id(each): each for each in (*objects.operations(selected), kept[-1])}
    return _explained(check, [*concerned.values()], Part(keys, unmade), answered, objects, limits)


def _explained(
    check: Callable[[], None],
    operations: list[Operation],
    part: Part,
    answered: Answered,
    objects: Objects,
    limits: Limits,
) -> Contradiction | None:
    """The conflict that a check finds among some operations, and what explains it."""
    try:
        check()
    except Conflict as conflict:
        core, _ = explain(conflict, operations, limits, can_expire=False, part=part)
        stuck = [objects.record(each) for each in (conflict.operation, conflict.other) if each is not None]
        end = np.flatnonzero(np.isin(answered.records, stuck))[0]
        prefix = objects.operations(answered.records[max(0, end - MOST_OF_PREFIX) : end])
        both = [*operations, *objects.operations(answered.records[_backwards(answered)])]
        return Contradiction(conflict, [*{id(each): each for each in both}.values()], Explanation(core, prefix))
    return None


def _too_late(answered: Answered) -> Any:
    """The places of an operation, and of the first later one that had returned before its call; none if time allows the order."""
    certain = np.flatnonzero(answered.ranks != MAY_WRITE)
    calls = answered.calls[certain]
    ends = answered.ends[certain]
    late = np.flatnonzero(ends[1:] < np.maximum.accumulate(calls)[:-1])[:1] + 1
    return certain[[np.argmax(calls[: late[0]]), late[0]]] if len(late) else late


def _backwards(answered: Answered) -> Any:
    """The places of operations that show a lower revision than others that had returned before, and of the highest of these."""
    by_end = np.argsort(answered.ends, kind="stable")
    highest = np.maximum.accumulate(answered.revisions[by_end])
    returned = np.searchsorted(answered.ends[by_end], answered.calls)
    lower = np.flatnonzero((returned > 0) & (answered.revisions < highest[returned - 1]))
    lower = lower[np.argsort(answered.calls[lower], kind="stable")][:MOST_VIOLATIONS]
    return np.append(lower, by_end[np.searchsorted(highest, highest[returned[lower] - 1])])


def _about(keys: Collection[str], found: Examined) -> Any:
    """The records of all operations about some keys."""
    slots = found.records.slots
    ranks = found.store.ranks
    numbers = [found.records.number(each) for each in keys]
    chosen = np.zeros(len(found.store.latest), np.bool_)
    places = ranks[numbers] if len(ranks) and numbers else [0]
    chosen[numbers] = True
    selected = np.zeros(found.counts.operations, np.int64)
    return selected[: select(slots, found.known, found.operations, chosen, ranks, min(places), max(places), selected)]


def _keys(operation: Operation, found: Examined, objects: Objects) -> Iterator[str]:
    """The keys about which an answer may be wrong: of a range, those that it shows otherwise than they were."""
    request = operation.request
    answer = operation.answer
    if request.txn is not None:
        yield from (condition.key for condition in request.txn.conditions or ())
        yield from changed_keys(operation)
        has_failed = answer.txn is not None and answer.txn.failure
        steps = request.txn.operations_on_failure if has_failed else request.txn.operations_on_success
        for step, result in zip(steps or (), (answer.txn and answer.txn.results) or (), strict=False):
            if step.range is not None:
                yield from _wrong_keys(step.range, result, found, objects)
    if request.range is not None and answer.range is not None:
        yield from _wrong_keys(request.range, answer.range, found, objects)


def _wrong_keys(wanted: Range, result: Result, found: Examined, objects: Objects) -> Iterator[str]:
    shown = {pair.key: pair for pair in result.pairs or ()}
    last = max(shown, default="") if wanted.limit and len(shown) >= wanted.limit else None
    changes = found.store.latest[np.flatnonzero(found.store.latest)]
    existing = {pair.key: pair for each in changes if (pair := objects.pair(int(each))) is not None}
    for key in {*shown, *existing}:
        is_selected = wanted.start <= key and (key < wanted.end or wanted.end == ALL) if wanted.end else key == wanted.start
        if (key in shown or (is_selected and (last is None or key <= last))) and difference(
            existing.get(key), shown.get(key), keys_only=wanted.keys_only
        ):
            yield key


class SomeKeys(PossibleStore):
    """All pairs that some keys may have. The operations are those about them.

    `unmade` are the revisions that no answered request has made, each with the latest call of one that may have made it.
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
