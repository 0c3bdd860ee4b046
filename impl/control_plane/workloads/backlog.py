"""A backlog: more pods are wanted than there is room for, and take whatever becomes free."""

from kubeproof.impl.client.requests import DEPLOYMENTS, create, merge
from kubeproof.impl.control_plane.manifests import pod_spec, replicated
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People
from kubeproof.impl.sim.streams import Stream

NAME = "batch"
CPU = "2000m"
"""Two pods fill a node."""


class Planners(People):
    """They have one Deployment, which they make small when it is calm."""

    def __init__(self, stream: Stream, nodes: int) -> None:
        super().__init__(stream)
        self._replicas = 2 * nodes
        self._is_there = self._is_small = False

    @property
    def is_busy(self) -> bool:
        return not self._is_small

    def act(self) -> Operation:
        """Create the Deployment, and later change its size."""
        if not self._is_there:
            value = replicated(NAME, self._replicas, pod_spec(CPU))
            self._is_there = (yield create(DEPLOYMENTS.path("default"), value)).code in IS_THERE
        elif self.is_calm:
            self._is_small = (yield merge(DEPLOYMENTS.path("default", NAME), {"spec": {"replicas": 1}})).code in OK_CODES
