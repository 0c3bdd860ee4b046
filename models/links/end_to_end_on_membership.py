"""Raft gives all members of `end_to_end` the same entries and a safe index for reads, also while members join and leave.

Entries of `membership` have no payload, so the link records it when an entry is proposed. A change of members writes no object.
`membership` has no reads either. The link adds the steps of ReadIndex (reads.py), with the quorums of the configuration that
the leader has applied when it counts the responses.

Proof idea. The link remembers the chosen entry that covers all deliveries. If a leader of a later term had chosen that entry
when a read was requested, each quorum that the read's leader can use had a member which had left its term, and does not respond.
"""

from collections.abc import Iterator

from kubeproof.models import end_to_end as upper
from kubeproof.models import membership as lower
from kubeproof.models.end_to_end import Member, Request
from kubeproof.models.hypotheses import NO_REPEATED_TRANSACTIONS
from kubeproof.models.links.proposals import Proposals
from kubeproof.models.logic import Formula, Script, exists, forall, ite
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.logic.specification import Steps
from kubeproof.models.membership import Entry, Quorum, Term
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read

SIZES = {**upper.end_to_end.universes[0], "quorum": 2, "voters": 1, "config": 1, "entry": 3, "append": 1, "term": 3, "version": 2}

link = Link(
    lower.membership,
    upper.end_to_end,
    "While etcd members join and leave, all get the same log entry at each index, and a read waits for all entries that were"
    " applied before it.",
    sorts={lower.Node: Member, lower.Index: Index},
    universes=({**SIZES, "member": 1, "request": 2, "entry": 2, "term": 2, "index": 2, "revision": 2}, SIZES),
    assumes=(NO_REPEATED_TRANSACTIONS,),
    inputs={lower.propose: ()},
)
raft = link.below
product = link.product
proposals = Proposals(link)

# ---- entries

payload = product.function("payload", Entry, to=Request, says="the transaction of the entry")
choice = product.function("choice", to=Entry, ghost=True, says="the chosen entry that covers all deliveries")
handed = product.function("handed", Index, to=Entry, ghost=True, says="the entry that was delivered for the index")
product.init("entries", (choice() == raft.entry_0()) & forall(Entry, lambda e: payload(e) == upper.no_op))


@link.step
def propose(do: Joint, n: Member, t: Term, z: Entry, e: Entry, q: Request) -> None:
    """Any leader appends a transaction that was sent at any earlier time, or an entry that writes no object."""
    do.below(lower.propose)
    proposals.propose(do, q, raft.index(e))
    do.assign(payload, (e,), q)


@link.step
def deliver(do: Joint, m: Member, e: Entry, x: Entry, by: Entry) -> None:
    """A member takes an entry from its own log, up to its own commit index."""
    do.require(raft.committed(m, x) & raft.prefix(e, x), "committed")
    do.when(raft.justified(m, by), by)
    do.above(upper.deliver, i=raft.index(e), q=payload(e), proves=("same_entry", "was_sent"))
    do.set(choice, lambda: ite(raft.prefix(choice(), by), by, choice()))
    do.assign(handed, (raft.index(e),), e)


@product.invariant
def delivered_is_chosen(i: Index) -> Formula:
    e = handed(i)
    is_covered = raft.prefix(e, choice()) & (raft.index(e) == i) & (payload(e) == upper.entry(i))
    return raft.chosen(choice()) & (upper.decided(i) >> is_covered)


@product.invariant
def entries_have_proposals(e: Entry) -> Formula:
    return proposals.is_at(payload(e), raft.index(e))


# ---- ReadIndex

pending = product.relation("pending", Read, Term, Entry, says="the term's leader has recorded its commit index for the read")
followed = product.relation("followed", Read, Member, Term, says="the member has answered a later heartbeat of that leader")
answered = product.relation("answered", Read, Entry, says="the leader has returned the index of this entry")
due = product.function("due_choice", Read, to=Entry, ghost=True, says="`choice` when the read was requested")
had_left = product.relation("had_left", Read, Member, Term, ghost=True, says="the member's stored term was beyond this one then")
product.init(
    "read_index",
    forall(Read, Term, Entry, lambda g, t, x: ~pending(g, t, x) & ~answered(g, x))
    & forall(Read, Member, Term, lambda g, k, t: ~followed(g, k, t) & ~had_left(g, k, t)),
)


def lead(do: Joint, n: Member, t: Term, z: Entry) -> None:
    do.require(raft.leader(n, t) & raft.current(n, t), "is_leader")
    do.require(raft.last(n, z), "own_last")


