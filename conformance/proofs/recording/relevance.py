"""Finds the values that cannot affect what is recorded, such as a counter or a duration that is only logged.

Each value flows to a *target*: a variable `x`, the result `f()` of a function, or the arguments `f(...)` of one that prints
them or names a guard with them. Any other use makes it relevant, and with it everything that flows to it. Variables with the
same name count as one, in all files, which errs on the side of relevance.
"""

import ast
from collections import defaultdict

RECORDING = ""
"""The target of every use that is not known to be harmless."""
OUTPUT_CALLS = ("print", "debug", "info", "warning", "error", "critical")
REFLECTION = ("globals", "locals", "vars", "eval", "exec", "__dict__")


def get_name(node: ast.AST) -> str:
    """Return the name of a variable or of an attribute, or else an empty text."""
    return node.id if isinstance(node, ast.Name) else getattr(node, "attr", "")


class Relevance:
    """The flows of values in the files that have been added so far. `targets` says where each expression flows."""

    def __init__(self) -> None:
        self.targets: dict[ast.AST, str] = {}
        self._sources: defaultdict[str, set[str]] = defaultdict(set)
        self._variables: set[str] = set()
        self._helpers: set[str] = set()
        """The plain functions of the last file. Their arguments matter only if one of their parameters does."""
        self._relevant = {RECORDING}

    def add(self, tree: ast.Module) -> None:
        """Add the flows of a file."""
        self._helpers = {node.name for node in tree.body if isinstance(node, ast.FunctionDef) and not node.decorator_list}
        self._visit(tree, RECORDING)
        called: dict[ast.AST, ast.AST] = {node.func: node for node in ast.walk(tree) if isinstance(node, ast.Call)}
        for node in ast.walk(tree):
            match node:
                case ast.Name(id=name, ctx=ast.Store()) | ast.Attribute(attr=name, ctx=ast.Store()):
                    self._add_variable(name)
                case ast.Name(id=name) | ast.Attribute(attr=name) | ast.alias(name=name, asname=str()) | ast.Constant(str(name)):
                    self._sources[self.targets.get(node, RECORDING)].add(name)
                    self._sources[self.targets.get(called.get(node, node), RECORDING)].add(f"{name}()")
                case ast.FunctionDef(name=name, args=parameters) | ast.Assign([ast.Name(name)], ast.Lambda(parameters)):
                    for parameter in ast.walk(parameters):
                        if isinstance(parameter, ast.arg):
                            self._add_variable(parameter.arg)
                            self._sources[parameter.arg].add(f"{name}(...)")
        self.mark_relevant(RECORDING)

    def _add_variable(self, name: str) -> None:
        self._variables.add(name)
        for reader in REFLECTION:
            self._sources[reader].add(name)

    def mark_relevant(self, target: str) -> None:
        """Make a target relevant, and everything that flows to it."""
        self._relevant.add(target)
        while found := {source for each in self._relevant for source in self._sources[each]} - self._relevant:
            self._relevant |= found

    def is_relevant(self, target: str) -> bool:
        """Whether what flows to a target may affect a recording."""
        return target in self._relevant

    def is_write_only(self, name: str) -> bool:
        """Whether this is a variable whose value cannot affect a recording."""
        return name in self._variables and not self.is_relevant(name)

    def _visit(self, node: ast.AST, result: str) -> None:
        """Find the harmless uses in and below a statement. `result` is the target of a `return`."""
        match node:
            case ast.Try(handlers=[_, *_]) | ast.TryStar():
                return  # An error such as KeyError reveals something about a value.
            case ast.ClassDef():
                for method in node.body:
                    for statement in method.body if isinstance(method, ast.FunctionDef) else ():
                        self._visit(statement, RECORDING)
                return
            case ast.FunctionDef():
                result = RECORDING if node.decorator_list else f"{node.name}()"
            case ast.Return(value=ast.expr() as value):
                self._flow(value, result)
            case ast.Assign(targets=[ast.Name(id=name)]):
                self._flow(node.value, name)
            case ast.Assign(targets=[ast.Subscript(ast.Name(name)) as entry]) | ast.AugAssign(
                ast.Subscript(ast.Name(name)) as entry
            ):
                # Any other value stays relevant, since the container may have a second name.
                parts = [entry.value, *_list_operands(node.value)]
                self.targets.update((part, name) for part in parts if isinstance(part, ast.Name) and part.id == name)
            case ast.Expr(ast.Call(ast.Attribute(ast.Name() as container, "append" | "add" | "extend"))):
                self._flow(container, container.id)
            case ast.Expr(ast.Call() as call):
                is_helper = isinstance(call.func, ast.Name) and call.func.id in self._helpers
                arguments = [*call.args, *(each.value for each in call.keywords)]
                for label in arguments if is_helper else _list_labels(call):
                    self._flow(label, f"{get_name(call.func)}(...)")
        for child in ast.iter_child_nodes(node):
            self._visit(child, result)

    def _flow(self, value: ast.expr, target: str) -> None:
        self.targets.update(dict.fromkeys(_list_operands(value), target))


def _list_labels(call: ast.Call) -> list[ast.expr]:
    """Return the arguments that are only printed, or that name a guard."""
    name = get_name(call.func)
    if name in OUTPUT_CALLS:
        return call.args
    if name in ("require", "assume"):
        position = 1 if name == "require" else 2
        return [*call.args[position:], *(each.value for each in call.keywords if each.arg == "name")]
    return []


def _list_operands(node: ast.AST) -> list[ast.AST]:
    """Return an expression, and those of its parts that affect nothing but its value."""
    parts: list[ast.AST] = []
    match node:
        case (
            ast.BinOp(op=ast.Add() | ast.Sub() | ast.Mult() | ast.Div() | ast.Mod())
            | ast.JoinedStr()
            | ast.FormattedValue()
            | ast.Tuple()
        ):
            parts += ast.iter_child_nodes(node)
        case ast.Call(ast.Name("len" | "str" | "int" | "round" | "next") | ast.Attribute(ast.Constant(), "format")):
            parts += node.args
        case ast.Subscript(ast.Name() as container) | ast.Call(ast.Attribute(ast.Name() as container, "get")):
            parts.append(container)
    return [node, *(operand for part in parts for operand in _list_operands(part))]
