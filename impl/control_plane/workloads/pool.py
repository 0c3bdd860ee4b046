"""Nodes in a pool of the cloud: their machines start one after the other, and those that have failed are replaced.

A new machine has the name of the one before, and an id of its own, as when Amazon's cloud gives an address again.
"""

from collections import Counter
from functools import partial

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.cloud.resources import find
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.control_plane.operations import create_instance, delete_instance, turn_off, turn_on
from kubeproof.impl.control_plane.people import OK_CODES
from kubeproof.impl.node.machine import Machine as NodeMachine
from kubeproof.impl.sim.streams import Stream

CREATED_MS = 1, 30_000
"""When the second half of the machines are created."""
LOOK_MS = 5000
PATIENCE = 6
"""A machine has failed that was off so often in a row."""
BOOT_MS = 5000
GONE = 404


class Pool:
    """Looks at all machines periodically."""

    def __init__(self, cluster: Cluster, stream: Stream) -> None:
        self._cluster, self._stream = cluster, stream
        self._off: Counter[str] = Counter()
        self._count = 0
        """The number of machines that it has created."""
        members = stream.shuffled([*zip(cluster.kubelets, cluster.nodes, strict=True)])
        for kubelet, node in members[len(members) // 2 :]:
            turn_off(cluster, kubelet.machine)
            delete_instance(cluster, node.name)
            cluster.world.after(stream.between(*CREATED_MS), self._create, kubelet.machine, node)
        self._look()

    def _look(self) -> None:
        """Replace what has failed. A machine without an instance is being replaced by somebody else."""
        self._cluster.world.after(LOOK_MS, self._look)
        for kubelet, node in zip(self._cluster.kubelets, self._cluster.nodes, strict=True):
            machine, instance = kubelet.machine, find(self._cluster.cloud.state.resources.instances, node.name)
            is_off = not machine.is_up and not machine.is_lost and instance is not None
            self._off[node.name] = self._off[node.name] + 1 if is_off else 0
            if self._off[node.name] > PATIENCE:
                machine.is_lost = True
                delete_instance(self._cluster, node.name)
                self._delete_node(machine, node)

    def _delete_node(self, machine: Machine, node: NodeMachine) -> None:
        request = Request("DELETE", NODES.path("", node.name))
        self._stream.choose(self._cluster.ports).ask(request, partial(self._deleted, machine, node))

    def _deleted(self, machine: Machine, node: NodeMachine, response: Response) -> None:
        """Create a new machine when the Node of the old one is gone."""
        if response.code not in (*OK_CODES, GONE):
            self._cluster.world.after(LOOK_MS, self._delete_node, machine, node)
            return
        node.pods.clear()
        node.admitted.clear()
        self._create(machine, node)

    def _create(self, machine: Machine, node: NodeMachine) -> None:
        self._count += 1
        create_instance(self._cluster, node, f"kubeproof://{node.name}/{self._count}")
        self._cluster.world.after(BOOT_MS, self._start, machine, node)

    def _start(self, machine: Machine, node: NodeMachine) -> None:
        if find(self._cluster.cloud.state.resources.instances, node.name) is None:
            return  # Somebody has deleted it while it was booting.
        machine.is_lost = False
        turn_on(self._cluster, machine)
