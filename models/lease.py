"""Leases of an etcd cluster: a lease that is kept alive lives for its time to live, and only the current leader ends it.

After etcd's lessor (server/lease) and its use in etcdserver. For any number of members, terms, leases and keepalives, and clocks
that run at most `clock_ratio` times as fast as real time. Grants and revocations are entries of Raft's log, which members apply
each at its own pace. Expiry is not: only the leader counts, by its own clock, how long a lease has `remaining`. A newly elected
leader gives every lease its whole time to live again, when it has applied the entries of earlier leaders (Lessor.Promote).

Only the parts of Raft that leases need are modelled, and they are named hypotheses. A term has one leader, and a leader's
proposals after a newer term has begun are never committed: so only the leader of the newest term adds to the log. A member
confirms its leadership by a quorum (ensureLeadership, a linearizable read), at some moment between request and response; its
lessor then waits until the member has applied the entries that were committed at that moment. The log is ordered only per lease:
it is granted, then revoked.

Two rules are stricter than etcd's main branch, and are hypotheses. A revocation counts only in the term of the leader that has
found the lease expired; etcd confirms its leadership, then proposes, and a follower forwards proposals that it cannot append
itself. And a keepalive always needs a quorum, and waits until the member has applied the committed entries; etcd skips the first
while its own clock ticks, and the second if the member knows the lease (FastLeaseKeepAlive).

With checkpoints a new leader gives a lease the time that remained at the last one. So a keepalive of a lease with a checkpoint
clears it in the log first, and counts only if no new one comes between. etcd rounds a checkpoint up to seconds, so leases live
longer than here. The identifier of a revoked lease is not granted again.

A lock is a key attached to a lease. At most one living lease has it. That its client has stopped when the lease is gone is not
promised (`two_at_work`): only fencing tokens help (`election`).
"""

from collections.abc import Callable, Mapping
from fractions import Fraction
from typing import Any

from kubeproof.models.logic import (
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
    ite,
    number,
)
from kubeproof.models.logic.specification import Script


class Member(Element):
    """An etcd member with its lessor, the component that keeps the time of leases."""


class Term(Element, ordered=True):
    """A term of Raft."""


class Lease(Element):
    """A lease."""


class Keepalive(Element):
    """A keepalive request for a lease, and its response."""


class Passage(Element):
    """An interval of time, with the advance of each clock."""


lease = Specification(
    "lease",
    "An etcd lease that no client revokes ends only when it has expired at the current leader, and responses to keepalives"
    " tell the truth.",
    (Member, Term, Lease, Keepalive, Passage, Real),
    universes=(
        {"member": 1, "term": 1, "lease": 1, "keepalive": 1, "passage": 1},
        {"member": 2, "term": 2, "lease": 2, "keepalive": 1, "passage": 1},
    ),
    release=Release(
        "etcd",
        unmet=(
            "etcd forwards the proposal of a deposed leader, so a lease that was just renewed can end.",
            "A keepalive can skip the quorum and the wait for committed entries, and then renews a lease that is revoked.",
            "If a checkpoint of a lease is written during its renewal, the lease keeps only the time that was left.",
        ),
    ),
)

LEASE_API = "etcd.io, API guarantees, Lease"
CLOCKS = Hypothesis("lessor_clocks", "no member's clock runs more than clock_ratio times as fast as real time")
CONSENSUS = Hypothesis(
    "no_stale_proposals",
    "what an etcd leader proposes is committed in its own term or never; no member forwards it to the next leader",
    unmet=True,
    like=("raft.leader_completeness",),
)
CONFIRMED = Hypothesis(
    "confirmed_keepalives",
    "for each keepalive the leader asks a quorum, and waits until it has applied the entries that were committed then",
    unmet=True,
)
CHECKPOINTS = Hypothesis("undisturbed_renewals", "no checkpoint of a lease is written during its renewal", unmet=True)
STRICT = CONSENSUS, CONFIRMED, CHECKPOINTS
NEW_IDS = Hypothesis("new_lease_ids", "no client grants a lease with the ID of an earlier one, whose revocation may come late")
READ_INDEX = Hypothesis(
    "confirmed_leader",
    "if a quorum confirms an etcd leader, it was still the leader when it asked for that confirmation",
    like=("reads.linearizable_reads",),
)
After = Callable[[Any], Any]

# ---- rigid symbols

ttl = lease.function("ttl", Lease, to=Real, rigid=True, says="the time to live")
lease_of = lease.function("lease_of", Keepalive, to=Lease, rigid=True, says="the lease that it renews")
extend = lease.constant("extend", Real, "what a new leader adds to all leases (etcd's is an election timeout)")
clock_ratio = lease.constant("clock_ratio", Real, "the rate of the fastest member's clock relative to real time")
passes = lease.function("passes", Passage, to=Real, rigid=True, says="its real duration")
ticks = lease.function("ticks", Passage, Member, to=Real, rigid=True, says="how far a clock advances")

