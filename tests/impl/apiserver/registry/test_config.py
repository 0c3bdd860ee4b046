"""Kinds that configure a namespace or the cluster."""

from base64 import b64encode

import pytest

from tests.impl.apiserver.client import Client, causes, in_default, rejections


def encoded(text):
    return b64encode(text.encode()).decode()


@pytest.mark.parametrize(
    ("kind", "data", "expected"),
    [
        ("Opaque", {"a b": ""}, "data[a b] Invalid"),
        ("Opaque", {"a": encoded("x" * 2**20 + "x")}, "data TooLong"),
        ("kubernetes.io/tls", {"tls.crt": ""}, "data[tls.key] Required"),
        ("kubernetes.io/ssh-auth", {"ssh-privatekey": ""}, "data[ssh-privatekey] Required"),
        ("kubernetes.io/basic-auth", {"a": ""}, "data[password] Required, data[username] Required"),
        ("kubernetes.io/basic-auth", {"password": ""}, ""),
        ("kubernetes.io/dockerconfigjson", {".dockerconfigjson": encoded("[]")}, "data[.dockerconfigjson] Invalid"),
        ("kubernetes.io/dockercfg", {".dockercfg": encoded("{}")}, ""),
        ("kubernetes.io/service-account-token", {}, "metadata.annotations[kubernetes.io/service-account.name] Required"),
        ("example.com/any", {}, ""),
    ],
)
def test_secrets(kind, data, expected):
    assert rejections(in_default("secrets"), {"type": kind, "data": data}) == expected


@pytest.mark.parametrize(
    ("limit", "expected"),
    [
        ({"type": "Container", "max": {"cpu": "1"}}, ""),
        ({"type": "X"}, "type Invalid"),
        ({"type": "Pod", "default": {"cpu": "1"}, "max": {"pods": "1"}}, "default Forbidden, max[pods] Invalid"),
        ({"type": "PersistentVolumeClaim"}, "limits Required"),
        ({"type": "example.com/x", "min": {"storage": "2"}, "max": {"storage": "1"}}, "min[storage] Invalid"),
        (
            {"type": "Container", "default": {"example.com/gpu": "2"}, "defaultRequest": {"example.com/gpu": "1"}},
            "defaultRequest[example.com/gpu] Invalid",
        ),
        (
            {"type": "Container", "min": {"cpu": "1"}, "max": {"cpu": "2"}, "maxLimitRequestRatio": {"cpu": "3"}},
            "maxLimitRequestRatio[cpu] Invalid",
        ),
    ],
)
def test_limits(limit, expected):
    assert rejections(in_default("limitranges"), {"spec": {"limits": [limit]}}).replace("spec.limits[0].", "") == expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"hard": {"pods": "1", "count/deployments.apps": "2", "hugepages-2Mi": "4Mi"}}, ""),
        ({"hard": {"x": "1", "pods": "-1", "services": "1500m"}}, "hard[pods] Invalid, hard[services] Invalid, hard[x] Invalid"),
        ({"hard": {"services": "1"}, "scopes": ["Terminating"]}, "scopes Invalid"),
        ({"scopes": ["BestEffort", "NotBestEffort"]}, "scopes Invalid"),
        ({"scopeSelector": {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In"}]}}, "E.values Required"),
        (
            {"scopeSelector": {"matchExpressions": [{"scopeName": "BestEffort", "operator": "In", "values": ["a"]}]}},
            "E.operator Invalid",
        ),
        (
            {"hard": {"pods": "1"}, "scopeSelector": {"matchExpressions": [{"scopeName": "X", "operator": "Exists"}]}},
            "E.scopeName Invalid",
        ),
    ],
)
def test_quotas(spec, expected):
    found = rejections(in_default("resourcequotas"), {"spec": spec})
    assert found.replace("spec.", "").replace("scopeSelector.matchExpressions", "E") == expected


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"value": 5}, ""),
        ({"value": 1_000_000_001}, "value Forbidden"),
        ({"value": 5, "preemptionPolicy": "X"}, "preemptionPolicy NotSupported"),
        ({"value": 5, "metadata": {"name": "system-x"}}, "metadata.name Forbidden"),
    ],
)
def test_priority_classes(fields, expected):
    assert rejections("/apis/scheduling.k8s.io/v1/priorityclasses", fields) == expected


@pytest.mark.parametrize(
    ("path", "value", "expected"),
    [
        ("/finalize", {"spec": {"finalizers": ["a", "example.com/b", "-/c"]}}, {"spec.finalizers[0]", "spec.finalizers[2]"}),
        ("/status", {"status": {"phase": "Terminating"}}, {"status.Phase"}),
        ("", {"spec": {"finalizers": []}, "status": {"phase": "Terminating"}}, set()),
    ],
)
def test_changes_of_namespaces(path, value, expected):
    client = Client()
    namespace = client.create("a", "/api/v1/namespaces")
    code, answer = client.send("PUT", f"/api/v1/namespaces/a{path}", namespace | value)
    assert code == 200 if not expected else {field for field, _ in causes(answer)} == expected


@pytest.mark.parametrize(
    ("fields", "change", "expected"),
    [
        ({"podCIDR": "10.0.0.0/24"}, {"podCIDR": "10.0.1.0/24"}, {"spec.podCIDRs"}),
        ({}, {"podCIDRs": ["10.0.1.0/24"], "providerID": "x://1"}, set()),
        ({"providerID": "x://1"}, {"providerID": "x://2"}, {"spec.providerID"}),
        ({}, {"taints": [{"key": "a", "effect": "X"}]}, {"metadata.taints[0].effect"}),
    ],
)
def test_changes_of_nodes(fields, change, expected):
    client = Client()
    node = client.create("a", "/api/v1/nodes", spec=fields)
    code, answer = client.send("PUT", "/api/v1/nodes/a", node | {"spec": change})
    assert code == 200 if not expected else {field for field, _ in causes(answer)} == expected
