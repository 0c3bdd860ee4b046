"""The model with informers, work queues and real versions finds the causes of the same hazards, and none in their controls.

It shares the controllers with `explore failover`, but not its stale caches, its queue, or its objects without versions. A former
leader is a second controller manager that is active all the time.
"""

from functools import partial

import pytest

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.liveness import NotReached
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import NAME, WORKLOADS, StatefulSetWithClaims
from kubeproof.conformance.systems.kubernetes.model import model as small_clusters
from kubeproof.conformance.systems.kubernetes.model.cluster import Cluster, ClusterProperty
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import restrict_watches
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    LABELS,
    TEMPLATE,
    create_object,
    report_running,
)
from kubeproof.conformance.systems.kubernetes.model.programs import CLOCK
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, POD_DISRUPTION_BUDGETS, PODS, REPLICA_SETS, STATEFUL_SETS
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.stateful_set import stateful_set
from tests.sampling import sample

SCALE_UP = send("PATCH", STATEFUL_SETS.path(DEFAULT, NAME), {"spec": {"replicas": 1}})


def run(controller, **settings):
    return Manager(lambda _: (controller,), **settings)


def pod(name, **metadata):
    return create_object(PODS, name, metadata={"labels": LABELS, **metadata}, spec=TEMPLATE["spec"])


def missing_pod(is_control):
    """The claim still belongs to the pod that a scale-down has removed. A user stands in for those who delete it."""
    workload = WORKLOADS["statefulset-claims"]
    owner = {"apiVersion": "v1", "kind": "Pod", "name": "web-0", "uid": "removed"}
    storage = workload.make_spec(0)["volumeClaimTemplates"][0]["spec"]
    claim = create_object(PERSISTENT_VOLUME_CLAIMS, "data-web-0", metadata={"ownerReferences": [owner]}, spec=storage)
    path = PERSISTENT_VOLUME_CLAIMS.path(DEFAULT, "data-web-0")
    setup = ACCOUNT, *workload.create(1), claim, send("DELETE", path)
    programs = {
        "manager": run(stateful_set(AS_RELEASED, Fixes(retries_stale_claims=is_control))),
        "protection": User((send("PATCH", path, {"metadata": {"finalizers": None}}),)),
    }
    return Cluster(ClusterProperty("hazard", "", lambda view, _: bool(view.all("pods")), is_goal=True), programs, setup)


def deleted_claim(is_control):
    def has_no_owner(view, _):
        return not any(each["metadata"].get("ownerReferences") for each in view.all("persistentvolumeclaims"))

    manager = run(stateful_set(AS_RELEASED), lag=2)
    programs = {"manager": manager, "user": User((SCALE_UP,))} | ({} if is_control else {"former": manager})
    return Cluster(ClusterProperty("hazard", "", has_no_owner), programs, (ACCOUNT, *StatefulSetWithClaims("Delete").create(0)))


def exceeded_budget(is_control):
    def evict(name):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return send("POST", f"{PODS.path(DEFAULT, name)}/eviction", eviction)

    def has_a_pod(view, _):
        return not all(map(is_deleted, view.all("pods")))

    budget = create_object(POD_DISRUPTION_BUDGETS, NAME, spec={"minAvailable": 1, "selector": {"matchLabels": LABELS}})
    manager = run(restrict_watches(DISRUPTION, PODS, POD_DISRUPTION_BUDGETS), has_clock=True, lag=3)
    user = User((evict("a"), evict("b")), has_clock=True, is_patient=True)
    programs = {CLOCK: Clock(1), "manager": manager, "user": user} | ({} if is_control else {"former": manager})
    setup = ACCOUNT, pod("a"), report_running("a"), pod("b"), report_running("b"), budget
    return Cluster(ClusterProperty("hazard", "", has_a_pod), programs, setup, {"time": 0})


def collected(policy, is_control):
    """In the control, the pod exists before the garbage collector starts, which therefore observes it."""

    def dependent(responses):
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": NAME, "uid": responses[-1].body["metadata"]["uid"]}
        return pod("a", ownerReferences=[owner | {"blockOwnerDeletion": True}])

    creations = *WORKLOADS["replicaset"].create(1), dependent
    deletion = send("DELETE", REPLICA_SETS.path(DEFAULT, NAME), {"propagationPolicy": policy})
    requests = (deletion,) if is_control else (*creations, deletion)

    def follows_the_policy(view, states):
        if len(states["user"]) < len(requests):
            return True
        return bool(view.all("pods")) if policy == "Orphan" else bool(view.all("replicasets") or not view.all("pods"))

    programs = {"manager": run(restrict_watches(garbage_collector(AS_RELEASED), PODS, REPLICA_SETS)), "user": User(requests)}
    return Cluster(
        ClusterProperty("hazard", "", follows_the_policy), programs, (ACCOUNT, *creations) if is_control else (ACCOUNT,)
    )


CLUSTERS = {
    "missing_pod": missing_pod,
    "deleted_claim": deleted_claim,
    "exceeded_budget": exceeded_budget,
    "deleted_orphan": partial(collected, "Orphan"),
    "remaining_dependent": partial(collected, "Foreground"),
}


@pytest.mark.parametrize("hazard", sample(CLUSTERS, quick=["missing_pod"]))
def test_the_model_with_informers_finds_the_hazard(hazard, monkeypatch):
    def search(is_control):
        monkeypatch.setattr(small_clusters, "CLUSTERS", {hazard: lambda _: CLUSTERS[hazard](is_control)})
        Exploration(small_clusters.model(hazard), Limits()).run()

    search(is_control=True)
    with pytest.raises((Broken, NotReached)):
        search(is_control=False)
