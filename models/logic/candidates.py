"""The small clauses from which a strengthening is chosen. They are never listed: a clause is computed when it is needed.

A state gives a row of truth values of all atoms for each value of the variables. A clause holds in the state if it agrees with
each row in some atom. So a clause that excludes one row and admits others is a hitting set of the differences from that row.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import combinations, product
from math import prod
from typing import TypeVar

from kubeproof.models.logic.evaluator import solutions
from kubeproof.models.logic.formulas import (
    Arithmetic,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    LessOrEqual,
    Not,
    Number,
    Quantified,
    Real,
    Relation,
    Sort,
    Variable,
    conjunction,
    disjunction,
    name_of,
)
from kubeproof.models.logic.rewriting import free_variables, substitute, walk
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.text import text

E = TypeVar("E", bound=Expression)


class Candidates:
    """The clauses of at most `literals_max` literals and `width` variables of each sort that hold in all admitted states."""

    def __init__(self, spec: Specification, width: int, literals_max: int, check_limits: Callable[[], None]) -> None:
        self._variables = _make_variables(spec, width)
        self._atoms = _list_atoms(spec, self._variables)
        self._literals_max = literals_max
        self._check_limits = check_limits
        self._admitted: set[int] = set()

    def admit(self, state: Structure) -> None:
        """Drop the clauses that are false in the state."""
        self._admitted |= self._compute_rows(state)

    def exclude(self, state: Structure) -> Property | None:
        """Return a shortest clause that is false in the state, as an invariant without a name. None if all are true."""
        rows = sorted(self._compute_rows(state) - self._admitted)
        differences = {row: sorted((row ^ other for other in self._admitted), key=int.bit_count) for row in rows}
        for count in range(1, self._literals_max + 1):
            found = [(atoms, row) for row in rows if (atoms := self._hit(differences[row], count)) is not None]
            if found:
                return self._make_clause(*min(found))
        return None

    def _hit(self, differences: Sequence[int], count: int) -> int | None:
        """Return at most `count` atoms among which each difference has one. All are sets of bits; early atoms are preferred."""
        if not differences:
            return 0
        choices = differences[0]
        if count == 1:
            for difference in differences:
                choices &= difference
                if not choices:
                    return None
            return choices & -choices
        self._check_limits()
        while choices:
            atom = choices & -choices
            choices ^= atom
            others = self._hit([difference for difference in differences if not difference & atom], count - 1)
            if others is not None:
                return atom | others
        return None

    def _compute_rows(self, state: Structure) -> set[int]:
        places = list(product(*(state.universes[variable.sort] for variable in self._variables)))
        rows = dict.fromkeys(places, 0)
        for number, atom in enumerate(self._atoms):
            for place in solutions(atom, self._variables, state, {}):
                rows[place] |= 1 << number
        return set(rows.values())

    def _make_clause(self, atoms: int, row: int) -> Property:
        """Write the clause that is false in the row as an implication."""
        chosen = [(atom, row >> number & 1) for number, atom in enumerate(self._atoms) if atoms >> number & 1]
        premises = [atom for atom, is_true in chosen if is_true]
        conclusions = [atom for atom, is_true in chosen if not is_true]
        if not conclusions and premises:
            conclusions = [Not(premises.pop())]
        body = conjunction(*premises) >> disjunction(*conclusions) if premises else disjunction(*conclusions)
        used = free_variables(body)
        return Property("", Kind.INVARIANT, "", tuple(variable for variable in self._variables if variable in used), body)


def count_rows(spec: Specification, width: int) -> int:
    """Return the number of rows of a state with three elements of each sort."""
    return prod(3 for _ in _make_variables(spec, width))


def _make_variables(spec: Specification, width: int) -> tuple[Variable, ...]:
    """Name the variables after their sort, and unlike any symbol."""
    taken = {symbol.name for symbol in spec.symbols}
    variables = []
    for sort in spec.sorts:
        if sort is Real:
            continue
        stem = name_of(sort)[0]
        while any(f"{stem}{number}" in taken for number in range(1, width + 1)):
            stem += name_of(sort)[len(stem) : len(stem) + 1] or "_"
        variables += [Variable(f"{stem}{number}", sort) for number in range(1, width + 1)]
        taken |= {variable.name for variable in variables}
    return tuple(variables)


def _list_atoms(spec: Specification, variables: Sequence[Variable]) -> list[Formula]:
    """Return the relations and comparisons of simple terms, then the atoms and quantified formulas of the specification."""
    parts = [part for formula in _list_formulas(spec) for part in walk(formula)]
    functions = [symbol for symbol in spec.symbols if isinstance(symbol, Function)]
    simple: list[Element] = [*variables, *(function() for function in functions if not function.sorts)]
    terms = simple + [function(*each) for function in functions if function.sorts for each in _combine(function.sorts, simple)]
    atoms: list[Formula] = []
    for symbol in spec.symbols:
        if isinstance(symbol, Relation):
            atoms += [symbol(*each) for each in _combine(symbol.sorts, terms if len(symbol.sorts) == 1 else simple)]
    terms += [part for part in parts if isinstance(part, Number)]
    terms += _rename((part for part in parts if isinstance(part, Arithmetic | Count)), variables)
    for one, other in combinations({text(term): term for term in terms}.values(), 2):
        if one.sort is other.sort and not (isinstance(one, Number) and isinstance(other, Number)):
            atoms += [one == other, one <= other, other <= one] if one.sort.ordered else [one == other]
    atoms += _rename((part for part in parts if isinstance(part, Holds | Equal | LessOrEqual)), variables)
    atoms += _rename((part for part in parts if isinstance(part, Quantified)), variables)
    return list({text(atom): atom for atom in atoms}.values())


def _list_formulas(spec: Specification) -> Iterator[Expression]:
    for action in spec.actions.values():
        yield from action.guards.values()
        yield from (update.body for update in action.updates.values())
    yield from (each.holds() for each in spec.properties.values() if each.kind is not Kind.STEP)
    # The quantifiers of an initial condition describe no later state.
    yield from (part for formula in spec.initially.values() for part in walk(formula) if isinstance(part, Number))


def _combine(sorts: Sequence[Sort], terms: Sequence[Element]) -> Iterator[tuple[Element, ...]]:
    return product(*([term for term in terms if term.sort is sort] for sort in sorts))


def _rename(expressions: Iterable[E], variables: Sequence[Variable]) -> Iterator[E]:
    """Yield the expressions with these variables in the place of their free ones, in every way."""
    for expression in expressions:
        free = sorted(free_variables(expression), key=lambda variable: variable.name)
        for chosen in _combine([variable.sort for variable in free], variables):
            yield substitute(expression, dict(zip(free, chosen, strict=True)))
