"""Runs the rules of a schema on an object (apiextensions-apiserver, pkg/apiserver/schema/cel/validation.go)."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.cel.programs import Budget, CompileError, TooExpensive
from kubeproof.impl.apiserver.cel.values import ABSENT, EvaluationError, Optional
from kubeproof.impl.apiserver.custom.correlation import Correlation, identity
from kubeproof.impl.apiserver.custom.rules.declarations import as_resource, entries_of
from kubeproof.impl.apiserver.custom.rules.rule import Rule, blamed_field, rules_of
from kubeproof.impl.apiserver.custom.rules.values import value_of
from kubeproof.impl.apiserver.custom.structural import KEYS, Schema, has_rules
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.libraries import Libraries

ROOT = "<nil>"
BLOCKING = {f"FieldValue{each}" for each in ("NotSupported", "Required", "TooLong", "TooMany", "TypeInvalid")}
"""After such problems the estimated costs do not hold, or values have the wrong types."""
NOT_CHECKED = (
    "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation"
)
MESSAGE_MAX = 5 * 1024


class _Place(NamedTuple):
    """A value in an object. Where it has no pair, ratcheting goes by the nearest value around it that has one."""

    field: str
    value: Any
    old: Any
    pair: Correlation | None
    around: Correlation | None = None

    def inside(self, field: str, value: Any, old: Any, pair: Correlation | None) -> _Place:
        return _Place(field, value, old, pair, self.pair or self.around)

    def is_unchanged(self) -> bool:
        nearest = self.pair or self.around
        return nearest is not None and nearest.is_unchanged()


class _Stopped(Exception):
    """No further rule runs. The argument is the cause."""


class Rules:
    """The rules of a schema and of those inside it."""

    def __init__(self, schema: Schema, libraries: Libraries, *, is_resource: bool = False) -> None:
        self._schema = as_resource(schema) if is_resource else schema
        self._own = [each for each in rules_of(self._schema, libraries) if each.entry["rule"].strip()]
        self._fields = {name: Rules(each, libraries) for name, each in schema.get("properties", {}).items() if has_rules(each)}
        entries = entries_of(schema)
        self._entries = Rules(entries, libraries) if entries and has_rules(entries) else None

    def of_object(self, value: Any, old: Any, others: list[Cause], warnings: list[str]) -> list[Cause]:
        """Return the broken rules of an object that has these other problems. Unchanged values only get a warning."""
        if any(each.reason in BLOCKING for each in others):
            return [invalid_value(ROOT, None, NOT_CHECKED)]
        pair = None if old is None else Correlation(value, old, self._schema)
        return self._all(_Place("", value, old, pair), warnings)

    def of_default(self, value: Any, field: str) -> list[Cause]:
        """Return the rules that a default breaks, when it stays or when it is new."""
        return self._all(_Place(field, value, value, None), []) or self._all(_Place(field, value, None, None), [])

    def _all(self, place: _Place, warnings: list[str]) -> list[Cause]:
        causes: list[Cause] = []
        try:
            causes.extend(self._problems(place, Budget(), warnings))
        except _Stopped as stopped:
            causes.append(stopped.args[0])
        return causes

    def _problems(self, place: _Place, budget: Budget, warnings: list[str]) -> Iterator[Cause]:
        if place.value is None:
            return
        if self._own:
            variables = {"self": self._converted(place.value), "oldSelf": self._converted(place.old)}
            for rule in self._own:
                yield from self._broken(rule, place, variables, budget, warnings)
        for rules, inner in self._inner(place):
            yield from rules._problems(inner, budget, warnings)

    def _converted(self, value: Any) -> Any:
        """An error counts only when a rule reads the value."""
        try:
            return None if value is None else value_of(value, self._schema)
        except EvaluationError as error:
            return error

    def _inner(self, place: _Place) -> Iterator[tuple[Rules, _Place]]:
        field, value, old, pair, _ = place
        if isinstance(value, dict):
            for name, each in value.items():
                if rules := self._fields.get(name, self._entries):
                    path = f"{field}[{name}]" if rules is self._entries else f"{field}.{name}" if field else name
                    inner = place.inside(path, each, old.get(name) if isinstance(old, dict) else None, pair and pair.field(name))
                    is_converted = not field and name in ("apiVersion", "kind")  # The old one may have been another.
                    yield rules, inner._replace(pair=None, around=None) if is_converted else inner
        elif isinstance(value, list) and self._entries:
            before = {self._key(each): each for each in reversed(old)} if KEYS in self._schema and isinstance(old, list) else {}
            for number, each in enumerate(value):
                yield (
                    self._entries,
                    place.inside(f"{field}[{number}]", each, before.get(self._key(each)), pair and pair.element(number)),
                )

    def _key(self, element: Any) -> object:
        return identity([element.get(name) for name in self._schema.get(KEYS, ())]) if isinstance(element, dict) else None

    def _broken(
        self, rule: Rule, place: _Place, variables: dict[str, Any], budget: Budget, warnings: list[str]
    ) -> Iterator[Cause]:
        field, text = place.field or ROOT, (rule.entry.get("message") or rule.entry["rule"]).strip()
        if rule.is_old_optional and not isinstance(old := variables["oldSelf"], EvaluationError):
            variables = variables | {"oldSelf": ABSENT if old is None else Optional(True, old)}
        try:
            if rule.is_transition and place.old is None and not rule.is_old_optional:
                return
            if rule.program.evaluate(variables, budget) is True:
                return
            cause = self._cause(rule, place, _message(rule, variables, budget) or rule.entry.get("message", "").strip())
        except TooExpensive as error:
            problem = f"'{error}': no further validation rules will be run due to call cost exceeds limit for rule: {text}"
            spent = "validation failed due to running out of cost budget, no further validation rules will be run"
            raise _Stopped(invalid_value(field, self._schema.get("type", ""), spent if budget.is_spent else problem)) from None
        except EvaluationError as error:
            yield invalid_value(field, self._schema.get("type", ""), f"{error} evaluating rule: {text}")
        except CompileError as error:  # A server without CEL has stored the definition.
            yield invalid_value(field, self._schema.get("type", ""), f"rule compile error: {error}")
        else:
            if not rule.is_transition and place.is_unchanged():
                warnings.append(f"{cause.field}: {cause.message}")
            else:
                yield cause

    def _cause(self, rule: Rule, place: _Place, message: str) -> Cause:
        field = ".".join(filter(None, (place.field, blamed_field(rule.entry.get("fieldPath", ""), self._schema)))) or ROOT
        message = message or f"failed rule: {rule.entry['rule'].strip()}"
        is_shown = not isinstance(place.value, dict | list)
        match rule.entry.get("reason"):
            case "FieldValueForbidden":
                return forbidden_field(field, message)
            case "FieldValueRequired":
                return required(field, message)
            case "FieldValueDuplicate":
                return duplicate(field, place.value) if is_shown else Cause(field, "FieldValueDuplicate", "Duplicate value")
        return (
            invalid_value(field, place.value, message)
            if is_shown
            else Cause(field, "FieldValueInvalid", f"Invalid value: {message}")
        )


def _message(rule: Rule, variables: dict[str, Any], budget: Budget) -> str:
    """Return the result of the messageExpression, or "" if there is none that fits into a line."""
    try:
        text = rule.message_program.evaluate(variables, budget) if rule.message_program else ""
    except TooExpensive:
        raise
    except EvaluationError:
        return ""
    text = text.strip() if isinstance(text, str) else ""
    return "" if "\n" in text or len(text) > MESSAGE_MAX else text