@link.step
def request_read(do: Joint, g: Read) -> None:
    """A client requests a read."""
    do.above(upper.request_read)
    do.assign(due, (g,), choice())
    do.set(had_left, lambda h, k, t: ite(h == g, raft.stored_left(k, t), had_left(h, k, t)))


@link.step
def receive_read(do: Joint, n: Member, t: Term, z: Entry, g: Read, x: Entry) -> None:
    """A leader that has committed an entry of its own term records its commit index, and sends heartbeats."""
    lead(do, n, t, z)
    do.require(upper.asked(g), "asked")
    do.require(raft.committed(n, x) & (raft.term(x) == t), "committed_in_own_term")
    do.add(pending, g, t, x)


@link.step
def receive_heartbeat(do: Joint, k: Member, t: Term, g: Read, x: Entry) -> None:
    """A member confirms that it follows the leader."""
    do.require(pending(g, t, x), "sent")
    do.require(raft.current(k, t), "in_term")
    do.add(followed, g, k, t)


@link.step
def return_index(do: Joint, n: Member, t: Term, z: Entry, g: Read, x: Entry, d: Entry, q: Quorum, by: Entry) -> None:
    """A quorum of the configuration that the leader has applied follows it: the leader returns the index."""
    lead(do, n, t, z)
    do.require(pending(g, t, x), "pending")
    do.require(raft.applied(n, d) & link.lift(lower.is_quorum(q, lower.config(d))), "own_configuration")
    do.require(forall(Member, lambda k: raft.member(k, q) >> followed(g, k, t)), "quorum_of_responses")
    do.when(raft.justified(n, by), by)
    do.add(answered, g, x)


@link.step
def confirm_read(do: Joint, m: Member, g: Read, x: Entry) -> None:
    """A member has applied the entries up to the returned index."""
    do.require(answered(g, x) & (raft.index(x) <= upper.applied(m)), "applied_enough")
    do.above(upper.confirm_read, proves=("read_index",))


@product.invariant
def due_is_chosen(g: Read) -> Formula:
    return upper.asked(g) >> (raft.chosen(due(g)) & (upper.due(g) <= raft.index(due(g))))


@product.invariant
def who_had_left_does_not_follow(g: Read, k: Member, t: Term) -> Formula:
    return (had_left(g, k, t) >> raft.stored_left(k, t)) & (followed(g, k, t) >> (upper.asked(g) & ~had_left(g, k, t)))


@product.invariant
def later_choice_took_voters(g: Read, t: Term, d: Entry, q: Quorum) -> Formula:
    """`later_leaders_took_voters` at the time of the request. Its premises can only become false."""
    later = raft.term(due(g))
    counts = link.lift(lower.is_quorum(q, lower.config(d))) & ~raft.outrun(t, d) & ~raft.grown(t, d) & ~raft.missed(t, later, d)
    return (upper.asked(g) & (t < later) & counts) >> exists(Member, lambda k: raft.member(k, q) & had_left(g, k, t))


@product.invariant
def index_covers_due(g: Read, t: Term, x: Entry) -> Formula:
    is_covered = raft.prefix(due(g), x)
    is_recorded = pending(g, t, x) >> (upper.asked(g) & ((raft.term(due(g)) <= t) >> is_covered))
    return is_recorded & (answered(g, x) >> (upper.asked(g) & is_covered))


NOT_BEHIND = ("leader_has_grown", "leader_is_not_outrun", "one_change_beyond_applied")

link.close(
    below=(
        *("justified_by_choice", "choices_are_one_log", "chosen_is_history", "history_is_a_log", "history_of_started_terms"),
        *("leader_log_is_history", "leader_knows_its_choices", "leader_completeness", "committed_is_in_log"),
        *("left_is_not_current", "left_is_downward", "stored_is_not_ahead", "current_is_beyond"),
        *("later_leaders_took_voters", "chosen_is_never_missed", "missed_is_monotonic"),
        *NOT_BEHIND,
    ),
    above=("one_log",),
    for_cases=("every_commitment_is_justified",),
)


@product.lemma(
    product.actions["return_index"],
    using=[
        f"membership_{name}" for name in ("justified_by_choice", "chosen_is_never_missed", "missed_is_monotonic", *NOT_BEHIND)
    ],
)
def configuration_counts(t: Term, d: Entry) -> Formula:
    """The leader's configuration is committed, and less than two changes behind."""
    return ~raft.outrun(t, d) & ~raft.grown(t, d) & forall(Term, lambda u: ~raft.missed(t, u, d))


# ---- witnesses


def commit(n: int, e: int) -> Steps:
    """Member n, which is a quorum by itself, commits its entry."""
    return link.name_below([*lower.stores(n, e), ("advance_commit", {"n": n, "e": e})])


