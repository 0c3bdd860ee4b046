"""Arithmetic on resource quantities, such as the CPU and memory that pods request and nodes offer.

Rules sum the requests of many pods, for example to check that a node is not overcommitted. Quantities are therefore converted
to integers, which are exact and faster to add than the fractions of `fields.parse_amount`: `{"cpu": "500m"}` becomes `{"cpu":
500_000_000}`.
"""

from functools import lru_cache

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_sidecar, items, parse_amount

Amounts = dict[str, int]
"""Quantities by resource name, in billionths, which is the precision of a Kubernetes quantity."""
ONE = 10**9


@lru_cache(maxsize=4096)
def _parse_billionths(quantity: str) -> int:
    return int(parse_amount(quantity) * ONE)


def parse_amounts(quantities: object) -> Amounts:
    """Parse a map of quantities, such as `resources.requests`. An absent map gives an empty result."""
    if not isinstance(quantities, dict):
        return {}
    return {name: _parse_billionths(str(quantity or 0)) for name, quantity in quantities.items()}


def format_amount(billionths: int) -> str:
    """Format an amount for a message."""
    return f"{billionths // ONE:,}" if billionths % ONE == 0 else f"{billionths / ONE:g}"


def add_amounts(one: Amounts, other: Amounts) -> Amounts:
    """Return the sum for each resource."""
    return one | {name: one.get(name, 0) + value for name, value in other.items()} if one else other


def take_maxima(one: Amounts, other: Amounts) -> Amounts:
    """Return the maximum for each resource."""
    return one | {name: max(one.get(name, 0), value) for name, value in other.items()}


def sum_pod_resources(spec: Object, kind: str) -> Amounts:
    """Return the effective `requests` or `limits` of a pod spec.

    Init containers run one at a time, each together with the sidecars that started before it (Kubernetes, "Sidecar containers:
    resource sharing within containers").
    """
    total: Amounts = {}
    init_peak: Amounts = {}
    for container in items(spec, "initContainers"):
        while_running = add_amounts(total, parse_amounts(at(container, "resources", kind)))
        init_peak = take_maxima(init_peak, while_running)
        if is_sidecar(container):
            total = while_running
    for container in items(spec, "containers"):
        total = add_amounts(total, parse_amounts(at(container, "resources", kind)))
    # Pod-level resources override those of the containers.
    total = take_maxima(total, init_peak) | parse_amounts(at(spec, "resources", kind))
    # The overhead raises an existing limit, but does not limit a resource that is unlimited.
    overhead = {name: value for name, value in parse_amounts(spec.get("overhead")).items() if kind == "requests" or name in total}
    return add_amounts(total, overhead)
