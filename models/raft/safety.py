"""The lemmas about Raft's terms, logs and commits, and then the promised properties that they prove."""

from kubeproof.models.logic import (
    Formula,
    exists,
    forall,
    iff,
)
from kubeproof.models.raft.state import (
    RAFT,
    WITH_PRE_VOTE,
    After,
    Append,
    Heartbeat,
    Index,
    Node,
    Quorum,
    Snapshot,
    Term,
    acked,
    append_at,
    append_by,
    append_commit,
    append_entry,
    append_previous,
    append_previous_term,
    append_sent,
    append_term,
    append_value,
    begun,
    carries,
    choosable,
    chosen,
    committed,
    compacted,
    current,
    heartbeat_at,
    heartbeat_by,
    heartbeat_commit,
    heartbeat_sent,
    heartbeat_term,
    heartbeat_to,
    history,
    history_reaches,
    history_value,
    index_0,
    justified,
    leader,
    leader_of,
    left,
    log,
    log_reaches,
    member,
    pre_vote,
    pre_vote_granted,
    raft,
    reached,
    snapshot_at,
    snapshot_by,
    snapshot_entry,
    snapshot_index,
    snapshot_sent,
    snapshot_term,
    snapshot_value,
    started,
    term_0,
    timeout_now_sent,
    value,
    vote_granted,
    vote_requested,
    voted,
    voters_of,
)

# ---- invariants: terms and votes


@raft.invariant
def one_current_term(n: Node, t: Term, u: Term) -> Formula:
    return (current(n, t) & current(n, u)) >> (t == u)


@raft.invariant
def current_is_beyond(n: Node, t: Term, u: Term) -> Formula:
    return (current(n, t) & (u < t)) >> left(n, u)


@raft.invariant
def left_is_downward(n: Node, t: Term, u: Term) -> Formula:
    return (left(n, t) & (u < t)) >> left(n, u)


@raft.invariant
def left_is_not_current(n: Node, t: Term) -> Formula:
    return ~(left(n, t) & current(n, t))


@raft.invariant
def reached_was_begun(n: Node, t: Term) -> Formula:
    return (current(n, t) & (t != term_0)) >> begun(t)


@raft.invariant
def voted_in_reached_term(n: Node, t: Term, c: Node) -> Formula:
    return voted(n, t, c) >> reached(n, t)


@raft.invariant
def vote_for_candidate(n: Node, t: Term, c: Node) -> Formula:
    return vote_granted(n, t, c) >> (reached(c, t) & (t != term_0))


@raft.invariant
def request_of_candidate(c: Node, t: Term, i: Index, u: Term) -> Formula:
    return vote_requested(c, t, i, u) >> (reached(c, t) & (t != term_0))


@raft.invariant
def request_describes_log(c: Node, t: Term, i: Index, u: Term, j: Index, x: Term) -> Formula:
    """As long as a candidate can win, the last entry of its log is that of its vote request."""
    return (vote_requested(c, t, i, u) & ~left(c, t) & ~started(t)) >> (log(c, i, u) & (log(c, j, x) >> (j <= i)))


@raft.invariant
def leader_has_votes(n: Node, t: Term, k: Node) -> Formula:
    return (leader(n, t) & member(k, voters_of(t))) >> vote_granted(k, t, n)


@raft.invariant
def leader_started_term(n: Node, t: Term) -> Formula:
    return leader(n, t) >> (started(t) & reached(n, t) & (t != term_0))


@raft.invariant
def started_has_leader(t: Term) -> Formula:
    return started(t) >> ((t == term_0) | leader(leader_of(t), t))


ONE_LEADER = ("vote_is_stored", "one_vote_per_term", "vote_for_candidate", "leader_has_votes", "started_has_leader")
"""The invariants from which a link concludes that the term of a new leader has had none."""

# ---- invariants: logs and histories


@raft.invariant
def entry_0(n: Node, t: Term, u: Term) -> Formula:
    return started(term_0) & iff(log(n, index_0, u), u == term_0) & iff(history(t, index_0, u), u == term_0)


@raft.invariant
def one_entry_in_log(n: Node, i: Index, t: Term, u: Term) -> Formula:
    return (log(n, i, t) & log(n, i, u)) >> (t == u)


@raft.invariant
def one_entry_in_history(x: Term, i: Index, t: Term, u: Term) -> Formula:
    return (history(x, i, t) & history(x, i, u)) >> (t == u)


