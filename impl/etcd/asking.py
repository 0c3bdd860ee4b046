"""The first step of each client request (etcd server/etcdserver/v3_server.go, api/v3rpc).

This is a part of server.py: functions that take the server. Some requests are answered at once. The others wait for an entry,
for a read index, or for the leader.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kubeproof.impl.etcd import configure
from kubeproof.impl.etcd.errors import (
    ErrNoLeader,
    ErrNoSpace,
    ErrNotSupportedForLearner,
    ErrProposalDropped,
    ErrStopped,
    ErrTimeout,
    ErrTimeoutDueToLeaderFail,
    ErrTooManyRequests,
)
from kubeproof.impl.etcd.maintenance import maintain
from kubeproof.impl.etcd.requests import (
    AlarmRequest,
    ClusterMemberAttrSetRequest,
    DefragmentRequest,
    HashKVRequest,
    MemberAddRequest,
    MemberListRequest,
    MemberPromoteRequest,
    MemberRemoveRequest,
    MembershipRequest,
    MembersResponse,
    MemberUpdateRequest,
    MoveLeaderRequest,
    MoveLeaderResponse,
    Request,
    Response,
    StatusRequest,
)
from kubeproof.impl.raft import errors as raft_errors
from kubeproof.impl.raft.types import NO_ID
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.lessor import NO_LEASE
from kubeproof.impl.store.requests import (
    LeaseGrantRequest,
    LeaseKeepAliveRequest,
    LeaseLeasesRequest,
    LeaseTimeToLiveRequest,
    RangeRequest,
    ResponseHeader,
    TxnRequest,
)
from kubeproof.impl.store.server import needs_consensus

if TYPE_CHECKING:
    from kubeproof.impl.etcd.server import EtcdServer

MAX_GAP = 5000
"""Beyond this number of committed but unapplied entries, proposals are rejected (etcd maxGapBetweenApplyAndCommitIndex)."""


def begin(server: EtcdServer, id_: int, request: Request, now_ms: int, origin: tuple[int, int] | None = None) -> None:
    """Register a request, and take its first step. `origin` is the member that has forwarded it, and its id there."""
    server.waits.register(id_, request, now_ms, server.options.request_timeout_ms, origin)
    go_on(server, id_, request, now_ms)


def go_on(server: EtcdServer, id_: int, request: Request, now_ms: int) -> None:
    """Take the first step of a waiting request, for the first time or again."""
    try:
        answer = _first_step(server, id_, request, now_ms)
    except StoreError as error:
        server.waits.answer(id_, error)
    except raft_errors.ErrProposalDropped:
        server.waits.answer(id_, ErrProposalDropped())
    else:
        if answer is not None:
            server.waits.answer(id_, answer)


def _first_step(server: EtcdServer, id_: int, request: Request, now_ms: int) -> Response | None:
    if server.stopped:
        raise ErrStopped
    if server.cluster.is_learner(server.id) and not _is_supported_for_learner(request):
        raise ErrNotSupportedForLearner
    match request:
        case StatusRequest() | HashKVRequest() | DefragmentRequest():
            return maintain(server, request)
        case MoveLeaderRequest(target):
            return _move_leader(server, target)
        case LeaseKeepAliveRequest() | LeaseTimeToLiveRequest() | MemberPromoteRequest():
            _ask_leader(server, id_, request, now_ms)
        case AlarmRequest() | ClusterMemberAttrSetRequest():
            _propose(server, id_, request)
        case MemberAddRequest() | MemberRemoveRequest() | MemberUpdateRequest():
            _configure(server, id_, request, now_ms)
        case MemberListRequest() | RangeRequest() | TxnRequest() | LeaseLeasesRequest() if _is_read(request):
            return _read(server, id_, request, now_ms)
        case _:
            _write(server, id_, request)
    return None


def _is_read(request: MemberListRequest | RangeRequest | TxnRequest | LeaseLeasesRequest) -> bool:
    return isinstance(request, MemberListRequest) or not needs_consensus(request)


def _is_supported_for_learner(request: Request) -> bool:
    """Whether a learner serves the request: Status, and serializable ranges (etcd isRPCSupportedForLearner)."""
    return isinstance(request, StatusRequest) or (isinstance(request, RangeRequest) and request.serializable)


# ---- through consensus


def _write(server: EtcdServer, id_: int, request: Request) -> None:
    if isinstance(request, LeaseGrantRequest) and request.id == NO_LEASE:
        request = request._replace(id=id_)
    if not server.applier.fits(request):  # etcd's quotaKVServer wraps the server that validates.
        server.raise_no_space()
        raise ErrNoSpace
    server.kv.check(request)  # type: ignore[arg-type]  # only the store's are left
    _propose(server, id_, request)


def _propose(server: EtcdServer, id_: int, request: Request) -> None:
    if server.committed_index > server.applied_index + MAX_GAP:
        raise ErrTooManyRequests
    server.proposals.propose(id_, request)


def _configure(server: EtcdServer, id_: int, request: MembershipRequest, now_ms: int) -> None:
    strict = server.options.strict_reconfig_check
    version = server.options.store.version
    change = configure.conf_change(
        request, id_, server.id, server.cluster, server.consensus, now_ms, strict=strict, version=version
    )
    server.consensus.propose_conf_change(change)


# ---- from the local store


def _read(
    server: EtcdServer, id_: int, request: MemberListRequest | RangeRequest | TxnRequest | LeaseLeasesRequest, now_ms: int
) -> Response | None:
    """Answer at once, or when this member has applied everything that was committed when the request arrived."""
    if not isinstance(request, MemberListRequest):
        server.kv.check(request)
    if _is_serializable(request):
        return read(server, request, now_ms)
    server.reads.wait(id_, now_ms)
    return None


def _is_serializable(request: Request) -> bool:
    """Whether any member may answer from its local state. A transaction may have only such ranges (etcd isTxnSerializable)."""
    match request:
        case MemberListRequest():
            return not request.linearizable
        case RangeRequest():
            return request.serializable
        case TxnRequest():
            return all(isinstance(each, RangeRequest) and each.serializable for each in (*request.success, *request.failure))
    return True


def read(server: EtcdServer, request: Request, now_ms: int) -> Response:
    """Answer from the local store. Raises StoreError."""
    if isinstance(request, MemberListRequest):
        return MembersResponse(ResponseHeader(), server.cluster.members)
    return server.kv.read(request, now_ms)  # type: ignore[arg-type]  # only the store's are left


# ---- the leader


def _ask_leader(server: EtcdServer, id_: int, request: Request, now_ms: int) -> None:
    """Handle a request that only the leader can serve: serve it, forward it, or let it wait for a leader."""
    if not server.leadership.leads:
        server.waits.send_on(id_, server.id, server.leadership.leader)
    elif isinstance(request, LeaseKeepAliveRequest | LeaseTimeToLiveRequest):
        server.do(server.leases.ask(id_, request, now_ms))
    elif isinstance(request, MemberPromoteRequest):
        _configure(server, id_, request, now_ms)


def _move_leader(server: EtcdServer, target: int) -> Response | None:
    """Transfer leadership. The request is answered when the other member leads."""
    configure.check_transferee(target, server.cluster, leads=server.leadership.leads)
    if target == server.id:
        return MoveLeaderResponse()
    server.consensus.transfer_leadership(target)
    return None


def meet_leader(server: EtcdServer, leader: int, now_ms: int) -> None:
    """Handle a new leader: forward the requests that only the leader can serve, and answer the transfers to this leader."""
    for id_, waiting in server.waits.all():
        request = waiting.request
        if isinstance(request, MoveLeaderRequest) and request.target_id == leader:
            server.waits.answer(id_, MoveLeaderResponse())
        elif isinstance(request, LeaseKeepAliveRequest | LeaseTimeToLiveRequest) or waiting.at != NO_ID:
            go_on(server, id_, request, now_ms)


def give_up(server: EtcdServer, now_ms: int) -> None:
    """Answer requests that have waited for too long with an error (etcd parseProposeCtxErr)."""
    leadership, election_timeout_ms = server.leadership, server.options.store.election_timeout_ms
    for id_, waiting in server.waits.all():
        if now_ms < waiting.deadline_ms:
            continue
        if leadership.leader == NO_ID and isinstance(waiting.request, LeaseKeepAliveRequest | LeaseTimeToLiveRequest):
            server.waits.answer(id_, ErrNoLeader())
        elif leadership.since_ms - 2 * election_timeout_ms < waiting.since_ms < leadership.since_ms:
            server.waits.answer(id_, ErrTimeoutDueToLeaderFail())
        else:
            server.waits.answer(id_, ErrTimeout())
