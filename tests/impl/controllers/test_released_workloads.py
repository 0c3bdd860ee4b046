"""The controllers of workloads send the requests of Kubernetes 1.34, flaws included. Each test names the upstream function."""

from zoneinfo import ZoneInfo

import pytest

from kubeproof.impl.client.requests import CRON_JOBS, DAEMON_SETS, JOBS, PODS, REPLICA_SETS
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT, deployment_controller
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.impl.controllers.bench import MINUTE, Bench, names, new_image, template, workload
from tests.impl.controllers.test_stateful_set import CLAIM

REPLICA_SET = replica_set(AS_RELEASED)
STATEFUL_SET = stateful_set(AS_RELEASED)
TOUCH = {"metadata": {"annotations": {"touched": "yes"}}}


def with_daemons(image="app:1", **spec):
    bench = Bench(DAEMON_SET)
    bench.create("Node", "a")
    bench.patch("Node", "a", {"spec": {"taints": None}})
    bench.create("DaemonSet", "web", spec=workload(image, **spec))
    return bench


def with_job(image="app", controller=JOB, release=DEFAULT_RELEASE, **spec):
    bench = Bench(controller, release=release)
    bench.create("Job", "web", spec={"template": template(image, restartPolicy="Never")} | spec)
    return bench


def with_cron_job(**spec):
    bench = Bench(cron_job(ZoneInfo))
    job = {"spec": {"template": template(restartPolicy="Never")}}
    bench.create("CronJob", "tick", spec={"schedule": "* * * * *", "jobTemplate": job} | spec)
    return bench


def with_claims(image="app:1", release=DEFAULT_RELEASE, **spec):
    bench = Bench(STATEFUL_SET, release=release)
    bench.create("StatefulSet", "db", spec=workload(image, serviceName="db", volumeClaimTemplates=[CLAIM]) | spec)
    bench.sent()
    return bench


def sizes(bench):
    return {
        each["spec"]["template"]["spec"]["containers"][0]["image"]: each["spec"]["replicas"] for each in bench.all("ReplicaSet")
    }


# ---- ReplicaSet


def test_a_replica_set_deletes_by_name():
    """RealPodControl.DeletePod"""
    bench = Bench(REPLICA_SET)
    bench.create("ReplicaSet", "web", spec=workload(replicas=1))
    bench.patch("ReplicaSet", "web", {"spec": {"replicas": 0}})
    assert bench.bodies("DELETE") == [{}]


def test_a_replica_set_writes_a_stale_status_after_a_conflict():
    """updateReplicaSetStatus"""
    bench = Bench(REPLICA_SET)
    bench.create("ReplicaSet", "web", spec=workload(replicas=1))
    bench.late = [REPLICA_SETS]
    bench.patch("ReplicaSet", "web", TOUCH)
    bench.sent()
    bench.report(names(bench.all("Pod"))[0], ready=False)
    assert bench.sent() == ["PUT replicasets/web/status", "GET replicasets/web", "PUT replicasets/web/status"]
    assert "readyReplicas" not in bench.get("ReplicaSet", "web")["status"]


def test_a_failed_adoption_does_not_stop_the_next_one():
    """PodControllerRefManager.ClaimPods"""
    bench = Bench(REPLICA_SET)
    for name in "ab":
        bench.create("Pod", name, **template())
    bench.fails = lambda request: request.path.endswith("pods/a")
    bench.create("ReplicaSet", "web", spec=workload(replicas=2))
    assert ["ownerReferences" in each["metadata"] for each in bench.all("Pod")] == [False, True]


# ---- Deployment


def test_a_deployment_shrinks_in_the_step_that_creates_and_then_conflicts_with_itself():
    """rolloutRolling and getNewReplicaSet"""
    bench = Bench(DEPLOYMENT, REPLICA_SET)
    bench.create("Deployment", "web", spec=workload(replicas=4))
    (old,) = names(bench.all("ReplicaSet"))
    bench.sent()
    bench.patch("Deployment", "web", new_image("unready:2"))
    first, second = bench.bodies("PUT", "deployments/web/status")[:2]
    status = "PUT deployments/web/status"
    assert bench.sent()[:4] == ["POST replicasets", status, f"PUT replicasets/{old}", status]
    assert first["metadata"]["resourceVersion"] == second["metadata"]["resourceVersion"]


def test_a_deployment_looks_for_an_existing_replica_set_only_in_its_cache():
    """getNewReplicaSet, without expectations"""
    bench = Bench(DEPLOYMENT)
    bench.settle()
    bench.late = [REPLICA_SETS]
    bench.create("Deployment", "web", spec=workload(replicas=1))
    sent = bench.sent()
    assert sent.count("POST replicasets") > 1
    assert not any(each.startswith("GET") for each in sent)


def test_a_deployment_is_dropped_after_15_retries():
    """handleErr"""
    bench = Bench(DEPLOYMENT)
    bench.fails = lambda request: request.method != "GET"
    bench.create("Deployment", "web", spec=workload(replicas=1))
    bench.settle(60 * MINUTE)
    assert bench.sent().count("POST replicasets") == 1 + 15


