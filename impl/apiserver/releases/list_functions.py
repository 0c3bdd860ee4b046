"""Finds the CEL expressions that use the extension for lists, which a release may know but not yet accept in a new expression.

An API server accepts only the libraries of the release before it, so that it can be rolled back (DefaultCompatibilityVersion in
apiserver's pkg/cel/environment/base.go).
"""

import re
from collections.abc import Iterator
from typing import Any

from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.custom.structural import RULES
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.releases.fields import Match, find_fields
from kubeproof.impl.apiserver.strategy import Object

FUNCTIONS = {name: name for name in ("distinct", "flatten", "range", "reverse", "slice", "sort")} | {
    "@sortByAssociatedKeys": "sortBy"
}
"""Their names in a parsed expression, and as they are written."""
MENTION = re.compile("|".join(FUNCTIONS.values()))
ADMISSION_FIELDS = (
    "webhooks.matchConditions.expression",
    "spec.matchConditions|variables|validations|auditAnnotations.expression|messageExpression|valueExpression",
)


def check_list_functions(value: Object, resource: str) -> Iterator[Cause]:
    """Yield a problem for each expression of a definition, an admission policy or a webhook that calls one of the functions."""
    if resource == "customresourcedefinitions.apiextensions.k8s.io":
        fields = [*_find_rules(value.get("spec"), "spec")]
    elif resource.endswith(".admissionregistration.k8s.io"):
        fields = [field for pattern in ADMISSION_FIELDS for field in find_fields(value, pattern)]
    else:
        return
    for field in fields:
        if isinstance(field.value, str) and MENTION.search(field.value) and (name := _find_call(field.value)):
            yield invalid_value(field.path, field.value, f"compilation failed: undeclared reference to '{name}'")


def _find_rules(value: Any, path: str) -> Iterator[Match]:
    if isinstance(value, list):
        for number, element in enumerate(value):
            yield from _find_rules(element, f"{path}[{number}]")
    elif isinstance(value, dict):
        yield from find_fields(value, f"{RULES}.rule|messageExpression", path)
        for name, member in value.items():
            yield from _find_rules(member, f"{path}.{name}")


def _find_call(text: str) -> str | None:
    from kubeproof.impl.apiserver.cel.parser import parse  # most servers never need the parser

    try:
        nodes = parse(text).walk()
    except CompileError:  # The validation of the kind reports that.
        return None
    return next((FUNCTIONS[node.name] for node in nodes if node.kind == "method" and node.name in FUNCTIONS), None)
