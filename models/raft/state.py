"""The state of Raft's members, their messages, and the history that the proof needs."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import DURABLE_LOG, FIXED_MEMBERSHIP
from kubeproof.models.logic import (
    Action,
    Element,
    Formula,
    Hypothesis,
    Release,
    Specification,
    View,
    forall,
    iff,
    ite,
)


class Node(Element):
    """A member of the Raft cluster."""


class Quorum(Element):
    """A set of members that is a majority."""


class Value(Element):
    """The payload of an entry."""


class Append(Element):
    """A MsgApp: its contents never change."""


class Heartbeat(Element):
    """A MsgHeartbeat."""


class Snapshot(Element):
    """A MsgSnap: a snapshot of the state machine, which stands for the log entries up to its index."""


class Term(Element, ordered=True):
    """A Raft term."""


class Index(Element, ordered=True):
    """The position of an entry in a log."""


WITH_PRE_VOTE = Hypothesis("pre_vote", "PreVote is on at all members")
ONE_TIMEOUT = Hypothesis(
    "partial_synchrony",
    "eventually only one member times out, and a quorum responds to it in time; without PreVote, a member that hears no"
    " heartbeats breaks this, and deposes each leader (Ongaro's thesis, section 9.6)",
)
APPENDS_ARE_REPEATED = Hypothesis(
    "appends_are_repeated",
    "a leader probes until the logs match, and repeats lost appends; a probe that stays paused breaks this (etcd#2089), and so"
    " does a window of in-flight messages that stays full (raft#54)",
)

raft = Specification(
    "raft",
    "Raft with snapshots and PreVote keeps all members' state machines the same.",
    (Node, Quorum, Value, Append, Heartbeat, Snapshot, Term, Index),
    universes=(
        {"node": 2, "quorum": 2, "value": 1, "append": 1, "heartbeat": 1, "snapshot": 1, "term": 2, "index": 2},
        {"node": 2, "quorum": 2, "value": 2, "append": 1, "heartbeat": 1, "snapshot": 1, "term": 3, "index": 2},
        {"node": 2, "quorum": 2, "value": 1, "append": 1, "heartbeat": 1, "snapshot": 1, "term": 3, "index": 3},
    ),
    release=Release(
        "etcd-io/raft",
        caveats=(
            (
                "`AsyncStorageWrites`, which is off by default, breaks `durable_log`: v3.7.0 then sends a vote request before it"
                " stores its state, and two entries can be committed at one index."
            ),
        ),
    ),
    hypotheses=(DURABLE_LOG, FIXED_MEMBERSHIP),
)

RAFT = "Raft, figure 3"
After = Callable[[Any], Any]

# ---- rigid symbols

term_0 = raft.constant("term_0", Term, "before all terms")
index_0 = raft.constant("index_0", Index, "the index of the initial entry, with which every log starts")
value_0 = raft.constant("value_0", Value, "the value of the initial entry")
member = raft.quorums("member", Node, Quorum, says="the member belongs to the quorum")
pre_vote = raft.relation("pre_vote", rigid=True, says="members campaign only after a PreVote")

# ---- persistent state of members

current = raft.relation("current", Node, Term, says="the member's current term")
left = raft.relation("left", Node, Term, says="the member is in a later term than this one")
voted = raft.relation("voted", Node, Term, Node, says="the member has voted for the candidate in the term")
log = raft.relation("log", Node, Index, Term, says="the term of the member's entry")
log_reaches = raft.relation("log_reaches", Node, Index, says="the member's log has an entry of this index or a later one")
value = raft.function("value", Node, Index, to=Value, says="the value of the member's entry")
compacted = raft.relation("compacted", Node, Index, says="the entry is only in the member's snapshot")

# ---- volatile state of members

committed = raft.relation("committed", Node, Index, says="the index is at most the member's commit index")
leader = raft.relation("leader", Node, Term, says="the member was elected in the term, and acts as leader while in it")

# ---- messages

begun = raft.relation("begun", Term, says="a member has campaigned in the term, so messages carry it")
vote_requested = raft.relation("vote_requested", Node, Term, Index, Term, says="MsgVote: candidate, term, its last entry")
vote_granted = raft.relation("vote_granted", Node, Term, Node, says="MsgVoteResp: voter, term, candidate")
pre_vote_requested = raft.relation(
    "pre_vote_requested", Node, Term, Index, Term, says="MsgPreVote: candidate, term, its last entry"
)
pre_vote_granted = raft.relation(
    "pre_vote_granted", Node, Term, Node, says="MsgPreVoteResp: voter, this term or a later one, candidate"
)
timeout_now_sent = raft.relation(
    "timeout_now_sent", Term, Node, says="MsgTimeoutNow: the term's leader transfers leadership to the member"
)
acked = raft.relation("acked", Node, Term, Index, says="MsgAppResp to the term's leader: the logs match up to the index")

append_sent = raft.relation("append_sent", Append, says="the MsgApp was sent")
append_term = raft.function("append_term", Append, to=Term, rigid=True, says="the leader's term")
append_previous = raft.function(
    "append_previous", Append, to=Index, rigid=True, says="the index of the entry before the new ones"
)
append_previous_term = raft.function(
    "append_previous_term", Append, to=Term, rigid=True, says="the term of the entry before the new ones"
)
append_last = raft.function("append_last", Append, to=Index, rigid=True, says="the index of the last new entry")
append_entry = raft.function("append_entry", Append, Index, to=Term, rigid=True, says="the terms of the new entries")
append_value = raft.function("append_value", Append, Index, to=Value, rigid=True, says="the values of the new entries")
append_commit = raft.function("append_commit", Append, to=Index, rigid=True, says="the leader's commit index")

heartbeat_sent = raft.relation("heartbeat_sent", Heartbeat, says="the heartbeat was sent")
heartbeat_term = raft.function("heartbeat_term", Heartbeat, to=Term, rigid=True, says="the leader's term")
heartbeat_to = raft.function("heartbeat_to", Heartbeat, to=Node, rigid=True, says="its receiver")
heartbeat_commit = raft.function("heartbeat_commit", Heartbeat, to=Index, rigid=True, says="the commit index that it carries")

snapshot_sent = raft.relation("snapshot_sent", Snapshot, says="the snapshot was sent")
snapshot_term = raft.function("snapshot_term", Snapshot, to=Term, rigid=True, says="the leader's term")
snapshot_index = raft.function(
    "snapshot_index", Snapshot, to=Index, rigid=True, says="the index of the last entry that it covers"
)
snapshot_entry = raft.function(
    "snapshot_entry", Snapshot, Index, to=Term, rigid=True, says="the terms of the entries that it covers"
)
snapshot_value = raft.function(
    "snapshot_value", Snapshot, Index, to=Value, rigid=True, says="the values of the entries that it covers"
)

# ---- history

term_of = raft.function("term_of", Node, to=Term, ghost=True, says="`current` as a function, for the proofs of liveness")
started = raft.relation("started", Term, ghost=True, says="the term has had a leader")
leader_of = raft.function("leader_of", Term, to=Node, ghost=True, says="the term's leader")
voters_of = raft.function("voters_of", Term, to=Quorum, ghost=True, says="the quorum that elected the term's leader")
history = raft.relation(
    "history", Term, Index, Term, ghost=True, says="all entries that the term's leader has had in its log while it was leader"
)
history_value = raft.function("history_value", Term, Index, to=Value, ghost=True, says="the value of the entry in `history`")
history_reaches = raft.relation(
    "history_reaches", Term, Index, ghost=True, says="the history has an entry of this index or a later one"
)
chosen = raft.relation(
    "chosen",
    Term,
    Index,
    ghost=True,
    says="the term's leader has counted a quorum for its own entry at this index, and so committed it; this is called a choice",
)
justified = raft.relation(
    "justified", Node, Term, Index, ghost=True, says="the member's commit index goes back to this choice (see `chosen`)"
)
append_by = raft.function(
    "append_by",
    Append,
    to=Term,
    rigid=True,
    ghost=True,
    says="the choice (see `chosen`) to which the commit index in the message goes back",
)
append_at = raft.function("append_at", Append, to=Index, rigid=True, ghost=True, says="the index of the choice `append_by`")
heartbeat_by = raft.function(
    "heartbeat_by",
    Heartbeat,
    to=Term,
    rigid=True,
    ghost=True,
    says="the choice (see `chosen`) to which the commit index in the message goes back",
)
heartbeat_at = raft.function(
    "heartbeat_at", Heartbeat, to=Index, rigid=True, ghost=True, says="the index of the choice `heartbeat_by`"
)
snapshot_by = raft.function(
    "snapshot_by",
    Snapshot,
    to=Term,
    rigid=True,
    ghost=True,
    says="the choice (see `chosen`) to which the snapshot's index goes back",
)
snapshot_at = raft.function(
    "snapshot_at", Snapshot, to=Index, rigid=True, ghost=True, says="the index of the choice `snapshot_by`"
)

# ---- axioms

raft.axiom("term_0_is_first", forall(Term, lambda t: term_0 <= t), "term_0 is the lowest term")
raft.axiom("index_0_is_first", forall(Index, lambda i: index_0 <= i), "index_0 is the lowest index")

# ---- initially

raft.init(
    "members",
    forall(
        Node,
        Term,
        lambda n, t: iff(current(n, t), t == term_0) & ~left(n, t) & ~leader(n, t) & forall(Node, lambda c: ~voted(n, t, c)),
    ),
)
raft.init(
    "logs",
    forall(
        Node,
        Index,
        lambda n, i: (
            forall(Term, lambda t: iff(log(n, i, t), (i == index_0) & (t == term_0)))
            & (value(n, i) == value_0)
            & iff(log_reaches(n, i), i == index_0)
            & iff(committed(n, i), i == index_0)
            & ~compacted(n, i)
        ),
    ),
)
raft.init(
    "elections",
    forall(Term, lambda t: ~begun(t))
    & forall(Term, Node, lambda t, n: ~timeout_now_sent(t, n))
    & forall(Node, Term, Node, lambda n, t, c: ~vote_granted(n, t, c) & ~pre_vote_granted(n, t, c))
    & forall(Node, Term, Index, Term, lambda n, t, i, u: ~vote_requested(n, t, i, u) & ~pre_vote_requested(n, t, i, u)),
)
raft.init(
    "messages",
    forall(Append, lambda m: ~append_sent(m))
    & forall(Heartbeat, lambda m: ~heartbeat_sent(m))
    & forall(Snapshot, lambda m: ~snapshot_sent(m))
    & forall(Node, Term, Index, lambda n, t, i: iff(acked(n, t, i), (t == term_0) & (i == index_0))),
)
raft.init(
    "history",
    forall(
        Term,
        Index,
        lambda t, i: (
            iff(started(t), t == term_0)
            & forall(Term, lambda u: iff(history(t, i, u), (i == index_0) & (u == term_0)))
            & (history_value(t, i) == value_0)
            & iff(history_reaches(t, i), i == index_0)
            & iff(chosen(t, i), (t == term_0) & (i == index_0))
            & forall(Node, lambda n: iff(justified(n, t, i), (t == term_0) & (i == index_0)))
        ),
    ),
)
raft.init("terms", forall(Node, lambda n: term_of(n) == term_0))

# ---- definitions


def last(n: Node, i: Index, t: Term) -> Formula:
    """The last entry of the member's log."""
    return log(n, i, t) & forall(Index, lambda j: log_reaches(n, j) >> (j <= i))


