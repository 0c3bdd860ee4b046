"""Reads audit logs: audit.k8s.io/v1 Events, one in a line (https://kubernetes.io/docs/tasks/debug/debug-cluster/audit/)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, UNKNOWN_CLOCK, seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts import Binding, Deletion, Fact, Listing, Read, Removal, Write
from kubeproof.conformance.systems.kubernetes.logs.objects import Object, is_removed, resource_named, state_of, version_of
from kubeproof.conformance.systems.kubernetes.logs.streams import Streams

CLOCKS = 16
"""A log that begins again more often is in no order."""
METADATA = b'{"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"Metadata"'
"""How Kubernetes begins an event without the objects that were sent and answered, and so without any version."""
WRITES = ("create", "update", "patch", "delete")


class _User(Struct, gc=False, frozen=True):
    username: str = ""


class _Reference(Struct, gc=False):
    resource: str = ""
    namespace: str = ""
    name: str = ""
    uid: str = ""
    apiGroup: str = ""  # noqa: N815 - as the API names it
    resourceVersion: str = ""  # noqa: N815
    subresource: str = ""


class _Status(Struct, gc=False):
    code: int = 0


class AuditEvent(Struct, gc=False):
    """The fields that are read, in the order in which Kubernetes writes them, which is the fastest to decode."""

    stage: str
    verb: str
    requestURI: str = ""  # noqa: N815
    user: _User = _User()
    sourceIPs: tuple[str, ...] = ()  # noqa: N815
    objectRef: _Reference | None = None  # noqa: N815
    responseStatus: _Status | None = None  # noqa: N815
    requestObject: Raw = Raw(b"")  # noqa: N815
    responseObject: Object | None = None  # noqa: N815
    requestReceivedTimestamp: str = ""  # noqa: N815
    stageTimestamp: str = ""  # noqa: N815


class _Preconditions(Struct):
    uid: str | None = None


class _Target(Struct, frozen=True):
    name: str = ""


class _Request(Struct):
    """The body of a deletion, or of a binding."""

    preconditions: _Preconditions | None = None
    target: _Target = _Target()


class _Details(Struct):
    """In the Status that answers a deletion."""

    uid: str = ""


_request = msgspec.json.Decoder(_Request).decode
_details = msgspec.json.Decoder(_Details).decode


class AuditReader:
    """Reads the log of one API server, or those of several one after the other. `clocks` numbers the machines."""

    type = AuditEvent
    decode = msgspec.json.Decoder(AuditEvent).decode
    skipped = (METADATA,)

    def __init__(self, clocks: Iterator[int], _streams: Streams) -> None:
        self._clocks = clocks
        self._clock = next(clocks)
        self._clocks_seen = 1
        self._latest = ""

    def facts(self, place: int, event: AuditEvent) -> Sequence[Fact]:
        """The facts in a line."""
        reference, answer, status, verb = event.objectRef, event.responseObject, event.responseStatus, event.verb
        if answer is None or reference is None or status is None or not 200 <= status.code < 300:
            return ()
        if event.stage != "ResponseComplete" or reference.resource == "events":  # these may be in another etcd
            return ()
        began, ended = event.requestReceivedTimestamp, event.stageTimestamp
        if ended >= self._latest:
            self._latest = ended
        else:
            self._follow_clock(ended)
        metadata = answer.metadata
        version = version_of(metadata.resourceVersion) if metadata else 0
        if verb in WRITES:
            if "dryRun=" in event.requestURI:
                return ()
            if reference.subresource == "binding" or reference.resource == "bindings":
                return self._binding(place, event, reference)
            return self._write(place, event, reference, answer, version)
        if not version or "resourceVersion=" in event.requestURI or "continue=" in event.requestURI:
            return ()
        if verb == "list":
            return (Listing(version, place, began, ended, self._clock),)
        if verb == "get" and metadata:
            resource = resource_named(reference.resource, reference.apiGroup)
            name = f"{metadata.namespace}/{metadata.name}"
            return (Read(version, place, began, ended, self._clock, resource, name),)
        return ()

    def _write(self, place: int, event: AuditEvent, reference: _Reference, answer: Object, version: int) -> Sequence[Fact]:
        metadata, verb, expected = answer.metadata, event.verb, version_of(reference.resourceVersion)
        began, ended = event.requestReceivedTimestamp, event.stageTimestamp
        resource = resource_named(reference.resource, reference.apiGroup)
        if verb == "delete":
            return self._deletion(place, event, reference, answer, version)
        if metadata is None or not version:
            return ()
        name = f"{metadata.namespace}/{metadata.name}"
        if expected == version:  # the write has changed nothing
            return (Read(version, place, began, ended, self._clock, resource, name),)
        state = None if reference.subresource == "scale" else state_of(resource, answer)
        actor, uid = _actor(event), metadata.uid
        return (Write(version, place, began, ended, self._clock, actor, verb, resource, name, uid, expected, False, state),)

    def _deletion(self, place: int, event: AuditEvent, reference: _Reference, answer: Object, at: int) -> Sequence[Fact]:
        resource, metadata = resource_named(reference.resource, reference.apiGroup), answer.metadata
        began, ended, clock, actor = event.requestReceivedTimestamp, event.stageTimestamp, self._clock, _actor(event)
        deleted: Write | Removal
        if metadata is not None and at:
            name, uid, removed = f"{metadata.namespace}/{metadata.name}", metadata.uid, is_removed(metadata)
            deleted = Write(at, place, began, ended, clock, actor, "delete", resource, name, uid, 0, removed, None)
        else:
            name = f"{reference.namespace}/{reference.name}"
            uid = metadata.uid if metadata and metadata.uid else _details(answer.details).uid
            deleted = Removal(0, place, began, ended, clock, actor, resource, name, uid)
        wanted = _request(event.requestObject).preconditions if event.requestObject else None
        if wanted and wanted.uid and uid:
            return deleted, Deletion(at, place, name, uid, wanted.uid)
        return (deleted,)

    def _binding(self, place: int, event: AuditEvent, reference: _Reference) -> Sequence[Fact]:
        if not event.requestObject or not reference.uid:
            return ()
        began, ended = event.requestReceivedTimestamp, event.stageTimestamp
        name, node = f"{reference.namespace}/{reference.name}", _request(event.requestObject).target.name
        return (Binding(0, place, began, ended, self._clock, _actor(event), name, reference.uid, node),)

    def _follow_clock(self, ended: str) -> None:
        """Where a log begins again, the next lines are of another machine."""
        if seconds_between(ended, self._latest) > CLOCKS_DIFFER_S:
            self._clocks_seen += 1
            self._clock = next(self._clocks) if self._clocks_seen <= CLOCKS else UNKNOWN_CLOCK
            self._latest = ended


def _actor(event: AuditEvent) -> str:
    """A process, by its user and address."""
    return f"{event.user.username} at {event.sourceIPs[0]}" if event.sourceIPs else event.user.username
