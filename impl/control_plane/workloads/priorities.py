"""Priorities: urgent pods take the place of agents (agents.py), and go again before they have run for long."""

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import PODS, Resource, create
from kubeproof.impl.control_plane.manifests import alone, pod_spec
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People
from kubeproof.impl.control_plane.workloads.agents import NAME
from kubeproof.impl.control_plane.workloads.agents import SCHEDULER as OF_AGENTS
from kubeproof.impl.sim.streams import Stream

CLASSES = Resource("/apis/scheduling.k8s.io/v1", "priorityclasses")
URGENT = "urgent"
SCHEDULER = OF_AGENTS._replace(is_concurrent=True)
GONE = 404


class Inspectors(People):
    """They have one pod at a time, for a moment."""

    pause_s = 0, 2

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._has_class = self._is_begun = self._is_there = False
        self._number = 0

    @property
    def is_busy(self) -> bool:
        return self._is_begun

    def act(self) -> Operation:
        """Create a pod until it is there for certain, then delete it."""
        name = f"inspection-{self._number}"
        if not self._has_class:
            self._has_class = (yield create(CLASSES.path(""), {"metadata": {"name": URGENT}, "value": 1000})).code in IS_THERE
        elif self._is_there:
            if (yield Request("DELETE", PODS.path("default", name))).code in (*OK_CODES, GONE):
                self._is_begun = self._is_there = False
                self._number += 1
        else:
            self._is_begun = True
            spec = pod_spec("0") | {"affinity": alone(NAME), "priorityClassName": URGENT}
            value = {"metadata": {"name": name, "labels": {"app": NAME}}, "spec": spec}
            self._is_there = (yield create(PODS.path("default"), value)).code in IS_THERE
