"""The lease of a leader, with clocks of bounded rate: while it holds, no newer term has a leader.

After Ongaro, "Consensus: bridging theory and practice", 2014, sections 4.2.3 and 6.4.1, and etcd's CheckQuorum. For any number of
members, terms and heartbeats, and any durations that satisfy `timing`. Messages are lost, delayed without bound, repeated and
reordered. reads.py uses the lease in `read_by_lease`; there it is the hypothesis `exclusive_read_lease`.

A member measures, by its own clock, the time since its last message from a leader, and does not vote before an `election_timeout`
has passed. A leader measures, by its own clock, the time since it sent the heartbeats that were answered, and holds its lease
while that time is below `lease_timeout` for a quorum, itself included. So the lease must end before the first of them may vote: a
member receives a heartbeat after it was sent, but possibly long before its response arrives.

Three rules are stricter than etcd's, and each is a mutant. etcd counts from the arrival of responses, for up to twice the
election timeout; a member that enters a newer term by a message from another node than its leader may vote there immediately; and
so may a restarted member, because neither knows a leader.

Transfers of leadership, which bypass the protection on purpose, are left out: a leader that has requested another member to
campaign must not read by its lease. So are PreVote, which only reduces campaigns, and membership changes. Only votes for the
candidate that wins the term are modelled: links/lease_reads_on_raft.py shows that there is only one winner.
"""

from collections.abc import Mapping
from fractions import Fraction

from kubeproof.models import raft as consensus
from kubeproof.models.logic import (
    ANY,
    Action,
    Element,
    Formula,
    Hypothesis,
    Real,
    Release,
    Specification,
    View,
    exists,
    forall,
    number,
)
from kubeproof.models.logic.specification import Axiom, Script
from kubeproof.models.raft import Node, Quorum, Term


class Heartbeat(Element):
    """A message of a leader to its followers, with their responses: its contents never change."""


class Passage(Element):
    """An interval of time, in which each clock advances by its own number of ticks."""


lease_reads = Specification(
    "lease_reads",
    "While a Raft leader's read lease is valid by its own clock, no newer term has a leader.",
    (Node, Quorum, Term, Heartbeat, Passage, Real),
    universes=(
        {"node": 2, "quorum": 2, "term": 2, "heartbeat": 1, "passage": 1},
        {"node": 3, "quorum": 2, "term": 3, "heartbeat": 1, "passage": 1},
    ),
    release=Release(
        "etcd-io/raft",
        unmet=(
            "A leader's lease starts with a response and lasts for nearly two election timeouts, so its reads can be stale.",
            "After a restart or in a newer term, a member votes without waiting for an election timeout.",
            "The clock of a paused leader stops.",
        ),
    ),
)

THESIS = "Raft thesis, section 6.4.1"
CLOCKS = Hypothesis("member_clocks", "no clock runs more than clock_ratio times as fast as another", unmet=True)
TIMING = Hypothesis(
    "read_lease_timing",
    "a lease counts from the sending of a heartbeat, and is no longer than an election timeout, even on the slowest clock"
    " (clock_ratio * lease_timeout <= election_timeout)",
    unmet=True,
)
PROTECTION = Hypothesis(
    "lasting_leader_contact",
    "a member remembers when it has last heard from a leader, also after a restart and in a newer term",
    unmet=True,
)

# ---- rigid symbols

member = lease_reads.quorums("member", Node, Quorum, says="the member belongs to the quorum")
election_timeout = lease_reads.constant(
    "election_timeout", Real, "how long a member refuses to vote after a message from a leader"
)
lease_timeout = lease_reads.constant(
    "lease_timeout", Real, "the time for which a leader trusts a response, since it sent the heartbeat"
)
clock_ratio = lease_reads.constant("clock_ratio", Real, "the rate of the fastest clock relative to the slowest")
ticks = lease_reads.function("ticks", Passage, Node, to=Real, rigid=True, says="how far a clock advances")

