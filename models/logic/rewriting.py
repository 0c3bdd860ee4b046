"""Substitution of variables and of updated symbols, by which formulas about the next state become formulas about this one."""

from collections.abc import Callable, Iterator, Mapping
from copy import copy
from functools import lru_cache
from operator import attrgetter
from typing import Any, NamedTuple

from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Holds,
    LanguageError,
    LessOrEqual,
    Not,
    Or,
    Quantified,
    Size,
    Symbol,
    Variable,
    check_sort,
    iff,
)


class Update(NamedTuple):
    """The value of a symbol after a step: `symbol'(parameters) = body`, where `body` refers to the state before the step."""

    parameters: tuple[Variable, ...]
    body: Any  # a Formula for a relation, an Element for a function


Updates = Mapping[Symbol, Update]


def _list_parts_of_count(term: Count) -> tuple[Expression, ...]:
    if term.size.is_total:
        return (*term.arguments, term.body, term.weight)
    return (*term.arguments, term.body)


# Every traversal asks for the parts of each expression, and a table is several times faster than `match`.
_LIST_PARTS: dict[type, Callable[[Any], tuple[Expression, ...]]] = {
    Apply: attrgetter("arguments"),
    Holds: attrgetter("arguments"),
    Equal: attrgetter("left", "right"),
    LessOrEqual: attrgetter("left", "right"),
    Arithmetic: attrgetter("left", "right"),
    Not: lambda negation: (negation.part,),
    And: attrgetter("parts"),
    Or: attrgetter("parts"),
    Choice: attrgetter("condition", "yes", "no"),
    Quantified: lambda quantified: (quantified.body,),
    Count: _list_parts_of_count,
}


def children(expression: Expression) -> tuple[Expression, ...]:
    """Return the parts of an expression, in reading order."""
    list_parts = _LIST_PARTS.get(type(expression))
    return () if list_parts is None else list_parts(expression)


def walk(expression: Expression) -> Iterator[Expression]:
    """Yield the expression and all that it contains."""
    pending = [expression]
    while pending:
        part = pending.pop()
        yield part
        pending += children(part)[::-1]


def with_children(expression: Expression, parts: tuple[Any, ...]) -> Any:
    """Return an expression of the same kind with other parts."""
    match expression:
        case Apply():
            return Apply(expression.symbol, parts)
        case Holds():
            return Holds(expression.symbol, parts)
        case Equal() | LessOrEqual() | Not() | Choice():
            return type(expression)(*parts)
        case Arithmetic():
            return Arithmetic(expression.operator, *parts)
        case And() | Or():
            return type(expression)(parts)
        case Quantified():
            return Quantified(expression.universal, expression.variables, *parts)
        case Count() if expression.size.is_total:
            return Count(expression.size, parts[:-2], expression.member, parts[-2], parts[-1], expression.is_next)
        case Count():
            return Count(expression.size, parts[:-1], expression.member, parts[-1], expression.weight, expression.is_next)
    return expression


def substitute(expression: Any, variables: Mapping[Variable, Element], updates: Updates | None = None) -> Any:
    """Replace free variables by terms, and symbols by their updates.

    With `updates`, a formula about the state after a step becomes one about the state before it (its weakest precondition).
    """
    if isinstance(expression, Variable):
        return variables.get(expression, expression)
    updates = updates or {}
    match expression:
        case Quantified():
            fresh = tuple(Variable(each.name, each.domain) for each in expression.variables)
            inner = {**variables, **dict(zip(expression.variables, fresh, strict=True))}
            return Quantified(expression.universal, fresh, substitute(expression.body, inner, updates))
        case Count():
            return _substitute_in_count(expression, variables, updates)
        case Apply() | Holds():
            arguments = tuple([substitute(each, variables, updates) for each in expression.arguments])
            update = updates.get(expression.symbol)
            if update is None:
                return with_children(expression, arguments)
            return substitute(update.body, dict(zip(update.parameters, arguments, strict=True)))
    return with_children(expression, tuple([substitute(each, variables, updates) for each in children(expression)]))


