"""A lint for users' specifications: finds formulas that Python builds and then discards.

TLA+ lists the conjuncts of a property line by line, and writes an update as an equation. Python evaluates such a line and drops
its value, so a weaker property would silently be proven. The source does not say whether a call returns a formula. So the
user's files are compiled with a check around each value that is dropped, and the check looks at the value itself.
"""

import ast
from collections.abc import Iterator
from itertools import pairwise

Assignment = ast.Assign | ast.AnnAssign

DISCARDED = "Python discards this formula: join it to the result with &, pass it to do.require, or update with do.assign"
UNREAD = "this formula is assigned to {}, which nothing reads: join it to the result with &, or delete it"
ONE_ROUND = "only one round of this loop counts: join the formulas of all rounds, as in `result &= ...`, and return after it"
EARLY_RETURN = "the lines after this return never run: return one formula, whose parts are joined with &"


def find_dropped_values(tree: ast.Module) -> Iterator[tuple[ast.Expr | Assignment | ast.Return, str]]:
    """Yield each statement that is a mistake if its value is a formula, with the message."""
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            yield from _find_unread_locals(node)
        if isinstance(node, ast.For):
            yield from _find_lost_rounds(node)
        if isinstance(node, ast.Expr) and not isinstance(node.value, ast.Constant) and not _declares_constant(node.value):
            yield node, DISCARDED
        block = getattr(node, "body", None)
        for statement, following in pairwise(block if isinstance(block, list) else []):
            if isinstance(statement, ast.Return) and statement.value is not None:
                yield statement, EARLY_RETURN
            name = _get_assigned_name(statement)
            is_overwritten = name == _get_assigned_name(following) and name not in list_read_names(following)
            if isinstance(statement, Assignment) and name and is_overwritten:
                yield statement, UNREAD.format(name)


def _find_lost_rounds(loop: ast.For) -> Iterator[tuple[Assignment | ast.Return, str]]:
    """Yield the statements that return in the first round, or whose variable the next round overwrites."""
    if any(isinstance(node, ast.Break | ast.Continue) for node in ast.walk(loop)):
        return
    read = list_read_names(loop)
    for statement in loop.body:
        name = _get_assigned_name(statement)
        is_lost = isinstance(statement, ast.Return) or (name and name not in read)
        if is_lost and isinstance(statement, Assignment | ast.Return) and not _declares_constant(statement.value):
            yield statement, ONE_ROUND


def _declares_constant(value: ast.expr | None) -> bool:
    """Whether this is a call such as `spec.constant(...)`, which has an effect besides the term that it returns."""
    return isinstance(value, ast.Call) and isinstance(value.func, ast.Attribute) and value.func.attr in ("constant", "natural")


def _find_unread_locals(function: ast.FunctionDef) -> Iterator[tuple[Assignment, str]]:
    read = list_read_names(function)
    for statement in function.body:
        name = _get_assigned_name(statement)
        if isinstance(statement, Assignment) and name and name not in read and not _declares_constant(statement.value):
            yield statement, UNREAD.format(name)


def _get_assigned_name(statement: ast.stmt) -> str | None:
    """Return the variable that a plain assignment sets. A leading underscore says that it need not be read."""
    match statement:
        case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)) if not name.startswith("_"):
            return name
    return None


def list_read_names(code: ast.AST) -> set[str]:
    """Return the variables that the code reads, or shares with other code."""
    names = set()
    for node in ast.walk(code):
        match node:
            case ast.Name(id=name, ctx=ast.Load()):
                names.add(name)
            case ast.Global(names=shared) | ast.Nonlocal(names=shared):
                names.update(shared)
    return names
