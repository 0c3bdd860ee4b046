"""Clause form: a formula as a conjunction of disjunctions, each with quantifiers of its own.

The disjunctions have fewer variables than the whole formula, and more of them share an atom that mentions these variables.
"""

from functools import lru_cache
from itertools import product
from math import prod

from kubeproof.models.logic.formulas import And, Formula, Not, Or, Quantified, conjunction, disjunction
from kubeproof.models.logic.rewriting import free_variables

Clause = tuple[Formula, ...]
"""A disjunction."""

MOST = 40
"""A disjunction of conjunctions that would give more clauses remains as it is."""


@lru_cache(maxsize=10_000)  # Equal parts give the same objects, which are then translated only once.
def clauses(formula: Formula, positive: bool = True) -> list[Clause]:
    """Return clauses whose conjunction is equivalent to the formula, or, unless `positive`, to its negation."""
    match formula:
        case Not():
            return clauses(formula.part, not positive)
        case And() | Or():
            parts = [clauses(part, positive) for part in formula.parts]
            if isinstance(formula, And) == positive:
                return [clause for part in parts for clause in part]
            if prod(map(len, parts)) > MOST:
                return [tuple(literal for part in parts for literal in (part[0] if len(part) == 1 else (_joined(part),)))]
            return [tuple(literal for clause in chosen for literal in clause) for chosen in product(*parts)]
        case Quantified():
            inner = clauses(formula.body, positive)
            if formula.universal != positive:
                return [(Quantified(False, formula.variables, _joined(inner)),)]
            return [_for_all(formula, clause) for clause in inner]
    return [(formula if positive else Not(formula),)]


def _for_all(quantifier: Quantified, clause: Clause) -> Clause:
    """Quantify a clause over those of the variables that it mentions. Sorts are never empty, so the others make no difference."""
    free = frozenset().union(*map(free_variables, clause))
    variables = tuple(each for each in quantifier.variables if each in free)
    return (Quantified(True, variables, disjunction(*clause)),) if variables else clause


def _joined(parts: list[Clause]) -> Formula:
    return conjunction(*(disjunction(*clause) for clause in parts))
