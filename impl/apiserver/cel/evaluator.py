"""Turns a checked tree into a function that counts its cost (cel-go, interpreter/runtimecost.go)."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any

from kubeproof.impl.apiserver.cel.functions import Overload
from kubeproof.impl.apiserver.cel.standard import element, found_in
from kubeproof.impl.apiserver.cel.strings import WITH_PATTERN
from kubeproof.impl.apiserver.cel.syntax import ACCUMULATOR, Node
from kubeproof.impl.apiserver.cel.values import NO_OVERLOAD, EvaluationError, Optional, Struct, type_of
from kubeproof.impl.apiserver.libraries import Libraries

CREATION = {"list": 10, "map": 30, "struct": 40}
"""The cost of a literal, besides that of its entries."""


class Cancelled(Exception):
    """The cost has reached its limit. No operator can ignore this, as || and && can ignore errors."""


class Evaluation:
    """The state of one evaluation."""

    __slots__ = ("left", "libraries", "variables")

    def __init__(self, variables: Mapping[str, Any], limit: int, libraries: Libraries) -> None:
        self.variables, self.left, self.libraries = dict(variables), limit, libraries

    def pay(self, cost: int) -> None:
        """Count a cost before the work is done."""
        self.left -= cost
        if self.left < 0:
            raise Cancelled


Code = Callable[[Evaluation], Any]


def code_of(node: Node) -> Code:
    """Return the function that evaluates a node."""
    parts = [code_of(each) for each in node.parts]
    match node.kind, node.name:
        case "literal", _:
            return lambda _: node.value
        case "variable", name:
            return _variable(name)
        case "select", name:
            return _select(parts[0], name)
        case "has", name:
            return lambda state: found_in(parts[0](state), name).has_value
        case "list" | "map" | "struct", _:
            return _creation(node, parts)
        case "loop", _:
            return _loop(node, *parts)
        case _, "_&&_" | "_||_":
            return _logical(parts[0], parts[1], node.name == "_||_")
        case _, "_?_:_":
            return lambda state: parts[1 if _boolean(parts[0](state)) else 2](state)
        case _, "@not_strictly_false":
            return _not_false(parts[0])
        case _, "or" | "orValue":
            return _otherwise(parts[0], parts[1], unwraps=node.name == "orValue")
        case _, "_+_" if node.parts[0].name == ACCUMULATOR and node.parts[1].kind == "list":
            return _append(*parts)
    return _call(node, parts)


def _variable(name: str) -> Code:
    def read(state: Evaluation) -> Any:
        state.left -= 1  # The next call or round of a loop notices the limit.
        try:
            value = state.variables[name]
        except KeyError:
            raise EvaluationError(f"no such attribute(s): {name}") from None
        if isinstance(value, EvaluationError):
            raise value.with_traceback(None)
        return value

    return read


def _select(operand: Code, name: str) -> Code:
    def select(state: Evaluation) -> Any:
        value = operand(state)
        state.left -= 1
        return value[name] if type(value) is dict and name in value else element(value, name)

    return select


def _boolean(value: Any) -> bool:
    if not isinstance(value, bool):
        raise EvaluationError(NO_OVERLOAD)
    return value


def _logical(left: Code, right: Code, decisive: bool) -> Code:
    """An error of one side does not count if the other side decides."""

    def combine(state: Evaluation) -> bool:
        try:
            if _boolean(left(state)) is decisive:
                return decisive
        except EvaluationError as error:
            first = error
        else:
            return _boolean(right(state))
        with suppress(EvaluationError):
            if _boolean(right(state)) is decisive:
                return decisive
        raise first

    return combine


def _not_false(operand: Code) -> Code:
    def test(state: Evaluation) -> bool:
        state.left -= 1
        try:
            return operand(state) is not False
        except EvaluationError:
            return True

    return test


def _otherwise(first: Code, second: Code, *, unwraps: bool) -> Code:
    def choose(state: Evaluation) -> Any:
        optional = _optional(first(state))
        return second(state) if not optional.has_value else optional.value if unwraps else optional

    return choose


def _optional(value: Any) -> Optional:
    if not isinstance(value, Optional):
        raise EvaluationError(NO_OVERLOAD)
    return value


def _creation(node: Node, parts: list[Code]) -> Code:
    cost = 0 if all(each.kind == "literal" for each in node.parts) else CREATION[node.kind]

    def create(state: Evaluation) -> Any:
        state.pay(cost)
        values = [part(state) for part in parts]
        if node.kind == "list" and not node.optional:
            return values
        keys: Iterable[Any] = values[::2] if node.kind == "map" else node.names or range(len(values))
        entries: dict[Any, Any] = {}
        for number, (key, value) in enumerate(zip(keys, values[1::2] if node.kind == "map" else values, strict=True)):
            if not isinstance(key, str | int | float):
                raise EvaluationError(f"unsupported key type: {type_of(key)}")
            if number not in node.optional or _optional(value).has_value:
                entries[key] = value.value if number in node.optional else value
        return [*entries.values()] if node.kind == "list" else entries if node.kind == "map" else Struct(node.name, entries)

    return create


def _append(accumulator: Code, added: Code) -> Code:
    """Only its loop holds the list that a macro builds, so it grows in place."""

    def append(state: Evaluation) -> Any:
        elements = accumulator(state)
        state.pay(1)
        elements.extend(added(state))
        return elements

    return append


def _rounds(over: Any, variables: int) -> Iterable[tuple[Any, ...]]:
    if isinstance(over, list):
        return zip(over) if variables == 1 else enumerate(over)
    if isinstance(over, Mapping):
        return zip(over) if variables == 1 else over.items()
    raise EvaluationError(f"got '{type_of(over)}', expected iterable type")


def _loop(node: Node, elements: Code, first: Code, condition: Code, step: Code, result: Code) -> Code:
    def run(state: Evaluation) -> Any:
        rounds, outer = _rounds(elements(state), len(node.names)), state.variables
        state.variables = inner = outer | {node.name: first(state)}
        try:
            for values in rounds:
                state.pay(0)
                inner.update(zip(node.names, values, strict=True))
                if not condition(state):
                    break
                try:
                    inner[node.name] = step(state)
                except EvaluationError as error:  # A later element may still decide `all` or `exists`.
                    inner[node.name] = error
            return result(state)
        finally:
            state.variables = outer

    return run


def _call(node: Node, parts: list[Code]) -> Code:
    chosen: dict[tuple[type, ...], Overload] = {}
    takes_pattern = node.name in WITH_PATTERN

    def call(state: Evaluation) -> Any:
        values = [part(state) for part in parts]
        classes = tuple(map(type, values))
        overload = chosen.get(classes) or chosen.setdefault(classes, fitting_overload(node, values))
        state.pay(overload.cost.actual(*values) if overload.cost else 1)
        if takes_pattern:
            try:
                values[1] = state.libraries.pattern(values[1])
            except ValueError as error:
                raise EvaluationError(str(error)) from None
        return overload.code(*values)

    return call


def fitting_overload(node: Node, values: list[Any]) -> Overload:
    """Choose by the values, whose types the checker may have known only as dyn."""
    names = [type_of(each).name for each in values]
    for overload in node.overloads:
        wanted = [each.name for each in overload.parameters]
        if node.name in ("_[_]", "_[?_]") or all(a in (b, "dyn") or a[0] == "$" for a, b in zip(wanted, names, strict=True)):
            return overload
    raise EvaluationError(f"{NO_OVERLOAD}: {node.name}({', '.join(names)})")