zero = number(0)
lease.axiom("durations", forall(Lease, lambda x: zero < ttl(x)) & (zero <= extend), "durations are not negative")
lease.axiom(
    "clocks",
    (number(1) <= clock_ratio)
    & forall(
        Passage, Member, lambda p, m: (zero <= passes(p)) & (zero <= ticks(p, m)) & (ticks(p, m) <= clock_ratio * passes(p))
    ),
    f"assumption: {CLOCKS}",
)
lease.examples[clock_ratio.symbol] = Fraction(2)

# ---- the log

started = lease.relation("started", Term, says="the term has had a leader")
granted_in = lease.relation("granted_in", Lease, Term, says="there is an entry of the term that grants the lease")
revoked_in = lease.relation("revoked_in", Lease, Term, says="there is an entry of the term that revokes the lease")
granted = lease.relation("granted", Lease, says="there is an entry of any term that grants the lease")
revoked = lease.relation("revoked", Lease, says="there is an entry of any term that revokes the lease")
remaining_ttl = lease.function(
    "remaining_ttl", Lease, to=Real, says="the remaining time at the last checkpoint; 0 if there is none"
)

# ---- members

leader = lease.relation("leader", Member, Term, says="the member was elected in the term, and acts as its leader")
primary = lease.relation("primary", Member, Term, says="its lessor is primary: it counts the time of the leases")
known = lease.relation("known", Member, Lease, says="the member has applied the grant")
gone = lease.relation("gone", Member, Lease, says="the member has applied the revocation")
remaining = lease.function("remaining", Member, Lease, to=Real, says="the time until the lease expires, by the member's clock")

# ---- messages

revoke_proposed = lease.relation("revoke_proposed", Term, Lease, says="the leader of the term has found the lease expired")
asked = lease.relation("asked", Keepalive, says="a client has requested the keepalive")
ensured = lease.relation(
    "ensured", Member, Term, Keepalive, says="a quorum has confirmed the member's leadership for the keepalive"
)
granted_when_ensured = lease.relation(
    "granted_when_ensured", Keepalive, says="the lease was granted in the entries committed at that moment"
)
revoked_when_ensured = lease.relation(
    "revoked_when_ensured", Keepalive, says="the lease was revoked in the entries committed at that moment"
)
checkpointed_meanwhile = lease.relation(
    "checkpointed_meanwhile", Keepalive, says="the leader has made a checkpoint since that moment"
)
renewed = lease.relation("renewed", Member, Term, Keepalive, says="the response is the time to live")
not_found = lease.relation("not_found", Member, Term, Keepalive, says="the response is that there is no such lease")

# ---- locks

owns_lock = lease.relation("owns_lock", Lease, says="the lock's key was attached to the lease")
working = lease.relation("working", Lease, says="its client does the work that the lock protects")

# ---- history

elected = lease.relation("elected", Member, Term, ghost=True, says="the member was elected in the term")
expired_in = lease.relation("expired_in", Lease, Term, ghost=True, says="the lease was revoked as expired")
revoked_when_asked = lease.relation(
    "revoked_when_asked", Keepalive, ghost=True, says="the lease was already revoked at that request"
)
since_granted = lease.function("since_granted", Lease, to=Real, ghost=True, says="the time since the grant was proposed")
since_ensured = lease.function("since_ensured", Keepalive, to=Real, ghost=True, says="the time since the leader was confirmed")

# ---- definitions


def no_newer_leader(t: Term) -> Formula:
    return forall(Term, lambda u: (t < u) >> ~started(u))


def has(m: Member, x: Any) -> Formula:
    """The member has the lease, and has not applied its revocation."""
    return known(m, x) & ~gone(m, x)


def left(x: Any) -> Any:
    """The remaining time by the log: the last checkpoint, or the whole time to live."""
    return ite(zero < remaining_ttl(x), remaining_ttl(x), ttl(x))


def kept_for(m: Any, x: Any, since: Any) -> Formula:
    """By the member's clock the lease has run for at most the time `since`."""
    return ttl(x) - remaining(m, x) <= clock_ratio * since


def outlived(x: Any, since: Any) -> Formula:
    """The time to live has passed within the time `since`."""
    return ttl(x) <= clock_ratio * since


# ---- initially

lease.init(
    "nothing",
    forall(Term, Member, lambda t, m: ~started(t) & ~leader(m, t) & ~primary(m, t) & ~elected(m, t))
    & forall(Lease, Term, lambda x, t: ~granted_in(x, t) & ~revoked_in(x, t) & ~revoke_proposed(t, x) & ~expired_in(x, t))
    & forall(Lease, Member, lambda x, m: ~granted(x) & ~revoked(x) & ~known(m, x) & ~gone(m, x))
    & forall(Lease, lambda x: ~owns_lock(x) & ~working(x) & (since_granted(x) == zero) & (remaining_ttl(x) == zero)),
)
lease.init(
    "keepalives",
    forall(Keepalive, lambda a: ~asked(a) & (since_ensured(a) == zero))
    & forall(Keepalive, lambda a: ~granted_when_ensured(a) & ~revoked_when_asked(a) & ~revoked_when_ensured(a))
    & forall(Keepalive, lambda a: ~checkpointed_meanwhile(a))
    & forall(Member, Term, Keepalive, lambda m, t, a: ~ensured(m, t, a) & ~renewed(m, t, a) & ~not_found(m, t, a)),
)