def replicate(e: int) -> Steps:
    """Member 1 gets the entries up to e and the commit index from member 0, in one message."""
    return link.name_below([("send_append", {"n": 0, "m": e - 1}), ("receive_append", {"n": 1, "m": e - 1})])


def add_consensus(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of `end_to_end`, with those of Raft. Member 0 is elected, and is a quorum by itself."""
    yield from link.name_below(lower.wins(0, 1, 1))
    entries: dict[int, int] = {}
    for name, fixed in calls:
        if name == "deliver":
            if fixed["q"] not in entries:
                entries[fixed["q"]] = len(entries) + 1
                yield "propose", {"n": 0, "q": fixed["q"], "e": len(entries)}
                yield from commit(0, len(entries))
            if fixed["m"] == 1:
                yield from replicate(entries[fixed["q"]])
            yield name, {"m": fixed["m"], "e": entries[fixed["q"]]}
            continue
        if name == "confirm_read":
            yield from ("receive_read", "receive_heartbeat", "return_index")
        yield name, fixed


link.run_witnesses(add_consensus, {"quorum": 1, "voters": 1, "config": 1, "entry": 5, "append": 2, "term": 2, "version": 1})

first_write: Steps = (
    *link.name_below(lower.wins(0, 1)),
    *(("send_creation", {"q": 0}), ("propose", {"n": 0, "q": 0, "e": 1}), *commit(0, 1)),
    *(("deliver", {"m": 0, "e": 1}), ("apply", {"m": 0}), "acknowledge"),
)
"""Member 0 is elected, and acknowledges a creation."""
first_voters = lower.config(lower.entry_0)
FEW = {**SIZES, **lower.two, "request": 2, "config": 2, "term": 2, "version": 2}
product.sometimes(
    "new_voter_starts_from_snapshot",
    "A write is acknowledged, and a voter is added. It starts from a snapshot, confirms a read, and serves the write.",
    Script(
        (
            *first_write,
            *link.name_below([("propose_simple", {"n": 0, "e": 2})]),
            *commit(0, 2),
            *link.name_below([("apply", {"n": 0, "e": 2}), ("update_term", {"n": 1, "t2": 1})]),
            *(("deliver", {"m": 0, "e": 2}), ("reject", {"m": 0})),
            *(*replicate(2), *link.name_below([("apply", {"n": 1, "e": 2})]), ("install_snapshot", {"m": 1})),
            *("request_read", "receive_read", ("receive_heartbeat", {"k": 0}), ("receive_heartbeat", {"k": 1}), "return_index"),
            *(("confirm_read", {"m": 1}), ("serve_read", {"m": 1})),
        ),
        FEW,
        link.lift(lower.one_by_one),
    ),
    forall(Read, lambda g: upper.got_revision(g) != upper.revision_0)
    & forall(
        Member,
        Entry,
        Quorum,
        lambda m, d, q: (raft.applied(m, d) & link.lift(lower.is_quorum(q, lower.config(d)))) >> raft.member(m, q),
    ),
)
product.sometimes(
    "write_after_all_voters_have_left",
    "The only voter is replaced through a joint configuration. The new one is elected, and acknowledges a write.",
    Script(
        (
            *link.name_below([*lower.enters_and_leaves, *lower.learns_and_wins]),
            *(("send_creation", {"q": 0}), ("propose", {"n": 1, "q": 0, "e": 3}), *commit(1, 3)),
            *(("deliver", {"m": 1, "e": 1}), "reject", ("deliver", {"m": 1, "e": 2}), "reject"),
            *(("deliver", {"m": 1, "e": 3}), "apply", "acknowledge"),
        ),
        {**SIZES, **lower.two, "request": 2, "entry": 4, "index": 4, "revision": 2},
        link.lift(lower.one_by_one),
    ),
    exists(Member, Term, lambda m, t: raft.elected(m, t) & ~link.lift(lower.is_quorum(lower.voters_of(t), first_voters))),
)

product.never(
    "leader_of_other_voters",
    "A member that is no voter elects itself, and another write gets the revision of an acknowledged one.",
    breaks="no_acknowledged_write_is_lost",
    without=["membership_become_leader.membership_incoming_half"],
    script=Script(
        (
            *first_write,
            *link.name_below(lower.wins(1, 2)),
            *(("send_creation", {"q": 1}), ("propose", {"n": 1, "q": 1, "e": 2})),
            *link.name_below([("update_term", {"n": 0, "t2": 2}), *lower.takes(0, 1, m=0, e=2), ("advance_commit", {"n": 1})]),
            *(("deliver", {"m": 1, "e": 2}), ("apply", {"m": 1, "q": 1})),
        ),
        {**SIZES, "version": 1},
    ),
)
