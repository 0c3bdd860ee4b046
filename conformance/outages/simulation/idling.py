"""Simulated servers that skip the background work on which no outage depends. It would be half of a simulation's time."""

from collections.abc import Collection, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.node_losses import has_majority
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.client.requests import create
from kubeproof.impl.control_plane.api_server import ApiServerProcess
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.messages import StoreCall
from kubeproof.impl.store.requests import RangeRequest

NAMESPACES = ("kube-system", "kube-node-lease")


class LeanApiServer(ApiServerProcess):
    """Creates only the namespaces of Leases, and does not maintain the Service `kubernetes`."""

    def _bootstrap(self, api: ApiServer) -> Operation[None]:
        if api.caches.version <= 1:  # The store is empty.
            for name in NAMESPACES:
                yield from api.handle(create("/api/v1/namespaces", {"metadata": {"name": name}}), self._context())

    def _register_now(self) -> None:
        pass


class QuiescentMember(EtcdProcess):
    """Stops the clock of Raft while heartbeats would change nothing. Any fault starts it again, at the same phase."""

    cluster: Sequence[EtcdProcess] = ()
    has_slow_disk = False

    def receive(self, message: Any) -> None:
        """Serve a read without a round of heartbeats while that could only confirm the leader."""
        if isinstance(message, StoreCall) and isinstance(message.request, RangeRequest) and self._is_settled():
            message = message._replace(request=message.request._replace(serializable=True))
        super().receive(message)

    def _tick(self) -> None:
        if self.has_slow_disk and self._is_syncing:
            # etcd ticks in the loop that syncs, and Go's ticker keeps only one tick meanwhile (etcdserver/raft.go).
            self._is_tick_due = True
            return
        if not self._is_settled():
            super()._tick()
            return
        member, now_ms = self._running()
        self.after(self.options.tick_ms / 1000, self._tick)
        member.server.tick(now_ms)
        self._hand_over(member)

    def begin(self) -> None:
        """Start without a delayed tick."""
        self._is_tick_due = False
        super().begin()

    def _synced(self) -> None:
        if self._is_tick_due:
            self._is_tick_due = self._is_syncing = False
            self._tick()
        super()._synced()

    def _is_settled(self) -> bool:
        """Whether the members within reach are a majority with working disks, and agree on their leader, log and store."""
        if self.connections.network.lag:
            return False
        views = {}
        for other in self.cluster:
            if other.member and self.connections.are_linked(self.name, other.name):
                if other.sync_ms:
                    return False
                views[other.id] = (
                    other.member.server.leadership.leader,
                    other.member.log.last_index(),
                    other.member.server.kv.store.revision,
                )
        return len({*views.values()}) == 1 and views[self.id][0] in views and self._is_quorum(views)

    def _is_quorum(self, ids: Collection[int]) -> bool:
        return has_majority(len(ids), len(self.cluster))
