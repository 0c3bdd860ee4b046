"""The lemmas of a design, each with its obligation.

A lemma about the past names a version by a choice that every finite run allows: the earliest or the latest with some condition.
That choice is trusted. What the lemma says about the chosen version, and about the steps that can have written it, is proven.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass

import z3

from kubeproof.models.logic.formulas import FALSE, TRUE, Formula
from kubeproof.models.logic.z3_terms import Made, equality, implication, less, negation, substitute
from kubeproof.models.typed_store.decisions import Choose, Step
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.proof.steps import Execution
from kubeproof.models.typed_store.proof.symbols import NOW, AnyVersion, Symbols
from kubeproof.models.typed_store.terms import Field, Literal
from kubeproof.models.typed_store.translation import NO, YES, all_of, any_of

SOON = 1
LATE = 4
"""The delays of lemmas. Most proofs need only those that come soon."""


def is_written_by(query: Query, steps: Sequence[Step], version: AnyVersion, distance: int) -> Made:
    """Return the formula that one of these steps has written a version."""
    return any_of(Execution(query, step, version, distance).formula for step in steps)


def add_last_write(query: Query, kind: Kind) -> AnyVersion:
    """Return the version that is written at NOW."""
    new = query.symbols.make_version(kind)
    query.add(equality(new.time, NOW), negation(new.was_stored))
    query.notice_version(new, YES, 0)
    return new


class Store:
    """The lemma that every query has for each version that it mentions: what no step can break."""

    def __init__(self, symbols: Symbols) -> None:
        self._symbols = symbols
        outline = symbols.outline
        self._constant = {
            kind: [each for each in kind.fields.values() if not outline.list_changers(each)] for kind in outline.kinds
        }
        self._stay_set = {kind: _list_one_way(outline, kind, _always_sets) for kind in outline.kinds}
        self._stay_absent = {kind: _list_one_way(outline, kind, _always_clears) for kind in outline.kinds}
        samples = map(symbols.make_version, outline.kinds)
        self._templates = {sample.kind: (sample, self._state(sample)) for sample in samples}

    def describe(self, version: AnyVersion) -> Made:
        """Return what is true of each version that was stored."""
        sample, formula = self._templates[version.kind]
        return substitute(formula, sample.term, version.term)

    def summarize(self) -> Hashable:
        """Return a value that two variants of a design have in common only if this lemma says the same in both."""
        outline = self._symbols.outline
        fields = [(kind, *each[kind]) for kind in outline.kinds for each in (self._constant, self._stay_set, self._stay_absent)]
        values = [(each, *outline.list_texts(each)) for each in outline.list_named_types() if each.choices]
        return tuple(fields), frozenset(values)

    def _state(self, version: AnyVersion) -> Made:
        """The `holder` of a name is chosen among the stored objects that have it."""
        kind = version.kind
        latest = version.latest
        identity = [version.get(field) for field in kind.identity]
        holder = self._symbols.apply(("holder", kind), identity, self._symbols.get_sort(kind.uid_type))
        return all_of(
            [
                less(version.time, NOW),
                latest.is_of_object(version),
                version.is_not_after(latest),
                self._is_well_formed(version),
                any_of([version.is_same(latest), self._may_follow(version, latest)]),
                any_of([latest.is_removed, equality(holder, version.uid)]),
            ]
        )

    def assume(self, query: Query) -> None:
        """Let a query use what `deny` also proves: each version may follow all earlier ones of its object."""

        def follows_all(later: AnyVersion, distance: int) -> Made:
            def is_out_of_order(other: AnyVersion) -> Made:
                is_earlier = all_of([other.was_stored, other.is_of_object(later), less(other.time, later.time)])
                return all_of([is_earlier, negation(self._keeps_direction(other, later))])

            return query.for_all(later.kind, is_out_of_order, lambda _other, _distance: NO, distance, SOON)

        for kind in self._symbols.outline.kinds:
            if self._stay_set[kind] or self._stay_absent[kind]:
                query.add(query.for_all(kind, lambda version: version.was_stored, follows_all, delay=SOON))

    def deny(self, query: Query, kind: Kind) -> None:
        """Add the formula that the last write breaks this lemma for a kind."""
        new = add_last_write(query, kind)
        other = self._symbols.make_version(kind)
        query.add(is_written_by(query, self._symbols.outline.list_writers(kind), new, 0))
        cannot_follow = all_of([other.is_of_object(new), negation(self._may_follow(other, new))])
        is_rival = all_of(
            [negation(other.is_of_object(new)), other.agrees(new, kind.identity), negation(other.latest.is_removed)]
        )
        conflicts = all_of([query.mention(other, 0), any_of([cannot_follow, is_rival])])
        query.add(any_of([negation(self._is_well_formed(new)), conflicts]))

    def _is_well_formed(self, version: AnyVersion) -> Made:
        kind = version.kind
        present = [self._symbols.is_set(field.type, version.get(field)) for field in (kind.fields["uid"], *kind.identity)]
        # A value may be copied from an entry of a map, about which nothing is said here.
        in_maps = {each.type for other in self._constant for each in other.fields.values() if each.key_type is not None}
        enumerations = [field for field in kind.fields.values() if field.type.choices and field.type not in in_maps]
        return all_of([*present, *(self._symbols.is_valid(field.type, version.get(field)) for field in enumerations)])

    def _may_follow(self, earlier: AnyVersion, later: AnyVersion) -> Made:
        stays_deleted = implication(earlier.deleting, later.deleting)
        keeps_constants = earlier.agrees(later, self._constant[earlier.kind])
        return all_of([negation(earlier.is_removed), stays_deleted, keeps_constants, self._keeps_direction(earlier, later)])

    def _keeps_direction(self, earlier: AnyVersion, later: AnyVersion) -> Made:
        """A field that no step clears stays set, and one that no step sets stays absent."""

        def has(version: AnyVersion, field: Field) -> Made:
            return self._symbols.is_set(field.type, version.get(field))

        kept = [implication(has(earlier, field), has(later, field)) for field in self._stay_set[earlier.kind]]
        lost = [implication(has(later, field), has(earlier, field)) for field in self._stay_absent[earlier.kind]]
        return all_of([*kept, *lost])


def _list_one_way(outline: Outline, kind: Kind, is_that_way: Callable[[Step, Formula], bool]) -> list[Field]:
    """Return the fields that change, but only by assignments of one sort. `deleting` has a clause of its own."""
    fields = []
    for field in kind.fields.values():
        changes = [
            (step, each) for step in outline.list_changers(field) for each in step.write.assignments if each.field is field
        ]
        is_one_way = changes and all(is_that_way(step, each.value) for step, each in changes)
        if is_one_way and field.key_type is None and field.name != "deleting":
            fields.append(field)
    return fields


def _always_sets(step: Step, value: Formula) -> bool:
    if isinstance(value, Literal):
        return value.value is not None
    chosen = [each.variable for each in step.earlier if isinstance(each, Choose) and not each.may_be_absent]
    return any(value is each for each in (TRUE, *chosen))


def _always_clears(_step: Step, value: Formula) -> bool:
    return value is FALSE or (isinstance(value, Literal) and value.value is None)


@dataclass(frozen=True, eq=False)
class Lemma(ABC):
    """For each version that meets a premise, one of some steps has written a certain other version: the witness.

    If its field is a map, the lemma is about one entry, and is stated for each key.
    """

    symbols: Symbols
    kind: Kind
    fields: tuple[Field, ...]
    steps: tuple[Step, ...]
    if_set: tuple[Field, ...] = ()
    """If there are any, the lemma is applied only where one of these has a value."""
    delay: int = SOON

    def has_witness(self, version: AnyVersion, key: Made | None) -> Made:  # noqa: ARG002
        """Return the formula under which the choice is possible."""
        return YES

    @abstractmethod
    def choose(self, version: AnyVersion, key: Made | None) -> tuple[AnyVersion, Made]:
        """Return the witness, and the formula that it meets the condition of the choice."""

    @abstractmethod
    def is_earliest(self, version: AnyVersion, key: Made | None, other: AnyVersion) -> Made:
        """Return the formula that another version, which was stored, is no earlier choice."""

    @abstractmethod
    def state(self, version: AnyVersion, key: Made | None, witness: AnyVersion, step: Step) -> Made:
        """Return what else is true if this step has written the witness."""

    def constrain_others(self, query: Query, version: AnyVersion, key: Made | None, distance: int) -> Made:  # noqa: ARG002
        """Return the part of the condition of the choice that is about all other versions."""
        return YES

    def assume(self, query: Query) -> None:
        """Let a query use the lemma."""
        key_type = self.fields[0].key_type if self.fields else None

        def applies(version: AnyVersion, key: Made | None = None) -> Made:
            present = [self.symbols.is_set(field.type, version.get(field, key)) for field in self.if_set]
            return all_of([version.was_stored, self.has_witness(version, key), any_of(present) if present else YES])

        def conclude(version: AnyVersion, distance: int, key: Made | None = None) -> Made:
            witness, is_chosen = self.choose(version, key)
            cases = [
                all_of([Execution(query, step, witness, distance + 1).formula, self.state(version, key, witness, step)])
                for step in self.steps
            ]
            others = self.constrain_others(query, version, key, distance)
            return all_of([query.mention(witness, distance + 1), is_chosen, others, any_of(cases)])

        def conclude_for_keys(version: AnyVersion, distance: int) -> Made:
            assert key_type is not None
            return query.for_all(
                key_type, lambda key: applies(version, key), lambda key, far: conclude(version, far, key), distance, self.delay
            )

        if key_type is None:
            query.add(query.for_all(self.kind, applies, conclude, delay=self.delay))
        else:
            query.add(query.for_all(self.kind, lambda version: version.was_stored, conclude_for_keys))

    def deny(self, query: Query) -> None:
        """Add the formula that the lemma is false for some version."""
        key_type = self.fields[0].key_type if self.fields else None
        key = None if key_type is None else z3.FreshConst(self.symbols.get_sort(key_type))
        version = self.symbols.make_version(self.kind)
        witness, is_chosen = self.choose(version, key)
        query.add(query.mention(version, 0), self.has_witness(version, key), query.mention(witness, 0), is_chosen)
        query.add(implication(witness.previous.was_stored, self.is_earliest(version, key, witness.previous)))
        query.add(is_written_by(query, self.symbols.outline.list_writers(self.kind), witness, 0))
        cases = [all_of([witness.is_written_by(step), self.state(version, key, witness, step)]) for step in self.steps]
        query.add(negation(any_of(cases)))


class Origin(Lemma):
    """The earliest version of an object with these values was a creation, or a write that has changed one of them.

    Without fields, this says that some step has created the object. Since the witness is the earliest, a value that flows in a
    circle cannot explain itself.
    """

    def choose(self, version: AnyVersion, key: Made | None) -> tuple[AnyVersion, Made]:
        arguments = [version.uid, *(version.get(field, key) for field in self.fields), *([] if key is None else [key])]
        first = self.symbols.choose(("first", self.fields), arguments, self.kind)
        return first, all_of([first.is_of_object(version), first.agrees(version, self.fields, key), first.is_not_after(version)])

    def is_earliest(self, version: AnyVersion, key: Made | None, other: AnyVersion) -> Made:  # noqa: ARG002
        return self.choose(other, key)[1]

    def state(self, version: AnyVersion, key: Made | None, witness: AnyVersion, step: Step) -> Made:
        return YES if step.write.old is None else negation(witness.previous.agrees(version, self.fields, key))


class Fate(Lemma):
    """If the latest version of an object lacks a value that this one has, then a later write has replaced that very value."""

    def has_witness(self, version: AnyVersion, key: Made | None) -> Made:
        return negation(version.latest.agrees(version, self.fields, key))

    def choose(self, version: AnyVersion, key: Made | None) -> tuple[AnyVersion, Made]:
        change = self.symbols.choose(("change", self.fields), [version.term, *([] if key is None else [key])], self.kind)
        return change, self._is_change(version, key, change)

    def is_earliest(self, version: AnyVersion, key: Made | None, other: AnyVersion) -> Made:
        return implication(self._is_change(version, key, other), self.choose(version, key)[0].is_not_after(other))

    def state(self, version: AnyVersion, key: Made | None, witness: AnyVersion, step: Step) -> Made:  # noqa: ARG002
        return all_of([witness.previous.agrees(version, self.fields, key), version.is_not_after(witness.previous)])

    def _is_change(self, version: AnyVersion, key: Made | None, other: AnyVersion) -> Made:
        is_later = less(version.time, other.time)
        return all_of([other.is_of_object(version), is_later, negation(other.agrees(version, self.fields, key))])


class Stretch(Lemma):
    """A field has had its value, or has been absent, ever since a creation or a write that has changed it."""

    def choose(self, version: AnyVersion, key: Made | None) -> tuple[AnyVersion, Made]:
        start = self.symbols.choose(("start", self.fields), [version.term, *([] if key is None else [key])], self.kind)
        return start, all_of([start.is_of_object(version), start.agrees(version, self.fields, key), start.is_not_after(version)])

    def constrain_others(self, query: Query, version: AnyVersion, key: Made | None, distance: int) -> Made:
        start, _ = self.choose(version, key)

        def is_between(other: AnyVersion) -> Made:
            is_inside = all_of([less(start.time, other.time), less(other.time, version.time)])
            return all_of([other.was_stored, other.is_of_object(version), is_inside])

        return query.for_all(self.kind, is_between, lambda other, _: other.agrees(version, self.fields, key), distance)

    def is_earliest(self, version: AnyVersion, key: Made | None, other: AnyVersion) -> Made:
        start, _ = self.choose(version, key)
        precedes = all_of([other.is_of_object(start), less(other.time, start.time), other.is_same(start.look_up(start.time))])
        return implication(precedes, negation(other.agrees(version, self.fields, key)))

    def state(self, version: AnyVersion, key: Made | None, witness: AnyVersion, step: Step) -> Made:
        return YES if step.write.old is None else negation(witness.previous.agrees(version, self.fields, key))


def list_lemmas(symbols: Symbols) -> Iterator[Lemma]:
    """Yield the lemmas about the creation of each kind, and about each field that changes."""
    outline = symbols.outline
    for kind in outline.kinds:
        creators = tuple(outline.list_creators(kind))
        yield Origin(symbols, kind, (), creators)
        for field in kind.fields.values():
            changers = tuple(outline.list_changers(field))
            if not changers:
                continue
            together = _list_written_together(outline, kind, field)
            yield Origin(symbols, kind, together, (*creators, *changers), if_set=(field,))
            if field.name != "deleting":
                yield Fate(symbols, kind, (field,), changers, if_set=(field,))
                yield Stretch(symbols, kind, (field,), (*creators, *changers), delay=LATE)
            if field.finalizer is not None:
                yield Origin(symbols, kind, (field,), (*creators, *changers))
            elif together != (field,):
                yield Origin(symbols, kind, (field,), (*creators, *changers), if_set=(field,), delay=LATE)


def _list_written_together(outline: Outline, kind: Kind, field: Field) -> tuple[Field, ...]:
    """Return a field with those that change only when it is written, too. One write explains all their values."""
    if field.key_type is not None:
        return (field,)
    own = set(outline.list_changers(field))
    changers = {each: outline.list_changers(each) for each in kind.fields.values() if each.key_type is None}
    return tuple(each for each, steps in changers.items() if steps and own.issuperset(steps))
