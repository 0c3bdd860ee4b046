"""Finds the work that tests share: cached functions, and fixtures that outlast a test.

Only the first test that needs such work pays for it. The others look cheap, but one of them would pay again in another tier.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

SHARES = re.compile(r"(functools\.)?(lru_)?cache\b|pytest\.fixture\(.*scope=")
"""The decorator of a function whose result outlasts a test."""


class Name(NamedTuple):
    """A name at the top of a file, whose path is relative to the checkout."""

    path: str
    name: str


@cache
def read_definitions(path: Path) -> dict[str, ast.stmt]:
    """Return the statement that defines or imports each name at the top of a file. A missing file has none."""
    definitions: dict[str, ast.stmt] = {}
    if not path.is_file():
        return definitions
    for statement in ast.parse(path.read_bytes()).body:
        match statement:
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name) | ast.Assign(targets=[ast.Name(id=name)]):
                definitions[name] = statement
            case ast.ImportFrom(module=str(module)) if module.startswith("tests."):
                definitions |= {alias.name: statement for alias in statement.names}
    return definitions


def find_shared_work(root: Path, test: Name) -> set[Name]:
    """Return the cached functions and lasting fixtures that a test names, directly or through its helpers."""
    shared = set()
    reached = {test}
    waiting = [test]
    while waiting:
        used = waiting.pop()
        definition = read_definitions(root / used.path).get(used.name)
        if definition is None:
            continue
        if _is_shared(definition):
            shared.add(used)
        new = set(_list_references(used, definition)) - reached
        reached |= new
        waiting += new
    return shared


def _is_shared(definition: ast.stmt) -> bool:
    if not isinstance(definition, ast.FunctionDef):
        return False
    return any(SHARES.match(ast.unparse(decorator)) for decorator in definition.decorator_list)


def _list_references(defined: Name, definition: ast.stmt) -> Iterator[Name]:
    for node in ast.walk(definition):
        match node:
            case ast.ImportFrom(module=str(module)) if node is definition:
                yield Name(f"{module.replace('.', '/')}.py", defined.name)
            case ast.Name(id=name) | ast.arg(arg=name):
                yield Name(defined.path, name)
