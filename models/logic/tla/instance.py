"""Chooses the small instance that TLC searches: the sizes of the sorts, and a first state."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from math import prod
from typing import NamedTuple

from kubeproof.models.logic.formulas import TRUE, Function, LanguageError, Number, Real, Symbol, Variable, conjunction
from kubeproof.models.logic.rewriting import closed, walk
from kubeproof.models.logic.satisfiable import Run, run
from kubeproof.models.logic.specification import Script, Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.unrolling import list_sizes

SOLVER_LIMIT_S = 10
CANDIDATES_MAX = 1_000
"""TLC tries all candidates for the initial states if there are at most so many."""
MAX_NUMBER_MIN = 3
"""The least bound on numbers, so that a clock can advance a few times."""


class Instance(NamedTuple):
    """The elements and the initial state of a run, and a bound on numbers."""

    first: Structure
    max_number: int

    @classmethod
    def of(cls, spec: Specification, example: Run) -> Instance:
        """Create an instance that contains a run with whole numbers, and exceeds each number that the specification mentions."""
        numbers = [Fraction(MAX_NUMBER_MIN), *(abs(number) + 1 for number in _list_numbers(spec))]
        for state in example.states:
            numbers += (value for symbol, values in state.values.items() if symbol.result is Real for value in values.values())
        for step in example.steps:
            numbers += (value for parameter, value in step.arguments.items() if parameter.sort is Real)
        return cls(example.initial, int(max(abs(number) for number in numbers)))

    def has_few_values(self, symbols: Iterable[Symbol]) -> bool:
        """Whether TLC can try all combinations of values of these symbols."""
        return prod(map(self._count_values, symbols)) <= CANDIDATES_MAX

    def _count_values(self, symbol: Symbol) -> int:
        places = prod(len(self.first.universes[sort]) for sort in symbol.sorts)
        if not isinstance(symbol, Function):
            return 2**places
        if symbol.result is Real:
            return (2 * self.max_number + 1) ** places
        return len(self.first.universes[symbol.result]) ** places


def _list_numbers(spec: Specification) -> list[Fraction]:
    expressions = [claim.across({}) for claim in spec.properties.values()]
    for action in spec.actions.values():
        expressions += [action.guard(), *(update.body for update in action.updates.values())]
    return [part.value for expression in expressions for part in walk(expression) if isinstance(part, Number)]


def choose_instance(spec: Specification) -> Instance:
    """Return an instance with an initial state, if possible one in which a witness's run exists. Raises LanguageError."""
    for script in _list_scripts(spec):
        with suppress(TimeoutError):
            if (example := run(spec, require_whole_numbers(spec, script), TRUE, SOLVER_LIMIT_S)) is not None:
                return Instance.of(spec, example)
    raise LanguageError(
        "expected an initial state for the model checker TLC, but found none with a few elements of each type and only whole"
        " numbers: check that the `axiom` and `init` conditions do not contradict each other"
    )


def _list_scripts(spec: Specification) -> Iterator[Script]:
    for witness in spec.witnesses.values():
        yield replace(witness.script, ends=witness.script.ends & witness.reaches)
    for sizes in (*reversed(spec.universes), *list_sizes(spec)):
        yield Script((), sizes)


def require_whole_numbers(spec: Specification, script: Script) -> Script:
    """Return the script with the condition that all numbers of the first state are whole, as TLC has no others."""
    conditions = [script.given]
    for symbol in spec.symbols:
        if isinstance(symbol, Function) and symbol.result is Real:
            whole = Function(f"whole {symbol.name}", symbol.sorts, Real, rigid=True, ghost=True, says="", whole=True)
            variables = tuple(Variable("x", sort) for sort in symbol.sorts)
            conditions.append(closed(variables, symbol(*variables) == whole(*variables)))
    return replace(script, given=conjunction(*conditions))
