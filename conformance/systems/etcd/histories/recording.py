"""What clients recorded of a store, whatever the format."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.deadlines import Deadline
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import Begin
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import Broken
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch


class Recording(NamedTuple):
    """All operations and watches of all clients. The end of an operation without an answer is NEVER."""

    operations: Sequence[Operation]
    stale_reads: Sequence[Operation]
    """Reads that any member may have answered from an old state: `serializable` in etcd."""
    watches: Sequence[Watch]
    log: Timeline | None
    """The states of the store by its log, if that was recorded."""
    unique_revisions: bool
    """Whether every request changed at most one key."""
    place: Callable[[Operation | Response | Watch], tuple[str, int | None]]
    """The file and the line of something recorded."""
    begin: Begin = Begin()
    renewals: Mapping[int, Sequence[tuple[int, int]]] = {}
    """When each lease was granted or renewed, and until when it lives at least; both in milliseconds."""
    deadlines: Mapping[int, Sequence[Deadline]] = {}
    """Of the leases that must have expired before the last response."""
    times: Mapping[int, int] = {}
    """The milliseconds of the calls and ends of operations in a Run."""
    compared: Mapping[str, Sequence[Broken]] = {}
    """The promises that the reader has compared responses with, in fields that operations lack, each with what breaks it."""
    awaited: Sequence[Watch] = ()
    """Watches that were open long enough to show all changes up to the revision `settled`."""
    settled: int = 0
    remark: str = ""
    """What cannot be judged, for people."""
    shown: Sequence[Response] = ()
    """Pairs that reads have shown, as events, where nothing else is known of the reads."""
    received: Callable[[Response], int] = attrgetter("time")
    """When a response arrived, by the clock of the operations; 0 if that was not recorded."""
    headers: Sequence[Response] = ()
    """The revisions in all other responses, which a member may have given from an old state."""
    compacted: int = NEVER
    """No compaction has gone beyond this revision. Servers may compact by themselves, which only a Run excludes."""
    confirmed: Collection[str] = ()
    """Of an excerpt: the promises that the whole history is known to keep, and that its part alone would seem to break."""
    lacking: Mapping[str, str] = {}
    """The promises that cannot be checked in this format, each with what the format lacks."""