@raft.invariant
def history_of_started_terms(x: Term, i: Index, t: Term) -> Formula:
    return history(x, i, t) >> ((t <= x) & started(t) & (started(x) | (i == index_0)))


@raft.invariant
def log_within_its_reach(n: Node, i: Index, t: Term, j: Index) -> Formula:
    return (log(n, i, t) >> log_reaches(n, i)) & ((log_reaches(n, i) & (j <= i)) >> log_reaches(n, j))


@raft.invariant
def history_within_its_reach(x: Term, i: Index, t: Term, j: Index) -> Formula:
    within = (history(x, i, t) >> history_reaches(x, i)) & (history_reaches(x, i) >> (started(x) | (i == index_0)))
    return within & ((history_reaches(x, i) & (j <= i)) >> history_reaches(x, j))


@raft.invariant
def log_of_reached_terms(n: Node, i: Index, t: Term) -> Formula:
    return log(n, i, t) >> (reached(n, t) & started(t))


@raft.invariant
def log_is_in_history(n: Node, i: Index, t: Term, j: Index, u: Term) -> Formula:
    """Up to an entry of term t, a log equals the history of t."""
    same = iff(log(n, j, u), history(t, j, u)) & (value(n, j) == history_value(t, j))
    return (log(n, i, t) & (j <= i)) >> same


@raft.invariant
def history_is_in_history(x: Term, i: Index, t: Term, j: Index, u: Term) -> Formula:
    """Up to an entry of term t, a history equals the history of t."""
    same = iff(history(x, j, u), history(t, j, u)) & (history_value(x, j) == history_value(t, j))
    return (history(x, i, t) & (j <= i)) >> same


@raft.invariant
def leader_log_is_history(n: Node, t: Term, i: Index, u: Term) -> Formula:
    same = iff(log(n, i, u), history(t, i, u)) & (value(n, i) == history_value(t, i))
    return (leader(n, t) & current(n, t)) >> (same & iff(log_reaches(n, i), history_reaches(t, i)))


@raft.invariant
def append_follows_history(m: Append) -> Formula:
    known = history(append_term(m), append_previous(m), append_previous_term(m))
    return append_sent(m) >> (started(append_term(m)) & known)


@raft.invariant
def append_is_history(m: Append, i: Index) -> Formula:
    same = history(append_term(m), i, append_entry(m, i)) & (append_value(m, i) == history_value(append_term(m), i))
    return (append_sent(m) & carries(m, i)) >> same


@raft.invariant
def snapshot_is_history(m: Snapshot, i: Index) -> Formula:
    same = history(snapshot_term(m), i, snapshot_entry(m, i)) & (snapshot_value(m, i) == history_value(snapshot_term(m), i))
    return (snapshot_sent(m) & (i <= snapshot_index(m))) >> same


# ---- invariants: acknowledgements and choosable entries


@raft.invariant
def ack_is_within_history(n: Node, t: Term, i: Index) -> Formula:
    return acked(n, t, i) >> (history_reaches(t, i) & reached(n, t))


@raft.invariant
def ack_is_downward(n: Node, t: Term, i: Index, j: Index) -> Formula:
    return (acked(n, t, i) & (j <= i)) >> acked(n, t, j)


@raft.invariant
def ack_kept_in_term(n: Node, t: Term, i: Index, u: Term) -> Formula:
    """As long as a member is in a term, it keeps the entries that it has acknowledged there."""
    same = iff(log(n, i, u), history(t, i, u)) & (value(n, i) == history_value(t, i))
    return (acked(n, t, i) & ~left(n, t)) >> same


@raft.invariant
def ack_kept_while_choosable(n: Node, t: Term, i: Index, q: Quorum) -> Formula:
    return (history(t, i, t) & choosable(t, i, q) & acked(n, t, i)) >> log(n, i, t)


@raft.invariant
def candidate_has_choosable(k: Node, c: Node, t: Term, t2: Term, i: Index, q: Quorum) -> Formula:
    """A candidate has every entry that one of its voters has acknowledged and that can still be committed in the entry's term."""
    wins = vote_granted(k, t2, c) & (t < t2) & ~started(t2) & ~left(c, t2)
    return (history(t, i, t) & choosable(t, i, q) & acked(k, t, i) & wins) >> log(c, i, t)


