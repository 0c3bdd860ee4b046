"""The hazards of single workloads: each has a scenario that reaches it, and a control that does not."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import require_properties
from kubeproof.conformance.scenarios.explore import How, explore, explore_scenario
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import CLAIM_PROTECTION
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import select_relevant
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import STALE, SYNC
from tests.conformance.systems.kubernetes.failover_model.test_failover_workloads import explored

CAUSES = {
    "deleted_replacement": "a delayed request of the StatefulSet controller deletes pod web-0",
    "deleted_claim": "controller-manager-1, with a stale cache of StatefulSets, ",
    "missing_pod": "removes PersistentVolumeClaim data-web-0; no event requeues StatefulSet web",
    "unexpected_job": "; then controller-manager-1 crashes",
    "concurrent_jobs": "the next scheduled time of CronJob web comes",
    "exceeded_budget": "controller-manager-1, with a stale cache of pods, updates the status of PodDisruptionBudget web",
    "deleted_orphan": "the garbage collector in controller-manager-1 deletes pod web-1",
    "remaining_dependent": "with a stale cache of pods, removes ReplicaSet web",
    "repeated_work": "with a stale cache of Jobs, creates pod web-3",
}


@pytest.fixture(autouse=True)
def _runs_in_a_temporary_folder(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


@pytest.mark.parametrize("hazard", CAUSES)
def test_a_scenario_reaches_the_hazard_and_its_control_does_not(hazard):
    name = f"failover-{hazard.replace('_', '-')}"
    result = explore(name, [], Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, hazard)
    assert CAUSES[hazard] in "\n".join(each["what"] for each in result.details["evidence"])
    assert replay(result.details["counterexample"], Limits()).verdict is Verdict.HOLDS
    control = explore_scenario(name, load(name).control(), Limits())
    assert (control.verdict, control.details["properties"][hazard]) == (Verdict.HOLDS, "holds")


def test_the_steps_say_why_a_budget_allows_an_eviction():
    result = explore("failover-exceeded-budget", [], Limits())
    first, *_, last = [each["what"] for each in result.details["evidence"]]
    assert "the API server allows" not in first
    assert last.endswith(
        "evicts pod web-2; the API server allows that, since the status of PodDisruptionBudget web is outdated "
        "(currentHealthy: 2, disruptionsAllowed: 1); the eviction leaves 0 healthy pods, and the budget requires 1"
    )


def test_a_controller_skips_a_job_that_it_has_finished_itself():
    assert not explored(workload="job", fault="none", deletions=0).witnessed


def test_a_requeue_would_keep_a_statefulset_from_staying_short():
    assert not explored(workload="statefulset-claims", fault="none", fixes="retries_stale_claims").witnessed


def test_a_claim_survives_a_crash_unless_the_next_leader_goes_back_in_time():
    settings = {"workload": "statefulset-claims", "fault": "crash"}
    assert "deleted_claim" not in explored(**settings).witnessed
    assert "deleted_claim" in explored(**settings, bugs=["any_state_at_the_start"]).witnessed


def find_release_under_a_pod(**settings):
    """Return whether the protection of a claim decides to release it although a pod on a node uses it."""
    exploration = explored(workload="statefulset-claims", **settings)
    for _, state, event, _ in exploration.taken_steps():
        move = exploration.model.system.get_move(state, event)
        if move.task.kind == CLAIM_PROTECTION and move.name in (SYNC, STALE):
            if select_relevant(state.items, move.task, "pods"):
                return True
    return False


@pytest.mark.parametrize(("delays", "is_released"), [(1, False), (2, True)])
def test_a_shared_list_of_pods_releases_a_claim_that_a_late_request_has_deleted_under_its_pod(delays, is_released):
    assert find_release_under_a_pod(fault="pause", delays=delays) == is_released


def test_pods_that_were_requested_earlier_are_no_surplus():
    assert not explored(fault="none", scalings=2, delays=0).witnessed


@pytest.mark.parametrize(
    ("guarantee", "workload", "remedy"),
    [("no_lost_write", "statefulset", "fixes=deletes_with_uid"), ("no_lost_pod", "statefulset-claims", "when_scaled=Retain")],
)
def test_what_kubernetes_does_not_guarantee_never_holds(guarantee, workload, remedy):
    settings = [f"workload={workload}", "fault=none", "deletions=0", "delays=0"]
    result = explore("failover", settings, Limits())
    assert result.verdict is Verdict.HOLDS
    assert guarantee not in result.details["properties"]
    required = require_properties(result, [guarantee])
    assert required.verdict is Verdict.UNKNOWN
    assert "Kubernetes does not guarantee it" in required.message
    assert explore("failover", [*settings, remedy], Limits()).details["properties"][guarantee] == "holds"


def test_the_id_of_a_guarantee_forbids_its_hazard():
    result = explore("failover", ["workload=statefulset", "fault=partition"], Limits(), How(forbids=("no_lost_write",)))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "deleted_replacement")


def test_a_run_has_the_requests_of_users():
    result = explore("failover-exceeded-budget", [], Limits())
    last = json.loads(Path(result.details["counterexample"]).read_text().splitlines()[-1])
    (request,) = last["args"]["requests"]
    assert (request["sender"], request["method"], request["code"]) == ("user", "POST", 201)
    assert request["path"].endswith(f"/pods/{request['body']['metadata']['name']}/eviction")


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"workload": "cronjob", "scalings": 1}, "expected 0 with workload=cronjob"),
        ({"workload": "job", "when_scaled": "Retain"}, "only with workload=statefulset-claims"),
        ({"workload": "statefulset-claims", "replicas": 2}, "needs nodes=3"),
        ({"workload": "disruption-budget", "nodes": 1}, "needs nodes=2"),
    ],
)
def test_a_setting_that_a_workload_lacks_is_refused(settings, problem):
    with pytest.raises(InvalidInput, match=problem):
        model(**settings)
