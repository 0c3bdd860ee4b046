"""Failover of workloads: each guarantee has a bug that violates it, and each hazard a Run that replays."""

import io
import json
import pickle
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.cli.junit import write_junit
from kubeproof.conformance.cli.sarif import write_sarif
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.interactive.documented import list_hazards
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.recorded import describe_steps
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.failover_model import model, system
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import reductions
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import scopes
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import effects
from kubeproof.impl.controllers.job import is_finished
from kubeproof.impl.controllers.pods import is_active
from kubeproof.impl.node import kubelet


def explored(**settings: Any) -> WholeExploration:
    exploration = WholeExploration(model(**{"workload": "replicaset"} | settings), Limits())
    exploration.run()
    return exploration


def clear_memos() -> None:
    """Clear the memos that all failover models of a process share. That of effects stays, since they are compared by identity."""
    modules = [module for name, module in sys.modules.items() if name.startswith(model.__module__.rpartition(".")[0])]
    for function in [value for module in modules for value in vars(module).values()]:
        if hasattr(function, "cache_clear") and function is not effects.compute_effect:
            function.cache_clear()


@contextmanager
def patch_model() -> Iterator[pytest.MonkeyPatch]:
    """Patch functions that memoized ones call. Their results would otherwise hide the patch, or outlast it."""
    clear_memos()
    try:
        with pytest.MonkeyPatch.context() as patch:
            yield patch
    finally:
        clear_memos()


def test_a_patched_reduction_renumbers_moves_only_while_it_lasts() -> None:
    (hazard,) = [hazard for hazard in list_hazards() if hazard.id == "overcommitted_node"]
    scenario = load(hazard.scenario, hazard.settings)
    with patch_model() as patched:
        patched.setattr(reductions, "matters_in_a_cache", lambda _: True)
        with pytest.raises(InvalidInput):
            Stepper(scenario).open(hazard.address)
    assert Stepper(scenario).open(hazard.address).address == hazard.address


@pytest.mark.parametrize(
    ("guarantee", "bug", "settings"),
    [
        ("bound_once", "bound_pods_bound_again", {"fault": "pause"}),
        (
            "no_lost_write",
            "uid_of_deletion_ignored",
            {"fault": "pause", "workload": "statefulset", "deletions": 1, "fixes": "deletes_with_uid"},
        ),
        ("one_pod_per_ordinal", "evicted_pods_forgotten", {"fault": "node", "workload": "statefulset"}),
        ("no_lost_pod", "containers_forgotten", {"fault": "restore", "workload": "statefulset"}),
    ],
)
def test_a_bug_violates_each_guarantee(guarantee: str, bug: str, settings: dict[str, Any]) -> None:
    explored(**settings)
    with pytest.raises(Broken, match=guarantee):
        explored(**settings, bugs=[bug])


@pytest.mark.parametrize(
    ("settings", "hazards"),
    [
        ({"fault": "crash", "nodes": 1, "bugs": ["own_writes_not_awaited"]}, {"more_pods"}),
        ({"fault": "crash", "replicas": 2}, set()),
        ({"fault": "pause"}, {"two_leaders", "more_pods"}),
        ({"fault": "pause", "replicas": 2}, {"two_leaders", "more_pods", "overcommitted_node"}),
    ],
)
def test_the_hazards_are_those_of_the_model_with_informers(settings: dict[str, Any], hazards: set[str]) -> None:
    """test_failover.py finds the same there."""
    assert explored(masters=2, **settings).witnessed.keys() == hazards


@pytest.mark.parametrize(("masters", "etcd", "stops"), [(3, "stacked", False), (2, "stacked", True), (2, "external", False)])
def test_a_lost_machine_stops_the_cluster_only_with_the_quorum(masters: int, etcd: str, stops: bool) -> None:
    assert ("outage" in explored(fault="machine", masters=masters, etcd=etcd).witnessed) == stops