zero = number(0)
lease_reads.axiom(
    "clocks",
    (number(1) <= clock_ratio)
    & forall(Passage, Node, Node, lambda p, n, k: (zero <= ticks(p, n)) & (ticks(p, k) <= clock_ratio * ticks(p, n))),
    f"assumption: {CLOCKS}",
    under=CLOCKS,
)
lease_reads.axiom(
    "timing", (zero < lease_timeout) & (clock_ratio * lease_timeout <= election_timeout), f"assumption: {TIMING}", under=TIMING
)

lease_reads.examples[clock_ratio.symbol] = Fraction(2)

# ---- persistent state of members

left = lease_reads.relation("left", Node, Term, says="the member is in a later term than this one")
voted = lease_reads.relation("voted", Node, Term, says="the member has voted for the candidate that becomes leader of the term")

# ---- volatile state of members

leader = lease_reads.relation("leader", Node, Term, says="the member was elected in the term, and acts as leader while in it")
since_heard = lease_reads.function(
    "since_heard", Node, to=Real, says="the time since its last message from a leader, or its restart"
)
contacted = lease_reads.relation("contacted", Node, Node, says="the leader has a response from the other member")
since_contact = lease_reads.function(
    "since_contact",
    Node,
    Node,
    to=Real,
    says="the time, by the leader's clock, since it sent the heartbeat that the other member has acknowledged",
)

# ---- messages

heartbeat_sent = lease_reads.relation("heartbeat_sent", Heartbeat, says="the heartbeat was sent")
heartbeat_from = lease_reads.function("heartbeat_from", Heartbeat, to=Node, rigid=True, says="its sender")
heartbeat_term = lease_reads.function("heartbeat_term", Heartbeat, to=Term, rigid=True, says="its sender's term")
heartbeat_acked = lease_reads.relation("heartbeat_acked", Node, Heartbeat, says="MsgHeartbeatResp of the member")
since_sent = lease_reads.function("since_sent", Heartbeat, to=Real, says="the time since it was sent, by its sender's clock")

# ---- history

started = lease_reads.relation("started", Term, ghost=True, says="the term has had a leader")
voters_of = lease_reads.function("voters_of", Term, to=Quorum, ghost=True, says="the quorum that elected the term's leader")

# ---- definitions


def reached(n: Node, t: Term) -> Formula:
    return forall(Term, lambda u: (u < t) >> left(n, u))


def in_term(n: Node, t: Term) -> Formula:
    return reached(n, t) & ~left(n, t)


def no_newer_leader(t: Term) -> Formula:
    return forall(Term, lambda u: (t < u) >> ~started(u))


def protected(n: Node) -> Formula:
    """The member got a message from a leader so recently that it must not vote."""
    return since_heard(n) < election_timeout


def lease_holds(n: Node, q: Quorum) -> Formula:
    """All other members of the quorum have answered heartbeats that the leader has sent recently."""
    return forall(Node, lambda k: member(k, q) >> ((k == n) | (contacted(n, k) & (since_contact(n, k) < lease_timeout))))


def enter(do: Action, n: Node, t: Term) -> None:
    """The member enters the term."""
    do.set(left, lambda m, u: left(m, u) | ((m == n) & (u < t)))


def lead(do: Action, n: Node, t: Term) -> None:
    """The member is leader of its current term."""
    do.require(leader(n, t), "is_leader")
    do.require(in_term(n, t), "in_term")


# ---- initially

lease_reads.init(
    "members",
    forall(Node, Term, lambda n, t: ~left(n, t) & ~voted(n, t) & ~leader(n, t) & ~started(t))
    & forall(Node, lambda n: zero <= since_heard(n))
    & forall(Node, Node, lambda n, k: ~contacted(n, k)),
)
lease_reads.init("heartbeats", forall(Heartbeat, lambda m: ~heartbeat_sent(m) & forall(Node, lambda n: ~heartbeat_acked(n, m))))

# ---- time


@lease_reads.action
def time_passes(do: Action, p: Passage) -> None:
    """All clocks advance."""
    do.set(since_heard, lambda n: since_heard(n) + ticks(p, n))
    do.set(since_contact, lambda n, k: since_contact(n, k) + ticks(p, n))
    do.set(since_sent, lambda m: since_sent(m) + ticks(p, heartbeat_from(m)))


