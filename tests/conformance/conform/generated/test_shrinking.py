"""Shrinking, with conditions on the plan in the place of runs."""

import pytest

from kubeproof.conformance.conform.generated.drawing import draw, make_entropy
from kubeproof.conformance.conform.generated.grammar import build_strategy, load_families
from kubeproof.conformance.conform.generated.moves import Move
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.shrinking import shrink_plan
from kubeproof.conformance.operators.harness.inputs import Fault, Point

NAMES = ["create", "scale", "change", "scale", "roll-out", "change", "wait", "scale"]


def make_plan(seed):
    moves = [
        Move(name, seed, draw(build_strategy(load_families()["stateful-set"], name), make_entropy(seed)), "web") for name in NAMES
    ]
    return GeneratedPlan(1, 0, "stateful-set", 3, tuple(moves))


def is_parallel_rollout(plan):
    return "Parallel" in str(plan.moves[0]) and any(move.name == "roll-out" for move in plan.moves)


def test_steps_fields_and_nodes_shrink_in_few_runs():
    plan = max(filter(is_parallel_rollout, map(make_plan, range(10))), key=lambda plan: len(str(plan.moves[0])))
    runs = []
    document = shrink_plan(plan, lambda plan: runs.append(plan) or is_parallel_rollout(plan)).write_document()
    creation, _ = document["steps"]
    spec = creation["create"]["spec"]
    assert ({*spec}, spec["replicas"], document["nodes"]) == ({"selector", "template", "replicas", "podManagementPolicy"}, 1, 1)
    assert len(runs) <= 35


def test_an_error_of_a_run_is_no_failure_of_its_plan():
    with pytest.raises(ZeroDivisionError):
        shrink_plan(make_plan(0), lambda _: 1 / 0)


def test_a_fault_stays_with_its_steps():
    plan = make_plan(0)._replace(faults=(Fault("next-step", 4, Point(4, "create", "pods", "*", 1), span=2),))
    assert str(plan.keep_steps([1, 4, 5]).faults[0]) == "next-step 2 create pods * #1"
    assert plan.keep_steps([1, 4, 6]) is None
    assert len(plan.cut_after(2).moves) == 5
