"""Adds branches for what code computes and does, since a case can take both ways of each condition and still not depend on that.

| branch | is taken if | reversed |
|---|---|---|
| `term` | the second operand of `+` or `-` changes the first | the first operand is the result |
| `later` | the first item does not decide `min`, `max`, `any` or `all` | the first item decides |
| `done` | a statement runs that only has an effect, such as a call | it is skipped |

So the search also keeps cases in which a number is not zero, and in which two objects are in different states.
"""

import ast
import operator
from collections.abc import Callable, Iterable
from itertools import chain, islice
from typing import Any

from tools.corpus.branches import Branches, Rewriter

OPERATORS: dict[str, Callable[[Any, Any], Any]] = {"Add": operator.add, "Sub": operator.sub}
AGGREGATES = ("min", "max", "any", "all")


class Effects(Branches):
    """The branches of conditions, and those of the table above."""

    def combine(self, branch: int, name: str, left: object, right: object) -> object:
        """Add or subtract."""
        result = OPERATORS[name](left, right)
        return result if result == left or self.take(branch) else left

    def aggregate(self, branch: int, function: Callable[..., object], *arguments: Any, **options: object) -> object:
        """Call `min` or its like. It consumes no more items than it would by itself."""
        items: Iterable[object] = iter(arguments[0] if len(arguments) == 1 else arguments)
        first = [*islice(items, 1)]
        result = function(chain(first, items), **options)
        of_first = function(first, **options)
        return result if result == of_first or self.take(branch) else of_first

    def take(self, branch: int) -> bool:
        """Note a branch, and return whether the code may take it."""
        self.taken.add(branch)
        if branch not in self._reversed:
            return True
        self._count_reversal()
        return False

    def _make_rewriter(self, path: str) -> Rewriter:
        return _EffectRewriter(path, self.names)


class _EffectRewriter(Rewriter):
    _depth = 0
    """The number of functions around the node. What runs only during an import cannot be reversed."""

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:  # noqa: N802
        self._depth += 1
        rewritten = super().visit_FunctionDef(node)
        self._depth -= 1
        return rewritten

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:  # noqa: N802
        self.generic_visit(node)
        name = type(node.op).__name__
        if not self._depth or name not in OPERATORS:
            return node
        return self._call("combine", node, ["term"], ast.Constant(name), node.left, node.right)

    def visit_Call(self, node: ast.Call) -> ast.AST:  # noqa: N802
        self.generic_visit(node)
        if not (self._depth and isinstance(node.func, ast.Name) and node.func.id in AGGREGATES):
            return node
        call = self._call("aggregate", node, ["later"], node.func, *node.args)
        call.keywords = node.keywords
        return call

    def visit_Expr(self, node: ast.Expr) -> ast.AST:  # noqa: N802
        return node if isinstance(node.value, ast.Constant) else self._guard(node)

    def visit_Assign(self, node: ast.Assign) -> ast.AST:  # noqa: N802
        return self._guard(node) if isinstance(node.targets[0], ast.Attribute | ast.Subscript) else self.generic_visit(node)

    def _guard(self, node: ast.stmt) -> ast.AST:
        self.generic_visit(node)
        return ast.copy_location(ast.If(self._call("take", node, ["done"]), [node], []), node) if self._depth else node

    visit_AugAssign = visit_Delete = _guard  # noqa: N815
