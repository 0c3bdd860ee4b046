"""`kubeproof check` on recorded decisions of kube-scheduler."""

import json
from copy import deepcopy

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE

FILTERS = [*[plugin.name for plugin in DEFAULT_PROFILE.filter], "DynamicResources"]
HEAD = {
    "format": "kubernetes-answers",
    "version": 1,
    "of": "scheduler",
    "kubernetes": "v1.36.3",
    "filters": FILTERS,
    "weights": {"TaintToleration": 3, "NodeResourcesFit": 1},
}


def node(name, cpu):
    return {"metadata": {"name": name}, "status": {"allocatable": {"cpu": cpu, "memory": "4Gi", "pods": "10"}}}


def pod(name, cpu, **spec):
    container = {"name": "main", "resources": {"requests": {"cpu": cpu, "memory": "0"}}}
    return {"metadata": {"name": name, "namespace": "default"}, "spec": {"containers": [container], **spec}}


def full(node, code="Unschedulable"):
    return {node: {"by": "NodeResourcesFit", "code": code, "reasons": ["Insufficient cpu"]}}


def alone(refused):
    return {node: [each] for node, each in refused.items()}


def scores(fit, balance):
    """Those of all plugins on a node."""
    each = {"NodeResourcesFit": fit, "NodeResourcesBalancedAllocation": balance, "TaintToleration": 300, "ImageLocality": 0}
    return each | {"total": sum(each.values())}


SMALL = full("small", "UnschedulableAndUnresolvable")
CASES = [
    {
        "case": "the larger node",
        "cluster": {"nodes": [node("small", "2"), node("large", "4")]},
        "pod": pod("web", "1"),
        "expect": {"result": "bound", "best": ["large"], "scores": {"small": scores(75, 62), "large": scores(87, 68)}},
        "then": {"bind": "large"},
    },
    {
        "case": "an eviction",
        "pod": pod("db", "4", priority=1),
        "expect": {
            "result": "nominated",
            "refused": SMALL | full("large"),
            "alone": alone(SMALL | full("large")),
            "preemption": {"candidates": {"large": {"victims": ["default/web"]}}, "best": ["large"]},
            "message": "0/2 nodes are available: 2 Insufficient cpu.",
        },
        "then": {"nominate": "large", "delete": ["default/web"]},
    },
    {
        "case": "a nominated pod has room",
        "pod": pod("other", "1"),
        "expect": {"result": "bound", "best": ["small"], "refused": full("large")},
        "then": {"bind": "small"},
    },
]


def check(path, cases=CASES, head=HEAD):
    path.write_text("".join(json.dumps(each) + "\n" for each in [head, *cases]))
    return check_file(str(path), None, Limits())


def changed(number, place, value):
    """The cases with another value in one of them."""
    cases = deepcopy(CASES)
    *path, last = place.split("/")
    target = cases[number]
    for step in path:
        target = target[step]
    target[last] = value
    return cases


def test_right_decisions(tmp_path):
    result = check(tmp_path / "decisions")
    assert (result.verdict, result.message) == (Verdict.HOLDS, "")


@pytest.mark.parametrize(
    ("number", "place", "value", "node", "plugin", "field", "expected", "seen"),
    [
        (0, "expect/scores/small/NodeResourcesFit", 74, "small", "NodeResourcesFit", "score", "75", "74"),
        (0, "expect/scores/small/total", 1, "small", None, "total", "437", "1"),
        (0, "expect/best", ["small"], None, None, "best", "large", "small"),
        (1, "expect/refused/large/code", "Error", "large", "NodeResourcesFit", "refused.code", '"Unschedulable"', '"Error"'),
        (1, "expect/alone/small", [], "small", "NodeResourcesFit", "alone.code", '"UnschedulableAndUnresolvable"', "nothing"),
        (1, "expect/preemption/candidates/large/victims", [], "large", None, "preemption.victims", "default/web", "none"),
        (1, "expect/message", "", None, None, "message", '"0/2 nodes are available: 2 Insufficient cpu."', '""'),
        (2, "expect/refused", {}, "large", "NodeResourcesFit", "refused.code", '"Unschedulable"', "nothing"),
    ],
)
def test_a_wrong_decision_is_named(tmp_path, number, place, value, node, plugin, field, expected, seen):
    result = check(tmp_path / "decisions", changed(number, place, value))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "same_decisions")
    found = [result.details[name] for name in ("line", "case", "node", "plugin", "field", "expected", "seen")]
    assert found == [number + 2, CASES[number]["case"], node, plugin, field, expected, seen]


def test_a_wrong_decision_is_said_in_words(tmp_path):
    result = check(tmp_path / "decisions", changed(0, "expect/best", ["small"]))
    assert result.message.startswith(f"line 2: {CASES[0]['case']}: the best nodes for the pod: the recording has small, but ")


@pytest.mark.parametrize(
    ("cases", "head", "problem"),
    [
        (CASES[1:], HEAD, "cluster: expected the objects of the first case"),
        (CASES, HEAD | {"filters": FILTERS[1:]}, "filters: expected NodeUnschedulable, NodeName"),
        (changed(0, "cluster/nodes", [{"metadata": {"name": 1}}]), HEAD, "nodes: metadata.name: expected a string"),
        (changed(0, "cluster/nodes", [{"metadata": {}}]), HEAD, "nodes: metadata.name: expected a name"),
        (changed(0, "cluster/things", []), HEAD, "cluster: expected resources such as nodes, got things"),
        (changed(1, "then/delete", ["default/nobody"]), HEAD, "then: expected a pod of the cluster, got default/nobody"),
        (changed(0, "expect/result", "lost"), HEAD, "expect.result"),
    ],
)
def test_what_cannot_be_judged(tmp_path, cases, head, problem):
    result = check(tmp_path / "decisions", cases, head)
    assert result.verdict is Verdict.INVALID
    assert problem in result.message


def require_size(operator, bound):
    term = {"matchExpressions": [{"key": "size", "operator": operator, "values": [bound]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    cases = changed(0, "pod/spec/affinity", affinity)
    cases[0]["cluster"]["nodes"][1]["metadata"]["labels"] = {"size": "2"}
    return cases


def test_an_object_that_the_reference_cannot_read_is_named(tmp_path):
    result = check(tmp_path / "decisions", require_size("Near", "1"))
    assert result.verdict is Verdict.INVALID
    assert "Pod web: spec.affinity" in result.message


def test_a_bound_that_is_no_number_selects_no_node(tmp_path):
    result = check(tmp_path / "decisions", require_size("Gt", "large"))
    assert (result.verdict, result.details["plugin"]) == (Verdict.VIOLATED, "NodeAffinity")


def test_a_bug_of_the_reference_is_no_invalid_input(tmp_path, monkeypatch):
    monkeypatch.setattr(
        "kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.checker.decide", lambda *_: {}["sepc"]
    )
    with pytest.raises(KeyError, match="sepc"):
        check(tmp_path / "decisions")
