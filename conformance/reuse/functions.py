"""Compares two versions of a module: which bodies of functions differ, and whether anything else does. Comments never count."""

import ast
from collections import defaultdict

from kubeproof.conformance.reuse.watching import Use, name_dependency

_INNER_FUNCTION = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda


def list_changed_code(path: str, before: bytes, after: bytes) -> set[str]:
    """Return the dependencies on a module that an edit has changed."""
    try:
        (old_rest, old), (new_rest, new) = _split(path, before), _split(path, after)
    except SyntaxError, ValueError:
        return {name_dependency(Use.IMPORTS, path)}
    changed = {name_dependency(Use.EXECUTES, path, name) for name in {*old, *new} if old[name] != new[name]}
    if old_rest != new_rest:
        changed.add(name_dependency(Use.IMPORTS, path))
    return changed


def _split(path: str, source: bytes) -> tuple[str, defaultdict[str, str]]:
    """Return a module without the bodies of its functions and methods, and these functions by their qualified names."""
    bodies = defaultdict[str, str](str)

    def take_bodies(scope: ast.Module | ast.ClassDef, prefix: str) -> None:
        for node in scope.body:
            if isinstance(node, ast.ClassDef):
                take_bodies(node, f"{prefix}{node.name}.")
            elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                bodies[prefix + node.name] += ast.dump(node)  # A property and its setter have one name.
                node.body = [ast.Expr(ast.Constant(_describe_outside(node)))]

    tree = ast.parse(source, path)
    # The parser accepts some mistakes, such as `break` outside a loop, for which the import of the whole module fails.
    compile(tree, path, "exec", dont_inherit=True)
    take_bodies(tree, "")
    return ast.dump(tree), bodies


def _describe_outside(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    """Return what matters of a body although it never starts.

    A caller can read the docstring, and make a generator. And a NamedTuple whose method uses `super` cannot be created.
    """
    uses_class = any(isinstance(node, ast.Name) and node.id in ("super", "__class__") for node in ast.walk(function))
    return repr((ast.get_docstring(function, clean=False), _yields(function), uses_class))


def _yields(node: ast.AST) -> bool:
    children = (child for child in ast.iter_child_nodes(node) if not isinstance(child, _INNER_FUNCTION))
    return isinstance(node, ast.Yield | ast.YieldFrom) or any(map(_yields, children))
