"""Compiles the actions of a specification: which arguments enable one, and what it then writes."""

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property
from typing import Any

from kubeproof.conformance.validation.evaluation.compiler import Compiler, Query
from kubeproof.conformance.validation.evaluation.normal_form import (
    assume_old_value,
    join_any,
    list_assignments,
    make_variables,
    normalize,
)
from kubeproof.conformance.validation.evaluation.tables import Place, SetTable, Write
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import FALSE, TRUE, Element, Formula, Function, Relation, Symbol, Variable, conjunction
from kubeproof.models.logic.rewriting import free_variables, substitute

Difference = tuple[Symbol, Place, Any]
"""A cell, and a value that it does not have yet."""


def list_effects(action: Action, symbol: Symbol, *, is_open: bool = False) -> list[tuple[Formula, Element | bool]]:
    """Return what an action writes to a symbol: conditions on the parameters of the update, each with the new value.

    For a relation that `is_open`, the conditions read the old value only where the new one depends on it.
    """
    update = action.updates[symbol]
    if not isinstance(symbol, Relation):
        return [*list_assignments(symbol, update)]
    old = symbol(*update.parameters)
    if_false = assume_old_value(symbol, update, FALSE)
    if_true = assume_old_value(symbol, update, TRUE)
    if is_open:
        effects = [(if_false & (if_true | ~old), True), (~if_true & (~if_false | old), False)]
    else:
        effects = [(if_false & ~old, True), (~if_true & old, False)]
    return [(normalize(condition), value) for condition, value in effects if normalize(condition) is not FALSE]


class Transition:
    """An action, compiled for one state on demand. It updates only the `tracked` symbols."""

    def __init__(self, action: Action, compiler: Compiler, tracked: Collection[Symbol]) -> None:
        self.action = action
        self._compiler = compiler
        self._symbols = [symbol for symbol in action.updates if symbol in tracked]
        self._queries: dict[tuple[Any, ...], Query] = {}

    @cached_property
    def is_enabled(self) -> Callable[..., bool]:
        """Tests all guards for these arguments."""
        return self._compiler.compile_value(self.action.guard(), self.action.parameters)

    @cached_property
    def list_writes(self) -> Callable[..., list[Write]]:
        """Returns the writes for these arguments, which are all computed from the current state."""
        compiler = self._compiler
        sources = []
        for symbol in self._symbols:
            table = compiler.state.tables[symbol]
            place = self.action.updates[symbol].parameters
            for condition, value in list_effects(self.action, symbol, is_open=not isinstance(table, SetTable)):
                new = value if isinstance(value, bool) else compiler.write_value(value)
                write = f"({compiler.refer_to(table)}, {compiler.write_tuple(place)}, {new})"
                sources.append(f"*[{write} {compiler.write_loops(condition, place)}]")
        return compiler.define(self.action.parameters, f"[{', '.join(sources)}]")

    def list_arguments(self, given: tuple[int, ...], values: Place, differences: Sequence[Difference] = ()) -> Iterator[Place]:
        """Yield the enabled arguments that have these values at the `given` positions, and that remove the differences.

        Of majorities that no update records, one stands for all.
        """
        if len(given) == len(self.action.parameters):
            return iter((values,) if self.is_enabled(*values) else ())
        inputs = [*values]
        shape = []
        for symbol, place, value in differences:
            is_function = isinstance(symbol, Function)
            inputs += (*place, value) if is_function else place
            shape.append((symbol, None if is_function else value))
        key = (given, *shape)
        if key not in self._queries:
            self._queries[key] = self._compile_query(given, shape)
        return self._queries[key](*inputs)

    def _compile_query(self, given: tuple[int, ...], shape: Sequence[tuple[Symbol, bool | None]]) -> Query:
        inputs = [self.action.parameters[position] for position in given]
        parts = []
        for symbol, truth in shape:
            place = make_variables(symbol)
            inputs += place
            effects = list_effects(self.action, symbol)
            if isinstance(symbol, Function):
                new = Variable("new", symbol.domain)
                inputs.append(new)
                options = [condition & (new == value) for condition, value in effects]
            else:
                options = [condition for condition, value in effects if value is truth]
            parts.append(substitute(join_any(options), dict(zip(self.action.updates[symbol].parameters, place, strict=True))))
        formula = conjunction(*parts, self.action.guard())
        recorded = [free_variables(self.action.updates[symbol].body) for symbol in self._symbols]
        witnesses = frozenset(self.action.parameters).difference(*recorded)
        return self._compiler.compile_query(formula, inputs, self.action.parameters, witnesses)
