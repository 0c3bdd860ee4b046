"""All versions of all objects in a recording, with indexes, and with what is known about their completeness.

Caches (caches.py) are cut from it. Completeness is decided for each object and each query: a recording that starts late still has
all pods of an owner or a namespace whose creation it shows.
"""

from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Callable, Container, Hashable, Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise, takewhile, zip_longest
from math import inf
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.edges import FIRST_NAMESPACE
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import LABELS, OWNERS, Field
from kubeproof.conformance.systems.kubernetes.objects.sweeps import Sweeps
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation.addresses import Listings, index_addresses
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.knowledge import (
    SELF_WRITTEN,
    is_creation,
    prepend_origin,
    spread_knowledge,
)
from kubeproof.conformance.systems.kubernetes.write_validation.versions import (
    NO_BODY,
    NO_REACTION,
    NO_START,
    NO_WRITE,
    TYPES,
    Clean,
    Timeline,
    Version,
    derive_versions,
    make_stand_in,
)
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    ENDPOINTS,
    NAMESPACES,
    NODES,
    PODS,
    REPLICA_SETS,
    SERVICES,
    Object,
    Resource,
)
from kubeproof.impl.client.view import Index, Key, key_of

Digest = Callable[[Object], object]
"""Returns the part of an object that a controller reads."""
PERIODS_S = (60, 2)
"""Indexes are narrowed to the objects of such periods, so that a query does not pay for those of other times."""
SUSPICION_S = 300
"""For so long around a write that is missing, others may be missing without a trace."""
MANY_UNLOGGED = 3
"""So many missing writes suggest that a whole log is missing. Fewer affect only their namespaces."""
IN_FLIGHT_S = 2
"""Concurrent requests end at most so far apart."""
OVERTAKING_S = 1
"""A reaction is rarely logged longer than this before its cause."""
SILENCE_S = 60
SILENT_PODS = 3
"""If so many pods of a node get no status and none does, its kubelet may use an API server whose log is missing."""
UNKNOWN = object()
"""With a namespace, the value under which every index has the objects whose content is not recorded."""
UNKNOWN_OLD = object()
"""The same for those from before the recording, which no later owner or namespace has."""
_get_began = attrgetter("began")


class Summary(NamedTuple):
    """What a later segment of a recording needs of the earlier ones."""

    versions: dict[tuple[Resource, Key], Version]
    created: set[str]
    resources: list[Resource]