@pytest.mark.parametrize("workload", ["replicaset", pytest.param("disruption-budget", marks=pytest.mark.slow)])
def test_symmetry_changes_no_shortest_path(workload: str) -> None:
    found, plain = (explored(workload=workload, fault="pause", replicas=2, symmetry=each) for each in (True, False))
    assert found.witnessed == plain.witnessed
    assert found.statistics.distinct < plain.statistics.distinct


@pytest.mark.parametrize(
    "settings",
    [
        {"workload": "job", "fault": "etcd-leader", "nodes": 1},
        {"workload": "replicaset", "fault": "pause", "nodes": 1, "deletions": 1},
        pytest.param({"workload": "job", "fault": "pause", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "job", "fault": "restore", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "statefulset", "fault": "pause", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "deployment", "fault": "pause"}, marks=pytest.mark.slow),
        {"workload": "deployment", "fault": "none", "nodes": 1},
        pytest.param({"workload": "cronjob", "fault": "pause"}, marks=pytest.mark.slow),
        pytest.param({"workload": "job", "fault": "pause,restore", "faults": 2, "nodes": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "deployment", "fault": "partition,etcd-leader", "faults": 2}, marks=pytest.mark.slow),
        pytest.param({"workload": "statefulset-claims", "fault": "pause"}, marks=pytest.mark.slow),
        pytest.param({"workload": "disruption-budget", "fault": "pause"}, marks=pytest.mark.slow),
        pytest.param({"workload": "orphan-deletion", "fault": "pause", "deletions": 1}, marks=pytest.mark.slow),
    ],
)
def test_reductions_lose_no_state_of_the_objects(settings: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    without_counted = reductions.drop_counted_pods
    monkeypatch.setattr(system, "WITH_SHORTCUTS", ())

    def outcome() -> tuple[object, set[object], int]:
        found = explored(**settings, lag=9)
        states = {step.state for _, _, _, step in found.taken_steps() if isinstance(step.state, State)}
        shapes = {tuple(sorted(item.shape for item in without_counted([*each.items]))) for each in states}
        return found.witnessed, {*shapes}, len(states)

    with patch_model() as patched:
        patched.setattr(reductions, "drop_counted_pods", lambda items: items)
        patched.setattr(reductions, "matters_in_a_cache", lambda _: True)
        patched.setattr(reductions, "drop_unread_counts", lambda body: body)
        patched.setattr(reductions, "is_futile", lambda *_: False)
        patched.setattr(reductions, "depends_only_on_cache", lambda *_: False)
        *plain, many = outcome()
    *reduced, few = outcome()
    assert reduced == plain
    assert few < many


@pytest.mark.parametrize(
    "settings",
    [
        {"workload": "replicaset", "fault": "node", "deletions": 1},
        {"workload": "job", "fault": "restore", "deletions": 1},
        pytest.param({"workload": "job", "fault": "node", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "job", "fault": "node", "replicas": 2, "delays": 0}, marks=pytest.mark.slow),
        pytest.param({"workload": "job", "fault": "restore", "replicas": 2, "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "deployment", "fault": "node"}, marks=pytest.mark.slow),
        pytest.param({"workload": "deployment", "fault": "restore", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "replicaset", "fault": "restore", "replicas": 2, "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "replicaset", "fault": "node", "scalings": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "cronjob", "fault": "node", "delays": 0}, marks=pytest.mark.slow),
        pytest.param({"workload": "replicaset", "fault": "restore,node", "faults": 2}, marks=pytest.mark.slow),
    ],
)
def test_shortcuts_change_no_observation(settings: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    """Compared are the hazards, the final states, and all others in which nothing is delayed, and no pod or Job is ending."""

    def is_ending(item: Item) -> bool:
        if item.collection == "jobs":
            return "conditions" in item.value["status"] and not is_finished(item.value)
        return not is_active(item.value) if item.collection == "pods" else "exitCode" in item.value.get("status", ())

    def outcome() -> tuple[object, object, set[object], set[object], int]:
        found = explored(**settings, lag=9)
        steps: list[Any] = [*found.taken_steps()]
        states = {step.state for _, _, _, step in steps}
        final = states - {state for _, state, event, _ in steps if event.costs is None}
        calm = [each for each in states if not each.delays and not any(map(is_ending, each.items))]
        seen = [{(*sorted(item.shape for item in each.items), each.past) for each in some} for some in (final, calm)]
        assert all(seen)
        return found.witnessed.keys(), found.applies, {*seen[0]}, {*seen[1]}, len(states)

    *reduced, few = outcome()
    monkeypatch.setattr(system, "WITH_SHORTCUTS", ())
    *plain, many = outcome()
    assert reduced == plain
    assert few < many


def test_a_kubelet_that_stops_no_pod_is_found_with_shortcuts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kubelet, "stop", lambda known, *_: known)
    with pytest.raises(Broken, match="no_lost_pod"):
        explored(fault="node", delays=0)


def test_a_controller_that_creates_too_many_pods_is_found_with_shortcuts() -> None:
    assert "more_pods" in explored(fault="restore", nodes=1, bugs=["own_writes_not_awaited"]).witnessed


def test_a_step_names_the_removal_that_follows_it() -> None:
    made = model(workload="replicaset", fault="node", delays=0, deletions=1)
    state, way = make_initial_state(made), Way()
    for name in ("sync", "sync", "sync", "delete pod"):
        way.append(next(each for each in generate_successors(made, state) if each[0].name == name))
        state = way[-1][1]
    removal = "; then the kubelet on node-1 stops the containers of pod web-1"
    assert number_steps(describe_steps(made, way))[-1].startswith(f"4. a user deletes pod web-1{removal}")


@pytest.mark.parametrize(
    "settings",
    [
        {"workload": "statefulset", "fault": "node", "delays": 0},
        pytest.param({"workload": "job", "fault": "pause", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "deployment", "fault": "restore"}, marks=pytest.mark.slow),
        pytest.param({"workload": "statefulset-claims", "fault": "pause"}, marks=pytest.mark.slow),
        pytest.param({"workload": "foreground-deletion", "fault": "none"}, marks=pytest.mark.slow),
    ],
)
def test_components_need_no_more_than_they_are_shown(settings: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system, "WITH_SHORTCUTS", ())

    def steps() -> set[object]:
        return {(state, step.state) for _, state, _, step in explored(**settings).taken_steps()}

    found = steps()
    for name in ("select_for_workloads", "select_for_cluster", "select_for_control_plane", "select_for_node"):
        monkeypatch.setattr(scopes, name, lambda items, *_: items)
    assert steps() == found


def test_an_old_backup_does_not_keep_a_workload_from_converging() -> None:
    assert explored(workload="deployment", fault="restore", lag=1).applies == {"no_lost_pod": True}


def test_the_compiled_search_visits_the_same_states() -> None:
    compiled = Exploration(model(workload="replicaset", fault="pause"), Limits())
    compiled.run()
    found = explored(fault="pause")
    assert (found.statistics, found.witnessed) == (compiled.statistics, compiled.witnessed)


def test_only_a_setting_selects_the_model_with_informers(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text("system: failover\nexpected: holds\n")
    assert load(str(tmp_path / "own.yaml")).model().is_whole
    assert not load(str(tmp_path / "own.yaml"), ["prefers_informers=true"]).model().is_whole
    assert not load("failover", ["every_order=true"]).model().is_whole
    assert load("failover", ["masters=2", "fault=partition", "lag=1", "scalings=1", "symmetry=false"]).model().is_whole


def test_without_delays_a_surplus_pod_is_beyond_the_bounds() -> None:
    result = explore("failover", ["fault=partition", "delays=0"], Limits()).as_json()
    assert not any(each["steps"] for each in result["observable"])  # type: ignore[attr-defined]
    assert result["bounds"]["delays"]["dropped"]  # type: ignore[index]


def test_hazards_are_reported_with_runs_that_replay() -> None:
    result = explore("failover", ["fault=pause", "deletions=0"], Limits())
    assert result.verdict is Verdict.HOLDS
    assert [problem.ids for problem in present(result).diagnose().problems] == [("more_pods", "two_leaders")]
    sarif, junit = io.BytesIO(), io.BytesIO()
    write_sarif(sarif, [present(result)])
    write_junit(junit, [present(result)])
    assert [each["ruleId"] for each in json.loads(sarif.getvalue())["runs"][0]["results"]] == [
        "hazard/more_pods",
        "hazard/two_leaders",
    ]
    assert b"tolerate an extra pod" in junit.getvalue()
    surplus = result.as_json()["observable"][0]  # type: ignore[index]
    assert replay(surplus["run"], Limits()).verdict is Verdict.HOLDS


def test_a_forbidden_hazard_is_a_violation() -> None:
    result = explore("failover", ["fault=pause"], Limits(), How(forbids=("two_leaders",)))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "two_leaders")
    assert result.details["at"] == {"actor": "controller-manager-0", "step": 1, "line": 2}
    assert replay(str(result.details["counterexample"]), Limits()).verdict is Verdict.HOLDS
    with pytest.raises(InvalidInput, match="two_leaders"):
        explore("failover", [], Limits(), How(forbids=("two_leader",)))


def test_the_steps_of_small_clusters_are_sentences() -> None:
    evidence = explore("api-lost-update", [], Limits()).as_json()["evidence"]
    assert all("Lease l" in each["what"] for each in evidence)  # type: ignore[attr-defined]


def hazards(*settings: str) -> dict[str, Any]:
    result: Any = explore("failover", ["deletions=0", *settings], Limits())
    return {each["id"]: each for each in result.details["observable"]}


def test_a_lost_quorum_has_its_cause_and_its_effect() -> None:
    found = hazards("fault=machine", "masters=2")
    assert found["outage"]["steps"][0].startswith("1. one of the 2 control-plane nodes is lost with its member of etcd; with 1 ")
    assert found["outage"]["prevention"].startswith("3 or more control-plane nodes")
    assert "which loses the binding of pod web-1 to node-" in " ".join(found["duplicate_pod"]["steps"])


def test_more_machines_are_advised_only_if_they_help() -> None:
    def advice(**settings: Any) -> str:
        return model(**settings).preventions["outage"]

    assert advice(fault="restore").startswith("nothing, ")
    assert advice(fault="machine", faults=2).startswith("5 or more ")
    assert advice(fault="machine", masters=1, etcd="external").startswith("2 or more ")


def test_what_only_limits_the_harm_is_not_called_a_prevention() -> None:
    preventions = model(fault="none").preventions
    assert preventions["repeated_work"].endswith("make the Job's work idempotent, so that an extra pod does no harm")
    assert preventions["concurrent_jobs"].endswith("a lock in the application only limits the harm")
    assert preventions["remaining_dependent"].startswith("nothing; ")


def test_a_violation_names_the_pod_that_runs_twice(tmp_path: Path) -> None:
    path = tmp_path / "own.yaml"
    path.write_text("system: failover\noptions: {fault: node, workload: statefulset}\nbugs: [evicted_pods_forgotten]\n")
    message = explore(str(path), [], Limits()).message
    assert re.search(r"steps: containers of pod web-0 run on node-\d and on node-\d\.$", message)


def test_a_job_observes_the_pod_of_a_lost_response_unless_its_cache_is_stale() -> None:
    settings = {"workload": "job", "fault": "etcd-leader"}
    assert "more_pods" not in explored(**settings, delays=0).witnessed
    assert "more_pods" in explored(**settings).witnessed


def test_a_pickled_state_is_recognized_again() -> None:
    """Checkpoints pickle states. Their parts are hashed by address, so they must be interned again."""
    states = {state for _, state, _, _ in explored(fault="pause").taken_steps()}
    assert any(state.delays for state in states)
    assert pickle.loads(pickle.dumps(states)) == states
