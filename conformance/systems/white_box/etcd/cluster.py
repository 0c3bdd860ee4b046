"""A randomized test of a whole cluster of the reference etcd, whose members have Raft, a write-ahead log and a store.

Any step of any member may come next, and messages are delayed, duplicated or lost. After each step the member is compared with
the state that the committed log must produce (history.py).

Whenever its disk has changed, a second member is started from that disk and compared, too. It must still have every term, vote
and entry that the first has *revealed* in a message. So each execution has the effect of a crash after every step.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Any

from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.etcd.clients import Clients
from kubeproof.conformance.systems.white_box.etcd.requests import Requests
from kubeproof.conformance.systems.white_box.etcd.settings import draw_server_options, make_initial_members
from kubeproof.conformance.systems.white_box.monitor import Monitor, Violated
from kubeproof.impl.etcd.encoding import decode
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.requests import ClusterMemberAttrSetResponse
from kubeproof.impl.etcd.server import EtcdServer
from kubeproof.impl.etcd.state import Disk, PeerAnswer
from kubeproof.impl.raft.errors import RaftError, RaftPanic
from kubeproof.impl.raft.types import NO_LIMIT, EntryType, Message, MessageType, Snapshot
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import Backend, StorePanic
from kubeproof.impl.store.backend import CONSISTENT_INDEX
from kubeproof.impl.store.requests import LeaseKeepAliveResponse, LeaseTimeToLiveResponse

RULES = (
    rules.NO_PANIC,
    rules.LOG,
    rules.STATE,
    rules.DURABLE,
    rules.COUNTED,
    rules.SNAPSHOTS,
    rules.VOTERS,
    rules.RESPONSES,
    rules.READS,
    rules.LEASES,
    rules.PRIMARY,
)
SITUATIONS = rules.A_WAITING_SNAPSHOT, rules.A_REJECTED_CHANGE, rules.A_CHECKPOINT
TICK_MS = 200
LEASE_RESPONSES = LeaseKeepAliveResponse, LeaseTimeToLiveResponse


@dataclass(slots=True)
class Process:
    """A running member, with the member that would start from its disk, and with what it has revealed to others."""

    member: Member
    disk: Disk
    restarted: Member
    is_ready: bool = False
    """Whether it has published itself since it started. Only then does etcd serve clients."""
    applied: int = 0
    committed: int = 0
    term: int = 0
    vote: int = 0
    acknowledged: int = 0
    """The last entry that it has acknowledged in `term`."""

    @property
    def name(self) -> str:
        """The name in messages. The ids of added members are hashes, so it has only the last digits."""
        return f"member {self.member.id % 1000}"


class Cluster:
    """An execution of one to five members."""

    def __init__(self, monitor: Monitor, stream: Stream, *, syncs_in_parallel: bool = False) -> None:
        self._monitor = monitor
        self._stream = stream
        self._starts = count(1)
        self._options = MemberOptions(
            draw_server_options(stream),
            TICK_MS,
            pre_vote=stream.chance(0.5),
            max_size_per_msg=stream.choose((100, 10**6)),
            snapshot_count=stream.choose((3, 8)),
            catch_up_entries=stream.choose((0, 2)),
            applies_apart=stream.chance(0.7),
            syncs_in_parallel=syncs_in_parallel,
        )
        self._clients = Clients(monitor, self._options.server.store)
        self._history = self._clients.history
        self._requests = Requests(stream, self._history)
        self._processes: dict[int, Process] = {}
        self._busy: dict[int, Process] = {}
        self._in_flight: list[Any] = []
        self._late: list[Any] = []
        self._isolated = self._slow = 0
        events = (self._send_request, 12), (self._tick, 7), (self._deliver_delayed, 2), (self._inject_fault, 1)
        self._events = [event for event, weight in events for _ in range(weight)]
        members = make_initial_members(stream.choose((1, 2, 3, 3, 3)))
        for member in members:
            self._join(member.id).member.bootstrap(members)

    def step(self) -> None:
        """Take a random step. Members and the network mostly finish their work before anything else happens."""
        tasks: list[Callable[[], None]] = [partial(self._work, process) for process in self._busy.values()]
        tasks += [self._deliver] * min(3, len(self._in_flight))
        try:
            self._stream.choose(tasks if tasks and self._stream.chance(0.85) else self._events)()
        except (StorePanic, RaftPanic, RaftError) as panic:
            raise Violated(rules.NO_PANIC, str(panic)) from panic
        self._monitor.witness(rules.NO_PANIC)

    # ---- members

    def _start_member(self, id_: int, disk: Disk) -> Member:
        return Member(id_, self._options, disk, self._draw_election_timeout, first_id=next(self._starts) << 16)

    def _draw_election_timeout(self, ticks: int) -> int:
        return self._stream.between(ticks, 2 * ticks - 1)

    def _join(self, id_: int) -> Process:
        process = self._processes[id_] = self._busy[id_] = Process(
            self._start_member(id_, Disk()), Disk(), self._start_member(id_, Disk())
        )
        return process

    def _work(self, process: Process) -> None:
        """Let a member take a few steps of its Raft loop or its apply loop, and check it after each."""
        member = process.member
        now_ms = self._clients.now_ms
        for _ in range(self._stream.between(1, 8)):
            is_slow = member.id == self._slow or isinstance(member.next_to_apply, Snapshot)
            applies = member.next_to_apply is not None and self._stream.chance(0.05 if is_slow else 0.5)
            if not (member.apply_next(now_ms) if applies else member.step(now_ms)):
                if not is_slow and member.apply_next(now_ms):
                    applies = True
                else:
                    self._mark_idle(process)
                    return
            self._monitor.step(process.name, "applies what waits" if applies else "takes its next step")
            self._observe(process)

    def _mark_idle(self, process: Process) -> None:
        member = process.member
        self._busy.pop(member.id)
        if member.server.stopped:
            del self._processes[member.id]
            return
        self._collect(process)

    # ---- the environment

    def _send_request(self) -> None:
        if ready := [process for process in self._processes.values() if process.is_ready]:
            process = self._stream.choose(ready)
            request = self._requests.draw()
            self._monitor.step(process.name, f"gets {request}")
            self._clients.send(process.member.server, request)
            self._mark_busy(process)

    def _tick(self) -> None:
        self._clients.now_ms += TICK_MS
        for member in self._history.states[-1].members:
            if member.id not in self._processes:
                self._join(member.id)
        for id_, process in self._processes.items():
            if id_ == self._isolated and self._stream.chance(0.7):
                continue  # a paused leader does not notice that it has lost its quorum
            self._monitor.step(process.name, f"ticks at {self._clients.now_ms} ms")
            server = process.member.server
            if not process.is_ready and not server.waits.all():
                server.publish(f"m{id_}", (f"https://client-{id_}",), self._clients.now_ms)
            process.member.tick(self._clients.now_ms)
            self._mark_busy(process)

    def _inject_fault(self) -> None:
        process = self._stream.choose([*self._processes.values()])
        kind = self._stream.below(4)
        if kind == 0:
            self._monitor.step(process.name, "crashes and restarts")
            if process.member.disk().wal.hard_state.term:  # without a log, a founding member would not know the others
                process.member = self._start_member(process.member.id, process.member.disk())
                process.is_ready = False
                process.applied = process.committed = 0
                self._mark_busy(process)
        elif kind == 1:
            self._monitor.step(process.name, "is the one that applies slowly")
            self._slow = process.member.id
        elif self._isolated:
            self._monitor.step("the network", "heals")
            self._isolated = 0
        else:
            self._monitor.step(process.name, "is cut off")
            self._isolated = process.member.id

    def _deliver(self) -> None:
        message = self._in_flight.pop(0 if self._stream.chance(0.8) else self._stream.below(len(self._in_flight)))
        is_cut = self._isolated in (message.to, getattr(message, "from_", None))
        # Raft tolerates duplicates of all messages but proposals.
        may_repeat = isinstance(message, Message) and message.type is not MessageType.MsgProp
        if (is_cut or may_repeat) and self._stream.chance(0.1):
            self._late = [*self._late[-10:], message]
        if not is_cut:
            self._receive(message)
        if isinstance(message, Message) and message.snapshot is not None and (sender := self._processes.get(message.from_)):
            sender.member.report_snapshot(message.to, succeeded=not is_cut)

    def _deliver_delayed(self) -> None:
        if self._late:
            self._receive(self._late.pop(self._stream.below(len(self._late))))

    def _receive(self, message: Any) -> None:
        if process := self._processes.get(message.to):
            what = type(message).__name__
            if isinstance(message, Message):
                what = f"{message.type.name} from member {message.from_ % 1000} in term {message.term} at index {message.index}"
            self._monitor.step(process.name, f"receives {what}")
            process.member.receive(message, self._clients.now_ms)
            self._mark_busy(process)

    def _mark_busy(self, process: Process) -> None:
        self._busy[process.member.id] = process
        self._observe(process)

    # ---- the rules

    def _observe(self, process: Process) -> None:
        member = process.member
        self._check_committed(process)
        if (applied := member.server.applied_index) != process.applied:
            self._monitor.require(rules.STATE, applied > process.applied, f"the applied index falls to {applied}")
            process.applied = applied
            self._history.check(member.server, "the member")
        if (disk := member.disk()) != process.disk:
            process.disk = disk
            process.restarted = self._start_member(member.id, disk)
            self._check_restart(process)
        self._collect(process)
        self._clients.check_leases(member.server)
        self._check_durable(process)
        self._check_consensus(member)

    def _collect(self, process: Process) -> None:
        server = process.member.server
        for message in process.member.take_messages():
            if isinstance(message, Message):
                self._reveal(process, message)
            elif isinstance(message, PeerAnswer) and isinstance(message.answer, LEASE_RESPONSES):
                self._clients.check_freshness(server, message.id)
            self._in_flight.append(message)
        for id_, response in process.member.take_answers():
            if isinstance(response, ClusterMemberAttrSetResponse):
                process.is_ready = True
            else:
                self._clients.check_response(server, id_, response)

    def _check_committed(self, process: Process) -> None:
        log = process.member.node.raft.log
        for index in range(max(process.committed + 1, log.first_index()), log.committed + 1):
            [entry] = log.slice(index, index + 1, NO_LIMIT)
            if index == self._history.last + 1:
                self._clients.commit(entry)
            self._monitor.expect(rules.LOG, f"committed entry {index}", [entry], self._history.entries[index : index + 1])
        process.committed = log.committed

    def _check_consensus(self, member: Member) -> None:
        """Check what Raft and the server know of each other."""
        raft = member.node.raft
        if raft.log.applied == raft.log.committed:
            self._monitor.expect(
                rules.VOTERS, "Raft", raft.tracker.conf_state(), self._history.states[raft.log.applied].conf_state
            )
        led = [term for term in (raft.term - 1, raft.term) if member.leads(term)]
        expected = [raft.term] if raft.lead == member.id else []
        self._monitor.expect(rules.PRIMARY, "the terms that it leads", led, expected)
        # Explorations cannot see a count that survives from an earlier term, as only a leader's state has the counts.
        for id_, match in member.match().items():
            peer = self._processes.get(id_)
            if id_ != member.id and peer is not None and peer.term <= raft.term:
                acknowledged = peer.acknowledged if peer.term == raft.term else 0
                self._monitor.require(rules.COUNTED, match <= acknowledged, f"it counts entry {match} for {peer.name}")

    def _check_restart(self, process: Process) -> None:
        restarted = process.restarted
        disk = process.disk
        monitor = self._monitor
        self._history.check(restarted.server, "the disk")
        applied = restarted.server.applied_index
        log = restarted.node.raft.log
        monitor.witness(rules.A_WAITING_SNAPSHOT, dict(disk.backend.meta).get(CONSISTENT_INDEX, 0) < disk.wal.snapshot.index)
        monitor.expect(
            rules.VOTERS, "Raft after a crash", restarted.node.raft.tracker.conf_state(), self._history.states[applied].conf_state
        )
        monitor.expect(rules.DURABLE, "the index after which a restart applies entries", log.applied, applied)
        terms = [log.term(index) for index in range(applied, log.committed + 1)]
        expected = [entry.term for entry in self._history.entries[applied : log.committed + 1]]
        monitor.expect(rules.DURABLE, f"the committed terms on disk from index {applied} on", terms, expected)

    def _reveal(self, process: Process, message: Message) -> None:
        """Note what a sent message commits its sender to. The term of a pre-vote does not count, as no member has it yet."""
        kind = message.type
        if kind not in (MessageType.MsgPreVote, MessageType.MsgPreVoteResp) and message.term > process.term:
            process.term = message.term
            process.vote = 0
            process.acknowledged = 0
        if kind is MessageType.MsgProp:
            for entry in message.entries:
                if entry.type is EntryType.EntryNormal:
                    self._clients.check_proposal(entry.data, by_its_leader=False)
        elif message.term < process.term or message.reject:
            return
        elif kind in (MessageType.MsgVote, MessageType.MsgVoteResp):
            process.vote = message.from_ if kind is MessageType.MsgVote else message.to
        elif kind is MessageType.MsgAppResp:
            process.acknowledged = max(process.acknowledged, message.index)
        elif message.snapshot is not None:
            index, term, conf_state, data = message.snapshot
            server = EtcdServer(message.to, self._options.server, Backend(committed=decode(data)), process.member)
            self._history.check(server, "the snapshot")
            expected = server.applied_index, self._history.entries[index].term, self._history.states[index].conf_state
            self._monitor.expect(rules.SNAPSHOTS, "index, term and members of the snapshot", (index, term, conf_state), expected)

    def _check_durable(self, process: Process) -> None:
        raft = process.restarted.node.raft
        require = partial(self._monitor.require, rules.DURABLE)
        require(raft.term >= process.term, f"a crash would lose term {process.term}")
        last = process.applied
        if raft.term == process.term:
            require(process.vote in (0, raft.vote), f"a crash would lose the vote in term {process.term}")
            last = max(last, process.acknowledged)
        require(raft.log.last_index() >= last, f"a crash would lose entry {last}")
