"""Turns the request log of a client, such as a load generator, into facts (facts/facts.py).

Each line is a JSON object with a request to the API, the times of call and return, and the status and resourceVersion of the
response (docs/kubernetes-logs.md). Such a log has no objects. But all its times come from one clock, so it proves the
real-time order of requests, even across API servers.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import Preconditions
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact, Outcome, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, Fields, parse_resource_version, qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import (
    STORED_SUBRESOURCES,
    Context,
    classify_failure,
    is_dry_run,
    make_listing,
    parse_query_options,
    read_failure_at_version,
)

VERBS = {"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


class ClientLine(Fields, frozen=True):
    """A request, and its response if there was one (docs/kubernetes-logs.md)."""

    t0: datetime
    t1: datetime
    method: str
    path: str
    name: str | None = None
    code: int | None = None
    uid: str | None = None
    resource_version: str | None = None
    expected: str | None = msgspec.field(default=None, name="expect_resourceVersion")
    preconditions: Preconditions | None = None
    items: Any = None
    reason: str | None = None
    message: str | None = None


class Target(NamedTuple):
    """What a path names. `name` is empty for a collection."""

    resource: str
    namespace: str
    name: str
    subresource: str


class ClientReader:
    """Reads the log of clients on one machine."""

    type = ClientLine
    signature = Signature(("t0", "method", "path"))
    decode = msgspec.json.Decoder(ClientLine).decode

    def __init__(self, context: Context) -> None:
        self._clock = context.clocks.add(is_one=True)

    def read_facts(self, place: int, line: ClientLine) -> Sequence[Fact]:
        """Return the facts in one line."""
        verb = VERBS.get(line.method)
        options = parse_query_options(line.path)
        target = parse_target(line.path.partition("?")[0])
        resource = target.resource
        object_name = target.name or (line.name if verb == "create" else "")
        if verb is None or resource in ("", EVENTS) or target.subresource not in STORED_SUBRESOURCES:
            return ()
        if "watch" in options or is_dry_run(line.path):
            return ()
        wanted = line.preconditions or Preconditions()
        at = parse_resource_version(line.resource_version or "")
        expected = parse_resource_version(line.expected or wanted.resource_version or "")
        began, ended = sorted((line.t0.timestamp(), line.t1.timestamp()))  # the clock may have been set back
        request = Request(at, place, began, ended, self._clock, verb, facts.NO_ACTOR, expected, wanted.uid or "")
        is_success = 200 <= (line.code or 0) < 300
        name = f"{target.namespace}/{object_name}"
        if verb == "get" and not is_success and (version := options.get("resourceVersion")):
            request.verb = "get" if object_name else "list"
            return read_failure_at_version(request, resource, name, version, line.code or 0, line.message or "")
        if not object_name:
            if not (is_success and at and verb == "get"):
                return ()
            listing = make_listing(request, resource, target.namespace, options)
            if type(line.items) is int and not options.keys() & {"limit", "continue"}:
                listing.count = line.items
            return (listing,)
        if is_success and at:
            return (_make_sighting(request, line, resource, name, options),)
        request.at = 0
        result = {"get": facts.FOUND, "delete": facts.DELETING}.get(verb, facts.ACCEPTED)
        if not is_success:
            posted = "post" if target.subresource and verb == "create" else verb
            result = classify_failure(posted, line.code or 0, line.reason or "", line.message or "", object_name)
        if verb == "get" and (result not in (facts.FOUND, facts.NOT_FOUND) or "resourceVersion" in options):
            return ()
        return (Outcome(request.ended, request, result, resource, name, line.uid or "", subresource=target.subresource),)


def _make_sighting(request: Request, line: ClientLine, resource: str, name: str, options: dict[str, str]) -> Sighting:
    sighting = Sighting(request.at, request.place, facts.WRITE, facts.PRESENT, resource, name, line.uid or "", request=request)
    if request.verb == "get":
        sighting.source = facts.GET
        if "resourceVersion" in options:
            # Such a read may be stale. It proves only that the version was the latest at the requested revision.
            sighting.request = None
            sighting.until = parse_resource_version(options["resourceVersion"])
    elif request.verb == "delete":
        sighting.change = facts.LEFT
    elif request.verb == "create" or line.code == 201:
        sighting.change = facts.ADDED
        request.is_new = True
        request.expected = 0
    elif 0 != request.expected != request.at:
        sighting.change = facts.MODIFIED
        request.is_new = True
    return sighting


def parse_target(path: str) -> Target:
    """Parse a path such as /apis/GROUP/VERSION/namespaces/NAMESPACE/RESOURCE/NAME/SUBRESOURCE."""
    parts = path.strip("/").split("/")
    if parts[0] == "api":
        group = ""
        parts = parts[2:]
    else:
        group = "".join(parts[1:2])
        parts = parts[3:]
    namespace = ""
    if len(parts) > 2 and parts[0] == "namespaces" and parts[2] not in ("status", "finalize"):
        namespace = parts[1]
        parts = parts[2:]
    resource, name, subresource = [*parts, "", "", ""][:3]
    return Target(resource and qualify_resource(resource, group), namespace, name, subresource)
