"""Scopes of quotas (kubernetes, pkg/apis/core/v1/helper; apiserver, pkg/quota/v1/generic)."""

from kubeproof.impl.apiserver.admission.usage.objects import ObjectUsage
from kubeproof.impl.apiserver.label_selectors import OPERATORS
from kubeproof.impl.apiserver.selectors import Requirement
from kubeproof.impl.apiserver.strategy import Object


def selects(scope: Object, name: str | None) -> bool:
    """Whether a scope selects the class of this name, or objects without a class."""
    requirement = Requirement("class", OPERATORS[scope["operator"]], tuple(scope.get("values", ())))
    return requirement.matches({} if name is None else {"class": name})


def is_about(quota: Object, value: Object, usage: ObjectUsage) -> bool:
    """Whether an object belongs to all scopes of a quota."""
    spec = quota["spec"]
    scopes = [{"scopeName": name, "operator": "Exists"} for name in spec.get("scopes", ())]
    scopes += spec.get("scopeSelector", {}).get("matchExpressions") or []
    return all(usage.is_in_scope(value, scope) for scope in scopes)
