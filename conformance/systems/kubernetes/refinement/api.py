"""The refinement mapping from API servers to models/api.py: resource versions, UIDs, lists and watches.

With it, `explore --refines api` checks optimistic concurrency and the consistency of reads from lagging watch caches. The
mapping (see abstraction.py) knows the whole state: what was written, and what each watch cache has received.

A write becomes a conditional or an unconditional action, depending on whether its request names a resourceVersion or a UID. A
consistent list must contain everything that was written before. A client that names a version in a list or a watch is taken to
have observed all writes up to it.
"""

import json
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.api import Got, Opened, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.programs import Answered
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    format_object_path,
)
from kubeproof.models import api as spec

CLIENT = "client"
VERSIONED = ("leases/",)
"""The paths of objects whose updates must name a version."""
UPDATES = ("PUT", "PATCH")
COLLECTOR_FINALIZERS = frozenset({"orphan", "foregroundDeletion"})


def is_kept(value: Object) -> bool:
    """Whether an object has a finalizer that no DELETE drops."""
    return not COLLECTOR_FINALIZERS.issuperset(finalizers(value))


class Version(NamedTuple):
    """A write. Of two versions in one history, the later one is greater."""

    revision: int
    path: str
    uid: str
    deletes: bool
    has_finalizers: bool

    @classmethod
    def of(cls, write: Write) -> Version:
        """Return the version that a write creates.

        A record without a UID has its key instead. Keys can be reused, so each version of such a record gets a UID of its own.
        """
        object_uid = uid(write.value)
        suffix = f" of {write.value['metadata']['resourceVersion']}" if object_uid.startswith("/") else ""
        return cls(write.revision, format_object_path(write), object_uid + suffix, write.new is None, is_kept(write.value))


def describe_versions(versions: Sequence[Version]) -> Tuples:
    """Return the contents of versions."""
    return {
        spec.deletes: [version for version in versions if version.deletes],
        spec.finalized: [version for version in versions if version.has_finalizers],
        spec.versioned: [version.path for version in versions if version.path.startswith(VERSIONED)],
        spec.name: [(version, version.path) for version in versions],
        spec.uid: [(version, version.uid) for version in versions],
    }


