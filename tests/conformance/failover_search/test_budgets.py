"""The search claims only what it has tried, and finds no less with a larger budget."""

import random
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.failover_search import result as of_result
from kubeproof.conformance.failover_search import scheduling
from tests.conformance.failover_search.files import make_workload, write_objects
from tests.sampling import sample

CRON_JOB = make_workload("CronJob", "sync", concurrencyPolicy="Forbid")
DB = make_workload("StatefulSet", "db", 1)


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def explore(*objects, **options):
    files = [write_objects(Path("app.yaml"), *objects)] if objects else []
    return kubeproof.explore("failover", *files, **{"jobs": 1, "suggestions": False} | options)


def count_most_states(result):
    return max(search.distinct for search in result.searches if search.purpose != "second_delay")


def read(result):
    return " ".join(result.text.split())


@pytest.mark.parametrize(
    ("objects", "workload"),
    [
        pytest.param([CRON_JOB], "run", id="own CronJob"),
        pytest.param([], "job", id="built-in Job"),
        pytest.param([], "cronjob", id="built-in CronJob", marks=pytest.mark.slow),
    ],
)
def test_a_forbidden_hazard_that_needs_a_second_delay_passes_only_if_the_user_has_chosen_one(objects, workload):
    options = {"workload": workload, "fault": "pause", "deletions": 0, "forbid": "miscounted_job"}
    found = explore(*objects, **options)
    assert found.property == "miscounted_job"
    assert kubeproof.replay(found.counterexample).holds
    passed = explore(*objects, **options, delays=1)
    assert passed.holds
    assert "no run with at most 1 fault and 1 delay reaches the forbidden hazard miscounted_job " in read(passed)
    assert "nor does" not in read(passed)


def test_a_fix_is_tried_with_the_second_delay_that_its_hazard_needs():
    found = explore(CRON_JOB, workload="run", fault="pause", release="1.37", forbid="unexpected_job", suggestions=True)
    assert (found.property, found.searches[-1].purpose) == ("unexpected_job", "forbidden")
    assert "(tested)" not in read(found).partition("[unexpected_job]")[2].partition("replay:")[0]


def test_before_a_forbidden_hazard_passes_a_user_also_deletes_a_pod():
    found = explore(DB, fault="crash", forbid="more_pods")
    purposes = [(search.activity, search.purpose, "delays=2" in search.settings) for search in found.searches]
    assert purposes == [("rollout", "main", False), ("rollout", "forbidden", True), ("deletion", "forbidden", True)]
    assert "hazard more_pods, nor does a run of the smallest size with at most 1 fault and 2 delays" in read(found)


@pytest.mark.parametrize("objects", [[DB], []], ids=["own", "built-in"])
def test_a_second_delay_that_is_too_large_leaves_only_the_forbidden_hazard_unknown(monkeypatch, objects):
    options = {"workload": "statefulset", "fault": "crash", "deletions": 0}
    monkeypatch.setattr(of_result, "STATES_MAX", explore(*objects, **options, delays=1).distinct)
    found = explore(*objects, **options, forbid="more_pods")
    assert (found.verdict, found.properties["more_pods"], found.properties["bound_once"]) == ("unknown", "unknown", "holds")
    assert "with --set delays=1, the check can pass for one delay" in read(found)


def test_the_job_of_a_cron_job_loses_a_pod_like_any_other():
    of_job = explore(make_workload("Job", "sum"), fault="pause", delays=1).hazards
    assert "miscounted_job" in of_job
    assert {*of_job} <= {*explore(CRON_JOB, workload="deletion", fault="pause", delays=1).hazards}


def test_a_forbidden_hazard_says_that_it_fails_the_check_and_is_counted_apart():
    found = explore(DB, fault="partition,restore", forbid="deleted_replacement")
    assert read(found).count("this is forbidden, and fails the check") == 1
    assert "fails the check [deleted_replacement]" in read(found)
    assert "FAILED: 1 failing hazard, 2 other hazards (" in read(found)


WORKLOADS = {
    "ReplicaSet": make_workload("ReplicaSet", "web", 2),
    "Deployment": make_workload("Deployment", "web", 2),
    "StatefulSet": make_workload("StatefulSet", "db", 2),
    "DaemonSet": make_workload("DaemonSet", "agent"),
    "Job": make_workload("Job", "sum", completions=1),
}
FAULTS = ("crash", "pause", "partition", "apiserver_loss", "restore")


@pytest.mark.parametrize("seed", sample(range(10), [1]))
@pytest.mark.parametrize("budget", ["faults", "delays", "replicas"])
def test_a_larger_budget_never_finds_less(monkeypatch, budget, seed):
    """The limit of states is one that the smaller budget just keeps, so the larger one has to give something up."""
    draw = random.Random(f"{budget} {seed}")
    kind = draw.choice([kind for kind in WORKLOADS if budget != "replicas" or kind != "Job"])
    options = {"fault": ",".join(draw.sample(FAULTS, 2))}
    monkeypatch.setattr(scheduling, "SECOND_DELAY_STATES", 500)
    monkeypatch.setattr(scheduling, "SHARE_MAX", draw.choice([0, 2000]))
    smaller = explore(WORKLOADS[kind], **options, **{budget: 1})
    monkeypatch.setattr(of_result, "STATES_MAX", count_most_states(smaller))
    larger = explore(WORKLOADS[kind], **options, **{budget: 2})
    assert smaller.holds
    assert {*smaller.hazards} <= {*larger.hazards}


def test_two_faults_that_are_too_many_for_a_delay_keep_the_hazards_of_one(monkeypatch):
    one = explore(DB, fault="partition,restore")
    monkeypatch.setattr(of_result, "STATES_MAX", count_most_states(one))
    two = explore(DB, fault="partition,restore", faults=2)
    assert {"deleted_replacement", "duplicate_pod"} <= {*one.hazards} <= {*two.hazards}
    assert "smaller_budget" in [search.purpose for search in two.searches]
    assert "in every run with no delay and at most 2 faults" in read(two)
