"""Writes whose objects are older than the log. The oracles are planted values, and the same writes without them."""

import json
from copy import deepcopy
from math import inf
from pathlib import Path

import pytest

from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.conformance.systems.kubernetes.objects.partial import DELETION, PHASE
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Status
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store, Summary
from kubeproof.conformance.systems.kubernetes.write_validation.versions import NO_START, Version
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    LEASES,
    PODS,
    SERVICES,
    create,
    patch_by_name,
)
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, list_objects
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log, list_outcomes
from tests.conformance.systems.kubernetes.logs.test_cuts import load
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check, record_running
from tests.conformance.systems.kubernetes.write_validation.test_scheduler import Log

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


def test_the_pods_that_only_a_snapshot_has_do_not_excuse_a_count(tmp_path):
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.run_for(20)
    pod = select(cluster.events, "patch", "pods", "status")[-1]["requestURI"]
    cluster.events.clear()
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "first"}}))
    cluster.run_for(20)
    cluster.audit(patch_by_name(pod, {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}))
    cluster.run_for(20)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "last"}}))
    events = deepcopy(cluster.events)
    cluster.run_for(60)
    cluster.audit(create(CONFIG_MAPS.path(NAMESPACE), {"metadata": {"name": "later"}}))
    snapshot = tmp_path / "snapshot.json"
    snapshot.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": [*list_objects(cluster)]}))
    assert check_log(events, is_eks=False, snapshot=snapshot).verdict == "holds"
    [event] = select(events, "update", "deployments", "status")
    for body in "requestObject", "responseObject":
        event[body]["status"] |= {"replicas": 4, "updatedReplicas": 4}
    for given in None, snapshot:
        outcomes = list_outcomes(check_log(events, is_eks=False, snapshot=given))
        assert outcomes[events.index(event) + 1] == "unexplained"


def test_no_unseen_replica_set_has_updated_pods():
    events = [event for event in record_running() if event["responseStatus"]["code"] < 300]
    event = select(events, "update", "deployments", "status")[-1]
    event["requestObject"]["status"] |= {"replicas": 3, "updatedReplicas": 3}
    [write] = [write for write in check(events).details.unexplained_writes if not write.doubt]
    assert [(each.field, each.reference) for each in write.differences] == [("status.updatedReplicas", "at most 2")]


def publish(log, resource, name, address, port=80):
    """Add an update of Endpoints or of a slice that lists the old pod, and return its place."""
    endpoint = {"targetRef": {"kind": "Pod", "namespace": "n", "name": "old", "uid": "old"}}
    ports = [{"port": port, "protocol": "TCP"}]
    if resource == ENDPOINTS:
        sender, kind = "endpoint-controller", "Endpoints"
        content = {"subsets": [{"addresses": [endpoint | {"ip": address}], "ports": ports}]}
    else:
        sender, kind = "endpointslice-controller", "EndpointSlice"
        endpoint |= {"addresses": [address], "conditions": {"ready": True, "serving": True}}
        content = {"addressType": "IPv6" if ":" in address else "IPv4", "endpoints": [endpoint], "ports": ports}
    key = Key("n", name)
    stored = [call.response for call in log.calls if (call.resource, call.key) == (resource, key)]
    base = stored[-1]["metadata"]["resourceVersion"] if stored else "1"
    labels = {"kubernetes.io/service-name": name}
    body, response = (make_old(kind, name, revision, labels=labels) | content for revision in (base, str(10 + len(log.calls))))
    log.add(sender, "PUT", resource, key, "", body, response)
    return log.calls[-1].place


def list_suspects(log, **settings):
    deviations = explain_writes(log.calls, Settings(edges=Edges(1000), **settings)).deviations
    suspects = [deviation for deviation in deviations if deviation.status is Status.UNEXPLAINED]
    assert all(deviation.gap for deviation in suspects)
    return [deviation.place for deviation in suspects]


@pytest.mark.parametrize("after_s", [0, 20])
@pytest.mark.parametrize("wrong", range(3))
def test_other_writes_tell_the_address_of_a_pod_that_the_logs_lack(after_s, wrong):
    log = start_log()
    log.now += after_s
    objects = [(ENDPOINTS, "web"), (ENDPOINT_SLICES, "web"), (ENDPOINT_SLICES, "peers")]
    places = [publish(log, *each, "10.9.9.9" if index == wrong else "10.0.0.1") for index, each in enumerate(objects)]
    assert list_suspects(log) == [places[wrong]]


def test_a_pod_may_have_an_address_of_each_family():
    log = start_log()
    publish(log, ENDPOINTS, "web", "10.0.0.1")
    publish(log, ENDPOINT_SLICES, "web", "fd00::1")
    assert list_suspects(log) == []


