"""Applies committed entries on a member (etcd server/etcdserver/apply): to the store, the alarms and the members' attributes.

In etcd, appliers are a chain. An alarm restricts the effects of entries. Alarms are entries, too, so all members agree on the
restrictions.
"""

from dataclasses import dataclass

from kubeproof.impl.etcd.alarms import AlarmStore, Space, cost
from kubeproof.impl.etcd.bugs import Bugs
from kubeproof.impl.etcd.errors import ErrCorrupt, ErrNoSpace
from kubeproof.impl.etcd.hashes import Hashes
from kubeproof.impl.etcd.membership import RaftCluster
from kubeproof.impl.etcd.requests import (
    AlarmRequest,
    AlarmResponse,
    AlarmType,
    ClusterMemberAttrSetRequest,
    ClusterMemberAttrSetResponse,
    Request,
    Response,
)
from kubeproof.impl.store import Applied, Server, StoreError, Version
from kubeproof.impl.store.requests import CompactionRequest, ResponseHeader


@dataclass(slots=True)
class Applier:
    """Applies entries to a member's store, membership and alarms."""

    kv: Server
    cluster: RaftCluster
    alarms: AlarmStore
    space: Space
    hashes: Hashes
    quota_bytes: int
    bugs: Bugs

    def fits(self, request: Request) -> bool:
        """Whether the backend has room for the request."""
        bytes_ = cost(request, self.bugs)
        return bytes_ == 0 or self.space.size + bytes_ < self.quota_bytes

    def apply(self, index: int, request: Request, now_ms: int, *, answered: bool) -> Response | StoreError:
        """Apply the entry at an index of the log. It must not have been applied before."""
        if isinstance(request, AlarmRequest):
            self.kv.consistent_index = index
            return self.apply_alarm(request)
        if isinstance(request, ClusterMemberAttrSetRequest):
            self.kv.consistent_index = index
            self.cluster.set_attributes(*request)
            return ClusterMemberAttrSetResponse()
        refusal = self.find_refusal(request)
        if refusal is not None:
            self.kv.consistent_index = index
            return refusal
        fits = self.fits(request)
        if isinstance(request, CompactionRequest):
            self.hashes.note_compaction(request.revision)
        applied = self.kv.apply(index, request, now_ms, answered)  # type: ignore[arg-type]  # others never become entries
        assert isinstance(applied, Applied)
        for event in applied.events:
            self.space.wrote(event.kv)
        return applied.answer if fits or isinstance(applied.answer, StoreError) else ErrNoSpace()

    def apply_alarm(self, request: AlarmRequest) -> AlarmResponse:
        """List, raise or disarm alarms. In 3.4, the response has no header."""
        header = None if self.kv.options.version is Version.V3_4 else ResponseHeader(self.kv.store.revision)
        return AlarmResponse(header, self.alarms.apply(request))

    def find_refusal(self, request: Request) -> StoreError | None:
        """Return the error with which an alarm refuses an entry, if one does."""
        if self.alarms.is_raised(AlarmType.CORRUPT):
            return ErrCorrupt()
        if self.alarms.is_raised(AlarmType.NOSPACE) and cost(request, self.bugs):
            return ErrNoSpace()
        return None
