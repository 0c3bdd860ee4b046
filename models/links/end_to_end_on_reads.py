"""The ReadIndex of reads.py makes a read of `end_to_end` wait for all entries that any member had applied when it was requested.

end_to_end_on_membership.py proves the same with changing members. This link ties it to reads.py, against which code is checked.
"""

from collections.abc import Iterator

from kubeproof.models import end_to_end as upper
from kubeproof.models import reads as lower
from kubeproof.models.end_to_end import Member, Request
from kubeproof.models.logic import Formula, Script, exists
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.raft import Index, Node, Term
from kubeproof.models.reads import Read

SIZES = {"quorum": 2, "term": 2, "number": 1}

link = Link(
    lower.reads,
    upper.end_to_end,
    "A read waits for all entries that were applied before it.",
    sorts={Node: Member},
    shared={lower.index_0.symbol: upper.index_0.symbol},
    universes=({**upper.end_to_end.universes[0], **SIZES},),
    inputs={lower.ask: ("r",), lower.read_by_lease: (), lower.serve_read: ("n", "r", "j")},
)
reads = link.below


@link.step
def deliver(do: Joint, m: Member, i: Index, q: Request) -> None:
    """A member takes an entry up to its own commit index."""
    do.require(reads.committed(m, i), "committed")
    do.above(upper.deliver, leaves=("same_entry", "was_sent"))


@link.step
def request_read(do: Joint, r: Read) -> None:
    """A client requests a read."""
    do.below(lower.ask)
    do.above(upper.request_read, g=r)


@link.step
def confirm_read(do: Joint, n: Member, r: Read, i: Index, j: Index) -> None:
    """A member has applied the entries up to the returned index."""
    do.below(lower.serve_read)
    do.require(j == upper.applied(n), "own_applied")
    do.above(upper.confirm_read, m=n, g=r, proves=("read_index",))


@link.product.invariant
def delivered_was_committed(i: Index) -> Formula:
    return upper.decided(i) >> link.lift(lower.was_committed(i))


@link.product.invariant
def same_due(g: Read) -> Formula:
    i = upper.due(g)
    return upper.asked(g) >> ((i == upper.index_0) | exists(Term, lambda t: reads.due(g, t, i)))


# etcd does not ask Raft for reads by a lease.
link.close(below=("every_commitment_has_a_term", "answer_covers_writes"), above=("one_log",), omits=(lower.read_by_lease,))


def add_read_index(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of `end_to_end`, with those of reads.py. Member 0 is the leader."""
    yield from link.name_below(lower.elects(0, 0, 1))
    for name, fixed in calls:
        if name == "deliver":
            yield from link.name_below([("advance_commit", {"n": 0}), ("tell_commit", {"n": 0}), ("learn_commit", {"n": 1})])
        if name == "confirm_read":
            yield from link.name_below([*lower.receives(0, 0), *lower.contacts(0, 1), "confirm_read"])
            yield name, {"n": fixed["m"]}
        else:
            yield name, fixed


link.run_witnesses(add_read_index, {**SIZES, "quorum": 1, "term": 1})

stale_read = (
    *upper.write("send_creation", 0),
    "acknowledge",
    "request_read",
    ("confirm_read", {"m": 1}),
    ("serve_read", {"m": 1}),
)
link.product.never(
    "read_before_its_index",
    "A member serves a read before it has applied the returned index, and does not find an acknowledged creation.",
    breaks="read_returns_acknowledged_write",
    without=["confirm_read.reads_applied_enough"],
    script=Script([*add_read_index(Script(stale_read, {}).calls())], {**upper.end_to_end.universes[0], **SIZES}),
)
