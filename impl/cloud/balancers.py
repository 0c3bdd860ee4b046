"""The decisions and requests of the Service controller (k8s.io/cloud-provider, controllers/service), which services.py runs.

A Service gets a finalizer first, so that it cannot be removed before its load balancer is deleted.
"""

import json
from collections.abc import Generator
from typing import Any

from kubeproof.impl.client.controller import Change, Failed
from kubeproof.impl.client.requests import NODES, SERVICES, Object, patch_by_name
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.cloud.bugs import Bugs
from kubeproof.impl.cloud.calls import Change as CloudChange
from kubeproof.impl.cloud.calls import EnsureLoadBalancer, EnsureLoadBalancerDeleted, GetLoadBalancer, Read, UpdateLoadBalancer
from kubeproof.impl.cloud.cloud import Refusal
from kubeproof.impl.cloud.steps import CloudWork, called
from kubeproof.impl.cloud.taints import TO_BE_DELETED, has_taint

NAME = "service-controller"
FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
FALSE = ("0", "f", "F", "false", "False", "FALSE")
RETRIES = Retries(5.0, 300.0)
SPEC = (
    "type",
    "loadBalancerClass",
    "loadBalancerSourceRanges",
    "loadBalancerIP",
    "ports",
    "sessionAffinity",
    "sessionAffinityConfig",
    "externalIPs",
    "externalTrafficPolicy",
    "healthCheckNodePort",
    "ipFamilies",
)
"""A load balancer is changed when one of these fields changes, or an annotation."""

Backends = dict[str, str]
"""The provider IDs of the nodes behind load balancers, by their names."""


def wants_balancer(service: Object) -> bool:
    """Return whether a Service needs a load balancer of this cloud. One with a class belongs to another controller."""
    return service["spec"].get("type") == "LoadBalancer" and not service["spec"].get("loadBalancerClass")


def needs_cleanup(service: Object) -> bool:
    """Return whether a Service with the finalizer is being deleted, or has got another type."""
    is_left = "deletionTimestamp" in service["metadata"] or service["spec"].get("type") != "LoadBalancer"
    return is_left and _has_finalizer(service)


def needs_sync(change: Change) -> bool:
    """Return whether the change of a Service requires that its load balancer is created, changed or deleted."""
    values = [each for each in (change.old, change.new) if each]
    has_changed = len({encode_fields(each) for each in values}) > 1 or len(values) == 1
    return bool(change.new and needs_cleanup(change.new)) or (has_changed and any(map(wants_balancer, values)))


def encode_fields(service: Object) -> str:
    """Return the fields on which the load balancer depends, as one comparable value."""
    metadata, spec = service["metadata"], service["spec"]
    return json.dumps([metadata["uid"], metadata.get("annotations"), *[spec.get(each) for each in SPEC]], sort_keys=True)


def list_backends(view: View) -> Backends:
    """Return the nodes to which load balancers send packets. It does not matter whether a node is ready."""
    return {
        node["metadata"]["name"]: node["spec"].get("providerID", "")
        for node in view.all(NODES)
        if not (_is_excluded(node) or has_taint(node, TO_BE_DELETED) or "deletionTimestamp" in node["metadata"])
    }


def needs_node_sync(change: Change) -> bool:
    """Return whether a node is added, removed or excluded, or has got its instance. A taint starts no sync."""
    old, new = change.old, change.new
    if old is None or new is None:
        return True
    return _is_excluded(old) != _is_excluded(new) or old["spec"].get("providerID") != new["spec"].get("providerID")


def add_finalizer(service: Object, bugs: Bugs) -> CloudWork:
    """Append the finalizer. If the Service is removed, this fails, so that no load balancer is created for it."""
    if not (_has_finalizer(service) or bugs.balancers_without_finalizer):
        others = service["metadata"].get("finalizers")
        order = {"$setElementOrder/finalizers": [*others, FINALIZER]} if others else {}
        yield from _patch(service, {"metadata": order | {"finalizers": [FINALIZER]}}, may_be_gone=False)


def ensure_balancer(service: Object, backends: Backends) -> Generator[Read | CloudChange, Any, list[Object]]:
    """Create or change the load balancer, and return its ingress points."""
    ports = tuple(each["port"] for each in service["spec"]["ports"])
    ingress: list[Object] = yield from called(EnsureLoadBalancer("/".join(key_of(service)), tuple(backends), ports))
    return ingress


def update_backends(service: Object, backends: Backends) -> Generator[Read | CloudChange, Any, bool]:
    """Change the nodes behind the load balancer, and return whether that has succeeded."""
    return not isinstance((yield UpdateLoadBalancer("/".join(key_of(service)), tuple(backends))), Refusal)


def clean_up(service: Object) -> CloudWork:
    """Delete the load balancer, then the finalizer, and then the status."""
    name = "/".join(key_of(service))
    if (yield from called(GetLoadBalancer(name))):
        yield from called(EnsureLoadBalancerDeleted(name))
    if _has_finalizer(service):
        others = [each for each in service["metadata"]["finalizers"] if each != FINALIZER]
        removal = {"$deleteFromPrimitiveList/finalizers": [FINALIZER], "$setElementOrder/finalizers": others}
        # The patch is a difference from the cached Service, so it may also remove finalizers that were added since.
        yield from _patch(service, {"metadata": removal if others else {"finalizers": None}}, may_be_gone=False)
    yield from write_ingress(service, [])


def get_ingress(service: Object) -> list[Object]:
    """Return the ingress points in the status of a Service."""
    return service["status"].get("loadBalancer", {}).get("ingress") or []


def write_ingress(service: Object, ingress: list[Object]) -> CloudWork:
    """Write the ingress points if they differ. They always do if the provider omits the `ipMode`, which has a default."""
    if ingress != get_ingress(service):
        yield from _patch(service, {"status": {"loadBalancer": {"ingress": ingress or None}}}, may_be_gone=True)


def _is_excluded(node: Object) -> bool:
    labels = node["metadata"].get("labels") or {}
    return EXCLUDED in labels and labels[EXCLUDED] not in FALSE


def _has_finalizer(service: Object) -> bool:
    return FINALIZER in (service["metadata"].get("finalizers") or ())


def _patch(service: Object, change: Object, *, may_be_gone: bool) -> CloudWork:
    """Change whichever Service has the name (PatchService)."""
    request = patch_by_name(f"{SERVICES.path(*key_of(service))}/status", change)
    response = yield request
    if response.code >= 400 and not (may_be_gone and response.code == 404):
        raise Failed(f"{request.path}: {response.code}")
