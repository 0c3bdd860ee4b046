"""Each check finds its hazard in one observation, and nothing in a similar one."""

import pytest

from kubeproof.conformance.conform.real_replay.hazards import CHECKS, Change, Observation
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Containers

OWNED = {"ownerReferences": [{"uid": "web", "controller": True}]}


def make(kind, name, uid="", metadata=(), **parts):
    return {"kind": kind, "metadata": {"name": name, "uid": uid or name, **dict(metadata)}, **parts}


def make_pod(name, node="", phase="Running", **more):
    spec = {"nodeName": node, "containers": [{"resources": {"requests": {"cpu": "600m"}}}]}
    return make("Pod", name, metadata=OWNED, spec=spec, status={"phase": phase}, **more)


def create(*objects):
    """Observe these writes, of which the last one of each name remains."""
    remaining = {value["metadata"]["name"]: value for value in objects}
    return Observation([*remaining.values()], [Change("user", None, value) for value in objects])


def make_set(replicas):
    return make("ReplicaSet", "web", spec={"replicas": replicas})


def make_job(succeeded):
    return make("Job", "web", spec={"completions": 1}, status={"succeeded": succeeded})


def observe_containers(*pods):
    return Observation(containers=[Containers(pod, str(number), f"node-{number}") for number, pod in enumerate(pods)])


def observe_change(before, after, cached=None):
    return Observation(changes=[Change("controller-manager-0", before, after, cached)])


def make_stateful_set(replicas):
    return make("StatefulSet", "web", spec={"replicas": replicas})


def make_cron_job(*active):
    return make("CronJob", "web", spec={"concurrencyPolicy": "Forbid"}, status={"active": [{"uid": uid} for uid in active]})


def make_owned_job(name, *conditions):
    return make("Job", name, metadata=OWNED, status={"conditions": [{"type": each, "status": "True"} for each in conditions]})


def make_deleted_set(finalizer):
    return make("ReplicaSet", "web", metadata={"finalizers": [finalizer]})


def remove(observed, *objects, subresource=""):
    """Add the removal of objects by a controller to an observation."""
    observed.objects = [value for value in observed.objects if value not in objects]
    observed.changes += [Change("controller-manager-0", value, None, subresource=subresource) for value in objects]
    return observed


def evict_one_of(*names):
    ready = [make("Pod", name, status={"conditions": [{"type": "Ready", "status": "True"}]}) for name in names]
    return remove(create(make("PodDisruptionBudget", "web", spec={"minAvailable": 1}), *ready), ready[0], subresource="eviction")


CLAIM = make("PersistentVolumeClaim", "data")
ORPHANING, WAITING = make_deleted_set("orphan"), make_deleted_set("foregroundDeletion")
NODE = make("Node", "n", status={"allocatable": {"cpu": "1"}})
PODS = make_pod("a", "n"), make_pod("b", "n")


def observe_apart(*zones):
    term = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "web"}}}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    objects = []
    for number, zone in enumerate(zones):
        spec = {"nodeName": f"n{number}", "affinity": affinity}
        objects.append(make("Node", f"n{number}", metadata={"labels": {"zone": zone}}))
        objects.append(make("Pod", f"p{number}", metadata={"labels": {"app": "web"}}, spec=spec, status={"phase": "Running"}))
    return create(*objects)


