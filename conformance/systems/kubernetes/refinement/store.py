"""The steps of the API servers as changes of objects, for the specifications that describe what controllers do to the store.

The stored objects are known completely, and so is the history of each. A request is served within one step, so the map explains
each of its writes by the request, or by what others do in between.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from functools import cached_property
from typing import Any, ClassVar, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Model, Transition
from kubeproof.conformance.explore.system import Step as Taken
from kubeproof.conformance.refinement.judge import Abstract, Call, Facts, Known, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Api, Changes, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.programs import Asked, Program, Programs
from kubeproof.impl.client.requests import Object
from kubeproof.models.logic.formulas import Relation
from kubeproof.models.logic.specification import Specification

Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""
NOTHING = Abstract(Known(), frozenset(), (), Known(), frozenset())
"""A step of another component, which the specification does not describe."""
Log = tuple[Changes, ...]
"""The writes since the beginning. The first one made the objects that there are then."""


class Change(NamedTuple):
    """A write to one object. `old` is None if it has created the object, `new` if it has removed it."""

    version: int
    """The object has it after the write."""
    key: str
    old: Object | None
    new: Object | None

    @property
    def value(self) -> Object:
        """The object, as it was last."""
        value = self.new or self.old
        assert value is not None
        return value

    @property
    def uid(self) -> str:
        """Its uid. Allocated addresses have none, and their key is never used again for something else."""
        return str(self.value["metadata"].get("uid", self.key))


class StoreMap:
    """Maps the steps of the API servers. Each specification says what is known after some writes, and what explains new ones."""

    specification: ClassVar[Specification]

    def __init__(self, api: Api, steps: Iterable[Transition]) -> None:
        self.api = api
        self.servers = range(1 + api.lagging)
        self._first: Changes = tuple(sorted(api.first.items()))
        self.states = {state for _, before, _, step in steps for state in (before, step.state) if isinstance(state, Stored)}
        self.logs = sorted({self.log(state) for state in self.states} | {(self._first,)}, key=repr)
        self._changes: dict[Log, tuple[tuple[Change, ...], ...]] = {(): ()}

    @cached_property
    def every(self) -> dict[str, Change]:
        """The last change of each object that there ever is, by its uid."""
        return {each.uid: each for log in self.logs for changes in self.changes(log) for each in changes}

    def world(self) -> World:
        """The elements of the sorts, and what never changes."""
        raise NotImplementedError

    def known(self, state: Stored | None) -> Known:
        """What is known of the store."""
        raise NotImplementedError

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        """The actions that explain a step."""
        raise NotImplementedError

    def log(self, state: Stored | None) -> Log:
        """The writes that have led to a state."""
        return () if state is None else (self._first, *state.log)

    def changes(self, log: Log) -> tuple[tuple[Change, ...], ...]:
        """What each write has changed."""
        if log not in self._changes:
            before = self.changes(log[:-1])
            live = {each.key: each.new for changes in before for each in changes}
            version = FIRST_VERSION + len(before)
            new = [Change(version, key, live.get(key), json.loads(data) if data else None) for key, data in log[-1]]
            self._changes[log] = (*before, tuple(new))
        return self._changes[log]

    def new(self, before: Stored | None, after: Stored) -> list[Change]:
        """What the writes of a step have changed."""
        return [each for changes in self.changes(self.log(after))[len(self.log(before)) :] for each in changes]

    def version(self, state: Stored | None, key: str) -> int:
        """The version of an object."""
        return max(each.version for changes in self.changes(self.log(state)) for each in changes if each.key == key)

    def last(self, state: Stored | None) -> dict[str, Change]:
        """The last change of each object until then, by its uid."""
        return {each.uid: each for changes in self.changes(self.log(state)) for each in changes}

    def shown(self, state: Stored | None, server: int) -> tuple[tuple[Change, ...], ...]:
        """What the writes have changed that an API server has seen. Server 0 sees all at once."""
        changes = self.changes(self.log(state))
        return changes if state is None or server == 0 else changes[: 2 + max(state.seen[server - 1], default=-1)]

    def covers(self, program: Program) -> bool:  # noqa: ARG002
        """Whether the specification also describes this program."""
        return False

    def of_program(self, before: Hashable, after: Hashable) -> Abstract:  # noqa: ARG002
        """The step of such a program, in terms of the specification."""
        return NOTHING

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification."""
        _, before, _, (after, *_) = taken
        if not isinstance(after, Stored):
            return self.of_program(before, after)
        assert before is None or isinstance(before, Stored)
        return abstract(self.known(before), self.calls(before, after, sent_by(taken)), self.known(after))


def sent_by(taken: Transition) -> Sent | None:
    """The request that a step serves."""
    _, _, cause, _ = taken
    body = cause.body if isinstance(cause, Message) else None
    return body.request if isinstance(body, Asked) and isinstance(body.request, Sent) else None


def abstract(before: Known, calls: Iterable[Proposal], after: Known, given: Facts = frozenset()) -> Abstract:
    """A step with the actions that explain it."""
    return Abstract(before, given, tuple([Call(name, tuple(arguments.items())) for name, arguments in calls]), after, frozenset())


def only(known: Known, relation: Relation, tuples: Iterable[tuple[Any, ...]]) -> None:
    """Record that the relation holds for these tuples only."""
    known.closed[relation] = {()}
    known.true[relation] = set(tuples)


def of_store(make: type[StoreMap], leaves_out: Callable[[Api], list[str]] = lambda _: []) -> RefinementMap:
    """The refinement map of the specification. The first step makes the objects that there are at the beginning."""

    def why(model: Model) -> list[str]:
        return leaves_out(_api(model)) if isinstance(model.system, Programs) else ["other systems than control-plane"]

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        api, programs = _api(model), dict(enumerate(_programs(model)))
        taken = tuple(taken)
        mapped = make(api, taken)
        covered = [at for at, each in programs.items() if each is api or mapped.covers(each)]
        steps = [step for step in taken if step[0] in covered]
        setup = covered[0], None, Event("set up"), Taken(api.initial())
        return Reading(mapped.world(), [First(mapped.known(None), frozenset())], steps, mapped.abstract, [setup])

    return RefinementMap(make.specification, why, read)


def _programs(model: Model) -> tuple[Program, ...]:
    assert isinstance(model.system, Programs)
    return model.system.programs


def _api(model: Model) -> Api:
    (api,) = (each for each in _programs(model) if isinstance(each, Api))
    return api


def owners(value: Mapping[str, Any]) -> list[Object]:
    """The references of an object to its owners."""
    return value["metadata"].get("ownerReferences") or []
