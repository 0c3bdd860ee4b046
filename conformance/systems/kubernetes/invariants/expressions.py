"""Compiles the expressions of invariants for the CEL evaluator of the reference API server, and recognizes their macros.

`objects(KIND)` is not a real function: each call is replaced by a variable when the expression is parsed. So a checker knows in
advance which kinds it must supply, and a misspelt kind is an error instead of a vacuous pass.
"""

from functools import lru_cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.programs import Program, checked, parse
from kubeproof.impl.apiserver.cel.syntax import ACCUMULATOR, CompileError, Node

FUNCTION = "objects"
OBJECT = "object"
OLD_OBJECT = "oldObject"
PODS = "pods"
READY_PODS = "readyPods"
LIST = types.list_of(types.DYN)


@lru_cache(256)
def compile_expression(expression: str, *, has_object: bool) -> tuple[Program, tuple[str, ...]]:
    """Compile an expression for untyped objects. Return the program and the kinds that it names. Raises CompileError."""
    tree, names = parse_expression(expression)
    variables = {name_variable(name): LIST for name in names}
    if has_object:
        variables |= {OBJECT: types.DYN, OLD_OBJECT: types.DYN, PODS: LIST, READY_PODS: LIST}
    return checked(LIBRARIES, tree, variables), names


def parse_expression(expression: str) -> tuple[Node, tuple[str, ...]]:
    """Parse an expression, and make a variable of each call of objects(). Raises CompileError."""
    tree = parse(expression)
    names = {}
    for node in tree.walk():
        if (node.kind, node.name) == ("call", FUNCTION):
            if len(node.parts) != 1 or not isinstance(name := node.parts[0].value, str):
                raise CompileError(f'{FUNCTION}(): expected one kind in quotes, such as {FUNCTION}("pods")')
            node.kind = "variable"
            node.name = name_variable(name)
            node.parts = []
            names[name] = True
    return tree, tuple(names)


def name_variable(name: str) -> str:
    """Return the variable that stands for the objects of a kind."""
    return f'{FUNCTION}("{name}")'


def name_operation(node: Node) -> str:
    """Return the function or operator of a call, the macro from which cel/macros.py has made a loop, or "".

    `filter` and `transformList` are forms of `map`.
    """
    if node.kind in ("call", "method"):
        return node.name
    if (node.kind, node.name) != ("loop", ACCUMULATOR):
        return ""
    first = node.parts[1]
    if isinstance(first.value, bool):
        return "all" if first.value else "exists"
    return {"literal": "exists_one", "list": "map"}.get(first.kind, "")


class LoopParts(NamedTuple):
    """What decides whether an item affects a loop: it does not unless the `test` has the `outcome`, or an error."""

    test: Node
    outcome: bool
    is_filter: bool = False
    """Whether the value of the loop is a list of the items themselves."""


def split_loop(loop: Node) -> LoopParts | None:
    """Return the parts of a macro that tests each item. A loop with an index has none, as that depends on the other items."""
    if loop.kind != "loop" or len(loop.names) != 1:
        return None
    macro = name_operation(loop)
    step = loop.parts[3]
    if macro in ("all", "exists"):
        return LoopParts(step.parts[1], outcome=macro == "exists")
    if not macro or name_operation(step) != "_?_:_":
        return None
    added = [(part.kind, part.name) for part in step.parts[1].parts[1].parts]
    return LoopParts(step.parts[0], outcome=True, is_filter=added == [("variable", loop.names[0])])


def list_words(tree: Node, accesses: tuple[str, ...] = ("select", "has")) -> set[str]:
    """Return the fields and strings that an expression names."""
    words = {node.name for node in tree.walk() if node.kind in accesses}
    return words | {node.value for node in tree.walk() if isinstance(node.value, str)}


def outline(node: Node) -> tuple[object, ...]:
    """Return what is equal for expressions that differ only in layout, and in the names of the variables of loops."""
    if node.kind == "variable" and not node.name.startswith(FUNCTION + "(") and node.name not in (PODS, READY_PODS):
        return ()
    return node.kind, node.name, node.value, *map(outline, node.parts)
