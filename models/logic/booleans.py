"""Parameters of actions that are true or false.

`Boolean` is an enumeration that all specifications share. The function that declares an action gets a formula for such a
parameter. Scripts, traces and refinement mappings give it as False or True.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from kubeproof.models.logic.definitions import Enumeration, Universes
from kubeproof.models.logic.formulas import Element, Formula, Function, Symbol, Variable

if TYPE_CHECKING:

    class Boolean(Formula, Element):
        """A type checker sees both the sort and the formula."""

else:

    class Boolean(Element):
        """False or true."""


class Booleans(Enumeration):
    """The enumeration whose elements are Python's truth values, instead of names."""

    def list_elements(self, _universes: Universes) -> tuple[Any, ...]:
        return False, True

    def interpret(self, symbol: Symbol, _place: tuple[Any, ...]) -> Any:
        return symbol is _TRUE


_FALSE = Function("no", (), Boolean, rigid=True, ghost=False, says="false, as an argument of an action")
_TRUE = Function("yes", (), Boolean, rigid=True, ghost=False, says="true, as an argument of an action")
BOOLEANS = Booleans(Boolean, (_FALSE, _TRUE))


def read_parameter(parameter: Variable) -> Any:
    """Return a parameter as declarations use it: a Boolean one as a formula, and any other as it is."""
    if parameter.sort is Boolean:
        return parameter == _TRUE()
    return parameter
