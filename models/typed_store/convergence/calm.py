"""Executes whole reconciles with current reads on concrete objects. The writes are those of ../replay.py."""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

from kubeproof.models.typed_store.concrete import Bindings, Invented, Stored, evaluate
from kubeproof.models.typed_store.decisions import Choose, Decision, Guard, Miss, Operation, Precondition, Read, Step, Verb, Write
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History, Impossible, Move, is_same_object, list_matches
from kubeproof.models.typed_store.terms import FLAG, ValueType

Fact = tuple[Hashable, ...]
"""The UID of an object, the name of a field, the key if that is a map, and a value that is neither absent nor false."""


def list_facts(version: Stored) -> list[Fact]:
    """Return the contents of a version."""
    facts: list[Fact] = []
    for name in version.kind.fields:
        value = version.values.get(name)
        entries = value if isinstance(value, dict) else {None: value}
        facts += [(version.values["uid"], name, key, entry) for key, entry in entries.items() if entry]
    return facts


def list_changes(run: History, position: int) -> set[Hashable]:
    """Return the names of the fields that a write has changed."""
    old = run.moves[position].step.write.old
    before = [] if old is None else list_facts(run.bindings[position][old])
    return {name for _, name, _, _ in set(before) ^ set(list_facts(run.versions[position]))}


def is_reported(outline: Outline, run: History, position: int) -> bool:
    """Whether the controller gets an event for a write."""
    write = run.moves[position].step.write
    version = run.versions[position]
    changes = list_changes(run, position)
    if not changes or not outline.watches:
        return bool(changes)
    event = Verb.CREATE if write.old is None else Verb.UPDATE
    if write.old is not None and version.is_removed:
        event = Verb.DELETE
        version = run.bindings[position][write.old]
    return any(
        event is not Verb.UPDATE or watch.fields is None or any(field.name in changes for field in watch.fields)
        for watch in outline.watches
        if watch.kind is write.kind and event in watch.events and evaluate(watch.condition, {watch.version: version})
    )


class Continuation(History):
    """The first writes of a run, to which others are added. As in a real store, only a change makes a resourceVersion stale."""

    def __init__(self, run: History, length: int | None = None) -> None:
        super().__init__()
        self.moves += run.moves[:length]
        self.versions += run.versions[:length]
        self.bindings += run.bindings[:length]

    def _find_target(self, write: Write, bindings: Bindings) -> Stored:
        if write.target is not None and write.precondition is Precondition.RESOURCE_VERSION:
            target = bindings[write.target]
            later = range(self.versions.index(target) + 1, len(self.versions))
            if not any(is_same_object(self.versions[each], target) and list_changes(self, each) for each in later):
                write = replace(write, precondition=Precondition.UID)
        return super()._find_target(write, bindings)


class Task(NamedTuple):
    """A decision, with the UIDs of the objects that it reads before its first change."""

    decision: Decision
    objects: tuple[Hashable, ...]