# ---- elections


@lease_reads.action
def update_term(do: Action, n: Node, t: Term) -> None:
    """The member adopts the newer term of a message. That does not allow it to vote there."""
    enter(do, n, t)


@lease_reads.action
def grant_vote(do: Action, n: Node, t: Term) -> None:
    """A member that has not heard from a leader for an election timeout votes, possibly for itself."""
    do.require(~left(n, t), "not_beyond")
    do.require(~protected(n), "not_protected")
    enter(do, n, t)
    do.add(voted, n, t)


@lease_reads.action
def become_leader(do: Action, n: Node, t: Term, q: Quorum) -> None:
    """A candidate with the votes of a quorum becomes leader."""
    do.require(in_term(n, t), "in_term")
    do.require(~started(t), "no_other_leader")
    do.require(forall(Node, lambda k: member(k, q) >> voted(k, t)), "quorum_of_votes")
    do.add(leader, n, t)
    do.add(started, t)
    do.assign(voters_of, (t,), q)
    do.remove(contacted, n, ANY)


@lease_reads.action
def restart(do: Action, n: Node) -> None:
    """A member restarts as follower. It does not know when a leader last sent a message, so it waits as if that were just now."""
    do.assign(since_heard, (n,), zero)
    do.remove(leader, n, ANY)
    do.remove(contacted, n, ANY)


# ---- heartbeats


@lease_reads.action
def send_heartbeat(do: Action, n: Node, t: Term, m: Heartbeat) -> None:
    """The leader sends a heartbeat."""
    lead(do, n, t)
    do.require(~heartbeat_sent(m), "new_message")
    do.require(heartbeat_from(m) == n, "own_message")
    do.require(heartbeat_term(m) == t, "own_term")
    do.add(heartbeat_sent, m)
    do.assign(since_sent, (m,), zero)


@lease_reads.action
def receive_heartbeat(do: Action, n: Node, m: Heartbeat) -> None:
    """A member receives a heartbeat from the leader of its term, and responds."""
    do.require(heartbeat_sent(m), "sent")
    do.require(in_term(n, heartbeat_term(m)), "in_term")
    do.assign(since_heard, (n,), zero)
    do.add(heartbeat_acked, n, m)


@lease_reads.action
def receive_answer(do: Action, n: Node, t: Term, k: Node, m: Heartbeat) -> None:
    """The leader trusts the other member from the moment when it sent the heartbeat."""
    lead(do, n, t)
    do.require(heartbeat_acked(k, m), "answered")
    do.require(heartbeat_from(m) == n, "own_message")
    do.require(heartbeat_term(m) == t, "own_term")
    do.add(contacted, n, k)
    do.assign(since_contact, (n, k), since_sent(m))


lease_reads.assume_guards("become_leader.no_other_leader")


@lease_reads.action
def receive_answer_counting_from_now(do: Action, n: Node, t: Term, k: Node, m: Heartbeat) -> None:
    """The leader trusts the other member from the moment when it gets the response."""
    do.violate(TIMING)
    lead(do, n, t)
    do.require(heartbeat_acked(k, m), "answered")
    do.require(heartbeat_from(m) == n, "own_message")
    do.require(heartbeat_term(m) == t, "own_term")
    do.add(contacted, n, k)
    do.assign(since_contact, (n, k), zero)


@lease_reads.action
def update_term_forgetting(do: Action, n: Node, t: Term) -> None:
    """A member adopts the newer term of a message, knows no leader of that term, and may vote immediately."""
    do.violate(PROTECTION)
    enter(do, n, t)
    do.assign(since_heard, (n,), election_timeout)


@lease_reads.action
def restart_forgetting(do: Action, n: Node) -> None:
    """A member restarts, knows no leader, and may vote immediately."""
    do.violate(PROTECTION)
    do.assign(since_heard, (n,), election_timeout)
    do.remove(leader, n, ANY)
    do.remove(contacted, n, ANY)


# ---- invariants: terms


@lease_reads.invariant
def leader_started_term(n: Node, t: Term) -> Formula:
    return leader(n, t) >> (started(t) & reached(n, t))


