"""What members do while their configuration changes: elections, replication, commitment and storage."""

from typing import Any

from kubeproof.models.logic import (
    Action,
    forall,
    ite,
)
from kubeproof.models.membership.state import (
    Append,
    Entry,
    Node,
    Quorum,
    Term,
    acked,
    append_by,
    append_commit,
    append_last,
    append_sent,
    append_term,
    applied,
    campaigned,
    candidate,
    chosen,
    chosen_by,
    chosen_version,
    committed,
    config,
    current,
    elected,
    elected_version,
    grown,
    history,
    in_hand,
    incoming,
    is_top,
    is_witness,
    joint,
    justified,
    justifies,
    last,
    leader,
    leader_of,
    left,
    majority,
    member,
    membership,
    missed,
    next_entry,
    next_version,
    one_apart,
    outgoing,
    outrun,
    prefix,
    promised,
    started,
    stored_committed,
    stored_current,
    stored_justified,
    stored_last,
    stored_left,
    stored_voted,
    term,
    two_ahead,
    up_to_date,
    version,
    vote_granted,
    vote_requested,
    voted,
    voters_of,
)

# ---- elections


def enter(do: Action, n: Node, t: Term) -> None:
    """The member's term becomes t."""
    do.set(current, lambda m, u: ite(m == n, u == t, current(m, u)))
    do.set(left, lambda m, u: ite(m == n, u < t, left(m, u)))


def promise(do: Action, n: Node, t: Term, z: Entry) -> None:
    """The member may acknowledge the entries of the term in this log."""
    do.set(promised, lambda m, e: promised(m, e) | ((m == n) & prefix(e, z) & (term(e) == t)))


def becomes(do: Action, which: Any, n: Node, e: Entry) -> None:
    """The member's last, last committed or last applied entry becomes e."""
    do.set(which, lambda m, d: ite(m == n, d == e, which(m, d)))


@membership.action
def campaign(do: Action, n: Node, t: Term, t2: Term, z: Entry, d: Entry, x: Entry) -> None:
    """The election timeout has passed: the member becomes candidate of a newer term and votes for itself, in memory."""
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    do.require(last(n, z), "own_last")
    do.require(applied(n, d), "own_applied")
    do.require(committed(n, x), "own_commit")
    do.require(version(d) == version(x), "no_unapplied_change")
    enter(do, n, t2)
    do.add(candidate, n, t2)
    do.add(campaigned, n, t2, z)
    do.add(voted, n, t2, n)


@membership.action
def request_votes(do: Action, n: Node, t: Term, z: Entry) -> None:
    """The candidate requests votes once its term is stored. It may have abandoned the campaign by then."""
    do.require(campaigned(n, t, z), "has_campaigned")
    do.require(stored_current(n, t), "written")
    do.add(vote_requested, n, t, z)


@membership.action
def update_term(do: Action, n: Node, t: Term, t2: Term) -> None:
    """The member adopts the newer term of a message."""
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    enter(do, n, t2)


@membership.action
def grant_vote(do: Action, n: Node, t: Term, c: Node, z: Entry, own: Entry) -> None:
    """A member decides to vote for a candidate whose log is at least as up to date as its own."""
    do.require(current(n, t), "in_term")
    do.require(vote_requested(c, t, z), "requested")
    do.require(last(n, own), "own_last")
    do.require(up_to_date(z, own), "up_to_date")
    do.require(forall(Node, lambda d: voted(n, t, d) >> (d == c)), "voted_for_no_other")
    do.add(voted, n, t, c)


@membership.action
def send_vote(do: Action, n: Node, t: Term, c: Node) -> None:
    """A vote is sent when it is stored, including a candidate's vote for itself."""
    do.require(stored_voted(n, t, c), "written")
    do.add(vote_granted, n, t, c)


@membership.action
def become_leader(do: Action, n: Node, t: Term, z: Entry, d: Entry, q: Quorum, by: Entry, w: Entry, top: Entry) -> None:
    """A candidate with the votes of a quorum of the configuration that it has applied becomes leader."""
    do.require(current(n, t), "in_term")
    do.require(candidate(n, t), "is_candidate")
    do.require(last(n, z), "own_last")
    do.require(applied(n, d), "own_configuration")
    do.require(forall(Node, lambda k: member(k, q) >> vote_granted(k, t, n)), "votes")
    do.require(majority(q, incoming(config(d))), "incoming_half")
    do.require(joint(config(d)) >> majority(q, outgoing(config(d))), "outgoing_half")
    do.require(justified(n, by), "justification")
    do.require(outrun(t, d) >> is_witness(w, d, t), "witness")
    do.require(is_top(top, t), "top")
    do.add(leader, n, t)
    do.remove(candidate, n, t)
    do.add(started, t)
    do.add(elected, n, t)
    do.assign(leader_of, (t,), n)
    do.assign(voters_of, (t,), q)
    do.assign(elected_version, (t,), version(d))
    do.set(history, lambda x, e: ite(x == t, prefix(e, z), history(x, e)))
    do.set(grown, lambda x, a: grown(x, a) | ((x == t) & two_ahead(z, a)))
    do.set(missed, lambda x, y, e: missed(x, y, e) | ((x < t) & (t <= y) & ~prefix(e, z)))


