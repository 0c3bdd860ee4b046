"""LimitRange: bounds and defaults for the requests of containers, pods and claims. The plugin LimitRanger applies them."""

from collections.abc import Iterator, Mapping
from fractions import Fraction

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.quantities import Quantity, parse
from kubeproof.impl.apiserver.registry import resource_names
from kubeproof.impl.apiserver.registry.pod_resources import may_be_exceeded
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

TYPES = ("Container", "PersistentVolumeClaim", "Pod")
ORDER = (
    ("min", "max", "min"),
    ("min", "defaultRequest", "defaultRequest"),
    ("defaultRequest", "max", "defaultRequest"),
    ("defaultRequest", "default", "defaultRequest"),
    ("min", "default", "default"),
    ("default", "max", "default"),
)
"""The first amount may not be greater than the second; the third is the field that is wrong then."""


class LimitRangeStrategy(Strategy):
    """The limits of containers complete each other."""

    creates_by_put = True

    def default(self, value: Object) -> None:
        for limit in value["spec"].get("limits") or ():
            if limit.get("type") == "Container":
                limit["default"] = (limit.get("max") or {}) | (limit.get("default") or {})
                limit["defaultRequest"] = (limit.get("min") or {}) | limit["default"] | (limit.get("defaultRequest") or {})
                for name in ("default", "defaultRequest"):
                    if not limit[name]:
                        del limit[name]

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        types = set()
        for number, limit in enumerate(value["spec"].get("limits") or ()):
            path, kind = f"spec.limits[{number}]", limit.get("type", "")
            yield from checks.qualified(f"{path}.type", kind)
            if kind and "/" not in kind and kind not in TYPES:
                yield invalid_value(f"{path}.type", kind, "must be a standard limit type or fully qualified")
            if kind in types:
                yield duplicate(f"{path}.type", kind)
            types.add(kind)
            yield from _validated_limit(limit, kind, path)


def _validated_limit(limit: Object, kind: str, path: str) -> Iterator[Cause]:
    fields = ["max", "min", "maxLimitRequestRatio"]
    if kind == "Pod":
        for name in ("default", "defaultRequest"):
            if limit.get(name):
                yield forbidden_field(f"{path}.{name}", "may not be specified when `type` is 'Pod'")
    else:
        fields += ["default", "defaultRequest"]
    amounts = {name: {key: parse(amount) for key, amount in (limit.get(name) or {}).items()} for name in fields}
    for name, found in amounts.items():
        for resource in found:
            yield from resource_names.of_limit(kind, resource, f"{path}.{name}[{resource}]")
    if kind == "PersistentVolumeClaim" and not any("storage" in amounts[name] for name in ("min", "max")):
        yield required(f"{path}.limits", "either minimum or maximum storage value is required, but neither was provided")
    for resource in sorted(set().union(*amounts.values())):
        yield from _validated_amounts(
            {name: found[resource] for name, found in amounts.items() if resource in found}, resource, path
        )


def _validated_amounts(amounts: Mapping[str, Quantity], resource: str, path: str) -> Iterator[Cause]:
    for low, high, wrong in ORDER:
        if low in amounts and high in amounts and amounts[low].nanos > amounts[high].nanos:
            message = f"{low} value {amounts[low]} is greater than {high} value {amounts[high]}"
            yield invalid_value(f"{path}.{wrong}[{resource}]", str(amounts[wrong]), message)
    default, request = amounts.get("default"), amounts.get("defaultRequest")
    if default and request and default.nanos != request.nanos and not may_be_exceeded(resource):
        yield invalid_value(f"{path}.defaultRequest[{resource}]", str(request), f"must equal the default value {default}")
    ratio = amounts.get("maxLimitRequestRatio")
    if ratio is None:
        return
    field = f"{path}.maxLimitRequestRatio[{resource}]"
    if ratio.nanos < 10**9:
        yield invalid_value(field, str(ratio), f"ratio {ratio} is less than 1")
    if "min" in amounts and "max" in amounts and amounts["min"].nanos:
        most = Fraction(amounts["max"].nanos, amounts["min"].nanos)
        if Fraction(ratio.nanos, 10**9) > most:
            yield invalid_value(field, str(ratio), f"ratio {ratio} is greater than max/min = {float(most):f}")


LIMIT_RANGE = Kind("", "v1", "LimitRange", "limitranges", LimitRangeStrategy(), short_names=("limits",))
