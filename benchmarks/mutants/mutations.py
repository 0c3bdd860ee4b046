"""One-line mistakes in impl/: how they are generated, and how one gets into a process, before or after its import."""

import ast
import csv
import gc
from collections.abc import Iterable, Iterator
from contextlib import suppress
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from random import Random
from types import CodeType, FunctionType, ModuleType
from typing import NamedTuple

from benchmarks.edited_imports import replace_sources
from benchmarks.mutants.statements import ROOT, statements

COMPARISONS: dict[type[ast.cmpop], tuple[type[ast.cmpop], ...]] = {
    ast.Eq: (ast.NotEq,),
    ast.NotEq: (ast.Eq,),
    ast.Lt: (ast.LtE, ast.GtE),
    ast.LtE: (ast.Lt, ast.Gt),
    ast.Gt: (ast.GtE, ast.LtE),
    ast.GtE: (ast.Gt, ast.Lt),
    ast.In: (ast.NotIn,),
    ast.NotIn: (ast.In,),
}
COMPREHENSIONS = ("<listcomp>", "<setcomp>", "<dictcomp>", "<genexpr>")
OPPOSITES = {"min": "max", "max": "min", "any": "all", "all": "any"}
PACKAGES = tuple(sorted(path.parent.name for path in ROOT.glob("impl/*/__init__.py")))


class Mutation(NamedTuple):
    """A line of a file below the root, and the text that replaces it."""

    path: str
    line: int
    text: str

    @classmethod
    def of(cls, path: str, old: str, new: str, near: int = 0) -> Mutation:
        """Return the mutation that replaces a text, in the line that is nearest to a number: lines move when a file is edited."""
        found = [(number, line) for number, line in enumerate((ROOT / path).read_text().splitlines(), 1) if old in line]
        if not found:
            raise ValueError(f"{path}: expected a line with {old!r}")
        number, line = min(found, key=lambda each: abs(each[0] - near))
        return cls(path, number, line.replace(old, new, 1))

    @property
    def package(self) -> str:
        """The folder of impl/ that has the file."""
        return get_package(self.path)

    @property
    def module(self) -> str:
        """The name under which the file is imported."""
        return "kubeproof." + self.path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")

    @property
    def source(self) -> str:
        """The mutated file."""
        lines = (ROOT / self.path).read_text().splitlines()
        lines[self.line - 1] = self.text
        return "\n".join(lines)

    @property
    def statement(self) -> int:
        """The first line of the innermost statement that contains the line, or 0 outside of functions."""
        return _map_statements(self.path).get(self.line, 0)

    def __str__(self) -> str:
        old = (ROOT / self.path).read_text().splitlines()[self.line - 1]
        return f"{self.path}:{self.line}\n    - {old.strip()}\n    + {self.text.strip()}"


def get_package(path: str) -> str:
    """Return the folder of impl/ that has a file."""
    return path.split("/")[1]


def _map_statements(path: str) -> dict[int, int]:
    """Return for each line within a function the first line of its innermost statement."""
    found = sorted(statements(ast.parse((ROOT / path).read_text())), key=lambda node: node.lineno)
    return {line: node.lineno for node in found for line in range(node.lineno, (node.end_lineno or 0) + 1)}


def listed(file: Path) -> list[Mutation]:
    """Return the mutations of a table with tabs and a header, which has the columns file, line, old and new."""
    rows = csv.DictReader(file.read_text().splitlines(), delimiter="\t", quoting=csv.QUOTE_NONE)
    return [Mutation.of(row["file"], row["old"], row["new"], int(row["line"])) for row in rows]


def sample(package: str, paths: Iterable[str], count: int, seed: int) -> list[Mutation]:
    """Return mutations of a package. A larger sample begins with the smaller one."""
    mutations = [mutation for path in paths if path.startswith(f"impl/{package}/") for mutation in generated(path)]
    Random(f"{package} {seed}").shuffle(mutations)
    return mutations[:count]


