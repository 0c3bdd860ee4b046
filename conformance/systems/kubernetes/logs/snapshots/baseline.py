"""Derives from snapshots the state of a cluster at the start of its audit logs.

An object with resourceVersion 7 in a list of revision 90 has had that content from 7 to 90. If the logs start at 50, that is its
state at their start, and they tell the rest. If they start at 5, it is only a stand-in for an unknown state. If they start at
95, it may have changed in between, and is only a hint.

A list tells which objects are absent only if it was taken within the logs: nodes join and pods are replaced at any time. Even
then that is only presumed, unless the list is known to have no selector. Neither holds where the logs contradict the snapshot.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from enum import IntEnum
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.explain.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.explain.store import SELF_WRITTEN, Summary
from kubeproof.conformance.systems.kubernetes.explain.versions import (
    ANY_REVISION,
    NO_MATCH,
    NO_START,
    Version,
    shows_unlogged_write,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import list_trimmed_parts
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mention, Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import ObjectList, Snapshot
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, at
from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem
from kubeproof.impl.client.requests import (
    NAMESPACES,
    NODES,
    PODS,
    Object,
    Resource,
)
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key

LISTING_S = 10
"""A snapshot is usually finished within this time of the last renewal in it."""
Area = str | Resource
"""What a contradiction puts in doubt: a namespace, or a collection that has none."""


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

    def __init__(self, snapshots: Sequence[Snapshot], mentions: Mentions, recorded: Recorded) -> None:
        span = recorded.span
        assert span.first
        self._mentions = mentions
        self._span = span
        self._first = span.first
        self._states: dict[tuple[Resource, Key], _State] = {}
        self._resources = {resource for resource, _ in mentions.written}
        self._namespaces = {namespace for _, namespace in mentions.written}
        self._live_nodes = {Key("", name) for name in recorded.audited.live_nodes}
        if self._live_nodes:
            self._namespaces.add("")
        self._requested = recorded.audited.requested if recorded.may_show_author() else set()
        self.listed: dict[tuple[Resource, str], float] = {}
        """As in `Settings`."""
        self.complete: set[tuple[Resource, str]] = set()
        """Those of `listed` that are not only presumed."""
        self.foreign: list[str] = []
        """The paths of the snapshots that were not used, because they seem to be of another cluster."""
        linked = {snapshot.path for snapshot in snapshots if self._shares_uid(snapshot)}
        conflicting = {snapshot.path for snapshot in snapshots if self._has_namesake(snapshot)} - linked
        is_related = bool(linked) or (not conflicting and any(map(self._shares_node, snapshots)))
        for index, snapshot in enumerate(snapshots):
            if is_related and snapshot.path not in conflicting:
                self._add(snapshot, ~index, is_linked=snapshot.path in linked)
            elif any(_list_objects(snapshot)):
                self.foreign.append(snapshot.path)

    def summarize(self) -> tuple[Summary, Summary | None]:
        """Return the objects for the engine: without the hints, and with them if there are any."""
        since = self._span.since
        versions = {}
        hints = {}
        for (resource, key), state in self._states.items():
            value = state.value
            call = Call(state.place, "", "GET", resource, key, "", None, 200, value, since, since)
            mention = self._mentions.objects[resource].get(key)
            revision = read_revision(value)
            if state.trust is Trust.CERTAIN:
                versions[resource, key] = Version(call, since, since, revision, revision, value)
            elif not mention or not mention.is_shown or self._precedes(value, mention):
                created = seconds(value["metadata"]["creationTimestamp"])
                began = created if created > since and not mention else -inf
                value = value | {"metadata": value["metadata"] | {"resourceVersion": ANY_REVISION}}
                if state.trust is Trust.STAND_IN:
                    versions[resource, key] = Version(call, began, began, 0, 0, value, NO_START)
                else:
                    hints[resource, key] = Version(call, began, began, 0, 0, value, NO_MATCH)
        return Summary(versions, set(), []), Summary(versions | hints, set(), []) if hints else None

    def list_objects(self) -> Iterator[tuple[Resource, Key, Object | None]]:
        """Yield the objects that may have existed at the start, each with its content if that is certain."""
        for (resource, key), state in self._states.items():
            yield resource, key, state.value if state.trust is Trust.CERTAIN else None

    def describe_foreign(self) -> list[str]:
        """Return a remark on the first snapshot that was not used, if there is one."""
        reason = "it shares no object with the audit logs, and may be of another cluster"
        return [f"{path} was not used: {reason}" for path in self.foreign[:1]]

    # ---- which cluster

    def _shares_uid(self, snapshot: Snapshot) -> bool:
        return any(value["metadata"]["uid"] in self._mentions.uids for _, _, value in _list_objects(snapshot))

    def _shares_node(self, snapshot: Snapshot) -> bool:
        return any(listed.resource == NODES and key.name in self._mentions.nodes for listed, key, _ in _list_objects(snapshot))

    def _has_namesake(self, snapshot: Snapshot) -> bool:
        """Whether the logs have another object under the name of one of a snapshot."""
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            if mention and mention.uid not in ("", value["metadata"]["uid"]):
                return True
        return False

    # ---- present objects

    def _add(self, snapshot: Snapshot, place: int, *, is_linked: bool) -> None:
        doubted = {*self._list_contradictions(snapshot)}
        is_reliable = is_linked and not snapshot.is_reduced and not snapshot.is_redacted
        unsure: set[tuple[Resource, str]] = set()
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            is_new = mention and mention.is_created and not (mention.has_hidden_past and read_revision(value) < self._first.at)
            if is_new or seconds(value["metadata"]["creationTimestamp"]) > self._span.until:
                continue
            area = key.namespace or listed.resource
            if (snapshot.is_reduced and listed.resource not in (NODES, NAMESPACES)) or list_trimmed_parts(value):
                doubted.add(area)  # Without its template, selector or address, it cannot even stand in.
                continue
            trust = self._assess(listed, key, mention, is_doubted=area in doubted) if is_reliable else Trust.HINT
            if trust is Trust.HINT and not mention:
                unsure |= {(listed.resource, key.namespace), (listed.resource, "")}
            known = self._states.get((listed.resource, key))
            if known is None or (known.trust, known.revision) < (trust, listed.revision):
                self._states[listed.resource, key] = _State(trust, listed.revision, value, place)
        if is_reliable:
            self._add_scopes(snapshot, doubted, unsure)

    def _assess(self, listed: ObjectList, key: Key, mention: Mention | None, *, is_doubted: bool) -> Trust:
        """Return how sure it is that an object had its listed state from the start of the logs to its first write in them."""
        value = listed.objects[key]
        revision = read_revision(value)
        if mention and self._first.at <= revision <= self._span.last_revision and not mention.is_deleted:
            return Trust.STAND_IN
        if revision >= self._first.at or (mention and not self._precedes(value, mention)):
            return Trust.HINT
        if listed.revision >= self._span.last_revision or (mention and _read_base(mention.first) == revision):
            return Trust.CERTAIN
        if self._reaches_logs(listed) and self._is_logged(listed.resource, key.namespace) and not is_doubted:
            return Trust.CERTAIN
        return Trust.HINT

    def _reaches_logs(self, listed: ObjectList) -> bool:
        """Whether no write lies between a list and the start of the logs."""
        return listed.revision + 1 >= self._first.at or listed.time >= self._span.since

    def _is_logged(self, resource: Resource, namespace: str) -> bool:
        """Whether the logs would have a write in a collection. A policy may omit a kind, and a filter a namespace or a user.

        A read suffices, such as that of the snapshot itself: policies omit reads before they omit writes.
        """
        return namespace in self._namespaces and resource.plural in self._requested

    def _precedes(self, value: Object, mention: Mention) -> bool:
        """Whether the first call about an object can have found it in a state."""
        call = mention.first
        revision = read_revision(value)
        if revision >= self._first.at or _contradicts(value, mention):
            return False
        # The logs' first writes may have made this very state.
        return call.method == "GET" or call.began > self._first.ended or read_revision(call.response) > revision

    def _list_contradictions(self, snapshot: Snapshot) -> Iterator[Area]:
        """Yield where a snapshot is filtered, or where objects have changed between it and the logs."""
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
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            revision = read_revision(value)
            if (mention and revision < self._first.at and _contradicts(value, mention)) or (
                not mention and self._first.at <= revision <= self._span.last_revision and not self._is_implied(listed, key)
            ):
                yield key.namespace or listed.resource
            node = at(value, "spec", "nodeName") if listed.resource == PODS and listed.scope is None else None
            if node and Key("", str(node)) not in keys[NODES]:
                yield NODES

    def _is_implied(self, listed: ObjectList, key: Key) -> bool:
        """Whether an object may change without a request that names it, even if the logs have all others of its namespace."""
        resource = listed.resource
        return resource in SELF_WRITTEN or (resource, key.namespace) in self._mentions.unnamed or resource not in self._resources

    # ---- absent objects

    def _add_scopes(self, snapshot: Snapshot, doubted: set[Area], unsure: set[tuple[Resource, str]]) -> None:
        """Note the collections and namespaces of which a snapshot and the logs together have all objects."""
        span = self._span
        namespaces = {key.namespace for _, key, _ in _list_objects(snapshot)} - {""}
        latest = max((listed.revision for listed in snapshot.lists), default=0)
        for listed in snapshot.lists:
            resource = listed.resource
            revision = latest if listed.scope is None else listed.revision
            is_within = revision <= span.last_revision and listed.time <= span.until
            is_dated_within = span.since <= listed.time <= span.until - LISTING_S
            if not listed.is_list or resource in doubted or not self._reaches_logs(listed) or not (is_within or is_dated_within):
                continue
            for scope in self._list_scopes(listed, namespaces, doubted):
                may_hide = (resource, scope) in unsure or self._mentions.has_purge(resource, scope, revision)
                if self._is_logged(resource, scope) and not may_hide:
                    self.listed[resource, scope] = span.since
                    if is_within and listed.scope is not None:
                        self.complete.add((resource, scope))

    def _list_scopes(self, listed: ObjectList, namespaces: set[str], doubted: set[Area]) -> set[str]:
        """Return the namespaces that a list covers, and "" if it covers all. `namespaces` are those of its snapshot."""
        if any(not key.namespace for key in listed.objects):
            return {""}
        if listed.scope:
            return {listed.scope} - doubted
        # Without --all-namespaces, `cluster-info dump` has kube-system and one other.
        if listed.scope is None and len(namespaces - {"kube-system"}) <= 1:
            return namespaces - doubted
        if any(isinstance(area, str) for area in doubted):
            return self._namespaces - doubted - {""}
        return self._namespaces


def _list_objects(snapshot: Snapshot) -> Iterator[tuple[ObjectList, Key, Object]]:
    return ((listed, key, value) for listed in snapshot.lists for key, value in listed.objects.items())


def _read_base(call: Call) -> int:
    """Return the revision that a call has found its object at, or 0."""
    return read_revision(call.response) if call.method == "GET" else call.base


def _contradicts(value: Object, mention: Mention) -> bool:
    """Whether an object has changed without a request, after a state and before the first call about it."""
    if mention.has_hidden_past:
        return False
    call = mention.first
    revision = read_revision(value)
    if mention.uid not in ("", value["metadata"]["uid"]) and not mention.is_deleted:
        return True
    if base := _read_base(call):
        return base > revision
    if not call.response or call.response.get("kind") != value["kind"] or read_revision(call.response) <= revision:
        return False
    try:
        generations = call.response["metadata"].get("generation", 0) - value["metadata"].get("generation", 0)
        return shows_unlogged_write(value, call) or (generations > 1 and call.method != "DELETE")
    except READ_ERRORS:
        if any(find_stored_problem(state, value["apiVersion"], value["kind"]) for state in (value, call.response)):
            return True
        raise
