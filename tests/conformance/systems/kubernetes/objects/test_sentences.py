"""Steps as sentences. The requests go to the reference API server, so responses and changes are real ones."""

from random import Random
from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.objects.sentences import (
    Clause,
    Target,
    compose_sentence,
    describe_object_change,
    describe_write_request,
)
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import NODES, POD_DISRUPTION_BUDGETS, PODS, REPLICA_SETS, SERVICE_ACCOUNTS

pytestmark = pytest.mark.fast

LABELS = {"app": "web"}
SPEC = {"containers": [{"name": "web", "image": "web:1"}]}
POD, SET, NODE = PODS.path("default", "web-1"), REPLICA_SETS.path("default", "web"), NODES.path("", "node-1")
READY = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}


@pytest.fixture
def server() -> Alone:
    server = Alone(lambda: "2026-01-01T00:00:00Z", Random(0))
    server.handle(requests.create(SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": "default"}}))
    template = {"metadata": {"labels": LABELS}, "spec": SPEC}
    for resource, name, spec in (
        (PODS, "web-1", SPEC),
        (REPLICA_SETS, "web", {"selector": {"matchLabels": LABELS}, "template": template}),
        (POD_DISRUPTION_BUDGETS, "web", {"selector": {"matchLabels": LABELS}, "minAvailable": 1}),
        (NODES, "node-1", {}),
    ):
        value = {"metadata": {"name": name, "labels": LABELS}, "spec": spec}
        assert server.handle(requests.create(resource.path("" if resource is NODES else "default"), value)).code == 201
    return server


def said(server: Alone, request: Request) -> str:
    before = server.handle(requests.get(request.path.removesuffix("/status")))
    write = describe_write_request(
        request, server.handle(request), before.body if before.code == 200 and request.method != "POST" else None
    )
    assert write is not None
    return compose_sentence("it", [write]).removeprefix("it ")


@pytest.mark.parametrize(
    ("request_", "text"),
    [
        (requests.create(PODS.path("default"), {"metadata": {"name": "web-2"}, "spec": SPEC}), "creates pod web-2"),
        (requests.create(f"{POD}/binding", {"metadata": {"name": "web-1"}, "target": {"name": "n"}}), "binds pod web-1 to n"),
        (requests.create(f"{POD}/eviction", {"metadata": {"name": "web-1"}}), "evicts pod web-1"),
        (Request("DELETE", POD), "deletes pod web-1"),
        (requests.delete_all(PODS.path("default")), "deletes all Pods in default"),
        (requests.merge(f"{POD}/status", READY), "marks pod web-1 ready"),
        (requests.merge(SET, {"spec": {"replicas": 3}}), "scales ReplicaSet web from 1 to 3"),
        (requests.merge(f"{SET}/scale", {"spec": {"replicas": 3}}), "scales ReplicaSet web to 3"),
        (
            requests.merge(SET, {"spec": {"replicas": 3, "minReadySeconds": 5}}),
            "scales ReplicaSet web from 1 to 3 (spec.minReadySeconds: none -> 5)",
        ),
        (requests.merge(f"{SET}/status", {"status": {"replicas": 1}}), "updates the status of ReplicaSet web (replicas: 0 -> 1)"),
        (requests.merge(NODE, {"spec": {"unschedulable": True}}), "cordons Node node-1"),
        (requests.merge(SET, {"metadata": {"finalizers": ["a.io/b"]}}), "adds finalizer a.io/b to ReplicaSet web"),
        (
            requests.patch(POD, "", {"metadata": {}, "spec": {"containers": [{"name": "web", "image": "web:2"}]}}),
            "updates pod web-1 (spec.containers.web.image: web:1 -> web:2)",
        ),
        (
            Request("DELETE", PODS.path("shop", "db")),
            'tries to delete pod shop/db, which is rejected: pods "db" not found',
        ),
        (
            requests.merge(SET, {"metadata": {"resourceVersion": "1"}}),
            "tries to update ReplicaSet web, which is rejected: its resourceVersion is outdated",
        ),
    ],
)
def test_a_request_is_worded(server: Alone, request_: Request, text: str) -> None:
    assert said(server, request_) == text


def test_a_rejected_eviction_names_the_budget(server: Alone) -> None:
    server.handle(requests.merge(f"{POD}/status", READY))
    text = said(server, requests.create(f"{POD}/eviction", {"metadata": {"name": "web-1"}}))
    assert text.startswith("tries to evict pod web-1, which is rejected: The disruption budget web ")


def test_a_read_is_no_write() -> None:
    assert describe_write_request(requests.get(POD)) is None


def test_a_custom_resource_has_the_kind_of_its_body_or_its_plural() -> None:
    path = "/apis/example.com/v1/namespaces/default/databases"
    created = requests.create(path, {"kind": "Database", "metadata": {"generateName": "db-"}})
    assert describe_write_request(created) == Clause("create", Target("Database", "db-*"))
    assert describe_write_request(Request("PATCH", f"{path}/db", body=b"[]"), Response(500, "no")) == Clause(
        "update", Target("databases", "db"), rejection="status 500"
    )


def value(kind: str, metadata: dict[str, Any] | None = None, **spec: Any) -> dict[str, Any]:
    return {"kind": kind, "metadata": {"name": "a", **(metadata or {})}, "spec": spec}


@pytest.mark.parametrize(
    ("before", "after", "text"),
    [
        (value("Pod"), value("Pod", nodeName="n"), "binds pod a to n"),
        (value("Pod"), value("Pod", {"deletionTimestamp": "now"}), "deletes pod a"),
        (value("Pod", {"deletionTimestamp": "now"}), None, "removes pod a"),
        (value("Pod"), value("Pod", {"ownerReferences": [{"kind": "Job", "name": "j"}]}), "adopts pod a for Job j"),
        (
            value("PersistentVolumeClaim"),
            value("PersistentVolumeClaim", {"ownerReferences": [{"kind": "Pod", "name": "p"}]}),
            "makes pod p the owner of PersistentVolumeClaim a",
        ),
        (value("Node"), value("Node", taints=[{"key": "k", "effect": "NoExecute"}]), "taints Node a with k:NoExecute"),
        (value("Lease", holderIdentity="x"), value("Lease", holderIdentity="y"), "acquires Lease a"),
        (value("Lease", holderIdentity="x"), value("Lease", holderIdentity="x", renewTime="now"), "renews Lease a"),
        (value("Lease", holderIdentity="x"), value("Lease"), "releases Lease a"),
        (
            value("X"),
            value("X", a=1, b=2, c=3, d=4),
            "updates X a (spec.a: none -> 1, spec.b: none -> 2, spec.c: none -> 3, 1 more)",
        ),
    ],
)
def test_a_change_is_worded(before: dict[str, Any], after: dict[str, Any] | None, text: str) -> None:
    assert compose_sentence("it", [describe_object_change(before, after)]) == f"it {text}"


def test_a_sentence_has_all_writes() -> None:
    writes = [
        Clause("create", Target("pod", "a")),
        Clause("create", Target("pod", "b")),
        Clause("apply", Target("NetworkPolicy", "c")),
        Clause("create", Target("pod", "d")),
    ]
    assert compose_sentence("it", writes) == "it creates pods a and b, applies NetworkPolicy c, creates pod d"
    assert compose_sentence("it", []) == "it writes nothing"


def test_a_name_with_spaces_stays_whole() -> None:
    writes = [describe_object_change(None, {"kind": "Role", "metadata": {"name": name}}) for name in ("team a", "team b")]
    assert compose_sentence("it", writes) == "it creates Roles team a and team b"