@lease_reads.invariant(source=consensus.RAFT)
def election_safety(n: Node, k: Node, t: Term) -> Formula:
    """At most one leader is elected in a term."""
    return (leader(n, t) & leader(k, t)) >> (n == k)


@lease_reads.invariant
def voted_in_reached_term(n: Node, t: Term) -> Formula:
    return voted(n, t) >> reached(n, t)


@lease_reads.invariant
def leader_has_votes(t: Term, k: Node) -> Formula:
    return (started(t) & member(k, voters_of(t))) >> voted(k, t)


# ---- invariants: time


@lease_reads.invariant(assumes=(CLOCKS, PROTECTION))
def clocks_advance(n: Node, m: Heartbeat) -> Formula:
    return (zero <= since_heard(n)) & (heartbeat_sent(m) >> (zero <= since_sent(m)))


@lease_reads.invariant
def acked_was_sent(k: Node, m: Heartbeat) -> Formula:
    return heartbeat_acked(k, m) >> (heartbeat_sent(m) & reached(k, heartbeat_term(m)))


@lease_reads.invariant(assumes=(CLOCKS, PROTECTION))
def heard_after_sending(k: Node, m: Heartbeat) -> Formula:
    """A member that has acknowledged a heartbeat got a message from a leader after it was sent."""
    return heartbeat_acked(k, m) >> (since_heard(k) <= clock_ratio * since_sent(m))


@lease_reads.invariant(assumes=(CLOCKS, PROTECTION))
def no_vote_after_answer(k: Node, m: Heartbeat, u: Term) -> Formula:
    """A member that has acknowledged a heartbeat does not vote in a newer term for an election timeout after it was sent."""
    late = election_timeout <= clock_ratio * since_sent(m)
    return (heartbeat_acked(k, m) & (heartbeat_term(m) < u) & voted(k, u)) >> late


@lease_reads.invariant(assumes=(CLOCKS, TIMING, PROTECTION))
def heard_after_contact(n: Node, k: Node, t: Term) -> Formula:
    """A member that has responded to the leader got a message from a leader after the heartbeat was sent, as the leader measures
    it."""
    return (contacted(n, k) & leader(n, t) & ~left(n, t)) >> (since_heard(k) <= clock_ratio * since_contact(n, k))


@lease_reads.invariant(assumes=(CLOCKS, TIMING, PROTECTION))
def no_vote_after_contact(n: Node, k: Node, t: Term, u: Term) -> Formula:
    late = election_timeout <= clock_ratio * since_contact(n, k)
    return (contacted(n, k) & leader(n, t) & ~left(n, t) & (t < u) & voted(k, u)) >> late


# ---- promised properties


@lease_reads.corollary(
    using=("leader_has_votes", "voted_in_reached_term", "no_vote_after_contact"),
    source=THESIS,
    assumes=(CLOCKS, TIMING, PROTECTION),
)
def no_newer_leader_during_lease(n: Node, t: Term, q: Quorum) -> Formula:
    """While the lease of a leader holds, no newer term has had a leader."""
    return (leader(n, t) & in_term(n, t) & lease_holds(n, q)) >> no_newer_leader(t)


# ---- pictures


@lease_reads.picture(Node)
def draw(view: View, n: object) -> str:
    """`in term 1, voted in 1, leader in 1, heard 2 ago, sent 3 ago what n2 has answered`."""
    terms = [t for t in view.all(Term) if not view.holds(left, n, t)]
    parts = [
        f"in term {terms[0]}" if terms else "beyond all terms",
        *([f"voted in {', '.join(map(str, view.those(voted, n)))}"] if view.those(voted, n) else []),
        *([f"leader in {', '.join(map(str, view.those(leader, n)))}"] if view.those(leader, n) else []),
        f"heard {view.value(since_heard, n)} ago",
        *[f"sent {view.value(since_contact, n, k)} ago what {k} has acknowledged" for k in view.those(contacted, n)],
    ]
    return ", ".join(parts)


# ---- witnesses

Calls = list[str | tuple[str, Mapping[str, int]]]

