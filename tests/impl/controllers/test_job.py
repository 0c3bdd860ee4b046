"""Job: when it creates pods, how it counts them, and how it ends."""

from typing import Any

import pytest

from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.job_indexes import parse_indexes, shown_indexes
from kubeproof.impl.controllers.job_pods import Backoff
from tests.impl.controllers.bench import Bench, conditions, names

INDEX = "batch.kubernetes.io/job-completion-index"
COMPLETE = {"SuccessCriteriaMet": "True CompletionsReached", "Complete": "True CompletionsReached"}
FAIL_AT_42 = {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [42]}}]}
IGNORE_DISRUPTIONS = {"rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}]}


def working(image: str = "app:1", restart: str = "Never", **spec: Any) -> Bench:
    bench = Bench(JOB)
    template = {"spec": {"containers": [{"name": "main", "image": image}], "restartPolicy": restart}}
    bench.create("Job", "work", spec={"template": template} | spec)
    return bench


def counts(bench: Bench) -> dict[str, int]:
    """The counts in the status."""
    status = bench.get("Job", "work")["status"]
    return {name: status[name] for name in ("active", "succeeded", "failed", "terminating") if status.get(name)}


def indexes(bench: Bench) -> list[int]:
    """The indexes of the pods that run."""
    return sorted(int(pod["metadata"]["labels"][INDEX]) for pod in bench.all("Pod") if pod["status"]["phase"] == "Running")


def failed(reason: str) -> dict[str, str]:
    return {"FailureTarget": f"True {reason}", "Failed": f"True {reason}"}


def test_completions() -> None:
    bench = working("done:1", completions=5, parallelism=2)
    assert (counts(bench), conditions(bench.get("Job", "work"))) == ({"succeeded": 5}, COMPLETE)
    assert bench.get("Job", "work")["status"]["completionTime"]
    assert not any(pod["metadata"].get("finalizers") for pod in bench.all("Pod"))


@pytest.mark.parametrize(
    ("parallelism", "completions", "succeed", "active"),
    [(10, 3, 0, 3), (10, 3, 1, 2), (2, 5, 1, 2), (3, None, 0, 3), (3, None, 1, 2)],
)
def test_parallelism(parallelism: int, completions: int | None, succeed: int, active: int) -> None:
    bench = working(parallelism=parallelism, completions=completions)
    for name in names(bench.all("Pod"))[:succeed]:
        bench.report(name, "Succeeded")
    assert counts(bench).get("active") == active


def test_fewer_in_parallel() -> None:
    """Pods that the Job itself deletes do not count as failed."""
    bench = working(parallelism=4, completions=9)
    bench.patch("Job", "work", {"spec": {"parallelism": 1}})
    assert (counts(bench), len(bench.all("Pod"))) == ({"active": 1}, 1)


def test_backoff_grows_up_to_the_limit() -> None:
    bench = working("fails:1", backoffLimit=2)
    begins = [len(bench.all("Pod"))]
    for seconds in (6, 4, 14, 8):
        bench.settle(seconds)
        begins.append(len(bench.all("Pod")))
    assert begins == [1, 1, 2, 2, 3]
    assert (counts(bench), conditions(bench.get("Job", "work"))) == ({"failed": 3}, failed("BackoffLimitExceeded"))


def test_running_pods_fail_with_their_job() -> None:
    bench = working(parallelism=3, completions=3, backoffLimit=0)
    bench.report(names(bench.all("Pod"))[0], "Failed", exit_code=1)
    assert (counts(bench), conditions(bench.get("Job", "work"))) == ({"failed": 3}, failed("BackoffLimitExceeded"))


def test_restarts_count() -> None:
    bench = working(restart="OnFailure", backoffLimit=2)
    name = names(bench.all("Pod"))[0]
    for restarts, ended in ((1, {}), (2, failed("BackoffLimitExceeded"))):
        pod = bench.get("Pod", name)
        statuses = [each | {"restartCount": restarts} for each in pod["status"]["containerStatuses"]]
        bench.report(name, containerStatuses=statuses)
        assert conditions(bench.get("Job", "work")) == ended


def test_deadline() -> None:
    bench = working(activeDeadlineSeconds=30)
    bench.settle(25)
    assert not conditions(bench.get("Job", "work"))
    bench.settle(10)
    assert conditions(bench.get("Job", "work")) == failed("DeadlineExceeded")


def test_suspension() -> None:
    bench = working(parallelism=2, completions=2, suspend=True)
    assert (conditions(bench.get("Job", "work")), bench.all("Pod")) == ({"Suspended": "True JobSuspended"}, [])
    bench.patch("Job", "work", {"spec": {"suspend": False}})
    assert (conditions(bench.get("Job", "work")), counts(bench)) == ({"Suspended": "False JobResumed"}, {"active": 2})
    bench.patch("Job", "work", {"spec": {"suspend": True}})
    assert (counts(bench), "startTime" in bench.get("Job", "work")["status"]) == ({}, False)


@pytest.mark.parametrize(("policy", "replacements"), [("TerminatingOrFailed", 1), ("Failed", 0)])
def test_pod_that_somebody_deletes(policy: str, replacements: int) -> None:
    bench = working("stays:1", podReplacementPolicy=policy)
    bench.delete("Pod", names(bench.all("Pod"))[0])
    bench.settle(20)
    assert counts(bench).get("active", 0) == replacements


@pytest.mark.parametrize(
    ("policy", "status", "count", "ended"),
    [
        (FAIL_AT_42, {"exit_code": 42}, {"failed": 2}, failed("PodFailurePolicy")),
        (FAIL_AT_42, {"exit_code": 1}, {"active": 2, "failed": 1}, {}),
        (IGNORE_DISRUPTIONS, {"exit_code": 1, "conditions": [{"type": "DisruptionTarget", "status": "True"}]}, {"active": 2}, {}),
    ],
)
def test_pod_failure_policy(policy: Any, status: Any, count: dict[str, int], ended: dict[str, str]) -> None:
    bench = working(parallelism=2, completions=2, podFailurePolicy=policy)
    bench.report(names(bench.all("Pod"))[0], "Failed", **status)
    bench.settle(15)
    assert (counts(bench), conditions(bench.get("Job", "work"))) == (count, ended)


def test_indexes() -> None:
    bench = working(parallelism=2, completions=4, completionMode="Indexed")
    assert indexes(bench) == [0, 1]
    one = next(pod for pod in bench.all("Pod") if pod["metadata"]["labels"][INDEX] == "1")
    assert (one["spec"]["hostname"], one["metadata"]["generateName"]) == ("work-1", "work-1-")
    assert one["spec"]["containers"][0]["env"][0]["name"] == "JOB_COMPLETION_INDEX"
    bench.report(one["metadata"]["name"], "Succeeded")
    assert (indexes(bench), bench.get("Job", "work")["status"]["completedIndexes"]) == ([0, 2], "1")
    bench.patch("Job", "work", {"spec": {"parallelism": 1, "completions": 1}})
    assert indexes(bench) == [0]


def test_limit_per_index() -> None:
    bench = working(parallelism=3, completions=3, completionMode="Indexed", backoffLimitPerIndex=1)
    for wait in (15, 0):
        bench.report(
            next(pod for pod in names(bench.all("Pod")) if pod.startswith("work-1-") and is_running(bench, pod)), "Failed"
        )
        bench.settle(wait)
    assert bench.get("Job", "work")["status"]["failedIndexes"] == "1"
    for name in names(bench.all("Pod")):
        if is_running(bench, name):
            bench.report(name, "Succeeded")
    assert conditions(bench.get("Job", "work")) == failed("FailedIndexes")
    assert bench.get("Job", "work")["status"]["completedIndexes"] == "0,2"


def is_running(bench: Bench, name: str) -> bool:
    return bool(bench.get("Pod", name)["status"]["phase"] == "Running")


def test_success_policy() -> None:
    bench = working(parallelism=3, completions=3, completionMode="Indexed", successPolicy={"rules": [{"succeededIndexes": "0"}]})
    bench.report(next(name for name in names(bench.all("Pod")) if name.startswith("work-0-")), "Succeeded")
    assert (counts(bench), conditions(bench.get("Job", "work"))["Complete"]) == ({"succeeded": 1}, "True SuccessPolicy")


def test_managed_by_another_controller() -> None:
    assert not working(managedBy="example.com/other").all("Pod")


def test_pods_outlive_their_job_without_finalizer() -> None:
    bench = working()
    bench.delete("Job", "work", propagationPolicy="Background")
    assert not any(pod["metadata"].get("finalizers") for pod in bench.all("Pod"))


@pytest.mark.parametrize(("text", "found"), [("", set()), ("0,1", {0, 1}), ("0-2,4,6-8", {0, 1, 2, 4, 6, 7, 8})])
def test_texts_of_indexes(text: str, found: set[int]) -> None:
    assert parse_indexes(text, 9) == found
    assert shown_indexes(found) == text
    assert parse_indexes(text, 2) == {each for each in found if each < 2}


@pytest.mark.parametrize(("failures", "wait"), [(0, 0), (1, 7), (2, 17), (3, 37), (7, 597), (99, 597)])
def test_backoff(failures: int, wait: float) -> None:
    assert Backoff(failures, since=100).remaining_s(103) == wait


def test_an_empty_selector_selects_all_pods() -> None:
    bench = Bench(JOB)
    pod = {"containers": [{"name": "main", "image": "app:1"}], "restartPolicy": "Never"}
    template = {"metadata": {"labels": {"a": "b"}}, "spec": pod}
    bench.create("Job", "work", spec={"template": template, "manualSelector": True, "selector": {}})
    assert (counts(bench), len(bench.all("Pod"))) == ({"active": 1}, 1)
