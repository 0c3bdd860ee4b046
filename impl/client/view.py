"""A view is the informer cache of controllers, with indexes (client-go, tools/cache/thread_safe_store.go)."""

import json
from collections.abc import Callable, Hashable, Iterable
from typing import Any, NamedTuple

from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.release import DEFAULT_RELEASE, Release


class Key(NamedTuple):
    """The name of an object. `namespace` is "" for those that have none."""

    namespace: str
    name: str


Index = Callable[[Object], Iterable[Hashable]]
"""The values under which an object is found."""


def key_of(value: Object) -> Key:
    """Return the key of an object."""
    metadata = value["metadata"]
    return Key(metadata.get("namespace", ""), metadata["name"])


def by_namespace(value: Object) -> Iterable[Hashable]:
    """Index objects by their namespace."""
    return (value["metadata"].get("namespace", ""),)


def by_controller(value: Object) -> Iterable[Hashable]:
    """Index objects by the uid of their controlling owner, and orphans by ("", namespace), so that they can be adopted."""
    metadata = value["metadata"]
    owners = [each["uid"] for each in metadata.get("ownerReferences") or () if each.get("controller")]
    return owners or [("", metadata.get("namespace", ""))]


def by_owner(value: Object) -> Iterable[Hashable]:
    """Index objects by the uids of all their owners."""
    return {each["uid"] for each in value["metadata"].get("ownerReferences") or ()}


def by_node(value: Object) -> Iterable[Hashable]:
    """Index pods by their node, and unbound ones by ""."""
    return (value["spec"].get("nodeName", ""),)


def by_label(value: Object) -> Iterable[Hashable]:
    """Index objects by their namespace and each of their labels: ("default", "app", "web")."""
    metadata = value["metadata"]
    return [(metadata.get("namespace", ""), *label) for label in (metadata.get("labels") or {}).items()]


ViewState = tuple[tuple[Resource, tuple[tuple[Key, str], ...]], ...]
"""The JSON text of each object, by collection and key, in their order."""


class View:
    """The latest observed state of each object. Objects are shared between controllers, so they must not be changed."""

    def __init__(self, release: Release = DEFAULT_RELEASE) -> None:
        self.release = release
        """The release of the process that has this cache. A step reads it as a real controller reads its feature gates."""
        self._objects: dict[Resource, dict[Key, Object]] = {}
        self._indexes: dict[tuple[Resource, Index], dict[Hashable, dict[Key, Object]]] = {}
        """The indexes that were used so far. Each covers all objects of its resource, and has no empty entry."""

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        """Return the object with a key, or None."""
        return self._objects.get(resource, {}).get(key)  # type: ignore[call-overload, no-any-return]

    def all(self, resource: Resource) -> list[Object]:
        """Return all objects of a collection, in the order of their keys."""
        return _sorted(self._objects.get(resource, {}))

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        """Return the objects that an index has under a value, in the order of their keys.

        An index is made when it is first used.
        """
        found = self._indexes.get((resource, index))
        if found is None:
            found = self._indexes[resource, index] = {}
            for key, each in self._objects.get(resource, {}).items():
                for under in index(each):
                    found.setdefault(under, {})[key] = each
        return _sorted(found.get(value, {}))

    def derive[Derived](
        self, resource: Resource, index: Index, value: Hashable, function: Callable[..., Derived], *arguments: Any
    ) -> Derived:
        """Return `function(objects, *arguments)` for the objects that `select` returns.

        A step that asks only for what it needs, such as a count, cannot depend on the rest. So a model checker runs it once for
        all caches that give the same response. The function must be pure and defined in a module. Its arguments and its result
        must be JSON values, and must not be changed.
        """
        return function(self.select(resource, index, value), *arguments)

    def project(
        self, resource: Resource, index: Index, value: Hashable, function: Callable[..., Object | None], *arguments: Any
    ) -> list[Object]:
        """Return `function(object, *arguments)` for each object that `select` returns, unless that is None. See `derive`."""
        return [part for each in self.select(resource, index, value) if (part := function(each, *arguments)) is not None]

    def put(self, resource: Resource, key: Key, new: Object | None) -> Object | None:
        """Store the new state of an object, or remove it for None. Return the old state."""
        objects = self._objects.setdefault(resource, {})
        old = objects.pop(key, None) if new is None else objects.get(key)
        if new is not None:
            objects[key] = new
        for (indexed, index), found in self._indexes.items():
            if indexed == resource:
                _reindex(found, key, index(old) if old else (), index(new) if new else (), new)
        return old

    def export(self) -> ViewState:
        """Return all objects as one hashable value."""
        return tuple(
            [
                (resource, tuple([(key, json.dumps(objects[key], sort_keys=True)) for key in sorted(objects)]))
                for resource, objects in sorted(self._objects.items())
                if objects
            ]
        )

    def restore(self, state: ViewState) -> None:
        """Replace all objects with those of an exported state."""
        self._objects = {resource: {key: json.loads(text) for key, text in objects} for resource, objects in state}
        self._indexes = {}


def _reindex(
    found: dict[Hashable, dict[Key, Object]], key: Key, old: Iterable[Hashable], new: Iterable[Hashable], value: Object | None
) -> None:
    present = {*new}
    for under in old:
        if under not in present:
            found[under].pop(key, None)
            if not found[under]:
                del found[under]
    for under in present:
        assert value is not None
        found.setdefault(under, {})[key] = value


def _sorted(objects: dict[Key, Object]) -> list[Object]:
    # The order of insertion depends on history. Sorted, equal views lead to equal decisions.
    return [objects[key] for key in sorted(objects)]
