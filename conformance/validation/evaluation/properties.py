"""Evaluates the properties of a specification along a run, only for the values that a step has changed."""

from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from typing import Any

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.validation.evaluation.compiler import Compiler
from kubeproof.conformance.validation.evaluation.normal_form import make_variables, normalize, restrict_to_change
from kubeproof.conformance.validation.evaluation.tables import Place, Table, Write
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import FALSE, Formula, Relation, Symbol
from kubeproof.models.logic.obligations import FOLLOWS, Obligation
from kubeproof.models.logic.rewriting import Update, for_some, prime, substitute, symbols_of
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Status, Try, prove

Tests = list[tuple[Property, Callable[..., bool]]]
"""Properties, each with a function that tells whether it is violated."""


def account_for_properties(spec: Specification, properties: Iterable[Property], taken: Iterable[Action]) -> Account:
    """Return the account of properties that are true in a run. One was checked only if a step could have made it false."""
    account = Account(outside=dict.fromkeys(spec.theorems, "a finite run cannot show liveness"))
    written = {symbol for action in taken for symbol in action.updates}
    for claim in properties:
        if written.isdisjoint(symbols_of(claim.across({}))):
            account.outside[claim.name] = "no step of the run changes what it is about"
        else:
            account.checked.append(claim.name)
    return account


class Monitor:
    """Finds violated properties in one state. Its methods may raise Undecided."""

    def __init__(self, properties: Sequence[Property], compiler: Compiler) -> None:
        self.invariants = [claim for claim in properties if claim.kind is not Kind.STEP]
        self.of_steps = [claim for claim in properties if claim.kind is Kind.STEP]
        self._compiler = compiler
        self._tests: dict[tuple[Any, ...], Tests] = {}

    def check_state(self) -> list[Property]:
        """Return the invariants that are false."""
        if () not in self._tests:
            self._tests[()] = [(claim, self._compiler.compile_value(~claim.formula())) for claim in self.invariants]
        return [claim for claim, is_violated in self._tests[()] if is_violated()]

    def check_changes(self, mark: int) -> list[Property]:
        """Return the invariants that the changes since a mark have made false, perhaps several times."""
        violated = []
        for table, place, _, new in self._compiler.state.trail[mark:]:
            key = (table, new is True)
            tests = self._tests.get(key)
            if tests is None:
                tests = self._tests[key] = self._compile_invariants(table, new)
            for claim, is_violated in tests:
                if is_violated(*place):
                    violated.append(claim)
        return violated

    def check_step(self, action: Action, arguments: Place, writes: Sequence[Write]) -> list[Property]:
        """Return the properties of steps that a step from the current state violates, perhaps several times."""
        if (action,) not in self._tests:
            self._tests[action,] = [
                (claim, self._compiler.compile_value(for_some(claim.variables, ~claim.across_action(action)), action.parameters))
                for claim in self.of_steps
                if not _allows_stuttering(claim)
            ]
        violated = [claim for claim, is_violated in self._tests[action,] if is_violated(*arguments)]
        for table, place, new in writes:
            key = (action, table, new is True)
            if key not in self._tests:
                self._tests[key] = self._compile_steps(action, table, new)
            violated += [claim for claim, is_violated in self._tests[key] if is_violated(*arguments, *place)]
        return violated

    def _compile_invariants(self, table: Table, new: Any) -> Tests:
        if table is self._compiler.state.decisions:
            return []
        place = make_variables(table.symbol)
        tests = []
        for claim in self.invariants:
            violation = normalize(~claim.formula())
            violation = restrict_to_change(violation, table.symbol, place, becomes=_get_truth(table.symbol, new))
            if violation is not FALSE:
                tests.append((claim, self._compiler.compile_value(violation, place)))
        return tests

    def _compile_steps(self, action: Action, table: Table, new: Any) -> Tests:
        """A property that every step without changes has can only be violated through a changed value of the next state."""
        symbol = table.symbol
        place = make_variables(symbol)
        primed = {changed: prime(changed) for changed in action.updates}
        meanings: dict[Symbol, Update] = {primed[changed].body.symbol: update for changed, update in action.updates.items()}
        tests = []
        for claim in filter(_allows_stuttering, self.of_steps):
            violation: Formula = normalize(for_some(claim.variables, ~claim.across(primed)))
            violation = restrict_to_change(violation, primed[symbol].body.symbol, place, becomes=_get_truth(symbol, new))
            if violation is not FALSE:
                tests.append(
                    (claim, self._compiler.compile_value(substitute(violation, {}, meanings), (*action.parameters, *place)))
                )
        return tests


def _get_truth(symbol: Symbol, value: Any) -> bool | None:
    return bool(value) if isinstance(symbol, Relation) else None


def _allows_stuttering(claim: Property) -> bool:
    """Return whether a short proof shows that a step without changes has the property. Only speed depends on the outcome."""
    return _prove_stuttering(claim.variables, claim.body)


@lru_cache(maxsize=1000)
def _prove_stuttering(variables: Any, body: Callable[..., Formula]) -> bool:
    goal = body(*variables, lambda expression: expression)
    return prove(Obligation(FOLLOWS, "", variables, {}, goal), Translator(), [Try(0.2)]).status is Status.PROVED
