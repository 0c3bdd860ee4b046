"""The tree of an expression (cel-spec, proto/cel/expr/syntax.proto)."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Literal

from kubeproof.impl.apiserver.cel.functions import Overload
from kubeproof.impl.apiserver.cel.types import DYN, Type

ACCUMULATOR = "@result"


class CompileError(Exception):
    """An expression has wrong syntax or wrong types."""


@dataclass(slots=True, eq=False)
class Node:
    """The parts of a call begin with its receiver, and those of a map are keys and values in turn.

    Macros are loops, whose parts are the range, the first value of the accumulator `name`, the condition, step and result.
    """

    kind: Literal["literal", "variable", "select", "has", "call", "method", "list", "map", "struct", "loop"]
    name: str = ""
    parts: list[Node] = field(default_factory=list)
    value: Any = None
    names: tuple[str, ...] = ()
    """The variables of a loop, or the fields of a struct."""
    optional: tuple[int, ...] = ()
    """The entries of a list, map or struct that are left out if they are absent."""
    type: Type = DYN
    overloads: tuple[Overload, ...] = ()
    """Those that fit the types of a call."""
    text: str = ""
    """How an operand of a relation is written, on one line."""

    def walk(self) -> Iterator[Node]:
        """Yield this node and all below it."""
        yield self
        for part in self.parts:
            yield from part.walk()
