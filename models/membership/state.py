"""The volatile and the stored state of members, their configurations, and the history that the proof needs."""

from kubeproof.models.hypotheses import DURABLE_LOG, ETCD_REORDERS_CHANGES
from kubeproof.models.logic import (
    Element,
    Formula,
    Hypothesis,
    Real,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
    number,
)


class Node(Element):
    """A member of the Raft cluster."""


class Quorum(Element):
    """A set of members."""


class Voters(Element):
    """A set of voters. A joint configuration has two."""


class Config(Element):
    """A membership configuration: its incoming (new) voters and, while it is joint, its outgoing (old) voters."""


class Entry(Element):
    """A log entry. It also stands for the log that ends with it."""


class Append(Element):
    """A MsgApp: its contents never change."""


class Term(Element, ordered=True):
    """A Raft term."""


class Index(Element, ordered=True):
    """The position of an entry in a log."""


class Version(Element, ordered=True):
    """The number of membership changes in a log."""


ORDERED_CHANGES = Hypothesis(
    "ordered_changes",
    "no etcd member applies a membership change after a snapshot that already includes it; etcd can do so if you add or remove"
    " members while one is stalled",
)

membership = Specification(
    "membership",
    "Raft stays safe during membership changes, if they are made one at a time and take effect at each member when it applies"
    " them.",
    (Node, Quorum, Voters, Config, Entry, Append, Term, Index, Version),
    universes=(
        {"node": 2, "quorum": 2, "voters": 1, "config": 1, "entry": 2, "append": 1, "term": 2, "index": 2, "version": 2},
        {"node": 2, "quorum": 2, "voters": 2, "config": 2, "entry": 3, "append": 1, "term": 3, "index": 3, "version": 3},
        {"node": 3, "quorum": 2, "voters": 2, "config": 3, "entry": 4, "append": 1, "term": 3, "index": 4, "version": 3},
    ),
    release=Release(
        "etcd-io/raft",
        caveats=(
            (
                "`AsyncStorageWrites`, which is off by default, breaks `durable_log`: v3.7.0 then sends a vote request before it"
                " stores its state, and a leader can lack a committed entry."
            ),
            (
                "v3.7.0 leaves `ordered_changes` to the application, which has to skip the entries that a snapshot covers."
                " Otherwise a member can panic, or get a wrong list of voters."
            ),
            ETCD_REORDERS_CHANGES,
        ),
    ),
    hypotheses=(DURABLE_LOG, ORDERED_CHANGES),
)

# ---- rigid symbols

term_0 = membership.constant("term_0", Term, "before all terms")
entry_0 = membership.constant("entry_0", Entry, "the initial entry, with which every log starts")
member = membership.relation("member", Node, Quorum, rigid=True, says="the member belongs to the set")
majority = membership.relation("majority", Quorum, Voters, rigid=True, says="the set has a majority of these voters")
one_apart = membership.relation("one_apart", Voters, Voters, rigid=True, says="the two sets differ by one voter")
joint = membership.relation("joint", Config, rigid=True, says="both the incoming and the outgoing voters must have a majority")
incoming = membership.function("incoming", Config, to=Voters, rigid=True, says="its new voters")
outgoing = membership.function("outgoing", Config, to=Voters, rigid=True, says="its old voters, which count while it is joint")
prefix = membership.relation("prefix", Entry, Entry, rigid=True, says="the first entry is in the log that ends with the second")
term = membership.function("term", Entry, to=Term, rigid=True, says="the term of the leader that has proposed it")
index = membership.function("index", Entry, to=Index, rigid=True, says="the entry's position in the log")
version = membership.function("version", Entry, to=Version, rigid=True, says="the number of membership changes up to the entry")
config = membership.function("config", Entry, to=Config, rigid=True, says="the configuration after the entry")

# ---- volatile state of members

current = membership.relation("current", Node, Term, says="the member's current term")
left = membership.relation("left", Node, Term, says="the member is in a later term than this one")
voted = membership.relation("voted", Node, Term, Node, says="the member has voted for the candidate in the term")
last = membership.relation("last", Node, Entry, says="the last entry of the member's log")
committed = membership.relation("committed", Node, Entry, says="the last entry that the member knows to be committed")
applied = membership.relation("applied", Node, Entry, says="the last entry that the member has applied")
candidate = membership.relation("candidate", Node, Term, says="the member campaigns in the term, while in it")
leader = membership.relation("leader", Node, Term, says="the member acts as leader of the term, while in it")