# ---- time, leaders


@lease.action
def time_passes(do: Action, p: Passage) -> None:
    """All clocks advance."""
    do.set(remaining, lambda m, x: remaining(m, x) - ticks(p, m))
    do.set(since_granted, lambda x: since_granted(x) + passes(p))
    do.set(since_ensured, lambda a: since_ensured(a) + passes(p))


@lease.action
def become_leader(do: Action, m: Member, t: Term) -> None:
    """A member is elected."""
    do.require(~started(t), "no_other_leader")
    do.require(forall(Term, lambda u: ~leader(m, u)), "not_leading")
    do.add(started, t)
    do.add(leader, m, t)
    do.add(elected, m, t)


@lease.action
def promote(do: Action, m: Member, t: Term) -> None:
    """The leader has applied all entries of earlier terms, and starts to keep time: each lease gets the time of its last
    checkpoint, or else its time to live, plus `extend`."""
    do.require(leader(m, t), "is_leader")
    do.require(~primary(m, t), "not_primary")
    do.require(forall(Lease, Term, lambda x, u: ((u < t) & granted_in(x, u)) >> known(m, x)), "applied_grants")
    do.require(forall(Lease, Term, lambda x, u: ((u < t) & revoked_in(x, u)) >> gone(m, x)), "applied_revocations")
    do.add(primary, m, t)
    do.set(remaining, lambda k, x: ite(k == m, left(x) + extend, remaining(k, x)))


@lease.action
def demote(do: Action, m: Member, t: Term) -> None:
    """A leader learns of a newer term, or restarts."""
    do.remove(leader, m, t)
    do.remove(primary, m, t)


# ---- the log


def append(do: Action, m: Member, t: Term) -> None:
    """The leader appends an entry, while there is no newer leader."""
    do.require(leader(m, t), "is_leader")
    do.require(no_newer_leader(t), "no_newer_leader")


@lease.action
def grant(do: Action, m: Member, t: Term, x: Lease) -> None:
    """A client gets a lease."""
    append(do, m, t)
    do.require(~granted(x), "new_lease")
    do.add(granted, x)
    do.add(granted_in, x, t)
    do.assign(since_granted, (x,), zero)


def end(do: Action, t: Term, x: Lease) -> None:
    do.require(granted(x), "granted")
    do.require(~revoked(x), "not_revoked")
    do.add(revoked, x)
    do.add(revoked_in, x, t)


@lease.action
def revoke(do: Action, m: Member, t: Term, x: Lease) -> None:
    """A client revokes a lease."""
    append(do, m, t)
    end(do, t, x)


@lease.action
def propose_expired(do: Action, m: Member, t: Term, x: Lease) -> None:
    """The primary finds a lease expired, and proposes to revoke it."""
    do.require(primary(m, t), "is_primary")
    do.require(no_newer_leader(t), "leadership_is_ensured")
    do.require(has(m, x), "has_lease")
    do.require(remaining(m, x) <= zero, "expired")
    do.add(revoke_proposed, t, x)


@lease.action
def revoke_expired(do: Action, m: Member, t: Term, x: Lease) -> None:
    """The leader appends a revocation that it or a former leader has proposed."""
    append(do, m, t)
    do.assume(CONSENSUS, revoke_proposed(t, x), "proposed_in_own_term")
    do.require(exists(Term, lambda u: revoke_proposed(u, x)), "was_proposed")
    end(do, t, x)
    do.add(expired_in, x, t)


@lease.action
def checkpoint(do: Action, m: Member, t: Term, x: Lease) -> None:
    """The primary writes the remaining time to the log."""
    do.require(primary(m, t), "is_primary")
    do.require(no_newer_leader(t), "no_newer_leader")
    do.require(has(m, x), "has_lease")
    do.require(zero < remaining(m, x), "not_expired")
    do.assign(remaining_ttl, (x,), remaining(m, x))

    def spoils(a: Keepalive) -> Formula:
        return (lease_of(a) == x) & ensured(m, t, a) & ~renewed(m, t, a)

    do.set(checkpointed_meanwhile, lambda a: checkpointed_meanwhile(a) | spoils(a))


@lease.action
def clear_checkpoint(do: Action, m: Member, t: Term, x: Lease) -> None:
    """The leader clears a checkpoint, because the lease is about to be renewed."""
    append(do, m, t)
    do.assign(remaining_ttl, (x,), zero)


@lease.action
def apply_grant(do: Action, m: Member, x: Lease) -> None:
    """A member applies a grant."""
    do.require(granted(x), "granted")
    do.require(~known(m, x), "once")
    do.add(known, m, x)
    do.assign(remaining, (m, x), ttl(x))


