"""A member of a cluster as a step machine: Raft (impl/raft), the server, and the data on disk of both.

The caller reports events (`tick`, `receive`, `ask`), calls `step` until there is nothing to do, and delivers the messages
(`take_messages`). A Ready is processed in phases, each of which is a step: write the log, sync it, send, then one step for each
applied entry. A crash (`disk`) can therefore occur at every sync point and between them. Data that was not synced is lost.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum

from kubeproof.impl.etcd import configure
from kubeproof.impl.etcd.encoding import decode
from kubeproof.impl.etcd.requests import Member as ClusterMember
from kubeproof.impl.etcd.requests import Request
from kubeproof.impl.etcd.server import EtcdServer, ServerOptions
from kubeproof.impl.etcd.state import Answer, Disk, MemberState, PeerAnswer, PeerRequest
from kubeproof.impl.etcd.wal import WAL, Log, Record, WALState, mark, store
from kubeproof.impl.raft.bugs import Bugs as RaftBugs
from kubeproof.impl.raft.confchange import ConfChange
from kubeproof.impl.raft.config import Config
from kubeproof.impl.raft.errors import ErrProposalDropped, ErrSnapshotTemporarilyUnavailable, ErrStepPeerNotFound
from kubeproof.impl.raft.rawnode import Peer, RawNode
from kubeproof.impl.raft.ready import Ready
from kubeproof.impl.raft.types import EMPTY_HARD_STATE, Entry, EntryType, Message, MessageType, Snapshot, StateType
from kubeproof.impl.store import Backend, Committed, StorePanic
from kubeproof.impl.store.backend import CONSISTENT_INDEX


@dataclass(frozen=True, slots=True)
class MemberOptions:
    """The options of a member, with etcd's defaults. The store's Options have the election timeout, in ms."""

    server: ServerOptions = field(default_factory=ServerOptions)
    tick_ms: int = 100
    pre_vote: bool = True
    check_quorum: bool = True
    max_size_per_msg: int = 1024 * 1024
    max_inflight_msgs: int = 512
    snapshot_count: int = 10_000
    """The number of applied entries after which the log is compacted."""
    catch_up_entries: int = 5000
    """The number of applied entries that a compaction keeps, for followers that are slightly behind."""
    applies_apart: bool = False
    """Whether `step` leaves committed entries to `apply_next`, as etcd's Raft loop leaves them to another goroutine."""
    raft_bugs: RaftBugs = field(default_factory=RaftBugs)
    syncs_in_parallel: bool = False
    """Whether a leader's messages, and entries that are durable already, do not wait for a sync. Only a slow disk reveals it."""

    @property
    def election_tick(self) -> int:
        return self.server.store.election_timeout_ms // self.tick_ms


class Phase(StrEnum):
    """The phases of a Ready."""

    WRITE = "write"
    SYNC = "sync"
    SEND = "send"
    APPLY = "apply"


_IN_ORDER = (Phase.WRITE, Phase.SYNC, Phase.SEND, Phase.APPLY)
"""Messages and responses promise that entries are durable, so the sync precedes both."""
_SYNCED_LAST = (Phase.WRITE, Phase.APPLY, Phase.SYNC, Phase.SEND)
"""This is the order of the bug `single_member_answers_before_sync` (etcd#14370), unless the applied entries are durable."""
_SENT_FIRST = (Phase.WRITE, Phase.SEND, Phase.APPLY, Phase.SYNC)
"""A leader writes to its disk while its followers do (etcdserver/raft.go)."""


