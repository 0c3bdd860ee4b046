"""Each hazard says which faults cause it, how long these must last, how large it gets, and whether it heals."""

import random
from functools import cache
from types import SimpleNamespace

import numpy as np
import pytest

import kubeproof
from kubeproof.conformance.commands.explore.inputs import UserInputs, load_input
from kubeproof.conformance.commands.explore.stepping import Origin, answer_hazard
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.explore.routes import UNREACHED, Adjacency
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.systems.coordinated_election.steps import Move
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import KINDS
from kubeproof.conformance.systems.kubernetes.hazard_impact.endings import Endings
from kubeproof.conformance.systems.kubernetes.hazard_impact.extents import BOUNDS
from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import RECOVERIES
from kubeproof.conformance.systems.kubernetes.hazard_impact.wording import state_causes, state_harm
from kubeproof.models import catalogue
from tests.conformance.failover_search.files import (
    describe_plane,
    find_hazards,
    keep_apart,
    make_workload,
    search_files,
    write_objects,
)
from tools.manual import specifications

LARGER = ("statefulset", "job", "cronjob", "statefulset-claims", "orphan-deletion")


@cache
def find_built_in(workload, fault, *settings):
    return find_hazards((), f"workload={workload}", f"fault={fault}", "deletions=0", *settings)


def list_problems(files, *settings):
    return present(search_files(files, *settings)).diagnose().problems


@pytest.mark.parametrize("workload", ["replicaset", *[pytest.param(name, marks=pytest.mark.slow) for name in LARGER]])
def test_the_causes_are_the_faults_whose_own_searches_reach_the_hazard(workload):
    expected = {}
    with Sharing().activate():
        for kind in ("none", *KINDS):
            alone = explore("failover", [f"workload={workload}", f"fault={kind}", "deletions=0"], Limits())
            for id_ in alone.details.witnessed:
                if expected.setdefault(id_, []) != [[]]:
                    expected[id_].append([] if kind == "none" else [kind])
        hazards = find_built_in(workload, ",".join(KINDS))
    assert hazards.keys() == expected.keys()
    for id_, hazard in hazards.items():
        assert sorted(cause.faults for cause in hazard.answer.causes) == sorted(expected[id_]), id_
        assert all(cause.key_steps for cause in hazard.answer.causes)


def test_routes_are_as_short_as_those_of_a_plain_search():
    chance = random.Random(0)
    edges = [(chance.randrange(60), chance.randrange(60)) for _ in range(110)]
    expected = dict.fromkeys(range(3), 0)
    for depth in range(60):
        expected = {target: depth + 1 for source, target in edges if expected.get(source) == depth} | expected
    routes = Adjacency(*np.array(edges, np.intc).T, 60).find_routes([0, 1, 2])
    assert routes.distances.tolist() == [expected.get(number, UNREACHED) for number in range(60)]
    assert all((routes.follow(number)[1], number) in edges for number, depth in expected.items() if depth)


def test_each_hazard_has_the_timers_of_its_component_and_a_lasting_one_comes_first(tmp_path):
    flags = {"kube-scheduler": {"leader-elect-lease-duration": "437s", "leader-elect-retry-period": "5s"}}
    app = write_objects(tmp_path / "app.yaml", make_workload("Deployment", "web", 2, keep_apart("web")))
    problems = list_problems([describe_plane(tmp_path, flags=flags), app], "fault=pause", "workload=creation")
    assert [(*problem.ids, *problem.when, *problem.harm) for problem in problems] == [
        (
            "broken_anti_affinity",
            "a leader is paused for more than 432 s (pause)",
            "2 pods share a node or zone despite their anti-affinity; "
            "Kubernetes never repairs this (to recover, delete one of them)",
        ),
        (
            "more_pods",
            "a leader is paused for more than 13 s (pause)",
            "the workload has 4 pods where it should have at most 2; this heals by itself in about 11 s",
        ),
    ]


