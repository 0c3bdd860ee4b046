"""The local clock: the effect of time on an elector, and the time until a timer is due."""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.impl.election.options import Options
from kubeproof.impl.election.state import ElectorState, Phase


def advance(options: Options, state: ElectorState, ticks: int) -> ElectorState:
    """Advance the local clock by some ticks. Timers that become due do not fire here."""
    deadline_left = max(0, state.deadline_left - ticks)
    return state._replace(
        request_left=max(0, state.request_left - ticks),
        observed_age=min(state.observed_age + ticks, _observed_age_max(options, state)),
        waited=min(state.waited + ticks, _wait_max(options, state)),
        deadline_left=deadline_left,
        retry_ready=deadline_left > 0 and (state.retry_ready or _ticker_ticks(options, state, ticks)),
        recovery_left=max(0, state.recovery_left - ticks),
        wall_time=None if state.wall_time is None else state.wall_time + ticks,
    )


def _observed_age_max(options: Options, state: ElectorState) -> int:
    """Return the age at which `observed_age` stops counting: the record has expired by then, and a leader is unhealthy."""
    if state.observed_record.lease_duration == 0:
        return 0
    age = state.observed_record.lease_duration
    if options.bugs.own_lease_duration_used:
        age = max(age, options.lease_duration)
    if options.watchdog_timeout is not None:
        age = max(age, options.lease_duration + options.watchdog_timeout + 1)
    return age


def _wait_max(options: Options, state: ElectorState) -> int:
    if state.phase is Phase.ACQUIRE_WAIT:
        return options.acquire_wait_max
    return options.retry_period if state.phase in (Phase.RENEW_WAIT, Phase.RECOVER_WAIT) else 0


def _ticker_ticks(options: Options, state: ElectorState, ticks: int) -> bool:
    """Whether the retry ticker fires within the next ticks.

    The ticker starts together with the deadline. Any number of missed ticks counts as one.
    """
    if state.phase not in (Phase.RENEW, Phase.RENEW_RETRY):
        return False
    elapsed = options.renew_deadline - state.deadline_left
    return (elapsed + ticks) // options.retry_period > elapsed // options.retry_period


SLEEPING = (Phase.ACQUIRE_WAIT, Phase.RENEW_WAIT, Phase.RECOVER_WAIT)
RECOVERING = (Phase.RECOVER, Phase.RECOVER_WAIT)


class Timer(NamedTuple):
    """A field of the state that changes with time. Its `marks` are the elapsed ticks at which the elector's behaviour changes.

    Between two marks only other timers matter; at the last one the field stops changing.
    """

    field: str
    marks: tuple[int, ...]
    counts_down: bool = False
    """The field holds the ticks that are left until the last mark."""

    def elapsed(self, value: int) -> int:
        """Return the ticks that have passed when the field has this value."""
        return self.marks[-1] - value if self.counts_down else value

    def value(self, elapsed: int) -> int:
        """Return the field's value after this many ticks."""
        return self.elapsed(elapsed)  # the conversion is its own inverse in both directions


def timers(options: Options, state: ElectorState) -> Iterator[Timer]:
    """Yield the running timers.

    Steps, `advance` and `slack` depend on the values of these timers only through the marks that have passed.
    """
    if expiry := _observed_age_max(options, state):
        durations = {state.observed_record.lease_duration, expiry}
        if options.bugs.own_lease_duration_used:
            durations.add(options.lease_duration)
        yield Timer("observed_age", tuple(sorted(durations)))
    if longest := _wait_max(options, state):
        yield Timer("waited", tuple(sorted({options.retry_period, longest})))
    if state.deadline_left:
        tickers = state.phase in (Phase.RENEW, Phase.RENEW_RETRY)
        ticks = range(options.retry_period, options.renew_deadline, options.retry_period) if tickers else ()
        yield Timer("deadline_left", (*ticks, options.renew_deadline), counts_down=True)
    if state.recovery_left:
        yield Timer("recovery_left", (options.recovery_deadline,), counts_down=True)
    if state.request_left:
        yield Timer("request_left", (options.request_timeout,), counts_down=True)


def retry_is_due(options: Options, state: ElectorState) -> bool:
    """Whether the sleep between two attempts may end."""
    if state.phase is Phase.RENEW_RETRY:
        return state.retry_ready
    return state.phase in SLEEPING and state.waited >= options.retry_period


def deadline_has_passed(options: Options, state: ElectorState) -> bool:
    """Whether the renew deadline or the recovery deadline has passed and ends the current phase."""
    if state.phase is Phase.RENEW and options.bugs.deadline_waits_for_answer:
        return False
    if recovery_has_failed(options, state):
        return True
    return state.phase in (Phase.RENEW, Phase.RENEW_RETRY, Phase.RECOVER, Phase.RELEASE) and state.deadline_left == 0


def recovery_has_failed(options: Options, state: ElectorState) -> bool:
    """Whether the recovery deadline has passed."""
    return state.phase in RECOVERING and options.recovery_deadline > 0 and state.recovery_left == 0


def slack(options: Options, state: ElectorState) -> int | None:
    """Return the number of ticks until a timer fires at the latest; None means that no timer runs.

    At 0 the elector must handle RETRY, DEADLINE_EXCEEDED or REQUEST_FAILED now. If time advances only within the slack of all
    electors, an exploration covers processes that are never paused.
    """
    bounds = []
    if state.phase in SLEEPING:
        bounds.append(_wait_max(options, state) - state.waited)
    if state.phase is Phase.RENEW_RETRY:
        elapsed = options.renew_deadline - state.deadline_left
        bounds.append(0 if state.retry_ready else options.retry_period - elapsed % options.retry_period)
    if state.phase in RECOVERING and options.recovery_deadline:
        bounds.append(state.recovery_left)
    if state.phase in (Phase.RENEW_RETRY, Phase.RECOVER, Phase.RELEASE) or (
        state.phase is Phase.RENEW and not options.bugs.deadline_waits_for_answer
    ):
        bounds.append(state.deadline_left)
    if state.request is not None and options.request_timeout:
        bounds.append(state.request_left)
    return min(bounds, default=None)
