"""Quotes the lines of traces and logs that a diagnosis cites, without confidential values.

A line of a Raft trace, a client history or a specification's trace is short, and a slip may be in any of its keys, so it is
quoted whole. Any other JSON may have a Secret or a value of etcd, so only the fields that identify its event are quoted. Text
that is neither, nor the line of a logger, may be a part of anything, and is not quoted.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from kubeproof.conformance.commands.check.lines import read_lines
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.systems.kubernetes.objects import credentials
from kubeproof.conformance.systems.kubernetes.objects.confidential import NAMED_VALUES, OMITTED, conceal
from kubeproof.conformance.systems.kubernetes.objects.cutting import CREDENTIAL_WORD, cut_at_object, cut_at_value

QUOTE_MAX = 160
VALUE_MAX = 32
"""A longer string in a trace may be an encoded object, such as the payload of an entry of etcd."""
TEXT_MAX = 4000
"""Longer text is not searched for credentials, and so is not quoted."""
QUOTED_WHOLE = frozenset(
    {"raft-facts", "specification", "porcupine-etcd", "porcupine-kv", "jepsen-edn", "jepsen-json", "jepsen-store"}
)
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
_PART_OF_OBJECT = re.compile(rf"\b(?:apiVersion|metadata|stringData|Secret|{'|'.join(NAMED_VALUES)})\b")
_CREDENTIAL_KEY = re.compile(CREDENTIAL_WORD)
_ENCODED = re.compile(rf"[\w+/=-]{{{VALUE_MAX + 1},}}")


def quote_lines(places: Iterable[Place], format_: str, limits: Limits) -> dict[tuple[str, int | None], str]:
    """Return the quotes by file and line. Each file is read once, up to its last cited line."""
    wanted: dict[str, set[int]] = defaultdict(set)
    for place in places:
        if place.line:
            wanted[place.file].add(place.line)
    return {(path, line): quote_line(text, format_) for path in wanted for line, text in read_lines(path, wanted[path], limits)}


def quote_line(line: str, format_: str, length_max: int = QUOTE_MAX) -> str:
    """Return what may be shown of a line, which may be nothing."""
    try:
        text = _quote_whole(line) if format_ in QUOTED_WHOLE else _identify(line)
    except RecursionError:
        return ""
    return text if len(text) <= length_max else f"{text[:length_max]}..."


def _conceal_text(text: str) -> str:
    return cut_at_value(conceal(text))


def _names_credential(text: str) -> bool:
    return bool(_CREDENTIAL_KEY.search(text)) or any(map(credentials.NAME.search, re.findall(r"[\w.-]+", text)))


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
        return _format_json(_hide_values(event))
    if _EVENT.search(line) and not _names_credential(line):
        return _ENCODED.sub(OMITTED, _conceal_text(line))
    return ""


def _hide_values(value: Any, key: str = "") -> Any:
    """Hide credentials and long strings. A number under the key `token` is a fencing token."""
    if _names_credential(key) and not (key == "token" and isinstance(value, int)):
        return OMITTED
    if isinstance(value, dict):
        if "value" in value and _names_credential(f"{value.get('name')} {value.get('key')}"):
            value = value | {"value": OMITTED}
        return {conceal(name): _hide_values(member, name) for name, member in value.items()}
    if isinstance(value, list):
        if any(isinstance(item, str) and _names_credential(item) for item in value):  # Its value may be the next item.
            return OMITTED
        return [_hide_values(item) for item in value]
    if isinstance(value, str):
        return _conceal_text(value) if len(value) <= VALUE_MAX else OMITTED
    return value


def _identify(line: str) -> str:
    start = cut_at_object(line)
    if len(start) > TEXT_MAX:
        return ""
    rest = "" if start == line else "..."
    if klog := _KLOG.search(start):
        return cut_at_value(f"{klog[1]} {conceal(klog[2])}{rest}")
    if event := _find_object(line):
        fields = _format_json(_select_identifying(event))[1:-1]
        return fields and f"{{{fields},...}}"
    if _TIMESTAMP.match(start):
        return cut_at_value(f"{conceal(start)}{rest}")
    return ""


def _format_json(event: dict[str, Any]) -> str:
    return json.dumps(event, ensure_ascii=False, separators=(",", ":"))


def _select_identifying(event: dict[str, Any]) -> dict[str, Any]:
    """Return the fields by their last keys. The kind of an object replaces that of the event around it."""
    fields: dict[str, Any] = {}
    for path in IDENTIFYING:
        if path == "kind" and "verb" in event:  # That of an audit event would be taken for the kind of its object.
            continue
        value: Any = event
        for key in path.split("."):
            value = value.get(key) if isinstance(value, dict) else None
        if isinstance(value, int):
            fields[key] = value
        elif isinstance(value, str) and 0 < len(value) <= TEXT_MAX:
            fields[key] = _conceal_text(cut_at_object(value))
    return fields
