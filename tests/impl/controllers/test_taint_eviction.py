"""Pods are evicted for the taints that they do not tolerate, or not for longer."""

from __future__ import annotations

from typing import Any

import pytest

from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.taint_eviction import taint_eviction, tolerance_s
from tests.impl.controllers.nodes import MERGE, NODES, PODS, Nodes
from tests.impl.syncs import (
    NOW,
    holds,
    make_node,
    make_pod,
    sync,
)


@pytest.mark.parametrize(
    ("tolerations", "tolerated_s"),
    [
        ([], 0),
        ([{"key": "x", "operator": "Exists"}], None),
        ([{"operator": "Exists", "effect": "NoSchedule"}], 0),
        ([{"key": "x", "value": "1"}], None),
        ([{"key": "x", "value": "2"}], 0),
        ([{"key": "x", "operator": "Exists", "tolerationSeconds": 6}], 6),
        ([{"key": "x", "operator": "Exists", "tolerationSeconds": -1}], 0),
    ],
)
def test_tolerations(tolerations: list[Any], tolerated_s: float | None) -> None:
    node = {"spec": {"taints": [{"key": "x", "value": "1", "effect": "NoExecute"}, {"key": "y", "effect": "NoSchedule"}]}}
    assert tolerance_s({"spec": {"tolerations": tolerations}}, node) == tolerated_s


def test_evictions_can_be_called_off() -> None:
    nodes = Nodes(1)
    nodes.add_pod("p", "n0", key="x", effect="NoExecute", tolerationSeconds=6)
    for wait, left in ((4, True), (7, False)):
        nodes.do("PATCH", f"{NODES}/n0", {"spec": {"taints": [{"key": "x", "effect": "NoExecute"}]}}, **MERGE)
        nodes.pass_time(wait)
        assert ("deletionTimestamp" not in nodes.get(f"{PODS}/p")["metadata"]) is left
        nodes.do("PATCH", f"{NODES}/n0", {"spec": {"taints": None}}, **MERGE)
        nodes.pass_time(10)


TAINTED = make_node(spec={"taints": [{"key": "x", "effect": "NoExecute"}]})
EVICTION = ["PATCH pods/web/status", "DELETE pods/web"]
PATIENT = make_pod(spec={"tolerations": [{"operator": "Exists", "tolerationSeconds": 30}]})


@pytest.mark.parametrize(
    ("pod", "options", "writes", "after_s"),
    [
        (make_pod(), {"memory": NOW + 9}, EVICTION, None),
        (PATIENT, {}, [], 30),
        (PATIENT, {"memory": NOW + 9}, [], 9),
        (PATIENT, {"memory": NOW}, EVICTION, None),
        (make_pod(state="unbound"), {}, [], None),
        (make_pod(state="deleted"), {}, EVICTION, None),
        (make_pod(status=holds("DisruptionTarget", reason="DeletionByTaintManager")), {}, EVICTION[1:], None),
        (make_pod(), {"stored": [TAINTED]}, [], None),
        (make_pod(), {"fails": {"PATCH": 404}}, EVICTION[:1], None),
    ],
)
def test_a_pod_is_marked_and_deleted_when_its_time_is_over(pod, options, writes, after_s):
    done = sync(taint_eviction(AS_RELEASED), TAINTED, pod, **options)
    assert (done.writes, done.after_s) == (writes, after_s)


@pytest.mark.parametrize("status", ["True", "False"])
def test_only_a_new_status_changes_the_time_of_a_mark(status):
    pod = make_pod(status=holds("DisruptionTarget", status, reason="TerminationByKubelet"))
    [patch] = sync(taint_eviction(AS_RELEASED), TAINTED, pod).select("PATCH")
    assert ("lastTransitionTime" in patch["status"]["conditions"][0]) == (status == "False")
