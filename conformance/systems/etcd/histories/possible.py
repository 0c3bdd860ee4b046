"""Proves that a history of etcd is not linearizable, without trying all outcomes of the requests that have no response.

It replays the history on an over-approximation of the store, which has for each key the set of all states that it may be in. A
revision without an acknowledged write may have had any effect of any such request, any number of times. Each response then
removes the states that it excludes. This allows more than can really happen, so an empty set is a certain violation.

linearizable.py calls it when its search fails, and explain.py to minimize a violation.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import accumulate
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    DELETE,
    PUT,
    RANGE,
    Condition,
    Delete,
    Operation,
    Pair,
    Put,
    Range,
    Result,
    Txn,
    TxnAnswer,
    Value,
)
from kubeproof.conformance.systems.etcd.histories.order import (
    MAY_WRITE,
    OPERATIONS_BETWEEN_LIMITS,
    READS,
    WRITES,
    Conflict,
    check_time,
    rank,
    sort_by_revision,
)
from kubeproof.conformance.systems.etcd.histories.store import describe_difference, make_next_pair

Possible = set[Pair | None]
"""The pairs that a key may have. None stands for an absent key."""


def find_contradiction(answered: Sequence[Operation], unknown: Sequence[Operation], limits: Limits) -> Conflict | None:
    """Return a contradiction between the responses, if there is a certain one."""
    ordered = sort_by_revision(answered)
    try:
        check_all(PossibleStore(unknown), ordered, limits)
    except Conflict as conflict:
        return conflict
    return None


def check_all(store: PossibleStore, ordered: Sequence[Operation], limits: Limits) -> None:
    """Raise Conflict if the responses contradict each other. They must be sorted by revision."""
    check_time([op for op in ordered if rank(op) != MAY_WRITE])
    latest_calls = [*accumulate((op.end for op in reversed(ordered)), min)]
    for number, operation in enumerate(ordered, 1):
        if number % OPERATIONS_BETWEEN_LIMITS == 0:
            limits.check()
        revision = operation.answer.revision
        latest_call = latest_calls[-number]
        kind = rank(operation)
        if kind == WRITES and revision == store.revision:
            before = ordered[max(0, number - 2) : number - 1]
            other = next((op for op in before if op.answer.revision == revision), None)
            raise Conflict(f"it has made revision {revision}, which another request has made", operation, other)
        revision_before = revision if kind == READS else revision - 1
        store.skip_to(revision_before, latest_call, operation)
        if kind == MAY_WRITE and revision > store.revision:
            store.change(revision, latest_call)  # by the end of the lease, or by another request
        store.take(operation, revision)


def make_gap_conflict(revision: int, following: Operation) -> Conflict:
    """Return the conflict of an operation that follows a revision which no request can have created."""
    return Conflict(f"no request can have made revision {revision}, which precedes it", following)


class _Effect(NamedTuple):
    """What a request without a response may do to a key: write a value, or delete it."""

    call: int
    key: str
    value: Value | None
    lease: int


class PossibleStore:
    """All pairs that the keys may have after some operations."""

    def __init__(self, unknown: Sequence[Operation]) -> None:
        self.revision = 1
        self.pairs: defaultdict[str, Possible] = defaultdict(lambda: {None})
        self._certain: dict[str, Pair | None] = {}
        """The pair of each key before the latest revisions at which it only may have changed."""
        self._calls = sorted(op.call for op in unknown)
        self._effects: defaultdict[str, list[_Effect]] = defaultdict(list)
        for operation in unknown:
            for effect in _list_effects(operation):
                self._effects[effect.key].append(effect)
        self._ends = [(op.call, op.request.lease_revoke.lease_id) for op in unknown if op.request.lease_revoke]
        steps = [(op.call, step) for op in unknown if op.request.txn for step in op.request.txn.iter_steps()]
        self._range_deletions = [(call, step.delete) for call, step in steps if step.delete and step.delete.end]

    def skip_to(self, revision: int, latest_call: int, following: Operation) -> None:
        """Advance to a revision by requests without a response that were called no later than `latest_call`."""
        usable = bisect_right(self._calls, latest_call)
        if revision - self.revision > usable:
            raise make_gap_conflict(self.revision + 1, following)
        while self.revision < revision:
            self.change(self.revision + 1, latest_call)

    def change(self, revision: int, latest_call: int) -> None:
        """Advance by one such revision, and add all states that it may have produced."""
        self.revision = revision
        for key, effects in self._effects.items():
            before = self.pairs[key]
            if len({pair and pair.mod_revision for pair in before}) == 1:
                self._certain[key] = min(before, key=lambda pair: pair.version if pair else 0)
            versions = {pair and (pair.version, pair.created): pair for pair in before}  # the next pair depends on no more
            before |= {
                make_next_pair(pair, key, value, revision, lease)
                for call, _, value, lease in effects
                if call <= latest_call
                for pair in versions.values()
            }
        for call, delete in self._range_deletions:
            if call <= latest_call:
                for key in self._select_keys(delete.key, delete.end):
                    self.pairs[key].add(None)
        for call, lease in self._ends:
            if call <= latest_call:
                for pairs in self.pairs.values():
                    if any(pair is not None and pair.lease == lease for pair in pairs):
                        pairs.add(None)

    def take(self, operation: Operation, revision: int) -> None:
        """Apply an operation that has a response. Raises Conflict."""
        self.revision = revision
        request = operation.request
        response = operation.answer
        if request.lease_revoke is not None:
            lease = request.lease_revoke.lease_id
            for key, pairs in self.pairs.items():
                self.pairs[key] = {None if pair is not None and pair.lease == lease else pair for pair in pairs}
        elif request.txn is not None and response.txn is not None:
            self._compare(operation, request.txn, response.txn)
            self._run(operation, request.txn, response.txn)
        elif request.range is not None and response.range is not None and not request.range.revision:
            self.read(operation, request.range, response.range)

    def may_hold(self, condition: Condition, expected: bool, pair: Pair | None) -> bool:
        """Return whether a condition may have the `expected` result for a pair."""
        return condition.holds(pair) == expected

    def describe_difference(self, pair: Pair | None, shown: Pair | None, *, keys_only: bool) -> str:
        """Return why a response cannot contain `shown` if the store has `pair`, or an empty string if it can."""
        return describe_difference(pair, shown, keys_only=keys_only)

    def _compare(self, operation: Operation, txn: Txn, response: TxnAnswer) -> None:
        conditions = txn.conditions or ()
        if response.failure and len(conditions) != 1:
            return  # The response does not tell which condition has failed.
        for condition in conditions:
            reason = _make_constant_reason(f"the condition on {condition.key} {'holds' if response.failure else 'does not hold'}")
            self.keep(operation, condition.key, partial(self.may_hold, condition, not response.failure), reason)

    def _run(self, operation: Operation, txn: Txn, response: TxnAnswer) -> None:
        steps = (txn.operations_on_failure if response.failure else txn.operations_on_success) or ()
        for step, result in zip(steps, response.results or (), strict=False):
            if step.put is not None and step.type == PUT:
                self._put(step.put)
            elif step.delete is not None and step.type == DELETE:
                self._delete(operation, step.delete, result)
            elif step.txn is not None and result.txn is not None:
                self._run(operation, step.txn, result.txn)
            elif step.range is not None and step.type == RANGE and not step.range.revision:
                self.read(operation, step.range, result)

    def _put(self, put: Put) -> None:
        pairs = self.pairs[put.key]
        self.pairs[put.key] = {make_next_pair(pair, put.key, put.value, self.revision, put.lease_id) for pair in pairs}

    def _delete(self, operation: Operation, delete: Delete, result: Result) -> None:
        if not delete.end:
            existed = result.deleted > 0
            wrong = _make_constant_reason(
                f"{delete.key} is {'' if existed else 'not '}deleted, but it {'did not exist' if existed else 'existed'}"
            )
            self.keep(operation, delete.key, lambda pair: (pair is not None) == existed, wrong)
        for key in self._select_keys(delete.key, delete.end):
            self.pairs[key] = {None}

    def read(self, operation: Operation, wanted: Range, result: Result) -> None:
        """Keep the states that agree with a read. One that hits its limit says nothing about the keys after its last."""
        if wanted.arranged is not None or wanted.count_only:
            return
        returned = {pair.key: pair for pair in result.pairs or ()}
        last = max(returned, default="") if wanted.limit and len(returned) >= wanted.limit else None
        for key in sorted({*self._select_keys(wanted.start, wanted.end), *returned}):
            if last is None or key <= last:
                reason = partial(self.describe_difference, shown=returned.get(key), keys_only=wanted.keys_only)
                self.keep(operation, key, partial(_is_empty, reason), reason)

    def _select_keys(self, start: str, end: str) -> list[str]:
        return [key for key in self.pairs if start <= key and (key < end or end == ALL)] if end else [start]

    def keep(self, operation: Operation, key: str, is_right: Callable[[Pair | None], bool], wrong: Reason) -> None:
        """Drop the pairs that a response excludes. If none is left, raise Conflict with the reason for the last known one."""
        pairs = self.pairs[key]
        kept = {pair for pair in pairs if is_right(pair)}
        if not kept:
            latest = max(pairs, key=lambda pair: 0 if pair is None else pair.mod_revision)
            # A later pair is a mere possibility: its revision may have changed another key.
            if key in self._certain and self._certain[key] in pairs:
                latest = self._certain[key]
            raise Conflict(wrong(latest), operation, revision=latest.mod_revision if latest else 0)
        self.pairs[key] = kept


Reason = Callable[[Pair | None], str]
"""Why an operation excludes a pair."""


def _make_constant_reason(text: str) -> Reason:
    return lambda _: text


def _is_empty(wrong: Reason, pair: Pair | None) -> bool:
    return not wrong(pair)


def _list_effects(operation: Operation) -> Iterator[_Effect]:
    if operation.request.txn is not None:
        yield from _list_txn_effects(operation.call, operation.request.txn)


def _list_txn_effects(call: int, txn: Txn) -> Iterator[_Effect]:
    for step in txn.iter_steps():
        if step.put is not None and step.type == PUT:
            yield _Effect(call, step.put.key, step.put.value, step.put.lease_id)
        elif step.delete is not None and step.type == DELETE:
            yield _Effect(call, step.delete.key, None, 0)
