"""Simulated control planes are safe and come to rest, whatever faults happen."""

from hashlib import sha256
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.replay.simulation import Outcome
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan, read_cluster_plan
from kubeproof.conformance.systems.kubernetes.simulation.simulate import FAULTS_S, run_into, simulate
from kubeproof.impl.cloud.calls import CreateRoute
from kubeproof.impl.control_plane.faults import FAULTS, LEFT_OUT
from kubeproof.impl.control_plane.workloads import WORKLOADS
from tests.sampling import sample, sample_first

OWN_FAULTS = "late_events", "late_server", "quick_restart", "crash", "restart", "partition", "pause", "outage"
"""Those that matter most to workloads."""


def run(seed: int, topology: str = "stacked", nodes: int = 10, faults_s: int = FAULTS_S) -> Outcome:
    return run_into(make_cluster_plan(3, nodes, seed, ["all"], topology, fenced=True), Limits(), None, faults_s)


@pytest.mark.parametrize(
    ("seed", "topology", "faults_s"),
    sample_first([(101, "external", 20), (101, "external", FAULTS_S), (16, "stacked", FAULTS_S)]),
)
def test_clusters_are_safe_and_come_to_rest(seed: int, topology: str, faults_s: int) -> None:
    outcome = run(seed, topology, nodes=4, faults_s=faults_s)
    assert outcome.verdict is Verdict.HOLDS, outcome
    assert outcome.details["environment"]
    assert {"room_on_nodes", "unique_pod_cidr", "bind_within_capacity"} <= outcome.details["properties"].keys()
    for name in ("convergence", "one_active_leader"):
        assert name not in outcome.details["properties"]
        assert "real Kubernetes can violate it" in outcome.details["not_judged"][name]
    assert outcome.details["not_judged"]["updates_kept"] == "this run had no --workload scripts"


def test_a_run_ends_only_when_all_rules_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(run_into.__globals__, "CONVERGED_WITHIN_S", 16)
    plan = make_cluster_plan(masters=1, nodes=2, fenced=True)
    correct = run_into(plan, Limits(), None, faults_s=4)
    monkeypatch.setattr(CreateRoute, "change", lambda _, resources: resources)
    wrong = run_into(plan, Limits(), None, faults_s=4)
    assert (correct.verdict, wrong.property) == (Verdict.HOLDS, "convergence")
    assert "routes_lead_to_their_nodes" in wrong.message


@pytest.mark.slow
@pytest.mark.parametrize("first", range(1, 10_000, 100))
def test_many_clusters_are_safe_and_come_to_rest(first: int) -> None:
    outcomes = {seed: run(seed) for seed in range(first, first + 100)}
    assert {seed: outcome for seed, outcome in outcomes.items() if outcome.verdict is not Verdict.HOLDS} == {}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 51))
def test_clusters_come_to_rest_with_all_workloads(seed: int) -> None:
    outcome = run_into(make_cluster_plan(nodes=8, seed=seed, faults=OWN_FAULTS, workload=WORKLOADS, fenced=True), Limits(), None)
    assert outcome.verdict is Verdict.HOLDS, outcome


@pytest.mark.parametrize(
    ("given", "place"),
    [
        ({"masters": 0}, "--masters"),
        ({"nodes": 251}, "--nodes"),
        ({"seed": -1}, "--seed"),
        ({"topology": "round"}, "--topology"),
        ({"faults": ["rain"]}, "--faults"),
        ({"bugs": ["none"]}, "--bug"),
        ({"workload": ["none"]}, "--workload"),
    ],
)
def test_wrong_parameters_are_named(given: dict[str, object], place: str) -> None:
    with pytest.raises(InvalidInput, match=f"^{place}: "):
        make_cluster_plan(**given)  # type: ignore[arg-type]


def test_a_run_of_a_version_without_workloads_is_read() -> None:
    options = make_cluster_plan(seed=5, faults=["crash"]).to_options()
    del options["workload"]
    assert read_cluster_plan(options) == make_cluster_plan(seed=5, faults=["crash"])


def test_all_faults_are_those_that_may_happen_anywhere() -> None:
    assert {*FAULTS} - {*make_cluster_plan(faults=["all"]).faults} == {*LEFT_OUT}


def test_the_result_says_how_long_the_api_was_down() -> None:
    outcome = simulate("cluster", masters=2, nodes=3, faults=["machine_crash"])
    assert outcome.details["release"] == "1.36"
    assert outcome.verdict is Verdict.HOLDS
    assert outcome.message.startswith("the API accepted no write for ")
    assert "of the run, under these faults: machine_loss (" in outcome.message
    assert outcome.details["without_writes_s"] > 30


def test_a_paused_leader_of_a_real_release_writes_without_its_lease() -> None:
    results = (simulate("cluster", nodes=5, seed=seed, faults=["pause"]) for seed in range(3, 20))
    result = next(result for result in results if "a former leader has written" in result.message)
    assert result.verdict is Verdict.HOLDS
    assert result.details["not_judged"]["one_active_leader"].startswith("not kept")
    assert result.details["hazard"] == "former_leader_writes"


def test_a_stale_release_is_a_hazard_and_the_checks_change_no_run(tmp_path: Path) -> None:
    """The digest reveals an unintended change of the events. After an intended one, pin it anew."""
    out = tmp_path / "run.ndjson"
    result = simulate("cluster", nodes=2, seed=20, faults=["pause"], out=str(out))
    assert result.verdict is Verdict.HOLDS
    assert "has released the Lease of its successor, a known bug of client-go: line 537: kube-scheduler-2" in result.message
    assert result.details["not_judged"]["release_only_own"].startswith("not kept")
    assert {"end_to_end", "linearizable", "watch_reliable", "write_applied_once"} <= result.details["properties"].keys()
    assert sha256(out.read_bytes().partition(b"\n")[2]).hexdigest()[:16] == "9c6c17e62ccda828"


@pytest.mark.parametrize("fault", sample(["crash", "pause", "partition", "machine_crash"], quick=["crash"]))
def test_rivals_race_without_a_violation(fault: str) -> None:
    outcome = run_into(make_cluster_plan(nodes=2, faults=[fault], workload=["rivals"]), Limits(), None, faults_s=20)
    assert outcome.verdict is Verdict.HOLDS, outcome
    assert {"bind_once", "rejected_write_has_no_effect", "rejection_is_justified"} <= outcome.details["properties"].keys()


@pytest.mark.parametrize(
    ("given", "is_fenced"),
    [
        ({}, False),
        ({"fenced": True, "release": "1.34"}, True),
        ({"bugs": ["renewals_not_observed"]}, True),
        ({"bugs": ["renewals_not_observed"], "fenced": False}, False),
        ({"bugs": ["renewals_not_observed"], "release": "1.36"}, False),
    ],
)
def test_only_a_bug_without_a_release_implies_fencing(given: dict[str, object], is_fenced: bool) -> None:
    plan = make_cluster_plan(**given)  # type: ignore[arg-type]
    assert plan.fenced is is_fenced
    assert read_cluster_plan(plan.to_options()) == plan


@pytest.mark.long
def test_a_fenced_leader_may_renew_its_lease_while_it_waits_for_its_last_response() -> None:
    plan = make_cluster_plan(nodes=8, seed=2, faults=["restart", "slow_disk"], workload=["legacy"], fenced=True)
    outcome = run_into(plan, Limits(), None)
    assert outcome.verdict is Verdict.HOLDS, outcome
