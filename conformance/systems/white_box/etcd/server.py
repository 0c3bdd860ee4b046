"""A randomized test of one server of the reference etcd, with Raft replaced by an adversarial stub.

The stub does anything that Raft may do: entries are committed long before they are applied, read indices are delayed and
duplicated, leaders change, and peers are down. Steps are much cheaper than in a whole cluster (cluster.py), so an execution has
many more requests. After each step, the server's state and responses are compared with the committed log (history.py,
clients.py).
"""

from collections.abc import Mapping
from itertools import count
from typing import Any

from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.etcd.clients import Clients
from kubeproof.conformance.systems.white_box.etcd.history import State, count_quota_bytes
from kubeproof.conformance.systems.white_box.etcd.maintenance import check_backup, check_hash
from kubeproof.conformance.systems.white_box.etcd.requests import EVERYTHING, KEPT, Requests
from kubeproof.conformance.systems.white_box.etcd.settings import draw_server_options, make_initial_members
from kubeproof.conformance.systems.white_box.monitor import Monitor, Violated
from kubeproof.impl.etcd.configure import added
from kubeproof.impl.etcd.encoding import decode_request, encode
from kubeproof.impl.etcd.requests import (
    AlarmMember,
    AlarmRequest,
    AlarmType,
    ClusterMemberAttrSetRequest,
    InternalRaftRequest,
    MemberAddRequest,
    MemberPromoteRequest,
    MemberRemoveRequest,
    Request,
)
from kubeproof.impl.etcd.server import EtcdServer, ServerOptions
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeType, encode_conf_change
from kubeproof.impl.raft.errors import ErrProposalDropped
from kubeproof.impl.raft.types import NO_ID, ConfState, Entry, EntryType, ReadState
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import Backend, Committed, StoreError, StorePanic
from kubeproof.impl.store.requests import CompactionResponse, LeaseKeepAliveResponse, LeaseTimeToLiveResponse

RULES = (
    rules.NO_PANIC,
    rules.LOG,
    rules.STATE,
    rules.VOTERS,
    rules.RESPONSES,
    rules.READS,
    rules.LEASES,
    rules.PRIMARY,
    rules.QUORUM,
    rules.ROLES,
    rules.QUOTA,
    rules.HASHES,
    rules.BACKUPS,
)
SITUATIONS = (
    rules.A_REJECTED_CHANGE,
    rules.A_PROMOTION,
    rules.AN_EXPIRY,
    rules.A_CHECKPOINT,
    rules.A_REFUSED_WRITE,
    rules.A_LATE_READ_INDEX,
)
SERVER = "the server"
CONSENSUS = "consensus"
OTHER_LEADER = 98
"""The id of the leader while the server is a follower."""


