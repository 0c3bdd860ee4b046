"""Declares an attribute of a state for the search on integers (column_expansion.py), so that a model need not import numpy."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Derived[Value: Hashable]:
    """An attribute of a state that is a pure function of one field. A property that reads it has fewer distinct inputs."""

    function: Callable[[Any], Value]
    field: str

    def __get__(self, state: object, _owner: type) -> Value:
        return self.function(getattr(state, self.field))
