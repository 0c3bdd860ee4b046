"""Writes whose objects are older than the log. The oracles are planted values, and the same writes without them."""

from copy import deepcopy
from pathlib import Path

import pytest

from benchmarks.explain_speed import NAMESPACE, AuditedCluster
from benchmarks.mutated_writes import list_outcomes
from kubeproof.conformance.systems.kubernetes.explain.accounts import Status
from kubeproof.conformance.systems.kubernetes.explain.calls import Settings
from kubeproof.conformance.systems.kubernetes.explain.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.impl.client.requests import CONFIG_MAPS, DEPLOYMENTS, LEASES, PODS, create
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key
from tests.conformance.systems.kubernetes.explain.test_dependence import check, record_running
from tests.conformance.systems.kubernetes.explain.test_scheduler import Log
from tests.conformance.systems.kubernetes.logs.test_cuts import load
from tests.conformance.systems.kubernetes.logs.test_explanations import select

POD = Key("n", "old")
MARK = {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager"}
SCHEDULED = {"type": "PodScheduled", "status": "True"}


def make_old(kind, name, revision, **metadata):
    metadata |= {"namespace": "n", "name": name, "uid": name, "resourceVersion": revision, "creationTimestamp": timestamp(0)}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": {}, "status": {}}


def make_pod(name, revision, *conditions, **metadata):
    parts = {"spec": {"nodeName": "a", "containers": []}, "status": {"phase": "Running", "conditions": [*conditions]}}
    return make_old("Pod", name, revision, **metadata) | parts


def start_log():
    log = Log()
    log.now = 1000
    log.add("", "PATCH", PODS, Key("n", "other"), "status", {"status": {}}, make_pod("other", "5"))
    return log


def delete_pod(log, sender, options, *conditions, **metadata):
    metadata |= {"deletionTimestamp": timestamp(log.now + 31), "deletionGracePeriodSeconds": 30}
    log.add(sender, "DELETE", PODS, POD, "", options, make_pod("old", "90", *conditions, **metadata))


def judge_deletion(log):
    for deviation in explain_writes(log.calls, Settings(edges=Edges(1000))).deviations:
        if deviation.request.startswith("DELETE") and deviation.status is Status.UNEXPLAINED:
            return "unknown" if deviation.gap else "violated"
    return "holds"


@pytest.mark.parametrize(
    ("after_s", "conditions", "verdict"),
    [(80, [SCHEDULED], "violated"), (20, [SCHEDULED], "unknown"), (0, [SCHEDULED], "unknown"), (80, [SCHEDULED, MARK], "holds")],
)
def test_an_eviction_marks_its_pod_first(after_s, conditions, verdict):
    log = start_log()
    log.now += after_s
    delete_pod(log, "node-controller", {}, *conditions)
    assert judge_deletion(log) == verdict


@pytest.mark.parametrize(
    ("effect", "after_s", "verdict"), [("NoSchedule", 80, "violated"), ("NoSchedule", 20, "holds"), ("NoExecute", 80, "holds")]
)
def test_an_eviction_needs_a_taint(effect, after_s, verdict):
    log = start_log()
    log.add_node("a", 1, taints=[{"key": "k", "effect": effect}])
    log.now += after_s
    log.add("node-controller", "PATCH", PODS, POD, "status", {"status": {"conditions": [MARK]}}, make_pod("old", "80", MARK))
    delete_pod(log, "node-controller", {}, MARK)
    assert judge_deletion(log) == verdict


def test_a_real_eviction_may_lose_its_mark_while_it_waits():
    events = load(Path(__file__).with_name("released") / "throttled-eviction.log.gz")
    erasure = [event for event in select(events, "patch", "pods", "status") if event["objectRef"]["name"] == "web-xll2q"][-1]
    assert check(events[events.index(erasure) + 1 :]).verdict == "holds"


@pytest.mark.parametrize(
    ("preconditions", "owner", "verdict"),
    [({"resourceVersion": "3"}, "web", "violated"), ({}, "web", "unknown"), ({"resourceVersion": "3"}, "predecessor", "holds")],
)
def test_the_response_tells_whose_pod_is_collected_in_the_first_second(preconditions, owner, verdict):
    log = start_log()
    owners = [{"apiVersion": "v1", "kind": "ConfigMap", "name": "web", "uid": owner}]
    delete_pod(log, "generic-garbage-collector", {"preconditions": {"uid": "old"} | preconditions}, ownerReferences=owners)
    log.add("", "PATCH", CONFIG_MAPS, Key("n", "web"), "", {}, make_old("ConfigMap", "web", "99"))
    assert judge_deletion(log) == verdict


def record_scaling(before_s, after_s):
    """Return a cut log in which a Deployment with two unseen pods gets a third."""
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.run_for(20)
    cluster.events.clear()
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "first"}}))
    cluster.run_for(before_s)
    cluster.change(DEPLOYMENTS, "web", replicas=3)
    cluster.run_for(after_s)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "last"}}))
    return deepcopy(cluster.events)


@pytest.mark.parametrize(("before_s", "after_s"), [(4, 20), (20, 3)])
@pytest.mark.parametrize(
    ("resource", "part", "fields"),
    [
        ("replicasets status", "status", ["replicas", "fullyLabeledReplicas"]),
        ("deployments status", "status", ["replicas", "updatedReplicas"]),
        ("replicasets", "spec", ["replicas"]),
    ],
)
def test_unseen_pods_do_not_excuse_any_count_near_a_cut(before_s, after_s, resource, part, fields):
    events = record_scaling(before_s, after_s)
    assert check(events).verdict == "holds"
    event = select(events, "update", *resource.split())[0]
    for field in fields:
        event["requestObject"][part][field] += 7
    assert list_outcomes(check(events))[events.index(event) + 1] in ("unexplained", "violated")


def test_no_unseen_replica_set_has_updated_pods():
    events = [event for event in record_running() if event["responseStatus"]["code"] < 300]
    event = select(events, "update", "deployments", "status")[-1]
    event["requestObject"]["status"] |= {"replicas": 3, "updatedReplicas": 3}
    [write] = [write for write in check(events).details.unexplained_writes if not write.doubt]
    assert [(each.field, each.reference) for each in write.differences] == [("status.updatedReplicas", "at most 2")]
