"""A cache that has values for what a recording lacks, so that dependence.py can run one sync with several of them.

By default each unknown has its likeliest value, and a `Variation` gives others to one kind of unknowns. A world notes which kinds
a sync has read. What it has no values for is a `lack`, as in any cache, and may change everything.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from enum import Enum, IntEnum, auto
from math import inf, nextafter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import ANYTHING, STATUS, Field
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache, Omission
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Digest, Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Subject
from kubeproof.conformance.systems.kubernetes.write_validation.unknown_objects import (
    POD_VARIANTS,
    TWIN,
    PodVariant,
    infer_claim,
    infer_node,
    infer_ordinals,
    infer_pods,
    infer_revisions,
    infer_service,
    make_newest,
    make_retired,
    make_revision,
    make_twins,
    make_unfit_node,
    make_updated,
    place_twins,
    reads_owners,
    vary_pod,
    vary_stand_in,
)
from kubeproof.conformance.systems.kubernetes.write_validation.unknown_versions import (
    find_overwritten,
    find_unsteady,
    vary_fields,
)
from kubeproof.conformance.systems.kubernetes.write_validation.versions import NO_REACTION, NO_START, Version, make_stand_in
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    DAEMON_SETS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
)
from kubeproof.impl.client.view import Index, Key, by_controller, key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.daemon_pods import target_of
from kubeproof.impl.controllers.revisions import data_of
from kubeproof.impl.controllers.rollout import template_of
from kubeproof.impl.release import KNOWN, SUPPORTED, Release

COUNTED = (PODS, NODES, REPLICA_SETS)
"""The collections whose objects a status counts."""
START_S = 2
"""For so long after the start of a recording, a cache may well have versions that were replaced before it."""


class Unknown(IntEnum):
    """A kind of thing that a recording lacks."""

    COUNTED_MEMBERS = auto()
    """The objects of COUNTED that a selection has besides the known ones."""
    OTHER_MEMBERS = auto()
    OBJECTS = auto()
    """The content of objects that a sync gets by their names."""
    POD_STATES = auto()
    FIELDS = auto()
    """Some fields in versions of other objects than pods."""
    RELEASE = auto()


class Level(Enum):
    """A value for unknown objects or fields."""

    HIGH = auto()
    """There is much of it: numbers are large, and nodes fit."""
    LOW = auto()
    """There is little of it: numbers are 0, and nodes do not fit."""
    AS_WRITTEN = auto()
    """An unknown status already had what the write has. A sync keeps some of a status."""


Value = Level | PodVariant | Release
VALUES: dict[Unknown, Sequence[Value]] = {
    Unknown.COUNTED_MEMBERS: (Level.HIGH, Level.LOW),
    Unknown.OTHER_MEMBERS: (Level.HIGH, Level.LOW),
    Unknown.OBJECTS: (Level.HIGH, Level.LOW),
    Unknown.POD_STATES: POD_VARIANTS,
    Unknown.FIELDS: (Level.HIGH, Level.LOW, Level.AS_WRITTEN),
    Unknown.RELEASE: KNOWN,
}


class Variation(NamedTuple):
    """An unknown with one of its VALUES."""

    unknown: Unknown
    value: Value


def list_variations(unknowns: Iterable[Unknown]) -> Iterator[Variation]:
    """Yield the values to try for some unknowns."""
    for unknown in sorted(unknowns):
        for value in VALUES[unknown]:
            yield Variation(unknown, value)


class World(Cache):
    """The caches for the last of the logged writes of a sync. `earlier` are the writes of its key before that."""

    def __init__(self, store: Store, subject: Subject, calls: Sequence[Call], earlier: Sequence[Call]) -> None:
        call = calls[-1]
        until = calls[0].began
        self._base = min(other.base for other in calls if other.path == call.path)
        self.variation: Variation | None = None
        self._call = call
        self._new_replica_sets = [
            make_stand_in(other) for other in calls if (other.method, other.resource) == ("POST", REPLICA_SETS)
        ]
        self._earlier = earlier
        self._may_lack_writes = bool(store.find_lack(call.began, call.key.namespace))
        self._selection_lacks: dict[Hashable, str] = {}
        self._unknown_fields: dict[Version, set[Field]] = {}
        settings = store.settings
        lag_s = store.find_longest_lag(until)
        release = call.release or SUPPORTED[0]
        decided = store.get_decision_time(calls[0])
        since = decided - lag_s
        if decided >= store.listed_since + START_S and not store.is_disturbed(until):
            since = max(since, nextafter(store.listed_since, inf))
        super().__init__(store, release, call.key.namespace, since, until + settings.skew_s, subject.digests, subject.rereads)

    def reset(self, omitted: frozenset[Omission], pending: list[Call], horizon: float = inf) -> None:
        super().reset(omitted, pending, horizon)
        self.lack = ""
        self.unknowns: set[Unknown] = set()
        self.has_inferred_pods = False
        self.has_guesses = False
        """Whether the sync has read a value that the recording may rule out. It allows any value for an unseen node."""
        self._owner: Object | None = None
        """The DaemonSet or StatefulSet that the sync has read, from which its pods, nodes and revisions are inferred."""
        self._synced: Object | None = None
        """The first object that the sync has read, which is that of its key."""
        if self._call.release is None:
            self.release = self._read_unknown(Unknown.RELEASE, Release) or KNOWN[0]

    def _note_unknown(self, what: str) -> None:
        """Record nothing, since a world tries values instead. Where it has none, it calls `note_lack`."""

    def _read_unknown[V: Value](self, unknown: Unknown, type_: type[V], *, is_free: bool = False) -> V | None:
        """Note that the sync depends on an unknown. Return its value in this variation, or None for the likeliest one."""
        self.unknowns.add(unknown)
        self.has_guesses |= not is_free
        if self.variation is None or self.variation.unknown is not unknown:
            return None
        value = self.variation.value
        assert isinstance(value, type_)
        return value

    # ---- objects

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        value = super().get(resource, key) or self._infer(resource, Key(*key))
        self._synced = self._synced or value
        if resource in (DAEMON_SETS, STATEFUL_SETS):
            self._owner = value
        return value

    def reread(self, resource: Resource, key: Key) -> Object | None:
        return super().reread(resource, key) or self._infer(resource, key)

    def _infer(self, resource: Resource, key: Key) -> Object | None:
        """Return a stand-in for an object that the cache lacks, unless it is known to be absent."""
        if not key.name or self.store.has_state(resource, key):
            return None
        if self._owner and self._needs_only_existence(resource):
            return infer_claim(key, self._owner)
        value = None
        if resource == NODES and self._call.resource == ENDPOINT_SLICES:
            value = infer_node(key.name, self._call, None)
        elif resource == SERVICES:
            value = infer_service(key, self._call, self.store)
        if value is None:
            self.note_lack(self._find_object_lack(resource, key) or self.store.find_lack(self.until, key.namespace))
            return None
        is_free = resource == NODES and not (self.store.list_versions(NODES, key) or self._has_all(NODES, ""))
        if level := self._read_unknown(Unknown.OBJECTS, Level, is_free=is_free):
            return vary_stand_in(resource, value, is_raised=level is Level.HIGH)
        return value

    def _needs_only_existence(self, resource: Resource) -> bool:
        """Whether these are the claims of a StatefulSet, which decide when it creates a pod, but not what it writes."""
        return resource == PERSISTENT_VOLUME_CLAIMS and self._owner is not None and self._call.resource != resource

    def _is_written(self, resource: Resource, key: Key) -> bool:
        return (resource, key) == (self._call.resource, self._call.key)

    # ---- selections

    def check_selection(self, resource: Resource, index: Index, value: Hashable) -> None:
        is_of_orphans = index is by_controller and isinstance(value, tuple)
        if not is_of_orphans:
            lack = self._find_selection_lack(resource, index, value) or self.store.find_lack(self.until, self.namespace)
            self._selection_lacks[resource, index, value] = lack

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        members = super().select(resource, index, value)
        lack = self._selection_lacks.get((resource, index, value))
        if not lack:
            return members
        if resource == REPLICA_SETS and (uncounted := self._make_uncounted(members)):
            return members + uncounted
        level = self._read_unknown(Unknown.COUNTED_MEMBERS if resource in COUNTED else Unknown.OTHER_MEMBERS, Level)
        cached = {*map(key_of, members)}
        disrupted = at(self._synced, "status", "disruptedPods") or ()
        if not all(self.store.has_state(PODS, Key(self.namespace, name)) for name in disrupted):
            self.note_lack(lack)  # A twin cannot stand for a pod that a budget looks up by its name.
        inferred = [
            other
            for other in self._infer_members(resource, index, value)
            if key_of(other) not in cached and self._may_be_unseen(resource, key_of(other), index, value)
        ]
        self.has_inferred_pods |= resource == PODS and bool(inferred)
        if level is None:
            return members + inferred
        originals = self._list_originals(resource, index, value, members, inferred)
        if not originals:
            # The twin of an owner needs no dependents of its own.
            if not str(value).startswith(TWIN):
                self.note_lack(lack)
            return members
        if level is Level.HIGH:
            return [*members, *inferred, *self._make_high_twins(resource, originals)]
        return [*members, *self._lower_inferred(resource, members, inferred), *make_twins(resource, originals, is_raised=False)]

    def _list_originals(
        self, resource: Resource, index: Index, value: Hashable, members: list[Object], inferred: list[Object]
    ) -> list[Object]:
        """Return the objects whose copies, their *twins*, stand for the unknown members of a selection."""
        if resource == PODS and reads_owners(self._synced):
            # A later pod may have an owner that does not exist yet. Without a known owner, an unseen one may have any size.
            return [*filter(controller_of, members)]
        if known := members + inferred + self._list_ever(resource, index, value):
            return known
        if resource == CONTROLLER_REVISIONS and self._owner:
            return [make_revision(self._owner, "unknown")]
        if resource == PODS and self._synced:
            return [pod for pod in infer_pods(self._synced) if value in index(pod)]
        return []

    def _make_high_twins(self, resource: Resource, originals: list[Object]) -> Iterator[Object]:
        """Yield the twins of the high value. A DaemonSet also gets pods on the known nodes, and updated ones."""
        if resource == PODS and self._owner and self._owner["kind"] == "DaemonSet":
            yield from place_twins(originals[0], self.store.list_keys(NODES))
            originals = [*originals, make_updated(originals[0], self._owner)]
        yield from make_twins(resource, originals, is_raised=True)

    def _lower_inferred(self, resource: Resource, members: list[Object], inferred: list[Object]) -> list[Object]:
        """Return what the low value has in place of the inferred members: unfit nodes, or only the current revision."""
        if resource == NODES:
            return [make_unfit_node(key_of(node).name) for node in inferred]
        if resource == CONTROLLER_REVISIONS and self._owner:
            data = data_of(self._owner)
            if not any(revision["data"] == data for revision in members):
                return [make_revision(self._owner, "unknown") | {"data": data}]
        return []

    def _make_uncounted(self, members: Sequence[Object]) -> list[Object]:
        """Return the ReplicaSets of a variation that no status would reveal: old ones beside a new one, or else the newest."""
        deployment = self._synced
        if deployment is None or deployment.get("kind") != "Deployment":
            return []
        if not self._new_replica_sets and template_of(deployment) in map(template_of, members):
            return []
        level = self._read_unknown(Unknown.OTHER_MEMBERS, Level)
        if level is None:
            return []
        return [make_retired(new, is_raised=level is Level.HIGH) for new in self._new_replica_sets] or [make_newest(deployment)]

    def _may_be_unseen(self, resource: Resource, key: Key, index: Index, value: Hashable) -> bool:
        """Whether an object may be in a selection although the recording does not say so. A guess may have a later owner."""
        versions = self.store.list_versions(resource, key)
        past = [version for version in versions if version.began < self.until] or versions[:1]
        return all(version.lack and not (version.value and value in index(version.value)) for version in past)

    def _list_ever(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        """Return a state of each object that a selection has at some time near the write."""
        found = []
        for key in self.store.select_keys(resource, index, value, self.since, self.until + self.store.settings.lag_s):
            states = (version.value for version in self.store.list_versions(resource, key) if version.value)
            if state := next((state for state in states if value in index(state)), None):
                found.append(state)
        return found

    def _infer_members(self, resource: Resource, index: Index, value: Hashable) -> Iterable[Object]:
        owner = self._owner
        if owner is None:
            return ()
        if resource == PODS:
            return infer_ordinals(owner) if owner["kind"] == "StatefulSet" else ()
        pods = self._list_ever(PODS, by_controller, owner["metadata"]["uid"])
        if resource == NODES:
            # Even a rejected pod shows a node, unless that would have sent heartbeats.
            sent = [call.body for call in (*self._earlier, self._call) if (call.method, call.resource) == ("POST", PODS)]
            names = {name for name in map(target_of, filter(None, sent)) if not self.store.is_silent(name)}
            return [infer_node(name, self._call, owner) for name in sorted(names.union(map(target_of, pods)) - {""})]
        return infer_revisions(owner, self._list_ever(resource, index, value), pods)

    # ---- versions

    def list_recent(self, resource: Resource, key: Key, until: float, digest: Digest | None = None) -> list[Version]:
        recent = super().list_recent(resource, key, until, digest)
        if not self._is_written(resource, key):
            return recent
        # The write names the version that its sync has read, so unknown ones before that excuse nothing.
        return [version for version in recent if not version.lack or version.high >= self._base]

    def _read_version(self, key: Key, version: Version) -> Object | None:
        resource = version.call.resource
        if version not in self._unknown_fields:
            self._unknown_fields[version] = self._find_unknown_fields(key, version)
        fields = self._unknown_fields[version]
        value = version.value
        is_written = self._is_written(resource, key)
        self.has_guesses |= bool(version.lack) and not is_written
        if is_written and resource == PODS and version.lack and self._call.method == "PATCH":
            self.note_lack(version.lack)
        if is_written and resource in (ENDPOINTS, ENDPOINT_SLICES) and version.lack and value:
            # The update shows that something was outdated, although the guess may lack just that.
            value = value | {"metadata": value["metadata"] | {"labels": labels_of(value) | {"outdated": "true"}}}
        if not fields or (resource == NODES and not self.store.has_state(resource, key)):
            return value
        if resource == PODS and value and not is_written:
            return self._vary_pod(value, is_only_status=fields == {STATUS} and version.lack == NO_START)
        if resource == NODES and value and (self._owner or self._call.resource == ENDPOINT_SLICES):
            return self._vary_node(key.name, value)
        if value and self._needs_only_existence(resource):
            return value
        if ANYTHING in fields and resource != NODES and self._has_woken(key, version):
            return None
        if not value or ANYTHING in fields or (is_written and not self._call.subresource):
            self.note_lack(version.lack or self.store.find_lack(self._call.began, self.namespace))
            return value
        return self._vary_fields(value, fields, is_written=is_written)

    def _vary_pod(self, pod: Object, *, is_only_status: bool) -> Object | None:
        variant = self._read_unknown(Unknown.POD_STATES, PodVariant)
        if variant is None:
            return pod
        return vary_pod(pod, variant, is_only_status=is_only_status)

    def _vary_node(self, name: str, node: Object) -> Object:
        level = self._read_unknown(Unknown.OBJECTS, Level)
        if level is None:
            return node
        if level is Level.LOW:
            return make_unfit_node(name)
        # The low value of a Service replaces its slices, so the high one must have the node of the write.
        return infer_node(name, self._call, self._owner)

    def _vary_fields(self, value: Object, fields: set[Field], *, is_written: bool) -> Object:
        level = self._read_unknown(Unknown.FIELDS, Level)
        if level in (Level.HIGH, Level.LOW):
            return vary_fields(value, fields, is_raised=level is Level.HIGH)
        is_status_replaced = is_written and STATUS in fields and self._call.method == "PUT"
        if level is Level.AS_WRITTEN and is_status_replaced:
            return value | {"status": self._call.body.get("status") or {}}
        return value

    def _find_unknown_fields(self, key: Key, version: Version) -> set[Field]:
        """Return the fields in which the real version may have differed from the recorded or guessed one."""
        store = self.store
        resource = version.call.resource
        if not version.lack and not self._may_lack_writes:
            return {STATUS} if resource == PODS and version.value and not store.has_kubelets else set()
        if not version.lack and not version.value:
            return set()
        versions = store.list_versions(resource, key)
        position = versions.index(version)
        later = versions[position + 1 :]
        follows_known_version = not all(earlier.lack for earlier in versions[:position])
        if self._may_lack_writes or version.lack == NO_REACTION or follows_known_version:
            return find_unsteady(version, later)
        if not version.value:
            return {ANYTHING}
        fields = find_overwritten(later)
        is_near_start = self.until < store.calls[0].ended + START_S
        if is_near_start or (resource == PODS and not store.has_kubelets):
            fields.add(STATUS)
        return fields

    def _has_woken(self, key: Key, version: Version) -> bool:
        """Whether the controller was idle until the first logged change of an object, so that it is reacting to that."""
        versions = [version, *self.store.list_versions(version.call.resource, key)[:2]]
        first = next((each.call for each in versions if each.call.is_logged), version.call)
        changed = first.began
        if version.lack != NO_START or changed >= self.until or first.sender:
            return False
        return not any(changed - START_S < call.began < changed for call in self._earlier)
