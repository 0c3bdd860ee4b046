"""Gives each node of a tree its type, and each call its overloads (cel-go, checker/checker.go)."""

from collections.abc import Iterable, Mapping
from functools import reduce
from itertools import count

from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.functions import Overload
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.cel.types import BOOL, DYN, INT, LIST, MAP, NULL, OPTIONAL, Type, list_of, map_of, optional_of
from kubeproof.impl.apiserver.cel.values import type_of

Scope = Mapping[str, Type]
NEVER_NULL = ("bool", "int", "uint", "double", "string", "bytes", "list", "map", "type")


def check_types(tree: Node, variables: Scope, functions: Mapping[str, list[Overload]], *, has_patches: bool) -> None:
    """Complete a tree in place. Raises CompileError."""
    checker = _Checker(functions, has_patches)
    checker.check(tree, variables)
    for node in tree.walk():
        node.type = checker.resolved(node.type, DYN)


class _Checker:
    """Infers types by unification."""

    def __init__(self, functions: Mapping[str, list[Overload]], has_patches: bool) -> None:
        self._functions, self._has_patches = functions, has_patches
        self._bound: dict[str, Type] = {}
        self._numbers = count()

    def check(self, node: Node, scope: Scope) -> Type:
        """Find the type of a node."""
        node.type = self.resolved(self._type(node, scope))
        return node.type

    def resolved(self, given: Type, unknown: Type | None = None) -> Type:
        """Put in what is known of the parameters of a type, and `unknown` for the others."""
        if given.name[0] == "$":
            return self.resolved(self._bound[given.name], unknown) if given.name in self._bound else unknown or given
        return Type(given.name, tuple(self.resolved(each, unknown) for each in given.parameters)) if given.parameters else given

    def _type(self, node: Node, scope: Scope) -> Type:
        name = _dotted(node)
        if name in scope or (name in types.NAMED and node.kind != "literal"):
            if name in scope:
                node.kind, node.name, node.parts = "variable", name, []
                return scope[name]
            node.kind, node.value, node.parts = "literal", types.NAMED[name], []
        match node.kind:
            case "literal":
                return type_of(node.value)
            case "variable":
                raise CompileError(f"undeclared reference to '{node.name}' (in container '')")
            case "select" | "has":
                found = self._field(self.check(node.parts[0], scope), node.name)
                return BOOL if node.kind == "has" else found
            case "list":
                return list_of(self._joined(self._entries(node, node.parts, scope)))
            case "map":
                keys = self._joined([self.check(each, scope) for each in node.parts[::2]])
                return map_of(keys, self._joined(self._entries(node, node.parts[1::2], scope)))
            case "struct":
                return self._struct(node, scope)
            case "loop":
                return self._loop(node, scope)
        return self._call(node, scope)

    def _field(self, of: Type, name: str) -> Type:
        if of.name == OPTIONAL.name:
            return optional_of(self._field(of.parameters[0], name))
        if of.name == MAP.name:
            return of.parameters[1]
        if of == DYN or of.name[0] == "$" or types.is_partial_object(of.name):
            return DYN
        if of.fields is None:
            raise CompileError(f"type '{of}' does not support field selection")
        found = of.fields.get(name) or (of.fields.get(f"__{name}__") if name in types.RESERVED else None)
        if found is None:
            raise CompileError(f"undefined field '{name}'")
        return found

    def _entries(self, node: Node, parts: list[Node], scope: Scope) -> list[Type]:
        found = [self.check(each, scope) for each in parts]
        for number in node.optional:
            inner = self._fresh()
            self._require(optional_of(inner), found[number])
            found[number] = self.resolved(inner, DYN)
        return found

    def _joined(self, given: list[Type]) -> Type:
        return reduce(lambda a, b: _general(a, b) if self._fit([(a, b)]) else DYN, given) if given else self._fresh()

    def _struct(self, node: Node, scope: Scope) -> Type:
        if not self._has_patches or not (node.name == types.JSON_PATCH.name or types.is_partial_object(node.name)):
            raise CompileError(f"undeclared reference to '{node.name}' (in container '')")
        struct = types.JSON_PATCH if node.name == types.JSON_PATCH.name else types.object_of(node.name, {})
        for name, given in zip(node.names, self._entries(node, node.parts, scope), strict=True):
            self._require(self._field(struct, name), given)
        return struct

    def _loop(self, node: Node, scope: Scope) -> Type:
        elements, first, condition, step, result = node.parts
        over, accumulated = self.check(elements, scope), self.check(first, scope)
        if over.name == LIST.name:
            variables = (INT, over.parameters[0])[-len(node.names) :]
        elif over.name == MAP.name or over == DYN or over.name[0] == "$":
            variables = over.parameters or (DYN, DYN)
        else:
            raise CompileError(f"expression of type '{over}' cannot be range of a comprehension (must be list, map, or dynamic)")
        outer = {**scope, node.name: accumulated}
        inner = outer | dict(zip(node.names, variables, strict=False))
        self._require(BOOL, self.check(condition, inner))
        self._require(accumulated, self.check(step, inner))
        return self.check(result, outer)

    def _call(self, node: Node, scope: Scope) -> Type:
        if node.kind == "method" and (name := f"{_dotted(node.parts[0])}.{node.name}") in self._functions:
            node.kind, node.name, node.parts = "call", name, node.parts[1:]
        given = [self.check(each, scope) for each in node.parts]
        if node.name not in self._functions:
            raise CompileError(f"undeclared reference to '{node.name}' (in container '')")
        results = []
        for overload in self._functions[node.name]:
            if overload.is_method == (node.kind == "method") and len(overload.parameters) == len(given):
                suffix = str(next(self._numbers))
                if self._fit(zip([_renamed(each, suffix) for each in overload.parameters], given, strict=True)):
                    node.overloads += (overload,)
                    results.append(self.resolved(_renamed(overload.result, suffix)))
        if not results:
            raise CompileError(f"found no matching overload for '{node.name}' applied to '({', '.join(map(str, given))})'")
        if node.name == "_?._":
            found = self._field(given[0], node.parts[1].value)
            return found if given[0].name == OPTIONAL.name else optional_of(found)
        return results[0] if all(each == results[0] for each in results) else DYN

    # ---- unification

    def _fresh(self) -> Type:
        return Type(f"${next(self._numbers)}")

    def _require(self, wanted: Type, given: Type) -> None:
        if not self._fit([(wanted, given)]):
            raise CompileError(f"expected type '{self.resolved(wanted, DYN)}' but found '{given}'")

    def _fit(self, pairs: Iterable[tuple[Type, Type]]) -> bool:
        """Unify all pairs of types, or none."""
        before = dict(self._bound)
        if all(self._unify(*pair) for pair in pairs):
            return True
        self._bound = before
        return False

    def _unify(self, one: Type, other: Type) -> bool:
        if one.name == other.name:
            return all(map(self._unify, one.parameters, other.parameters))
        if one.name[0] == "$" or other.name[0] == "$":
            variable, value = (one, other) if one.name[0] == "$" else (other, one)
            value, known = self.resolved(value), self._bound.get(variable.name)
            if known is not None and not self._unify(known, value):
                return False
            value = self.resolved(value if known is None else _general(value, self.resolved(known)))
            if _occurs(variable, value):
                return value == variable
            self._bound[variable.name] = value
            return True
        return DYN in (one, other) or (NULL in (one, other) and one.name not in NEVER_NULL and other.name not in NEVER_NULL)


def _dotted(node: Node) -> str:
    """Return a chain of names such as a.b.c, or "" if the node is something else."""
    if node.kind == "select" and (operand := _dotted(node.parts[0])):
        return f"{operand}.{node.name}"
    return node.name.removeprefix(".") if node.kind == "variable" else ""


def _renamed(given: Type, suffix: str) -> Type:
    if given.name[0] == "$":
        return Type(given.name + suffix)
    return Type(given.name, tuple(_renamed(each, suffix) for each in given.parameters)) if given.parameters else given


def _occurs(variable: Type, within: Type) -> bool:
    return variable.name == within.name or any(_occurs(variable, each) for each in within.parameters)


def _general(one: Type, other: Type) -> Type:
    """Return the more general of two types that fit each other."""
    if one.name == other.name and one.parameters:
        return Type(one.name, tuple(map(_general, one.parameters, other.parameters)))
    return other if other == DYN or one == NULL else one