three = {"node": 3, "quorum": 2, "term": 2, "heartbeat": 1, "passage": 2}
"""Three members, two terms, one heartbeat."""

two_of_three = forall(Quorum, lambda q: exists(Node, lambda n, k: (n != k) & member(n, q) & member(k, q)))
equal_clocks = (clock_ratio == number(1)) & forall(Passage, Node, Node, lambda p, n, k: ticks(p, n) == ticks(p, k))


def elects(n: int, t: int, voter: int) -> Calls:
    """Member n becomes leader of term t by its own vote and that of another."""
    return [("grant_vote", {"n": n, "t": t}), ("grant_vote", {"n": voter, "t": t}), ("become_leader", {"n": n, "t": t})]


def hears(n: int, to: int) -> Calls:
    """Leader n sends its heartbeat, which another member answers."""
    return [("send_heartbeat", {"n": n}), ("receive_heartbeat", {"n": to})]


def trusts(n: int, k: int) -> Calls:
    """Leader n gets the response."""
    return [("receive_answer", {"n": n, "k": k})]


time: Calls = [("time_passes", {})]

has_lease = exists(Node, Term, Quorum, lambda n, t, q: leader(n, t) & in_term(n, t) & lease_holds(n, q))
two_lead = exists(
    *(Node, Term, Node, Term),
    lambda n, t, k, u: (t < u) & leader(n, t) & in_term(n, t) & leader(k, u) & in_term(k, u),
)

lease_reads.sometimes(
    "lease",
    "A leader has a lease some time after it has sent a heartbeat.",
    Script((*elects(0, 0, 1), *hears(0, 1), *time, *trusts(0, 1), *time), three, two_of_three & equal_clocks),
    has_lease
    & exists(Node, lambda n, k: (n != k) & contacted(n, k) & (zero < since_contact(n, k)))
    & forall(Passage, Node, lambda p, n: zero < ticks(p, n)),
)
lease_reads.sometimes(
    "newer_leader_after_lease",
    "A newer leader is elected after the lease of the previous one has expired, which does not know of it.",
    Script((*elects(0, 0, 1), *hears(0, 1), *trusts(0, 1), *time, *elects(1, 1, 2)), three, two_of_three & equal_clocks),
    two_lead & exists(Node, lambda n, k: contacted(n, k)),
)
lease_reads.sometimes(
    "slow_leader",
    "The clock of a leader runs more slowly than that of its follower, which votes when the lease has just expired.",
    Script(
        (*elects(0, 0, 1), *hears(0, 1), *trusts(0, 1), *time, *elects(1, 1, 2)),
        three,
        two_of_three & (clock_ratio == number(2)) & (election_timeout == number(10)) & (lease_timeout == number(5)),
    ),
    two_lead & exists(Node, lambda n, k: (since_contact(n, k) == lease_timeout) & (since_heard(k) == election_timeout)),
)

# ---- mutants


def timing(because: str, condition: Formula) -> Axiom:
    """Replace the axiom `timing` by another condition."""
    return Axiom("timing", condition, because)


answered_then_voted: Calls = [*elects(0, 0, 1), *hears(0, 1), *trusts(0, 1), *time, *elects(1, 1, 2)]
"""A member answers the leader, and later elects itself with the help of a third one."""

