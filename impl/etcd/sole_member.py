"""A member that is its whole cluster, and so responds to each request immediately: the store with its quota, alarms and hashes.

Recorded responses of a real etcd are replayed on it. It has no log, and serves no requests about members or leaders.
"""

from kubeproof.impl.etcd.alarms import QUOTA_BYTES, AlarmStore, Space
from kubeproof.impl.etcd.applier import Applier
from kubeproof.impl.etcd.bugs import NO_BUGS
from kubeproof.impl.etcd.errors import ErrNoSpace
from kubeproof.impl.etcd.hashes import Hashes
from kubeproof.impl.etcd.membership import MAX_LEARNERS, RaftCluster
from kubeproof.impl.etcd.requests import (
    AlarmAction,
    AlarmRequest,
    AlarmResponse,
    AlarmType,
    DefragmentRequest,
    DefragmentResponse,
    HashKVRequest,
    HashKVResponse,
)
from kubeproof.impl.store import Server, StoreError, requests
from kubeproof.impl.store.server import needs_consensus

Request = requests.Request | AlarmRequest | HashKVRequest | DefragmentRequest
Response = requests.Response | AlarmResponse | HashKVResponse | DefragmentResponse


class SoleMember:
    """The member `id` with the store `kv`. The size of its file is an input: the caller sets `applier.space.size`."""

    def __init__(self, id_: int, kv: Server, quota_bytes: int = QUOTA_BYTES) -> None:
        self.id = id_
        self.kv = kv
        cluster = RaftCluster(kv.backend, MAX_LEARNERS, NO_BUGS)
        self.applier = Applier(kv, cluster, AlarmStore(kv.backend), Space(kv.backend), Hashes(kv), quota_bytes, NO_BUGS)

    def answer(self, request: Request, now_ms: int) -> Response | StoreError:
        """Return the response to a client's request. Raises StorePanic if the server panics."""
        try:
            if isinstance(request, AlarmRequest):
                return self.applier.apply_alarm(request)
            if isinstance(request, HashKVRequest):
                return self.applier.hashes.respond(request.revision)
            if isinstance(request, DefragmentRequest):
                return DefragmentResponse()
            if needs_consensus(request):
                self._admit(request)
        except StoreError as error:
            return error
        return self.answer_unrestricted(request, now_ms)

    def answer_unrestricted(self, request: requests.Request, now_ms: int) -> Response | StoreError:
        """Return the response of the store, regardless of the quota and the alarms."""
        if isinstance(request, requests.CompactionRequest):
            self.applier.hashes.note_compaction(request.revision)
        return self.kv.answer(request, now_ms)

    def raise_no_space(self) -> None:
        """Raise the alarm NOSPACE for this member."""
        self.applier.apply_alarm(AlarmRequest(AlarmAction.ACTIVATE, self.id, AlarmType.NOSPACE))

    def _admit(self, request: requests.Request) -> None:
        """Raise the error of the quota or of an alarm. etcd validates a request between the two."""
        if not self.applier.fits(request):
            self.raise_no_space()
            raise ErrNoSpace
        if refusal := self.applier.find_refusal(request):
            self.kv.check(request)
            raise refusal
