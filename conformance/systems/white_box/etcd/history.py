"""The oracle of the randomized tests of etcd: the committed log, with the state and the response that each entry must produce.

cluster.py and server.py append each entry when it is first committed, and compare servers, disks and snapshots with the state
at their applied index.

Membership and alarms are implemented here a second time. Keys and leases come from an instance of the reference store that
never restarts; its responses are checked elsewhere, against traces of the real etcd.
"""

from typing import Any, NamedTuple

from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.etcd import errors
from kubeproof.impl.etcd.encoding import decode, decode_request
from kubeproof.impl.etcd.requests import (
    AlarmAction,
    AlarmMember,
    AlarmRequest,
    AlarmType,
    ClusterMemberAttrSetRequest,
    Member,
    MemberAddRequest,
    MemberPromoteRequest,
    MemberRemoveRequest,
    Request,
)
from kubeproof.impl.etcd.server import EtcdServer
from kubeproof.impl.raft.confchange import decode_conf_change
from kubeproof.impl.raft.types import ConfState, Entry, EntryType
from kubeproof.impl.store import KeyValue, Options, Server, StoreError
from kubeproof.impl.store.requests import LeaseGrantRequest, PutRequest, TxnRequest


class Lease(NamedTuple):
    """The replicated part of a lease. `checkpoint` is its remaining time, or 0."""

    id: int
    ttl: int
    checkpoint: int
    keys: frozenset[bytes]


class Content(NamedTuple):
    """All that clients can read from a store. `oldest` are the pairs at the last compaction, `events` the writes since."""

    revision: int
    compacted: int
    pairs: tuple[KeyValue, ...]
    oldest: tuple[KeyValue, ...]
    events: tuple[object, ...]
    leases: tuple[Lease, ...]


class State(NamedTuple):
    """The replicated state."""

    content: Content
    members: tuple[Member, ...] = ()
    removed: tuple[int, ...] = ()
    alarms: tuple[AlarmMember, ...] = ()

    @property
    def conf_state(self) -> ConfState:
        """The membership in Raft's format."""
        voters = tuple(member.id for member in self.members if not member.is_learner)
        learners = tuple(member.id for member in self.members if member.is_learner)
        return ConfState(voters, learners)


def read_content(kv: Server) -> Content:
    """Read a whole store."""
    store = kv.store
    first = max(1, kv.store.compact_revision)
    pairs = tuple(store.range(b"\0", b"", 0).kvs)
    oldest = tuple(store.range(b"\0", b"", first).kvs)
    leases = sorted(Lease(lease.id, lease.ttl, lease.remaining_ttl, frozenset(lease.keys)) for lease in kv.lessor.leases())
    return Content(store.revision, store.compact_revision, pairs, oldest, tuple(store.records_since(first)), tuple(leases))


def count_quota_bytes(request: object) -> int:
    """Return the bytes that etcd counts against the quota (server/storage/quota.go)."""
    if isinstance(request, PutRequest):
        return 256 + len(request.key) + len(request.value)
    if isinstance(request, TxnRequest):
        return max(sum(map(count_quota_bytes, branch)) for branch in (request.success, request.failure))
    return 64 if isinstance(request, LeaseGrantRequest) else 0


