"""Plays a user's story on the cluster of a branch. Each verb means what it does in the table of outages."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.sweep.building import SYNC_MS, get_balancer
from kubeproof.conformance.sweep.clients import Probe
from kubeproof.conformance.sweep.faults import Heal, cut_links, cut_off, list_hit
from kubeproof.conformance.sweep.given import ENDING, GivenPlane, StoryStep
from kubeproof.impl.apiserver.errors import internal_error
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.api_server import ApiServerProcess
from kubeproof.impl.control_plane.cluster import API_SERVER, Cluster
from kubeproof.impl.control_plane.endpoint import has_etcd
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.messages import Call, Reply, StoreAnswer, StoreCall
from kubeproof.impl.control_plane.program import Elected
from kubeproof.impl.etcd.errors import ErrTimeout

HANDOVER_MS = 100
"""After SIGTERM, a leader has so long to hand over, and an API server to finish its requests."""
POLL_MS = 500
LEADERLESS_TIMEOUTS = 3
"""A member cancels watches after so many election timeouts without a leader (etcd, v3rpc/interceptor.go)."""
LASTING_MS = 3_600_000
ERROR = Response(500, internal_error("the story fails this request").status())


class Active(NamedTuple):
    """A step that has begun."""

    step: StoryStep
    victims: list[Process]
    begun_ms: int
    heals: list[Heal]


class Player:
    """It also restarts what exits, as a kubelet does. `tell` gets each step when it begins, and with True when it ends."""

    def __init__(self, cluster: Cluster, plane: GivenPlane) -> None:
        self.tell: Callable[[Active, bool], object] = lambda *_: None
        self.exited: Callable[[str], object] = lambda _: None
        """Called with the component of a leader that has lost its Lease, or of an API server that ends for lack of etcd."""
        self.active: list[Active] = []
        self.missed: list[StoryStep] = []
        """The steps that have found no leader to hit."""
        self.hit_workers: set[str] = set()
        """The nodes whose kubelets a step has hit, apart from those of the control plane."""
        self.probes = [Probe(cluster, server.name) for server in cluster.servers]
        self._cluster = cluster
        self._plane = plane
        self._world = cluster.world
        self._balancer = get_balancer(cluster)
        self._stream = cluster.world.stream("story")
        self._without_etcd_ms: dict[str, int] = {}
        self._without_leader_ms: dict[str, int] = {}
        self.cancelled: set[str] = set()
        """The API servers whose watches etcd has cancelled, and that have yet to list again."""
        self._exits_ms: dict[str, int] = {}
        """When each API server exits that has got SIGTERM. Its kubelet starts no other until then."""
        for component in cluster.components:
            component.exited = partial(self._restart, component, component.lease)

    def play(self, steps: Sequence[StoryStep]) -> int:
        """Begin a story now, and return the milliseconds until its last step has begun or ended."""
        self.probes = [probe for probe in self.probes if probe.connect()]
        self._balancer.is_lost = self._is_lost
        for step in steps:
            if step.start_ms:
                self._world.after(step.start_ms, self._begin, step)
            else:
                self._begin(step)
        return max(step.end_ms or step.start_ms for step in steps)

    def list_absent_nodes(self) -> set[str]:
        """Return the nodes whose kubelets are hit now."""
        hit = [each for each in self.active if each.step.verb in (*ENDING, "isolate", "pause")]
        return {victim.machine.name for each in hit for victim in each.victims if victim in self._cluster.kubelets}

    def hits_api(self) -> bool:
        """Whether a step hits something on the way of a write. A kubelet, a controller manager or a scheduler is not."""
        clients = (*self._cluster.kubelets, *self._cluster.components)
        return any(victim not in clients for each in self.active for victim in each.victims)

    def has_useless_server(self) -> bool:
        """Whether a server runs, and does not serve: a step hits it without ending it, or it has lost its member of etcd."""
        servers = (*self._cluster.etcd, *self._cluster.servers)
        is_hit = any(victim in servers for each in self.active if each.step.verb not in ENDING for victim in each.victims)
        return is_hit or any(server.api and not has_etcd(server) for server in self._cluster.servers)

    # ---- steps

    def _begin(self, step: StoryStep) -> None:
        active = Active(step, list_hit(self._cluster, step), self._world.now_ms, [])
        if not active.victims:
            self.missed.append(step)
            return
        self.active.append(active)
        nodes = {victim.machine.name for victim in active.victims if victim in self._cluster.kubelets}
        self.hit_workers |= nodes - {master.name for master in self._cluster.masters}
        self.tell(active, False)
        if step.verb in ("silence", "isolate"):
            active.heals.extend(cut_off(self._cluster, active.victims))
        for victim in active.victims:
            active.heals.extend(self._hit(step, victim))
        if step.component is None:
            self._hit_machines(step)
        if step.end_ms is not None:
            self._world.after(step.end_ms - step.start_ms, self._end, active)
        self._update()

    def _end(self, active: Active) -> None:
        self.active.remove(active)
        self.tell(active, True)
        for heal in active.heals:
            heal()
        self._update()

    def _hit(self, step: StoryStep, victim: Process) -> Iterator[Heal]:
        if victim is self._balancer:
            self._balancer.close_connections()
        elif step.verb in ENDING:
            if step.verb == "stop":
                self._terminate(victim)
            else:
                victim.crash()
            yield partial(self._start_after, HANDOVER_MS / 1000 if step.verb == "stop" else 0, victim)
        elif step.verb == "pause":
            victim.pause()
            yield partial(self._resume, victim)
        elif step.verb == "cut-peers":
            peers = [endpoint for member in self._cluster.etcd if member is not victim for endpoint in member.endpoints]
            yield from cut_links(self._cluster, victim.endpoints, peers)

    def _hit_machines(self, step: StoryStep) -> None:
        for kubelet, node in zip(self._cluster.kubelets, self._cluster.nodes, strict=True):
            if step.verb in ENDING and node.name in step.hosts:
                for uid in [*node.pods]:
                    node.release(uid, kubelet.machine.now)
        if (failover_s := self._plane.durations.failover) is not None:
            self._world.after(round(1000 * failover_s), self._leave_lost_machines)

    def _terminate(self, process: Process) -> None:
        if isinstance(process, Elected):
            process.restart()
        elif isinstance(process, EtcdProcess) and process.member and process.is_leader:
            for other in [member for member in self._cluster.etcd if member.is_running and member is not process][-1:]:
                process.member.transfer_leadership(other.id)
        elif isinstance(process, ApiServerProcess):
            self._exits_ms[process.name] = self._world.now_ms + round(1000 * self._plane.durations.server_exit)
            if self._plane.drains_servers:
                self._balancer.take_out(process.name)
        self._world.after(HANDOVER_MS, process.crash)

    def _restart(self, process: Process, component: str) -> None:
        if not self._list_steps(process, "stop"):
            self.exited(component)
            self._start_after(self._plane.durations.restart, process)

    def _start_after(self, seconds: float, process: Process) -> None:
        wait_ms = round(1000 * seconds)
        if isinstance(process, ApiServerProcess):
            wait_ms = max(wait_ms, self._exits_ms.get(process.name, 0) - self._world.now_ms)
            wait_ms += round(1000 * self._plane.durations.server_start)
        self._world.after(wait_ms, self._start, process)

    def _start(self, process: Process) -> None:
        if not self._list_steps(process, *ENDING):
            process.start()

    def _resume(self, process: Process) -> None:
        if not self._list_steps(process, "pause"):
            process.resume()

    # ---- what follows from the active steps

    def _list_steps(self, process: Process, *verbs: str) -> list[Active]:
        return [each for each in self.active if each.step.verb in verbs and process in each.victims]

    def _is_lost(self, machine: Machine) -> bool:
        steps = [each.step for each in self.active if each.step.verb in (*ENDING, "isolate", "pause")]
        return any(step.component is None and machine.name in step.hosts for step in steps)

    def _leave_lost_machines(self) -> None:
        for server in self._cluster.servers:
            if self._is_lost(server.machine):
                self._balancer.take_out(server.name)

    def _update(self) -> None:
        cluster = self._cluster
        self._balancer.is_down = bool(self._list_steps(self._balancer, *ENDING))
        for server in cluster.servers:
            server.behind_s = max((each.step.latency_ms for each in self._list_steps(server, "lag")), default=0) / 1000
        cluster.network.lag = self._find_lag_ms if any(each.step.verb == "slow-link" for each in self.active) else None
        self._update_health()
        for probe in self.probes:
            probe.probe(reads_cache=any(each.step.verb == "lag" for each in self.active))

    def _update_health(self) -> None:
        for member in self._cluster.etcd:
            waits = [each.step.latency_ms for each in self._list_steps(member, "slow-disk")]
            for step, _, begun_ms, _ in self._list_steps(member, "stall"):
                waits.append(LASTING_MS if step.end_ms is None else begun_ms + step.end_ms - step.start_ms - self._world.now_ms)
            member.sync_ms = max([SYNC_MS, *waits])
        servers: list[EtcdProcess | ApiServerProcess] = [*self._cluster.etcd, *self._cluster.servers]
        for server in servers:
            steps = [each.step for each in self._list_steps(server, "errors", "hang")]
            server.fails_checks = any(not step.passes_checks and self._stream.chance(step.share) for step in steps)

    def attend(self) -> None:
        """From now on, imitate what servers do only after a fault."""
        self._cluster.connections.intercept = self._intercept
        self._poll()

    def _poll(self) -> None:
        self._world.after(POLL_MS, self._poll)
        self._update_health()
        self._cancel_watches()
        self._probe_liveness()

    def _cancel_watches(self) -> None:
        """A member without a leader cancels the watches of its API server (WithRequireLeader), which then lists again.

        A real server ends the watches of its clients immediately. This one does so when it can list, since it would fail all
        requests meanwhile. In both, the clients get no event until then.
        """
        for server in self._cluster.servers:
            store = next(member for member in self._cluster.etcd if member.name == server.store)
            if not (store.member and server.api) or self._cluster.connections.is_silent(server.name, store.name):
                self._without_leader_ms.pop(server.name, None)
            elif not store.member.server.leadership.leader:
                waited_ms = self._world.now_ms - self._without_leader_ms.setdefault(server.name, self._world.now_ms)
                if waited_ms >= LEADERLESS_TIMEOUTS * self._plane.election_timeout_ms:
                    self.cancelled.add(server.name)
            else:
                self._without_leader_ms.pop(server.name, None)
                if server.name in self.cancelled:
                    self.cancelled.remove(server.name)
                    server.relist()
            if not server.api:
                self.cancelled.discard(server.name)

    def _probe_liveness(self) -> None:
        durations = self._plane.durations
        for server in self._cluster.servers:
            if not server.is_running or server.is_paused or has_etcd(server):
                self._without_etcd_ms.pop(server.name, None)
                continue
            waited_ms = self._world.now_ms - self._without_etcd_ms.setdefault(server.name, self._world.now_ms)
            patience_s = durations.liveness if server.api else durations.storage_wait
            if patience_s is not None and waited_ms > 1000 * patience_s:
                server.crash()
                self._restart(server, API_SERVER)

    def _find_lag_ms(self, *ends: str | int) -> int:
        """Return half the round trip between two processes, or between two ids of members."""
        processes = self._cluster.connections.processes
        one, other = (processes[f"etcd-{end}" if isinstance(end, int) else end].machine.name for end in ends)
        links = [(each.step, {own.machine.name for own in each.victims}) for each in self.active if each.step.verb == "slow-link"]
        return max((step.latency_ms for step, hosts in links if (one in hosts) != (other in hosts)), default=0) // 2

    def _intercept(self, sender: str, receiver: str, message: Any) -> bool:
        """Hold a request or respond with an error, and return whether a step has done so."""
        connections = self._cluster.connections
        server = connections.processes[receiver]
        if not (isinstance(message, Call | StoreCall) and server.is_running) or connections.is_silent(sender, receiver):
            return False
        if isinstance(message, Call) and self._list_steps(server, "stop"):
            return True  # Its connection is about to be reset.
        for active in self._list_steps(server, "errors", "hang"):
            if not self._stream.chance(active.step.share):
                continue
            if active.step.verb == "hang":
                active.heals.append(partial(self._deliver, self._world.now_ms, receiver, message))
            elif isinstance(message, Call):
                server.send(sender, Reply(receiver, message.number, ERROR))
            else:
                server.send(sender, StoreAnswer(receiver, message.number, ErrTimeout()))
            return True
        return False

    def _deliver(self, sent_ms: int, receiver: str, call: Call | StoreCall) -> None:
        """Serve a request that has hung, unless its sender has given it up."""
        connections = self._cluster.connections
        is_late = isinstance(call, Call) and self._world.now_ms - sent_ms > 1000 * call.timeout_s
        if receiver in connections.processes[call.sender].peers and not is_late:
            connections.transmit(call.sender, receiver, call)