# ---- persistent state of members

stored_current = membership.relation("stored_current", Node, Term, says="`current`, as it is on disk")
stored_left = membership.relation("stored_left", Node, Term, says="`left`, as it is on disk")
stored_voted = membership.relation("stored_voted", Node, Term, Node, says="`voted`, as it is on disk")
stored_last = membership.relation("stored_last", Node, Entry, says="`last`, as it is on disk")
stored_committed = membership.relation("stored_committed", Node, Entry, says="`committed`, as it is on disk")

# ---- writes in progress, and campaigns

in_hand = membership.relation(
    *("in_hand", Node, Term, Entry, Entry),
    says="a disk write is in progress, with this term, last entry and last committed entry",
)
campaigned = membership.relation("campaigned", Node, Term, Entry, says="the last entry of the member's log when it campaigned")

# ---- messages

vote_requested = membership.relation("vote_requested", Node, Term, Entry, says="MsgVote: candidate, term, its last entry")
vote_granted = membership.relation("vote_granted", Node, Term, Node, says="MsgVoteResp: voter, term, candidate")
acked = membership.relation("acked", Node, Entry, says="MsgAppResp to the leader of the entry's term: the entry is in the log")

append_sent = membership.relation("append_sent", Append, says="the MsgApp was sent")
append_term = membership.function("append_term", Append, to=Term, rigid=True, says="the leader's term")
append_last = membership.function("append_last", Append, to=Entry, rigid=True, says="the last entry that it carries")
append_commit = membership.function("append_commit", Append, to=Entry, rigid=True, says="the leader's last committed entry")

# ---- history

started = membership.relation("started", Term, ghost=True, says="the term has had a leader")
elected = membership.relation("elected", Node, Term, ghost=True, says="the member was elected in the term")
leader_of = membership.function("leader_of", Term, to=Node, ghost=True, says="the term's leader")
voters_of = membership.function("voters_of", Term, to=Quorum, ghost=True, says="the quorum that elected the term's leader")
elected_version = membership.function(
    "elected_version", Term, to=Version, ghost=True, says="the version of the configuration that elected it"
)
history = membership.relation(
    "history", Term, Entry, ghost=True, says="the entry has been in the log of the term's leader while it was leader"
)
missed = membership.relation(
    "missed", Term, Term, Entry, ghost=True, says="some leader after the first term, up to the second, started without the entry"
)
chosen = membership.relation(
    "chosen",
    Entry,
    ghost=True,
    says="the leader of the entry's term has counted a quorum for it, and so committed it; this is called a choice",
)
chosen_by = membership.function("chosen_by", Entry, to=Quorum, ghost=True, says="the quorum that was counted for the entry")
chosen_version = membership.function(
    "chosen_version", Entry, to=Version, ghost=True, says="the version of the configuration with which that quorum was counted"
)
outrun = membership.relation(
    "outrun",
    Term,
    Entry,
    ghost=True,
    says="an entry at least two membership changes after this one was chosen in an earlier term",
)
grown = membership.relation(
    "grown", Term, Entry, ghost=True, says="the log of the term's leader has at least two membership changes after this entry"
)
promised = membership.relation(
    "promised", Node, Entry, ghost=True, says="the member has acknowledged the entry, or may do so when a write has completed"
)
justified = membership.relation(
    "justified", Node, Entry, ghost=True, says="the member's commit index goes back to this choice (see `chosen`)"
)
stored_justified = membership.relation(
    "stored_justified", Node, Entry, ghost=True, says="the stored commit index goes back to this choice"
)
append_by = membership.function(
    "append_by",
    Append,
    to=Entry,
    rigid=True,
    ghost=True,
    says="the choice (see `chosen`) to which the commit index in the message goes back",
)

# ---- definitions


def reached(n: Node, t: Term) -> Formula:
    return current(n, t) | left(n, t)


def stored_reached(n: Node, t: Term) -> Formula:
    return stored_current(n, t) | stored_left(n, t)


def here(n: Node, t: Term, z: Entry) -> Formula:
    """The member has this log in the term, in volatile or stored state."""
    return (current(n, t) & last(n, z)) | (stored_current(n, t) & stored_last(n, z))


