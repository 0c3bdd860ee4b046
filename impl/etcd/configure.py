"""Membership changes that clients request: the checks before consensus, and the conf change that is proposed.

(etcd server/etcdserver/server.go: mayAddMember, mayRemoveMember, mayPromoteMember, MoveLeader; and v3rpc/member.go.)
"""

from hashlib import sha1

from kubeproof.impl.etcd.consensus import Consensus
from kubeproof.impl.etcd.encoding import encode
from kubeproof.impl.etcd.errors import (
    ErrBadLeaderTransferee,
    ErrMemberBadURLs,
    ErrMemberLearnerNotReady,
    ErrMemberNotFound,
    ErrNotLeader,
    ErrUnhealthy,
)
from kubeproof.impl.etcd.membership import RaftCluster
from kubeproof.impl.etcd.requests import (
    ConfChangeContext,
    Member,
    MemberAddRequest,
    MemberPromoteRequest,
    MemberRemoveRequest,
    MembershipRequest,
    MemberUpdateRequest,
)
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeType
from kubeproof.impl.store import Version

READY_PERCENT = 90
"""A learner is in sync if its log has at least this percentage of the leader's (etcd readyPercent)."""


def conf_change(
    request: MembershipRequest,
    id_: int,
    local: int,
    cluster: RaftCluster,
    consensus: Consensus,
    now_ms: int,
    *,
    strict: bool,
    version: Version = Version.V3_4,
) -> ConfChange:
    """Return the conf change to propose, with the request's id, on the member `local`. Raises a StoreError if rejected.

    Without a version, the rules are the strictest, which `failover` applies since its input names no release of etcd.
    """
    match request:
        case MemberAddRequest():
            member = _new_member(request, now_ms)
            if strict:
                _check_add(member, local, cluster, consensus, version)
            learner = ConfChangeType.ConfChangeAddLearnerNode
            type_ = learner if member.is_learner else ConfChangeType.ConfChangeAddNode
            context = ConfChangeContext(member)
        case MemberRemoveRequest():
            if strict:
                _check_remove(request.id, local, cluster, consensus)
            member, type_, context = Member(request.id), ConfChangeType.ConfChangeRemoveNode, ConfChangeContext()
        case MemberUpdateRequest():
            member = Member(request.id, peer_urls=_urls(request.peer_urls))
            type_, context = ConfChangeType.ConfChangeUpdateNode, ConfChangeContext(member)
        case MemberPromoteRequest():
            _check_in_sync(request.id, local, consensus)
            if strict:
                cluster.check_promote()
            member, type_ = Member(request.id), ConfChangeType.ConfChangeAddNode
            context = ConfChangeContext(member, is_promote=True)
    return ConfChange(type_, member.id, encode(context), id_)


def added(member: Member) -> ConfChange:
    """Return the conf change that adds a member at the beginning of a cluster's log."""
    return ConfChange(ConfChangeType.ConfChangeAddNode, member.id, encode(ConfChangeContext(member)))


def check_transferee(target: int, cluster: RaftCluster, *, leads: bool) -> None:
    """Check that leadership can be transferred to this member: ErrNotLeader, ErrBadLeaderTransferee."""
    if not leads:
        raise ErrNotLeader
    if cluster.member(target) is None or cluster.is_learner(target):
        raise ErrBadLeaderTransferee


def member_id(peer_urls: tuple[str, ...], second: int) -> int:
    """Hash the peer URLs and the time of addition. A member that is added again gets another id (membership/member.go)."""
    made_of = "".join(sorted(peer_urls)) + str(second)
    return int.from_bytes(sha1(made_of.encode(), usedforsecurity=False).digest()[:8], "big")


def _new_member(request: MemberAddRequest, now_ms: int) -> Member:
    urls = _urls(request.peer_urls)
    return Member(member_id(urls, now_ms // 1000), "", urls, (), request.is_learner)


def _urls(urls: tuple[str, ...]) -> tuple[str, ...]:
    """Sort the URLs. Raises ErrMemberBadURLs if there are none."""
    if not urls:
        raise ErrMemberBadURLs
    return tuple(sorted(urls))


def _check_add(member: Member, local: int, cluster: RaftCluster, consensus: Consensus, version: Version) -> None:
    """Check an addition. The new member counts as a voter that is down, even if it is a learner."""
    if not member.is_learner:
        cluster.check_add()
    voters = len(cluster.voters)
    # 3.4 needs all voters, and so did the other lines before 3.5.30 and 3.6.11 (etcd#21667). A sole member may always grow.
    needed = voters if version is Version.V3_4 or voters == 1 else (voters + 1) // 2 + 1
    if _connected(local, cluster, consensus) < needed:
        raise ErrUnhealthy


def _check_remove(id_: int, local: int, cluster: RaftCluster, consensus: Consensus) -> None:
    """Check a removal. A member that is not connected is not part of the active quorum, so it needs no quorum check."""
    cluster.check_remove(id_)
    is_active = id_ == local or (cluster.member(id_) is not None and consensus.is_active(id_))
    if cluster.is_learner(id_) or not is_active:
        return
    if _connected(local, cluster, consensus) - 1 < 1 + (len(cluster.voters) - 1) // 2:
        raise ErrUnhealthy


def _check_in_sync(id_: int, local: int, consensus: Consensus) -> None:
    """Check that a learner is in sync, if this is the leader: ErrNotLeader, ErrMemberNotFound, ErrMemberLearnerNotReady."""
    match = consensus.match()
    if not match:
        raise ErrNotLeader
    if id_ not in match:
        raise ErrMemberNotFound
    if match[id_] * 100 < match[local] * READY_PERCENT:
        raise ErrMemberLearnerNotReady


def _connected(local: int, cluster: RaftCluster, consensus: Consensus) -> int:
    """Count the connected voters, including this member."""
    return sum(member.id == local or consensus.is_connected(member.id) for member in cluster.voters)
