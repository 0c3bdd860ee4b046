"""Derives from snapshots the state of a cluster at the start of its audit logs.

An object with resourceVersion 7 in a list of revision 90 has had that content from 7 to 90. If the logs start at 50, that is its
state at their start, and they tell the rest. If they start at 5, it is only a stand-in for an unknown state. If they start at
95, it may have changed in between. Nor does a dump tell its selector, so an absent object may exist.

So each fact has a degree of `Trust`. What is only presumed is withdrawn in each namespace where the logs contradict the snapshot.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from enum import IntEnum
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.explain.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.explain.store import Summary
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
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Span
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, at
from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem
from kubeproof.impl.client.requests import NAMESPACES, NODES, PODS, Object, Resource
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key

Area = str | Resource
"""What a contradiction puts in doubt: a namespace, or a collection that has none."""


class Trust(IntEnum):
    """What a fact of a snapshot is good for."""

    STAND_IN = 0
    """It can explain a write. A write that it does not explain is undecided."""
    PRESUMED = 1
    """Nothing contradicts it. A write that it does not explain is reported, but is no violation."""
    CERTAIN = 2


class _State(NamedTuple):
    trust: Trust
    revision: int
    """That of its list."""
    value: Object
    place: int
    lack: str
    """What it lacks as a stand-in: only what the logged writes have overwritten, or anything."""


class Baseline:
    """The objects at the start of the logs. Those of the snapshot with index i have the place ~i, which no line of a log has."""

    def __init__(self, snapshots: Sequence[Snapshot], mentions: Mentions, span: Span) -> None:
        assert span.first
        self._mentions = mentions
        self._span = span
        self._first = span.first
        self._states: dict[tuple[Resource, Key], _State] = {}
        self._listed: dict[Trust, dict[tuple[Resource, str], float]] = defaultdict(dict)
        self.foreign: list[str] = []
        """The paths of the snapshots that were not used, because they seem to be of another cluster."""
        linked = {snapshot.path for snapshot in snapshots if self._shares_uid(snapshot)}
        conflicting = {snapshot.path for snapshot in snapshots if self._has_namesake(snapshot)} - linked
        is_related = bool(linked) or (not conflicting and any(map(self._shares_node, snapshots)))
        for index, snapshot in enumerate(snapshots):
            if is_related and snapshot.path not in conflicting:
                self._add(snapshot, ~index, Trust.CERTAIN if snapshot.path in linked else Trust.PRESUMED)
            elif any(_list_objects(snapshot)):
                self.foreign.append(snapshot.path)

    def summarize(self, trust: Trust) -> Summary:
        """Return the objects for the engine. Those with less than some trust are stand-ins."""
        since = self._span.since
        versions = {}
        for (resource, key), state in self._states.items():
            value = state.value
            call = Call(state.place, "", "GET", resource, key, "", None, 200, value, since, since)
            mention = self._mentions.objects[resource].get(key)
            revision = read_revision(value)
            if state.trust >= trust:
                versions[resource, key] = Version(call, since, since, revision, revision, value)
            elif not mention or not mention.is_shown or self._precedes(value, mention):
                created = seconds(value["metadata"]["creationTimestamp"])
                began = created if created > since and not mention else -inf
                value = value | {"metadata": value["metadata"] | {"resourceVersion": ANY_REVISION}}
                versions[resource, key] = Version(call, began, began, 0, 0, value, state.lack)
        return Summary(versions, set(), [])

    def get_listed(self, trust: Trust) -> dict[tuple[Resource, str], float]:
        """Return the scopes that are complete, as `Settings.listed`."""
        return self._listed[Trust.CERTAIN] | self._listed[trust]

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

    def _add(self, snapshot: Snapshot, place: int, most: Trust) -> None:
        doubted = {*self._list_contradictions(snapshot)}
        is_edited = snapshot.is_reduced or snapshot.is_redacted
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            is_new = mention and mention.is_created and not (mention.has_hidden_past and read_revision(value) < self._first.at)
            if is_new or seconds(value["metadata"]["creationTimestamp"]) > self._span.until:
                continue
            area = key.namespace or listed.resource
            if (snapshot.is_reduced and listed.resource not in (NODES, NAMESPACES)) or list_trimmed_parts(value):
                doubted.add(area)  # Without its template, selector or address, it cannot even stand in.
                continue
            trust = min(most, self._assess(listed, key, mention))
            if is_edited or (trust is Trust.PRESUMED and area in doubted):
                trust = Trust.STAND_IN
            known = self._states.get((listed.resource, key))
            if known is None or (known.trust, known.revision) < (trust, listed.revision):
                is_logged = mention and self._first.at <= read_revision(value) <= self._span.last_revision
                lack = NO_START if is_logged and not is_edited else NO_MATCH
                self._states[listed.resource, key] = _State(trust, listed.revision, value, place, lack)
        self._add_scopes(snapshot, doubted, most)

    def _assess(self, listed: ObjectList, key: Key, mention: Mention | None) -> Trust:
        """Return how sure it is that an object had its listed state from the start of the logs to its first write in them."""
        value = listed.objects[key]
        revision = read_revision(value)
        if revision >= self._first.at or (mention and not self._precedes(value, mention)):
            return Trust.STAND_IN
        if listed.revision >= self._span.last_revision or (mention and _read_base(mention.first) == revision):
            return Trust.CERTAIN
        if self._reaches_logs(listed) and (listed.resource, key.namespace) in self._mentions.written:
            return Trust.CERTAIN
        return Trust.PRESUMED

    def _reaches_logs(self, listed: ObjectList) -> bool:
        """Whether no revision lies between a list and the start of the logs."""
        return listed.revision + 1 >= self._first.at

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
        for resource, revision in revisions.items():
            for key in self._mentions.list_existing(resource, revision) - keys[resource]:
                yield key.namespace or resource
        for listed, key, value in _list_objects(snapshot):
            mention = self._mentions.objects[listed.resource].get(key)
            revision = read_revision(value)
            if mention and revision < self._first.at and _contradicts(value, mention):
                yield key.namespace or listed.resource
            elif revision > self._span.last_revision and key.namespace:
                yield key.namespace  # What has changed it may have deleted others. A node changes all the time.
            if listed.resource == PODS and (node := at(value, "spec", "nodeName")) and Key("", str(node)) not in keys[NODES]:
                yield NODES

    # ---- absent objects

    def _add_scopes(self, snapshot: Snapshot, doubted: set[Area], most: Trust) -> None:
        """Note the collections and namespaces of which a snapshot has all objects."""
        namespaces = {key.namespace for _, key, _ in _list_objects(snapshot)} - {""}
        if snapshot.scope is None:
            # Without --all-namespaces, `cluster-info dump` has kube-system and one other.
            is_everywhere = len(namespaces - {"kube-system"}) > 1
        else:
            is_everywhere = not snapshot.scope
            namespaces |= {snapshot.scope} if snapshot.scope else {namespace for _, namespace in self._mentions.written}
        is_everywhere = is_everywhere and not any(isinstance(area, str) for area in doubted)
        scopes = {""} if is_everywhere else namespaces - doubted - {""}
        written = {resource for resource, _ in self._mentions.written}
        for listed in snapshot.lists:
            if not listed.is_list or listed.resource in doubted:
                continue
            is_declared = snapshot.scope is not None and most is Trust.CERTAIN
            for scope in {""} if any(not key.namespace for key in listed.objects) else scopes:
                self._listed[Trust.PRESUMED][listed.resource, scope] = self._span.since
                if is_declared and self._reaches_logs(listed) and listed.resource in written:
                    self._listed[Trust.CERTAIN][listed.resource, scope] = snapshot.time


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
