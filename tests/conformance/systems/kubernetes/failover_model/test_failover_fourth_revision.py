"""The choices among equal pods and the collection of pods, each against a model that tries more."""

from itertools import permutations
from math import inf

import pytest

from kubeproof.conformance.systems.kubernetes.failover_model import model, system
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import scopes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Task, select_relevant
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item, intern_tuple
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model import test_failover_columns as columns
from tests.conformance.systems.kubernetes.failover_model.test_failover_revised import JOB, SMALL
from tests.sampling import sample_first


def search(settings):
    return columns.search(settings, 200, states_max=inf)[1]


def count_missed_choices(settings):
    """Count the stale caches that lack a sync which they have if their pods are listed in another order.

    Each has two pods where one is wanted, and one of them has since been removed or written.
    """
    steps = model(**settings).system.steps
    task = Task(f"{settings['given']['kind'].lower()}s", "web")

    def list_changes(items, cached):
        return {frozenset(sync.effect.changed) for sync in steps.syncs.list_stale(items, task, "pods", cached)}

    def shrink(owner):
        return Item.intern(owner.value | {"spec": owner.value["spec"] | {steps.settings.workload.size_field: 1}})

    missed = 0
    for found in {scopes.select_for_workloads(state.items) for state in search(settings)["states"]}:
        items = intern_tuple(shrink(item) if item.collection == task.kind else item for item in found)
        pods = select_relevant(items, task, "pods")
        for pod in pods:
            cached = tuple(other.outdated if other is pod else other for other in pods)
            for stored in (items, intern_tuple(item for item in items if item is not pod)):
                missed += any(list_changes(stored, order) - list_changes(stored, cached) for order in permutations(cached))
    return missed


@pytest.mark.parametrize("kind", ["ReplicaSet", "Job"])
def test_a_stale_cache_has_each_choice_among_equal_pods(kind):
    given = SMALL | {"kind": kind, "activity": "creation"}
    settings = {"given": given, "replicas": 2, "nodes": 1, "delays": 0, "fault": "none"}
    assert count_missed_choices(settings) == 0


WAITING = {"given": JOB["given"] | {"job": {"podReplacementPolicy": "Failed"}}, "deletions": 1, "fault": "none"}


def test_the_collector_lets_a_job_replace_a_pod_that_was_deleted_before_it_had_a_node():
    assert search(WAITING)["verdict"] == "holds"


def summarize(found):
    """Return the verdict, the hazards, and each status of the Job with the number of its active pods."""
    statuses = {
        (job.shape, sum(item.collection == "pods" and fields.is_active(item.value) for item in state.items))
        for state in found["states"]
        for job in state.items
        if job.collection == "jobs"
    }
    return found["verdict"], {*found["hazards"]}, statuses


@pytest.mark.parametrize("fault", sample_first(["partition", "pause", "restore", "node"]))
def test_the_collector_makes_no_difference_to_a_job_that_does_not_wait_for_it(monkeypatch, fault):
    settings = JOB | {"deletions": 1, "nodes": 1, "fault": fault, "release": Release.V1_34}
    reduced = search(settings)
    fidelity = system.Fidelity
    monkeypatch.setattr(system, "Fidelity", lambda **chosen: fidelity(**chosen, collects_pods=True))
    whole = search(settings)
    assert len(whole["states"]) > len(reduced["states"])
    assert summarize(whole) == summarize(reduced)