@membership.action
def step_down(do: Action, n: Node, t: Term) -> None:
    """A member steps down as candidate or leader for the rest of the term."""
    do.remove(candidate, n, t)
    do.remove(leader, n, t)


# ---- replication


def append_entry(do: Action, n: Node, t: Term, z: Entry, e: Entry) -> None:
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(last(n, z), "own_last")
    do.require(next_entry(z, e), "next_entry")
    do.require(term(e) == t, "own_term")
    becomes(do, last, n, e)
    do.add(history, t, e)
    do.set(grown, lambda x, a: grown(x, a) | ((x == t) & two_ahead(e, a)))


@membership.action
def propose(do: Action, n: Node, t: Term, z: Entry, e: Entry) -> None:
    """The leader appends an entry that changes no configuration."""
    append_entry(do, n, t, z, e)
    do.require((version(e) == version(z)) & (config(e) == config(z)), "no_change")


def append_change(do: Action, n: Node, t: Term, z: Entry, e: Entry, d: Entry) -> None:
    append_entry(do, n, t, z, e)
    do.require(next_version(version(z), version(e)), "counted")
    do.require(applied(n, d), "own_applied")
    do.require(version(d) == version(z), "no_pending_change")


@membership.action
def propose_simple(do: Action, n: Node, t: Term, z: Entry, e: Entry, d: Entry) -> None:
    """The leader proposes to add or remove one voter, or a learner."""
    append_change(do, n, t, z, e, d)
    do.require(~joint(config(z)), "from_simple")
    do.require(~joint(config(e)), "to_simple")
    old, new = incoming(config(z)), incoming(config(e))
    do.require((old == new) | one_apart(old, new), "one_voter")


@membership.action
def propose_joint(do: Action, n: Node, t: Term, z: Entry, e: Entry, d: Entry) -> None:
    """The leader proposes a joint configuration with any new voters; the present ones become its outgoing half."""
    append_change(do, n, t, z, e, d)
    do.require(~joint(config(z)), "from_simple")
    do.require(joint(config(e)), "to_joint")
    do.require(outgoing(config(e)) == incoming(config(z)), "keeps_outgoing")


@membership.action
def propose_leave(do: Action, n: Node, t: Term, z: Entry, e: Entry, d: Entry) -> None:
    """The leader proposes to leave the joint configuration: the incoming half remains."""
    append_change(do, n, t, z, e, d)
    do.require(joint(config(z)), "from_joint")
    do.require(~joint(config(e)), "to_simple")
    do.require(incoming(config(e)) == incoming(config(z)), "keeps_incoming")


@membership.action
def send_append(do: Action, n: Node, t: Term, m: Append, z: Entry, x: Entry) -> None:
    """The leader sends entries of its log and its commit index. It need not have stored them."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(append_term(m) == t, "own_term")
    do.require(last(n, z), "own_last")
    do.require(prefix(append_last(m), z), "entries")
    do.require(committed(n, x), "own_commit")
    all_of_them = (append_commit(m) == append_last(m)) & prefix(append_last(m), x)
    do.require((append_commit(m) == x) | all_of_them, "commit")
    do.require(justified(n, append_by(m)), "justification")
    do.add(append_sent, m)


@membership.action
def receive_append(do: Action, n: Node, m: Append, z: Entry, x: Entry, by: Entry) -> None:
    """A member appends the entries, keeps later ones if it has all of them already, and adopts the commit index."""
    do.require(append_sent(m), "sent")
    do.require(current(n, append_term(m)), "in_term")
    do.require(last(n, z), "own_last")
    do.require(committed(n, x), "own_commit")
    do.require(justified(n, by), "justification")
    told = ite(prefix(append_commit(m), append_last(m)), append_commit(m), append_last(m))
    becomes(do, last, n, ite(prefix(append_last(m), z), z, append_last(m)))
    becomes(do, committed, n, ite(prefix(told, x), x, told))
    do.set(justified, lambda k, e: ite((k == n) & ~prefix(told, x), e == append_by(m), justified(k, e)))
    do.remove(candidate, n, append_term(m))


@membership.action
def acknowledge(do: Action, n: Node, e: Entry, s: Entry) -> None:
    """A member acknowledges an entry to the leader of the entry's term, once term and entry are stored; so does the leader."""
    do.require(stored_current(n, term(e)), "term_written")
    do.require(stored_last(n, s) & prefix(e, s), "entry_written")
    do.add(acked, n, e)


# ---- commitment


