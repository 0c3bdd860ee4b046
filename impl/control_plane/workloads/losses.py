"""Two nodes fail for good, and a master if there are three: kubelets and servers end, and nobody starts them again.

One of the nodes is deleted with its machine. On the other, operators delete by force what is about to end.
"""

from collections import Counter

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.requests import DAEMON_SETS, NODES, PODS, create, delete, get
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.control_plane.manifests import pod_spec
from kubeproof.impl.control_plane.operations import delete_instance, turn_off
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People
from kubeproof.impl.control_plane.port import Port
from kubeproof.impl.sim.streams import Stream

MASTERS_MIN = 3
"""With fewer masters, etcd would stop without one of them."""
LOST_MS = 10_000, 60_000
PATIENCE = 4
"""Operators see a pod so often before they delete it by force."""


def lose_machines(cluster: Cluster, stream: Stream) -> None:
    """Lose the machines at some time."""
    stays, goes, *_ = stream.shuffled([each.machine for each in cluster.kubelets])
    cluster.world.after(stream.between(*LOST_MS), _lose, cluster, stays)
    cluster.world.after(stream.between(*LOST_MS), _delete, cluster, goes, stream.choose(cluster.ports))
    if len(cluster.masters) >= MASTERS_MIN:
        cluster.world.after(stream.between(*LOST_MS), _lose, cluster, stream.choose(cluster.masters))


def _lose(cluster: Cluster, machine: Machine) -> None:
    machine.is_lost = True
    turn_off(cluster, machine)


def _delete(cluster: Cluster, machine: Machine, port: Port) -> None:
    """If nobody answers, the controller of the cloud deletes the Node later."""
    _lose(cluster, machine)
    delete_instance(cluster, machine.name)
    port.ask(Request("DELETE", NODES.path("", machine.name)), lambda _: None)


class Operators(People):
    """They have a DaemonSet, and clean up on silent nodes."""

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._has_pods = False
        self._seen: Counter[str] = Counter()

    @property
    def is_busy(self) -> bool:
        return True

    def act(self) -> Operation:
        """Create the DaemonSet, then delete pods that have been ending for a while on nodes that are not ready."""
        if not self._has_pods:
            template = {"metadata": {"labels": {"app": "probe"}}, "spec": pod_spec("0")}
            spec = {"selector": {"matchLabels": {"app": "probe"}}, "template": template}
            created = yield create(DAEMON_SETS.path("default"), {"metadata": {"name": "probe"}, "spec": spec})
            self._has_pods = created.code in IS_THERE
            return
        nodes, pods = (yield get(NODES.path(""))), (yield get(PODS.everywhere))
        if nodes.code not in OK_CODES or pods.code not in OK_CODES:
            return
        ready = {each["metadata"]["name"] for each in nodes.body["items"] if has_condition(each, "Ready")}
        for pod in pods.body["items"]:
            metadata = pod["metadata"]
            if "deletionTimestamp" in metadata and pod["spec"].get("nodeName") not in ready:
                self._seen[metadata["uid"]] += 1
                if self._seen[metadata["uid"]] > PATIENCE:
                    yield delete(PODS.path(metadata["namespace"], metadata["name"]), metadata["uid"], gracePeriodSeconds=0)
