"""Counts pods and what they request (kubernetes, pkg/quota/v1/evaluator/core/pods.go)."""

from collections.abc import Collection

from kubeproof.impl.apiserver.admission.usage.objects import ObjectUsage
from kubeproof.impl.apiserver.admission.usage.scopes import selects
from kubeproof.impl.apiserver.amounts import HUGE_PAGES, ONE, QOS, Amounts, amounts, of_pod, parsed, plus
from kubeproof.impl.apiserver.context import Write
from kubeproof.impl.apiserver.metadata import later
from kubeproof.impl.apiserver.registry.pod_resources import STANDARD, containers, quality_of_service
from kubeproof.impl.apiserver.strategy import Object

REQUESTS, LIMITS = "requests.", "limits."
REQUIRED = frozenset({*QOS, *(kind + name for kind in (REQUESTS, LIMITS) for name in QOS)})
"""Resources that every container must request, or be limited to, if a quota limits them."""
ENDED = ("Succeeded", "Failed")


class PodUsage(ObjectUsage):
    """A pod that has ended is only counted as an object."""

    def __init__(self) -> None:
        self._names = frozenset(
            {"count/pods", "pods", *STANDARD, *(kind + name for kind in (REQUESTS, LIMITS) for name in STANDARD)}
        )

    def counts(self, name: str) -> bool:
        is_extended = name.startswith(REQUESTS) and "/" in name and "kubernetes.io/" not in name
        return name in self._names or is_extended or name.startswith((HUGE_PAGES, REQUESTS + HUGE_PAGES))

    def may_grow(self, write: Write) -> bool:
        if write.old is None or write.value is None:
            return not write.target.subresource
        if write.target.subresource:
            return bool(write.target.subresource == "resize")
        return _is_terminating(write.old) != _is_terminating(write.value)

    def of(self, value: Object, now: str) -> Amounts:
        usage = {"count/pods": ONE}
        if _has_ended(value, now):
            return usage
        spec, status = value["spec"], value["status"]
        statuses = {
            each["name"]: each for kind in ("containerStatuses", "initContainerStatuses") for each in status.get(kind) or ()
        }
        overhead = parsed(spec.get("overhead"))
        limits = of_pod(spec, "limits", statuses)
        limits = plus(limits, {name: each for name, each in overhead.items() if name in limits and limits[name].nanos})
        return usage | {"pods": ONE} | _named(plus(of_pod(spec, "requests", statuses), overhead), limits)

    def is_in_scope(self, value: Object, scope: Object) -> bool:
        spec, name = value["spec"], scope["scopeName"]
        match name.removeprefix("Not"):
            case "Terminating":
                found = _is_terminating(value)
            case "BestEffort":
                found = (value.get("status", {}).get("qosClass") or quality_of_service(spec)) == "BestEffort"
            case "PriorityClass":
                return selects(scope, spec.get("priorityClassName") or None)
            case "CrossNamespacePodAffinity":
                return any(term.get("namespaces") or term.get("namespaceSelector") is not None for term in _affinity_terms(spec))
            case _:
                return False
        return found is not name.startswith("Not")

    def missing(self, value: Object, limited: Collection[str]) -> str:
        spec = value["spec"]
        if any(amounts(spec.get("resources"), kind) for kind in ("requests", "limits")):
            return ""
        names: dict[str, set[str]] = {}
        for container in containers(spec):
            resources = container.get("resources")
            for each in REQUIRED & set(limited) - _named(amounts(resources, "requests"), amounts(resources, "limits")).keys():
                names.setdefault(each, set()).add(container["name"])
        return "; ".join(f"{each} for: {','.join(sorted(names[each]))}" for each in sorted(names))


def _named(requests: Amounts, limits: Amounts) -> Amounts:
    """Requests and limits under the names that quotas have for them."""
    usage = {name: each for name, each in requests.items() if name in STANDARD or name.startswith(HUGE_PAGES)}
    usage |= {REQUESTS + name: each for name, each in requests.items()}
    return usage | {LIMITS + name: each for name, each in limits.items() if name in STANDARD}


def _is_terminating(pod: Object) -> bool:
    """Whether the pod has a deadline, after which it ends."""
    return bool(pod["spec"].get("activeDeadlineSeconds"))


def _has_ended(pod: Object, now: str) -> bool:
    """Whether the pod runs no more, or should have been gone for longer than its grace period."""
    metadata = pod["metadata"]
    deleted, grace = metadata.get("deletionTimestamp"), metadata.get("deletionGracePeriodSeconds")
    is_overdue = bool(deleted) and grace is not None and now > later(deleted, grace)
    return pod["status"].get("phase") in ENDED or is_overdue


def _affinity_terms(spec: Object) -> list[Object]:
    terms: list[Object] = []
    for kind in ("podAffinity", "podAntiAffinity"):
        affinity = spec.get("affinity", {}).get(kind) or {}
        terms += affinity.get("requiredDuringSchedulingIgnoredDuringExecution", [])
        terms += [each["podAffinityTerm"] for each in affinity.get("preferredDuringSchedulingIgnoredDuringExecution", ())]
    return terms
