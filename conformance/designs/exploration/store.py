"""The stored objects as an immutable value, which is a part of each explored state.

Equal values are the same Python object, so they are compared and hashed in constant time. For that, equal situations must be
equal values. Unlike etcd, this store therefore counts the resourceVersions of each name separately: the order in which two
objects were written leaves no trace. A name never gets the same version twice, so preconditions work as they do in etcd.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple, cast

from kubeproof.impl.apiserver.storage.objects import Object, decoded
from kubeproof.impl.store.records import KeyValue

FIRST_REVISION = 2


@dataclass(eq=False)
class Version:
    """The state of one key of etcd. After a deletion it has no data, but keeps the count and the `removed` version."""

    key: bytes
    data: bytes | None
    revision: int
    is_new: bool
    """Whether it was never updated."""
    removed: Version | None

    @cached_property
    def folder(self) -> str:
        """The plural of its kind."""
        return find_folder(self.key)

    @cached_property
    def value(self) -> Object | None:
        """The object, which is shared and must not be changed. The API server also stores data that is no object."""
        value = decoded(self.data, self.revision) if self.data else {}
        return value if "kind" in value else None

    @cached_property
    def pair(self) -> KeyValue:
        """The key and its value as etcd returns them."""
        return KeyValue(self.key, FIRST_REVISION, self.revision, 1 if self.is_new else 2, self.data or b"")


class Change(NamedTuple):
    """A write. `old` is None if its key never had a value."""

    old: Version | None
    new: Version

    @property
    def before(self) -> Object | None:
        """The object that the write replaces or removes."""
        return self.old.value if self.old else None


@dataclass(eq=False)
class Folder:
    """The versions of one kind, by their keys and in that order."""

    versions: Mapping[bytes, Version]


@dataclass(eq=False)
class Store:
    """All folders, by their names. `parts` also has each version, by its key."""

    folders: Mapping[str, Folder]
    parts: Mapping[str | bytes, Folder | Version]
    successors: dict[Version, Store] = field(default_factory=dict)

    def get(self, key: bytes) -> Version | None:
        """Return the latest version of a key."""
        return cast("Version | None", self.parts.get(key))

    def list_versions(self, folder: str) -> Iterator[Version]:
        """Yield the versions of a kind that are not deleted."""
        if folder in self.folders:
            yield from (version for version in self.folders[folder].versions.values() if version.data)

    def list_objects(self) -> list[Object]:
        """Return all objects."""
        return [value for folder in self.folders.values() for version in folder.versions.values() if (value := version.value)]

    def list_removed(self) -> list[Object]:
        """Return the last state of each object that is deleted, and has no successor of its name."""
        removed = (version.removed for folder in self.folders.values() for version in folder.versions.values())
        return [version.value for version in removed if version and version.value]


class Stores:
    """Makes the stores of one search, each only once."""

    def __init__(self) -> None:
        self.empty = Store({}, {})
        self._versions: dict[tuple[bytes, bytes | None, int, bool, Version | None], Version] = {}
        self._folders: dict[tuple[Version, ...], Folder] = {}
        self._stores: dict[frozenset[Folder], Store] = {}

    def make_change(self, store: Store, key: bytes, data: bytes | None) -> Change:
        """Return the write of a key, or without data its deletion."""
        old = store.get(key)
        fields = key, data, old.revision + 1 if old else FIRST_REVISION, not (old and old.data), None if data else old
        if fields not in self._versions:
            self._versions[fields] = Version(*fields)
        return Change(old, self._versions[fields])

    def add(self, store: Store, version: Version) -> Store:
        """Return a store with a new version."""
        if version not in store.successors:
            old = store.folders.get(version.folder)
            versions = dict(sorted({**(old.versions if old else {}), version.key: version}.items()))
            folder = self._folders.setdefault(tuple(versions.values()), Folder(versions))
            folders = {**store.folders, version.folder: folder}
            content = frozenset(folders.values())
            if content not in self._stores:
                self._stores[content] = Store(folders, {**store.parts, version.folder: folder, version.key: version})
            store.successors[version] = self._stores[content]
        return store.successors[version]


def find_folder(key: bytes) -> str:
    """Return the folder of a key such as /registry/pods/default/web."""
    return key.partition(b"/registry/")[2].partition(b"/")[0].decode()
