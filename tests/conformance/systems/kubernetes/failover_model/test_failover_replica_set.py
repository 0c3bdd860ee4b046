"""The ReplicaSet controller obeys its specification under each fault, reaches its bounds, and fails with a planted bug."""

from importlib import import_module

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model.lagging_managers import count_pods
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample, sample_first

OLD, NEW = Release.V1_34, Release.V1_36
CONTROLLER = import_module("kubeproof.impl.controllers.replica_set")


def search(**settings):
    return explore_unchecked(model(**{"workload": "replicaset", "fault": "pause", "nodes": 1} | settings))


@pytest.mark.parametrize(
    ("settings", "leaders", "lapses"),
    [
        ({"fault": "partition"}, 2, 0),
        ({"fault": "apiserver"}, 1, 1),
        ({"release": OLD, "deletions": 2, "lag": 6}, 2, 2),
        ({"release": NEW, "deletions": 1, "lag": 6}, 2, 0),
        ({"fault": "pause,etcd-leader", "faults": 2, "delays": 2}, 2, 1),
    ],
)
def test_the_search_refines_the_specification_and_reaches_its_bound(settings, leaders, lapses):
    exploration = search(**settings)
    assert not find_rejections("replica_set", exploration)
    assert max(count_pods(step.state.items) for *_, step in exploration.taken_steps()) == leaders + lapses


@pytest.mark.parametrize("release", sample([OLD, NEW], quick=[NEW]))
@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            *[{"fault": fault, "deletions": 1} for fault in faults.KINDS],
            {"fault": ",".join(faults.KINDS), "faults": 2},
            {"fault": "pause,partition,apiserver", "nodes": 2, "scalings": 1},
            {"fault": "pause,partition,apiserver", "nodes": 2, "replicas": 2},
        ]
    ),
)
def test_each_fault_refines_the_specification(settings, release):
    exploration = search(**settings, release=release)
    assert not find_rejections("replica_set", exploration)


def test_a_stale_list_is_a_step_of_the_specification():
    exploration = search(fault="crash", deletions=1, bugs=["any_state_at_the_start"])
    made = exploration.model
    refinement = refine(find_refinement_map("replica_set", made), made, exploration.taken_steps())
    assert not refinement.refused
    assert refinement.actions["relist"]
    assert "consistent_lists" in refinement.without


def miscount(monkeypatch, count):
    """Let the controller scale as if it had `count(n)` pods instead of n."""
    scale = CONTROLLER._scale
    monkeypatch.setattr(CONTROLLER, "_take_census_if_all_stay", lambda *_: None)
    monkeypatch.setattr(CONTROLLER, "_scale", lambda *given: scale(*given[:4], count(given[4]), *given[5:]))


def test_the_deletion_of_the_only_pod_is_rejected(monkeypatch):
    miscount(monkeypatch, lambda pods: 2 * pods)
    exploration = search(delays=0)
    assert find_rejections("replica_set", exploration) == {"delete_surplus.too_many_pods"}


def test_a_leader_that_exceeds_the_bound_is_rejected(monkeypatch):
    miscount(monkeypatch, lambda pods: pods - 1)
    exploration = search(fault="none", delays=0)
    assert max(count_pods(step.state.items) for *_, step in exploration.taken_steps()) == 2
    assert find_rejections("replica_set", exploration) == {"create.too_few_pods"}


def test_a_leader_that_keeps_the_surplus_of_a_former_one_does_not_recover(monkeypatch):
    miscount(monkeypatch, lambda pods: min(pods, 1))
    exploration = search()
    outcomes = check_theorems([find_refinement_map("replica_set", exploration.model)], exploration, Limits())
    assert outcomes["replica_set.replicas_recover"].lasso
