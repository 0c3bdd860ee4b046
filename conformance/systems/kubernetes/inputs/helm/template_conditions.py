"""Tells which values keep Helm from reaching a place in a template, without running Helm.

It follows `if`, `with`, `range` and `else`, and evaluates the conditions that only test values, such as
`and .Values.budget.enabled (gt (int .Values.replicas) 1)`. Any other condition is taken to be met, so a place counts as reached
unless the values show that it is not.
"""

import json
import operator
import re
from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NamedTuple, Union

from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import ACTION
from kubeproof.conformance.systems.kubernetes.inputs.helm.lookups import TOKEN

Operand = Union[str, "Variable", Sequence["Operand"]]
Expression = Sequence[Operand]
"""The words of a pipeline, with a list for each pair of parentheses."""
VALUE = re.compile(r"\$?\.Values\.([\w.]+)")
CONVERSIONS = ("int", "int64", "float64", "toString", "|")


class Comparison(NamedTuple):
    """A function of templates that compares two operands."""

    holds: Callable[[Any, Any], bool]
    words: str
    opposite: str
    mirrored: str
    """The one that says the same of the swapped operands."""


COMPARISONS = {
    "eq": Comparison(operator.eq, "equal to", "ne", "eq"),
    "ne": Comparison(operator.ne, "other than", "eq", "ne"),
    "lt": Comparison(operator.lt, "below", "ge", "gt"),
    "le": Comparison(operator.le, "of at most", "gt", "ge"),
    "gt": Comparison(operator.gt, "above", "le", "lt"),
    "ge": Comparison(operator.ge, "of at least", "lt", "le"),
}


class Values(NamedTuple):
    """What a template reads as `.Values`."""

    tree: Mapping[str, Any]
    prefix: str = ""
    """What precedes its keys in the values of the parent chart."""
    open_keys: Sequence[str] = ()
    """The keys of subcharts, whose defaults the tree lacks."""

    def look_up(self, path: str) -> Any:
        """Return a value, or None if it is absent. Raises LookupError if it may be a default of a subchart."""
        value: Any = self.tree
        for key in path.split("."):
            value = value.get(key) if isinstance(value, Mapping) else None
        if value is None and path.partition(".")[0] in self.open_keys:
            raise LookupError(path)
        return value


class Context(NamedTuple):
    """The conditions around a place, each with the outcome that leads there, and the named template to which it belongs."""

    conditions: tuple[tuple[Expression, bool], ...] = ()
    definition: str = ""

    def list_needs(self, values: Values) -> list[str]:
        """Return what the values lack to reach the place, such as `budget.enabled: true`."""
        return [*dict.fromkeys(need for test, wanted in self.conditions for need in _list_needs(test, values, wanted=wanted))]

    def is_met(self, values: Values) -> bool:
        """Whether the values show that each condition is met, so that none is only taken to be."""
        return all(_list_needs(test, values, wanted=not wanted) for test, wanted in self.conditions)


@dataclass(frozen=True, slots=True)
class Variable:
    """A variable at some place, with its declaration and the assignments that precede the place."""

    declared: Expression
    assignments: tuple[Context, ...] = ()

    def resolve(self, values: Values) -> Expression:
        """Return its expression. Raises LookupError if the values may reach an assignment."""
        if not all(context.list_needs(values) for context in self.assignments):
            raise LookupError(self)
        return self.declared


