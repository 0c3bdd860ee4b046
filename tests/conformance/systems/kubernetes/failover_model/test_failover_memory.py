"""The failover search keeps little of each process. These tests compare it with components that have their whole memory."""

from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER, SCHEDULER, USER
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.bugs import AS_RELEASED
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.scheduler import Scheduler
from tests.conformance.systems.kubernetes.failover_model.lagging_managers import (
    BACKOFF_S,
    Server,
    count_pods,
    resume_former_leader,
)
from tests.sampling import sample_pairs

OLD, NEW = Release.V1_34, Release.V1_36


def build(kind, release, **settings):
    given = {"kind": kind, "activity": "creation", "job": {"backoffLimit": 6}}
    return model(**{"given": given, "release": release, "fault": "pause", "nodes": 1, "lag": 9} | settings).system


def search(cluster, processes=(MANAGER, USER)):
    """Return the states that some kinds of process can reach."""
    states = [*cluster.initial()]
    known = {*states}
    for state in states:
        for move in cluster.list_moves(state):
            if move.task.process in processes and not move.beyond and move.after not in known:
                known.add(move.after)
                states.append(move.after)
    return states


def start(cluster):
    return Server(cluster.settings.workload, cluster.settings.replicas, cluster.steps.syncs.release)


def find_most_pods(cluster):
    return max(count_pods(state.items) for state in search(cluster))


def summarize(items):
    """Return the number of active pods, and the size of each workload."""
    sizes = [(item.collection, item.value["spec"]["replicas"]) for item in items if "replicas" in item.value.get("spec", ())]
    return count_pods(items), *sorted(sizes)


def walk(server, random, budgets):
    """Yield the summaries along a random path, on which the managers take turns."""
    for _ in range(12):
        manager = random.choice(server.managers)
        for _ in range(random.randint(1, 4)):
            for resource, events in manager.pending.items():
                for _ in range(min(len(events), random.choice((0, 1, 2, 3)))):
                    manager.observe(resource)
            server.time += random.choice((0, BACKOFF_S))
            manager.sync()
            yield summarize(server.items)
            budget = random.choice([*budgets])
            if budgets[budget] and random.random() < 0.5 and (requests := server.list_operations(budget)):
                budgets[budget] -= 1
                server.serve(random.choice(requests))


@pytest.mark.parametrize("kind", ["ReplicaSet", "Deployment", "DaemonSet", "Job"])
@pytest.mark.parametrize(
    ("release", "deletions", "pods"),
    [(OLD, 0, 2), (OLD, 2, 4), (NEW, 1, 2), *[pytest.param(OLD, n, n + 2, marks=pytest.mark.slow) for n in (1, 4)]],
)
def test_each_deletion_adds_a_pod_while_expectations_are_numbers(kind, release, deletions, pods):
    """A ReplicaSet of Kubernetes 1.34.3 had the same numbers."""
    cluster = build(kind, release, deletions=deletions)
    assert resume_former_leader(start(cluster), deletions) == find_most_pods(cluster) == pods


@pytest.mark.parametrize(
    ("release", "settings", "pods"),
    [
        (OLD, {"delays": 3}, 3),
        (OLD, {"replicas": 2}, 5),
        (OLD, {"fault": "crash"}, 1),
        (OLD, {"fixes": "awaits_own_writes"}, 2),
        (NEW, {"feature_gates": "StaleControllerConsistencyReplicaSet=false"}, 3),
    ],
)
def test_the_most_pods_after_one_deletion(release, settings, pods):
    assert find_most_pods(build("ReplicaSet", release, deletions=1, **settings)) == pods


def test_a_job_that_may_fail_once_counts_that_failure_in_its_backoff():
    cluster = build("Job", OLD, given=None, workload="job", deletions=1)
    assert find_most_pods(cluster) == resume_former_leader(start(cluster), 1) == 3


@pytest.mark.parametrize("walks", [4, pytest.param(40, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("kind", "release"), sample_pairs(["ReplicaSet", "Deployment", "DaemonSet", "Job", "StatefulSet"], [OLD, NEW])
)
def test_the_search_has_the_outcomes_of_watches_that_all_lag(kind, release, walks):
    budgets = {"deletions": 1, "scalings": 0 if kind in ("DaemonSet", "Job") else 1}
    cluster = build(kind, release, **budgets)
    walked = {summary for seed in range(walks) for summary in walk(start(cluster), Random(seed), budgets.copy())}
    assert len(walked) > 1
    assert walked <= {summarize(state.items) for state in search(cluster)}


def test_a_former_scheduler_binds_one_pod_in_the_search_and_all_that_fit_in_the_reference():
    """This is a limit that docs/generated/simplifications.md names."""
    given = {"kind": "ReplicaSet", "activity": "creation", "pods_per_node": 2}
    states = search(build("ReplicaSet", NEW, given=given, replicas=4), (MANAGER, SCHEDULER))
    assert max(sum(bool(item.node) for item in state.items) for state in states) == 3

    created = next(state.items for state in states if count_pods(state.items) == 4)
    nodes, pods = [[item.value for item in created if item.collection == name] for name in ("nodes", "pods")]
    bindings = set()
    for queue in (pods, pods[::-1]):
        scheduler = Scheduler(Configuration(), AS_RELEASED)
        scheduler.replace("nodes", nodes, 0)
        scheduler.replace("pods", queue, 0)
        bindings |= {request.path for _ in queue for _, request in scheduler.schedule(0, min) if "/binding" in request.path}
    assert len(bindings) == 4


def test_moves_that_advance_a_cache_leave_the_others_their_positions():
    cluster = build("ReplicaSet", OLD, deletions=1, faults=2)
    orders = [[move.observed > 0 for move in cluster.list_moves(state)] for state in search(cluster)]
    assert any(map(any, orders))
    assert orders == [*map(sorted, orders)]
