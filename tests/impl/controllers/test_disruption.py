"""PodDisruptionBudget: how many evictions it allows."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import REPLICA_SETS
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.replica_set import replica_set
from tests.impl.controllers.bench import PATHS, Bench, conditions, workload
from tests.impl.controllers.world import World
from tests.impl.syncs import (
    KEY,
    edit,
    holds,
    list_keys,
    make,
    make_pod,
    owned_by,
    sync,
)

SELECTOR = {"matchLabels": {"app": "web"}}
POD = {"containers": [{"name": "main", "image": "app:1"}]}


def counts(bench: Bench, name: str = "web") -> tuple[int, int, int, int]:
    """Expected, desired and healthy pods, and the evictions that are allowed."""
    status = bench.get("PodDisruptionBudget", name)["status"]
    return status["expectedPods"], status["desiredHealthy"], status["currentHealthy"], status["disruptionsAllowed"]


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"minAvailable": 2}, (5, 2, 5, 3)),
        ({"minAvailable": "50%"}, (5, 3, 5, 2)),
        ({"maxUnavailable": "50%"}, (5, 2, 5, 3)),
        ({"maxUnavailable": 0}, (5, 5, 5, 0)),
        ({"minAvailable": 9}, (5, 9, 5, 0)),
        ({}, (0, 0, 5, 0)),
    ],
)
def test_limits(spec: Any, expected: tuple[int, int, int, int]) -> None:
    bench = Bench(DISRUPTION, replica_set(NO_BUGS))
    bench.create("ReplicaSet", "web", spec=workload(replicas=5))
    bench.create("PodDisruptionBudget", "web", spec=spec | {"selector": SELECTOR})
    assert counts(bench) == expected
    reason = "True SufficientPods" if expected[-1] else "False InsufficientPods"
    assert conditions(bench.get("PodDisruptionBudget", "web")) == {"DisruptionAllowed": reason}


@pytest.mark.parametrize(("spec", "allowed"), [({"minAvailable": 0}, 1), ({"minAvailable": "0%"}, 0), ({"maxUnavailable": 1}, 0)])
def test_pods_without_a_controller(spec: Any, allowed: int) -> None:
    bench = Bench(DISRUPTION)
    bench.create("PodDisruptionBudget", "web", spec=spec | {"selector": SELECTOR})
    bench.create("Pod", "a", metadata={"labels": {"app": "web"}}, spec=POD)
    assert counts(bench)[3] == allowed


@pytest.mark.parametrize("api_version", ["v1", "v7", "example.com/v1"])
def test_owner_that_cannot_be_scaled(api_version: str) -> None:
    bench = Bench(DISRUPTION)
    bench.create("PodDisruptionBudget", "web", spec={"maxUnavailable": 1, "selector": SELECTOR})
    owner = {"apiVersion": api_version, "kind": "ConfigMap", "name": "x", "uid": "x", "controller": True}
    bench.create("Pod", "a", metadata={"labels": {"app": "web"}, "ownerReferences": [owner]}, spec=POD)
    assert conditions(bench.get("PodDisruptionBudget", "web")) == {"DisruptionAllowed": "False SyncFailed"}


def test_eviction_that_does_not_happen() -> None:
    """An evicted pod that stays counts as healthy again after two minutes."""
    bench = Bench(DISRUPTION)
    bench.create("PodDisruptionBudget", "web", spec={"minAvailable": 1, "selector": SELECTOR})
    for name in "ab":
        bench.create("Pod", name, metadata={"labels": {"app": "web"}}, spec=POD)
    budget = bench.get("PodDisruptionBudget", "web")
    status = budget["status"] | {"disruptedPods": {"a": bench.get("Pod", "b")["metadata"]["creationTimestamp"]}}
    bench.send("PUT", f"{PATHS['PodDisruptionBudget']}/web/status", budget | {"status": status})
    bench.settle()
    assert counts(bench) == (2, 1, 1, 0)
    bench.settle(150)
    assert counts(bench) == (2, 1, 2, 1)


def test_only_one_of_several_budgets_is_woken() -> None:
    """As released: the status of the other one is outdated."""
    bench = Bench(DISRUPTION)
    for name in ("first", "second"):
        bench.create("PodDisruptionBudget", name, spec={"minAvailable": 1, "selector": SELECTOR})
    bench.create("Pod", "a", metadata={"labels": {"app": "web"}}, spec=POD)
    assert (counts(bench, "first"), counts(bench, "second")) == ((1, 1, 1, 0), (0, 1, 0, 0))


def test_the_scale_of_an_owner_that_is_not_cached_is_read() -> None:
    """disruption.go, getScaleController."""
    world = World(DISRUPTION)
    world.settle()
    uid = world.create("web", PATHS["ReplicaSet"], spec=workload(replicas=3))["metadata"]["uid"]
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": uid, "controller": True}
    world.create("p", PATHS["Pod"], metadata={"labels": {"app": "web"}, "ownerReferences": [owner]}, spec=POD)
    world.create("web", PATHS["PodDisruptionBudget"], spec={"maxUnavailable": 1, "selector": SELECTOR})
    world.settle(late=(REPLICA_SETS,))
    assert world.get(f"{PATHS['PodDisruptionBudget']}/web")["status"]["expectedPods"] == 3


@pytest.mark.parametrize(("code", "fails_safe"), [(500, True), (409, False)])
def test_an_error_other_than_a_conflict_forbids_evictions(code: int, fails_safe: bool) -> None:
    """disruption.go, sync and failSafe."""
    world = World(DISRUPTION)
    world.create("web", PATHS["PodDisruptionBudget"], spec={"minAvailable": 1, "selector": SELECTOR})
    world.before("PUT", lambda: Response(code, {"message": "failed"}))
    world.pass_time(1)
    assert any(b"SyncFailed" in each.body for each in world.requests) == fails_safe
    assert conditions(world.get(f"{PATHS['PodDisruptionBudget']}/web")) == {"DisruptionAllowed": "False InsufficientPods"}


BUDGET = make("PodDisruptionBudget", spec={"selector": SELECTOR, "maxUnavailable": 1})
ABOVE = make("Deployment", "above", spec={"replicas": 5})
SETS = [make("ReplicaSet", name, metadata=owned_by(ABOVE), spec={"replicas": 3}) for name in "ab"]
LEGACY = make("ReplicationController", spec={"replicas": 4})
DISCOVERY = [
    {"name": "other", "kind": "Other"},
    {"name": "other/scale", "kind": "Scale"},
    {"name": "replicationcontrollers", "kind": "ReplicationController"},
    {"name": "replicationcontrollers/scale", "kind": "Scale"},
]


@pytest.mark.parametrize(
    ("owners", "cached", "expected"),
    [
        (SETS, [*SETS, ABOVE], 5),
        (SETS, SETS, 6),
        (SETS, SETS[:1], None),
        (SETS[:1], [edit(SETS[0], metadata={"uid": "successor"}), ABOVE], None),
        ([LEGACY], [LEGACY], 4),
    ],
)
def test_the_expected_pods_are_the_scale_of_the_topmost_owners(owners, cached, expected):
    pods = [make_pod(owner["metadata"]["name"], owner=owner) for owner in owners]
    done = sync(DISRUPTION, BUDGET, *pods, *cached, fails={"GET /api/v1": Response(200, {"resources": DISCOVERY})})
    assert done.status.get("expectedPods") == expected
    assert done.conditions == {"DisruptionAllowed": "InsufficientPods" if expected else "SyncFailed"}


@pytest.mark.parametrize(
    ("state", "marked", "is_cleared", "after_s"),
    [
        ("ready", {"since_s": 100}, False, 20),
        ("ready", {"since_s": 120}, True, None),
        ("ready", {"status": "False"}, False, None),
        ("ready", {"reason": "TerminationByKubelet"}, False, None),
        ("deleted", {}, False, None),
        ("failed", {}, False, None),
    ],
)
def test_a_pod_that_is_not_deleted_within_two_minutes_is_no_target_any_more(state, marked, is_cleared, after_s):
    pod = make_pod(state=state, status=holds("DisruptionTarget", **marked))
    done = sync(DISRUPTION, pod, key=("pod", KEY))
    cleared = pod["status"] | holds("DisruptionTarget", "False", 0, observedGeneration=1)
    assert (done.status, done.after_s) == (cleared if is_cleared else None, after_s)
    assert list_keys(DISRUPTION, None, pod) == ([("pod", KEY)] if is_cleared or after_s else [])


def test_a_condition_with_the_right_status_and_reason_is_not_rewritten():
    status = sync(DISRUPTION, BUDGET).status | holds("DisruptionAllowed", "False", reason="InsufficientPods", message="old")
    assert sync(DISRUPTION, edit(BUDGET, status=status)).writes == []


def test_only_the_first_of_two_equal_conditions_is_cleared():
    pod = make_pod(status={"conditions": [holds("DisruptionTarget", since_s=120)["conditions"][0] for _ in range(2)]})
    assert [each["status"] for each in sync(DISRUPTION, pod, key=("pod", KEY)).status["conditions"]] == ["False", "True"]
