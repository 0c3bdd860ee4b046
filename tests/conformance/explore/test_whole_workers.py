"""A search of whole states with worker processes has the same results as one without them."""

from __future__ import annotations

import multiprocessing

import pytest

from kubeproof.conformance.explore import whole, whole_workers
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.kubernetes.model.failover import model
from kubeproof.conformance.systems.kubernetes.model.failover.sharing import Sharing

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def start_workers_early(monkeypatch):
    monkeypatch.setattr(whole, "PARALLEL_FROM", 10)
    monkeypatch.setattr(whole_workers, "BATCH", 16)


@pytest.mark.parametrize(
    "settings",
    [
        {"workload": "replicaset", "fault": "pause", "deletions": 1},
        pytest.param({"workload": "statefulset-claims", "fault": "pause,restore"}, marks=pytest.mark.slow),
    ],
)
def test_states_edges_and_paths_are_the_same(settings):
    def search(processes):
        children = set()
        exploration = WholeExploration(
            model(**settings), Limits(), lambda _: children.update(multiprocessing.active_children()), processes
        )
        exploration.run()
        assert len(children) == (processes if processes > 1 else 0)
        edges = {event: sorted(edges) for event, edges in exploration._found.edges.items()}
        paths = [exploration.find_path_to_witness(hazard) for hazard in exploration.witnessed]
        return exploration.statistics, exploration._found.states, edges, paths, exploration.applies

    with Sharing().activate():
        assert search(3) == search(1)
    assert not multiprocessing.active_children()


def test_a_search_that_has_workers_continues_on_integers_without_them(monkeypatch):
    def search(processes):
        children = []
        made = model(workload="replicaset", fault="pause", deletions=1)
        exploration = WholeExploration(made, Limits(), lambda _: children.append(multiprocessing.active_children()), processes)
        exploration.run()
        edges = {event: sorted(edges) for event, edges in exploration._found.edges.items()}
        return children, (exploration.statistics, [*exploration._found.states], edges, exploration.witnessed)

    with Sharing().activate():
        _, expected = search(1)
        monkeypatch.setattr(whole, "COLUMNS_FROM", 40)
        children, found = search(2)
    assert any(children)
    assert not children[-1]
    assert found == expected


def test_a_violation_has_the_same_counterexample():
    def search(processes):
        made = model(workload="replicaset", fault="pause", bugs=["bound_pods_bound_again"])
        exploration = WholeExploration(made, Limits(), processes=processes)
        with pytest.raises(Broken, match="bound_once") as broken:
            exploration.run()
        return exploration.find_path_to(broken.value.state)

    assert search(2) == search(1)
    assert not multiprocessing.active_children()


def test_a_limit_that_only_a_worker_reaches_ends_the_search():
    def read_clock():
        return 0 if multiprocessing.parent_process() is None else 2

    with pytest.raises(LimitReached):
        WholeExploration(model(workload="replicaset"), Limits(1, clock=read_clock), processes=2).run()
    assert not multiprocessing.active_children()
