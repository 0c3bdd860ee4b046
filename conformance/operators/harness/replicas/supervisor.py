"""Checks that the appointed leader of one test starts, and that no replica exits without a reason.

A leader has started when it has reached the same *milestones* as earlier leaders, such as its first read and winning the
election. If it exits, never connects or never takes over, the test ends with that reason.
"""

import signal

from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.harness.record import Lock
from kubeproof.conformance.operators.harness.replicas.deployment import CONNECT_S, Deployment
from kubeproof.conformance.operators.harness.replicas.election import Election
from kubeproof.conformance.operators.harness.replicas.launcher import Launcher
from kubeproof.conformance.operators.harness.replicas.probes import probe
from kubeproof.conformance.operators.harness.replicas.replica import CAMPAIGNS, CONNECTED, LEADS, SERVES_WEBHOOKS, Replica
from kubeproof.conformance.operators.harness.timeline.log import Ended, Log
from kubeproof.conformance.operators.harness.timing.lock_step import LockStep

ELECTION_S = 45
"""How long a replica may sleep before it takes a free lock: some clients let its whole duration pass by their own clock."""
ELECTION_DURATIONS = 1.5
"""With a longer lock, it may sleep for so many of its durations."""


class Supervisor:
    """Observes the replicas of a deployment."""

    def __init__(
        self, deployment: Deployment, launcher: Launcher, test: OperatorTest, election: Election, lock_step: LockStep, log: Log
    ) -> None:
        self._deployment = deployment
        self._launcher = launcher
        self._test = test
        self._election = election
        self._lock_step = lock_step
        self._log = log
        self._heeds_liveness = False
        self.has_missed_renewal = False
        self.startup = set(test.startup)
        """The milestones after which a replica has started."""
        if launcher.spec and not test.startup and deployment.webhooks.list_services():
            self.startup.add(SERVES_WEBHOOKS)

    async def note_liveness(self) -> None:
        """Send the liveness probe to the healthy leader. If that fails it, the test cannot satisfy the probe, and ignores it."""
        self._heeds_liveness = await self._probe_liveness(self._lock_step.leader) is True

    async def is_starting(self) -> bool:
        """Whether the leader is not yet as far as its predecessors were after their start.

        Raises Ended if it has failed, and InvalidInput if a stub has.
        """
        deployment = self._deployment
        leader = self._lock_step.leader
        self._launcher.require_working_stubs()
        self._supervise_standbys()
        self._supervise_peers()
        if deployment.needs_leader or leader.is_stopping:
            return False
        if (code := leader.process.exit_code) is not None:
            await self._handle_exit(leader, code)
            return True
        if self._election.is_blocked(leader) or self._election.is_postponing(leader):
            self._free_locks(leader)
            return True
        if deployment.takeover_since_s is None:
            return False
        if await self._is_awaiting_milestones(leader, deployment.takeover_since_s):
            return True
        deployment.takeover_since_s = None
        self._lock_step.disturb()
        return False

    # ---- the start of a leader

    def _free_locks(self, leader: Replica) -> None:
        """Let the locks expire once a new leader has waited for them like any other replica."""
        silence = self._lock_step.silence
        if CAMPAIGNS in leader.milestones or silence.missing_s <= 0:
            self._election.expire(leader)
        if self._deployment.takeover_since_s is not None:
            self._deployment.takeover_since_s = silence.total_s

    async def _is_awaiting_milestones(self, leader: Replica, since_s: float) -> bool:
        if CONNECTED in leader.milestones:
            self._deployment.webhooks.detect_port(leader)
        missing = (self.startup | {CONNECTED}) - leader.milestones
        if LEADS in missing and await self._asks_for_restart(leader):
            self._launcher.end(leader, "fails its liveness probe, and is killed")
            return True
        limit_s = max(self._test.patience_s, self._compute_allowed_s(missing))
        silence = self._lock_step.silence
        lock = self._election.longest
        is_candidate = leader.is_waiting or CAMPAIGNS in leader.milestones
        if lock and LEADS in missing and is_candidate:
            # Changes do not extend this wait: with a periodic write it would never end.
            if silence.total_s - since_s >= limit_s:
                raise self._end_without_leader(leader, lock, limit_s)
            return True
        if silence.unchanged_s < limit_s:
            return bool(missing)
        terms = self._election.terms
        if CONNECTED in missing and not (terms and terms[-1].has_waited):  # Else it is a leader that does nothing.
            problem = f"{self._log.title} has read no object of the cluster in $KUBECONFIG within {limit_s:g} s"
            raise self._log.make_ending("no-start", problem, leader)
        return False

    def _compute_allowed_s(self, missing: set[str]) -> float:
        """Return how long a leader may sleep before it reaches these milestones, however short the patience is."""
        if LEADS in missing:
            lock = self._election.longest
            return max(ELECTION_S, ELECTION_DURATIONS * lock.duration_s) if lock else ELECTION_S
        has_served_webhooks = any(SERVES_WEBHOOKS in replica.milestones for replica in self._lock_step.replicas)
        if CONNECTED in missing or (SERVES_WEBHOOKS in missing and has_served_webhooks):
            return CONNECT_S
        return 0

    async def _asks_for_restart(self, replica: Replica) -> bool:
        """Whether a replica that has lost its lock fails its liveness probe, which some programs do instead of exiting."""
        return replica.may_exit and self._heeds_liveness and not await self._probe_liveness(replica)

    async def _probe_liveness(self, replica: Replica) -> bool | None:
        spec = self._launcher.spec
        return await probe(self._lock_step, replica, spec, "livenessProbe") if spec else None

    def _end_without_leader(self, successor: Replica, lock: Lock, limit_s: float) -> Ended:
        vacancy = f"although that has been free for {limit_s:g} s"
        if lock.key in self._election.abandoned:
            action = f"still waits for {lock}, although the pod that holds it for life was evicted {limit_s:g} s ago"
            self._election.note_breach("failed-holder", successor, action)
        elif CAMPAIGNS in successor.milestones:
            self._election.note_breach("no-acquisition", successor, f"requests {lock}, but does not take it, {vacancy}")
        elif any(term.replica == successor.number for term in self._election.terms):
            action = f"keeps running after it has lost {lock}, but never campaigns for it again, {vacancy}"
            self._election.note_breach("no-campaign", successor, action)
        else:
            self._election.note_breach("no-campaign", successor, f"keeps running, but does not campaign for {lock}, {vacancy}")
        return self._log.make_ending("no-leader", f"{self._log.name(successor)} does not take over")

    # ---- exits

    def _supervise_standbys(self) -> None:
        """End the test if a standby has exited without a reason. Raises Ended."""
        for standby in self._deployment.standbys:
            code = standby.process.exit_code
            if code is None or standby.is_stopping:
                continue
            is_delayed = self._election.is_postponing(standby)
            self._launcher.end(standby, _describe_exit(code))
            if is_delayed:  # It may have a short timeout. The test `standby` postpones nothing.
                self._election.postpones = False
            elif not (standby.may_exit or self._test.survives_exits):
                raise self._log.make_ending("exit", f"{self._log.name(standby)} {_describe_exit(code)} as a standby", standby)

    def _supervise_peers(self) -> None:
        """End the test if another active replica has exited. Raises Ended."""
        for peer in self._deployment.peers:
            if (code := peer.process.exit_code) is not None:
                self._launcher.end(peer, _describe_exit(code))
                raise self._log.make_ending("exit", f"{self._log.name(peer)} {_describe_exit(code)}", peer)

    async def _handle_exit(self, leader: Replica, code: int) -> None:
        """End the test because the leader has exited, unless it is still stepping down, or cannot start next to a paused one."""
        how = _describe_exit(code)
        if leader.may_exit:
            self._launcher.end(leader, how)
            return
        is_starting = self._deployment.takeover_since_s is not None
        paused = [replica for replica in self._lock_step.replicas if replica.is_paused and not replica.is_killed]
        if paused and is_starting:
            # Both want the same port or file, which two pods would not share.
            for replica in (*paused, leader):
                self._launcher.kill(replica)
            self._log.note("process", "two replicas cannot run on one machine: only the write of the paused one remains", leader)
            await self._deployment.appoint()
            return
        self._log.note("process", f"{self._log.name(leader)} {how}", leader, "ended")
        self.has_missed_renewal = self._election.has_missed_renewal(leader)
        if is_starting and leader.number == 1:
            raise self._log.make_ending("no-start", f"{self._log.title} {how} while it started", leader)
        own_terms = [term for term in self._election.terms if term.replica == leader.number]
        if len(own_terms) > 1:
            how += " after it had become leader for a second time"
        raise self._log.make_ending("exit", f"{self._log.title} {how}", leader)


def _describe_exit(code: int) -> str:
    if code >= 0:
        return f"exited with code {code}"
    try:
        return f"was killed by {signal.Signals(-code).name}"
    except ValueError:
        return f"was killed by signal {-code}"
