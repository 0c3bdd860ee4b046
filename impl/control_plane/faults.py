"""The environment of a cluster: faults, each with its end."""

from collections.abc import Callable, Collection, Hashable, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.cloud import Behaviour
from kubeproof.impl.cloud.resources import find
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.connection import Connection
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.operations import (
    change_cloud,
    create_instance,
    delete_instance,
    restore_etcd,
    set_clock,
    shut_down,
    turn_off,
    turn_on,
    upgrade,
)
from kubeproof.impl.control_plane.program import Elected
from kubeproof.impl.node.machine import Machine as NodeMachine
from kubeproof.impl.sim.streams import Stream

Heal = Callable[[], object]
Report = Callable[[str, str, int], object]
"""Is called with the name of a fault, where it happens, and the seconds that it lasts."""
Lasts = Callable[[str], tuple[int, int]]
"""The shortest and the longest time that a fault lasts, in seconds, by its name."""

FAULTS = {
    "crash": "a control-plane process or a kubelet crashes between any two of its steps, and restarts later",
    "restart": "a component that is leader is restarted; in a real release, only kube-scheduler releases its Lease",
    "machine_crash": "a control-plane node, with all of its processes, is off for a while",
    "pause": "a process, or a whole control-plane node, is paused for a while",
    "partition": "some machines are cut off from the others, in one or both directions, for a while",
    "slow_disk": "the disk of a member of etcd is slow, for a while",
    "clock_rate": "the clock of a machine is up to 10 % too fast or too slow, for a while",
    "clock_step": "the wall clock of a machine is set wrong by up to a minute, for a while",
    "late_events": "a component's informer of one resource lags, for a while",
    "late_server": "the watch cache of an API server lags by a few seconds, for a while",
    "node_failure": "a node is off for a while: its containers stop",
    "node_replacement": "a node is deleted with its machine, and later a new one gets its name",
    "outage": "no node reaches the control plane, for a while",
    "cloud": "the cloud is slow, reports stale instances and routes, or refuses to change load balancers, for a while",
    "restore": "etcd gets new members, which are restored from a backup while the control plane runs",
    "upgrade": "the control-plane nodes are restarted one by one, with etcd 3.6 instead of 3.5",
    "quick_restart": "an API server or a member of etcd is back within seconds: its clients list again, and keep their Leases",
    "failpoint": "a member of etcd crashes while it compacts, defragments or gets a snapshot, and restarts later",
    "disk_stall": "a sync of the disk of a member of etcd takes seconds, for a while",
    "silent_watch": "a component gets no watch events of one resource for 35 to 50 seconds",
    "unfinished_work": "a component that is leader crashes right after it has changed an object, and restarts later",
}
LEFT_OUT = "quick_restart", "failpoint", "disk_stall", "silent_watch", "unfinished_work"
"""These are not among `all`: they help to find some bugs sooner."""
APART = {
    "slow_apply": "a member of etcd applies later than it commits, for a while",
    "late_messages": "messages between members of etcd are delayed by up to 5 seconds, and reordered, for a while",
    "leader_pause": "the leader of etcd is paused while the others elect a new one, then reads its connections in any order",
}
"""Only clusters with Options.applies_apart have these faults."""
UPGRADE_EACH_MS = 15_000
"""The time between the upgrades of two masters."""
BOOT_MS = 15_000
"""The time in which a new machine starts. Until then, what was meant for the old one is done."""
KUBELET_CRASHES = 0.3
"""The share of kubelets in all crashes of processes."""
LASTS_S = 1, 40
LASTING_S = 5, 90
SILENT_S = 35, 50
DURATIONS_S = {
    "machine_crash": LASTING_S,
    "node_failure": LASTING_S,
    "outage": LASTING_S,
    "quick_restart": (1, 8),
    "silent_watch": SILENT_S,
}
"""How long faults last that do not last as long as most."""
BEHIND_S = 1, 4
"""How late a server is: less than the time for which a deleted namespace waits for all servers."""
COLLECTIONS = "pods", "nodes", "replicasets", "deployments", "services", "endpointslices", "leases"


class Fault(NamedTuple):
    """Where a fault happens, and what ends it."""

    where: str
    end: Heal


