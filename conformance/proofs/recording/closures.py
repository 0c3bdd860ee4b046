"""Finds the functions that a loop has defined, and that are used after a later round has changed their variables.

Python looks a variable up when the function runs. So all such functions would state the condition of the last round.
"""

import ast
from collections.abc import Collection, Iterable
from contextlib import suppress
from types import CodeType, FunctionType

from kubeproof.conformance.proofs.discarded import list_read_names

Loop = ast.For | ast.While | ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp


def list_loop_variables(function: ast.FunctionDef | ast.Lambda, ancestors: Iterable[ast.AST]) -> frozenset[str]:
    """Return the variables that a function takes from the loops around it."""
    of_loops = {name for node in ancestors if isinstance(node, Loop) for name in _list_assigned(node)}
    if not of_loops:
        return frozenset()
    body = function.body if isinstance(function.body, list) else [function.body]
    read = {name for part in body for name in list_read_names(part)}
    own = _list_assigned(function) | {node.arg for node in ast.walk(function) if isinstance(node, ast.arg)}
    return frozenset((read & of_loops) - own)


def _list_assigned(code: ast.AST) -> set[str]:
    return {node.id for node in ast.walk(code) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}


def _read_variables(function: FunctionType, names: Collection[str]) -> dict[str, object]:
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
    values = {}
    for name in sorted(names):
        with suppress(KeyError, ValueError):  # The variable has no value yet.
            values[name] = cells[name].cell_contents if name in cells else function.__globals__[name]
    return values


class Closures:
    """The functions that loops have defined, each with the values that its variables had then."""

    def __init__(self) -> None:
        self._values: dict[FunctionType, dict[str, object]] = {}
        self._latest: dict[CodeType, FunctionType] = {}

    def add(self, names: Collection[str], function: FunctionType) -> FunctionType:
        """Remember a function that has just been defined, and return it."""
        self._values[function] = _read_variables(function, names)
        self._latest[function.__code__] = function
        return function

    def list_changed(self, function: FunctionType) -> list[str]:
        """Return the variables of a function that later rounds have changed."""
        if function not in self._values or self._latest[function.__code__] is function:
            return []
        before = self._values[function]
        return [name for name, value in _read_variables(function, before).items() if value is not before[name]]
