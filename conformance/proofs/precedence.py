"""A lint for users' specifications: finds implications whose precedence in Python differs from that in logic.

Formulas use `>>` for "implies". A logician reads `a & b >> c` as `(a & b) >> c`, but Python evaluates `a & (b >> c)`, and
another property would silently be proven. The built formula no longer has its parentheses, so the source is inspected.
"""

from __future__ import annotations

import ast


def find_ambiguous_implication(source: bytes) -> int | None:
    """Find the first line with an implication that is an operand of `&` or `|`, and is not in parentheses."""
    lines = []
    for node in ast.walk(ast.parse(source)):
        if not isinstance(node, ast.BinOp) or not isinstance(node.op, ast.BitAnd | ast.BitOr):
            continue
        # The position of an operation includes the parentheses of its operands, but not its own.
        if _is_implication(node.left) and _locate_start(node.left) == _locate_start(node):
            lines.append(node.left.lineno)
        if _is_implication(node.right) and _locate_end(node.right) == _locate_end(node):
            lines.append(node.right.lineno)
    return min(lines, default=None)


def _is_implication(node: ast.expr) -> bool:
    """Whether this is `>>`, and no shift by a number."""
    return isinstance(node, ast.BinOp) and isinstance(node.op, ast.RShift) and not isinstance(node.right, ast.Constant)


def _locate_start(node: ast.expr) -> tuple[int, int]:
    return node.lineno, node.col_offset


def _locate_end(node: ast.expr) -> tuple[int | None, int | None]:
    return node.end_lineno, node.end_col_offset