CASES = {
    "broken_anti_affinity": (observe_apart("a", "a"), observe_apart("a", "b")),
    "more_pods": (create(make_set(1), *PODS), create(make_set(2), *PODS, make_set(1))),
    "two_leaders": (Observation(find_active_leaders=lambda: ["scheduler-0", "scheduler-1"]), Observation()),
    "overcommitted_node": (create(NODE, *PODS), create(NODE, *PODS, make_pod("b", "n", "Failed"))),
    "miscounted_job": (
        create(make_job(2), make_pod("a", phase="Succeeded")),
        create(make_job(1), make_pod("a", phase="Succeeded")),
    ),
    "repeated_work": (create(make_job(1), PODS[0]), create(make_job(0), PODS[0])),
    "outage": (Observation(outages=["without an API server"]), Observation()),
    "lost_write": (Observation(lost=[NODE]), Observation()),
    "duplicate_pod": (observe_containers("web-0", "web-0"), observe_containers("web-0", "web-1")),
    "one_pod_per_ordinal": (observe_containers("web-0", "web-0"), observe_containers("web-0")),
    "bound_once": (observe_change(PODS[0], make_pod("a", "m")), observe_change(make_pod("a"), PODS[0])),
    "no_lost_write": (observe_change(PODS[0], None, make_pod("a", uid="earlier")), observe_change(PODS[0], None, PODS[0])),
    "deleted_replacement": (observe_change(PODS[0], None, make_pod("a", uid="earlier")), observe_change(PODS[0], None)),
    "deleted_claim": (
        remove(create(make_stateful_set(1), make_stateful_set(2), CLAIM), CLAIM),
        remove(create(make_stateful_set(2), make_stateful_set(1), CLAIM), CLAIM),
    ),
    "missing_pod": (create(make_stateful_set(2), PODS[0]), create(make_stateful_set(2), *PODS)),
    "stranded_pod": (
        create(make("Node", "n", spec={"taints": [{"effect": "NoExecute"}]}), make_stateful_set(1), make_pod("a", "n")),
        create(make("Node", "n", spec={}), make_stateful_set(1), make_pod("a", "n")),
    ),
    "unexpected_job": (create(make_cron_job(), make_owned_job("a")), create(make_cron_job("a"), make_owned_job("a"))),
    "concurrent_jobs": (
        create(make_cron_job(), make_owned_job("a"), make_owned_job("b")),
        create(make_cron_job(), make_owned_job("a", "Complete"), make_owned_job("b")),
    ),
    "exceeded_budget": (evict_one_of("a"), evict_one_of("a", "b")),
    "deleted_orphan": (remove(create(ORPHANING, *PODS), ORPHANING, PODS[0]), remove(create(WAITING, *PODS), WAITING, PODS[0])),
    "remaining_dependent": (remove(create(WAITING, *PODS), WAITING), remove(create(WAITING, *PODS), *PODS, WAITING)),
}


def test_a_failed_pod_is_not_healthy_whatever_its_conditions_say():
    observed = evict_one_of("a", "b")
    observed.select("Pod")[0]["status"]["phase"] = "Failed"
    assert CHECKS["exceeded_budget"](observed)


def test_the_removal_of_an_evicted_pod_does_not_hide_its_eviction():
    observed = evict_one_of("a")
    terminating = make("Pod", "a")
    terminating["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    observed.changes.append(observed.changes[-1]._replace(before=terminating, subresource=""))
    assert CHECKS["exceeded_budget"](observed)


def test_each_hazard_of_the_model_has_a_check():
    assert HAZARDS.keys() <= CHECKS.keys()


@pytest.mark.parametrize("hazard", CHECKS)
def test_a_check_tells_its_hazard_from_a_clean_run(hazard):
    hazardous, clean = CASES[hazard]
    assert CHECKS[hazard](hazardous)
    assert CHECKS[hazard](clean) is None


@pytest.mark.parametrize(
    ("spec", "succeeded", "is_stranded"),
    [({"completions": 2}, 0, True), ({}, 0, True), ({"completions": 2}, 1, False)],
    ids=["fixed-count", "work-queue", "one-completion-left"],
)
def test_a_parallel_job_can_lack_one_of_its_pods(spec, succeeded, is_stranded):
    job = make("Job", "web", spec={"parallelism": 2} | spec, status={"succeeded": succeeded})
    nodes = make("Node", "lost", spec={"taints": [{}]}), make("Node", "ready", spec={})
    assert bool(CHECKS["stranded_pod"](create(*nodes, job, make_pod("a", "lost"), make_pod("b", "ready")))) == is_stranded


def test_a_pending_pod_is_not_stranded_without_a_lost_node():
    changes = create(make("Node", "n", spec={}), make_stateful_set(1), make_pod("a", ""))
    assert CHECKS["stranded_pod"](changes) is None
