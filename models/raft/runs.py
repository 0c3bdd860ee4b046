"""Runs that test the specification of Raft: what must be possible, and what each guard and property prevents."""

from collections.abc import Callable, Mapping

from kubeproof.models.logic import (
    ANY,
    TRUE,
    Action,
    Formula,
    exists,
    forall,
)
from kubeproof.models.logic.rewriting import substitute
from kubeproof.models.logic.specification import Axiom, Script
from kubeproof.models.raft.actions import receive_append, replace_suffix
from kubeproof.models.raft.state import (
    Append,
    Index,
    Node,
    Quorum,
    Snapshot,
    Term,
    append_previous,
    append_sent,
    append_term,
    committed,
    compacted,
    current,
    index_0,
    leader,
    log,
    log_reaches,
    member,
    pre_vote,
    pre_vote_requested,
    raft,
    snapshot_index,
    value,
    vote_granted,
    voted,
)

# ---- witnesses

three = {"node": 3, "quorum": 2, "value": 2, "append": 2, "heartbeat": 1, "snapshot": 1, "term": 5, "index": 2}
"""Three members, four terms, one entry."""

majorities = forall(Quorum, lambda q: exists(Node, lambda n, k: (n != k) & member(n, q) & member(k, q)))
two_of_three = majorities & ~pre_vote()

Calls = list[str | tuple[str, Mapping[str, int]]]


def elects(n: int, t: int, voter: int) -> Calls:
    """Member n becomes leader of term t by its own vote and that of another."""
    return [
        ("campaign", {"n": n, "t2": t}),
        ("update_term", {"n": voter, "t2": t}),
        ("grant_vote", {"n": voter, "c": n}),
        ("become_leader", {"n": n, "t": t}),
    ]


def replicates(n: int, to: int, m: int = 0) -> Calls:
    """Leader n sends message m, which another member stores."""
    return [("send_append", {"n": n, "m": m}), ("receive_new_append", {"n": to, "m": m})]


def commits(n: int) -> Calls:
    """Leader n acknowledges its own entries, and commits."""
    return [("acknowledge_own", {"n": n}), ("advance_commit", {"n": n})]


def proposes(n: int) -> Calls:
    return [("propose", {"n": n})]


def all_commit(index: Index) -> Formula:
    return forall(Node, lambda n: committed(n, index))


