"""The kinds of fault of a sweep, and how one is injected."""

from collections.abc import Callable, Collection, Hashable, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.sweep.given import ENDPOINT, ETCD, KUBELET, StoryStep
from kubeproof.impl.control_plane.cluster import API_SERVER, Cluster
from kubeproof.impl.control_plane.connection import get_collection
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.operations import turn_off, turn_on

CRASH = "crash"
PAUSE = "pause"
PARTITION = "partition"
MACHINE_LOSS = "machine_loss"
COLD_START = "cold_start"
LOST_MESSAGE = "lost_message"
LATE_MESSAGE = "late_message"
LATE_LIST = "late_list"
LATE_WATCH = "late_watch"
KINDS = (CRASH, PAUSE, PARTITION, MACHINE_LOSS, COLD_START, LOST_MESSAGE, LATE_MESSAGE, LATE_LIST, LATE_WATCH)
STORY = "story"
"""The kind of the faults that start a user's story, whose name is the target."""
IN_SEARCH = {
    CRASH: ("crash", "apiserver_loss", "etcd_leader_change"),
    PAUSE: ("pause", "apiserver_loss", "etcd_leader_change"),
    PARTITION: ("partition", "pause", "apiserver_loss", "etcd_leader_change"),
    MACHINE_LOSS: ("machine_loss",),
    COLD_START: ("machine_loss",),
    LOST_MESSAGE: ("apiserver_loss",),
    LATE_MESSAGE: ("apiserver_loss",),
    LATE_LIST: ("crash",),
    LATE_WATCH: ("apiserver_loss",),
}
"""The faults with which the search of failovers has the hazards of each kind. Its own first three hit only leaders.

A leader that is cut off can outlast its Lease. Without the user's timers, the search has such an overlap only as a pause.
"""
BEGINS_AS = {LATE_LIST: CRASH, LATE_WATCH: LOST_MESSAGE}
"""These faults make a leader or its successor open its watches anew, and let that of one collection deliver last.

Real informers sync independently. Here one connection keeps the order of their lists, and the same jitter that of their retries.
"""
OF_PROCESSES = (CRASH, PAUSE, PARTITION)
OF_MACHINES = (MACHINE_LOSS, PAUSE, PARTITION)
OF_MESSAGES = (LOST_MESSAGE, LATE_MESSAGE)
RESTART_MS = 500
LATE_MS = 100
"""That is the time for several writes, so these overtake a late message."""
LATE_COLLECTION_MS = 1500
"""Informers reopen their watches within 800 ms of each other, and the component needs time to act on the earlier ones."""
LASTS_MS = {CRASH: RESTART_MS, COLD_START: RESTART_MS, LOST_MESSAGE: 0, LATE_MESSAGE: LATE_MS}
"""The other faults last until the rest of the cluster has taken over."""

Heal = Callable[[], object]


class Fault(NamedTuple):
    """One fault at one moment."""

    moment: int
    """The number of events between the start of the workload and the fault."""
    kind: str
    target: str = ""
    """A process, a machine, LEADER/COLLECTION, or a story. The fault of a message hits the one that arrives next."""

    @property
    def cause(self) -> Fault:
        """The fault without its late collection."""
        return Fault(self.moment, BEGINS_AS.get(self.kind, self.kind), self.target.partition("/")[0])

    @property
    def late_collection(self) -> str:
        """The collection whose next watch is late, or ""."""
        return self.target.partition("/")[2]


def list_processes(cluster: Cluster) -> list[Process]:
    """Return the processes that can fail. Users and the load balancer do not."""
    return [*cluster.etcd, *cluster.servers, *cluster.components, *cluster.kubelets]


def list_machines(cluster: Cluster) -> list[Machine]:
    """Return the machines of the control plane."""
    return [*dict.fromkeys([*cluster.masters, *(member.machine for member in cluster.etcd)])]


def find_process(cluster: Cluster, endpoint: object) -> Process:
    """Return the process that has an address in the network. The members of etcd use their ids among each other."""
    return cluster.connections.processes[f"etcd-{endpoint}" if isinstance(endpoint, int) else str(endpoint)]


