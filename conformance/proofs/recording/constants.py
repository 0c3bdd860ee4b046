"""Finds the global variables that a declaration takes for constants, although they are none.

`STARTED = time.time()` differs from one leader to the next. It is harmless unless a declaration depends on it, which is decided
from the names that each statement at the top of a file reads and binds.
"""

import ast
from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput


class Statement(NamedTuple):
    """A statement at the top of a file that has run, and the error for an unstable call that it has made."""

    reads: Collection[str]
    binds: Collection[str]
    unstable: InvalidInput | None


def find_unstable(
    declaration: Statement, earlier: Collection[Statement], is_write_only: Callable[[str], bool]
) -> InvalidInput | None:
    """Return the error of a statement on which a declaration depends."""
    pending = [declaration]
    seen: set[str] = set()
    while pending:
        statement = pending.pop()
        if statement.unstable:
            return statement.unstable
        names = {name for name in statement.reads if not is_write_only(name)} - seen
        seen |= names
        pending += (each for each in earlier if not names.isdisjoint(each.binds))
    return None


def list_reads(statement: ast.stmt) -> Iterator[str]:
    """Yield the names that a statement may read. An attribute may be a variable of another file."""
    for node in ast.walk(statement):
        match node:
            case ast.Name(id=name, ctx=ast.Load()) | ast.Attribute(attr=name) | ast.alias(name=name) | ast.FunctionDef(name=name):
                yield name


def list_bindings(node: ast.AST) -> Iterator[str]:
    """Yield the names whose values a statement sets or changes."""
    match node:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name) | ast.alias(asname=str(name)):
            yield name
            yield from (shared for part in ast.walk(node) if isinstance(part, ast.Global) for shared in part.names)
            return
        case ast.Name(id=name, ctx=ast.Store()) | ast.Attribute(attr=name, ctx=ast.Store()):
            yield name
        case ast.Subscript(value=ast.Name(id=name), ctx=ast.Store()):
            yield name
        case ast.Expr(value=ast.Call(func=ast.Attribute(value=ast.Name(id=name)))):
            yield name
        case ast.Expr(value=ast.Call(func=ast.Name(id=name))) if name != "print":
            yield name  # The function may set a global variable, which its definition binds.
    for child in ast.iter_child_nodes(node):
        yield from list_bindings(child)
