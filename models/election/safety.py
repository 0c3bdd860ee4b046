"""The lemmas about versions and time, and then the promised properties that they prove."""

from typing import Any

from kubeproof.models.election.state import (
    ANSWERS,
    CLIENT_GO,
    CLOCKS,
    RENEWALS_DIFFER,
    TIMING,
    After,
    Candidate,
    Request,
    Version,
    accepted,
    awaited,
    clock_ratio,
    deposed,
    early,
    election,
    emptied,
    empties,
    empty,
    expired,
    fencing_token,
    free,
    guarded,
    highest_token,
    holder,
    lag,
    lease_duration,
    lease_version,
    longest_work,
    observed_age,
    observed_version,
    over,
    release,
    release_time,
    renew,
    renew_deadline,
    renew_wait,
    response_delay,
    retry_period,
    rounding,
    sender,
    sent,
    sent_as_leader,
    since_sent,
    since_takeover,
    since_write,
    stored,
    timer,
    was_paused,
    working,
    write_of,
    wrote,
    zero,
)
from kubeproof.models.hypotheses import CHECKS_HOLDER, FENCING_TOKENS, ORDERLY_RELEASE
from kubeproof.models.logic import (
    Formula,
    Relation,
)

# ---- invariants: versions


@election.invariant
def one_holder_of_version(v: Version, n: Candidate, k: Candidate) -> Formula:
    return ((holder(v, n) & holder(v, k)) >> (n == k)) & ~(holder(v, n) & free(v))


@election.invariant
def versions_are_past(n: Candidate, r: Request, v: Version) -> Formula:
    """No version that is stored, requested or observed is newer than the current one."""
    known = (holder(v, n) | empty(v) | accepted(r, v)) >> (v <= lease_version())
    return known & (sent(r) >> (over(r) <= lease_version())) & (observed_version(n) <= lease_version())


@election.invariant
def accepted_was_sent(r: Request, w: Version) -> Formula:
    return accepted(r, w) >> (sent(r) & (empties(r) | holder(w, sender(r))))


@election.invariant
def accepted_once(r: Request, w: Version, x: Version) -> Formula:
    return accepted(r, w) >> ((over(r) < w) & (accepted(r, x) >> (w == x)))


@election.invariant
def awaits_own(n: Candidate, r: Request) -> Formula:
    return awaited(n, r) >> (sent(r) & (sender(r) == n) & ~empties(r))


@election.invariant
def awaits_latest(n: Candidate, r: Request, s: Request, w: Version) -> Formula:
    """Once the request that a candidate waits for is applied, its earlier ones cannot be applied any more."""
    earlier = sent(s) & (sender(s) == n) & (s != r)
    return (awaited(n, r) & accepted(r, w) & earlier) >> (over(s) < w)


@election.invariant(assumes=(CHECKS_HOLDER,))
def release_over_own(r: Request) -> Formula:
    return (sent(r) & empties(r)) >> holder(over(r), sender(r))


@election.invariant(assumes=(ORDERLY_RELEASE,))
def no_release_is_early(r: Request) -> Formula:
    return (sent(r) & empties(r)) >> ~early(r)


@election.invariant
def one_phase(n: Candidate) -> Formula:
    return ~(renew_wait(n) & renew(n)) & ~(renew(n) & release(n)) & ~(release(n) & renew_wait(n))


# ---- invariants: time


@election.invariant
def clocks_advance(n: Candidate) -> Formula:
    return (zero <= since_write(n)) & (zero <= observed_age(n)) & (zero <= timer(n)) & (zero <= lag(n))


@election.invariant
def observed_after_write(n: Candidate, k: Candidate) -> Formula:
    """No other candidate has observed the current record for longer than the time since its holder wrote it."""
    seen = (observed_version(k) == lease_version()) & holder(lease_version(), n) & (k != n)
    waited = expired(k) >> (lease_duration(n) <= clock_ratio * since_write(n))
    return seen >> ((observed_age(k) <= clock_ratio * since_write(n)) & waited)


@election.invariant
def asked_after_expiry(n: Candidate, r: Request) -> Formula:
    """A request that can still replace the holder of the Lease was sent after the lease had expired."""
    asked = sent(r) & ~empties(r) & (over(r) == lease_version()) & holder(lease_version(), n) & (sender(r) != n)
    return asked >> (lease_duration(n) <= clock_ratio * since_write(n))


@election.invariant(assumes=(CHECKS_HOLDER,))
def awaited_is_current_or_expired(n: Candidate, r: Request, w: Version) -> Formula:
    """A candidate whose request was applied holds the Lease at least until it has expired."""
    applied = awaited(n, r) & accepted(r, w)
    return applied >> ((lease_version() == w) | (lease_duration(n) <= clock_ratio * since_write(n)))


@election.invariant
def work_is_bounded(n: Candidate) -> Formula:
    def lasts(phase: Relation, before: Any, bound: Any) -> Formula:
        """The phase ends in time, and began at most `before` after the last write was applied."""
        in_time = (timer(n) <= bound) & (timer(n) + lag(n) <= bound + rounding)
        return phase(n) >> (in_time & (since_write(n) <= before + timer(n) + lag(n)))

    rests = lasts(renew_wait, response_delay, retry_period(n))
    tries = lasts(renew, response_delay + retry_period(n), renew_deadline(n))
    ends = lasts(release, response_delay + retry_period(n) + renew_deadline(n), release_time(n))
    return was_paused(n) | (rests & tries & ends)


