"""What Raft's members do: elections, replication, commitment, snapshots and restarts."""

from typing import Any

from kubeproof.models.logic import (
    Action,
    Formula,
    forall,
    ite,
)
from kubeproof.models.raft.state import (
    Append,
    Heartbeat,
    Index,
    Node,
    Quorum,
    Snapshot,
    Term,
    Value,
    acked,
    acknowledge,
    acknowledge_what_is_committed,
    append_at,
    append_by,
    append_commit,
    append_entry,
    append_last,
    append_previous,
    append_previous_term,
    append_sent,
    append_term,
    append_value,
    begun,
    carries,
    chosen,
    commit,
    committed,
    compacted,
    current,
    enter,
    heartbeat_at,
    heartbeat_by,
    heartbeat_commit,
    heartbeat_sent,
    heartbeat_term,
    heartbeat_to,
    history,
    history_reaches,
    history_value,
    justified,
    last,
    leader,
    leader_of,
    log,
    log_reaches,
    member,
    next_index,
    pre_vote,
    pre_vote_granted,
    pre_vote_requested,
    raft,
    snapshot_at,
    snapshot_by,
    snapshot_entry,
    snapshot_index,
    snapshot_sent,
    snapshot_term,
    snapshot_value,
    started,
    timeout_now_sent,
    up_to_date,
    value,
    vote_granted,
    vote_requested,
    voted,
    voters_of,
)

# ---- elections


def begin_campaign(do: Action, n: Node, t: Term, t2: Term, i: Index, u: Term) -> None:
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    do.require(last(n, i, u), "own_last")
    enter(do, n, t2)
    do.add(begun, t2)
    do.add(voted, n, t2, n)
    do.add(vote_granted, n, t2, n)
    do.add(vote_requested, n, t2, i, u)


@raft.action
def campaign(do: Action, n: Node, t: Term, t2: Term, i: Index, u: Term) -> None:
    """The election timeout has passed: the member becomes candidate of a newer term, votes for itself and requests votes."""
    do.require(~pre_vote(), "without_pre_vote")
    begin_campaign(do, n, t, t2, i, u)


@raft.action
def pre_campaign(do: Action, n: Node, t: Term, t2: Term, i: Index, u: Term) -> None:
    """The election timeout has passed: the member requests pre-votes for a newer term, but stays in its own."""
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    do.require(last(n, i, u), "own_last")
    do.add(pre_vote_requested, n, t2, i, u)


@raft.action
def grant_pre_vote(do: Action, n: Node, t: Term, c: Node, t2: Term, i: Index, u: Term, j: Index, v: Term) -> None:
    """A member that would vote for the candidate grants a pre-vote. It neither votes nor changes its term."""
    do.require(current(n, t), "in_term")
    do.require(t <= t2, "no_older_term")
    do.require(pre_vote_requested(c, t2, i, u), "requested")
    do.require(last(n, j, v), "own_last")
    do.require(up_to_date(u, i, v, j), "up_to_date")
    do.set(pre_vote_granted, lambda k, x, d: pre_vote_granted(k, x, d) | ((k == n) & (x <= t2) & (d == c)))


@raft.action
def campaign_after_pre_vote(do: Action, n: Node, t: Term, t2: Term, i: Index, u: Term, q: Quorum) -> None:
    """A member with pre-votes of a quorum campaigns. As in etcd, delayed grants for its present term count too."""
    begin_campaign(do, n, t, t2, i, u)
    do.require(forall(Node, lambda k: member(k, q) >> pre_vote_granted(k, t, n)), "quorum_of_pre_votes")


@raft.action
def send_timeout_now(do: Action, n: Node, t: Term, c: Node) -> None:
    """The leader transfers its leadership: it requests a member to campaign immediately."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.add(timeout_now_sent, t, c)


@raft.action
def receive_timeout_now(do: Action, n: Node, t: Term, t2: Term, i: Index, u: Term) -> None:
    """The member receives the leadership transfer, and campaigns without PreVote."""
    begin_campaign(do, n, t, t2, i, u)
    do.require(timeout_now_sent(t, n), "told")


@raft.action
def update_term(do: Action, n: Node, t: Term, t2: Term) -> None:
    """The member adopts the newer term of a message."""
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    do.require(begun(t2), "term_begun")
    enter(do, n, t2)


@raft.action
def grant_vote(do: Action, n: Node, t: Term, c: Node, i: Index, u: Term, j: Index, v: Term) -> None:
    """A member votes for a candidate whose log is at least as up to date as its own."""
    do.require(current(n, t), "in_term")
    do.require(vote_requested(c, t, i, u), "requested")
    do.require(last(n, j, v), "own_last")
    do.require(up_to_date(u, i, v, j), "up_to_date")
    do.require(forall(Node, lambda d: voted(n, t, d) >> (d == c)), "voted_for_no_other")
    do.add(voted, n, t, c)
    do.add(vote_granted, n, t, c)


@raft.action
def become_leader(do: Action, n: Node, t: Term, q: Quorum) -> None:
    """A candidate with the votes of a quorum becomes leader."""
    do.require(current(n, t), "in_term")
    do.require(~leader(n, t), "is_candidate")
    do.require(forall(Node, lambda k: member(k, q) >> vote_granted(k, t, n)), "quorum_of_votes")
    do.add(leader, n, t)
    do.add(started, t)
    do.assign(voters_of, (t,), q)
    do.assign(leader_of, (t,), n)
    do.set(history, lambda x, i, u: ite(x == t, log(n, i, u), history(x, i, u)))
    do.set(history_value, lambda x, i: ite(x == t, value(n, i), history_value(x, i)))
    do.set(history_reaches, lambda x, i: ite(x == t, log_reaches(n, i), history_reaches(x, i)))


# ---- replication


@raft.action
def propose(do: Action, n: Node, t: Term, i: Index, u: Term, j: Index, v: Value) -> None:
    """The leader appends an entry to its log."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(last(n, i, u), "own_last")
    do.require(next_index(i, j), "next_index")
    do.add(log, n, j, t)
    do.assign(value, (n, j), v)
    do.add(log_reaches, n, j)
    do.add(history, t, j, t)
    do.assign(history_value, (t, j), v)
    do.add(history_reaches, t, j)


