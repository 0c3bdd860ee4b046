"""Reduces a violation of linearizability in a history of etcd to a few operations that a person can verify.

The result is a *core*, a minimal set of operations whose responses contradict each other, and the order of the operations
before the conflict. A typical core is a put and a later read that misses it.

Two operations that contradict each other directly are a core already. Otherwise all operations of a core concern one key.
While the set is minimized, an omitted write is assumed to have done anything to that
key at its revision. So the core is contradictory whatever the other operations did, and each of its members is needed.
"""

from bisect import bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import chain, islice, takewhile
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.histories.explain import MOST_OPERATIONS, minimize_conflict
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    DELETE,
    NEVER,
    NO_VALUE,
    PUT,
    RANGE,
    Condition,
    Operation,
    Pair,
    Range,
    Result,
    Txn,
)
from kubeproof.conformance.systems.etcd.histories.order import READS, Conflict, list_written_keys, rank, sort_by_revision
from kubeproof.conformance.systems.etcd.histories.possible import PossibleStore, Reason, check_all

UNKNOWN = -(2**62)
"""The version of a pair that some other request has written. Further changes leave it far below 0."""
FIRST_OPERATIONS = 64
"""The number of operations before a conflict that are tried first."""
MOST_KEYS = 100
"""The maximum number of keys of a range for which a core is sought."""


class Explanation(NamedTuple):
    """`core` are the operations that exclude each other, if they are known, `prefix` those before the conflict."""

    core: Sequence[Operation]
    prefix: Sequence[Operation]


class Part(NamedTuple):
    """Describes an excerpt of a history that has only the operations on some `keys`.

    `unmade` are the revisions of the whole history that no request with a response has created.
    """

    keys: Collection[str]
    unmade: Collection[int]


def explain(
    conflict: Conflict,
    operations: Sequence[Operation],
    limits: Limits,
    *,
    can_expire: bool,
    part: Part | None = None,
) -> Explanation:
    """Explain a conflict between operations, of which only a `part` may be given. `can_expire`: leases may end by themselves."""
    if conflict.core or conflict.prefix:
        return Explanation(conflict.core, conflict.prefix)
    ordered = sort_by_revision(op for op in operations if op.end != NEVER and op.answer.revision > 0)
    if conflict.other is not None:  # it had returned before the other one was called
        stuck = {id(conflict.operation), id(conflict.other)}
        return Explanation([conflict.other, conflict.operation], [*takewhile(lambda op: id(op) not in stuck, ordered)])
    prefix = [*takewhile(lambda op: op is not conflict.operation, ordered)]
    try:
        return Explanation(_find_core(conflict.operation, prefix, operations, part, limits, can_expire=can_expire), prefix)
    except LimitReached:
        return Explanation([], prefix)


