"""Linearizable reads without an entry in the log: ReadIndex, and reads by a lease.

After Ongaro, "Consensus: bridging theory and practice", 2014, section 6.4, and etcd's raft. For any number of members, terms,
entries and reads, and messages that are lost, delayed, repeated and reordered: relations of messages only grow.

A client may request a read at any member, which forwards it to the leader. The leader records its commit index, sends heartbeats,
and returns the index when a quorum has confirmed that it still follows this leader. The requested member reads when it has
applied the entries up to that index. Or the leader responds immediately, while its lease holds: lease_reads.py shows that no
newer term has a leader during that time.

Only the parts of Raft that reads need are modelled. Three guards depend on history, and links/reads_on_raft.py proves them:
a term has one leader (`no_other_leader`); its own entries come after all entries committed in earlier terms
(`behind_commitments`), and entries committed in it later precede those of newer leaders (`before_newer_leaders`).

Logs, votes, acknowledgements of entries and
membership changes are left out; so are the identity of the reader, and the order of a leader's responses. A member that restarts
is no longer leader. A single voter responds immediately, but like all others only when it has committed an entry of its term.

Proof idea. `due` are the entries that were committed when the read was requested. Those of a newer term than its leader's
were committed after a quorum had left the leader's term, so they are due only if no quorum will respond. The leader has committed
all others when it records its commit index, as it has committed an entry of its own term.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.models import raft as consensus
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall, ite
from kubeproof.models.logic.specification import Script
from kubeproof.models.raft import Index, Node, Quorum, Term


class Read(Element):
    """A read that a client has requested, and its MsgReadIndex."""


class Number(Element, ordered=True):
    """The number that a leader gives to a read, used as the context of heartbeats."""


reads = Specification(
    "reads",
    "Reads observe every write acknowledged before they were requested, and everything that earlier reads have observed.",
    (Node, Quorum, Read, Term, Index, Number),
    universes=(
        {"node": 2, "quorum": 2, "read": 1, "term": 2, "index": 2, "number": 1},
        {"node": 2, "quorum": 2, "read": 2, "term": 2, "index": 3, "number": 2},
        {"node": 3, "quorum": 2, "read": 2, "term": 3, "index": 3, "number": 2},
    ),
    release=Release(
        "etcd-io/raft",
        unmet=(
            (
                "The proofs assume that a leader's read lease ends before a newer term has a leader. With the option"
                " `ReadOnlyLeaseBased` it lasts longer, so reads can be stale. etcd does not use that option."
            ),
            (
                "The proofs assume that a cluster's only voter serves reads only after the first commit of its term. In v3.7.0"
                " it does not wait, and can serve a stale read after a restart."
            ),
        ),
    ),
)

THESIS = "Raft thesis, section 6.4"
LEASE = Hypothesis(
    "exclusive_read_lease",
    "while a leader serves reads by its lease, no newer term has a leader",
    unmet=True,
    like=("lease_reads.no_newer_leader_during_lease",),
    guards=("reads.read_by_lease.lease_holds",),
)
After = Callable[[Any], Any]

# ---- rigid symbols

index_0 = reads.constant("index_0", Index, "the index of the initial entry, with which every log starts")
member = reads.quorums("member", Node, Quorum, says="the member belongs to the quorum")

# ---- persistent state of members

left = reads.relation("left", Node, Term, says="the member is in a later term than this one")
own = reads.relation("own", Term, Index, says="the log of the term's leader has an entry of its own at this index or before")

# ---- volatile state of members

committed = reads.relation("committed", Node, Index, says="the index is at most the member's commit index")
leader = reads.relation("leader", Node, Term, says="the member was elected in the term, and acts as leader while in it")
numbered = reads.relation(
    "numbered", Node, Term, Number, says="as leader of the term, the member has given this number or a greater one to a read"
)
pending = reads.relation(
    "pending", Node, Term, Number, Read, Index, says="a pending read with its number, and the commit index recorded for it"
)

# ---- messages

asked = reads.relation("asked", Read, says="MsgReadIndex, which carries no term")
heartbeat_sent = reads.relation("heartbeat_sent", Term, Number, says="MsgHeartbeat of the term's leader, with this context")
heartbeat_acked = reads.relation("heartbeat_acked", Node, Term, Number, says="MsgHeartbeatResp, of this number or a greater one")
answered = reads.relation("answered", Read, Index, says="MsgReadIndexResp, or the leader's response to itself")
commit_told = reads.relation(
    "commit_told", Term, Index, says="MsgApp, MsgHeartbeat or MsgSnap of the term's leader, up to its commit index"
)
served = reads.relation("served", Read, Index, says="the client gets the state after the entries up to this index")

# ---- history

started = reads.relation("started", Term, ghost=True, says="the term has had a leader")
voters_of = reads.function("voters_of", Term, to=Quorum, ghost=True, says="the quorum that elected the term's leader")
committed_in = reads.relation(
    "committed_in", Term, Index, ghost=True, says="the leader of the term has committed the entries up to this index"
)
committed_by = reads.relation(
    "committed_by",
    Term,
    Index,
    ghost=True,
    says="the leader of the term, or of an earlier one, has committed the entries up to this index",
)
due = reads.relation(
    "due",
    Read,
    Term,
    Index,
    ghost=True,
    says="the read must observe this index, because it was already committed in the term when the read was requested",
)

# ---- axioms

reads.axiom("index_0_is_first", forall(Index, lambda i: index_0 <= i), "index_0 is the lowest index")

# ---- initially

reads.init(
    "members",
    forall(Node, Term, lambda n, t: ~left(n, t) & ~leader(n, t) & ~started(t))
    & forall(Node, Index, lambda n, i: committed(n, i) >> (i == index_0))
    & forall(Node, lambda n: committed(n, index_0)),
)
reads.init(
    "commitment", forall(Term, Index, lambda t, i: ~own(t, i) & ~committed_in(t, i) & ~committed_by(t, i) & ~commit_told(t, i))
)
reads.init(
    "reads",
    forall(Node, Term, Number, lambda n, t, x: ~numbered(n, t, x) & ~heartbeat_sent(t, x) & ~heartbeat_acked(n, t, x))
    & forall(Node, Term, Number, Read, Index, lambda n, t, x, r, i: ~pending(n, t, x, r, i))
    & forall(Read, Index, lambda r, i: ~asked(r) & ~answered(r, i) & ~served(r, i))
    & forall(Read, Term, Index, lambda r, t, i: ~due(r, t, i)),
)

# ---- definitions


def reached(n: Node, t: Term) -> Formula:
    return forall(Term, lambda u: (u < t) >> left(n, u))


def in_term(n: Node, t: Term) -> Formula:
    return reached(n, t) & ~left(n, t)


def commit_index(n: Node, i: Index) -> Formula:
    return committed(n, i) & forall(Index, lambda j: committed(n, j) >> (j <= i))


def was_committed(i: Index) -> Formula:
    return (i == index_0) | exists(Term, lambda t: committed_in(t, i))


def no_newer_leader(t: Term) -> Formula:
    return forall(Term, lambda u: (t < u) >> ~started(u))


def lead(do: Action, n: Node, t: Term) -> None:
    """The member is leader of its current term."""
    do.require(leader(n, t), "is_leader")
    do.require(in_term(n, t), "in_term")


# ---- terms, leaders, commitment


@reads.action
def update_term(do: Action, n: Node, t: Term) -> None:
    """A member enters a newer term: it campaigns, or a message carries the term."""
    do.set(left, lambda m, u: left(m, u) | ((m == n) & (u < t)))


@reads.action
def become_leader(do: Action, n: Node, t: Term, q: Quorum, i: Index) -> None:
    """A candidate with the votes of a quorum, whose members have entered the term, becomes leader and appends its first entry."""
    do.require(in_term(n, t), "in_term")
    do.require(~started(t), "no_other_leader")
    do.require(forall(Node, lambda k: member(k, q) >> reached(k, t)), "quorum_of_votes")
    do.require(index_0 < i, "behind_entry_0")
    do.require(forall(Index, lambda j: committed_by(t, j) >> (j < i)), "behind_commitments")
    do.add(leader, n, t)
    do.set(own, lambda u, j: own(u, j) | ((u == t) & (i <= j)))
    do.add(started, t)
    do.assign(voters_of, (t,), q)


@reads.action
def advance_commit(do: Action, n: Node, t: Term, i: Index) -> None:
    """The leader commits an entry of its own term. From now on writes up to that entry may be acknowledged."""
    lead(do, n, t)
    do.require(own(t, i), "entry_of_own_term")
    do.require(forall(Term, lambda u: ((t < u) & started(u)) >> ~own(u, i)), "before_newer_leaders")
    do.set(committed, lambda m, j: committed(m, j) | ((m == n) & (j <= i)))
    do.set(committed_in, lambda u, j: committed_in(u, j) | ((u == t) & (j <= i)))
    do.set(committed_by, lambda u, j: committed_by(u, j) | ((t <= u) & (j <= i)))


@reads.action
def tell_commit(do: Action, n: Node, t: Term, i: Index) -> None:
    """The leader sends its commit index, or a lower one, in an append, a heartbeat or a snapshot."""
    lead(do, n, t)
    do.require(committed(n, i), "committed")
    do.set(commit_told, lambda u, j: commit_told(u, j) | ((u == t) & (j <= i)))


@reads.action
def learn_commit(do: Action, n: Node, t: Term, i: Index) -> None:
    """A member adopts the commit index that the leader of its term has sent."""
    do.require(commit_told(t, i), "told")
    do.require(in_term(n, t), "in_term")
    do.set(committed, lambda m, j: committed(m, j) | ((m == n) & (j <= i)))


@reads.action
def restart(do: Action, n: Node, i: Index) -> None:
    """A member restarts as follower. Its commit index may be lower than before, and its pending reads are lost."""
    do.require(committed(n, i), "not_above")
    do.set(committed, lambda m, j: ite(m == n, j <= i, committed(m, j)))
    do.remove(leader, n, ANY)
    do.remove(pending, n, ANY, ANY, ANY, ANY)


# ---- reads


@reads.action
def ask(do: Action, r: Read) -> None:
    """A client requests a read at a member, which forwards it to the leader, or is the leader."""
    do.require(~asked(r), "new_read")
    do.add(asked, r)
    do.set(due, lambda s, t, i: due(s, t, i) | ((s == r) & committed_in(t, i)))


def note(do: Action, n: Node, t: Term, r: Read, i: Index) -> None:
    """The leader has received a read, and records its commit index, which is that of an entry of its own term."""
    do.require(asked(r), "asked")
    do.require(commit_index(n, i), "commit_index")
    do.require(own(t, i), "committed_in_own_term")


@reads.action
def receive_read(do: Action, n: Node, t: Term, r: Read, i: Index, x: Number) -> None:
    """The leader gives the read a new number, and confirms it itself."""
    lead(do, n, t)
    note(do, n, t, r, i)
    do.require(~numbered(n, t, x), "new_number")
    do.add(pending, n, t, x, r, i)
    do.set(numbered, lambda m, u, y: numbered(m, u, y) | ((m == n) & (u == t) & (y <= x)))
    do.set(heartbeat_acked, lambda m, u, y: heartbeat_acked(m, u, y) | ((m == n) & (u == t) & (y <= x)))


@reads.action
def send_heartbeat(do: Action, n: Node, t: Term, x: Number) -> None:
    """The leader sends the number of the last read that it has received, or of an earlier one."""
    lead(do, n, t)
    do.require(numbered(n, t, x), "given_number")
    do.add(heartbeat_sent, t, x)


@reads.action
def receive_heartbeat(do: Action, n: Node, t: Term, x: Number) -> None:
    """A member confirms that it follows the leader."""
    do.require(heartbeat_sent(t, x), "sent")
    do.require(in_term(n, t), "in_term")
    do.set(heartbeat_acked, lambda m, u, y: heartbeat_acked(m, u, y) | ((m == n) & (u == t) & (y <= x)))


@reads.action
def confirm_read(do: Action, n: Node, t: Term, r: Read, i: Index, x: Number, q: Quorum) -> None:
    """A quorum has confirmed the read's number or a greater one in this term: the leader returns the index."""
    lead(do, n, t)
    do.require(pending(n, t, x, r, i), "pending")
    do.require(forall(Node, lambda k: member(k, q) >> heartbeat_acked(k, t, x)), "quorum_of_answers")
    do.add(answered, r, i)