@lease.action
def apply_revoke(do: Action, m: Member, x: Lease) -> None:
    """A member applies a revocation."""
    do.require(revoked(x), "revoked")
    do.require(known(m, x), "in_order")
    do.add(gone, m, x)


@lease.action
def forget(do: Action, m: Member, x: Lease) -> None:
    """A member that restarts has to apply again the entries that it had not stored."""
    do.require(forall(Term, lambda t: ~leader(m, t)), "not_leading")
    do.remove(known, m, x)
    do.remove(gone, m, x)


# ---- keepalives


@lease.action
def ask(do: Action, a: Keepalive) -> None:
    """A client requests a keepalive."""
    do.require(~asked(a), "new_request")
    do.add(asked, a)
    do.set(revoked_when_asked, lambda b: revoked_when_asked(b) | ((b == a) & revoked(lease_of(a))))


@lease.action
def ensure_leadership(do: Action, m: Member, t: Term, a: Keepalive) -> None:
    """The primary confirms its leadership by a quorum, and records the committed entries."""
    do.require(asked(a), "asked")
    do.require(forall(Member, Term, lambda k, u: ~ensured(k, u, a)), "once")
    do.require(primary(m, t), "is_primary")
    do.assume(CONFIRMED, no_newer_leader(t), "quorum_confirms")
    do.require(remaining_ttl(lease_of(a)) <= zero, "checkpoint_is_cleared")
    do.add(ensured, m, t, a)
    do.assign(since_ensured, (a,), zero)
    do.set(granted_when_ensured, lambda b: granted_when_ensured(b) | ((b == a) & granted(lease_of(a))))
    do.set(revoked_when_ensured, lambda b: revoked_when_ensured(b) | ((b == a) & revoked(lease_of(a))))


def answer(do: Action, m: Member, t: Term, a: Keepalive) -> None:
    """The primary answers after it has confirmed its leadership, and has applied the entries committed at that moment."""
    do.require(ensured(m, t, a), "leadership_is_ensured")
    do.require(primary(m, t), "is_primary")
    do.assume(CONFIRMED, granted_when_ensured(a) >> known(m, lease_of(a)), "applied_grants")
    do.assume(CONFIRMED, revoked_when_ensured(a) >> gone(m, lease_of(a)), "applied_revocations")


@lease.action
def renew(do: Action, m: Member, t: Term, a: Keepalive) -> None:
    """The lease gets its whole time to live. An expired lease waits to be revoked, and is not renewed."""
    answer(do, m, t, a)
    do.require(has(m, lease_of(a)), "has_lease")
    do.require(zero < remaining(m, lease_of(a)), "not_expired")
    do.assume(CHECKPOINTS, ~checkpointed_meanwhile(a), "no_checkpoint_meanwhile")
    do.add(renewed, m, t, a)
    do.assign(remaining, (m, lease_of(a)), ttl(lease_of(a)))


@lease.action
def answer_not_found(do: Action, m: Member, t: Term, a: Keepalive) -> None:
    """The response is that there is no such lease."""
    answer(do, m, t, a)
    do.require(~has(m, lease_of(a)), "has_no_lease")
    do.add(not_found, m, t, a)


# ---- locks


@lease.action
def take_lock(do: Action, x: Lease) -> None:
    """A client takes the lock: its key does not exist, as every lease that it was attached to is revoked."""
    do.require(granted(x) & ~revoked(x), "lives")
    do.require(forall(Lease, lambda y: owns_lock(y) >> revoked(y)), "is_free")
    do.add(owns_lock, x)
    do.add(working, x)


@lease.action
def stop_work(do: Action, x: Lease) -> None:
    """A client has finished, or has noticed that its lease has expired or was revoked."""
    do.remove(working, x)


# ---- invariants: leaders, the log


@lease.invariant
def one_leader(m: Member, k: Member, t: Term, u: Term) -> Formula:
    """A term has one leader, and a member is leader in one term at a time."""
    return ((elected(m, t) & elected(k, t)) >> (m == k)) & ((leader(m, t) & leader(m, u)) >> (t == u))


@lease.invariant
def leaders_were_elected(m: Member, t: Term) -> Formula:
    return (primary(m, t) >> leader(m, t)) & (leader(m, t) >> elected(m, t)) & (elected(m, t) >> started(t))


@lease.invariant
def entries_are_of_started_terms(x: Lease, t: Term) -> Formula:
    entries = (granted_in(x, t) >> (granted(x) & started(t))) & (revoked_in(x, t) >> (revoked(x) & started(t)))
    proposals = (expired_in(x, t) >> revoked_in(x, t)) & (revoke_proposed(t, x) >> started(t))
    return entries & proposals & (revoked(x) >> granted(x))


@lease.invariant
def members_follow_the_log(m: Member, x: Lease) -> Formula:
    return (known(m, x) >> granted(x)) & (gone(m, x) >> (known(m, x) & revoked(x)))


@lease.invariant
def time_advances(x: Lease, a: Keepalive) -> Formula:
    return (zero <= since_granted(x)) & (zero <= since_ensured(a))


