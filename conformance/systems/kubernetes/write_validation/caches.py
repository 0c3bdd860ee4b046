"""The informer caches that a controller may have had when it sent a write.

A `Cache` starts with the newest versions that can have existed, and notes which of them a sync reads. search.py then takes away
one of these at a time. A watch delivers a collection in the order of its revisions, so only the last version of each collection
can go. Different collections lag independently.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from math import inf
from weakref import ref

from kubeproof.conformance.systems.kubernetes.objects.partial import LABELS, OWNERS, Field, guard_fields
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import UNKNOWN, UNKNOWN_OLD, Digest, Store
from kubeproof.conformance.systems.kubernetes.write_validation.versions import Version
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    DEFINITIONS,
    NODES,
    PODS,
    REPLICA_SETS,
    STORAGE_CLASSES,
    Object,
    Resource,
)
from kubeproof.impl.client.view import Index, Key, View, by_controller, by_label, by_namespace, by_owner
from kubeproof.impl.release import Release

Omission = tuple[Hashable, Version]
"""A version that a reader has not received. The reader is the informer of a collection, or a later read of one object."""
ESSENTIAL = (PODS, NODES, REPLICA_SETS, CONTROLLER_REVISIONS, STORAGE_CLASSES)
"""If a controller lists these and a recording has none, the audit policy has omitted them."""


class LackFound(Exception):
    """Ends a sync of which the caller asks only whether it depends on something that the recording lacks."""


class Cache(View):
    """The objects as of a time between `since` and `until`. `lack` says what the recording lacks of all that was read."""

    def __init__(
        self,
        store: Store,
        release: Release,
        namespace: str,
        since: float,
        until: float,
        digests: Mapping[Resource, Digest],
        rereads: Sequence[Resource] = (),
    ) -> None:
        super().__init__(release)
        self.store = store
        self.since = since
        self.until = until
        self.lack = ""
        self.partial_lack = ""
        """What the recording lacks of an object, even if no sync has read one of its unknown fields."""
        self.list_irrelevant: Callable[[Object], Iterable[Field]] = lambda _value: ()
        """Returns the fields of an object on which the write in question does not depend, although its sync reads them."""
        self.presumes = False
        """Whether a sync has relied on a snapshot that may omit objects."""
        self.updated: set[tuple[Resource, Key]] = set()
        """The objects that the logged writes replace."""
        self.stalls: Mapping[Resource, float] = {}
        """The informers of these collections have nothing from these times on."""
        self.loses_requests = False
        """Whether creations and deletions of pods that are not logged fail, as if they had reached no API server."""
        self.stops_at_lack = False
        """Whether the first lack raises LackFound."""
        self.namespace = namespace
        self._digests = digests
        self._rereads = rereads
        self._recent: dict[tuple[Resource, Key], list[Version]] = {}
        self._guarded: dict[Version, Object | None] = {}
        self._selected: dict[tuple[Resource, Index, Hashable], list[Key]] = {}
        self.reset(frozenset(), [])

    def reset(self, omitted: frozenset[Omission], pending: list[Call], horizon: float = inf) -> None:
        """Prepare for another sync, which takes each logged write out of `pending` when it sends it.

        The informers also lack all versions whose writes ended after `horizon`.
        """
        self._horizon = horizon
        self._omitted = omitted
        self._pending = pending
        self._got: dict[Hashable, Object | None] = {}
        self._members: dict[Hashable, list[Object]] = {}
        self.read: dict[Hashable, dict[Key, Version]] = {}
        self.time = self.until
        """When the last write of the sync has ended. In a batch, that may be after the next one began."""
        self.writes = 0
        """How many writes the sync has sent."""

    def measure_lag(self) -> float:
        """Return for how long the last sync has lacked the oldest of the omitted versions."""
        return self.until - min((version.began for _, version in self._omitted), default=self.until)

    def has_stale_response(self) -> bool:
        """Whether a read from the API server has lacked an old version in the last sync. No lag of a watch causes that."""
        since = self.until - self.store.settings.lag_s
        reads = [(reader, version) for reader, version in self._omitted if type(reader) is tuple]
        return any(reader[0] not in self._rereads and version.ended < since for reader, version in reads)

    def note_lack(self, what: str) -> None:
        """Record something that the sync depends on, and that the recording does not have."""
        self.lack = self.lack or what
        if what and self.stops_at_lack:
            raise LackFound

    def _note_unknown(self, what: str) -> None:
        """Record a lack of objects or versions. Unlike other lacks, worlds.py can try values for it."""
        self.note_lack(what)

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        if self.writes and resource in self._rereads:
            return self.reread(resource, Key(*key))
        if (resource, key) not in self._got:
            self._got[resource, key] = self._get_cached(resource, Key(*key))
        return self._got[resource, key]

    def all(self, resource: Resource) -> list[Object]:
        return self.select(resource, _index_all, "")

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        query = resource, index, value
        if query not in self._members:
            self._members[query] = self._list_members(*query)
        return [*self._members[query]]

    def _list_members(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        keys = self._selected.get((resource, index, value))
        if keys is None:
            keys = self._selected[resource, index, value] = self.store.select_keys(resource, index, value, self.since, self.until)
            self.check_selection(resource, index, value)
            if resource == PODS and self._may_lack_reports(keys):
                self._note_unknown("the logs lack the kubelets' writes of pods/status")
        return [found for key in keys if (found := self._get_cached(resource, key)) and value in index(found)]

    def _may_lack_reports(self, pods: Iterable[Key]) -> bool:
        store = self.store
        return not store.has_kubelets and not all(store.is_unchanged(PODS, key, self.until) for key in pods)

    def reread(self, resource: Resource, key: Key) -> Object | None:
        """Read an object in the middle of a sync. If the next write of it names a version, that is the likeliest one."""
        following = next((call for call in self._pending if call.key == key and call.resource == resource), None)
        until = max([self.time, *[call.began for call in self._pending[:1]]])
        if following and (base := following.base):
            recent = self.list_recent(resource, key, following.began)
            # A version whose revision is not known exactly may span that of another one.
            for version in sorted(recent, key=lambda version: version.low != base):
                if version.low <= base <= version.high and version.call is not following and version.began <= until:
                    if following is self._pending[0] or following.subresource or resource not in self._rereads:
                        return self._read_version(key, version)
                    # The write may belong to a later sync, whose cache has caught up.
                    return self._choose((resource, key), key, recent[recent.index(version) :])
        if following and following.method == "POST" and following.is_accepted and not following.subresource:
            return self._read_before_creation(following, until)
        return self._choose((resource, key), key, self.list_recent(resource, key, until, self._digests.get(resource)))

    def list_recent(self, resource: Resource, key: Key, until: float, digest: Digest | None = None) -> list[Version]:
        """Return the versions of an object that a sync may have read, the newest first, and note what is unknown of them."""
        recent = self.store.list_recent(resource, key, self.since, until, digest)
        if lack := self._find_lack_in(resource, key, recent):
            if recent and all(version.knowledge for version in recent if version.lack):
                self.partial_lack = self.partial_lack or lack
            else:
                self._note_unknown(lack)
        return recent

    def _find_object_lack(self, resource: Resource, key: Key) -> str:
        """Return what the recording lacks of an object, or an empty text."""
        return self._find_lack_in(resource, key, self.store.list_recent(resource, key, self.since, self.until, None))

    def _find_lack_in(self, resource: Resource, key: Key, recent: Sequence[Version]) -> str:
        for version in recent:
            if version.lack:
                return f"the logs lack {version.lack} of {_describe(resource, key)}"
        is_unmentioned = not recent and key.name and not self.store.list_versions(resource, key)
        if is_unmentioned and not self._has_all(resource, key.namespace):
            return f"the logs lack {_describe(resource, key)}"
        if is_unmentioned and (resource, key.namespace) in self.store.unnamed:
            return f"the logs lack the names of new {resource.plural}"
        return ""

    def collect_plurals(self) -> set[str]:
        """Return the resources that any sync has read."""
        return {resource.plural for resource, _ in self._recent} | {resource.plural for resource, _, _ in self._selected}

    def list_values(self) -> list[Object]:
        """Return all known states of the objects that any sync has read."""
        return [version.value for recent in self._recent.values() for version in recent if version.value and not version.lack]

    def list_omissions(self) -> Iterator[tuple[Omission, bool]]:
        """Yield each version that was read and may have arrived last, and whether that is the likeliest order."""
        for reader, versions in self.read.items():
            recent = [version for version in versions.values() if version.ended >= self.since]
            if recent:
                floor = max(version.low for version in recent)
                last = [version for version in recent if version.high >= floor]
                # A deletion of a collection ends only once, and has deleted its objects in the order of their keys.
                likeliest = max(reversed(last), key=_estimate_arrival)
                yield from [((reader, version), version is likeliest) for version in last]

    def find_busiest_reader(self) -> Hashable:
        """Return the reader of the last sync that has the most recently changed objects."""

        def count_recent(reader: Hashable) -> int:
            return sum(version.ended >= self.since for version in self.read[reader].values())

        return max(self.read, key=count_recent, default=None)

    def _has_all(self, resource: Resource, namespace: str) -> bool:
        store = self.store
        return (store.has_any(resource) and store.has_start(namespace)) or self._rely_on_snapshot(resource, namespace)

    def _rely_on_snapshot(self, resource: Resource, namespace: str) -> bool:
        """Return whether a snapshot rules out unknown objects, and note if that is only presumed."""
        is_listed = self.store.is_listed(resource, namespace, self.since)
        self.presumes |= is_listed and (resource, namespace) in self.store.settings.presumed
        return is_listed

    def _read_before_creation(self, creation: Call, until: float) -> Object | None:
        """Read an object as absent, or else as its predecessor of the same name, since a later sync may be its creator."""
        resource, key = creation.resource, creation.key
        recent = self.store.list_recent(resource, key, self.since, creation.began, self._digests.get(resource))
        earlier = [version for version in recent[1:] if version.began < until]
        if not any(version.value for version in earlier) or recent[0].value:
            return None
        return self._choose((resource, key), key, [recent[0], *earlier])

    def _get_cached(self, resource: Resource, key: Key) -> Object | None:
        recent = self._recent.get((resource, key))
        if recent is None:
            # An update repeats the whole object, so each version of that matters.
            digest = None if (resource, key) in self.updated else self._digests.get(resource)
            until = min(self.until, self.stalls.get(resource, inf))
            recent = self._recent[resource, key] = self.list_recent(resource, key, until, digest)
        return self._choose(resource, key, recent, self._horizon)

    def _choose(self, reader: Hashable, key: Key, recent: Iterable[Version], horizon: float = inf) -> Object | None:
        for version in recent:
            if (reader, version) not in self._omitted and version.ended <= horizon:
                self.read.setdefault(reader, {})[key] = version
                return self._read_version(key, version)
        return None

    def _read_version(self, key: Key, version: Version) -> Object | None:
        """Return the value of a version, which notes a lack when the sync reads an unknown field."""
        if not version.lack or self.lack or not (known := version.knowledge):
            return version.value
        if version not in self._guarded:
            irrelevant = [*self.list_irrelevant(known.value)]
            unknown = [field for field in known.unknown if not any(field[: len(other)] == other for other in irrelevant)]
            lack = self._find_lack_in(version.call.resource, key, [version])
            # The collector is paused while logs are checked, so a cycle would keep every cache.
            self._guarded[version] = guard_fields(known.value, unknown, partial(_report_lack, ref(self), lack))
        return self._guarded[version]

    def check_selection(self, resource: Resource, index: Index, value: Hashable) -> None:
        """Note if an index may have more objects under a value than the recording shows."""
        if not self.lack:
            self.note_lack(self._find_selection_lack(resource, index, value))

    def _find_selection_lack(self, resource: Resource, index: Index, value: Hashable) -> str:
        """Return why a selection may have unknown objects, or an empty text."""
        # Orphans and dependents matter when they are written, and a write of an unknown object is a lack of its own.
        if index is by_owner or resource == DEFINITIONS or (index is by_controller and isinstance(value, tuple)):
            return ""
        store = self.store
        namespace = self.namespace if index in (by_controller, by_label) else ""
        if index is by_namespace:
            namespace = str(value)
        has_start = store.has_start(value if index is by_controller else namespace)
        is_omitted = resource in ESSENTIAL and not store.has_any(resource)
        is_listed = (is_omitted or not has_start) and self._rely_on_snapshot(resource, namespace)
        selected = [OWNERS if index is by_controller else LABELS]
        may_have_left = index in (by_controller, by_label) and store.has_unknown_owners(namespace, self.since, selected)
        if not is_listed and not has_start:
            return f"the logs lack the {resource.plural} from before their start"
        if not is_listed and is_omitted:
            return f"the logs lack all {resource.plural}"
        if may_have_left and not store.has_start(value):
            return f"the logs lack the earlier labels and owners of {resource.plural}"
        for marker in (UNKNOWN, UNKNOWN_OLD) if is_listed else (UNKNOWN,):
            for key in store.select_keys(resource, index, (marker, namespace), self.since, self.until):
                if lack := self._find_object_lack(resource, key):
                    return lack
        return ""


def _report_lack(reader: ref[Cache], lack: str) -> None:
    if cache := reader():
        cache.note_lack(lack)


def _estimate_arrival(version: Version) -> float:
    """Return when a version was probably stored. A deletion marks its pod early, at an unknown revision (`remove_pod`)."""
    if version.low == 0 and version.call.key.name and version.value and not version.lack:
        return version.began
    return version.ended


def _index_all(_value: Object) -> Iterable[Hashable]:
    return ("",)


def _describe(resource: Resource, key: Key) -> str:
    return f"{resource.plural} {'/'.join(filter(None, key))}"