@reads.action
def read_by_lease(do: Action, n: Node, t: Term, r: Read, i: Index) -> None:
    """The leader's lease holds, so no newer term has a leader: the leader returns the index immediately."""
    do.require(leader(n, t), "is_leader")
    do.require(in_term(n, t) & no_newer_leader(t), "lease_holds")
    note(do, n, t, r, i)
    do.add(answered, r, i)


@reads.action
def answer_alone(do: Action, n: Node, t: Term, r: Read, i: Index, q: Quorum) -> None:
    """A leader that is a quorum by itself returns the index immediately."""
    lead(do, n, t)
    note(do, n, t, r, i)
    do.require(forall(Node, lambda k: member(k, q) >> (k == n)), "single_voter")
    do.add(answered, r, i)


@reads.action
def serve_read(do: Action, n: Node, r: Read, i: Index, j: Index) -> None:
    """A member that has applied the entries up to the returned index serves the read."""
    do.require(answered(r, i), "answered")
    do.require(committed(n, j), "applied")
    do.require(i <= j, "applied_enough")
    do.add(served, r, j)


reads.assume_guards("become_leader.no_other_leader", "become_leader.behind_commitments", "advance_commit.before_newer_leaders")
reads.assume_guards("read_by_lease.lease_holds")

# ---- invariants: terms and leaders


