"""Resources that containers request, and the quality of service that follows (kubernetes, pkg/apis/core/helper/qos)."""

from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.impl.apiserver.amounts import HUGE_PAGES, QOS, amounts
from kubeproof.impl.apiserver.checks import formed
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, not_found_value, required
from kubeproof.impl.apiserver.names import LABEL, is_qualified, not_qualified
from kubeproof.impl.apiserver.quantities import InvalidQuantity, Quantity, parse
from kubeproof.impl.apiserver.strategy import Object

STANDARD = ("cpu", "memory", "ephemeral-storage")


def quality_of_service(spec: Object) -> str:
    """Guaranteed if every container has limits and requests no less, BestEffort if none requests anything."""
    of_pod = spec.get("resources")
    parts = [each.get("resources") for each in containers(spec)] if of_pod is None else [of_pod]
    requests = [{name for name in QOS if (found := amounts(each, "requests").get(name)) and found.nanos} for each in parts]
    limits = [{name for name in QOS if (found := amounts(each, "limits").get(name)) and found.nanos} for each in parts]
    if not any(requests) and not any(limits):
        return "BestEffort"
    total = [{name: _sum(parts, kind, name) for name in QOS} for kind in ("requests", "limits")]
    return "Guaranteed" if all(len(each) == len(QOS) for each in limits) and total[0] == total[1] else "Burstable"


def _sum(parts: list[Object | None], kind: str, name: str) -> int:
    return sum(found.nanos for each in parts if (found := amounts(each, kind).get(name)))


def containers(spec: Object) -> list[Object]:
    """The containers that run, and those that run before them."""
    return [*(spec.get("containers") or ()), *(spec.get("initContainers") or ())]


def problems(resources: Object | None, field: str, claims: Mapping[str, Any] | None = None) -> Iterator[Cause]:
    """Problems with the resources of a container. `claims` are those of its pod, by name."""
    limits, requests = amounts(resources, "limits"), amounts(resources, "requests")
    for kind, found in (("limits", limits), ("requests", requests)):
        for name, amount in found.items():
            yield from resource(name, amount, f"{field}.{kind}[{name}]")
    for name, amount in requests.items():
        limit, is_fixed = limits.get(name), not may_be_exceeded(name)
        if limit is None:
            if is_fixed:
                yield required(f"{field}.limits", "Limit must be set for non overcommitable resources")
        elif is_fixed and amount.nanos != limit.nanos:
            yield invalid_value(f"{field}.requests", str(amount), f"must be equal to {name} limit of {limit}")
        elif amount.nanos > limit.nanos:
            yield invalid_value(f"{field}.requests", str(amount), f"must be less than or equal to {name} limit of {limit}")
    names = {*limits, *requests}
    if any(name.startswith(HUGE_PAGES) for name in names) and not names & set(QOS):
        yield forbidden_field(field, "HugePages require cpu or memory")
    yield from _claims((resources or {}).get("claims") or [], f"{field}.claims", claims or {})


def name_problems(name: str, field: str) -> Iterator[Cause]:
    """Problems with the name of a resource of containers."""
    if not is_qualified(name):
        yield not_qualified(field, name)
    elif "/" not in name and name not in STANDARD and not name.startswith(HUGE_PAGES):
        yield invalid_value(field, name, "must be a standard resource for containers")
    elif not _is_native(name) and name.startswith("requests."):
        yield invalid_value(field, name, "doesn't follow extended resource name standard")


def resource(name: str, amount: Quantity, field: str) -> Iterator[Cause]:
    """Problems with a resource of containers, or its amount."""
    yield from name_problems(name, field)
    if amount.nanos < 0:
        yield invalid_value(field, str(amount), "must be greater than or equal to 0")
    if not _is_native(name) and not amount.is_whole:
        yield invalid_value(field, str(amount), "must be an integer")
    if name.startswith(HUGE_PAGES) and not _is_of_pages(name, amount):
        yield invalid_value(field, str(amount), f"is not positive integer multiple of {name}")


def _is_of_pages(name: str, amount: Quantity) -> bool:
    """Whether an amount is a number of whole pages, whose size is in the name: hugepages-2Mi"""
    try:
        size = parse(name.removeprefix(HUGE_PAGES)).nanos
    except InvalidQuantity:
        return False
    return size > 0 and amount.nanos % size == 0


def _is_native(name: str) -> bool:
    return "/" not in name or "kubernetes.io/" in name


def may_be_exceeded(name: str) -> bool:
    """Whether limits may be larger than requests."""
    return _is_native(name) and not name.startswith(HUGE_PAGES)


def _claims(wanted: list[Object], field: str, claims: Mapping[str, Any]) -> Iterator[Cause]:
    """A container refers to each claim as a whole, or to some of its requests."""
    seen: set[tuple[str, str]] = set()
    for number, claim in enumerate(wanted):
        path, name, request = f"{field}[{number}]", claim.get("name") or "", claim.get("request") or ""
        if not name:
            yield required(path)
            continue
        if request:
            yield from formed(f"{path}.request", request, LABEL)
        if {(name, ""), (name, request)} & seen or (not request and any(other == name for other, _ in seen)):
            yield duplicate(path, name)
        seen.add((name, request))
        if name not in claims:
            yield not_found_value(path, name)
