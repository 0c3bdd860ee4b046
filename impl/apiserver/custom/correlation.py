"""Pairs the parts of an object with those that it had before an update (apiserver, pkg/cel/common/equality.go)."""

from collections.abc import Hashable
from functools import cached_property
from typing import Any

from kubeproof.impl.apiserver.custom.structural import KEYS, LIST_TYPE, Schema, of_field


class Correlation:
    """A value, and the one that was in its place. Ratcheting lets an invalid value stay while it is unchanged."""

    def __init__(self, value: Any, old: Any, schema: Schema) -> None:
        self._value, self._old, self._schema = value, old, schema

    def field(self, name: str) -> Correlation | None:
        """The pair of a field, if both objects and the schema have it."""
        schema = of_field(self._schema, name)
        if schema is None or not all(isinstance(each, dict) and name in each for each in (self._value, self._old)):
            return None
        return Correlation(self._value[name], self._old[name], schema)

    def element(self, number: int) -> Correlation | None:
        """The pair of an element. Only lists with keys say which of the old elements it was."""
        value = self._value[number]
        old = self._old_elements.get(self._key(value)) if self._old_elements and isinstance(value, dict) else None
        return None if old is None else Correlation(value, old, self._schema["items"])

    def is_unchanged(self) -> bool:
        """Whether both are equal. Objects with fields that the schema lacks never are; the order of keyed lists is free."""
        value, old = self._value, self._old
        if isinstance(value, dict) and isinstance(old, dict):
            parts = map(self.field, value)
        elif isinstance(value, list) and self._old_elements:
            parts = map(self.element, range(len(value)))
        else:
            return identity(value) == identity(old)
        return len(value) == len(old) and all(part and part.is_unchanged() for part in parts)

    @cached_property
    def _old_elements(self) -> dict[Hashable, Any]:
        if self._schema.get(LIST_TYPE) != "map" or not isinstance(self._old, list):
            return {}
        return {self._key(each): each for each in reversed(self._old) if isinstance(each, dict)}

    def _key(self, element: dict[str, Any]) -> Hashable:
        return identity([element.get(name) for name in self._schema[KEYS]])


def identity(value: Any) -> Hashable:
    """A key that equal JSON values share. Unlike in Python, true is not 1."""
    if isinstance(value, dict):
        return frozenset((name, identity(each)) for name, each in value.items())
    if isinstance(value, list):
        return tuple(map(identity, value))
    return (bool, value) if isinstance(value, bool) else value
