"""Reads what `etcdctl -w json` prints, or etcd's JSON gateway answers: one answer a line, in the order of one terminal.

Such output has no requests. So the answers are compared with each other: their revisions, the pairs that they show, and watches.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Iterator

from msgspec import Struct, field

from kubeproof.conformance.run.ndjson import LineDecoder
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NO_VALUE, PUT, Answer, Operation, Pair, Request, Value
from kubeproof.conformance.systems.etcd.histories.order import Begin
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.timeline import continued, seen_by_watches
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
    """An answer. Those of a watch have `Events` in etcdctl, and are a `result` with `events` in the gateway."""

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


def read_answers(path: str, blocks: Iterator[bytes]) -> Recording:
    """Read the answers. Raises InvalidInput."""
    operations: list[Operation] = []
    watched: list[Response] = []
    shown: list[Response] = []
    lines: dict[int, int] = {}
    decoder = LineDecoder[Line](path, Line)
    for number, line in (
        (at, line) for block in blocks for first, found in decoder.decode(block) for at, line in enumerate(found, first)
    ):
        if line is None:
            continue
        line = line.result or line
        if line.endpoint:
            raise InvalidInput(path, number, "expected the output of etcdctl endpoint in a file of its own")
        revision = _integer(path, number, (line.header or line.watch_header or _Header()).revision)
        events = [_event(path, number, each) for each in line.watch_events or line.events]
        kvs = (*line.kvs, line.prev_kv, *line.prev_kvs, *(each.prev_kv for each in line.watch_events or line.events))
        pairs = Response([_event(path, number, _Event(each)) for each in kvs if each], revision=revision)
        if events:
            watched.append(Response(events, revision=revision))
        elif line.header is not None and not line.created:
            operations.append(Operation(Request("answer"), 2 * number, Answer(revision=revision), 2 * number + 1))
            lines[id(operations[-1])] = number
        shown.append(pairs)
        lines |= {id(item): number for item in (pairs, *watched[-1:]) if id(item) not in lines}
    begin = Begin(min((each.answer.revision for each in operations), default=1), is_shared=True)
    watches = [Watch(WatchRequest(with_prefix=True), watched)]
    _restore_values(shown, watched)
    states = continued((), seen_by_watches(watches), watches)
    return Recording(
        operations, [], watches, states, False, lambda item: (path, lines[id(item)]), begin, shown=shown, lacking=LACKING
    )


def _restore_values(shown: list[Response], watched: list[Response]) -> None:
    """Give the pairs without a value that of another sighting: they may come from `get --keys-only`."""
    events = [event for each in (*shown, *watched) for event in each.events or ()]
    values = {(each.revision, each.key): each.value for each in events if each.value.value}
    for event in (event for each in shown for event in each.events or () if not event.value.value):
        event.value = values.get((event.revision, event.key), event.value)


def _event(path: str, line: int, event: _Event) -> Event:
    kv = event.kv
    changed = _integer(path, line, kv.mod_revision)
    created = _integer(path, line, kv.create_revision)
    is_deletion = event.type in (1, "DELETE")
    key = _text(path, line, kv.key)
    value = Value(_text(path, line, kv.value))
    pair = Pair(key, NO_VALUE, changed, _integer(path, line, kv.version), created, _integer(path, line, kv.lease))
    return FullEvent(DELETE if is_deletion else PUT, key, value, changed, not is_deletion and changed == created, pair=pair)


def _integer(path: str, line: int, value: Integer) -> int:
    try:
        return int(value)
    except ValueError as error:
        raise InvalidInput(path, line, f"expected an integer, got {value!r}") from error


def _text(path: str, line: int, value: str) -> str:
    try:
        return base64.b64decode(value, validate=True).decode("latin-1")
    except binascii.Error as error:
        raise InvalidInput(path, line, f"expected keys and values in base64, got {value[:40]!r}") from error
