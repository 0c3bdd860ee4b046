"""Rewrites formulas for the compiler: negations only on atoms, no constant parts, and conditions for what a step changes."""

from collections.abc import Iterable, Sequence
from typing import Any

from kubeproof.models.logic.formulas import (
    FALSE,
    TRUE,
    And,
    Apply,
    Choice,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Holds,
    LessOrEqual,
    Not,
    Or,
    Quantified,
    Symbol,
    Variable,
    conjunction,
    disjunction,
)
from kubeproof.models.logic.rewriting import Update, children, for_some, free_variables, symbols_of, with_children


def normalize(formula: Formula, *, is_negated: bool = False) -> Formula:
    """Return the negation normal form, in which TRUE and FALSE occur only as the whole. No sort may be empty."""
    match formula:
        case Not():
            return normalize(formula.part, is_negated=not is_negated)
        case And() | Or():
            parts = [normalize(part, is_negated=is_negated) for part in formula.parts]
            return join_all(parts) if isinstance(formula, And) != is_negated else join_any(parts)
        case Quantified():
            body = normalize(formula.body, is_negated=is_negated)
            used = tuple(variable for variable in formula.variables if variable in free_variables(body))
            return Quantified(formula.universal != is_negated, used, body) if used else body
        case Equal() | LessOrEqual() if formula.left is formula.right:
            return FALSE if is_negated else TRUE
    return Not(formula) if is_negated else formula


def join_all(parts: Sequence[Formula]) -> Formula:
    """Return the conjunction of formulas in normal form."""
    if any(part is FALSE for part in parts):
        return FALSE
    parts = [part for part in parts if part is not TRUE]
    return conjunction(*parts) if parts else TRUE


def join_any(parts: Sequence[Formula]) -> Formula:
    """Return the disjunction of formulas in normal form."""
    if any(part is TRUE for part in parts):
        return TRUE
    parts = [part for part in parts if part is not FALSE]
    return disjunction(*parts) if parts else FALSE


def list_conjuncts(formula: Formula) -> list[Formula]:
    """Return the parts of a conjunction, or else the formula itself."""
    return [*formula.parts] if isinstance(formula, And) else [formula]


def propagate_literals(parts: Sequence[Formula]) -> list[Formula]:
    """Return an equivalent conjunction, in whose other parts the atoms of its literals are replaced by their truth."""
    known = {_identify(_get_atom(part)): not isinstance(part, Not) for part in parts if _is_literal(part)}

    def rewrite(formula: Any) -> Any:
        if not _is_literal(formula):
            return with_children(formula, tuple(map(rewrite, children(formula))))
        truth = known.get(_identify(_get_atom(formula)))
        if truth is None:
            return formula
        return FALSE if truth == isinstance(formula, Not) else TRUE

    simpler = list_conjuncts(join_all([part if _is_literal(part) else normalize(rewrite(part)) for part in parts]))
    return propagate_literals(simpler) if sum(map(_is_literal, simpler)) > sum(map(_is_literal, parts)) else simpler


def _is_literal(formula: Formula) -> bool:
    return not isinstance(formula, And | Or | Quantified)


def _get_atom(literal: Formula) -> Formula:
    return literal.part if isinstance(literal, Not) else literal


def _identify(expression: Expression) -> tuple[object, ...] | int:
    """Return a value that is equal for atoms and terms that are written alike."""
    if isinstance(expression, Holds | Apply):
        return expression.symbol, *map(_identify, expression.arguments)
    if isinstance(expression, Equal | LessOrEqual):
        return type(expression), _identify(expression.left), _identify(expression.right)
    return id(expression)


def make_variables(symbol: Symbol) -> tuple[Variable, ...]:
    """Return a new variable for each argument of a symbol."""
    return tuple(Variable(f"x{position}", sort) for position, sort in enumerate(symbol.sorts))


def equate(left: Iterable[Element], right: Iterable[Element]) -> Formula:
    """Return the condition that two tuples of terms are equal."""
    return join_all([Equal(one, other) for one, other in zip(left, right, strict=True)])


# ---- what an update changes


def assume_old_value(symbol: Symbol, update: Update, old: Formula) -> Formula:
    """Return the new value of a relation at a place where the old one is TRUE, or FALSE."""

    def rewrite(expression: Any) -> Any:
        if _is_old_value(expression, symbol, update):
            return old
        return with_children(expression, tuple(map(rewrite, children(expression))))

    return normalize(rewrite(update.body))


def list_assignments(symbol: Symbol, update: Update) -> list[tuple[Formula, Element]]:
    """Return the new values of a function, each with the condition for its place. Those that merely keep the old are omitted."""

    def split(term: Element, condition: Formula) -> list[tuple[Formula, Element]]:
        if isinstance(term, Choice):
            return split(term.yes, condition & term.condition) + split(term.no, condition & ~term.condition)
        return [] if _is_old_value(term, symbol, update) else [(normalize(condition), term)]

    return split(update.body, TRUE)


def _is_old_value(expression: Expression, symbol: Symbol, update: Update) -> bool:
    if not isinstance(expression, Holds | Apply) or expression.symbol is not symbol:
        return False
    return all(argument is parameter for argument, parameter in zip(expression.arguments, update.parameters, strict=True))


# ---- what a change can make true


def restrict_to_change(formula: Formula, symbol: Symbol, place: Sequence[Variable], *, becomes: bool | None) -> Formula:
    """Return those cases of a formula in normal form that involve one changed cell, as in semi-naive evaluation of Datalog.

    If a step makes the formula true, the result is true for some cell that the step has changed. It never is true without the
    formula. `becomes` is the new value in a relation, and None for a function.
    """
    if symbol not in symbols_of(formula):
        return FALSE
    if isinstance(formula, And | Or):
        parts = [restrict_to_change(part, symbol, place, becomes=becomes) for part in formula.parts]
        if isinstance(formula, Or):
            return join_any(parts)
        return join_any([join_all([part, *formula.parts[:at], *formula.parts[at + 1 :]]) for at, part in enumerate(parts)])
    if isinstance(formula, Quantified):
        body = restrict_to_change(formula.body, symbol, place, becomes=becomes)
        some = normalize(for_some(formula.variables, body))
        return join_all([some, formula]) if formula.universal else some
    atom = _get_atom(formula)
    if becomes == isinstance(formula, Not):
        mentions = join_any([_mentions(part, symbol, place) for part in children(atom)])
    else:
        mentions = _mentions(atom, symbol, place)
    return join_all([mentions, formula])


def _mentions(expression: Expression, symbol: Symbol, place: Sequence[Variable]) -> Formula:
    """Return the condition that evaluating the expression may read the cell."""
    options = [_mentions(part, symbol, place) for part in children(expression)]
    if isinstance(expression, Holds | Apply) and expression.symbol is symbol:
        options.append(equate(expression.arguments, place))
    if isinstance(expression, Count):
        return normalize(for_some((expression.member,), join_any(options)))
    if isinstance(expression, Quantified):
        return normalize(for_some(expression.variables, join_any(options)))
    return join_any(options)
