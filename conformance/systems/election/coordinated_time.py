"""The times of a failover under coordinated leader election (KEP-4355). All are in seconds.

A controller in one API server compares the `renewTime` of the Lease with its own clock. Once the Lease has expired, it pings all
candidates, waits for those that do not respond, and names the best one as the holder. That one becomes leader at its next
attempt (pkg/controlplane/controller/leaderelection, and tryCoordinatedRenew of client-go).
"""

from fractions import Fraction
from math import floor

from kubeproof.conformance.run.results.details.timing import CLOCK_BEHIND
from kubeproof.conformance.systems.election.failover_time import (
    DEAD_CONNECTION_S,
    ZERO,
    Failure,
    Span,
    Timing,
    analyze_handover,
    compute_longest_sleep,
    compute_step_down_time,
    compute_takeover_time,
)

GATE = "CoordinatedLeaderElection"
GRANT_S = 5
"""The duration of a Lease that the controller has written."""
VOTE_S = 10
"""The controller reconciles every 5 s, and waits 5 s for the response to a ping."""
LOST_WRITE = "crash and lost write"


def compute_election_time(timing: Timing) -> Fraction:
    """Return the longest time from the expiry of the Lease until a candidate is leader."""
    return VOTE_S + compute_longest_sleep(timing)


def compute_expiry(timing: Timing, exit_s: Fraction) -> Fraction:
    """Return the latest expiry after the last renewal. Until its exit a leader responds to pings, and can be elected again."""
    return max(Fraction(floor(timing.lease_duration)), exit_s + GRANT_S)


def survives_lost_write(timing: Timing) -> bool:
    """Whether a new holder whose first update times out makes another attempt before it regards the grant as expired."""
    return timing.request_timeout + compute_longest_sleep(timing) < GRANT_S


def analyze_coordinated(timing: Timing, ratio: Fraction) -> list[Failure]:
    """Return the failures of a component. `ratio` is the rate of the fastest clock over that of the slowest."""
    election = compute_election_time(timing)
    lease = Fraction(floor(timing.lease_duration))
    cycle = Span(ZERO, timing.retry_period)
    stopped = compute_step_down_time(timing)

    def analyze(name: str, ends: Span, expiry: Fraction = ZERO) -> Failure:
        # No ping is awaited if the leader has missed one before the expiry.
        return analyze_handover(name, ends, Span(lease, max(expiry, compute_expiry(timing, ends.last)) + election), ratio)

    def analyze_crash(name: str, expiry: Fraction = ZERO) -> Failure:
        return analyze(name, cycle, expiry)._replace(together=None)

    crash = analyze_crash("crash")
    stop = crash._replace(name="SIGTERM")
    deposed = analyze("older candidate", Span(stopped.first, stopped.first))
    # `renewTime` is the start of an attempt, whose read and write can both be slow.
    slowest = timing.renew_deadline + stopped.first
    if timing.release_on_cancel:
        # The last response of the leader counts for as long as a grant lasts, and it may get one at the end of that time.
        stop = Failure(stop.name, Span(ZERO, (2 * GRANT_S + election) * ratio), None)
        deposed = deposed._replace(alone=stop.alone)
        slowest += timing.renew_deadline
    retried = compute_expiry(timing, cycle.last) + GRANT_S
    controller_s = compute_takeover_time(Timing()).last
    return [
        crash,
        stop,
        crash._replace(name="pause", together=timing.renew_deadline * ratio),
        analyze("partition", stopped),
        analyze("slow API server", Span(stopped.first, slowest)),
        analyze_crash("dead connections", DEAD_CONNECTION_S + controller_s),
        analyze_crash("crash with its API server", controller_s),
        analyze_crash(LOST_WRITE, retried)._replace(may_be_permanent=not survives_lost_write(timing)),
        deposed,
        Failure(CLOCK_BEHIND, Span(ZERO, deposed.alone.last), stopped.last * ratio),
    ]