@reads.invariant
def left_is_downward(n: Node, t: Term, u: Term) -> Formula:
    return (left(n, t) & (u <= t)) >> left(n, u)


@reads.invariant
def leader_started_term(n: Node, t: Term) -> Formula:
    return leader(n, t) >> (started(t) & reached(n, t))


@reads.invariant(source=consensus.RAFT)
def election_safety(n: Node, k: Node, t: Term) -> Formula:
    """At most one leader is elected in a term."""
    return (leader(n, t) & leader(k, t)) >> (n == k)


@reads.invariant
def voters_have_left(t: Term, u: Term, k: Node) -> Formula:
    """The voters of a term's leader have left all earlier terms."""
    return (started(u) & member(k, voters_of(u)) & (t < u)) >> left(k, t)


# ---- invariants: commitment


@reads.invariant
def own_entries_are_behind_entry_0(t: Term, i: Index, j: Index) -> Formula:
    return own(t, i) >> (started(t) & (i != index_0) & ((i <= j) >> own(t, j)))


@reads.invariant
def committed_by_is_upward(t: Term, i: Index, u: Term, j: Index) -> Formula:
    return ((committed_in(t, i) | committed_by(t, i)) & (t <= u) & (j <= i)) >> committed_by(u, j)


@reads.invariant
def known_commitments_are_of_reached_terms(n: Node, t: Term, i: Index) -> Formula:
    """Entries that a member has committed, or that a message reports so, were committed in its term or an earlier one."""
    return (commit_told(t, i) | (committed(n, i) & ~left(n, t))) >> ((i == index_0) | committed_by(t, i))


