"""Quotes the lines of traces and logs that a diagnosis cites, without confidential values.

A line of a Raft trace, a client history or a specification's trace is short, and a slip may be in any of its keys, so it is
quoted whole. Any other JSON may have a Secret or a value of etcd, so only the fields that identify its event are quoted. Text
that is neither, nor the line of a logger, may be a part of anything, and is not quoted.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from kubeproof.conformance.run.details.evidence import Place
from kubeproof.conformance.run.ndjson import count_newlines, is_regular_file, read_blocks
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects import credentials
from kubeproof.conformance.systems.kubernetes.objects.confidential import OMITTED, conceal

QUOTE_MAX = 160
VALUE_MAX = 32
"""A longer string in a trace may be an encoded object, such as the payload of an entry of etcd."""
TEXT_MAX = 4000
"""Longer text is not searched for credentials, and so is not quoted."""
COUNTED_BYTES_MAX = 1 << 20
OBJECT_LINES_MAX = 4000
QUOTED_WHOLE = frozenset({"raft-facts", "specification", "porcupine-etcd", "porcupine-kv", "jepsen-edn", "jepsen-json"})
_OF_OBJECT = ("kind", "metadata.name", "metadata.resourceVersion", "spec.nodeName", "spec.holderIdentity")
IDENTIFYING = (
    *("verb", "objectRef.resource", "objectRef.subresource", "objectRef.namespace", "objectRef.name", "responseStatus.code"),
    *("protoPayload.methodName", "protoPayload.resourceName"),
    "type",
    *_OF_OBJECT,
    *(f"object.{path}" for path in _OF_OBJECT),
    *("action", "actor", "time_ms", "args.method", "args.code", "state.role", "state.term", "state.vote", "state.commit"),
    *("event.name", "event.nid", "event.role", "event.state.term", "event.state.vote", "event.state.commit"),
    *("i", "op", "case", "step", "method"),
    *("ts", "msg"),
)
"""The fields of audit events, GKE's entries, watches, Runs, etcd's Raft library, recorded responses, and structured logs."""
_KLOG = re.compile(r"\b[IWEF]\d{4} (\d\d:\d\d:\d\d)\.\d+ +\d+ [\w.-]+:\d+\] (.*)")
_TIMESTAMP = re.compile(r"(?:raft)?(?:\d{4}[-/]\d\d[-/]\d\d[T ]|[A-Z][a-z]{2} [ \d]\d )\d\d:\d\d:\d\d")
_EVENT = re.compile(r"""["'](?:fact|node|action|process)["']|:(?:invoke|ok|fail|info)\b""")
_PART_OF_OBJECT = re.compile(r"\b(?:apiVersion|metadata|stringData|Secret|env)\b")
_CREDENTIAL_KEY = re.compile(r"(?i)pass(?:word|wd|phrase)|secret|token")
_ENCODED = re.compile(rf"[\w+/=-]{{{VALUE_MAX + 1},}}")


def quote_lines(places: Iterable[Place], format_: str) -> dict[tuple[str, int | None], str]:
    """Return the quotes by file and line. Each file is read once, up to its last cited line."""
    wanted: dict[str, set[int]] = defaultdict(set)
    for place in places:
        if place.line:
            wanted[place.file].add(place.line)
    return {(path, line): quote_line(text, format_) for path in wanted for line, text in read_lines(path, wanted[path])}


def quote_line(line: str, format_: str) -> str:
    """Return what may be shown of a line, which may be nothing."""
    try:
        text = _quote_whole(line) if format_ in QUOTED_WHOLE else _identify(line)
    except RecursionError:
        return ""
    return text if len(text) <= QUOTE_MAX else f"{text[:QUOTE_MAX]}..."


def _find_object(line: str) -> dict[str, Any] | None:
    """Return the JSON object with which a line ends, after any prefix of a logger."""
    _, brace, rest = line.partition("{")
    try:
        event: dict[str, Any] = json.loads(brace + rest.removesuffix(","))
    except ValueError:
        return None
    return event


def _quote_whole(line: str) -> str:
    if len(line) > TEXT_MAX or _PART_OF_OBJECT.search(line):
        return ""
    if event := _find_object(line):
        return json.dumps(_hide_values(event), ensure_ascii=False, separators=(",", ":"))
    if _EVENT.search(line) and not _CREDENTIAL_KEY.search(line):
        return _ENCODED.sub(OMITTED, conceal(line))
    return ""


def _hide_values(value: Any, key: str = "") -> Any:
    """Hide credentials and long strings. A number under the key `token` is a fencing token."""
    is_credential = credentials.NAME.search(key) or _CREDENTIAL_KEY.search(key)
    if is_credential and not (key == "token" and isinstance(value, int)):
        return OMITTED
    if isinstance(value, dict):
        return {name: _hide_values(member, name) for name, member in value.items()}
    if isinstance(value, list):
        return [_hide_values(item) for item in value]
    if isinstance(value, str):
        return conceal(value) if len(value) <= VALUE_MAX else OMITTED
    return value


def _identify(line: str) -> str:
    # A message may go on with an object in any notation.
    start, brace, _ = line.partition("{")
    if len(start) > TEXT_MAX:
        return ""
    rest = "..." if brace else ""
    if klog := _KLOG.search(start):
        return f"{klog[1]} {conceal(klog[2])}{rest}"
    if event := _find_object(line):
        fields = ",".join(_list_identifying(event))
        return fields and f"{{{fields},...}}"
    if _TIMESTAMP.match(start):
        return f"{conceal(start)}{rest}"
    return ""


def _list_identifying(event: dict[str, Any]) -> Iterator[str]:
    for path in IDENTIFYING:
        if path == "kind" and "verb" in event:  # That of an audit event would be taken for the kind of its object.
            continue
        value: Any = event
        for key in path.split("."):
            value = value.get(key) if isinstance(value, dict) else None
        if isinstance(value, int) or (isinstance(value, str) and 0 < len(value) <= TEXT_MAX):
            yield f'"{key}":{json.dumps(conceal(value), ensure_ascii=False)}'


def read_lines(path: str, wanted: set[int]) -> Iterator[tuple[int, str]]:
    """Yield the wanted lines of a file. Standard input and pipes cannot be read again, nor can a line that is a whole export."""
    if is_regular_file(path):
        with suppress(InvalidInput):
            for number, text in _select_lines(read_blocks(path), wanted):
                yield number, text.decode(errors="replace").strip()


def count_lines(path: str) -> int | None:
    """Return the length of a file, unless reading it all would take noticeable time."""
    if not is_regular_file(path):
        return None
    text = b""
    try:
        for block in read_blocks(path):
            text += block
            if len(text) > COUNTED_BYTES_MAX:
                return None
    except InvalidInput:
        return None
    return count_newlines(text.rstrip()) + 1


def _select_lines(blocks: Iterable[bytes], wanted: set[int]) -> Iterator[tuple[int, bytes]]:
    """Yield the wanted lines with their numbers. A line that opens an indented JSON object comes with the rest of it."""
    first = 1
    last = max(wanted)
    for block in blocks:
        end = first + count_newlines(block) + (not block.endswith(b"\n"))
        if numbers := [number for number in wanted if first <= number < end]:
            lines = block.split(b"\n")
            for number in numbers:
                yield number, _complete_object(*lines[number - first : number - first + OBJECT_LINES_MAX])
        if end > last:
            return
        first = end


def _complete_object(line: bytes, *following: bytes) -> bytes:
    if line.strip() != b"{":
        return line
    closing = line.replace(b"{", b"}").rstrip()  # The closing brace has the indentation of the opening one.
    count = next((at for at, later in enumerate(following, 1) if later.startswith(closing)), 0)
    return b"\n".join([line, *following[:count]])
