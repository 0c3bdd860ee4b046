"""Makes a refinement mapping of an Abstraction, which follows one execution from the empty store to its end."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any, ClassVar

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.explore.system import Step as Taken
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.scripted.execution import Fault, Step
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions, Position
from kubeproof.models.logic.formulas import Function, Real, Relation, Sort, Symbol
from kubeproof.models.logic.specification import Specification

Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""
Tuples = Mapping[Symbol, Iterable[tuple[Any, ...]]]
"""All tuples for which each relation holds. Those of a function end with its value."""
Frozen = tuple[tuple[Symbol, frozenset[tuple[Any, ...]]], ...]
Elements = Mapping[Sort, Sequence[Any]]
STUTTER = Abstract(Known(), frozenset(), (), Known(), frozenset())


class Abstraction:
    """The state of a specification during an execution. `writes` are those of the execution without faults."""

    specification: ClassVar[Specification]
    kinds: ClassVar[tuple[str, ...]]
    """Writes of other kinds are stutters."""
    constants: ClassVar[Mapping[Function, Any]] = {}

    def __init__(self, writes: Sequence[Write]) -> None:
        self.writes = writes

    def versions(self, kind: str) -> list[Object]:
        """Return all versions of the objects of a kind."""
        return [write.value for write in self.writes if write.kind == kind]

    def leaves_out(self) -> list[str]:
        """Return what the script has that the specification does not cover."""
        return []

    def follow(self, step: Step) -> Iterator[Proposal]:
        """Take a step, and yield the actions that explain it. If none does, yield the nearest, whose guard then fails."""
        raise NotImplementedError

    def state(self) -> Tuples:
        """Return the present state. Relations that it omits are unknown."""
        raise NotImplementedError

    def beforehand(self) -> Tuples:
        """Return what else is known before each step, as it is about elements that only this step has."""
        return {}

    def fixed(self) -> Elements:
        """Return the elements that exist although no tuple or action names them."""
        return {}

    def rigid(self, elements: Elements) -> Tuples:  # noqa: ARG002
        """Return the rigid relations and functions among these elements."""
        return {}


def of_scripts(make: type[Abstraction]) -> RefinementMap:
    """Return the refinement mapping of the abstraction's specification."""

    def leaves_out(model: Model) -> list[str]:
        return (
            make(_writes(model.system)).leaves_out() if isinstance(model.system, Executions) else ["other systems than scripted"]
        )

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        executions = model.system
        assert isinstance(executions, Executions)
        setup, writes, abstract = executions.setup.steps, _writes(executions), cache(_abstract)

        @cache
        def followed(faults: tuple[Fault, ...]) -> list[Abstract]:
            steps = _followed(make(writes), [*setup, *executions.steps(faults)])
            return [STUTTER if step is None else abstract(*step) for step in steps]

        def translated(step: Transition) -> Abstract:
            after = step[3].state
            assert isinstance(after, Position)
            return followed(after.faults)[len(setup) + after.steps - 1]

        prepared = [
            (0, Position(steps=-back - 1), Event("set up"), Taken(Position(steps=-back))) for back in reversed(range(len(setup)))
        ]
        first = First(_known(_frozen(make(writes).state())), frozenset())
        world = World({}, {}, {symbol: {(): value} for symbol, value in make.constants.items()})
        return Reading(world, [first], [*taken], translated, prepared)

    return RefinementMap(make.specification, leaves_out, read)


def _writes(executions: Executions) -> list[Write]:
    return [step.what for step in (*executions.setup.steps, *executions.steps(())) if isinstance(step.what, Write)]


def _followed(abstraction: Abstraction, steps: Iterable[Step]) -> Iterator[tuple[Hashable, ...] | None]:
    """Yield the arguments of `_abstract` for each step, or None for a stutter."""
    after = _frozen(abstraction.state())
    for step in steps:
        if isinstance(step.what, Write) and step.what.kind not in abstraction.kinds:
            yield None
            continue
        calls = tuple([Call(name, tuple(arguments.items())) for name, arguments in abstraction.follow(step)])
        before, after = after, _frozen(abstraction.state())
        if not calls and before == after:
            yield None
            continue
        elements = _elements(abstraction, (*before, *after), calls)
        rigid = _frozen(abstraction.rigid(elements))
        yield (*before, *_frozen(abstraction.beforehand()), *rigid), calls, (*after, *rigid), tuple(elements.items())


def _elements(abstraction: Abstraction, relations: Frozen, calls: Iterable[Call]) -> Elements:
    """Return the elements that a step is about. All others have no tuples, so no guard depends on them."""
    found = defaultdict(set, {sort: {*elements} for sort, elements in abstraction.fixed().items()})
    for symbol, tuples in relations:
        sorts = (*symbol.sorts, symbol.result) if isinstance(symbol, Function) else symbol.sorts
        for arguments in tuples:
            for sort, element in zip(sorts, arguments, strict=True):
                found[sort].add(element)
    for call in calls:
        for parameter in abstraction.specification.actions[call.action].parameters:
            found[parameter.sort].add(dict(call.arguments)[parameter.name])
    return {sort: tuple(sorted(found[sort])) for sort in abstraction.specification.sorts if sort is not Real}


def _frozen(tuples: Tuples) -> Frozen:
    return tuple([(relation, frozenset(its)) for relation, its in tuples.items()])


def _known(symbols: Frozen) -> Known:
    true = {symbol: set(tuples) for symbol, tuples in symbols if isinstance(symbol, Relation)}
    values = {symbol: {row[:-1]: row[-1] for row in rows} for symbol, rows in symbols if isinstance(symbol, Function)}
    return Known(true, {relation: {()} for relation in true}, values)


def _abstract(
    before: Frozen, calls: tuple[Call, ...], after: Frozen, elements: tuple[tuple[Sort, Sequence[Any]], ...]
) -> Abstract:
    return Abstract(_known(before), frozenset(), calls, _known(after), frozenset(), dict(elements))


def unary(elements: Iterable[Any]) -> list[tuple[Any]]:
    """Return the tuples of a relation that holds for these elements."""
    return [(element,) for element in elements]
