"""A static check that each action of a specification touches only one component's state and the messages sent.

The refinement check (judge.py) looks at each step of a component in isolation. That is sound only if what the component knows
stays true while others act: its own tuples are changed by its own actions only, and a sent message remains sent. Reads are
checked by walking the formulas, and updates by small proofs with Z3.
"""

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import (
    Apply,
    Choice,
    Expression,
    Formula,
    Function,
    Holds,
    Not,
    Relation,
    Symbol,
    Variable,
    iff,
)
from kubeproof.models.logic.obligations import Obligation
from kubeproof.models.logic.rewriting import Update, children, free_variables, substitute
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Status, prove


@dataclass(frozen=True, slots=True)
class Locality:
    """Divides the symbols of a specification into those of components and those of messages.

    An action belongs to the component in its first parameter. History variables (ghosts) belong to no component: any action may
    change them. Guards that read them are handled separately (`find_ghost_guards` in judge.py).
    """

    own: AbstractSet[Symbol]
    """The tuples of these symbols start with the component that they belong to."""
    sent: AbstractSet[Symbol]
    """The tuples of these symbols stay true once they are."""

    def find_breaches(self, specification: Specification) -> Iterator[str]:
        """Yield the reads and changes that break these rules; none if the specification is local."""
        for action in specification.actions.values():
            for name, guard in action.guards.items():
                yield from (f"{action.name}.{name} {what}" for what in self._find_illegal_reads(guard, action.parameters[0]))
            for symbol, update in action.updates.items():
                if not symbol.ghost:
                    yield from (f"{action.name} {what}" for what in self._find_illegal_changes(action, symbol, update))

    def _find_illegal_reads(self, expression: Expression, owner: Variable, positive: bool = True) -> Iterator[str]:
        """Yield the reads that break the rules: of other components' tuples, or whether something was not sent."""
        if isinstance(expression, Apply | Holds):
            symbol = expression.symbol
            if symbol in self.own:
                if expression.arguments[0] is not owner:
                    yield f"reads {symbol.name} of another"
            elif symbol in self.sent:
                # Another component may send the message at any time, so its absence is no stable knowledge.
                if not positive:
                    yield f"reads that {symbol.name} is false"
            elif not symbol.rigid and not symbol.ghost:
                yield f"reads {symbol.name}, which no component owns"
        if isinstance(expression, Choice):
            # A condition counts both when it is true and when it is false. The loop below covers the other polarity.
            yield from self._find_illegal_reads(expression.condition, owner, False)
        polarity = not positive if isinstance(expression, Not) else positive
        for part in children(expression):
            yield from self._find_illegal_reads(part, owner, polarity)

    def _find_illegal_changes(self, action: Action, symbol: Symbol, update: Update) -> Iterator[str]:
        assert isinstance(symbol, Relation | Function)
        (parameters, body) = update
        owner = action.parameters[0]
        before = symbol(*parameters)
        has_owner = bool(parameters) and parameters[0].sort is owner.sort
        keeps_others = has_owner and _is_valid((parameters[0] == owner) | _make_equality(before, body))
        if symbol in self.own and not keeps_others:
            yield f"changes {symbol.name} of others"
        elif symbol in self.sent and not _is_valid(before >> body):
            yield f"takes {symbol.name} back"
        elif symbol not in self.own | self.sent:
            yield f"changes {symbol.name}, which no component owns"
        new_value = substitute(body, {parameters[0]: owner}) if keeps_others else body
        yield from (f"makes {symbol.name} of what it {what}" for what in self._find_illegal_reads(new_value, owner))


def _make_equality(before: Any, after: Any) -> Formula:
    return iff(before, after) if isinstance(before, Formula) else before == after


def _is_valid(goal: Formula) -> bool:
    """Return whether a formula holds in all structures."""
    return prove(Obligation("", "", tuple(free_variables(goal)), {}, goal), Translator()).status is Status.PROVED