def test_an_eviction_waits_for_the_grace_period_and_the_pods_own_toleration(tmp_path):
    plane = describe_plane(tmp_path, flags={"kube-controller-manager": {"node-monitor-grace-period": "30s"}})
    toleration = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 77}
    app = write_objects(tmp_path / "app.yaml", make_workload("StatefulSet", "db", 1, {"tolerations": [toleration]}))
    [cause] = find_hazards([plane, app], "fault=node", "workload=rollout")["deleted_replacement"].answer.causes
    assert cause.seconds == 30 - 10 + 77


@pytest.mark.parametrize(
    ("workload", "fault", "id_", "theorem", "bound"),
    [
        ("replicaset", "pause", "more_pods", "replica_set.pods_are_bounded", 2 * 2),
        ("replicaset", "apiserver", "more_pods", "replica_set.pods_are_bounded", 2 + 1),
        ("replicaset", "pause", "overcommitted_node", "scheduling.overcommitment_is_bounded", 2 * 1),
    ],
)
def test_the_search_reaches_the_proven_bound(workload, fault, id_, theorem, bound):
    extent = find_built_in(workload, fault, "replicas=2")[id_].answer.extent
    assert (extent.theorem, extent.reached) == (theorem, bound)


def test_each_cited_theorem_is_proven_without_fencing():
    for id_ in BOUNDS | RECOVERIES:
        specification, theorem = id_.split(".")
        page = "\n".join(specifications.page(catalogue.load(specification)))
        [row] = [line for line in page.splitlines() if line.startswith(f"| `{theorem}` |")]
        assert "fencing" not in row, id_


def test_a_deleted_claim_does_not_heal_although_its_pod_does():
    hazards = find_built_in("statefulset-claims", "pause")
    heals = {id_: hazard.answer.recovery.heals for id_, hazard in hazards.items()}
    assert heals == {"two_leaders": True, "deleted_replacement": True, "deleted_claim": False, "missing_pod": False}
    assert hazards["missing_pod"].summary.faults == []


def test_a_planted_bug_keeps_a_harm_from_healing(tmp_path):
    scenario = tmp_path / "bug.yaml"
    scenario.write_text("system: failover\nbugs: [containers_forgotten]\n")
    settings = ["workload=replicaset", "fault=restore", "deletions=0"]
    results = [
        explore(name, settings, Limits(), How(explains=True, forbids=("duplicate_pod",))) for name in ("failover", str(scenario))
    ]
    assert [result.details.violation.answer.recovery.heals for result in results] == [True, False]
    harm = state_harm(results[0].details.violation.answer)
    assert harm.startswith("2 or more copies of one pod run at the same time; in this run, this heals")


@pytest.mark.parametrize(("exit_costs", "can_heal"), [(None, True), ("deletions", False)])
def test_a_harm_does_not_heal_if_another_order_ends_in_a_loop(exit_costs, can_heal):
    edges = [(0, "faults", 1), (1, None, 0), (1, None, 2), (2, None, 3), (3, None, 2), (3, exit_costs, 0)]
    system = SimpleNamespace(
        initial=lambda: (0,),
        list_moves=lambda state: [Move("step", costs, target) for source, costs, target in edges if source == state],
    )
    search = WholeExploration(Model(system, ("loop",), messages_max=0, is_whole=True), Limits())
    search.run()
    assert Endings(search).find_worst([1], np.arange(4) == 0) == (2, can_heal)


def test_a_lag_has_its_time_and_is_named_only_where_it_is_needed():
    answer = find_built_in("replicaset", "crash,pause", "replicas=2", "release=1.34")["overcommitted_node"].answer
    assert state_causes(answer.causes) == (
        "a leader is paused for more than 13 s (pause), or a leader crashes while a cache lags for more than 13 s (crash)"
    )
    [cause] = find_built_in("replicaset", "apiserver", "replicas=2")["more_pods"].answer.causes
    assert "5 ms after the error" in cause.timing


