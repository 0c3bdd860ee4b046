"""The formulas behind `kubeproof failover --lease`, which evaluates the settings of client-go's leader election.

From the lease duration, renew deadline and retry period they give how long there is no leader after each kind of failure, for
how long there may be two, and the longest outage of the API server that a leader survives.

The times follow from client-go's tools/leaderelection. A leader sleeps for a retry period after each renewal, and then attempts
the next one every retry period until the renew deadline. A candidate sleeps for 1 to 2.2 retry periods between its attempts, and
counts the lease duration from the attempt at which it has observed the last renewal. All times are in seconds.

A takeover after a crash takes at most the lease duration + 4.4 * the retry period, since a standby can lose one sleep before it
observes the last renewal, and one after the expiry.

The takeover is slower if the leader's machine falls silent while the standbys are connected to its API server through a
balancer. They are then left on dead connections, which client-go drops after 45 seconds. They are assumed to reach a healthy
server next.

A leader that is cut off keeps working until it gives up. Each of its requests times out after half of the renew deadline, but
not before a second.

When kube-scheduler gives up, it tries to release its Lease, as it does when it is stopped, and keeps working until that attempt
has ended. In a partition, this takes one more timeout. If the read that precedes the release gets a response, but the write
does not, it takes a whole renew deadline.

A request that is lost blocks the leader until it times out. So an outage that loses requests can cost the Lease even if it is
shorter than `compute_survivable_outage` says.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from math import ceil, floor
from typing import NamedTuple

from kubeproof.impl.control_plane.keepalive import DEAD_CONNECTION_MS, IDLE_MS

JITTER_FACTOR = Fraction(6, 5)
ZERO = Fraction(0)
DEAD_CONNECTION_S = Fraction(DEAD_CONNECTION_MS, 1000)
IDLE_S = Fraction(IDLE_MS, 1000)


@dataclass(frozen=True, slots=True)
class Timing:
    """The fields of a LeaderElectionConfig. Raises ValueError for those with which no candidate can become leader."""

    lease_duration: Fraction = Fraction(15)
    renew_deadline: Fraction = Fraction(10)
    retry_period: Fraction = Fraction(2)
    release_on_cancel: bool = False

    def __post_init__(self) -> None:
        if self.lease_duration <= self.renew_deadline:
            values = f"{float(self.lease_duration):g}s and {float(self.renew_deadline):g}s"
            raise ValueError(f"lease duration must be greater than renew deadline, got {values}")
        if self.renew_deadline <= self.retry_period * JITTER_FACTOR:
            values = f"{float(self.renew_deadline):g}s and {float(self.retry_period):g}s"
            least = f"retry period * jitter factor ({float(JITTER_FACTOR):g})"
            raise ValueError(f"renew deadline must be greater than {least}, got {values}")
        if self.lease_duration < 1:
            raise ValueError("lease duration must be at least 1s: the API server rejects a Lease of 0 seconds")

    @property
    def request_timeout(self) -> Fraction:
        """The timeout of the client of the Lease (client-go, resourcelock.NewFromKubeconfig)."""
        return max(Fraction(self.renew_deadline, 2), Fraction(1))


class Span(NamedTuple):
    """The earliest and the latest time at which something happens."""

    first: Fraction
    last: Fraction


class Failure(NamedTuple):
    """A kind of failure. `alone` is the time without a leader, and `together` the longest time with two, or None if never."""

    name: str
    alone: Span
    together: Fraction | None
    may_be_permanent: bool = False
    """Whether the time without a leader may also never end."""


def analyze_failures(options: Timing, clock_ratio: Fraction = Fraction(1)) -> Iterator[Failure]:
    """Yield the times for each kind of failure. `clock_ratio` is the rate of the fastest clock over that of the slowest.

    A slow API server responds to a renewal just within the timeout, and then to no write.
    """
    cycle = Span(ZERO, options.retry_period)
    taken = compute_takeover_time(options)
    stopped = compute_step_down_time(options)
    crash = analyze_handover("crash", cycle, taken, clock_ratio)._replace(together=None)
    yield crash
    yield Failure("release", Span(ZERO, compute_longest_sleep(options) * clock_ratio), None)
    yield analyze_handover("pause", cycle, taken, clock_ratio)._replace(together=options.renew_deadline * clock_ratio)
    yield analyze_handover("partition", stopped, taken, clock_ratio)
    yield analyze_handover("slow API server", Span(stopped.first, compute_longest_work(options)), taken, clock_ratio)
    # The leader's machine takes the candidates' connections with it. Only on new ones may they observe its last renewal.
    reconnected = DEAD_CONNECTION_S - min(compute_longest_sleep(options), IDLE_S)
    leaderless = Span(max(crash.alone.first, reconnected), DEAD_CONNECTION_S * clock_ratio + crash.alone.last)
    yield Failure("dead connections", leaderless, None)


def analyze_component(options: Timing, clock_ratio: Fraction) -> list[Failure]:
    """Return the failures of a program. For one that does not release its Lease, SIGTERM is as good as a crash."""
    crash, release, *others = analyze_failures(options, clock_ratio)
    stop = release if options.release_on_cancel else crash
    return [crash, stop._replace(name="SIGTERM"), *others]


def analyze_handover(name: str, ends: Span, starts: Span, ratio: Fraction) -> Failure:
    """Return the gap and overlap between one leader's end and the next one's start, under the worst drift of clocks."""
    overlap = ends.last * ratio - starts.first
    leaderless = Span(max(starts.first - ends.last * ratio, ZERO), starts.last * ratio - ends.first)
    return Failure(name, leaderless, overlap if overlap >= 0 else None)


def compute_takeover_time(options: Timing) -> Span:
    """Return the time from the last renewal to the start of another leader.

    At worst a candidate sleeps twice: until it observes that renewal, and from an attempt just before the expiry to the next.
    """
    lease = Fraction(floor(options.lease_duration))  # leaseDurationSeconds
    retry = options.retry_period
    sleep = compute_longest_sleep(options)
    # Candidates compare records as JSON, whose times have whole seconds: further renewals in the same second are not observed.
    unobserved = _count_periods_before(Fraction(1), retry) * retry
    return Span(max(lease, retry) - unobserved, sleep + (lease + sleep if lease > retry else sleep))


def compute_shortest_pause(options: Timing) -> Fraction:
    """Return the least time from a leader's last action to its successor's first. Its Lease may be a retry period old."""
    return max(ZERO, compute_takeover_time(options).first - options.retry_period)


def compute_step_down_time(options: Timing) -> Span:
    """Return the time from the last renewal until a leader that cannot reach the API server stops its work."""
    steps_down = options.retry_period + options.renew_deadline
    if not options.release_on_cancel:
        return Span(steps_down, steps_down)
    # The work continues during the release, which ends when its first request times out.
    return Span(steps_down, steps_down + min(options.request_timeout, options.renew_deadline))


def compute_longest_work(options: Timing) -> Fraction:
    """Return the longest time from a stored renewal until a leader that is not paused stops its work, by its own clock."""
    work = options.request_timeout + options.retry_period + options.renew_deadline
    if options.release_on_cancel:  # The release may get a late response to its read, and none to its write.
        return work + options.renew_deadline
    return work


def compute_fencing_margin(options: Timing, clock_ratio: Fraction) -> Fraction:
    """Return by how much the Lease outlasts a leader's work, on the fastest clock.

    The Lease fences each request that takes less. Any other is applied at most by the difference after the takeover. These are
    the theorems `lease_fences` and `late_writes_are_bounded` of models/election.
    """
    return compute_takeover_time(options).first - clock_ratio * compute_longest_work(options)


def compute_survivable_outage(options: Timing, clock_ratio: Fraction = Fraction(1)) -> Fraction:
    """Return the length below which the leader survives every outage in which its requests fail immediately.

    The worst outage starts with a renewal. It must end before the last attempt that precedes both the renew deadline and the
    earliest takeover.
    """
    retry = options.retry_period
    before_takeover = (
        _count_periods_before(compute_takeover_time(options).first, retry * clock_ratio) - 1
    )  # the first one is the leader's sleep
    return max(0, min(_count_periods_before(options.renew_deadline, retry), before_takeover)) * retry


def compute_longest_sleep(options: Timing) -> Fraction:
    """Return the longest time between two attempts of a candidate."""
    return options.retry_period * (1 + JITTER_FACTOR)


def _count_periods_before(end: Fraction, period: Fraction) -> int:
    """Count the whole periods that end before this time."""
    return ceil(Fraction(end) / period) - 1
