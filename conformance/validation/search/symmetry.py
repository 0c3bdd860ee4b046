"""Omits steps that differ from an earlier one only by elements that neither the state nor the remaining events tell apart."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property
from typing import Any

from kubeproof.conformance.validation.evaluation.initial import Start
from kubeproof.conformance.validation.evaluation.matching import Candidate
from kubeproof.conformance.validation.evaluation.tables import Place, SetTable
from kubeproof.conformance.validation.evaluation.trace import Observation
from kubeproof.conformance.validation.search.reductions import Positions
from kubeproof.models.logic.formulas import Function, Sort, Symbol

Member = tuple[Sort, Any]
"""An element with its sort, since two sorts may have the same names."""
Role = tuple[str, Symbol, tuple[Member | None, ...], bool]
"""A cell that mentions an element: its kind, its symbol, its elements with None for this one, and whether it is true."""
Key = tuple[object, ...] | None
"""What equivalent steps have in common."""

CELLS_MAX = 2000
"""In a larger state, comparing elements would cost more than it saves."""
CELLS_PER_STEP = 8
"""Reading so many cells counts as one step of the search's work."""


class Symmetry:
    """The symmetry reduction for the state of one start. It reports its work to `spend`."""

    def __init__(self, start: Start, spend: Callable[[int], None]) -> None:
        self._start = start
        self._spend = spend

    def omit_equivalent(self, steps: Iterable[Candidate], positions: Positions) -> Iterator[Candidate]:
        """Yield one step of each class. The state must be the same whenever the next one is taken."""
        steps = iter(steps)
        if (first := next(steps, None)) is None:
            return
        yield first
        classes: dict[Member, int] | None = None
        seen: set[Key] = set()
        for step in steps:
            if classes is None:
                classes = self._classify(positions)
                seen.add(_make_key(first, classes))
            if not classes:
                yield step
            elif (key := _make_key(step, classes)) not in seen:
                seen.add(key)
                yield step

    def _classify(self, positions: Positions) -> dict[Member, int]:
        """Return the same number for elements that can be exchanged."""
        state = self._start.state
        sizes = [len(table.rows if isinstance(table, SetTable) else table) for table in state.tables.values()]
        if sum(sizes) + sum(len(state.universes[sort]) for sort in self._start.trace.spec.list_free_sorts()) > CELLS_MAX:
            return {}
        roles: dict[Member, set[Role]] = {
            member: set()
            for member, lasts in self._last_events.items()
            if all(last < positions[log] for log, last in lasts.items())
        }
        if len(roles) < 2:
            return {}
        self._spend(1 + (sum(sizes) + len(roles)) // CELLS_PER_STEP)
        for kind, symbol, place, value in self._list_cells():
            members = _list_members(symbol, place, value)
            for member in members:
                if member in roles:
                    others = tuple(None if other == member else other for other in members)
                    roles[member].add((kind, symbol, others, value is True))
        keys = {member: (member[0], frozenset(role)) for member, role in roles.items()}
        counts = Counter(keys.values())
        numbers = {key: number for number, key in enumerate(counts)}
        return {member: numbers[key] for member, key in keys.items() if counts[key] > 1}

    def _list_cells(self) -> Iterator[tuple[str, Symbol, Place, Any]]:
        """Yield what tells elements apart. Initial values count, since open values are tied to them."""
        start = self._start
        for symbol, table in start.state.tables.items():
            yield from (("now", symbol, *cell) for cell in table.list_cells())
            yield from (("initial", symbol, *cell) for cell in start.given.values[symbol].items())
            yield from (("closed", symbol, prefix, True) for prefix in start.given.closed[symbol])
        yield from (("initial", symbol, place, value) for (symbol, place), value in start.state.decisions.items())

    @cached_property
    def _last_events(self) -> dict[Member, dict[int, int]]:
        """For each element of a sort without order, the last event of each log that names it. A majority tells members apart."""
        trace = self._start.trace
        lasts: dict[Member, dict[int, int]] = defaultdict(dict)
        for number, log in enumerate(trace.logs):
            for position, observation in enumerate(log):
                for member in _list_named(observation):
                    lasts[member][number] = position
        members = [(sort, element) for sort in trace.list_open_sorts() if not sort.ordered for element in trace.universes[sort]]
        return {member: lasts[member] for member in members}


def _list_members(symbol: Symbol, place: Place, value: Any) -> list[Member]:
    members = [*zip(symbol.sorts, place, strict=False)]  # A prefix is shorter.
    return [*members, (symbol.result, value)] if isinstance(symbol, Function) else members


def _list_named(observation: Observation) -> Iterator[Member]:
    if observation.action:
        sorts = [observation.action.parameters[position].sort for position in observation.given]
        yield from zip(sorts, observation.arguments, strict=True)
    for (symbol, place), value in observation.facts.values.items():
        yield from _list_members(symbol, place, value)
    for (symbol, prefix), rows in observation.facts.sets.items():
        for place in (prefix, *rows):
            yield from _list_members(symbol, place, True)


def _make_key(step: Candidate, classes: dict[Member, int]) -> Key:
    """Replace each exchangeable argument by its class, and by the first position at which it occurs."""
    action, arguments = step
    if action is None:
        return None
    members = [(parameter.sort, argument) for parameter, argument in zip(action.parameters, arguments, strict=True)]
    return action, *[(classes[member], members.index(member)) if member in classes else member for member in members]
