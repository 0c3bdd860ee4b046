"""The one rule about a node's resources, quotas, and the addresses of Services.

Each object uses some amounts of a `Pool`, and a write may not add to a total that is then above its limit. This module says what
an object uses, when that is too much, and how to say so. Its callers only supply the objects that are known to count:
placement.py and api.py take those of a complete history, and logs/rules/pools.py those that logs with gaps prove.

Where an object does not tell what it uses, it counts with the least that it can use. So a shortage is always certain.
"""

from collections.abc import Callable, Iterable
from functools import partial, reduce
from ipaddress import ip_address
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.amounts import (
    ONE,
    Amounts,
    add_amounts,
    format_amount,
    parse_amounts,
    sum_pod_resources,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, condition, is_active, items, qualify_resource
from kubeproof.conformance.systems.kubernetes.rules.rule import Mismatch


class Shortage(NamedTuple):
    """A resource of which objects use a `total` above its `limit`."""

    resource: str
    total: int
    limit: int


class Pool(NamedTuple):
    """Limits by resource. `measure` tells what an object of a kind uses of them."""

    limits: Amounts
    measure: Callable[[str, Object], Amounts]
    unlisted: int | None = None
    """The limit of any other resource, or None if these are unlimited."""

    def sum_usage(self, kind: str, values: Iterable[Object]) -> Amounts:
        """Return what some objects of a kind use together."""
        return reduce(add_amounts, [self.measure(kind, value) for value in values], {})

    def find_shortages(self, added: Amounts, totals: Amounts) -> list[Shortage]:
        """Return the resources to which a write has `added`, and whose `totals` are then too high.

        Any other total may be above its limit, since a limit can be lowered.
        """
        shortages = []
        for resource, amount in added.items():
            limit = self.limits.get(resource, self.unlisted)
            if amount and limit is not None and totals[resource] > limit:
                shortages.append(Shortage(resource, totals[resource], limit))
        return shortages


def compute_growth(before: Amounts, after: Amounts) -> Amounts:
    """Return by how much each amount has grown."""
    return {resource: amount - before.get(resource, 0) for resource, amount in after.items() if amount > before.get(resource, 0)}


# ---- nodes


def make_node_pool(allocatable: Amounts) -> Pool:
    """Return the pool of a node. It has none of a resource that it does not list."""
    return Pool(allocatable, lambda _kind, pod: sum_pod_requests(pod), unlisted=0)


def find_node_shortages(node: Object | None, pods: Iterable[Object], added: Amounts | None = None) -> list[Shortage]:
    """Return of which resources some pods request more than a node has. With `added`, only those that a binding has added."""
    pool = make_node_pool(parse_amounts(at(node, "status", "allocatable")))
    totals = pool.sum_usage("pods", pods)
    return pool.find_shortages(totals if added is None else added, totals)


def explain_node_shortage(shortage: Shortage) -> Mismatch:
    """Return what is wrong with a node that is overcommitted."""
    resource, total, limit = shortage
    return Mismatch(f"requests of at most {format_amount(limit)} {resource}", format_amount(total))


def may_be_claimed(shortage: Shortage) -> bool:
    """Whether a claim could provide what a node lacks. The scheduler uses one only for an extended resource that has no units."""
    return shortage.limit == 0 and "/" in shortage.resource


def sum_pod_requests(pod: Object) -> Amounts:
    """Return what a pod occupies of its node's pool. A device that a claim provides is not part of that pool."""
    requests = _sum_granted(pod, "requests") | {"pods": ONE}
    for mapping in items(pod, "status", "extendedResourceClaimStatus", "requestMappings"):
        requests.pop(at(mapping, "resourceName"), None)
    return requests


def has_pending_resize(pod: Object) -> bool:
    """Whether a pod's kubelet has not granted its new size. Only its full status then tells what it uses."""
    return bool(condition(pod, "PodResizePending"))


def _sum_granted(pod: Object, part: str) -> Amounts:
    """Return the `requests` or `limits` that count for a pod.

    After an infeasible resize, its containers keep what their statuses report (PodRequests in k8s.io/component-helpers).
    """
    spec = pod.get("spec") or {}
    pending = condition(pod, "PodResizePending")
    # The only other reason is Deferred. A reduced recording omits the reason.
    if at(pod, "status", "resize") == "Infeasible" or (pending and pending.get("reason", "Infeasible") == "Infeasible"):
        statuses = [*items(pod, "status", "containerStatuses"), *items(pod, "status", "initContainerStatuses")]
        granted = {status.get("name"): status.get("resources") for status in statuses}
        spec = spec | {"resources": at(pod, "status", "resources")}
        for field in "containers", "initContainers":
            spec[field] = [container | {"resources": granted.get(container.get("name"))} for container in items(spec, field)]
    return sum_pod_resources(spec, part)


# ---- quotas

COUNTED = frozenset({"configmaps", "persistentvolumeclaims", "replicationcontrollers", "resourcequotas", "secrets", "services"})
"""A quota may limit the number of these under their plain name, without `count/`."""


def make_quota_pool(quota: Object) -> Pool:
    """Return the pool of a ResourceQuota. Admission reads the limits in its status.

    An empty object stands for one of which only the kind is known.
    """
    limits = parse_amounts(at(quota, "status", "hard"))
    scopes = [{"scopeName": scope, "operator": "Exists"} for scope in items(quota, "spec", "scopes")]
    scopes += items(quota, "spec", "scopeSelector", "matchExpressions")
    counted = {resource: find_counted_kind(resource) for resource in limits}
    return Pool(limits, partial(_measure_for_quota, counted, scopes))


def explain_quota_shortage(shortage: Shortage) -> Mismatch:
    """Return what is wrong with a quota that is exceeded."""
    resource, total, limit = shortage
    return Mismatch(f"at most {format_amount(limit)} {resource}", format_amount(total), code=resource)


def find_counted_kind(resource: str) -> str:
    """Return the kind whose objects a resource of a quota counts whatever their state, or ""."""
    if not resource.startswith("count/"):
        return resource if resource in COUNTED else ""
    plural, _, group = resource.removeprefix("count/").partition(".")
    return qualify_resource(plural, group)


def _measure_for_quota(counted: dict[str, str], scopes: list[Object], kind: str, value: Object) -> Amounts:
    if scopes and not (kind == "pods" and value and all(_is_in_scope(value, scope) for scope in scopes)):
        return {}
    # A pod that is being deleted ceases to count when its grace period is over.
    has_demand = value and (kind != "pods" or is_active(value))
    demand = compute_demand(kind, value) if has_demand else {}
    used = {resource: ONE if its_kind == kind else demand.get(resource, 0) for resource, its_kind in counted.items()}
    return {resource: amount for resource, amount in used.items() if amount}


def compute_demand(kind: str, value: Object) -> Amounts:
    """Return what an object uses of quotas, apart from being counted as one of its kind (pkg/quota/v1/evaluator/core)."""
    if kind == "pods":
        demand = {"pods": ONE}
        # An extended resource, such as example.com/gpu, is limited only as `requests.example.com/gpu`.
        for resource, amount in _sum_granted(value, "requests").items():
            demand[f"requests.{resource}"] = amount
            if "/" not in resource:
                demand[resource] = amount
        limits = _sum_granted(value, "limits")
        return demand | {f"limits.{resource}": amount for resource, amount in limits.items() if "/" not in resource}
    if kind == "services":
        return {"services.loadbalancers": ONE} if at(value, "spec", "type") == "LoadBalancer" else {}
    if kind == "persistentvolumeclaims":
        storage = parse_amounts(at(value, "spec", "resources", "requests")).get("storage", 0)
        of_class = f"{at(value, 'spec', 'storageClassName')}.storageclass.storage.k8s.io"
        return {"requests.storage": storage, f"{of_class}/requests.storage": storage, f"{of_class}/persistentvolumeclaims": ONE}
    return {}


def _is_in_scope(pod: Object, scope: Object) -> bool:
    """Whether a pod is in a quota's scope. No pod is counted for a scope that is not implemented here."""
    spec = pod.get("spec") or {}
    name: str = scope.get("scopeName") or ""
    if name in ("Terminating", "NotTerminating"):
        return (spec.get("activeDeadlineSeconds") is not None) == (name == "Terminating")
    if name in ("BestEffort", "NotBestEffort"):
        resources = add_amounts(sum_pod_resources(spec, "requests"), sum_pod_resources(spec, "limits"))
        return (not resources.get("cpu") and not resources.get("memory")) == (name == "BestEffort")
    priority_class = spec.get("priorityClassName") or ""
    is_among = priority_class in items(scope, "values")
    results = {"In": is_among, "NotIn": not is_among, "Exists": bool(priority_class), "DoesNotExist": not priority_class}
    return name == "PriorityClass" and results.get(scope.get("operator", "Exists"), False)


# ---- addresses


def _measure_cluster_ips(_kind: str, service: Object) -> Amounts:
    addresses = at(service, "spec", "clusterIP") or "", *items(service, "spec", "clusterIPs")
    return dict.fromkeys(filter(_is_address, addresses), 1)


def _is_address(text: str) -> bool:
    """Return whether a text is an IP address. A headless Service has "None", and a support bundle has "***HIDDEN***"."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def _measure_node_ports(_kind: str, service: Object) -> Amounts:
    if at(service, "spec", "type") == "ExternalName":
        return {}  # The API server stores its node ports, but allocates none (pkg/registry/core/service/storage/alloc.go).
    ports = [at(service, "spec", "healthCheckNodePort"), *(at(port, "nodePort") for port in items(service, "spec", "ports"))]
    return {str(port): 1 for port in ports if port and isinstance(port, int)}


CLUSTER_IPS = Pool({}, _measure_cluster_ips, unlisted=1)
NODE_PORTS = Pool({}, _measure_node_ports, unlisted=1)
"""Each cluster IP and each node port is a resource for one Service."""


def explain_address_shortage(shortage: Shortage, holder: str) -> Mismatch:
    """Return what is wrong with a Service that takes the address or the port of another."""
    return Mismatch("a free address or port", f"{shortage.resource}, which {holder} has")