@membership.action
def advance_commit(do: Action, n: Node, t: Term, z: Entry, x: Entry, d: Entry, e: Entry, q: Quorum, by: Entry) -> None:
    """The leader commits an entry of its own term that a quorum of its applied configuration has acknowledged."""
    do.require(leader(n, t), "is_leader")
    do.require(current(n, t), "in_term")
    do.require(last(n, z) & prefix(e, z), "has_entry")
    do.require(committed(n, x) & prefix(x, e) & (x != e), "advances")
    do.require(term(e) == t, "entry_of_own_term")
    do.require(applied(n, d), "own_configuration")
    do.require(forall(Node, lambda k: member(k, q) >> acked(k, e)), "acks")
    do.require(majority(q, incoming(config(d))), "incoming_half")
    do.require(joint(config(d)) >> majority(q, outgoing(config(d))), "outgoing_half")
    do.require(justified(n, by), "justification")
    becomes(do, committed, n, e)
    becomes(do, justified, n, e)
    do.add(chosen, e)
    do.assign(chosen_by, (e,), q)
    do.assign(chosen_version, (e,), version(d))
    do.set(outrun, lambda u, a: outrun(u, a) | ((t < u) & two_ahead(e, a)))


@membership.action
def apply(do: Action, n: Node, d: Entry, e: Entry, x: Entry) -> None:
    """A member applies committed entries: the configuration after them takes effect at this member."""
    do.require(applied(n, d) & prefix(d, e), "advances")
    do.require(committed(n, x) & prefix(e, x), "committed")
    becomes(do, applied, n, e)


# ---- storage


@membership.action
def write(do: Action, n: Node, t: Term, z: Entry) -> None:
    """The member's volatile state is stored immediately: term, vote, log and commit index together."""
    do.require(current(n, t), "in_term")
    do.require(last(n, z), "own_last")
    promise(do, n, t, z)
    do.set(stored_current, lambda m, t: ite(m == n, current(m, t), stored_current(m, t)))
    do.set(stored_left, lambda m, t: ite(m == n, left(m, t), stored_left(m, t)))
    do.set(stored_voted, lambda m, t, c: ite(m == n, voted(m, t, c), stored_voted(m, t, c)))
    do.set(stored_justified, lambda m, e: ite(m == n, justified(m, e), stored_justified(m, e)))
    do.set(stored_last, lambda m, e: ite(m == n, last(m, e), stored_last(m, e)))
    do.set(stored_committed, lambda m, e: ite(m == n, committed(m, e), stored_committed(m, e)))


@membership.action
def hand_over(do: Action, n: Node, t: Term, z: Entry, x: Entry) -> None:
    """The member hands its volatile state to the append thread."""
    do.require(current(n, t), "in_term")
    do.require(last(n, z), "own_last")
    do.require(committed(n, x), "own_commit")
    do.add(in_hand, n, t, z, x)
    promise(do, n, t, z)


@membership.action
def end_write(do: Action, n: Node, t: Term, s: Entry, y: Entry, r: Entry, by: Entry) -> None:
    """A write of the append thread completes, without the vote. The member's volatile state may have changed since."""
    do.require(in_hand(n, t, s, y), "handed_over")
    do.require(~stored_left(n, t), "not_older")
    do.require(stored_last(n, r), "own_stored")
    do.require(forall(Entry, lambda d: (prefix(d, r) & (term(d) == t)) >> prefix(d, s)), "keeps_stored")
    do.require(justifies(by, t, y), "justification")
    do.set(stored_current, lambda m, u: ite(m == n, u == t, stored_current(m, u)))
    do.set(stored_left, lambda m, u: ite(m == n, u < t, stored_left(m, u)))
    becomes(do, stored_last, n, s)
    becomes(do, stored_committed, n, y)
    becomes(do, stored_justified, n, by)


@membership.action
def store_vote(do: Action, n: Node, t: Term, c: Node) -> None:
    """A vote is stored, in a write that has stored the term."""
    do.require(voted(n, t, c), "has_voted")
    do.require(stored_current(n, t), "term_written")
    do.add(stored_voted, n, t, c)


def forget(do: Action, n: Node) -> None:
    do.set(current, lambda m, t: ite(m == n, stored_current(m, t), current(m, t)))
    do.set(left, lambda m, t: ite(m == n, stored_left(m, t), left(m, t)))
    do.set(voted, lambda m, t, c: ite(m == n, stored_voted(m, t, c), voted(m, t, c)))
    do.set(last, lambda m, e: ite(m == n, stored_last(m, e), last(m, e)))
    do.set(justified, lambda m, e: ite(m == n, stored_justified(m, e), justified(m, e)))
    do.set(candidate, lambda m, t: (m != n) & candidate(m, t))
    do.set(leader, lambda m, t: (m != n) & leader(m, t))
    do.set(campaigned, lambda m, t, e: (m != n) & campaigned(m, t, e))
    do.set(in_hand, lambda m, t, e, d: (m != n) & in_hand(m, t, e, d))


@membership.action
def restart(do: Action, n: Node, z: Entry, d: Entry, x: Entry) -> None:
    """A member restarts from its stored state. Its applied entries may be any prefix of its committed ones."""
    do.require(stored_last(n, z), "own_last")
    do.require(stored_committed(n, x), "own_commit")
    do.require(prefix(d, x), "applied_is_committed")
    forget(do, n)
    do.set(promised, lambda m, e: ite(m == n, acked(m, e) | (promised(m, e) & prefix(e, z)), promised(m, e)))
    becomes(do, applied, n, d)
    do.set(committed, lambda m, e: ite(m == n, stored_committed(m, e), committed(m, e)))
