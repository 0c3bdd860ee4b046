"""Databases: StatefulSets, which administrators scale, and whose pods they delete."""

from kubeproof.impl.client.requests import PODS, STATEFUL_SETS, create, delete, merge
from kubeproof.impl.control_plane.manifests import pod_spec, replicated
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People, pods_of
from kubeproof.impl.sim.streams import Stream

DATABASES = "database-1", "database-2", "database-3"
REPLICAS_MAX = 4


class Administrators(People):
    """They have several databases."""

    pause_s = 0, 2

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._missing = [*DATABASES]

    def act(self) -> Operation:
        """Create a database, scale one, or delete one of its pods."""
        if self._missing:
            value = replicated(self._missing[-1], REPLICAS_MAX, pod_spec("0"))
            if (yield create(STATEFUL_SETS.path("default"), value)).code in IS_THERE:
                self._missing.pop()
            return
        name = self._stream.choose(DATABASES)
        if self._stream.chance(0.5):
            replicas = self._stream.between(1, REPLICAS_MAX)
            yield merge(STATEFUL_SETS.path("default", name), {"spec": {"replicas": replicas}})
            return
        found = yield pods_of(name)
        if found.code in OK_CODES and found.body["items"]:
            metadata = self._stream.choose(found.body["items"])["metadata"]
            yield delete(PODS.path("default", metadata["name"]), metadata["uid"])