@reads.invariant
def committed_in_started_term(t: Term, i: Index, j: Index) -> Formula:
    return committed_in(t, i) >> (started(t) & ((j <= i) >> committed_in(t, j)))


@reads.invariant
def committed_in_is_behind(t: Term, i: Index, u: Term) -> Formula:
    """Entries committed in a term come before the own entries of all later leaders."""
    return (committed_in(t, i) & (t < u)) >> ~own(u, i)


@reads.invariant
def committed_is_downward(n: Node, i: Index, j: Index) -> Formula:
    return (committed(n, i) & (j <= i)) >> committed(n, j)


@reads.invariant
def own_entry_is_committed_by_its_leader(n: Node, i: Index, t: Term) -> Formula:
    """A member that has not left a leader's term has committed one of the leader's own entries only if the leader has, too."""
    return (committed(n, i) & own(t, i) & ~left(n, t)) >> committed_in(t, i)


@reads.invariant
def leader_knows_its_commits(n: Node, t: Term, i: Index) -> Formula:
    return (leader(n, t) & committed_in(t, i)) >> committed(n, i)


@reads.invariant
def told_own_entry_is_committed(t: Term, i: Index, u: Term) -> Formula:
    """A commit index that was sent in a leader's term or an earlier one covers one of the leader's own entries only if the leader
    has committed it."""
    return (commit_told(u, i) & (u <= t) & own(t, i)) >> committed_in(t, i)


