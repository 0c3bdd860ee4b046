"""Derives from snapshots the state of a cluster at the start of its audit logs.

An object with resourceVersion 7 in a list of revision 90 has had that content from 7 to 90. If the logs start at 50, that is its
state at their start, and they tell the rest. If they start at 5, origins.py takes their writes back. If they start at
95, it may have changed in between, and is only a hint.

A list tells which objects are absent only if it was taken within the logs: nodes join and pods are replaced at any time. Even
then that is only presumed, unless the list is known to have no selector. Neither holds where the logs contradict the snapshot.
However late a list is, it shows that each of its objects has existed since its creation.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from enum import IntEnum
from itertools import chain
from math import inf
from typing import NamedTuple

from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import list_trimmed_parts
from kubeproof.conformance.systems.kubernetes.logs.snapshots.alterations import align_snapshots
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mention, Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.origins import Name, infer_sizes, trace_origin
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import ObjectList, Snapshot
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded
from kubeproof.conformance.systems.kubernetes.objects.edges import UNLOGGED_S
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, at
from kubeproof.conformance.systems.kubernetes.objects.partial import Knowledge
from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Sighting, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.knowledge import SELF_WRITTEN
from kubeproof.conformance.systems.kubernetes.write_validation.store import Summary
from kubeproof.conformance.systems.kubernetes.write_validation.versions import (
    ANY_REVISION,
    NO_MATCH,
    NO_START,
    Version,
    shows_unlogged_write,
)
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    NAMESPACES,
    NODES,
    PODS,
    REPLICA_SETS,
    Object,
    Resource,
)
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key

LISTING_S = 10
"""A snapshot is usually finished within this time of the last renewal in it."""
IDLE_S = 10
"""An API server renews its own Lease this often, so the log of an idle one may end so long before it was copied."""
Area = str | Resource
"""What a contradiction puts in doubt: a namespace, or a collection that has none."""
Scope = tuple[Resource, str]
"""A collection in a namespace, or with "" in all."""


class Trust(IntEnum):
    """What a fact of a snapshot is good for."""

    HINT = 0
    """Any field may have been different. It can explain a write, but never counts against one."""
    STAND_IN = 1
    """It lacks only what the logged writes have overwritten."""
    CERTAIN = 2


class _State(NamedTuple):
    trust: Trust
    revision: int
    """That of its list."""
    value: Object
    place: int


class Baseline:
    """The objects at the start of the logs. Those of the snapshot with index i have the place ~i, which no line of a log has."""

    def __init__(self, snapshots: Sequence[Snapshot], mentions: Mentions, recorded: Recorded, lag_s: float) -> None:
        span = recorded.span
        assert span.first
        self.paths = [snapshot.path for snapshot in snapshots]
        self.has_dumps = bool(recorded.dumps)
        self.has_earlier_watch = span.has_earlier_watch
        self._late: list[str] = []
        """The paths of the snapshots with a list that the logs do not reach."""
        self._mentions = mentions
        self._doubted: set[Area] = set()
        self._span = span
        self._client_lists = recorded.audited.client_lists
        self._unchanged = recorded.audited.unchanged
        self._unlogged_updates = recorded.audited.unlogged_updates
        self._first = span.first
        self._states: dict[tuple[Resource, Key], _State] = {}
        self._resources = {resource for resource, _ in mentions.written}
        self._namespaces = {namespace for _, namespace in mentions.written}
        self._live_nodes = {Key("", name) for name in recorded.audited.live_nodes}
        if self._live_nodes:
            self._namespaces.add("")
        self._requested = recorded.audited.requested if recorded.may_show_author() else set()
        self._has_all_kinds = recorded.audited.has_all_kinds and recorded.may_show_author()
        self.listed: dict[Scope, float] = {}
        """As in `Settings`."""
        self.complete: set[Scope] = set()
        """Those of `listed` that are not only presumed."""
        self.sightings: dict[tuple[Resource, Key], list[Sighting]] = {}
        """As in `Settings`."""
        self.foreign: list[str] = []
        """The paths of the snapshots that were not used, because they seem to be of another cluster."""
        snapshots = align_snapshots(snapshots, chain.from_iterable(recorded.exchanges.peek()))
        _note_revisions(snapshots, recorded.audited.listed_at)
        linked = {snapshot.path for snapshot in snapshots if self._shares_uid(snapshot)}
        conflicting = {snapshot.path for snapshot in snapshots if self._has_namesake(snapshot)} - linked
        is_related = bool(linked) or (not conflicting and any(map(self._shares_node, snapshots)))
        for index, snapshot in enumerate(snapshots):
            if is_related and snapshot.path not in conflicting:
                self._add(snapshot, ~index, is_linked=snapshot.path in linked)
            elif any(_list_objects(snapshot)):
                self.foreign.append(snapshot.path)
        self._origins = dict(self._trace_origins())
        """What is known of the objects whose state at the start no snapshot has."""
        self._infer_sizes(span.since + lag_s)

    def summarize(self) -> tuple[Summary, Summary | None]:
        """Return the objects for the engine: without the hints, and with them if there are any."""
        since = self._span.since
        versions = {}
        hints = {}
        for (resource, key), state in self._states.items():
            value = state.value
            call = Call(state.place, "", "GET", resource, key, "", None, 200, value, since, since)
            if state.trust is Trust.CERTAIN:
                revision = read_revision(value)
                versions[resource, key] = Version(call, since, since, revision, revision, value)
                continue
            if (resource, key) in self._origins:
                continue
            mention = self._mentions.objects[resource].get(key)
            if mention and mention.is_shown and not self._precedes(value, mention):
                continue  # The logs show the object themselves, and nearer to their start.
            if state.trust is Trust.STAND_IN:
                versions[resource, key] = self._make_uncertain(call, value, mention, NO_START)
            else:
                hints[resource, key] = self._make_uncertain(call, value, mention, NO_MATCH)
        versions |= {name: self._make_origin(name, known) for name, known in self._origins.items()}
        without_hints = Summary(versions, set(), [])
        if not hints:
            return without_hints, None
        return without_hints, Summary(versions | hints, set(), [])

    def _make_uncertain(self, call: Call, value: Object, mention: Mention | None, lack: str) -> Version:
        """Return a version of any revision. It has always existed, unless the logs have missed its creation."""
        created = _read_creation_time(value)
        is_creation_missed = created > self._span.since and not mention
        began = created if is_creation_missed else -inf
        value = value | {"metadata": value["metadata"] | {"resourceVersion": ANY_REVISION}}
        return Version(call, began, began, 0, 0, value, lack)

    def _make_origin(self, name: Name, known: Knowledge) -> Version:
        since = self._span.since
        call = Call(
            self._states[name].place if name in self._states else ~0, "", "GET", *name, "", None, 200, known.value, since, since
        )
        revision = read_revision(known.value)
        if revision and not known.unknown:
            return Version(call, since, since, revision, revision, known.value)
        return Version(call, -inf, -inf, revision, revision or self._first.at - 0.5, known.value, NO_START, known.unknown)

    def list_objects(self) -> Iterator[tuple[Resource, Key, Knowledge | None]]:
        """Yield the objects that may have existed at the start, each with what is known of it. A later entry prevails."""
        for resource, mentions in self._mentions.objects.items():
            for key, mention in mentions.items():
                if not mention.is_created and {(resource, key.namespace), (resource, "")} & self.listed.keys():
                    yield resource, key, None
        for (resource, key), state in self._states.items():
            yield resource, key, Knowledge(state.value) if state.trust is Trust.CERTAIN else None
        for (resource, key), known in self._origins.items():
            yield resource, key, known

    def describe_foreign(self) -> list[str]:
        """Return a remark on the first snapshot that was not used, if there is one."""
        reason = "it shares no object with the audit logs, and may be of another cluster"
        return [f"{path} was not used: {reason}" for path in self.foreign[:1]]

    def list_unused(self) -> list[Demand]:
        """Return the snapshots that were not used, as demands."""
        fix = "take a snapshot of the cluster of the logs, or omit it"
        return [Demand(DemandKind.FILE, path, f"the snapshot {path} has applied to nothing", fix) for path in self.foreign]

    def describe_late(self) -> list[str]:
        """Return a remark if the logs end too early for any snapshot to tell which objects there were."""
        if self.listed or not self._late:
            return []
        return [f"the logs may end before {self._late[0]} was taken: to check more writes, let them run a minute past it"]

    # ---- which cluster

    def _shares_uid(self, snapshot: Snapshot) -> bool:
        return any(value["metadata"]["uid"] in self._mentions.uids for _, _, value in _list_objects(snapshot))

    def _shares_node(self, snapshot: Snapshot) -> bool:
        return any(listed.resource == NODES and key.name in self._mentions.nodes for listed, key, _ in _list_objects(snapshot))

    def _has_namesake(self, snapshot: Snapshot) -> bool:
        """Whether the logs have another object under the name of one of a snapshot."""
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            if mention and _has_other_uid(value, mention):
                return True
        return False

    # ---- present objects

    def _add(self, snapshot: Snapshot, place: int, *, is_linked: bool) -> None:
        """Take the objects of a snapshot, unless another has them with more trust. It `is_linked` to the logs by a uid."""
        doubted = {*self._list_contradictions(snapshot)}
        self._doubted |= doubted
        is_reliable = is_linked and not snapshot.is_reduced and not snapshot.is_redacted
        unsure: set[Scope] = set()
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            if self._is_created_later(value, mention):
                continue
            area = key.namespace or listed.resource
            is_reduced = snapshot.is_reduced and listed.resource not in (NODES, NAMESPACES)
            if is_reduced or list_trimmed_parts(value):
                doubted.add(area)  # Without its template, selector or address, it cannot even stand in.
                continue
            trust = Trust.HINT
            if is_reliable:
                trust = self._assess(listed, key, mention, is_doubted=area in doubted)
            if trust is Trust.CERTAIN:
                self._note_unchanged(listed, value)
            if trust is Trust.HINT and not mention:
                unsure |= {(listed.resource, key.namespace), (listed.resource, "")}
            known = self._states.get((listed.resource, key))
            if known is None or (known.trust, known.revision) < (trust, listed.revision):
                self._states[listed.resource, key] = _State(trust, listed.revision, value, place)
        if is_reliable:
            self._add_scopes(snapshot, doubted, unsure)
            self._add_sightings(snapshot)

    def _add_sightings(self, snapshot: Snapshot) -> None:
        for listed, key, value in _list_objects(snapshot):
            sighting = Sighting(value["metadata"], listed.revision, listed.time - CLOCKS_DIFFER_S)
            self.sightings.setdefault((listed.resource, key), []).append(sighting)

    def _note_unchanged(self, listed: ObjectList, value: Object) -> None:
        """Record that a version from before the logs has lasted until a list."""
        if listed.resource == PODS and not self._live_nodes:
            return  # Logs without any kubelet may also lack the removal of further pods.
        uid = value["metadata"]["uid"]
        self._unchanged[uid] = max(listed.time - CLOCKS_DIFFER_S, self._unchanged.get(uid, -inf))

    def _is_created_later(self, value: Object, mention: Mention | None) -> bool:
        """Whether a logged call has created an object, or it was created after the end of the logs."""
        if mention and mention.is_created:
            # A call that names no object may have deleted this one, before its namesake was created.
            is_predecessor = mention.has_hidden_past and self._is_before_logs(read_revision(value))
            if not is_predecessor:
                return True
        return _read_creation_time(value) > self._span.until

    def _assess(self, listed: ObjectList, key: Key, mention: Mention | None, *, is_doubted: bool) -> Trust:
        """Return how sure it is that an object had its listed state from the start of the logs to its first write in them."""
        value = listed.objects[key]
        revision = read_revision(value)
        # The last writes may be logged without their revisions.
        is_reached = self._is_within_logs(revision) or (
            revision >= self._first.at and self._precedes_end(listed, listed.revision)
        )
        if mention and not mention.is_deleted and is_reached:
            return Trust.STAND_IN  # Logged writes have led to this state.
        if not self._is_before_logs(revision):
            return Trust.HINT
        if mention and not self._precedes(value, mention):
            return Trust.HINT
        # The state is older than the logs. Each of these shows that it has lasted until they start.
        has_outlasted_logs = listed.revision >= self._span.last_revision or listed.time >= self._span.until - UNLOGGED_S
        is_found_by_first_call = mention is not None and _read_base(mention.first) == revision
        would_change_be_logged = self._reaches_logs(listed) and self._is_logged(listed.resource, key.namespace) and not is_doubted
        if has_outlasted_logs or is_found_by_first_call or would_change_be_logged:
            return Trust.CERTAIN
        return Trust.HINT

    def _is_before_logs(self, revision: int) -> bool:
        return revision < self._first.at

    def _is_within_logs(self, revision: int) -> bool:
        return self._first.at <= revision <= self._span.last_revision

    def _reaches_logs(self, listed: ObjectList) -> bool:
        """Whether no write lies between a list and the start of the logs."""
        return listed.revision + 1 >= self._first.at or listed.time >= self._span.since

    def _is_logged(self, resource: Resource, namespace: str) -> bool:
        """Whether the logs would have a write in a collection. A policy may omit a kind, and a filter a namespace or a user.

        A read suffices, such as that of the snapshot itself: policies omit reads before they omit writes.
        """
        if (resource.plural, namespace) in self._unlogged_updates:
            return False
        return namespace in self._namespaces and (self._has_all_kinds or resource.plural in self._requested)

    def _precedes(self, value: Object, mention: Mention) -> bool:
        """Whether the first call about an object can have found it in a state."""
        call = mention.first
        revision = read_revision(value)
        if not self._is_before_logs(revision) or _contradicts(value, mention):
            return False
        # The logs' first writes may have made this very state.
        is_among_first_writes = call.method != "GET" and call.began <= self._first.ended
        return not is_among_first_writes or read_revision(call.response) > revision

    # ---- changed objects

    def _trace_origins(self) -> Iterator[tuple[Name, Knowledge]]:
        """Yield the objects whose writes are all logged, from the start up to a state that a response or a snapshot has."""
        for resource, mentions in self._mentions.objects.items():
            for key, mention in mentions.items():
                state = self._states.get((resource, key))
                if mention.is_created or (state and state.trust is Trust.CERTAIN):
                    continue
                is_logged = self._is_logged(resource, key.namespace) and (key.namespace or resource) not in self._doubted
                if not is_logged or not self._mentions.has_all_earliest(resource, key):
                    continue
                listed = state.value if state and state.trust is Trust.STAND_IN else None
                if origin := trace_origin(mention, listed, self._span):
                    yield (resource, key), origin

    def _infer_sizes(self, quiet_until: float) -> None:
        """Add the sizes of Deployments and ReplicaSets, in the namespaces of which all ReplicaSets are known."""
        found = {
            (resource, key): known for resource, key, known in self.list_objects() if resource in (DEPLOYMENTS, REPLICA_SETS)
        }
        namespaces = {namespace for resource, namespace in self.listed if resource == REPLICA_SETS}
        namespaces -= {key.namespace for (resource, key), known in found.items() if resource == REPLICA_SETS and not known}
        workloads = {name: known for name, known in found.items() if known and name[1].namespace in namespaces}
        for name, known in infer_sizes(workloads, self._mentions, quiet_until):
            if name in self._origins:
                self._origins[name] = known

    # ---- contradictions

    def _list_contradictions(self, snapshot: Snapshot) -> Iterator[Area]:
        """Yield where a snapshot is filtered, or where objects have changed between it and the logs."""
        yield from self._list_incomplete(snapshot)
        for listed, key, _ in _list_objects(snapshot):
            if self._has_unlogged_change(listed, key):
                yield key.namespace or listed.resource

    def _list_incomplete(self, snapshot: Snapshot) -> Iterator[Area]:
        """Yield where a snapshot lacks an object that must have existed, according to the logs or to its own pods."""
        keys: dict[Resource, set[Key]] = defaultdict(set)
        revisions: dict[Resource, int] = {}
        for listed in snapshot.lists:
            keys[listed.resource].update(listed.objects)
            if listed.is_list:
                revisions[listed.resource] = min(listed.revision, revisions.get(listed.resource, listed.revision))
        if self._live_nodes - keys[NODES] - self._mentions.objects[NODES].keys():
            yield NODES
        for resource, revision in revisions.items():
            for key in self._mentions.list_existing(resource, revision) - keys[resource]:
                yield key.namespace or resource
        for listed, _, value in _list_objects(snapshot):
            if listed.resource == PODS and listed.scope is None:
                node = at(value, "spec", "nodeName")
                if node and Key("", str(node)) not in keys[NODES]:
                    yield NODES

    def _has_unlogged_change(self, listed: ObjectList, key: Key) -> bool:
        """Whether the logs lack a write of an object: one after its listed state, or the one that has made that state."""
        value = listed.objects[key]
        revision = read_revision(value)
        if mention := self._mentions.objects[listed.resource].get(key):
            return self._is_before_logs(revision) and _contradicts(value, mention)
        return self._is_within_logs(revision) and not self._is_implied(listed, key)

    def _is_implied(self, listed: ObjectList, key: Key) -> bool:
        """Whether an object may change without a request that names it, even if the logs have all others of its namespace."""
        resource = listed.resource
        if (resource.plural, key.namespace) in self._unlogged_updates:
            return True
        return resource in SELF_WRITTEN or (resource, key.namespace) in self._mentions.unnamed or resource not in self._resources

    # ---- absent objects

    def _add_scopes(self, snapshot: Snapshot, doubted: set[Area], unsure: set[Scope]) -> None:
        """Note the collections and namespaces of which a snapshot and the logs together have all objects."""
        span = self._span
        namespaces = {key.namespace for _, key, _ in _list_objects(snapshot)} - {""}
        latest = max((listed.revision for listed in snapshot.lists), default=0)
        for listed in snapshot.lists:
            resource = listed.resource
            if not listed.is_list or resource in doubted or not self._reaches_logs(listed):
                continue
            revision = latest if listed.scope is None else listed.revision
            is_surely_within_logs = self._precedes_end(listed, revision)
            is_presumably_within_logs = span.since <= listed.time <= span.until - LISTING_S
            if not (is_surely_within_logs or is_presumably_within_logs):
                self._late.append(snapshot.path)
                continue
            is_surely_unfiltered = listed.scope is not None
            for namespace in self._list_namespaces(listed, namespaces, doubted):
                may_hide_objects = (resource, namespace) in unsure or self._mentions.has_purge(resource, namespace, revision)
                if may_hide_objects or not self._is_logged(resource, namespace):
                    continue
                self.listed[resource, namespace] = span.since
                if is_surely_within_logs and is_surely_unfiltered:
                    self.complete.add((resource, namespace))

    def _precedes_end(self, listed: ObjectList, revision: int) -> bool:
        """Whether the logs reach a list: they have its request or its revision."""
        span = self._span
        is_requested = -inf < listed.time <= self._client_lists.get(listed.resource.plural, -inf)
        return (is_requested or revision <= span.last_revision) and listed.time <= span.until + IDLE_S

    def _list_namespaces(self, listed: ObjectList, namespaces: set[str], doubted: set[Area]) -> set[str]:
        """Return the namespaces that a list covers, and "" if it covers all. `namespaces` are those of its snapshot."""
        is_cluster_scoped = any(not key.namespace for key in listed.objects)
        if is_cluster_scoped:
            return {""}
        if listed.scope:
            return {listed.scope} - doubted
        # Without --all-namespaces, `cluster-info dump` has kube-system and one other.
        if listed.scope is None and len(namespaces - {"kube-system"}) <= 1:
            return namespaces - doubted
        is_any_namespace_doubted = any(isinstance(area, str) for area in doubted)
        if is_any_namespace_doubted:
            return self._namespaces - doubted - {""}
        return self._namespaces


def _list_objects(snapshot: Snapshot) -> Iterator[tuple[ObjectList, Key, Object]]:
    return ((listed, key, value) for listed in snapshot.lists for key, value in listed.objects.items())


def _note_revisions(snapshots: Sequence[Snapshot], revisions: dict[str, int]) -> None:
    for listed, _, value in chain.from_iterable(map(_list_objects, snapshots)):
        uid = value["metadata"]["uid"]
        revisions[uid] = max(listed.revision, revisions.get(uid, 0))


def _read_creation_time(value: Object) -> float:
    return seconds(value["metadata"]["creationTimestamp"])


def _has_other_uid(value: Object, mention: Mention) -> bool:
    return mention.uid not in ("", value["metadata"]["uid"])


def _read_base(call: Call) -> int:
    """Return the revision that a call has found its object at, or 0."""
    return read_revision(call.response) if call.method == "GET" else call.base


def _contradicts(value: Object, mention: Mention) -> bool:
    """Whether an object has changed without a request, after a state and before the first call about it."""
    if mention.has_hidden_past:
        return False
    call = mention.first
    revision = read_revision(value)
    if _has_other_uid(value, mention) and not mention.is_deleted:
        return True
    if base := _read_base(call):
        return base > revision
    if not call.response or call.response.get("kind") != value["kind"]:
        return False  # The response does not have the object.
    if read_revision(call.response) <= revision:
        return False
    try:
        generations = call.response["metadata"].get("generation", 0) - value["metadata"].get("generation", 0)
        skips_generation = generations > 1 and call.method != "DELETE"
        return shows_unlogged_write(value, call) or skips_generation
    except READ_ERRORS:
        if any(find_stored_problem(state, value["apiVersion"], value["kind"]) for state in (value, call.response)):
            return True
        raise