def _substitute_in_count(term: Count, variables: Mapping[Variable, Element], updates: Updates) -> Count:
    changes = bool(updates) and not updates.keys().isdisjoint(symbols_of(term.size.body) + symbols_of(term.size.weight))
    if changes and term.is_next:
        raise LanguageError(f"{term.size.name}: a formula cannot look two steps ahead")
    member = Variable(term.member.name, term.member.sort)
    arguments = tuple(substitute(each, variables, updates) for each in term.arguments)
    body = substitute(term.body, {**variables, term.member: member}, updates)
    weight = substitute(term.weight, {**variables, term.member: member}, updates)
    return Count(term.size, arguments, member, body, weight, term.is_next or changes)


def count(size: Size, arguments: tuple[Element, ...]) -> Any:
    """Return the size for these arguments, as a term."""
    if len(arguments) != len(size.parameters):
        raise LanguageError(f"{size.name} wants {len(size.parameters)} arguments, got {len(arguments)}")
    for argument, parameter in zip(arguments, size.parameters, strict=True):
        check_sort(f"argument of {size.name}", argument, parameter.sort)
    general = Count(size, size.parameters, size.member, size.body, size.weight, is_next=False)
    return substitute(general, dict(zip(size.parameters, arguments, strict=True)))


@lru_cache(maxsize=10_000)
def sizes_of(expression: Expression) -> frozenset[Size]:
    """Return the sizes and totals in the expression, including those inside of totals."""
    return frozenset(part.size for part in walk(expression) if isinstance(part, Count))


def has_count(expression: Expression) -> bool:
    """Whether the expression mentions a size."""
    return isinstance(expression, Count) or any(map(has_count, children(expression)))


@lru_cache(maxsize=10_000)  # Nested quantifiers ask for the same parts again and again.
def free_variables(expression: Expression) -> frozenset[Variable]:
    """Return the variables that no quantifier inside the expression binds."""
    if isinstance(expression, Variable):
        return frozenset([expression])
    inner = frozenset[Variable]().union(*map(free_variables, children(expression)))
    if isinstance(expression, Count):
        return inner - {expression.member}
    return inner - frozenset(expression.variables) if isinstance(expression, Quantified) else inner


def list_free_variables(expression: Expression) -> tuple[Variable, ...]:
    """Return the free variables in reading order. That of a set depends on addresses, and so must not reach the solver."""
    free = free_variables(expression)
    return tuple(dict.fromkeys(part for part in walk(expression) if isinstance(part, Variable) and part in free))


@lru_cache(maxsize=10_000)
def symbols_of(expression: Expression) -> tuple[Symbol, ...]:
    """Return the relations and functions in the expression, each once, in reading order."""
    symbols: list[Symbol] = [expression.symbol] if isinstance(expression, Apply | Holds) else []
    for part in children(expression):
        symbols += symbols_of(part)
    return tuple(dict.fromkeys(symbols))


@lru_cache(maxsize=10_000)
def has_quantifier(expression: Expression) -> bool:
    """Whether the expression contains a quantifier."""
    return isinstance(expression, Quantified) or any(map(has_quantifier, children(expression)))


def closed(variables: tuple[Variable, ...], body: Formula) -> Formula:
    """Return the body, universally quantified over the variables."""
    return Quantified(True, variables, body) if variables else body


def for_some(variables: tuple[Variable, ...], body: Formula) -> Formula:
    """Return the body, existentially quantified over the variables."""
    return Quantified(False, variables, body) if variables else body


def equate(one: Any, other: Any) -> Any:
    """Return the formula that two terms, or two formulas, have the same value."""
    return iff(one, other) if isinstance(one, Formula) else one == other


def make_arguments(symbol: Symbol) -> tuple[Variable, ...]:
    """Return a new variable for each argument of a symbol."""
    return tuple(Variable(f"x{place}", sort) for place, sort in enumerate(symbol.sorts))


def prime(symbol: Symbol) -> Update:
    """Return the substitution of a symbol by a new one, which stands for it in the next state."""
    parameters = make_arguments(symbol)
    primed: Any = copy(symbol)
    primed.name = f"{symbol.name}'"
    return Update(parameters, primed(*parameters))
