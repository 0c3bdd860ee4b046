"""Raft provides the three guards of reads.py that read history, which no member can evaluate."""

from collections.abc import Iterator

from kubeproof.models import raft as lower
from kubeproof.models import reads as upper
from kubeproof.models.links.terms import CAMPAIGNS, shift_term
from kubeproof.models.logic import Action, Formula, Script, exists, forall, iff
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.logic.specification import Steps
from kubeproof.models.raft import Index, Node, Quorum, Term

link = Link(
    lower.raft,
    upper.reads,
    "A Raft term has one leader, whose own log entries come after all entries that earlier leaders commit.",
    shared={lower.index_0.symbol: upper.index_0.symbol, lower.member: upper.member},
    universes=tuple({**sizes, "read": 1, "number": 1} for sizes in lower.raft.universes),
    # `raft` lets a leader continue after a restart. A leader of reads.py has stepped down, and counts no acknowledgements.
    inputs={lower.advance_commit: ("n", "t")},
)
raft = link.below


def enter_term_with(action: Action) -> None:
    def enter_term(do: Joint, n: Node, t: Term, t2: Term, i: Index, u: Term, q: Quorum) -> None:
        """A member enters a newer term."""
        do.below(action)
        do.above(upper.update_term, t=t2)

    enter_term.__name__ = f"raft_{action.name}"
    link.step(enter_term)


for entering in (*CAMPAIGNS, lower.update_term):
    enter_term_with(entering)


@link.step
def become_leader(do: Joint, n: Node, t: Term, q: Quorum, j: Index, u: Term, i: Index) -> None:
    """A member is elected. Its own entries will start at the first index that its log lacks."""
    do.below(lower.become_leader)
    do.when(link.lift(lower.last(n, j, u)), j, u)
    do.take_successor(i, of=j)
    do.above(upper.become_leader, proves=tuple(upper.become_leader.guards))


@link.step
def advance_commit(do: Joint, n: Node, t: Term, i: Index, u: Term, q: Quorum) -> None:
    """A leader commits an entry."""
    do.below(lower.advance_commit)
    do.above(upper.advance_commit, proves=("entry_of_own_term", "before_newer_leaders"))


@link.product.invariant
def same_terms(t: Term) -> Formula:
    is_same = forall(Node, lambda n: iff(upper.left(n, t), raft.left(n, t)))
    return is_same & iff(upper.started(t), raft.started(t) & (t != raft.term_0()))


@link.product.invariant
def entries_of_the_term_are_own(t: Term, i: Index) -> Formula:
    is_own = (raft.history(t, i, t) & (t != raft.term_0())) >> upper.own(t, i)
    return is_own & (upper.started(t) >> (upper.own(t, i) | raft.history_reaches(t, i)))


@link.product.invariant
def own_entries_are_of_the_term(t: Term, i: Index, u: Term) -> Formula:
    return upper.own(t, i) >> (upper.started(t) & (raft.history(t, i, u) >> (u == t)))


@link.product.invariant
def committed_is_chosen(t: Term, i: Index) -> Formula:
    return upper.committed_by(t, i) >> exists(Term, Index, lambda u, j: raft.chosen(u, j) & (u <= t) & (i <= j))


link.close(
    below=(
        *lower.ONE_LEADER,
        *("current_is_beyond", "left_is_downward", "left_is_not_current", "voted_in_reached_term", "entry_0"),
        *("log_within_its_reach", "log_of_reached_terms", "history_of_started_terms", "leader_log_is_history"),
        *("chosen_has_quorum", "candidate_has_choosable", "later_leaders_have_choosable"),
        *("leader_started_term", "history_within_its_reach"),
    ),
    for_cases=("every_log_ends",),
)


def add_consensus(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of reads.py, with those of Raft. The member that has entered a term last votes in it."""
    voter = 0
    for name, fixed in map(shift_term, calls):
        if name == "update_term":
            voter = fixed["n"]
            continue
        if name == "become_leader":
            yield from link.name_below(lower.elects(fixed["n"], fixed["t"], voter)[:-1])
        if name == "advance_commit":
            n = fixed["n"]
            yield from link.name_below(
                [*lower.proposes(n), *lower.replicates(n, voter, fixed["i"] - 1), ("acknowledge_own", {"n": n})]
            )
        yield name, fixed


link.run_witnesses(add_consensus, {"value": 1, "append": 2, "heartbeat": 1, "snapshot": 1})


def replicate_as_leader(n: int, t: int, m: int) -> Steps:
    """Member n is elected with the vote of member 1, and replicates two entries to it."""
    return (
        *link.name_below(lower.elects(n, t, 1)[:-1]),
        ("become_leader", {"n": n, "t": t}),
        *link.name_below([*lower.proposes(n), *lower.proposes(n), *lower.replicates(n, 1, m), ("acknowledge_own", {"n": n})]),
    )


link.product.mutant(
    "vote_for_shorter_log",
    "Raft elects a member that lacks committed entries, and it serves a read without them.",
    breaks="linearizable_reads",
    without=["raft_grant_vote.raft_up_to_date"],
    script=Script(
        (
            *(*replicate_as_leader(0, 1, 0), ("advance_commit", {"n": 0, "i": 2})),
            *(*replicate_as_leader(2, 2, 1), ("advance_commit", {"n": 2, "i": 1})),
            *("ask", "receive_read", "send_heartbeat", "receive_heartbeat", "confirm_read", "serve_read"),
        ),
        {**lower.short, "value": 1, "index": 3, "read": 1, "number": 1},
        link.lift(lower.two_of_three),
    ),
)
