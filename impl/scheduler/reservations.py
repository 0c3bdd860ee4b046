"""Objects that plugins read, as they will be when all that is reserved is written (pkg/scheduler/util/assumecache)."""

from typing import NamedTuple

from kubeproof.impl.scheduler.framework import ObjectInfo, Reserved, Snapshot
from kubeproof.impl.scheduler.framework.infos import Key


class ObjectsState(NamedTuple):
    """The objects as they were observed, and those that are reserved."""

    observed: Reserved = ()
    reserved: Reserved = ()


NO_OBJECTS = ObjectsState()


class Objects:
    """Objects of all kinds but nodes and pods. `shown` has them."""

    def __init__(self, state: ObjectsState = NO_OBJECTS) -> None:
        self.shown = Snapshot()
        self._reserved: dict[tuple[str, Key], tuple[ObjectInfo, ObjectInfo | None]] = {}
        """Reserved objects, and what was observed in their place."""
        for resource, info in state.observed:
            self.observe(resource, info)
        self.reserve(state.reserved)

    def all(self, resource: str) -> list[ObjectInfo]:
        """The objects of all namespaces."""
        return [info for objects in self.shown.objects.get(resource, {}).values() for info in objects.values()]

    def observe(self, resource: str, info: ObjectInfo) -> ObjectInfo | None:
        """Show an object as the API server has it: it is newer than a reserved one. Returns what was shown before."""
        old = self.shown.get(resource, info.name, info.namespace)
        self._reserved.pop((resource, info.key), None)
        self.shown = self.shown.with_object(resource, info)
        return old

    def remove(self, resource: str, info: ObjectInfo) -> None:
        """Remove an object that was deleted."""
        self._reserved.pop((resource, info.key), None)
        self.shown = self.shown.without_object(resource, info.name, info.namespace)

    def reserve(self, reserved: Reserved) -> None:
        """Show objects as a pod needs them."""
        for resource, info in reserved:
            place = resource, info.key
            _, observed = self._reserved.get(place, (info, self.shown.get(resource, info.name, info.namespace)))
            self._reserved[place] = info, observed
            self.shown = self.shown.with_object(resource, info)

    def release(self, reserved: Reserved) -> None:
        """Show objects again as they were, unless they have changed since they were reserved."""
        for resource, info in reserved:
            mine, observed = self._reserved.get((resource, info.key), (None, None))
            if mine is not None and mine == info:
                if observed:
                    self.observe(resource, observed)
                else:
                    self.remove(resource, info)

    def export(self) -> ObjectsState:
        """The whole state."""
        shown = [(resource, info) for resource in self.shown.objects for info in self.all(resource)]
        observed = [(resource, info) for resource, info in shown if (resource, info.key) not in self._reserved]
        observed += [(resource, before) for (resource, _), (_, before) in self._reserved.items() if before]
        reserved = [(resource, info) for (resource, _), (info, _) in self._reserved.items()]
        return ObjectsState(_sorted(observed), _sorted(reserved))


def _sorted(objects: list[tuple[str, ObjectInfo]]) -> Reserved:
    return tuple(sorted(objects, key=lambda each: (each[0], each[1].key)))