class Store:
    """The history that some calls show. They must be in the order of their ends."""

    def __init__(
        self, calls: Sequence[Call], settings: Settings, before: Summary | None = None, clean: Clean = lambda version: version
    ) -> None:
        before = before or Summary({}, set(), [])
        self.calls = calls
        self.settings = settings
        self.created = before.created
        """The uids of the objects whose creation is recorded, and the names of such namespaces."""
        self.kinds: dict[tuple[str, str], tuple[Resource, bool]] = {}
        """By apiVersion and kind, the collection and whether it has namespaces."""
        self.listed_since = min(settings.listed.values(), default=inf)
        """The time whose state a snapshot has."""
        self.start = max(settings.edges.start, settings.common_time[0])
        """The time from which on all writes are recorded."""
        if self.start == -inf and calls:
            self.start = calls[0].ended
        self.has_owners = any(at(call.response, "metadata", "ownerReferences") for call in calls)
        self.written = {(call.resource, call.subresource) for call in calls if call.method != "GET"}
        """What the audit policy does not omit."""
        self.reporting_nodes: set[str] = set()
        """The nodes whose kubelets have written the status of a pod."""
        self.has_conflicts = any(call.code == 409 for call in calls)
        self.unnamed = {(call.resource, call.key.namespace) for call in calls if call.code == 201 and not call.key.name}
        """The collections and namespaces in which an object was created under an unknown name."""
        self.purged = {call.key.namespace for call in calls if call.method == "DELETE" and not call.key.name}
        """The namespaces in which objects may have been deleted without being named."""
        self._unlogged: list[tuple[float, str]] = []
        """The times and namespaces of the versions that prove that requests are missing."""
        self._objects: dict[Resource, dict[str, dict[Key, list[Version]]]] = {}
        self._logged = {*before.resources}
        self._unknown_owners: dict[tuple[str, Field], float] = defaultdict(lambda: -inf)
        """By namespace, until when the labels or the owners of an object are unknown."""
        self._unknown_changes: dict[str, list[float]] = defaultdict(list)
        self._indexes: dict[tuple[Resource, Index], dict[Hashable, list[Key]]] = {}
        self._periods: dict[Hashable, list[Key]] = {}
        self._distinct: dict[Hashable, list[Version]] = {}
        self._clean = clean
        self._service_purges: dict[str, list[Call]] = defaultdict(list)
        """By namespace, the deletions of collections of Services."""
        for call in calls:
            if call.resource == SERVICES and call.method == "DELETE" and not call.key.name and call.is_accepted:
                self._service_purges[call.key.namespace].append(call)
        timeline = Timeline(calls)
        groups = _group_by_object(calls, before.versions)
        for resource, key in sorted(groups, key=lambda name: name[0] == ENDPOINTS):
            own = groups[resource, key]
            if resource == ENDPOINTS and not settings.is_complete:
                own += self._list_silent_deletions(key)
            if versions := derive_versions(own, timeline, before.versions.get((resource, key)), self._vet):
                self._add(resource, key, versions)
                if own:
                    self._logged.add(resource)
        self._unlogged.sort()
        self._sweep_starts = _find_sweep_starts(calls)
        self._disturbances = sorted([*settings.disturbances, *[call.ended for call in calls if self._shows_disturbance(call)]])
        self.has_kubelets = settings.is_complete or self._doubt_silent_nodes()
        """Whether the recording has any status of a pod from a kubelet."""

    def _vet(self, version: Version) -> Version:
        """Return a version without an invalid value, and with a lack if a write from before the recording may replace it."""
        call = version.call
        if version.value and self.settings.edges.may_lack_reactions(call.resource.plural, call.began, call.ended):
            version.lack = version.lack or NO_REACTION
        return self._clean(version)

    def _list_silent_deletions(self, key: Key) -> list[Call]:
        """Return the deletions of Endpoints that the API server makes when it removes their Service. They are not audited."""
        versions = self.list_versions(SERVICES, key)
        codes = {version.call: 200 for version in versions if not version.value and not version.lack}
        # The deletion of a collection may have hit a Service that the recording has not mentioned before.
        for call in self._service_purges[key.namespace]:
            is_unseen = not any(version.value and version.began < call.began for version in versions)
            if is_unseen and _may_hit(call, key):
                codes.setdefault(call, 500)
        return [
            Call(call.place, "", "DELETE", ENDPOINTS, key, "", None, code, {"metadata": {}}, call.began, call.ended)
            for call, code in codes.items()
        ]

    def _shows_disturbance(self, call: Call) -> bool:
        """Whether a request has timed out, or its conflict proves that a cache lags by nearly as much as is assumed."""
        if call.code == 409 and call.sender and call.method == "PUT":
            long_before = call.began - 0.8 * self.settings.lag_s
            return 0 < call.base < read_revision(self.find_value(call.resource, call.key, long_before))
        return call.code in (503, 504)

    def _doubt_silent_nodes(self) -> bool:
        """Mark the pods of each node whose kubelet is missing from the recording. Return whether any kubelet is present."""
        reporting = self.reporting_nodes
        bindings = defaultdict(list)
        for key in self.list_keys(PODS):
            for version in self.list_versions(PODS, key):
                if node := at(version.value, "spec", "nodeName"):
                    if version.call.subresource == "binding":
                        bindings[node].append(version)
                    elif version.call.subresource == "status" and not version.call.sender:
                        reporting.add(node)
        for node, versions in bindings.items():
            if node not in reporting and len(versions) >= SILENT_PODS and not self._are_unattended(versions):
                for version in versions:
                    version.lack = "the kubelet's writes"
        return bool(reporting)

    def _are_unattended(self, bindings: Iterable[Version]) -> bool:
        """Whether later responses show that no kubelet has taken up some pods, although it has had the time."""
        waited_s = 0.0
        for binding in bindings:
            for version in self.list_versions(PODS, binding.call.key):
                pod = version.call.response
                if at(pod, "metadata", "uid") != at(binding.value, "metadata", "uid") or not at(pod, "status"):
                    continue
                if at(pod, "status", "startTime") or at(pod, "status", "phase") in ("Running", "Succeeded"):
                    return False
                waited_s = max(waited_s, version.call.began - binding.ended)
        return waited_s > self.settings.lag_s

    def _add(self, resource: Resource, key: Key, versions: list[Version]) -> None:
        first = versions[0]
        # The version that a first update has replaced has no known start, and neither has one from an earlier segment.
        is_unknown = first.began > -inf or (first.lack == NO_START and first.value is None)
        if is_unknown and not is_creation(first.call) and not self.settings.is_complete:
            prepend_origin(versions, self.start)
        if any(version.lack for version in versions):
            spread_knowledge(versions)
            if resource in (PODS, REPLICA_SETS, CONTROLLER_REVISIONS):
                self._note_unknown_owners(key.namespace, versions)
        self._objects.setdefault(resource, {}).setdefault(key.namespace, {})[key] = versions
        may_be_unlogged = resource in SELF_WRITTEN or (resource.plural, key.namespace) in self.settings.filter.unlogged_updates
        began = -inf
        for version in versions:
            began = version.began = max(began, version.began)
            if version.lack == NO_WRITE and not may_be_unlogged:
                self._unlogged.append((version.ended, key.namespace))
            if version.lack and not version.value and resource in (PODS, REPLICA_SETS):
                insort(self._unknown_changes[key.namespace], version.began)
            if version.value and not version.lack and is_creation(version.call):
                self.created.add(key.name if resource == NAMESPACES else str(version.value["metadata"].get("uid")))
        if resource == PODS and (PODS, "eviction") not in self.written:
            evicted = [new for old, new in pairwise(versions) if _is_evicted(new) and not old.lack and not _is_evicted(old)]
            self._unlogged += [(version.ended, key.namespace) for version in evicted if not self.settings.is_complete]
        if isinstance(value := first.value, dict):
            self.kinds[str(value.get("apiVersion")), str(value.get("kind"))] = resource, bool(key.namespace)

    def _note_unknown_owners(self, namespace: str, versions: Sequence[Version]) -> None:
        """Note until when an object from before the recording may have been in other selections than its stand-in."""
        if is_creation(versions[0].call):
            return
        for old, new in takewhile(lambda pair: pair[0].lack, zip_longest(versions, versions[1:])):
            if known := old.knowledge:
                fields = [field for field in (LABELS, OWNERS) if not known.has(field)]
            else:
                fields = [LABELS, OWNERS] if new and _may_change_owner(new.call) else []
            for field in fields:
                self._unknown_owners[namespace, field] = max(new.ended if new else inf, self._unknown_owners[namespace, field])

    def summarize(self, time: float) -> Summary:
        """Return the state that the calls before a time have left."""
        latest = {}
        for resource in self._objects:
            for key in self.list_keys(resource):
                past = [version for version in self.list_versions(resource, key) if version.call.ended < time]
                if past and (past[-1].value or past[-1].lack):
                    latest[resource, key] = replace(past[-1], began=-inf)
        return Summary(latest, self.created, sorted(self._logged))

    def find_lack(self, time: float, namespace: str) -> str:
        """Return why any object of a namespace may have had versions around a time that the recording lacks, or ""."""
        first = bisect_left(self._unlogged, (time - SUSPICION_S, ""))
        near = [where for when, where in self._unlogged[first : first + MANY_UNLOGGED] if when < time + SUSPICION_S]
        if namespace in near or len(near) == MANY_UNLOGGED:
            return "objects change without a logged request: add the audit logs of all API servers"
        since, until = self.settings.common_time
        if not since <= time <= until:
            return "the log of an API server does not cover this time"
        return self.settings.lack

    def has_unknown_change(self, namespace: str, since: float, until: float) -> bool:
        """Whether a pod or a ReplicaSet whose content is not recorded was written between two times, or is later moved."""
        return self.has_unknown_owners(namespace, since) or _has_between(self._unknown_changes.get(namespace, ()), since, until)

    def has_unknown_owners(self, namespace: str, time: float, fields: Iterable[Field] = (LABELS, OWNERS)) -> bool:
        """Whether an object is first mentioned after a time, by a write that may have taken it from its owner."""
        return any(time < self._unknown_owners[namespace, field] for field in fields)

    def is_unchanged(self, resource: Resource, key: Key, time: float) -> bool:
        """Whether a snapshot shows that an object has had no write up to a time, whatever the policy omits."""
        recent = self.list_recent(resource, key, time, time) if self.settings.filter.unchanged else []
        return bool(recent) and self.settings.filter.is_unchanged(at(recent[0].value, "metadata", "uid"), time)

    def is_silent(self, node: str) -> bool:
        """Whether no request mentions a node, although others send heartbeats for longer than the node controller waits."""
        live = self.settings.live_nodes
        is_long = self.calls[-1].ended - self.calls[0].ended > SILENCE_S
        return is_long and bool(live) and node not in live and not self.list_versions(NODES, Key("", node))

    def is_near_end(self, call: Call) -> bool:
        """Whether requests that were concurrent with a call may have ended too late to be recorded."""
        return not self.settings.is_complete and call.ended > self.calls[-1].ended - IN_FLIGHT_S

    def may_lack_past(self, call: Call) -> bool:
        """Whether the cache of a call may be older than the recording, and no creation tells what it had."""
        if self.has_start(call.key.namespace):
            return False
        return call.began < self.settings.edges.start + self.settings.lag_s

    def is_cut_from_cause(self, call: Call) -> bool:
        """Whether the logs were cut so soon after a call that an unlogged cause is likelier than a mistake."""
        edges = self.settings.edges
        is_emptied = call.key.namespace in edges.terminating and edges.may_lack_cause(call.began, call.key.namespace)
        return is_emptied or call.ended > edges.end - OVERTAKING_S

    def may_lack_cause(self, call: Call) -> bool:
        """Whether a call may react to a write that was logged too late. In an excerpt, only a concurrent write suggests that."""
        edges = self.settings.edges
        # The scheduler and the controllers of nodes and volumes read the pods of all namespaces.
        is_local = call.key.namespace and call.sender != SCHEDULER
        namespaces = [call.key.namespace] if is_local else ["", *edges.terminating]
        if any(edges.may_lack_cause(call.began, namespace) for namespace in namespaces):
            return True
        if not self.is_near_end(call):
            return False
        first = bisect_left(self.calls, call.began, key=attrgetter("ended"))
        return any(other is not call and other.method != "GET" and other.began < call.ended for other in self.calls[first:])

    def get_decision_time(self, call: Call) -> float:
        """Return the earliest time at which the sender of a write may have decided on it."""
        return self._sweep_starts.get(call, call.began)

    def is_disturbed(self, time: float) -> bool:
        """Whether caches may have lagged more than usual at a time."""
        return self.has_unbounded_lag(time) or bool(self._list_last_renewals(time))

    def find_longest_lag(self, time: float) -> float:
        """Return how far caches are assumed to lag at a time. A former leader may have been paused since its last renewal."""
        settings = self.settings
        pauses = [time - renewal + settings.lag_s for renewal in self._list_last_renewals(time)]
        return max([settings.longest_lag_s if self.has_unbounded_lag(time) else settings.lag_s, *pauses])

    def _list_last_renewals(self, time: float) -> list[float]:
        settings = self.settings
        return [last for last, taken in settings.takeovers if -settings.lag_s < time - taken <= settings.longest_lag_s]

    def has_unbounded_lag(self, time: float) -> bool:
        """Whether a restart, a timeout or a pause may have held caches back for even longer than is assumed."""
        return _has_between(self._disturbances, time - self.settings.longest_lag_s, time + self.settings.lag_s)

    def has_any(self, resource: Resource) -> bool:
        """Whether the recording mentions a collection. An audit policy may omit it altogether."""
        return resource in self._logged or self.settings.is_complete

    @cached_property
    def collection_deletions(self) -> dict[str, list[Call]]:
        """The deletions of whole collections by their namespace, also those that have failed."""
        found = defaultdict[str, list[Call]](list)
        for call in self.calls:
            if call.method == "DELETE" and not call.key.name:
                found[call.key.namespace].append(call)
        return found

    @cached_property
    def listed_addresses(self) -> Listings:
        """The addresses that Endpoints and EndpointSlices have listed for each pod, at times for which no log is missing."""
        covered = [call for call in self.calls if not self.find_lack(call.began, call.key.namespace)]
        return index_addresses(covered, self.settings.custom)

    def has_start(self, scope: Hashable) -> bool:
        """Whether the recording has the creation of a namespace, of the owner with a uid, or of the whole cluster."""
        return scope in self.created or self._starts_with_cluster or self.settings.is_complete

    @cached_property
    def _starts_with_cluster(self) -> bool:
        namespaces = {call.key.namespace for call in self.calls if call.is_accepted and is_creation(call)}
        return self.created >= {FIRST_NAMESPACE, *namespaces} - {""}

    def is_listed(self, resource: Resource, namespace: str, since: float) -> bool:
        """Whether a snapshot rules out unknown objects in a namespace, or with "" in all, from a time on."""
        return self.settings.listed.get((resource, namespace), inf) < since

    def lacks_start(self) -> bool:
        """Whether a snapshot would add objects, or prove that there are no more."""
        is_listed = any(resource == PODS for resource, _ in self.settings.listed.keys() - self.settings.presumed)
        return not self.has_start("") and not is_listed

    def list_keys(self, resource: Resource, namespace: str | None = None) -> Iterable[Key]:
        """Return the keys of the objects that a collection has ever had, in one namespace or in all."""
        spaces = self._objects.get(resource, {})
        return [key for keys in spaces.values() for key in keys] if namespace is None else spaces.get(namespace, ())

    def list_versions(self, resource: Resource, key: Key, digest: Digest | None = None) -> Sequence[Version]:
        """Return the versions of an object, the oldest first. Of a run of versions with one digest, the first stands for all."""
        try:
            versions = self._objects[resource][key[0]][key]
        except KeyError:
            return ()
        if digest is None:
            return versions
        distinct = self._distinct.get((resource, key, digest))
        if distinct is None:
            digests = [None, *[(version.lack, version.unknown, version.value and digest(version.value)) for version in versions]]
            distinct = [version for index, version in enumerate(versions) if digests[index + 1] != digests[index]]
            self._distinct[resource, key, digest] = distinct
        return distinct

    def has_state(self, resource: Resource, key: Key) -> bool:
        """Whether a cache can have an object at any time."""
        return any(version.value for version in self.list_versions(resource, key))

    def list_recent(
        self, resource: Resource, key: Key, since: float, until: float, digest: Digest | None = None
    ) -> list[Version]:
        """Return the versions that may have been the latest between two times, the newest first."""
        versions = self.list_versions(resource, key, digest)
        index = bisect_left(versions, until, key=_get_began)
        recent = []
        while index:
            index -= 1
            recent.append(version := versions[index])
            if version.ended < since:
                break
        return recent

    def find_value(self, resource: Resource, key: Key, time: float) -> Object | None:
        """Return the last state of an object that was certainly stored before a time."""
        recent = self.list_recent(resource, key, time, time)
        return recent[-1].value if recent and recent[-1].ended < time else None

    def select_keys(self, resource: Resource, index: Index, value: Hashable, since: float, until: float) -> list[Key]:
        """Return at least the keys that an index has had under a value between two times, in their order."""
        if (resource, index) not in self._indexes:
            self._indexes[resource, index] = self._build_index(resource, index)
        keys = self._indexes[resource, index].get(value)
        if not keys:
            return []
        for period_s in PERIODS_S:
            start = since - since % period_s
            end = until + period_s - until % period_s
            query = resource, index, value, start, end
            if query not in self._periods:
                self._periods[query] = [key for key in keys if _may_exist(self.list_versions(resource, key), start, end)]
            keys = self._periods[query]
        return keys

    def _build_index(self, resource: Resource, index: Index) -> dict[Hashable, list[Key]]:
        built = defaultdict(list)
        for key in sorted(self.list_keys(resource)):
            values: set[Hashable] = set()
            for version in self.list_versions(resource, key):
                if version.value:
                    values.update(index(version.value))
                    if version.lack == NO_BODY and _may_be_adopted(version):
                        values |= {(UNKNOWN, key.namespace), (UNKNOWN, "")}
                elif version.lack and version.call.body and version.call.method == "POST" and not version.call.subresource:
                    values.update(index(make_stand_in(version.call)))
                elif version.lack:
                    is_new = is_creation(version.call) or is_creation(self.list_versions(resource, key)[0].call)
                    marker = UNKNOWN if is_new or self.has_start("") else UNKNOWN_OLD
                    values |= {(marker, key.namespace), (marker, "")}
            for value in values:
                built[value].append(key)
        return built


