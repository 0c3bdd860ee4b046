"""The pods of CronJobs and hooks under a budget."""

import pytest

from tests.conformance.manifests import builders as b
from tests.conformance.manifests.mechanisms import check, cron_job, explain, job

APP = b.workload("web", 2)
WEB = [*b.nodes(3, 1), APP]
HELM, ARGO = "helm.sh/hook", "argocd.argoproj.io/hook"


def hook(name, phase, deletion=None):
    value = job("web")
    value["metadata"]["annotations"] = {name: phase} | ({f"{name}-delete-policy": deletion} if deletion else {})
    return value


@pytest.mark.parametrize(
    ("value", "stays"),
    [
        (cron_job("web"), True),
        (cron_job("other"), False),
        (cron_job("web", suspend=True), False),
        (cron_job("web", successfulJobsHistoryLimit=0), False),
        (cron_job("web", {"ttlSecondsAfterFinished": 600}), False),
        (cron_job("web", {"ttlSecondsAfterFinished": 3600}), True),
        (hook(HELM, "post-install,post-upgrade"), True),
        (hook(HELM, "pre-upgrade", "before-hook-creation,hook-succeeded"), False),
        (hook(HELM, "test"), False),
        (hook(ARGO, "PreSync"), True),
        (hook(ARGO, "PreSync", "HookSucceeded"), False),
        (hook(ARGO, "SyncFail"), False),
    ],
)
def test_a_pod_that_stays_blocks_a_budget_that_needs_a_scale(value, stays):
    assert check([*WEB, value, b.budget("web", maxUnavailable=1)], "drain") == ({"drain_ends"} if stays else set())


def test_a_number_of_pods_needs_no_scale():
    assert not check([*WEB, cron_job("web"), b.budget("web", minAvailable=1)], "drain")


def test_a_running_pod_counts_as_healthy():
    objects = [*b.nodes(3, 1), b.workload("web", 1), b.budget("web", minAvailable=1)]
    assert "budget_kept" in check([*objects, cron_job("web")], "drain")
    assert "budget_kept" not in check(objects, "drain")


def test_a_finished_pod_of_a_dump_blocks_the_budget():
    pods = [b.running(APP, f"web-{number}", f"n{number}") for number in range(2)]
    finished = b.running(job("web"), "task-1", "n2") | {"status": {"phase": "Succeeded"}}
    objects = [*WEB, *pods, b.budget("web", maxUnavailable=1)]
    assert check([*objects, finished], "drain") == {"drain_ends"}
    assert not check(objects, "drain")


def test_the_drain_names_the_cron_job_and_the_fix_excludes_it():
    said, fixes = explain([*WEB, cron_job("web"), b.budget("web", maxUnavailable=1)], "drain", "drain_ends")
    assert "PodDisruptionBudget web also selects the pod task-3 of CronJob task" in said
    assert fixes[0] == "let PodDisruptionBudget web select no pods of Jobs"