@election.invariant(layer=1, using=("asked_after_expiry",))
def deposed_after_expiry(n: Candidate) -> Formula:
    had_expired = lease_duration(n) <= clock_ratio * (since_write(n) - since_takeover(n))
    return deposed(n) >> (had_expired & (zero <= since_takeover(n)))


@election.invariant(layer=1, using=("work_is_bounded",))
def writes_follow_renewals(n: Candidate) -> Formula:
    return sent_as_leader(n) >> ((since_write(n) - since_sent(n) <= longest_work(n)) & (zero <= since_sent(n)))


# ---- invariants: fencing tokens and the stored Lease


@election.invariant
def works_with_token(n: Candidate) -> Formula:
    return (guarded(n) >> working(n)) & (working(n) >> holder(fencing_token(n), n))


@election.invariant
def writes_are_of_holders(n: Candidate, v: Version) -> Formula:
    return write_of(n, v) >> holder(v, n)


@election.invariant(assumes=[FENCING_TOKENS])
def highest_is_highest(n: Candidate, v: Version) -> Formula:
    return wrote(n, v) >> (v <= highest_token())


@election.invariant(layer=1, using=())
def current_is_stored() -> Formula:
    return stored(lease_version())


# ---- promised properties

LEASES = "Gray and Cheriton, Leases, 1989"
EXCLUSION = TIMING, CLOCKS, ANSWERS, RENEWALS_DIFFER, ORDERLY_RELEASE, CHECKS_HOLDER


@election.corollary(
    using=("deposed_after_expiry", "writes_follow_renewals"), source=LEASES, assumes=(CLOCKS, ANSWERS, RENEWALS_DIFFER)
)
def late_writes_are_bounded(n: Candidate) -> Formula:
    """A former leader writes long after a takeover only if it is paused, stops late, or its request is delayed. Its write
    is applied at most work + flight - lease after its expired Lease was taken, unless it was paused or works on
    after its context has ended. Work is the longest time from a renewal to that end, flight is the time that the request
    takes, and lease is the lease duration on the fastest clock."""
    flight = since_sent(n)  # Each of its requests has taken at least as long as the last one.
    is_bounded = clock_ratio * since_takeover(n) <= clock_ratio * (longest_work(n) + flight) - lease_duration(n)
    return (deposed(n) & sent_as_leader(n)) >> is_bounded


@election.corollary(using=("late_writes_are_bounded", "deposed_after_expiry"), source=LEASES)
def lease_fences(n: Candidate) -> Formula:
    """A Lease that is longer than work + flight fences: it expires and is taken only after each such write has been applied."""
    return (sent_as_leader(n) & (clock_ratio * (longest_work(n) + since_sent(n)) < lease_duration(n))) >> ~deposed(n)


@election.invariant(source=CLIENT_GO, assumes=EXCLUSION)
def guarded_leader_holds(n: Candidate) -> Formula:
    """A candidate that acts as leader is the holder of the Lease, unless it was paused."""
    return (guarded(n) & ~was_paused(n)) >> holder(lease_version(), n)


@election.invariant(source="client-go#728, KEP-5366")
def who_works_has_not_released(n: Candidate, r: Request) -> Formula:
    """An earlier release of the Lease does not end a later leadership of the same candidate. While a candidate works, no release
    that it has sent before that work began can be applied. One that it sends during the work can, and client-go sends such."""
    return (working(n) & sent(r) & empties(r) & (sender(r) == n) & ~early(r)) >> (over(r) < lease_version())


@election.invariant(source="the purpose of client-go leaderelection.go", assumes=EXCLUSION)
def one_guarded_leader(n: Candidate, k: Candidate) -> Formula:
    """At most one candidate acts as leader, not counting those that were paused."""
    lead = guarded(n) & guarded(k) & ~was_paused(n) & ~was_paused(k)
    return lead >> (n == k)


@election.invariant(source="client-go leaderelection.go, release", assumes=(CHECKS_HOLDER,))
def release_only_own(v: Version, n: Candidate) -> Formula:
    """A release never empties the record of another holder, however late it is applied."""
    return emptied(v, n) >> holder(v, n)


@election.invariant(source="Kleppmann, How to do distributed locking, 2016")
def token_of_one_leader(v: Version, n: Candidate, k: Candidate) -> Formula:
    """If each leader marks its writes with the resourceVersion at which it has acquired the Lease, no two use the same mark."""
    return (wrote(n, v) >> holder(v, n)) & ((wrote(n, v) & wrote(k, v)) >> (n == k))


@election.step(source="Kleppmann, How to do distributed locking, 2016", assumes=(FENCING_TOKENS,))
def no_write_of_a_former_leader(n: Candidate, k: Candidate, v: Version, x: Version, after: After) -> Formula:
    """Writes are accepted in the order in which their senders have held the Lease."""
    taken = ~wrote(n, v) & after(wrote(n, v))
    return (wrote(k, x) & taken) >> (holder(x, k) & holder(v, n) & (x <= v))