def asks(c: Node, k: Node, t: Term, z: Entry) -> Formula:
    """The candidate has requested the vote of k with a log that ends with z. It requests its own vote by campaigning."""
    return vote_requested(c, t, z) | ((k == c) & campaigned(c, t, z))


def meet(q: Quorum, r: Quorum) -> Formula:
    return exists(Node, lambda n: member(n, q) & member(n, r))


def is_quorum(q: Quorum, c: Config) -> Formula:
    """A majority of the incoming half, and if the configuration is joint, of the outgoing half."""
    return majority(q, incoming(c)) & (joint(c) >> majority(q, outgoing(c)))


def close(v: Version, w: Version) -> Formula:
    """The second is at most one change ahead of the first."""
    return forall(Version, lambda x: (v < x) >> (w <= x))


def near(v: Version, w: Version) -> Formula:
    """They differ by at most one change."""
    return close(v, w) & close(w, v)


def next_version(v: Version, w: Version) -> Formula:
    return (v < w) & close(v, w)


def two_ahead(e: Entry, d: Entry) -> Formula:
    """The log of e has at least two changes after d."""
    return prefix(d, e) & ~close(version(d), version(e))


def next_entry(d: Entry, e: Entry) -> Formula:
    return prefix(d, e) & (d != e) & forall(Entry, lambda x: prefix(x, e) >> ((x == e) | prefix(x, d)))


def comparable(d: Entry, e: Entry) -> Formula:
    return prefix(d, e) | prefix(e, d)


def up_to_date(e: Entry, than: Entry) -> Formula:
    """A log that ends with e is at least as up to date as one that ends with `than`."""
    return (term(than) < term(e)) | ((term(than) == term(e)) & (index(than) <= index(e)))


def choosable(e: Entry, q: Quorum, a: Entry) -> Formula:
    """The set is a quorum of the configuration after a, and each member has acknowledged e or may come to do so."""
    acks = forall(Node, lambda k: member(k, q) >> (acked(k, e) | ~stored_left(k, term(e))))
    return prefix(a, e) & close(version(a), version(e)) & is_quorum(q, config(a)) & acks


def is_top(e: Entry, t: Term) -> Formula:
    """Chosen before t, and two changes ahead of every entry that some such choice is two changes ahead of."""
    return chosen(e) & (term(e) < t) & forall(Entry, lambda a: outrun(t, a) >> two_ahead(e, a))


def is_witness(b: Entry, d: Entry, t: Term) -> Formula:
    """Chosen before t, two changes ahead of d, and by a quorum that intersects those of the configuration after d."""
    return chosen(b) & two_ahead(b, d) & near(version(d), chosen_version(b)) & (term(b) < t)


def justifies(by: Entry, t: Term, y: Entry) -> Formula:
    """This choice, made in a term up to t, includes y."""
    return chosen(by) & prefix(y, by) & (term(by) <= t)


# ---- axioms

membership.axiom("term_0_is_first", forall(Term, lambda t: term_0 <= t), "term_0 is the lowest term")
membership.axiom(
    "prefix_order",
    forall(Entry, lambda d: prefix(d, d) & prefix(entry_0, d))
    & forall(Entry, lambda d, e, f: (prefix(d, e) & prefix(e, f)) >> prefix(d, f))
    & forall(Entry, lambda d, e: (prefix(d, e) & prefix(e, d)) >> (d == e))
    & forall(Entry, lambda d, e, f: (prefix(d, f) & prefix(e, f)) >> comparable(d, e)),
    "logs form a tree, in which each log descends from its prefixes",
)
membership.axiom(
    "index_counts",
    forall(Entry, lambda d, e: (prefix(d, e) & (d != e)) >> (index(d) < index(e))),
    "an index is the length of a log",
)
membership.axiom(
    "version_counts",
    forall(Entry, lambda d, e: prefix(d, e) >> (version(d) <= version(e))),
    "a version is the number of changes in a log",
)
membership.axiom(
    "majorities_intersect",
    forall(Quorum, Quorum, Voters, lambda q, r, v: (majority(q, v) & majority(r, v)) >> meet(q, r)),
    "two majorities of n voters have one in common: their sizes add up to more than n",
    shown_by=forall(Real, lambda n, q, r, both: ((q + q > n) & (r + r > n) & (q + r - both <= n)) >> (both > number(0))),
)
membership.axiom(
    "neighbours_intersect",
    forall(
        Quorum,
        Quorum,
        Voters,
        Voters,
        lambda q, r, v, w: (one_apart(v, w) & majority(q, v) & majority(r, w)) >> meet(q, r),
    ),
    "in whole numbers, majorities of n and n + 1 voters are at least (n + 1)/2 and (n + 2)/2: together more than n + 1",
    shown_by=forall(
        Real,
        lambda n, q, r, both: ((q + q >= n + 1) & (r + r >= n + 2) & (q + r - both <= n + 1)) >> (both > number(0)),
    ),
)
membership.axiom(
    "one_apart_both_ways",
    forall(Voters, lambda v, w: one_apart(v, w) >> one_apart(w, v)),
    "it does not matter which of the two sets has the additional voter",
)