raft.sometimes(
    "replication",
    "All members commit an entry: the leader by counting, the others by a heartbeat and an append. One of them restarts.",
    Script(
        (
            *[*elects(0, 1, 1), *proposes(0), *replicates(0, 1), *commits(0)],
            *[("send_heartbeat", {"n": 0}), ("receive_heartbeat", {"n": 1}), ("restart", {"n": 0})],
            *[("send_append", {"n": 0, "m": 1}), ("update_term", {"n": 2}), ("receive_new_append", {"n": 2, "m": 1})],
            *[("receive_known_append", {"n": 2, "m": 1}), ("learn_commit", {"n": 2, "m": 1})],
        ),
        three,
        two_of_three,
    ),
    exists(Index, lambda i: (i != index_0) & all_commit(i)),
)
raft.sometimes(
    "snapshots",
    "A leader compacts its log and sends its snapshot: one member has the entries already, another replaces its log.",
    Script(
        (
            *[*elects(0, 1, 1), *proposes(0), *replicates(0, 1), *commits(0)],
            *[("compact", {"n": 0}), ("send_snapshot", {"n": 0}), ("receive_known_snapshot", {"n": 1})],
            *[("update_term", {"n": 2}), ("receive_new_snapshot", {"n": 2})],
        ),
        three,
        two_of_three,
    ),
    exists(
        Index, lambda i: (i != index_0) & all_commit(i) & exists(Node, lambda n, k: (n != k) & compacted(n, i) & compacted(k, i))
    ),
)
raft.sometimes(
    "failover",
    "A new leader has the entry that the previous one has committed.",
    Script((*elects(0, 1, 1), *proposes(0), *replicates(0, 1), *commits(0), *elects(1, 2, 2)), three, two_of_three),
    exists(
        Node,
        Node,
        Index,
        lambda n, k, i: (n != k) & (i != index_0) & committed(n, i) & exists(Term, lambda t: leader(k, t) & current(k, t)),
    ),
)
raft.sometimes(
    "pre_vote_election",
    "A member wins a PreVote, and then an election.",
    Script(
        (
            *[("pre_campaign", {"n": 0}), ("grant_pre_vote", {"n": 0, "c": 0}), ("grant_pre_vote", {"n": 1, "c": 0})],
            *[("campaign_after_pre_vote", {"n": 0}), ("update_term", {"n": 1}), ("grant_vote", {"n": 1})],
            "become_leader",
        ),
        three,
        majorities & pre_vote(),
    ),
    exists(Node, Term, lambda n, t: leader(n, t)),
)
raft.sometimes(
    "leader_transfer",
    "A leader transfers its leadership to another member, which needs no PreVote.",
    Script(
        (
            *[("pre_campaign", {"n": 0}), ("grant_pre_vote", {"n": 0, "c": 0}), ("grant_pre_vote", {"n": 1, "c": 0})],
            *[("campaign_after_pre_vote", {"n": 0}), ("update_term", {"n": 1}), ("grant_vote", {"n": 1})],
            "become_leader",
            *[("send_timeout_now", {"n": 0, "c": 1}), ("receive_timeout_now", {"n": 1})],
            *[("update_term", {"n": 0}), ("grant_vote", {"n": 0, "c": 1}), ("become_leader", {"n": 1})],
        ),
        three,
        majorities & pre_vote(),
    ),
    exists(Node, Node, Term, lambda n, k, t: (n != k) & leader(n, t) & ~current(n, t) & exists(Term, lambda u: leader(k, u))),
)

# ---- mutants


def restart_without_votes(do: Action, n: Node, i: Index) -> None:
    """A member loses its votes in a restart."""
    do.require(committed(n, i), "not_above")
    do.remove(voted, n, ANY, ANY)


def restart_without_log(do: Action, n: Node, i: Index) -> None:
    """A member restarts with the committed part of its log."""
    do.require(committed(n, i), "not_above")
    do.set(log, lambda k, j, u: log(k, j, u) & ((k != n) | committed(n, j)))
    do.set(log_reaches, lambda k, j: log_reaches(k, j) & ((k != n) | committed(n, j)))


def receive_append_cutting(do: Action, n: Node, m: Append) -> None:
    """A member truncates its log after every append."""
    receive_append(do, n, m)
    replace_suffix(do, n, m)


def grant_pre_vote_as_vote(do: Action, n: Node, t: Term, c: Node, t2: Term, i: Index, u: Term) -> None:
    """A member responds to a PreVote request as to a vote request of the candidate's present term."""
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    do.require(pre_vote_requested(c, t2, i, u), "requested")
    do.add(vote_granted, n, t2, c)


