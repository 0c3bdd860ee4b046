"""The rules about disruption budgets and endpoints, in cases of real clusters that no script has."""

import pytest

from kubeproof.conformance.systems.kubernetes.rules import readiness
from kubeproof.impl.apiserver.messages import Request
from tests.conformance.systems.kubernetes.rules.clusters import Cluster, changed, make, owned_by

WEB = {"app": "web"}
READY = {"conditions": [{"type": "Ready", "status": "True"}]}


def evict(cluster, pod):
    return cluster.write("alice", pod, None, request=Request("POST", "/api/v1/namespaces/shop/pods/p/eviction"))


def start(workload, **limit):
    cluster = Cluster(readiness)
    pods = [make("Pod", name, {"labels": WEB} | owned_by(workload), status=READY) for name in "pqr"]
    cluster.put(workload, *pods, make("PodDisruptionBudget", "web", spec={"selector": {"matchLabels": WEB}} | limit))
    cluster.settle()
    return cluster, pods


def test_a_budget_counts_the_replicas_of_a_custom_workload():
    cluster, pods = start(make("Rollout", "web", spec={"replicas": 3}), maxUnavailable=1)
    assert evict(cluster, pods[0]) == {}
    assert "shop/web: expected at least 2 healthy pods, got 1" in evict(cluster, pods[1])["budgets_are_kept"]


def test_a_workload_without_known_replicas_is_no_violation():
    cluster, pods = start(make("Rollout", "web", spec={"size": 3}), maxUnavailable=1)
    assert evict(cluster, pods[0]) == {}


@pytest.mark.parametrize("is_settled", [False, True])
def test_the_budget_may_lack_a_recent_scaling(is_settled):
    workload = make("ReplicaSet", "web", spec={"replicas": 3})
    cluster, pods = start(workload, maxUnavailable=1)
    cluster.put(changed(workload, spec={"replicas": 5}))
    if is_settled:
        cluster.settle()
    assert bool(evict(cluster, pods[0])) == is_settled


@pytest.mark.parametrize("publishes", [False, True])
def test_an_unready_pod_is_listed_only_if_the_service_publishes_it(publishes):
    cluster = Cluster(readiness)
    labels = {"kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": readiness.SLICE_MANAGERS[0]}
    cluster.put(
        make("Service", "web", spec={"selector": WEB, "ipFamilies": ["IPv6", "IPv4"], "publishNotReadyAddresses": publishes}),
        make("Pod", "p", {"labels": WEB}, status={"podIPs": [{"ip": "10.0.0.1"}, {"ip": "fd00::1"}]}),
        make("EndpointSlice", "web-1", {"labels": labels}, addressType="IPv6", endpoints=[{"addresses": ["fd00::1"]}]),
    )
    cluster.put(make("Endpoints", "web", subsets=[{"addresses": [{"ip": "fd00::1"}]}]), kind="endpoints")
    assert [*cluster.converge()] == ([] if publishes else ["endpoints_are_ready_pods"])


@pytest.mark.parametrize("is_orphaned", [False, True])
def test_a_service_without_a_selector_does_not_answer_for_an_orphaned_slice(is_orphaned):
    cluster = Cluster(readiness)
    service = make("Service", "web", spec={})
    labels = {"kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": readiness.SLICE_MANAGERS[0]}
    metadata = {"labels": labels} | ({} if is_orphaned else owned_by(service))
    cluster.put(service, make("EndpointSlice", "web-1", metadata, addressType="IPv4", endpoints=[{"addresses": ["10.0.0.1"]}]))
    assert [*cluster.converge()] == ([] if is_orphaned else ["endpoints_are_ready_pods"])


@pytest.mark.parametrize(("is_lock", "is_mirrored"), [(False, True), (False, False), (True, False)])
def test_addresses_of_any_family_are_mirrored_unless_they_are_in_a_lock(is_lock, is_mirrored):
    cluster = Cluster(readiness)
    metadata = {"annotations": {"control-plane.alpha.kubernetes.io/leader": "{}"}} if is_lock else {}
    endpoints = make("Endpoints", "web", metadata, subsets=[{"addresses": [{"ip": "fd00::1"}]}])
    cluster.put(make("Service", "web", spec={"ipFamilies": ["IPv4"]}))
    cluster.put(endpoints, kind="endpoints")
    if is_mirrored:
        labels = {"kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": readiness.SLICE_MANAGERS[1]}
        metadata = {"labels": labels} | owned_by(endpoints)
        cluster.put(make("EndpointSlice", "web-1", metadata, addressType="IPv6", endpoints=[{"addresses": ["fd00::1"]}]))
    assert [*cluster.converge()] == ([] if is_lock or is_mirrored else ["endpoints_are_ready_pods"])
