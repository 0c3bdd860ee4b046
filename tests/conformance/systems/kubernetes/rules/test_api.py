"""The rules about the API server, in cases of real clusters that no script has."""

import json

import pytest

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.impl.apiserver.messages import Request


def make(name, namespace="shop", **parts):
    return {"metadata": {"name": name, "namespace": namespace, "uid": f"{namespace}/{name}"}} | parts


def check(rule, *created):
    history = History()
    for kind, value in created:
        history.observed = history.count
        history.add(write := Write("admin", kind, None, value))
    return rule.holds(write, history)


@pytest.mark.parametrize(
    ("namespace", "spec", "is_exceeded"), [("shop", {}, True), ("other", {}, False), ("shop", {"scopes": ["Terminating"]}, False)]
)
def test_a_quota_limits_the_pods_of_its_namespace_and_scope(namespace, spec, is_exceeded):
    quota = make("quota", spec=spec, status={"hard": {"limits.memory": "1Gi"}})
    sized = {"containers": [{"resources": {"limits": {"memory": "600M"}}}]}
    pods = ("pods", make("one", namespace, spec=sized)), ("pods", make("two", spec=sized))
    assert (check(api.quotas_are_kept, ("resourcequotas", quota), *pods) not in (True, None)) == is_exceeded


def test_the_second_address_of_a_service_is_unique_too():
    external = "services", make("external", spec={"type": "ExternalName", "clusterIP": ""})
    first, second = (("services", make(name, spec={"clusterIPs": [f"10.0.0.{name}", "fd00::1"]})) for name in "12")
    assert check(api.addresses_are_unique, external, first) is True
    assert check(api.addresses_are_unique, external, first, second).got == "fd00::1, which shop/1 has"


@pytest.mark.parametrize(("finalizer", "is_right"), [("foregroundDeletion", True), ("example.com/hold", False)])
def test_only_a_second_deletion_adds_a_finalizer(finalizer, is_right):
    old = {"metadata": {"name": "web", "deletionTimestamp": "2026-01-01T00:00:00Z"}}
    new = {"metadata": old["metadata"] | {"finalizers": [finalizer]}}
    assert bool(api.deletions_are_final.holds(Write("admin", "replicasets", old, new), History())) == is_right


@pytest.mark.parametrize(
    ("options", "dropped"),
    [
        ({}, []),
        ({"propagationPolicy": None}, []),
        ({"propagationPolicy": "Background"}, ["orphan", "foregroundDeletion"]),
        ({"propagationPolicy": "Foreground"}, ["orphan"]),
        ({"propagationPolicy": "Orphan"}, ["foregroundDeletion"]),
        ({"orphanDependents": True}, ["foregroundDeletion"]),
        ({"orphanDependents": False}, ["orphan", "foregroundDeletion"]),
    ],
)
def test_a_deletion_drops_only_the_finalizers_of_other_policies(options, dropped):
    request = Request("DELETE", "/api/v1/namespaces/shop/configmaps/map", body=json.dumps(options).encode())
    for finalizer in "orphan", "foregroundDeletion", "example.com/hold":
        removal = Write("admin", "configmaps", {"metadata": {"name": "map", "finalizers": [finalizer]}}, None, request)
        assert bool(api.deletions_wait.holds(removal, History())) == (finalizer in dropped)


@pytest.mark.parametrize(
    ("method", "body", "is_right"),
    [
        ("PUT", {"metadata": {"resourceVersion": "7"}}, True),
        ("PUT", {"metadata": {"resourceVersion": "6"}}, False),
        ("PUT", {"metadata": {"resourceVersion": "0", "uid": "map"}}, True),
        ("PUT", {"metadata": {"resourceVersion": "0", "uid": "former"}}, False),
        ("DELETE", {"preconditions": {"resourceVersion": "0"}}, False),
    ],
)
def test_the_version_0_lifts_only_the_version_precondition_of_an_update(method, body, is_right):
    request = Request(method, "/api/v1/namespaces/shop/configmaps/map", body=json.dumps(body).encode())
    old = {"metadata": {"name": "map", "uid": "map", "resourceVersion": "7"}}
    write = Write("admin", "configmaps", old, old | {"data": {}} if method == "PUT" else None, request)
    assert bool(api.preconditions_are_kept.holds(write, History())) == is_right


@pytest.mark.parametrize(("uid", "is_revived"), [("shop/map", True), ("other", False)])
def test_a_removed_object_does_not_come_back(uid, is_revived):
    history = History()
    first = make("map")
    for old, new in (None, first), (first, None), (None, {"metadata": first["metadata"] | {"uid": uid}}):
        history.add(write := Write("admin", "configmaps", old, new))
    assert (api.no_update_is_lost.holds(write, history) is not None) == is_revived
