"""The invariants that `benchmarks.real_states` mines. The evaluator of CEL is the oracle for the values of the measures."""

import json
from random import Random

import pytest

from benchmarks.real_states.__main__ import RELEASE, decide
from benchmarks.real_states.measures import find_measures
from benchmarks.real_states.mining import Refuted, draw_refuted, list_states
from benchmarks.real_states.plans import CASES, NO_FAULT, draw_plan
from benchmarks.real_states.recording import Change, Recording
from kubeproof.conformance.systems.kubernetes.invariants import parse_invariant_options


def make_pod(uid, image, phase, is_ready, **metadata):
    conditions = [{"type": "PodScheduled", "status": "True"}, {"type": "Ready", "status": str(is_ready)}]
    return {
        "kind": "Pod",
        "metadata": {"uid": uid, "name": f"web-{uid}", "labels": {"pod-template-hash": image[-1]}, **metadata},
        "spec": {"containers": [{"name": "web", "image": image}]},
        "status": {"phase": phase, "conditions": conditions, "containerStatuses": [{"ready": is_ready, "restartCount": 0}]},
    }


def make_deployment(**status):
    return {"kind": "Deployment", "metadata": {"uid": "d", "name": "web"}, "status": status}


DELETED = make_pod("a", "web:1", "Failed", False, deletionTimestamp="2026-01-01T00:00:00Z", finalizers=["example.com/wait"])
RECORDING = Recording(
    [make_deployment(readyReplicas=1), make_pod("a", "web:1", "Running", True)],
    [
        Change(False, make_pod("b", "web:2", "Pending", False)),
        Change(False, DELETED),
        Change(False, make_deployment()),
        Change(True, DELETED),
    ],
)
STATES = [*list_states(RECORDING)]
MEASURES = find_measures(STATES, json.dumps({"image": "web:1"}))


def is_true(expression, state):
    [invariant] = parse_invariant_options([f"rule={expression}"], [])
    return invariant.resolve().holds(lambda kind: [value for value in state if value["kind"] == kind.name])


def test_each_field_that_changes_has_a_measure():
    assert {measure.field for measure in MEASURES} == {
        *("pods", "pods.metadata.name", "pods.metadata.labels.pod-template-hash", "pods.metadata.deletionTimestamp"),
        *("pods.metadata.finalizers", "pods.spec.containers.image", "pods.status.phase", "pods.status.conditions.Ready.status"),
        *("pods.status.containerStatuses.ready", "deployments.status.readyReplicas"),
    }


def test_the_expression_of_a_measure_has_its_value():
    for measure in MEASURES:
        for state in STATES:
            assert is_true(f"{measure.expression} == {measure.compute(state)}", state), measure.expression


def test_a_mined_invariant_is_true_until_the_state_that_refutes_it():
    mined = draw_refuted(STATES, MEASURES, 30, Random(1))
    assert len({*mined}) == 30
    for invariant in mined:
        values = [is_true(invariant.expression, state) for state in STATES[: invariant.state + 1]]
        assert invariant.state > 0
        assert values == [True] * invariant.state + [False]


def test_every_second_plan_has_a_fault():
    assert [draw_plan(seed).case.fault != NO_FAULT for seed in range(1, len(CASES) + 1)].count(True) == len(CASES) // 2


@pytest.mark.long
@pytest.mark.parametrize("seed", [1, 3], ids=["manifests", "failover"])
def test_the_search_of_a_plan_gives_each_invariant_its_verdict(seed, tmp_path):
    (tmp_path / RELEASE).write_text("1.34")
    invariants = [Refuted(f'objects("replicasets").size() <= {limit}', (), 1) for limit in (1, 2)]
    assert decide(tmp_path, draw_plan(seed), invariants) == ["violated", "holds"]
