"""Compiles a module so that each of its functions first marks its slot, as in `__marks__[1234] = 1`."""

import ast
import marshal
import os
from collections.abc import Iterator
from contextlib import suppress
from importlib.util import cache_from_source
from pathlib import Path
from types import CodeType
from zlib import crc32

from tools.selection.recording.recorder import MARKS
from tools.selection.recording.slots import SLOTS, Use, find_slot

Function = ast.FunctionDef | ast.AsyncFunctionDef

COMPILED_BY_NUMBA = (
    "conformance/explore/compiled/",
    "conformance/systems/etcd/histories/compiled/",
    "conformance/systems/etcd/histories/records/",
)
REWRITTEN_BY_PYTEST = ("conftest.py", "pytest_plugin.py")
VERSION = crc32(Path(__file__).read_bytes(), SLOTS)


def is_test_module(path: str) -> bool:
    """Return whether pytest collects this file."""
    return path.startswith("tests/") and path.rpartition("/")[2].startswith("test_") and path.endswith(".py")


def is_instrumented(path: str) -> bool:
    """Return whether the functions of a module mark their slots. The others count as executed wherever they are named."""
    return not (path.startswith(COMPILED_BY_NUMBA) or path.endswith(REWRITTEN_BY_PYTEST) or is_test_module(path))


def list_functions(module: ast.Module) -> Iterator[tuple[str, Function]]:
    """Yield the functions that have a slot, with their qualified names."""
    for statement in module.body:
        if isinstance(statement, Function):
            yield statement.name, statement
        elif isinstance(statement, ast.ClassDef):
            for member in statement.body:
                if isinstance(member, Function):
                    yield f"{statement.name}.{member.name}", member


def load_code(file: str, path: str) -> CodeType:
    """Return the instrumented code of a file whose path in the checkout is `path`. It is kept beside the plain bytecode."""
    source = Path(file).read_bytes()
    stamp = f"{VERSION} {crc32(source)} {file}\n".encode(errors="surrogateescape")
    kept = Path(cache_from_source(file, optimization="recorded"))
    with suppress(OSError):
        content = kept.read_bytes()
        if content.startswith(stamp):
            code: CodeType = marshal.loads(content[len(stamp) :])
            return code
    code = compile(_instrument(ast.parse(source, file), path), file, "exec", dont_inherit=True)
    with suppress(OSError):
        kept.parent.mkdir(parents=True, exist_ok=True)
        unfinished = kept.with_suffix(f".{os.getpid()}")
        unfinished.write_bytes(stamp + marshal.dumps(code))
        unfinished.replace(kept)
    return code


def _instrument(module: ast.Module, path: str) -> ast.Module:
    for name, outermost in list_functions(module):
        slot = find_slot(Use.EXECUTES, f"{path}::{name}")
        # An inner function can outlive the call that made it, and run in a later test.
        for function in [node for node in ast.walk(outermost) if isinstance(node, Function)]:
            _insert_mark(function, slot)
    return module


def _insert_mark(function: Function, slot: int) -> None:
    position = 0 if ast.get_docstring(function, clean=False) is None else 1
    neighbour = function.body[min(position, len(function.body) - 1)]
    mark = ast.Assign([ast.Subscript(ast.Name(MARKS, ast.Load()), ast.Constant(slot), ast.Store())], ast.Constant(1))
    for node in ast.walk(mark):
        ast.copy_location(node, neighbour)  # So no line number changes.
    function.body.insert(position, mark)
