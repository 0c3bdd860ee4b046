"""Executes the steps of a design on concrete objects.

It is the plainest statement of what a design means, and shares no code with the search or the prover. Each run that the search
finds is repeated here before it is reported, and a test compares this store with the reference's API server.
"""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Any

from kubeproof.models.typed_store.concrete import Bindings, Invented, Stored, evaluate
from kubeproof.models.typed_store.decisions import Choose, Freshness, Guard, Miss, Precondition, Property, Read, Step, Write
from kubeproof.models.typed_store.terms import Literal, ValueType, Variable, Version, describe, walk


class Impossible(Exception):
    """A step cannot be taken. The message says why."""


@dataclass(frozen=True)
class Move:
    """A step, with all that is open in it. Earlier writes are named by their positions in the run."""

    step: Step
    reads: Mapping[Version, int] = field(default_factory=dict)
    values: Mapping[Variable, Any] = field(default_factory=dict)
    continues: int | None = None
    """The previous write of the same reconcile."""
    generated_name: Hashable = None


class History:
    """A run: each move has stored one version."""

    def __init__(self) -> None:
        self.moves: list[Move] = []
        self.versions: list[Stored] = []
        self.bindings: list[Bindings] = []
        """For each move, the values of all its variables."""

    def list_latest(self, time: int | None = None) -> list[Stored]:
        """Return the latest version of each object after so many writes, or else now."""
        return [*{(each.kind, each.values["uid"]): each for each in self.versions[:time]}.values()]

    def list_stored(self, time: int | None = None) -> list[Stored]:
        """Return the objects in the store after so many writes, or else now."""
        return [each for each in self.list_latest(time) if not each.is_removed]

    def apply(self, move: Move) -> Stored:
        """Take a step, and return the version that it stores. Raises Impossible, and then changes nothing."""
        bindings = self._resume(move)
        time = 0 if move.continues is None else move.continues + 1
        for operation in move.step.recent:
            match operation:
                case Choose():
                    bindings[operation.variable] = _check_choice(operation, move.values[operation.variable])
                case Guard():
                    _require(evaluate(operation.condition, bindings), f"{describe(operation.condition)} is false")
                case Read():
                    position = move.reads[operation.version]
                    bindings[operation.version] = self.versions[position]
                    time = self._find_time(operation, bindings, max(time, position + 1))
                case Miss():
                    time = self._find_time(operation, bindings, time)
        write = move.step.write
        if write.old is None:
            new = self._create(write, bindings, move.generated_name)
        else:
            bindings[write.old] = self._find_target(write, bindings)
            new = _change(write, bindings[write.old].values, bindings)
            _check_finalizers(bindings[write.old], new)
        bindings[write.new] = new
        self.moves.append(move)
        self.versions.append(new)
        self.bindings.append(bindings)
        return new

    def _resume(self, move: Move) -> dict[Version | Variable, Any]:
        if move.continues is None:
            _require(move.step.previous is None, "the previous write was not applied")
            return {}
        _require(self.moves[move.continues].step is move.step.previous, "the previous write is another one")
        _require(all(each.continues != move.continues for each in self.moves), "that reconcile has already continued")
        return dict(self.bindings[move.continues])

    def _find_time(self, operation: Read | Miss, bindings: Bindings, earliest: int) -> int:
        """Return the earliest time at which a read can have its result."""
        if operation.freshness is Freshness.ATOMIC:
            earliest = len(self.versions)
        for time in range(earliest, len(self.versions) + 1):
            if self._can_return(operation, bindings, time):
                return time
        raise Impossible(f"the read of {operation.version.name} cannot have this result")

    def _can_return(self, operation: Read | Miss, bindings: Bindings, time: int) -> bool:
        is_cached = operation.freshness is Freshness.CACHED
        if isinstance(operation, Miss):
            return is_cached or not list_matches(operation, bindings, self.list_stored(time))
        found = bindings[operation.version]
        if found.kind is not operation.version.kind or not evaluate(operation.condition, bindings):
            return False
        if operation.is_removed:
            return any(is_same_object(each, found) and each.is_removed for each in self.versions[:time])
        return not found.is_removed if is_cached else found in self.list_stored(time)

    def _find_named(self, write: Write, identity: Mapping[str, Any]) -> Stored | None:
        candidates = [each for each in self.list_stored() if each.kind is write.kind]
        return next((each for each in candidates if identity.items() <= each.values.items()), None)

    def _create(self, write: Write, bindings: Bindings, generated_name: Hashable) -> Stored:
        identity = _evaluate_identity(write, bindings)
        earlier = [each for each in self.versions if each.kind is write.kind]
        if write.generates_name:
            identity["name"] = generated_name
            _require(all(each.values["name"] != generated_name for each in earlier), "a generated name is new")
        _require(None not in identity.values(), "the name is absent")
        _require(self._find_named(write, identity) is None, "the name is taken")
        uid = Invented(write.kind.uid_type, len({each.values["uid"] for each in earlier}) + 1)
        return _change(write, {"uid": uid, **identity}, bindings)

    def _find_target(self, write: Write, bindings: Bindings) -> Stored:
        old = self._find_named(write, _evaluate_identity(write, bindings))
        if old is None:
            raise Impossible("no object has the name")
        if write.target is not None and write.precondition is Precondition.UID:
            _require(is_same_object(old, bindings[write.target]), "the UID differs")
        if write.target is not None and write.precondition is Precondition.RESOURCE_VERSION:
            _require(old is bindings[write.target], "the resourceVersion differs")
        return old


