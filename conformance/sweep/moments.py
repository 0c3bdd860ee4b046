"""Finds the faults to try at each moment of a schedule.

Others notice a process only by its messages. So a fault of a process at a later moment is the same as at an earlier one, unless
it has sent something in between, and it is tried only at the first moment and after each such event. Likewise a machine fails
only after a message has left it or its member of etcd, which has the only disk. All fail together after each message of etcd's
leader. A partition lets messages in flight arrive, so it is also tried after each message to its victim.

A late list is tried with each crash of a leader: at the first moment for each collection that it watches and that has ever had an
object, and then only for those that the workload has changed. A late watch is tried at each response to a leader's write that
has taken effect, for the collection of that write, so that the leader neither learns nor sees what it has done.

A story starts by the same rule, applied to the processes that its first step hits, taken together.

A schedule is shorter than the time between two renewals of a Lease. So it goes on until each Lease has had one.

The heartbeats of an idle Raft repeat without changing anything, and make no moment. A smaller sweep ignores further messages.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.sweep.faults import (
    COLD_START,
    CRASH,
    LATE_LIST,
    LATE_WATCH,
    OF_MACHINES,
    OF_MESSAGES,
    OF_PROCESSES,
    PARTITION,
    STORY,
    Fault,
    find_process,
    list_hit,
    list_machines,
    list_processes,
)
from kubeproof.conformance.sweep.given import ENDPOINT, StoryStep
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.candidate import NAMESPACE
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.messages import Call, Reply, StoreAnswer, StoreCall
from kubeproof.impl.raft.types import Message, MessageType
from kubeproof.impl.store.requests import TxnRequest

ALL = "all"
REQUESTS = "requests"
WRITES = "writes"
BINDING = "binding"
COMMITS = "commits"
RENEWAL = "renewal"
MOMENTS = {
    ALL: "every moment",
    REQUESTS: "every request, response and watch event, and each time that etcd's leader replicates an entry",
    WRITES: "every request and response of a write",
    BINDING: "every request and response of a binding, and each time that etcd's leader replicates an entry meanwhile",
    COMMITS: "each write on its way to etcd and back, but for Events, later renewals and the counts in a workload's status",
    RENEWAL: "every request and response of one renewal of each Lease, and each time that etcd's leader replicates it",
}
"""The values of the setting `moments`, each with the moments that it selects."""
DELIVERY_MS = 10
"""A response has arrived by then."""
RECEIVING = ("isolate", "cut-peers", "errors", "hang", "stall", "slow-disk", "slow-link", "lag", "stop")
"""After these verbs, a message that is already on its way to the victim still has an effect."""
REPORT = re.compile(r"/events(/|$)|^/apis/apps/.*/status$")
"""No controller reads an Event, and these statuses are computed anew in each sync. That of a Job or a CronJob is its memory."""
_HEARTBEATS = (MessageType.MsgHeartbeat, MessageType.MsgHeartbeatResp)


class Survey:
    """Follows the messages of a schedule, and tells the faults that the selected `moments` have. `writes` grows meanwhile."""

    def __init__(
        self, cluster: Cluster, writes: Sequence[Write], moments: str, stories: Mapping[str, Sequence[StoryStep]]
    ) -> None:
        self._cluster = cluster
        self._writes = writes
        self._first_write = len(writes)
        self._moments = moments
        self._victims: list[Process | Machine] = [*list_processes(cluster), *list_machines(cluster)]
        self._due: dict[tuple[str, str], None] = {}
        """The kinds and the targets of the faults that may differ from those at the last moment."""
        self._stories = {name: _find_first_victims(cluster, steps) for name, steps in stories.items()}
        self._renewals: dict[str, tuple[Call, int]] = {}
        """The first renewal of each Lease, with the time at which it was sent."""
        self._renewed_ms: dict[str, int] = {}
        if moments not in (BINDING, RENEWAL):
            self._due |= dict.fromkeys((STORY, name) for name in stories)
            for victim in self._victims:
                self._add(victim, OF_MACHINES if isinstance(victim, Machine) else OF_PROCESSES)
            self._due[COLD_START, ""] = None
        self._selected: dict[int, object] = {}
        """The messages that make a moment, by their identities. They are kept, so that no other message gets the same one."""
        self._awaited: set[tuple[type, object, int]] = set()
        """The type, the receiver and the number of each missing response to a selected write."""
        self._requests: dict[tuple[str, int], Request] = {}
        """The selected requests to API servers, by their sender and number."""
        cluster.network.tap = self._take_message

    @property
    def awaits_renewal(self) -> bool:
        """Whether the schedule has to go on for a renewal."""
        leases = {component.lease for component in self._cluster.components}
        past = {lease for lease, time_ms in self._renewed_ms.items() if time_ms < self._cluster.world.now_ms}
        return self._moments in (ALL, COMMITS, RENEWAL) and past != leases

    def includes(self, time_ms: int, *, is_busy: bool) -> bool:
        """Return whether faults are tried at a time, at which the workload may be busy."""
        is_renewing = any(self._renewals[lease][1] <= time_ms <= end_ms for lease, end_ms in self._renewed_ms.items())
        return (is_busy and self._moments != RENEWAL) or (is_renewing and self._moments in (ALL, COMMITS, RENEWAL))

    def list_faults(self, moment: int) -> Iterator[Fault]:
        """Yield the faults of the present moment. It must be called before each event."""
        yield from (Fault(moment, kind, target) for kind, target in self._due)
        for kind, target in self._due:
            if kind == CRASH:
                yield from self._list_late(moment, LATE_LIST, target, self._writes[self._first_write if moment else 0 :])
        self._due = {}
        arrival = self._cluster.network.find_arrival()
        if arrival and id(arrival.message) in self._selected:
            yield from (Fault(moment, kind) for kind in OF_MESSAGES)
            if isinstance(arrival.message, Reply):
                request = self._requests.get((arrival.receiver, arrival.message.number))
                own = [write for write in self._writes[self._first_write :] if write.request is request]
                yield from self._list_late(moment, LATE_WATCH, arrival.receiver, own)

    def _list_late(self, moment: int, kind: str, process: str, writes: Sequence[Write]) -> Iterator[Fault]:
        """Yield a fault for each collection of some writes that a process watches, if it is a leader."""
        for leader in self._cluster.components:
            if leader.name == process and leader.leads and leader.connection:
                for collection in sorted(leader.connection.watched & {write.kind for write in writes}):
                    yield Fault(moment, kind, f"{process}/{collection}")

    def _take_message(self, sender: object, receiver: object, message: object) -> None:
        self._follow_renewal(receiver, message)
        if not self._select(receiver, message):
            return
        self._selected[id(message)] = message
        if isinstance(message, Call):
            self._requests[message.sender, message.number] = message.request
        source = find_process(self._cluster, sender)
        target = find_process(self._cluster, receiver)
        member = next((member for member in self._cluster.etcd if member is source), None)
        self._add(source, OF_PROCESSES)
        self._add(target, (PARTITION,))
        if member or source.machine is not target.machine:
            self._add(source.machine, OF_MACHINES)
        if source.machine is not target.machine:
            self._add(target.machine, (PARTITION,))
        if member and member.is_leader:
            self._due[COLD_START, ""] = None
        for name, (victims, are_alive) in self._stories.items():
            # The clients of an endpoint stand for it, since they send directly to the servers.
            is_sent = (source in victims and (member or target not in victims)) if victims else isinstance(message, Call | Reply)
            if is_sent or (are_alive and target in victims and source not in victims):
                self._due[STORY, name] = None

    def _follow_renewal(self, receiver: object, message: object) -> None:
        if isinstance(message, Call) and _is_renewal(message.request):
            self._renewals.setdefault(message.request.path.rpartition("/")[2], (message, self._cluster.world.now_ms))
        elif isinstance(message, Reply):
            for lease, (call, _) in self._renewals.items():
                if (call.sender, call.number) == (receiver, message.number):
                    self._renewed_ms[lease] = self._cluster.world.now_ms + DELIVERY_MS

    def _add(self, victim: Process | Machine, kinds: Iterable[str]) -> None:
        if victim in self._victims:
            self._due |= dict.fromkeys((kind, victim.name) for kind in kinds)

    def _select(self, receiver: object, message: object) -> bool:
        if isinstance(message, Message):
            if self._moments == ALL:
                return message.type not in _HEARTBEATS or bool(message.context)  # A context confirms a read.
            is_replication = message.type is MessageType.MsgApp and bool(message.entries)
            is_replication |= self._moments == COMMITS and message.type is MessageType.MsgProp
            return is_replication and (self._moments == REQUESTS or (self._moments != WRITES and bool(self._awaited)))
        return self._moments in (ALL, REQUESTS) or self._follow_write(receiver, message)

    def _follow_write(self, receiver: object, message: object) -> bool:
        """Return whether a message is the request or the response of a selected write, to an API server or to etcd."""
        if isinstance(message, Reply | StoreAnswer):
            response = type(message), receiver, message.number
            is_awaited = response in self._awaited
            self._awaited.discard(response)
            return is_awaited
        if isinstance(message, Call) and message.request.method != "GET":
            if _is_selected(message.request, self._moments):
                self._awaited.add((Reply, message.sender, message.number))
                return True
        elif isinstance(message, StoreCall) and isinstance(message.request, TxnRequest):
            if self._moments == WRITES or self._awaited:
                self._awaited.add((StoreAnswer, message.sender, message.number))
                return True
        return False


def _is_selected(write: Request, moments: str) -> bool:
    if moments == COMMITS:
        return not REPORT.search(write.path)
    return moments == WRITES or (_is_renewal(write) if moments == RENEWAL else write.path.endswith("/binding"))


def _is_renewal(request: Request) -> bool:
    return request.method == "PUT" and request.path.startswith(LEASES.path(NAMESPACE))


def _find_first_victims(cluster: Cluster, steps: Sequence[StoryStep]) -> tuple[list[Process], bool]:
    """Return the processes that a story hits first, or none for the endpoint, and whether they still take messages then."""
    first = [step for step in steps if not step.start_ms]
    victims = [process for step in first for process in list_hit(cluster, step)]
    return [] if any(step.component == ENDPOINT for step in first) else victims, any(step.verb in RECEIVING for step in first)
