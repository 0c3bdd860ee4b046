"""Readiness that depends on others: the known deadlocks are found, and their usual fixes hold."""

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.mechanisms import check, explain, read, ready_when, service

NODES = b.nodes(3)
PARALLEL = {"podManagementPolicy": "Parallel"}


def leader(replicas, kind="Deployment", **spec):
    return [*NODES, ready_when("leader", b.workload("lock", replicas, kind, **spec)), service("lock")]


def quorum(text="quorum", **spec):
    return [*NODES, ready_when(text, b.workload("db", 3, "StatefulSet", **spec)), service("db")]


def mutual(**spec):
    workloads = [ready_when("service b", b.workload("a", 1)), ready_when("service default/a", b.workload("b", 1))]
    return [*NODES, *workloads, service("a", **spec), service("b")]


def client(replicas):
    front = ready_when("service back", b.workload("front", 2, pod=b.apart("front")))
    return [*b.nodes(3, 1), front, b.workload("back", replicas, pod=b.apart("back")), service("front"), service("back")]


@pytest.mark.parametrize(
    ("objects", "event", "expected"),
    [
        (leader(2), "install", set()),
        (leader(1, strategy=b.rolling(1, 0)), "rollout", {"rollout_ends"}),
        (leader(3, strategy=b.rolling(1, 1)), "rollout", {"rollout_ends"}),
        (leader(6), "install", set()),
        ([*leader(6), b.budget("lock", minAvailable=1)], "drain", {"drain_ends"}),
        (leader(2, strategy={"type": "Recreate"}), "rollout", set()),
        (leader(2, strategy=b.rolling(1, 2)), "rollout", set()),
        ([*leader(2), b.budget("lock", minAvailable=1)], "drain", {"drain_ends"}),
        (leader(2), "drain", set()),
        (leader(2), "node_loss", set()),
        (leader(3, "StatefulSet"), "install", {"rollout_ends"}),
        (leader(3, "StatefulSet", **PARALLEL), "rollout", {"rollout_ends"}),
        (leader(3, "StatefulSet", **PARALLEL, updateStrategy={"type": "OnDelete"}), "rollout", set()),
        (quorum(), "install", {"rollout_ends", "pods_ready"}),
        (quorum(**PARALLEL), "install", set()),
        (quorum(**PARALLEL), "rollout", set()),
        (quorum(**PARALLEL), "node_loss", set()),
        (quorum("quorum 3", **PARALLEL), "node_loss", {"available", "pods_ready"}),
        ([*quorum(**PARALLEL), b.budget("db", maxUnavailable=1)], "upgrade", set()),
        ([*quorum(**PARALLEL), b.budget("db", minAvailable=1)], "upgrade", {"available", "budget_kept"}),
        (mutual(), "install", {"rollout_ends", "pods_ready"}),
        (mutual(publishNotReadyAddresses=True), "install", set()),
        (mutual(publishNotReadyAddresses=True), "drain", set()),
        (client(1), "drain", {"available"}),
        (client(2), "drain", set()),
    ],
)
def test_deadlocks_and_their_fixes(objects, event, expected):
    assert check(objects, event) == expected


@pytest.mark.parametrize(
    ("objects", "event", "name", "sentence", "fix"),
    [
        (leader(1), "rollout", "rollout_ends", "lock-2 is not ready: only the leader is", "maxUnavailable: 100%"),
        (quorum(), "install", "pods_ready", "waits for a quorum of 2, and StatefulSet db runs 1 pod", "Parallel"),
        (mutual(), "install", "pods_ready", "b-1 is not ready: it waits for a ready pod of Service a", "publishNotReady"),
    ],
)
def test_a_deadlock_says_who_waits_and_has_a_fix(objects, event, name, sentence, fix):
    said, fixes = explain(objects, event, name)
    assert sentence in said
    assert fix in fixes[0]


@pytest.mark.parametrize(
    ("kind", "name", "text", "problem"),
    [
        ("Deployment", "ready-when", "leeder", "expected leader, quorum, quorum N or service"),
        ("Deployment", "ready-when", "", "expected leader"),
        ("Deployment", "ready-when", "quorum 0", "expected leader"),
        ("Deployment", "ready-when", "leader, service wep", "got default/wep, did you mean web"),
        ("Deployment", "ready_when", "leader", "did you mean kubeproof.io/ready-when"),
        ("DaemonSet", "ready-when", "quorum", "expected quorum N"),
    ],
)
def test_a_wrong_annotation_is_invalid_at_its_line(kind, name, text, problem):
    value = b.workload("web", 1, kind)
    value["metadata"]["annotations"] = {f"kubeproof.io/{name}": text}
    with pytest.raises(InvalidInput, match=problem) as raised:
        read([value, service("web")])
    assert raised.value.args[:2] == ("shop.yaml", 7)
