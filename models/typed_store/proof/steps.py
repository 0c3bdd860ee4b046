"""What it means that a step has written a version. This is the definition of a run, on which all proofs rest.

The versions that a step has read, the values that it has chosen and the times of its operations are functions of the version
that it has written. So two lemmas that lead to the same version also lead to the same reads.
"""

from collections.abc import Callable, Iterator
from typing import Any

import z3

from kubeproof.models.logic.formulas import Formula
from kubeproof.models.logic.z3_terms import Made, equality, implication, less, negation
from kubeproof.models.typed_store.decisions import Choose, Freshness, Guard, Miss, Operation, Precondition, Read, Step, Write
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.proof.symbols import TIME, AnyVersion
from kubeproof.models.typed_store.terms import Field, Variable, Version
from kubeproof.models.typed_store.translation import NO, all_of, any_of, translate


class Execution:
    """The reconcile in which a step has written `result`. What it has read is at this `distance` from the last write."""

    def __init__(self, query: Query, step: Step, result: AnyVersion, distance: int) -> None:
        self._query = query
        self._symbols = query.symbols
        self._step = step
        self._result = result
        self._distance = distance
        self._operations = (*step.earlier, step.write)
        self.bindings: dict[Version | Variable, Any] = {}
        self._observed: list[Made] = []
        """The times of the writes that precede the next operation."""
        self._clock: Made | None = None
        """The time of the last live read."""
        self.conditions = {operation: all_of(self._perform(operation)) for operation in self._operations}
        self.formula = all_of([result.is_written_by(step), *self.conditions.values()])

    def _translate(self, formula: Formula) -> Made:
        return translate(formula, self.bindings, self._symbols.encode)

    def _bind(self, version: Version) -> AnyVersion:
        found = self.bindings[version] = self._symbols.choose((self._step, version), [self._result.term], version.kind)
        return found

    def _get_time(self, operation: Read | Miss | Write) -> Made:
        if not isinstance(operation, Write) and operation.freshness is Freshness.ATOMIC:
            later = self._operations[self._operations.index(operation) :]
            operation = next(each for each in later if isinstance(each, Write))
        if operation is self._step.write:
            return self._result.time
        return self._symbols.apply((self._step, operation), [self._result.term], TIME)

    def _advance(self, time: Made) -> Iterator[Made]:
        """Yield the formulas that an operation at this time comes after all earlier ones."""
        yield from (less(observed, time) for observed in self._observed)
        if self._clock is not None:
            yield negation(less(time, self._clock))
        self._observed = []
        self._clock = time

    def _perform(self, operation: Operation) -> Iterator[Made]:
        match operation:
            case Choose():
                yield from self._choose(operation)
            case Guard():
                yield self._translate(operation.condition)
            case Read():
                yield from self._read(operation)
            case Miss() if operation.freshness is not Freshness.CACHED:
                time = self._get_time(operation)
                yield from self._advance(time)
                yield self._miss(operation, time)
            case Write():
                yield from self._write(operation)

    def _choose(self, choice: Choose) -> Iterator[Made]:
        variable = choice.variable
        value = self._symbols.apply((self._step, variable), [self._result.term], self._symbols.get_sort(variable.type))
        self.bindings[variable] = value
        yield self._symbols.is_valid(variable.type, value)
        if not choice.may_be_absent:
            yield self._symbols.is_set(variable.type, value)
        if variable.type in self._symbols.outline.ranged_types:
            self._query.notice_value(variable.type, value, self._result.is_written_by(self._step), self._distance)

    def _read(self, read: Read) -> Iterator[Made]:
        version = self._bind(read.version)
        yield self._query.mention(version, self._distance)
        yield self._translate(read.condition)
        if read.is_removed:
            yield version.latest.is_removed
            self._observed.append(version.latest.time)
            return
        yield negation(version.is_removed)
        self._observed.append(version.time)
        if read.freshness is not Freshness.CACHED:
            time = self._get_time(read)
            yield from self._advance(time)
            yield self._is_latest(version, time)

    def _miss(self, miss: Miss, time: Made) -> Made:
        def matches(version: AnyVersion) -> Made:
            return translate(miss.condition, {**self.bindings, miss.version: version}, self._symbols.encode)

        return self._has_none(miss.version.kind, time, matches)

    # ---- the store at a time

    def _for_earlier(
        self, kind: Kind, time: Made, premise: Callable[[AnyVersion], Made], conclusion: Callable[[AnyVersion, int], Made]
    ) -> Made:
        def applies(other: AnyVersion) -> Made:
            return all_of([other.was_stored, less(other.time, time), premise(other)])

        return self._query.for_all(kind, applies, conclusion, self._distance)

    def _is_latest(self, version: AnyVersion, time: Made) -> Made:
        none_is_later = self._for_earlier(version.kind, time, version.is_of_object, lambda other, _: other.is_not_after(version))
        return all_of([less(version.time, time), version.is_same(version.look_up(time)), none_is_later])

    def _has_none(self, kind: Kind, time: Made, matches: Callable[[AnyVersion], Made]) -> Made:
        """Return the formula that each object which matched before a time was changed or removed by then."""

        def is_outdated(other: AnyVersion, distance: int) -> Made:
            then = other.look_up(time)
            is_later = all_of([then.is_of_object(other), other.is_not_after(then), less(then.time, time)])
            return all_of([self._query.mention(then, distance + 1), is_later, any_of([then.is_removed, negation(matches(then))])])

        return self._for_earlier(kind, time, matches, is_outdated)

    # ---- writes

    def _write(self, write: Write) -> Iterator[Made]:
        time = self._get_time(write)
        yield from self._advance(time)
        self._observed.append(time)
        is_last = write is self._step.write
        new = self.bindings[write.new] = self._result if is_last else self._bind(write.new)
        old = None
        if write.old is None:
            yield from self._create(write, new, time)
        else:
            old = self.bindings[write.old] = new.previous if is_last else self._bind(write.old)
            yield from self._replace(write, old, new, time)
        yield from (equality(new.get(field), self._translate(value)) for field, value in write.identity.items())
        for field in write.kind.fields.values():
            if old is not None or (field.name != "uid" and field not in write.kind.identity):
                yield from self._assign(write, field, old, new)
        if not is_last:
            yield self._query.mention(new, self._distance)
            yield self._has_succeeded(write, old, new, time)

    def _has_succeeded(self, write: Write, old: AnyVersion | None, new: AnyVersion, time: Made) -> Made:
        """An earlier write has stored a version, after which its reconcile continues once. Or it has changed nothing."""
        step = next(step for step in self._symbols.outline.steps if step.write is write)
        follower = self._symbols.choose(("follower", self._step, write), [new.term], self._result.kind)
        has_stored = all_of([equality(new.time, time), new.is_written_by(step), follower.is_same(self._result)])
        return has_stored if old is None else any_of([has_stored, new.is_same(old)])

    def _create(self, write: Write, new: AnyVersion, time: Made) -> Iterator[Made]:
        kind = write.kind
        for field in (kind.fields["uid"], *kind.identity):
            yield self._symbols.is_set(field.type, new.get(field))
            yield self._symbols.is_valid(field.type, new.get(field))
        yield self._for_earlier(kind, time, new.is_of_object, lambda _other, _distance: NO)
        if not write.generates_name:
            yield self._has_none(kind, time, lambda other: other.agrees(new, kind.identity))
            return
        name = [kind.fields["name"]]
        yield self._for_earlier(kind, time, lambda other: other.agrees(new, name), lambda _other, _distance: NO)

    def _replace(self, write: Write, old: AnyVersion, new: AnyVersion, time: Made) -> Iterator[Made]:
        yield self._query.mention(old, self._distance)
        yield self._is_latest(old, time)
        yield negation(old.is_removed)
        if write.target is not None and write.precondition is Precondition.UID:
            yield old.is_of_object(self.bindings[write.target])
        if write.target is not None and write.precondition is Precondition.RESOURCE_VERSION:
            yield old.is_same(self.bindings[write.target])
        for finalizer in filter(write.assigns, write.kind.finalizers):
            yield implication(all_of([old.deleting, new.get(finalizer)]), old.get(finalizer))

    def _assign(self, write: Write, field: Field, old: AnyVersion | None, new: AnyVersion) -> Iterator[Made]:
        if old is not None:
            value = old.get_whole(field)
        else:
            value = self._symbols.encode(field.type, None)
            if field.key_type is not None:
                value = z3.K(self._symbols.get_sort(field.key_type), value)
        for assignment in (each for each in write.assignments if each.field is field):
            if assignment.key is None or field.key_type is None:
                value = self._translate(assignment.value)
            else:
                key = self._translate(assignment.key)
                yield self._symbols.is_set(field.key_type, key)
                value = z3.Store(value, key, self._translate(assignment.value))
        yield equality(new.get_whole(field), value)
