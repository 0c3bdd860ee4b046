"""Pods whose comparisons form a cycle are deleted in the same order on each version of Python."""

from collections import Counter

import pytest

from kubeproof.impl.client.times import seconds
from kubeproof.impl.controllers.deletion_order import by_loss

pytestmark = pytest.mark.fast


def make_pod(uid, ready_s, restarts):
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": f"2026-01-01T00:00:0{ready_s}Z"}
    return {
        "metadata": {"uid": uid, "creationTimestamp": "2026-01-01T00:00:00Z"},
        "spec": {"nodeName": "node"},
        "status": {"phase": "Running", "conditions": [ready], "containerStatuses": [{"restartCount": restarts}]},
    }


def test_a_cycle_has_one_order():
    """The uids put a before b, and b before c. The restarts put c before a."""
    pods = [make_pod("b", 2, 0), make_pod("d", 2, 0), make_pod("a", 1, 0), make_pod("c", 1, 1)]
    ordered = by_loss(pods, Counter(), seconds("2026-01-01T01:00:00Z"))
    assert [pod["metadata"]["uid"] for pod in ordered] == ["a", "b", "c", "d"]