@raft.action
def acknowledge_own(do: Action, n: Node, t: Term, i: Index) -> None:
    """The leader acknowledges the entries that it has stored itself."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(log_reaches(n, i), "has_entry")
    acknowledge(do, n, t, i)


@raft.action
def send_append(do: Action, n: Node, t: Term, m: Append, u: Term) -> None:
    """The leader sends entries of its log, and its commit index."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(append_term(m) == t, "own_term")
    do.require(log(n, append_previous(m), append_previous_term(m)), "previous")
    do.require(log(n, append_last(m), u) & (append_previous(m) <= append_last(m)), "last")
    do.require(
        forall(Index, lambda i: carries(m, i) >> (log(n, i, append_entry(m, i)) & (value(n, i) == append_value(m, i)))),
        "entries",
    )
    do.require(forall(Index, lambda i: carries(m, i) >> ~compacted(n, i)), "not_compacted")
    do.require(committed(n, append_commit(m)), "commit")
    do.require(justified(n, append_by(m), append_at(m)), "justification")
    do.add(append_sent, m)


def matches(m: Append, n: Node) -> Formula:
    """The member has all entries of the message."""
    return forall(Index, lambda i: carries(m, i) >> log(n, i, append_entry(m, i)))


def receive_append(do: Action, n: Node, m: Append) -> None:
    do.require(append_sent(m), "sent")
    do.require(current(n, append_term(m)), "in_term")
    do.require(log(n, append_previous(m), append_previous_term(m)), "previous_matches")


def replace_suffix(do: Action, n: Node, m: Append) -> None:
    """Replace the member's log after the previous entry by the new entries; the member acknowledges the whole log."""

    def kept(i: Any, u: Any) -> Formula:
        return (i <= append_previous(m)) & log(n, i, u)

    def entries(k: Any, i: Any, u: Any) -> Formula:
        return ite(k == n, kept(i, u) | (carries(m, i) & (u == append_entry(m, i))), log(k, i, u))

    do.set(log, entries)
    do.set(value, lambda k, i: ite((k == n) & carries(m, i), append_value(m, i), value(k, i)))
    do.set(log_reaches, lambda k, i: ite(k == n, i <= append_last(m), log_reaches(k, i)))
    acknowledge(do, n, append_term(m), append_last(m))


@raft.action
def receive_known_append(do: Action, n: Node, m: Append) -> None:
    """The member has all entries already. Later entries in its log stay."""
    receive_append(do, n, m)
    do.require(matches(m, n), "no_conflict")
    acknowledge(do, n, append_term(m), append_last(m))


@raft.action
def receive_new_append(do: Action, n: Node, m: Append, i: Index) -> None:
    """An entry is missing or conflicts: the member truncates its log there, and appends the entries."""
    receive_append(do, n, m)
    do.require(carries(m, i) & ~log(n, i, append_entry(m, i)), "conflict")
    replace_suffix(do, n, m)


@raft.action
def acknowledge_committed(do: Action, n: Node, m: Append, i: Index, by: Term, at: Index) -> None:
    """An append starts before the member's commit index: the member ignores its entries, and acknowledges committed ones."""
    do.require(append_sent(m), "sent")
    acknowledge_what_is_committed(do, n, append_term(m), i, by, at)


# ---- commitment


@raft.action
def advance_commit(do: Action, n: Node, t: Term, i: Index, u: Term, q: Quorum) -> None:
    """The leader commits an entry of its own term that a quorum has acknowledged."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(log(n, i, u), "has_entry")
    do.require(~committed(n, i), "advances")
    do.require(u == t, "entry_of_own_term")
    do.require(forall(Node, lambda k: member(k, q) >> acked(k, t, i)), "quorum_of_acks")
    commit(do, n, i, t, i)
    do.add(chosen, t, i)


@raft.action
def learn_commit(do: Action, n: Node, m: Append, i: Index) -> None:
    """A member adopts the leader's commit index from an append, limited to the last entry of the message."""
    receive_append(do, n, m)
    do.require(matches(m, n), "no_conflict")
    do.require(i <= append_commit(m), "leader_committed")
    do.require(i <= append_last(m), "within_message")
    do.require(~committed(n, i), "advances")
    commit(do, n, i, append_by(m), append_at(m))