raft.mutant(
    "volatile_votes",
    "Votes are not stored: a member votes twice in a term, and two leaders are elected.",
    breaks="election_safety",
    actions=[restart_without_votes],
    script=Script(
        (
            *[*elects(0, 1, 1), ("campaign", {"n": 2, "t2": 1}), ("restart_without_votes", {"n": 1})],
            *[("grant_vote", {"n": 1, "c": 2}), ("become_leader", {"n": 2})],
        ),
        three,
        two_of_three,
    ),
)
raft.never(
    "disjoint_quorums",
    "Quorums need not intersect: two candidates win the same term.",
    breaks="election_safety",
    axioms=[Axiom("quorums_intersect", TRUE, "it is wrong")],
    script=Script(
        (
            *[("campaign", {"n": 0, "t2": 1}), ("become_leader", {"n": 0})],
            *[("campaign", {"n": 1, "t2": 1}), ("become_leader", {"n": 1})],
        ),
        three,
        ~pre_vote(),
    ),
)
raft.never(
    "vote_for_shorter_log",
    "Candidates get votes whatever their log: a new leader overwrites a committed entry.",
    breaks="state_machine_safety",
    without=["grant_vote.up_to_date"],
    script=Script(
        (
            *[*elects(0, 1, 1), *proposes(0), *replicates(0, 1), *commits(0)],
            *[*elects(2, 2, 1), *proposes(2), *replicates(2, 1, m=1), *commits(2)],
        ),
        three,
        two_of_three,
    ),
)
raft.never(
    "figure_8",
    "A leader commits entries of earlier terms by counting: they are overwritten (Raft, figure 8).",
    breaks="state_machine_safety",
    without=["advance_commit.entry_of_own_term"],
    script=Script(
        (
            *[*elects(0, 1, 1), *proposes(0), *elects(2, 2, 1), *proposes(2)],
            *[*elects(0, 3, 1), *replicates(0, 1), *commits(0)],
            *[*elects(2, 4, 1), *replicates(2, 1, m=1), *commits(2)],
        ),
        three,
        two_of_three,
    ),
)
raft.mutant(
    "truncate_always",
    "A member truncates its log after a delayed append, and loses an entry that it has acknowledged.",
    breaks="leader_completeness",
    actions=[receive_append_cutting],
    script=Script(
        (
            *[*elects(0, 1, 1), *proposes(0), ("send_append", {"n": 0, "m": 0}), *proposes(0), *replicates(0, 1, m=1)],
            *[*commits(0), ("receive_append_cutting", {"n": 1, "m": 0})],
            *[("update_term", {"n": 2, "t2": 1}), ("receive_new_append", {"n": 2, "m": 0}), *elects(2, 2, 1)],
        ),
        {**three, "term": 3, "index": 3},
        two_of_three,
    ),
)
raft.mutant(
    "volatile_log",
    "A member acknowledges entries before it has stored them, and loses them in a restart.",
    breaks="leader_completeness",
    actions=[restart_without_log],
    script=Script(
        (
            *[*elects(0, 1, 1), *proposes(0), *replicates(0, 1), *commits(0)],
            *[("restart_without_log", {"n": 1}), *elects(2, 2, 1)],
        ),
        three,
        two_of_three,
    ),
)
raft.mutant(
    "heartbeat_commit_beyond_match",
    "A heartbeat carries the leader's commit index to a member that has a different entry there.",
    breaks="state_machine_safety",
    without=["send_heartbeat.within_match"],
    script=Script(
        (
            *[*elects(2, 1, 1), *proposes(2), *elects(0, 2, 1), *proposes(0), *replicates(0, 1), *commits(0)],
            *[("send_heartbeat", {"n": 0}), ("update_term", {"n": 2, "t2": 2}), ("receive_heartbeat", {"n": 2})],
        ),
        three,
        two_of_three,
    ),
)
raft.never(
    "snapshot_beyond_commit",
    "A snapshot covers an entry that is not committed: a later leader does not have it.",
    breaks="leader_has_committed",
    without=["send_snapshot.committed"],
    script=Script(
        (
            *[*elects(0, 1, 2), *proposes(0), *elects(1, 2, 2), *proposes(1), *elects(0, 3, 2)],
            *[("send_snapshot", {"n": 0}), ("receive_new_snapshot", {"n": 2}), *elects(1, 4, 2)],
        ),
        three,
        two_of_three,
    ),
)
raft.mutant(
    "pre_vote_as_vote",
    "A pre-vote counts as a vote, which no member has stored.",
    breaks="vote_is_stored",
    actions=[grant_pre_vote_as_vote],
)

