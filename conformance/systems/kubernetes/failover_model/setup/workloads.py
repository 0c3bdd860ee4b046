"""The workloads of `kubeproof explore failover`, one for each value of the option `workload`.

A `Workload` defines the initial objects (`create`), what users may do to them (`operate`), and when it has reached its desired
state (`has_converged`). A built-in workload is called `web`, and each of its pods needs a whole node, so that two pods on one
node reveal a scheduling error. A user's workload is of the same classes, with the name and the fields that are `given`.
"""

from collections.abc import Iterable, Iterator, Mapping
from copy import copy
from functools import cache
from typing import Any

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.failover_model.reductions.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.components import make_container
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import (
    CREATION,
    EVICTION,
    ROLLOUT,
    SCALING,
    Budget,
    Given,
)
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import NAME as NAME
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import (
    ADDRESS,
    BUDGETS,
    CONTAINERS,
    NEW,
    OLD,
    SLICES,
    Item,
    Items,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import users
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import Operation
from kubeproof.conformance.systems.kubernetes.model.api import Sent
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT, LABELS, create_object
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import (
    CRON_JOBS,
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    POD_DISRUPTION_BUDGETS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
)
from kubeproof.impl.controllers.deployment_status import NO_DEADLINE
from kubeproof.impl.controllers.job import is_finished
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import is_active, is_deleted, is_ready

DELETE, RETAIN = RETENTION_POLICIES = "Delete", "Retain"
ORPHAN = "Orphan"
FOREGROUND = "Foreground"
PROGRESS_DEADLINE_S = 24 * 3600
"""It is longer than the age that stored times have, so it passes only while the controller has nothing else to do."""


class Workload:
    """The base of all workloads. By default it has just been created, and users may delete its pods and scale it."""

    resource: Resource
    size_field = "replicas"
    """The field that users scale; "" if there is none."""
    is_running = False
    """Whether its pods run in the first state."""
    replicas_min = 1
    deletions_min = 0
    scalings_min = 0
    allows_shortcuts = True
    """Whether nothing depends on its terminating pods, or on the absence of a pod, as reductions/shortcuts.py assumes."""

    def __init__(self, given: Given = Given()) -> None:  # noqa: B008 (it is immutable)
        self.given = given
        self.name = given.name
        self.has_budget = given.budget is not None
        self.recreates = fields.at(given.spec, "strategy", "type") == "Recreate"
        self.awaits_failures = given.job.get("podReplacementPolicy") == "Failed"

    @property
    def path(self) -> str:
        """The path of its object."""
        return self.resource.path(DEFAULT, self.name)

    def make_spec(self, replicas: int) -> Object:
        """Return the spec of its object."""
        return {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": self.make_pod_template(OLD)}

    def make_pod_template(self, image: str, **spec: Any) -> Object:
        """Return the template of its pods, which share the one CPU of a node."""
        per_node = self.given.pods_per_node
        container = make_container(image) if per_node == 1 else make_container(image, f"{1000 // per_node}m")
        if self.given.host_port:
            container = make_container(image, "100m") | {"ports": [{"containerPort": 80, "hostPort": 80}]}
        return {
            "metadata": {"labels": LABELS},
            "spec": self.given.pod | {"containers": [container], "automountServiceAccountToken": False} | spec,
        }

    def describe_node(self, number: int) -> Object:
        """Return the metadata of a node, without its name."""
        if not self.given.node_labels:
            return {}
        labels = self.given.node_labels[number % len(self.given.node_labels)]
        return {"labels": labels | {fields.HOSTNAME: f"node-{number}"}}

    def create(self, replicas: int) -> list[Sent]:
        """Return the requests that create its objects."""
        requests = [create_object(self.resource, self.name, spec=self.make_spec(replicas) | self.given.spec)]
        if budget := self._choose_budget(replicas):
            spec = {"minAvailable": budget.min_available, "selector": {"matchLabels": LABELS}}
            if budget.unhealthy_policy:
                spec["unhealthyPodEvictionPolicy"] = budget.unhealthy_policy
            requests.append(create_object(POD_DISRUPTION_BUDGETS, budget.name, spec=spec))
        return requests

    def find_object(self, items: Items) -> Item:
        """Return its object, which must exist."""
        return next(item for item in items if item.collection == self.resource.plural)

    def operate(self, items: Items, replicas: int) -> Iterator[Operation]:
        """Yield what users can do, whatever their budgets are. Runs name a step by its position in this order."""
        if not self.has_budget or select_collection(items, BUDGETS):  # A search forgets it after the last eviction.
            yield from map(self._remove, [pod.name for pod in select_collection(items, "pods") if is_active(pod.value)])
        for own in select_collection(items, self.resource.plural):
            yield from self._change(own.value)
            if self.size_field:
                size = own.value["spec"][self.size_field]
                sizes = [other for other in self.given.sizes if abs(other - size) == 1] or self._list_next_sizes(size, replicas)
                yield from [users.scale(self.path, self.size_field, size) for size in sizes]

    def has_converged(self, items: Items) -> bool:
        """Whether exactly the requested pods run, with the requested image."""
        if any(map(_is_starting_or_terminating, items)):
            return False
        spec = self.find_object(items).value["spec"]
        active = [pod.value for pod in select_collection(items, "pods") if is_active(pod.value)]
        return (
            self._has_all_pods(items, active)
            and (_keeps_old_pods(spec) or all(fields.image(pod) == fields.image(spec["template"]) for pod in active))
            and {item.uid for item in list_running_containers(items)} == {pod["metadata"]["uid"] for pod in active}
        )

    def _has_all_pods(self, items: Items, active: list[Object]) -> bool:
        return bool(len(active) == self.find_object(items).value["spec"]["replicas"])

    def _choose_budget(self, _replicas: int) -> Budget | None:
        return self.given.budget

    def _remove(self, pod: str) -> Operation:
        return users.evict_pod(pod) if self.has_budget else users.delete_pod(pod)

    def _change(self, _own: Object) -> list[Operation]:
        return []

    def _list_next_sizes(self, size: int, replicas: int) -> list[int]:
        return [new_size for new_size in (replicas - 1, replicas + 1) if new_size != size]


class ReplicaSet(Workload):
    """A new ReplicaSet."""

    resource = REPLICA_SETS


class _Rollout(Workload):
    """A running workload whose image a user changes."""

    is_running = True

    def _change(self, own: Object) -> list[Operation]:
        if self.given.activity != ROLLOUT or fields.image(own["spec"]["template"]) == NEW:
            return []
        return [users.update(self.path, self.make_pod_template(NEW))]


class Deployment(_Rollout):
    """The rolling update of a Deployment."""

    resource = DEPLOYMENTS

    def make_spec(self, replicas: int) -> Object:
        # Without maxUnavailable, a rollout in a full cluster could never start.
        strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}
        return super().make_spec(replicas) | {"strategy": strategy, "progressDeadlineSeconds": NO_DEADLINE}


class StatefulSet(_Rollout):
    """The rolling update of a StatefulSet."""

    resource = STATEFUL_SETS

    def make_spec(self, replicas: int) -> Object:
        return super().make_spec(replicas) | {"serviceName": NAME}


class DaemonSet(_Rollout):
    """The rolling update of a DaemonSet, whose replicas are the nodes."""

    resource = DAEMON_SETS
    size_field = ""

    def make_spec(self, _replicas: int) -> Object:
        return {"selector": {"matchLabels": LABELS}, "template": self.make_pod_template(OLD)}

    def _has_all_pods(self, items: Items, active: list[Object]) -> bool:
        return sorted(map(fields.node_of, active)) == sorted(node.name for node in select_collection(items, "nodes"))


class StatefulSetWithClaims(Workload):
    """A running StatefulSet with a claim for each pod. A user scales it by one pod in either direction, and back."""

    resource = STATEFUL_SETS
    is_running = True
    scalings_min = 2

    def __init__(self, when_scaled: str, given: Given = Given()) -> None:  # noqa: B008 (it is immutable)
        super().__init__(given)
        self.when_scaled = when_scaled

    def make_spec(self, replicas: int) -> Object:
        return super().make_spec(replicas) | {
            "serviceName": NAME,
            "volumeClaimTemplates": [make_claim_template("data")],
            "persistentVolumeClaimRetentionPolicy": {"whenScaled": self.when_scaled},
        }

    def _list_next_sizes(self, size: int, replicas: int) -> list[int]:
        return [size - 1, size + 1] if size == replicas else [replicas]


class Job(Workload):
    """A new Job, all of whose pods run in parallel."""

    resource = JOBS
    size_field = "parallelism"

    def make_spec(self, replicas: int) -> Object:
        return self.make_job_spec(replicas)

    def make_job_spec(self, replicas: int) -> Object:
        """Return the spec of a Job."""
        pod = self.make_pod_template(OLD, restartPolicy="Never")
        return {"completions": replicas, "parallelism": replicas, "backoffLimit": 1, "template": pod} | self.given.job

    def has_converged(self, items: Items) -> bool:
        """Whether there are Jobs, and all have finished and counted their pods."""
        jobs = [job.value for job in select_collection(items, "jobs")]
        is_counted = not any(is_tracked(pod.value) for pod in select_collection(items, "pods"))
        return bool(jobs) and all(map(is_finished, jobs)) and is_counted and not list_running_containers(items)


class CronJob(Job):
    """A CronJob that forbids concurrent Jobs, at two scheduled times."""

    resource = CRON_JOBS
    size_field = ""

    def make_spec(self, replicas: int) -> Object:
        return {"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": self.make_job_spec(replicas)}}


