"""A Deployment and its ReplicaSets at one moment."""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.apiserver.integers import parse_integer
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.limits import pods_of_limit

HASH = "pod-template-hash"
DESIRED = "deployment.kubernetes.io/desired-replicas"


def size(replica_set: Object) -> int:
    """How many pods a ReplicaSet is to have."""
    return int(replica_set["spec"]["replicas"])


def available(replica_set: Object) -> int:
    """How many of its pods are available, as it reports."""
    return int(replica_set["status"].get("availableReplicas", 0))


def age(replica_set: Object) -> tuple[str, str]:
    """Sorts ReplicaSets from the oldest to the newest."""
    return replica_set["metadata"]["creationTimestamp"], replica_set["metadata"]["name"]


class Rollout(NamedTuple):
    """`newest` is the ReplicaSet of the present template, if there is one; `old` are all others, the oldest first."""

    deployment: Object
    newest: Object | None
    old: tuple[Object, ...]

    @property
    def all(self) -> tuple[Object, ...]:
        """All ReplicaSets."""
        return self.old if self.newest is None else (*self.old, self.newest)

    @property
    def replicas(self) -> int:
        """How many pods the Deployment is to have when it does not roll."""
        return int(self.deployment["spec"]["replicas"])

    @property
    def recreates(self) -> bool:
        """Whether old pods go before new ones come."""
        return bool(self.deployment["spec"]["strategy"]["type"] == "Recreate")

    @property
    def max_surge(self) -> int:
        """How many pods there may be above `replicas`."""
        return pods_of_limit(self._limits.get("maxSurge"), self.replicas, rounds_up=True)

    @property
    def max_unavailable(self) -> int:
        """How many pods may be missing. It is rounded down, unlike the surge, but both cannot be 0."""
        if self.recreates:
            return 0
        limit = pods_of_limit(self._limits.get("maxUnavailable"), self.replicas, rounds_up=False)
        return min(limit or (not self.max_surge), self.replicas)

    @property
    def is_saturated(self) -> bool:
        """Whether the newest ReplicaSet has all the pods that are wanted, so that the old ones are not needed."""
        return (
            self.newest is not None
            and size(self.newest) == available(self.newest) == self.replicas
            and parse_integer((self.newest["metadata"].get("annotations") or {}).get(DESIRED, "")) == self.replicas
        )

    def newest_size(self, present: int) -> int:
        """The size to which the newest ReplicaSet can grow now."""
        room = self.replicas + self.max_surge - sum(map(size, self.all))
        return present + max(0, min(room, self.replicas - present))

    @property
    def _limits(self) -> Object:
        return self.deployment["spec"]["strategy"].get("rollingUpdate") or {}


def rollout_of(deployment: Object, replica_sets: Iterable[Object]) -> Rollout:
    """The newest ReplicaSet is the oldest one with the present template."""
    wanted, found = template_of(deployment), sorted(replica_sets, key=age)
    newest = next((each for each in found if template_of(each) == wanted), None)
    return Rollout(deployment, newest, tuple([each for each in found if each is not newest]))


def template_of(value: Object) -> Object:
    """The pod template without the hash that a Deployment adds."""
    template: Object = value["spec"]["template"]
    labels = {name: label for name, label in (template["metadata"].get("labels") or {}).items() if name != HASH}
    return template | {"metadata": template["metadata"] | {"labels": labels}}
