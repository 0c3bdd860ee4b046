"""Quantities, and the resources that objects request. The reference has its own, which this checker must not share."""

from __future__ import annotations

import re
from fractions import Fraction
from functools import lru_cache
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.objects import PodSpec, Quantities

Amounts = dict[str, int]
"""By resource, in billionths, which is the precision of a quantity."""
ONE = 10**9

_QUANTITY = re.compile(r"([+-]?(?:\d{1,30}\.?\d{0,30}|\.\d{1,30}))(?:[eE]([+-]?\d{1,2})|([KMGTPE]i|[numkMGTPE])?)")
_FACTORS = {suffix: Fraction(1000) ** power for power, suffix in enumerate(["n", "u", "m", None, *"kMGTPE"], -3)}
_FACTORS |= {f"{letter}i": Fraction(1024) ** power for power, letter in enumerate("KMGTPE", 1)}


@lru_cache(maxsize=4096)
def amount(quantity: str | float) -> int:
    """A quantity such as 500m or 2Gi. Raises ValidationError."""
    found = _QUANTITY.fullmatch(str(quantity))
    if found is None:
        raise msgspec.ValidationError(f"expected a quantity such as 500m or 2Gi, got {quantity!r}")
    return int(Fraction(found[1]) * Fraction(10) ** int(found[2] or 0) * _FACTORS[found[3]] * ONE)


def amounts(quantities: Quantities | None) -> Amounts:
    """Several quantities."""
    return {name: amount(quantity) for name, quantity in (quantities or {}).items()}


def written(amount_: int) -> str:
    """An amount in a sentence."""
    return f"{amount_ // ONE:,}" if amount_ % ONE == 0 else f"{amount_ / ONE:g}"


def plus(one: Amounts, other: Amounts) -> Amounts:
    """The sum for each resource."""
    return one | {name: one.get(name, 0) + each for name, each in other.items()} if one else other


def most(one: Amounts, other: Amounts) -> Amounts:
    """The maximum for each resource."""
    return one | {name: max(one.get(name, 0), each) for name, each in other.items()}


_resources = msgspec.json.Decoder(dict[str, Quantities | list[Any] | None] | None).decode


@lru_cache(maxsize=4096)
def asked_in(resources: bytes, kind: str) -> Amounts:
    """The `requests` or `limits` in the field `resources`, which is the same in many containers. The result is shared."""
    quantities = ((_resources(resources) if resources else None) or {}).get(kind)
    return amounts(quantities) if isinstance(quantities, dict) else {}


def total_of(pod: PodSpec, kind: str) -> Amounts:
    """The `requests` or `limits` of a pod (Kubernetes, "Sidecar containers: resource sharing within containers")."""
    total: Amounts = {}
    peak: Amounts = {}
    for container in pod.init_containers or ():
        with_it = plus(total, asked_in(bytes(container.resources), kind))
        peak = most(peak, with_it)
        if container.restart_policy == "Always":
            total = with_it
    for container in pod.containers or ():
        total = plus(total, asked_in(bytes(container.resources), kind))
    if peak:
        total = most(total, peak)
    if pod.resources:
        total = total | asked_in(bytes(pod.resources), kind)
    if pod.overhead:
        total = plus(total, {name: each for name, each in amounts(pod.overhead).items() if kind == "requests" or name in total})
    return total
