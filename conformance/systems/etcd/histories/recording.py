"""A client history of etcd in the form that all checkers share, whichever file it was read from.

The readers of Runs (run.py), of robustness reports (report.py) and of etcdctl's output (etcdctl.py) each produce a `Recording`,
and judge.py checks it. The formats differ in what they contain, so most fields are optional.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.histories.judged import describe_operations
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.etcd.histories.deadlines import Deadline
from kubeproof.conformance.systems.etcd.histories.faults import Fault, Pause
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import InitialStore
from kubeproof.conformance.systems.etcd.histories.refusals import Cancellation
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import Broken
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange

UNNAMED = "?"
"""The member of a request that names none."""


class TimedExchange(NamedTuple):
    """A request of etcd's API with its outcome, its times by the clock of the operations, and the place of its response."""

    exchange: Exchange
    call: int
    end: int
    place: tuple[str, int | None]


class Recording(NamedTuple):
    """All operations and watches of all clients. The end of an operation without a response is NEVER."""

    operations: Sequence[Operation]
    stale_reads: Sequence[Operation]
    """Serializable reads, which a member may have served from an old state."""
    watches: Sequence[Watch]
    log: Timeline | None
    """The states of the store by its log, if that was recorded."""
    unique_revisions: bool
    """Whether every request changed at most one key."""
    place: Callable[[Operation | Response | Watch], tuple[str, int | None]]
    """Returns the file and the line of a recorded item."""
    begin: InitialStore = InitialStore()
    renewals: Mapping[int, Sequence[tuple[int, int]]] = {}
    """When each lease was granted or renewed, and until when it lives at least; both in milliseconds."""
    deadlines: Mapping[int, Sequence[Deadline]] = {}
    """The deadlines of the leases that must have expired before the last response."""
    times: Mapping[int, int] = {}
    """The milliseconds of the calls and ends of operations in a Run."""
    members: Mapping[int, str] = {}
    """The member of each request, each message of a watch and each exit in a Run, by its line."""
    compared: Mapping[str, Sequence[Broken]] = {}
    """The guarantees that the reader has checked itself, as they need fields that operations lack, each with its violations."""
    awaited: Sequence[Watch] = ()
    """Watches that were open long enough to deliver all changes up to the revision `settled`."""
    settled: int = 0
    remark: str = ""
    """A note for the user on what cannot be checked."""
    shown: Sequence[Response] = ()
    """The pairs that reads have returned, as events, in a format that lacks the requests."""
    received: Callable[[Response | Watch], int] = attrgetter("time")
    """When a response arrived, by the clock of the operations; 0 if that was not recorded.

    Only a Run or a sequential recording also knows when a watch was requested.
    """
    headers: Sequence[Response] = ()
    """The revisions in all other responses, which a member may have given from an old state."""
    compacted: int = NEVER
    """No compaction has gone beyond this revision. Servers may compact by themselves, which only a Run excludes."""
    confirmed: Collection[str] = ()
    """The guarantees that were checked on the recorded history, of which this is an excerpt or a corrected copy."""
    lacking: Mapping[str, str] = {}
    """The guarantees that cannot be checked in this format, each with what the format lacks."""
    refused: Sequence[Operation] = ()
    """Requests that were rejected for their revision, in a format whose `operations` lack them."""
    exchanges: Sequence[TimedExchange] = ()
    """All requests, in a format that has the messages of etcd's API."""
    cancellations: Sequence[Cancellation] = ()
    """The ends of watches that name their compaction."""
    member_events: Sequence[tuple[int, str]] = ()
    """The lines and actions of the events of a Run that are not of clients, such as `crash`."""
    faults: Sequence[Fault] = ()
    pauses: Sequence[Pause] = ()
    unread: Sequence[Gap] = ()
    """What the files have and the history lacks, such as all that follows a restore."""
    has_one_member: bool = False
    is_sequential: bool = False
    """Whether one client has sent all requests, also those of watches, one after the other."""

    def describe_contents(self) -> str:
        """Return how many operations, clients, written keys and watches the history has."""
        operations = [*self.operations, *self.stale_reads]
        transactions = filter(None, (operation.request.txn for operation in operations))
        keys = {step.put.key for txn in transactions for step in txn.iter_steps() if step.put}
        text = describe_operations(len(operations), {operation.client for operation in operations})
        if keys:
            text += f" with puts of {len(keys):,} {'key' if len(keys) == 1 else 'keys'}"
        if self.watches:
            text += f", and {len(self.watches):,} {'watch' if len(self.watches) == 1 else 'watches'}"
        return text
