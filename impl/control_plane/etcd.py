"""A member of etcd as a process: its ticks, its disk, its peers, and its clients."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from kubeproof.impl.control_plane.machine import Action, Connections, Machine, Process
from kubeproof.impl.control_plane.messages import StoreAnswer, StoreCall, StoreEvents, StoreWatch, StoreWindow
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.requests import DefragmentRequest
from kubeproof.impl.etcd.requests import Member as ClusterMember
from kubeproof.impl.etcd.state import Disk
from kubeproof.impl.raft.types import Message, MessageType, Snapshot
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import StorePanic
from kubeproof.impl.store.mvcc import Store

MOMENT_S = 0.002
RESTART_MS = 5000
"""The time after which a member is started again that has ended itself."""
INSTALL_MS = 50
"""The least time in which a member installs a snapshot, if it may apply later than it commits."""
LATE, LATE_MS = 0.5, (0, 5000)
"""The share of messages to other members that are late, if some are, and by how much."""
REPORT_S = 0.05
"""The time after which Raft learns whether a snapshot was sent."""


class EtcdProcess(Process):
    """Its numbers of requests begin anew with each start, above all that were used before."""

    def __init__(
        self, id_: int, machine: Machine, connections: Connections, options: MemberOptions, members: Sequence[ClusterMember]
    ) -> None:
        super().__init__(f"etcd-{id_}", machine, connections)
        self.id, self.options, self.disk = id_, options, Disk()
        self._number = id_
        self.sync_ms = 0
        """How long a sync of the disk takes."""
        self.fails_checks = False
        """Whether an injected fault fails the reads with which clients check it."""
        self.apply_ms = 0
        """How long it takes to apply an entry."""
        self.lateness: Stream | None = None
        """Chooses the messages to other members that are late, if some are."""
        self.steps_left: int | None = None
        """It crashes after so many steps: between any two parts of its work."""
        self.failpoint_steps: int | None = None
        """It crashes so many steps after the beginning of the next defragmentation, snapshot or compaction."""
        self.member: Member | None = None
        self.panics: list[str] = []
        """Why it has ended by itself."""
        self.applied: Callable[[Store], object] = lambda _: None
        """Called with its store after it has worked, before any client can learn the results."""
        self._members = members
        self._stream = machine.world.stream(self.name)
        self._starts = 0

    @property
    def endpoints(self) -> tuple[str | int, ...]:
        """Members have their ids among each other."""
        return self.name, self.id

    @property
    def is_leader(self) -> bool:
        """Whether it runs, and takes itself for the leader."""
        return self.member is not None and self.member.server.leadership.leader == self.id

    @property
    def is_learner(self) -> bool:
        """Whether it runs as a learner, which rejects the requests of API servers."""
        return self.member is not None and self.member.server.cluster.is_learner(self.id)

    def start(self) -> None:
        """Start it, or let it live if it was about to crash. It does not start from a disk that contradicts itself."""
        self.steps_left = self.failpoint_steps = None
        try:
            super().start()
        except StorePanic as panic:
            self.panics.append(str(panic))
            self.crash()

    def begin(self) -> None:
        """Start from the disk, or as a member of a new cluster. Without either, it waits for the log of a leader."""
        self._starts += 1
        draw, first_id = lambda ticks: self._stream.between(ticks, 2 * ticks - 1), (self._number << 48) + (self._starts << 32)
        self.member = Member(self.id, self.options, self.disk, draw, self._is_connected, first_id)
        self.member.server.on_applied = lambda entry: self.connections.steps.member_has_applied(self.name, entry)
        self.member.server.on_read = lambda id_, response: self.connections.steps.member_reads(self.name, id_, response)
        self.connections.steps.member_has_applied(self.name, None)
        if self.disk == Disk() and self._members:
            self.member.bootstrap(self._members)
        self._callers: dict[int, tuple[str, int]] = {}
        self._early: list[StoreCall | StoreWatch] = []
        """The requests that wait until it is ready."""
        self._watchers: dict[str, int] = {}
        self._blocked: set[int] = set()
        self._streams = self._seen = 0
        self._is_syncing = self._is_applying = self._has_work = False
        self.connections.network.attach(self.id, self._arrive)
        self._tick()

    def end(self) -> None:
        """Keep what was synced."""
        if self.member:
            self.disk, self.member = self.member.disk(), None
        self.connections.network.detach(self.id)

    def resume_in_any_order(self, stream: Stream) -> None:
        """Go on after a pause as threads do: a connection keeps its order, but which one is read first is chance."""
        connections: dict[object, list[Action]] = {}
        for action in self._waiting or ():
            connections.setdefault(_peer(action), []).append(action)
        waiting: list[Action] = []
        while connections:
            peer = stream.choose([*connections])
            action = connections[peer].pop(0)
            waiting += (action, (action[0], self._work, ()))
            if not connections[peer]:
                del connections[peer]
        if self._waiting:
            self._waiting = waiting
        self.resume()

    def receive(self, message: Any) -> None:
        """Take a message of another member, or of an API server."""
        member, now_ms = self._running()
        if self.failpoint_steps is not None and _is_failpoint(message):
            self._fail_soon()
        if isinstance(message, StoreCall | StoreWatch) and not self._is_ready(member):
            self._early.append(message)
        elif isinstance(message, StoreCall):
            id_ = member.ask(message.request, now_ms)
            self._callers[id_] = (message.sender, message.number)
            self.connections.steps.member_gets(id_, message)
        elif isinstance(message, StoreWatch):
            self._watch(message)
        elif isinstance(message, StoreWindow):
            self._resize(message)
        else:
            member.receive(message, now_ms)
        self._work_soon()

    def disconnected(self, peer: str) -> None:
        """Forget the watches of a client, and its requests that wait."""
        self._early = [message for message in self._early if message.sender != peer]
        if (stream := self._watchers.pop(peer, None)) is not None:
            self._blocked.discard(stream)
            self._running()[0].server.kv.watches.close_stream(stream)

    def _run(self, boot: int, action: Callable[..., object], arguments: tuple[Any, ...]) -> None:
        """A member that panics ends, and is started again."""
        try:
            super()._run(boot, action, arguments)
        except StorePanic as panic:
            self.panics.append(str(panic))
            self.crash()
            self.machine.world.after(RESTART_MS, self.start)

    def _running(self) -> tuple[Member, int]:
        assert self.member is not None
        return self.member, int(self.machine.now * 1000)

    def _is_ready(self, member: Member) -> bool:
        """Whether it serves clients. The only member first commits an entry of its new term, as by etcd's ReadyNotify.

        Without that wait it could return a stale read, which it confirms without a quorum.
        """
        # A member that has started alone is an ordinary one as soon as its cluster has other voters.
        if len(self._members) != 1 or len(member.server.cluster.voters) > 1:
            return True
        raft = member.node.raft
        return self.is_leader and raft.log.match_term(raft.log.applied, raft.term)

    def _is_connected(self, id_: int) -> bool:
        return any(each.is_running for each in self.connections.processes.values() if id_ in each.endpoints)

    def _tick(self) -> None:
        member, now_ms = self._running()
        self.after(self.options.tick_ms / 1000, self._tick)
        member.tick(now_ms)
        self._work_soon()

    def _watch(self, message: StoreWatch) -> None:
        hub = self._running()[0].server.kv.watches
        if message.is_new:
            self.disconnected(message.sender)
        if message.sender not in self._watchers:
            self._streams += 1
            self._watchers[message.sender] = self._streams
            hub.open_stream(self._streams)
        hub.request(self._watchers[message.sender], message.request)
        self._seen = 0

    def _resize(self, message: StoreWindow) -> None:
        """Send nothing to a client that does not read, until it does."""
        if (stream := self._watchers.get(message.sender)) is not None:
            self._blocked.discard(stream) if message.is_open else self._blocked.add(stream)
            self._seen = 0

    def _work_soon(self) -> None:
        """Work on what comes within a moment together."""
        if not self._has_work:
            self._has_work = True
            self.after(MOMENT_S, self._work)

    def _work(self) -> None:
        """Take steps until there is nothing to do, or until the disk has to sync."""
        self._has_work = False
        member, now_ms = self._running()
        while not self._is_syncing:
            if self.sync_ms and member.is_about_to_sync:
                self._is_syncing = True
                self.after(self.sync_ms / 1000, self._synced)
                break
            if not member.step(now_ms) and (self._apply_ms(member) or not member.apply_next(now_ms)):
                break
            if self.failpoint_steps is not None and member.server.kv.store.compactions:
                self._fail_soon()
            if self.steps_left is not None:
                self.steps_left -= 1
                if self.steps_left < 0:
                    self._hand_over(member)
                    self.crash()
                    return
        if (wait_ms := self._apply_ms(member)) and not self._is_applying:
            self._is_applying = True
            self.after(wait_ms / 1000, self._applied)
        self._hand_over(member)
        if self._early and self._is_ready(member):
            early, self._early = self._early, []
            for message in early:
                self.receive(message)

    def _apply_ms(self, member: Member) -> int:
        """How long it takes to apply what comes next."""
        if member.next_to_apply is None:
            return 0
        return max(self.apply_ms, INSTALL_MS) if isinstance(member.next_to_apply, Snapshot) else self.apply_ms

    def _applied(self) -> None:
        self._is_applying = False
        member, now_ms = self._running()
        member.apply_next(now_ms)
        self._work()

    def _fail_soon(self) -> None:
        self.steps_left, self.failpoint_steps = self.failpoint_steps, None

    def _synced(self) -> None:
        self._is_syncing = False
        member, now_ms = self._running()
        member.step(now_ms)
        self._work()

    def _send_to_peer(self, message: Any) -> bool:
        return self.connections.network.send(self.id, message.to, message)

    def _hand_over(self, member: Member) -> None:
        """Send messages, answers, and the events of watches."""
        self.applied(member.server.kv.store)
        for message in member.take_messages():
            if self.lateness and _may_be_late(message) and self.lateness.chance(LATE):
                late_ms = self.lateness.between(*LATE_MS)
                self.machine.world.after(late_ms, self.connections.network.send, self.id, message.to, message)
                continue
            taken = self._send_to_peer(message)
            if not isinstance(message, Message):
                continue
            if message.type is MessageType.MsgSnap:
                self.after(REPORT_S, partial(member.report_snapshot, message.to, succeeded=taken))
            elif not taken:
                member.report_unreachable(message.to)
        for id_, answer in member.take_answers():
            if id_ in self._callers:
                caller, number = self._callers.pop(id_)
                self.send(caller, StoreAnswer(self.name, number, answer))
        revision = member.server.kv.store.revision
        if self._watchers and revision != self._seen:
            self._seen = revision
            sent = member.server.kv.watches.settle(self._blocked)
            for watcher, stream in self._watchers.items():
                if sent[stream]:
                    self.send(watcher, StoreEvents(self.name, tuple(sent[stream])))


def _may_be_late(message: Any) -> bool:
    """Whether it is a message of Raft, which rafthttp sends on any connection. Snapshots have their own."""
    return isinstance(message, Message) and message.type is not MessageType.MsgSnap


def _peer(action: Action) -> object:
    """Who has caused an action: a client or another member, or None for the member's own timers."""
    about = action[2][0] if action[2] else None
    return about if isinstance(about, str) else getattr(about, "sender", None) or getattr(about, "from_", None)


def _is_failpoint(message: Any) -> bool:
    """Whether a message begins a defragmentation, or brings a snapshot."""
    if isinstance(message, StoreCall):
        return isinstance(message.request, DefragmentRequest)
    return isinstance(message, Message) and message.type is MessageType.MsgSnap