@raft.invariant
def later_leaders_have_choosable(t: Term, t2: Term, i: Index, q: Quorum) -> Formula:
    return (history(t, i, t) & choosable(t, i, q) & started(t2) & (t <= t2)) >> history(t2, i, t)


# ---- invariants: commitment


@raft.invariant
def chosen_has_quorum(t: Term, i: Index) -> Formula:
    quorum = exists(Quorum, lambda q: forall(Node, lambda k: member(k, q) >> acked(k, t, i)))
    return chosen(t, i) >> (history(t, i, t) & quorum)


@raft.invariant
def committed_is_downward(n: Node, i: Index, j: Index) -> Formula:
    return (committed(n, i) & (j <= i)) >> committed(n, j)


@raft.invariant
def justified_by_choice(n: Node, t: Term, i: Index) -> Formula:
    return justified(n, t, i) >> (chosen(t, i) & started(t) & reached(n, t))


@raft.invariant
def committed_is_history(n: Node, t: Term, i: Index, j: Index, u: Term) -> Formula:
    """The committed entries of a member are those of the history of the term that justifies them."""
    same = iff(log(n, j, u), history(t, j, u)) & (value(n, j) == history_value(t, j))
    return (justified(n, t, i) & committed(n, j)) >> ((j <= i) & same)


def is_chosen(by: Term, at: Index, t: Term, commit_index: Index) -> Formula:
    """A choice of a term up to t justifies this commit index."""
    return chosen(by, at) & started(by) & (by <= t) & (commit_index <= at)


@raft.invariant
def append_commit_is_chosen(m: Append) -> Formula:
    return append_sent(m) >> is_chosen(append_by(m), append_at(m), append_term(m), append_commit(m))


@raft.invariant
def heartbeat_commit_is_chosen(m: Heartbeat) -> Formula:
    return heartbeat_sent(m) >> is_chosen(heartbeat_by(m), heartbeat_at(m), heartbeat_term(m), heartbeat_commit(m))


# This is the only statement of the form "every member has some term and index". In a layer of its own, it takes no other proof
# out of EPR.
@raft.invariant(layer=1, using=())
def every_commitment_is_justified(n: Node) -> Formula:
    return exists(Term, Index, lambda t, i: justified(n, t, i))


# ---- promised properties


@raft.invariant(source="Raft, section 5.2")
def vote_is_stored(n: Node, t: Term, c: Node) -> Formula:
    """A member has stored each vote that it has sent."""
    return vote_granted(n, t, c) >> voted(n, t, c)


@raft.invariant(source="Raft, section 5.2")
def one_vote_per_term(n: Node, t: Term, c: Node, d: Node) -> Formula:
    """A member votes for at most one candidate in a term."""
    return ((voted(n, t, c) | vote_granted(n, t, c)) & (voted(n, t, d) | vote_granted(n, t, d))) >> (c == d)


@raft.invariant(source=RAFT)
def election_safety(n: Node, k: Node, t: Term) -> Formula:
    """At most one leader is elected in a term."""
    return (leader(n, t) & leader(k, t)) >> (n == k)


@raft.invariant(source="Ongaro's thesis, section 3.10")
def leader_hands_over(t: Term, n: Node) -> Formula:
    """A leadership transfer starts only in a term that has had a leader."""
    return timeout_now_sent(t, n) >> (started(t) & (t != term_0))


@raft.invariant(
    layer=1, using=("log_within_its_reach",), source="the need to show that the guard send_snapshot.state prevents no snapshot"
)
def logs_have_no_gaps(n: Node, i: Index, j: Index, u: Term) -> Formula:
    """A log has an entry at every index up to its last."""
    return (log_reaches(n, i) | (log(n, j, u) & (i <= j))) >> exists(Term, lambda t: log(n, i, t))


@raft.invariant(source=RAFT)
def leader_completeness(t: Term, i: Index, t2: Term) -> Formula:
    """An entry that was committed in a term is in the log of the leader of every later term."""
    return (chosen(t, i) & started(t2) & (t <= t2)) >> history(t2, i, t)


@raft.invariant(source="etcd raft, bcastHeartbeat: min(match, committed)")
def heartbeat_commit_is_acked(m: Heartbeat) -> Formula:
    """The commit index of a heartbeat is at most what its receiver has acknowledged to this leader."""
    acknowledged = acked(heartbeat_to(m), heartbeat_term(m), heartbeat_commit(m))
    return heartbeat_sent(m) >> (started(heartbeat_term(m)) & acknowledged)


