"""`replay --real --lasting`: lets a fault last for a given time, against the timers of the Run, which then decide its effect.

The fault starts at the worst moment, just before a renewal. Its effect is that a standby holds the Lease, or that a node is
reported as lost. The steps after that are taken as in any replay, and are not timed.

If the effect does not occur, the verdict is `holds` if the time is at most the hazard's stated minimum. Above the minimum it is
`unknown`, because a standby's jitter can add 4.4 retry periods.
"""

import time
from collections.abc import Callable, Sequence
from math import floor
from typing import NamedTuple

from kubeproof.conformance.conform.real_replay.component import Component
from kubeproof.conformance.conform.real_replay.counterexample import RecordedStep
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, Refuted, wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import syncs
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DISCONNECT
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Takeover

TIMED_TAKEOVERS = (faults.PAUSE, faults.PARTITION)
POLL_S = 0.03
MARGIN_S = 0.25
"""The fault starts so long before a renewal is due."""


def explain_untimed(hazard: str, steps: Sequence[RecordedStep]) -> str | None:
    """Return why a duration cannot be tried on these steps, if that is so."""
    numbers = [number for number, step in enumerate(steps) if step.data.takeover or step.action == DISCONNECT]
    if len(numbers) != 1 or steps[numbers[0]].action not in (*TIMED_TAKEOVERS, DISCONNECT):
        return "--lasting needs a Run with one pause, partition or node outage; search with --set fault=pause"
    fault, *later = steps[numbers[0] :]
    writes = [request for step in later for request in step.writes]
    if takeover := fault.data.takeover:
        acts_late = hazard == "two_leaders" or any(request.sender == takeover.old for request in writes)
        if takeover.new == takeover.old or not acts_late:
            return "--lasting needs a former leader that acts after a standby has taken over"
        return None
    controllers = {request.controller for request in writes}
    if syncs.NODE_MONITOR not in controllers or syncs.EVICTION in controllers:
        return "--lasting times the grace period of a node, and no toleration"
    return None


class Lasting(NamedTuple):
    """A fault of so many seconds. Its methods raise Refuted, Inconclusive and LimitReached."""

    seconds: float
    plane: GivenPlane
    limits: Limits

    def depose(self, takeover: Takeover, leader: Component, standby: Component) -> None:
        """Pause a leader or cut it off, and require that the standby takes over meanwhile."""
        lease = self.plane.find_lease(takeover.lease)
        wait_for(lambda: standby.gate.has_read_lease, f"{takeover.new} to read the Lease", self.limits)
        renewal = leader.read_renewal()
        patience_s = lease.duration + lease.retry_period
        wait_for(lambda: leader.read_renewal() != renewal, f"{takeover.old} to renew its Lease", self.limits, patience_s, POLL_S)
        if standby.has_taken_over():
            raise Inconclusive(f"{takeover.old} has lost its Lease before the fault")
        self._happens_within(floor(lease.duration) - lease.takeover - MARGIN_S, standby.has_taken_over)
        if takeover.cause == faults.PAUSE:
            leader.pause()
        else:
            leader.gate.is_cut_off = True
        self._require(standby.has_taken_over, lease.takeover, f"{takeover.new} has not taken over")

    def silence(self, node: str, is_reported: Callable[[], bool]) -> None:
        """Require that a node is reported as lost, whose last heartbeat was just now. The outage starts with the next one."""
        self._happens_within(self.plane.heartbeat, is_reported)
        self._require(is_reported, self.plane.node_grace - self.plane.heartbeat, f"{node} is not reported as lost")

    def _require(self, has_effect: Callable[[], bool], least_s: float, otherwise: str) -> None:
        if not self._happens_within(self.seconds, has_effect):
            # Above the minimum, the jitter of a timer or a busy machine can be the reason.
            raise (Inconclusive if self.seconds > least_s else Refuted)(f"{otherwise} after {self.seconds:g} s")

    def _happens_within(self, seconds: float, has_happened: Callable[[], bool]) -> bool:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if has_happened():
                return time.monotonic() < deadline
            self.limits.check()
            time.sleep(POLL_S)
        return False