short = {**three, "term": 3}
has_entry: Calls = [*elects(0, 1, 1), *proposes(0)]
"""Member 0 is leader, and has an entry that no other member has."""
has_committed: Calls = [*has_entry, *replicates(0, 1), *commits(0)]
"""Member 0 has committed that entry with member 1."""
raft.never(
    "vote_is_not_stored",
    "A member sends a vote that it has not stored.",
    breaks="vote_is_stored",
    forgets=["grant_vote.voted"],
    script=Script(
        elects(0, 1, 1)[:3],
        short,
        two_of_three,
        ends=exists(Node, Term, Node, lambda n, t, c: vote_granted(n, t, c) & ~voted(n, t, c)),
    ),
)
raft.never(
    "second_vote",
    "A member votes for two candidates of one term.",
    breaks="one_vote_per_term",
    forgets=["grant_vote.voted"],
    script=Script((*elects(0, 1, 1)[:3], ("campaign", {"n": 2, "t2": 1}), ("grant_vote", {"n": 1, "c": 2})), short, two_of_three),
)
raft.never(
    "candidate_hands_over",
    "A candidate transfers a leadership that it has not won.",
    breaks="leader_hands_over",
    without=["send_timeout_now.is_leader"],
    script=Script((("campaign", {"n": 0}), ("send_timeout_now", {"n": 0})), short, two_of_three),
)
raft.never(
    "index_is_skipped",
    "The first entry of a leader gets index 2.",
    breaks="logs_have_no_gaps",
    without=["propose.next_index"],
    script=Script((*elects(0, 1, 1), ("propose", {"j": 2})), {**short, "index": 3}, two_of_three),
)
raft.never(
    "leader_lacks_committed_entry",
    "An entry is committed, and the member that lacks it is elected.",
    breaks="leader_completeness",
    without=["grant_vote.up_to_date"],
    script=Script((*has_committed, *elects(2, 2, 1)), short, two_of_three),
)
raft.never(
    "heartbeat_commits_missing_entry",
    "A heartbeat makes a member commit an entry that it has not acknowledged.",
    breaks="heartbeat_commit_is_acked",
    without=["send_heartbeat.within_match"],
    script=Script(
        (*has_committed, "send_heartbeat", ("update_term", {"n": 2}), ("receive_heartbeat", {"n": 2})), short, two_of_three
    ),
)
raft.never(
    "snapshot_of_uncommitted_entry",
    "A member installs a snapshot with an entry that only the leader has.",
    breaks="snapshot_is_committed",
    without=["send_snapshot.committed"],
    script=Script((*has_entry, "send_snapshot", ("receive_new_snapshot", {"n": 1})), short, two_of_three),
)
raft.never(
    "uncommitted_entry_is_compacted",
    "A leader compacts an entry that it has not committed.",
    breaks="compacted_is_committed",
    without=["compact.committed"],
    script=Script((*has_entry, ("compact", {"n": 0, "i": 1})), short, two_of_three),
)
raft.never(
    "restart_below_snapshot",
    "A member compacts an entry, and restarts with a commit index below it.",
    breaks="compacted_is_committed",
    without=["restart.not_below_snapshot"],
    script=Script((*has_committed, ("compact", {"n": 0, "i": 1}), ("restart", {"n": 0, "i": 0})), short, two_of_three),
)
raft.never(
    "campaign_without_pre_votes",
    "With PreVote, a member starts a term although no member has responded.",
    breaks="no_disruption",
    without=["campaign_after_pre_vote.quorum_of_pre_votes"],
    script=Script(("pre_campaign", "campaign_after_pre_vote"), short, majorities & pre_vote()),
)
raft.never(
    "leader_replaces_own_entry",
    "A leader writes another value at the index of its last entry.",
    breaks="leader_append_only",
    without=["propose.next_index"],
    script=Script((*elects(0, 1, 1), ("propose", {"j": 1, "v": 0}), ("propose", {"j": 1, "v": 1})), short, two_of_three),
)
raft.never(
    "committed_entry_is_replaced",
    "A member replaces an entry that it has committed by that of the next leader.",
    breaks="committed_never_overwritten",
    without=["grant_vote.up_to_date"],
    script=Script(
        (*has_committed, *elects(2, 2, 1), *proposes(2), ("update_term", {"n": 0}), *replicates(2, 0, m=1)), short, two_of_three
    ),
)
raft.never(
    "append_after_another_entry",
    "A member appends the leader's second entry after a first one of an earlier leader.",
    breaks="log_matching",
    without=["receive_new_append.previous_matches"],
    script=Script(
        (
            *elects(2, 1, 1),
            *proposes(2),
            *elects(0, 2, 1),
            *proposes(0),
            *proposes(0),
            ("update_term", {"n": 2}),
            *replicates(0, 2),
        ),
        {**short, "index": 3},
        two_of_three & forall(Append, lambda m: append_previous(m) != index_0),
    ),
)

