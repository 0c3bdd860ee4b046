"""A route that its gateway or mesh would not serve is found, and its corrected twin is not."""

import pytest

from kubeproof.conformance.manifests.review.fields.gateways import find_unserved_routes
from kubeproof.conformance.manifests.review.fields.routes import find_dead_ends, find_lacking_metrics_ports
from kubeproof.conformance.manifests.review.risks import Effect
from tests.conformance.manifests.model.test_withdrawals import decode
from tests.conformance.manifests.reading.test_changing import plain, service, web
from tests.conformance.manifests.review.test_fields import change, ingress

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


def grant(namespace, source="gateway.networking.k8s.io", target=""):
    spec = {
        "from": [{"group": source, "kind": "HTTPRoute", "namespace": namespace}],
        "to": [{"group": target, "kind": "Service"}],
    }
    route = make("HTTPRoute", "edge", rules=[{"backendRefs": [{"name": "web", "namespace": "default"}]}])
    return [route, make("ReferenceGrant", **spec)]


def split(name="stable", app="web", label="app", host="web", namespace="default"):
    routes = [{"route": [{"destination": {"host": "web", "subset": "stable"}}]}]
    rule = {"host": host, "subsets": [{"name": name, "labels": {label: app}}]}
    metadata = {"name": "web", "namespace": namespace}
    version = "networking.istio.io/v1"
    return [
        plain("VirtualService", version, spec={"http": routes}),
        plain("DestinationRule", version, spec=rule, metadata=metadata),
    ]


@pytest.mark.parametrize(
    ("text", "wrong", "right"),
    [
        ("allowedRoutes", attach(allowedRoutes=None), attach()),
        ("allowedRoutes", select_namespace("other"), select_namespace("default")),
        ("sectionName", attach(name="other"), attach()),
        ("the kind", attach(protocol="TCP"), attach(protocol="HTTPS")),
        ("the hostname", attach(hostname="example.com"), attach(hostname="*.example.com")),
        ("ReferenceGrant", grant("other"), grant("edge")),
        ("ReferenceGrant", grant("edge", source=""), grant("edge")),
        ("ReferenceGrant", grant("edge", target="apps"), grant("edge")),
        ("selects no pod", split(label="cluster"), split(label="topology.istio.io/cluster")),
        ("no DestinationRule", split(name="other"), split()),
        ("selects no pod", split(app="other"), split()),
    ],
)
def test_a_route_must_be_served(text, wrong, right):
    [fact] = find_unserved_routes(decode([web(), service(), *wrong]))
    assert text in fact.text
    assert not [*find_unserved_routes(decode([web(), service(), *right]))]


def place_service(namespace):
    return service(8080) | {"metadata": {"name": "web", "namespace": namespace, "labels": {"app": "web"}}}


@pytest.mark.parametrize(
    ("host", "is_lost"),
    [
        ("web", True),
        ("web.default", True),
        ("*.mesh.svc.cluster.local", True),
        ("web.default.svc.cluster.local", False),
        ("*.local", False),
    ],
)
def test_a_subset_is_certainly_lost_only_if_the_base_has_its_rule(host, is_lost):
    old, new = [decode([web(), place_service("default"), *rule]) for rule in (split(), split(host=host, namespace="mesh"))]
    assert [risk.effect for risk in find_unserved_routes(new, old)] == [Effect.FACT] * is_lost
    assert [risk.effect for risk in find_unserved_routes(new)] == [Effect.WARNING] * is_lost


@pytest.mark.parametrize(
    ("operator", "namespaces", "count"),
    [("In", {"any": True}, 1), ("In", {"matchNames": ["shop"]}, 1), ("In", {}, 0), ("NotIn", {"any": True}, 0)],
)
def test_a_monitor_selects_by_expressions_and_namespaces(operator, namespaces, count):
    selector = {"matchExpressions": [{"key": "app", "operator": operator, "values": ["web"]}]}
    spec = {"selector": selector, "namespaceSelector": namespaces, "endpoints": [{"port": "metrics"}]}
    version = decode([place_service("shop"), plain("ServiceMonitor", "monitoring.coreos.com/v1", spec=spec)])
    assert len([*find_lacking_metrics_ports(version)]) == count


@pytest.mark.parametrize(("name", "count"), [("nginx", 0), ("public", 0), ("traefik", 1)])
def test_only_ingress_nginx_accepts_a_target_port(name, count):
    class_ = plain("IngressClass", "networking.k8s.io/v1", "public", spec={"controller": "k8s.io/ingress-nginx"})
    version = decode([service(8080), class_, change(ingress(8080), ingressClassName=name)])
    assert len([*find_dead_ends(None, version, (), lambda *_: False)]) == count
