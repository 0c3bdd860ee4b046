"""Reads logs of clients: requests to the API with the times of call and return."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from urllib.parse import urlsplit

import msgspec
from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts import Deletion, Fact, Listing, Read, Write
from kubeproof.conformance.systems.kubernetes.logs.objects import resource_named, version_of
from kubeproof.conformance.systems.kubernetes.logs.streams import Streams

VERBS = {"POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


class _Preconditions(Struct):
    uid: str | None = None


class ClientLine(Struct):
    """A request, and its answer if there was one (docs/checking-kubernetes.md)."""

    t0: str
    t1: str
    method: str
    path: str
    actor: str = ""
    name: str = ""
    code: int = 0
    uid: str = ""
    resourceVersion: str = ""  # noqa: N815 - as the API names it
    expect_resourceVersion: str = ""  # noqa: N815
    preconditions: _Preconditions | None = None


class ClientReader:
    """Reads the log of clients on one machine."""

    type = ClientLine
    decode = msgspec.json.Decoder(ClientLine).decode
    skipped = ()

    def __init__(self, clocks: Iterator[int], _streams: Streams) -> None:
        self._clock = -next(clocks)

    def facts(self, place: int, line: ClientLine) -> Sequence[Fact]:
        """The facts in a line."""
        version, expected = version_of(line.resourceVersion), version_of(line.expect_resourceVersion)
        url = urlsplit(line.path)
        if not 200 <= line.code < 300 or not version or "dryRun=" in url.query:
            return ()
        resource, name = requested(url.path, line.name)
        times = line.t0, line.t1, self._clock
        if line.method == "GET":
            if "resourceVersion=" in url.query or "continue=" in url.query or "watch=" in url.query:
                return ()
            return (Read(version, place, *times, resource, name) if name else Listing(version, place, *times),)
        verb = VERBS.get(line.method)
        if verb is None or not name:
            return ()
        if expected == version:
            return (Read(version, place, *times, resource, name),)
        write = Write(version, place, *times, line.actor, verb, resource, name, line.uid, expected, False, None)
        if line.preconditions and line.preconditions.uid and line.uid:
            return write, Deletion(version, place, name, line.uid, line.preconditions.uid)
        return (write,)


def requested(path: str, created: str) -> tuple[str, str]:
    """The resource of a path, and the name of its object; empty for a list. `created` is the name of a new object."""
    parts = path.strip("/").split("/")
    group, parts = ("", parts[2:]) if parts[0] == "api" else ("".join(parts[1:2]), parts[3:])
    namespace = ""
    if len(parts) > 2 and parts[0] == "namespaces":
        namespace, parts = parts[1], parts[2:]
    resource, name = parts[0] if parts else "", parts[1] if len(parts) > 1 else created
    return resource_named(resource, group), f"{namespace}/{name}" if name else ""
