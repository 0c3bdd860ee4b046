"""Resources of a whole pod, which its containers share (kubernetes, KEP-2837 and validatePodResources)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.amounts import HUGE_PAGES, QOS, Amounts, amounts, of_pod
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported
from kubeproof.impl.apiserver.registry import pod_resources
from kubeproof.impl.apiserver.strategy import Object


def default(spec: Object) -> None:
    """Let a pod that has resources have the huge pages of its containers, and request what they do, or else its limits."""
    resources = spec.get("resources") or {}
    if not resources.get("limits") and not resources.get("requests"):
        return
    pages = {name: size for name, size in _of_containers(spec, "limits").items() if name.startswith(HUGE_PAGES)}
    missing = {name: str(size) for name, size in pages.items() if name not in resources.get("requests", {})}
    limits = missing | resources.get("limits", {})
    if not limits:
        return
    resources["limits"] = limits
    requests = {name: str(amount) for name, amount in _of_containers(spec, "requests").items() if name in QOS}
    wanted = {name: amount for name, amount in (limits | requests).items() if _is_supported(name)}
    resources["requests"] = wanted | resources.get("requests", {})


def _of_containers(spec: Object, kind: str) -> Amounts:
    return of_pod(spec | {"resources": None}, kind)


def _is_supported(name: str) -> bool:
    return name in QOS or name.startswith(HUGE_PAGES)


def problems(spec: Object, field: str) -> Iterator[Cause]:
    """Problems with the resources of a pod at `field`, which are enough for each container and for all together."""
    resources = spec.get("resources")
    if resources is None:
        return
    if resources.get("claims") is not None:
        yield forbidden_field(f"{field}.claims", "claims cannot be set for Resources at pod-level")
    yield from pod_resources.problems(resources, field)
    limits, requests = amounts(resources, "limits"), amounts(resources, "requests")
    for kind, found in (("limits", limits), ("requests", requests)):
        for name in found:
            if not _is_supported(name) and not any(pod_resources.name_problems(name, field)):
                yield not_supported(f"{field}.{kind}[{name}]", name, (*QOS, HUGE_PAGES))
    for kind, present in (("requests", requests), ("limits", limits)):
        for name, amount in _of_containers(spec, kind).items():
            is_enough = name not in present or amount.nanos <= present[name].nanos
            if not is_enough and (kind == "requests" or name.startswith(HUGE_PAGES)):
                message = f"must be greater than or equal to aggregate container {kind} of {amount}"
                yield invalid_value(f"{field}.{kind}[{name}]", str(present[name]), message)
    for number, container in enumerate(spec.get("containers") or ()):
        for name, limit in amounts(container.get("resources"), "limits").items():
            if name in limits and limit.nanos > limits[name].nanos:
                message = f"must be less than or equal to pod limits of {limits[name]}"
                yield invalid_value(f"{field}.containers[{number}][{name}].limits", str(limit), message)
