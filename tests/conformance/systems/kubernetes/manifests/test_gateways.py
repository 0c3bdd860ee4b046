"""A route that its gateway or mesh would not serve is found, and its corrected twin is not."""

import pytest

from kubeproof.conformance.systems.kubernetes.manifests.fields.gateways import find_unserved_routes
from tests.conformance.systems.kubernetes.manifests.test_changing import plain, service, web
from tests.conformance.systems.kubernetes.manifests.test_withdrawals import decode

EVERYWHERE = {"namespaces": {"from": "All"}}


def make(kind, namespace="default", **spec):
    return plain(kind, "gateway.networking.k8s.io/v1", spec=spec, metadata={"name": "edge", "namespace": namespace})


def attach(**listener):
    listener = {"name": "web", "protocol": "HTTP", "port": 80, "allowedRoutes": EVERYWHERE} | listener
    parent = {"name": "edge", "namespace": "edge", "sectionName": "web"}
    route = make("HTTPRoute", parentRefs=[parent], hostnames=["shop.example.com"])
    return [make("Gateway", "edge", listeners=[listener]), route, plain("Namespace", name="default")]


def select_namespace(name):
    selector = {"matchLabels": {"kubernetes.io/metadata.name": name}}
    return attach(allowedRoutes={"namespaces": {"from": "Selector", "selector": selector}})


def grant(namespace):
    spec = {"from": [{"kind": "HTTPRoute", "namespace": namespace}], "to": [{"kind": "Service"}]}
    route = make("HTTPRoute", "edge", rules=[{"backendRefs": [{"name": "web", "namespace": "default"}]}])
    return [route, make("ReferenceGrant", **spec)]


def split(name="stable", app="web"):
    routes = [{"route": [{"destination": {"host": "web", "subset": "stable"}}]}]
    rule = {"host": "web", "subsets": [{"name": name, "labels": {"app": app}}]}
    version = "networking.istio.io/v1"
    return [plain("VirtualService", version, spec={"http": routes}), plain("DestinationRule", version, spec=rule)]


@pytest.mark.parametrize(
    ("text", "wrong", "right"),
    [
        ("allowedRoutes", attach(allowedRoutes=None), attach()),
        ("allowedRoutes", select_namespace("other"), select_namespace("default")),
        ("sectionName", attach(name="other"), attach()),
        ("the kind", attach(protocol="TCP"), attach(protocol="HTTPS")),
        ("the hostname", attach(hostname="example.com"), attach(hostname="*.example.com")),
        ("ReferenceGrant", grant("other"), grant("edge")),
        ("no DestinationRule", split(name="other"), split()),
        ("selects no pod", split(app="other"), split()),
    ],
)
def test_a_route_must_be_served(text, wrong, right):
    [fact] = find_unserved_routes(decode([web(), service(), *wrong]))
    assert text in fact.text
    assert not [*find_unserved_routes(decode([web(), service(), *right]))]