def is_same_object(one: Stored, other: Stored) -> bool:
    """Whether two versions belong to one object."""
    return one.kind is other.kind and one.values["uid"] == other.values["uid"]


def list_matches(miss: Miss, bindings: Bindings, objects: Sequence[Stored]) -> list[Stored]:
    """Return those of the objects that a read would have found."""
    candidates = [each for each in objects if each.kind is miss.version.kind]
    return [each for each in candidates if evaluate(miss.condition, {**bindings, miss.version: each})]


def _require(condition: bool, problem: str) -> None:
    if not condition:
        raise Impossible(problem)


def _check_choice(choice: Choose, value: Any) -> Any:
    if value is None:
        _require(choice.may_be_absent, f"{choice.variable.name} is absent")
    elif choices := choice.variable.type.choices:
        _require(value in choices, f"{choice.variable.name} is none of its choices")
    return value


def _evaluate_identity(write: Write, bindings: Bindings) -> dict[str, Any]:
    return {part.name: evaluate(value, bindings) for part, value in write.identity.items()}


def _change(write: Write, before: Mapping[str, Any], bindings: Bindings) -> Stored:
    values = dict(before)
    for assignment in write.assignments:
        name = assignment.field.name
        value = evaluate(assignment.value, bindings)
        if assignment.key is not None:
            key = evaluate(assignment.key, bindings)
            _require(key is not None, f"the key of {name} is absent")
            value = {**values.get(name, {}), key: value}
        values[name] = value
    return Stored(write.kind, values)


def _check_finalizers(old: Stored, new: Stored) -> None:
    is_added = any(new.get(finalizer) and not old.get(finalizer) for finalizer in old.kind.finalizers)
    _require(not (is_added and old.values.get("deleting")), "a terminating object gets no new finalizer")


def find_violation(claim: Property, history: History) -> Bindings | None:
    """Return values of its parameters for which a property is false: in the last state of a run, or for its last write."""
    time = len(history.versions)
    written: dict[Version | Variable, Any] = {}
    if claim.trigger is not None:
        if not history.moves or not claim.trigger.matches(history.moves[-1].step):
            return None
        time -= 1
        written = claim.trigger.bind(history.moves[-1].step.write, history.bindings[-1])
    stored = history.list_stored(time)
    past = history.versions[:time]
    ranges: list[Sequence[Any]] = []
    for parameter in claim.parameters:
        if isinstance(parameter, Version):
            ranges.append([each for each in (past if parameter in claim.past else stored) if each.kind is parameter.kind])
        else:
            ranges.append(parameter.type.choices or [*dict.fromkeys(_list_values(parameter.type, claim, history))])
    for values in product(*ranges):
        bindings = written | dict(zip(claim.parameters, values, strict=True))
        if not evaluate(claim.condition, bindings, stored, past):
            return bindings
    return None


def _list_values(value_type: ValueType, claim: Property, history: History) -> Iterator[Hashable]:
    """Yield the values that occur, and enough others to stand for all the rest."""
    literals = [part for part in walk(claim.condition) if isinstance(part, Literal)]
    found: list[Hashable] = [literal.value for literal in literals if literal.type is value_type]
    for version in history.versions:
        for each in version.kind.fields.values():
            entries = version.values.get(each.name, {}) if each.key_type else {None: version.get(each)}
            if each.key_type is value_type:
                found += entries.keys()
            if each.type is value_type:
                found += entries.values()
    yield from (value for value in found if value is not None)
    highest = max((value.number for value in found if isinstance(value, Invented)), default=0)
    yield from (Invented(value_type, highest + number + 1) for number in range(len(claim.parameters)))