class Template:
    """The blocks of a template. What is wrong with them is for Helm to say."""

    def __init__(self, text: bytes) -> None:
        self._starts = [0]
        self._contexts = [Context()]
        self.mentions: list[tuple[str, Context]] = []
        """Each text in quotes, which may be the name of an included template, and where it is."""
        blocks = [Context()]
        variables: dict[str, Variable] = {}
        for action in ACTION.finditer(text):
            words = [word.decode(errors="replace") for word in TOKEN.findall(action[0][2:-2].strip(b"-")) if word.strip()]
            keyword, *rest = words or [""]
            closed = None
            if keyword in ("else", "end") and len(blocks) > 1:
                closed = blocks.pop()
                self._add(action.start(), blocks[-1])
            outer = blocks[-1]
            if keyword != "define":
                self.mentions += [(word.strip('"'), outer) for word in rest if word.startswith('"')]
            if keyword == "else" and closed:
                failed = [(test, not wanted) for test, wanted in closed.conditions[-1:]]
                tested = [(_parse(rest[1:], variables), True)] if rest else []
                blocks.append(closed._replace(conditions=(*closed.conditions[:-1], *failed, *tested)))
            elif keyword in ("if", "with", "range", "block"):
                blocks.append(outer._replace(conditions=(*outer.conditions, (_parse(rest, variables), True))))
                for name in rest[: rest.index("=")] if "=" in rest else ():
                    variables.pop(name, None)
            elif keyword == "define":
                blocks.append(Context((), "".join(rest).strip('"')))
            elif rest[:2] == [":", "="]:
                variables[keyword] = Variable(_parse(rest, variables))
            elif rest[:1] == ["="] and (known := variables.get(keyword)):
                variables[keyword] = Variable(known.declared, (*known.assignments, outer))
            self._add(action.end(), blocks[-1])

    def find_context(self, offset: int) -> Context:
        """Return the context of a byte."""
        return self._contexts[bisect_right(self._starts, offset) - 1]

    def list_contexts(self, start: int, end: int) -> list[Context]:
        """Return the contexts of the bytes from `start` to `end`, including both."""
        return self._contexts[bisect_right(self._starts, start) - 1 : bisect_right(self._starts, end)]

    def _add(self, start: int, context: Context) -> None:
        self._starts.append(start)
        self._contexts.append(context)


def _parse(words: Sequence[str], variables: Mapping[str, Variable]) -> Expression:
    """Return the pipeline in some words, without the variables to which it is assigned."""

    def read_group(remaining: Iterator[str]) -> Expression:
        group: list[Operand] = []
        for word in remaining:
            if word == ")":
                break
            group.append(read_group(remaining) if word == "(" else variables.get(word, word))
        return group

    return read_group(iter(words[words.index("=") + 1 :] if "=" in words else words))


def _list_needs(test: Operand, values: Values, *, wanted: bool) -> list[str]:
    """Return the values with which a condition would have the wanted outcome; none if it has that, or if that is unknown."""
    match test:
        case str():
            with suppress(LookupError):
                name, value = _read_operand(test, values)
                if name and bool(value) != wanted:
                    return [_describe_switch(name, value)]
        case Variable():
            with suppress(LookupError):
                return _list_needs(test.resolve(values), values, wanted=wanted)
        case [inner]:
            return _list_needs(inner, values, wanted=wanted)
        case ["not" | "empty", inner]:
            return _list_needs(inner, values, wanted=not wanted)
        case [("and" | "or") as function, *operands] if operands and "|" not in operands:
            needs = [_list_needs(operand, values, wanted=wanted) for operand in operands]
            if (function == "and") == wanted:
                return [need for own in needs for need in own]
            return min(needs, key=len)
        case [str(function), left, right] if function in COMPARISONS:
            with suppress(LookupError, TypeError):
                needed = function if wanted else COMPARISONS[function].opposite
                return _compare(needed, _read_operand(left, values), _read_operand(right, values))
    return []


def _describe_switch(name: str, value: Any) -> str:
    if isinstance(value, bool):
        return f"`{name}: {json.dumps(not value)}`"
    return f"an empty `{name}`" if value else f"a value for `{name}`"


def _compare(function: str, left: tuple[str, Any], right: tuple[str, Any]) -> list[str]:
    """Return the setting that a comparison lacks. It quotes the template's constant, but no value, which may be confidential."""
    comparison = COMPARISONS[function]
    (name, value), (other_name, other) = left, right
    if isinstance(value, str) != isinstance(other, str) or comparison.holds(value, other):
        return []
    if not name:
        return _compare(comparison.mirrored, right, left) if other_name else []
    if function == "eq" and not other_name:
        return [f"`{name}: {json.dumps(other)}`"]
    return [f"a `{name}` {comparison.words} `{other_name or json.dumps(other)}`"]


def _read_operand(operand: Operand, values: Values) -> tuple[str, Any]:
    """Return the key and the value of an operand. A constant has no key. Raises LookupError for anything else."""
    if isinstance(operand, Variable):
        return _read_operand(operand.resolve(values), values)
    if not isinstance(operand, str):
        match [part for part in operand if part not in CONVERSIONS]:
            case [inner]:
                return _read_operand(inner, values)
            case [inner, "default", fallback] | ["default", fallback, inner]:
                name, value = _read_operand(inner, values)
                return name, value or _read_operand(fallback, values)[1]
        raise LookupError(operand)
    if found := VALUE.fullmatch(operand):
        return values.prefix + found[1], values.look_up(found[1])
    try:
        return "", json.loads(operand)
    except ValueError:
        raise LookupError(operand) from None
