"""The eviction from lost nodes obeys its specification under each fault, reaches its bound, and fails with a planted bug."""

from importlib import import_module

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import EVICTION, NODE_MONITOR
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted
from kubeproof.impl.client.requests import PODS, delete_by_name
from kubeproof.impl.client.view import key_of
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample, sample_first

EVICTOR = import_module("kubeproof.impl.controllers.taint_eviction")
LIFECYCLE = import_module("kubeproof.impl.controllers.node_lifecycle")


def search(**settings):
    return explore_unchecked(model(**{"workload": "replicaset", "fault": "none", "outages": 1, "delays": 0} | settings))


def list_targets(move):
    """Return for each pod that a move evicts the UID that the request was meant for."""
    exchanges = move.effect.exchanges if move.task.kind == EVICTION else ()
    deletions = [each for each in exchanges if each.has_changed and each.request.value["method"] == "DELETE"]
    return [each.request.value.get("about", each.before.uid) for each in deletions if not is_deleted(each.before.value)]


def count_most_victims(cluster):
    """Return the most pods that the evictions for one pod delete. Its count lasts while the one delay is about that pod."""
    reached = [(state, 0) for state in cluster.initial()]
    known = {*reached}
    most = 0
    for state, before in reached:
        for move in cluster.list_moves(state):
            if move.beyond or (move.begun and move.begun.task.kind != EVICTION):
                continue
            delays = [delay for delay in (*state.delays, move.begun) if delay and delay.task.kind == EVICTION]
            victims = before + sum(list_targets(move).count(delay.items[-1].value["about"]) for delay in delays)
            most = max(most, victims)
            after = move.after, victims if move.after.delays else 0
            if after not in known:
                known.add(after)
                reached.append(after)
    return most


@pytest.mark.parametrize(
    ("fault", "leaders", "lost"),
    [
        ("pause", 2, 0),
        pytest.param("none", 1, 0, marks=pytest.mark.slow),
        pytest.param("apiserver", 1, 1, marks=pytest.mark.slow),
    ],
)
def test_the_search_reaches_the_bound(fault, leaders, lost):
    assert count_most_victims(model(workload="statefulset", fault=fault, outages=1).system) == leaders + lost


def test_the_late_requests_of_a_paused_leader_refine_the_specification():
    def has_late_request(state):
        return any(delay.task.kind in (EVICTION, NODE_MONITOR) for delay in state.delays)

    exploration = search(fault="pause", nodes=1, deletions=0, delays=1, lag=1)
    steps = [step for step in exploration.taken_steps() if has_late_request(step[1]) or has_late_request(step[3].state)]
    result = refine(find_refinement_map("taint_eviction", exploration.model), exploration.model, steps)
    assert not result.refused
    assert all(result.actions[action] for action in ("restart", "apply_taint", "apply_eviction"))


@pytest.mark.parametrize("release", sample([Release.V1_34, Release.V1_36], quick=[Release.V1_36]))
@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            *[{"fault": fault, "outages": int(fault != faults.NODE)} for fault in faults.KINDS],
            {"fault": "pause,apiserver", "faults": 2},
            {"workload": "statefulset"},
        ]
    ),
)
def test_each_fault_refines_the_specification(settings, release):
    assert not find_rejections("taint_eviction", search(**settings, delays=1, release=release))


def test_an_eviction_from_an_untainted_node_is_rejected(monkeypatch):
    monkeypatch.setattr(EVICTOR, "tolerance_s", lambda *_: 0)
    assert find_rejections("taint_eviction", search(fault="crash", nodes=1)) == {"evict.is_scheduled"}


def test_a_taint_for_a_ready_node_is_rejected(monkeypatch):
    swap = LIFECYCLE.Pass._swap
    monkeypatch.setattr(LIFECYCLE.Pass, "_swap", lambda self, _, ready: swap(self, self._nodes[0], ready))
    assert "taint.is_unready" in find_rejections("taint_eviction", search())


def test_a_second_deletion_for_one_event_is_rejected(monkeypatch):
    end_pod = EVICTOR.end_pod

    def end_twice(release, fixes, pod, *given, **options):
        yield from end_pod(release, fixes, pod, *given, **options)
        yield delete_by_name(PODS.path(*key_of(pod)))

    monkeypatch.setattr(EVICTOR, "end_pod", end_twice)
    assert find_rejections("taint_eviction", search()) == {"evict.is_scheduled"}


def test_a_controller_that_removes_no_taint_does_not_recover(monkeypatch):
    monkeypatch.setattr(LIFECYCLE.Pass, "_clear", lambda *_: ())
    exploration = search()
    outcomes = check_theorems([find_refinement_map("taint_eviction", exploration.model)], exploration, Limits())
    assert outcomes["taint_eviction.taints_recover"].lasso