def _find_sweep_starts(calls: Iterable[Call]) -> dict[Call, float]:
    """Return the writes that continue a sweep, each with its start."""
    sweeps = Sweeps()
    writes = (call for call in calls if call.method != "GET")
    starts = ((call, sweeps.date_write(call.sender, call.resource.plural, call.began, call.ended)) for call in writes)
    return {call: start for call, start in starts if start < call.began}


def _is_evicted(version: Version) -> bool:
    return any(at(condition, "reason") == "EvictionByEvictionAPI" for condition in items(version.value, "status", "conditions"))


def _may_be_adopted(version: Version) -> bool:
    """Whether a write without a body may have given an object other labels or owners than its last known ones."""
    call = version.call
    return call.resource in (PODS, REPLICA_SETS, CONTROLLER_REVISIONS) and call.body is None and _may_change_owner(call)


def _may_hit(purge: Call, key: Key) -> bool:
    """Whether the deletion of a collection may have deleted an object."""
    if purge.response and "items" in purge.response:
        return any(key_of(item) == key for item in purge.response["items"] or ())
    return True


def _may_change_owner(call: Call) -> bool:
    if call.method != "PATCH" or call.subresource:
        return call.method == "PUT" and not call.subresource and not call.sender
    if call.body is None:
        return True
    if isinstance(call.body, list):
        return any(str(at(operation, "path")).startswith("/metadata") for operation in call.body)
    return any(name in (at(call.body, "metadata") or ()) for name in ("labels", "ownerReferences"))