# ---- runs that a weakened property would allow

values_differ = exists(Node, Node, Index, Term, lambda n, k, i, t: log(n, i, t) & log(k, i, t) & (value(n, i) != value(k, i)))
raft.never(
    "value_is_not_replicated",
    "A member stores the term of the leader's entry, but another value.",
    breaks="log_matching",
    forgets=["receive_new_append.value"],
    script=Script((*has_entry, *replicates(0, 1)), short, two_of_three, ends=values_differ),
)
raft.never(
    "committed_values_differ",
    "Two members commit entries of the same index and term with different values.",
    breaks="state_machine_safety",
    forgets=["receive_new_append.value"],
    script=Script(
        (*has_committed, ("send_heartbeat", {"n": 0}), ("receive_heartbeat", {"n": 1})),
        short,
        two_of_three,
        ends=exists(
            Node,
            Node,
            Index,
            Term,
            lambda n, k, i, t: committed(n, i) & committed(k, i) & log(n, i, t) & log(k, i, t) & (value(n, i) != value(k, i)),
        ),
    ),
)
raft.never(
    "leader_has_another_value",
    "The next leader has the term of a committed entry, but another value.",
    breaks="leader_has_committed",
    forgets=["receive_new_append.value"],
    script=Script((*has_committed, *elects(1, 2, 2)), short, two_of_three, ends=values_differ),
)
raft.never(
    "committed_value_is_replaced",
    "A leader writes another value at an index that it has committed.",
    breaks="committed_never_overwritten",
    without=["propose.next_index"],
    script=Script((*has_committed, ("propose", {"n": 0, "j": 1})), short, two_of_three, ends=values_differ),
)
raft.never(
    "second_vote_is_stored",
    "A member stores votes for two candidates of one term, and sends neither.",
    breaks="one_vote_per_term",
    without=["grant_vote.voted_for_no_other"],
    forgets=["grant_vote.vote_granted"],
    script=Script((*elects(0, 1, 1)[:3], ("campaign", {"n": 2, "t2": 1}), ("grant_vote", {"n": 1, "c": 2})), short, two_of_three),
)
raft.never(
    "leader_takes_entry_of_successor",
    "A leader replaces its entry by that of the next leader, without stepping down.",
    breaks="leader_append_only",
    without=["receive_new_append.in_term"],
    script=Script((*has_entry, *elects(2, 2, 1), *proposes(2), *replicates(2, 0)), short, two_of_three),
)
raft.never(
    "handed_over_before_any_election",
    "A member transfers the leadership before the first campaign.",
    breaks="leader_hands_over",
    without=["send_timeout_now.is_leader"],
    script=Script(("send_timeout_now",), short, two_of_three),
)
raft.never(
    "last_entry_is_missing",
    "The last index of a log advances, and there is no entry at it.",
    breaks="logs_have_no_gaps",
    forgets=["propose.log"],
    script=Script(
        has_entry,
        short,
        two_of_three,
        ends=exists(Node, Index, lambda n, i: log_reaches(n, i) & ~exists(Term, lambda t: log(n, i, t))),
    ),
)
raft.never(
    "snapshot_before_any_commit",
    "A leader sends a snapshot with its first entry, for which it has counted no quorum.",
    breaks="snapshot_is_committed",
    without=["send_snapshot.committed", "send_snapshot.justification"],
    script=Script((*has_entry, "send_snapshot"), short, two_of_three & forall(Snapshot, lambda m: snapshot_index(m) != index_0)),
)
raft.never(
    "leader_replaces_what_follower_committed",
    "A leader writes another value at an index that a follower has committed in this term.",
    breaks="leader_has_committed",
    without=["propose.next_index"],
    script=Script(
        (*has_committed, ("send_heartbeat", {"n": 0}), ("receive_heartbeat", {"n": 1}), ("propose", {"n": 0, "j": 1})),
        short,
        two_of_three,
        ends=values_differ,
    ),
)

