"""Expands the macros of Kubernetes into loops (cel-go: parser/macro.go, cel/library.go, ext/comprehensions.go, ext/lists.go).

Costs are counted on the expanded tree, so its form is that of cel-go. No node is used twice, since the checker changes them.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.impl.apiserver.cel.syntax import ACCUMULATOR, Node

Names = tuple[str, ...]


def expand(call: Node) -> Node:
    """Return what a call stands for, which is the call itself unless it is a macro. Raises ValueError."""
    if (call.kind, call.name, len(call.parts)) == ("call", "has", 1):
        return _expand_has(call.parts[0])
    if call.kind != "method" or (call.name, len(call.parts) - 1) not in _METHODS:
        return call
    target, *arguments = call.parts
    count, expander = _METHODS[call.name, len(arguments)]
    return expander(target, _read_names(call.name, arguments[:count]), *arguments[count:])


def _read_names(macro: str, variables: list[Node]) -> Names:
    names = tuple(variable.name for variable in variables)
    if any(variable.kind != "variable" or variable.name.startswith(".") for variable in variables):
        raise ValueError(f"{macro}() variable name must be a simple identifier")
    if "__result__" in names:
        raise ValueError(f"{macro}() variable name cannot be __result__")
    if len(set(names)) < len(names):
        raise ValueError(f"{macro}() second variable must be different from the first variable")
    return names


def _expand_has(field: Node) -> Node:
    if field.kind != "select":
        raise ValueError("has() argument must be a field selection")
    return Node("has", field.name, field.parts)


def _expand_all(target: Node, names: Names, test: Node) -> Node:
    condition = _call("@not_strictly_false", _read())
    return Node("loop", ACCUMULATOR, [target, _quote(True), condition, _call("_&&_", _read(), test), _read()], names=names)


def _expand_exists(target: Node, names: Names, test: Node) -> Node:
    condition = _call("@not_strictly_false", _call("!_", _read()))
    return Node("loop", ACCUMULATOR, [target, _quote(False), condition, _call("_||_", _read(), test), _read()], names=names)


def _expand_exists_one(target: Node, names: Names, test: Node) -> Node:
    step = _call("_?_:_", test, _call("_+_", _read(), _quote(1)), _read())
    return Node("loop", ACCUMULATOR, [target, _quote(0), _quote(True), step, _call("_==_", _read(), _quote(1))], names=names)


def _expand_filter(target: Node, names: Names, test: Node) -> Node:
    return _expand_map(target, names, test, _read(names[0]))


def _expand_map(target: Node, names: Names, *arguments: Node) -> Node:
    *tests, element = arguments
    return _collect(target, names, Node("list"), tests, _call("_+_", _read(), Node("list", parts=[element])))


def _expand_transform_map(target: Node, names: Names, *arguments: Node) -> Node:
    *tests, value = arguments
    return _collect(target, names, Node("map"), tests, _call("cel.@mapInsert", _read(), _read(names[0]), value))


def _expand_transform_map_entry(target: Node, names: Names, *arguments: Node) -> Node:
    *tests, entries = arguments
    return _collect(target, names, Node("map"), tests, _call("cel.@mapInsert", _read(), entries))


def _expand_sort_by(target: Node, names: Names, key: Node) -> Node:
    if target.kind in ("literal", "map", "struct"):
        raise ValueError("sortBy can only be applied to a list, identifier, comprehension, call or select expression")
    elements = "@__sortBy_input__"
    keys = _expand_map(_read(elements), names, key)
    return _bind(elements, target, Node("method", "@sortByAssociatedKeys", [_read(elements), keys]))


def _expand_opt_flat_map(target: Node, names: Names, optional: Node) -> Node:
    return _unwrap(target, lambda value: _bind(names[0], value, optional))


def _expand_opt_map(target: Node, names: Names, mapped: Node) -> Node:
    return _unwrap(target, lambda value: _call("optional.of", _bind(names[0], value, mapped)))


def _unwrap(optional: Node, use: Callable[[Node], Node]) -> Node:
    """Use the value of an optional if it has one. The optional is evaluated once."""
    if optional.kind != "variable":
        return _bind("@target", optional, _unwrap(_read("@target"), use))
    value = Node("method", "value", [_read(optional.name)])
    return _call("_?_:_", Node("method", "hasValue", [optional]), use(value), _call("optional.none"))


def _collect(target: Node, names: Names, empty: Node, tests: list[Node], step: Node) -> Node:
    """Build a list or a map from the elements that pass the test, if there is one."""
    if tests:
        step = _call("_?_:_", tests[0], step, _read())
    return Node("loop", ACCUMULATOR, [target, empty, _quote(True), step, _read()], names=names)


def _bind(name: str, value: Node, result: Node) -> Node:
    """Name a value by a loop without rounds."""
    return Node("loop", name, [Node("list"), value, _quote(False), _read(name), result], names=("#unused",))


def _call(function: str, *arguments: Node) -> Node:
    return Node("call", function, [*arguments])


def _read(variable: str = ACCUMULATOR) -> Node:
    return Node("variable", variable)


def _quote(value: Any) -> Node:
    return Node("literal", value=value)


_METHODS: dict[tuple[str, int], tuple[int, Callable[..., Node]]] = {
    ("all", 2): (1, _expand_all),
    ("all", 3): (2, _expand_all),
    ("exists", 2): (1, _expand_exists),
    ("exists", 3): (2, _expand_exists),
    ("exists_one", 2): (1, _expand_exists_one),
    ("exists_one", 3): (2, _expand_exists_one),
    ("existsOne", 3): (2, _expand_exists_one),
    ("filter", 2): (1, _expand_filter),
    ("map", 2): (1, _expand_map),
    ("map", 3): (1, _expand_map),
    ("transformList", 3): (2, _expand_map),
    ("transformList", 4): (2, _expand_map),
    ("transformMap", 3): (2, _expand_transform_map),
    ("transformMap", 4): (2, _expand_transform_map),
    ("transformMapEntry", 3): (2, _expand_transform_map_entry),
    ("transformMapEntry", 4): (2, _expand_transform_map_entry),
    ("sortBy", 2): (1, _expand_sort_by),
    ("optMap", 2): (1, _expand_opt_map),
    ("optFlatMap", 2): (1, _expand_opt_flat_map),
}
"""For the name of a macro and the number of its arguments: how many of them are variables, and what expands it."""