# ---- invariants: expiry


@lease.invariant
def proposed_is_expired(m: Member, t: Term, x: Lease) -> Formula:
    """A lease that a leader has proposed to revoke stays expired, by its clock."""
    return (revoke_proposed(t, x) & leader(m, t)) >> (primary(m, t) & known(m, x) & (remaining(m, x) <= zero))


@lease.invariant
def counted_since_granted(m: Member, t: Term, x: Lease) -> Formula:
    return (primary(m, t) & known(m, x)) >> kept_for(m, x, since_granted(x))


@lease.invariant
def proposed_has_outlived(t: Term, x: Lease) -> Formula:
    return revoke_proposed(t, x) >> (granted(x) & outlived(x, since_granted(x)))


@lease.invariant(assumes=(CONSENSUS,))
def expired_in_own_term(t: Term, x: Lease) -> Formula:
    return expired_in(x, t) >> revoke_proposed(t, x)


# ---- invariants: keepalives


@lease.invariant
def ensured_once(m: Member, t: Term, k: Member, u: Term, a: Keepalive) -> Formula:
    once = (ensured(m, t, a) & ensured(k, u, a)) >> ((m == k) & (t == u))
    return once & (ensured(m, t, a) >> (elected(m, t) & asked(a)))


@lease.invariant
def answered_was_ensured(m: Member, t: Term, a: Keepalive) -> Formula:
    return (renewed(m, t, a) | not_found(m, t, a)) >> ensured(m, t, a)


@lease.invariant(assumes=(CONFIRMED,))
def revoked_meanwhile(a: Keepalive, m: Member, t: Term, u: Term) -> Formula:
    """A lease that was revoked before the client's request, or in an earlier term, was revoked when leadership was confirmed."""
    before = revoked_when_asked(a) | (revoked_in(lease_of(a), u) & (u < t))
    known_then = ensured(m, t, a) >> (before >> revoked_when_ensured(a))
    return known_then & ((revoked_when_asked(a) | revoked_when_ensured(a)) >> revoked(lease_of(a)))


@lease.invariant(assumes=STRICT)
def later_leaders_count_since_ensured(m: Member, t: Term, a: Keepalive, k: Member, u: Term) -> Formula:
    later = ensured(m, t, a) & ~checkpointed_meanwhile(a) & primary(k, u) & (t < u) & known(k, lease_of(a))
    return later >> kept_for(k, lease_of(a), since_ensured(a))


@lease.invariant(assumes=STRICT)
def leader_counts_since_renewed(m: Member, t: Term, a: Keepalive) -> Formula:
    counts = (renewed(m, t, a) & primary(m, t)) >> kept_for(m, lease_of(a), since_ensured(a))
    return counts & (renewed(m, t, a) >> ~checkpointed_meanwhile(a))


@lease.invariant
def checkpoints_count_since_granted(x: Lease) -> Formula:
    return (granted(x) | (remaining_ttl(x) <= zero)) & (ttl(x) - left(x) <= clock_ratio * since_granted(x))


@lease.invariant(assumes=STRICT)
def checkpoints_count_since_ensured(m: Member, t: Term, a: Keepalive) -> Formula:
    counts = ensured(m, t, a) & ~checkpointed_meanwhile(a)
    return counts >> (ttl(lease_of(a)) - left(lease_of(a)) <= clock_ratio * since_ensured(a))


@lease.invariant(assumes=STRICT)
def outlived_in_later_terms(m: Member, t: Term, a: Keepalive, u: Term) -> Formula:
    later = ensured(m, t, a) & ~checkpointed_meanwhile(a) & expired_in(lease_of(a), u) & (t < u)
    return later >> outlived(lease_of(a), since_ensured(a))


# ---- promised properties


@lease.step(source="etcd#15247, etcd#12528", assumes=(CONSENSUS,))
def revoked_only_if_expired(x: Lease, t: Term, after: After) -> Formula:
    """A lease that no client revokes is revoked only if it has expired by the clock of the current leader."""
    revoked_now = ~expired_in(x, t) & after(expired_in(x, t))
    return revoked_now >> (no_newer_leader(t) & exists(Member, lambda m: leader(m, t) & (remaining(m, x) <= zero)))


@lease.invariant(source=LEASE_API, assumes=(CLOCKS, NEW_IDS))
def granted_lives_for_ttl(x: Lease, t: Term) -> Formula:
    """A lease is not revoked as expired before its time to live has passed on the fastest clock, counted from when its grant was
    proposed."""
    return expired_in(x, t) >> outlived(x, since_granted(x))


@lease.invariant(source="etcd#15247, etcd#12528, etcd#7029", assumes=(CLOCKS, *STRICT, READ_INDEX))
def keepalive_is_honest(m: Member, t: Term, a: Keepalive, u: Term) -> Formula:
    """If a keepalive returns a time to live, the lease is not revoked as expired before that time has passed on the fastest
    clock, counted from when the leader confirmed its leadership for the keepalive."""
    return (renewed(m, t, a) & expired_in(lease_of(a), u)) >> outlived(lease_of(a), since_ensured(a))