class Moment:
    """The store at the end of a run, and the reconciles that can change it."""

    def __init__(self, outline: Outline, run: History) -> None:
        self._outline = outline
        self.run = run
        self.length = len(run.moves)
        self._stored = run.list_stored()
        self.obstacles: dict[Operation, list[Stored]] = {}
        """The operations at which `list_reconciles` could not go on. Each `do.missing` has the objects that it has found."""
        self.refusals: dict[Operation, str] = {}
        """Why the writes among them were refused."""

    @cached_property
    def facts(self) -> list[Fact]:
        """The contents of the store."""
        return [fact for version in self._stored for fact in list_facts(version)]

    def can_take(self, decision: Decision) -> bool:
        """Whether a decision can change the store."""
        return any(self.list_reconciles(decision))

    def list_reconciles(self, decision: Decision) -> Iterator[tuple[Task, History]]:
        """Yield each way in which a decision changes the store, with the run after it. New values are chosen first."""
        steps = [step for step in self._outline.steps if step.decision is decision]
        for run in self._execute(steps, 0, {}):
            if changes := [position for position in range(self.length, len(run.moves)) if list_changes(run, position)]:
                reads = [each for each in run.moves[changes[0]].step.earlier if isinstance(each, Read)]
                yield Task(decision, tuple(run.bindings[changes[0]][each.version].values["uid"] for each in reads)), run

    def can_go_on(self) -> bool:
        """Whether the reconcile of the last write could now change the store with a further one."""
        last = self.run.moves[-1].step
        steps = [step for step in self._outline.steps if step.decision is last.decision and len(step.earlier) > len(last.earlier)]
        runs = self._execute(steps, 0, self.run.bindings[-1]) if steps else ()
        return any(list_changes(run, position) for run in runs for position in range(self.length, len(run.moves)))

    def _execute(self, steps: list[Step], done: int, bindings: Bindings) -> Iterator[History]:
        """Yield the runs with which a reconcile can end that has `done` so many operations of the first of these steps."""
        operations = steps[0].recent
        if done == len(operations):
            yield from self._write(steps, bindings)
            return
        outcomes = self._perform(operations[done], bindings)
        if not outcomes:
            self.obstacles.setdefault(operations[done], [])
            yield self.run
        for outcome in outcomes:
            yield from self._execute(steps, done + 1, outcome)

    def _perform(self, operation: Operation, bindings: Bindings) -> list[Bindings]:
        match operation:
            case Choose():
                return [{**bindings, operation.variable: value} for value in self._list_choices(operation, bindings)]
            case Guard():
                return [bindings] if evaluate(operation.condition, bindings) else []
            case Miss():
                if found := list_matches(operation, bindings, self._stored):
                    self.obstacles.setdefault(operation, found)
                return [] if found else [bindings]
            case Read():
                versions = self._list_removed() if operation.is_removed else self._stored
                candidates = [{**bindings, operation.version: each} for each in versions if each.kind is operation.version.kind]
                return [each for each in candidates if evaluate(operation.condition, each)]
        raise AssertionError(operation)

    def _list_removed(self) -> list[Stored]:
        stored = {each.values["uid"] for each in self._stored}
        return [each for each in self.run.versions if each.values["uid"] not in stored]

    def _write(self, steps: list[Step], bindings: Bindings) -> Iterator[History]:
        step, *later = steps
        reads = {each.version: self.run.versions.index(bindings[each.version]) for each in step.recent if isinstance(each, Read)}
        values = {each.variable: bindings[each.variable] for each in step.recent if isinstance(each, Choose)}
        name = self._list_invented(step.write.kind.fields["name"].type, bindings)[0] if step.write.generates_name else None
        run = Continuation(self.run)
        try:
            run.apply(Move(step, reads, values, None if step.previous is None else self.length - 1, name))
        except Impossible as reason:
            self.obstacles.setdefault(step.write, [])
            self.refusals.setdefault(step.write, str(reason))
            yield self.run
            return
        if later:
            yield from Moment(self._outline, run)._execute(later, 0, run.bindings[-1])
        else:
            yield run

    def _list_choices(self, choice: Choose, bindings: Bindings) -> list[Any]:
        value_type = choice.variable.type
        if value_type is FLAG:
            return [True, False]
        invented = [] if value_type.choices else self._list_invented(value_type, bindings)
        return [*invented, *self._outline.list_texts(value_type), *([None] if choice.may_be_absent else [])]

    def _list_invented(self, value_type: ValueType, bindings: Bindings) -> list[Invented]:
        """Return a value that the run has not used, which stands for all such values, and then the used ones."""
        used = [each for each in (*self._used, *bindings.values()) if isinstance(each, Invented) and each.type is value_type]
        return [Invented(value_type, 1 + max((each.number for each in used), default=0)), *dict.fromkeys(used)]

    @cached_property
    def _used(self) -> list[Hashable]:
        return [value for move in self.run.moves for value in (*move.values.values(), move.generated_name)]
