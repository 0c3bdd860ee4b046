"""Finds the faults to try at each moment of a schedule.

Others notice a process only by its messages. So a fault of a process at a later moment is the same as at an earlier one, unless
it has sent something in between, and it is tried only at the first moment and after each such event. Likewise a machine fails
only after a message has left it or its member of etcd, which has the only disk. All fail together after each message of etcd's
leader. A partition lets messages in flight arrive, so it is also tried after each message to its victim.

A late list is tried with each crash of a leader: at the first moment for each collection that it watches and that has ever had an
object, and then only for those that the workload has changed. A late watch is tried at each response to a leader's write that
has taken effect, for the collection of that write, so that the leader neither learns nor sees what it has done.

The heartbeats of an idle Raft repeat without changing anything, and make no moment. A smaller sweep ignores further messages.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.sweep.faults import (
    COLD_START,
    CRASH,
    LATE_LIST,
    LATE_WATCH,
    OF_MACHINES,
    OF_MESSAGES,
    OF_PROCESSES,
    PARTITION,
    Fault,
    find_process,
    list_machines,
    list_processes,
)
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.messages import Call, Reply, StoreAnswer, StoreCall
from kubeproof.impl.raft.types import Message, MessageType
from kubeproof.impl.store.requests import TxnRequest

ALL = "all"
REQUESTS = "requests"
WRITES = "writes"
BINDING = "binding"
MOMENTS = {
    ALL: "every moment",
    REQUESTS: "every request, response and watch event, and each time that etcd's leader replicates an entry",
    WRITES: "every request and response of a write",
    BINDING: "every request and response of a binding, and each time that etcd's leader replicates an entry meanwhile",
}
"""The values of the setting `moments`, each with the moments that it selects."""
_HEARTBEATS = (MessageType.MsgHeartbeat, MessageType.MsgHeartbeatResp)


class Survey:
    """Follows the messages of a schedule, and tells the faults that the selected `moments` have. `writes` grows meanwhile."""

    def __init__(self, cluster: Cluster, writes: Sequence[Write], moments: str) -> None:
        self._cluster = cluster
        self._writes = writes
        self._first_write = len(writes)
        self._moments = moments
        self._victims: list[Process | Machine] = [*list_processes(cluster), *list_machines(cluster)]
        self._due: dict[tuple[str, str], None] = {}
        """The kinds and the targets of the faults that may differ from those at the last moment."""
        if moments != BINDING:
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

    def _add(self, victim: Process | Machine, kinds: Iterable[str]) -> None:
        if victim in self._victims:
            self._due |= dict.fromkeys((kind, victim.name) for kind in kinds)

    def _select(self, receiver: object, message: object) -> bool:
        if isinstance(message, Message):
            if self._moments == ALL:
                return message.type not in _HEARTBEATS or bool(message.context)  # A context confirms a read.
            is_replication = message.type is MessageType.MsgApp and bool(message.entries)
            return is_replication and (self._moments == REQUESTS or (self._moments == BINDING and bool(self._awaited)))
        return self._moments in (ALL, REQUESTS) or self._follow_write(receiver, message)

    def _follow_write(self, receiver: object, message: object) -> bool:
        """Return whether a message is the request or the response of a selected write, to an API server or to etcd."""
        if isinstance(message, Reply | StoreAnswer):
            response = type(message), receiver, message.number
            is_awaited = response in self._awaited
            self._awaited.discard(response)
            return is_awaited
        if isinstance(message, Call) and message.request.method != "GET":
            if self._moments == WRITES or message.request.path.endswith("/binding"):
                self._awaited.add((Reply, message.sender, message.number))
                return True
        elif isinstance(message, StoreCall) and isinstance(message.request, TxnRequest):
            if self._moments == WRITES or self._awaited:
                self._awaited.add((StoreAnswer, message.sender, message.number))
                return True
        return False