def next_index(i: Index, j: Index) -> Formula:
    return (i < j) & forall(Index, lambda k: (i < k) >> (j <= k))


def reached(n: Node, t: Term) -> Formula:
    return current(n, t) | left(n, t)


def up_to_date(t: Term, i: Index, than_t: Term, than_i: Index) -> Formula:
    """A log that ends with (i, t) is at least as up to date as one that ends with (than_i, than_t)."""
    return (than_t < t) | ((than_t == t) & (than_i <= i))


def carries(m: Append, i: Index) -> Formula:
    """The message has a new entry of this index."""
    return (append_previous(m) < i) & (i <= append_last(m))


def choosable(t: Term, i: Index, q: Quorum) -> Formula:
    """The leader of t has, or may still get, the acknowledgements of the whole quorum for its entry."""
    return forall(Node, lambda k: member(k, q) >> (acked(k, t, i) | ~left(k, t)))


def enter(do: Action, n: Node, t: Term) -> None:
    """The member's term becomes t."""
    do.set(current, lambda m, u: ite(m == n, u == t, current(m, u)))
    do.set(left, lambda m, u: ite(m == n, u < t, left(m, u)))
    do.assign(term_of, (n,), t)


def commit(do: Action, n: Node, i: Index, by: Term, at: Index) -> None:
    """The member's commit index becomes i, justified by a choice."""
    do.set(committed, lambda m, j: committed(m, j) | ((m == n) & (j <= i)))
    do.set(justified, lambda m, t, j: ite(m == n, (t == by) & (j == at), justified(m, t, j)))


