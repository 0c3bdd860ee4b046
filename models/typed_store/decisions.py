"""The decisions and properties of a design as plain data. Their readers are the prover, the search and the checker of logs."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.models.logic.formulas import TRUE, And, Formula, Not, Or, disjunction
from kubeproof.models.typed_store.terms import Field, Variable, Version, find_variables

if TYPE_CHECKING:
    from kubeproof.models.typed_store.kinds import Kind


class Origin(NamedTuple):
    """The place of a declaration in the user's file."""

    file: str
    line: int


def find_origin() -> Origin:
    """Return the line outside this package that is being executed."""
    frame: FrameType = sys._getframe(1)
    while frame.f_back and Path(frame.f_code.co_filename).parent == Path(__file__).parent:
        frame = frame.f_back
    return Origin(frame.f_code.co_filename, frame.f_lineno)


class Actor(StrEnum):
    """Who takes a decision."""

    CONTROLLER = "controller"
    USER = "user"
    COLLECTOR = "collector"
    KUBELET = "kubelet"
    """It ends the grace period of a terminating pod. No property is about its writes."""
    SERVER = "server"
    """Only in overtaking.py. No property is about its writes."""


class Freshness(StrEnum):
    """How old the result of a read can be."""

    CACHED = "cached"
    """Any past version. A cache may also lack any object."""
    LIVE = "live"
    """What is stored at some time after all earlier operations of the decision. The write may still be delayed."""
    ATOMIC = "atomic"
    """What is stored when the next write of the decision is applied."""


class Verb(StrEnum):
    """What a write does. An update is a patch with the precondition on the resourceVersion."""

    CREATE = "create"
    UPDATE = "update"
    DELETE = "delete"


class Precondition(StrEnum):
    """What the API server compares, besides the name."""

    UID = "uid"
    RESOURCE_VERSION = "resourceVersion"


class Ending(StrEnum):
    """How a reconcile ends."""

    SUCCESS = "success"
    CONFLICT = "conflict"
    """A request is refused because its resourceVersion is stale."""
    ERROR = "error"
    """A request fails for any reason, such as a timeout."""


@dataclass(frozen=True, eq=False)
class Read:
    """Finds a version that meets a condition."""

    version: Version
    condition: Formula
    freshness: Freshness
    is_removed: bool
    """Whether its object must have left the store. Only such a read can return the version with which that happened."""
    origin: Origin


@dataclass(frozen=True, eq=False)
class Miss:
    """Finds no object that meets a condition. Only the condition has the variable."""

    version: Version
    condition: Formula
    freshness: Freshness
    origin: Origin


@dataclass(frozen=True, eq=False)
class Choose:
    """Takes any value of a type."""

    variable: Variable
    may_be_absent: bool
    origin: Origin


@dataclass(frozen=True, eq=False)
class Guard:
    """Ends the decision unless a condition holds."""

    condition: Formula
    origin: Origin


@dataclass(frozen=True, eq=False)
class Assignment:
    """The new value of a field, or of one entry of a map."""

    field: Field
    key: Formula | None
    value: Formula


@dataclass(frozen=True, eq=False)
class Write:
    """A request. The decision continues only if it succeeds.

    A field without an assignment keeps its value, or is absent in a new object. A deletion assigns `deleting`.
    """

    verb: Verb
    identity: Mapping[Field, Formula]
    """The name, the namespace and the other parts of the name. A creation without the name has it generated."""
    assignments: tuple[Assignment, ...]
    target: Version | None
    """The version that the decision has in hand, unless it creates the object or knows only its name."""
    precondition: Precondition | None
    old: Version | None
    """The stored version that the write replaces."""
    new: Version
    origin: Origin

    @property
    def kind(self) -> Kind:
        """The kind of the object."""
        return self.new.kind

    @property
    def generates_name(self) -> bool:
        """Whether the server chooses a name that no object of the kind has had."""
        return self.kind.fields["name"] not in self.identity

    def assigns(self, field: Field) -> bool:
        """Whether the request has a value for the field."""
        return any(assignment.field is field for assignment in self.assignments)


Operation = Read | Miss | Choose | Guard | Write


@dataclass(frozen=True, eq=False)
class Decision:
    """One path through a reconcile. Its last operation is a write, and its process may crash after any operation."""

    name: str
    actor: Actor
    sentence: str
    operations: tuple[Operation, ...]
    origin: Origin
    no_retry_after: frozenset[Ending] = frozenset()
    """The endings after which the controller waits for the next event, instead of running again."""
    polls: bool = False
    """Whether it is taken without an event of the design's watches: on a timer, or by another controller."""
    requeues: bool = False
    """Whether it is declared that the code goes on after it, or enqueues its object again."""
    reconciler: str = ""
    """The name of its work queue, if the design has several."""

    def list_steps(self) -> Iterator[Step]:
        """Yield a step for each write."""
        previous = None
        for position, operation in enumerate(self.operations):
            if isinstance(operation, Write):
                previous = Step(self, self.operations[:position], operation, previous)
                yield previous


