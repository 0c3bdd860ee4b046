"""The base class of the control plane's refinement mappings, which translate API writes into steps of a specification.

A subclass of `Abstraction` is fed the writes of a cluster one by one. It defines `state`, which gives the specification's
relations for the objects stored so far, and `explain`, which names the actions that a write stands for. For example, a write
that sets a pod's nodeName becomes `("bind", {"p": pod, "k": node})`. conformance/refinement/ then checks that these actions are
enabled, and lead from the state before the write to the state after it.

A mapping does not depend on which system has made the writes: store.py, scripted/steps.py and failover_model/steps.py supply
them.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Any, ClassVar, NamedTuple

from kubeproof.conformance.refinement.judge import Abstract, Call, Facts, Known, World
from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.models.logic.booleans import Boolean
from kubeproof.models.logic.formulas import Function, Real, Relation, Sort, Symbol
from kubeproof.models.logic.specification import Specification


class PartialRelation(NamedTuple):
    """A relation of which only some tuples are known. Each ends with its truth value.

    With a `first` element, all tuples that begin with it are known: those that are not given are false.
    """

    relation: Relation
    first: object = None


Proposal = tuple[str, dict[str, Any]]
"""The name of an action of the specification, with its arguments."""
Tuples = Mapping[Symbol | PartialRelation, Iterable[Any]]
"""All tuples for which each relation holds, or its elements if it has one argument. Those of a function end with its value."""
Frozen = tuple[tuple[Symbol | PartialRelation, frozenset[Any]], ...]
Elements = Mapping[Sort, Sequence[Any]]


class MappedStep(NamedTuple):
    """An implementation step, translated into a specification's states and action calls.

    `given` are facts that the received message lets the step assume. `claims` are facts that its own messages assert.
    """

    before: Frozen = ()
    calls: tuple[Call, ...] = ()
    after: Frozen = ()
    given: Facts = frozenset()
    claims: Facts = frozenset()

    @classmethod
    def of(cls, before: Tuples, proposals: Iterable[Proposal], after: Tuples) -> MappedStep:
        """Return the step between two states. Relations that they omit are unknown."""
        return cls(freeze(before), tuple([Call(name, tuple(arguments.items())) for name, arguments in proposals]), freeze(after))


STUTTER = MappedStep()
"""A step that changes nothing that the specification describes."""


class Abstraction:
    """A refinement mapping, which tracks the state of a specification along one sequence of writes.

    `writes` are all writes that are known to occur, future ones included, so that a mapping can name all objects in advance.
    """

    specification: ClassVar[Specification]
    kinds: ClassVar[Sequence[str] | None] = None
    """It follows the writes of these kinds, or of all."""
    constants: ClassVar[Mapping[Function, Any]] = {}
    progress: ClassVar[Progress] = Progress()

    def __init__(self, writes: Sequence[Write]) -> None:
        self.writes = writes
        self.last: dict[str, Write] = {}
        """The latest write that it has followed of each object, by its UID."""
        self._state: Frozen | None = None

    # ---- what a refinement mapping defines

    def list_uncovered(self) -> list[str]:
        """Return the features of the writes that the specification does not cover, in words."""
        return []

    def compute_state(self) -> Tuples:
        """Return the specification's present state. Relations that it omits are unknown."""
        return {}

    def explain(self, write: Write) -> Iterable[Proposal]:  # noqa: ARG002
        """Return the actions that explain a write. If none does, return the nearest, whose guard then fails."""
        return ()

    def follow(self, writes: Sequence[Write], step: Any) -> Iterator[Proposal]:  # noqa: ARG002
        """Yield the actions of a step with these writes. What else a `step` has depends on the system."""
        for write in writes:
            self.last[uid(write.value)] = write
            yield from self.explain(write)

    def get_prior_facts(self) -> Tuples:
        """Return further facts about the state before the latest step, which only that step has revealed."""
        return {}

    def list_fixed_elements(self) -> Elements:
        """Return the elements that exist although no tuple or action names them."""
        return {}

    def compute_rigid(self, elements: Elements) -> Tuples:  # noqa: ARG002
        """Return the rigid relations and functions, those that no action changes, over these elements."""
        return {}

    # ---- what it reads

    def list_versions(self, kind: str) -> list[Object]:
        """Return all versions that objects of a kind ever have."""
        return [write.value for write in self.writes if write.kind == kind]

    def get_latest_writes(self, kind: str) -> dict[str, Write]:
        """Return the latest write so far of each object of a kind, by UID."""
        return {object_uid: write for object_uid, write in self.last.items() if write.kind == kind}

    # ---- what the systems call

    def select(self, writes: Iterable[Write]) -> list[Write]:
        """Return the writes that it follows."""
        return [write for write in writes if self.kinds is None or write.kind in self.kinds]

    def resume(self, past: Iterable[Write], step: object) -> None:
        """Start in the state after some writes, which are not checked here."""
        for _ in self.follow(self.select(past), step):
            pass

    def take(self, writes: Iterable[Write], step: Any) -> MappedStep:
        """Follow a step, and return it in the terms of the specification."""
        before = freeze(self.compute_state()) if self._state is None else self._state
        calls = MappedStep.of({}, self.follow(self.select(writes), step), {}).calls
        after = self._state = freeze(self.compute_state())
        return MappedStep(before + freeze(self.get_prior_facts()), calls, after)

    def localize(self, step: MappedStep) -> Abstract:
        """Return a step for checking over only the elements that it mentions.

        All other elements have no tuples, so no guard depends on them.
        """
        if not step.calls and step.before == step.after:
            return intern_step(STUTTER)
        elements = self._find_elements([step])
        rigid = freeze(self.compute_rigid(elements))
        step = step._replace(before=step.before + rigid, after=step.after + rigid)
        return intern_step(step, tuple(elements.items()))  # type: ignore[arg-type]  # mypy finds a class unhashable.

    def build_world(self, steps: Iterable[MappedStep] | None = None) -> World:
        """Return the elements and rigid relations that the steps share.

        Without steps, return only the constants. Each step must then go through `localize`.
        """
        elements = {} if steps is None else self._find_elements(steps)
        rigid = intern_state(freeze(self.compute_rigid(elements) if elements else {}))
        return World(elements, rigid.true, rigid.values | {symbol: {(): value} for symbol, value in self.constants.items()})

    def _find_elements(self, steps: Iterable[MappedStep]) -> Elements:
        return find_elements(self.specification, steps, self.list_fixed_elements())


