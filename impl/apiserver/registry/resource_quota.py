"""ResourceQuota: how much a namespace may have. The admission plugin ResourceQuota enforces what the status says."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.errors import Cause, invalid_value, required
from kubeproof.impl.apiserver.registry import resource_names
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

CONFLICTS = ({"BestEffort", "NotBestEffort"}, {"Terminating", "NotTerminating"})
OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist")
ONLY_EXISTS = ("BestEffort", "NotBestEffort", "Terminating", "NotTerminating", "CrossNamespacePodAffinity")
LIMITED_BY = {
    **dict.fromkeys(
        ("CrossNamespacePodAffinity", "NotBestEffort", "NotTerminating", "PriorityClass", "Terminating"), resource_names.OF_PODS
    ),
    "BestEffort": frozenset({"pods"}),
    "VolumeAttributesClass": frozenset({"persistentvolumeclaims", "requests.storage"}),
}
"""The resources that a quota of a scope may limit."""


class ResourceQuotaStrategy(Strategy):
    """The objects that a quota is about do not change."""

    subresources = ("status",)
    returns_deleted = True

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            for name in ("hard", "used"):
                yield from _validated_amounts((value.get("status") or {}).get(name) or {}, f"status.{name}")
            return
        spec = value["spec"]
        limits, scopes = spec.get("hard") or {}, spec.get("scopes") or []
        yield from _validated_amounts(limits, "spec.hard")
        yield from _validated_scopes(scopes, limits, "spec.scopes")
        expressions = (spec.get("scopeSelector") or {}).get("matchExpressions") or []
        yield from _validated_expressions(expressions, limits, "spec.scopeSelector.matchExpressions")
        if old is not None:
            yield from checks.immutable("spec.scopes", sorted(scopes), sorted(old["spec"].get("scopes") or []))


def _validated_amounts(amounts: Object, path: str) -> Iterator[Cause]:
    for name, amount in amounts.items():
        yield from resource_names.of_quota(name, f"{path}[{name}]")
        yield from resource_names.amount(name, amount, f"{path}[{name}]")


def _is_beyond(scope: str, limits: Object) -> bool:
    """Whether a quota of the scope has a resource that has nothing to do with it."""
    return any(resource_names.is_of_quota(name) and name not in LIMITED_BY[scope] for name in limits)


def _validated_scopes(scopes: list[str], limits: Object, path: str) -> Iterator[Cause]:
    for scope in scopes:
        if scope not in LIMITED_BY:
            yield invalid_value(path, scopes, "unsupported scope")
        elif _is_beyond(scope, limits):
            yield invalid_value(path, scopes, "unsupported scope applied to resource")
    if any(pair <= set(scopes) for pair in CONFLICTS):
        yield invalid_value(path, scopes, "conflicting scopes")


def _validated_expressions(expressions: list[Object], limits: Object, path: str) -> Iterator[Cause]:
    scopes = [each.get("scopeName", "") for each in expressions]
    for scope, each in zip(scopes, expressions, strict=True):
        operator, values = each.get("operator", ""), each.get("values") or []
        if scope not in LIMITED_BY:
            yield invalid_value(f"{path}.scopeName", scope, "unsupported scope")
        elif _is_beyond(scope, limits):
            yield invalid_value(path, expressions, "unsupported scope applied to resource")
        if operator not in OPERATORS or (scope in ONLY_EXISTS and operator != "Exists"):
            yield invalid_value(f"{path}.operator", operator, "not a valid selector operator for this scope")
        if operator in ("In", "NotIn") and not values:
            yield required(f"{path}.values", "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector")
        if operator in ("Exists", "DoesNotExist") and values:
            yield invalid_value(f"{path}.values", values, "must be no value when `operator` is 'Exist' or 'DoesNotExist'")
    if any(pair <= set(scopes) for pair in CONFLICTS):
        yield invalid_value("spec.scopeSelector.matchExpressions", scopes, "conflicting scopes")


RESOURCE_QUOTA = Kind("", "v1", "ResourceQuota", "resourcequotas", ResourceQuotaStrategy(), short_names=("quota",))