def test_a_failed_shrinking_is_not_retried():
    """reconcileOldReplicaSets"""
    bench = Bench(DEPLOYMENT, REPLICA_SET)
    bench.create("Deployment", "web", spec=workload(replicas=1))
    (old,) = names(bench.all("ReplicaSet"))
    bench.fails = lambda request: request.path.endswith(old)
    bench.patch("Deployment", "web", new_image("app:2"))
    bench.fails = lambda _request: False
    bench.settle(MINUTE)
    assert sizes(bench) == {"app:1": 1, "app:2": 1}


def test_the_pods_of_an_empty_replica_set_are_not_available():
    """reconcileOldReplicaSets passes on only the active ReplicaSets."""
    bench = Bench(DEPLOYMENT)

    def report(image, available):
        name = next(each["metadata"]["name"] for each in bench.all("ReplicaSet") if image in str(each["spec"]))
        counts = dict.fromkeys(("replicas", "readyReplicas", "availableReplicas"), available)
        bench.patch("ReplicaSet", name, {"status": counts}, "/status")

    bench.create("Deployment", "web", spec=workload(replicas=1))
    report("app:1", 1)
    bench.patch("Deployment", "web", new_image("app:2"))
    report("app:2", 1)
    bench.patch("Deployment", "web", {"spec": {"strategy": {"rollingUpdate": {"maxSurge": 2}}}})
    bench.patch("Deployment", "web", new_image("app:3"))
    assert sizes(bench) == {"app:1": 0, "app:2": 1, "app:3": 1}


@pytest.mark.parametrize("has_uid", [False, True])
def test_a_deployment_deletes_by_name(has_uid):
    """cleanupDeployment"""
    bench = Bench(deployment_controller(Fixes(deletes_with_uid=has_uid)), REPLICA_SET)
    bench.create("Deployment", "web", spec=workload(replicas=1, revisionHistoryLimit=0))
    (old,) = names(bench.all("ReplicaSet"))
    bench.patch("Deployment", "web", new_image("app:2"))
    assert {"preconditions" in each for each in bench.bodies("DELETE", old)} == {has_uid}


# ---- DaemonSet


def test_one_status_reports_a_new_daemon():
    """updateDaemonSetStatus"""
    assert [each["status"]["currentNumberScheduled"] for each in with_daemons("pending").bodies("PUT", "/status")] == [1]


def test_a_daemon_set_writes_a_stale_status_after_a_conflict():
    """storeDaemonSetStatus"""
    bench = with_daemons()
    bench.late = [DAEMON_SETS]
    bench.patch("DaemonSet", "web", TOUCH)
    bench.report(names(bench.all("Pod"))[0], ready=False)
    assert bench.get("DaemonSet", "web")["status"]["numberReady"] == 0


def test_a_daemon_set_deletes_pods_and_revisions_by_name():
    """syncNodes and cleanupHistory"""
    bench = with_daemons(revisionHistoryLimit=0)
    bench.patch("DaemonSet", "web", new_image("app:2"))
    assert bench.bodies("DELETE") == [{}, {}]


def test_used_revisions_of_a_daemon_set_count_towards_its_limit():
    """cleanupHistory"""
    bench = with_daemons(revisionHistoryLimit=1, updateStrategy={"type": "OnDelete"})
    for image in ("app:2", "app:3"):
        bench.patch("DaemonSet", "web", new_image(image))
    assert sorted(each["revision"] for each in bench.all("ControllerRevision")) == [1, 3]


def test_a_deleted_revision_of_a_daemon_set_comes_back():
    """deleteHistory"""
    bench = with_daemons()
    (revision,) = names(bench.all("ControllerRevision"))
    bench.delete("ControllerRevision", revision)
    assert names(bench.all("ControllerRevision")) == [revision]


# ---- Job


def test_a_short_job_is_never_reported_as_ready():
    """enqueueSyncJobBatched"""
    statuses = [each["status"] for each in with_job("done").bodies("PUT", "/status")]
    assert {each["ready"] for each in statuses} == {0}
    assert statuses[-1]["succeeded"] == 1


def test_a_job_releases_and_deletes_pods_by_name():
    """deleteJobPods"""
    bench = with_job()
    bench.patch("Job", "web", {"spec": {"suspend": True}})
    assert [[*each["metadata"]] for each in bench.bodies("PATCH")] == [["$deleteFromPrimitiveList/finalizers"]]
    assert bench.bodies("DELETE") == [{}]


def test_a_finalizer_is_retried_after_a_second_and_at_least_each_minute():
    """flushUncountedAndRemoveFinalizers, DefaultJobApiBackOff and MaxJobApiBackOff"""
    bench = with_job()
    bench.fails = lambda request: request.method == "PATCH"
    bench.report(names(bench.all("Pod"))[0], "Succeeded")
    assert len(bench.bodies("PATCH")) <= 3
    bench.settle(60 * MINUTE)
    bench.fails = lambda _request: False
    bench.settle(MINUTE)
    assert bench.get("Job", "web")["status"]["succeeded"] == 1


