"""Tracks for each object what logs do not show, so that the rules about controllers draw no conclusion from missing data.

These rules (kubernetes/rules/) assume that they see the whole cluster. But logs start in the middle, and omit some kinds or
bodies: a ReplicaSet may seem to have too few pods only because the others were created earlier. `RecordedStore` sees each
query of a rule, and tells three cases apart:

- The logs have all that it asks for. An object is known from its first full response on.
- They have the objects, but may lack a recent version of one. The rule gets the known versions, and its `Reading` has a doubt.
- They may lack whole objects. The query raises `Unrecorded`, unless the rule says that further objects would excuse nothing.
"""

from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from math import inf
from typing import NamedTuple, NoReturn

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.objects.edges import FIRST_NAMESPACE
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, has, is_active, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.partial import Knowledge, guard_fields
from kubeproof.conformance.systems.kubernetes.objects.states import (
    IN,
    OF,
    ON,
    Key,
    Store,
    Unrecorded,
    Version,
    iter_version_chain,
    make_object_key,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS, Write

_INDEXES = {"namespaces": IN, "nodes": ON}
_POD_COUNTS = {
    "replicasets": ("replicas",),
    "replicationcontrollers": ("replicas",),
    "statefulsets": ("replicas",),
    "daemonsets": ("currentNumberScheduled", "numberMisscheduled"),
    "jobs": ("active", "terminating"),
}
"""The fields in the status of a workload that add up to the number of its pods."""


class Start(NamedTuple):
    """What snapshots show of the start of the logs: `objects` by kind and key, with None for one of which no field is known.

    These are all objects of some `scopes`: a kind, and a namespace or "". Each says whether that is certain, or only presumed.
    """

    objects: Mapping[tuple[str, Key], Knowledge | None] = {}
    scopes: Mapping[tuple[str, str], bool] = {}


class Reading(Struct, gc=False):
    """What one run of a rule has read, in the states from the number `observed` on. The rule is `monotone` in some kinds."""

    observed: int = 0
    monotone: Collection[str] = ()
    queries: list[tuple[str, Collection[Key]]] = []
    """The kind and the objects of each query that has succeeded."""
    doubt: tuple[str, Key] | None = None
    """An object of which the logs may lack a version."""
    partial: str = ""
    """A kind of which the logs may lack objects, and in which the rule is monotone."""
    presumed: str = ""
    """A kind of which a snapshot is only presumed to have all objects."""
    missing: str = ""
    """A kind of which a query has failed. The rule may have continued with its other demands."""
    stand_in: str = ""
    """A kind of which the rule has read a field that is unknown."""
    has_snapshot: bool = False
    """Whether only a snapshot has shown that a query is complete."""
    seeks_excuse: bool = False
    """Whether the write has broken the rule already, so that an assumption can only lead to a doubt."""

    @property
    def is_certain(self) -> bool:
        """Whether the logs have all versions and fields that the rule has requested."""
        return not (self.doubt or self.missing or self.stand_in)


class RecordedStore(Store):
    """The store of the objects that logs contain, which notes each query in its `reading`.

    All objects of a kind are known after a list, or if the logs start with the cluster. Otherwise a query is complete only for
    a namespace, owner or node that was created in the logs, and for a workload that accounts for its dependents.
    """

    def __init__(self, audited: Audited) -> None:
        super().__init__()
        self.reading = Reading()
        self.listed: set[str] = set()
        self.watched: set[str] = set()
        self.trimmed: set[str] = set()
        """The kinds with a version that lacks some of its content."""
        self.scopes: dict[tuple[str, str], bool] = {}
        """As in `Start`."""
        self.miscounted: dict[Key, float] = {}
        """The pods of a `Start` that may have been more or less active or ready, each with the first state that tells."""
        self.reduced: set[str] = set()
        """The kinds of which a recording has objects without their content. The items of a list come before that list."""
        self.audited = audited
        self.is_only_watched = False
        """Whether a watch has the current write, and no audit log has its request."""
        self._created: set[tuple[str, str]] = set()
        """The indexes and values of the live objects whose creation is in the logs."""
        self._accounted: defaultdict[str, dict[str, int]] = defaultdict(dict)
        """By kind and by the UID of an older workload, the number of the state since which all its dependents are known."""
        self._namespaces: set[str] = set()
        """Those whose creation the logs have, even if they were deleted long ago."""
        self._uncertain: defaultdict[str, dict[Key, float]] = defaultdict(dict)
        """By kind, the objects of which a version is unknown, each with the number of the first state that is known again."""
        self._unindexed: defaultdict[tuple[str, bool], dict[str, set[str]]] = defaultdict(dict)
        """The uncertain objects of which no version is known, so that they may have any owner or node: by their kind and
        whether they were created or adopted in the logs, the names in each namespace."""
        self._resolved: deque[tuple[float, str, Key]] = deque()
        self._lines: dict[tuple[str, str], tuple[int, str]] = {}
        """The place and the kind of each version that a cache may have, by UID and resourceVersion."""

    @property
    def has_requests(self) -> bool:
        """Whether an audit log may tell the sender and the time of the current write. One that lacks it cannot excuse it."""
        return not self.is_only_watched and bool(self.audited.with_bodies or self.audited.without_bodies)

    def note_line(self, kind: str, value: Object, place: int) -> None:
        """Record the line that has this version of an object."""
        self._lines[_identify(value)] = place, kind

    def find_line(self, value: Object) -> tuple[int, str] | None:
        """Return the place and the kind of a version that a cache may have."""
        return self._lines.get(_identify(value))

    # ---- what the logs have

    def note_creation(self, write: Write) -> None:
        """Record a creation. The logs then have everything that belongs to the new object."""
        self._created.add((OF, uid(write.value)))
        if write.kind in _INDEXES:
            self._created.add((_INDEXES[write.kind], name(write.value)))
        if write.kind == "namespaces":
            self._namespaces.add(name(write.value))
        elif namespace(write.value) and namespace(write.value) not in self._namespaces and not self.audited.is_test:
            self._namespaces.discard(FIRST_NAMESPACE)
        if write.actor in WORKLOADS and _is_first_revision(write.value):
            self._accounted[write.kind][controller(write.value)] = 0

    def note_status(self, version: Version, observed: int) -> None:
        """Compare the pods that a workload's controller reports with the known ones. If it has no more, all are known.

        It has certainly counted a pod that all caches have `observed`, and that is older than its previous report.
        """
        write = version.write
        owner = uid(write.value)
        if write.kind not in _POD_COUNTS or self.is_created(OF, owner) or owner in self._accounted["pods"]:
            return
        reported = sum(at(write.value, "status", field) or 0 for field in _POD_COUNTS[write.kind])
        known = self.active[owner, True] + self.active[owner, False]
        if reported > known:
            return
        reports = [earlier.number for earlier in iter_version_chain(version.previous) if earlier.write.actor == write.actor]
        # The first reports may omit pods that the controller has created just before the logs start.
        if min(reports, default=inf) > observed and known < _count_wanted(write.value):
            return
        since = min(observed, max(reports, default=0))
        keys = [key for key in self.index.get(("pods", OF, owner), ()) if not self.is_unknown("pods", key)]
        if reported <= sum(_is_active_since(self.latest["pods"][key], owner, since) for key in keys):
            self._accounted["pods"][owner] = version.number

    def is_created(self, index: str, value: str) -> bool:
        """Whether the logs have the creation of a namespace, an owner or a node, or that of the cluster."""
        return (index, value) in self._created or FIRST_NAMESPACE in self._namespaces

    def mark_unknown(self, kind: str, key: Key, until: float = inf, *, is_new: bool = False) -> None:
        """Mark an object as unknown in all states before the one with the number `until`."""
        is_recorded = kind in self.listed or kind in self.reduced or kind in self.audited.with_bodies
        if not is_recorded and key not in self.latest[kind] and self._find_scope(kind, key[0]) is None:
            return  # nothing is known of this kind
        self._uncertain[kind][key] = until
        scope, own_name = key
        if until == inf:
            if is_new or key not in self.latest[kind]:
                self._unindexed[kind, is_new].setdefault(scope, set()).add(own_name)
            return
        self._resolved.append((until, kind, key))
        for unindexed in self._unindexed[kind, True], self._unindexed[kind, False]:
            if scope in unindexed:
                unindexed[scope].discard(own_name)
                if not unindexed[scope]:
                    del unindexed[scope]

    def mark_all_unknown(self) -> None:
        """Mark as unknown all objects that are known only from audit logs."""
        self._created.clear()
        self._namespaces.clear()
        self._accounted.clear()
        self.scopes.clear()
        for kind in self.latest.keys() - self.listed:
            for key in [key for key, version in self.latest[kind].items() if version.write.new]:
                self.mark_unknown(kind, key)

    def is_unknown(self, kind: str, key: Key) -> bool:
        """Whether the latest version of an object is unknown."""
        return self._uncertain[kind].get(key) == inf

    def is_known_since(self, kind: str, key: Key, number: int) -> bool:
        return self._uncertain[kind].get(key, 0) <= number

    def is_creation(self, version: Version) -> bool:
        return version.write.old is None and (OF, uid(version.write.value)) in self._created

    # ---- what a rule reads

    def guard(self, kind: str, known: Knowledge) -> Object:
        """Return an object that notes in the current reading when a rule reads one of its unknown fields."""

        def report() -> None:
            self.reading.stand_in = kind

        return guard_fields(known.value, known.unknown, report)

    def require(self, kind: str, index: str = "", value: str = "", among: Mapping[Key, object] | None = None) -> None:
        reading = self.reading
        if among is None:
            among = self.index.get((kind, index, value), {}) if index else self.latest[kind]
        presumed = reading.presumed
        if not self._has_all(kind, index, value):
            if kind not in reading.monotone:
                self._fail_query(kind)
            reading.partial = kind
        if kind in reading.monotone and reading.presumed != presumed:
            reading.presumed = presumed  # The objects that a snapshot may omit would excuse nothing.
            reading.partial = kind
        reading.queries.append((kind, among))
        if (
            kind == "pods"
            and index == OF
            and any(self.miscounted[key] > reading.observed for key in self.miscounted.keys() & among.keys())
        ):
            reading.stand_in = kind
        if reading.doubt is None and (uncertain := self._uncertain[kind]):
            doubted = [key for key in uncertain.keys() & among.keys() if uncertain[key] > reading.observed]
            if doubted:
                reading.doubt = kind, min(doubted)

    def require_object(self, kind: str, key: Key) -> None:
        if key in self.latest[kind]:  # Otherwise it is a query of absence.
            self.reading.queries.append((kind, (key,)))
        if self._uncertain[kind].get(key, 0) > self.reading.observed:
            if key not in self.latest[kind]:
                self._fail_query(kind)
            self.reading.doubt = kind, key

    def require_previous(self, write: Write, number: int) -> None:
        """Note a doubt unless the version that a write has replaced is known. Each rule reads it without a query."""
        uncertain = self._uncertain[write.kind]
        if uncertain and uncertain.get(key := make_object_key(write.value), 0) >= number:
            self.reading.doubt = write.kind, key

    def require_absence(self, kind: str, key: Key | None = None) -> None:
        self._confirm_absence(kind, key)
        self.reading.queries.append((kind, ()))

    def _confirm_absence(self, kind: str, key: Key | None) -> None:
        if key is not None and self.reading.doubt == (kind, key):
            return  # The state precedes the object's first response.
        if self._has_all(kind, IN, key[0]) if key else self._has_all(kind, "", ""):
            return
        if kind == "nodes" and kind in self.watched and not self.has_requests and key in self.latest[kind]:
            return  # As with a list, no cache is taken to be older than the first version in a watch.
        if key is None or kind != "nodes" or not self.reading.seeks_excuse or (ON, key[1]) not in self._created:
            self._fail_query(kind)
        self.reading.doubt = kind, ("", key[1])  # The state precedes the node's creation.

    def _fail_query(self, kind: str) -> NoReturn:
        self.reading.missing = kind
        raise Unrecorded(kind)

    def list_read(self, reading: Reading) -> list[Version]:
        """Return the latest versions of the objects that a rule has read."""
        queries = {id(keys): (kind, keys) for kind, keys in reading.queries}  # A rule repeats its queries for many states.
        read = dict.fromkeys((kind, key) for kind, keys in queries.values() for key in keys)
        return [self.latest[kind][key] for kind, key in read if key in self.latest[kind]]

    def _has_all(self, kind: str, index: str, value: str) -> bool:
        """Whether a version is known of each object that an index may have under a value."""
        is_new = (index, value) in self._created
        if index == OF and not is_new:
            is_new = self._accounted[kind].get(value, inf) <= self.reading.observed
        is_logged = kind in self.audited.with_bodies and (is_new or self.is_created(index, value))
        if not (kind in self.listed or is_logged or (self.scopes and self._is_in_snapshot(kind, index, value))):
            return False
        if self._may_include(self._unindexed[kind, True], index, value):
            return False
        # An object that is older than the logs belongs to nothing that is newer.
        return is_new or not self._may_include(self._unindexed[kind, False], index, value)

    def _is_in_snapshot(self, kind: str, index: str, value: str) -> bool:
        """Whether a snapshot has all objects that an index may have under a value."""
        is_certain = self._find_scope(kind, value if index == IN else self._find_namespace_of_workload(value))
        if is_certain is False:
            self.reading.presumed = kind
        self.reading.has_snapshot |= is_certain is not None
        return is_certain is not None

    def _find_scope(self, kind: str, namespace: str) -> bool | None:
        return self.scopes.get((kind, ""), self.scopes.get((kind, namespace)))

    def _find_namespace_of_workload(self, its_uid: str) -> str:
        return next((self.keys[kind, its_uid][0] for kind in WORKLOADS.values() if (kind, its_uid) in self.keys), "")

    def _may_include(self, namespaces: Collection[str], index: str, value: str) -> bool:
        """Whether an index may have objects of some namespaces under a value."""
        if not namespaces:
            return False
        if index == IN:
            return value in namespaces or "" in namespaces
        namespace = self._find_namespace_of_workload(value)
        return not namespace or namespace in namespaces

    @contextmanager
    def postpone(self, postponed: Iterable[Version], checked: int) -> Iterator[None]:
        """Show objects for a while as they were before some of their writes. The write with the number `checked` stays."""
        originals = []
        for first in sorted(postponed, key=lambda version: -version.number):
            old = first.write.old
            for version in iter_version_chain(self.latest[first.write.kind][first.key]):
                if first.number <= version.number < checked:
                    originals.append((version, version.write))
                    self._replace_write(version, version.write._replace(old=old, new=old))
        try:
            yield
        finally:
            for version, write in reversed(originals):
                self._replace_write(version, write)

    @contextmanager
    def substitute(self, actual: Write, other: Write) -> Iterator[None]:
        """Show the latest write of an object for a while as another one."""
        version = self.latest[actual.kind][make_object_key(actual.value)]
        original = version.write
        self._replace_write(version, other)
        try:
            yield
        finally:
            self._replace_write(version, original)

    def _replace_write(self, version: Version, write: Write) -> None:
        if write.kind == "pods" and self.latest["pods"][version.key] is version:
            for pod, change in (version.write.new, -1), (write.new, 1):
                if pod is not None and is_active(pod):
                    self._count((controller(pod), has(pod, "Ready")), change)
        version.write = write

    def forget(self, version: Version) -> None:
        Store.forget(self, version)
        write = version.write
        if write.old is not None and (write.new is None or _identify(write.new) != _identify(write.old)):
            self._lines.pop(_identify(write.old), None)
        while self._resolved and self._resolved[0][0] <= version.number:
            until, kind, key = self._resolved.popleft()
            if self._uncertain[kind].get(key) == until:
                del self._uncertain[kind][key]
        if write.new is None:
            self._created.discard((OF, uid(write.value)))
            for accounted in self._accounted.values():
                accounted.pop(uid(write.value), None)
            if write.kind in _INDEXES and version.key not in self.latest[write.kind]:
                self._created.discard((_INDEXES[write.kind], name(write.value)))


def _identify(value: Object) -> tuple[str, str]:
    metadata = value["metadata"]
    return metadata["uid"], metadata.get("resourceVersion", "")


def _count_wanted(workload: Object) -> float:
    """Return up to how many pods the controller of a workload has created, if its spec has never changed."""
    if at(workload, "metadata", "generation") != 1:
        return inf
    return at(workload, "spec", "replicas") or at(workload, "status", "desiredNumberScheduled") or inf


def _is_active_since(latest: Version, owner: str, number: int) -> bool:
    """Whether a pod has been an active pod of an owner in all states from a number on."""
    for version in iter_version_chain(latest):
        if version.counted is None or version.counted[0] != owner:
            return False
        if version.number <= number:
            return True
    return False


def _is_first_revision(value: Object) -> bool:
    """Whether a new ReplicaSet or ControllerRevision is the only one of its owner. Each gets one more than the highest."""
    return bool(value.get("revision") == 1 or at(value, "metadata", "annotations", "deployment.kubernetes.io/revision") == "1")
