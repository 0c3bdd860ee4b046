"""No controller that the failover model omits is one for which a healthy workload would wait."""

from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import controllers, syncs
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.impl.controllers import all_controllers
from tests.conformance.failover_search.files import make_budget, make_workload, write_objects
from tests.sampling import sample

OMITTED = {
    "service-account-controller": "the account `default` exists from the start",
    "root-ca-cert-publisher": "no pod mounts a token",
    "tokens-controller": "no pod mounts a token",
    "ttl-after-finished-controller": "it deletes only finished Jobs, and the result names the field as not modelled",
    "endpoint-controller": "no workload waits for Endpoints",
    "endpointslicemirroring-controller": "no workload waits for Endpoints",
    "persistent-volume-binder": "the scheduler gets each claim as a bound one",
    "pv-protection-controller": "volumes are not stored",
    "ephemeral-volume-controller": "with volumes, no_lost_pod is not checked",
    "namespace-controller": "no namespace is deleted",
    "replication-controller": "such a workload is not searched",
    "horizontal-pod-autoscaler": "a user takes its steps",
}
"""Why no workload waits for each controller that does not run in the model."""


def test_each_controller_of_the_reference_runs_in_the_model_or_has_a_reason_not_to():
    model = syncs.Syncs(Bugs(()), Fidelity(), is_revised=True)
    others = syncs.NODE_MONITOR, syncs.EVICTION, controllers.CLAIM_PROTECTION, controllers.POD_COLLECTOR
    running = {model.make_controller(kind).name for kind in (*controllers.OWNERS, *controllers.COLLECTORS, *others)}
    assert {controller.name for controller in all_controllers()} - running == {*OMITTED}


def make_job(pod=(), **spec):
    job = make_workload("Job", "sum", None, pod, **spec)
    job["spec"]["template"]["spec"]["restartPolicy"] = "Never"
    return job


def make_cron_job(policy, **spec):
    return make_workload("CronJob", "sync", concurrencyPolicy=policy, jobTemplate={"spec": make_job(**spec)["spec"]})


WAITS = {"podReplacementPolicy": "Failed"}
POLICY = {
    "podFailurePolicy": {"rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}]}
}
QUOTA = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "limit", "namespace": "prod"},
    "spec": {"hard": {"pods": "1"}},
}
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
HEALTHY = {
    "Job": [make_job()],
    "Job that waits": [make_job(**WAITS)],
    "Job with a policy": [make_job(**POLICY)],
    "Job without retries": [make_job(backoffLimit=0, **WAITS)],
    "Job without grace": [make_job({"terminationGracePeriodSeconds": 0}, **WAITS)],
    "indexed Job": [make_job(completions=2, completionMode="Indexed", **POLICY)],
    "Job with a queue": [make_job(parallelism=2, **WAITS)],
    "Job with a quota": [make_job(), QUOTA],
    "Job that waits, with a quota": [make_job(**WAITS), QUOTA],
    "Job with a time to live": [make_job(ttlSecondsAfterFinished=0, **WAITS)],
    "CronJob that forbids": [make_cron_job("Forbid", **POLICY)],
    "CronJob that replaces": [make_cron_job("Replace", **WAITS)],
    "CronJob with a deadline": [make_cron_job("Forbid", activeDeadlineSeconds=60, **WAITS)],
    "Deployment": [make_workload("Deployment", "web", 1)],
    "Deployment that recreates": [make_workload("Deployment", "web", 1, strategy={"type": "Recreate"}), QUOTA],
    "ReplicaSet with a quota": [make_workload("ReplicaSet", "web", 1), QUOTA],
    "StatefulSet with a budget": [make_workload("StatefulSet", "db", 2), make_budget("db", minAvailable=1)],
    "StatefulSet with claims": [make_workload("StatefulSet", "db", 1, volumeClaimTemplates=[CLAIM]), QUOTA],
    "DaemonSet": [make_workload("DaemonSet", "agent")],
}


@pytest.mark.parametrize("fault", sample(["none", "node_loss"], ["none"]))
@pytest.mark.parametrize("name", HEALTHY)
def test_a_healthy_workload_recovers_from_the_deletion_of_any_pod(tmp_path, monkeypatch, name, fault):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    path = write_objects(Path(tmp_path, "app.yaml"), *HEALTHY[name])
    found = kubeproof.explore("failover", path, fault=fault, replicas=1, deletions=1, delays=0, suggestions=False, jobs=1)
    assert found.holds, found.text
