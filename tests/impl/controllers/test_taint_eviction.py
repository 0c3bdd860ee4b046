"""Pods are evicted for the taints that they do not tolerate, or not for longer."""

from typing import Any

import pytest

from kubeproof.impl.client.manager import RESYNC_S
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.taint_eviction import MESSAGE, REASON, Timer, taint_eviction, tolerance_s
from tests.impl.controllers.nodes import MERGE, NODES, PODS, Nodes
from tests.impl.controllers.world import World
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
IMPATIENT = make_pod(spec={"tolerations": [{"operator": "Exists", "tolerationSeconds": 0}]})


@pytest.mark.parametrize(
    ("pod", "options", "writes", "after_s"),
    [
        (make_pod(), {"memory": Timer(NOW + 9)}, EVICTION, None),
        (PATIENT, {}, [], 30),
        (PATIENT, {"memory": Timer(NOW + 9)}, [], 9),
        (PATIENT, {"memory": Timer(NOW)}, EVICTION, None),
        (IMPATIENT, {}, EVICTION, None),
        (IMPATIENT, {"memory": Timer(NOW + 9)}, [], 9),
        (make_pod(state="unbound"), {}, [], None),
        (make_pod(state="deleted"), {}, EVICTION, None),
        (make_pod(status=holds("DisruptionTarget", reason=REASON, message=MESSAGE)), {}, EVICTION[1:], None),
        (make_pod(status=holds("DisruptionTarget", reason=REASON)), {}, EVICTION, None),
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


def test_a_mark_loses_the_time_of_a_probe():
    pod = make_pod(status=holds("DisruptionTarget", reason=REASON, message=MESSAGE, lastProbeTime="2020-01-01T00:00:00Z"))
    [patch] = sync(taint_eviction(AS_RELEASED), TAINTED, pod).select("PATCH")
    assert patch["status"]["conditions"][0]["lastProbeTime"] is None


@pytest.mark.parametrize(("timer", "writes"), [(None, []), (Timer(NOW), EVICTION)])
def test_the_deletion_of_a_node_cancels_no_timer(timer, writes):
    assert sync(taint_eviction(AS_RELEASED), PATIENT, memory=timer).writes == writes


def set_taints(world, keys):
    world.do("PATCH", f"{NODES}/n", {"spec": {"taints": [{"key": key, "effect": "NoExecute"} for key in keys]}}, **MERGE)


def fail_evictions(times):
    """Return a cluster in which so many deletions of a pod have failed after its toleration of six seconds."""
    world = World(taint_eviction(AS_RELEASED))
    world.create("n", NODES)
    tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 6}]
    world.create("p", PODS, spec={"containers": [{"name": "c", "image": "i"}], "nodeName": "n", "tolerations": tolerations})
    world.fail("DELETE", times)
    set_taints(world, "x")
    world.pass_time(6.05)
    return world


def is_evicted(world):
    return is_deleted(world.get(f"{PODS}/p"))


def test_the_fifth_attempt_of_an_eviction_comes_after_40_ms():
    assert is_evicted(fail_evictions(4))


def test_an_abandoned_eviction_outlasts_resyncs_and_starts_anew_with_another_taint():
    world = fail_evictions(5)
    world.pass_time(2 * RESYNC_S)
    set_taints(world, "xy")
    world.pass_time(5)
    assert not is_evicted(world)
    world.pass_time(1)
    assert is_evicted(world)
