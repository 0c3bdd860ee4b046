"""Proves that a stretch of a history of etcd is not linearizable, whatever state the store had at its start.

After a conflict, the state of the store is not known: a write may be lost, or applied twice. So a stretch is replayed as in
possible.py, but each key starts with any state, which responses then narrow down. A request that overlaps an end of the stretch
counts as one without a response. Both allow more than can really happen, so a conflict here is certain, and rests on no
response outside the stretch. Compactions are not compared. conflicts.py divides a history into such stretches.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Container, Sequence
from itertools import accumulate
from operator import attrgetter
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.etcd.histories.exchanges import Compare
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, NO_VERSION, Condition, Operation, Pair, Range, Result
from kubeproof.conformance.systems.etcd.histories.order import READS, Conflict, InitialStore, rank, sort_by_revision
from kubeproof.conformance.systems.etcd.histories.possible import PossibleStore, Reason, check_all, make_gap_conflict

UNKNOWN_VERSION = -(2**62)
"""Further changes of a key leave it far below 0."""
ANY_PAIR = Pair(mod_revision=-1, version=UNKNOWN_VERSION)
POSSIBILITIES_MAX = 100
"""A key with more possible pairs counts as unknown again. So do the keys that a longer gap in the revisions may have changed."""
FIRST_LENGTH = 16
NEARBY = 256
"""The longest stretch of which some responses are omitted. Each omitted write is a possibility at each gap, which is costly."""
BUDGET = 2_000_000
BUDGET_PER_OPERATION = 20
"""How many operations the checks of all stretches may handle. Each stretch has all earlier requests without a response."""

_get_call = attrgetter("call")
_get_end = attrgetter("end")


class Contradiction(NamedTuple):
    """The conflict of a stretch, and the `key` that it is about, or "" if it is about revisions."""

    conflict: Conflict
    key: str
    responses: Sequence[Operation]
    """The operations of the stretch, in the order of their responses."""


class Stretches:
    """The stretches of a history. Each has the operations that were called after one time, and had returned by another.

    An operation whose id is `ignored` may have had any outcome.
    """

    def __init__(
        self, operations: Sequence[Operation], begin: InitialStore, limits: Limits, ignored: Container[int] = ()
    ) -> None:
        self._limits = limits
        self._budget = BUDGET + BUDGET_PER_OPERATION * len(operations)
        answered = (op for op in operations if op.end != NEVER and op.answer.revision > 0 and id(op) not in ignored)
        self._answered = sorted(answered, key=_get_end)
        writes = sorted((op for op in operations if op.request.txn or op.request.lease_revoke), key=_get_call)
        self._unanswered = [op for op in writes if op.end == NEVER]
        self._writes = [op for op in writes if op.end != NEVER]
        self._latest_ends = [*accumulate(map(_get_end, self._writes), max)]
        self._expiries = sum(op.request.lease_grant is not None for op in operations) if begin.expiring else 0
        self._is_shared = begin.is_shared

    def find_shortest(self, after: int) -> Contradiction | None:
        """Return the contradiction of the shortest stretch after a time that has one. Raises LimitReached."""
        return self._find_shortest(self._answered, after)

    def find_nearby(self, after: int, before: int, is_included: Callable[[Operation], bool]) -> Contradiction | None:
        """Like `find_shortest`, but only for some responses between two times, and only if they are near to each other."""
        last = bisect_left(self._answered, before, key=_get_end)
        for first in range(bisect_right(self._answered, after, key=_get_end), last, NEARBY // 2):
            responses = [op for op in self._answered[first : min(first + NEARBY, last)] if op.call > after and is_included(op)]
            if self.check(responses):
                return self._find_shortest(responses, after)
        return None

    def _find_shortest(self, responses: Sequence[Operation], after: int) -> Contradiction | None:
        first = bisect_right(responses, after, key=_get_end)

        def check(length: int) -> Contradiction | None:
            return self.check([op for op in responses[first : first + length] if op.call > after])

        legal = 0
        illegal = FIRST_LENGTH
        while (found := check(illegal)) is None:
            if first + illegal >= len(responses):
                return None
            legal = illegal
            illegal *= 4
        while illegal - legal > 1:
            # The blamed response is usually the first wrong one, which saves most steps of a bisection.
            blamed = bisect_right(responses, found.conflict.operation.end, key=_get_end) - first
            length = min(blamed, illegal - 1) if blamed > legal else (legal + illegal) // 2
            if shorter := check(length):
                found = shorter
                illegal = length
            else:
                legal = length
        return found

    def check(self, responses: Sequence[Operation]) -> Contradiction | None:
        """Return the contradiction between some responses, if there is one. The other requests may have had any outcome."""
        if not responses:
            return None
        others = self._list_other_writes(responses)
        self._spend(len(responses) + len(others))
        ordered = sort_by_revision(responses)
        revision = ordered[0].answer.revision
        if rank(ordered[0]) != READS:
            revision -= 1
        store = _AnyStore(revision, others, self._expiries, self._spend, is_shared=self._is_shared)
        try:
            check_all(store, ordered, self._limits)
        except Conflict as conflict:
            return Contradiction(conflict, store.wrong_key, responses)
        return None

    def _spend(self, operations: int) -> None:
        self._limits.check()
        self._budget -= operations
        if self._budget < 0:
            raise LimitReached("the search for further conflicts has reached its limit")

    def _list_other_writes(self, responses: Sequence[Operation]) -> list[Operation]:
        """Return the other requests that may have changed the store between the first call and the last response."""
        start = min(map(_get_call, responses))
        end = max(map(_get_end, responses))
        own = set(map(id, responses))
        near = self._writes[bisect_left(self._latest_ends, start) : bisect_right(self._writes, end, key=_get_call)]
        unanswered = self._unanswered[: bisect_right(self._unanswered, end, key=_get_call)]
        return [*unanswered, *(op for op in near if op.end >= start and id(op) not in own)]


class _AnyStore(PossibleStore):
    """A store that starts with any keys. Of a pair with a negative version, only the value and the last change are known.

    Up to `expiries` leases may end by themselves. If the store `is_shared`, other clients create any number of revisions.
    `spend` is told the work at each revision without an acknowledged write.
    """

    def __init__(
        self, revision: int, unknown: Sequence[Operation], expiries: int, spend: Callable[[int], None], *, is_shared: bool
    ) -> None:
        super().__init__(unknown)
        self.revision = revision
        self.pairs = defaultdict(lambda: {None, ANY_PAIR})
        self.wrong_key = ""
        self._expiries = expiries
        self._spend = spend
        self._is_shared = is_shared

    def skip_to(self, revision: int, latest_call: int, following: Operation) -> None:
        gap = revision - self.revision
        if not self._is_shared and gap > bisect_right(self._calls, latest_call) + self._expiries:
            raise make_gap_conflict(self.revision + 1, following)
        if gap > POSSIBILITIES_MAX:
            for key in self._effects:
                self.pairs.pop(key, None)
            self.revision = revision - 1
        while self.revision < revision:
            self.change(self.revision + 1, latest_call)

    def change(self, revision: int, latest_call: int) -> None:
        self._spend(len(self._calls))
        super().change(revision, latest_call)
        for key, pairs in [*self.pairs.items()]:
            if ANY_PAIR in pairs or len(pairs) > POSSIBILITIES_MAX:
                del self.pairs[key]
            elif any(pair is not None and (pair.lease or pair.version < 0) for pair in pairs):
                pairs.add(None)  # Its lease may have ended.

    def may_hold(self, condition: Condition, expected: bool, pair: Pair | None) -> bool:
        if pair is not None and pair.version < 0:
            is_by_revision = isinstance(condition, Compare) and condition.target == "MOD"
            if pair is ANY_PAIR or not is_by_revision:
                return True
        return super().may_hold(condition, expected, pair)

    def describe_difference(self, pair: Pair | None, shown: Pair | None, *, keys_only: bool) -> str:
        if pair is not None and shown is not None and pair.version < 0:
            if pair is ANY_PAIR:
                is_early = shown.mod_revision > self.revision
                return f"{shown.key} is returned as changed at the future revision {shown.mod_revision}" if is_early else ""
            shown = replace(shown, version=NO_VERSION)
        elif pair is ANY_PAIR:
            return "the key is absent"
        return super().describe_difference(pair, shown, keys_only=keys_only)

    def read(self, operation: Operation, wanted: Range, result: Result) -> None:
        super().read(operation, wanted, result)
        if not wanted.keys_only and wanted.arranged is None:
            for pair in result.pairs or ():
                is_whole = pair.version != NO_VERSION and pair.created  # Without its creation, a pair lacks its lease, too.
                self.pairs[pair.key] = {pair if is_whole else replace(pair, version=UNKNOWN_VERSION)}

    def keep(self, operation: Operation, key: str, is_right: Callable[[Pair | None], bool], wrong: Reason) -> None:
        try:
            super().keep(operation, key, is_right, wrong)
        except Conflict:
            self.wrong_key = key
            raise