class Server:
    """One execution of the test. It also implements the server's interface to consensus (impl/etcd/consensus.py)."""

    def __init__(self, monitor: Monitor, stream: Stream, options: ServerOptions | None = None) -> None:
        self._monitor = monitor
        self._stream = stream
        self._numbers = count(1)
        self._options = options or draw_server_options(stream)
        self._clients = Clients(monitor, self._options.store)
        self._history = self._clients.history
        self._requests = Requests(stream, self._history)
        self._term = 1
        self._leader = OTHER_LEADER
        self._proposed: list[tuple[EntryType, bytes]] = []
        self._confirmed: list[ReadState] = []
        self._first_terms: dict[bytes, int] = {}
        self._is_transferring = False
        self._conf_state = ConfState()
        self._down: set[int] = set()
        self._match: dict[int, int] = {}
        events = (
            (self._send_request, 20),
            (self._commit, 14),
            (self._apply, stream.choose((8, 20))),
            (self._confirm, 14),
            (self._tick, stream.choose((5, 15))),
            (self._change_peers, 4),
            (self._remove_compacted, 3),
            (self._inject_fault, stream.choose((1, 1, 3))),
            (self._maintain, 1),
        )
        self._events = [event for event, weight in events for _ in range(weight)]
        for member in make_initial_members(stream.between(1, 5)):
            has_started = member.id == KEPT or stream.chance(0.7)  # A member has no name until it has started.
            self._append(*encode_conf_change(added(member if has_started else member._replace(name=""))))
        self._start(KEPT, Committed())
        self._elect()

    def step(self) -> None:
        """Take a random step."""
        try:
            self._stream.choose(self._events)()
            self._observe()
        except StorePanic as panic:
            raise Violated(rules.NO_PANIC, str(panic)) from panic
        self._monitor.witness(rules.NO_PANIC)

    @property
    def _state(self) -> State:
        return self._history.states[self._server.applied_index]

    # ---- consensus

    def propose(self, data: bytes) -> None:
        """Keep an entry until it is committed or lost. While it transfers its leadership, a leader drops proposals."""
        self._clients.check_proposal(data, by_its_leader=self.leads(self._first_terms.setdefault(data, self._term)))
        if self._is_transferring:
            raise ErrProposalDropped
        self._proposed.append((EntryType.EntryNormal, data))

    def propose_conf_change(self, change: ConfChange) -> None:
        """Keep a change. Several may be pending, as if other members had proposed them."""
        self._proposed.append(encode_conf_change(change))

    def apply_conf_change(self, change: ConfChange) -> None:
        """Change voters and learners as Raft does."""
        if change.node_id != NO_ID and change.type is not ConfChangeType.ConfChangeUpdateNode:
            voters = {*self._conf_state.voters} - {change.node_id}
            learners = {*self._conf_state.learners} - {change.node_id}
            if change.type is ConfChangeType.ConfChangeAddNode:
                voters.add(change.node_id)
            elif change.type is not ConfChangeType.ConfChangeRemoveNode:
                learners.add(change.node_id)
            self._conf_state = ConfState(tuple(sorted(voters)), tuple(sorted(learners)))

    def read_index(self, context: bytes) -> None:
        """Note the commit index. The response may come at any later time."""
        self._confirmed = [*self._confirmed[-5:], ReadState(self._history.last, context)]

    def transfer_leadership(self, to: int) -> None:
        """Check the transferee. The transfer may fail, and here it does."""
        self._monitor.require(rules.ROLES, to in self._state.conf_state.voters, f"leadership goes to {to}, which is no voter")

    def leads(self, term: int) -> bool:
        """Return whether the server is the leader of this term."""
        return self._leader == self._server.id and term == self._term

    def match(self) -> Mapping[int, int]:
        """Return the match index of each member, if the server is leader."""
        last = self._history.last
        progress = {member.id: last * self._match.get(member.id, 100) // 100 for member in self._state.members}
        return progress | {self._server.id: last} if self.leads(self._term) else {}

    def is_connected(self, member: int) -> bool:
        """Return whether a peer is up."""
        return member != self._server.id and member not in self._down

    is_active = is_connected

    @property
    def committed_index(self) -> int:
        """The index of the last committed entry."""
        return self._history.last

    # ---- steps

    def _start(self, id_: int, disk: Committed) -> None:
        backend = Backend(self._options.store.batch_limit, disk)
        self._server = EtcdServer(id_, self._options, backend, self, next(self._numbers) << 16)
        self._history.check(self._server, "the restarted server")
        self._disk = disk
        self._conf_state = self._state.conf_state
        self._down.discard(id_)

    def _append(self, kind: EntryType, data: bytes) -> None:
        self._clients.commit(Entry(self._term, self._history.last + 1, kind, data))

    def _elect(self, *, may_lead: bool = True) -> None:
        server = self._server
        stream = self._stream
        is_leader = may_lead and server.id in self._history.states[-1].conf_state.voters and stream.chance(0.7)
        self._monitor.step(CONSENSUS, f"elects {SERVER if is_leader else 'another member'} in term {self._term + 1}")
        self._term += 1
        self._leader = server.id if is_leader else OTHER_LEADER
        self._is_transferring = False
        inherited = self._proposed[: stream.below(3)]
        self._proposed = []
        for kind, data in inherited:
            self._clients.commit(Entry(self._term - 1, self._history.last + 1, kind, data))
        self._append(EntryType.EntryNormal, b"")
        server.lead(self._leader, self._term, self._clients.now_ms, leads=is_leader)

    def _send_request(self) -> None:
        server = self._server
        request = self._requests.draw()
        before = len(self._proposed)
        self._monitor.step(SERVER, f"gets {request}")
        id_ = self._clients.send(server, request)
        responses = server.waits.take_answers()
        is_accepted = not any(response.id == id_ and isinstance(response.answer, StoreError) for response in responses)
        if server.id in self._state.conf_state.learners and is_accepted:
            self._monitor.expect(
                rules.ROLES, "the request that a learner accepts", request, EVERYTHING._replace(serializable=True)
            )
        if any(kind is not EntryType.EntryNormal for kind, _ in self._proposed[before:]):
            self._monitor.require(
                rules.QUORUM,
                self._keeps_quorum(request),
                f"it is proposed with {self._state.members}, of which {sorted(self._down)} are down",
            )
        if count_quota_bytes(request) and is_accepted:
            self._monitor.require(rules.QUOTA, self._fits_quota(request), "it is proposed although it exceeds the quota")
        for response in responses:
            self._check_response(*response)

    def _commit(self) -> None:
        if self._proposed:
            self._monitor.step(CONSENSUS, f"commits entry {self._history.last + 1}")
            self._append(*self._proposed.pop(0))

    def _apply(self) -> None:
        server = self._server
        for entry in self._history.entries[server.applied_index + 1 :][: self._stream.between(1, 3)]:
            self._monitor.step(SERVER, f"applies entry {entry.index}")
            id_, request = decode_request(entry.data) if entry.data and entry.type is EntryType.EntryNormal else (0, None)
            # A result that is the class of an error means that the write is rejected for another reason.
            exceeds = (
                count_quota_bytes(request) and not self._fits_quota(request) and not isinstance(self._history.results[id_], type)
            )
            server.apply(entry, self._clients.now_ms)
            self._monitor.expect(rules.STATE, "the applied index", server.applied_index, entry.index)
            self._history.check(server, SERVER)
            self._monitor.expect(rules.VOTERS, CONSENSUS, self._conf_state, self._state.conf_state)
            if exceeds:
                self._check_exceeded(id_)
            self._observe()
            self._monitor.expect(rules.ROLES, "whether the server stops", server.stopped, server.id in self._state.removed)
            if server.stopped:
                self._monitor.expect(rules.ROLES, "a removed member", self._probe_read(), "rejects reads")
                self._restart_as(KEPT)
                return

    def _confirm(self) -> None:
        if self._confirmed:
            is_delayed = self._stream.chance(0.4)
            read = self._stream.choose(self._confirmed) if is_delayed else self._confirmed[-1]
            self._monitor.step(CONSENSUS, f"confirms the read index {read.index} for {read.request_ctx.hex()}")
            self._monitor.witness(
                rules.A_LATE_READ_INDEX, self._server.reads.is_asking and read.index < self._confirmed[-1].index
            )
            self._server.confirm(read, self._clients.now_ms)

    def _tick(self) -> None:
        self._clients.now_ms += self._stream.choose((100, 400, 900))
        self._monitor.step(SERVER, f"ticks at {self._clients.now_ms} ms")
        self._server.tick(self._clients.now_ms)
        if self._is_transferring and self._stream.chance(0.3):
            self._elect()
        if self._stream.chance(0.3):
            self._server.kv.backend.commit()

    def _remove_compacted(self) -> None:
        self._monitor.step(SERVER, "removes compacted records")
        self._server.remove_compacted()
        self._history.check(self._server, SERVER)

    def _change_peers(self) -> None:
        stream = self._stream
        members = self._history.states[-1].members
        self._down = {member.id for member in members if stream.chance(0.2)} - {self._server.id}
        self._match = {member.id: stream.choose((0, 85, 100, 100)) for member in members}
        self._monitor.step("the peers", f"{sorted(self._down)} are down")
        if not (peer := stream.choose(members)).name and stream.chance(0.5):
            published = InternalRaftRequest(next(self._numbers), ClusterMemberAttrSetRequest(peer.id, "peer"))
            self._proposed.append((EntryType.EntryNormal, encode(published)))

    def _inject_fault(self) -> None:
        kind = self._stream.below(6)
        if kind == 0:
            self._restart_as(self._stream.choose([KEPT, *(member.id for member in self._history.states[-1].members)]))
        elif kind == 1:
            self._install()
        elif kind < 4 and not self._is_transferring:
            self._monitor.step(CONSENSUS, "drops proposals until the next election")
            self._is_transferring = True
        else:
            self._elect()

    def _restart_as(self, id_: int) -> None:
        """Restart as any member: all have the same state."""
        self._monitor.step(SERVER, f"crashes, and restarts as member {id_}")
        self._start(id_, self._server.kv.backend.committed())
        self._elect()

    def _install(self) -> None:
        """Replace the backend by that of a member that has applied all entries."""
        server = self._server
        history = self._history
        if server.applied_index == history.last or server.id in history.states[-1].removed:
            return
        self._elect(may_lead=False)
        self._monitor.step(SERVER, f"installs a snapshot of index {history.last}")
        proposed = [*self._proposed]
        peer = EtcdServer(
            OTHER_LEADER, self._options, Backend(committed=server.kv.backend.committed()), self, next(self._numbers) << 16
        )
        for entry in history.entries[peer.applied_index + 1 :]:
            peer.apply(entry, self._clients.now_ms)
        self._proposed = proposed
        self._conf_state = history.states[-1].conf_state
        index = history.last
        if self._stream.chance(0.5):
            self._elect()  # the server may win before it has installed the snapshot
        server.install(peer.snapshot(), self._clients.now_ms)
        self._monitor.expect(rules.STATE, "the applied index", server.applied_index, index)
        history.check(server, SERVER)

    def _maintain(self) -> None:
        if self._stream.chance(0.7):
            self._monitor.step("an operator", "compares hashes")
            check_hash(self._monitor, self._stream, self._server)
        else:
            self._monitor.step("an operator", "restores a backup")
            check_backup(self._monitor, self._stream, self._server, self._state)

    # ---- the rules

    def _observe(self) -> None:
        server = self._server
        for response in server.waits.take_answers():
            self._check_response(*response)
        server.waits.take_messages()
        self._clients.check_leases(server)
        if (disk := server.kv.backend.committed()) != self._disk:
            self._disk = disk
            self._history.check(EtcdServer(server.id, self._options, Backend(committed=disk), self), "the disk")

    def _check_response(self, id_: int, response: Any) -> None:
        server = self._server
        request = self._history.sent[id_]
        if isinstance(response, LeaseKeepAliveResponse | LeaseTimeToLiveResponse):
            self._clients.check_freshness(server, id_)
        if isinstance(response, CompactionResponse) and getattr(request, "physical", False):
            is_done = not server.kv.store.compactions and server.kv.backend.committed().key == server.kv.backend.written().key
            self._monitor.require(rules.RESPONSES, is_done, "the disk still has records after a physical compaction")
        self._clients.check_response(server, id_, response)

    def _probe_read(self) -> str:
        id_ = self._server.ask(EVERYTHING._replace(serializable=True), self._clients.now_ms)
        response = dict(self._server.waits.take_answers()).get(id_)
        return "rejects reads" if isinstance(response, StoreError) else "serves reads"

    def _fits_quota(self, request: object) -> bool:
        records = self._server.kv.backend.key.now.values()
        return (
            sum(256 + len(record.key) + len(record.value) for record in records) + count_quota_bytes(request)
            < self._options.quota_bytes
        )

    def _check_exceeded(self, id_: int) -> None:
        """Check the end of a write that was applied beyond the quota."""
        responses = self._server.waits.take_answers()
        alarm = AlarmMember(self._server.id, AlarmType.NOSPACE)
        has_succeeded = any(response.id == id_ and not isinstance(response.answer, StoreError) for response in responses)
        self._monitor.require(rules.QUOTA, not has_succeeded, "it succeeds although it exceeds the quota")
        pending = [data for kind, data in self._proposed if kind is EntryType.EntryNormal]
        proposed = [
            decode_request(data).request for data in (*pending, *(unsent.data for unsent in self._server.proposals.unsent))
        ]
        is_raised = alarm in self._state.alarms or any(
            isinstance(request, AlarmRequest) and request[1:] == alarm for request in proposed
        )
        self._monitor.require(rules.QUOTA, is_raised, "it exceeds the quota, but no alarm is raised")
        for response in responses:
            self._check_response(*response)

    def _keeps_quorum(self, request: Request) -> bool:
        """Return whether etcd's --strict-reconfig-check allows a change."""
        state = self._state
        voters = set(state.conf_state.voters)
        started = {member.id for member in state.members if member.name} & voters
        if isinstance(request, MemberAddRequest):
            is_repair = len(voters) == len(started) == 1
            is_connected = len(voters) == 1 or 2 * len(voters - self._down) > len(voters) + 1  # etcd#21667
            return is_connected and (request.is_learner or is_repair or 2 * len(started) > len(voters) + 1)
        if isinstance(request, MemberPromoteRequest):
            is_in_sync = 10 * self.match().get(request.id, 0) >= 9 * self._history.last
            return is_in_sync and 2 * (len(started) + 1) > len(voters) + 1
        if isinstance(request, MemberRemoveRequest) and request.id in voters:
            left = voters - {request.id}
            return 2 * len(started & left) > len(left) and (request.id in self._down or 2 * len(left - self._down) > len(left))
        return True
