"""Values and versions as bit vectors. A value is 0 if it is absent. The texts of the design follow, and then invented values."""

from functools import cached_property
from typing import Any, NamedTuple

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.z3_terms import Made, equality, is_true, negation
from kubeproof.models.typed_store.concrete import Invented
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import FLAG, Field, ValueType
from kubeproof.models.typed_store.translation import NO, all_of

POSITION = z3_terms.share(lambda: z3.BitVecSort(5))
"""The position of a write in a run, or the number of writes before a moment."""


class Scope(NamedTuple):
    """The runs that a search tries."""

    writes: int
    size: int
    """The number of objects of a kind, and of invented values of a type."""
    keys: int
    """The latter for the keys of maps, unless they are also names. Each version has room for all entries."""
    work: int
    """Z3's own count, for each query."""


class Codes:
    """The encoding of the values of one design."""

    def __init__(self, outline: Outline, scope: Scope) -> None:
        self._outline = outline
        self._scope = scope
        self._key_types = {field.key_type for kind in outline.kinds for field in kind.fields.values()}
        self._key_types -= {field.type for kind in outline.kinds for field in (kind.fields["uid"], *kind.identity)}
        self._constants: dict[ValueType, list[Made]] = {}

    def list_values(self, value_type: ValueType) -> list[Any]:
        """Return all values that the search tries, in the order of their codes."""
        texts = self._outline.list_texts(value_type)
        count = self._scope.keys if value_type in self._key_types else self._scope.size
        invented = [] if value_type.choices else [Invented(value_type, number + 1) for number in range(count)]
        return [None, *texts, *invented]

    def list_constants(self, value_type: ValueType) -> list[Made]:
        """Return the codes of these values."""
        if value_type not in self._constants:
            count = len(self.list_values(value_type))
            self._constants[value_type] = [z3.BitVecVal(code, (count - 1).bit_length()) for code in range(count)]
        return self._constants[value_type]

    def get_sort(self, value_type: ValueType) -> Any:
        """Return the sort of a type."""
        return self.encode(value_type, None).sort()

    def encode(self, value_type: ValueType, value: Any) -> Made:
        """Return the code of a value. An absent flag is false."""
        if value_type is FLAG:
            return NO
        code = 0 if value is None else self.list_values(value_type).index(value)
        return self.list_constants(value_type)[code]

    def decode(self, value_type: ValueType, model: Any, term: Made) -> Any:
        """Return the value of a term in a model."""
        if value_type is FLAG:
            return is_true(model, term)
        return self.list_values(value_type)[model.eval(term, model_completion=True).as_long()]


class Register:
    """A variable for a version: the position of its write, and its fields. Two are the same version if all bits agree."""

    def __init__(self, kind: Kind, codes: Codes) -> None:
        self.kind = kind
        self._codes = codes
        self._spans: dict[Field, tuple[int, int]] = {}
        size = POSITION.size()
        for field in kind.fields.values():
            width = 1 if field.type is FLAG else codes.get_sort(field.type).size()
            self._spans[field] = size, width
            size += width * len(self.list_keys(field))
        self.term = z3.FreshConst(z3.BitVecSort(size))
        self._cells: dict[Field, list[Made]] = {}

    def list_keys(self, field: Field) -> list[Made | None]:
        """Return the key of each cell of a field. A field that is no map has one cell."""
        return [None] if field.key_type is None else self._codes.list_constants(field.key_type)[1:]

    def list_cells(self, field: Field) -> list[Made]:
        """Return the value of a field for each of these keys."""
        if field not in self._cells:
            start, width = self._spans[field]
            lows = [start + number * width for number in range(len(self.list_keys(field)))]
            cells = [z3.Extract(low + width - 1, low, self.term) for low in lows]
            self._cells[field] = [cell == 1 for cell in cells] if field.type is FLAG else cells
        return self._cells[field]

    def get(self, field: Field, key: Made | None = None) -> Made:
        """Return the value of a field, or of one entry of a map."""
        if key is None:
            return self.list_cells(field)[0]
        value = self._codes.encode(field.type, None)
        for own, cell in zip(self.list_keys(field), self.list_cells(field), strict=True):
            value = z3.If(equality(key, own), cell, value)
        return value

    @cached_property
    def position(self) -> Made:
        """The position of the write."""
        return z3.Extract(POSITION.size() - 1, 0, self.term)

    @cached_property
    def contents(self) -> Made:
        """All fields together."""
        return z3.Extract(self.term.size() - 1, POSITION.size(), self.term)

    @property
    def uid(self) -> Made:
        """The UID."""
        return self.get(self.kind.fields["uid"])

    @cached_property
    def is_removed(self) -> Made:
        """The formula that the object leaves the store with this version."""
        return all_of([self.get(self.kind.fields["deleting"]), *(negation(self.get(each)) for each in self.kind.finalizers)])
