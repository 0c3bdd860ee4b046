"""The adaptor between the writes of a cluster and the steps of a specification.

An Abstraction follows the writes, whichever system has made them. store.py, scripted/steps.py and failover/steps.py supply them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any, ClassVar, NamedTuple

from kubeproof.conformance.refinement.judge import Abstract, Call, Facts, Known, World
from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.models.logic.formulas import Function, Real, Relation, Sort, Symbol
from kubeproof.models.logic.specification import Specification


class Partly(NamedTuple):
    """A relation of which only some tuples are known. Each ends with its truth value.

    With a `first` element, all tuples that begin with it are known: those that are not given are false.
    """

    relation: Relation
    first: object = None


Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""
Tuples = Mapping[Symbol | Partly, Iterable[Any]]
"""All tuples for which each relation holds, or its elements if it has one argument. Those of a function end with its value."""
Frozen = tuple[tuple[Symbol | Partly, frozenset[Any]], ...]
Elements = Mapping[Sort, Sequence[Any]]


class Explained(NamedTuple):
    """A step in the terms of a specification. Its messages imply that what is `given` holds, and what it `claims`."""

    before: Frozen = ()
    calls: tuple[Call, ...] = ()
    after: Frozen = ()
    given: Facts = frozenset()
    claims: Facts = frozenset()

    @classmethod
    def of(cls, before: Tuples, proposals: Iterable[Proposal], after: Tuples) -> Explained:
        """Return the step between two states. Relations that they omit are unknown."""
        return cls(freeze(before), tuple([Call(name, tuple(arguments.items())) for name, arguments in proposals]), freeze(after))


STUTTER = Explained()


class Abstraction:
    """The state of a specification along one sequence of writes. `writes` are all that are known to occur."""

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

    def leaves_out(self) -> list[str]:
        """Return what the writes have that the specification does not cover."""
        return []

    def state(self) -> Tuples:
        """Return the present state. Relations that it omits are unknown."""
        return {}

    def explain(self, write: Write) -> Iterable[Proposal]:  # noqa: ARG002
        """Return the actions that explain a write. If none does, return the nearest, whose guard then fails."""
        return ()

    def follow(self, writes: Sequence[Write], step: Any) -> Iterator[Proposal]:  # noqa: ARG002
        """Yield the actions of a step with these writes. What else a `step` has depends on the system."""
        for write in writes:
            self.last[uid(write.value)] = write
            yield from self.explain(write)

    def beforehand(self) -> Tuples:
        """Return what else was known before the latest step."""
        return {}

    def fixed(self) -> Elements:
        """Return the elements that exist although no tuple or action names them."""
        return {}

    def rigid(self, elements: Elements) -> Tuples:  # noqa: ARG002
        """Return the rigid relations and functions among these elements."""
        return {}

    # ---- what it reads

    def versions(self, kind: str) -> list[Object]:
        """Return all versions that objects of a kind ever have."""
        return [write.value for write in self.writes if write.kind == kind]

    def latest(self, kind: str) -> dict[str, Write]:
        """Return the part of `last` that is about a kind."""
        return {its_uid: write for its_uid, write in self.last.items() if write.kind == kind}

    # ---- what the systems call

    def select(self, writes: Iterable[Write]) -> list[Write]:
        """Return the writes that it follows."""
        return [write for write in writes if self.kinds is None or write.kind in self.kinds]

    def resume(self, past: Iterable[Write], step: object) -> None:
        """Start in the state after some writes, which are not checked here."""
        for _ in self.follow(self.select(past), step):
            pass

    def take(self, writes: Iterable[Write], step: Any) -> Explained:
        """Follow a step, and return it in the terms of the specification."""
        before = freeze(self.state()) if self._state is None else self._state
        calls = Explained.of({}, self.follow(self.select(writes), step), {}).calls
        after = self._state = freeze(self.state())
        return Explained(before + freeze(self.beforehand()), calls, after)

    def localize(self, step: Explained) -> Abstract:
        """Return the latest step with elements of its own. All others have no tuples, so no guard depends on them."""
        if not step.calls and step.before == step.after:
            return abstract(STUTTER)
        elements = self._find_elements([step])
        rigid = freeze(self.rigid(elements))
        return abstract(step._replace(before=step.before + rigid, after=step.after + rigid), tuple(elements.items()))

    def world(self, steps: Iterable[Explained] | None = None) -> World:
        """Return what some steps share. Without any that is only the constants, and each step must be localized."""
        elements = {} if steps is None else self._find_elements(steps)
        rigid = known(freeze(self.rigid(elements) if elements else {}))
        return World(elements, rigid.true, rigid.values | {symbol: {(): value} for symbol, value in self.constants.items()})

    def _find_elements(self, steps: Iterable[Explained]) -> Elements:
        found = defaultdict(set, {sort: {*elements} for sort, elements in self.fixed().items()})
        for step in steps:
            for symbol, tuples in (*step.before, *step.after):
                sorts = _sorts_of(symbol)
                is_plain_set = isinstance(symbol, Relation) and len(sorts) == 1
                for sort, elements in zip(sorts, [tuples] if is_plain_set else zip(*tuples, strict=True), strict=False):
                    found[sort].update(elements)
            for call in step.calls:
                arguments = dict(call.arguments)
                for parameter in self.specification.actions[call.action].parameters:
                    found[parameter.sort].add(arguments.get(parameter.name))
        return {sort: tuple(sorted(found[sort] - {None})) for sort in self.specification.sorts if sort is not Real}


def _sorts_of(symbol: Symbol | Partly) -> Sequence[Sort]:
    if isinstance(symbol, Partly):
        return (*symbol.relation.sorts, Real)
    return (*symbol.sorts, symbol.result) if isinstance(symbol, Function) else symbol.sorts


def freeze(tuples: Tuples) -> Frozen:
    """Return a state as a value."""
    return tuple([(symbol, frozenset(rows)) for symbol, rows in tuples.items()])


@lru_cache(1 << 12)
def known(state: Frozen) -> Known:
    """Return the same Python object for equal states, by which the checker of steps finds its earlier verdicts."""
    result = Known()
    for symbol, rows in state:
        if isinstance(symbol, Partly):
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
def abstract(step: Explained, elements: tuple[tuple[Sort, Sequence[Any]], ...] = ()) -> Abstract:
    """Return a step as it is checked."""
    return Abstract(known(step.before), step.given, step.calls, known(step.after), step.claims, dict(elements))
