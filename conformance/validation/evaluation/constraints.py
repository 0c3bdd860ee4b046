"""Encodes the first state of a trace for Z3, which tells what axioms and initial conditions allow for its open values."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import z3

from kubeproof.conformance.validation.evaluation.compiler import simplify_number
from kubeproof.conformance.validation.evaluation.tables import OPEN, Cell, Place
from kubeproof.conformance.validation.evaluation.trace import InitialValues, Trace
from kubeproof.models.logic.formulas import Formula, Function, Real, Sort, Symbol
from kubeproof.models.logic.grounded import Cases, Condition, either, is_true_in, negate
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.logic.unrolling import Unrolling
from kubeproof.models.logic.z3_terms import proposition

BUDGET_S = 10.0
"""The work of Z3 for one question about the first state, in seconds of a usual machine."""


class TraceEncoding(Unrolling):
    """A run over the elements of a trace, in whose first state the given values are constants and the others unknowns."""

    def __init__(self, trace: Trace, given: InitialValues, *, is_short: bool) -> None:
        super().__init__(replace(trace.spec, axioms={}, examples={}), {}, is_short=is_short)
        self.trace = trace
        self.universes = dict(trace.universes)
        self.given = given
        self.unknowns: dict[Cell, Any] = {}

    def _atom(self, symbol: Symbol, place: Place, state: int) -> Any:
        key = (symbol, place, self._since.get((symbol, state), 0))
        if key not in self._atoms:
            defined = self._defined.get(symbol)
            value = defined.interpret(symbol, place) if defined else self.given.get(symbol, place)
            if value is OPEN:
                value = self.unknowns[symbol, place] = self._unknown(symbol, f"open value {len(self.unknowns)}")
            elif isinstance(symbol, Function):
                value = encode_element(symbol.result, value)
            self._atoms[key] = value
        return self._atoms[key]

    def _one_of(self, name: str, sort: Sort) -> Cases:
        return self._choose_among(name, self.universes[sort])

    def _choose_among(self, name: str, options: Sequence[Any]) -> Cases:
        """Name the propositions by numbers, since elements are any text, and avoid a condition for each pair of them."""
        cases = [(option, proposition(f"{name} = {number}")) for number, option in enumerate(options)]
        self.assume(either(condition for _, condition in cases))
        self.assume(z3.AtMost(*[condition for _, condition in cases], 1))
        return cases

    def has_value(self, symbol: Symbol, place: Place, value: Any, state: int) -> Condition:
        """Return the condition that a cell has a value in a state."""
        atom = self._atom(symbol, place, state)
        if isinstance(symbol, Function):
            return equal_element(atom, value)
        return atom if value else negate(atom)

    def read_element(self, model: Any, encoded: Any) -> Any:
        """Return the element or the number that a term has in a model."""
        value = self.chosen(model, encoded)
        return value if isinstance(encoded, list) else simplify_number(value)


def encode_element(sort: Sort, element: Any) -> Any:
    """Return an element or a number as the value of a term."""
    return z3.RealVal(str(element)) if sort is Real else [(element, True)]


def equal_element(encoded: Any, element: Any) -> Condition:
    """Return the condition that a term has this value."""
    if isinstance(encoded, list):
        return dict(encoded).get(element, False)
    return encoded == encode_element(Real, element)


class Constraints(TraceEncoding):
    """Formulas about the first state. Its methods raise TimeoutError if Z3 cannot decide."""

    def __init__(self, trace: Trace, given: InitialValues, formulas: Sequence[Formula]) -> None:
        super().__init__(trace, given, is_short=True)
        self.symbols = {symbol for formula in formulas for symbol in symbols_of(formula)}
        for formula in formulas:
            self.assume(self.formula(formula))
        self._values: dict[tuple[Cell, Any], Condition] = {}
        self._model: Any = None
        self._in_model: set[tuple[Cell, Any]] = set()
        """Values that the last model is known to have."""

    def allow(self, decisions: Mapping[Any, Any]) -> bool:
        """Return whether the formulas can hold with these values."""
        return self._find_model(decisions) is not None

    def find_number(self, symbol: Symbol, place: Place, decisions: Mapping[Any, Any]) -> Any:
        """Return a value for a real besides decisions that the formulas allow."""
        atom = self._atom(symbol, place, 0)
        return self.read_element(self._find_model(decisions), atom)

    def _find_model(self, decisions: Mapping[Any, Any]) -> Any:
        """Most questions add one value to the last, for which the same model will do."""
        wanted = [decision for decision in decisions.items() if decision[0][0] in self.symbols]
        new = [decision for decision in wanted if decision not in self._in_model]
        for cell, value in new:
            if (cell, value) not in self._values:
                self._values[cell, value] = self.has_value(cell[0], cell[1], value, 0)
        if self._model is None or not all(is_true_in(self._model, self._values[decision]) for decision in new):
            model = self.find_model([self._values[decision] for decision in wanted], BUDGET_S)
            if model is None:
                return None
            self._model = model
            self._in_model.clear()
        self._in_model.update(wanted)
        return self._model
