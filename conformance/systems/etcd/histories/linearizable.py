"""Decides whether a history of etcd is linearizable: whether one order of all operations explains every response.

After the compactions (compactions.py), it tries up to three things:

- It derives an order from the revisions (order.py). Watches or the members' log serve as hints for what the requests without a
  response have done.
- If that fails, it tries to prove that the responses contradict each other whatever those requests have done (possible.py).
- Otherwise it repeats the search without the hints, which may be wrong themselves.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.etcd.histories.compactions import find_wrong_compaction
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Answer, Operation
from kubeproof.conformance.systems.etcd.histories.order import (
    Conflict,
    Evidence,
    InitialStore,
    OrderedOperation,
    Undecided,
    find_order,
)
from kubeproof.conformance.systems.etcd.histories.possible import find_contradiction


class Linearizability(NamedTuple):
    """A legal order, or the conflict that excludes one, or the limit that was reached."""

    order: Sequence[OrderedOperation] = ()
    conflict: Conflict | None = None
    limit: str = ""

    @property
    def is_ordered(self) -> bool:
        """Whether a legal order exists. The excerpt of a long history omits the order itself."""
        return self.conflict is None and not self.limit


def check_linearizability(
    operations: Sequence[Operation], evidence: Evidence, begin: InitialStore, limits: Limits
) -> Linearizability:
    """Check operations, which must not include serializable reads. Those without a response end at NEVER."""
    try:
        return _check_operations(operations, evidence, begin, limits)
    except Conflict as conflict:
        return Linearizability(conflict=conflict)
    except (Undecided, LimitReached) as limit:
        return Linearizability(limit=str(limit))


def _check_operations(
    operations: Sequence[Operation], evidence: Evidence, begin: InitialStore, limits: Limits
) -> Linearizability:
    answered = [op for op in operations if op.end != NEVER and op.answer.revision > 0]
    unknown = [op for op in operations if op.end == NEVER and not (op.request.range or op.request.compact)]
    compactions = [op for op in operations if op.request.compact]
    if wrong := find_wrong_compaction(compactions, answered, limits):
        raise Conflict("no order of the compactions allows this response", wrong.stuck, core=wrong.core, prefix=wrong.prefix)
    stand_ins = _make_compaction_stand_ins(compactions, max((op.answer.revision for op in answered), default=1))
    answered += [operation for operation, _ in stand_ins]
    try:
        return _linearize(answered, unknown, evidence, begin, limits)
    except Conflict as conflict:
        recorded = {id(operation): compaction for operation, compaction in stand_ins}
        conflict.operation = recorded.get(id(conflict.operation), conflict.operation)
        conflict.other = recorded.get(id(conflict.other), conflict.other)
        raise


def _linearize(
    answered: Sequence[Operation], unknown: Sequence[Operation], evidence: Evidence, begin: InitialStore, limits: Limits
) -> Linearizability:
    try:
        return Linearizability(find_order(answered, unknown, evidence, begin, limits))
    except Conflict, Undecided:
        # The proof knows neither unrecorded clients nor the expiry of leases.
        if not (begin.is_shared or begin.expiring) and (certain := find_contradiction(answered, unknown, limits)):
            raise certain from None
        return Linearizability(find_order(answered, unknown, {}, begin, limits))


def _make_compaction_stand_ins(compactions: Sequence[Operation], last: int) -> list[tuple[Operation, Operation]]:
    """Pair each successful compaction beyond the revision `last` with a stand-in that returns the compacted revision.

    Such a compaction proves that the store has reached a revision which no other response contains.
    """
    pairs = []
    for operation in compactions:
        compact = operation.request.compact
        has_succeeded = operation.end != NEVER and not operation.answer.client_error
        if compact and compact.revision > last and has_succeeded:
            response = Answer(revision=compact.revision)
            stand_in = Operation(operation.request, operation.call, response, operation.end, operation.client)
            pairs.append((stand_in, operation))
    return pairs
