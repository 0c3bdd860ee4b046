"""The whole value of a relation or function in TLA+: after a step, and in the initial states."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.models.logic.formulas import (
    FALSE,
    TRUE,
    And,
    Apply,
    Choice,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    Not,
    Or,
    Quantified,
    Symbol,
    Variable,
    conjunction,
    disjunction,
)
from kubeproof.models.logic.rewriting import Update, closed, free_variables, symbols_of
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.tla.expressions import Scope, Writer
from kubeproof.models.logic.tla.layout import attach, join, write_list, write_tuple


def write_value(writer: Writer, symbol: Symbol, update: Update, scope: Scope) -> str:
    """Return the value that an update defines, as the right side of an equation."""
    parameters, body = update
    if not parameters:
        return writer.write_operand(_drop_old_value(body), scope)
    if body is TRUE:
        return writer.write_product(symbol.sorts)
    if body is FALSE:
        return "{}"
    if (change := _write_change(writer, symbol, update, scope)) is not None:
        return change
    inner = writer.bind(parameters, scope)
    if isinstance(symbol, Function):
        return join("[", attach(f"{writer.write_bounds(parameters, inner)} |->", writer.write(body, inner)), "]")
    member = write_tuple([inner[parameter] for parameter in parameters])
    return join("{", attach(f"{member} \\in {writer.write_product(symbol.sorts)} :", writer.write(body, inner)), "}")


def _drop_old_value(body: Expression) -> Expression:
    """Simplify what `add`, `remove` and `assign` build for a symbol without arguments."""
    match body:
        case Or(parts=(*_, And(parts=()))):
            return TRUE
        case And(parts=(*_, Not(part=And(parts=())))):
            return FALSE
        case Choice(condition=And(parts=())):
            return body.yes
    return body


def _write_change(writer: Writer, symbol: Symbol, update: Update, scope: Scope) -> str | None:
    """Return the old value with changes at single tuples, if `add`, `remove` and `assign` have built the update without ANY."""
    parameters, body = update
    earlier: Expression
    match body:
        case Holds() | Apply() if body.symbol is symbol and _are_same(body.arguments, parameters):
            return writer.names[symbol]
        case Or(parts=(_, *_, here)):
            earlier = disjunction(*body.parts[:-1])
        case And(parts=(_, *_, Not(part=here))):
            earlier = conjunction(*body.parts[:-1])
        case Choice(condition=here) if free_variables(body.yes).isdisjoint(parameters):
            earlier = body.no
        case _:
            return None
    place = _find_place(here, parameters)
    before = _write_change(writer, symbol, Update(parameters, earlier), scope)
    if place is None or before is None:
        return None
    arguments = [writer.write(argument, scope) for argument in place]
    if isinstance(body, Choice):
        return join("[", before, write_list(" EXCEPT ![", arguments, "] = "), writer.write(body.yes, scope), "]")
    if not isinstance(earlier, Holds):
        before = join("(", before, ")")
    return join(before, " \\cup {" if isinstance(body, Or) else " \\ {", write_tuple(arguments), "}")


def _find_place(condition: Formula, parameters: Sequence[Variable]) -> list[Expression] | None:
    """Return the only tuple that satisfies the condition, if that is an equation for each parameter."""
    parts = condition.parts if isinstance(condition, And) else (condition,)
    equations = [part for part in parts if isinstance(part, Equal) and free_variables(part.right).isdisjoint(parameters)]
    if len(equations) < len(parts) or not _are_same([equation.left for equation in equations], parameters):
        return None
    return [equation.right for equation in equations]


def _are_same(terms: Sequence[Expression], variables: Sequence[Variable]) -> bool:
    return [*map(id, terms)] == [*map(id, variables)]


class InitialStates(NamedTuple):
    """The initial conditions in the form that TLC needs. It tries all values of the symbols that none of them defines."""

    defined: dict[Symbol, Update]
    free: list[Symbol]
    conditions: list[tuple[str, Formula]]
    """The other conditions, each with the name of its declaration."""

    @classmethod
    def of(cls, spec: Specification) -> InitialStates:
        """Split the initial conditions of a specification."""
        defined: dict[Symbol, Update] = {}
        conditions = []
        for name, formula in spec.initially.items():
            for variables, part in _split(formula, ()):
                definition = _read_definition(part)
                if definition is None or definition[0] in defined:
                    used = tuple(variable for variable in variables if variable in free_variables(part))
                    conditions.append((name, closed(used, part)))
                else:
                    defined[definition[0]] = definition[1]
        known = {*defined, *spec.list_defined_symbols()}
        return cls(defined, [symbol for symbol in spec.symbols if symbol not in known], conditions)


def _split(formula: Formula, variables: tuple[Variable, ...]) -> Iterator[tuple[tuple[Variable, ...], Formula]]:
    """Yield the conjuncts, each with the variables for all of whose values it holds."""
    match formula:
        case And():
            for part in formula.parts:
                yield from _split(part, variables)
        case Not(part=Or() as alternatives):
            for part in alternatives.parts:
                yield from _split(~part, variables)
        case Quantified(universal=True):
            yield from _split(formula.body, (*variables, *formula.variables))
        case Not(part=Quantified(universal=False) as some):
            yield from _split(~some.body, (*variables, *some.variables))
        case _:
            yield variables, formula


def _read_definition(formula: Formula) -> tuple[Symbol, Update] | None:
    """Return the symbol that a conjunct defines for all arguments, in terms of rigid symbols."""
    atom: Holds | Apply
    value: Expression
    match formula:
        case Holds() as atom:
            value = TRUE
        case Not(part=Holds() as atom):
            value = FALSE
        case Equal(left=Apply() as atom):
            value = formula.right
        case _:
            return None
    parameters = tuple(argument for argument in atom.arguments if isinstance(argument, Variable))
    if atom.symbol.rigid or len(frozenset(parameters)) < len(atom.arguments):
        return None
    if not free_variables(value) <= frozenset(parameters) or not all(symbol.rigid for symbol in symbols_of(value)):
        return None
    return atom.symbol, Update(parameters, value)
