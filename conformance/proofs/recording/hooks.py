"""Rewrites a user's source, so that each operation that could look at a placeholder first calls a method of the `Watch`.

No hook puts a frame between the user's code and what that calls, since a declaration takes its line from its caller.
"""

import ast
from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.proofs.discarded import Assignment, find_dropped_values
from kubeproof.conformance.proofs.precedence import find_ambiguous_operands
from kubeproof.conformance.proofs.recording.closures import list_loop_variables
from kubeproof.conformance.proofs.recording.constants import list_bindings, list_reads
from kubeproof.conformance.proofs.recording.relevance import RECORDING, get_name

Exit = ast.Return | ast.Break | ast.Continue

WATCH = "__kubeproof_watch__"
TEXT = (
    "a placeholder is no text: use the value itself, or `do.any(...)` for what is computed from it;"
    " to derive a name from it, give the kind a `template`"
)
SET = "a set cannot tell whether placeholders are equal: use a list, and compare them with `==`"
MATCH = "`match` cannot test a placeholder: write one function for each case, with `do.require(value == ...)`"
UNEVALUATED = ("annotation", "returns", "pattern", "type_params")
"""The fields of nodes that Python keeps as text, or in which it allows no call."""


def add_hooks(tree: ast.Module, targets: Mapping[ast.AST, str]) -> ast.Module:
    """Return the module with its hooks. All lines keep their numbers. `targets` are those of `Relevance`."""
    problems: dict[ast.AST | None, str] = {statement.value: problem for statement, problem in find_dropped_values(tree)}
    problems.update(find_ambiguous_operands(tree))
    rewriter = _Rewriter(problems, targets)
    body: list[ast.stmt] = []
    for statement in tree.body:
        match statement:
            case ast.Expr(value=ast.Constant()) | ast.ImportFrom(module="__future__"):
                body.append(statement)
            case _:
                names = frozenset(list_reads(statement)), frozenset(list_bindings(statement))
                hook = _hook(statement, "run_statement", *names, isinstance(statement, ast.FunctionDef))
                body += _enclose(hook, [rewriter.visit(statement)])
    return ast.fix_missing_locations(ast.Module(body, []))


def _hook(place: Any, method: str, *arguments: Any) -> ast.Call:
    function = ast.Attribute(ast.Name(WATCH, ast.Load()), method, ast.Load())
    call = ast.Call(function, [each if isinstance(each, ast.expr) else ast.Constant(each) for each in arguments], [])
    # Python gives the call of a method the last line of its attribute.
    call.lineno = call.end_lineno = place.lineno
    call.col_offset = call.end_col_offset = place.col_offset
    return call


def _enclose(hook: ast.Call, body: list[ast.stmt]) -> list[ast.stmt]:
    return [ast.copy_location(ast.With([ast.withitem(hook)], body), hook)] if body else []


def _is_view(node: ast.expr) -> bool:
    """Whether this is a view of a dict, whose operators make a set of their other operand."""
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in ("keys", "items")


def _find_repeated_key(node: ast.Dict) -> ast.expr | None:
    """Return a key that an earlier entry has with another value."""
    values: dict[str, str] = {}
    for key, value in zip(node.keys, map(ast.dump, node.values), strict=True):
        if isinstance(key, ast.Constant | ast.Name | ast.Attribute) and values.setdefault(ast.dump(key), value) != value:
            return key
    return None


