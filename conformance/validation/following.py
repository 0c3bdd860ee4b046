"""Follows a running system in a specification, one given step after the other.

Unlike checking.py, it does not search: the caller names each action with all its arguments. So it needs neither the whole trace
nor its elements in advance, and a step costs a few microseconds. It evaluates every guard, also those on history variables. It
keeps only the symbols on which the guards depend, since the proven properties follow from the guards.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NoReturn

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.validation.evaluation.compiler import Compiler
from kubeproof.conformance.validation.evaluation.tables import MapTable, Place, SetTable, State
from kubeproof.conformance.validation.evaluation.transitions import Transition
from kubeproof.models.logic.formulas import Function, Sort, Symbol
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.logic.specification import Specification

NUMBERS = range(1 << 31)
"""The elements of an ordered sort."""


class _Unlisted(Sequence[Any]):
    """The elements of a sort that steps bring along. The compiler takes it for large, and finds them in relations."""

    def __len__(self) -> int:
        return len(NUMBERS)

    def __getitem__(self, _: object) -> NoReturn:
        raise AssertionError("an action ranges over a sort whose elements are not listed")


class _Computed(MapTable):
    """The table of a rigid symbol, which stores only a constant."""

    def __init__(self, symbol: Symbol, compute: Callable[..., Any]) -> None:
        super().__init__(symbol, {} if symbol.sorts else {(): compute()}, compute)

    def __missing__(self, place: Place) -> Any:
        return self._default(*place)


class Follower:
    """One state of a specification. At first each relation is empty, and each function is 0.

    `rigid` computes the rigid symbols from their arguments. `universes` has the sorts over which an action ranges, and its
    lists may change between steps. The guards in `waived`, as "action.guard", are not evaluated.
    """

    def __init__(
        self,
        spec: Specification,
        universes: Mapping[Sort, Sequence[Any]],
        rigid: Mapping[Symbol, Callable[..., Any]],
        waived: Collection[str] = (),
    ) -> None:
        state = State({sort: universes.get(sort, _Unlisted()) for sort in spec.sorts})
        for symbol in spec.symbols:
            if symbol in rigid:
                state.tables[symbol] = _Computed(symbol, rigid[symbol])
            elif not symbol.rigid:
                state.tables[symbol] = MapTable(symbol, {}, lambda _: 0) if isinstance(symbol, Function) else SetTable(symbol, ())
        self._tables = state.tables
        self._compiler = Compiler(state)
        tracked = _find_relevant_symbols(spec)
        self._transitions: dict[str, Transition] = {}
        for name, declared in spec.actions.items():
            action = declared.copy()
            action.guards = {label: guard for label, guard in declared.guards.items() if f"{name}.{label}" not in waived}
            self._transitions[name] = Transition(action, self._compiler, tracked)

    def get(self, symbol: Symbol, *arguments: Any) -> Any:
        """Return the present value of a function, or the truth of a relation."""
        return self._tables[symbol][arguments]

    def put(self, symbol: Symbol, arguments: Place, value: Any) -> None:
        """Set a value without a step, such as an initial one for a new element."""
        table = self._tables[symbol]
        if table[arguments] != value:
            table.put(arguments, value)

    def is_enabled(self, action: str, *arguments: Any) -> bool:
        """Return whether all guards of an action hold."""
        return self._transitions[action].is_enabled(*arguments)

    def take(self, action: str, *arguments: Any) -> None:
        """Take a step, with the arguments in the order of the parameters. Raises NotAllowed, and then changes nothing."""
        transition = self._transitions[action]
        if not transition.is_enabled(*arguments):
            guard = next(self._list_false_guards(transition, arguments))
            raise NotAllowed(action, guard, None, f"the guard {action}.{guard} does not hold")
        for table, place, value in transition.list_writes(*arguments):
            if table[place] != value:
                table.put(place, value)

    def _list_false_guards(self, transition: Transition, arguments: Place) -> Iterator[str]:
        action = transition.action
        for label, guard in action.guards.items():
            if not self._compiler.compile_value(guard, action.parameters)(*arguments):
                yield label


def _find_relevant_symbols(spec: Specification) -> set[Symbol]:
    """Return the symbols that some guard reads, and those from which their updates are computed."""
    actions = spec.actions.values()
    found: set[Symbol] = set()
    new = {symbol for action in actions for guard in action.guards.values() for symbol in symbols_of(guard)}
    while new:
        found |= new
        bodies = [update.body for action in actions for symbol, update in action.updates.items() if symbol in new]
        new = {symbol for body in bodies for symbol in symbols_of(body)} - found
    return found
