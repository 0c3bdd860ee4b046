"""Checks the fields that an expression reads against the schemas of Kubernetes.

Under has(), a misspelt field would be absent for ever, and nothing would fail. CEL's own type checker cannot do this: it stops at
expressions that work on JSON, such as `"tls" in i.spec` or a list of Deployments and StatefulSets, and misses all that follows.
"""

from collections.abc import Mapping, Sequence

from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.invariants.expressions import name_operation
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.schema import Type, type_named

Shape = Sequence[Type | None]
"""The types that a value may have. None is a type without a schema."""
UNKNOWN: Shape = (None,)
SCALARS = {"string": (str,), "bool": (bool,), "int32": (int, float), "int64": (int, float)}
"""The literals with which each type can be compared."""
COMPARISONS = ("_==_", "_!=_", "_<_", "_<=_", "_>_", "_>=_")


def make_list(shape: Shape) -> Shape:
    """Return the shape of a list with such elements."""
    return [type_ and type_named(f"[]{type_.name}") for type_ in shape]


def check_fields(node: Node, variables: Mapping[str, Shape]) -> Shape:
    """Return the shape of an expression. Raises CompileError for a field that none of its possible types has."""
    if node.kind == "variable":
        return variables.get(node.name, UNKNOWN)
    if node.kind == "loop":
        return _check_loop(node, variables)
    parts = [[*dict.fromkeys(check_fields(part, variables))] for part in node.parts]
    if node.kind in ("select", "has"):
        selected = _select(parts[0], node.name)
        return selected if node.kind == "select" else UNKNOWN
    if node.kind == "list":
        return make_list([type_ for part in parts for type_ in part])
    if node.kind == "map" and not parts:
        return ()
    return _check_call(node, parts)


def _check_call(node: Node, parts: Sequence[Shape]) -> Shape:
    match name_operation(node):
        case "_?._" | "_[_]" | "_[?_]" if isinstance(node.parts[1].value, str):
            return _select(parts[0], node.parts[1].value)
        case "_[_]" | "_[?_]" | "first" | "last":
            return _get_elements(parts[0])
        case "flatten" if len(parts) == 1:
            return _get_elements(parts[0])
        case "_+_" | "or" | "orValue" | "_?_:_":
            return [*parts[-2], *parts[-1]]
        case "value" | "optional.of" | "distinct" | "reverse" | "slice" | "@sortByAssociatedKeys":
            return parts[0]
        case "optional.none":
            return ()
        case "@in" if isinstance(node.parts[0].value, str) and all(type_ and type_.is_struct for type_ in parts[1]):
            _select(parts[1], node.parts[0].value)
        case operator if operator in COMPARISONS:
            _check_literal(parts[0], node.parts[1].value)
            _check_literal(parts[1], node.parts[0].value)
    return UNKNOWN


def _check_loop(node: Node, variables: Mapping[str, Shape]) -> Shape:
    over, first, _, step, result = node.parts
    shape = check_fields(over, variables)
    inner = {**variables, node.name: check_fields(first, variables), **dict.fromkeys(node.names, UNKNOWN)}
    if len(node.names) > 1 or all(type_ and type_.is_list for type_ in shape):
        inner[node.names[-1]] = _get_elements(shape)
    return check_fields(result, {**variables, node.name: check_fields(step, inner)})


def _get_elements(shape: Shape) -> Shape:
    return [type_ and type_.element for type_ in shape]


def _select(shape: Shape, name: str) -> Shape:
    found: list[Type | None] = []
    for type_ in shape:
        if type_ is None or type_.is_open or not (type_.fields or type_.element or type_.name in SCALARS):
            found.append(None)
        elif type_.is_map:
            found.append(type_.element)
        elif name in type_.fields:
            found.append(type_.fields[name].type)
    if not found and shape and (first := shape[0]):
        owner = "a list" if first.is_list else first.name.rpartition(".")[2]
        raise CompileError(f"undefined field '{name}' of {owner}{suggest_similar(name, first.fields)}")
    return found


def _check_literal(shape: Shape, value: object) -> None:
    """Reject a comparison such as `hostNetwork != "true"`, which is true of every object."""
    others = [type_.name for type_ in shape if type_ and type_.name in SCALARS and type(value) not in SCALARS[type_.name]]
    if type(value) in (str, bool, int, float) and others and len(others) == len(shape):
        raise CompileError(f"expected a value of type {others[0]} to compare the field with, got {value!r}")
