"""Guesses which fields of a structured log record hold the message, the time, the pod, the host and so on.

Each collector has its own names: the message may be in `msg`, `log`, `textPayload` or `body`. `flatten` turns a nested record
into dotted paths, and `find_layout` ranks these paths by lists of known names. So headers.py and origins.py need no code for
any particular collector.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

import msgspec

Fields = dict[str, Any]
"""The numbers and texts of a record by their paths, such as `resource.labels.pod_name`."""

MAX_DEPTH = 8
"""No collector nests a record's fields more deeply."""

# Names are in lower case, without punctuation, and the most telling one comes first.
OWN_TEXTS = ("msg", "@message")
_TEXTS = "msg message log line textpayload raw content body logs logmessage logentry syslogmessage original text"
_TIMES = (
    "ts tsns timestamp time t sourcerealtimetimestamp realtimetimestamp timegenerated timeunixnano observedtimeunixnano "
    "date datetime eventtime"
)
_PODS = "podname pod k8spodname kubernetespodname kubepodname pods logstreamname logstream"
_CONTAINERS = "containername container k8scontainername kubecontainername"
_HOSTS = "hostname host nodename k8snodename computer node instance instancename instanceid resourcename machine server"
_PROGRAMS = (
    "syslogidentifier ident appname programname unit systemdunit componentname component category service servicename app job"
)
_FILES = "filename filepath source"
_PIDS = "pid procid"
_NESTED = frozenset({dict, list})
_ANY_VALUES = frozenset({"stringvalue", "intvalue", "doublevalue", "boolvalue", "kvlistvalue"})
"""OpenTelemetry wraps each value in an object with one of these names."""
_PUNCTUATION = re.compile(r"[^a-z0-9]")
_TAG = re.compile(r"([\w.-]{1,64}):(\S{1,255})")


class Layout(NamedTuple):
    """The paths in a record that may have each part, the most telling one first."""

    texts: tuple[str, ...]
    times: tuple[str, ...]
    pods: tuple[str, ...]
    containers: tuple[str, ...]
    hosts: tuple[str, ...]
    programs: tuple[str, ...]
    files: tuple[str, ...]
    pids: tuple[str, ...]


@lru_cache(maxsize=1024)
def find_layout(paths: tuple[str, ...]) -> Layout:
    """Sort the paths of a record by their meaning. A name is the last part of a path, or the last two, as in `pod.name`."""
    by_name: dict[str, list[str]] = {}
    for path in sorted(paths, key=lambda candidate: candidate.count(".")):
        parts = [_PUNCTUATION.sub("", part) for part in path.lower().replace("/", ".").split(".")]
        for name in {parts[-1], "".join(parts[-2:])}:
            by_name.setdefault(name, []).append(path)
    meanings = (_TEXTS, _TIMES, _PODS, _CONTAINERS, _HOSTS, _PROGRAMS, _FILES, _PIDS)
    return Layout(*[tuple([path for name in names.split() for path in by_name.get(name, ())]) for names in meanings])


def flatten(record: Mapping[str, Any], prefix: str = "") -> Fields:
    """Return the fields of a record, and of the objects in it."""
    if not prefix and _NESTED.isdisjoint(map(type, record.values())):
        return dict(record)
    fields: Fields = {}
    for name, value in record.items():
        path = f"{prefix}{name}"
        value = _unwrap(value)
        if isinstance(value, list):
            value = _read_list(value)
        if not isinstance(value, dict):
            fields[path] = value
        elif prefix.count(".") < MAX_DEPTH:
            fields |= flatten(value, f"{path}.")
    return fields


def decode_object(text: str) -> dict[str, Any] | None:
    """Decode a text as a JSON object. Return None if it is not one."""
    try:
        value = msgspec.json.decode(text)
    except ValueError, RecursionError:
        return None
    return value if isinstance(value, dict) else None


def is_attribute(value: object) -> bool:
    """Whether a value is one of a list of attributes, as OpenTelemetry has them."""
    return isinstance(value, dict) and value.keys() == {"key", "value"} and isinstance(value["value"], dict)


def _unwrap(value: Any) -> Any:
    if not isinstance(value, dict) or len(value) != 1:
        return value
    [(name, inner)] = value.items()
    if name.lower().replace("_", "") not in _ANY_VALUES:
        return value
    return inner.get("values", "") if isinstance(inner, dict) else inner


def _read_list(values: list[Any]) -> object:
    """Return a list as one text, or as an object."""
    if any(map(is_attribute, values)):
        return {str(item["key"]): item["value"] for item in values if is_attribute(item)}
    if all(isinstance(item, str) for item in values):
        tags = [_TAG.fullmatch(item) for item in values]  # Datadog has `pod_name:web-1`.
        return {tag[1]: tag[2] for tag in tags if tag} if len(tags) > 1 and any(tags) else "\n".join(values)
    with suppress(ValueError, TypeError):
        return bytes(values).decode(errors="replace")  # a message of journalctl
    return str(values[:1])
