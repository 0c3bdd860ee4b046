"""Reads from the formulas which cells a step may read and write, as far as its known arguments tell."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.validation.evaluation.normal_form import list_conjuncts, normalize
from kubeproof.conformance.validation.evaluation.tables import Place
from kubeproof.conformance.validation.evaluation.trace import Observation, Trace
from kubeproof.conformance.validation.evaluation.transitions import list_effects
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import And, Apply, Equal, Expression, Formula, Holds, Not, Or, Quantified, Symbol
from kubeproof.models.logic.rewriting import children

ANY = None
"""In a pattern, it stands for every element."""
BOTH = (False, True)


class Call(NamedTuple):
    """The steps of an action that have these values at the `given` positions."""

    action: Action
    given: tuple[int, ...] = ()
    values: Place = ()


class Access(NamedTuple):
    """Cells that get, or should have, the value `truth`. An access to a function is listed with both."""

    symbol: Symbol
    pattern: Place
    truth: bool


class Footprint(NamedTuple):
    """What some steps may touch. In the footprint of an action, patterns have the positions of its parameters."""

    needs: list[Access]
    """What the guards read. Writing the same truth may enable a step, and the opposite may disable it."""
    uses: list[Access]
    """What the effects and the logged values depend on, with all that is written."""
    writes: list[Access]

    def list_enablers(self) -> list[Access]:
        """Return the writes without which a step may be impossible, or different."""
        return self.needs + self.uses

    def list_disturbances(self) -> list[Access]:
        """Return the writes after which a step may be impossible, or different."""
        return [access._replace(truth=not access.truth) for access in self.needs] + self.uses

    def fill(self, arguments: Mapping[int, Any]) -> Footprint:
        """Return the footprint of those steps of an action that have these arguments."""

        def fill_all(accesses: list[Access]) -> list[Access]:
            return [access._replace(pattern=tuple(map(arguments.get, access.pattern))) for access in accesses]

        return Footprint(*map(fill_all, self))


class Footprints:
    """The footprints of the steps and events of one trace, without the updates of symbols that are not tracked."""

    def __init__(self, trace: Trace, tracked: Collection[Symbol]) -> None:
        self.actions = {action: _describe_action(action, tracked) for action in trace.actions}

    def list_calls(self, observation: Observation) -> list[Call]:
        """Return the steps that may fit an event."""
        if observation.action:
            return [Call(observation.action, observation.given, observation.arguments)]
        return [Call(action) for action in self.actions if observation.event.step]

    def list_logged(self, observation: Observation) -> list[Access]:
        """Return the cells whose values an event gives."""
        cells = (*observation.facts.values, *observation.facts.sets)
        patterns = [(symbol, prefix + (ANY,) * (len(symbol.sorts) - len(prefix))) for symbol, prefix in cells]
        return [Access(symbol, pattern, truth) for symbol, pattern in patterns for truth in BOTH]

    def describe_call(self, call: Call) -> Footprint:
        """Return the footprint of some steps of an action."""
        return self.actions[call.action].fill(dict(zip(call.given, call.values, strict=True)))

    def describe_event(self, observation: Observation) -> Footprint:
        """Return the footprint of all steps that may fit an event, with its logged values."""
        footprint = Footprint([], self.list_logged(observation), [])
        for call in self.list_calls(observation):
            for accesses, more in zip(footprint, self.describe_call(call), strict=True):
                accesses.extend(more)
        return footprint


def _describe_action(action: Action, tracked: Collection[Symbol]) -> Footprint:
    positions: dict[Expression, int] = {parameter: position for position, parameter in enumerate(action.parameters)}
    footprint = Footprint([*list_reads(normalize(action.guard()), positions)], [], [])
    for symbol, update in action.updates.items():
        if symbol not in tracked:
            continue
        for condition, value in list_effects(action, symbol):
            known = positions | dict(_list_equal_parameters(condition, positions))
            pattern = tuple(map(known.get, update.parameters))
            footprint.uses.extend(Access(symbol, pattern, truth) for truth in BOTH)
            footprint.uses.extend(list_reads(condition, known, BOTH))
            if isinstance(value, bool):
                footprint.writes.append(Access(symbol, pattern, value))
            else:
                footprint.writes.extend(Access(symbol, pattern, truth) for truth in BOTH)
                footprint.uses.extend(list_reads(value, known, BOTH))
    return footprint


def list_reads(expression: Expression, known: Mapping[Any, Any], truths: Sequence[bool] = (True,)) -> Iterator[Access]:
    """Yield the mutable cells in an expression, with the values that help it to have one of the `truths`.

    A pattern has the `known` values of the arguments.
    """
    if isinstance(expression, Holds | Apply) and not expression.symbol.rigid:
        pattern = tuple(map(known.get, expression.arguments))
        yield from (Access(expression.symbol, pattern, truth) for truth in (truths if isinstance(expression, Holds) else BOTH))
    if isinstance(expression, Not):
        truths = [not truth for truth in truths]
    elif not isinstance(expression, And | Or | Quantified):
        truths = BOTH
    for part in children(expression):
        yield from list_reads(part, known, truths)


def _list_equal_parameters(condition: Formula, positions: Mapping[Expression, int]) -> Iterator[tuple[Expression, int]]:
    for part in list_conjuncts(condition):
        if isinstance(part, Equal):
            for term, parameter in ((part.left, part.right), (part.right, part.left)):
                if parameter in positions and term not in positions:
                    yield term, positions[parameter]


class AccessIndex:
    """Finds the last of many steps with an access that overlaps a given one."""

    def __init__(self, steps: Iterable[Iterable[Access]]) -> None:
        self._patterns: dict[tuple[Symbol, bool], dict[Place, int]] = defaultdict(dict)
        self._projections: dict[tuple[Symbol, bool, tuple[int, ...]], dict[Place, int]] = {}
        for number, accesses in enumerate(steps):
            for access in accesses:
                self._patterns[access.symbol, access.truth][access.pattern] = number

    def find_last(self, accesses: Iterable[Access]) -> int:
        """Return the number of the step, or -1."""
        last = -1
        for symbol, pattern, truth in accesses:
            known = tuple(position for position, element in enumerate(pattern) if element is not ANY)
            projection = self._project(symbol, truth, known)
            for key in product(*[(pattern[position], ANY) for position in known]):
                last = max(last, projection.get(key, -1))
        return last

    def _project(self, symbol: Symbol, truth: bool, known: tuple[int, ...]) -> dict[Place, int]:
        if (symbol, truth, known) not in self._projections:
            projection = self._projections[symbol, truth, known] = {}
            for pattern, number in self._patterns[symbol, truth].items():
                key = tuple(pattern[position] for position in known)
                projection[key] = max(number, projection.get(key, -1))
        return self._projections[symbol, truth, known]
