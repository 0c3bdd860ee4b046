"""The rules about Jobs and CronJobs, in cases of real clusters that no script has."""

import pytest

from kubeproof.conformance.systems.kubernetes.rules import jobs
from kubeproof.conformance.systems.kubernetes.rules.jobs import CRON_JOB_CONTROLLER, INDEX, JOB_CONTROLLER, SCHEDULED, TRACKING
from tests.conformance.systems.kubernetes.rules.clusters import Cluster, changed, make, owned_by, timestamp

JOB = make("Job", "report", spec={"parallelism": 1, "completions": 1, "backoffLimit": 2}, status={})
CRON_JOB = make("CronJob", "tick", {"creationTimestamp": timestamp(-600)}, spec={"concurrencyPolicy": "Forbid"})


@pytest.fixture
def cluster():
    return Cluster(jobs)


def pod(name, index=0, **status):
    return make("Pod", name, owned_by(JOB) | {"finalizers": [TRACKING], "annotations": {INDEX: str(index)}}, status=status)


def decide(job, target):
    return changed(job, status={"conditions": [{"type": target, "status": "True"}]})


def scheduled(offset_s, **status):
    return make("Job", f"tick{offset_s}", owned_by(CRON_JOB) | {"annotations": {SCHEDULED: timestamp(offset_s)}}, status=status)


@pytest.mark.parametrize("is_acknowledged", [False, True])
def test_only_a_creation_without_a_response_may_be_repeated(cluster, is_acknowledged):
    cluster.put(JOB)
    cluster.write(JOB_CONTROLLER, None, pod("p"), is_acknowledged=is_acknowledged)
    assert ("parallelism_is_kept" in cluster.write(JOB_CONTROLLER, None, pod("q"))) == is_acknowledged


@pytest.mark.parametrize("has_written", [False, True])
def test_a_written_status_proves_that_a_suspension_was_observed(cluster, has_written):
    suspended = changed(JOB, spec={"suspend": True})
    cluster.put(JOB, suspended)
    if has_written:
        cluster.write(JOB_CONTROLLER, suspended, changed(suspended, status={"ready": 0}))
    assert ("parallelism_is_kept" in cluster.write(JOB_CONTROLLER, None, pod("p"))) == has_written


@pytest.mark.parametrize(("index", "is_free"), [(3, False), (4, True), (5, False), (9, False)])
def test_the_status_tells_the_indexes_of_removed_pods(cluster, index, is_free):
    cluster.put(changed(JOB, spec={"completionMode": "Indexed", "completions": 9}, status={"completedIndexes": "0-3,5"}))
    assert [*cluster.write(JOB_CONTROLLER, None, pod("p", index))] == ([] if is_free else ["completions_not_exceeded"])


@pytest.mark.parametrize("restarts", [1, 2])
def test_restarts_count_against_the_backoff_limit(cluster, restarts):
    job = changed(JOB, spec={"template": {"spec": {"restartPolicy": "OnFailure"}}})
    cluster.put(job, pod("p", initContainerStatuses=[{"name": "init", "restartCount": restarts}]))
    assert [*cluster.write(JOB_CONTROLLER, job, decide(job, "Failed"))] == ([] if restarts == 2 else ["jobs_end_for_a_reason"])


@pytest.mark.parametrize(("age_s", "has_passed"), [(8, False), (9, True)])
def test_a_deadline_allows_for_clocks_that_differ(cluster, age_s, has_passed):
    job = changed(JOB, spec={"activeDeadlineSeconds": 10}, status={"startTime": timestamp(-age_s)})
    cluster.put(job)
    assert (cluster.write(JOB_CONTROLLER, job, decide(job, "FailureTarget")) == {}) == has_passed


def test_a_running_pod_is_not_counted(cluster):
    cluster.put(JOB, pod("p", phase="Running"))
    counted = changed(JOB, status={"uncountedTerminatedPods": {"succeeded": ["Pod/p"]}})
    assert cluster.write(JOB_CONTROLLER, JOB, counted) == {"jobs_end_as_counted": "expected 0 succeeded pods, got 1"}


