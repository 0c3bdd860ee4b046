"""Label selectors as parts of objects, with matchLabels and matchExpressions (apimachinery, pkg/apis/meta/v1)."""

from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.impl.apiserver.checks import qualified
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import is_value, label_problems
from kubeproof.impl.apiserver.selectors import Requirement, Selector

LabelSelector = Mapping[str, Any]
OPERATORS = {"In": "in", "NotIn": "notin", "Exists": "exists", "DoesNotExist": "!"}
NOTHING = Selector((Requirement("", "in"),))


def problems(selector: LabelSelector | None, field: str) -> Iterator[Cause]:
    """Problems with a selector."""
    selector = selector or {}
    yield from label_problems(selector.get("matchLabels") or {}, f"{field}.matchLabels")
    for number, expression in enumerate(selector.get("matchExpressions") or ()):
        path, values = f"{field}.matchExpressions[{number}]", expression.get("values") or ()
        operator = expression.get("operator")
        if operator not in OPERATORS:
            yield invalid_value(f"{path}.operator", operator, "not a valid selector operator")
        elif operator in ("In", "NotIn") and not values:
            yield required(f"{path}.values", "must be specified when `operator` is 'In' or 'NotIn'")
        elif operator in ("Exists", "DoesNotExist") and values:
            yield forbidden_field(f"{path}.values", "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
        yield from qualified(f"{path}.key", expression.get("key"))
        for place, value in enumerate(values):
            if not is_value(value):
                yield invalid_value(
                    f"{path}.values[{place}]", value, "a valid label consists of alphanumeric characters or is empty"
                )


def selector_of(selector: LabelSelector | None) -> Selector:
    """The selector for matching. None selects nothing, {} everything. Call it with valid selectors only."""
    if selector is None:
        return NOTHING
    expressions = [
        Requirement(each["key"], OPERATORS[each["operator"]], tuple(each.get("values") or ()))
        for each in selector.get("matchExpressions") or ()
    ]
    return Selector((*[Requirement(key, "in", (value,)) for key, value in _labels(selector).items()], *expressions))


def text_of(selector: LabelSelector) -> str:
    """The selector as a query parameter has it: app=web,tier in (a,b)"""
    terms = [(key, f"{key}={value}") for key, value in _labels(selector).items()]
    for each in selector.get("matchExpressions") or ():
        key, operator, values = each["key"], OPERATORS[each["operator"]], ",".join(sorted(each.get("values") or ()))
        terms.append((key, {"exists": key, "!": f"!{key}"}.get(operator, f"{key} {operator} ({values})")))
    return ",".join(term for _, term in sorted(terms, key=lambda term: term[0]))


def _labels(selector: LabelSelector) -> Mapping[str, str]:
    labels: Mapping[str, str] = selector.get("matchLabels") or {}
    return labels