@reads.invariant
def every_commitment_has_a_term(i: Index) -> Formula:
    """Every entry that a member has committed, or that a message reports so, was committed by the leader of some term."""
    known = exists(Node, lambda n: committed(n, i)) | exists(Term, lambda u: commit_told(u, i))
    return known >> was_committed(i)


# ---- invariants: reads


@reads.invariant
def due_was_committed(r: Read, t: Term, i: Index) -> Formula:
    return due(r, t, i) >> (asked(r) & committed_in(t, i))


@reads.invariant
def numbered_is_downward(n: Node, t: Term, x: Number, y: Number) -> Formula:
    return (numbered(n, t, x) & (y <= x)) >> numbered(n, t, y)


@reads.invariant
def pending_is_committed(n: Node, t: Term, x: Number, r: Read, i: Index) -> Formula:
    return pending(n, t, x, r, i) >> (asked(r) & committed_in(t, i) & numbered(n, t, x))


@reads.invariant
def sent_numbers_were_given(n: Node, t: Term, x: Number) -> Formula:
    return heartbeat_sent(t, x) >> (started(t) & (leader(n, t) >> numbered(n, t, x)))


@reads.invariant
def answers_are_to_given_numbers(n: Node, k: Node, t: Term, x: Number) -> Formula:
    return heartbeat_acked(k, t, x) >> (started(t) & (leader(n, t) >> numbered(n, t, x)))


@reads.invariant
def pending_covers_earlier_terms(n: Node, t: Term, x: Number, r: Read, i: Index, u: Term, j: Index) -> Formula:
    """The recorded commit index covers all due entries of the leader's own and earlier terms."""
    return (pending(n, t, x, r, i) & due(r, u, j) & (u <= t)) >> (j <= i)


@reads.invariant
def no_answer_after_newer_leader(n: Node, t: Term, x: Number, r: Read, i: Index, u: Term, j: Index, k: Node) -> Formula:
    """If an entry of a newer term is due, the voters of that term's leader do not confirm the read's number."""
    return (pending(n, t, x, r, i) & due(r, u, j) & (t < u) & member(k, voters_of(u))) >> ~heartbeat_acked(k, t, x)


@reads.invariant
def answered_was_asked(r: Read, i: Index) -> Formula:
    return answered(r, i) >> asked(r)


@reads.invariant(source=THESIS, assumes=(LEASE,))
def answer_covers_writes(r: Read, i: Index, u: Term, j: Index) -> Formula:
    """The read index that a leader returns covers all entries that were committed when the read was requested."""
    return (answered(r, i) & due(r, u, j)) >> (j <= i)


# ---- promised properties


@reads.invariant(source=THESIS, assumes=(LEASE,))
def linearizable_reads(r: Read, i: Index, u: Term, j: Index) -> Formula:
    """A read observes every write that was committed when it was requested."""
    return (served(r, i) & due(r, u, j)) >> (j <= i)


@reads.invariant
def served_is_committed(r: Read, i: Index) -> Formula:
    """A read observes only committed entries."""
    return served(r, i) >> (asked(r) & was_committed(i))


@reads.step(source=THESIS)
def later_reads_see_no_less(r: Read, s: Read, i: Index, after: After) -> Formula:
    """An entry that one read has observed counts as committed for every read that is requested later."""
    due_then = (i == index_0) | exists(Term, lambda t: after(due(r, t, i)))
    return (served(s, i) & ~asked(r)) >> (after(asked(r)) >> due_then)


# ---- pictures


