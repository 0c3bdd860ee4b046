"""Checks every response of etcd in the randomized tests (cluster.py, server.py) against the committed log.

The test knows the true order of entries (history.py), so no search for a linearization is needed. A write must return the
result of its entry, and a read a state that includes all that was committed before it was sent.

A grant or a renewal promises that a lease lives until some time. After each step, neither the leader's timer nor the checkpoint
that a new leader would use may end before that.
"""

from typing import Any, NamedTuple

from kubeproof.conformance.systems.etcd.recording import UNKNOWN_OUTCOMES
from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.etcd.history import History
from kubeproof.conformance.systems.white_box.etcd.requests import EVERYTHING, INVALID
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.etcd.encoding import decode_request
from kubeproof.impl.etcd.requests import (
    AlarmResponse,
    DefragmentRequest,
    MemberAddResponse,
    MemberListRequest,
    MemberPromoteRequest,
    MembersResponse,
    MoveLeaderRequest,
    Request,
)
from kubeproof.impl.etcd.server import EtcdServer
from kubeproof.impl.raft.types import Entry
from kubeproof.impl.store import Options, StoreError
from kubeproof.impl.store.requests import (
    CompactionResponse,
    LeaseCheckpointRequest,
    LeaseGrantResponse,
    LeaseKeepAliveRequest,
    LeaseKeepAliveResponse,
    LeaseRevokeRequest,
    LeaseTimeToLiveRequest,
    RangeRequest,
    TxnRequest,
)


class Sent(NamedTuple):
    """The time at which a request was sent, and the last entry that was committed then."""

    at_ms: int
    committed: int


def is_read(request: object) -> bool:
    """Return whether a request is served from the current state, without an entry in the log."""
    if isinstance(request, TxnRequest):
        return all(map(is_read, (*request.success, *request.failure)))
    return isinstance(request, RangeRequest | MemberListRequest | LeaseKeepAliveRequest | LeaseTimeToLiveRequest)