# ---- initially

membership.init(
    "members",
    forall(
        Node,
        Term,
        lambda n, t: (
            iff(current(n, t), t == term_0)
            & iff(stored_current(n, t), t == term_0)
            & ~left(n, t)
            & ~stored_left(n, t)
            & ~candidate(n, t)
            & ~leader(n, t)
            & ~elected(n, t)
            & forall(Node, lambda c: ~voted(n, t, c) & ~stored_voted(n, t, c))
            & forall(Entry, lambda e: ~campaigned(n, t, e))
            & forall(Entry, lambda e, d: ~in_hand(n, t, e, d))
        ),
    ),
)
membership.init(
    "logs",
    forall(
        Node,
        Entry,
        lambda n, e: (
            iff(last(n, e), e == entry_0)
            & iff(committed(n, e), e == entry_0)
            & iff(applied(n, e), e == entry_0)
            & iff(justified(n, e), e == entry_0)
            & iff(stored_last(n, e), e == entry_0)
            & iff(stored_committed(n, e), e == entry_0)
            & iff(stored_justified(n, e), e == entry_0)
            & iff(promised(n, e), e == entry_0)
        ),
    )
    & (term(entry_0) == term_0),
)
membership.init(
    "messages",
    forall(Append, lambda m: ~append_sent(m))
    & forall(Node, Term, Node, lambda n, t, c: ~vote_granted(n, t, c))
    & forall(Node, Term, Entry, lambda n, t, e: ~vote_requested(n, t, e))
    & forall(Node, Entry, lambda n, e: iff(acked(n, e), e == entry_0)),
)
membership.init(
    "history",
    forall(
        Term,
        Entry,
        lambda t, e: (
            iff(started(t), t == term_0)
            & iff(history(t, e), (t == term_0) & (e == entry_0))
            & ~outrun(t, e)
            & ~grown(t, e)
            & iff(chosen(e), e == entry_0)
            & forall(Term, lambda u: ~missed(t, u, e))
        ),
    )
    & is_quorum(chosen_by(entry_0), config(entry_0))
    & (chosen_version(entry_0) == version(entry_0)),
)


# ---- pictures


@membership.picture(Node)
def draw(view: View, n: object) -> str:
    """`term 2, voted n2 in 2, last e3, committed e2, applied e1, stored: term 1, last e1`."""
    votes = [f"{c} in {t}" for t, c in view.those(voted, n)]
    parts = [
        f"term {' and '.join(map(str, view.those(current, n))) or '?'}",
        *([f"voted {', '.join(votes)}"] if votes else []),
        *([f"candidate in {', '.join(map(str, view.those(candidate, n)))}"] if view.those(candidate, n) else []),
        *([f"leader in {', '.join(map(str, view.those(leader, n)))}"] if view.those(leader, n) else []),
        *(f"{which.name} {' and '.join(view.those(which, n)) or '?'}" for which in (last, committed, applied)),
        f"stored: term {' and '.join(map(str, view.those(stored_current, n))) or '?'}",
        f"last {' and '.join(view.those(stored_last, n)) or '?'}",
        *(f"in hand: term {t}, last {z}, committed {x}" for t, z, x in view.those(in_hand, n)),
    ]
    return ", ".join(parts)


@membership.picture(Entry)
def draw_entry(view: View, e: object) -> str:
    """`[e1 e2 e3] of term 1, version 1, configuration c2`."""
    before_it = sorted(
        (d for d in view.all(Entry) if view.holds(prefix, d, e)), key=lambda d: len(view.those(prefix, d)), reverse=True
    )
    path = " ".join(map(str, before_it))
    return f"[{path}] of term {view.value(term, e)}, version {view.value(version, e)}, configuration {view.value(config, e)}"
