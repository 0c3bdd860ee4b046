"""What a recording proves about the objects that one sync has read, field by field.

A log that starts late has an object only from its first write on, and some writes have no response. knowledge.py says
which fields of such versions are known nevertheless.
"""

from bisect import bisect_left
from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import pairwise
from math import inf, nextafter
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.objects.edges import UNLOGGED_S
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.filters import Filter
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    ANYTHING,
    DELETION,
    GENERATION,
    JOB_TEMPLATE,
    NODE_NAME,
    SPEC,
    STATUS,
    TEMPLATE,
    Field,
    overlap,
)
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.changes import list_changed
from kubeproof.conformance.systems.kubernetes.write_validation.dependence import NEIGHBOURS, may_share_sync
from kubeproof.conformance.systems.kubernetes.write_validation.effects import is_deletion
from kubeproof.conformance.systems.kubernetes.write_validation.knowledge import shows_object
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.versions import NO_START, TYPES, Version
from kubeproof.conformance.systems.kubernetes.write_validation.worlds import START_S
from kubeproof.impl.client.requests import PODS, Object, Resource
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Index, Key

_ALL_FIELDS = (ANYTHING,)


class Undetermined(Exception):
    """The recording lacks something on which a field depends."""


class Evidence:
    """The states on which a write may rest. `writes` are those for the key of its sync, in the order of their starts.

    Its sync has started with the first of them that it may continue, or else at the time `decided`.

    Evidence that `is_presumed` proves nothing. It takes the usual case where a log was cut or may be filtered: caches lag by
    less than START_S at its start, a cause is logged soon after its effect, and no edit is omitted.
    """

    def __init__(
        self, store: Store, call: Call, writes: Sequence[Call] = (), decided: float = inf, *, is_presumed: bool = False
    ) -> None:
        assert call.release
        self.store = store
        self.call = call
        self.release = call.release
        self._writes = writes
        self._position = bisect_left(writes, call.began, key=attrgetter("began"))
        first = call
        for index in reversed(range(self._position)):
            if not may_share_sync(writes[index], first, store):
                break
            first = writes[index]
        decided = min(decided, first.began)
        self._is_presumed = is_presumed
        self.doubts = 0
        """How often a check has met something that presumed evidence treats in another way."""
        self._states: dict[tuple[Resource, Key, tuple[Field, ...]], list[Object | None]] = {}
        self.since = decided - store.find_longest_lag(call.began)
        if is_presumed and decided >= store.start + START_S and not store.is_disturbed(call.began):
            self.since = max(self.since, nextafter(store.start, inf))
        self._predates_logs = self.since < store.start
        if store.has_unbounded_lag(call.began):
            self.since = min(self.since, store.start)
        self._until = call.began + store.settings.skew_s
        self._filter = Filter() if is_presumed else store.settings.filter
        self.hidden_edit = ""
        """Why a filter may have removed the edit of an object that a check has read."""
        self._has_holes = bool(store.find_lack(call.began, call.key.namespace))
        may_lack_cause = store.is_cut_from_cause if is_presumed else store.may_lack_cause
        self._may_lack_writes = self._has_holes or may_lack_cause(call)

    @property
    def is_presumed(self) -> bool:
        """Whether it takes the usual case. A check that has asked may find more on presumed evidence, so this is a doubt."""
        self.doubts += 1
        return self._is_presumed

    def presume(self) -> Evidence:
        """Return the presumed evidence for the same write."""
        return Evidence(self.store, self.call, self._writes, is_presumed=True)

    def backdate(self, decided: float) -> Evidence:
        """Return the evidence for a write that may have waited since an earlier time."""
        return Evidence(self.store, self.call, decided=decided, is_presumed=self.is_presumed)

    def is_narrower(self, other: Evidence) -> bool:
        """Whether it rules out states of any object that other evidence for the same write allows."""
        return self.since > other.since or self._may_lack_writes < other._may_lack_writes

    def list_states(self, resource: Resource, key: Key, *fields: Field) -> Sequence[Object | None]:
        """Return each state that the sync may have read, with None for an absence. Only `fields` are reliable in them."""
        states = self._states.get((resource, key, _ALL_FIELDS)) or self._states.get((resource, key, fields))
        if states is None:
            states, is_whole = self._collect_states(resource, key, fields)
            self._states[resource, key, _ALL_FIELDS if is_whole else fields] = states
        return states

    def _collect_states(self, resource: Resource, key: Key, fields: Sequence[Field]) -> tuple[list[Object | None], bool]:
        """Return the states for some fields, and whether all other fields are reliable in them, too."""
        store = self.store
        versions = store.list_versions(resource, key)
        is_unchanged = self.is_unchanged(resource, key)
        if self._has_holes or (not is_unchanged and self._may_lack_edits(resource) and not self._is_confirmed(versions)):
            raise Undetermined
        if not versions:
            cache = self._make_cache()
            cache.get(resource, key)
            if cache.lack or cache.presumes:
                raise Undetermined
            return [None], True
        recent = store.list_recent(resource, key, self.since, self._until)
        states = [*_recover(recent, fields)]
        lacks_past = self._predates_logs and not self._is_new(key, states)
        if lacks_past and not _have_first_spec(states, fields):
            raise Undetermined
        lacks_writer = resource == PODS and not is_unchanged and not all(map(self._is_followed, states))
        if lacks_writer and overlap(fields, [STATUS, NODE_NAME, DELETION]):
            raise Undetermined
        if not recent or (recent[-1].ended >= self.since and recent[-1].call.is_logged):
            states.append(None)
        return states, not (lacks_past or lacks_writer or any(version.lack for version in recent))

    def list_values(self, resource: Resource, key: Key, *fields: Field, uid: str = "") -> list[Object]:
        """Return the states of an object that the sync must have found. The write may name its uid."""
        values = [*filter(None, self.list_states(resource, key, *fields))]
        if named := [value for value in values if value["metadata"]["uid"] == uid]:
            return named
        if not values or (self._predates_logs and not self.store.has_start(key.namespace)):
            raise Undetermined  # Another object may have had the name before the logs.
        return values

    def is_unchanged(self, resource: Resource, key: Key) -> bool:
        """Whether a snapshot shows that an object has had no write from the start of the logs to the sync."""
        return self.store.is_unchanged(resource, key, self._until)

    def list_shown(self, resource: Resource, key: Key) -> list[Object]:
        """Return the whole states of an object at any time. They prove what cannot change, whatever else is missing."""
        return [version.value for version in self.store.list_versions(resource, key) if version.value and not version.lack]

    def list_later(self, resource: Resource, key: Key) -> list[Object]:
        """Return the states of an object after the write, from responses and snapshots. Only their metadata is reliable."""
        call = self.call
        settings = self.store.settings
        if settings.lack:
            return []  # Neither revisions nor times may tell what is later.
        calls = [version.call for version in self.store.list_versions(resource, key) if version.call.is_logged]
        later = [other.response for other in calls if other.began > call.ended and other.response and shows_object(other)]
        deletions = [other for other in calls if is_deletion(other) and other.began <= call.ended]
        # The resources of an aggregated API server have revisions of their own.
        revision = read_revision(call.response) if call.resource in TYPES else 0
        for metadata, listed_at, time in settings.sightings.get((resource, key), ()):
            # A backup may have brought an object back. And a write that changes nothing responds with an older revision.
            is_contradicted = any(deletion.ended >= seconds(metadata["creationTimestamp"]) for deletion in deletions)
            if (0 < revision <= listed_at or time > call.ended) and not is_contradicted:
                later.append({"metadata": metadata})
        return later

    def select_keys(self, resource: Resource, index: Index, value: Hashable) -> list[Key]:
        """Return the known objects that a selection may have had."""
        return self.store.select_keys(resource, index, value, self.since, self._until)

    def has_all(self, resource: Resource, index: Index, value: Hashable) -> bool:
        """Whether a selection has had no other objects than the known ones."""
        cache = self._make_cache()
        cache.check_selection(resource, index, value)
        return not (self._may_lack_edits(resource) or cache.lack or cache.presumes)

    def has_all_changes(self, since: float, until: float) -> bool:
        """Whether no unknown pod or ReplicaSet of the namespace has changed between two times."""
        is_covered = not self._may_lack_writes and not self._predates_logs
        return is_covered and not self.store.has_unknown_change(self.call.key.namespace, since, until)

    def has_all_removals(self, until: float) -> bool:
        """Whether each pod or ReplicaSet of the namespace that has stopped counting up to a time seems to be known."""
        store = self.store
        is_purged = self.call.key.namespace in store.purged
        return store.has_kubelets and not is_purged and self.has_all_changes(store.start, until)

    def list_earlier(self) -> Sequence[Call]:
        """Return the last writes for the same key."""
        return self._writes[max(0, self._position - NEIGHBOURS) : self._position]

    def find_next_write(self) -> Call | None:
        """Return the write for the same key that follows, unless it is too late for the same sync."""
        following = self._writes[self._position + 1 : self._position + 2]
        return next((other for other in following if may_share_sync(self.call, other, self.store)), None)

    def seems_steady(self, resource: Resource, key: Key, until: float) -> bool:
        """Whether the logs have no write of an object from the oldest cache up to a time."""
        recent = self.store.list_recent(resource, key, self.since, until)
        # A later call may name a version from before the logs, whose time is known only vaguely.
        written = [version for version in recent if version.lack != NO_START or version.call.began < until]
        return not (self._has_holes or self._predates_logs) and all(version.ended < self.since for version in written)

    def find_steady_period(self, resource: Resource, key: Key, *fields: Field) -> tuple[float, float]:
        """Return the times between which no logged write has changed some fields that the sync has read."""
        calls = [version.call for version in self.store.list_versions(resource, key)]
        changes = [call for call in calls if overlap(fields, list_changed(call))]
        last = max((call.ended for call in changes if call.began < self._until), default=-inf)
        if self._has_holes or last >= self.since:
            raise Undetermined
        following = min((call.began for call in changes if call.began >= self._until), default=inf)
        return last, following - self.store.settings.skew_s

    def iter_earlier_witnesses(self) -> Iterator[Evidence]:
        """Yield the evidence for the last accepted writes to the same path, the nearest first."""
        return self._iter_witnesses(reversed(self.list_earlier()))

    def iter_earlier_statuses(self) -> Iterator[Evidence]:
        """Yield the evidence for the last accepted statuses of the synced object, the nearest first."""
        for other in reversed(self.list_earlier()):
            if other.is_accepted and other.release and other.subresource == "status":
                yield Evidence(self.store, other, self._writes, is_presumed=self.is_presumed)

    def iter_later_witnesses(self) -> Iterator[Evidence]:
        """Yield the evidence for the next accepted writes to the same path."""
        return self._iter_witnesses(self._writes[self._position + 1 : self._position + NEIGHBOURS])

    def _iter_witnesses(self, calls: Iterable[Call]) -> Iterator[Evidence]:
        path = self.call.path
        for other in calls:
            if other.is_accepted and other.release and other.path == path:
                yield Evidence(self.store, other, self._writes, is_presumed=self.is_presumed)

    def _may_lack_edits(self, resource: Resource) -> bool:
        hidden = self._filter.find_hidden_edits([resource.plural])
        self.hidden_edit = self.hidden_edit or hidden
        self.doubts += bool(hidden)
        return self._may_lack_writes or bool(hidden)

    def _make_cache(self) -> Cache:
        return Cache(self.store, self.release, self.call.key.namespace, self.since, self._until, {})

    def _is_confirmed(self, versions: Sequence[Version]) -> bool:
        """Whether each recent version was replaced by an update that names it, so that no write can still have been in flight."""
        first, last = (
            bisect_left(versions, time, key=attrgetter("began")) for time in (self.call.began - UNLOGGED_S, self._until)
        )
        chain = versions[max(0, first - 1) : last + 1]
        return (
            0 < last < len(versions)
            and all(new.lack or old.low == new.call.base for old, new in pairwise(chain))
            and not versions[last].lack
        )

    def _is_followed(self, pod: Object | None) -> bool:
        """Whether the logs have the client that writes a pod next. A policy may omit it, or it may use another API server."""
        if node := at(pod, *NODE_NAME):
            return node in self.store.reporting_nodes and (PODS, "") in self.store.written
        return pod is None or (PODS, "binding") in self.store.written

    def _is_new(self, key: Key, states: Sequence[Object | None]) -> bool:
        """Whether an object has no versions from before the logs. Only one in a namespace is named with its uid."""
        if self.store.has_start(key.namespace):
            return True
        return bool(key.namespace) and all(state["metadata"]["uid"] in self.store.created for state in states if state)


def index_by_uid(value: Object) -> list[str]:
    """The index for an object of which a write names only the uid."""
    return [value["metadata"].get("uid", "")]


def _have_first_spec(states: Sequence[Object | None], fields: Iterable[Field]) -> bool:
    """Whether some fields have not changed since the creation of a workload, whose generation counts the changes of its spec."""
    are_first = all((at(state, *TEMPLATE) or at(state, *JOB_TEMPLATE)) and at(state, *GENERATION) == 1 for state in states)
    return bool(states) and are_first and all(field[:1] == SPEC for field in fields)


def _recover(versions: Iterable[Version], fields: Sequence[Field]) -> Iterator[Object | None]:
    """Yield the values of some versions, the newest first, if some fields of them are known. A first spec has no earlier one."""
    later = None
    for version in versions:
        if not version.lack or ((known := version.knowledge) and known.has(*fields)):
            later = version.value
        elif at(later, "metadata", "uid") != at(version.value, "metadata", "uid") or not _have_first_spec([later], fields):
            raise Undetermined
        yield later