@lease.invariant(source="etcd#7029", assumes=(CONFIRMED, READ_INDEX))
def no_renew_after_revoke(m: Member, t: Term, a: Keepalive) -> Formula:
    """A keepalive that is requested after the lease was revoked never gets a time to live."""
    return renewed(m, t, a) >> (~revoked_when_asked(a) & ~revoked_when_ensured(a))


@lease.invariant(source="etcd server/lease, ErrLeaseNotFound", assumes=(CONFIRMED, READ_INDEX))
def not_found_is_honest(m: Member, t: Term, a: Keepalive) -> Formula:
    """If a keepalive does not find a lease, the lease was revoked, or was not yet granted when the leader confirmed its
    leadership."""
    return (not_found(m, t, a) & granted_when_ensured(a)) >> revoked(lease_of(a))


@lease.invariant(source="etcd server/etcdserver/api/v3lock")
def one_living_owner(x: Lease, y: Lease) -> Formula:
    """At most one lease that is not revoked holds the lock."""
    return (owns_lock(x) & owns_lock(y) & ~revoked(x) & ~revoked(y)) >> (x == y)


# ---- pictures


@lease.picture(Member)
def draw(view: View, m: object) -> str:
    """`primary of 1, l1 for 5, confirmed for k1`."""
    parts = [f"{'primary' if view.holds(primary, m, t) else 'leader'} of {t}" for t in view.those(leader, m)] or ["no leader"]
    parts += [f"{x} {'gone' if view.holds(gone, m, x) else f'for {view.value(remaining, m, x)}'}" for x in view.those(known, m)]
    return ", ".join([*parts, *(f"confirmed in {t} for {a}" for t, a in view.those(ensured, m))])


@lease.picture(Lease)
def draw_lease(view: View, x: object) -> str:
    """`ttl 5, granted 3 ago, revoked`."""
    parts = [
        f"ttl {view.value(ttl, x)}",
        *([f"granted {view.value(since_granted, x)} ago"] if view.holds(granted, x) else []),
        *([f"checkpoint {view.value(remaining_ttl, x)}"] if view.value(remaining_ttl, x) else []),
        *(["revoked"] if view.holds(revoked, x) else []),
        *(["has the lock"] if view.holds(owns_lock, x) else []),
        *(["its client is active"] if view.holds(working, x) else []),
    ]
    return ", ".join(parts)


@lease.picture(Keepalive)
def draw_keepalive(view: View, a: object) -> str:
    """`of l1, confirmed 2 ago, answered`."""
    words = {renewed: "renewed", not_found: "not found"}
    answers = [word for symbol, word in words.items() if any(each == a for _, _, each in view.those(symbol))]
    return ", ".join([f"of {view.value(lease_of, a)}", f"confirmed {view.value(since_ensured, a)} ago", *answers])


# ---- witnesses

Calls = list[str | tuple[str, Mapping[str, int]]]

pair = {"member": 2, "term": 2, "lease": 2, "keepalive": 2, "passage": 2}
"""Two members, two terms."""


def leads(m: int, t: int) -> Calls:
    """Member m is elected in term t, and becomes primary."""
    return [("become_leader", {"m": m, "t": t}), ("promote", {"m": m})]


def grants(x: int, *members: int) -> Calls:
    """The lease is granted, and these members apply it."""
    return [("grant", {"x": x}), *(("apply_grant", {"m": m, "x": x}) for m in members)]


def keeps_alive(m: int, a: int) -> Calls:
    """Member m answers keepalive a."""
    return [("ask", {"a": a}), ("ensure_leadership", {"m": m, "a": a}), ("renew", {"m": m, "a": a})]


expires: Calls = ["time_passes", "propose_expired", "revoke_expired"]


