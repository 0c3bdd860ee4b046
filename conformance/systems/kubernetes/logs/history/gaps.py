"""Tracks what logs do not show, so that the rules about controllers draw no conclusion from missing data.

These rules (kubernetes/rules/) assume that they see the whole cluster. But logs start in the middle, and omit some kinds or
bodies: a ReplicaSet may seem to have too few pods only because the others were created earlier. `RecordedStore` raises
`Unrecorded` when a rule reads something that may be incomplete, and that check is skipped. `Completeness` estimates the
revisions between which audit logs have every request.
"""

from __future__ import annotations

from collections import defaultdict, deque
from functools import cached_property
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, uid
from kubeproof.conformance.systems.kubernetes.objects.states import IN, OF, ON, Key, Store, Unrecorded, Version
from kubeproof.conformance.systems.kubernetes.objects.writes import Write

_INDEXES = {"namespaces": IN, "nodes": ON}


class RecordedStore(Store):
    """The store of the objects that logs contain, which refuses queries whose result may be incomplete.

    All objects of a kind are known after a list, or if the logs start with the cluster. Otherwise a query is complete only for
    a namespace, owner or node that was created in the logs. `consulted` collects the kinds that rules have read.
    """

    def __init__(self, audited: Audited) -> None:
        super().__init__()
        self.consulted: set[str] = set()
        self.listed: set[str] = set()
        self.revision = 0
        """The revision of the oldest state that a cache may have."""
        self.audited = audited
        self._created: set[tuple[str, str]] = set()
        """The indexes and values of the live objects whose creation is in the logs."""
        self._uncertain: defaultdict[str, dict[Key, float]] = defaultdict(dict)
        """By kind, the objects of which a version is unknown, each with the number of the first state that is known again."""
        self._unindexed: defaultdict[str, set[Key]] = defaultdict(set)
        """The uncertain objects of which no version is known, so that they may have any owner or node."""
        self._new: defaultdict[str, set[Key]] = defaultdict(set)
        """The unindexed objects that were created in the logs. The others cannot belong to anything that was."""
        self._resolved: deque[tuple[float, str, Key]] = deque()
        self._lines: dict[tuple[str, str], tuple[int, str]] = {}
        """The place and the kind of each version that a cache may have, by UID and resourceVersion."""

    def note_line(self, kind: str, value: Object, place: int) -> None:
        """Record the line that has this version of an object."""
        self._lines[_identify(value)] = place, kind

    def find_line(self, value: Object) -> tuple[int, str] | None:
        """Return the place and the kind of a version that a cache may have."""
        return self._lines.get(_identify(value))

    def note_creation(self, write: Write) -> None:
        """Record a creation. The logs then have everything that belongs to the new object."""
        self._created.add((OF, uid(write.value)))
        if write.kind in _INDEXES:
            self._created.add((_INDEXES[write.kind], name(write.value)))

    def is_created(self, index: str, value: str) -> bool:
        """Whether the logs have the creation of a namespace, an owner or a node, or that of the cluster."""
        return (index, value) in self._created or (IN, "kube-system") in self._created

    def mark_unknown(self, kind: str, key: Key, until: float = inf, *, is_new: bool = False) -> None:
        """Mark an object as unknown in all states before the one with the number `until`."""
        if kind not in self.listed and kind not in self.audited.with_bodies and key not in self.latest[kind]:
            return  # nothing is known of this kind
        self._uncertain[kind][key] = until
        if until < inf:
            self._resolved.append((until, kind, key))
            self._unindexed[kind].discard(key)
            self._new[kind].discard(key)
        elif key not in self.latest[kind]:
            self._unindexed[kind].add(key)
            if is_new:
                self._new[kind].add(key)

    def mark_all_unknown(self) -> None:
        """Mark as unknown all objects that are known only from audit logs."""
        self._created.clear()
        for kind in self.latest.keys() - self.listed:
            for key in [key for key, version in self.latest[kind].items() if version.write.new]:
                self.mark_unknown(kind, key)

    def is_unknown(self, kind: str, key: Key) -> bool:
        """Whether the latest version of an object is unknown."""
        return self._uncertain[kind].get(key) == inf

    def require(self, kind: str, index: str = "", value: str = "") -> None:
        self.consulted.add(kind)
        if kind not in self.listed and not (kind in self.audited.with_bodies and self.is_created(index, value)):
            raise Unrecorded(kind)
        if uncertain := self._uncertain[kind]:
            keys = self.index.get((kind, index, value), {})
            unindexed = self._new if (index, value) in self._created else self._unindexed
            if not index or unindexed[kind] or not uncertain.keys().isdisjoint(keys.keys()):
                raise Unrecorded(kind)

    def require_object(self, kind: str, key: Key) -> None:
        self.consulted.add(kind)
        if key in self._uncertain[kind]:
            raise Unrecorded(kind)

    def forget(self, version: Version) -> None:
        Store.forget(self, version)
        write = version.write
        self.revision = write.revision or self.revision
        if write.old is not None and (write.new is None or _identify(write.new) != _identify(write.old)):
            self._lines.pop(_identify(write.old), None)
        while self._resolved and self._resolved[0][0] <= version.number:
            until, kind, key = self._resolved.popleft()
            if self._uncertain[kind].get(key) == until:
                del self._uncertain[kind][key]
        if write.new is None:
            self._created.discard((OF, uid(write.value)))
            if write.kind in _INDEXES:
                self._created.discard((_INDEXES[write.kind], name(write.value)))


def _identify(value: Object) -> tuple[str, str]:
    metadata = value["metadata"]
    return metadata["uid"], metadata.get("resourceVersion", "")


class Completeness:
    """The revisions between which audit logs are taken to have every request, until an object changes without one.

    The logs of several API servers start and end at different times. A gap outside their common time tells nothing about that.
    """

    def __init__(self, clocks: Clocks, store: RecordedStore) -> None:
        self._clocks = clocks
        self._store = store
        self._first: float = 0
        self._last: float = inf
        self._last_common = 0

    @cached_property
    def _common_time(self) -> tuple[float, float]:
        return self._clocks.find_common_time()

    def pass_version(self, revision: int, now: float) -> None:
        """Advance to the next version, which was written at the time `now`."""
        begin, end = self._common_time
        if now < end:
            self._last_common = revision
        if self._first == inf and now > begin:
            self._first = revision
            self._store.mark_all_unknown()

    def note_gap(self, now: float) -> None:
        """Narrow the complete range, because an object has changed without a logged request."""
        begin, end = self._common_time
        if now <= begin:
            self._first = inf
        else:
            self._last = min(self._last, self._last_common if now >= end else 0)

    @property
    def span(self) -> tuple[float, float]:
        """The revisions between which the audit logs have every request."""
        return self._first, self._last
