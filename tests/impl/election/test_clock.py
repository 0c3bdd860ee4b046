"""The timers of an elector, with client-go's defaults: a lease of 15 s, a renew deadline of 10 s and retries every 2 s."""

import pytest

from kubeproof.impl.election import Bugs, ElectorState, LeaderElectionRecord, Options, Phase, Request, Verb
from kubeproof.impl.election.clock import Timer, advance, deadline_has_passed, slack, timers

OBSERVED = ElectorState(observed_record=LeaderElectionRecord("a", 12))
ASKING = ElectorState(Phase.ACQUIRE, Request("a", 0, Verb.GET), request_left=3)
RECOVERY = {"recovery": True, "recovery_deadline": 20}
WAITS_FOR_ANSWER = {"bugs": Bugs(deadline_waits_for_answer=True)}


@pytest.mark.parametrize(
    ("options", "state", "ticks"),
    [
        ({}, ElectorState(), None),
        ({}, ASKING, None),
        ({"request_timeout": 5}, ASKING, 3),
        ({"request_timeout": 5}, ElectorState(), None),
        ({}, ElectorState(Phase.ACQUIRE_WAIT, waited=1), 3),  # the jitter adds up to 120 %
        ({}, ElectorState(Phase.RENEW_WAIT, waited=1), 1),
        ({}, ElectorState(Phase.RENEW, deadline_left=7), 7),
        (WAITS_FOR_ANSWER, ElectorState(Phase.RENEW, deadline_left=7), None),
        ({}, ElectorState(Phase.RENEW_RETRY, deadline_left=8), 2),
        ({"retry_period": 4}, ElectorState(Phase.RENEW_RETRY, deadline_left=5), 3),
        ({"retry_period": 4}, ElectorState(Phase.RENEW_RETRY, deadline_left=1), 1),
        ({}, ElectorState(Phase.RENEW_RETRY, deadline_left=7, retry_ready=True), 0),
        ({}, ElectorState(Phase.RELEASE, deadline_left=4), 4),
        ({"recovery": True}, ElectorState(Phase.RECOVER, deadline_left=7), 7),
        (RECOVERY, ElectorState(Phase.RECOVER, deadline_left=7, recovery_left=3), 3),
        (RECOVERY, ElectorState(Phase.RENEW, deadline_left=7), 7),
    ],
)
def test_the_time_until_the_next_timer(options, state, ticks):
    assert slack(Options(**options), state) == ticks


@pytest.mark.parametrize(
    ("options", "state", "marks"),
    [
        ({}, ElectorState(), {}),
        ({}, OBSERVED, {"observed_age": (12,)}),
        ({"watchdog_timeout": 3}, OBSERVED, {"observed_age": (12, 19)}),
        ({"bugs": Bugs(own_lease_duration_used=True)}, OBSERVED, {"observed_age": (12, 15)}),
        ({"lease_duration": 11, "bugs": Bugs(own_lease_duration_used=True)}, OBSERVED, {"observed_age": (11, 12)}),
        ({}, ElectorState(Phase.ACQUIRE_WAIT), {"waited": (2, 4)}),
        ({}, ElectorState(Phase.RENEW, deadline_left=7), {"deadline_left": (2, 4, 6, 8, 10)}),
        ({}, ElectorState(Phase.RELEASE, deadline_left=7), {"deadline_left": (10,)}),
        (RECOVERY, ElectorState(Phase.RECOVER_WAIT, recovery_left=3), {"waited": (2,), "recovery_left": (20,)}),
        ({"request_timeout": 5}, ASKING, {"request_left": (5,)}),
    ],
)
def test_running_timers_count_up_to_their_last_mark(options, state, marks):
    options = Options(**options)
    assert {timer.field: timer.marks for timer in timers(options, state)} == marks
    for timer in timers(options, state):
        now, soon, late = (timer.elapsed(getattr(advance(options, state, ticks), timer.field)) for ticks in (0, 1, 99))
        assert (soon, late) == (now + 1, timer.marks[-1])


def test_a_timer_counts_up_or_down():
    assert Timer("waited", (2, 10)).value(3) == 3
    assert Timer("deadline_left", (2, 10), counts_down=True).value(3) == 7


@pytest.mark.parametrize(
    ("phase", "left", "ticks", "is_ready"),
    [(Phase.RENEW, 10, 1, False), (Phase.RENEW, 9, 1, True), (Phase.RENEW, 2, 2, False), (Phase.RELEASE, 10, 2, False)],
)
def test_the_ticker_of_retries_runs_from_the_start_of_a_renewal_to_its_deadline(phase, left, ticks, is_ready):
    assert advance(Options(), ElectorState(phase, deadline_left=left), ticks).retry_ready is is_ready


@pytest.mark.parametrize(
    ("options", "phase", "ends"),
    [
        ({}, Phase.RENEW, True),
        ({}, Phase.ACQUIRE, False),
        (WAITS_FOR_ANSWER, Phase.RENEW, False),
        (WAITS_FOR_ANSWER, Phase.RENEW_RETRY, True),
        (RECOVERY, Phase.RECOVER_WAIT, True),
        (RECOVERY, Phase.RENEW_WAIT, False),
        ({"recovery": True}, Phase.RECOVER_WAIT, False),
    ],
)
def test_the_phases_that_a_deadline_ends(options, phase, ends):
    assert deadline_has_passed(Options(**options), ElectorState(phase)) is ends
