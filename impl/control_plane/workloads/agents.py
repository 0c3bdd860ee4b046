"""An agent on each node, with pods of two Deployments that have schedulers of their own. Operators replace them all the time.

No node has room for two, and some pods always wait for a node. So the scheduler must know at any time what runs where.
"""

from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, create, delete, merge
from kubeproof.impl.control_plane.manifests import alone, pod_spec, replicated
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People, pods_of
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.sim.streams import Stream

NAME, LABEL = "agent", "part"
PROFILES = DEFAULT_PROFILE, DEFAULT_PROFILE._replace(scheduler_name="second-scheduler")
SCHEDULER = Configuration(PROFILES)
SURPLUS = 1
"""Each Deployment wants so many pods more than fit, until it is calm."""
IS_FORCED = 0.5
"""The probability that they do not wait for the node of a deleted pod."""


class Operators(People):
    """They delete a pod after the other."""

    pause_s = 1, 4

    def __init__(self, stream: Stream, nodes: int) -> None:
        super().__init__(stream)
        half = nodes // 2
        self._fitting = {f"{NAME}-1": half, f"{NAME}-2": nodes - half}
        self._missing, self._surplus = [*self._fitting], [*self._fitting]
        """The Deployments that are to be created, and those that want too much."""

    @property
    def is_busy(self) -> bool:
        return bool(self._surplus)

    def act(self) -> Operation:
        """Create a Deployment, or replace a pod. At the end, let all pods fit."""
        if self._missing:
            name = self._missing[-1]
            profile = PROFILES[len(self._missing) - 1]
            pod = pod_spec("0") | {"affinity": alone(NAME), "schedulerName": profile.scheduler_name}
            value = replicated(name, self._fitting[name] + SURPLUS, pod, {"app": NAME, LABEL: name})
            if (yield create(DEPLOYMENTS.path("default"), value)).code in IS_THERE:
                self._missing.pop()
        elif self.is_calm:
            name = self._surplus[-1]
            if (yield merge(DEPLOYMENTS.path("default", name), {"spec": {"replicas": self._fitting[name]}})).code in OK_CODES:
                self._surplus.pop()
        else:
            yield from self._delete()

    def _delete(self) -> Operation:
        found = yield pods_of(NAME)
        if found.code not in OK_CODES or not found.body["items"]:
            return
        metadata = self._stream.choose(found.body["items"])["metadata"]
        path = PODS.path("default", metadata["name"])
        answer = yield delete(path, metadata["uid"])
        if answer.code in OK_CODES and self._stream.chance(IS_FORCED):
            yield delete(path, metadata["uid"], gracePeriodSeconds=0)
