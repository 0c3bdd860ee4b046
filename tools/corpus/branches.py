"""Records which way each condition in some modules goes, and lets some of them go the other way."""

import ast
import operator
import re
import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
BRANCHES = "__branches__"
"""The global variable through which a rewritten module reports."""
ORDERINGS: dict[str, Callable[[Any, Any], bool]] = {"Lt": operator.lt, "LtE": operator.le, "Gt": operator.gt, "GtE": operator.ge}
REVERSALS_MAX = 50
"""A reversed branch may keep a loop from ending."""
CACHES = ("cache", "lru_cache")
LITERALS = (ast.Constant, ast.Dict, ast.List, ast.Tuple, ast.JoinedStr)


class Branches:
    """A *branch* is one outcome of a condition, or the equality of what `<` or its like compare. `names` has their places.

    `pairs` has the outcomes that have directly followed one another.
    """

    def __init__(self) -> None:
        self.names: list[str] = []
        self.taken: set[int] = set()
        self.pairs: set[tuple[int, int]] = set()
        self._last = -1
        self._pattern = ""
        self._reversed: Collection[int] = ()
        self._reversals_left = 0

    def install(self, pattern: str) -> None:
        """Rewrite the modules whose names begin with a regular expression when they are imported."""
        self._pattern = pattern
        assert not any(re.match(pattern, name) for name in sys.modules), "an imported module cannot be rewritten"
        sys.meta_path.insert(0, self)

    def find_spec(self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """Find a module, with a loader that rewrites it."""
        spec = PathFinder.find_spec(name, path) if re.match(self._pattern, name) else None
        if spec is not None and spec.origin is not None:
            spec.loader = _Loader(name, spec.origin, self)
        return spec

    def compile(self, source: str, path: str) -> CodeType:
        """Return the rewritten code of a module, which needs this object as its variable BRANCHES."""
        tree = self._make_rewriter(path).visit(ast.parse(source))
        return compile(ast.fix_missing_locations(tree), path, "exec", dont_inherit=True)

    @contextmanager
    def record(self, *reversed_branches: int, reversals_max: int = REVERSALS_MAX) -> Iterator[set[int]]:
        """Yield the branches that are taken meanwhile. Wherever the code would take a reversed one, it takes the other."""
        outer = self.taken
        self.taken = set()
        self._reversed = frozenset(reversed_branches)
        self._reversals_left = reversals_max
        try:
            yield self.taken
        finally:
            self.taken = outer
            self._reversed = ()

    def forget(self) -> None:
        """Start again without any branch or pair."""
        self.taken.clear()
        self.pairs.clear()
        self._last = -1

    def decide(self, if_false: int, value: object) -> object:
        """Note the outcome of a condition. Reversed, a true value that is no `bool` becomes None, as an ignored field would."""
        branch = if_false + 1 if value else if_false
        self.taken.add(branch)
        self.pairs.add((self._last, branch))
        self._last = branch
        if branch not in self._reversed:
            return value
        self._count_reversal()
        return None if value and value is not True else not value

    def compare(self, if_equal: int, ordering: str, left: object, right: object) -> bool:
        """Compare two values. Reversed, `<` becomes `<=`."""
        result = ORDERINGS[ordering](left, right)
        if left != right:
            return result
        self.taken.add(if_equal)
        return result != (if_equal in self._reversed)

    def _count_reversal(self) -> None:
        self._reversals_left -= 1
        if self._reversals_left < 0:
            raise RecursionError

    def _make_rewriter(self, path: str) -> Rewriter:
        return Rewriter(path, self.names)


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: str, branches: Branches) -> None:
        super().__init__(name, path)
        self._branches = branches

    def exec_module(self, module: ModuleType) -> None:
        setattr(module, BRANCHES, self._branches)
        super().exec_module(module)

    def get_code(self, _name: str | None) -> CodeType:
        path = Path(self.path).resolve()
        return self._branches.compile(path.read_text(), str(path.relative_to(ROOT)))


class Rewriter(ast.NodeTransformer):
    """Makes each condition of a module report to its Branches."""

    def __init__(self, path: str, names: list[str]) -> None:
        self._path = path
        self._names = names
        self._probes: set[ast.expr] = set()

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        # A cache would hide the branches of a function, and keep the results of reversed ones. That of a nested function stays,
        # since the scheduler's `per_node` needs it to return the same object for equal arguments.
        if node.col_offset == 0:
            node.decorator_list = [each for each in node.decorator_list if ast.unparse(each).partition("(")[0] not in CACHES]
        return self.generic_visit(node)

    def visit_Assert(self, node: ast.Assert) -> ast.AST:
        return node

    def visit_While(self, node: ast.While) -> ast.AST:
        node.body = [*map(self.visit, node.body)]
        return node

    def visit_If(self, node: ast.If | ast.IfExp) -> ast.AST:
        self.generic_visit(node)
        node.test = self._probe(node.test)
        return node

    visit_IfExp = visit_If  # noqa: N815

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        self.generic_visit(node)
        node.ifs = [*map(self._probe, node.ifs)]
        return node

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.AST:
        self.generic_visit(node)
        node.values = [*map(self._probe, node.values)]
        return node

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        self.generic_visit(node)
        ordering = type(node.ops[0]).__name__
        if len(node.ops) > 1 or ordering not in ORDERINGS:
            return self._probe(node)
        call = self._call("compare", node, ["equal"], ast.Constant(ordering), node.left, *node.comparators)
        return self._probe(call)

    def _probe(self, node: ast.expr) -> ast.expr:
        if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            node.operand = self._probe(node.operand)
            return node
        if node in self._probes or isinstance(node, (ast.BoolOp, *LITERALS)):
            return node
        call = self._call("decide", node, ["false", "true"], node)
        self._probes.add(call)
        return call

    def _call(self, method: str, node: ast.expr | ast.stmt, outcomes: Sequence[str], *arguments: ast.expr) -> ast.Call:
        first = ast.Constant(len(self._names))
        self._names += [f"{self._path}:{node.lineno}:{node.col_offset} {outcome}" for outcome in outcomes]
        function = ast.Attribute(ast.Name(BRANCHES, ast.Load()), method, ast.Load())
        return ast.copy_location(ast.Call(function, [first, *arguments], []), node)
