"""Finds out for how long client-go, too, would have gone on acting as leader without a valid lock.

The proof assumes that no process is paused, that responses are prompt, that the timers leave a margin, and that only candidates
write the lock. Some tests break these assumptions. A leader then has as long as client-go needs to notice, and no longer
(findings/client-go-leader-election.md).

- After a pause, or a response that took over a second, it has the longer of the lease duration and (retry period + 2 * renew
  deadline). With timers of 15, 10 and 2 s, that is 22 s.
- After its last renewal, if the lease duration is at most retry period + 2 * renew deadline, it has retry period + 2 * renew
  deadline.
- After its release of the lock, it has a second after the response, for which it may wait for one renew deadline.
- After the deletion of its lock, it has the time until that lock would have expired.
"""

from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.election.trace.changes import list_changes
from kubeproof.conformance.systems.election.trace.events import Exchange, Trace
from kubeproof.conformance.systems.election.trace.steps import EARLY_RELEASE, Rejection

PAUSED = "paused_leader"
DELAYED = "delayed_response"
UNSAFE_TIMERS = "unsafe_timers"
DELETED = "deleted_lock"
RELEASES_FIRST = "release_before_cancel"
NEEDS_PINGS = "waits_for_ping"
HAZARDS = {
    PAUSED: "A leader that was paused is active until it notices that its lock has expired.",
    DELAYED: "After a delayed response to its write, a candidate acts as leader with an expired lock.",
    UNSAFE_TIMERS: "The lease is no longer than a retry period and two renew deadlines, for which a leader may stay active.",
    DELETED: "When the lock is deleted, another candidate becomes leader before the present one notices.",
    RELEASES_FIRST: "A leader releases the lock just before it ends its work.",
    NEEDS_PINGS: "A request has no timeout, so only a failed ping of HTTP/2 ends it. The test's server has no HTTP/2.",
}
"""The effect of each hazard that `--forbid` accepts."""

PROMPT_MS = 1000
"""A response within this time is not delayed, and a process that acts within this time acts immediately."""


class Overrun(NamedTuple):
    """The time in which a candidate acts as leader without a valid lock. A `hazard` may allow that up to `allowed_ms`."""

    end: int
    """The index of the event that ends it, or that of the last event."""
    end_ms: int
    allowed_ms: float
    hazard: str


def measure_overrun(trace: Trace, rejection: Rejection) -> Overrun:
    """Return the overrun that starts with a rejection."""
    changes = list_changes(trace)
    end = len(trace.events) - 1
    for index in range(rejection.position, len(trace.events)):
        event = trace.events[index]
        if event.actor == rejection.actor and (event.ends_work or (index in changes and changes[index].is_holding)):
            end = index
            break
    if rejection.guard == EARLY_RELEASE:
        return Overrun(end, trace.events[end].time_ms, _allow_release(trace, rejection), RELEASES_FIRST)
    return Overrun(end, trace.events[end].time_ms, *_allow_expiry(trace, rejection))


def _allow_release(trace: Trace, rejection: Rejection) -> float:
    """client-go ends the work when the release has returned, which it does by the renew deadline."""
    deadline_ms = rejection.time_ms + 1000 * trace.options.timers.renew
    for exchange in trace.list_exchanges(rejection.actor):
        if exchange.write is trace.events[rejection.position] and exchange.ending and not exchange.has_failed:
            return min(deadline_ms, exchange.ending.time_ms) + PROMPT_MS
    return deadline_ms + PROMPT_MS


def _allow_expiry(trace: Trace, rejection: Rejection) -> tuple[float, str]:
    """client-go's timers start when the response to its write arrives, and do not run during a pause."""
    allowed_ms: float = rejection.time_ms
    hazard = ""
    write = rejection.write
    if write is None:
        return allowed_ms, hazard
    timers = trace.options.timers
    longest_ms = 1000 * (timers.retry + 2 * timers.renew)
    grace_ms = max(longest_ms, write.duration_ms)
    for event in trace.events:
        if event.actor != rejection.actor or not write.time_ms <= event.time_ms <= allowed_ms:
            continue
        if event.action == "response" and event.args.request == write.args.request and 200 <= (event.args.code or 0) < 300:
            if event.time_ms > write.time_ms + PROMPT_MS:
                allowed_ms = max(allowed_ms, event.time_ms + grace_ms)
                hazard = DELAYED
            elif longest_ms >= 1000 * timers.lease and write.duration_ms >= 1000 * timers.lease:
                allowed_ms = max(allowed_ms, event.time_ms + longest_ms)
                hazard = UNSAFE_TIMERS
        elif event.args.signal == "SIGSTOP":
            allowed_ms = inf
            hazard = PAUSED
        elif event.args.signal == "SIGCONT" and allowed_ms == inf:
            allowed_ms = max(rejection.time_ms, event.time_ms + grace_ms)
    return allowed_ms, hazard


def is_saved_by_pings(trace: Trace, pending: list[Exchange], deadline_ms: float) -> bool:
    """Return whether all these requests hang on dead connections, which the driver's pings would have closed in time."""
    pings = trace.options.pings
    if pings is None or not pending or any(exchange.request.args.fault != "hanging" for exchange in pending):
        return False
    if deadline_ms == inf:
        return True
    return pings.closed_ms is not None and pending[0].request.time_ms + pings.closed_ms <= deadline_ms
