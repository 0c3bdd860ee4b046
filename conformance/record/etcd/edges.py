"""The watches that start at the edges of a store's history, or have unusual options.

A watcher that follows a store is nearly always in step with it, and gets each event straight from the write. All other watches
are served from the database by separate code, which has to compare their start with the compacted and the current revision.
"""

from dataclasses import dataclass
from random import Random

from kubeproof.conformance.record.etcd.client import JSON


@dataclass(slots=True)
class Revisions:
    """What the clients of a recording know of the store's history."""

    first: int
    """The revision of the first change that the recording can have."""
    latest: int
    compacted: int = 0
    """The revision of the clients' last compaction, or 0."""

    def list_around_compaction(self) -> list[int]:
        """Return the last revision that is compacted and the first that is not, as far as the recording has them."""
        return [revision for revision in (self.compacted - 1, self.compacted) if revision >= self.first]


class Edges:
    """Draws the requests that create watches of a range of keys. Each method serves one watcher."""

    def __init__(self, keys: JSON, single_keys: tuple[str, ...], revisions: Revisions, seed: int) -> None:
        self._keys = keys
        self._single_keys = single_keys
        self._revisions = revisions
        self._random = Random(f"{seed}/edges")
        self._watched_compaction = 0

    def start_at(self, revision: int) -> JSON:
        """Return a watch of all keys, as kube-apiserver requests it. The revision 0 means from now on."""
        start = {"start_revision": revision} if revision else {}
        return self._keys | start | {"prev_kv": True, "progress_notify": True}

    def draw_at_compaction(self) -> JSON | None:
        """Return a watch from the revision of the last compaction, whose change must still be delivered, once for each."""
        if self._watched_compaction == self._revisions.compacted:
            return None
        self._watched_compaction = self._revisions.compacted
        return self.start_at(self._watched_compaction)

    def draw_in_future(self) -> JSON:
        """Return a watch from a revision that the store reaches soon, or not during the watch."""
        return self.start_at(self._revisions.latest + self._random.choice((2, 10, 10_000)))

    def draw_recent(self) -> JSON:
        """Return a watch from the past, as kube-apiserver requests it. A store for Kubernetes need not have other options."""
        revisions = self._revisions
        recent = max(revisions.first, revisions.latest - self._random.randrange(30))
        return self.start_at(self._random.choice((recent, *revisions.list_around_compaction())))

    def draw_varied(self) -> JSON:
        """Return a watch with random options, from now on or from the past."""
        random = self._random
        revisions = self._revisions
        recent = max(revisions.first, revisions.latest - random.randrange(30))
        req = self.start_at(random.choice((0, recent, recent, *revisions.list_around_compaction())))
        if random.random() < 0.4:
            req["key"] = random.choice(self._single_keys)
            if random.random() < 0.7:
                del req["range_end"]
        if random.random() < 0.3:
            req["filters"] = [random.choice(("NOPUT", "NODELETE"))]
        if random.random() < 0.3:
            del req["prev_kv"]
        if random.random() < 0.3:
            req["fragment"] = True
        return req
