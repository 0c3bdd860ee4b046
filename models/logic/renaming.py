"""Rewrites the formulas of a specification into the vocabulary of another, so that a link (links.py) can run both together."""

from collections.abc import Mapping
from typing import Any

from kubeproof.models.logic.definitions import Definition, Enumeration, Majorities
from kubeproof.models.logic.formulas import Apply, Element, Function, Holds, Quantified, Relation, Sort, Symbol, Variable
from kubeproof.models.logic.rewriting import children, with_children
from kubeproof.models.logic.specification import Specification


class Renaming:
    """Maps sorts, and prefixes symbols with the name of their specification, except for those that are `shared`.

    With `each`, there is one instance of the state for each element of that sort, which becomes the first argument.
    """

    def __init__(self, spec: Specification, sorts: Mapping[Sort, Sort], shared: Mapping[Any, Any], each: Sort | None) -> None:
        self.prefix = f"{spec.name}_"
        self.each = each
        self.sorts = {sort: sorts.get(sort, sort) for sort in spec.sorts}
        self.symbols: dict[Symbol, Any] = {symbol: shared.get(symbol) or self._rename(symbol) for symbol in spec.symbols}

    def _rename(self, symbol: Symbol) -> Symbol:
        name = self.prefix + symbol.name
        sorts = tuple(self.sorts[sort] for sort in symbol.sorts)
        if self.each is not None and not symbol.rigid:
            sorts = (self.each, *sorts)
        if not isinstance(symbol, Function):
            return Relation(name, sorts, rigid=symbol.rigid, ghost=symbol.ghost, says=symbol.says)
        result = self.sorts[symbol.result]
        return Function(name, sorts, result, rigid=symbol.rigid, ghost=symbol.ghost, says=symbol.says, whole=symbol.whole)

    def rename_definition(self, definition: Definition) -> Definition:
        """Return the definition of the mapped sort."""
        if isinstance(definition, Majorities):
            return Majorities(self.symbols[definition.member])
        return Enumeration(self.sorts[definition.sort], tuple(self.symbols[constant] for constant in definition.symbols))

    def make_instance(self) -> tuple[Variable, ...]:
        """Return a new variable for the instance, or none if there is only one instance."""
        return () if self.each is None else (Variable("m", self.each),)

    def make_variables(self, variables: tuple[Variable, ...]) -> dict[Variable, Variable]:
        """Return a new variable of the mapped sort for each of these."""
        return {variable: Variable(variable.name, self.sorts.get(variable.domain, variable.domain)) for variable in variables}

    def rewrite(self, expression: Any, instance: tuple[Element, ...], values: Mapping[Variable, Element]) -> Any:
        """Return the expression for an instance. Free variables without a value, and symbols of others, stay as they are."""
        if isinstance(expression, Variable):
            return values.get(expression, expression)
        if isinstance(expression, Quantified):
            bound = self.make_variables(expression.variables)
            body = self.rewrite(expression.body, instance, {**values, **bound})
            return Quantified(expression.universal, tuple(bound.values()), body)
        parts = tuple(self.rewrite(part, instance, values) for part in children(expression))
        if not isinstance(expression, Apply | Holds) or expression.symbol not in self.symbols:
            return with_children(expression, parts)
        if expression.symbol.rigid:
            return self.symbols[expression.symbol](*parts)
        return self.symbols[expression.symbol](*instance, *parts)
