"""The configuration of an elector (client-go, LeaderElectionConfig), and options that fix its documented defects."""

from dataclasses import dataclass
from fractions import Fraction
from math import ceil

from kubeproof.impl.election.bugs import NO_BUGS, Bugs

JITTER_FACTOR = Fraction(6, 5)


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """The settings of one candidate.

    Durations count in ticks of the candidate's clock. With ticks of a second the defaults are client-go's.

    - `release_on_cancel` releases the lease when Run ends, for whatever reason.
    - `restart` calls Run again with a new elector of the same identity, as programs do that call it in a loop. An elector
      itself is one-shot.
    - `request_timeout` is the timeout of the HTTP client; 0 means none. The control plane's components use half of the renew
      deadline.
    - `watchdog_timeout` is the time that HealthzAdaptor adds to the lease duration before it reports a leader as unhealthy;
      None means no watchdog.
    - `slow_drain` lets the guarded work continue after its context was cancelled, until it returns.
    - `fencing` keeps a fencing token for the guarded work (lease.fenced_write).
    - `fast_path` lets a leader update without a get (since k/k#122069).
    - `release_gets_first` makes a release read the Lease first, as in client-go since v0.34 (k/k#132849). Earlier versions
      update immediately, with the remembered version.
    - `release_retries` repeats such a release after a conflict, as client-go does since v0.37.
    - `coordinated` only renews a Lease that the API server has granted (coordinator.py), and never creates or takes one.
    - `recovery` (v0.38, alpha) keeps Run going after a lost renewal: it tries to renew the lease, but never to acquire it
      again, for at most `recovery_deadline` (0 means no limit). The guarded context continues in the meantime.
    - `write_gate` (v0.38, alpha) sends the writes of the guarded work through clients that reject them while the elector does
      not lead. With `recovery` the gate closes when a renewal is lost and before a release; without it, only when Run returns.

    Documented defects of client-go's elector, each with the option that fixes it:

    - A release reads the Lease, ignores the holder that it reads, and clears it (v0.34 to v0.37): `release_only_own`.
    - A leader that has lost its lease releases it, for up to a renew deadline, before it cancels the guarded context:
      `cancel_before_release`. Even then the guarded work may not have returned: `drain_before_release` also waits for that.
    - Timing that allows two leaders is accepted: `validated_timing` rejects it, under two assumptions. `clock_ratio_max` is the
      rate of the fastest clock divided by that of the slowest. `response_delay_max` is the time from the application of a write
      to its response, in ticks of the leader's clock. It is at most `request_timeout`; without a timeout it is unbounded while
      the lease is acquired.
    """

    lease_duration: int = 15
    renew_deadline: int = 10
    retry_period: int = 2
    jitter_factor: Fraction = JITTER_FACTOR
    release_on_cancel: bool = False
    restart: bool = False
    request_timeout: int = 0
    watchdog_timeout: int | None = None
    slow_drain: bool = False
    fencing: bool = False
    fast_path: bool = True
    release_gets_first: bool = True
    release_only_own: bool = False
    cancel_before_release: bool = False
    drain_before_release: bool = False
    recovery: bool = False
    recovery_deadline: int = 0
    write_gate: bool = False
    validated_timing: bool = False
    clock_ratio_max: Fraction = Fraction(1)
    response_delay_max: int = 0
    bugs: Bugs = NO_BUGS
    release_retries: bool = True
    coordinated: bool = False

    def __post_init__(self) -> None:
        problems = (
            (self.lease_duration <= self.renew_deadline, "lease duration must be greater than renew deadline"),
            (
                self.renew_deadline <= self.retry_period * JITTER_FACTOR,
                "renew deadline must be greater than retry period * jitter factor",
            ),
            (self.lease_duration < 1, "lease duration must be greater than zero"),
            (self.renew_deadline < 1, "renew deadline must be greater than zero"),
            (self.retry_period < 1, "retry period must be greater than zero"),
            (self.jitter_factor < 0, "jitter factor must not be negative"),
            (self.request_timeout < 0, "request timeout must not be negative"),
            (self.recovery_deadline < 0, "recovery deadline must not be negative"),
            (self.recovery_deadline > 0 and not self.recovery, "a recovery deadline needs recovery"),
            (self.clock_ratio_max < 1, "clock ratio must be at least one"),
            (self.response_delay_max < 0, "response delay must not be negative"),
            (
                self.validated_timing and not self.timing_is_safe,
                "lease duration must be greater than clock ratio * (longest guarded time + response delay)",
            ),
        )
        for wrong, text in problems:
            if wrong:
                raise ValueError(text)

    @property
    def acquire_wait_max(self) -> int:
        """The longest pause between two attempts to acquire, in ticks; the shortest is the retry period."""
        return self.retry_period + int(self.retry_period * self.jitter_factor)

    @property
    def cancels_first(self) -> bool:
        """Whether the guarded context has ended when the release begins.

        This includes a release that waits for the work, because the work returns only after its context has ended.
        """
        return self.cancel_before_release or self.drain_before_release or not self.release_on_cancel

    @property
    def stops_first(self) -> bool:
        """Whether the guarded work can no longer write when the release begins: its context has ended or the gate is closed."""
        return self.cancels_first or (self.recovery and self.write_gate)

    @property
    def guarded_ticks_max(self) -> int:
        """The longest time from a renewal to the end of the guarded context, in ticks of the leader's clock, without pauses.

        The deadline does not run while the leader sleeps between renewals, so both times add up.
        """
        release = 0 if self.stops_first else self.renew_deadline
        return self.retry_period + self.renew_deadline + release

    @property
    def safe_lease_duration(self) -> int:
        """The shortest lease duration with which no other candidate takes an unreleased lease before the guarded context ends.

        In the worst case the leader has the slowest clock, by which it measures the response delay of a renewal and the guarded
        time after it, and another candidate measures the lease by the fastest clock. Clocks are read in whole ticks, so a part
        of a tick counts as one. Events at the same tick may happen in any order, so the lease must be one tick longer.
        """
        return ceil(self.clock_ratio_max * (self.response_delay_max + self.guarded_ticks_max)) + 1

    @property
    def timing_is_safe(self) -> bool:
        """Whether no other candidate can take an unreleased lease before the guarded context has ended."""
        return self.lease_duration >= self.safe_lease_duration
