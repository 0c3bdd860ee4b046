"""The steps that select objects, start nodes, wait, are optional or have no rest, on the reference's components."""

import json

import pytest

from kubeproof.conformance.operators.plan import format_step, read_plan
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.conform.reference_runs import patch, run, workload
from tests.conformance.operators.violated_rules import find_violated_rules

POD = {"apiVersion": "v1", "kind": "Pod"}
STEPS = [
    {"create": workload("ReplicaSet", "web", replicas=5), "rest": False},
    patch("ReplicaSet", "web", replicas=2),
    {"patch": POD | {"metadata": {"labels": {"chosen": "yes"}}}, "select": {"labels": {"app": "web"}, "index": 1}},
    {"evict": {}, "select": {"index": 2}, "optional": True},
    {"add-node": {"name": "extra", "labels": {"zone": "b"}}},
    {"lose-node": {"selector": {"chosen": "yes"}}},
    {"wait": 20},
    {"revive-node": {"name": "node-1"}},
]


@pytest.fixture
def record():
    return run(json.dumps({"replaces": "replicaset-controller", "nodes": 1, "steps": STEPS}))[1]


def list_created(record, resource, *steps):
    return [write.new for write in record.writes if write.key.resource == resource and not write.old and write.step in steps]


def read_steps(folder, steps):
    (folder / "plan.yaml").write_text(json.dumps({"steps": steps}))
    return read_plan(str(folder / "plan.yaml")).steps


def test_a_step_without_a_rest_has_no_state_of_its_own(record):
    assert record.states[1] is None
    assert len(list_created(record, "pods", 1, 2)) == 2
    assert len(Reference.learn("", [record], 1).expected) == len(STEPS) + 1


def test_a_selection_counts_from_the_oldest_object(record):
    patched = next(write for write in record.writes if write.step == 3)
    assert patched.key.name == list_created(record, "pods", 2)[1]["metadata"]["name"]


def test_an_optional_step_is_skipped_if_it_is_rejected(record):
    assert record.skipped_steps == (4,)


def test_an_added_node_runs_pods_and_a_revived_one_registers_again(record):
    added, revived = list_created(record, "nodes", 5, 8)
    assert (added["metadata"]["labels"]["zone"], revived["metadata"]["name"]) == ("b", "node-1")
    pods = [pod for key, pod in record.states[-1].items() if key.resource == "pods"]
    assert [(pod["spec"]["nodeName"], pod["status"]["phase"]) for pod in pods] == [("extra", "Running")] * 2
    assert not find_violated_rules(record)


def test_a_wait_passes_on_the_clock_of_the_component(record):
    assert record.journal[-1].time - record.started_at >= 20


def test_formatted_steps_are_read_as_the_same(tmp_path):
    steps = read_steps(tmp_path, [*STEPS, {"lose-node": {"pod": "a"}}, {"lose-node": {"name": "a"}}])
    assert read_steps(tmp_path, [*map(format_step, steps)]) == steps


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ({"wait": "3s"}, "wait: expected more than 0"),
        ({"wait": 1, "rest": "no"}, "rest: expected true or false"),
        ({"wait": 1, "optinal": True}, "did you mean optional"),
        ({"create": POD, "select": {}}, "select: expected it only with patch"),
        ({"delete": POD | {"metadata": {"name": "a"}}, "select": {}}, "expected an object without a name"),
        ({"delete": POD, "select": {"index": -1}}, "index: expected a number from 0"),
        ({"add-node": "a"}, "expected a mapping with name, labels"),
    ],
)
def test_a_wrong_step_is_invalid(tmp_path, step, problem):
    with pytest.raises(InvalidInput, match=problem):
        read_steps(tmp_path, [step])