def acknowledge(do: Action, n: Node, t: Term, i: Index) -> None:
    """The member acknowledges to the leader of t that their logs match up to an index."""
    do.set(acked, lambda k, x, j: acked(k, x, j) | ((k == n) & (x == t) & (j <= i)))


def acknowledge_what_is_committed(do: Action, n: Node, t: Term, i: Index, by: Term, at: Index) -> None:
    """The member acknowledges its committed entries, which the leader of t has too, without comparing the message's entries."""
    do.require(current(n, t), "in_term")
    do.require(committed(n, i), "committed")
    do.require(justified(n, by, at), "justification")
    acknowledge(do, n, t, i)


# ---- pictures


@raft.picture(Node)
def draw(view: View, n: object) -> str:
    """`term 2, voted n2 in 2, log [0:0 1:1], commit 0`."""
    terms = view.those(current, n)
    votes = [f"{c} in {t}" for t, c in view.those(voted, n)]
    entries = [f"{i}:{t}" for i, t in view.those(log, n)]
    commits = view.those(committed, n)
    parts = [
        f"term {' and '.join(map(str, terms)) or '?'}",
        *([f"voted {', '.join(votes)}"] if votes else []),
        *([f"leader in {', '.join(map(str, view.those(leader, n)))}"] if view.those(leader, n) else []),
        f"log [{' '.join(entries)}]",
        f"commit {commits[-1] if commits else '?'}",
        *([f"compacted {view.those(compacted, n)[-1]}"] if view.those(compacted, n) else []),
    ]
    return ", ".join(parts)
