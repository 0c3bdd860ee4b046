"""The effect that is inferred for a write without a response is the one that the reference API server gives it."""

import json

import pytest

from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.objects.effects import is_final, mark_deleted, start_deletion
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import NAMESPACES, PODS

MARKS = "deletionTimestamp", "deletionGracePeriodSeconds", "generation"


@pytest.mark.parametrize("node", ["", "node"])
@pytest.mark.parametrize("grace_periods", [(None, None), (None, 5), (5, None), (5, 20), (None, 0), (0,), (-3,)])
def test_deletions_of_a_pod(node, grace_periods):
    cluster = Cluster()
    cluster.send(requests.create(NAMESPACES.path(""), {"metadata": {"name": "shop"}}))
    cluster.send(requests.create("/api/v1/namespaces/shop/serviceaccounts", {"metadata": {"name": "default"}}))
    spec = {"nodeName": node, "containers": [{"name": "main", "image": "app"}]}
    pod = cluster.send(requests.create(PODS.path("shop"), {"metadata": {"name": "web"}, "spec": spec})).body
    for grace_s in grace_periods:
        cluster.run_for(1)
        pod = start_deletion(pod, "pods", cluster.now, grace_s)
        cluster.send(Request("DELETE", PODS.path("shop", "web"), body=json.dumps({"gracePeriodSeconds": grace_s}).encode()))
        stored = cluster.send(Request("GET", PODS.path("shop", "web")))
        assert is_final(pod) == (stored.code == 404)
        if not is_final(pod):
            assert [pod["metadata"][mark] for mark in MARKS] == [stored.body["metadata"][mark] for mark in MARKS]


def test_a_grace_period_may_outlast_the_calendar():
    assert mark_deleted({"metadata": {}}, 0, 2**63 - 1)["metadata"]["deletionTimestamp"].startswith("9999")


def test_a_terminating_namespace_has_the_effect_of_its_deletion():
    cluster = Cluster()
    cluster.send(requests.create(NAMESPACES.path(""), {"metadata": {"name": "shop"}}))
    terminating = cluster.send(Request("DELETE", NAMESPACES.path("", "shop"))).body
    assert "deletionTimestamp" in terminating["metadata"]
    assert start_deletion(terminating, "namespaces", cluster.now + 5, None) is terminating
