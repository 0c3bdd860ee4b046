"""Actions: parameters, named guards and updates. A symbol that an action does not update keeps its value."""

from collections.abc import Callable, Collection
from typing import Any

from kubeproof.models.logic.booleans import read_parameter
from kubeproof.models.logic.formulas import (
    Formula,
    Function,
    LanguageError,
    Relation,
    Symbol,
    Variable,
    check_sort,
    conjunction,
    convert_number,
    is_sort,
    is_whole,
    ite,
    variables_of,
)
from kubeproof.models.logic.hypotheses import Hypothesis, check_hypothesis
from kubeproof.models.logic.rewriting import Update, substitute
from kubeproof.models.logic.signatures import read_annotations

ANY = object()
"""Stands for every element in the arguments of `add`, `remove` and `assign`."""


class Action:
    """An atomic step of the system. It is enabled for all arguments that satisfy the guards.

    The function that declares an action receives it as an argument: `require` adds a named guard; `set`, `add`, `remove` and
    `assign` define the next state in terms of the current one.
    """

    def __init__(self, name: str, parameters: tuple[Variable, ...], says: str) -> None:
        self.name, self.parameters, self.says = name, parameters, says
        self.guards: dict[str, Formula] = {}
        self.updates: dict[Symbol, Update] = {}
        self.assumes: dict[str, Hypothesis] = {}
        """The hypothesis for which a guard stands, by the name of the guard."""
        self.violates: list[Hypothesis] = []
        """The hypotheses of which each excludes this action."""
        self.may_change_nothing = False
        """Whether it is an event that a component may ignore. Any other action without an update is a mistake."""

    @classmethod
    def declared_by(cls, function: Callable[..., object]) -> Action:
        """Create the action that a function declares. Its parameters are the function's annotated ones, without `do`."""
        parameters = annotated_variables(function, besides="do")
        action = cls(function.__name__, parameters, sentence_of(function))
        if function(action, *map(read_parameter, parameters)) is not None:
            raise LanguageError(
                f"{action.name}: an action returns nothing; state guards with do.require, and updates with do.add"
            )
        return action

    def copy(self) -> Action:
        """Return the same action, to be changed."""
        action = Action(self.name, self.parameters, self.says)
        action.guards.update(self.guards)
        action.updates.update(self.updates)
        action.assumes.update(self.assumes)
        action.violates += self.violates
        action.may_change_nothing = self.may_change_nothing
        return action

    def without(self, hypotheses: Collection[Hypothesis]) -> Action:
        """Return the action that these hypotheses neither restrict nor exclude."""
        if not any(each in hypotheses for each in (*self.assumes.values(), *self.violates)):
            return self
        action = self.copy()
        action.updates = self.updates  # `NeverTaken` knows an action by them, in every variant.
        action.guards = {name: guard for name, guard in self.guards.items() if self.assumes.get(name) not in hypotheses}
        action.assumes = {name: each for name, each in self.assumes.items() if each not in hypotheses}
        action.violates = [each for each in self.violates if each not in hypotheses]
        return action

    def without_guard(self, name: str) -> Action:
        """Return the same action without this guard, so that it is enabled in more states."""
        if name not in self.guards:
            raise LanguageError(f"{self.name} has no guard {name}; it has {', '.join(self.guards)}")
        action = self.copy()
        del action.guards[name]
        action.assumes.pop(name, None)
        return action

    def without_update(self, name: str) -> Action:
        """Return the same action, except that the symbol of this name keeps its value."""
        if all(symbol.name != name for symbol in self.updates):
            raise LanguageError(f"{self.name} does not change {name}")
        action = self.copy()
        action.updates = {symbol: update for symbol, update in self.updates.items() if symbol.name != name}
        return action

    def guard(self) -> Formula:
        """Return the conjunction of all guards."""
        return conjunction(*self.guards.values())

    def require(self, guard: Formula, name: str) -> None:
        """Add a guard: the action is enabled only where it holds. Mutants and findings refer to the guard by its name."""
        if not isinstance(guard, Formula):
            raise LanguageError(f"{self.name}.{name}: a guard is a formula, got {guard!r}")
        if name in self.guards:
            raise LanguageError(f"{self.name} has two guards {name}")
        self.guards[name] = guard

    def assume(self, hypothesis: Hypothesis, guard: Formula, name: str) -> None:
        """Add a guard that stands for a hypothesis. If that is unmet, only the proofs that assume it have the guard."""
        check_hypothesis(self.name, hypothesis)
        self.require(guard, name)
        self.assumes[name] = hypothesis

    def violate(self, hypothesis: Hypothesis) -> None:
        """Mark the action as a fault that a hypothesis excludes. Only the proofs that assume it may ignore the action."""
        check_hypothesis(self.name, hypothesis)
        self.violates.append(hypothesis)

    def set(self, symbol: Relation | Function, value: Callable[..., Any]) -> None:
        """Set `symbol(xs)` to `value(xs)`, for all xs."""
        if symbol in self.updates:
            raise LanguageError(f"{self.name} sets {symbol.name} twice")
        parameters = variables_of(value, symbol.sorts)
        self._update(symbol, Update(parameters, convert_number(value(*parameters))))

    def add(self, relation: Relation, *arguments: Any) -> None:
        """Add a tuple to the relation. With ANY in a place, add the tuples with every element there."""
        self._at(relation, arguments, lambda here, before: before | here)

    def remove(self, relation: Relation, *arguments: Any) -> None:
        """Remove a tuple from the relation. With ANY in a place, remove the tuples with every element there."""
        self._at(relation, arguments, lambda here, before: before & ~here)

    def assign(self, function: Function, arguments: tuple[Any, ...], value: Any) -> None:
        """Set the function's value for these arguments."""
        self._at(function, arguments, lambda here, before: ite(here, value, before))

    def _at(self, symbol: Relation | Function, arguments: tuple[Any, ...], change: Callable[[Formula, Any], Any]) -> None:
        if not isinstance(symbol, Symbol) or not isinstance(arguments, tuple):
            raise LanguageError(f"{self.name}: write do.add(relation, x), do.remove(relation, x) or do.assign(function, (x,), y)")
        if len(arguments) != len(symbol.sorts):
            raise LanguageError(f"{symbol.name} wants {len(symbol.sorts)} arguments ({symbol.signature()}), got {len(arguments)}")
        parameters = tuple(Variable(f"x{place}", sort) for place, sort in enumerate(symbol.sorts))
        here = conjunction(*(each == value for each, value in zip(parameters, arguments, strict=True) if value is not ANY))
        before = symbol(*parameters)
        if symbol in self.updates:  # a second change of the same symbol applies to the result of the first
            earlier = self.updates[symbol]
            before = substitute(earlier.body, dict(zip(earlier.parameters, parameters, strict=True)))
        self._update(symbol, Update(parameters, change(here, before)))

    def _update(self, symbol: Symbol, update: Update) -> None:
        if symbol.rigid:
            raise LanguageError(f"{self.name} changes {symbol.name}, which is rigid")
        if isinstance(symbol, Function):
            check_sort(f"{self.name}: new value of {symbol.name}", update.body, symbol.result)
            # Each proof assumes that the value is whole before the step, so no step may make it a fraction.
            if symbol.whole and not is_whole(update.body):
                advice = "compute it from integers and sizes only, and annotate a parameter with Integer"
                raise LanguageError(f"{self.name}: {symbol.name} is an integer; {advice}")
        elif not isinstance(update.body, Formula):
            raise LanguageError(f"{self.name}: {symbol.name} becomes a formula, got {update.body!r}")
        self.updates[symbol] = update


def annotated_variables(function: Callable[..., object], besides: str | None = None) -> tuple[Variable, ...]:
    """Return one variable for each parameter of a declaration except `besides`. The annotation of the parameter is its sort."""
    variables = []
    for parameter, sort in read_annotations(function, besides).items():
        if not is_sort(sort):
            name = getattr(function, "__name__", "function")
            raise LanguageError(f"{name}: annotate the parameter {parameter} with its sort, as in {parameter}: Node")
        variables.append(Variable(parameter, sort))
    return tuple(variables)


def sentence_of(function: Callable[..., object]) -> str:
    """Return the function's docstring on one line."""
    return " ".join((function.__doc__ or "").split())