def find_elements(specification: Specification, steps: Iterable[MappedStep], fixed: Elements) -> Elements:
    """Return the `fixed` elements, and those that some steps mention."""
    found = defaultdict(set, {sort: {*elements} for sort, elements in fixed.items()})
    for step in steps:
        for symbol, tuples in (*step.before, *step.after):
            sorts = _get_column_sorts(symbol)
            is_plain_set = isinstance(symbol, Relation) and len(sorts) == 1
            columns = [tuples] if is_plain_set else zip(*tuples, strict=True)
            for sort, elements in zip(sorts, columns, strict=False):
                found[sort].update(elements)
        for call in step.calls:
            arguments = dict(call.arguments)
            for parameter in specification.actions[call.action].parameters:
                found[parameter.sort].add(arguments.get(parameter.name))
    return {sort: tuple(sorted(found[sort] - {None})) for sort in specification.sorts if sort not in (Real, Boolean)}


def _get_column_sorts(symbol: Symbol | PartialRelation) -> Sequence[Sort]:
    if isinstance(symbol, PartialRelation):
        return (*symbol.relation.sorts, Real)
    return (*symbol.sorts, symbol.result) if isinstance(symbol, Function) else symbol.sorts


def rename_elements(step: Abstract, names: Mapping[str, str]) -> Abstract:
    """Return a step with other names for some elements, in its actions and in the state after it."""

    def rename(row: tuple[Any, ...]) -> Any:
        return tuple([names.get(element, element) for element in row])

    after = Known(
        {relation: {*map(rename, rows)} for relation, rows in step.after.true.items()},
        {relation: {*map(rename, rows)} for relation, rows in step.after.closed.items()},
        {function: {rename(row): value for row, value in values.items()} for function, values in step.after.values.items()},
    )
    return replace(step, calls=tuple([Call(call.action, (*map(rename, call.arguments),)) for call in step.calls]), after=after)


def freeze(tuples: Tuples) -> Frozen:
    """Return a state as a hashable value."""
    return tuple([(symbol, frozenset(rows)) for symbol, rows in tuples.items()])


@lru_cache(1 << 12)
def intern_state(state: Frozen) -> Known:
    """Convert a state for the checker of steps. Equal states give the same object, by which that finds its earlier verdicts."""
    result = Known()
    for symbol, rows in state:
        if isinstance(symbol, PartialRelation):
            if symbol.first is not None:
                result.close(symbol.relation, (symbol.first,))
            for *arguments, holds in rows:
                result.set(symbol.relation, tuple(arguments), holds)
        elif isinstance(symbol, Function):
            result.values[symbol] = {row[:-1]: row[-1] for row in rows}
        elif isinstance(symbol, Relation):
            result.true[symbol] = {*zip(rows)} if len(symbol.sorts) == 1 else {*rows}
            result.closed[symbol] = {()}
    return result


@lru_cache(1 << 12)
def intern_step(step: MappedStep, elements: tuple[tuple[Sort, Sequence[Any]], ...] = ()) -> Abstract:
    """Convert a step for the checker of steps."""
    return Abstract(intern_state(step.before), step.given, step.calls, intern_state(step.after), step.claims, dict(elements))