def test_counted_pods_leave_the_index(cluster):
    cluster.put(JOB, pod("p"), pod("q"), changed(pod("p", phase="Succeeded"), metadata={"finalizers": []}), JOB)
    assert cluster.history.oldest.list_unsettled_pods("Job/report") == []
    cluster.settle()
    assert cluster.history.objects.list_unsettled_pods("Job/report") == [pod("q")]
    assert [*cluster.history.store.index["pods", "unsettled", "Job/report"]] == [("shop", "q")]


def test_a_job_made_by_hand_forbids_no_other(cluster):
    cluster.put(CRON_JOB, make("Job", "by-hand", owned_by(CRON_JOB)))
    assert cluster.write(CRON_JOB_CONTROLLER, None, scheduled(-60)) == {}
    cluster.put(changed(CRON_JOB, status={"lastScheduleTime": timestamp(-60)}))
    cluster.settle()
    assert cluster.write(CRON_JOB_CONTROLLER, None, scheduled(0)) == {
        "schedules_are_kept": "CronJob shop/tick: expected no active Job, got tick-60"
    }


@pytest.mark.parametrize(("deleted", "is_oldest"), [(0, True), (1, False)])
def test_the_history_is_ordered_by_start(cluster, deleted, is_oldest):
    finished = [decide(scheduled(offset_s, startTime=timestamp(offset_s)), "Complete") for offset_s in (-60, -5)]
    cluster.put(changed(CRON_JOB, spec={"successfulJobsHistoryLimit": 1}), *finished)
    assert (cluster.write(CRON_JOB_CONTROLLER, finished[deleted], None) == {}) == is_oldest


def ended(name, phase, age_s):
    state = {"terminated": {"exitCode": int(phase == "Failed"), "finishedAt": timestamp(-age_s)}}
    return changed(pod(name, phase=phase, containerStatuses=[{"name": "c", "state": state}]), metadata={"finalizers": []})


@pytest.mark.parametrize(
    ("spec", "status", "pods", "violated"),
    [
        ({}, {"active": 1}, [pod("p")], []),
        ({}, {}, [], ["jobs_make_progress"]),
        ({"managedBy": "example.com/other"}, {}, [], []),
        ({"suspend": True}, {}, [], []),
        ({"suspend": True}, {"active": 1}, [pod("p")], ["jobs_make_progress"]),
        ({}, {"active": 2}, [pod("p"), pod("q")], ["jobs_make_progress"]),
        ({}, {"succeeded": 1}, [ended("p", "Succeeded", 5)], ["jobs_make_progress"]),
        ({}, {"failed": 1}, [ended("p", "Failed", 5)], []),
        ({}, {"failed": 1}, [ended("p", "Failed", 700)], ["jobs_make_progress"]),
        ({}, {}, [pod("p")], ["jobs_report_their_pods"]),
        ({}, {"active": 1, "terminating": 1}, [pod("p")], ["jobs_report_their_pods"]),
        ({}, {}, [pod("p", phase="Failed")], ["jobs_report_their_pods"]),
    ],
)
def test_a_converged_job_has_its_pods_and_reports_them(cluster, spec, status, pods, violated):
    cluster.put(changed(JOB, spec=spec, status=status), *pods)
    assert [*cluster.converge()] == violated


@pytest.mark.parametrize("is_listed", [False, True])
def test_a_cron_job_replaces_a_listed_job_that_has_lost_its_owner(cluster, is_listed):
    job = make("Job", "released", status={})
    active = [{"uid": job["metadata"]["uid"]}] if is_listed else []
    cluster.put(changed(CRON_JOB, spec={"concurrencyPolicy": "Replace"}, status={"active": active}), job)
    assert ("running_jobs_stay" in cluster.write(CRON_JOB_CONTROLLER, job, None)) != is_listed
