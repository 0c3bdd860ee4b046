"""The StatefulSet controller obeys its specification under each fault, reaches its bound, and fails with a planted bug."""

from importlib import import_module

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import StatefulSet, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.refinement import stateful_set
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample, sample_first

OLD, NEW = Release.V1_34, Release.V1_36
CONTROLLER = import_module("kubeproof.impl.controllers.stateful_set")


def search(**settings):
    return explore_unchecked(model(**{"workload": "statefulset", "fault": "pause", "nodes": 1} | settings))


def count_most_pods(exploration):
    return max(len(select_collection(step.state.items, "pods")) for *_, step in exploration.taken_steps())


@pytest.mark.parametrize("settings", [{"release": OLD}, {"fault": "partition,apiserver"}])
def test_the_search_refines_the_specification_and_reaches_its_bound(settings):
    exploration = search(**settings)
    assert not find_rejections("stateful_set", exploration)
    assert count_most_pods(exploration) == 1


@pytest.mark.parametrize("release", sample([OLD, NEW], quick=[NEW]))
@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            *[{"fault": fault, "deletions": 1} for fault in faults.KINDS],
            {"fault": "crash,pause,partition,apiserver,etcd-leader,machine", "faults": 2},
            {"nodes": 2, "scalings": 1},
        ]
    ),
)
def test_each_fault_refines_the_specification(settings, release):
    assert not find_rejections("stateful_set", search(**settings, release=release))


def test_the_uid_of_a_deletion_is_checked_if_the_controller_sends_it():
    settings = {"fault": "partition", "fixes": "deletes_with_uid"}
    assert not find_rejections("stateful_set", search(**settings))
    assert find_rejections("stateful_set", search(**settings, bugs=["uid_of_deletion_ignored"])) == {"delete.uid_precondition"}


def test_the_deletion_of_an_undisturbed_pod_is_rejected(monkeypatch):
    monkeypatch.setattr(CONTROLLER.Situation, "is_outdated", CONTROLLER.Situation.is_healthy)
    monkeypatch.setattr(StatefulSet, "is_running", False)  # With this bug, a setup that waits for rest would never end.
    assert find_rejections("stateful_set", search(delays=0)) == {"condemn.has_failed_or_is_displaced"}


def test_a_leader_that_exceeds_the_bound_is_rejected(monkeypatch):
    monkeypatch.setattr(CONTROLLER.Situation, "ordinals", range(2))
    exploration = search(fault="none", nodes=2, delays=0)
    assert count_most_pods(exploration) == 2
    assert find_rejections("stateful_set", exploration) == {"request_pod.is_missing"}


def test_a_leader_that_does_not_await_the_predecessor_is_rejected(monkeypatch):
    settings = {"replicas": 2, "nodes": 2, "fault": "none", "deletions": 1, "delays": 1}
    assert not find_rejections("stateful_set", search(**settings))
    monkeypatch.setattr(CONTROLLER.Situation, "is_ordered", False)
    assert find_rejections("stateful_set", search(**settings)) == {"request_pod.has_ready_predecessor"}


def test_a_rigid_symbol_that_the_mapping_lacks_is_an_internal_error(monkeypatch):
    compute = stateful_set.StatefulSet.compute_rigid
    monkeypatch.setattr(
        stateful_set.StatefulSet,
        "compute_rigid",
        lambda *all_: {key: rows for key, rows in compute(*all_).items() if key.name != "precedes"},
    )
    with pytest.raises(RuntimeError, match="the mapping to stateful_set gives no value to precedes"):
        find_rejections("stateful_set", search(fault="none", deletions=1))


def test_a_leader_that_keeps_an_outdated_pod_does_not_recover(monkeypatch):
    monkeypatch.setattr(CONTROLLER, "_next_outdated", lambda _: [])
    exploration = search()
    outcomes = check_theorems([find_refinement_map("stateful_set", exploration.model)], exploration, Limits())
    assert outcomes["stateful_set.pods_recover"].lasso