class History:
    """The committed `entries`, and the `states` after them, by index.

    `sent` has the requests of clients by id, and `results` the results of those that are committed. A result is a response, the
    class of an error, the members after a change, or the alarms that a request concerns.
    """

    def __init__(self, monitor: Monitor, options: Options) -> None:
        self._monitor = monitor
        self._kv = Server.start(options)
        self.entries = [Entry(0, 0)]
        self.states = [State(read_content(self._kv))]
        self.sent: dict[int, Request] = {}
        self.results: dict[int, object] = {}

    @property
    def last(self) -> int:
        """The index of the last committed entry."""
        return len(self.entries) - 1

    def append(self, entry: Entry) -> tuple[int, Any]:
        """Add the next committed entry. Returns its request with the id, or 0 and None."""
        state = self.states[-1]
        id_ = 0
        request = None
        if entry.type is not EntryType.EntryNormal:
            change: Any = decode_conf_change(entry.type, entry.data)
            context = decode(change.context)
            id_ = change.id
            request = self.sent.get(change.id)
            if context.is_promote or isinstance(request, MemberPromoteRequest):
                # A promotion is forwarded to each new leader, which gives it another id.
                id_ = 0
                request = request or MemberPromoteRequest(change.node_id)
            if request is None:  # the log begins with the founding members
                state = state._replace(members=(*state.members, context.member))
                result = None
            else:
                state, result = self._changed(state, request, change.node_id)
        elif entry.data:
            id_, request = decode_request(entry.data)
            self._monitor.expect(rules.LOG, f"entry {entry.index}", request, self.sent.get(id_, request))
            state, result = self._applied(state, entry.index, request)
        if id_:
            self._monitor.require(rules.LOG, id_ not in self.results, f"request {id_} is committed again")
            self.results[id_] = result
        self.entries.append(entry)
        self.states.append(state)
        return id_, request

    def check(self, server: EtcdServer, who: str) -> None:
        """Compare a server with the state at its applied index."""
        index = server.applied_index
        monitor = self._monitor
        monitor.require(rules.STATE, index <= self.last, f"{who} has applied entry {index}, which is not committed")
        monitor.expect(rules.STATE, f"the consistent index of {who}", server.kv.consistent_index, index)
        got = State(read_content(server.kv), server.cluster.members, server.cluster.removed, server.alarms.alarms)
        if got != (expected := self.states[index]):
            names = *Content._fields, *State._fields[1:]
            for name, *values in zip(names, (*got.content, *got[1:]), (*expected.content, *expected[1:]), strict=True):
                monitor.expect(rules.STATE, f"{name} of {who} at index {index}", *values)

    def _applied(self, state: State, index: int, request: Any) -> tuple[State, object]:
        if isinstance(request, AlarmRequest):
            return _apply_alarm(state, request)
        if isinstance(request, ClusterMemberAttrSetRequest):
            return _update_member(state, request.id, name=request.name, client_urls=request.client_urls), ()
        raised = {active.alarm for active in state.alarms}
        if AlarmType.CORRUPT in raised or (AlarmType.NOSPACE in raised and count_quota_bytes(request)):
            self._monitor.witness(rules.A_REFUSED_WRITE)
            return state, errors.ErrCorrupt if AlarmType.CORRUPT in raised else errors.ErrNoSpace
        applied = self._kv.apply(index, request, 0)
        assert applied is not None
        response = applied.answer
        return state._replace(content=read_content(self._kv)), type(response) if isinstance(response, StoreError) else response

    def _changed(self, state: State, request: Any, id_: int) -> tuple[State, object]:
        """Apply a membership change, unless etcd's ValidateConfigurationChange would reject it."""
        id_ = getattr(request, "id", id_)
        if error := _find_rejection(state, request, id_):
            self._monitor.witness(rules.A_REJECTED_CHANGE)
            return state, error
        if isinstance(request, MemberAddRequest):
            new = Member(id_, "", tuple(sorted(request.peer_urls)), (), request.is_learner)
            state = state._replace(members=tuple(sorted((*state.members, new))))
        elif isinstance(request, MemberRemoveRequest):
            others = tuple(member for member in state.members if member.id != id_)
            state = state._replace(members=others, removed=tuple(sorted((*state.removed, id_))))
        elif isinstance(request, MemberPromoteRequest):
            self._monitor.witness(rules.A_PROMOTION)
            state = _update_member(state, id_, is_learner=False)
        else:
            state = _update_member(state, id_, peer_urls=tuple(sorted(request.peer_urls)))
        return state, state.members


def _find_rejection(state: State, request: Any, id_: int) -> type[StoreError] | None:
    adds = isinstance(request, MemberAddRequest)
    (voters, learners, *_) = state.conf_state
    taken = {url for member in state.members if member.id != id_ for url in member.peer_urls}
    reasons = {
        errors.ErrIDRemoved: id_ in state.removed,
        errors.ErrMemberExist: adds and id_ in (*voters, *learners),
        errors.ErrMemberNotFound: not adds and id_ not in (*voters, *learners),
        errors.ErrPeerURLExist: bool(taken.intersection(getattr(request, "peer_urls", ()))),
        errors.ErrTooManyLearners: adds and request.is_learner and bool(learners),
        errors.ErrMemberNotLearner: isinstance(request, MemberPromoteRequest) and id_ in voters,
    }
    return next((error for error, applies in reasons.items() if applies), None)


def _update_member(state: State, id_: int, **fields: Any) -> State:
    return state._replace(members=tuple(member._replace(**fields) if member.id == id_ else member for member in state.members))


def _apply_alarm(state: State, request: AlarmRequest) -> tuple[State, object]:
    alarms = set(state.alarms)
    named = {AlarmMember(request.member_id, request.alarm)}
    if request.action == AlarmAction.GET:
        return state, tuple(active for active in state.alarms if request.alarm == AlarmType.NONE or request.alarm == active.alarm)
    if request.action == AlarmAction.ACTIVATE:
        return state._replace(alarms=tuple(sorted(alarms | named))), tuple(named)
    return state._replace(alarms=tuple(sorted(alarms - named))), tuple(alarms & named)