class Faults:
    """Injects the chosen faults at random times, on average one every `every_s` seconds. `happened` counts them by name."""

    def __init__(
        self,
        cluster: Cluster,
        names: Collection[str],
        every_s: float,
        report: Report,
        collections: Sequence[str] = COLLECTIONS,
        lasts: Lasts = lambda name: DURATIONS_S.get(name, LASTS_S),
    ) -> None:
        """`collections` are those of which some faults choose one."""
        self.happened = {name: 0 for name in (*FAULTS, *APART) if name in names}
        self._report, self._collections = report, collections
        self._cluster, self._every_ms = cluster, int(every_s * 1000)
        self._is_calm, self._lasts = False, lasts
        self._heals: dict[int, Heal] = {}
        self._number = 0
        self._begin: dict[str, Callable[[Stream], Fault]] = {
            "crash": self._crash,
            "restart": self._restart,
            "machine_crash": self._crash_machine,
            "pause": self._pause,
            "partition": self._partition,
            "slow_disk": self._slow_disk,
            "clock_rate": self._change_rate,
            "clock_step": self._step_clock,
            "late_events": self._delay_events,
            "late_server": self._delay_server,
            "node_failure": self._fail_node,
            "node_replacement": self._replace_node,
            "outage": self._cut_nodes_off,
            "cloud": self._disturb_cloud,
            "restore": self._restore,
            "upgrade": self._upgrade,
            "quick_restart": self._restart_server,
            "failpoint": self._fail_at_point,
            "disk_stall": self._stall_disk,
            "silent_watch": partial(self._delay_events, lasts_s=SILENT_S),
            "unfinished_work": self._end_after_write,
            "slow_apply": self._slow_down,
            "late_messages": self._delay_messages,
            "leader_pause": self._pause_leader,
        }

    def start(self) -> None:
        """Schedule the first occurrence of each fault."""
        for name in self.happened:
            self._schedule(name, self._cluster.world.stream(f"fault/{name}"))

    def heal(self) -> None:
        """End all faults, and inject no more."""
        self._is_calm = True
        for number in [*self._heals]:
            self._end(number)

    def _schedule(self, name: str, stream: Stream) -> None:
        self._cluster.world.after(stream.between(1, 2 * self._every_ms * len(self.happened)), self._happen, name, stream)

    def _happen(self, name: str, stream: Stream) -> None:
        if self._is_calm:
            return
        self._schedule(name, stream)
        self.happened[name] += 1
        self._number += 1
        where, self._heals[self._number] = self._begin[name](stream)
        seconds = stream.between(*self._lasts(name))
        self._report(name, where, seconds)
        self._cluster.world.after(seconds * 1000, self._end, self._number)

    def _end(self, number: int) -> None:
        if heal := self._heals.pop(number, None):
            heal()

    # ---- processes and machines

    def _processes(self) -> list[Process]:
        return [*self._cluster.etcd, *self._cluster.servers, *self._cluster.components]

    def _crash(self, stream: Stream) -> Fault:
        kubelets = self._cluster.kubelets
        process = stream.choose(kubelets if stream.chance(KUBELET_CRASHES) and kubelets else self._processes())
        if isinstance(process, EtcdProcess):
            process.steps_left = stream.below(20)
        else:
            process.crash()
        return Fault(process.name, process.start)

    def _fail_at_point(self, stream: Stream) -> Fault:
        member = stream.choose(self._cluster.etcd)
        member.failpoint_steps = stream.below(2 ** stream.between(1, 6))
        return Fault(member.name, member.start)

    def _restart_server(self, stream: Stream) -> Fault:
        process = stream.choose([*self._cluster.servers, *self._cluster.etcd])
        process.crash()
        return Fault(process.name, process.start)

    def _leaders(self) -> list[Elected]:
        return [each for each in self._cluster.components if each.leads]

    def _restart(self, stream: Stream) -> Fault:
        leaders = self._leaders()
        if not leaders:
            return Fault("nowhere", _nothing)
        component = stream.choose(leaders)
        component.restart()
        return Fault(component.name, _nothing)

    def _crash_machine(self, stream: Stream) -> Fault:
        machine = stream.choose(self._hosts())
        turn_off(self._cluster, machine)
        return Fault(machine.name, lambda: turn_on(self._cluster, machine))

    def _pause(self, stream: Stream) -> Fault:
        some = (
            [stream.choose(self._processes())]
            if stream.chance(0.7)
            else self._cluster.connections.on(stream.choose(self._hosts()))
        )
        for process in some:
            process.pause()
        return Fault(some[0].name if len(some) == 1 else some[0].machine.name, lambda: self._resume(some))

    def _pause_leader(self, stream: Stream) -> Fault:
        """The others can elect a new one: none of them stands still."""
        leaders = [each for each in self._cluster.etcd if each.member and each.member.server.leadership.leads]
        if len(leaders) != 1 or any(each.is_paused for each in self._cluster.etcd):
            return Fault("nowhere", _nothing)
        member = leaders[0]
        member.pause()
        return Fault(member.name, lambda: member.resume_in_any_order(stream))

    def _resume(self, processes: list[Process]) -> None:
        for process in processes:
            process.resume()

    def _hosts(self) -> list[Machine]:
        """The machines of masters and of etcd."""
        return [*dict.fromkeys(each.machine for each in self._processes())]

    def _slow_disk(self, stream: Stream) -> Fault:
        member = stream.choose(self._cluster.etcd)
        member.sync_ms = stream.between(10, 500)
        return Fault(member.name, lambda: setattr(member, "sync_ms", 0))

    def _stall_disk(self, stream: Stream) -> Fault:
        member = stream.choose(self._cluster.etcd)
        member.sync_ms = stream.between(500, 5000)
        return Fault(member.name, lambda: setattr(member, "sync_ms", 0))

    def _slow_down(self, stream: Stream) -> Fault:
        member = stream.choose(self._cluster.etcd)
        member.apply_ms = stream.between(20, 500)
        return Fault(member.name, lambda: setattr(member, "apply_ms", 0))

    def _delay_messages(self, stream: Stream) -> Fault:
        self._set_lateness(stream)
        return Fault("etcd", lambda: self._set_lateness(None))

    def _set_lateness(self, stream: Stream | None) -> None:
        for member in self._cluster.etcd:
            member.lateness = stream

    def _fail_node(self, stream: Stream) -> Fault:
        kubelet, node = stream.choose([*zip(self._cluster.kubelets, self._cluster.nodes, strict=True)])
        turn_off(self._cluster, kubelet.machine)
        for uid in [*node.pods]:
            node.release(uid, kubelet.machine.now)
        shut_down(self._cluster, node.name, is_down=True)
        return Fault(node.name, lambda: self._start_node(kubelet.machine))

    def _start_node(self, machine: Machine) -> None:
        shut_down(self._cluster, machine.name, is_down=False)
        turn_on(self._cluster, machine)

    def _replace_node(self, stream: Stream) -> Fault:
        kubelet, node = stream.choose([*zip(self._cluster.kubelets, self._cluster.nodes, strict=True)])
        turn_off(self._cluster, kubelet.machine)
        node.pods.clear()
        node.admitted.clear()
        delete_instance(self._cluster, node.name)
        stream.choose(self._cluster.ports).ask(Request("DELETE", NODES.path("", node.name)), _ignore)
        return Fault(node.name, lambda: self._create_node(kubelet.machine, node))

    def _create_node(self, machine: Machine, node: NodeMachine) -> None:
        if find(self._cluster.cloud.state.resources.instances, node.name) is None:
            create_instance(self._cluster, node)
        self._cluster.world.after(BOOT_MS, turn_on, self._cluster, machine)

    def _disturb_cloud(self, stream: Stream) -> Fault:
        kinds = Behaviour(slow_s=5), Behaviour(stale_s=20), Behaviour(refused=frozenset({"EnsureLoadBalancer"}))
        change_cloud(self._cluster, stream.choose(kinds))
        return Fault("cloud", lambda: change_cloud(self._cluster, Behaviour()))

    # ---- operations

    def _restore(self, _stream: Stream) -> Fault:
        restore_etcd(self._cluster)
        return Fault("etcd", _nothing)

    def _upgrade(self, stream: Stream) -> Fault:
        """Stop one master after the other, and start it with the new version."""
        wait_ms = 0
        for machine in [*dict.fromkeys(each.machine for each in self._cluster.servers)]:
            self._cluster.world.after(wait_ms, self._replace, machine, stream.between(2, 8) * 1000)
            wait_ms += UPGRADE_EACH_MS
        return Fault("masters", _nothing)

    def _replace(self, machine: Machine, off_ms: int) -> None:
        if not self._is_calm and machine.is_up:
            turn_off(self._cluster, machine)
            upgrade(self._cluster, machine)
            self._cluster.world.after(off_ms, turn_on, self._cluster, machine)

    # ---- clocks

    def _machine(self, stream: Stream) -> Machine:
        return stream.choose([*self._hosts(), *[each.machine for each in self._cluster.kubelets]])

    def _change_rate(self, stream: Stream) -> Fault:
        machine = self._machine(stream)
        machine.rate = stream.between(90, 110) / 100
        return Fault(machine.name, lambda: setattr(machine, "rate", 1.0))

    def _step_clock(self, stream: Stream) -> Fault:
        machine = self._machine(stream)
        set_clock(self._cluster, machine, float(stream.between(-60, 60)))
        return Fault(machine.name, lambda: set_clock(self._cluster, machine, 0.0))

    # ---- the network

    def _partition(self, stream: Stream) -> Fault:
        hosts = self._hosts()
        away = stream.choose(hosts) if stream.chance(0.7) else self._machine(stream)
        some = [endpoint for each in self._cluster.connections.on(away) for endpoint in each.endpoints]
        others = [endpoint for each in self._everything() if each.machine is not away for endpoint in each.endpoints]
        ways = [(some, others), (others, some)]
        one_way = stream.below(4)
        return Fault(away.name, self._cut(ways[one_way : one_way + 1] or ways))

    def _cut_nodes_off(self, _stream: Stream) -> Fault:
        nodes = [endpoint for each in self._cluster.kubelets for endpoint in each.endpoints]
        masters = [endpoint for each in self._cluster.servers for endpoint in each.endpoints]
        return Fault("nodes", self._cut([(nodes, masters), (masters, nodes)]))

    def _cut(self, ways: list[tuple[list[Hashable], list[Hashable]]]) -> Heal:
        """Cut all links from some to others. Returns how to restore them."""
        network = self._cluster.network
        for way in ways:
            network.cut(*way)

        def restore() -> None:
            for way in ways:
                network.restore(*way)

        return restore

    def _everything(self) -> list[Process]:
        return [*self._cluster.connections.processes.values()]

    def _delay_server(self, stream: Stream) -> Fault:
        server = stream.choose(self._cluster.servers)
        server.behind_s = float(stream.between(*BEHIND_S))
        return Fault(server.name, lambda: setattr(server, "behind_s", 0.0))

    def _leader(self, stream: Stream) -> tuple[Elected, Connection, str] | None:
        """A component, its connection, and a collection. Others than leaders watch and write nothing."""
        leaders = self._leaders()
        if not leaders:
            return None
        component, collection = stream.choose(leaders), stream.choose(self._collections)
        assert component.connection
        return component, component.connection, collection

    def _delay_events(self, stream: Stream, lasts_s: tuple[int, int] = LASTS_S) -> Fault:
        found = self._leader(stream)
        if not found:
            return Fault("nowhere", _nothing)
        component, connection, collection = found
        late_s = stream.between(*lasts_s)
        connection.late_until[collection] = component.machine.now + late_s
        return Fault(f"{collection} at {component.name}", lambda: connection.late_until.pop(collection, None))

    def _end_after_write(self, stream: Stream) -> Fault:
        """Wait for a change in one collection: components write to some of them rarely, and often several times in a row."""
        found = self._leader(stream)
        if not found:
            return Fault("nowhere", _nothing)
        component, connection, collection = found
        connection.last_write = collection

        def heal() -> None:
            connection.last_write = None
            component.start()

        return Fault(f"{collection} at {component.name}", heal)


def _ignore(_response: Response) -> None:
    """If the node was not deleted, the new machine has it."""


def _nothing() -> None:
    """It ends by itself."""
