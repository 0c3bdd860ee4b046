"""Services: which fields go together."""

import pytest

from tests.impl.apiserver.client import Client, causes, in_default, rejections

SERVICES = in_default("services")
WEB = {"ports": [{"port": 80}]}


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (WEB, ""),
        ({}, "spec.ports Required"),
        ({"clusterIP": "None"}, ""),
        (WEB | {"clusterIP": "None", "type": "NodePort"}, "spec.clusterIPs[0] Invalid"),
        (WEB | {"clusterIPs": ["None", "10.96.0.9"]}, "spec.clusterIPs Invalid"),
        (WEB | {"clusterIP": "::ffff:10.96.0.9"}, "spec.clusterIPs[0] Invalid"),
        (WEB | {"ipFamilies": ["IPv4", "IPv4"]}, "spec.ipFamilies[1] Duplicate"),
        ({"ports": [{"port": 80}, {"port": 80, "name": "a"}]}, "spec.ports[0].name Required, spec.ports[1] Duplicate"),
        (
            {"ports": [{"name": "a", "port": 1, "nodePort": 30000}, {"name": "a", "port": 2, "appProtocol": ""}]},
            "spec.ports[0].nodePort Forbidden, spec.ports[1].appProtocol Invalid, spec.ports[1].name Duplicate",
        ),
        ({"type": "ExternalName", "externalName": "example.com."}, ""),
        ({"type": "ExternalName", "ipFamilyPolicy": "SingleStack"}, "spec.externalName Required, spec.ipFamilyPolicy Forbidden"),
        (WEB | {"sessionAffinity": "ClientIP"}, ""),
        (
            WEB | {"sessionAffinity": "ClientIP", "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 86401}}},
            "spec.sessionAffinityConfig.clientIP.timeoutSeconds Invalid",
        ),
        (
            WEB | {"loadBalancerClass": "a", "loadBalancerSourceRanges": ["10.0.0.0/8 ", "x"]},
            "spec.LoadBalancerSourceRanges Forbidden, spec.LoadBalancerSourceRanges[1] Invalid, spec.loadBalancerClass Forbidden",
        ),
        (WEB | {"externalTrafficPolicy": "Local"}, "spec.externalTrafficPolicy Invalid"),
        (
            WEB | {"internalTrafficPolicy": "", "trafficDistribution": "X"},
            "spec.internalTrafficPolicy NotSupported, spec.trafficDistribution NotSupported",
        ),
        (WEB | {"healthCheckNodePort": 30000}, "spec.healthCheckNodePort Invalid"),
    ],
)
def test_specifications(spec, expected):
    assert rejections(SERVICES, {"spec": spec}) == expected


@pytest.mark.parametrize(
    ("annotations", "expected"),
    [
        ({"service.kubernetes.io/topology-mode": "Auto", "service.kubernetes.io/topology-aware-hints": "Auto"}, set()),
        (
            {"service.kubernetes.io/topology-mode": "Auto", "service.kubernetes.io/topology-aware-hints": "auto"},
            {("metadata.annotations[service.kubernetes.io/topology-mode]", "FieldValueInvalid")},
        ),
        (
            {"service.beta.kubernetes.io/load-balancer-source-ranges": "10.0.0.0/8, x"},
            {
                ("metadata.annotations[service.beta.kubernetes.io/load-balancer-source-ranges]", "FieldValueInvalid"),
                ("metadata.annotations[service.beta.kubernetes.io/load-balancer-source-ranges]", "FieldValueForbidden"),
            },
        ),
    ],
)
def test_annotations(annotations, expected):
    code, answer = Client().send("POST", SERVICES, {"metadata": {"name": "a", "annotations": annotations}, "spec": WEB})
    assert code == 201 if not expected else causes(answer) == expected


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"clusterIP": "10.96.0.9", "clusterIPs": ["10.96.0.9"]}, {("spec.clusterIPs[0]", "FieldValueInvalid")}),
        ({"loadBalancerClass": "a/b"}, {("spec.loadBalancerClass", "FieldValueInvalid")}),
        ({"type": "ClusterIP"}, set()),
        ({"selector": {"a": "b"}}, set()),
    ],
)
def test_changes(change, expected):
    client = Client()
    service = client.create("a", SERVICES, spec=WEB | {"type": "LoadBalancer"})
    code, answer = client.send("PUT", f"{SERVICES}/a", service | {"spec": service["spec"] | change})
    assert code == 200 if not expected else causes(answer) == expected


@pytest.mark.parametrize(
    ("ingress", "expected"),
    [
        ({"ip": "192.0.2.1"}, set()),
        ({"ip": "x", "ipMode": "Y"}, {("ip", "FieldValueInvalid"), ("ipMode", "FieldValueNotSupported")}),
        ({"hostname": "192.0.2.1", "ipMode": "VIP"}, {("hostname", "FieldValueInvalid"), ("ipMode", "FieldValueForbidden")}),
    ],
)
def test_load_balancers(ingress, expected):
    client = Client()
    service = client.create("a", SERVICES, spec=WEB | {"type": "LoadBalancer"})
    code, answer = client.send("PUT", f"{SERVICES}/a/status", service | {"status": {"loadBalancer": {"ingress": [ingress]}}})
    path = "status.loadBalancer.ingress[0]"
    assert code == 200 if not expected else causes(answer) == {(f"{path}.{field}", reason) for field, reason in expected}
