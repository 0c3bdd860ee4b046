"""A lint for users' specifications: finds an action or property that lacks its decorator, or whose decorator never runs.

Such a function is valid Python, but no part of the specification, so the proof would be about a protocol without that action.
It differs from a helper function in that nothing refers to it.
"""

import ast
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.proofs.discarded import list_read_names
from kubeproof.models.logic.formulas import Expression, Function, Symbol, exists, forall, iff, is_sort
from kubeproof.models.logic.specification import Specification
from kubeproof.models.typed_store import Design, Kind

DECLARATIONS = ("controller", "user", "watch", "invariant", "on_create", "on_update", "on_delete", "goal", "action", "step")
"""The methods of a design or a specification without whose call a proof would claim too much."""


class Undecorated(NamedTuple):
    """A function that is written like a declaration, and the decorator that would make it one."""

    name: str
    line: int
    decorator: str


def find_undecorated(path: Path, namespace: Mapping[str, object]) -> Undecorated | None:
    """Find the first such function of a file. `namespace` has the variables of the imported file."""
    tree = ast.parse(path.read_bytes())
    used = list_read_names(tree)
    found = []
    for node in ast.walk(tree):
        if not isinstance(node, ast.FunctionDef) or node.decorator_list or node.name in used or node.name.startswith("_"):
            continue
        if decorator := _infer_decorator(node, namespace):
            found.append(Undecorated(node.name, node.lineno, decorator))
    if found:
        imported = set(_list_imported_by_siblings(path))
        found = [function for function in found if function.name not in imported]
    return min(found, key=lambda function: function.line, default=None)


def find_skipped_declaration(path: Path, namespace: Mapping[str, object]) -> int | None:
    """Return the line of a declaration that is made only if the file runs as a script."""
    skipped: list[ast.stmt] = []
    imported: list[ast.stmt] = []
    for statement in ast.parse(path.read_bytes()).body:
        match statement:
            case ast.If(test=ast.Compare(ast.Name("__name__"), [ast.Eq()], [ast.Constant("__main__")])):
                skipped += statement.body
                imported += statement.orelse
            case _:
                imported.append(statement)
    if not skipped:
        return None
    helpers = list_read_names(ast.Module(skipped, [])) - list_read_names(ast.Module(imported, []))
    skipped += (
        each for each in imported if isinstance(each, ast.FunctionDef) and each.name in helpers and not each.decorator_list
    )
    for node in ast.walk(ast.Module(skipped, [])):
        match node:
            case ast.Attribute(owner, method) if method in DECLARATIONS:
                if isinstance(_look_up(owner, namespace), Design | Specification):
                    return node.lineno
    return None


def _list_imported_by_siblings(path: Path) -> Iterator[str]:
    """Yield the names that other files in the same folder take from this one, as a refinement mapping does."""
    for sibling in path.parent.glob("*.py"):
        with suppress(OSError, SyntaxError, ValueError):
            yield from _list_imported(ast.parse(sibling.read_bytes()), path.stem)


def _list_imported(tree: ast.Module, module: str) -> Iterator[str]:
    nodes = list(ast.walk(tree))
    aliases = {node.asname or node.name for node in nodes if isinstance(node, ast.alias) and node.name == module}
    for node in nodes:
        match node:
            case ast.ImportFrom(module=source, names=[ast.alias(name="*")]) if source == module:
                yield from list_read_names(tree)
            case ast.ImportFrom(module=source, names=names) if source == module:
                yield from (alias.name for alias in names)
            case ast.Attribute(value=ast.Name(id=owner), attr=name) if owner in aliases:
                yield name


def _infer_decorator(function: ast.FunctionDef, namespace: Mapping[str, object]) -> str | None:
    """Return the name of the decorator that takes a function with these parameters and this result."""
    parameters = function.args.args
    names = [parameter.arg for parameter in parameters]
    if names[:1] == ["do"]:
        return "controller" if any(isinstance(value, Design) for value in namespace.values()) else "action"
    if any(_is_kind(parameter.annotation, namespace) for parameter in parameters):
        return "invariant"
    variables = [parameter for parameter in parameters if parameter.arg != "after"]
    if not all(is_sort(_look_up(variable.annotation, namespace)) for variable in variables):
        return None
    results = [node.value for node in ast.walk(function) if isinstance(node, ast.Return) and node.value is not None]
    if not results or any(_is_term(result, namespace) for result in results):
        return None
    if not variables and not any(_is_formula(result, namespace) for result in results):
        return None
    return "step()" if "after" in names else "invariant"


def _look_up(node: ast.AST | None, namespace: Mapping[str, object]) -> object:
    """Return the global variable that a node names, if any."""
    if isinstance(node, ast.Name):
        return namespace.get(node.id)
    return None


def _is_kind(node: ast.AST | None, namespace: Mapping[str, object]) -> bool:
    """Whether an annotation is a kind of a design, such as `Claim` or `Claim.past`."""
    return isinstance(_look_up(node.value if isinstance(node, ast.Attribute) else node, namespace), Kind)


def _is_term(node: ast.expr, namespace: Mapping[str, object]) -> bool:
    match node:
        case ast.BinOp(op=ast.Add() | ast.Sub() | ast.Mult()):
            return True
        case ast.Call(func=called):
            return isinstance(_look_up(called, namespace), Function)
    return False


def _is_formula(node: ast.expr, namespace: Mapping[str, object]) -> bool:
    match node:
        case ast.Call(func=called):
            value = _look_up(called, namespace)
            return isinstance(value, Symbol) or any(value is connective for connective in (forall, exists, iff))
        case ast.BinOp() | ast.UnaryOp() | ast.Compare():
            return any(isinstance(_look_up(part, namespace), Symbol | Expression) for part in ast.walk(node))
    return False
