"""The steps of API servers, in the terms of models/api.py.

The state of the servers is known completely: what was written, and what each watch cache has received. A write is explained by
the request that has made it: by the resource version or the uid that it names. A consistent list must have everything that was
written before. A client that names a version in a list or a watch has observed all writes up to it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.api import Got, Opened, Sent
from kubeproof.conformance.systems.kubernetes.model.programs import Answered
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    at,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, Served, of_store, path_of
from kubeproof.impl.client.requests import collection_of
from kubeproof.models import api as spec

CLIENT = "client"
VERSIONED = ("leases/",)
"""The paths of objects whose updates must name a version."""


class Version(NamedTuple):
    """A write. Of two versions in one history, the later one is greater."""

    revision: int
    path: str
    uid: str
    deletes: bool

    @classmethod
    def of(cls, write: Write) -> Version:
        """A record without a UID has its key instead, which can be used again. So each of its versions gets another one."""
        its_uid = uid(write.value)
        suffix = f" of {write.value['metadata']['resourceVersion']}" if its_uid.startswith("/") else ""
        return cls(write.revision, path_of(write), its_uid + suffix, write.new is None)


class ApiServers(OfStore):
    """What was written, and what each watch cache has received."""

    specification = spec.api

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._written: list[Version] = []
        self._cached: dict[tuple[int, Version], None] = {}
        self._client: Tuples = {}
        """What the request says about its client."""

    def fixed(self) -> Elements:
        versions = [*map(Version.of, self.writes)]
        return {spec.Name: [each.path for each in versions], spec.Uid: [each.uid for each in versions]}

    def rigid(self, elements: Elements) -> Tuples:
        versions = elements[spec.Version]
        return {
            spec.deletes: [each for each in versions if each.deletes],
            spec.versioned: [each.path for each in versions if each.path.startswith(VERSIONED)],
            spec.name: [(each, each.path) for each in versions],
            spec.uid: [(each, each.uid) for each in versions],
        }

    def state(self) -> Tuples:
        ended = [each.uid for each in self._written if each.deletes]
        return {spec.written: self._written, spec.ended: ended, spec.cached: self._cached}

    def beforehand(self) -> Tuples:
        return self._client

    def follow(self, writes: Sequence[Write], step: Served) -> Iterator[Proposal]:
        yield from super().follow(sorted(writes, key=Version.of), step)
        for server, observed in enumerate(step.observed):
            for each in self._written:
                if each.revision <= observed and (server, each) not in self._cached:
                    self._cached[server, each] = None
                    yield "server_observe", {"s": server, "v": each}
        sent = step.sent
        response = next((body.answer for body in step.sends if isinstance(body, Answered)), None)
        if sent is None or sent.method != "GET":
            return
        named = sent.request().query.get("resourceVersion")
        if named:
            seen = [(CLIENT, each) for each in self._written if each.revision <= int(named)]
            self._client = {spec.sees: seen, spec.listing: ()}
        if isinstance(response, Got):
            yield from self._list(sent, named, response)
        elif isinstance(response, Opened) and named not in (None, "0"):
            yield from self._events(sent, int(named or 0), response)

    def explain(self, write: Write) -> Iterator[Proposal]:
        """Explain a version by the request. Those that a server makes by itself name no version."""
        new = Version.of(write)
        earlier = {each.revision: each for each in self._written if each.path == new.path}
        self._written.append(new)
        wanted = write.body if write.request.path.endswith(f"/{name(write.value)}") else None
        named = at(wanted, "metadata", "resourceVersion")
        named_uid = at(wanted, "preconditions", "uid")
        if write.creates:
            yield "create", {"v": new}
            return
        change = {"v": new, "w": earlier[max(earlier)]}
        if new.deletes:
            yield ("delete", {**change, "u": named_uid}) if named_uid else ("delete_by_name", change)
        elif named:
            yield "update", {**change, "read": earlier.get(int(named))}
        else:
            yield "update_unconditionally", {**change, "read": change["w"]}

    def _list(self, sent: Sent, named: str | None, got: Got) -> Iterator[Proposal]:
        """A list that has all writes counts as one of server 0, be it read from the store or from a cache."""
        if got.code != 200 or "items" not in got.body or "resourceVersionMatch=Exact" in sent.url:
            return
        is_latest = int(got.body["metadata"]["resourceVersion"]) >= self._written[-1].revision
        action = "list_any" if named == "0" else "list_not_older" if named else "list_consistent"
        yield "list_request", {"c": CLIENT}
        yield action, {"c": CLIENT, "s": 0 if is_latest else sent.server}

    def _events(self, sent: Sent, named: int, opened: Opened) -> Iterator[Proposal]:
        """A watch delivers each change of its collection. Those of others pass without an event."""
        if "Selector" in sent.url or "sendInitialEvents" in sent.url or any(each.type == "ERROR" for each in opened.first):
            return
        resource, its_namespace = collection_of(sent.request().path)
        watched = f"{resource.plural}/{its_namespace}"
        delivered = {each.version for each in opened.first}
        for each in self._written:
            is_due = each.revision > named and (sent.server, each) in self._cached
            if is_due and (each.revision in delivered or not each.path.startswith(watched)):
                yield "watch_event", {"c": CLIENT, "s": sent.server, "v": each}


API_SERVERS = of_store(ApiServers)