@pytest.mark.parametrize(("field", "is_excused"), [("podIP", True), ("message", False)])
@pytest.mark.parametrize("after_s", [1, 20])
def test_only_a_write_of_its_address_lets_a_pod_have_two(field, is_excused, after_s):
    log = start_log()
    log.now += 20
    first = publish(log, ENDPOINTS, "web", "10.0.0.1")
    log.add("", "PATCH", PODS, POD, "status", {"status": {field: "10.0.0.2"}})
    log.now += after_s
    second = publish(log, ENDPOINT_SLICES, "web", "10.0.0.2")
    assert list_suspects(log) == ([] if is_excused else [first, second])


@pytest.mark.parametrize(("disturbances", "is_excused"), [([1020], True), ([], False)])
def test_a_cache_that_a_disturbance_has_held_back_does_not_dispute_the_new_address(disturbances, is_excused):
    log = start_log()
    log.now += 20
    log.add("", "PATCH", PODS, POD, "status", {"status": {"podIP": "10.0.0.2"}})
    log.now += 30
    publish(log, ENDPOINTS, "web", "10.0.0.1")
    log.now += 60
    current = publish(log, ENDPOINTS, "web", "10.0.0.2")
    assert (current not in list_suspects(log, disturbances=disturbances)) == is_excused


@pytest.mark.parametrize(("address", "port"), [("10.0.0.2", 80), ("10.0.0.1", 81)])
@pytest.mark.parametrize(("common_time", "is_excused"), [((1100, inf), True), ((1000, 1100), True), ((1000, inf), False)])
def test_a_pod_or_a_service_may_change_while_the_log_of_one_api_server_is_missing(address, port, common_time, is_excused):
    log = start_log()
    log.now += 20
    publish(log, ENDPOINTS, "web", "10.0.0.1")
    log.now += 200
    publish(log, ENDPOINTS, "web", address, port)
    assert (list_suspects(log, common_time=common_time) == []) == is_excused


@pytest.mark.parametrize(
    ("sender", "custom"), [("", []), ("endpointslicemirroring-controller", []), ("endpoint-controller", ["endpoint-controller"])]
)
def test_endpoints_that_no_built_in_controller_has_derived_from_a_pod_dispute_no_address(sender, custom):
    log = start_log()
    log.now += 20
    derived = publish(log, ENDPOINT_SLICES, "web", "10.0.0.1")
    publish(log, ENDPOINTS if custom else ENDPOINT_SLICES, "own", "10.0.0.2")
    log.calls[-1].sender = sender
    assert derived not in list_suspects(log, custom=custom)


def test_a_later_update_of_a_service_does_not_excuse_a_port():
    log = start_log()
    log.now += 3
    publish(log, ENDPOINTS, "web", "10.0.0.1")
    log.now += 1
    changed = publish(log, ENDPOINTS, "web", "10.0.0.1", port=81)
    log.now += 20
    service = {"spec": {"selector": {"app": "web"}, "ports": [{"port": 82, "targetPort": 82, "protocol": "TCP"}]}}
    versions = [make_old("Service", "web", revision) | service for revision in ("2", "99")]
    log.add("", "PUT", SERVICES, Key("n", "web"), "", *versions)
    assert changed in list_suspects(log)


def test_an_eviction_does_not_remove_a_pod_whose_phase_is_only_guessed():
    """A snapshot adds the state of each written pod at the start of the logs, with the later values for its unknown fields."""
    log = start_log()
    ended = {"status": {"phase": "Succeeded"}}
    log.add("", "POST", PODS, POD, "eviction", {"metadata": {"name": "old"}})
    deletion = {"deletionTimestamp": timestamp(log.now + 30), "deletionGracePeriodSeconds": 30}
    log.add("", "PATCH", PODS, POD, "status", ended, make_pod("old", "90", **deletion) | ended)
    guess = make_pod("old", "0") | ended
    read = Call(~0, "", "GET", PODS, POD, "", None, 200, guess, 1000, 1000)
    origin = Version(read, -inf, -inf, 0, 4.5, guess, NO_START, frozenset([PHASE]))
    for start in None, Summary({(PODS, POD): origin}, set(), []):
        store = Store(log.calls, Settings(edges=Edges(1000)), start)
        evicted = store.list_versions(PODS, POD)[-2].knowledge
        assert evicted.has(DELETION)
        assert evicted.value["metadata"]["deletionTimestamp"] == deletion["deletionTimestamp"]
        assert not evicted.has(PHASE)
        assert not store.has_unknown_change("n", 1000, inf)