lease_reads.mutant(
    "lease_outlives_election",
    "A leader trusts responses for nearly two election timeouts, but its followers wait for one: equal clocks do not help.",
    breaks="no_newer_leader_during_lease",
    axioms=[timing("etcd's CheckQuorum", (election_timeout == number(10)) & (lease_timeout == number(19)))],
    script=Script(answered_then_voted, three, two_of_three & equal_clocks),
)
lease_reads.mutant(
    "lease_just_too_long",
    "The lease is slightly longer than the election timeout divided by the clock ratio.",
    breaks="no_newer_leader_during_lease",
    axioms=[timing("5.001 * 2 > 10", (election_timeout == number(10)) & (lease_timeout == number("5.001")))],
    script=Script(answered_then_voted, three, two_of_three & (clock_ratio == number(2))),
)
lease_reads.mutant(
    "clocks_of_any_rate",
    "The clock of a leader may stop.",
    breaks="no_newer_leader_during_lease",
    axioms=[
        Axiom(
            "clocks",
            (number(1) <= clock_ratio) & forall(Passage, Node, lambda p, n: zero <= ticks(p, n)),
            "clocks are only known not to run backwards",
        )
    ],
    script=Script(answered_then_voted, three, two_of_three & (clock_ratio == number(1))),
)
lease_reads.mutant(
    "lease_from_answers",
    "A leader counts from the arrival of a response, which was delayed for a long time.",
    breaks="no_newer_leader_during_lease",
    without=[TIMING],
    script=Script(
        (*elects(0, 0, 1), *hears(0, 1), *time, ("receive_answer_counting_from_now", {"n": 0, "k": 1}), *elects(1, 1, 2)),
        three,
        two_of_three & equal_clocks,
    ),
)
lease_reads.never(
    "votes_during_lease",
    "Members vote even directly after a message from a leader: etcd's leases without CheckQuorum.",
    breaks="no_newer_leader_during_lease",
    without=["grant_vote.not_protected"],
    script=Script((*elects(0, 0, 1), *hears(0, 1), *trusts(0, 1), *elects(1, 1, 2)), three, two_of_three & equal_clocks),
)
lease_reads.mutant(
    "protection_ends_with_the_term",
    "A member enters a newer term, knows no leader there, and votes: as etcd when a PreVote is rejected in a newer term.",
    breaks="no_newer_leader_during_lease",
    without=[PROTECTION],
    script=Script(
        (*elects(0, 0, 1), *hears(0, 1), *trusts(0, 1), ("update_term_forgetting", {"n": 1, "t": 1}), *elects(1, 1, 2)),
        three,
        two_of_three & equal_clocks,
    ),
)
lease_reads.mutant(
    "protection_ends_with_a_restart",
    "A member responds to a leader, restarts, and votes for another.",
    breaks="no_newer_leader_during_lease",
    without=[PROTECTION],
    script=Script(
        (*elects(0, 0, 1), *hears(0, 1), *trusts(0, 1), ("restart_forgetting", {"n": 1}), *elects(2, 1, 1)),
        three,
        two_of_three & equal_clocks,
    ),
)
lease_reads.never(
    "second_leader_of_a_term",
    "Two members are elected in one term.",
    breaks="election_safety",
    without=["become_leader.no_other_leader"],
    script=Script((*elects(0, 0, 1), ("become_leader", {"n": 1, "t": 0})), three, two_of_three),
)
lease_reads.never(
    "votes_during_lease_of_later_term",
    "A member votes directly after a message from a leader that is not of the first term.",
    breaks="no_newer_leader_during_lease",
    without=["grant_vote.not_protected"],
    script=Script(
        (*elects(0, 1, 1), *hears(0, 1), *trusts(0, 1), *elects(1, 2, 2)), {**three, "term": 3}, two_of_three & equal_clocks
    ),
)

# ---- guards that are redundant for safety

WHATEVER = "a member that gets a heartbeat does not vote, whoever has sent it; and a leader counts only responses of its own term"
WHILE_LEADING = "responses counted at other times are cleared before they could extend a lease"
for guard, because in {
    "grant_vote.not_beyond": (
        "the specification raft prevents a return to an earlier term, and a lease depends only on when a member votes"
    ),
    "send_heartbeat.is_leader": WHATEVER,
    "send_heartbeat.in_term": WHATEVER,
    "send_heartbeat.own_message": WHATEVER,
    "send_heartbeat.own_term": WHATEVER,
    "receive_answer.is_leader": WHILE_LEADING,
    "receive_answer.in_term": WHILE_LEADING,
    "receive_answer.own_message": "the age of a heartbeat bounds the time since it was received, whichever clock has measured it",
}.items():
    lease_reads.needs_not(guard, because)
for guard in receive_answer_counting_from_now.guards:
    lease_reads.needs_not(f"receive_answer_counting_from_now.{guard}", "the only claim about leases excludes this action")
