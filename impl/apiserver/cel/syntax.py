"""The tree of an expression, read from the parser's message (cel-spec, proto/cel/expr/syntax.proto)."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Literal

from kubeproof.impl.apiserver.cel.functions import Overload
from kubeproof.impl.apiserver.cel.types import DYN, Type
from kubeproof.impl.apiserver.cel.values import Uint
from kubeproof.impl.protobuf import as_integer, read_fields, read_varint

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

    def walk(self) -> Iterator[Node]:
        """Yield this node and all below it."""
        yield self
        for part in self.parts:
            yield from part.walk()


def read_tree(parsed: bytes) -> Node:
    """Read a ParsedExpr."""
    return _node(dict(read_fields(parsed))[2])


def _node(data: Any) -> Node:
    number, body = _fields(data)[-1]
    fields = _fields(body)
    last = dict(fields)
    match number:
        case 3:
            return Node("literal", value=_constant(*fields[0]))
        case 4:
            return Node("variable", last[1].decode())
        case 5:
            return Node("has" if last.get(3) else "select", last[2].decode(), [_node(last[1])])
        case 6:
            call = Node("method" if 1 in last else "call", last[2].decode(), [_node(each) for at, each in fields if at != 2])
            return _exists_one(*call.parts) if _is_exists_one(call) else call
        case 7:
            return Node("list", parts=[_node(each) for at, each in fields if at == 1], optional=tuple(_packed(last.get(2, b""))))
        case 8:
            return _map_or_struct(last.get(1, b"").decode(), [dict(_fields(each)) for at, each in fields if at == 2])
    names = tuple(last[at].decode() for at in (1, 8) if at in last)
    return Node("loop", last[3].decode(), [_node(last[at]) for at in (2, 4, 5, 6, 7)], names=names)


def _is_exists_one(call: Node) -> bool:
    return (call.kind, call.name) == ("method", "exists_one") and [each.kind for each in call.parts[1:-1]] == ["variable"] * 2


def _exists_one(elements: Node, key: Node, value: Node, test: Node) -> Node:
    """Expand the macro with two variables, which the parser knows only as existsOne."""
    more = Node("call", "_+_", [Node("variable", ACCUMULATOR), Node("literal", value=1)])
    step = Node("call", "_?_:_", [test, more, Node("variable", ACCUMULATOR)])
    result = Node("call", "_==_", [Node("variable", ACCUMULATOR), Node("literal", value=1)])
    parts = [elements, Node("literal", value=0), Node("literal", value=True), step, result]
    return Node("loop", ACCUMULATOR, parts, names=(key.name, value.name))


def _fields(data: bytes) -> list[tuple[int, Any]]:
    return list(read_fields(data))


def _map_or_struct(name: str, entries: list[dict[int, Any]]) -> Node:
    optional = tuple(number for number, each in enumerate(entries) if each.get(5))
    if not name:
        return Node("map", parts=[_node(each[at]) for each in entries for at in (3, 4)], optional=optional)
    names = tuple(each[2].decode() for each in entries)
    return Node("struct", name.removeprefix("."), [_node(each[4]) for each in entries], names=names, optional=optional)


def _packed(data: bytes) -> Iterator[int]:
    position = 0
    while position < len(data):
        number, position = read_varint(data, position)
        yield number


def _constant(number: int, value: Any) -> Any:
    match number:
        case 1:
            return None
        case 2:
            return bool(value)
        case 3:
            return as_integer(value)
        case 4:
            return Uint(value)
        case 5:
            return struct.unpack("<d", value)[0]
    return value.decode() if number == 6 else value
