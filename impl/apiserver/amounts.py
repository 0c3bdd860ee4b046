"""Amounts of resources by their names, and what a whole pod requests (apiserver, pkg/quota/v1; component-helpers, resource)."""

from collections.abc import Mapping

from kubeproof.impl.apiserver.quantities import Quantity, parse
from kubeproof.impl.apiserver.strategy import Object

Amounts = dict[str, Quantity]
HUGE_PAGES = "hugepages-"
QOS = ("cpu", "memory")
"""The resources that decide about the quality of service."""


def number(count: int) -> Quantity:
    """So many things."""
    return Quantity(count * 10**9)


ZERO, ONE = number(0), number(1)


def parsed(values: Mapping[str, str] | None) -> Amounts:
    """The amounts of a resource list."""
    return {name: parse(value) for name, value in (values or {}).items()}


def amounts(resources: Object | None, name: str) -> Amounts:
    """The requests or the limits of a container."""
    return parsed((resources or {}).get(name))


def plus(first: Amounts, second: Amounts) -> Amounts:
    """The sum for each resource."""
    return first | {name: first[name].plus(each) if name in first else each for name, each in second.items()}


def largest(first: Amounts, second: Amounts) -> Amounts:
    """The greater amount of each resource."""
    return first | {name: each for name, each in second.items() if name not in first or each.nanos > first[name].nanos}


def shown(values: Amounts) -> str:
    """The amounts as messages have them: cpu=1,pods=2"""
    return ",".join(f"{name}={values[name]}" for name in sorted(values))


def of_pod(spec: Object, kind: str, statuses: Mapping[str, Object] | None = None) -> Amounts:
    """The `requests` or `limits` of a pod.

    Init containers run before the others, except sidecars, which stay. `statuses` has those of the containers by name, if what
    they use until they are resized counts, too.
    """
    total: Amounts = {}
    for container in spec.get("containers") or ():
        total = plus(total, _of_container(container, kind, statuses or {}))
    sidecars: Amounts = {}
    before: Amounts = {}
    for container in spec.get("initContainers") or ():
        own = _of_container(container, kind, statuses or {})
        if container.get("restartPolicy") == "Always":
            total, sidecars = plus(total, own), plus(sidecars, own)
            own = {}
        before = largest(before, plus(own, sidecars))
    return largest(total, before) | {
        name: each for name, each in amounts(spec.get("resources"), kind).items() if name in QOS or name.startswith(HUGE_PAGES)
    }


def _of_container(container: Object, kind: str, statuses: Mapping[str, Object]) -> Amounts:
    wanted, status = amounts(container.get("resources"), kind), statuses.get(container.get("name", ""), {})
    if status.get("resources"):
        wanted = largest(wanted, amounts(status["resources"], kind))
        if kind == "requests":
            wanted = largest(wanted, parsed(status.get("allocatedResources")))
    return wanted