@pytest.mark.parametrize(("mode", "is_proven"), [("NonIndexed", True), ("Indexed", False)])
def test_a_theorem_is_quoted_only_within_its_assumptions(mode, is_proven, tmp_path):
    app = write_objects(tmp_path / "app.yaml", make_workload("Job", "work", completions=1, completionMode=mode))
    answer = find_hazards([app], "fault=etcd-leader", "deletions=0")["more_pods"].answer
    assert (bool(answer.extent.theorem), bool(answer.recovery.theorem)) == (is_proven, is_proven)


def test_fencing_is_no_repair_without_a_node_to_spare(tmp_path):
    app = write_objects(tmp_path / "app.yaml", make_workload("ReplicaSet", "web", 2, keep_apart("web")))
    hazard = find_hazards([describe_plane(tmp_path), app], "fault=node", "workload=creation", "delays=0")["stranded_pod"]
    assert state_harm(hazard.answer) == "the pod stays missing because no other node can take it (to recover, add a node)"


def test_the_causes_in_a_coordinated_election_are_those_of_single_searches():
    def search(fault):
        return explore(
            "coordinated-election", ["candidates=2", "faults=1", f"fault={fault}"], Limits(), How(explains=True)
        ).details

    kinds = "crash", "rollback"
    [hazard] = [each for each in search(",".join(kinds)).observable if each.steps]
    assert [cause.faults for cause in hazard.answer.causes] == [[kind] for kind in kinds if hazard.id in search(kind).witnessed]
    assert hazard.answer.recovery.heals


def test_the_page_for_stepping_has_all_causes_and_the_outcome_of_the_trials(tmp_path):
    inputs = UserInputs([write_objects(tmp_path / "app.yaml", make_workload("Deployment", "web", 1))])
    settings = ["fault=pause,etcd-leader"]
    scenario = load_input("failover", settings, inputs)
    lines = answer_hazard(Origin(scenario, "failover", settings, inputs), scenario, "more_pods")
    assert lines[:2] == [
        "When: etcd elects a new leader (etcd_leader_change), or a leader is paused for more than 13 s (pause)",
        "Harm: the workload has 2 pods where it should have at most 1; this heals by itself in about 11 s",
    ]
    assert lines[2] == "Fix: no tested change prevents this, so let the application tolerate an extra pod"
    *same, untested = answer_hazard(None, scenario, "more_pods")
    assert same == lines[:2]
    assert "tested" not in untested


def test_two_leaders_are_a_finding_only_with_worse_timers_than_the_defaults(tmp_path):
    settings = "fault=pause,partition", "deletions=0"
    assert find_hazards([describe_plane(tmp_path)], *settings)["two_leaders"].answer.restates_fault
    tight = {"leader-elect-lease-duration": "31s", "leader-elect-renew-deadline": "30s", "leader-elect-retry-period": "20s"}
    problems = list_problems([describe_plane(tmp_path, flags={"kube-controller-manager": tight})], *settings)
    [overlap] = [problem for problem in problems if problem.ids == ("two_leaders",)]
    assert overlap.sentence == "a leader that is cut off can overlap its successor"
    assert overlap.when == (
        "a leader is paused for more than 11 s (pause), or a leader is cut off for more than 11 s (partition)",
    )


def test_the_page_for_stepping_has_the_times_of_the_run(tmp_path):
    plane = describe_plane(tmp_path, flags={"kube-controller-manager": {"leader-elect-lease-duration": "60s"}})
    run = find_hazards([plane], "fault=pause", "deletions=0")["more_pods"].run
    [goal] = [goal for goal in kubeproof.step(run).make_screen().reached if goal.id == "more_pods"]
    assert (goal.when, goal.harm) == (
        "a leader is paused for more than 58 s (pause)",
        "the workload has 2 pods where it should have at most 1; this heals by itself in about 11 s",
    )
