"""A write that replaces what its sync has read is checked even if it is the first sighting of its object.

The oracles are planted writes, and the same writes where the reference's controllers have a reason to send them.
"""

import json
import re

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.fields import metadata
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    NAMESPACES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
)
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check
from tests.conformance.systems.kubernetes.write_validation.test_fields import CLAIM, prove  # noqa: F401

COLLECTOR = "generic-garbage-collector"


class RunningCluster(AuditedCluster):
    """Its log starts when a workload has been running for a while. Of that, it has only an edit of the workload."""

    def __init__(self, workload):
        super().__init__()
        spec = {"selector": {"matchLabels": {"app": "web"}}, "template": build_template("web", "app:1")}
        self.create(workload, "web", **spec, **{"volumeClaimTemplates": [CLAIM]} if workload == STATEFUL_SETS else {})
        self.run_for(20)
        self.events.clear()
        self.create(SERVICES, "first", ports=[{"port": 80}])
        self.run_for(20)
        self.audit(requests.merge(workload.path(NAMESPACE, "web"), {"metadata": {"labels": {"team": "a"}}}))
        self.run_for(20)

    def find(self, resource):
        [value] = self.send(Request("GET", resource.path(NAMESPACE))).body["items"]
        return value, resource.path(NAMESPACE, value["metadata"]["name"])

    def send_as(self, controller, request):
        """Return the line of the request."""
        self.audit(request._replace(headers=request.headers | {"user-agent": f"kube-controller-manager/{controller}"}))
        return len(self.events)

    def end_log(self):
        self.run_for(20)
        self.create(SERVICES, "last", ports=[{"port": 80}])
        return self.events


def drop_owner(cluster, pod, controller):
    dropped = [{"$patch": "delete", "uid": pod["metadata"]["ownerReferences"][0]["uid"]}]
    patch = {"metadata": {"uid": pod["metadata"]["uid"], "ownerReferences": dropped}}
    request = requests.patch_by_name(PODS.path(NAMESPACE, pod["metadata"]["name"]), patch)
    cluster.audit(request._replace(headers=request.headers | {"user-agent": f"kube-controller-manager/{controller}"}))


def list_proven(events):
    return {write.line: write.what for write in check(events).details.unexplained_writes or () if not write.doubt}


@pytest.mark.parametrize(
    ("workload", "resource", "sender", "reason"),
    [
        (REPLICA_SETS, PODS, "replicaset-controller", "the owner ReplicaSet web, whose selector matches"),
        (STATEFUL_SETS, PODS, "statefulset-controller", "the owner StatefulSet web, whose selector matches"),
        (DEPLOYMENTS, REPLICA_SETS, "deployment-controller", "the owner Deployment web, whose selector matches"),
        (REPLICA_SETS, PODS, COLLECTOR, "the owner ReplicaSet web, which is not deleted"),
    ],
)
def test_a_dependent_is_not_released_without_a_reason(workload, resource, sender, reason):
    cluster = RunningCluster(workload)
    value, path = cluster.find(resource)
    dropped = [{"$patch": "delete", "uid": value["metadata"]["ownerReferences"][0]["uid"]}]
    patch = {"metadata": {"uid": value["metadata"]["uid"], "ownerReferences": dropped}}
    line = cluster.send_as(sender, requests.patch_by_name(path, patch))
    cluster.audit(requests.merge(workload.path(NAMESPACE, "web"), {"metadata": {"labels": {"team": "b"}}}))
    assert reason in list_proven(cluster.end_log())[line]


@pytest.mark.parametrize("is_reverted", [False, True])
def test_a_relabelled_pod_is_released(prove, is_reverted):  # noqa: F811
    cluster = RunningCluster(REPLICA_SETS)
    pod, path = cluster.find(PODS)
    cluster.audit(requests.merge(path, {"metadata": {"labels": {"app": "debug"}}}))
    if is_reverted:
        cluster.audit(requests.merge(path, {"metadata": {"labels": {"app": "web"}}}))
    dropped = [{"$patch": "delete", "uid": pod["metadata"]["ownerReferences"][0]["uid"]}]
    cluster.send_as("replicaset-controller", requests.patch_by_name(path, {"metadata": {"ownerReferences": dropped}}))
    assert prove(cluster.end_log()) == []


@pytest.mark.parametrize("is_masked", [False, True])
def test_a_release_is_not_wrong_if_the_logs_hide_the_new_label(is_masked):
    cluster = RunningCluster(REPLICA_SETS)
    _, path = cluster.find(PODS)
    cluster.audit(requests.merge(path, {"metadata": {"annotations": {"team": "a"}}}))
    cluster.run_for(20)
    position = len(cluster.events)
    cluster.audit(requests.merge(path, {"metadata": {"labels": {"app": "debug"}}}))
    events = cluster.end_log()
    assert events[position + 1]["requestObject"]["metadata"]["ownerReferences"][0]["$patch"] == "delete"
    if is_masked:
        events = json.loads(re.sub(r'"app": "\w+"', '"app": "[REDACTED]"', json.dumps(events)))
    else:
        del events[position]
    assert list_proven(events) == {}