@reads.picture(Node)
def draw(view: View, n: object) -> str:
    """`in term 1, leader in 1, commit 2, read r1 is number 0 of term 1 at 2, has answered 0 in term 1`."""
    terms = [t for t in view.all(Term) if not view.holds(left, n, t)]
    leads = view.those(leader, n)
    commits_to = view.those(committed, n)
    parts = [
        f"in term {terms[0]}" if terms else "beyond all terms",
        *([f"leader in {', '.join(map(str, leads))}"] if leads else []),
        f"commit {commits_to[-1] if commits_to else '?'}",
        *[f"read {r} is number {x} of term {t} at {i}" for t, x, r, i in view.those(pending, n)],
        *[f"has acknowledged {x} in term {t}" for t, x in view.those(heartbeat_acked, n)],
    ]
    return ", ".join(parts)


@reads.picture(Read)
def draw_read(view: View, r: object) -> str:
    """`asked, due 1 in term 0, answered 1, has seen 1`."""
    due_at = [f"{i} in term {t}" for t, i in view.those(due, r)]
    parts = [
        *(["asked"] if view.holds(asked, r) else []),
        *([f"due {', '.join(due_at)}"] if due_at else []),
        *[f"confirmed at {i}" for i in view.those(answered, r)],
        *[f"has observed {i}" for i in view.those(served, r)],
    ]
    return ", ".join(parts)


# ---- witnesses

Calls = list[str | tuple[str, Mapping[str, int]]]

three = {"node": 3, "quorum": 2, "read": 2, "term": 3, "index": 3, "number": 2}
"""Three members, three terms, two entries."""

two_of_three = forall(Quorum, lambda q: exists(Node, lambda n, k: (n != k) & member(n, q) & member(k, q)))


def elects(n: int, t: int, voter: int) -> Calls:
    """Member n becomes leader of term t by its own vote and that of another."""
    return [("update_term", {"n": n, "t": t}), ("update_term", {"n": voter, "t": t}), ("become_leader", {"n": n, "t": t})]


def commits_entry(n: int, i: int) -> Calls:
    """Leader n commits entry i."""
    return [("advance_commit", {"n": n, "i": i})]


def receives(n: int, r: int, x: int = 0) -> Calls:
    """Leader n gives number x to read r."""
    return [("receive_read", {"n": n, "r": r, "x": x})]


def contacts(n: int, to: int, x: int = 0) -> Calls:
    """Leader n sends a heartbeat of number x, which another member answers."""
    return [("send_heartbeat", {"n": n, "x": x}), ("receive_heartbeat", {"n": to, "x": x})]


def answers(n: int, r: int, by: int) -> Calls:
    """Leader n returns the index of read r, and the requested member serves it."""
    return [("confirm_read", {"n": n, "r": r}), ("serve_read", {"n": by, "r": r})]


def asks(r: int) -> Calls:
    return [("ask", {"r": r})]


first_is_committed: Calls = [*elects(0, 0, 1), *commits_entry(0, 1)]
"""Member 0 is leader of term 0, and has committed entry 1."""


def sees(index: int) -> Formula:
    """Some read has seen this many entries after entry 0."""
    below = exists(Read, Index, lambda r, i: served(r, i) & (index_0 < i))
    more = exists(Read, Index, Index, lambda r, i, j: served(r, i) & (index_0 < j) & (j < i))
    return below if index == 1 else more


