"""What the links of `end_to_end` to `raft` and `membership` share: a transaction is proposed once, at one index."""

from typing import Any

from kubeproof.models import end_to_end as upper
from kubeproof.models.end_to_end import Member, Request
from kubeproof.models.logic import Formula, forall
from kubeproof.models.logic.links import Joint, Link
from kubeproof.models.mvcc import Revision
from kubeproof.models.raft import Index


class Proposals:
    """Adds to a link the proof that a transaction which has succeeded is in no later entry. That needs `one_log` above."""

    def __init__(self, link: Link) -> None:
        self._proposed = link.product.relation("proposed", Request, says="a leader has got the transaction")
        self._slot = link.product.relation("slot", Request, Index, ghost=True, says="that leader has appended it at this index")
        link.product.init("proposals", forall(Request, Index, lambda q, i: ~self._proposed(q) & ~self._slot(q, i)))

        @link.step
        def apply(do: Joint, m: Member, i: Index, q: Request, r: Revision) -> None:
            """A member applies a transaction, which no earlier entry has."""
            do.above(upper.apply, proves=("only_once",), leaves=("compare_succeeds", "next_revision"))

        @link.product.invariant
        def one_slot(q: Request, i: Index, j: Index) -> Formula:
            is_only = self._proposed(q) & upper.sent(q) & (self._slot(q, j) >> (i == j))
            return ((q != upper.no_op) & self._slot(q, i)) >> is_only

        @link.product.invariant
        def succeeded_in_its_slot(q: Request, i: Index) -> Formula:
            is_past = self._proposed(q) & (q != upper.no_op) & (self._slot(q, i) >> (i <= upper.front()))
            return (upper.decided(i) >> self.is_at(upper.entry(i), i)) & (upper.succeeded(q) >> is_past)

    def propose(self, do: Joint, q: Request, i: Any) -> None:
        """Let a step append, at an index, a transaction that was sent at any earlier time, or an entry that writes no object."""
        do.require(upper.sent(q) | (q == upper.no_op), "was_sent")
        do.require(~self._proposed(q) | (q == upper.no_op), "not_repeated")
        do.add(self._proposed, q)
        do.add(self._slot, q, i)

    def is_at(self, q: Any, i: Any) -> Formula:
        """The entry was proposed for this index, or writes no object."""
        return (q == upper.no_op) | self._slot(q, i)