@dataclass(frozen=True, eq=False)
class Step:
    """One write of a decision, with all that precedes it."""

    decision: Decision
    earlier: tuple[Operation, ...]
    write: Write
    previous: Step | None
    """The step of the decision's previous write."""

    @property
    def recent(self) -> tuple[Operation, ...]:
        """The operations since the previous write."""
        return self.earlier if self.previous is None else self.earlier[len(self.previous.earlier) + 1 :]


@dataclass(frozen=True, eq=False)
class Handler:
    """Maps an event to the objects that are then reconciled."""

    target: Version
    condition: Formula
    """What relates such an object to the version of the watch."""


@dataclass(frozen=True, eq=False)
class Watch:
    """The changes of a kind that make the controller run."""

    version: Version
    condition: Formula
    """What must hold for the new version, or for the last one of an object that leaves the store."""
    events: tuple[Verb, ...]
    """As in an informer, DELETE is the removal from the store. A deletion that a finalizer delays is an UPDATE of `deleting`."""
    fields: tuple[Field, ...] | None
    """An update is reported if it changes one of these. None stands for all."""
    origin: Origin
    handler: Handler | None = None
    """Without one, an event enqueues the object itself or its owner."""
    reconciler: str = ""

    @property
    def kind(self) -> Kind:
        """The kind that is watched."""
        return self.version.kind


@dataclass(frozen=True, eq=False)
class Trigger:
    """The writes that a property is about."""

    verb: Verb
    kind: Kind
    actors: tuple[Actor, ...]
    old: Version | None
    new: Version | None
    names_actors: bool = True
    """Whether the user has chosen the actors."""

    def matches(self, step: Step) -> bool:
        """Whether the property is about this step."""
        return step.write.verb is self.verb and step.write.kind is self.kind and step.decision.actor in self.actors

    def bind[T](self, write: Write, bindings: Mapping[Version | Variable, T]) -> dict[Version | Variable, T]:
        """Return the values of the property's first parameters, given those of the variables of a write that matches."""
        pairs = ((self.old, write.old), (self.new, write.new))
        return {own: bindings[written] for own, written in pairs if own is not None and written is not None}


@dataclass(frozen=True, eq=False)
class Property:
    """A condition that holds for all values of its parameters: in every state, or just before each write of its trigger."""

    name: str
    sentence: str
    parameters: tuple[Version | Variable, ...]
    """A version ranges over the stored objects, and a variable over all values of its type, of which none is absent."""
    past: frozenset[Version]
    """The parameters that range over all versions that were ever stored."""
    condition: Formula
    trigger: Trigger | None
    origin: Origin

    @property
    def premise(self) -> Formula:
        """What an invariant is about. The premise of a rule for writes may well be what the controller avoids."""
        return find_premise(self.condition) if self.trigger is None else TRUE


class FaultClass(StrEnum):
    """The faults that a hazard can need. The `hazards` of an operator's plan have the same names."""

    STALE_CACHE = "stale-cache"
    """A write rests on something that is no longer true, since a cache lags or the request arrives late."""
    RESTART = "restart"
    """A process ends, and the next leader starts without its memory."""
    ERROR = "error"
    """A request fails."""


class Hazard(NamedTuple):
    """The declaration that a property or goal can become false `when` a run has a fault of one of these classes."""

    when: frozenset[FaultClass]
    cause: str
    advice: str
    origin: Origin

    def describe_limits(self) -> str:
        """Return why a run that has only other faults fails."""
        named = " or ".join(f'"{each}"' for each in sorted(self.when))
        return f"it is declared as a hazard only `when` a run has the fault {named}, which does not explain this one"


def find_premise(condition: Formula) -> Formula:
    """Return a condition without which this one is true: `a` for `a >> b`, and also for `b | ~a` and `~(a & ~b)`."""
    match condition:
        case Or(parts=(Not() as first, _, *_)):
            return first.part
        case And(parts=(_, *_)):
            premises = [*map(find_premise, condition.parts)]
            return TRUE if any(each is TRUE for each in premises) else disjunction(*premises)
        case Or(parts=(_, _, *_)):
            candidates = [part.part for part in condition.parts if isinstance(part, Not)]
        case Not(part=And() as forbidden):
            candidates = [*forbidden.parts]
        case _:
            return TRUE
    # These shapes do not say which part is the conclusion. One that relates two objects, such as `a != b`, often is.
    return next((each for each in candidates if len(find_variables(each)) == 1), TRUE)
