"""Ordinary workloads get no alarm from a sweep, each is changed as in a search, and its invariants are checked."""

from importlib import import_module
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.sweep import work
from kubeproof.impl.client.requests import merge
from kubeproof.impl.controllers.daemon_update import Changes
from tests.conformance.sweep_inputs.sweeping import SMALL, format_text, make_object, make_workload, spread
from tests.sampling import sample_first

SELECTOR = {"matchLabels": {"app": "web"}}
APART = {"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": SELECTOR, "topologyKey": "kubernetes.io/hostname"}]}
SPREAD = {
    "maxSkew": 1,
    "topologyKey": "topology.kubernetes.io/zone",
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": SELECTOR,
}
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
PROBED = {"name": "main", "image": "fails:1", "readinessProbe": {"httpGet": {"port": 80}, "initialDelaySeconds": 3}}
STAGED = {
    "initContainers": [{"name": "setup", "image": "setup:1"}, {"name": "proxy", "image": "proxy:1", "restartPolicy": "Always"}],
    "serviceAccountName": "runner",
}
POLICY = {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [42]}}]}
TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
JOB = {"spec": make_workload("Job")["spec"]}
ONE_POD = [make_workload("ReplicaSet", replicas=1)]
WORKLOADS = {
    "statefulset with claims": [make_workload("StatefulSet", replicas=1, volumeClaimTemplates=[CLAIM])],
    "replicaset": [make_workload("ReplicaSet", replicas=2)],
    "deployment": [make_workload("Deployment", replicas=2)],
    "recreate": [make_workload("Deployment", replicas=2, strategy={"type": "Recreate"})],
    "no history": [
        make_workload("Deployment", replicas=1, revisionHistoryLimit=0),
        make_workload("Deployment", name="idle", replicas=0),
    ],
    "probes": [make_workload("Deployment", {"containers": [PROBED]}, replicas=1, minReadySeconds=2)],
    "init containers in a namespace": [make_workload("Deployment", STAGED, namespace="shop", replicas=1)],
    "anti-affinity": [make_workload("Deployment", {"affinity": {"podAntiAffinity": APART}}, replicas=2)],
    "spread": [make_workload("Deployment", {"topologySpreadConstraints": [SPREAD]}, replicas=2)],
    "budget": [
        make_workload("ReplicaSet", replicas=2),
        make_object("policy/v1", "PodDisruptionBudget", minAvailable=1, selector=SELECTOR),
    ],
    "autoscaler": [
        make_workload("Deployment", replicas=1),
        make_object("autoscaling/v2", "HorizontalPodAutoscaler", scaleTargetRef=TARGET, minReplicas=1, maxReplicas=3),
    ],
    "service and quota": [
        make_workload("Deployment", replicas=1),
        make_object("v1", "Service", selector={"app": "web"}, ports=[{"port": 80}]),
        make_object("v1", "ResourceQuota", hard={"pods": "5"}),
    ],
    "parallel statefulset": [make_workload("StatefulSet", replicas=2, podManagementPolicy="Parallel")],
    "statefulset on delete": [make_workload("StatefulSet", replicas=2, updateStrategy={"type": "OnDelete"})],
    "statefulset that deletes claims": [
        make_workload(
            "StatefulSet", replicas=1, volumeClaimTemplates=[CLAIM], persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"}
        )
    ],
    "daemonset": [make_workload("DaemonSet", {"nodeSelector": {"topology.kubernetes.io/zone": "zone-1"}})],
    "job with a failure policy": [make_workload("Job", podFailurePolicy=POLICY, ttlSecondsAfterFinished=600)],
    "indexed job": [make_workload("Job", completions=2, parallelism=2, completionMode="Indexed", backoffLimitPerIndex=1)],
    "job without retries": [make_workload("Job", {"restartPolicy": "OnFailure"}, backoffLimit=0, activeDeadlineSeconds=600)],
    "daily cronjob": [make_object("batch/v1", "CronJob", schedule="30 3 * * *", timeZone="Europe/Paris", jobTemplate=JOB)],
    "cronjob that forbids overlaps": [
        make_object("batch/v1", "CronJob", schedule="* * * * *", concurrencyPolicy="Forbid", jobTemplate=JOB)
    ],
}


@pytest.mark.essential
@pytest.mark.parametrize("name", sample_first([*WORKLOADS]))
def test_an_ordinary_workload_raises_no_alarm(name, sweeper):
    def choose(found):
        of_leaders = [fault for fault in found if fault.target.startswith(("kube-", "api-")) and fault.moment]
        kinds = [[fault for fault in of_leaders if fault.kind == kind] for kind in ("crash", "pause", "late_watch")]
        return sorted(fault for faults in kinds for fault in spread(1)(faults))

    sweeper.choose = choose
    result = sweeper.sweep(WORKLOADS[name])
    assert result.verdict is Verdict.HOLDS, format_text(result)
    assert result.details.sweep.tried == 3 * len(result.details.sweep.schedules)
    # Kubernetes does not guarantee that such a StatefulSet gets its pod back, as the search shows, too.
    is_at_risk = name == "statefulset that deletes claims"
    assert all(each.is_finished or (is_at_risk and "missing_pod" in each.hazards) for each in result.details.sweep.outcomes)