@raft.invariant(source="Raft, section 7")
def snapshot_is_committed(m: Snapshot) -> Formula:
    """A snapshot covers only committed entries."""
    chosen_state = is_chosen(snapshot_by(m), snapshot_at(m), snapshot_term(m), snapshot_index(m))
    return snapshot_sent(m) >> (started(snapshot_term(m)) & chosen_state)


@raft.invariant(source="Raft, section 7")
def compacted_is_committed(n: Node, i: Index) -> Formula:
    """A member compacts only entries that it has committed, and they stay committed after a restart."""
    return compacted(n, i) >> committed(n, i)


@raft.step(source="Ongaro's thesis, section 9.6; section 3.10 for transfers", assumes=(WITH_PRE_VOTE,))
def no_disruption(n: Node, t: Term, t2: Term, after: After) -> Formula:
    """With PreVote a member starts a term only if a quorum has granted it pre-votes for a term that is not below its present one,
    or if the leader transfers its leadership to it."""
    begins = current(n, t) & after(current(n, t2)) & ~begun(t2) & after(begun(t2))
    quorum = exists(Quorum, lambda q: forall(Node, lambda k: member(k, q) >> pre_vote_granted(k, t, n)))
    return (pre_vote() & begins) >> (quorum | timeout_now_sent(t, n))


@raft.step(source=RAFT)
def leader_append_only(n: Node, t: Term, i: Index, u: Term, after: After) -> Formula:
    """A leader never overwrites or deletes entries in its log."""
    kept = after(log(n, i, u)) & (value(n, i) == after(value(n, i)))
    return (leader(n, t) & current(n, t) & log(n, i, u)) >> kept


@raft.step(source="Raft, section 5.3")
def committed_never_overwritten(n: Node, i: Index, u: Term, t: Term, j: Index, after: After) -> Formula:
    """No member changes an entry at or below its commit index."""
    kept = after(log(n, i, u)) & (value(n, i) == after(value(n, i)))
    return (justified(n, t, j) & committed(n, i) & log(n, i, u)) >> kept


@raft.corollary(using=("log_is_in_history",), source=RAFT)
def log_matching(n: Node, k: Node, i: Index, t: Term, j: Index, u: Term) -> Formula:
    """Two logs that have an entry of the same index and term are identical up to that index."""
    same = iff(log(n, j, u), log(k, j, u)) & (value(n, j) == value(k, j))
    return (log(n, i, t) & log(k, i, t) & (j <= i)) >> same


@raft.corollary(
    using=(
        "committed_is_history",
        "justified_by_choice",
        "leader_completeness",
        "history_is_in_history",
        "one_entry_in_history",
    )
)
def same_commitments(n: Node, k: Node, t: Term, i: Index, t2: Term, i2: Index, j: Index, u: Term, u2: Term) -> Formula:
    both = justified(n, t, i) & justified(k, t2, i2) & committed(n, j) & committed(k, j)
    return (both & log(n, j, u) & log(k, j, u2)) >> ((u == u2) & (value(n, j) == value(k, j)))


@raft.corollary(using=("every_commitment_is_justified", "same_commitments"), source=RAFT)
def state_machine_safety(n: Node, k: Node, j: Index, u: Term, u2: Term) -> Formula:
    """No two members have different committed entries at an index."""
    both = committed(n, j) & committed(k, j) & log(n, j, u) & log(k, j, u2)
    return both >> ((u == u2) & (value(n, j) == value(k, j)))


@raft.corollary(
    using=(
        "leader_completeness",
        "leader_log_is_history",
        "leader_started_term",
        "justified_by_choice",
        "committed_is_history",
        "history_is_in_history",
    ),
    source="Raft, section 5.4",
)
def leader_has_committed(n: Node, c: Node, t: Term, t2: Term, i: Index, j: Index, u: Term) -> Formula:
    """A leader has every entry that a member has committed because a leader of this or an earlier term has counted a quorum for
    it or for a later entry."""
    known = justified(n, t, i) & committed(n, j) & log(n, j, u)
    return (known & leader(c, t2) & current(c, t2) & (t <= t2)) >> (log(c, j, u) & (value(c, j) == value(n, j)))
