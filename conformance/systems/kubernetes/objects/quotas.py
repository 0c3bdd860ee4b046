"""Decides whether a ResourceQuota may have rejected what a controller wants to create, for the rules about converged states.

Most workloads do not report such a rejection, and no change of a quota ends their backoff. So what counts is the least *headroom*
that the quotas of a namespace have ever had: the limit of a resource, minus its usage. Scopes are ignored, which can only excuse.
"""

from collections.abc import Sequence
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE, Amounts, parse_amounts, sum_pod_resources
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items

MANDATORY = ("cpu", "memory")
"""If a quota limits one of these, each container must name its amount (pkg/quota/v1/evaluator/core/pods.go, Constraints)."""


def reduce_headroom(headroom: Amounts, quota: Object) -> Amounts:
    """Return the least headroom after a further version of a quota. A resource whose usage is not known yet has none."""
    used = parse_amounts(at(quota, "status", "used"))
    reduced = dict(headroom)
    for resource, limit in parse_amounts(at(quota, "status", "hard")).items():
        left = limit - used.get(resource, limit)
        reduced[resource] = min(left, headroom.get(resource, left))
    return reduced


def may_reject_pod(headroom: Amounts, workload: Object) -> bool:
    """Whether the headroom is too small for a further pod of a workload, with its claims and its revision."""
    spec = at(workload, "spec", "template", "spec") or {}
    needs = {resource: _compute_need(resource, spec) for resource in headroom}
    return _exceeds(needs, headroom) or may_reject_claims(headroom, items(workload, "spec", "volumeClaimTemplates"))


def may_reject_claims(headroom: Amounts, claims: Sequence[Object]) -> bool:
    """Whether the headroom is too small for some claims, in any storage class."""
    storage = sum(parse_amounts(at(claim, "spec", "resources", "requests")).get("storage", 0) for claim in claims)
    totals = {"persistentvolumeclaims": len(claims) * ONE, "requests.storage": storage}
    return _exceeds({resource: totals.get(resource.rpartition("/")[2], 0) for resource in headroom}, headroom)


def may_reject_revision(headroom: Amounts, kind: str) -> bool:
    """Whether the headroom is too small for a further ReplicaSet or ControllerRevision."""
    return headroom.get(f"count/{kind}.apps", ONE) < ONE


def _exceeds(needs: dict[str, float], headroom: Amounts) -> bool:
    return any(need > max(0, headroom[resource]) for resource, need in needs.items())


def _compute_need(resource: str, spec: Object) -> float:
    if resource in ("pods", "count/pods", "count/controllerrevisions.apps"):
        return ONE
    part = "limits" if resource.startswith("limits.") else "requests"
    key = resource.removeprefix(f"{part}.")
    containers = items(spec, "initContainers") + items(spec, "containers")
    if key in MANDATORY and not all(at(container, "resources", part, key) for container in containers):
        return inf
    # A request defaults to its limit only in the pod, and not in the template.
    return sum_pod_resources(spec, part).get(key) or sum_pod_resources(spec, "limits").get(key, 0)