def test_a_violated_invariant_has_a_story_that_replays_without_the_files_and_their_secrets(sweeper):
    container = {
        "name": "main",
        "image": "app:1",
        "env": [{"name": "PASSWORD", "value": "swordfish-123"}],
        "args": ["--token=swordfish-456"],
    }
    objects = [make_workload("ReplicaSet", {"containers": [container]}, replicas=1)]
    sweeper.choose = lambda found: [fault for fault in found if fault.target.endswith("/pods")]
    invariant = 'few=objects("pods").filter(p, !has(p.metadata.deletionTimestamp)).size() <= 1'
    result = sweeper.sweep(objects, SMALL, ["fault=late_watch"], always=[invariant])
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "few")
    assert "creates pod web-" in result.details.violation.sentences[-2]
    assert "swordfish" not in Path(result.details.counterexample).read_text()
    for name in "app.yaml", "cluster.yaml":
        (sweeper.folder / name).unlink()
    assert replay(result.details.counterexample, Limits()).details.reproduced.property == "few"


def test_an_eventual_invariant_is_checked_only_at_the_end(sweeper):
    ready = 'objects("replicasets").all(r, r.status.readyReplicas == 1)'
    assert (
        sweeper.sweep(ONE_POD, SMALL, ["fault=late_watch"], eventually=[f"ready={ready}"]).details.properties["ready"] == "holds"
    )
    assert sweeper.sweep(ONE_POD, SMALL, ["fault=late_watch"], always=[f"ready={ready}"]).property == "ready"


def test_the_invariants_of_the_configuration_are_checked(sweeper, monkeypatch):
    monkeypatch.chdir(sweeper.folder)
    Path("kubeproof.toml").write_text(
        """invariants.empty = 'objects("pods").size() == 0'\naccept = [{property = "empty", reason = "rare", if_slow = true}]\n"""
    )
    result = sweeper.sweep(ONE_POD, SMALL, ["fault=late_watch"])
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "empty")
    assert any("`if_slow` does not excuse a violation of empty" in text for text in result.details.sweep.assumptions)


def test_a_workload_that_fails_without_a_fault_is_unknown(sweeper, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.sweep.branch.Branch._run_until.__defaults__", (10_000,))
    claim = CLAIM | {"spec": CLAIM["spec"] | {"accessModes": ["ReadWriteMany"]}}
    result = sweeper.sweep([make_workload("StatefulSet", replicas=1, volumeClaimTemplates=[claim])])
    assert result.verdict is Verdict.UNKNOWN
    assert "the rollout of StatefulSet web is not swept, as it fails even without a fault" in result.message


def test_a_daemon_set_is_unfinished_while_a_node_lacks_its_pod(sweeper, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.sweep.branch.QUIET_WITHIN_MS", 0)
    monkeypatch.setattr("kubeproof.conformance.sweep.branch.Branch._run_until.__defaults__", (10_000,))
    monkeypatch.setattr(
        import_module("kubeproof.impl.controllers.daemon_set"),
        "Changes",
        lambda missing, surplus: Changes([node for node in missing if node != "worker-2"], surplus),
    )
    result = sweeper.sweep([make_workload("DaemonSet")], {"zones": {"a": {"control-plane": 1, "workers": 2}}})
    assert result.verdict is Verdict.UNKNOWN
    assert "DaemonSet web has 1 of 2 pods ready" in result.message


def test_a_rollout_that_the_api_server_rejects_is_unknown(sweeper, monkeypatch):
    monkeypatch.setattr(work, "merge", lambda path, patch: merge(path, {"spec": patch["spec"] | {"minReadySeconds": -1}}))
    result = sweeper.sweep([make_workload("Deployment", replicas=1)], settings=["workload=rollout"])
    assert result.verdict is Verdict.UNKNOWN
    assert "the API server rejects the update of Deployment web" in result.message


@pytest.mark.parametrize(
    ("setting", "problem"), [("workload=db", "expected one of web"), ("nodes=3", "a description has the machines")]
)
def test_a_setting_that_contradicts_the_files_is_rejected(setting, problem, sweeper):
    with pytest.raises(InvalidInput, match=problem):
        sweeper.sweep(ONE_POD, settings=[setting])


def test_a_setting_counts_although_it_is_the_default_without_files(sweeper):
    sweeper.choose = lambda _: []
    settings = ["workload=creation", "moments=all", "fault=late_watch"]
    sweep = sweeper.sweep([make_workload("Deployment", replicas=1)], settings=settings).details.sweep
    assert ([*sweep.schedules], sweep.selection) == (["the creation of Deployment web"], "all")


def test_a_rollout_without_a_node_for_its_new_pod_has_the_reason_of_the_scheduler(sweeper, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.sweep.branch.QUIET_WITHIN_MS", 0)
    monkeypatch.setattr("kubeproof.conformance.sweep.branch.Branch._run_until.__defaults__", (10_000,))
    workload = make_workload("Deployment", {"affinity": {"podAntiAffinity": APART}}, replicas=1)
    result = sweeper.sweep([workload], SMALL, ["workload=rollout"])
    assert result.verdict is Verdict.UNKNOWN
    assert "1 of 1 pods ready, and 1 surplus pod; pod web-" in result.message
    assert "didn't match pod anti-affinity rules" in result.message
