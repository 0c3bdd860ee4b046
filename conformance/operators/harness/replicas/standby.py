"""Examines a standby that has just started: whether it passes the probes of its container, and serves its webhooks.

A program that starts its servers only as the leader works with one replica that is recreated. As a standby it is unready, which
can block a rolling update for ever, since the old leader stays until the new pod is ready. Or its kubelet restarts it again and
again. Each check compares the standby with the leader, so a probe that the test cannot satisfy is no finding.
"""

from kubeproof.conformance.operators.harness.replicas.election import Election
from kubeproof.conformance.operators.harness.replicas.probes import ProbeName, explain_unsent, probe
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.replicas.rollout import read_rollout
from kubeproof.conformance.operators.harness.replicas.webhooks import OperatorWebhooks
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec
from kubeproof.conformance.operators.harness.timing.lock_step import LockStep

POLL_S = 0.25


class Examination:
    """The checks of one standby of the container `spec`. Each waits for up to `patience_s` until it passes."""

    def __init__(self, standby: Replica, spec: ContainerSpec, lock_step: LockStep, election: Election, patience_s: float) -> None:
        self._standby = standby
        self._spec = spec
        self._lock_step = lock_step
        self._election = election
        self._patience_s = patience_s
        self.has_compared = False
        """Whether a check could have failed."""
        probes = [name for name in ("startupProbe", "livenessProbe", "readinessProbe") if name in spec.container]
        self.omitted = {name: reason for name in probes if (reason := explain_unsent(spec.container, name))}
        """The probes that say nothing about the standby, each with the reason."""

    async def run(self, webhooks: OperatorWebhooks) -> None:
        """Note the breaches of the standby, and whether it is ready."""
        standby = self._standby
        rollout = read_rollout(self._spec.own)
        if await self._compare("livenessProbe") is False:
            self._election.note_breach("not-live", standby, "fails its liveness probe as a standby, so its kubelet restarts it")
        is_ready = await self._compare("readinessProbe")
        standby.is_ready = bool(is_ready)
        if is_ready is False and rollout.awaits_readiness:
            action = "is not ready as a standby, so a rolling update never replaces the pod of the leader"
            self._election.note_breach("not-ready", standby, action)
        if is_ready and rollout.replicas > 1 and webhooks.is_served_by(self._lock_step.leader):
            self.has_compared = True
            for _ in range(self._count_polls()):
                if webhooks.is_served_by(standby):
                    return
                await self._wait()
            action = "is ready as a standby, so its Service sends it calls of webhooks, but it does not listen for them"
            self._election.note_breach("no-webhook", standby, action)

    async def _compare(self, name: ProbeName) -> bool | None:
        """Return whether the standby passes a probe, or None if the leader does not."""
        if name not in self._spec.container:
            return True
        if not await probe(self._lock_step, self._lock_step.leader, self._spec, name):
            self.omitted.setdefault(name, "even the leader fails it in the test")
            return None
        self.has_compared = True
        for _ in range(self._count_polls()):
            if await probe(self._lock_step, self._standby, self._spec, name):
                return True
            await self._wait()
        return False

    def _count_polls(self) -> int:
        return 1 + round(self._patience_s / POLL_S)

    async def _wait(self) -> None:
        await self._lock_step.sleep(POLL_S)
        await self._lock_step.work()
