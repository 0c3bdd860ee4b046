"""Merges the etcd-io/raft traces of several nodes into one causally consistent order, for `kubeproof check --merge`.

The checker needs a single sequence of events, but each node logs with its own clock. Events are therefore ordered by timestamp,
with one correction: a node that is about to receive a message waits until that message has been sent.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from heapq import heappop, heappush
from math import inf, isnan
from typing import NamedTuple

from kubeproof.conformance.run.reading.format import Incomplete, OpenedTrace, Recording
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.trace.checker import RaftChecker
from kubeproof.conformance.systems.raft.trace.etcd_raft import EtcdRaftReader
from kubeproof.conformance.systems.raft.trace.raft_events import Event, Message, Receive, Send
from kubeproof.conformance.systems.raft.trace.sent_messages import fingerprint
from kubeproof.conformance.systems.raft.trace.times import Times
from kubeproof.conformance.systems.raft.trace.violation import WrongEvent

EVENTS_IN_BLOCK = 512


def open_merged(recordings: Sequence[Recording]) -> OpenedTrace:
    """Return a reader of the merged traces, and a checker for it. The files are read when the first event is needed."""
    traces = MergedTraces(recordings)
    return OpenedTrace(traces, RaftChecker(review=partial(_review, [reader.times for _, reader in traces.files])), traces.locate)


def _review(times: Sequence[Times], violation: WrongEvent) -> None:
    for of_file in times:
        of_file.review_gaps(violation)


class MergedTraces:
    """Reads the traces; the line of an event is its number in the new order, from 1."""

    def __init__(self, recordings: Sequence[Recording]) -> None:
        self.files = [(path, EtcdRaftReader(path, blocks)) for path, blocks in recordings]
        self._order: list[tuple[int, int]] = []

    def locate(self, number: int) -> tuple[str, int]:
        """Return the file and line of an event."""
        file, line = self._order[number - 1]
        return self.files[file][0], line

    def blocks(self) -> Iterator[tuple[int, list[Event]]]:
        """Yield the merged events in batches, each with the number of its first event."""
        logged: list[LoggedEvent] = []
        truncations = []
        for file, (path, reader) in enumerate(self.files):
            try:
                logged.extend(_read_events(file, reader))
            except Incomplete as end:
                truncations.append(f"{path}: {end}")
        block: list[Event] = []
        missing = None
        try:
            for record in order_causally(logged):
                self._order.append((record.file, record.line))
                block.append(record.event)
                if len(block) == EVENTS_IN_BLOCK:
                    yield len(self._order) - len(block) + 1, block
                    block = []
        except EndsTooEarly as early:
            missing = early
        yield len(self._order) - len(block) + 1, block
        if missing is not None:
            raise InvalidInput(self.files[missing.at.file][0], missing.at.line, str(missing))
        if truncations:
            raise Incomplete("; ".join(truncations))


# ---- order


class LoggedEvent(NamedTuple):
    """An event, and when and where it was logged. Without a time, the order of files and lines decides."""

    time: float
    file: int
    line: int
    event: Event


class EndsTooEarly(Exception):
    """A node receives a message that is not in the trace of its sender, which has ended by then."""

    def __init__(self, at: LoggedEvent, message: Message) -> None:
        super().__init__(
            f"message.from: node {message.to} receives a {message.type} from node {message.from_}, whose events end before; "
            "expected files that were all copied after the last event"
        )
        self.at = at


def _read_events(file: int, reader: EtcdRaftReader) -> Iterator[LoggedEvent]:
    count = 0
    for first, block in reader.blocks():
        for line, event in enumerate(block, first):
            if event is not None:
                time = reader.times[count]
                yield LoggedEvent(-inf if isnan(time) else time, file, line, event)
                count += 1


def order_causally(logged: Sequence[LoggedEvent]) -> Iterator[LoggedEvent]:
    """Yield the events by time, but each send before its receive.

    Where that is impossible, the receive is yielded anyway, for the checker to reject. Raises EndsTooEarly if the sender's file
    seems to be cut off.
    """
    rest = {node: iter(events) for node, events in _group_by_node(logged).items()}
    all_sends = Counter(_identify(record.event.message) for record in logged if isinstance(record.event, Send))
    unmatched_by_sender = Counter(
        record.event.message.from_
        for record in logged
        if isinstance(record.event, Receive) and _identify(record.event.message) not in all_sends
    )
    sent: set[object] = set()
    ended: set[str] = set()
    ready: list[LoggedEvent] = []
    waiting: dict[object, list[LoggedEvent]] = defaultdict(list)
    for events in rest.values():
        heappush(ready, next(events))
    while ready or waiting:
        if not ready:  # each node waits for another one
            first = min(waiting, key=lambda message: waiting[message][0][:3])
            sent.add(first)
            ready = waiting.pop(first)
            ready.sort(key=lambda record: record[:3])
        record = heappop(ready)
        if isinstance(record.event, Send):
            identity = _identify(record.event.message)
            sent.add(identity)
            for receiver in waiting.pop(identity, ()):
                heappush(ready, receiver)
        elif isinstance(record.event, Receive) and (identity := _identify(record.event.message)) not in sent:
            if all_sends[identity]:
                waiting[identity].append(record)
                continue
            sender = record.event.message.from_
            if sender in ended and unmatched_by_sender[sender] > 1:  # A single one is more likely a message that was never sent.
                raise EndsTooEarly(record, record.event.message)
        following = next(rest[record.event.actor], None)
        yield record
        if following is None:
            ended.add(record.event.actor)
        else:
            heappush(ready, following)


def _group_by_node(logged: Sequence[LoggedEvent]) -> dict[str, list[LoggedEvent]]:
    """Return the events of each node by time. At equal times, the file that starts earlier comes first."""
    file_starts: dict[int, float] = {}
    nodes: dict[str, list[LoggedEvent]] = defaultdict(list)
    for record in logged:
        file_starts.setdefault(record.file, record.time)
        nodes[record.event.actor].append(record)
    for events in nodes.values():
        events.sort(key=lambda record: (record.time, file_starts[record.file], record.file, record.line))
    return nodes


def _identify(message: Message) -> object:
    """Return the key that matches a receive with its send. A snapshot may be recreated in between, so it has a looser one."""
    return (message.from_, message.to, message.term) if message.type == "MsgSnap" else fingerprint(message)
