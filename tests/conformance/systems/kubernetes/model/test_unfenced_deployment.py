"""Deployment controllers refine their specification without fencing, and are rejected if they break one of its theorems."""

from contextlib import suppress

import pytest

from kubeproof.conformance.explore.explorer import Broken
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes import failover_model
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.controllers.rollout import Rollout, size
from kubeproof.impl.release import Release
from tests.sampling import sample, sample_first

MIXED = ",".join(faults.OF_CONTROL_PLANE)


class Search:
    """A rolling update with a maxSurge of 1."""

    def __init__(self, **settings):
        model = failover_model.model(**{"workload": "deployment", "fault": "pause", "nodes": 1, "delays": 0} | settings)
        self._search = WholeExploration(model, Limits())
        with suppress(Broken):
            self._search.run()
        self._mapping = find_refinement_map("surge", model)
        steps = [*self._search.taken_steps()]
        self.reasons = {each.why.reason for each in refine(self._mapping, model, steps).refused}
        self.sizes = [[size(each.value) for each in select_collection(step.state.items, "replicasets")] for *_, step in steps]

    def check_recovery(self):
        return check_theorems([self._mapping], self._search, Limits())["surge.rollout_recovers"]


@pytest.mark.parametrize("release", sample([Release.V1_34, Release.V1_36], quick=[Release.V1_36]))
@pytest.mark.parametrize(
    ("fault", "number"), sample_first([*((kind, 1) for kind in faults.KINDS), pytest.param(MIXED, 2, id="mixed")])
)
def test_one_update_refines_under_each_fault(release, fault, number):
    assert not Search(fault=fault, faults=number, delays=1, release=release).reasons


def test_a_paused_leader_does_not_exceed_the_surge_of_one_update():
    search = Search(replicas=2, nodes=2, delays=1)
    assert (search.reasons, max(map(sum, search.sizes))) == (set(), 3)


def test_a_replica_set_beyond_the_limit_is_rejected(monkeypatch):
    monkeypatch.setattr(Rollout, "newest_size", lambda rollout, present: present or (3 if rollout.old else 1))
    search = Search()
    assert (search.reasons, max(map(max, search.sizes))) == ({"grow.all_sizes_are_counted"}, 3)


def test_a_rollout_beyond_its_surge_is_rejected(monkeypatch):
    monkeypatch.setattr(Rollout, "max_surge", 2)
    assert Search(replicas=2, nodes=2).reasons == {"grow.all_sizes_are_counted"}


def test_a_rollout_that_keeps_one_pod_too_many_does_not_recover(monkeypatch):
    search = Search()
    outcome = search.check_recovery()
    assert (search.reasons, outcome.lasso, outcome.unchecked) == (set(), None, "")
    monkeypatch.setattr(Rollout, "max_unavailable", -1)
    assert Search(nodes=2).check_recovery().lasso is not None
