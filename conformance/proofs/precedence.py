"""A lint for users' specifications: finds operators whose precedence in Python differs from that in logic.

Formulas use `>>` for "implies". A logician reads `a & b >> c` as `(a & b) >> c`, but Python evaluates `a & (b >> c)`, and
another property would silently be proven. The built formula no longer has its parentheses, so the source is inspected.
"""

import ast
from collections.abc import Iterator

IMPLICATION = "Python binds >> tighter than & and |: write (a & b) >> c, or a & (b >> c)"
COMPARISON = "Python binds &, | and >> tighter than == and !=: write (a == b) & c, or a == (b & c)"


def find_ambiguous_operands(tree: ast.Module) -> Iterator[tuple[ast.expr, str]]:
    """Yield each operand that lacks its parentheses if its value is a formula, with the message."""
    for node in ast.walk(tree):
        match node:
            case ast.BinOp(op=ast.BitAnd() | ast.BitOr()):
                bare = _list_bare(node, node.left, node.right)
                yield from ((each, IMPLICATION) for each in bare if isinstance(each.op, ast.RShift))
            case ast.Compare():
                bare = _list_bare(node, node.left, node.comparators[-1])
                yield from ((each, COMPARISON) for each in bare if isinstance(each.op, ast.BitAnd | ast.BitOr | ast.RShift))


def _list_bare(node: ast.expr, left: ast.expr, right: ast.expr) -> Iterator[ast.BinOp]:
    """The position of an operation includes the parentheses of its operands, but not its own."""
    if isinstance(left, ast.BinOp) and _locate_start(left) == _locate_start(node):
        yield left
    if isinstance(right, ast.BinOp) and _locate_end(right) == _locate_end(node):
        yield right


def _locate_start(node: ast.expr) -> tuple[int, int]:
    return node.lineno, node.col_offset


def _locate_end(node: ast.expr) -> tuple[int | None, int | None]:
    return node.end_lineno, node.end_col_offset
