"""Schedulers refine their specification without fencing, reach its bound, and are rejected if they break one of its theorems."""

from collections import Counter

import pytest

from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes import failover_model
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.model.cluster import Cluster, ClusterProperty
from kubeproof.conformance.systems.kubernetes.model.clusters import CLUSTERS
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, create_node, create_pod
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram
from kubeproof.conformance.systems.kubernetes.model.users import User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.cache import Cache
from kubeproof.impl.scheduler.plugins.node_affinity import NodeAffinity
from kubeproof.impl.scheduler.queue import SchedulingQueue
from kubeproof.models.hypotheses import ONE_WRITER
from tests.sampling import sample, sample_first

RECOVERS = "scheduling.scheduling_recovers"


def explore_failover(**settings):
    model = failover_model.model(**{"workload": "replicaset", "replicas": 2} | settings)
    search = WholeExploration(model, Limits())
    search.run()
    return model, [*search.taken_steps()]


def count_fullest(state):
    nodes = [pod.node for pod in select_collection(state.items, "pods") if pod.node and not has_ended(pod.value)]
    return max(Counter(nodes).values(), default=0)


@pytest.mark.parametrize(
    ("fault", "number", "pods", "most"),
    [
        ("pause", 1, 2, 2),
        ("apiserver", 1, 2, 2),
        pytest.param("pause,apiserver", 1, 3, 2, marks=pytest.mark.slow),
        pytest.param("pause,apiserver", 2, 3, 3, marks=pytest.mark.slow),
    ],
)
def test_each_leader_and_each_lost_response_adds_one_pod_to_a_node_for_one(fault, number, pods, most):
    _, steps = explore_failover(fault=fault, faults=number, delays=number, replicas=pods, nodes=pods, lag=1)
    assert max(count_fullest(state) for _, state, *_ in steps) == most


@pytest.mark.parametrize("release", sample([Release.V1_34, Release.V1_36], quick=[Release.V1_36]))
@pytest.mark.parametrize(
    ("fault", "number", "size"),
    sample_first(
        [
            *((kind, 1, 2) for kind in faults.KINDS),
            pytest.param(",".join(faults.OF_CONTROL_PLANE), 2, 2, id="mixed components"),
            pytest.param(",".join(faults.KINDS), 2, 1, id="mixed kinds"),
        ]
    ),
)
def test_the_scheduler_refines_under_each_fault(release, fault, number, size):
    model, steps = explore_failover(fault=fault, faults=number, replicas=size, nodes=size, release=release)
    found = refine(find_refinement_map("scheduling", model), model, steps)
    assert [str(each.why) for each in found.refused[:1]] == []
    assert found.actions["bind"]


@pytest.fixture
def check_informers(monkeypatch):
    """Return a function that gives the reasons of rejected steps, and whether a run fails to recover."""

    def check(programs, *objects):
        cluster = Cluster(
            ClusterProperty("anything", "The specification decides.", lambda *_: True), programs, (ACCOUNT, *objects)
        )
        build = load_model_factory("control-plane")
        monkeypatch.setitem(CLUSTERS, "two-schedulers", lambda _: cluster)
        model = build(cluster="two-schedulers")
        search = Exploration(model, Limits())
        search.run()
        mapping = find_refinement_map("scheduling", model)._replace(breaks=lambda _: [ONE_WRITER]).adapt_to(model)
        reasons = {each.why.reason for each in refine(mapping, model, search.taken_steps()).refused}
        return reasons, check_theorems([mapping], search, Limits())[RECOVERS].lasso is not None

    return check


def test_a_scheduler_counts_its_assumed_pod_where_another_one_has_bound_it(monkeypatch, check_informers):
    def ignore_other_node(cache, pod, put_pod=Cache.put_pod):
        if cache._places.get(pod.key, pod.node_name) == pod.node_name:
            put_pod(cache, pod)

    schedulers = {"former": SchedulerProgram(ticks=False), "successor": SchedulerProgram(ticks=False, choices=2)}
    objects = create_node("a"), create_node("b"), create_pod("web")
    assert check_informers(schedulers, *objects) == (set(), False)
    monkeypatch.setattr(Cache, "put_pod", ignore_other_node)
    assert check_informers(schedulers, *objects) == ({"counts", "forget.outcome_is_known"}, False)


def test_a_pod_is_bound_to_the_node_that_gets_its_label_and_to_no_other(monkeypatch, check_informers):
    label = send("PATCH", NODES.path("", "b"), {"metadata": {"labels": {"disk": "ssd"}}})
    programs = {"scheduler": SchedulerProgram(ticks=False), "user": User((label,))}
    objects = create_node("a"), create_node("b"), create_pod("web", nodeSelector={"disk": "ssd"})
    assert check_informers(programs, *objects) == (set(), False)
    with monkeypatch.context() as patch:
        patch.setattr(NodeAffinity, "filter", lambda *_: None)
        assert check_informers(programs, *objects) == ({"assume.not_excluded"}, False)
    monkeypatch.setattr(SchedulingQueue, "put_back", lambda *_: None)
    assert check_informers(programs, *objects) == ({"queued"}, True)
