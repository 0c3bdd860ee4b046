"""The index of the revisions of each key, in the order of keys (etcd's treeIndex). It is built in memory from the records."""

from bisect import bisect_left
from collections.abc import Iterable, Mapping

from kubeproof.impl.store.bugs import Bugs
from kubeproof.impl.store.key_index import KeyIndex
from kubeproof.impl.store.records import KeyValue, Revision, is_tombstone
from kubeproof.impl.store.sorted_keys import SortedKeys
from kubeproof.impl.store.state import KeyState


class TreeIndex:
    """The keys with their revisions.

    `recent` has the revisions since the last compaction, including its own revision, in order. Each older revision is the last
    put of a key that has not changed since. A compaction therefore only needs `recent`. Revisions that a bug removes at the
    compaction's own revision stay in the list.
    """

    __slots__ = ("_bugs", "_keys", "_sorted", "recent")

    def __init__(self, bugs: Bugs) -> None:
        self._bugs = bugs
        self._keys: dict[bytes, KeyIndex] = {}
        self._sorted = SortedKeys()
        self.recent: list[Revision] = []

    @classmethod
    def restore(cls, records: Mapping[Revision, KeyValue], compact_revision: int, bugs: Bugs) -> TreeIndex:
        """Build the index from the records on disk. `compact_revision` is that of the last finished compaction."""
        index = cls(bugs)
        revisions = sorted(records)
        for revision in revisions:
            index._restore_record(revision, records[revision])
        index._sorted = SortedKeys(index._keys)
        index.recent = revisions[bisect_left(revisions, (compact_revision, 0)) :]
        return index

    def _restore_record(self, revision: Revision, record: KeyValue) -> None:
        key_index = self._keys.get(record.key)
        if is_tombstone(record):
            if key_index is not None:
                if key_index.exists():
                    key_index.tombstone(revision)
            elif not self._bugs.lone_tombstone_not_restored:
                # The put that created the key was removed (etcd#19179).
                self._keys[record.key] = key_index = KeyIndex()
                key_index.tombstone(revision)
        elif key_index is None:
            self._keys[record.key] = key_index = KeyIndex()
            key_index.restore(record.create_revision, record.version, revision)
        else:
            key_index.put(revision)

    def put(self, key: bytes, revision: Revision) -> KeyIndex:
        """Add a put. Returns the index of the key."""
        key_index = self._keys.get(key)
        if key_index is None:
            self._keys[key] = key_index = KeyIndex()
            self._sorted.add(key)
        key_index.put(revision)
        self.recent.append(revision)
        return key_index

    def tombstone(self, key: bytes, revision: Revision) -> Revision:
        """Add the deletion of an existing key. Returns its last revision before."""
        key_index = self._keys[key]
        last = key_index.revisions[-1]
        key_index.tombstone(revision)
        self.recent.append(revision)
        return last

    def revisions(self, key: bytes, end: bytes | None, at_revision: int) -> list[Revision]:
        """Return the revisions of the keys from `key` to `end` as of a main revision, in the order of keys.

        An `end` of None selects only `key`; an empty one is the end of the key space.
        """
        keys = self._keys
        if end is None:
            key_index = keys.get(key)
            revision = None if key_index is None else key_index.get(at_revision)
            return [] if revision is None else [revision]
        found = [keys[each].get(at_revision) for each in self._sorted.between(key, end)]
        return [revision for revision in found if revision is not None]

    def pairs(self, key: bytes, end: bytes | None, at_revision: int, records: Mapping[Revision, KeyValue]) -> list[KeyValue]:
        """Return the same as `revisions`, but as pairs with the fields in etcd's index: without value and lease.

        A record can be missing only if its put created the key again in the revision of a deletion (second_change_compacted).
        """
        found = []
        for each in [key] if end is None else self._sorted.between(key, end):
            for revision in self.revisions(each, None, at_revision):
                made_again = KeyValue(each, revision[0], revision[0], version=1)
                found.append(records.get(revision, made_again)._replace(value=b"", lease=0))
        return found

    def keys(self, key: bytes, end: bytes | None) -> list[bytes]:
        """Return the keys that exist now, from `key` to `end`, in order."""
        keys = self._keys
        if end is None:
            return [key] if key in keys and keys[key].exists() else []
        return [each for each in self._sorted.between(key, end) if keys[each].exists()]

    def compact(self, at_revision: int, records: Mapping[Revision, KeyValue]) -> list[Revision]:
        """Forget what reads from a main revision on cannot return. Returns the revisions of removable records, in order.

        The running time depends only on the number of writes since the last compaction.
        """
        recent = self.recent
        written = [each for each in recent[: bisect_left(recent, (at_revision + 1, 0))] if each in records]
        removed: list[Revision] = []
        if self._bugs.lone_tombstone_not_restored:
            removed += [revision for revision in written if records[revision].key not in self._keys]
        for key in dict.fromkeys(records[revision].key for revision in written):
            if key in self._keys:
                removed += self._compact_key(key, at_revision)
        del recent[: bisect_left(recent, (at_revision, 0))]
        removed.sort()
        return removed

    def _compact_key(self, key: bytes, at_revision: int) -> list[Revision]:
        key_index = self._keys[key]
        before = key_index.until(at_revision)
        first = key_index.compact(at_revision, self._bugs.tombstone_compacted)
        # etcd marks only the first revision as kept (keyIndex.doCompact), although the index still contains the others.
        kept = [] if first is None else [first] if self._bugs.second_change_compacted else key_index.until(at_revision)
        if key_index.is_empty():
            del self._keys[key]
            self._sorted.remove(key)
        return [revision for revision in before if revision not in kept]

    def written_since(self, at_revision: int) -> list[Revision]:
        """Return the revisions from a main revision on, in order. It must not be older than the last compaction."""
        return self.recent[bisect_left(self.recent, (at_revision, 0)) :]

    # state

    def unlike(self, other: TreeIndex) -> tuple[KeyState, ...]:
        """Return the state of the keys that have another state in the other index."""
        here = (self._state_of(key) for key in sorted(self._keys.keys() | other._keys.keys()))
        return tuple(state for state in here if state != other._state_of(state.key))

    def take(self, states: Iterable[KeyState]) -> None:
        """Replace the state of these keys."""
        for state in states:
            if state.key in self._keys:
                del self._keys[state.key]
                self._sorted.remove(state.key)
            key_index = KeyIndex.of(state)
            if not key_index.is_empty():
                self._keys[state.key] = key_index
                self._sorted.add(state.key)

    def _state_of(self, key: bytes) -> KeyState:
        return self._keys.get(key, KeyIndex()).export(key)
