"""Collects the fields of a wrong type that a cluster serves, and tells whether a check has read one (objects/mistyped.py)."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.mistyped import Mistyped, guard_mistyped
from kubeproof.conformance.systems.kubernetes.objects.partial import Field, overlap
from kubeproof.conformance.systems.kubernetes.objects.states import Key, make_object_key

TYPED = "fields_have_their_types"
TYPED_SENTENCE = "Each field of a served object has the type that the API of Kubernetes gives it."
_REPLACED: tuple[Field, ...] = (("metadata", "uid"), ("metadata", "resourceVersion"), ("kind",), ("apiVersion",))
"""A cluster may omit these, so what completion.py adds for them is more than a stand-in."""


class Sighting(NamedTuple):
    """The first object in which a field has a wrong type, with its file and line."""

    wrong: Mistyped
    key: Key
    line: tuple[str | None, int | None]


class Mistypings:
    """`first` has a sighting for each kind and field."""

    def __init__(self) -> None:
        self.first: dict[tuple[str, Field], Sighting] = {}
        self._read: list[str] | None = None

    def guard(self, kind: str, value: Object, mistyped: Sequence[Mistyped], line: tuple[str | None, int | None]) -> Object:
        """Note the fields that were removed from an object, and return it with guards for them."""
        key = make_object_key(value)
        for wrong in mistyped:
            self.first.setdefault((kind, wrong.field), Sighting(wrong, key, line))
            if wrong.field not in _REPLACED:
                value = guard_mistyped(value, wrong, partial(self._note_read, kind, wrong.field))
        return value

    def note_search(self, kind: str, fields: Iterable[Field]) -> None:
        """Note that objects are found by some fields, which misses those in which one has a wrong type."""
        for its_kind, field in self.first:
            if its_kind == kind and overlap([field], fields):
                self._note_read(kind, field)

    @contextmanager
    def observe(self) -> Iterator[list[str]]:
        """Yield a list that gets a reason as soon as a field of a wrong type is read."""
        self._read = []
        try:
            yield self._read
        finally:
            self._read = None

    def _note_read(self, kind: str, field: Field) -> None:
        if self._read == []:
            self._read.append(f"it needs {'.'.join(field)}, which has a wrong type in some {kind} ({TYPED})")
