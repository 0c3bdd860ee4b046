"""The scheduler's writes in small generated clusters, where arithmetic tells which are right."""

from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference, Status
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, POD_DISRUPTION_BUDGETS, PODS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.release import Release

UNSCHEDULABLE = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
MESSAGE = "default-scheduler: preempting to accommodate a higher priority pod"
PREEMPTED = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler", "message": MESSAGE}
SPREAD = {"maxSkew": 1, "topologyKey": "host", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"a": "b"}}}


class Log:
    """Objects are created 20 s apart, so that caches have the earlier ones. The scheduler's writes follow each other at once."""

    def __init__(self):
        self.calls = []
        self.now = 0

    def create(self, resource, kind, metadata, **fields):
        metadata |= {"uid": metadata["name"], "resourceVersion": str(10 * len(self.calls) + 10)}
        metadata["creationTimestamp"] = timestamp(self.now + 20)
        value = {"apiVersion": "v1", "kind": kind, "metadata": metadata, **fields}
        self.now += 20
        self.add("", "POST", resource, key_of(value), "", value, value)

    def add(self, sender, method, resource, key, subresource, body, response=None):
        self.now += 0.1
        request = len(self.calls), sender, method, resource, key, subresource, body
        self.calls.append(Call(*request, 201 if method == "POST" else 200, response, self.now, self.now + 0.01, Release.V1_34))

    def add_node(self, name, processors, **spec):
        status = {"allocatable": {"cpu": str(processors), "pods": "100"}}
        self.create(NODES, "Node", {"name": name, "labels": {"host": name}}, spec=spec, status=status)

    def add_pod(self, name, processors, **spec):
        spec["containers"] = [{"name": "c", "resources": {"requests": {"cpu": str(processors)}}}]
        status = {"phase": "Running" if "nodeName" in spec else "Pending"}
        self.create(PODS, "Pod", {"namespace": "n", "name": name, "labels": {"a": "b"}}, spec=spec, status=status)

    def bind(self, name, node):
        body = {"metadata": {"name": name, "uid": name}, "target": {"kind": "Node", "name": node}}
        self.add("kube-scheduler", "POST", PODS, Key("n", name), "binding", body)

    def report(self, name, condition, **status):
        status["conditions"] = [condition | {"lastTransitionTime": "2026-01-01T00:00:00Z"}]
        self.add("kube-scheduler", "PATCH", PODS, Key("n", name), "status", {"status": status})

    def evict(self, name, **status):
        self.report(name, PREEMPTED, **status)
        self.add("kube-scheduler", "DELETE", PODS, Key("n", name), "", {})

    def explain(self):
        return explain_writes(self.calls, Settings(is_complete=True)).deviations


def generate(seed):
    """Return a log with one pod on each node and a waiting one, the nodes that fit, and those where preemption is cheapest."""
    random = Random(seed)
    log = Log()
    wanted = random.randint(2, 4)
    fitting = set()
    victims = {}
    for name in "abc":
        size = random.randint(2, 5)
        used = random.randint(1, size)
        priority = random.randint(0, 2)
        is_open = random.random() < 0.8
        log.add_node(name, size, unschedulable=not is_open)
        log.add_pod(name, used, nodeName=name, priority=priority)
        if is_open and used + wanted <= size:
            fitting.add(name)
        elif is_open and wanted <= size and priority < 2:
            victims[name] = priority
    log.add_pod("new", wanted, priority=2)
    return log, fitting, {name for name in victims if not fitting and victims[name] == min(victims.values())}


def list_explained(seed, write, choices):
    explained = set()
    for choice in choices:
        log, _, _ = generate(seed)
        write(log, choice)
        if not log.explain():
            explained.add(choice)
    return explained


@pytest.mark.parametrize("seeds", [range(10), pytest.param(range(10, 200), marks=pytest.mark.slow)])
def test_exactly_the_right_decisions_are_explained(seeds):
    outcomes = set()
    for seed in seeds:
        _, fitting, preemptible = generate(seed)
        outcomes.add((bool(fitting), bool(preemptible)))
        assert list_explained(seed, lambda log, node: log.bind("new", node), "abc") == fitting
        assert list_explained(seed, Log.evict, "abc") == preemptible
        nominated = list_explained(
            seed, lambda log, node: log.report("new", UNSCHEDULABLE, nominatedNodeName=node), [*"abc", None]
        )
        assert nominated == (set() if fitting else preemptible or {None})
    assert len(outcomes) == 3


def test_a_scheduler_must_not_reset_the_status_of_its_victim():
    log = Log()
    log.add_node("a", 1)
    log.add_pod("victim", 1, nodeName="a")
    log.add_pod("urgent", 1, priority=1)
    log.evict("victim", phase="Pending")
    [deviation] = log.explain()
    assert (deviation.differences, deviation.gap) == ((Difference(("status", "phase"), "Pending", "Running"),), None)


@pytest.mark.parametrize("allowed", range(4))
@pytest.mark.parametrize("victim", "xyz")
def test_any_of_equal_pods_may_be_the_victim_whatever_their_budget_allows(victim, allowed):
    log = Log()
    log.add_node("a", 3)
    for name in "xyz":
        log.add_pod(name, 1, nodeName="a")
    budget = {"spec": {"selector": SPREAD["labelSelector"]}, "status": {"disruptionsAllowed": allowed}}
    log.create(POD_DISRUPTION_BUDGETS, "PodDisruptionBudget", {"namespace": "n", "name": "b"}, **budget)
    log.add_pod("urgent", 1, priority=1)
    log.evict(victim)
    assert log.explain() == []