class BudgetedReplicaSet(ReplicaSet):
    """A running ReplicaSet whose PodDisruptionBudget lets one pod be unavailable. Users evict pods instead of deleting them."""

    is_running = True
    replicas_min = 2
    deletions_min = 2
    allows_shortcuts = False

    def __init__(self) -> None:
        super().__init__()
        self.has_budget = True

    def _choose_budget(self, replicas: int) -> Budget:
        return Budget(NAME, replicas - 1)


class DeletedReplicaSet(ReplicaSet):
    """A new ReplicaSet that a user deletes with a propagation policy."""

    allows_shortcuts = False

    def __init__(self, policy: str) -> None:
        super().__init__()
        self.policy = policy

    def has_converged(self, items: Items) -> bool:
        """Whether a deletion, once requested, has left only orphans and their containers."""
        if owners := select_collection(items, self.resource.plural):
            return not is_deleted(owners[0].value) and super().has_converged(items)
        pods = select_collection(items, "pods")
        has_garbage = any(pod.owner or is_deleted(pod.value) for pod in pods)
        return not has_garbage and {item.uid for item in list_running_containers(items)} <= {pod.uid for pod in pods}

    def _change(self, own: Object) -> list[Operation]:
        return [] if is_deleted(own) else [users.delete_owner(self.path, self.policy)]


