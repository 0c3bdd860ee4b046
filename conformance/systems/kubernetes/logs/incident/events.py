"""Reads selected events of an audit log or a watch a second time, with the senders, times and objects that a report shows.

To check logs of any size, the checker forgets these, and cites only files and lines. workloads.py gets the few events that it
draws from here. The verdict is decided by then, so what cannot be read again, such as a pipe, is skipped.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from datetime import datetime
from typing import Any, NamedTuple

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.ndjson import is_regular_file, read_chunks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Place
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.matches import find_matching_lines
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import open_source

_NO_BODY = Raw(b"{}")
_LINES_PER_CHECK = 256
_UNREADABLE = (ValueError, OverflowError, RecursionError)


class Target(Struct, frozen=True):
    """The object that an event is about."""

    resource: str = ""
    namespace: str = ""
    name: str = ""


class Owner(Struct, frozen=True):
    """An ownerReference."""

    kind: str = ""
    name: str = ""
    controller: bool | None = None


class Metadata(Struct, frozen=True, rename="camel"):
    """What identifies an object, its version and its workload."""

    name: str = ""
    namespace: str = ""
    uid: str = ""
    resource_version: str = ""
    labels: dict[str, str] | None = None
    owner_references: list[Owner] | None = None


class Event(NamedTuple):
    """A request, or the event of a watch, whose `verb` is empty. `content` is the resulting object as JSON, if it is logged."""

    time: float
    place: Place
    user: str
    impersonator: str
    program: str
    address: str
    verb: str
    target: Target
    subresource: str
    code: int
    error: str
    causes: list[str]
    """The reasons in the details of the error, such as NamespaceTerminating."""
    is_denied: bool
    """Whether authorization has rejected it. Admission answers with 403, too."""
    request: bytes
    content: bytes
    kind: str
    metadata: Metadata

    @property
    def version(self) -> int:
        """The resourceVersion of the content, or 0."""
        version = self.metadata.resource_version
        return int(version) if version.isdecimal() and len(version) <= 20 else 0


class _Reference(Target, frozen=True):
    subresource: str = ""


class _User(Struct, frozen=True):
    username: str = ""


class _Cause(Struct, frozen=True):
    reason: str = ""


class _Details(Struct, frozen=True):
    causes: list[_Cause] | None = None


class _Status(Struct, frozen=True):
    code: int = 0
    reason: str = ""
    message: str = ""
    details: _Details | None = None


class _Annotations(Struct, frozen=True):
    decision: str = msgspec.field(default="", name="authorization.k8s.io/decision")


class _Object(Struct, frozen=True):
    kind: str = ""
    metadata: Metadata = Metadata()


class _Line(Struct, rename="camel"):
    """The fields of an audit event, then those of a client's request (`t1`) and of a recorded watch."""

    stage_timestamp: datetime | None = None
    verb: str = ""
    user: _User | str | None = None
    impersonated_user: _User | None = None
    user_agent: str = ""
    addresses: list[str] | None = msgspec.field(default=None, name="sourceIPs")
    object_ref: _Reference | None = None
    response_status: _Status | None = None
    request_object: Raw = _NO_BODY
    response_object: Raw = _NO_BODY
    annotations: _Annotations | None = None
    t1: datetime | None = None
    t: datetime | None = None
    stream: str = ""
    object: Raw = _NO_BODY


def read_events(path: str, lines: Collection[int], limits: Limits) -> Iterator[Event]:
    """Yield the events in some lines of a file. Raises LimitReached."""
    last_line = max(lines)
    for line, text in _read_lines(path, limits):
        if line > last_line:
            return
        if line in lines:
            with suppress(*_UNREADABLE):
                yield _decode_event((path, line), text)


def find_events(
    path: str, patterns: Iterable[bytes], limits: Limits, is_wanted: Callable[[bytes], bool] = bool
) -> Iterator[Event]:
    """Yield the events of a file whose JSON matches a pattern and is wanted. Raises LimitReached."""
    for line, text in find_matching_lines(path, patterns, limits):
        if is_wanted(text):
            with suppress(*_UNREADABLE):
                yield _decode_event((path, line), text)


def decode_body(body: bytes) -> dict[str, Any]:
    """Return a request or an object, or an empty one. The operations of a JSON patch get the name `patch`."""
    with suppress(*_UNREADABLE):
        value = msgspec.json.decode(body)
        return value if isinstance(value, dict) else {"patch": value}
    return {}


def _read_lines(path: str, limits: Limits) -> Iterator[tuple[int, bytes]]:
    """Yield the events without their prefixes and envelopes, each with its line in the file."""
    if not is_regular_file(path):
        return
    with suppress(InvalidInput, Incomplete):
        source = open_source(path, read_chunks(path, limits), ComponentLogs(), limits)
        if source is None:
            return
        texts = (text for block in source.blocks if block for text in block.removesuffix(b"\n").split(b"\n"))
        for number, text in enumerate(texts, 1):
            if number % _LINES_PER_CHECK == 1:
                limits.check()
            yield source.export.lines[number] if source.export else number, text


def _decode_event(place: Place, text: bytes) -> Event:
    line = msgspec.json.decode(text, type=_Line)
    time = line.stage_timestamp or line.t1 or line.t
    if time is None or time.tzinfo is None:
        raise ValueError("expected a time with a zone")
    content = bytes(line.response_object if line.verb else line.object)
    object_ = _Object()
    with suppress(*_UNREADABLE):
        object_ = msgspec.json.decode(content, type=_Object)
    if object_.kind in ("Status", "Scale", "Table", "PartialObjectMetadata") or not object_.metadata.name:
        object_ = _Object()
        content = b""
    metadata = object_.metadata
    reference = line.object_ref or _Reference(line.stream.rpartition("/")[2], metadata.namespace)
    status = line.response_status or _Status()
    sender = line.user.username if isinstance(line.user, _User) else ""
    return Event(
        time=time.timestamp(),
        place=place,
        user=line.impersonated_user.username if line.impersonated_user else sender,
        impersonator=sender if line.impersonated_user else "",
        program=line.user_agent.partition("/")[0],
        address=line.addresses[0] if line.addresses else "",
        verb=line.verb,
        target=Target(reference.resource, reference.namespace, metadata.name or reference.name),
        subresource=reference.subresource,
        code=status.code,
        error=status.message or status.reason,
        causes=[cause.reason for cause in (status.details or _Details()).causes or ()],
        is_denied=line.annotations is not None and line.annotations.decision == "forbid",
        request=bytes(line.request_object),
        content=content,
        kind=object_.kind,
        metadata=metadata,
    )
