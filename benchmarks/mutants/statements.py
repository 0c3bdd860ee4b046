"""Records which statements of impl/ are executed. A tracer would make the checks five times as slow, so the code is rewritten."""

import ast
import sys
from collections.abc import Iterator, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType

ROOT = Path(__file__).resolve().parents[2]
MARKS = "__executed__"
"""The global variable of a rewritten module, with a byte for each line."""

Lines = dict[str, list[int]]
"""Numbers of lines, by the path of their file below the root."""


def statements(tree: ast.Module) -> Iterator[ast.stmt]:
    """Yield the statements in functions, without docstrings and the bodies of protocols."""
    functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
    inside = {id(node): node for function in functions for part in function.body for node in ast.walk(part)}
    for node in inside.values():
        if isinstance(node, ast.stmt) and not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
            yield node


def all_statements() -> Lines:
    """Return the first line of each statement in the functions of impl/."""
    paths = sorted((ROOT / "impl").rglob("*.py"))
    return {
        str(path.relative_to(ROOT)): sorted({node.lineno for node in statements(ast.parse(path.read_text()))}) for path in paths
    }


class Recorder:
    """Rewrites the modules of impl/ that are imported from now on."""

    def __init__(self) -> None:
        assert "kubeproof.impl" not in sys.modules, "the statements of a module that is imported already cannot be recorded"
        self._marks: dict[str, bytearray] = {}
        sys.meta_path.insert(0, self)

    def find_spec(self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """Find a module of impl/, with a loader that rewrites it."""
        spec = PathFinder.find_spec(name, path) if name.startswith("kubeproof.impl.") else None
        if spec is not None and spec.origin is not None:
            source = Path(spec.origin).resolve()
            marks = self._marks[str(source.relative_to(ROOT))] = bytearray(source.read_text().count("\n") + 1)
            spec.loader = _Loader(name, spec.origin, marks)
        return spec

    def take(self) -> Lines:
        """Return the statements that were executed since the last call."""
        lines = {path: [line for line, mark in enumerate(marks) if mark] for path, marks in self._marks.items() if any(marks)}
        for marks in self._marks.values():
            marks[:] = bytes(len(marks))
        return lines


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: str, marks: bytearray) -> None:
        super().__init__(name, path)
        self._marks = marks

    def exec_module(self, module: ModuleType) -> None:
        setattr(module, MARKS, self._marks)
        super().exec_module(module)

    def get_code(self, _name: str | None) -> CodeType:
        tree = ast.parse(Path(self.path).read_text())
        marked = {id(node) for node in statements(tree)}
        for node in [*ast.walk(tree)]:
            for field in ("body", "orelse", "finalbody"):
                if isinstance(block := getattr(node, field, None), list):
                    setattr(node, field, [new for old in block for new in ((_mark(old), old) if id(old) in marked else (old,))])
        return compile(ast.fix_missing_locations(tree), self.path, "exec", dont_inherit=True)


def _mark(statement: ast.stmt) -> ast.stmt:
    (mark,) = ast.parse(f"{MARKS}[{statement.lineno}] = 1").body
    for node in ast.walk(mark):
        ast.copy_location(node, statement)
    return mark