class ExposedReplicaSet(ReplicaSet):
    """A new ReplicaSet with a Service. That is headless, since the allocation of an address would write a second object."""

    allows_shortcuts = False

    def make_pod_template(self, image: str, **spec: Any) -> Object:
        # With one address, pods stay symmetric. Their endpoints differ in the targetRef.
        return super().make_pod_template(image, **spec) | {"metadata": {"labels": LABELS, "annotations": {ADDRESS: "10.0.0.1"}}}

    def create(self, replicas: int) -> list[Sent]:
        spec = {"selector": LABELS, "clusterIP": "None", "ports": [{"port": 80}]}
        return [*super().create(replicas), create_object(SERVICES, self.name, spec=spec)]

    def has_converged(self, items: Items) -> bool:
        """Whether exactly the requested pods run, and each is listed once."""
        endpoints = [endpoint for item in select_collection(items, SLICES) for endpoint in fields.items(item.value, "endpoints")]
        listed = sorted(endpoint["targetRef"]["uid"] for endpoint in endpoints)
        return super().has_converged(items) and listed == sorted(item.uid for item in list_running_containers(items))


WORKLOADS: Mapping[str, Workload] = {
    "replicaset": ReplicaSet(),
    "deployment": Deployment(),
    "statefulset": StatefulSet(),
    "job": Job(),
    "statefulset-claims": StatefulSetWithClaims(DELETE),
    "cronjob": CronJob(),
    "disruption-budget": BudgetedReplicaSet(),
    "orphan-deletion": DeletedReplicaSet(ORPHAN),
    "foreground-deletion": DeletedReplicaSet(FOREGROUND),
    "service": ExposedReplicaSet(),
}
OVERVIEW = tuple([name for name in WORKLOADS if name != "service"])
"""The rows of the table of all workloads and faults. A Service adds many states to a ReplicaSet, but no hazard."""


_CLASSES = {class_.__name__: class_ for class_ in (Deployment, StatefulSet, DaemonSet, ReplicaSet, Job, CronJob)}


def build_workload(given: Given) -> Workload:
    """Return the workload of a user."""
    if given.activity == SCALING and "volumeClaimTemplates" in given.spec:
        when_scaled = fields.at(given.spec, "persistentVolumeClaimRetentionPolicy", "whenScaled")
        workload: Workload = StatefulSetWithClaims(when_scaled, given)
    else:
        workload = _CLASSES[given.kind](given)
    workload.is_running = given.activity != CREATION and not isinstance(workload, Job)
    # A strategy or a policy may wait for terminating pods. A budget does not count them, and an anti-affinity only avoids them.
    waits = workload.recreates or workload.awaits_failures
    workload.allows_shortcuts = not waits and given.kind != "DaemonSet"
    if not given.is_revised and (given.activity == EVICTION or given.node_labels):
        workload.allows_shortcuts = False
    if given.quota:  # The creation of a pod can fail.
        workload.allows_shortcuts = False
    return workload


def add_progress_deadline(workload: Workload) -> Workload:
    """Return a Deployment that has the condition Progressing. Its deadline can pass at any step, like any other time."""
    timed = copy(workload)
    timed.given = replace(workload.given, spec=workload.given.spec | {"progressDeadlineSeconds": PROGRESS_DEADLINE_S})
    return timed


def make_claim_template(name: str) -> Object:
    """Return the template of a StatefulSet's claims."""
    return {"metadata": {"name": name}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}


def _keeps_old_pods(spec: Object) -> bool:
    """Whether the strategy of a StatefulSet or a DaemonSet leaves some pods with their old template."""
    strategy = spec.get("updateStrategy") or {}
    return strategy.get("type") == "OnDelete" or bool(fields.at(strategy, "rollingUpdate", "partition"))


@cache
def _is_starting_or_terminating(item: Item) -> bool:
    pod = item.value
    is_terminating = item.collection == "pods" and is_deleted(pod) and item.node != SOME_NODE
    return is_terminating or (item.collection == "pods" and is_active(pod) and not is_ready(pod))


def select_collection(items: Iterable[Item], collection: str) -> list[Item]:
    """Return the objects of a collection."""
    return [item for item in items if item.collection == collection]


def list_running_containers(items: Items) -> list[Item]:
    """Return the containers that have not exited."""
    return [item for item in select_collection(items, CONTAINERS) if not item.value["status"]]
