"""Runs that test the specification of elections: what must be possible, and what each guard and hypothesis prevents."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from kubeproof.models.election.actions import request_lease
from kubeproof.models.election.recovery import now, runs
from kubeproof.models.election.state import (
    TIMING,
    Candidate,
    Passage,
    Request,
    Version,
    accepted,
    clock_ratio,
    deposed,
    elapsed,
    election,
    empties,
    fencing_token,
    guarded,
    highest_token,
    holder,
    lease_duration,
    lease_version,
    longest_work,
    observed_version,
    over,
    release_time,
    renew_deadline,
    renew_wait,
    response_delay,
    retry_period,
    rounding,
    sender,
    sent,
    sent_as_leader,
    since_takeover,
    ticks,
    working,
    wrote,
    zero,
)
from kubeproof.models.hypotheses import CHECKS_HOLDER, ORDERLY_RELEASE
from kubeproof.models.logic import (
    Action,
    Formula,
    exists,
    forall,
    number,
)
from kubeproof.models.logic.specification import Axiom, Script

# ---- witnesses

pair = {"candidate": 2, "request": 3, "passage": 2, "version": 4}
"""Two candidates, enough for a takeover."""


def takes(n: int, r: int) -> list[Any]:
    """Candidate n requests the Lease by request r, acquires it, and receives the response."""
    return [("elector_try", {"n": n, "r": r}), ("lease_update", {"r": r}), ("elector_acquired", {"n": n, "r": r})]


def looks(n: int) -> Any:
    """Candidate n reads the current Lease."""
    return ("lease_get", {"n": n})


two_lead = exists(Candidate, lambda n, k: (n != k) & guarded(n) & guarded(k))
equal_clocks = (clock_ratio == number(1)) & forall(Passage, Candidate, Candidate, lambda p, n, k: ticks(p, n) == ticks(p, k))

election.sometimes(
    "failover",
    "A leader stops without releasing the Lease, and another candidate takes over when the lease has expired.",
    Script((*takes(0, 0), looks(1), ("elector_stop", {"n": 0}), "time_passes", *takes(1, 1)), pair),
    exists(Candidate, lambda n, k: (n != k) & guarded(n) & holder(lease_version(), n) & working(k)),
)
election.sometimes(
    "renewal",
    "A leader renews twice.",
    Script(
        (
            *takes(0, 0),
            *[("elector_try", {"n": 0, "r": 1}), ("lease_update", {"r": 1}), ("elector_renewed", {"n": 0})],
            *["time_passes", "elector_retry"],
            *[("elector_try", {"n": 0, "r": 2}), ("lease_update", {"r": 2}), ("elector_renewed", {"n": 0})],
        ),
        pair,
    ),
    exists(Candidate, Passage, lambda n, p: renew_wait(n) & (zero < ticks(p, n))),
)
election.sometimes(
    "handover",
    "A leader releases the Lease after its work has returned, another immediately acquires it and writes; the first restarts.",
    Script(
        (
            *takes(0, 0),
            *["work_write", "resource_write"],
            *[("elector_stop", {"n": 0}), ("elector_work_returned", {"n": 0})],
            *[("elector_release", {"n": 0, "r": 1}), ("lease_release", {"r": 1})],
            *[looks(1), *takes(1, 2), ("work_write", {"n": 1})],
            "resource_write",
            *[("elector_start", {"n": 0}), looks(0)],
        ),
        pair,
    ),
    exists(
        Candidate,
        lambda n, k: guarded(n) & (highest_token() == fencing_token(n)) & ~working(k) & holder(observed_version(k), n),
    ),
)
# Every run in which time diverges needs ever new versions, so it is no lasso. tests/models/test_endless_renewals.py proves
# that such a run meets the assumptions.
election.admits(
    "survivor_takes_the_lease",
    "A candidate acquires the Lease. The example ends during its first renewal, since an endless one would need endless"
    " versions.",
    Script((*takes(0, 0), "elector_try", "lease_update", "lease_get"), pair | {"candidate": 1, "passage": 1}),
    "a_candidate_leads",
)

# ---- mutants

stays_then_taken = Script(
    (
        *takes(0, 0),
        *[("elector_try", {"n": 0, "r": 1}), ("lease_update", {"r": 1}), looks(1), "time_passes", ("elector_renewed", {"n": 0})],
        *["time_passes", "elector_retry", "time_passes", "elector_lose", "time_passes"],
        *takes(1, 2),
    ),
    {"candidate": 2, "request": 3, "passage": 4, "version": 4},
    equal_clocks,
)
"""The response to the last renewal is late, the leader waits, retries, gives up and continues to work; then the lease expires."""


def timing(because: str, condition: Callable[[Candidate], Formula]) -> Axiom:
    """Replace the axiom `timing` by another condition."""
    return Axiom("timing", forall(Candidate, condition), because)


election.mutant(
    "lease_as_long_as_the_work",
    "The lease is exactly as long as the work may continue, which is just too short.",
    breaks="one_guarded_leader",
    axioms=[timing("the lease must be longer than the bound", lambda n: lease_duration(n) == clock_ratio * longest_work(n))],
    script=stays_then_taken,
)
election.mutant(
    "validation_of_client_go",
    "The durations only pass the checks of NewLeaderElector: a lease of 5 s, a renew deadline of 4.9 s, and a retry period of"
    " 4 s.",
    breaks="one_guarded_leader",
    axioms=[
        timing(
            "client-go accepts it",
            lambda n: (
                (lease_duration(n) == number(5))
                & (renew_deadline(n) == number("4.9"))
                & (retry_period(n) == number(4))
                & (release_time(n) == zero)
                & (response_delay == zero)
            ),
        )
    ],
    script=stays_then_taken,
)
election.mutant(
    "default_timing_with_slow_answers",
    "With the default lease of 15 s, renew deadline of 10 s and retry period of 2 s, a response takes 5 s: the leader works"
    " for 17 s.",
    breaks="one_guarded_leader",
    axioms=[
        timing(
            "the defaults of kube-controller-manager",
            lambda n: (
                (lease_duration(n) == number(15))
                & (renew_deadline(n) == number(10))
                & (retry_period(n) == number(2))
                & (release_time(n) == zero)
                & (response_delay == number(5))
            ),
        )
    ],
    script=stays_then_taken,
)
election.mutant(
    "release_before_cancel",
    "A leader releases the Lease before the context of its work has ended.",
    breaks="one_guarded_leader",
    without=["elector_release.context_has_ended", "elector_release.work_has_returned"],
    script=Script(
        (*takes(0, 0), ("elector_release", {"n": 0, "r": 1}), ("lease_release", {"r": 1}), looks(1), *takes(1, 2)),
        pair,
        equal_clocks,
    ),
)
election.never(
    "stale_release",
    "A release overwrites the current record without checking its holder.",
    breaks="release_only_own",
    without=["elector_release.own_record"],
    script=Script(
        (
            *[
                *takes(0, 0),
                looks(1),
                ("elector_stop", {"n": 0}),
                ("elector_work_returned", {"n": 0}),
                "time_passes",
                *takes(1, 1),
            ],
            *[("elector_release", {"n": 0, "r": 2}), ("lease_release", {"r": 2})],
        ),
        pair,
        equal_clocks,
    ),
)
election.never(
    "update_without_resource_version",
    "The API server applies updates without checking the version that they overwrite.",
    breaks="one_guarded_leader",
    without=["lease_update.resource_version"],
    script=Script(
        (
            *[("elector_try", {"n": 0, "r": 0}), ("elector_try", {"n": 1, "r": 1})],
            *[("lease_update", {"r": 0}), ("elector_acquired", {"n": 0})],
            *[("lease_update", {"r": 1}), ("elector_acquired", {"n": 1})],
        ),
        pair,
        equal_clocks,
    ),
)
election.mutant(
    "no_fencing",
    "The resource accepts every write: a former leader overwrites data of a later one.",
    breaks="no_write_of_a_former_leader",
    without=["resource_write.token_is_not_older"],
)

election.never(
    "lease_is_stolen",
    "A candidate takes the Lease of a leader before it has expired.",
    breaks="guarded_leader_holds",
    without=["elector_try.free_or_own_or_expired"],
    script=Script((*takes(0, 0), looks(1), *takes(1, 1)), pair),
)
election.never(
    "release_during_work",
    "A candidate sends its release, and then starts to work because the response to its earlier request arrives.",
    breaks="who_works_has_not_released",
    forgets=["elector_release.awaited"],
    script=Script(
        (*takes(0, 0)[:2], ("elector_release", {"n": 0}), ("elector_acquired", {"n": 0, "r": 0})),
        pair,
        ends=exists(Request, lambda r: sent(r) & (over(r) == now)),
    ),
)
takeover = (*takes(0, 0), "elector_stop", looks(1), "time_passes", *takes(1, 1))
both_write = Script((*takeover, ("work_write", {"n": 1}), "resource_write", ("work_write", {"n": 0}), "resource_write"), pair)
election.never(
    "token_is_reused",
    "Two leaders write with the same token.",
    breaks="token_of_one_leader",
    forgets=["elector_acquired.fencing_token"],
    script=replace(both_write, ends=exists(Candidate, Candidate, Version, lambda n, k, v: (n != k) & wrote(n, v) & wrote(k, v))),
)
election.never(
    "former_leader_writes",
    "A write of a former leader is accepted after one of its successor.",
    breaks="no_write_of_a_former_leader",
    without=["resource_write.token_is_not_older"],
    script=replace(both_write, ends=forall(Candidate, lambda n: wrote(n, fencing_token(n)))),
)
election.never(
    "lease_never_expires",
    "A leader crashes, and the other candidate waits for ever, as if it compared its clock with a renewTime far in the future.",
    breaks="a_candidate_leads",
    forgets=["time_passes.expired"],
    script=Script(
        (*takes(0, 0), "elector_stop", looks(1)),
        pair,
        equal_clocks & forall(Passage, Candidate, lambda p, n: elapsed(p, n) == ticks(p, n)),
        ends=forall(Candidate, lambda n: runs(n) >> ~working(n)),
        cycle=["time_passes"],
    ),
)


def declare_single_run() -> Callable[..., None]:
    """Return `elector_try` of a component that neither exits nor calls Run again when Run has returned."""

    def elector_try(do: Action, n: Candidate, r: Request) -> None:
        """A candidate requests the Lease, unless it has been leader and is no longer."""
        request_lease(do, n, r)
        has_led = exists(Request, Version, lambda s, w: (sender(s) == n) & accepted(s, w))
        do.require(guarded(n) | ~has_led, "run_has_not_returned")

    return elector_try


election.never(
    "elastic_agent_4542",
    "A leader that has stepped down stays up, but never campaigns again.",
    breaks="a_candidate_leads",
    actions=[declare_single_run()],
    script=Script(
        (*takes(0, 0), "elector_stop", looks(0), "time_passes"),
        pair,
        equal_clocks
        & forall(Passage, Candidate, lambda p, n: (elapsed(p, n) == ticks(p, n)) & (lease_duration(n) <= ticks(p, n))),
        ends=forall(Candidate, lambda n: runs(n) >> working(n)),
        cycle=["time_passes"],
    ),
)


def recovers(n: int, r: int) -> list[Any]:
    """Candidate n gets the Lease by request r, and waits for its next renewal."""
    return [*takes(n, r)[:-1], ("elector_recovered", {"n": n, "r": r})]


both_wait = Script((*recovers(0, 0), looks(1), *recovers(1, 1)), pair)
both_step_down = Script((*takes(0, 0), "elector_lose", looks(1), *takes(1, 1), ("elector_lose", {"n": 1})), pair)

election.never(
    "lease_is_stolen_between_renewals",
    "A candidate takes the Lease of a leader that waits for its next renewal.",
    breaks="guarded_leader_holds",
    without=["elector_try.free_or_own_or_expired"],
    script=both_wait,
)
election.never(
    "lease_is_stolen_before_work_ends",
    "A candidate takes the Lease of a leader that has stepped down, before the context of its work has ended.",
    breaks="guarded_leader_holds",
    without=["elector_try.free_or_own_or_expired"],
    script=both_step_down,
)
election.never(
    "two_leaders_wait",
    "Two leaders both wait for their next renewal.",
    breaks="one_guarded_leader",
    without=["elector_try.free_or_own_or_expired"],
    script=both_wait,
)
election.never(
    "two_leaders_step_down",
    "Two leaders have stepped down, and the context of neither has ended.",
    breaks="one_guarded_leader",
    without=["elector_try.free_or_own_or_expired"],
    script=both_step_down,
)

for name, leadership in ("release_outlasts_acquisition", takes(0, 2)), ("release_outlasts_recovery", recovers(0, 2)):
    election.never(
        name,
        "A leader sends its release and gets the Lease again, but that keeps its version, so the release can still be applied.",
        breaks="who_works_has_not_released",
        without=["lease_update.newer_version"],
        script=Script(
            (*takes(0, 0), "elector_stop", ("elector_release", {"n": 0, "r": 1}), *leadership),
            pair,
            ends=exists(Request, lambda r: empties(r) & (over(r) == now)),
        ),
    )

# ---- when a Lease fences

is_long = forall(Candidate, lambda n: clock_ratio * longest_work(n) < lease_duration(n))
for name, claim, leadership in (
    ("long_lease_is_stolen", "lease_fences", takes(0, 0)),
    ("write_follows_theft", "late_writes_are_bounded", recovers(0, 0)),
    ("last_write_follows_theft", "late_writes_are_bounded", [*takes(0, 0), "elector_lose"]),
):
    election.never(
        name,
        "A candidate takes a long Lease at the moment at which its holder sends a write, and writes itself.",
        breaks=claim,
        without=["elector_try.free_or_own_or_expired"],
        script=Script(
            (*leadership, "work_write", looks(1), *takes(1, 1), ("elector_stop", {"n": 1}), ("work_write", {"n": 1})),
            pair,
            is_long,
        ),
    )

last_write = (*stays_then_taken.steps[:11], *takes(1, 2), "time_passes", "elector_lose", "time_passes", ("work_write", {"n": 0}))
"""A leader gets a late response, gives up its next renewal, and still writes after the takeover."""
has_default_timers = forall(
    Candidate,
    lambda n: (lease_duration(n) == 15) & (renew_deadline(n) == 10) & (retry_period(n) == 2) & (release_time(n) == 0),
)
election.sometimes(
    "write_two_seconds_after_takeover",
    "With the default timers and a response that takes 5 s, a former leader sends a write 2 s after the takeover.",
    Script(
        last_write,
        {**stays_then_taken.sizes, "passage": 5},
        equal_clocks & has_default_timers & (response_delay == 5) & (rounding == 0),
    ),
    exists(Candidate, lambda n: deposed(n) & sent_as_leader(n) & (since_takeover(n) == 2)),
    without=[TIMING],
)

# ---- runs without a hypothesis

election.needs(TIMING, "The lease expires while its holder still works.", breaks="guarded_leader_holds", script=stays_then_taken)
election.needs(
    ORDERLY_RELEASE,
    "A leader releases the Lease, and works on.",
    breaks="guarded_leader_holds",
    script=Script((*takes(0, 0), ("elector_release", {"n": 0, "r": 1}), "lease_release"), pair, equal_clocks),
)
late_release = ("elector_work_returned", {"n": 0}), ("elector_release", {"n": 0, "r": 2}), ("lease_release", {"r": 2})
election.needs(
    CHECKS_HOLDER,
    "A former leader releases the Lease of its successor, and acquires it while that still works.",
    breaks=("guarded_leader_holds", "one_guarded_leader"),
    script=Script((*takeover, *late_release, looks(0), *takes(0, 3)), pair | {"request": 4, "version": 5}, equal_clocks),
)

# ---- guards that are redundant for safety

for guard, because in {
    "elector_renewed.awaited": "a leader may wait after any timely response, as its time limit counts from the last write",
    "elector_stop.leads": "a candidate that is not leader has no context to end",
    "elector_release.new_request": "each request is sent once; a repeated one could not be applied",
    "elector_release.context_has_ended": "work_has_returned implies it; client-go releases before it ends the context",
    "resource_write.sent": "only sent writes can be accepted; one without a sender would be harmless",
}.items():
    election.needs_not(guard, because)