# ---- elections that end, and bugs with which they do not

pair = {"node": 2, "quorum": 1, "value": 1, "append": 2, "heartbeat": 1, "snapshot": 1, "term": 4, "index": 2}
needs_both = forall(Node, Quorum, member)
split_vote: Calls = [("campaign", {"n": 0, "t2": 1}), ("campaign", {"n": 1, "t2": 1})]

raft.admits(
    "commit_after_a_split_vote",
    "Two members campaign in one term. One of them campaigns again, is elected, and commits an entry.",
    Script((*split_vote, *elects(0, 2, 1), *proposes(0), *replicates(0, 1), *commits(0)), pair, needs_both),
    "entries_commit",
)
raft.never(
    "etcd_8243",
    "A pre-vote is granted with a term for which the candidate ignores it, so nobody ever campaigns.",
    breaks="election_ends",
    forgets=["grant_pre_vote.pre_vote_granted"],
    script=Script(("pre_campaign",), pair, needs_both, cycle=("grant_pre_vote", "grant_pre_vote")),
)


def declare_single_probe() -> Callable[..., None]:
    """Return `send_append` of a leader that never resumes a paused probe."""
    correct = raft.actions["send_append"]

    def send_append(do: Action, n: Node, t: Term, m: Append, u: Term) -> None:
        """The leader sends an append, unless it has sent one in this term."""
        do.require(substitute(correct.guard(), dict(zip(correct.parameters, (n, t, m, u), strict=True))), "as_before")
        do.require(forall(Append, lambda other: append_sent(other) >> (append_term(other) != t)), "is_not_paused")
        do.add(append_sent, m)

    return send_append


raft.never(
    "etcd_2089",
    "The leader's first append is lost. It waits for the response for ever, and commits nothing.",
    breaks="entries_commit",
    actions=[declare_single_probe()],
    script=Script((*elects(0, 1, 1), "send_append", *proposes(0)), pair, needs_both),
)

# ---- guards that are redundant for safety

PRE_VOTE = "PreVote decides whether a member campaigns, not whether it wins"
for guard, because in {
    "pre_campaign.in_term": PRE_VOTE,
    "pre_campaign.newer_term": PRE_VOTE,
    "pre_campaign.own_last": PRE_VOTE,
    "grant_pre_vote.in_term": PRE_VOTE,
    "grant_pre_vote.no_older_term": PRE_VOTE,
    "grant_pre_vote.requested": PRE_VOTE,
    "grant_pre_vote.own_last": PRE_VOTE,
    "grant_pre_vote.up_to_date": PRE_VOTE,
    "send_timeout_now.in_term": PRE_VOTE,
    "become_leader.is_candidate": "a leader would only be elected again, by other votes",
    "send_append.last": (
        "the guards `entries` and `previous` determine what is sent, and an empty append may name any lower last index"
    ),
    "send_append.not_compacted": "compacted entries cannot be sent, but sending them would be safe",
    "send_snapshot.last": "the guard `state` implies it, but that one reads a ghost variable",
    "advance_commit.is_leader": "a quorum has acknowledged the entry to the leader of this term, which suffices",
    "advance_commit.in_term": "a quorum has acknowledged the entry to the leader of this term, which suffices",
}.items():
    raft.needs_not(guard, because)
