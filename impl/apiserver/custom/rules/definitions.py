"""Why a definition is refused for its rules (apiextensions-apiserver, pkg/apis/apiextensions/validation)."""

from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.cel.estimates import estimated_cost
from kubeproof.impl.apiserver.cel.programs import CompileError
from kubeproof.impl.apiserver.custom.rules.declarations import REQUEST_BYTES, as_resource, entries_of, least_bytes, size_at
from kubeproof.impl.apiserver.custom.rules.rule import Rule, blamed_field, rules_of
from kubeproof.impl.apiserver.custom.rules.validation import Rules
from kubeproof.impl.apiserver.custom.structural import LIST_TYPE, RULES, Schema, has_rules
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.libraries import Libraries

RULE_LIMIT, SCHEMA_LIMIT = 10_000_000, 100_000_000
REASONS = ("FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired")


class _Node(NamedTuple):
    """A schema that has rules, or has some inside."""

    schema: Schema
    field: str
    repeats: int | None = 1
    """How many of its values an object can have, if the lists and maps around it have limits."""
    unkeyed: str = ""
    """The outermost list around it whose elements cannot be paired with old ones."""


def problems(schema: Schema, field: str, libraries: Libraries, others: list[Cause], *, is_sound: bool) -> list[Cause]:
    """Return the problems of all rules. They are compiled only if the schema is structural and its defaults fit it."""
    nodes = [*_nodes(_Node(schema, field))]
    malformed = [
        cause
        for node in nodes
        for number, entry in enumerate(node.schema.get(RULES, ()))
        for cause in _malformed(entry, node.schema, f"{node.field}.{RULES}[{number}]")
    ]
    if not is_sound:
        return malformed
    if defaults := [*_broken_defaults(nodes, libraries)]:
        return defaults + malformed
    return [*malformed, *_all_not_compiled(nodes, libraries, others + malformed)]


def _broken_defaults(nodes: list[_Node], libraries: Libraries) -> Iterator[Cause]:
    """Yield the rules that defaults break. Kubernetes does not look into maps."""
    for node in nodes:
        if node.schema.get("default") is not None and ".additionalProperties" not in node.field:
            rules = Rules(node.schema, libraries, is_resource=node is nodes[-1])
            yield from rules.of_default(node.schema["default"], f"{node.field}.default")


def _all_not_compiled(nodes: list[_Node], libraries: Libraries, others: list[Cause]) -> Iterator[Cause]:
    """Yield the problems of syntax, types and cost. A schema with one of the `others` at or below it is not compiled."""
    costs: dict[str, int] = {}
    for node in nodes:
        if not node.schema.get(RULES) or any(each.field.startswith(f"{node.field}.") for each in others):
            continue
        typed = node._replace(schema=as_resource(node.schema)) if node is nodes[-1] else node
        rules = rules_of(typed.schema, libraries)
        if not rules:
            problem = "Internal error: internal error: failed to construct type information for x-kubernetes-validations rules"
            yield Cause(f"{node.field}.{RULES}", "InternalError", f"{problem}: the schema has no type")
        for number, rule in enumerate(rules):
            yield from _not_compiled(rule, typed, f"{node.field}.{RULES}[{number}]", costs)
    if (total := sum(costs.values())) > SCHEMA_LIMIT:
        for place in sorted(costs, key=lambda place: -costs[place])[:4]:
            if costs[place] >= SCHEMA_LIMIT // 100:
                yield forbidden_field(
                    place, "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema"
                )
        yield _too_expensive(
            nodes[-1].field, f"{RULES} estimated rule cost total for entire OpenAPIv3 schema", total / SCHEMA_LIMIT
        )


def _nodes(node: _Node) -> Iterator[_Node]:
    """Yield inner schemas first, so the root is the last."""
    schema, field, repeats, unkeyed = node
    if not has_rules(schema):
        return
    for name, each in schema.get("properties", {}).items():
        yield from _nodes(node._replace(schema=each, field=f"{field}.properties[{name}]"))
    if (entries := entries_of(schema)) is not None:
        is_list = schema.get("type") == "array"
        limit = schema.get("maxItems" if is_list else "maxProperties")
        repeats = None if repeats is None or limit is None else repeats * max(limit, 0)
        unkeyed = unkeyed or (field if is_list and schema.get(LIST_TYPE) != "map" else "")
        yield from _nodes(_Node(entries, f"{field}.{'items' if is_list else 'additionalProperties'}", repeats, unkeyed))
    yield node


def _malformed(entry: dict[str, Any], schema: Schema, field: str) -> Iterator[Cause]:
    rule, message, expression, path = (entry.get(name, "") for name in ("rule", "message", "messageExpression", "fieldPath"))
    if not rule.strip():
        yield required(f"{field}.rule", "rule is not specified")
    elif message.isspace():
        yield invalid_value(f"{field}.message", message, "must be non-empty if specified")
    elif _has_lines(message.strip()):
        yield invalid_value(f"{field}.message", message, "must not contain line breaks")
    elif _has_lines(rule.strip()) and not message:
        yield required(f"{field}.message", "message must be specified if rule contains line breaks")
    if expression.isspace():
        yield required(f"{field}.messageExpression", "messageExpression must be non-empty if specified")
    if entry.get("reason", REASONS[0]) not in REASONS:
        yield not_supported(f"{field}.reason", entry["reason"], REASONS)
    if path.isspace():
        yield invalid_value(f"{field}.fieldPath", path, "must be non-empty if specified")
    if _has_lines(path):
        yield invalid_value(f"{field}.fieldPath", path, "must not contain line breaks")
    if blamed_field(path, schema) is None:
        yield invalid_value(f"{field}.fieldPath", path, "must be a valid path")


def _has_lines(text: str) -> bool:
    return "\n" in text or "\r" in text


def _not_compiled(rule: Rule, node: _Node, field: str, costs: dict[str, int]) -> Iterator[Cause]:
    """Check one rule, and note the costs of its expressions."""
    sizes, name, is_transition = partial(size_at, node.schema), "rule", False
    repeats = REQUEST_BYTES // (least_bytes(node.schema) + 1) if node.repeats is None else node.repeats
    own = {}
    try:
        own[name], is_transition = estimated_cost(rule.program.tree, sizes) * repeats, rule.is_transition
        name = "messageExpression"
        if rule.message_program:
            own[name] = estimated_cost(rule.message_program.tree, sizes)
    except CompileError as error:
        yield invalid_value(f"{field}.{name}", rule.entry[name], str(error))
    for name, cost in own.items():
        costs[f"{field}.{name}"] = min(cost, 2**64)
        if cost > RULE_LIMIT:
            yield _too_expensive(f"{field}.{name}", f"estimated {name} cost", cost / RULE_LIMIT)
    if is_transition and node.unkeyed:
        problem = f"oldSelf cannot be used on the uncorrelatable portion of the schema within {node.unkeyed}"
        yield invalid_value(f"{field}.rule", rule.entry["rule"], problem)
    elif not is_transition and "optionalOldSelf" in rule.entry:
        yield invalid_value(f"{field}.optionalOldSelf", rule.is_old_optional, "may not be set if oldSelf is not used in rule")


def _too_expensive(field: str, what: str, factor: float) -> Cause:
    shown = "more than 100" if factor > 100 else f"{factor:f}" if factor < 1.5 else f"{factor:.1f}"
    advice = (
        "try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared"
    )
    return forbidden_field(field, f"{what} exceeds budget by factor of {shown}x ({advice})")