def test_the_response_to_a_release_reveals_a_lost_edit_of_a_new_pod():
    cluster = RunningCluster(REPLICA_SETS)
    cluster.create(REPLICA_SETS, "new", selector={"matchLabels": {"app": "new"}}, template=build_template("new", "app:1"))
    cluster.run_for(20)
    [pod] = cluster.send(Request("GET", PODS.path(NAMESPACE), {"labelSelector": "app=new"})).body["items"]
    cluster.send(requests.merge(PODS.path(NAMESPACE, pod["metadata"]["name"]), {"metadata": {"labels": {"app": "debug"}}}))
    assert check(cluster.end_log()).verdict == "holds"


def test_the_collector_orphans_the_pods_of_a_deleted_owner(prove):  # noqa: F811
    cluster = RunningCluster(REPLICA_SETS)
    cluster.audit(Request("DELETE", REPLICA_SETS.path(NAMESPACE, "web"), body=b'{"propagationPolicy": "Orphan"}'))
    events = cluster.end_log()
    assert any(event["userAgent"].endswith(COLLECTOR) and event["objectRef"]["resource"] == "pods" for event in events)
    assert prove(events) == []


def test_an_orphaning_is_only_suspect_if_its_owner_never_appears_again():
    cluster = RunningCluster(REPLICA_SETS)
    position = len(cluster.events)
    cluster.audit(Request("DELETE", REPLICA_SETS.path(NAMESPACE, "web"), body=b'{"propagationPolicy": "Orphan"}'))
    events = cluster.end_log()
    events[position:] = [event for event in events[position:] if event["objectRef"]["resource"] != "replicasets"]
    [write] = [write for write in check(events).details.unexplained_writes if write.controller == COLLECTOR]
    assert write.status == "unexplained"
    assert write.doubt


@pytest.mark.parametrize("is_deleted", [False, True])
def test_an_orphaning_in_a_new_namespace_is_wrong_only_if_its_owner_appears_again(is_deleted):
    cluster = AuditedCluster()
    cluster.create(REPLICA_SETS, "web", selector={"matchLabels": {"app": "web"}}, template=build_template("web", "app:1"))
    cluster.audit(requests.create(NAMESPACES.path(""), {"metadata": {"name": NAMESPACE}}))  # An excerpt has no rejections.
    cluster.run_for(20)
    position = len(cluster.events)
    if is_deleted:
        cluster.audit(Request("DELETE", REPLICA_SETS.path(NAMESPACE, "web"), body=b'{"propagationPolicy": "Orphan"}'))
    else:
        [pod] = cluster.send(Request("GET", PODS.path(NAMESPACE))).body["items"]
        drop_owner(cluster, pod, COLLECTOR)
    cluster.run_for(20)
    cluster.create(SERVICES, "last", ports=[{"port": 80}])
    events = cluster.events
    events[position:] = [event for event in events[position:] if event["objectRef"]["resource"] != "replicasets"]
    assert ("references_stay" in {each.property for each in check(events).details.violations or ()}) is not is_deleted
    assert any(COLLECTOR in what for what in list_proven(events).values()) is not is_deleted


def count_lookups(monkeypatch, count):
    """Return how many objects are read to find the owners of so many wrongly released pods."""
    cluster = RunningCluster(REPLICA_SETS)
    for name in (f"app-{number}" for number in range(count - 1)):
        position = len(cluster.events)
        cluster.create(REPLICA_SETS, name, selector={"matchLabels": {"app": name}}, template=build_template(name, "app:1"))
        cluster.events[position:] = [event for event in cluster.events[position:] if event["objectRef"]["resource"] != "pods"]
    cluster.run_for(20)
    for pod in cluster.send(Request("GET", PODS.path(NAMESPACE))).body["items"]:
        drop_owner(cluster, pod, "replicaset-controller")
    find = metadata._find_dropped_owners
    list_versions = Store.list_versions
    lookups = []

    def find_counting(*arguments):
        with monkeypatch.context() as patch:
            patch.setattr(Store, "list_versions", lambda *its: lookups.append(its) or list_versions(*its))
            return [*find(*arguments)]

    with monkeypatch.context() as patch:
        patch.setattr(metadata, "_find_dropped_owners", find_counting)
        check(cluster.end_log())
    return len(lookups)


def test_the_work_to_find_dropped_owners_is_linear(monkeypatch):
    few = count_lookups(monkeypatch, 4)
    assert 4 <= few < count_lookups(monkeypatch, 16) <= 5 * few


def test_a_replica_set_does_not_label_its_pods():
    cluster = RunningCluster(REPLICA_SETS)
    _, path = cluster.find(PODS)
    line = cluster.send_as("replicaset-controller", requests.patch_by_name(path, {"metadata": {"labels": {"team": "a"}}}))
    assert "metadata.labels.team" in list_proven(cluster.end_log())[line]


@pytest.mark.parametrize("is_deleted", [False, True])
def test_only_a_deleted_claim_loses_its_protection(prove, is_deleted):  # noqa: F811
    cluster = RunningCluster(STATEFUL_SETS)
    if is_deleted:
        cluster.audit(Request("DELETE", cluster.find(PERSISTENT_VOLUME_CLAIMS)[1]))
    claim, path = cluster.find(PERSISTENT_VOLUME_CLAIMS)
    unprotected = claim | {"metadata": claim["metadata"] | {"finalizers": []}}
    line = cluster.send_as("pvc-protection-controller", requests.replace(path, unprotected))
    assert prove(cluster.end_log()) == ([] if is_deleted else [line])
