"""Upper bounds on the time until one candidate has the Lease of another, which has either expired or been released.

kube-scheduler, kube-vip, Talos and an operator with `election: {release-on-cancel: true}` release their Lease when they get
SIGTERM. A standby then becomes leader within 2.2 retry periods (4.4 s for a period of 2 s), however long the lease duration is.

The release is a write, so it needs the API. If the leader may lack the API at that moment, as when its whole control-plane node
stops, the maximum is that of a crash.
"""

from bisect import bisect_left
from collections.abc import Sequence
from functools import cache
from math import floor
from operator import attrgetter

from kubeproof.conformance.outages.bounds.servers import LATENCY_S
from kubeproof.conformance.outages.inputs.periods import Period, Work
from kubeproof.conformance.systems.election.failover_time import (
    Timing,
    compute_longest_sleep,
    compute_step_down_time,
    compute_takeover_time,
)


class Succession:
    """A candidate that may follow a leader. Its `obstacles` are its own outages, united."""

    def __init__(
        self, leader: Timing, successor: Timing, obstacles: Sequence[Period], late_renewals: Sequence[Period], restart_s: float
    ) -> None:
        expired_s, released_s, step_down_s = _bound_waits(leader, successor)
        self._obstacles = obstacles
        self._exit_s = step_down_s + restart_s + LATENCY_S
        self._after_expiry = Work(expired_s, [*obstacles, *late_renewals])
        self._after_release = Work(released_s, obstacles)

    def bound(self, outage: Period, *, is_released: bool = False, must_exit: bool = False) -> Period:
        """Return the period from an outage of the leader until the candidate leads. The leader itself `must_exit` first."""
        # Whoever has been leader during an outage exits, and competes again only after its restart.
        number = bisect_left(self._obstacles, outage.start, key=attrgetter("start"))
        last = self._obstacles[number - 1] if number else None
        if must_exit:
            last = outage
        wait = Period(outage.start, outage.start)
        if last and last.start + self._exit_s > outage.start:
            wait = Period(outage.start, last.start + self._exit_s, last.cause)
        work = self._after_release if is_released else self._after_expiry
        return work.finish(wait)


@cache
def bound_takeover_seconds(timing: Timing) -> float:
    """Return the longest time in which a candidate that reaches the API takes a Lease that nobody renews."""
    return float(compute_takeover_time(timing).last) + LATENCY_S


@cache
def _bound_waits(leader: Timing, successor: Timing) -> tuple[float, float, float]:
    """Return the seconds in which a successor takes an abandoned Lease, takes a released one, and gives up its own."""
    # A candidate obeys the duration that the leader has written into the Lease.
    expired_s = bound_takeover_seconds(successor) + floor(leader.lease_duration) - floor(successor.lease_duration)
    return expired_s, float(compute_longest_sleep(successor)) + LATENCY_S, float(compute_step_down_time(successor).last)
