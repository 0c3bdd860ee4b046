"""The vocabulary in which a proof speaks of any run. Nothing in it changes: a state is what was written before a time."""

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.z3_terms import Made, equality, less, negation
from kubeproof.models.typed_store.decisions import Step
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import FLAG, Field, ValueType
from kubeproof.models.typed_store.translation import NO, YES, all_of, any_of, differ

TIME = z3_terms.share(z3.RealSort)
NOW = z3_terms.share(lambda: z3.Const("now", z3.RealSort()))
"""The time of the last write, which the induction is about."""
STEP = z3_terms.share(lambda: z3.DeclareSort("step"))
BOOL = z3_terms.share(z3.BoolSort)


class Symbols:
    """The sorts, functions and constants of one design. Their names are numbers, so no name of the user's can clash."""

    def __init__(self, outline: Outline) -> None:
        self.outline = outline
        self._sorts: dict[Kind | ValueType, Any] = {FLAG: BOOL}
        self._functions: dict[object, Any] = {}
        self._literals: dict[ValueType, dict[str | None, Made]] = {}
        self.steps = {step: z3.Const(f"step{number}", STEP) for number, step in enumerate(outline.steps)}

    def get_sort(self, domain: Kind | ValueType) -> Any:
        """Return the sort of the values of a type, or of the versions of a kind."""
        if domain not in self._sorts:
            self._sorts[domain] = z3.DeclareSort(f"sort{len(self._sorts)}")
        return self._sorts[domain]

    def apply(self, function: object, arguments: Sequence[Made], result: Any) -> Made:
        """Apply an uninterpreted function, which any hashable value names."""
        if function not in self._functions:
            sorts = [argument.sort() for argument in arguments]
            self._functions[function] = z3.Function(f"function{len(self._functions)}", *sorts, result)
        return z3_terms.apply_plainly(self._functions[function], arguments)

    def choose(self, function: object, arguments: Sequence[Made], kind: Kind) -> AnyVersion:
        """Apply an uninterpreted function whose values are versions."""
        return AnyVersion(self, kind, self.apply((function, kind), arguments, self.get_sort(kind)))

    def make_version(self, kind: Kind) -> AnyVersion:
        """Return a new constant for a version."""
        return AnyVersion(self, kind, z3.FreshConst(self.get_sort(kind)))

    def list_literals(self, value_type: ValueType) -> dict[str | None, Made]:
        """Return the constants for the absent value and for each text of a type."""
        if value_type not in self._literals:
            values = [None, *self.outline.list_texts(value_type)]
            self._literals[value_type] = {value: z3.FreshConst(self.get_sort(value_type)) for value in values}
        return self._literals[value_type]

    def encode(self, value_type: ValueType, value: str | None) -> Made:
        """Return the constant for a value. An absent flag is false."""
        return NO if value_type is FLAG else self.list_literals(value_type)[value]

    def list_axioms(self) -> Iterator[Made]:
        """Yield the formulas that the steps differ, and so do the constants of each type."""
        groups = [self.steps.values(), *(self.list_literals(each).values() for each in self.outline.list_named_types())]
        yield from (z3.Distinct(*group) for group in groups if len(group) > 1)

    def is_set(self, value_type: ValueType, value: Made) -> Made:
        """Return the formula that a value is not absent, or that a flag is true."""
        return differ(value, self.encode(value_type, None))

    def is_valid(self, value_type: ValueType, value: Made) -> Made:
        """Return the formula that the value of an enumeration is one of its choices, or absent."""
        if not value_type.choices:
            return YES
        return any_of(equality(value, literal) for literal in self.list_literals(value_type).values())


class AnyVersion:
    """A term for a version."""

    def __init__(self, symbols: Symbols, kind: Kind, term: Made) -> None:
        self._symbols = symbols
        self.kind = kind
        self.term = term
        self._wholes: dict[Field, Made] = {}

    def get_whole(self, field: Field) -> Made:
        """Return the value of a field. A map is an array."""
        if field not in self._wholes:
            sort = self._symbols.get_sort(field.type)
            if field.key_type is not None:
                sort = z3.ArraySort(self._symbols.get_sort(field.key_type), sort)
            value = self._symbols.apply(field, [self.term], sort)
            self._wholes[field] = value if field.key_type is None else z3.ArrayRef(value.ast, value.ctx)
        return self._wholes[field]

    def get(self, field: Field, key: Made | None = None) -> Made:
        """Return the value of a field, or of one entry of a map."""
        return self.get_whole(field) if key is None else z3.Select(self.get_whole(field), key)

    @property
    def uid(self) -> Made:
        """The UID."""
        return self.get(self.kind.fields["uid"])

    @property
    def deleting(self) -> Made:
        """The formula that its deletion was requested."""
        return self.get(self.kind.fields["deleting"])

    @cached_property
    def is_removed(self) -> Made:
        """The formula that the object leaves the store with this version."""
        return all_of([self.deleting, *(negation(self.get(each)) for each in self.kind.finalizers)])

    @cached_property
    def was_stored(self) -> Made:
        """The formula that the run has this version before NOW."""
        return self._symbols.apply(("was stored", self.kind), [self.term], BOOL)

    @cached_property
    def time(self) -> Made:
        """The time of its write."""
        return self._symbols.apply(("time", self.kind), [self.term], TIME)

    @cached_property
    def previous(self) -> AnyVersion:
        """The version that it has replaced, unless it is the first of its object."""
        return self._symbols.choose("previous", [self.term], self.kind)

    @cached_property
    def latest(self) -> AnyVersion:
        """The latest version of its object before NOW."""
        return self.look_up(NOW)

    def look_up(self, time: Made) -> AnyVersion:
        """Return the latest version of its object before a time, if there is one."""
        return self._symbols.choose("latest", [self.uid, time], self.kind)

    def is_written_by(self, step: Step) -> Made:
        """Return the formula that this step has written it. At one time, one step writes one version."""
        symbols = self._symbols
        is_only_write = self.is_same(symbols.choose("written", [self.time], self.kind))
        return all_of([equality(symbols.apply("writer", [self.time], STEP), symbols.steps[step]), is_only_write])

    def is_same(self, other: AnyVersion) -> Made:
        """Return the formula that two terms are the same version."""
        return equality(self.term, other.term)

    def is_of_object(self, other: AnyVersion) -> Made:
        """Return the formula that two versions have the same UID."""
        return equality(self.uid, other.uid)

    def is_not_after(self, other: AnyVersion) -> Made:
        """Return the formula that this is the other version, or an earlier one."""
        return any_of([self.is_same(other), less(self.time, other.time)])

    def agrees(self, other: AnyVersion, fields: Sequence[Field], key: Made | None = None) -> Made:
        """Return the formula that two versions have the same values in these fields, or in one entry of a map."""
        return all_of(equality(self.get(field, key), other.get(field, key)) for field in fields)