def _has_between(times: Sequence[float], since: float, until: float) -> bool:
    return bisect_left(times, since) < bisect_left(times, until)


def _may_exist(versions: Sequence[Version], since: float, until: float) -> bool:
    last = versions[-1]
    return versions[0].began < until and bool(last.value or last.lack or last.ended >= since)


def _group_by_object(calls: Iterable[Call], existing: Iterable[tuple[Resource, Key]]) -> dict[tuple[Resource, Key], list[Call]]:
    groups: dict[tuple[Resource, Key], list[Call]] = defaultdict(list)
    known: dict[tuple[Resource, str], dict[Key, None]] = defaultdict(dict)
    for resource, key in existing:
        groups[resource, key] = []
        known[resource, key.namespace][key] = None
    for call in calls:
        neighbours = known[call.resource, call.key.namespace]
        if call.key.name or call.method == "POST":
            key = call.key if call.key.name else call.key._replace(name=f"(unnamed {call.place})")
            neighbours[key] = None
            groups[call.resource, key].append(call)
        elif call.method == "DELETE" and call.is_accepted:
            keys: Iterable[Key] = neighbours
            # Without its response, a deletion of a collection may have had a selector. The namespace controller uses none.
            deletion = call if call.sender else replace(call, code=500)
            if call.response and "items" in call.response:
                for read in _list_first_reads(call, neighbours):
                    neighbours[read.key] = None
                    groups[call.resource, read.key].append(read)
                keys = [key for item in call.response["items"] or () if (key := key_of(item)) in neighbours]
                deletion = call
            for key in keys:
                groups[call.resource, key].append(deletion)
    return groups


def _list_first_reads(purge: Call, known: Container[Key]) -> list[Call]:
    """Return a read of each unknown object in the response to the deletion of a collection, which lists before it deletes."""
    type_ = TYPES.get(purge.resource)
    if type_ is None or at(purge.response, "kind") != f"{type_['kind']}List":
        return []
    return [
        Call(purge.place, "", "GET", purge.resource, key_of(item), "", None, 200, type_ | item, purge.began, purge.began)
        for item in items(purge.response, "items")
        if key_of(item) not in known
    ]
