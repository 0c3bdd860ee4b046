"""How time passes, and what candidates, the API server and the guarded work do."""

from typing import Any

from kubeproof.models.election.state import (
    Candidate,
    Duration,
    Passage,
    Request,
    Version,
    accepted,
    awaited,
    deposed,
    early,
    elapsed,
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
    ticks,
    timer,
    version_0,
    was_paused,
    working,
    write_of,
    write_sent,
    wrote,
    zero,
)
from kubeproof.models.hypotheses import CHECKS_HOLDER, FENCING_TOKENS, ORDERLY_RELEASE
from kubeproof.models.logic import (
    ANY,
    Action,
    Formula,
    Relation,
    exists,
    forall,
    ite,
)

# ---- time


def greatest(a: Any, b: Any) -> Any:
    return ite(a <= b, b, a)


@election.action
def time_passes(do: Action, p: Passage) -> None:
    """All clocks advance, but not past a due timer of a leader that is not paused, as it would have acted on it."""

    def in_time(phase: Relation, bound: Duration) -> Formula:
        def lasts(n: Candidate) -> Formula:
            by_clock = timer(n) + lag(n) + elapsed(p, n) <= bound(n) + rounding
            return (timer(n) + ticks(p, n) <= bound(n)) & by_clock

        return forall(Candidate, lambda n: (phase(n) & ~was_paused(n)) >> lasts(n))

    def expires(n: Candidate) -> Formula:
        age = observed_age(n) + ticks(p, n)
        return exists(Candidate, lambda k: holder(observed_version(n), k) & (lease_duration(k) <= age))

    do.require(in_time(renew_wait, retry_period), "rests_in_time")
    do.require(in_time(renew, renew_deadline), "gives_up_in_time")
    do.require(in_time(release, release_time), "ends_in_time")
    do.set(since_write, lambda n: since_write(n) + elapsed(p, n))
    do.set(since_takeover, lambda n: since_takeover(n) + elapsed(p, n))
    do.set(since_sent, lambda n: since_sent(n) + elapsed(p, n))
    do.set(lag, lambda n: greatest(lag(n) + elapsed(p, n) - ticks(p, n), zero))
    do.set(timer, lambda n: timer(n) + ticks(p, n))
    do.set(observed_age, lambda n: observed_age(n) + ticks(p, n))
    do.set(expired, lambda n: expired(n) | expires(n))


def start_timer(do: Action, n: Candidate, bound: Duration) -> None:
    """Start a timer that is due when `bound` has passed by the candidate's reading of its clock."""
    do.require(lag(n) <= bound(n) + rounding, "clock_is_read")
    do.assign(timer, (n,), zero)


@election.action
def process_pause(do: Action, n: Candidate) -> None:
    """A process is paused (SIGSTOP). When it resumes, its timers may be overdue, and it does not notice."""
    do.add(was_paused, n)


# ---- the start of Run


def observe(do: Action, n: Candidate, v: Version) -> None:
    do.assign(observed_version, (n,), v)
    do.assign(observed_age, (n,), zero)
    do.remove(expired, n)


@election.action
def elector_start(do: Action, n: Candidate) -> None:
    """Run is called: the candidate starts without information about the Lease, even if it was leader before."""
    do.require(~guarded(n), "not_leading")
    observe(do, n, version_0)
    do.assign(lag, (n,), zero)
    do.remove(awaited, n, ANY)
    do.remove(was_paused, n)


# ---- requests


@election.action
def lease_get(do: Action, n: Candidate, v: Version) -> None:
    """A candidate reads the Lease. The response may be delayed or cached, and so contain an older version."""
    do.require(stored(v), "stored")
    observe(do, n, v)


def send(do: Action, n: Candidate, r: Request) -> None:
    do.require(~sent(r), "new_request")
    do.require(sender(r) == n, "own_request")
    do.add(sent, r)
    do.set(awaited, lambda k, s: ite(k == n, (s == r) & ~empties(r), awaited(k, s)))


def request_lease(do: Action, n: Candidate, r: Request) -> None:
    send(do, n, r)
    do.require(~empties(r), "names_itself")
    do.require(over(r) == observed_version(n), "observed_version")
    do.require(free(over(r)) | holder(over(r), n) | expired(n), "free_or_own_or_expired")


@election.action
def elector_try(do: Action, n: Candidate, r: Request) -> None:
    """A candidate requests the Lease, if it is the holder, or if there is none, or if the lease of the holder has expired."""
    request_lease(do, n, r)


@election.action
def lease_update(do: Action, r: Request, w: Version) -> None:
    """The API server applies an update, if the Lease has not changed in the meantime."""
    do.require(sent(r), "sent")
    do.require(~empties(r), "names_sender")
    do.require(over(r) == lease_version(), "resource_version")
    do.require(lease_version() < w, "newer_version")
    do.set(lease_version, lambda: w)
    do.add(holder, w, sender(r))
    do.add(accepted, r, w)
    do.assign(since_write, (sender(r),), zero)
    do.set(deposed, lambda n: (n != sender(r)) & (deposed(n) | holder(lease_version(), n)))
    do.set(since_takeover, lambda n: ite(holder(lease_version(), n), zero, since_takeover(n)))


