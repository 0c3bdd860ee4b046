"""Raft provides the guard `no_other_leader` of lease_reads.py, which models only the votes for the winner of a term."""

from collections.abc import Iterator

from kubeproof.models import lease_reads as upper
from kubeproof.models import raft as lower
from kubeproof.models.links.terms import CAMPAIGNS, shift_term
from kubeproof.models.logic import Action, Formula, Script, iff
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.raft import Index, Node, Quorum, Term

SIZES = {**lower.raft.universes[1], "passage": 1}

link = Link(
    lower.raft,
    upper.lease_reads,
    "A term has one leader.",
    sorts={lower.Heartbeat: upper.Heartbeat},
    shared={lower.member: upper.member},
    universes=(SIZES,),
    # A member that has heard from a leader recently neither campaigns nor handles a vote request.
    inputs=dict.fromkeys((*CAMPAIGNS, lower.grant_vote), ("n",)),
)
raft = link.below


def vote_with(action: Action) -> None:
    def campaign(do: Joint, n: Node, t: Term, t2: Term, i: Index, u: Term, q: Quorum) -> None:
        """A member campaigns, and votes for itself."""
        do.below(action)
        do.above(upper.grant_vote, t=t2)

    campaign.__name__ = f"raft_{action.name}"
    link.step(campaign)


for campaigning in CAMPAIGNS:
    vote_with(campaigning)


@link.step
def update_term(do: Joint, n: Node, t: Term, t2: Term) -> None:
    """A member adopts the newer term of a message."""
    do.below(lower.update_term)
    do.above(upper.update_term, t=t2)


@link.step
def update_term_forgetting(do: Joint, n: Node, t: Term, t2: Term) -> None:
    """A member adopts a newer term, and forgets its leader."""
    do.below(lower.update_term)
    do.above(upper.update_term_forgetting, t=t2)


@link.step
def grant_vote(do: Joint, n: Node, t: Term, c: Node, i: Index, u: Term, j: Index, v: Term) -> None:
    """A member votes."""
    do.below(lower.grant_vote)
    do.above(upper.grant_vote)


@link.step
def become_leader(do: Joint, n: Node, t: Term, q: Quorum) -> None:
    """A member is elected."""
    do.below(lower.become_leader)
    do.above(upper.become_leader, proves=("no_other_leader",))


@link.product.invariant
def same_terms(t: Term) -> Formula:
    return iff(upper.started(t), raft.started(t) & (t != raft.term_0()))


@link.product.invariant
def same_votes(n: Node, t: Term, c: Node) -> Formula:
    return iff(upper.left(n, t), raft.left(n, t)) & (raft.vote_granted(n, t, c) >> upper.voted(n, t))


link.close(below=(*lower.ONE_LEADER, "current_is_beyond", "left_is_downward", "left_is_not_current"))


def add_campaigns(calls: list[Call]) -> Iterator[Call]:
    """Yield the steps of a script of lease_reads.py, in which the first vote of a term is that of its candidate."""
    begun = set()
    for name, fixed in map(shift_term, calls):
        if name != "grant_vote":
            yield name, fixed
            continue
        enters = {"n": fixed["n"], "t2": fixed["t"]}
        if fixed["t"] in begun:
            yield from (("update_term", enters), (name, fixed))
        else:
            yield "raft_campaign", enters
        begun.add(fixed["t"])


link.run_witnesses(add_campaigns, {"value": 1, "append": 1, "snapshot": 1, "term": 3, "index": 1})

link.product.never(
    "leader_without_quorum",
    "Raft elects two candidates of one term.",
    breaks="election_safety",
    without=["become_leader.raft_quorum_of_votes"],
    script=Script(
        (
            *(("raft_campaign", {"n": 0}), ("raft_campaign", {"n": 1})),
            *(("become_leader", {"n": 0, "t": 1}), ("become_leader", {"n": 1, "t": 1})),
        ),
        SIZES,
    ),
)
