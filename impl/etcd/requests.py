"""Requests and responses of the Cluster and Maintenance services, named and shaped as in etcd's rpc.proto, and log entries.

Those of the store are in store/requests.py. All are immutable; defaults are those of proto3.
"""

from enum import IntEnum
from typing import NamedTuple

from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse
from kubeproof.impl.store.requests import ResponseHeader


class MemberHeader(NamedTuple):
    """The header that clients get from a member. Inside a cluster only its revision matters."""

    cluster_id: int = 0
    member_id: int = 0
    revision: int = 0
    raft_term: int = 0


# ---- membership


class Member(NamedTuple):
    """A member, as stored in the cluster. It has no name until it has started and published itself."""

    id: int = 0
    name: str = ""
    peer_urls: tuple[str, ...] = ()
    client_urls: tuple[str, ...] = ()
    is_learner: bool = False

    @property
    def is_started(self) -> bool:
        return self.name != ""


class MemberAddRequest(NamedTuple):
    """Add a member, as a learner or as a voter."""

    peer_urls: tuple[str, ...] = ()
    is_learner: bool = False


class MemberAddResponse(NamedTuple):
    """The new member with its id. Headers of responses about members have no revision."""

    header: ResponseHeader | None = None
    member: Member = Member()
    members: tuple[Member, ...] = ()


class MemberRemoveRequest(NamedTuple):
    """Remove a member. Its id cannot be used again."""

    id: int = 0


class MemberUpdateRequest(NamedTuple):
    """Change the peer URLs of a member."""

    id: int = 0
    peer_urls: tuple[str, ...] = ()


class MemberPromoteRequest(NamedTuple):
    """Make a learner a voter. Only the leader can check whether it is ready."""

    id: int = 0


class MembersResponse(NamedTuple):
    """MemberRemoveResponse, MemberUpdateResponse, MemberPromoteResponse, MemberListResponse"""

    header: ResponseHeader | None = None
    members: tuple[Member, ...] = ()


class MemberListRequest(NamedTuple):
    """List the members. (The client's default is linearizable.)"""

    linearizable: bool = False


class ClusterMemberAttrSetRequest(NamedTuple):
    """Publish the name and client URLs of a member that has started (membershippb). Clients do not send it."""

    id: int = 0
    name: str = ""
    client_urls: tuple[str, ...] = ()


class ClusterMemberAttrSetResponse(NamedTuple):
    """An empty response, which has no receiver."""


# ---- maintenance


class AlarmType(IntEnum):
    """AlarmType"""

    NONE = 0
    NOSPACE = 1
    CORRUPT = 2

    __hash__ = int.__hash__


class AlarmAction(IntEnum):
    """AlarmRequest.AlarmAction"""

    GET = 0
    ACTIVATE = 1
    DEACTIVATE = 2

    __hash__ = int.__hash__


class AlarmMember(NamedTuple):
    """A member for which an alarm was raised."""

    member_id: int = 0
    alarm: int = AlarmType.NONE


class AlarmRequest(NamedTuple):
    """Get alarms (of one type, or all with NONE), raise an alarm, or disarm it."""

    action: int = AlarmAction.GET
    member_id: int = 0
    alarm: int = AlarmType.NONE


class AlarmResponse(NamedTuple):
    """The alarms that were requested, raised or disarmed."""

    header: ResponseHeader | None = None
    alarms: tuple[AlarmMember, ...] = ()


class StatusRequest(NamedTuple):
    """Get the status of a member."""


class StatusResponse(NamedTuple):
    """`errors` has the alarms, and an error if there is no leader. Sizes are those of the model in alarms.py."""

    header: ResponseHeader | None = None
    version: str = ""
    db_size: int = 0
    leader: int = 0
    raft_index: int = 0
    raft_term: int = 0
    raft_applied_index: int = 0
    errors: tuple[str, ...] = ()
    db_size_in_use: int = 0
    is_learner: bool = False


class HashKVRequest(NamedTuple):
    """Get the hash of all records up to a revision; 0 is the current one."""

    revision: int = 0


class HashKVResponse(NamedTuple):
    """HashKVResponse"""

    header: ResponseHeader | None = None
    hash: int = 0
    compact_revision: int = 0
    hash_revision: int = 0


class DefragmentRequest(NamedTuple):
    """Release unused space of the member that receives the request. It does nothing else meanwhile."""


class DefragmentResponse(NamedTuple):
    """An empty response, without a header."""


class MoveLeaderRequest(NamedTuple):
    """Transfer leadership to another member. Only the leader can do it."""

    target_id: int = 0


class MoveLeaderResponse(NamedTuple):
    """An empty response, without a header."""


MembershipRequest = MemberAddRequest | MemberRemoveRequest | MemberUpdateRequest | MemberPromoteRequest
MaintenanceRequest = AlarmRequest | StatusRequest | HashKVRequest | DefragmentRequest | MoveLeaderRequest
Request = StoreRequest | MembershipRequest | MemberListRequest | ClusterMemberAttrSetRequest | MaintenanceRequest
Response = (
    StoreResponse
    | MemberAddResponse
    | MembersResponse
    | ClusterMemberAttrSetResponse
    | AlarmResponse
    | StatusResponse
    | HashKVResponse
    | DefragmentResponse
    | MoveLeaderResponse
)

# ---- log entries


class InternalRaftRequest(NamedTuple):
    """An entry: a request, and the id by which the member that proposed it finds the waiting client."""

    id: int = 0
    request: Request = StatusRequest()


class ConfChangeContext(NamedTuple):
    """The member that a conf change adds or updates, or the learner that it promotes."""

    member: Member = Member()
    is_promote: bool = False