def answer(do: Action, n: Candidate, r: Request, w: Version, bound: Duration) -> None:
    do.require(accepted(r, w), "accepted")
    do.require(awaited(n, r), "awaited")
    do.require(was_paused(n) | (since_write(n) <= response_delay + lag(n)), "answered_in_time")
    do.remove(awaited, n, r)
    observe(do, n, w)
    start_timer(do, n, bound)


def start_work(do: Action, n: Candidate, w: Version) -> None:
    do.add(working, n)
    do.assign(fencing_token, (n,), w)
    do.set(early, lambda r: early(r) & (sender(r) != n))


@election.action
def elector_acquired(do: Action, n: Candidate, r: Request, w: Version) -> None:
    """A candidate has acquired the Lease: its work starts, and the first renewal starts immediately."""
    do.require(~guarded(n), "not_leading")
    answer(do, n, r, w, renew_deadline)
    do.add(renew, n)
    start_work(do, n, w)


def renewed(do: Action, n: Candidate, r: Request, w: Version) -> None:
    do.require(renew(n), "renews")
    answer(do, n, r, w, retry_period)
    do.remove(renew, n)
    do.add(renew_wait, n)


@election.action
def elector_renewed(do: Action, n: Candidate, r: Request, w: Version) -> None:
    """A leader has renewed the Lease, and waits until the next renewal."""
    renewed(do, n, r, w)


@election.action
def elector_retaken(do: Action, n: Candidate, r: Request, w: Version) -> None:
    """A leader that was paused acquires the Lease again, which another candidate has released meanwhile. Its token is new."""
    renewed(do, n, r, w)
    do.assign(fencing_token, (n,), w)


@election.action
def elector_recovered(do: Action, n: Candidate, r: Request, w: Version) -> None:
    """A candidate that had stepped down renews the Lease after all: its work continues, and it waits until the next renewal."""
    do.require(~guarded(n), "not_leading")
    answer(do, n, r, w, retry_period)
    do.add(renew_wait, n)
    start_work(do, n, w)


@election.action
def elector_retry(do: Action, n: Candidate) -> None:
    """A leader that has waited after a renewal starts the next one, and its renew deadline starts."""
    do.require(renew_wait(n), "rests")
    do.remove(renew_wait, n)
    do.add(renew, n)
    start_timer(do, n, renew_deadline)


# ---- the end of a leadership


@election.action
def elector_lose(do: Action, n: Candidate) -> None:
    """A leader steps down, at its renew deadline or earlier. The context of its work lasts for at most `release_time`."""
    do.require(renew(n), "renews")
    do.remove(renew, n)
    do.add(release, n)
    start_timer(do, n, release_time)


@election.action
def elector_stop(do: Action, n: Candidate) -> None:
    """The context of the guarded work ends, and the candidate no longer waits for a response."""
    do.require(guarded(n), "leads")
    for phase in (renew_wait, renew, release):
        do.remove(phase, n)
    do.remove(awaited, n, ANY)


@election.action
def elector_release(do: Action, n: Candidate, r: Request) -> None:
    """A candidate releases the Lease."""
    send(do, n, r)
    do.require(empties(r), "names_nobody")
    do.assume(ORDERLY_RELEASE, ~guarded(n), "context_has_ended")
    do.assume(ORDERLY_RELEASE, ~working(n), "work_has_returned")
    do.require(stored(over(r)), "read_version")
    do.assume(CHECKS_HOLDER, holder(over(r), n), "own_record")
    do.set(early, lambda s: ite(s == r, working(n), early(s)))


@election.action
def lease_release(do: Action, r: Request, w: Version) -> None:
    """The API server applies a release, if the Lease has not changed in the meantime."""
    do.require(sent(r), "sent")
    do.require(empties(r), "names_nobody")
    do.require(over(r) == lease_version(), "resource_version")
    do.require(lease_version() < w, "newer_version")
    do.set(lease_version, lambda: w)
    do.add(empty, w)
    do.add(accepted, r, w)
    do.add(emptied, lease_version(), sender(r))


election.assume_guards("lease_update.resource_version", "lease_update.newer_version")
election.assume_guards("lease_release.resource_version", "lease_release.newer_version")

# ---- the guarded work


@election.action
def work_write(do: Action, n: Candidate) -> None:
    """The guarded work sends a write with its fencing token, possibly long after its context has ended."""
    do.require(working(n), "works")
    do.add(write_sent, fencing_token(n))
    do.add(write_of, n, fencing_token(n))
    do.set(sent_as_leader, lambda k: ite(k == n, guarded(n) & ~was_paused(n), sent_as_leader(k)))
    do.assign(since_sent, (n,), zero)


@election.action
def resource_write(do: Action, v: Version) -> None:
    """The resource accepts a write, however late."""
    do.require(write_sent(v), "sent")
    do.assume(FENCING_TOKENS, highest_token() <= v, "token_is_not_older")
    do.set(highest_token, lambda: v)
    do.set(wrote, lambda n, x: wrote(n, x) | ((x == v) & write_of(n, v)))


@election.action
def elector_work_returned(do: Action, n: Candidate) -> None:
    """The guarded work returns."""
    do.require(~guarded(n), "context_has_ended")
    do.remove(working, n)