def generated(path: str) -> Iterator[Mutation]:
    """Yield the mutations of the functions in a file, but not of the switches of documented bugs."""
    text = (ROOT / path).read_text()
    lines = text.splitlines()
    nodes = {id(node): node for statement in statements(ast.parse(text)) for node in ast.walk(statement)}
    for node in nodes.values():
        for old, new in _mistakes(node):
            line = lines[old.lineno - 1].encode()  # columns count bytes
            if old.lineno == old.end_lineno and b"bugs." not in line:
                yield Mutation(path, old.lineno, f"{line[: old.col_offset].decode()}{new}{line[old.end_col_offset :].decode()}")


def _mistakes(node: ast.AST) -> Iterator[tuple[ast.expr | ast.stmt, str]]:
    """Yield parts of a node, each with a wrong text for it."""
    match node:
        case ast.Compare(left, [operator], right):
            yield from ((node, _text(ast.Compare(left, [other()], right))) for other in COMPARISONS.get(type(operator), ()))
        case ast.BoolOp(operator, values) if not isinstance(values[-1], ast.Constant | ast.Tuple | ast.List | ast.Dict):
            yield from ((node, _text(ast.BoolOp(operator, [kept for kept in values if kept is not lost]))) for lost in values)
        case ast.UnaryOp(ast.Not(), operand):
            yield node, _text(operand)
        case ast.BinOp(left, ast.Add() | ast.Sub(), _):
            yield node, _text(left)
        case ast.Call(ast.Name(name) as function) if name in OPPOSITES:
            yield function, OPPOSITES[name]
        case ast.If(test):
            yield test, "False"
        case ast.Expr(ast.Call()) | ast.AugAssign() | ast.Delete() | ast.Assign([ast.Attribute() | ast.Subscript()]):
            yield node, "pass"
        case ast.Expr(ast.YieldFrom(value)):
            yield value, "()"


def _text(node: ast.expr) -> str:
    return f"({ast.unparse(node)})"


def import_mutated(mutation: Mutation) -> None:
    """Import a module as if its file were edited. Unlike `apply`, this also changes the values that imports compute."""
    replace_sources({mutation.module: mutation.source})
    import_module(mutation.module)


def apply(mutation: Mutation) -> list[tuple[FunctionType, CodeType]]:
    """Give the functions of a module their mutated code, wherever they are referenced. Returns them with the code they had."""
    module = import_module(mutation.module)
    file = str(module.__file__)
    codes: dict[tuple[str, int], list[CodeType]] = {}
    compiled = compile(mutation.source, file, "exec", dont_inherit=True)
    for code in _nested(compiled):
        codes.setdefault((code.co_qualname, code.co_firstlineno), []).append(code)
    functions = _find_functions(module, compiled, mutation.line)
    replaced = [(function, function.__code__) for function in functions if function.__code__.co_filename == file]
    for function, old in replaced:
        # Two lambdas of one line cannot be told apart, and a closure that exists cannot lose a variable.
        new, *others = codes.get((old.co_qualname, old.co_firstlineno), [old])
        if not others and new.co_freevars == old.co_freevars:
            function.__code__ = new
    if all(function.__code__ == old for function, old in replaced):
        raise ValueError(f"{mutation.path}:{mutation.line}: the mutation changes no function")
    return replaced


def _find_functions(module: ModuleType, compiled: CodeType, line: int) -> list[FunctionType]:
    """Return the function that has a line, or all functions of the module if its name does not lead to it, as for a closure."""
    having = [code for code in _nested(compiled) if any(number == line for _, _, number in code.co_lines())]
    match [code for code in having if code.co_name not in COMPREHENSIONS]:
        case [code]:
            with suppress(AttributeError):
                function = attrgetter(code.co_qualname)(module)
                if isinstance(function, FunctionType) and function.__code__.co_qualname == code.co_qualname:
                    return [function]
    # This visits all objects of the process, which takes longer than most searches for a mistake.
    gc.unfreeze()  # get_referrers omits frozen objects, so no function would be mutated
    return [found for found in gc.get_referrers(vars(module)) if isinstance(found, FunctionType)]


def _nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested(constant)
