"""The reduced searches that exclude a goal, compared with the search that takes every step of the page."""

import random
from itertools import islice

import pytest
from msgspec.structs import replace

from kubeproof.conformance.commands.explore.inputs import UserInputs, load_input
from kubeproof.conformance.explore.system import Recoverable
from kubeproof.conformance.interactive import search
from kubeproof.conformance.interactive.absence import _build_models
from kubeproof.conformance.interactive.screen import Progress
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from tests.commands import ROOT
from tests.sampling import sample_first

ALL_FAULTS = f"fault={','.join(faults.KINDS)}"


def open_start(*settings, bugs=()):
    return Stepper(replace(load("failover", ["deletions=0", *settings]), bugs=[*bugs])).start


def prove(position, goal, **budgets):
    """Return the number of states with which the reduced searches exclude a goal, or None."""
    proof = position._prepare_search(goal, None, budgets).proof
    try:
        while True:
            next(proof)
    except StopIteration as end:
        return end.value


def list_excluded(position, **budgets):
    return {goal for goal in position.stepper.goals.all if prove(position, goal, **budgets)}


def list_unreachable(position, **budgets):
    """The oracle: it keeps the whole graph of the page's steps, and shares no code with either search."""
    goals = position.stepper.goals
    space = position.stepper.presenter.build_space(position.tracked, {**position.tracked.budgets, **budgets})
    graph = {}
    waiting = [space.first]
    while waiting:
        if (state := waiting.pop()) not in graph:
            graph[state] = [*space.expand(state)]
            waiting += [after for _, after in graph[state]]

    def is_reached(target):
        if not isinstance(target, Recoverable):
            return any(target(space.decode(state)) for state in graph)
        stuck = {state for state in graph if not target.goal(state)}
        while recovering := {
            state for state in stuck if any(costs not in target.without and after not in stuck for costs, after in graph[state])
        }:
            stuck -= recovering
        return any(map(target.when, stuck))

    return {goal for goal in goals.all if not is_reached(goals.get_target(goal))}


@pytest.mark.parametrize(
    "settings",
    [
        ("workload=replicaset", ALL_FAULTS),
        ("workload=replicaset", "fault=node", "delays=0"),
        ("workload=replicaset", "fault=crash,restore,machine", "faults=2", "delays=0"),
        pytest.param(("workload=job", ALL_FAULTS), marks=pytest.mark.slow),
        pytest.param(("workload=statefulset", ALL_FAULTS), marks=pytest.mark.slow),
    ],
    ids=" ".join,
)
def test_from_the_first_state_exactly_the_unreachable_goals_are_excluded(settings):
    start = open_start(*settings)
    unreachable = list_unreachable(start)
    assert list_excluded(start) == unreachable
    assert "bound_once" in unreachable


@pytest.mark.parametrize("seed", [0, 1, *[pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 20)]])
def test_after_a_random_path_exactly_the_unreachable_goals_are_excluded(seed):
    chance = random.Random(seed)
    position = open_start("workload=replicaset", f"fault={','.join(chance.sample(faults.KINDS, 2))}")
    for _ in range(chance.randint(2, 6)):
        position = position.take(chance.choice([each for each in position.choices if "by hand" not in each.beyond]))
    budgets = {"faults": chance.randint(0, 1), "delays": chance.randint(0, 1)}
    assert set() < list_excluded(position, **budgets) == list_unreachable(position, **budgets)


def test_a_fault_on_the_path_counts_although_the_search_lacks_its_kind():
    start = open_start("workload=replicaset", "fault=restore")
    paused = start.take("controller-manager-1 is paused")
    assert prove(start, "more_pods")
    assert prove(paused, "more_pods") is None
    assert prove(paused, "more_pods", delays=0)


@pytest.mark.parametrize(("count", "groups"), [(0, ["none"]), (1, ["pause", "restore"]), (2, ["pause,restore"])])
def test_the_kinds_of_fault_are_searched_apart_only_if_a_run_has_one_fault(count, groups):
    stepper = open_start("workload=replicaset", "fault=pause,restore").stepper
    (first,) = stepper.start.tracked.state.locals
    models = _build_models(stepper.unbounded, [], replace(first, left=first.left._replace(faults=count)), Sharing())
    assert [model.system.fault for model in models] == groups


def test_a_planted_bug_is_not_excluded():
    assert prove(open_start("workload=replicaset", "fault=pause"), "bound_once")
    assert prove(open_start("workload=replicaset", "fault=pause", bugs=["bound_pods_bound_again"]), "bound_once") is None


def test_scalings_are_ignored_for_a_workload_that_has_no_size():
    assert prove(open_start("workload=cronjob"), "two_leaders", faults=0, delays=0, scalings=1)


def test_nothing_is_excluded_if_the_memory_runs_out(monkeypatch):
    def run_out(_limits):
        raise LimitReached("the memory of the container is nearly full")

    start = open_start("workload=replicaset")
    monkeypatch.setattr(Limits, "check", run_out)
    assert prove(start, "bound_once") is None


def test_nothing_is_excluded_after_a_step_that_no_search_takes():
    assert list_excluded(open_start("workload=replicaset").take("starts maintenance")) == set()


def test_find_ends_with_fewer_states_and_still_finds_a_shortest_path(monkeypatch):
    start = open_start("workload=replicaset", ALL_FAULTS)
    monkeypatch.setattr(search, "PROOF_FROM", search.STATES_MAX)
    whole, found = start.find("bound_once"), start.find("duplicate_pod")
    monkeypatch.setattr(search, "PROOF_FROM", 1)
    reduced = start.find("bound_once")
    assert (whole.outcome, reduced.outcome) == ("unreachable", "unreachable")
    assert reduced.states < whole.states
    assert start.find("duplicate_pod").position is found.position is not None


def test_the_reduced_searches_report_their_progress_and_obey_the_limit(monkeypatch):
    monkeypatch.setattr(search, "PROOF_FROM", 1)
    start = open_start("workload=replicaset", ALL_FAULTS)
    first, *later = islice(start.search("bound_once"), 4)
    assert first == Progress(1, 0)
    assert [progress.depth for progress in later] == [0, 0, 0]
    assert later[0].states < later[-1].states
    assert start.find("bound_once", states_max=50).outcome == "limit"


@pytest.mark.long
@pytest.mark.parametrize("setting", sample_first(["fault=node", ALL_FAULTS]))
def test_the_example_has_no_stranded_pod_within_a_tenth_of_the_limit(setting):
    """Most of the states follow the loss of a node."""
    scenario = load_input("failover", [setting], UserInputs([str(ROOT / "conformance/cli/examples/billing.yaml")]))
    assert Stepper(scenario).start.find("stranded_pod", states_max=search.STATES_MAX // 10).outcome == "unreachable"
