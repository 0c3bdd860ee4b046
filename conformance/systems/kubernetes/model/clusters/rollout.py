"""Example clusters for the Deployment controller: a rolling update, and a pod that is briefly unready.

The explorer checks, for example, that one pod stays available throughout a rollout, even if the controller manager has a stale
cache or crashes. A rollout makes many writes. To keep the state space small, these clusters start from a converged Deployment,
and use `normalization` and `lazy_delivery`.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import START, Sent, View, make_uid
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.lazy_delivery import LazyDelivery
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    LABELS,
    create_object,
    get_condition_status,
    report_running,
)
from kubeproof.conformance.systems.kubernetes.model.programs import API, Call, Done, Program, Work
from kubeproof.conformance.systems.kubernetes.model.users import User, send
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, REPLICA_SETS, Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.deployment import DEPLOYMENT, deployment_controller
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.rollout import HASH

LAG = 3
"""A step of the Deployment controller makes up to three changes of a kind."""
OLD = LABELS | {HASH: "old"}
REVISION = {"deployment.kubernetes.io/revision": "1"}


@dataclass(frozen=True)
class Readiness(Program):
    """Kubelets, which report each new pod as ready at some time."""

    def initial(self) -> str:
        return "idle"

    def events(self, _state: str) -> Iterator[Event]:
        yield Event("report")

    def do(self, state: str, _event: Event) -> Work:
        pods = (yield Call(API, send("GET", PODS.path(DEFAULT)))).body["items"]
        waiting = [pod["metadata"]["name"] for pod in pods if get_condition_status(pod, "Ready") != "True"]
        if not waiting:
            return None
        yield Call(API, report_running(waiting[0]), is_write=True)
        return Done(state)


def _make_template(image: str, labels: Object = LABELS) -> Object:
    return {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": image}]}}


def _make_owned_metadata(kind: str, number: int) -> Object:
    """Return the metadata of an object whose owner was created by the setup request with this number."""
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": make_uid(number), "controller": True}
    return {"labels": OLD, "annotations": REVISION, "ownerReferences": [owner]}


def _make_condition(type_: str, reason: str, message: str) -> Object:
    times = dict.fromkeys(("lastTransitionTime", "lastUpdateTime"), timestamp(START))
    return {"type": type_, "status": "True", "reason": reason, "message": message} | times


def _generate_setup() -> Iterator[Sent]:
    """Yield the requests that create a converged Deployment: one available pod, and up-to-date statuses."""
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": "25%"}}
    selector = {"matchLabels": LABELS}
    spec = {"replicas": 1, "selector": selector, "template": _make_template("app:1"), "strategy": strategy}
    yield ACCOUNT
    yield create_object(DEPLOYMENTS, "web", metadata={"annotations": REVISION}, spec=spec)
    spec = {"replicas": 1, "selector": {"matchLabels": OLD}, "template": _make_template("app:1", OLD)}
    yield create_object(REPLICA_SETS, "web", metadata=_make_owned_metadata("Deployment", 2), spec=spec)
    yield create_object(PODS, "web-1", metadata=_make_owned_metadata("ReplicaSet", 3), spec=_make_template("app:1")["spec"])
    yield report_running("web-1")
    counts = {"observedGeneration": 1, "replicas": 1, "readyReplicas": 1, "availableReplicas": 1, "terminatingReplicas": 0}
    yield send("PATCH", f"{REPLICA_SETS.path(DEFAULT, 'web')}/status", {"status": counts | {"fullyLabeledReplicas": 1}})
    conditions = [
        _make_condition("Available", "MinimumReplicasAvailable", "Deployment has minimum availability."),
        _make_condition("Progressing", "NewReplicaSetAvailable", 'ReplicaSet "web" has successfully progressed.'),
    ]
    status: Object = counts | {"updatedReplicas": 1, "conditions": conditions}
    yield send("PATCH", f"{DEPLOYMENTS.path(DEFAULT, 'web')}/status", {"status": status})


def build_rolling_update(bugs: Bugs) -> Cluster:
    """A Deployment with one pod gets another image. One more pod may exist meanwhile."""

    def is_available(view: View, _states: object) -> bool:
        return any(get_condition_status(pod, "Ready") == "True" for pod in view.all("pods"))

    image = send("PATCH", DEPLOYMENTS.path(DEFAULT, "web"), {"spec": {"template": _make_template("app:2")}})
    switches = bugs.apply_to(ControllerBugs())
    controllers = deployment_controller(bugs=switches), replica_set(switches)
    manager = LazyDelivery(Manager(lambda _: controllers, bugs.apply_to(ClientBugs()), lag=LAG, crashes=True, is_normalized=True))
    promise = ClusterProperty("enough_are_available", "During a rolling update a pod is always available.", is_available)
    programs = {"manager": manager, "kubelets": Readiness(), "user": User((image,))}
    return Cluster(promise, programs, tuple(_generate_setup()), {"crashes": 1}, is_normalized=True)


def build_unready_pod(bugs: Bugs) -> Cluster:
    """The pod of a Deployment is not ready for a while."""

    def is_kept(view: View, _states: object) -> bool:
        return [pod["metadata"]["name"] for pod in view.all("pods")] == ["web-1"]

    controllers = DEPLOYMENT, replica_set(bugs.apply_to(ControllerBugs()))
    manager = LazyDelivery(Manager(lambda _: controllers, bugs.apply_to(ClientBugs()), lag=LAG, is_normalized=True))
    promise = ClusterProperty("unready_pods_stay", "A pod is not replaced because it is not ready.", is_kept)
    programs = {"manager": manager, "kubelets": User((report_running("web-1", "False"), report_running("web-1")))}
    return Cluster(promise, programs, tuple(_generate_setup()), is_normalized=True)


CLUSTERS: Clusters = {"rolling-update": build_rolling_update, "unready-pod": build_unready_pod}