@raft.action
def send_heartbeat(do: Action, n: Node, t: Term, m: Heartbeat) -> None:
    """The leader sends its commit index to a member, limited to what that member has acknowledged."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(heartbeat_term(m) == t, "own_term")
    do.require(committed(n, heartbeat_commit(m)), "commit")
    do.require(acked(heartbeat_to(m), t, heartbeat_commit(m)), "within_match")
    do.require(justified(n, heartbeat_by(m), heartbeat_at(m)), "justification")
    do.add(heartbeat_sent, m)


@raft.action
def receive_heartbeat(do: Action, n: Node, m: Heartbeat, i: Index) -> None:
    """A member adopts the commit index from a heartbeat."""
    do.require(heartbeat_sent(m), "sent")
    do.require(heartbeat_to(m) == n, "addressed")
    do.require(current(n, heartbeat_term(m)), "in_term")
    do.require(i <= heartbeat_commit(m), "leader_committed")
    do.require(~committed(n, i), "advances")
    commit(do, n, i, heartbeat_by(m), heartbeat_at(m))


# ---- snapshots and restart


@raft.action
def compact(do: Action, n: Node, i: Index) -> None:
    """A member replaces committed entries by a snapshot."""
    do.require(committed(n, i), "committed")
    do.set(compacted, lambda k, j: compacted(k, j) | ((k == n) & (j <= i)))


def stands_for(m: Snapshot, i: Index) -> Formula:
    """The snapshot has the leader's entry of this index. It may be compacted, so it is taken from the history of the term."""
    t = snapshot_term(m)
    return history(t, i, snapshot_entry(m, i)) & (history_value(t, i) == snapshot_value(m, i))


@raft.action
def send_snapshot(do: Action, n: Node, t: Term, m: Snapshot) -> None:
    """The leader sends a snapshot of the state after entries that it has committed."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(snapshot_term(m) == t, "own_term")
    do.require(log(n, snapshot_index(m), snapshot_entry(m, snapshot_index(m))), "last")
    do.require(forall(Index, lambda i: (i <= snapshot_index(m)) >> stands_for(m, i)), "state")
    do.require(committed(n, snapshot_index(m)), "committed")
    do.require(justified(n, snapshot_by(m), snapshot_at(m)), "justification")
    do.add(snapshot_sent, m)


def receive_snapshot(do: Action, n: Node, m: Snapshot) -> None:
    do.require(snapshot_sent(m), "sent")
    do.require(current(n, snapshot_term(m)), "in_term")
    do.require(~committed(n, snapshot_index(m)), "advances")


@raft.action
def receive_known_snapshot(do: Action, n: Node, m: Snapshot) -> None:
    """The member has the last entry of the snapshot already, and only learns that it is committed."""
    receive_snapshot(do, n, m)
    do.require(log(n, snapshot_index(m), snapshot_entry(m, snapshot_index(m))), "last_matches")
    commit(do, n, snapshot_index(m), snapshot_by(m), snapshot_at(m))
    acknowledge(do, n, snapshot_term(m), snapshot_index(m))


@raft.action
def receive_new_snapshot(do: Action, n: Node, m: Snapshot) -> None:
    """The snapshot replaces the member's log."""
    receive_snapshot(do, n, m)
    do.require(~log(n, snapshot_index(m), snapshot_entry(m, snapshot_index(m))), "last_differs")

    def covered(i: Any) -> Formula:
        return i <= snapshot_index(m)

    def entries(k: Any, i: Any, u: Any) -> Formula:
        return ite(k == n, covered(i) & (u == snapshot_entry(m, i)), log(k, i, u))

    do.set(log, entries)
    do.set(value, lambda k, i: ite((k == n) & covered(i), snapshot_value(m, i), value(k, i)))
    do.set(log_reaches, lambda k, i: ite(k == n, covered(i), log_reaches(k, i)))
    do.set(compacted, lambda k, i: compacted(k, i) | ((k == n) & covered(i)))
    commit(do, n, snapshot_index(m), snapshot_by(m), snapshot_at(m))
    acknowledge(do, n, snapshot_term(m), snapshot_index(m))


@raft.action
def receive_old_snapshot(do: Action, n: Node, m: Snapshot, i: Index, by: Term, at: Index) -> None:
    """The member has already committed the entries of the snapshot, and acknowledges committed entries."""
    do.require(snapshot_sent(m), "sent")
    acknowledge_what_is_committed(do, n, snapshot_term(m), i, by, at)


@raft.action
def restart(do: Action, n: Node, i: Index) -> None:
    """A member restarts from its stored state. Its commit index may be lower than before, but covers its snapshot."""
    do.require(committed(n, i), "not_above")
    do.require(forall(Index, lambda j: compacted(n, j) >> (j <= i)), "not_below_snapshot")
    do.set(committed, lambda k, j: ite(k == n, j <= i, committed(k, j)))