@pytest.mark.parametrize(
    ("release", "fixes", "pods"),
    [(Release.V1_35, Fixes(), 3), (Release.V1_35, Fixes(awaits_own_writes=True), 2), (Release.V1_36, Fixes(), 2)],
)
def test_a_stale_job_gets_a_surplus_pod(release, fixes, pods):
    """syncJob has expectations only about pods."""
    bench = with_job(controller=fixes.apply(JOB), release=release, completions=2, parallelism=2)
    bench.late = [JOBS]
    bench.report(names(bench.all("Pod"))[0], "Succeeded")
    assert len(bench.all("Pod")) == pods


def test_a_stale_job_that_has_finished_gets_no_pod():
    """finishedJobExpectations"""
    bench = with_job()
    bench.late = [JOBS]
    bench.report(names(bench.all("Pod"))[0], "Succeeded")
    assert len(bench.all("Pod")) == 1


def test_a_pod_keeps_its_finalizer_while_its_job_is_not_cached():
    """addPod, updatePod and deletePod"""
    bench = Bench(JOB)
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "web", "uid": "unknown", "controller": True}
    metadata = {"ownerReferences": [owner], "finalizers": ["batch.kubernetes.io/job-tracking"]}
    bench.create("Pod", "web-1", metadata=metadata, spec=template()["spec"])
    assert bench.get("Pod", "web-1")["metadata"]["finalizers"]
    bench.delete("Pod", "web-1")
    assert not bench.all("Pod")


# ---- CronJob


def test_replace_reads_the_job_and_deletes_it_by_name():
    """syncCronJob and deleteJob"""
    bench = with_cron_job(concurrencyPolicy="Replace")
    bench.settle(MINUTE)
    (old,) = names(bench.all("Job"))
    bench.sent()
    bench.settle(MINUTE)
    assert bench.bodies("DELETE") == [{"propagationPolicy": "Background"}]
    assert bench.sent() == [f"GET jobs/{old}", f"DELETE jobs/{old}", "POST jobs", "PUT cronjobs/tick/status"]


def test_a_cron_job_is_read_if_its_cached_status_lacks_a_job():
    """syncCronJob"""
    bench = with_cron_job()
    bench.late = [CRON_JOBS]
    bench.settle(MINUTE)
    assert bench.sent()[:3] == ["POST jobs", "PUT cronjobs/tick/status", "GET cronjobs/tick"]
    assert len(bench.all("Job")) == 1


def test_a_cron_job_reports_the_jobs_of_its_predecessor():
    """getJobsToBeReconciled"""
    bench = with_cron_job()
    bench.settle(MINUTE)
    spec = bench.get("CronJob", "tick")["spec"]
    bench.delete("CronJob", "tick")
    bench.create("CronJob", "tick", spec=spec)
    assert any(each.startswith("UnexpectedJob") for each in bench.events("CronJob"))


# ---- StatefulSet


@pytest.mark.parametrize(("release", "is_repeated"), [(Release.V1_35, True), (Release.V1_36, False)])
def test_a_stateful_set_repeats_a_creation_unless_it_awaits_its_writes(release, is_repeated):
    """StatefulSetController.sync"""
    bench = with_claims(release=release, replicas=0)
    bench.late = [PODS]
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 1}})
    assert (bench.sent().count("POST pods") > 1) is is_repeated


def test_a_pod_is_written_when_its_claim_gets_an_owner():
    """UpdateStatefulPod"""
    bench = with_claims(replicas=1)
    bench.patch("StatefulSet", "db", {"spec": {"persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}}})
    assert bench.sent()[:2] == ["PUT persistentvolumeclaims/data-db-0", "PUT pods/db-0"]


def test_the_claim_of_a_pending_pod_gets_its_owner():
    """createMissingPersistentVolumeClaims"""
    bench = with_claims("pending", replicas=1, persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"})
    assert bench.get("PersistentVolumeClaim", "data-db-0")["metadata"]["ownerReferences"][0]["name"] == "db"


def test_a_rejected_claim_does_not_stop_the_next_one():
    """createPersistentVolumeClaims"""
    bench = with_claims(replicas=0, volumeClaimTemplates=[CLAIM, CLAIM | {"metadata": {"name": "logs"}}])
    bench.fails = lambda request: request.method == "POST" and b"data-db" in request.body
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 1}})
    assert names(bench.all("PersistentVolumeClaim")) == ["logs-db-0"]


def test_parallel_pods_start_in_batches():
    """slowStartBatch"""
    bench = with_claims(replicas=0, podManagementPolicy="Parallel")
    bench.fails = lambda request: request.method == "POST" and b"db-1" in request.body
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 5}})
    assert names(bench.all("Pod")) == ["db-0", "db-2"]


def test_a_deleted_stateful_set_creates_its_revision_again():
    """getStatefulSetRevisions runs before the deletion is noticed."""
    bench = with_claims(replicas=1)
    bench.delete("StatefulSet", "db", propagationPolicy="Foreground")
    (revision,) = names(bench.all("ControllerRevision"))
    bench.delete("ControllerRevision", revision)
    bench.delete("Pod", "db-0")
    assert names(bench.all("ControllerRevision")) == [revision]