class Member:
    """A running member. The caller supplies randomness (`draw_election_timeout`) and the network (`is_connected`)."""

    def __init__(
        self,
        id_: int,
        options: MemberOptions,
        disk: Disk,
        draw_election_timeout: Callable[[int], int],
        is_connected: Callable[[int], bool] = lambda _: True,
        first_id: int = 1,
    ) -> None:
        """Start from a disk. In a new cluster, `bootstrap` must follow. A member that joins starts from an empty disk."""
        self.id = id_
        self.options = options
        self.is_connected = self.is_active = is_connected
        backend, self._snapshots = _opened(disk, options)
        self.server = EtcdServer(id_, options.server, backend, self, first_id)
        self._wal = WAL(WALState(disk.wal))
        self.log = Log(disk.wal, self._applied)
        """The log as Raft reads it. It includes the writes that are not synced yet."""
        self._draw = draw_election_timeout
        if self.server.applied_index > self.log.last_index():
            raise StorePanic(f"the backend has entry {self.server.applied_index}, the log ends at {self.log.last_index()}")
        self._unapplied: deque[Entry | Snapshot] = deque()
        """The entries and snapshots that wait for `apply_next`, in log order. It is empty without `applies_apart`."""
        # Raft resumes after the backend's index, so the entries that the backend contains are not applied again.
        self._make_node(self.server.applied_index)
        self._messages: list[Message] = []
        self._take_up(None, (), 0)

    def _make_node(self, applied: int) -> None:
        options, bugs = self.options, self.options.raft_bugs
        if options.server.bugs.single_member_answers_before_sync:
            bugs = replace(bugs, single_voter_commits_before_write=True)
        self.node = RawNode(
            Config(
                id=self.id,
                election_tick=options.election_tick,
                heartbeat_tick=1,
                storage=self.log,
                draw_election_timeout=self._draw,
                applied=applied,
                max_size_per_msg=options.max_size_per_msg,
                max_inflight_msgs=options.max_inflight_msgs,
                check_quorum=options.check_quorum,
                pre_vote=options.pre_vote,
                bugs=bugs,
            )
        )

    def _take_up(self, ready: Ready | None, phases: tuple[Phase, ...], applied: int) -> None:
        """Set the current Ready, its remaining phases, and the number of its entries that are applied."""
        self._ready, self._phases, self._applied_of_ready = ready, phases, applied

    def bootstrap(self, members: Sequence[ClusterMember]) -> None:
        """Begin a new cluster of these members. Its log begins with entries that add them."""
        self.node.bootstrap([Peer(member.id, configure.added(member).context) for member in members])

    # ---- events

    def tick(self, now_ms: int) -> None:
        """Let `tick_ms` pass. The backend commits, too, as often as in etcd."""
        self.node.tick()
        self.server.tick(now_ms)
        self.server.kv.backend.commit()

    def ask(self, request: Request, now_ms: int) -> int:
        """Begin a client's request (EtcdServer.ask)."""
        return self.server.ask(request, now_ms)

    def receive(self, message: Message | PeerRequest | PeerAnswer, now_ms: int) -> None:
        """Receive a message from another member. The content of a snapshot is saved to a file before Raft receives it."""
        if not isinstance(message, Message):
            self.server.receive(message, now_ms)
            return
        if message.snapshot is not None:
            self._save_snapshot(message.snapshot)
            message = message._replace(snapshot=message.snapshot._replace(data=b""))
        try:  # noqa: SIM105  # faster
            self.node.step(message)
        except ErrProposalDropped, ErrStepPeerNotFound:
            pass  # the proposer gets no response

    def report_unreachable(self, peer: int) -> None:
        """Report that a message to this member could not be delivered."""
        self.node.report_unreachable(peer)

    def report_snapshot(self, peer: int, *, succeeded: bool) -> None:
        """Report whether a snapshot was delivered. Until then, Raft sends no entries to this member."""
        self.node.report_snapshot(peer, succeeded=succeeded)

    def _save_snapshot(self, snapshot: Snapshot) -> None:
        if self.options.server.bugs.snapshot_file_released_early:
            self._snapshots = {index: data for index, data in self._snapshots.items() if index > snapshot.index}
        self._snapshots[snapshot.index] = snapshot.data

    # ---- steps

    def step(self, now_ms: int) -> bool:
        """Take the next step, up to the next sync point at most. Returns False if there is nothing to do."""
        if self.server.stopped:
            return False
        if self._ready is None:
            if not self.node.has_ready():
                return self._cut_log() or self.server.remove_compacted()
            self._begin(self.node.ready(), now_ms)
        phase, ready = self._phases[0], self._ready
        assert ready is not None
        done = _DOES[phase](self, ready, now_ms)
        if done:
            self._phases = self._phases[1:]
        if not self._phases:
            self._take_up(None, (), 0)
            self.node.advance()
        return True

    def apply_next(self, now_ms: int) -> bool:
        """Apply the next entry, or install the next snapshot, that waits for it. Returns whether there was any."""
        if not self._unapplied:
            return False
        first = self._unapplied.popleft()
        if isinstance(first, Snapshot):
            self._install(first.index, now_ms)
        else:
            self.server.apply(first, now_ms)
        return True

    @property
    def next_to_apply(self) -> Entry | Snapshot | None:
        """Return the entry or the snapshot that waits for `apply_next`."""
        return self._unapplied[0] if self._unapplied else None

    @property
    def is_about_to_sync(self) -> bool:
        """Return whether the next step syncs the log, which takes as long as the disk does."""
        ready = self._ready
        return ready is not None and self._phases[0] is Phase.SYNC and (ready.must_sync or ready.snapshot is not None)

    def settle(self, now_ms: int) -> None:
        """Take steps until there is nothing to do."""
        while self.step(now_ms):
            pass

    def take_messages(self) -> list[Message | PeerRequest | PeerAnswer]:
        """Return the messages to other members since the last call."""
        messages: list[Message | PeerRequest | PeerAnswer] = [*self._messages, *self.server.waits.take_messages()]
        self._messages.clear()
        return messages

    def take_answers(self) -> list[Answer]:
        """Return the responses to clients since the last call."""
        return self.server.waits.take_answers()

    def _begin(self, ready: Ready, now_ms: int) -> None:
        raft = self.node.raft
        alone = self.options.server.bugs.single_member_answers_before_sync and raft.tracker.is_singleton()
        phases: tuple[Phase, ...] = _SYNCED_LAST if alone else _IN_ORDER
        if self.options.syncs_in_parallel and not _must_sync_first(ready):
            phases = _SENT_FIRST if raft.state is StateType.StateLeader else _SYNCED_LAST
        self._take_up(ready, phases, 0)
        self.server.lead(raft.lead, raft.term, now_ms, leads=raft.state is StateType.StateLeader)

    def _write(self, ready: Ready, _: int) -> bool:
        if ready.entries or ready.hard_state != EMPTY_HARD_STATE or ready.snapshot is not None:
            record = Record(ready.hard_state, ready.entries, ready.snapshot)
            self._wal.write(record)
            store(self.log, record)
        return True

    def _sync(self, ready: Ready, _: int) -> bool:
        if ready.must_sync or ready.snapshot is not None:
            self._wal.sync()
        return True

    def _send(self, ready: Ready, now_ms: int) -> bool:
        for message in ready.messages:
            self._messages.append(self._with_content(message) if message.type is MessageType.MsgSnap else message)
        for read in ready.read_states:
            self.server.confirm(read, now_ms)
        return True

    def _with_content(self, message: Message) -> Message:
        """Add the backend's current content to a snapshot, whatever Raft requested (etcd createMergedSnapshotMessage)."""
        data = self.server.snapshot()
        return message._replace(snapshot=self._applied()._replace(data=data))

    def _apply(self, ready: Ready, now_ms: int) -> bool:
        """Install a snapshot, if there is one, then apply one entry. Returns whether it was the last one.

        If they may wait, `apply_next` does this, unless the membership changes: Raft must know that at once.
        """
        if self.options.applies_apart and self._applied_of_ready == 0:
            if all(entry.type is EntryType.EntryNormal for entry in ready.committed_entries):
                self._unapplied += (*([ready.snapshot] if ready.snapshot else ()), *ready.committed_entries)
                return True
            while self.apply_next(now_ms):
                pass
        if ready.snapshot is not None and self._applied_of_ready == 0:
            self._install(ready.snapshot.index, now_ms)
        entries = ready.committed_entries
        if self._applied_of_ready < len(entries):
            self.server.apply(entries[self._applied_of_ready], now_ms)
            self._applied_of_ready += 1
        return self._applied_of_ready >= len(entries) or self.server.stopped

    def _install(self, index: int, now_ms: int) -> None:
        content = self._snapshots.get(index)
        if content is None:
            raise StorePanic("failed to find database snapshot file (snap: snapshot file doesn't exist)")
        self.server.install(content, now_ms)
        self._release_snapshots()

    def _release_snapshots(self) -> None:
        """Remove the files of applied snapshots, whether Raft has accepted them or not."""
        self._snapshots = {index: data for index, data in self._snapshots.items() if index > self.server.applied_index}

    def _cut_log(self) -> bool:
        """Compact the log if enough entries were applied. A sync point, since the backend must contain the removed entries."""
        applied = self.server.applied_index
        if applied - self.log.mark.index < self.options.snapshot_count:
            return False
        self.server.kv.backend.commit()
        self._wal.mark(applied, self.options.catch_up_entries)
        mark(self.log, applied, self.options.catch_up_entries)
        self._release_snapshots()
        return True

    # ---- the interface of consensus

    def propose(self, data: bytes) -> None:
        self.node.propose(data)

    def propose_conf_change(self, change: ConfChange) -> None:
        self.node.propose_conf_change(change)

    def apply_conf_change(self, change: ConfChange) -> None:
        self.node.apply_conf_change(change)

    def read_index(self, context: bytes) -> None:
        self.node.read_index(context)

    def transfer_leadership(self, to: int) -> None:
        self.node.transfer_leader(to)

    def leads(self, term: int) -> bool:
        return self.node.raft.state is StateType.StateLeader and self.node.raft.term == term

    def match(self) -> Mapping[int, int]:
        raft = self.node.raft
        if raft.state is not StateType.StateLeader:
            return {}
        return {id_: progress.match for id_, progress in raft.tracker.progress.items()}

    @property
    def committed_index(self) -> int:
        return self.node.raft.log.committed

    def _applied(self) -> Snapshot:
        """Return a snapshot of the applied state as Raft sends it: without the content."""
        index = self.server.applied_index
        if any(isinstance(each, Snapshot) for each in self._unapplied):
            raise ErrSnapshotTemporarilyUnavailable
        return Snapshot(index, self.log.term(index), self.server.cluster.conf_state())

    # ---- state

    def disk(self) -> Disk:
        """Return the data that survives a crash: everything that is synced."""
        return Disk(self.server.kv.backend.committed(), self._wal.export().synced, tuple(sorted(self._snapshots.items())))

    def export(self, now_ms: int) -> MemberState:
        """Return the whole state, except messages and answers that were not taken. `restore` makes an equal member from it."""
        return MemberState(
            self.node.export_state(),
            self._wal.export(),
            self.server.export(now_ms),
            tuple(sorted(self._snapshots.items())),
            self._ready,
            tuple([phase.value for phase in self._phases]),
            self._applied_of_ready,
            tuple(self._unapplied),
        )

    @classmethod
    def restore(
        cls,
        id_: int,
        options: MemberOptions,
        state: MemberState,
        now_ms: int,
        draw_election_timeout: Callable[[int], int],
        is_connected: Callable[[int], bool] = lambda _: True,
    ) -> Member:
        """Make the member with this state."""
        member = cls.__new__(cls)
        member.id, member.options, member.is_connected, member._draw = id_, options, is_connected, draw_election_timeout
        member.is_active = is_connected
        member.server = EtcdServer.restore(id_, options.server, state.server, member, now_ms)
        member._snapshots = dict(state.snapshots)
        member._wal = WAL(state.wal)
        member.log = Log(member._wal.written(), Snapshot)  # an empty snapshot, since the initial state of the node is replaced
        member._make_node(0)
        member.node.restore_state(state.node)
        member._messages, member._unapplied = [], deque(state.unapplied)
        member.log.applied = member._applied
        member._take_up(state.ready, tuple(map(Phase, state.phases)), state.applied)
        return member


_DOES: Mapping[Phase, Callable[[Member, Ready, int], bool]] = {
    Phase.WRITE: Member._write,
    Phase.SYNC: Member._sync,
    Phase.SEND: Member._send,
    Phase.APPLY: Member._apply,
}


def _must_sync_first(ready: Ready) -> bool:
    """Whether a Ready has something to apply that is not on the disk yet (etcd shouldWaitWALSync)."""
    if ready.entries and ready.committed_entries and ready.committed_entries[-1].index >= ready.entries[0].index:
        return True
    return ready.snapshot is not None


def _opened(disk: Disk, options: MemberOptions) -> tuple[Backend, dict[int, bytes]]:
    """Open the backend, or the snapshot that should have replaced it (etcd recoverSnapshotBackend). Other files are orphans."""
    snapshots, content = dict(disk.snapshots), disk.backend
    begin = disk.wal.snapshot.index
    if dict(content.meta).get(CONSISTENT_INDEX, 0) < begin:
        if begin not in snapshots:
            raise StorePanic("failed to find database snapshot file (snap: snapshot file doesn't exist)")
        content = decode(snapshots[begin])
        assert isinstance(content, Committed)
    return Backend(options.server.store.batch_limit, content), {}
