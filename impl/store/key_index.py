"""The revisions of one key (etcd's keyIndex): a list of generations, each from a put that makes the key to its tombstone.

    put 2, put 3, delete 4, put 6, delete 7   {2, 3, 4(t)}  {6, 7(t)}  {}
    compact 3                                 {3, 4(t)}  {6, 7(t)}  {}
    compact 4                                 {4(t)}  {6, 7(t)}  {}
    compact 5                                 {6, 7(t)}  {}
    compact 8                                 {}: the key is forgotten

The last generation is open: it has no tombstone yet.
"""

from bisect import bisect_left

from kubeproof.impl.store.records import Revision
from kubeproof.impl.store.state import KeyState


class KeyIndex:
    """The remaining revisions of a key: `revisions` of the open generation, and `ended` of the others.

    `created` is the main revision of the put that created the key, `version` the version of its last put. Both are meaningless
    while the open generation is empty. The cost of a put depends on the data kept per key, since each object is one more for
    Python's garbage collector to visit. Most keys are never deleted, so `ended` is no list before the first deletion.
    """

    __slots__ = ("created", "ended", "revisions", "version")

    def __init__(self) -> None:
        self.created = 0
        self.version = 0
        self.revisions: list[Revision] = []
        self.ended: list[list[Revision]] | tuple[()] = ()

    def put(self, revision: Revision) -> None:
        """Add a put. Its revision must be greater than all others."""
        if not self.revisions:
            self.created = revision[0]
            self.version = 0
        self.revisions.append(revision)
        self.version += 1

    def tombstone(self, revision: Revision) -> None:
        """Add a deletion. It ends the generation and opens the next one."""
        self.revisions.append(revision)
        if self.ended:
            self.ended.append(self.revisions)
        else:
            self.ended = [self.revisions]
        self.revisions = []

    def restore(self, created: int, version: int, revision: Revision) -> None:
        """Add the first remaining revision of a key, when a store is opened."""
        self.created, self.version = created, version
        self.revisions.append(revision)

    def exists(self) -> bool:
        """Whether the key exists now."""
        return bool(self.revisions)

    def get(self, at_revision: int) -> Revision | None:
        """Return the revision of the key as of a main revision; None if the key did not exist then."""
        revisions = self.revisions
        if revisions and revisions[-1][0] <= at_revision:
            return revisions[-1]
        if revisions and revisions[0][0] <= at_revision:
            return _last_until(revisions, at_revision)
        for ended in reversed(self.ended):
            if ended[0][0] <= at_revision:
                return None if ended[-1][0] <= at_revision else _last_until(ended, at_revision)
        return None

    def until(self, at_revision: int) -> list[Revision]:
        """Return the revisions up to a main revision."""
        found: list[Revision] = []
        for revisions in (*self.ended, self.revisions):
            found += revisions[: bisect_left(revisions, (at_revision + 1, 0))]
        return found

    def compact(self, at_revision: int, tombstone_too: bool = False) -> Revision | None:
        """Forget revisions that reads from a main revision on cannot return. Returns the one kept up to there, if any.

        A tombstone at exactly this revision stays: a watch from here must report the deletion (etcd#18089).
        """
        self._forget_generations(at_revision, tombstone_too)
        oldest = self.ended[0] if self.ended else self.revisions
        up_to = bisect_left(oldest, (at_revision + 1, 0))
        if up_to == 0:
            return None
        del oldest[: up_to - 1]
        return oldest[0]

    def is_empty(self) -> bool:
        """Whether no revision is left."""
        return not (self.revisions or self.ended)

    def export(self, key: bytes) -> KeyState:
        """Return the whole state of the key. `of` restores it."""
        created, version = (self.created, self.version) if self.revisions else (0, 0)
        return KeyState(key, created, version, tuple(self.revisions), tuple(map(tuple, self.ended)))

    @classmethod
    def of(cls, state: KeyState) -> KeyIndex:
        """Make the index with this state."""
        index = cls()
        index.created, index.version = state.created, state.version
        index.revisions, index.ended = list(state.revisions), list(map(list, state.ended))
        return index

    def _forget_generations(self, at_revision: int, tombstone_too: bool) -> None:
        """Forget the generations whose tombstone is older than the revision."""
        last_forgotten = at_revision if tombstone_too else at_revision - 1
        while self.ended and self.ended[0][-1][0] <= last_forgotten:
            del self.ended[0]


def _last_until(revisions: list[Revision], at_revision: int) -> Revision:
    return revisions[bisect_left(revisions, (at_revision + 1, 0)) - 1]