def _find_core(
    stuck: Operation,
    prefix: list[Operation],
    operations: Sequence[Operation],
    part: Part | None,
    limits: Limits,
    *,
    can_expire: bool,
) -> list[Operation]:
    """Try each key of the `stuck` operation, and minimize the first set of operations on it that is contradictory."""
    writes = {operation.answer.revision: operation for operation in (*prefix, stuck) if rank(operation) != READS}
    unanswered = [operation for operation in operations if operation.end == NEVER]
    revisions = _list_relevant_revisions((*prefix, stuck)) if part is None else sorted({*writes, *part.unmade})
    keys = (key for key in _list_keys(stuck, operations) if part is None or key in part.keys)
    for key in islice(keys, MOST_KEYS):
        concerned = [operation for operation in (*prefix, stuck) if _is_about(operation, key)]
        can_change = can_expire or any(_is_about(operation, key) for operation in unanswered)
        # These are the revisions at which the key may have changed.
        may_change_at = [
            revision for revision in revisions if (_is_about(writes[revision], key) if revision in writes else can_change)
        ]

        def is_illegal(kept: list[Operation], key: str = key, may_change_at: list[int] = may_change_at) -> bool:
            try:
                check_all(_OneKey(key, may_change_at), kept, limits)
            except Conflict:
                return True
            return False

        for length in _generate_window_sizes(len(concerned)):  # The cause is usually shortly before the conflict.
            if is_illegal(concerned[-length:]):
                return minimize_conflict(concerned[-length:], is_illegal, MOST_OPERATIONS // length)
    return []


def _generate_window_sizes(most: int) -> Iterator[int]:
    """Yield exponentially growing lengths, and finally `most`."""
    length = FIRST_OPERATIONS
    while length < most:
        yield length
        length *= 8
    yield most


def _list_relevant_revisions(answered: Iterable[Operation]) -> list[int]:
    """Return the revisions in responses, and one from each gap between them. The rest of a gap would make no difference."""
    found = set()
    for operation in answered:
        found |= {operation.answer.revision - 1, operation.answer.revision}
        for result in (operation.answer.range, *((operation.answer.txn and operation.answer.txn.results) or ())):
            found.update(pair.mod_revision for pair in (result and result.pairs) or ())
    return sorted(found)


class _OneKey(PossibleStore):
    """The possible states of one key. At each of the revisions `may_change_at`, an omitted request may have changed it."""

    def __init__(self, key: str, may_change_at: Sequence[int]) -> None:
        super().__init__([])
        self._key = key
        self._open = may_change_at

    def skip_to(self, revision: int, latest_call: int, following: Operation) -> None:  # noqa: ARG002
        for made in self._open[bisect_right(self._open, self.revision) : bisect_right(self._open, revision)]:
            self.change(made, latest_call)
        self.revision = max(self.revision, revision)

    def change(self, revision: int, latest_call: int) -> None:  # noqa: ARG002
        self.revision = revision
        self.pairs[self._key] |= {None, Pair(self._key, NO_VALUE, revision, UNKNOWN)}

    def may_hold(self, condition: Condition, expected: bool, pair: Pair | None) -> bool:
        # Of a pair that an omitted request has written, only the revision is known. Any other condition may go either way.
        is_by_revision = type(condition) is Condition and condition.expected_version <= 0
        return (pair is not None and pair.version < 0 and not is_by_revision) or super().may_hold(condition, expected, pair)

    def describe_difference(self, pair: Pair | None, shown: Pair | None, *, keys_only: bool) -> str:
        if pair is None or shown is None or pair.version >= 0 or pair.mod_revision != shown.mod_revision:
            return super().describe_difference(pair, shown, keys_only=keys_only)
        value = shown.value if pair.version == UNKNOWN else pair.value
        return super().describe_difference(replace(shown, value=value), shown, keys_only=keys_only)

    def keep(self, operation: Operation, key: str, is_right: Callable[[Pair | None], bool], wrong: Reason) -> None:
        if key == self._key:
            super().keep(operation, key, is_right, wrong)

    def read(self, operation: Operation, wanted: Range, result: Result) -> None:
        super().read(operation, wanted, result)
        shown = next((pair for pair in result.pairs or () if pair.key == self._key), None)
        if shown is not None and not wanted.keys_only:
            self.pairs[self._key] = {shown}


# ---- what operations are about


def _is_about(operation: Operation, key: str) -> bool:
    """Return whether an operation may read or change a key."""
    request = operation.request
    if request.txn is not None:
        return _is_txn_about(request.txn, key)
    if request.range is not None:
        return not request.range.revision and _selects(request.range.start, request.range.end, key)
    return request.lease_revoke is not None


def _is_txn_about(txn: Txn, key: str) -> bool:
    if any(condition.key == key for condition in txn.conditions or ()):
        return True
    for step in (*(txn.operations_on_success or ()), *(txn.operations_on_failure or ())):
        if step.type == PUT and step.put is not None and step.put.key == key:
            return True
        if step.type == DELETE and step.delete is not None and _selects(step.delete.key, step.delete.end, key):
            return True
        if step.type == RANGE and step.range is not None and _selects(step.range.start, step.range.end, key):
            return True
        if step.txn is not None and _is_txn_about(step.txn, key):
            return True
    return False


def _selects(start: str, end: str, key: str) -> bool:
    if not end:
        return key == start
    return start <= key and (key < end or end == ALL)


def _list_keys(operation: Operation, operations: Iterable[Operation]) -> Iterator[str]:
    """Yield the keys of the history that an operation may read or change."""
    written = chain.from_iterable(map(list_written_keys, operations))
    returned = (pair.key for pair in (operation.answer.range and operation.answer.range.pairs) or ())
    yield from (key for key in dict.fromkeys(chain(returned, written)) if _is_about(operation, key))
