"""Decides which replicas of the operator run in one test, and which of them is the leader.

The first replica becomes leader, and then the standbys start. When the leader is lost, a standby is *appointed*, or else a new
replica. Once that campaigns, the locks expire (election.py). launcher.py starts the processes, and supervisor.py checks that the
appointed one takes over.

Each pod has a host name, a `metadata.name` and a `metadata.uid` of its own, and a container that restarts keeps them. A replica
restarts only if it has exited or a fault has ended it, and only if the test still needs it. `down` and `stale-restart` end all
replicas, so they test a cold start.

A program without an election may have *peers* instead of standbys. A fault at a request hits whichever replica sends that, and a
replica that is killed restarts while the others go on.

If two replicas cannot share a machine, because of a port or a file lock, `pause` kills the former leader. Only its write in
flight then arrives late.
"""

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.harness.record import Lock
from kubeproof.conformance.operators.harness.replicas.election import Election
from kubeproof.conformance.operators.harness.replicas.launcher import Launcher
from kubeproof.conformance.operators.harness.replicas.replica import CAMPAIGNS, CONNECTED, LEADS, SERVES_WEBHOOKS, Replica
from kubeproof.conformance.operators.harness.replicas.standby import Examination
from kubeproof.conformance.operators.harness.replicas.webhooks import OperatorWebhooks
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.lock_step import SLICE_S, LockStep
from kubeproof.conformance.operators.harness.timing.silence import BRIEF_S

CONNECT_S = 15
"""How long a replica may sleep before it reads an object or serves its predecessor's webhooks, unless the patience is longer."""


