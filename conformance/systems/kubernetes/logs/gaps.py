"""What logs do not tell about the objects that rules read."""

from __future__ import annotations

from collections import defaultdict
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.reading import Audited
from kubeproof.conformance.systems.kubernetes.objects.fields import name, uid
from kubeproof.conformance.systems.kubernetes.objects.states import IN, OF, ON, Key, Store, Unrecorded, Version
from kubeproof.conformance.systems.kubernetes.objects.writes import Write

_INDEXES = {"namespaces": IN, "nodes": ON}


class RecordedStore(Store):
    """The objects that logs contain.

    All objects of a kind are known after a list, or if the logs begin with the cluster. Otherwise only those are whose namespace,
    owner or node was created in the logs. `consulted` collects the kinds that are read.
    """

    def __init__(self, audited: Audited) -> None:
        super().__init__()
        self.consulted: set[str] = set()
        self.listed: set[str] = set()
        self.horizon = self.revision = 0
        """The number and the revision of the oldest state that a cache may have."""
        self.audited = audited
        self._created: set[tuple[str, str]] = set()
        """The indexes and values of the live objects whose creation is in the logs."""
        self._uncertain: defaultdict[str, dict[Key, float]] = defaultdict(dict)
        """By kind, the objects of which a version is unknown, each with the number of the first state that is known again."""

    def note_creation(self, write: Write) -> None:
        """The logs have everything that belongs to a new object."""
        self._created.add((OF, uid(write.value)))
        if write.kind in _INDEXES:
            self._created.add((_INDEXES[write.kind], name(write.value)))

    def is_created(self, index: str, value: str) -> bool:
        """Whether the logs have the creation of a namespace, an owner or a node, or that of the cluster."""
        return (index, value) in self._created or (IN, "kube-system") in self._created

    def doubt(self, kind: str, key: Key, until: float = inf) -> None:
        """An object is unknown in the states before one with a number."""
        self._uncertain[kind][key] = until

    def is_unknown(self, kind: str, key: Key) -> bool:
        """Whether the latest version of an object is unknown."""
        return self._uncertain[kind].get(key) == inf

    def require(self, kind: str, index: str = "", value: str = "") -> None:
        self.consulted.add(kind)
        if kind not in self.listed and not (kind in self.audited.with_bodies and self.is_created(index, value)):
            raise Unrecorded(kind)
        for key in [*self._uncertain[kind]] if self._uncertain[kind] else ():
            if key not in self.latest[kind] or not index or key in self.index.get((kind, index, value), ()):
                self.require_object(kind, key)

    def require_object(self, kind: str, key: Key) -> None:
        self.consulted.add(kind)
        if key in self._uncertain[kind]:
            if self._uncertain[kind][key] > self.horizon:
                raise Unrecorded(kind)
            del self._uncertain[kind][key]

    def forget(self, version: Version) -> None:
        super().forget(version)
        write, self.horizon = version.write, version.number
        self.revision = write.revision or self.revision
        if write.new is None:
            self._created.discard((OF, uid(write.value)))
            if write.kind in _INDEXES:
                self._created.discard((_INDEXES[write.kind], name(write.value)))
