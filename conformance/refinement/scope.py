"""Computes the footprint of a specification's actions: the relations and functions that they read or change.

Nothing outside of this *scope* can affect whether the actions are allowed. So the refinement check (judge.py) restricts each
step to it, and caches one verdict for all steps that are equal there.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Count, Expression, Quantified, Sort, Symbol
from kubeproof.models.logic.rewriting import children, symbols_of


class Scope(NamedTuple):
    """The symbols that actions read or change, the sorts of these symbols, and the sorts that the actions quantify over."""

    symbols: frozenset[Symbol]
    sorts: frozenset[Sort]

    @classmethod
    def from_actions(cls, actions: Iterable[Action]) -> Scope:
        """Return the combined scope of some actions."""
        symbols: set[Symbol] = set()
        sorts: set[Sort] = set()
        for action in actions:
            symbols.update(action.updates)
            for formula in (*action.guards.values(), *(update.body for update in action.updates.values())):
                symbols.update(symbols_of(formula))
                sorts.update(_list_quantified_sorts(formula))
        sorts.update(sort for symbol in symbols for sort in symbol.sorts)
        return cls(frozenset(symbols), frozenset(sorts))


def _list_quantified_sorts(expression: Expression) -> Iterator[Sort]:
    if isinstance(expression, Quantified):
        yield from (variable.sort for variable in expression.variables)
    if isinstance(expression, Count):
        yield expression.member.sort
    for part in children(expression):
        yield from _list_quantified_sorts(part)