reads.sometimes(
    "forwarded_read",
    "A read is requested at a follower, confirmed by a heartbeat, and served there when that index is applied.",
    Script(
        (
            *[*first_is_committed, *asks(0), *receives(0, 0), *contacts(0, 1)],
            *[("confirm_read", {}), ("tell_commit", {"n": 0}), ("learn_commit", {"n": 1}), ("serve_read", {"n": 1})],
        ),
        three,
        two_of_three,
    ),
    sees(1),
)
reads.sometimes(
    "one_answer_for_two_reads",
    "A heartbeat with the number of a later read confirms an earlier one too.",
    Script(
        (
            *[*first_is_committed, *asks(0), *asks(1), *receives(0, 0), *receives(0, 1, x=1), *contacts(0, 1, x=1)],
            *[*answers(0, 0, by=0), *answers(0, 1, by=0)],
        ),
        three,
        two_of_three,
    ),
    forall(Read, lambda r: exists(Index, lambda i: served(r, i))),
)
reads.sometimes(
    "read_after_commit_of_own_term",
    "A new leader that does not know its predecessor's commit index serves a read after it has committed an entry of its own.",
    Script(
        (
            *[*first_is_committed, *elects(1, 1, 2), *asks(0), *commits_entry(1, 2)],
            *[*receives(1, 0), *contacts(1, 2), *answers(1, 0, by=1)],
        ),
        three,
        two_of_three,
    ),
    sees(2),
)
reads.sometimes(
    "lease_read",
    "A leader serves a read by its lease, without a heartbeat.",
    Script((*first_is_committed, *asks(0), "read_by_lease", "serve_read"), three, two_of_three),
    sees(1) & forall(Term, Number, lambda t, x: ~heartbeat_sent(t, x)),
)
reads.sometimes(
    "read_refused",
    "A deposed leader that does not know of the newer one has a read that no quorum will confirm.",
    Script((*first_is_committed, *elects(1, 1, 2), *commits_entry(1, 2), *asks(0), *receives(0, 0)), three, two_of_three),
    exists(
        *(Node, Term, Number, Read, Index, Term, Index),
        lambda n, t, x, r, i, u, j: leader(n, t) & in_term(n, t) & pending(n, t, x, r, i) & due(r, u, j) & (i < j),
    ),
)

# ---- mutants


def restart_as_leader(do: Action, n: Node, i: Index) -> None:
    """A member restarts, and continues as leader."""
    do.require(committed(n, i), "not_above")
    do.set(committed, lambda m, j: ite(m == n, j <= i, committed(m, j)))


def confirm_read_with_answers_of_another_term(
    do: Action, n: Node, t: Term, r: Read, i: Index, x: Number, q: Quorum, u: Term
) -> None:
    """The leader counts responses without checking their term."""
    lead(do, n, t)
    do.require(pending(n, t, x, r, i), "pending")
    do.require(forall(Node, lambda k: member(k, q) >> (heartbeat_acked(k, t, x) | heartbeat_acked(k, u, x))), "quorum_of_answers")
    do.add(answered, r, i)


deposed_unknowingly: Calls = [*first_is_committed, *elects(1, 1, 2), *commits_entry(1, 2)]
"""Member 1 leads the next term, and has committed entry 2; the deposed leader 0 does not know it."""