class _Rewriter:
    """Adds the hooks below one statement. `problems` has the expressions that are mistakes if their value is a formula."""

    def __init__(self, problems: dict[ast.AST | None, str], targets: Mapping[ast.AST, str]) -> None:
        self._problems = problems
        self._targets = targets
        self._ancestors: list[ast.AST] = []

    def visit(self, node: Any) -> Any:
        """Return a node with its hooks, and those of its parts."""
        if isinstance(node, list):
            return [*map(self.visit, node)]
        if not isinstance(node, ast.AST):
            return node
        self._ancestors.append(node)
        fields = {name: self.visit(value) for name, value in ast.iter_fields(node) if name not in UNEVALUATED}
        self._ancestors.pop()
        new = ast.copy_location(type(node)(**dict(ast.iter_fields(node)) | fields), node)
        if isinstance(node, ast.FunctionDef | ast.Lambda):
            new = self._hook_closure(node, new)
        if not isinstance(node, ast.expr):
            _hook_statement(node, new)
            return new
        new = self._hook_expression(node, new)
        if node in self._problems:
            new = _hook(node, "refuse_formula", new, self._problems[node])
            if isinstance(self._ancestors[-1], ast.Expr | Assignment):
                new = _hook(node, "discard", new, isinstance(node, ast.Call), isinstance(self._ancestors[-1], Assignment))
        if self._is_tested(node):
            is_literal = isinstance(node, ast.Tuple | ast.Lambda | ast.GeneratorExp)
            is_text = isinstance(node, ast.Constant) and isinstance(node.value, str)
            new = _hook(node, "test", new, "" if self._is_optional(node) else get_name(node), is_literal or is_text)
        return new

    def _hook_closure(self, node: ast.FunctionDef | ast.Lambda, new: Any) -> Any:
        if names := list_loop_variables(node, self._ancestors):
            decorator = _hook(node, "note_closure", names)
            if isinstance(node, ast.Lambda):
                return ast.copy_location(ast.Call(decorator, [new], []), node)
            new.decorator_list.append(decorator)
        return new

    def _hook_expression(self, node: ast.expr, new: Any) -> Any:
        target = self._targets.get(node, RECORDING)
        match node:
            case ast.Call():
                if get_name(node.func) in ("list", "tuple") and isinstance(self._ancestors[-1], ast.Subscript):
                    new.args = [_hook(node, "pick", each) for each in new.args]
                prepared = _hook(node, "prepare_call", target, new.func, *new.args)
                prepared.keywords = new.keywords
                call = ast.copy_location(ast.Call(prepared, [], []), node)
                return _hook(node, "hide_none", call) if get_name(node.func) in ("missing", "require") else call
            case ast.Compare() if any(isinstance(each, ast.Is | ast.IsNot | ast.In | ast.NotIn) for each in node.ops):
                if len(node.ops) == 1:
                    operator = type(node.ops[0]).__name__
                    return _hook(node, "compare", new.left, operator, new.comparators[0], self._is_optional(node.left))
                problem = "a chained comparison cannot test a placeholder: write (a == b) & (b == c)"
                operands = [new.left, *new.comparators]
                new.left, *new.comparators = (_hook(node, "refuse_placeholder", each, problem) for each in operands)
            case ast.Compare():
                new.left, *new.comparators = (_hook(node, "compare_keys", each) for each in (new.left, *new.comparators))
            case ast.BinOp() if any(map(_is_view, (node.left, node.right))):
                new.left, new.right = (_hook(node, "refuse_placeholder", each, SET) for each in (new.left, new.right))
            case ast.Attribute():
                new.value = _hook(node, "access", new.value, node.attr, isinstance(node.ctx, ast.Store))
            case ast.Subscript() if not any(isinstance(part, ast.Slice) for part in ast.walk(node.slice)):
                if isinstance(node.ctx, ast.Load):
                    return _hook(node, "look_up", target, new.value, new.slice)
            case ast.UnaryOp(op=ast.Invert()):
                new.operand = _hook(node, "invert", new.operand)
            case ast.Dict() if key := _find_repeated_key(node):
                return _hook(key, "refuse_repeated_key")
            case ast.Dict():
                entries = zip(node.keys, new.values, strict=True)
                new.values = [value if key else _hook(node, "unpack", value) for key, value in entries]
            case ast.Set() | ast.SetComp():
                return _hook(node, "refuse_placeholder", new, SET)
            case ast.FormattedValue():
                new.value = _hook(node, "format", target, new.value)
            case ast.BinOp(op=ast.Mod()):
                new.right = _hook(node, "format", target, new.right)
            case ast.Starred(ctx=ast.Load()) | ast.YieldFrom():
                new.value = _hook(node, "iterate", new.value)
        return new

    def _is_tested(self, node: ast.expr) -> bool:
        match parent := self._ancestors[-1]:
            case ast.BoolOp():
                return node is not parent.values[-1] or getattr(self._ancestors[-2], "test", None) is parent
            case ast.UnaryOp(op=ast.Not()):
                return True
            case ast.comprehension():
                return node in parent.ifs
        return getattr(parent, "test", None) is node

    def _is_optional(self, node: ast.expr) -> bool:
        """Whether this is a parameter with a default, so that a test asks whether the caller has given it."""
        optional = []
        for function in self._ancestors:
            if isinstance(function, ast.FunctionDef | ast.Lambda):
                given = function.args
                optional += [*given.posonlyargs, *given.args][::-1][: len(given.defaults)]
                optional += [each for each, default in zip(given.kwonlyargs, given.kw_defaults, strict=True) if default]
        return isinstance(node, ast.Name) and any(each.arg == node.id for each in optional)


def _hook_statement(node: ast.AST, new: Any) -> None:
    match node:
        case ast.FunctionDef():
            start = int(ast.get_docstring(node) is not None)
            new.body[start:] = _enclose(_hook(node, "run_function"), new.body[start:])
        case ast.Try() | ast.TryStar():
            exits = [part for each in node.finalbody for part in ast.walk(each) if isinstance(part, Exit)]
            if handlers := [*node.handlers, *exits]:
                new.body = _enclose(_hook(handlers[0], "handle_errors"), new.body)
            if node.finalbody:
                new.finalbody = _enclose(_hook(node.finalbody[0], "handle_errors"), new.finalbody)
        case ast.withitem():
            new.context_expr = _hook(node.context_expr, "manage", new.context_expr)
        case ast.AsyncWith():
            new.items = node.items
        case ast.Match():
            new.subject = _hook(node, "refuse_placeholder", new.subject, MATCH)
        case ast.AugAssign(op=ast.Mod()):
            new.value = _hook(node, "refuse_placeholder", new.value, TEXT)
        case ast.For() | ast.comprehension():
            new.iter = _hook(node.iter, "iterate", new.iter)
