"""The whole state of a server, and of a member, as immutable, hashable, canonical values. Times are relative to now."""

from typing import NamedTuple

from kubeproof.impl.etcd.leases import LeasesState
from kubeproof.impl.etcd.reads import ReadsState
from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.etcd.wal import EMPTY, WALState
from kubeproof.impl.raft.ready import Ready
from kubeproof.impl.raft.state import NodeState
from kubeproof.impl.raft.storage import StorageState
from kubeproof.impl.raft.types import Entry, Snapshot
from kubeproof.impl.store import Committed, ServerState, StoreError
from kubeproof.impl.store.hash_kv import HashedRecords


class Waiting(NamedTuple):
    """A waiting request: when it arrived, when it times out, and the member that it was forwarded to (0: none)."""

    request: Request
    since_ms: int
    deadline_ms: int
    at: int = 0

    def after(self, ms: int) -> Waiting:
        """Return the same request for a clock that is ahead by this time."""
        return self._replace(since_ms=self.since_ms + ms, deadline_ms=self.deadline_ms + ms)


class Proposal(NamedTuple):
    """A proposal that waits for a leader. One with a term is valid only if this member leads that term (0: any)."""

    data: bytes
    term: int


class Leadership(NamedTuple):
    """The current leader as far as a member knows: ids and terms, 0 for none. `since_ms` is the time of the election."""

    leader: int = 0
    term: int = 0
    leads: bool = False
    since_ms: int = 0


class Answer(NamedTuple):
    """The answer to a client's request."""

    id: int
    answer: Response | StoreError


class PeerRequest(NamedTuple):
    """A request to the leader, over HTTP, which only it can serve (etcd leasehttp, PromoteMemberHTTP)."""

    to: int
    from_: int
    id: int
    request: Request


class PeerAnswer(NamedTuple):
    """The leader's answer. Errors are represented by their class, so that equal answers are equal."""

    to: int
    id: int
    answer: Response | type[Exception]


class WaitsState(NamedTuple):
    """All waiting requests by id. `origins` has the member that has forwarded a request, and the request's id there."""

    next_id: int
    waiting: tuple[tuple[int, Waiting], ...] = ()
    origins: tuple[tuple[int, tuple[int, int]], ...] = ()


class EtcdServerState(NamedTuple):
    """The state of a server with its waiting requests. `compacting` are physical compactions, answered when they are done."""

    kv: ServerState
    applied_index: int
    leadership: Leadership
    waits: WaitsState
    unsent: tuple[Proposal, ...]
    reads: ReadsState
    leases: LeasesState
    compacting: tuple[int, ...]
    size: int
    hashes: tuple[HashedRecords, ...]
    stopped: bool


class Disk(NamedTuple):
    """The data that survives a crash: the backend's file, the write-ahead log, and files of received snapshots."""

    backend: Committed = Committed()
    wal: StorageState = EMPTY
    snapshots: tuple[tuple[int, bytes], ...] = ()


class MemberState(NamedTuple):
    """A member between two steps: the current Ready, its remaining `phases`, and how many of its entries are `applied`.

    `unapplied` are entries and snapshots of earlier ones.
    """

    node: NodeState
    wal: WALState
    server: EtcdServerState
    snapshots: tuple[tuple[int, bytes], ...] = ()
    ready: Ready | None = None
    phases: tuple[str, ...] = ()
    applied: int = 0
    unapplied: tuple[Entry | Snapshot, ...] = ()