class ApiServers(StoreAbstraction):
    """What was written, and what each watch cache has received."""

    specification = spec.api

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._written: list[Version] = []
        self._cached: dict[tuple[int, Version], None] = {}
        self._client: Tuples = {}
        """What the request says about its client."""
        self._raced: range = range(0)
        """The revisions that rivals have written between the read and the write of the present request."""

    def list_fixed_elements(self) -> Elements:
        versions = [*map(Version.of, self.writes)]
        return {spec.Name: [version.path for version in versions], spec.Uid: [version.uid for version in versions]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return describe_versions(elements[spec.Version])

    def compute_state(self) -> Tuples:
        ended = [version.uid for version in self._written if version.deletes]
        return {spec.written: self._written, spec.ended: ended, spec.cached: self._cached}

    def get_prior_facts(self) -> Tuples:
        return self._client

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        revisions = [write.revision for write in writes]
        is_raced = revisions and step.sent and step.sent.meanwhile and self._written
        self._raced = range(min(revisions), max(revisions)) if is_raced else range(0)
        yield from super().follow(sorted(writes, key=Version.of), step)
        for server, observed in enumerate(step.observed):
            for version in self._written:
                if version.revision <= observed and (server, version) not in self._cached:
                    self._cached[server, version] = None
                    yield "server_observe", {"s": server, "v": version}
        sent = step.sent
        response = next((body.answer for body in step.sends if isinstance(body, Answered)), None)
        if sent is None or sent.method != "GET":
            return
        requested_version = sent.to_request().query.get("resourceVersion")
        if requested_version:
            seen = [(CLIENT, version) for version in self._written if version.revision <= int(requested_version)]
            self._client = {spec.sees: seen, spec.listing: ()}
        if isinstance(response, Got):
            yield from self._explain_list(sent, requested_version, response)
        elif isinstance(response, Opened) and "sendInitialEvents=true" in sent.url:
            yield from self._explain_initial_events(step, sent, response)
        elif isinstance(response, Opened) and requested_version not in (None, "0"):
            yield from self._explain_watch(sent, int(requested_version or 0), response)

    def explain(self, write: Write) -> Iterator[Proposal]:
        """Map a write by the preconditions in its request. Writes that a server makes by itself have none."""
        new = Version.of(write)
        earlier = {version.revision: version for version in self._written if version.path == new.path}
        self._written.append(new)
        body = write.body if write.request.path.endswith(f"/{name(write.value)}") else None
        named_version = at(body, "metadata", "resourceVersion")
        named_uid = at(body, "preconditions", "uid")
        if write.creates:
            yield "create", {"v": new}
            return
        change = {"v": new, "w": earlier[max(earlier)]}
        read = change["w"]
        if new.revision == self._raced.stop:
            read = max((version for version in earlier.values() if version.revision not in self._raced), default=read)
        is_update = write.request.method in UPDATES
        is_overtaken = read != change["w"] and named_uid in (None, new.uid) and (is_update or not read.has_finalizers)
        if new.deletes and is_overtaken:
            yield "remove_overtaken", {**change, "read": read}
        elif new.deletes and named_uid:
            yield "delete", {**change, "u": named_uid}
        elif new.deletes and is_update:
            yield "remove_unchanged", {**change, "read": read}
        elif new.deletes:
            yield "delete_by_name", change
        elif named_version:
            yield "update", {**change, "read": earlier.get(int(named_version))}
        elif body and write.request.method == "PUT":
            yield "update_unconditionally", {**change, "read": change["w"]}
        else:
            yield "patch", change

    def _explain_list(self, sent: Sent, requested_version: str | None, got: Got) -> Iterator[Proposal]:
        """Map a list response. An up-to-date list counts as served by server 0, whether it came from the store or a cache."""
        if got.code != 200 or "items" not in got.body or "resourceVersionMatch=Exact" in sent.url:
            return
        is_latest = int(got.body["metadata"]["resourceVersion"]) >= self._written[-1].revision
        if not requested_version:
            action = "list_consistent"
        elif requested_version == "0":
            action = "list_any"
        else:
            action = "list_not_older"
        yield "list_request", {"c": CLIENT}
        yield action, {"c": CLIENT, "s": 0 if is_latest else sent.server}

    def _explain_initial_events(self, step: ApiServerStep, sent: Sent, opened: Opened) -> Iterator[Proposal]:
        """Map the objects with which a watch starts. The cache of its server must have received each."""
        versions = [self._find_version(step, event) for event in opened.first if event.type == "ADDED"]
        if not versions:
            return
        server = 0 if opened.version >= self._written[-1].revision else sent.server
        yield "list_request", {"c": CLIENT}
        for version in versions:
            yield "initial_event", {"c": CLIENT, "s": server, "v": version}

    def _find_version(self, step: ApiServerStep, event: Seen) -> Version:
        """Return the write that has stored the object of an event, or else a version that no cache has received.

        The resourceVersion alone does not tell, since the objects of the setup share one, as do those of a normalized state.
        """
        value = json.loads(event.text)
        stored = (each for each in reversed(self._written) if each.uid == uid(value) and not each.deletes)
        unwritten = Version(event.version, name(value), uid(value), deletes=False, has_finalizers=is_kept(value))
        return next((each for each in stored if step.shows(each.revision) == str(event.version)), unwritten)

    def _explain_watch(self, sent: Sent, start_revision: int, opened: Opened) -> Iterator[Proposal]:
        """Map the first events of a watch. It must deliver each change of its collection, and skips those of others."""
        if "Selector" in sent.url or "sendInitialEvents" in sent.url or any(event.type == "ERROR" for event in opened.first):
            return
        *_, scope, watched_namespace, plural = sent.to_request().path.split("/")
        watched = f"{plural}/{watched_namespace if scope == 'namespaces' else ''}"
        delivered = {event.version for event in opened.first}
        for version in self._written:
            is_due = version.revision > start_revision and (sent.server, version) in self._cached
            if is_due and (version.revision in delivered or not version.path.startswith(watched)):
                yield "watch_event", {"c": CLIENT, "s": sent.server, "v": version}


API_SERVERS = build_store_mapping(ApiServers)
