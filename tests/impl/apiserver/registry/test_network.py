"""Ingresses and their classes."""

import pytest

from tests.impl.apiserver.client import rejections

INGRESSES = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
CLASSES = "/apis/networking.k8s.io/v1/ingressclasses"
BACKEND = {"service": {"name": "web", "port": {"number": 80}}}


def of_path(**fields):
    path = {"path": "/", "pathType": "Prefix", "backend": BACKEND} | fields
    return {"rules": [{"http": {"paths": [path]}}]}


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (of_path(), ""),
        ({}, "spec Invalid"),
        ({"rules": [{"host": "10.0.0.1"}, {"host": "a.*.b"}]}, "spec.rules[0].host Invalid, spec.rules[1].host Invalid"),
        ({"rules": [{"host": "*.example.com", "http": {}}]}, "spec.rules[0].http.paths Required"),
        (of_path(pathType=None), "spec.rules[0].http.paths[0].pathType Required"),
        (of_path(path="a//b"), "spec.rules[0].http.paths[0].path Invalid"),
        (of_path(path="", pathType="ImplementationSpecific"), ""),
        (of_path(pathType="X"), "spec.rules[0].http.paths[0].pathType NotSupported"),
        ({"defaultBackend": {}}, "spec.defaultBackend Invalid"),
        ({"defaultBackend": {"service": {"name": "web"}}}, "spec.defaultBackend Required"),
        (
            {"defaultBackend": {"service": {"port": {"name": "A"}}}},
            "spec.defaultBackend.service.name Required, spec.defaultBackend.service.port.name Invalid",
        ),
        ({"defaultBackend": {"resource": {"kind": "X"}}}, "spec.defaultBackend.resource.name Required"),
        (
            {"defaultBackend": BACKEND, "tls": [{"hosts": ["A"], "secretName": "B"}]},
            "spec.tls[0].hosts[0] Invalid, spec.tls[0].secretName Invalid",
        ),
    ],
)
def test_ingresses(spec, expected):
    assert rejections(INGRESSES, {"spec": spec}) == expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"controller": "example.com/nginx"}, ""),
        ({}, "spec.controller Required"),
        ({"controller": "nginx"}, "spec.controller Invalid"),
        ({"controller": "a.b/c", "parameters": {"kind": "K"}}, "spec.parameters.name Required"),
        (
            {"controller": "a.b/c", "parameters": {"kind": "K", "name": "n", "scope": "Namespace"}},
            "spec.parameters.namespace Required",
        ),
    ],
)
def test_classes(spec, expected):
    assert rejections(CLASSES, {"spec": spec}) == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ({"addressType": "IPv4", "endpoints": [{"addresses": ["10.0.0.1"], "hints": {"forZones": [{"name": "a"}]}}]}, ""),
        ({"addressType": "FQDN", "endpoints": [{"addresses": ["a.example.", "a"]}]}, "endpoints[0].addresses[1] Invalid"),
        ({"addressType": "IPv6", "endpoints": [{"addresses": ["10.0.0.1"]}]}, "endpoints[0].addresses Invalid"),
        ({"addressType": "IPv6", "endpoints": [{"addresses": ["::ffff:10.0.0.1"]}]}, "endpoints[0].addresses[0] Invalid"),
        (
            {"addressType": "IPv4", "endpoints": [{"nodeName": "", "hints": {"forNodes": [{"name": "a"}] * 2}}]},
            "endpoints[0].addresses Required, endpoints[0].hints.forNodes[1].name Duplicate, endpoints[0].nodeName Invalid",
        ),
        ({"addressType": "IPv4", "endpoints": [{"addresses": ["10.0.0.1"]}] * 1001}, "endpoints TooMany"),
        (
            {"ports": [{"name": "A", "protocol": "X"}, {}, {"appProtocol": ""}]},
            "addressType Required, ports[0].name Invalid, ports[0].protocol NotSupported, ports[2].appProtocol Invalid, "
            "ports[2].name Duplicate",
        ),
    ],
)
def test_slices(value, expected):
    assert rejections("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", value) == expected


@pytest.mark.parametrize(
    ("subset", "expected"),
    [
        ({"addresses": [{"ip": "10.0.0.1", "nodeName": "n"}], "ports": [{"port": 1}]}, ""),
        ({}, "subsets[0] Required"),
        (
            {"addresses": [{"ip": "127.0.0.1", "nodeName": ""}], "ports": [{"port": 1}, {"name": "b"}]},
            "subsets[0].addresses[0].ip Invalid, subsets[0].addresses[0].nodeName Invalid, subsets[0].ports[0].name Required, "
            "subsets[0].ports[1].port Invalid",
        ),
    ],
)
def test_endpoints(subset, expected):
    assert rejections("/api/v1/namespaces/default/endpoints", {"subsets": [subset]}) == expected


def block(cidr, *others):
    return {"ingress": [{"from": [{"ipBlock": {"cidr": cidr, "except": [*others]}}]}]}


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({}, ""),
        (block("10.0.0.0/8", "10.1.0.0/16"), ""),
        (block("10.0.0.0/8", "10.0.0.0/8", "11.0.0.0/9"), "0.ipBlock.except[0] Invalid, 0.ipBlock.except[1] Invalid"),
        (block("10.0.0.1/8"), "0.ipBlock.cidr Invalid"),
        (block(""), "0.ipBlock.cidr Required"),
        ({"ingress": [{"from": [{}]}]}, "0 Required"),
        ({"ingress": [{"from": [{"podSelector": {}, "ipBlock": {"cidr": "10.0.0.0/8"}}]}]}, "0 Forbidden"),
        ({"egress": [{"ports": [{"port": 80, "endPort": 90}, {"port": "web"}]}]}, ""),
        (
            {"egress": [{"ports": [{"port": 80, "endPort": 70}, {"endPort": 90}, {"port": "-", "protocol": "X"}]}]},
            "spec.egress[0].ports[0].endPort Invalid, spec.egress[0].ports[1].endPort Invalid, "
            "spec.egress[0].ports[2].port Invalid, spec.egress[0].ports[2].protocol NotSupported",
        ),
        ({"policyTypes": ["X"]}, "spec.policyTypes[0] NotSupported"),
        ({"policyTypes": ["Ingress"] * 3}, "spec.policyTypes Invalid"),
    ],
)
def test_policies(spec, expected):
    found = rejections("/apis/networking.k8s.io/v1/namespaces/default/networkpolicies", {"spec": spec})
    assert found.replace("spec.ingress[0].from[0]", "0") == expected
