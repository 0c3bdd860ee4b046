"""Reads the output of `etcdctl -w json`, or of etcd's JSON gateway, as a history for `kubeproof check`.

The input has one response per line, in the order of one terminal session. It contains no requests, so only part of etcd's
guarantees can be checked: the responses are compared with each other, by their revisions, their key-value pairs and their watch
events. Line numbers stand in for times.
"""

import base64
import binascii
from collections.abc import Iterator

from msgspec import Struct, field

from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.ndjson import LineDecoder
from kubeproof.conformance.run.reading.unread import get_unread_keys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NO_VALUE, PUT, Answer, Operation, Pair, Request, Value
from kubeproof.conformance.systems.etcd.histories.order import InitialStore
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.timeline import build_timeline, collect_watch_evidence
from kubeproof.conformance.systems.etcd.histories.watching import Event, FullEvent, Response, Watch, WatchRequest

Integer = int | str
"""The gateway writes integers as texts."""
LACKING = dict.fromkeys(("watch_reliable", "revision_causal"), "no requests in the output of etcdctl")


class _Header(Struct):
    revision: Integer = 0


class _Pair(Struct):
    key: str = ""
    value: str = ""
    create_revision: Integer = 0
    mod_revision: Integer = 0
    version: Integer = 0
    lease: Integer = 0


class _Event(Struct):
    kv: _Pair
    type: Integer = 0
    prev_kv: _Pair | None = None


class Line(Struct):
    """One response. That of a watch has `Events` in etcdctl, and is a `result` with `events` in the gateway."""

    header: _Header | None = None
    watch_header: _Header | None = field(name="Header", default=None)
    kvs: list[_Pair] = []
    prev_kv: _Pair | None = None
    prev_kvs: list[_Pair] = []
    endpoint: str = field(name="Endpoint", default="")
    events: list[_Event] = []
    watch_events: list[_Event] | None = field(name="Events", default=None)
    created: bool = False
    result: Line | None = None


_SCHEMA = Schema(
    Line,
    others=(
        "count",
        "more",
        "deleted",
        "succeeded",
        "responses",
        "keys",
        "members",
        "member",
        "leader",
        "leases",
        "alarms",
        "fragment",
        "canceled",
        "Canceled",
        "Created",
        "cluster_id",
        "member_id",
        "raft_term",
    ),
    harmless=("Endpoint",),
)


def read_etcdctl_output(path: str, blocks: Iterator[bytes]) -> Recording:
    """Read the responses. Raises InvalidInput."""
    operations: list[Operation] = []
    watched: list[Response] = []
    returned_pairs: list[Response] = []
    lines: dict[int, int] = {}
    lacking = dict(LACKING)
    for number, line in _decode_lines(path, blocks):
        line = line.result or line
        if line.endpoint:
            raise InvalidInput(path, number, "expected the output of etcdctl endpoint in a file of its own")
        revision = _parse_integer(path, number, (line.header or line.watch_header or _Header()).revision)
        events = [_convert_event(path, number, event) for event in line.watch_events or line.events]
        kvs = (*line.kvs, line.prev_kv, *line.prev_kvs, *(event.prev_kv for event in line.watch_events or line.events))
        pairs = Response([_convert_event(path, number, _Event(kv)) for kv in kvs if kv], revision=revision)
        if any(event.type in (0, "PUT") and not event.kv.create_revision for event in line.watch_events or line.events):
            lacking["watch_is_create"] = "no create_revision in some events"
        if events:
            watched.append(Response(events, revision=revision))
        elif line.header is not None and not line.created:
            operations.append(Operation(Request("answer"), 2 * number, Answer(revision=revision), 2 * number + 1))
            lines[id(operations[-1])] = number
        returned_pairs.append(pairs)
        lines |= {id(item): number for item in (pairs, *watched[-1:]) if id(item) not in lines}
    start = InitialStore(min((operation.answer.revision for operation in operations), default=1), is_shared=True)
    watches = [Watch(WatchRequest(with_prefix=True), watched)]
    _restore_values(returned_pairs, watched)
    states = build_timeline((), collect_watch_evidence(watches), watches)
    return Recording(
        operations,
        [],
        watches,
        states,
        False,
        lambda item: (path, lines[id(item)]),
        start,
        shown=returned_pairs,
        lacking=lacking,
        unread=get_unread_keys().list_gaps(),
    )


def _decode_lines(path: str, blocks: Iterator[bytes]) -> Iterator[tuple[int, Line]]:
    decoder = LineDecoder[Line](path, Line)
    scanner = KeyScanner(_SCHEMA)
    for block in blocks:
        scanner.scan_lines(path, decoder.line, block)
        for first, lines in decoder.decode(block):
            for number, line in enumerate(lines, first):
                if line is not None:
                    yield number, line


def _restore_values(returned_pairs: list[Response], watched: list[Response]) -> None:
    """Fill in missing values from other responses with the same pair, since `get --keys-only` omits them."""
    events = [event for response in (*returned_pairs, *watched) for event in response.events or ()]
    values = {(event.revision, event.key): event.value for event in events if event.value.value}
    for response in returned_pairs:
        for event in response.events or ():
            if not event.value.value:
                event.value = values.get((event.revision, event.key), event.value)


def _convert_event(path: str, line: int, event: _Event) -> Event:
    kv = event.kv
    changed = _parse_integer(path, line, kv.mod_revision)
    if not changed:  # Protobuf omits a zero, but no revision is one.
        raise InvalidInput(path, line, "mod_revision: expected a revision, got none")
    created = _parse_integer(path, line, kv.create_revision)
    is_deletion = event.type in (1, "DELETE")
    key = _decode_base64(path, line, kv.key)
    value = Value(_decode_base64(path, line, kv.value))
    if not is_deletion and not (created and kv.version):
        return Event(PUT, key, value, changed, changed == created)  # It has no further fields to compare.
    pair = Pair(key, NO_VALUE, changed, _parse_integer(path, line, kv.version), created, _parse_integer(path, line, kv.lease))
    return FullEvent(DELETE if is_deletion else PUT, key, value, changed, not is_deletion and changed == created, pair=pair)


def _parse_integer(path: str, line: int, value: Integer) -> int:
    try:
        return int(value)
    except ValueError as error:
        raise InvalidInput(path, line, f"expected an integer, got {value!r}") from error


def _decode_base64(path: str, line: int, value: str) -> str:
    try:
        return base64.b64decode(value, validate=True).decode("latin-1")
    except binascii.Error as error:
        raise InvalidInput(path, line, f"expected keys and values in base64, got {value[:40]!r}") from error
