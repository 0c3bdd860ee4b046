"""The workloads that can be explored: their objects, their controllers, and what it means that one has converged."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.model.failover.components import container
from kubeproof.conformance.systems.kubernetes.model.failover.items import CONTAINERS, OLD, Item, Items
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import DEPLOYMENTS, JOBS, REPLICA_SETS, STATEFUL_SETS, Object, Resource
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.deployment_status import NO_DEADLINE
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.job import JOB, is_finished
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import is_active, is_deleted, is_ready
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set

NAME = "web"


class Owner(NamedTuple):
    """The controller of a kind, and the collections in which its cache can be stale to any effect."""

    controller: Callable[[Bugs, Fixes], Controller]
    collections: tuple[str, ...]


OWNERS: Mapping[str, Owner] = {
    "replicasets": Owner(lambda bugs, _: replica_set(bugs), ("replicasets", "pods")),
    "deployments": Owner(lambda *_: DEPLOYMENT, ("deployments", "replicasets")),
    "statefulsets": Owner(stateful_set, ("statefulsets", "pods", "controllerrevisions")),
    "jobs": Owner(lambda *_: JOB, ("jobs", "pods")),
}


def template(image: str, **spec: Any) -> Object:
    """Return the template of a pod that needs a whole node."""
    return {
        "metadata": {"labels": LABELS},
        "spec": {"containers": [container(image)], "automountServiceAccountToken": False} | spec,
    }


class Workload(NamedTuple):
    """A kind of workload. `size_field` is the field that users scale.

    If it `rolls`, its pods run at the start, and a user changes their image. Otherwise it has just been created.
    """

    resource: Resource
    spec: Callable[[int], Object]
    rolls: bool = False
    size_field: str = "replicas"

    def own(self, items: Items) -> Item:
        """Return the object of the workload."""
        return next(each for each in items if each.collection == self.resource.plural)

    def has_converged(self, items: Items) -> bool:
        """Whether exactly the requested pods run, with the requested image; or whether the Job has finished."""
        own, pods = self.own(items).value, [each.value for each in of(items, "pods")]
        running = {each.uid for each in running_containers(items)}
        if self.resource == JOBS:
            return is_finished(own) and not running and not any(map(is_tracked, pods))
        active = [each for each in pods if is_active(each)]
        return (
            len(active) == own["spec"]["replicas"]
            and all(is_ready(each) and fields.image(each) == fields.image(own["spec"]["template"]) for each in active)
            and running == {each["metadata"]["uid"] for each in active}
            and not any(map(is_deleted, pods))
        )


def _replicated(replicas: int, **spec: Any) -> Object:
    return {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": template(OLD), **spec}


def _job(pods: int) -> Object:
    return {"completions": pods, "parallelism": pods, "backoffLimit": 1, "template": template(OLD, restartPolicy="Never")}


ROLLING = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}
"""Without maxUnavailable, a rollout in a full cluster could never start."""
WORKLOADS: Mapping[str, Workload] = {
    "replicaset": Workload(REPLICA_SETS, _replicated),
    "deployment": Workload(DEPLOYMENTS, lambda n: _replicated(n, strategy=ROLLING, progressDeadlineSeconds=NO_DEADLINE), True),
    "statefulset": Workload(STATEFUL_SETS, lambda n: _replicated(n, serviceName=NAME), True),
    "job": Workload(JOBS, _job, size_field="parallelism"),
}


def of(items: Iterable[Item], collection: str) -> list[Item]:
    """Return the objects of a collection."""
    return [each for each in items if each.collection == collection]


def running_containers(items: Items) -> list[Item]:
    """Return the containers that have not exited."""
    return [each for each in of(items, CONTAINERS) if not each.value["status"]]
