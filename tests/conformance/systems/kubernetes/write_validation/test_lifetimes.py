"""Collections whose reason a later state refutes. The oracle is the lifetime of the node or owner, which each test chooses."""

from math import inf

import pytest

from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Status
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Settings, Sighting
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.impl.client.requests import NODES, PODS, REPLICA_SETS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key
from tests.conformance.systems.kubernetes.write_validation.test_unseen import POD, delete_pod, make_pod, start_log

COLLECTOR = "pod-garbage-collector"
NODE = Key("", "a")
OWNER = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "web", "controller": True}


def make_metadata(name, created, **fields):
    return {"name": name, "uid": name, "resourceVersion": "95", "creationTimestamp": timestamp(created)} | fields


def mark_pod(log, name="old", created=0, **patched):
    mark = {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByPodGC", "lastTransitionTime": timestamp(log.now)}
    status = {"phase": "Failed", "conditions": [mark]}
    pod = make_pod(name, "90") | {"status": status}
    pod["metadata"]["creationTimestamp"] = timestamp(created)
    log.add(COLLECTOR, "PATCH", PODS, Key("n", name), "status", {"metadata": {"uid": name} | patched, "status": status}, pod)


def list_violated(log, sightings=None, **settings):
    account = explain_writes(log.calls, Settings(edges=Edges(1000), sightings=sightings or {}, **settings))
    return [write.deleted for write in account.deviations if write.status is Status.UNEXPLAINED and not write.gap]


def sight_node(created, revision=100, time=-inf):
    return {(NODES, NODE): [Sighting(make_metadata("a", created), revision, time)]}


@pytest.mark.parametrize(
    ("sightings", "is_wrong"),
    [
        (sight_node(500), True),
        (sight_node(500, revision=0, time=9000), True),
        (sight_node(500, revision=80, time=1900), False),  # The snapshot is older than the write.
        (sight_node(2100), False),  # The node has registered again.
        (sight_node(1990), False),  # It has done so just after the collector has missed it.
        (sight_node(1920), False),  # Its admission and the collector's rate limit may have taken the time in between.
        ({}, False),
    ],
)
def test_a_pod_is_collected_only_if_its_node_was_absent(sightings, is_wrong):
    log = start_log()
    log.now = 2000
    mark_pod(log)
    assert list_violated(log, sightings) == ["pods n/old"] * is_wrong


def test_a_later_response_shows_the_node_too():
    log = start_log()
    log.now = 2000
    mark_pod(log)
    log.now += 30
    node = {"apiVersion": "v1", "kind": "Node", "metadata": make_metadata("a", 500), "spec": {}, "status": {}}
    log.add("", "PATCH", NODES, NODE, "status", {"status": {}}, node)
    assert list_violated(log) == ["pods n/old"]


def test_a_sweep_may_outlast_the_absence_of_its_node():
    log = start_log()
    log.now = 2000
    for number in range(60):
        mark_pod(log, f"pod-{number}")
        log.now += 4
    assert not list_violated(log, sight_node(2001))


@pytest.mark.parametrize(("pod_created", "is_wrong"), [(0, False), (510, False), (900, True)])
def test_only_the_age_of_the_pod_dates_a_sweep_from_before_the_logs(pod_created, is_wrong):
    log = start_log()
    mark_pod(log, created=pod_created)
    assert list_violated(log, sight_node(500)) == ["pods n/old"] * is_wrong


def test_nothing_is_proven_by_differing_clocks_a_restored_node_or_a_namesake_of_the_pod():
    def record(*, is_deleted=False, **patched):
        log = start_log()
        if is_deleted:
            log.add("", "DELETE", NODES, NODE, "", {})
        log.now = 2000
        mark_pod(log, **patched)
        return log

    assert list_violated(record(), sight_node(500))
    assert not list_violated(record(), sight_node(500), lack="the clocks of the API servers differ")
    assert not list_violated(record(is_deleted=True), sight_node(500))
    assert not list_violated(record(uid=None), sight_node(500))


@pytest.mark.parametrize(
    ("fields", "revision", "is_wrong"),
    [({}, 100, True), ({}, 80, False), ({"uid": "successor"}, 100, False), ({"deletionTimestamp": timestamp(1990)}, 100, False)],
)
def test_a_snapshot_refutes_a_deletion_that_the_unknown_owner_would_explain(fields, revision, is_wrong):
    log = start_log()
    pod = make_pod("old", "20", ownerReferences=[OWNER])
    log.add("", "POST", PODS, POD, "", pod, pod)
    log.now = 2000
    options = {"preconditions": {"uid": "old", "resourceVersion": "20"}, "propagationPolicy": "Background"}
    delete_pod(log, "generic-garbage-collector", options, ownerReferences=[OWNER])
    assert explain_writes(log.calls, Settings(edges=Edges(1000))).counts["generic-garbage-collector", Status.EXPLAINED] == 1
    sighting = Sighting(make_metadata("web", 0, **fields), revision, -inf)
    assert list_violated(log, {(REPLICA_SETS, Key("n", "web")): [sighting]}) == ["pods n/old"] * is_wrong
