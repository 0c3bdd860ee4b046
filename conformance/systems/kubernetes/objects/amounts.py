"""The resources that objects request and offer, as integers, which are faster to add than the fractions of `amount`."""

from __future__ import annotations

from functools import lru_cache

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, amount, at, is_sidecar, items

Amounts = dict[str, int]
"""By resource, in billionths, which is the precision of a quantity."""
ONE = 10**9


@lru_cache(maxsize=4096)
def _billionths(quantity: str) -> int:
    return int(amount(quantity) * ONE)


def amounts(quantities: object) -> Amounts:
    """Return the values of a map of quantities, which may be absent."""
    return (
        {name: _billionths(str(quantity or 0)) for name, quantity in quantities.items()} if isinstance(quantities, dict) else {}
    )


def written(billionths: int) -> str:
    """Return an amount for a sentence."""
    return f"{billionths // ONE:,}" if billionths % ONE == 0 else f"{billionths / ONE:g}"


def plus(one: Amounts, other: Amounts) -> Amounts:
    """Return the sum for each resource."""
    return one | {name: one.get(name, 0) + each for name, each in other.items()} if one else other


def most(one: Amounts, other: Amounts) -> Amounts:
    """Return the maximum for each resource."""
    return one | {name: max(one.get(name, 0), each) for name, each in other.items()}


def total_of(spec: Object, kind: str) -> Amounts:
    """Return the `requests` or `limits` of a pod spec (Kubernetes, "Sidecar containers: resource sharing within containers")."""
    total: Amounts = {}
    peak: Amounts = {}
    for container in items(spec, "initContainers"):
        with_it = plus(total, amounts(at(container, "resources", kind)))
        peak = most(peak, with_it)
        if is_sidecar(container):
            total = with_it
    for container in items(spec, "containers"):
        total = plus(total, amounts(at(container, "resources", kind)))
    total = most(total, peak) | amounts(at(spec, "resources", kind))
    return plus(
        total, {name: each for name, each in amounts(spec.get("overhead")).items() if kind == "requests" or name in total}
    )