class Deployment:
    """Keeps a leader and its standbys running, as the operator's Deployment would."""

    def __init__(
        self, launcher: Launcher, test: OperatorTest, cluster: Cluster, election: Election, lock_step: LockStep, log: Log
    ) -> None:
        self._launcher = launcher
        self._test = test
        self._election = election
        self._lock_step = lock_step
        self._log = log
        self._wanted_standbys = test.replicas - 1
        self.wanted_peers = 0
        self.has_standby = False
        self.is_standby_examined = False
        self.omitted_probes = ""
        """Which probes of a standby are not checked, and why."""
        self.takeover_since_s: float | None = None
        """Until the appointed leader has started, the total time of sleep at which the locks became free for it."""
        spec = launcher.spec
        ports = spec.named_ports if spec else {}
        self.webhooks = OperatorWebhooks(cluster, self._list_backends, log.warn, ports, is_deployed=spec is not None)
        cluster.handler.webhooks = self.webhooks

    @property
    def standbys(self) -> list[Replica]:
        """The running replicas that could take over, the one in the oldest pod first."""
        found = [replica for replica in self._lock_step.replicas if replica.role == "standby" and replica.is_running]
        return sorted(found, key=lambda replica: replica.pod)

    @property
    def peers(self) -> list[Replica]:
        """The running replicas that are active like the leader."""
        return [replica for replica in self._lock_step.replicas if replica.role == "peer" and replica.is_running]

    @property
    def needs_leader(self) -> bool:
        """Whether the last leader is killed, paused or deposed."""
        leader = self._lock_step.leader
        return not (leader.is_running and leader.role == "leader")

    def kill_all(self) -> None:
        """End the leader, and its standbys or peers."""
        self._launcher.kill(self._lock_step.leader)
        for replica in (*self.standbys, *self.peers):
            self._launcher.end(replica, "is killed")

    # ---- leaders

    async def appoint(self) -> Replica:
        """Make a standby the leader, or else a new replica."""
        for replica in self._lock_step.replicas:
            if replica.role == "leader":
                replica.role = "former"
        successor = self._choose_standby() or await self._launcher.start("starts")
        successor.role = "leader"
        self._lock_step.leader = successor
        self._election.pass_on(successor)
        self.takeover_since_s = self._lock_step.silence.total_s
        self._lock_step.disturb()
        return successor

    def _choose_standby(self) -> Replica | None:
        """Return the standby that takes over, if any. The last leader is among them if it has stepped down without an exit."""
        standbys = self.standbys
        if not standbys:
            return None
        last_leader = self._lock_step.leader
        # This fault has cut off all replicas, so the lock still names the last leader, which can simply renew it.
        if last_leader in standbys and self._test.has_fault("lease-fails"):
            return last_leader
        others = [standby for standby in standbys if standby is not last_leader]
        return others[0] if others else last_leader

    def depose(self, replica: Replica) -> None:
        """Note that a running leader has lost its locks. It has time to step down."""
        replica.role = "former"
        replica.may_exit = True

    def demote(self, replica: Replica) -> None:
        """Make a deposed leader a standby, unless it has exited. It must campaign anew."""
        if replica.process.exit_code is not None:
            self._launcher.end(replica, "has exited")
            return
        replica.role = "standby"
        replica.is_waiting = True
        replica.milestones -= {LEADS, CAMPAIGNS}

    # ---- peers

    async def add_peers(self) -> None:
        """Start the peers that are missing, all at once, and wait until they watch what the leader does."""
        peers = [await self._launcher.start("starts") for _ in range(self.wanted_peers - len(self.peers))]
        for peer in peers:
            peer.role = "peer"
        milestones = (self._test.startup | {CONNECTED}) - {LEADS, SERVES_WEBHOOKS}
        silence = self._lock_step.silence
        until_s = silence.total_s + max(self._test.patience_s, CONNECT_S)
        while silence.total_s < until_s and not self._lock_step.is_too_stale:
            await self._lock_step.work()
            if all(milestones <= peer.milestones or peer.process.exit_code is not None for peer in peers):
                break
            await self._lock_step.sleep(SLICE_S)
        else:
            self._log.warn("a further replica has not started to watch, so it may have been idle: perhaps it waits for a file")
        self._lock_step.disturb()

    # ---- standbys

    async def add_standbys(self) -> None:
        """Start the replicas that are missing, one by one."""
        while self._election.contested and len(self.standbys) < self._wanted_standbys:
            await self.add_standby()

    async def add_standby(self) -> None:
        """Start a replica while another one is leader, and wait until it campaigns."""
        standby = await self._launcher.start("starts as a standby")
        await self._await_campaign(standby)
        if standby.process.exit_code is not None and CAMPAIGNS not in standby.milestones:
            # Both want the same port or file, which two pods would not share.
            self._log.warn(
                "a second replica exits before it requests the lock, perhaps since it needs a port or file of the first"
            )
            self._launcher.end(standby, "exits, since two replicas cannot run on one machine")
            self._wanted_standbys = 0
            return
        self.has_standby = True
        standby.is_waiting = True
        if lock := self._election.find_own_lock(standby):
            self._note_second_leader(standby, lock)
        elif self._launcher.spec and self._test.has_fault("standby", "upgrade"):
            examination = Examination(standby, self._launcher.spec, self._lock_step, self._election, self._test.patience_s)
            await examination.run(self.webhooks)
            self.is_standby_examined |= examination.has_compared
            texts = [f"the {name} of a standby is not checked, since {why}" for name, why in examination.omitted.items()]
            self.omitted_probes = "; ".join(texts)

    def _note_second_leader(self, standby: Replica, lock: Lock) -> None:
        """Note that a standby has acquired another lock than the leader's, so that both are active."""
        leader = self._log.name(self._lock_step.leader)
        if self._lock_step.leader.is_older:
            leader += " of the older version"
        action = f"becomes leader with {lock}, while {leader} is leader with {self._election.longest}"
        self._log.note_role(standby, f"{self._log.name(standby)} acquires {lock}", "leads")
        self._election.note_breach("other-lock", standby, action)

    async def _await_campaign(self, standby: Replica) -> None:
        silence = self._lock_step.silence
        silence.in_step_s = 0
        while standby.process.exit_code is None:
            await self._lock_step.work()
            if CAMPAIGNS in standby.milestones and silence.silent_s >= BRIEF_S:
                return
            # One that has a lock of its own may still request the leader's, as a version does that migrates between them.
            allowed_s = 0 if self._election.find_own_lock(standby) else CONNECT_S
            if silence.in_step_s >= max(self._test.patience_s, allowed_s):
                return
            await self._lock_step.sleep(SLICE_S)

    def _list_backends(self) -> list[Replica]:
        """Return the replicas to which a Service of webhooks leads. The test of a standby prefers that one."""
        standbys = [replica for replica in self.standbys if replica.is_ready]
        if self._test.has_fault("standby"):
            return [*standbys, self._lock_step.leader]
        return [self._lock_step.leader, *standbys, *self.peers]