reads.never(
    "etcd_7331",
    "A new leader serves a read before it has committed an entry of its own, from an old commit index.",
    breaks="linearizable_reads",
    without=["receive_read.committed_in_own_term"],
    script=Script(
        (*first_is_committed, *elects(1, 1, 2), *asks(0), *receives(1, 0), *contacts(1, 2), *answers(1, 0, by=1)),
        three,
        two_of_three,
    ),
)
reads.mutant(
    "raft_397",
    "A context is reused: a delayed response to the first attempt of a read confirms the second at a deposed leader.",
    breaks="linearizable_reads",
    without=["receive_read.new_number"],
    script=Script(
        (
            *[*first_is_committed, *asks(0), *receives(0, 0), *contacts(0, 1)],
            *[*elects(1, 1, 2), *commits_entry(1, 2), *asks(1), *receives(0, 1), *answers(0, 1, by=0)],
        ),
        three,
        two_of_three,
    ),
)
reads.never(
    "no_quorum_of_answers",
    "A leader serves a read without a quorum, although one of its followers is the leader by now.",
    breaks="linearizable_reads",
    without=["confirm_read.quorum_of_answers"],
    script=Script((*deposed_unknowingly, *asks(0), *receives(0, 0), *answers(0, 0, by=0)), three, two_of_three),
)
reads.mutant(
    "answers_of_another_term",
    "Numbers restart with each term, and a response of an earlier term counts for a read of the same number.",
    breaks="linearizable_reads",
    actions=[confirm_read_with_answers_of_another_term],
    script=Script(
        (
            *[*elects(0, 0, 1), *commits_entry(0, 1), *asks(0), *receives(0, 0), *contacts(0, 1)],
            *[*elects(0, 1, 2), *commits_entry(0, 2), *elects(1, 2, 2), *commits_entry(1, 3), *asks(1), *receives(0, 1)],
            *[("confirm_read_with_answers_of_another_term", {}), ("serve_read", {"n": 0, "r": 1})],
        ),
        {**three, "quorum": 3, "index": 4},
        two_of_three,
    ),
)
reads.never(
    "lease_beside_newer_leader",
    "A leader serves a read by its lease, which has outlived its leadership.",
    breaks="linearizable_reads",
    without=["read_by_lease.lease_holds"],
    script=Script((*deposed_unknowingly, *asks(0), ("read_by_lease", {"n": 0}), ("serve_read", {"n": 0})), three, two_of_three),
)
reads.needs(
    LEASE,
    "A deposed leader whose lease still lasts returns its own commit index for a read.",
    breaks="answer_covers_writes",
    script=Script((*deposed_unknowingly, *asks(0), ("read_by_lease", {"n": 0})), three, two_of_three),
)
reads.mutant(
    "lease_before_own_commit",
    "A new leader has a lease, but has not committed an entry of its own.",
    breaks="linearizable_reads",
    without=["read_by_lease.committed_in_own_term"],
    script=Script(
        (*first_is_committed, *elects(1, 1, 2), *asks(0), ("read_by_lease", {"n": 1}), ("serve_read", {"n": 1})),
        three,
        two_of_three,
    ),
)
reads.mutant(
    "served_before_applied",
    "A member serves a read before it has applied the entries up to the returned index.",
    breaks="linearizable_reads",
    without=["serve_read.applied_enough"],
)
reads.never(
    "single_voter_reads_at_once",
    "A single voter has restarted with a lower commit index, and serves a read before it has committed an entry of its new term.",
    breaks="linearizable_reads",
    without=["answer_alone.committed_in_own_term"],
    script=Script(
        (
            *[("become_leader", {"t": 0}), *commits_entry(0, 1), ("restart", {"i": 0})],
            *[("update_term", {"t": 1}), ("become_leader", {"t": 1}), *asks(0)],
            *["answer_alone", "serve_read"],
        ),
        {"node": 1, "quorum": 1, "read": 1, "term": 2, "index": 3, "number": 1},
    ),
)
reads.mutant(
    "leader_after_restart",
    "A leader restarts with a lower commit index, and stays leader in its term.",
    breaks="linearizable_reads",
    actions=[restart_as_leader],
    script=Script(
        (
            *[*first_is_committed, *commits_entry(0, 2), ("restart_as_leader", {"n": 0, "i": 1})],
            *[*asks(0), *receives(0, 0), *contacts(0, 1), *answers(0, 0, by=0)],
        ),
        three,
        two_of_three,
    ),
)
reads.never(
    "second_leader_of_a_term",
    "Two members are elected in one term.",
    breaks="election_safety",
    without=["become_leader.no_other_leader"],
    script=Script((*elects(0, 0, 1), ("become_leader", {"n": 1, "t": 0})), three, two_of_three),
)
reads.never(
    "deposed_leader_responds",
    "A deposed leader returns its commit index for a read that was requested after its successor had committed more.",
    breaks="answer_covers_writes",
    without=["confirm_read.quorum_of_answers"],
    script=Script((*deposed_unknowingly, *asks(0), *receives(0, 0), "confirm_read"), three, two_of_three),
)
reads.never(
    "read_of_uncommitted_entry",
    "A read observes an entry that is not committed, so the next read need not observe it.",
    breaks="later_reads_see_no_less",
    without=["serve_read.applied"],
    script=Script((*first_is_committed, *asks(0), "read_by_lease", ("serve_read", {"j": 2}), *asks(1)), three, two_of_three),
)

# ---- guards that are redundant for safety

for guard, because in {
    "advance_commit.in_term": "a leader that counts a quorum of acknowledgements late still commits the entry correctly",
    "advance_commit.entry_of_own_term": "the specification raft needs it, but here the guard before_newer_leaders replaces it",
    "tell_commit.is_leader": "any member of the term may report the entries that it has committed",
    "send_heartbeat.in_term": "a member that has entered a newer term does not respond, or was counted before",
    "confirm_read.is_leader": "the member that has numbered the read was leader and has not restarted",
    "confirm_read.in_term": "a quorum still followed the leader when the read was requested, whatever its present term",
}.items():
    reads.needs_not(guard, because)