lease.sometimes(
    "expiry",
    "A lease is kept alive, expires, and is revoked; then it is not found.",
    Script(
        (
            *[*leads(0, 0), *grants(0, 0), "time_passes", *keeps_alive(0, 0), *expires, ("apply_revoke", {"m": 0})],
            *[("ask", {"a": 1}), ("ensure_leadership", {"a": 1}), ("answer_not_found", {})],
        ),
        {**pair, "lease": 1},
    ),
    exists(Keepalive, lambda a: exists(Member, Term, lambda m, t: not_found(m, t, a))),
)
lease.sometimes(
    "failover_extends",
    "A new leader gives a lease its whole time to live, so it lives longer than by the previous leader's clock.",
    Script(
        (*[*leads(0, 0), *grants(0, 0, 1), "time_passes", *leads(1, 1), "time_passes", *keeps_alive(1, 0)],),
        {**pair, "lease": 1},
        forall(Passage, Member, lambda p, m: ticks(p, m) == passes(p)),
    ),
    exists(Member, Term, Lease, lambda m, t, x: primary(m, t) & (remaining(m, x) < zero)) & forall(Lease, lambda x: ~revoked(x)),
)
lease.sometimes(
    "checkpoint",
    "A new leader gives a lease the time that remained at the last checkpoint; a keepalive clears it first.",
    Script(
        (
            *[*leads(0, 0), *grants(0, 0, 1), "time_passes", "checkpoint", *leads(1, 1), "clear_checkpoint", *keeps_alive(1, 0)],
            *["time_passes", "checkpoint"],
        ),
        {**pair, "lease": 1},
        extend == zero,
    ),
    exists(Lease, lambda x: (zero < remaining_ttl(x)) & (remaining_ttl(x) < ttl(x))),
)
lease.sometimes(
    "late_answer",
    "A leader is confirmed, is deposed, and responds when the newer one has been promoted.",
    Script(
        (
            *[*leads(0, 0), *grants(0, 0, 1), ("ask", {"a": 0}), ("ensure_leadership", {"a": 0}), *leads(1, 1)],
            *[("time_passes", {}), ("renew", {"a": 0})],
        ),
        {**pair, "lease": 1},
    ),
    exists(Member, Term, Keepalive, Term, lambda m, t, a, u: renewed(m, t, a) & (t < u) & started(u)),
)
lease.sometimes(
    "two_at_work",
    "A client does not notice that its lease has expired and stays active, while another has the lock.",
    Script((*leads(0, 0), *grants(0, 0), ("take_lock", {"x": 0}), *expires, *grants(1), ("take_lock", {"x": 1})), pair),
    exists(Lease, lambda x, y: (x != y) & working(x) & working(y)),
)

# ---- mutants


def promote_without_refresh(do: Action, m: Member, t: Term) -> None:
    """The leader has counted since it applied the grants, because it does not know of renewals."""
    do.require(leader(m, t), "is_leader")
    do.require(~primary(m, t), "not_primary")
    do.add(primary, m, t)


deposed: Calls = [*leads(0, 0), *grants(0, 0, 1), *leads(1, 1)]
"""Member 1 leads the newer term, and member 0 does not know it."""

