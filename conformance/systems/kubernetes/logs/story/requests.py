"""A write in an audit log: who sent it, for which object, and with what response."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

import msgspec
from msgspec import Raw, field

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Fields
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import parse_query_options
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, qualify_resource
from kubeproof.conformance.systems.kubernetes.objects.writes import identify_actor

CLOCK_SKEW_S = 2.0
"""How far the clocks of API servers are taken to differ at most."""
_NULL = Raw(b"null")


class ObjectName(NamedTuple):
    """An object, or without a `name` a collection. Only a custom `resource` has its group."""

    resource: str
    namespace: str
    name: str


class _User(Fields, frozen=True):
    username: str = ""


class _Reference(Fields, frozen=True):
    resource: str = ""
    namespace: str = ""
    name: str = ""
    api_group: str = ""
    subresource: str = ""


class _Status(Fields, frozen=True):
    code: int = 0
    details: Any = None


class LoggedEvent(Fields, frozen=True):
    """An audit event whose bodies are not yet decoded."""

    stage: str
    verb: str
    level: str = ""
    audit_id: str = field(default="", name="auditID")
    uri: str = field(default="", name="requestURI")
    user: _User | None = None
    impersonated_user: _User | None = None
    addresses: list[str] | None = field(default=None, name="sourceIPs")
    user_agent: str = ""
    object_ref: _Reference | None = None
    response_status: _Status | None = None
    request_object: Raw = _NULL
    response_object: Raw = _NULL
    request_received_timestamp: datetime | None = None
    stage_timestamp: datetime | None = None

    @property
    def target(self) -> ObjectName:
        """What the path names. Audit events give a Namespace its own name as its namespace, which is dropped."""
        reference = self.object_ref or _Reference()
        resource = qualify_resource(reference.resource, reference.api_group)
        if resource == "bindings":
            resource = "pods"
        return ObjectName(resource, "" if resource == "namespaces" else reference.namespace, reference.name)

    @property
    def subresource(self) -> str:
        reference = self.object_ref or _Reference()
        return "binding" if reference.resource == "bindings" else reference.subresource

    @property
    def shows_absence(self) -> bool:
        """Whether the object did not exist. A stale cache, or a version or subresource that is not served, also gives a 404."""
        status = self.response_status
        if status is None or status.code != 404 or self.subresource or "resourceVersion=" in self.uri:
            return False
        return status.details is None or at(status.details, "name") == self.target.name


@dataclass(frozen=True, slots=True)
class LoggedWrite:
    """A request to write. A body that is not logged is None, and the `code` is 0 if no response is."""

    file: str
    line: int
    began: float
    ended: float
    user: str
    impersonated: str
    actor: str
    """The controller, component or user, as the rules name it."""
    agent: str
    address: str
    verb: str
    subresource: str
    query: dict[str, str]
    has_query: bool
    """GKE logs no query, and so neither selectors nor the dry run of a change."""
    sent: Any
    has_options: bool
    """Whether the log would show the options in the body of a deletion, such as a dry run."""
    code: int
    status_details: Any
    response: Any
    deletes_definition: bool = False
    """Whether it stands for the deletion of a CustomResourceDefinition, which deletes all objects of that resource."""

    @property
    def is_deletion(self) -> bool:
        return self.verb in ("delete", "deletecollection") or self.subresource == "eviction"

    @property
    def version(self) -> int:
        """The resourceVersion that the object had after the write, or 0."""
        version = read_text(self.response, "metadata", "resourceVersion")
        is_known = version.isdecimal() and len(version) <= 20 and self.verb != "deletecollection"
        return int(version) if is_known else 0

    def get_option(self, name: str) -> Any:
        """Return an option of the request. The API server ignores the query's options if a deletion has a body."""
        if self.verb in ("delete", "deletecollection") and self.sent is not None:
            return at(self.sent, name)
        value = at(self.sent, "deleteOptions", name) if self.subresource == "eviction" else None
        return self.query.get(name) if value is None else value

    def precedes(self, other: LoggedWrite) -> bool:
        """Whether it took effect before another write.

        A reaction may end before its cause does, but never starts before it. Among writes that are close in time, the versions
        decide, since the clocks of API servers differ. Over longer times they do not, because a restore sets them back.
        """
        is_close = self.began < other.ended + CLOCK_SKEW_S and other.began < self.ended + CLOCK_SKEW_S
        if is_close and self.version and other.version and self.version != other.version:
            return self.version < other.version
        if self.subresource == "binding" and self.code == 201 and other.is_deletion:  # A terminating pod cannot be bound.
            return self.began < other.ended
        return self.began < other.began


def decode_write(event: LoggedEvent, file: str, line: int) -> LoggedWrite:
    """Decode an event that has its times."""
    assert event.request_received_timestamp
    assert event.stage_timestamp
    user = (event.user or _User()).username
    status = event.response_status or _Status()
    sent = msgspec.json.decode(event.request_object)
    return LoggedWrite(
        file=file,
        line=line,
        began=event.request_received_timestamp.timestamp(),
        ended=event.stage_timestamp.timestamp(),
        user=user,
        impersonated=(event.impersonated_user or _User()).username,
        actor=identify_actor(event.user_agent, user),
        agent=event.user_agent,
        address=event.addresses[0] if event.addresses else "",
        verb=event.verb,
        subresource=event.subresource,
        query=parse_query_options(event.uri),
        has_query=event.uri.startswith(("/api/", "/apis/")),
        sent=sent,
        has_options=sent is not None or event.level.startswith("Request"),
        code=status.code,
        status_details=status.details,
        response=msgspec.json.decode(event.response_object),
    )


# A refused request or a custom resource may have any type in any field.


def read_text(value: Any, *path: str) -> str:
    """Return a nested string, or ""."""
    found = at(value, *path)
    return found if isinstance(found, str) else ""


def read_number(value: Any, *path: str) -> int | None:
    """Return a nested integer, or None."""
    found = at(value, *path)
    return found if isinstance(found, int) else None


def read_maps(value: Any, *path: str) -> list[Object]:
    """Return the maps in a nested list."""
    found = at(value, *path)
    return [item for item in found if isinstance(item, dict)] if isinstance(found, list) else []


def read_condition(value: Any, type_: str) -> Object:
    """Return a condition of an object or a patch, which is empty if it is absent."""
    return next((item for item in read_maps(value, "status", "conditions") if item.get("type") == type_), {})


def read_time(value: Any, *path: str) -> float | None:
    """Return a nested timestamp in seconds since the epoch, or None."""
    try:
        return datetime.fromisoformat(read_text(value, *path)).timestamp()
    except ValueError:
        return None
