"""Raft gives all members of `end_to_end` the same entries, whatever elections, partitions and crashes happen.

Proof idea. The link remembers the choice with the greatest index that has justified a delivery. All entries that were ever
delivered are in the history of its term, even if every member has lost its commit index since.
"""

from collections.abc import Iterator

from kubeproof.models import end_to_end as upper
from kubeproof.models import raft as lower
from kubeproof.models.end_to_end import Member, Request
from kubeproof.models.hypotheses import NO_REPEATED_TRANSACTIONS
from kubeproof.models.links.proposals import Proposals
from kubeproof.models.logic import Formula, Script, ite
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.logic.specification import Steps
from kubeproof.models.raft import Index, Term

SIZES = {**upper.end_to_end.universes[0], "quorum": 2, "append": 1, "heartbeat": 1, "snapshot": 1, "term": 3}

link = Link(
    lower.raft,
    upper.end_to_end,
    "All etcd members get the same log entry at each index, and an API server has sent it.",
    sorts={lower.Node: Member, lower.Value: Request},
    shared={lower.index_0.symbol: upper.index_0.symbol, lower.value_0.symbol: upper.no_op.symbol},
    universes=({**SIZES, "member": 1, "request": 2, "term": 2, "index": 2, "revision": 2}, SIZES),
    assumes=(NO_REPEATED_TRANSACTIONS,),
    inputs={lower.propose: ("v",)},
)
raft = link.below
proposals = Proposals(link)

choice_term = link.product.function("choice_term", to=Term, ghost=True, says="the term of the choice that covers all deliveries")
choice_index = link.product.function("choice_index", to=Index, ghost=True, says="the index of that choice")
link.product.init("choice", (choice_term() == raft.term_0()) & (choice_index() == upper.index_0))


@link.step
def propose(do: Joint, n: Member, t: Term, i: Index, u: Term, j: Index, v: Request) -> None:
    """Any leader appends a transaction that was sent at any earlier time, or an entry that writes no object."""
    do.below(lower.propose)
    proposals.propose(do, v, j)


@link.step
def deliver(do: Joint, m: Member, i: Index, q: Request, t: Term, j: Index) -> None:
    """A member takes an entry from its own log, up to its own commit index."""
    do.require(raft.committed(m, i) & (raft.value(m, i) == q), "committed")
    do.when(raft.justified(m, t, j), t, j)
    do.above(upper.deliver, proves=("same_entry", "was_sent"))
    do.set(choice_term, lambda: ite(choice_index() < j, t, choice_term()))
    do.set(choice_index, lambda: ite(choice_index() < j, j, choice_index()))


@link.product.invariant
def delivered_is_chosen(i: Index) -> Formula:
    is_covered = (i <= choice_index()) & (raft.history_value(choice_term(), i) == upper.entry(i))
    return raft.chosen(choice_term(), choice_index()) & raft.started(choice_term()) & (upper.decided(i) >> is_covered)


@link.product.invariant
def logs_have_proposals(m: Member, t: Term, i: Index) -> Formula:
    return proposals.is_at(raft.value(m, i), i) & proposals.is_at(raft.history_value(t, i), i)


link.close(
    below=(
        *lower.ONE_LEADER,
        *("justified_by_choice", "committed_is_history", "leader_completeness", "history_is_in_history"),
        *("leader_log_is_history", "history_within_its_reach", "append_is_history", "snapshot_is_history"),
    ),
    above=("one_log",),
    for_cases=("every_commitment_is_justified",),
)


def add_consensus(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of `end_to_end`, with those of Raft. Member 0 is the leader, and a quorum is both members."""
    yield from link.name_below(lower.elects(0, 1, 1))
    proposed: list[int] = []
    for name, fixed in calls:
        if name == "deliver" and fixed["q"] not in proposed:
            yield "propose", {"n": 0, "v": fixed["q"]}
            yield from link.name_below([*lower.replicates(0, 1, m=len(proposed)), *lower.commits(0)])
            heartbeat = {"m": len(proposed)}
            yield from link.name_below([("send_heartbeat", {"n": 0, **heartbeat}), ("receive_heartbeat", {"n": 1, **heartbeat})])
            proposed.append(fixed["q"])
        yield name, fixed


link.run_witnesses(
    add_consensus, {"quorum": 1, "append": 4, "heartbeat": 4, "snapshot": 1, "term": 2}, link.lift(lower.two_of_three)
)


def commit_as_leader(n: int, t: int, q: int) -> Steps:
    """Member n is elected with the vote of member 1, commits a new object with it, and applies that."""
    return (
        *link.name_below(lower.elects(n, t, 1)),
        ("send_creation", {"q": q}),
        ("propose", {"n": n, "v": q}),
        *link.name_below([*lower.replicates(n, 1, m=q), *lower.commits(n)]),
        *upper.commit(q, m=n),
    )


three = {**SIZES, "member": 3, "append": 2, "index": 2, "revision": 2}
link.product.never(
    "vote_for_shorter_log",
    "Raft elects a member that lacks an acknowledged write, and another write gets its revision.",
    breaks="no_acknowledged_write_is_lost",
    without=["raft_grant_vote.raft_up_to_date"],
    script=Script((*commit_as_leader(0, 1, 0), "acknowledge", *commit_as_leader(2, 2, 1)), three, link.lift(lower.two_of_three)),
)
