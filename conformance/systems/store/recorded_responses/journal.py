"""Takes back a write that the reference has applied, but the recorded server has refused.

A copy of the store before each write would slow down every replay. So the journal has an occasional copy, and the changes since.
"""

from kubeproof.impl.etcd.requests import AlarmRequest, DefragmentRequest, HashKVRequest
from kubeproof.impl.etcd.sole_member import Request, Response, SoleMember
from kubeproof.impl.store import Server, StoreError, requests

CHANGES_MAX = 1000


class Journal:
    """The requests that have changed the keys or the leases of a member."""

    def __init__(self, member: SoleMember, now_ms: int) -> None:
        self._copy(member, now_ms)

    def note(self, member: SoleMember, request: Request, response: Response | StoreError, now_ms: int) -> None:
        """Note a request to which the member has just responded."""
        if isinstance(response, StoreError):
            return
        if not isinstance(request, (AlarmRequest, DefragmentRequest, HashKVRequest, requests.RangeRequest)):
            self._changes.append((request, now_ms))
        if len(self._changes) == CHANGES_MAX:
            self._copy(member, now_ms)

    def rebuild(self, member: SoleMember) -> SoleMember:
        """Return a member like this one that has only the noted changes. Its alarms are those at the time of the copy."""
        rebuilt = SoleMember(
            member.id, Server.restore(member.kv.options, self._store, self._copied_ms), member.applier.quota_bytes
        )
        rebuilt.applier.hashes.remembered = self._hashes
        for request, now_ms in self._changes:
            rebuilt.answer_unrestricted(request, now_ms)
        return rebuilt

    def _copy(self, member: SoleMember, now_ms: int) -> None:
        self._store = member.kv.export(now_ms)
        self._hashes = member.applier.hashes.remembered
        self._copied_ms = now_ms
        self._changes: list[tuple[requests.Request, int]] = []
