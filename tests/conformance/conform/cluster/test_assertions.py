"""The assertions of shipped plans blame a step only for its own result."""

import pytest

from kubeproof.conformance.conform.cluster.plans import load_cases


@pytest.mark.parametrize(
    ("nodes", "unmet"),
    [
        ({"db": 2, "near": 2, "far": 1, "plain": 2}, []),
        ({"db": 1, "near": 1, "far": 2, "plain": 2}, [2]),
        ({"db": 2, "near": 1, "far": 1, "plain": 2}, [3]),
        ({"db": 1, "near": 1, "far": 1, "plain": 1}, [2, 4, 6]),
    ],
    ids=["all-preferences", "no-node-affinity", "no-pod-affinity", "always-the-first-node"],
)
def test_a_preference_for_another_pod_is_checked_wherever_that_pod_is(nodes, unmet):
    [case] = load_cases(["preferences"])
    pods = [{"metadata": {"name": name}, "spec": {"nodeName": f"node-{number}"}} for name, number in nodes.items()]
    assert [assertion.step for assertion in case.plan.invariants if not assertion.holds(lambda _: pods)] == unmet
