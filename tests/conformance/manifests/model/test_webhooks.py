"""A webhook that fails closed rejects what it intercepts while its Service has no ready pod."""

import pytest

from kubeproof.conformance.manifests.planning.exploration import explore
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.mechanisms import check, explain, read, service, webhook

GATE = [*b.nodes(2, 1), b.workload("gate", 1), service("gate")]


def excluding(key, value):
    return {"matchExpressions": [{"key": key, "operator": "NotIn", "values": [value]}]}


def when(expression):
    return {"matchConditions": [{"name": "wanted", "expression": expression}]}


@pytest.mark.parametrize(
    ("fields", "is_stuck"),
    [
        ({}, True),
        ({"failurePolicy": "Ignore"}, False),
        ({"namespaceSelector": excluding("kubernetes.io/metadata.name", "default")}, False),
        ({"namespaceSelector": excluding("kubernetes.io/metadata.name", "kube-system")}, True),
        ({"objectSelector": excluding("app", "gate")}, False),
        ({"objectSelector": b.selector("gate")}, True),
        (when("object.metadata.labels.app != 'gate'"), False),
        (when("!request.userInfo.username.endsWith(':replicaset-controller')"), False),
        (when("!request.userInfo.username.startsWith('system:node:')"), True),
        (when("!authorizer.group('').resource('pods').check('escape').allowed()"), True),
        ({"clientConfig": {"url": "https://gate.example.com"}}, False),
    ],
)
def test_a_webhook_that_intercepts_its_own_pod_never_returns(fields, is_stuck):
    assert check([*GATE, webhook("gate", **fields)], "drain") == ({"pods_placed"} if is_stuck else set())


@pytest.mark.parametrize(
    ("operation", "resource", "event", "expected"),
    [
        ("CREATE", "services", "drain", set()),
        ("UPDATE", "pods", "drain", set()),
        ("CREATE", "*", "install", {"rollout_ends"}),
        ("CREATE", "pods", "rollout", set()),
        ("CREATE", "pods/binding", "drain", {"pods_placed"}),
        ("UPDATE", "pods/status", "drain", {"pods_ready"}),
        ("CREATE", "pods/eviction", "drain", set()),
        ("DELETE", "pods", "drain", set()),
    ],
)
def test_each_request_is_matched_by_itself(operation, resource, event, expected):
    assert check([*GATE, webhook("gate", operation, resource)], event) == expected


@pytest.mark.parametrize(
    ("strategy", "operation", "resource"),
    [
        ({"type": "Recreate"}, "CREATE", "replicasets"),
        ({"type": "Recreate"}, "DELETE", "pods"),
        (b.rolling(0, 1), "UPDATE", "replicasets"),
    ],
)
def test_a_webhook_that_stops_first_blocks_its_own_rollout(strategy, operation, resource):
    objects = [*b.nodes(2, 1), b.workload("gate", 1, strategy=strategy), service("gate")]
    assert check([*objects, webhook("gate", operation, resource)], "rollout") == {"rollout_ends"}
    assert not check([*objects, webhook("gate", operation, "statefulsets")], "rollout")


def test_a_broken_webhook_rejects_its_own_rollback():
    objects = [*b.nodes(2, 1), b.workload("gate", 1, strategy=b.rolling(0, 1)), service("gate")]
    assert "rollout_ends" in check([*objects, webhook("gate", "UPDATE", "deployments")], "bad_rollout,undo")
    assert not check(objects, "bad_rollout,undo")


def test_a_drain_waits_for_the_webhook_that_it_has_evicted():
    objects = [*b.nodes(1), *GATE[2:], b.workload("web", 1), webhook("gate", "CREATE", "pods/eviction")]
    said, _ = explain(objects, "drain", "drain_ends")
    assert "the eviction of a pod of Deployment web is rejected: the webhook gate.example.com of " in said
    assert "waits for a ready pod of Service gate" in said


def test_clients_are_explored_with_the_webhook_and_apart_from_each_other():
    objects = [
        *GATE,
        b.workload("a", 1),
        b.workload("b", 1),
        b.workload("c", 1),
        webhook("gate", objectSelector=excluding("app", "c")),
    ]
    groups = explore(read(objects), ["install"]).groups
    assert {tuple(each.name for each in group) for group in groups} == {("gate",), ("gate", "a"), ("gate", "b"), ("c",)}


def test_the_fix_exempts_the_namespace_of_the_webhook():
    said, fixes = explain([*GATE, webhook("gate")], "drain", "pods_placed")
    assert "a pod of Deployment gate is rejected: the webhook gate.example.com" in said
    assert fixes[0] == "exempt the namespace default from the webhook gate.example.com"
