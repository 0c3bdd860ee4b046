"""Reads the trace that etcd-io/raft writes when it is built with the tag `with_tla` (etcd state_trace.go).

Each record is converted into one of kubeproof's own Raft events (`raft_events`), so that `kubeproof check` can use the same
checker as for simulations. The structs below mirror etcd's JSON.

There is one JSON object on each line. Lines without `"tag":"trace"` are other log records. Unknown fields are allowed, as by
etcd's own validator. Ids are decimal strings, and "0" means none.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from json import JSONDecoder
from typing import Any, Literal

from msgspec import Struct

from kubeproof.conformance.run.reading.event_lines import skip_line
from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.ndjson import LineDecoder
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.signatures import ETCD_RAFT_SIGNATURE
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.raft_events import Natural
from kubeproof.conformance.systems.raft.trace.times import Times

Name = Literal[
    "InitState",
    "BecomeFollower",
    "BecomeCandidate",
    "BecomeLeader",
    "Replicate",
    "ChangeConf",
    "ApplyConfChange",
    "Commit",
    "Ready",
    "SendAppendEntriesRequest",
    "SendAppendEntriesResponse",
    "SendRequestVoteRequest",
    "SendRequestVoteResponse",
    "SendSnapshot",
    "ReceiveAppendEntriesRequest",
    "ReceiveAppendEntriesResponse",
    "ReceiveRequestVoteRequest",
    "ReceiveRequestVoteResponse",
    "ReceiveSnapshot",
]
MessageType = Literal["MsgApp", "MsgAppResp", "MsgVote", "MsgVoteResp", "MsgSnap", "MsgHeartbeat", "MsgHeartbeatResp"]
Action = Literal["AddNewServer", "AddLearner", "RemoveServer"]


class State(Struct, gc=False):
    term: Natural
    vote: str
    commit: Natural


class Message(Struct, gc=False, rename={"from_": "from", "log_term": "logTerm", "reject_hint": "rejectHint"}):
    type: MessageType
    term: Natural
    from_: str
    to: str
    entries: Natural
    log_term: Natural
    index: Natural
    commit: Natural
    reject: bool
    reject_hint: Natural


class Change(Struct, gc=False):
    nid: str
    action: Action


class ConfChange(Struct, gc=False):
    changes: tuple[Change, ...] = ()
    newconf: tuple[str, ...] = ()


class Properties(Struct, gc=False):
    cc: ConfChange | None = None


class TracingEvent(Struct, gc=False):
    name: Name
    nid: str
    state: State
    role: events.Role
    log: Natural
    conf: tuple[tuple[str, ...] | None, tuple[str, ...] | None]
    msg: Message | None = None
    prop: Properties | None = None


class Record(Struct, gc=False):
    """A line: an event of the trace, if the tag says so."""

    tag: str = ""
    event: TracingEvent | None = None
    ts: Any = None


_SCHEMA = Schema(Record, harmless=("ts",), types={"tag": Literal["trace"], "prop": None})
_EVENTS_WITHOUT_ARGUMENTS: dict[str, Callable[..., events.Event]] = {
    "InitState": events.Start,
    "BecomeFollower": events.BecomeFollower,
    "BecomeCandidate": events.BecomeCandidate,
    "BecomeLeader": events.BecomeLeader,
    "Replicate": events.Replicate,
    "Commit": events.Commit,
    "Ready": events.Ready,
}
_CHANGES: dict[Action, events.ChangeType] = {
    "AddNewServer": "ConfChangeAddNode",
    "AddLearner": "ConfChangeAddLearnerNode",
    "RemoveServer": "ConfChangeRemoveNode",
}
_MESSAGES: dict[str, tuple[MessageType, ...]] = {
    "AppendEntriesRequest": ("MsgApp", "MsgHeartbeat", "MsgSnap"),
    "AppendEntriesResponse": ("MsgAppResp", "MsgHeartbeatResp"),
    "RequestVoteRequest": ("MsgVote",),
    "RequestVoteResponse": ("MsgVoteResp",),
    "Snapshot": ("MsgSnap",),
}
_EXCHANGES: dict[tuple[str, MessageType], type[events.Send] | type[events.Receive]] = {
    (verb + kind, type_): event
    for kind, types in _MESSAGES.items()
    for verb, event in (("Send", events.Send), ("Receive", events.Receive))
    for type_ in types
}


class EtcdRaftReader:
    """Reads etcd's trace as Raft events. For a malformed record it raises InvalidInput with the line and field.

    `times` has the timestamps of the events so far.
    """

    def __init__(self, path: str, blocks: Iterator[bytes]) -> None:
        self._path = path
        self._blocks = blocks
        self._records = _RecordDecoder(path, Record)
        self.times = Times()

    def blocks(self) -> Iterator[tuple[int, list[events.Event | None]]]:
        """Yield batches as (first line number, events), with None for each line that has no event."""
        scanner = KeyScanner(_SCHEMA)
        for block in self._blocks:
            first = self._records.line
            try:
                for _, records in self._records.decode(block):
                    if doubtful := _find_optional_parts(records):
                        lines = block.split(b"\n")
                        for at in doubtful:
                            scanner.scan_lines(self._path, first + at, lines[at])
                    yield from self._convert_batch(first, records)
            except InvalidInput:
                scanner.scan_lines(self._path, first, block)
                raise

    def _convert_batch(self, first: int, records: list[Record | None]) -> Iterator[tuple[int, list[events.Event | None]]]:
        """Convert the records from line `first` on. Those before a malformed line are yielded before its error is raised."""
        converted: list[events.Event | None] = []
        try:
            for number, record in enumerate(records, first):
                converted.append(self._convert_record(record, number))
        except InvalidInput:
            yield first, converted
            raise
        yield first, converted

    def _convert_record(self, record: Record | None, line: int) -> events.Event | None:
        if record is None or record.tag != "trace":
            return None
        if record.event is None:
            raise InvalidInput(self._path, line, "event: expected an object in a line with the tag trace")
        self.times.add(line, record.ts)
        try:
            return _convert_event(record.event)
        except _MalformedEvent as error:
            raise InvalidInput(self._path, line, str(error)) from error


def _find_optional_parts(records: list[Record | None]) -> list[int]:
    """Return the positions of the events in which a misnamed key is no error: it may be their tag, or in their change."""
    return [
        at
        for at, record in enumerate(records)
        if record and (event := record.event) and (not record.tag or (event.prop and event.prop.cc))
    ]


class _RecordDecoder(LineDecoder[Record]):
    """A decoder that skips other log records, in which the same field names may have any type."""

    def _decode_whole(self, block: bytes, count: int) -> list[Record | None] | None:
        records = super()._decode_whole(block, count)
        return None if records and {record.tag for record in records if record} != {"trace"} else records

    def decode_line(self, line: bytes, number: int) -> Record | None:
        try:
            record = super().decode_line(line, number)
        except InvalidInput:
            if not _is_other_record(line):
                raise
            record = Record()
        if record and record.tag != "trace":
            skip_line(self.name, number, line, ETCD_RAFT_SIGNATURE)
        return record


def _is_other_record(line: bytes) -> bool:
    """Return whether all JSON objects in the line are complete, and none is a trace event. Text may follow them."""
    text = line.decode(errors="replace")
    at = 0
    try:
        while at == 0 or (at := text.find('{"', at)) >= 0:
            record, at = _any_json.raw_decode(text, at)
            if not isinstance(record, dict) or record.get("tag") == "trace":
                return False
    except ValueError, RecursionError:
        return False
    return True


_any_json = JSONDecoder()


class _MalformedEvent(Exception):
    """Raised when an event lacks a field that its kind needs, or has a value that the library never writes."""


def _convert_event(event: TracingEvent) -> events.Event:
    actor = _parse_nonzero_id(event.nid, "event.nid")
    name = event.name
    incoming, outgoing = event.conf
    state = events.State(
        term=event.state.term,
        vote=_parse_id(event.state.vote, "event.state.vote"),
        commit=event.state.commit,
        role=event.role,
        last_index=event.log,
        voters=_parse_voters(incoming, "event.conf") if incoming else (),
        voters_outgoing=_parse_voters(outgoing, "event.conf") if outgoing else (),
    )
    plain = _EVENTS_WITHOUT_ARGUMENTS.get(name)
    if plain is not None:
        return plain(actor=actor, state=state)
    if name == "ChangeConf" or name == "ApplyConfChange":
        change = None if event.prop is None else event.prop.cc
        if change is None:
            raise _MalformedEvent(f"event.prop.cc: expected an object in an event {name}")
        if name == "ApplyConfChange":
            return events.ApplyConfChange(
                actor=actor,
                state=state,
                args=events.ApplyConfChangeArgs(voters=_parse_voters(change.newconf, "event.prop.cc.newconf")),
            )
        changes = tuple([_convert_change(single) for single in change.changes])
        return events.ChangeConf(actor=actor, state=state, args=events.ChangeConfArgs(changes=changes))
    if event.msg is None:
        raise _MalformedEvent(f"event.msg: expected an object in an event {name}")
    kind = _EXCHANGES.get((name, event.msg.type))
    if kind is None:
        expected = " or ".join(_MESSAGES[name.removeprefix("Send").removeprefix("Receive")])
        raise _MalformedEvent(f"event.msg.type: expected {expected} in an event {name}, got {event.msg.type}")
    return kind(actor=actor, state=state, message=_convert_message(event.msg))


def _convert_message(message: Message) -> events.Message:
    """Convert a message. For a snapshot, etcd puts its index into `entries`, but some instrumented copies into `index`."""
    is_snapshot = message.type == "MsgSnap"
    return events.Message(
        type=message.type,
        from_=_parse_nonzero_id(message.from_, "event.msg.from"),
        to=_parse_nonzero_id(message.to, "event.msg.to"),
        term=message.term,
        log_term=message.log_term,
        index=message.index,
        entry_count=0 if is_snapshot else message.entries,
        commit=message.commit,
        snapshot=events.Snapshot(index=message.entries or message.index) if is_snapshot else None,
        reject=message.reject,
        reject_hint=message.reject_hint,
    )


def _convert_change(change: Change) -> events.Change:
    return events.Change(type=_CHANGES[change.action], node=_parse_id(change.nid, "event.prop.cc.changes"))


@lru_cache(maxsize=1 << 12)
def _parse_id(text: str, field: str) -> str:
    """Validate an id, which is a uint64 without leading zeros. Return "" for "0", which means none."""
    if not (text.isascii() and text.isdigit() and len(text) <= 20 and str(int(text)) == text and int(text) < 1 << 64):
        raise _MalformedEvent(f"{field}: expected the id of a node as decimal text, got {text[:30]!r}")
    return "" if text == "0" else text


@lru_cache(maxsize=1 << 12)
def _parse_nonzero_id(text: str, field: str) -> str:
    if not _parse_id(text, field):
        raise _MalformedEvent(f'{field}: expected the id of a node, got "0"')
    return text


def _parse_voters(ids: tuple[str, ...], field: str) -> tuple[str, ...]:
    """Validate a list of voters. Every event repeats it, so the result is cached unless the list is unusually long."""
    return _validate_ids_cached(ids, field) if len(ids) < 20 else _validate_ids(ids, field)


def _validate_ids(ids: tuple[str, ...], field: str) -> tuple[str, ...]:
    for id_ in ids:
        _parse_nonzero_id(id_, field)
    return ids


_validate_ids_cached = lru_cache(maxsize=1 << 8)(_validate_ids)