def list_victims(cluster: Cluster, fault: Fault) -> list[Process]:
    """Return the processes that a fault hits, or the receiver of the message that it hits."""
    if fault.kind in OF_MESSAGES:
        arrival = cluster.network.find_arrival()
        return [find_process(cluster, arrival.receiver)] if arrival else []
    processes = cluster.connections.processes.values()
    if fault.kind == COLD_START:
        return [process for process in processes if process.machine in list_machines(cluster)]
    return [process for process in processes if fault.target in (process.name, process.machine.name)]


def list_hit(cluster: Cluster, step: StoryStep) -> list[Process]:
    """Return the processes that a step of a story would hit now."""
    if step.component == ENDPOINT:
        return [cluster.address] if isinstance(cluster.address, Process) else []
    groups: dict[str, Sequence[Process]] = {ETCD: cluster.etcd, API_SERVER: cluster.servers, KUBELET: cluster.kubelets}
    for lease in dict.fromkeys(each.lease for each in cluster.components):
        groups[lease] = [each for each in cluster.components if each.lease == lease]
    processes = [process for component, group in groups.items() if step.component in (None, component) for process in group]
    if step.hosts:
        return [process for process in processes if process.machine.name in step.hosts]
    leaders = [*(each for each in cluster.etcd if each.is_leader), *(each for each in cluster.components if each.leads)]
    return [process for process in processes if process in leaders and not process.is_paused][-1:]


def inject(cluster: Cluster, fault: Fault) -> list[Heal]:
    """Begin a fault now, and return what ends it."""
    victims = list_victims(cluster, fault)
    if fault.kind in OF_MESSAGES:
        _disturb_link(cluster, is_lost=fault.kind == LOST_MESSAGE)
        return []
    if fault.kind == PARTITION:
        return cut_off(cluster, victims)
    if fault.kind == PAUSE:
        for process in victims:
            process.pause()
        return [process.resume for process in victims]
    if fault.kind == CRASH:
        for process in victims:
            process.crash()
        return [process.start for process in victims]
    machines = dict.fromkeys(process.machine for process in victims)
    for machine in machines:
        turn_off(cluster, machine)
    return [partial(turn_on, cluster, machine) for machine in machines]


def delay_collection(cluster: Cluster, fault: Fault, tell: Callable[[Process], object]) -> None:
    """Delay the watches of a fault's late collection that its leader, or a successor, opens from now on, and `tell` whose."""
    [lease] = [each.lease for each in cluster.components if each.name == fault.cause.target]
    candidates = {each.name: each for each in cluster.components if each.lease == lease}

    def take_message(sender: str, _receiver: str, message: object) -> None:
        if sender in candidates and isinstance(message, Call) and message.request.is_set("watch"):
            candidate, collection = candidates[sender], get_collection(message.request)
            if candidate.connection and collection == fault.late_collection:
                candidate.connection.late_until[collection] = candidate.machine.now + LATE_COLLECTION_MS / 1000
                tell(candidate)

    cluster.connections.taps.append(take_message)


def cut_off(cluster: Cluster, victims: list[Process]) -> list[Heal]:
    """Cut some processes off from all others, and return what ends that."""
    inside = [endpoint for process in victims for endpoint in process.endpoints]
    others = [process for process in cluster.connections.processes.values() if process not in victims]
    outside = [endpoint for process in others for endpoint in process.endpoints]
    return cut_links(cluster, inside, outside)


def cut_links(cluster: Cluster, inside: Collection[Hashable], outside: Collection[Hashable]) -> list[Heal]:
    """Cut the links between two groups of addresses, and return what ends that."""
    directions = (inside, outside), (outside, inside)
    for direction in directions:
        cluster.network.cut(*direction)
    return [partial(cluster.network.restore, *direction) for direction in directions]


def _disturb_link(cluster: Cluster, *, is_lost: bool) -> None:
    """Delay or lose the next message. A link keeps its order, and only Raft's can lose a message without breaking."""
    network = cluster.network
    arrival = network.find_arrival()
    assert arrival is not None
    in_flight = network.withdraw(arrival.sender, arrival.receiver)
    if not is_lost:
        for held in in_flight:
            network.deliver_after(LATE_MS, held)
    elif isinstance(arrival.sender, int):
        for held in in_flight[1:]:
            network.deliver_after(0, held)
    else:
        network.withdraw(arrival.receiver, arrival.sender)
        cluster.connections.reset(arrival.sender, arrival.receiver)
