"""The garbage collector, as a client that may do its work at any moment after that has become due.

It runs the reference's code, with a new cache for each step. It has no faults of its own, since it is not under test.
"""

from kubeproof.conformance.designs.exploration.cluster import Cluster, World
from kubeproof.conformance.designs.exploration.server import Exchange, Server
from kubeproof.conformance.designs.exploration.store import Store
from kubeproof.conformance.designs.exploration.turns import Turns
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted, items, owners
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.garbage_collector import FOREGROUND, ORPHAN, garbage_collector
from kubeproof.impl.release import Release

Collection = tuple[tuple[Exchange, ...], Store]
"""The requests of the collector that have written something, and the store after them."""


class Collector:
    """Remembers its work for each store."""

    def __init__(self, server: Server, release: Release) -> None:
        self._cluster = Cluster(server, Turns([garbage_collector(AS_RELEASED)], server, release))
        self._done: dict[tuple[Store, float], Collection | None] = {}

    def collect(self, store: Store, now: float) -> Collection | None:
        """Return what the collector does until it is idle, or None if it has nothing to do."""
        if (store, now) not in self._done:
            self._done[store, now] = self._run(store, now) if _may_have_garbage(store) else None
        return self._done[store, now]

    def _run(self, store: Store, now: float) -> Collection | None:
        (reaction,) = self._cluster.start(World(store, now), faults=0)
        writes = tuple([each for each in reaction.log if isinstance(each, Exchange) and each.changes])
        return (writes, reaction.world.store) if writes else None


def _may_have_garbage(store: Store) -> bool:
    """Most stores have none, and a start of the collector is costly."""
    objects = store.list_objects()
    if any(is_deleted(each) and {FOREGROUND, ORPHAN}.intersection(items(each, "metadata", "finalizers")) for each in objects):
        return True
    uids = {each["metadata"].get("uid") for each in objects}
    return any(owner["uid"] not in uids for each in objects for owner in owners(each))
