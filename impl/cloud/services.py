"""Service: each service of type LoadBalancer has a load balancer in the cloud (k8s.io/cloud-provider, controllers/service).

The service gets a finalizer first, so that it cannot go before its load balancer has gone.
"""

from __future__ import annotations

import json
from collections.abc import Generator, Iterable
from functools import partial
from typing import Any, NamedTuple

from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Watched
from kubeproof.impl.client.requests import NODES, SERVICES, Object, patch_by_name
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.cloud.bugs import NO_BUGS, Bugs
from kubeproof.impl.cloud.calls import Change as CloudChange
from kubeproof.impl.cloud.calls import EnsureLoadBalancer, EnsureLoadBalancerDeleted, GetLoadBalancer, Read, UpdateLoadBalancer
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.resources import Resources, find
from kubeproof.impl.cloud.steps import CloudStep, CloudWork, Refused, called, in_cloud
from kubeproof.impl.cloud.taints import TO_BE_DELETED, has_taint

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
FALSE = ("0", "f", "F", "false", "False", "FALSE")
FIRST_DELAY_S, DELAY_MAX_S = 5.0, 300.0
"""The delay after a failure doubles with each further one."""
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


class Memory(NamedTuple):
    """What was done for a service. `fields` are those for which its load balancer was made, "" if that has failed."""

    fields: str = ""
    nodes: tuple[tuple[str, str], ...] = ()
    failures: int = 0


def reconcile(bugs: Bugs, view: View, memory: Memory | None, key: Key, _now: float) -> CloudStep:
    """Bring the load balancer of a service up to date. After a failure it is tried again, later each time."""
    service, old = view.get(SERVICES, key), memory or Memory()
    try:
        if service is None:
            if memory:
                yield from called(EnsureLoadBalancerDeleted("/".join(key)))
            return None
        if not wants_balancer(service) or "deletionTimestamp" in service["metadata"]:
            yield from _delete(service)
            return None
        fields, nodes = _fields(service), _nodes(view)
        if old.fields == fields and old.nodes != nodes and (yield from _has_updated(service, nodes)):
            return Next(Memory(fields, nodes))
        if old != (fields, nodes, 0):
            yield from _ensure(service, nodes, bugs)
        return Next(Memory(fields, nodes))
    except Failed as failure:
        if isinstance(failure, Refused) and failure.after_s is not None:
            return Next(old._replace(fields=""), failure.after_s)
        delay = min(FIRST_DELAY_S * 2.0 ** min(old.failures, 30), DELAY_MAX_S)
        return Next(Memory(failures=old.failures + 1), delay)


def wants_balancer(service: Object) -> bool:
    """Whether the service has a load balancer of this cloud. One with a class is somebody else's."""
    return service["spec"].get("type") == "LoadBalancer" and not service["spec"].get("loadBalancerClass")


def is_behind_balancers(node: Object) -> bool:
    """Whether load balancers send packets to a node. It does not matter whether the node is ready."""
    return not (_is_excluded(node) or has_taint(node, TO_BE_DELETED) or "deletionTimestamp" in node["metadata"])


def _is_excluded(node: Object) -> bool:
    labels = node["metadata"].get("labels") or {}
    return EXCLUDED in labels and labels[EXCLUDED] not in FALSE


def _fields(service: Object) -> str:
    """The fields on which the load balancer depends, as one comparable value."""
    metadata, spec = service["metadata"], service["spec"]
    return json.dumps([metadata["uid"], metadata.get("annotations"), *[spec.get(each) for each in SPEC]], sort_keys=True)


def _nodes(view: View) -> tuple[tuple[str, str], ...]:
    """The names and provider IDs of the nodes behind load balancers."""
    nodes = [node for node in view.all(NODES) if is_behind_balancers(node)]
    return tuple((node["metadata"]["name"], node["spec"].get("providerID", "")) for node in nodes)


def _ensure(service: Object, nodes: tuple[tuple[str, str], ...], bugs: Bugs) -> CloudWork:
    """The finalizer, the load balancer, and its address in the status: in this order."""
    name = "/".join(key_of(service))
    if not (_has_finalizer(service) or bugs.balancers_without_finalizer):
        yield from _patch(service, {"metadata": {"finalizers": [FINALIZER]}}, may_be_gone=False)
    ports = tuple(each["port"] for each in service["spec"]["ports"])
    resources: Resources = yield from called(EnsureLoadBalancer(name, tuple(node for node, _ in nodes), ports))
    balancer = find(resources.balancers, name)
    shown = [each.get("ip") for each in service["status"].get("loadBalancer", {}).get("ingress") or ()]
    if balancer and shown != [balancer.address]:
        yield from _patch(service, {"status": {"loadBalancer": {"ingress": [{"ip": balancer.address}]}}})


def _has_updated(service: Object, nodes: tuple[tuple[str, str], ...]) -> Generator[Read | CloudChange, Any, bool]:
    """Change the nodes behind the load balancer. Returns whether that has succeeded."""
    try:
        yield from called(UpdateLoadBalancer("/".join(key_of(service)), tuple(node for node, _ in nodes)))
    except Failed:
        return False
    return True


def _delete(service: Object) -> CloudWork:
    """The load balancer goes first, then the finalizer, then the status."""
    name = "/".join(key_of(service))
    if (yield from called(GetLoadBalancer(name))):
        yield from called(EnsureLoadBalancerDeleted(name))
    if _has_finalizer(service):
        yield from _patch(service, {"metadata": {"$deleteFromPrimitiveList/finalizers": [FINALIZER]}})
    if service["status"].get("loadBalancer", {}).get("ingress"):
        yield from _patch(service, {"status": {"loadBalancer": {"ingress": None}}})


def _has_finalizer(service: Object) -> bool:
    return FINALIZER in (service["metadata"].get("finalizers") or ())


def _patch(service: Object, change: Object, *, may_be_gone: bool = True) -> CloudWork:
    """Change whichever service has the name (PatchService). If there is none, nothing may be made for it any more."""
    request = patch_by_name(f"{SERVICES.path(*key_of(service))}/status", change)
    response = yield request
    if response.code >= 400 and not (may_be_gone and response.code == 404):
        raise Failed(f"{request.path}: {response.code}")


def _service_keys(_view: View, change: Change) -> Iterable[Key]:
    """A service when its load balancer must be made, changed or deleted."""
    values = [each for each in (change.old, change.new) if each]
    has_changed = len({_fields(each) for each in values}) > 1 or len(values) == 1
    needs_cleanup = change.new and _has_finalizer(change.new) and _is_left(change.new)
    return (key_of(change.value),) if needs_cleanup or (has_changed and any(map(wants_balancer, values))) else ()


def _is_left(service: Object) -> bool:
    return "deletionTimestamp" in service["metadata"] or service["spec"].get("type") != "LoadBalancer"


def _keys_of_node(view: View, change: Change) -> Iterable[Key]:
    """All services with a load balancer when a node comes, goes, is excluded, or gets another instance."""
    if change.old and change.new and _as_seen(change.old) == _as_seen(change.new):
        return ()
    return [key_of(service) for service in view.all(SERVICES) if wants_balancer(service)]


def _as_seen(node: Object) -> tuple[bool, str]:
    return _is_excluded(node), node["spec"].get("providerID", "")


def controller(cloud: Cloud, bugs: Bugs = NO_BUGS) -> Controller:
    """The controller."""
    watches = (Watched(SERVICES, _service_keys), Watched(NODES, _keys_of_node))
    return Controller("service-controller", watches, in_cloud(cloud, partial(reconcile, bugs)))
