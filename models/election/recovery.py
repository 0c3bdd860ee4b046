"""That some candidate becomes leader, if one keeps running."""

from typing import Any

from kubeproof.models.election.actions import greatest
from kubeproof.models.election.state import (
    Candidate,
    Passage,
    Request,
    Version,
    accepted,
    awaited,
    election,
    empties,
    expired,
    free,
    guarded,
    holder,
    lag,
    lease_duration,
    lease_version,
    observed_age,
    observed_version,
    over,
    renew_deadline,
    response_delay,
    rounding,
    sender,
    sent,
    since_write,
    ticks,
    was_paused,
    zero,
)
from kubeproof.models.logic import (
    TRUE,
    Formula,
    Liveness,
    Real,
    exists,
    forall,
    ite,
    those,
)

# ---- liveness

runs = election.relation("runs", Candidate, rigid=True, ghost=True, says="in the end it neither crashes nor is paused")
now = lease_version()


def is_open(n: Any, r: Any) -> Formula:
    return runs(n) & awaited(n, r) & (over(r) == now)


def has_won(n: Any, r: Any, w: Any) -> Formula:
    return runs(n) & awaited(n, r) & accepted(r, w)


def is_busy(n: Any) -> Formula:
    return exists(Request, lambda r: is_open(n, r)) | exists(Request, Version, lambda r, w: has_won(n, r, w))


def is_tick(p: Any) -> Formula:
    return forall(Candidate, lambda n: ticks(p, n) >= 1)


election.in_use(Request, sent)
live = Liveness(election)
me = live.every("survivor", Candidate)
longest = live.every("longest", Real)
live.assume("one_runs", runs(me), "some candidate keeps running")
live.assume("leases_are_bounded", forall(Candidate, lambda n: lease_duration(n) <= longest), "no lease lasts for ever")
live.assume("supplies", exists(Version, lambda w: now < w) & exists(Passage, is_tick), "versions and time do not run out")
live.assume(
    "fresh_request",
    exists(Request, lambda r: ~sent(r) & ~empties(r) & (sender(r) == me) & (over(r) == observed_version(me))),
    "requests do not run out",
)
live.assume("clocks_are_read", forall(Candidate, lambda n: runs(n) >> (lag(n) <= renew_deadline(n) + rounding)), "clocks tick")
live.assume(
    "responses_arrive",
    forall(Candidate, Request, Version, lambda n, r, w: has_won(n, r, w) >> (since_write(n) <= response_delay)),
    "responses are no longer lost or delayed",
)
live.assume("others_rest", forall(Candidate, lambda n: runs(n) | was_paused(n) | ~guarded(n)), "the others have stopped")
live.stop("process_pause", "elector_start", "elector_release")
live.calms(
    "lease_get",
    lambda n, v: runs(n) & (v == now) & (v != observed_version(n)),
    "reads are fresh, and one of the same record does not restart the wait",
)
live.calms("elector_try", lambda n: runs(n) & ~is_busy(n), "requests no longer time out")
live.fair("lease_get", "n")
live.fair("elector_try", "n")
live.fair("lease_update", "r")
live.fair("elector_acquired", "n r w", only=lambda n: runs(n))
live.fair("time_passes", only=is_tick)
undecided = ~exists(Candidate, Request, Version, has_won)
is_current = observed_version(me) == now
may_try = is_current & (free(now) | holder(now, me) | expired(me))
live.leads_to(
    "a_candidate_leads",
    "As long as some candidate keeps running, each period without a running leader ends. That holds once its requests succeed"
    " in time, and no candidate is paused, starts or releases the Lease any more.",
    TRUE,
    exists(Candidate, lambda n: runs(n) & guarded(n)),
    rank=[
        those(undecided),
        those(Request, lambda r: undecided & sent(r) & (over(r) == now) & ~is_open(sender(r), r)),
        those(undecided & ~is_current),
        ite(undecided & ~may_try, greatest(longest - observed_age(me), zero) + 1, zero),
        those(undecided & ~is_busy(me)),
    ],
    helpful={
        "elector_acquired": has_won,
        "lease_get": lambda n: undecided & (n == me) & ~is_current,
        "time_passes": lambda: undecided & is_current & ~may_try,
        "elector_try": lambda n: undecided & (n == me) & may_try & ~is_busy(me),
        "lease_update": lambda r: undecided & is_open(me, r),
    },
    source="the purpose of client-go leaderelection.go",
)