lease.mutant(
    "etcd_15247",
    "A leader that was stuck proposes to revoke a lease that has expired by its clock, and the newer leader revokes it.",
    breaks="keepalive_is_honest",
    without=["propose_expired.leadership_is_ensured", "revoke_expired.proposed_in_own_term"],
    script=Script(
        (*deposed, "time_passes", ("propose_expired", {"m": 0}), *keeps_alive(1, 0), ("revoke_expired", {"m": 1})),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.never(
    "proposal_is_forwarded",
    "A leader confirms its leadership, proposes, and is deposed: the newer one revokes a lease that it has just renewed.",
    breaks="keepalive_is_honest",
    without=["revoke_expired.proposed_in_own_term"],
    script=Script(
        (
            *[*leads(0, 0), *grants(0, 0, 1), "time_passes", ("propose_expired", {"m": 0}), *leads(1, 1), *keeps_alive(1, 0)],
            ("revoke_expired", {"m": 1}),
        ),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.mutant(
    "revocation_by_a_former_leader",
    "A lease is revoked because it had expired at some leader, not at the current one.",
    breaks="revoked_only_if_expired",
    without=["revoke_expired.proposed_in_own_term"],
    script=Script(
        (*leads(0, 0), *grants(0, 0, 1), "time_passes", "propose_expired", *leads(1, 1), ("revoke_expired", {"m": 1})),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.mutant(
    "etcd_12528",
    "A leader serves keepalives without a quorum, although the lease has expired at a newer one.",
    breaks="keepalive_is_honest",
    without=["ensure_leadership.quorum_confirms", "renew.applied_revocations"],
    script=Script(
        (*deposed, *expires, *keeps_alive(0, 0)),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.mutant(
    "keepalive_at_a_former_leader",
    "A leader serves keepalives without a quorum, although a client has revoked the lease at a newer one.",
    breaks="no_renew_after_revoke",
    without=["ensure_leadership.quorum_confirms", "renew.applied_revocations"],
    script=Script((*deposed, ("revoke", {"m": 1}), *keeps_alive(0, 0)), {**pair, "lease": 1, "keepalive": 1}),
)
lease.mutant(
    "etcd_7029",
    "An expired lease is renewed while its revocation is pending.",
    breaks="keepalive_is_honest",
    without=["renew.not_expired"],
    script=Script(
        (
            *[*leads(0, 0), *grants(0, 0), "time_passes", ("ask", {}), "ensure_leadership", "propose_expired", "revoke_expired"],
            "renew",
        ),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.never(
    "fast_lease_keep_alive",
    "A leader that knows the lease does not wait until it has applied the committed entries, and renews a revoked lease.",
    breaks="no_renew_after_revoke",
    without=["renew.applied_revocations"],
    script=Script((*leads(0, 0), *grants(0, 0), "revoke", *keeps_alive(0, 0)), {**pair, "lease": 1, "keepalive": 1}),
)
lease.mutant(
    "checkpoint_is_not_cleared",
    "A lease is renewed but keeps its checkpoint: a new leader gives it only the time that remained before.",
    breaks="keepalive_is_honest",
    without=["ensure_leadership.checkpoint_is_cleared"],
    script=Script(
        (
            *[*leads(0, 0), *grants(0, 0, 1), "time_passes", "checkpoint", *keeps_alive(0, 0), *leads(1, 1), "time_passes"],
            *[("propose_expired", {"m": 1}), ("revoke_expired", {"m": 1})],
        ),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.needs(
    CHECKPOINTS,
    "A checkpoint is written while a lease is renewed, and a new leader gives it only the time that remained before.",
    breaks="keepalive_is_honest",
    script=Script(
        (
            *[*leads(0, 0), *grants(0, 0, 1), "time_passes", "ask", "ensure_leadership", "checkpoint", "renew"],
            *[*leads(1, 1), *expires],
        ),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.mutant(
    "promotion_without_refresh",
    "A new leader continues with its own count, which ignores renewals.",
    breaks="keepalive_is_honest",
    actions=[promote_without_refresh],
    script=Script(
        (
            *[*leads(0, 0), *grants(0, 0, 1), "time_passes", *keeps_alive(0, 0), ("become_leader", {"m": 1, "t": 1})],
            *[("promote_without_refresh", {"m": 1}), ("propose_expired", {"m": 1}), ("revoke_expired", {"m": 1})],
        ),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.never(
    "revoked_at_once",
    "A lease is revoked as expired, although no time has passed since the leader applied its grant.",
    breaks="revoked_only_if_expired",
    without=["propose_expired.expired"],
    script=Script((*leads(0, 0), *grants(0, 0), "propose_expired", "revoke_expired"), {**pair, "lease": 1, "keepalive": 1}),
)
lease.never(
    "expires_early",
    "A lease ends as expired before its time to live has passed.",
    breaks="granted_lives_for_ttl",
    without=["propose_expired.expired"],
    script=Script(
        (*leads(0, 0), *grants(0, 0), *expires),
        {**pair, "lease": 1, "keepalive": 1},
        forall(Passage, Lease, lambda p, x: clock_ratio * passes(p) < ttl(x)),
    ),
)
lease.never(
    "granted_lease_is_not_found",
    "A lease is granted, and a later keepalive does not find it.",
    breaks="not_found_is_honest",
    without=["answer_not_found.applied_grants"],
    script=Script(
        (*leads(0, 0), *grants(0), "ask", "ensure_leadership", "answer_not_found"), {**pair, "lease": 1, "keepalive": 1}
    ),
)
lease.never(
    "lock_is_taken_twice",
    "Two living leases take the lock.",
    breaks="one_living_owner",
    without=["take_lock.is_free"],
    script=Script((*leads(0, 0), *grants(0), *grants(1), ("take_lock", {"x": 0}), ("take_lock", {"x": 1})), pair),
)
lease.never(
    "deposed_leader_revokes",
    "A lease expires by the clock of one leader, which revokes it after the next one is elected.",
    breaks="revoked_only_if_expired",
    without=["revoke_expired.no_newer_leader"],
    script=Script(
        (
            *leads(0, 0),
            *grants(0, 0),
            "time_passes",
            "propose_expired",
            ("become_leader", {"m": 1, "t": 1}),
            ("revoke_expired", {"m": 0}),
        ),
        {**pair, "lease": 1, "keepalive": 1},
    ),
)
lease.never(
    "revocation_is_not_awaited",
    "A leader confirms its leadership without taking note of the committed entries, and renews a revoked lease.",
    breaks="no_renew_after_revoke",
    forgets=["ensure_leadership.revoked_when_ensured"],
    script=Script((*leads(0, 0), *grants(0, 0), "revoke", *keeps_alive(0, 0)), {**pair, "lease": 1, "keepalive": 1}),
)

# ---- guards that are redundant for safety

for guard, because in {
    "promote.applied_grants": "a lease whose grant is applied later gets its whole time to live then",
    "promote.applied_revocations": "responses wait for them, and a second revocation changes nothing",
    "grant.no_newer_leader": "a member counts from when it applies the grant, whichever leader has proposed it",
    "revoke.not_revoked": "a second revocation changes nothing",
    "propose_expired.leadership_is_ensured": "proposed_in_own_term has the same effect; etcd has only this guard",
    "revoke_expired.granted": "a proposed lease was known, so it was granted",
    "revoke_expired.not_revoked": "a second revocation changes nothing",
    "checkpoint.not_expired": "a checkpoint of 0 means that there is none",
    "clear_checkpoint.is_leader": "without a checkpoint a lease lives longer, whichever member has cleared it",
    "clear_checkpoint.no_newer_leader": "without a checkpoint a lease lives longer, whichever member has cleared it",
    "renew.applied_grants": "has_lease implies it",
    "answer_not_found.is_primary": "a leader that was confirmed may respond that there was no such lease, even if deposed",
    "answer_not_found.applied_revocations": "a lease that the member does not know may be revoked, or not granted",
    "take_lock.lives": "a revoked lease does not count as owner",
}.items():
    lease.needs_not(guard, because)