class Clients:
    """All clients, and the clock that they share with the servers."""

    def __init__(self, monitor: Monitor, options: Options) -> None:
        self.history = History(monitor, options)
        self.now_ms = 0
        self._monitor = monitor
        self._sent: dict[int, Sent] = {}
        self._asking: Request | None = None
        """The request that a server is given right now, whose id is not known yet."""
        self._rejected: set[int] = set()
        self._promised_ms: dict[int, int] = {}
        self._expired_ms: dict[int, int] = {}

    def send(self, server: EtcdServer, request: Request) -> int:
        """Send a request. Returns its id."""
        self._asking = request
        id_ = server.ask(request, self.now_ms)
        self._asking = None
        self._monitor.require(rules.LOG, id_ not in self._sent, f"two requests have the id {id_}")
        self.history.sent[id_] = request
        self._sent[id_] = Sent(self.now_ms, self.history.last)
        return id_

    def commit(self, entry: Entry) -> None:
        """Add the next committed entry to the history."""
        id_, request = self.history.append(entry)
        self._monitor.require(rules.RESPONSES, id_ not in self._rejected, f"request {id_} is committed after its rejection")
        self._monitor.require(rules.RESPONSES, request != INVALID, "a transaction that puts a key twice is committed")
        self._monitor.witness(rules.A_CHECKPOINT, isinstance(request, LeaseCheckpointRequest))
        # A revocation that no client has sent is an expiry, unless its result is the class of an error.
        if isinstance(request, LeaseRevokeRequest) and id_ not in self._sent and not isinstance(self.history.results[id_], type):
            self._monitor.witness(rules.AN_EXPIRY)
            self._expired_ms[request.id] = self.now_ms
            self.promise(request.id, 0)
        self._check_checkpoints()

    def check_proposal(self, data: bytes, *, by_its_leader: bool) -> None:
        """Check a proposal. Only the leader that has decided on an expiry or a checkpoint may propose it, in the same term."""
        id_, request = decode_request(data)
        is_from_client = id_ in self._sent or request == self._asking
        is_from_leader = not is_from_client and isinstance(request, LeaseRevokeRequest | LeaseCheckpointRequest)
        self._monitor.require(rules.PRIMARY, by_its_leader or not is_from_leader, f"it proposes {request} after its term")

    def check_freshness(self, server: EtcdServer, id_: int) -> None:
        """Check that the server which responds to a read is up to date."""
        request = self.history.sent[id_]
        committed = self._sent[id_].committed
        if is_read(request) and request != EVERYTHING._replace(serializable=True):
            reason = f"{request} is served at index {server.applied_index}, but was sent after entry {committed} was committed"
            self._monitor.require(rules.READS, server.applied_index >= committed, reason)

    def check_response(self, server: EtcdServer, id_: int, response: Any) -> None:
        """Check the response that a client gets from a server."""
        request: Any = self.history.sent.get(id_)
        if isinstance(response, StoreError):
            self._check_error(id_, response)
        elif isinstance(request, LeaseKeepAliveRequest | LeaseTimeToLiveRequest):
            self._check_lease_response(id_, request.id, response)
        elif is_read(request):
            self.check_freshness(server, id_)
            self._check_read(id_, response)
        elif isinstance(request, MoveLeaderRequest):
            self._monitor.expect(rules.RESPONSES, "the leader after a transfer", server.leadership.leader, request.target_id)
        elif isinstance(request, MemberPromoteRequest):
            is_voter = any(request.id in state.conf_state.voters for state in self.history.states[self._sent[id_].committed :])
            self._monitor.require(rules.RESPONSES, is_voter, f"the promotion of {request.id} succeeds, but it is no voter")
        elif not isinstance(request, DefragmentRequest):
            self._check_write(id_, response)

    def check_leases(self, server: EtcdServer) -> None:
        """Check the expiry times that a server keeps."""
        monitor = self._monitor
        entries = self.history.entries
        leadership = server.leadership
        leases = [lease for lease in server.kv.lessor.leases() if lease.expiry_ms is not None]
        if leases or server.kv.lessor.is_primary:
            may_keep = leadership.leads and entries[server.applied_index].term == leadership.term
            monitor.require(rules.PRIMARY, may_keep, "it keeps expiry times, but has applied no entry as the leader of its term")
        if leadership.term != entries[-1].term:
            return  # The timers of a deposed leader have no effect.
        for lease in leases:
            self._check_lease(lease.id, lease.expiry_ms or 0, "expires")

    def promise(self, lease: int, until_ms: int) -> None:
        """Record that a holder may rely on its lease until a time."""
        self._promised_ms[lease] = max(until_ms, self._promised_ms.get(lease, 0))
        if lease in self._expired_ms:
            self._check_lease(lease, self._expired_ms[lease], "has expired")
        self._check_checkpoints()

    def _check_checkpoints(self) -> None:
        for lease in self.history.states[-1].content.leases:
            self._check_lease(lease.id, self.now_ms + 1000 * (lease.checkpoint or lease.ttl), "would expire under a new leader")

    def _check_lease(self, lease: int, end_ms: int, how: str) -> None:
        promised = self._promised_ms.get(lease, 0)
        self._monitor.require(rules.LEASES, end_ms >= promised, f"lease {lease} {how} at {end_ms} ms, not at {promised} ms")

    def _check_error(self, id_: int, error: StoreError) -> None:
        if error.code in UNKNOWN_OUTCOMES:
            return
        if id_ in self.history.results:
            self._monitor.expect(rules.RESPONSES, f"the result of request {id_}", type(error), self.history.results[id_])
        else:
            self._rejected.add(id_)

    def _check_read(self, id_: int, response: Any) -> None:
        states = self.history.states
        if isinstance(response, MembersResponse):
            is_real = any(response.members == state.members for state in reversed(states))
        else:
            ranges = getattr(response, "responses", (response,))
            content = next(
                (state.content for state in reversed(states) if state.content.revision == response.header.revision), None
            )
            is_real = content is not None and all(result.kvs == content.pairs for result in ranges)
        self._monitor.require(rules.READS, is_real, f"the response to request {id_} shows a state that has never existed")

    def _check_lease_response(self, id_: int, lease: int, response: Any) -> None:
        sent = self._sent[id_]
        renews = isinstance(response, LeaseKeepAliveResponse)
        ttl = response.ttl if renews else response.granted_ttl
        ttls = {
            next((stored.ttl for stored in state.content.leases if stored.id == lease), 0)
            for state in self.history.states[sent.committed :]
        }
        self._monitor.require(rules.READS, ttl in ttls, f"lease {lease} has not had {ttl} s to live since the request was sent")
        if renews and ttl:
            self.promise(lease, sent.at_ms + 1000 * ttl)

    def _check_write(self, id_: int, response: Any) -> None:
        expected = self.history.results.get(id_, "no response before the entry is committed")
        if isinstance(response, MembersResponse | MemberAddResponse):
            response = response.members
        elif isinstance(response, AlarmResponse):
            response = response.alarms
        elif isinstance(response, CompactionResponse) and isinstance(expected, CompactionResponse):
            return  # a physical compaction responds later, with the revision of that moment
        self._monitor.expect(rules.RESPONSES, f"the response to request {id_}", response, expected)
        if isinstance(response, LeaseGrantResponse):
            self.promise(response.id, self._sent[id_].at_ms + 1000 * response.ttl)