def test_a_rejection_from_a_stale_cache_must_be_made_up_for():
    log = Log()
    log.add_pod("fitting", 1)
    log.add_node("a", 1)
    log.report("fitting", UNSCHEDULABLE)
    assert log.explain() == []
    log.now += 100
    log.add_node("b", 1)
    assert [deviation.status for deviation in log.explain()] == [Status.MISSING]


def test_a_pod_takes_room_before_its_binding_arrives():
    log = Log()
    log.add_node("a", 1)
    log.add_pod("first", 1)
    log.add_pod("second", 1)
    log.report("second", UNSCHEDULABLE)
    assert [deviation.status for deviation in log.explain()] == [Status.UNEXPLAINED]
    log.bind("first", "a")
    assert log.explain() == []


def test_the_bindings_of_spread_pods_may_overtake_each_other():
    log = Log()
    log.add_node("a", 9)
    log.add_node("b", 9)
    log.add_pod("old", 1, nodeName="a")
    for name in ("first", "second"):
        log.add_pod(name, 1, topologySpreadConstraints=[SPREAD])
    log.bind("second", "a")
    assert [deviation.gap for deviation in log.explain()] == [None]
    log.bind("first", "b")
    assert log.explain() == []


@pytest.mark.parametrize(("uncertain", "status"), [("a", Status.UNDECIDED), ("b", Status.UNEXPLAINED)])
def test_only_a_gap_about_its_own_node_excuses_a_binding(uncertain, status):
    log = Log()
    log.add_node("a", 1)
    log.add_node("b", 4)
    log.add("", "PATCH", NODES, Key("", uncertain), "status", None)
    log.add_pod("large", 2)
    log.bind("large", "a")
    assert [deviation.status for deviation in log.explain()] == [status]


@pytest.mark.parametrize(
    ("node", "live_nodes", "status"),
    [
        ("small", (), Status.UNEXPLAINED),
        ("unseen", (), Status.UNDECIDED),
        ("unseen", ("small", "unseen"), Status.UNDECIDED),
        ("unseen", ("small",), Status.UNEXPLAINED),
    ],
)
def test_a_late_start_excuses_no_binding_to_a_small_or_silent_node(node, live_nodes, status):
    log = Log()
    log.add_node("small", 1)
    log.add("", "PATCH", NODES, Key("", "small"), "status", {"status": {"phase": "Running"}})
    log.now += 60
    log.add_pod("large", 2)
    log.bind("large", node)
    [deviation] = explain_writes(log.calls, Settings(live_nodes=live_nodes)).deviations
    assert deviation.status is status
    assert bool(deviation.gap) == (node == "unseen")


@pytest.mark.parametrize(("generation", "is_explained"), [(1, True), (3, False)])
def test_a_victim_that_waits_for_its_volume_has_the_generation_of_its_decision(generation, is_explained):
    log = Log()
    log.add_node("a", 1)
    claim = {"namespace": "n", "name": "data", "annotations": {"volume.kubernetes.io/selected-node": "a"}}
    log.create(PERSISTENT_VOLUME_CLAIMS, "PersistentVolumeClaim", claim, spec={})
    log.add_pod("db", 1, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    pod = log.calls[-1].response
    pod["metadata"]["generation"] = 1
    updated = pod | {"metadata": pod["metadata"] | {"generation": 2, "resourceVersion": "35"}}
    log.add("", "PUT", PODS, key_of(pod), "", updated, updated)
    log.add_pod("urgent", 1, priority=10)
    log.report("db", PREEMPTED | {"observedGeneration": generation})
    assert (log.explain() == []) == is_explained


def test_a_pod_with_devices_is_undecided():
    log = Log()
    log.add_node("a", 1)
    log.add_pod("training", 1, resourceClaims=[{"name": "gpu", "resourceClaimName": "gpu"}])
    log.bind("training", "a")
    assert [deviation.status for deviation in log.explain()] == [Status.UNDECIDED]


def test_an_error_that_the_reference_lacks_is_no_deviation():
    log = Log()
    log.add_node("a", 1)
    log.add_pod("db", 1, volumes=[{"name": "data", "awsElasticBlockStore": {"volumeID": "aws://zone/malformed"}}])
    log.report("db", UNSCHEDULABLE | {"reason": "SchedulerError"})
    assert log.explain() == []


def test_an_extender_may_reject_a_pod_that_fits():
    log = Log()
    log.add_node("a", 1)
    log.add_pod("web", 1)
    log.report("web", UNSCHEDULABLE)
    log.add_node("b", 0)
    (deviation,) = log.explain()
    assert "extenders" in deviation.gap.reason


def test_another_profile_may_have_other_plugins():
    log = Log()
    log.add_node("a", 1)
    log.add_pod("ignored", 1, schedulerName="absent")
    log.now += 600
    log.add_pod("large", 2, schedulerName="overcommitting")
    log.bind("large", "a")
    assert [deviation.status for deviation in log.explain()] == [Status.UNDECIDED]


@pytest.mark.parametrize(
    ("was_rejected", "waited_s", "is_missing"), [(False, 0, False), (False, 100, True), (True, 200, False), (True, 500, True)]
)
def test_a_binding_is_missing_once_the_queue_must_have_tried_the_pod(was_rejected, waited_s, is_missing):
    log = Log()
    log.add_node("a", 1)
    log.add_pod("large", 2)
    if was_rejected:
        log.report("large", UNSCHEDULABLE)
    log.add_node("b", 2)
    log.now += waited_s
    log.add_pod("small", 1)
    log.bind("small", "a")
    expected = [(Status.MISSING, "POST /api/v1/namespaces/n/pods/large/binding")] if is_missing else []
    assert [(deviation.status, deviation.reference) for deviation in log.explain()] == expected
