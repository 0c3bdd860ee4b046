"""A reconcile with current reads as a formula, for the prover and for the search. Each of them has its own `Snapshot`.

The prover's quantifiers must know whether they stand under an even number of negations, which `is_positive` says throughout.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import z3

from kubeproof.models.logic.formulas import Formula, Not, conjunction
from kubeproof.models.logic.z3_terms import Made, equality, implication, negation
from kubeproof.models.typed_store.convergence.roles import is_finite
from kubeproof.models.typed_store.decisions import (
    Choose,
    Decision,
    Freshness,
    Guard,
    Miss,
    Operation,
    Property,
    Read,
    Verb,
    Watch,
    Write,
)
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.terms import FLAG, Exists, Field, ValueType, Variable, Version
from kubeproof.models.typed_store.translation import NO, YES, Values, all_of, any_of, differ, translate

Test = Callable[[Any], Made]


def accept(_: object) -> Made:
    """The test that everything passes."""
    return YES


class Snapshot(ABC):
    """A store. Its versions have `kind`, `uid`, `is_removed` and `get`."""

    @abstractmethod
    def encode(self, value_type: ValueType, value: str | None) -> Made:
        """Return the term for a text of the design, or for the absent value."""

    @abstractmethod
    def has_object(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        """Return the formula that a stored object passes both tests. The first has no quantifier."""

    @abstractmethod
    def has_removed(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        """Return the same for a version of an object that has left the store."""

    @abstractmethod
    def has_value(self, value_type: ValueType, test: Test, *, is_positive: bool) -> Made:
        """Return the formula that some value of an infinite type, or the absent one, passes a test."""

    def translate(self, formula: Formula, values: Values, *, is_positive: bool = True) -> Made:
        """Translate a term or condition."""

        def encode_exists(exists: Exists, outer: Values, is_positive: bool) -> Made:
            def meets(version: Any) -> Made:
                return self.translate(exists.condition, {**outer, exists.version: version}, is_positive=is_positive)

            return self.has_object(exists.version.kind, accept, meets, is_positive=is_positive)

        return translate(formula, values, self.encode, encode_exists, is_positive=is_positive)

    def perform(self, operation: Operation, values: Values, rest: Test, *, is_positive: bool, only: Test = accept) -> Made:
        """Return the formula that a read, guard or choice succeeds, with a result that passes `only`. `rest` gets the values."""
        if isinstance(operation, Guard):
            return all_of([self.translate(operation.condition, values, is_positive=is_positive), rest(values)])
        if isinstance(operation, Choose):
            variable = operation.variable
            return self._choose(operation, lambda value: all_of([only(value), rest({**values, variable: value})]), is_positive)
        assert isinstance(operation, Read | Miss)
        version = operation.version

        def matches(found: Any) -> Made:
            return all_of([only(found), self.translate(operation.condition, {**values, version: found})])

        if isinstance(operation, Miss):
            return all_of([negation(self.has_object(version.kind, matches, accept, is_positive=not is_positive)), rest(values)])
        find = self.has_removed if operation.is_removed else self.has_object
        return find(version.kind, matches, lambda found: rest({**values, version: found}), is_positive=is_positive)

    def _choose(self, choice: Choose, test: Test, is_positive: bool) -> Made:
        value_type = choice.variable.type
        absent = self.encode(value_type, None)
        if is_finite(value_type):
            present = [YES] if value_type is FLAG else [self.encode(value_type, text) for text in value_type.choices]
            return any_of(map(test, [*present, absent] if choice.may_be_absent else present))

        def is_chosen(value: Made) -> Made:
            return test(value) if choice.may_be_absent else all_of([differ(value, absent), test(value)])

        return self.has_value(value_type, is_chosen, is_positive=is_positive)

    def send(self, write: Write, values: Values, rest: Test, *, is_positive: bool, only: Test = accept) -> Made:
        """Return the formula that a write is accepted, and that what it has `Written` passes `rest`.

        It compares the UID for either precondition. The version that it replaces must also pass `only`.
        """
        identity = {part: self.translate(value, values) for part, value in write.identity.items()}

        def is_named(found: Any) -> Made:
            return all_of(equality(found.get(part), value) for part, value in identity.items())

        def is_target(found: Any) -> Made:
            is_same = equality(found.uid, values[write.target].uid) if write.target and write.precondition else YES
            return all_of([is_named(found), is_same, only(found)])

        def store(old: Any) -> Made:
            new = Written(self, write, values, old)
            return all_of([new.is_valid, rest(new)])

        if write.old is not None:
            return self.has_object(write.kind, is_target, store, is_positive=is_positive)
        is_taken = NO if write.generates_name else self.has_object(write.kind, is_named, accept, is_positive=not is_positive)
        are_set = [differ(value, self.encode(part.type, None)) for part, value in identity.items()]
        return all_of([*are_set, negation(is_taken), store(None)])


class Written:
    """The version that a write stores, in terms of the `old` one."""

    def __init__(self, store: Snapshot, write: Write, values: Values, old: Any) -> None:
        self._encode = store.encode
        self.kind = write.kind
        self.old = old
        self.initial = {part: store.translate(value, values) for part, value in write.identity.items() if old is None}
        """The identity of a new object. Whoever reads the UID or a generated name must add it first."""
        self._assigned = [
            (each.field, None if each.key is None else store.translate(each.key, values), store.translate(each.value, values))
            for each in write.assignments
        ]

    def get(self, field: Field, key: Made | None = None) -> Made:
        """Return the value of a field, or of one entry of a map."""
        value = self.initial.get(field, self._encode(field.type, None)) if self.old is None else self.old.get(field, key)
        for assigned, own_key, new in self._assigned:
            if assigned is field:
                value = new if key is None else if_then_else(equality(key, own_key), new, value)
        return value

    @property
    def uid(self) -> Made:
        """The UID."""
        return self.get(self.kind.fields["uid"])

    @property
    def is_removed(self) -> Made:
        """The formula that the object leaves the store with this version."""
        return all_of([self.get(self.kind.fields["deleting"]), *(negation(self.get(each)) for each in self.kind.finalizers)])

    @property
    def is_valid(self) -> Made:
        """The formula that no key is absent, and that a terminating object gets no new finalizer."""
        parts = []
        for assigned, key, value in self._assigned:
            if assigned.key_type is not None:
                parts.append(differ(key, self._encode(assigned.key_type, None)))
            if assigned.finalizer is not None and self.old is not None:
                parts.append(implication(all_of([self.old.get(self.kind.fields["deleting"]), value]), self.old.get(assigned)))
        return all_of(parts)

    def changes(self, fields: Sequence[Field] | None = None) -> Made:
        """Return the formula that the write changes one of these fields, or else anything."""
        if self.old is None:
            return YES
        entries = [(each, key) for each, key, _ in self._assigned if fields is None or each in fields]
        return any_of(differ(self.get(each, key), self.old.get(each, key)) for each, key in entries)

    def is_reported(self, watches: Sequence[Watch]) -> Made:
        """Return the formula that one of these watches has an event for the write."""
        cases = []
        for watch in (each for each in watches if each.kind is self.kind):
            events = [(Verb.CREATE, YES, self)]
            if self.old is not None:
                is_update = all_of([negation(self.is_removed), self.changes(watch.fields)])
                events = [(Verb.UPDATE, is_update, self), (Verb.DELETE, self.is_removed, self.old)]
            for verb, happens, version in events:
                if verb in watch.events:
                    cases.append(all_of([happens, translate(watch.condition, {watch.version: version}, self._encode)]))
        return any_of(cases)


def if_then_else(condition: Made, first: Made, second: Made) -> Made:
    """Like `z3.If`, for the plain terms of the prover."""
    return z3.ExprRef(z3.Z3_mk_ite(condition.ctx_ref(), condition.ast, first.ast, second.ast), condition.ctx)


@dataclass(frozen=True, eq=False)
class Match:
    """Asks whether some operations all succeed in a store. Of their writes, only the last may change it, and that one must."""

    store: Snapshot
    operations: Sequence[Operation]
    is_positive: bool
    only: Mapping[Version | Variable, Test] = field(default_factory=dict)
    """Further tests for what the operations read and choose."""
    rest: Test = accept
    """A further test for all their values."""

    def encode(self) -> Made:
        """Return the formula."""
        return self._resume({}, 0)

    def _resume(self, values: Values, done: int) -> Made:
        if done == len(self.operations):
            return self.rest(values)
        operation = self.operations[done]
        if isinstance(operation, Write):
            return self._write(operation, values, done + 1)
        only: Test = accept
        if isinstance(operation, Read | Choose):
            only = self.only.get(operation.version if isinstance(operation, Read) else operation.variable, accept)
        return self.store.perform(
            operation, values, lambda more: self._resume(more, done + 1), is_positive=self.is_positive, only=only
        )

    def _write(self, write: Write, values: Values, done: int) -> Made:
        def go_on(new: Written) -> Made:
            if done == len(self.operations):
                return all_of([new.changes(), self.rest(values)])
            return all_of([negation(new.changes()), self._resume({**values, write.new: new.old}, done)])

        removed = [each.version for each in self.operations if isinstance(each, Read) and each.is_removed]
        if write.target is None or write.target in removed:
            return self.store.send(write, values, go_on, is_positive=self.is_positive)
        new = Written(self.store, write, values, values[write.target])  # Nothing has changed, so it still has its name.
        return all_of([new.is_valid, go_on(new)])


def list_paths(decision: Decision) -> Iterator[tuple[Operation, ...]]:
    """Yield the operations up to each write that can be the first to change something."""
    for step in decision.list_steps():
        yield (*step.earlier, step.write)
        if step.write.verb is Verb.CREATE:
            return


def can_take(store: Snapshot, decision: Decision, *, is_positive: bool, only: Mapping[Version | Variable, Test] = {}) -> Made:
    """Return the formula that a decision can change a store."""
    return any_of(Match(store, path, is_positive, only).encode() for path in list_paths(decision))


def list_denial(goal: Property) -> tuple[Operation, ...]:
    """Return operations that succeed where a goal is false."""
    operations: list[Operation] = []
    for parameter in goal.parameters:
        if isinstance(parameter, Version):
            operations.append(read_current(parameter, conjunction()))
        else:
            operations.append(Choose(parameter, may_be_absent=False, origin=goal.origin))
    return (*operations, Guard(Not(goal.condition), goal.origin))


def read_current(version: Version, condition: Formula) -> Read:
    """Return the read of a stored object that meets a condition."""
    return Read(version, condition, Freshness.ATOMIC, is_removed=False, origin=version.kind.origin)
