"""Parses, type-checks and evaluates the invariants that users write in CEL, such as `objects("pods").size() <= 3`.

An invariant must be true `always`, or `eventually`, which means in every converged state. It comes from a configuration file or
from `--always` and `--eventually`, and runs on the CEL evaluator of the reference API server.

`objects(KIND)` is not a real function: each call is replaced by a variable when the expression is parsed. So a checker knows in
advance which kinds it must supply, and a misspelt kind or field is an error instead of a vacuous pass.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, lru_cache
from typing import Any

from kubeproof.conformance.run.names import explain_unknown_key, explain_unknown_value
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.kubernetes.host.libraries import LIBRARIES
from kubeproof.impl.apiserver import schema
from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.programs import Budget, Program, checked, parse
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.cel.values import EvaluationError, type_of
from kubeproof.impl.apiserver.strategy import Kind, Object

ALWAYS = "always"
EVENTUALLY = "eventually"
FUNCTION = "objects"
NAME = re.compile(r"[A-Za-z][\w-]*", re.ASCII)
EXAMPLE = 'objects("pods").size() <= 3'
OPTIONAL_FIELD = "; a field that is empty or 0 is absent: write has(a.b), or a.?b.orValue(0)"

LineOf = Callable[..., int | None]
"""Returns the line of the value under some keys."""


@dataclass(frozen=True, slots=True)
class Invariant:
    """An expression that must be true in every state or, with `is_eventual`, in every converged state."""

    name: str
    expression: str
    is_eventual: bool = False
    file: str = ""
    line: int | None = None
    field: str = ""
    kinds: tuple[Kind, ...] = ()
    """The kinds that it reads, in the order of the expression. `resolve` finds them."""
    step: int | None = None
    """For an assertion in a plan, the only step after which it must be true."""

    @property
    def names(self) -> tuple[str, ...]:
        """The arguments of objects()."""
        return _compile(self.expression)[1]

    @property
    def is_about_each(self) -> bool:
        """Whether it has the form objects(KIND).all(...), and reads no objects otherwise."""
        tree = _parse(self.expression)[0]
        reads = [node for node in tree.walk() if node.kind == "variable" and node.name.startswith(FUNCTION + "(")]
        return tree.kind == "loop" and reads == tree.parts[:1] and tree.parts[1].value is True

    def reads_only(self, kept: Mapping[str, Any]) -> bool:
        """Whether the expression certainly reads no fields other than those in `kept`.

        `kept` maps each field to its own kept fields, to a list with those of its items, or to None if all of it is kept.
        """
        shapes = {_name_variable(name): types.list_of(_convert_kept_fields(kept)) for name in self.names}
        tree = _parse(self.expression)[0]
        if any((node.kind, node.name) == ("call", "dyn") for node in tree.walk()):
            return False
        try:
            checked(LIBRARIES, tree, shapes)
        except CompileError:
            return False
        return True

    def may_read(self, field: str, key: str | None = None) -> bool:
        """Whether it names a field, and either names a key in it or computes some key."""
        nodes = [*_parse(self.expression)[0].walk()]
        names = {node.name for node in nodes if node.kind == "select"}
        names |= {node.value for node in nodes if isinstance(node.value, str)}
        return field in names and (key is None or key in names or any(map(_computes_key, nodes)))

    def resolve(self, kinds: Iterable[Kind]) -> Invariant:
        """Find the kinds that the expression names among these, and check its fields. Raises InvalidInput."""
        known = [*kinds]
        # The core group comes last, so that `events` means what it means to kubectl.
        by_name = {name: kind for kind in sorted(known, key=lambda kind: not kind.group) for name in _list_names(kind)}
        found = {}
        for name in _compile(self.expression)[1]:
            if name.lower() not in by_name:
                raise self.make_error(
                    f"{FUNCTION}(): {explain_unknown_value(name, dict.fromkeys(kind.plural for kind in known))}"
                )
            found[name] = by_name[name.lower()]
        if problem := _find_unknown_field(self.expression, found):
            raise self.make_error(problem)
        # Strategies have functions, which another process cannot receive.
        return replace(self, kinds=tuple(Kind(*kind[:4], namespaced=kind.namespaced) for kind in found.values()))

    def holds(self, objects: Callable[[Kind], Sequence[Object]]) -> bool:
        """Evaluate the expression on the objects of each kind. Raises InvalidInput if it is neither true nor false."""
        program, names = _compile(self.expression)
        variables = {_name_variable(name): [*objects(kind)] for name, kind in zip(names, self.kinds, strict=True)}
        try:
            value = program.evaluate(variables, Budget())
        except EvaluationError as error:
            hint = OPTIONAL_FIELD if "no such key" in str(error) else ""
            raise self.make_error(f"the expression fails: {error}{hint}") from None
        if not isinstance(value, bool):
            raise self.make_error(f"expected true or false, got a value of type {type_of(value)}")
        return value

    def make_error(self, problem: str) -> InvalidInput:
        """Return an error that points to where the expression is written."""
        return InvalidInput(self.file, self.line, f"{self.field or self.name}: {shortened(problem)}")


def read_invariants(
    value: Any, file: str, line_of: LineOf = lambda *_: None, *, field: str = "invariants", taken: Collection[str] = ()
) -> tuple[Invariant, ...]:
    """Read a map from names to expressions, or to {always: ...} or {eventually: ...}. Raises InvalidInput.

    `field` is the place of the map in its file. Names that are `taken` are those of built-in properties.
    """
    if not isinstance(value, Mapping | None):
        raise InvalidInput(file, line_of(), f"{field}: expected a map from names to expressions, such as small: {EXAMPLE}")
    found = []
    for name, given in (value or {}).items():
        invariant = Invariant(name, "", False, file, line_of(name), f"{field}.{name}".lstrip("."))
        if not (isinstance(name, str) and NAME.fullmatch(name)):
            raise invariant.make_error("expected a name that starts with a letter and has only letters, digits, _ and -")
        if name in taken:
            raise invariant.make_error("expected another name: a built-in property has this one")
        found.append(read_expression(invariant, given, line_of))
    return tuple(found)


def parse_invariant_options(always: Iterable[str], eventually: Iterable[str]) -> tuple[Invariant, ...]:
    """Read the values of --always and --eventually. Raises InvalidInput."""
    found: list[Invariant] = []
    for when, texts in ((ALWAYS, always), (EVENTUALLY, eventually)):
        for text in texts:
            name, _, expression = text.partition("=")
            if not (expression and NAME.fullmatch(name.strip())):
                raise InvalidInput(f"--{when}", None, f"expected NAME=CEL, such as 'few={EXAMPLE}', got {text!r}")
            if any(invariant.name == name.strip() for invariant in found):
                raise InvalidInput(f"--{when}", None, f"{name.strip()} is given twice: expected another name")
            found += read_invariants({name.strip(): {when: expression}}, f"--{when}", field="")
    return tuple(found)


def read_expression(invariant: Invariant, given: Any, line_of: LineOf) -> Invariant:
    """Return an invariant with the given expression. Raises InvalidInput."""
    if isinstance(given, Mapping):
        if len(given) != 1:
            raise invariant.make_error(f"expected either {ALWAYS} or {EVENTUALLY}, got {len(given)} fields")
        [(when, given)] = given.items()
        line = line_of(invariant.name, when)
        field = f"{invariant.field}.{when}"
        invariant = replace(invariant, is_eventual=when == EVENTUALLY, line=line, field=field)
        if when not in (ALWAYS, EVENTUALLY):
            raise invariant.make_error(explain_unknown_key(str(when), (ALWAYS, EVENTUALLY)))
    if not (isinstance(given, str) and given.strip()):
        raise invariant.make_error(f"expected an expression in CEL, such as {EXAMPLE}")
    try:
        program, _ = _compile(given)
    except CompileError as error:
        raise invariant.make_error(str(error).partition("\n")[0].removeprefix("ERROR: <input>:")) from None
    if program.type not in (types.BOOL, types.DYN):
        raise invariant.make_error(f"expected an expression that is true or false, got one of type {program.type}")
    return replace(invariant, expression=given)


@lru_cache(256)
def _compile(expression: str) -> tuple[Program, tuple[str, ...]]:
    """Compile an expression for untyped objects. Return the program and the kinds that it names. Raises CompileError."""
    tree, names = _parse(expression)
    return checked(LIBRARIES, tree, {_name_variable(name): types.list_of(types.DYN) for name in names}), names


def _parse(expression: str) -> tuple[Node, tuple[str, ...]]:
    """Parse an expression, and make a variable of each call of objects(). So all kinds are known before anything runs."""
    tree = parse(expression)
    names = {}
    for node in tree.walk():
        if (node.kind, node.name) == ("call", FUNCTION):
            if len(node.parts) != 1 or not isinstance(name := node.parts[0].value, str):
                raise CompileError(f'{FUNCTION}(): expected one kind in quotes, such as {FUNCTION}("pods")')
            node.kind = "variable"
            node.name = _name_variable(name)
            node.parts = []
            names[name] = True
    return tree, tuple(names)


def _computes_key(node: Node) -> bool:
    """Whether a node is a[k] with a variable key, or a loop over keys and values."""
    if node.kind == "loop":
        return len(node.names) > 1
    return node.name in ("_[_]", "_[?_]") and node.parts[1].kind != "literal"


def _name_variable(name: str) -> str:
    return f'{FUNCTION}("{name}")'


def _list_names(kind: Kind) -> Iterator[str]:
    """Yield the names by which kubectl knows a kind."""
    for name in (kind.plural, kind.singular, *kind.short_names):
        yield from (name, f"{name}.{kind.group}", f"{name}.{kind.version}.{kind.group}")


def _find_unknown_field(expression: str, kinds: Mapping[str, Kind]) -> str | None:
    """Find a field that its built-in kind lacks. Under has(), a misspelt one would be absent for ever, and nothing would fail."""
    shapes = {name: _convert_schema(schema.type_of(kind.api_version, kind.name)) for name, kind in kinds.items()}
    try:
        checked(LIBRARIES, _parse(expression)[0], {_name_variable(name): types.list_of(shape) for name, shape in shapes.items()})
    except CompileError as error:
        # Any other error comes from treating an object as a map, which works when the expression runs.
        return str(error) if str(error).startswith("undefined field") else None
    return None


def _convert_kept_fields(kept: Any, name: str = "object") -> types.Type:
    if kept is None:
        return types.DYN
    if isinstance(kept, list):
        return types.list_of(_convert_kept_fields(kept[0], name))
    return types.object_of(name, {field: _convert_kept_fields(inner, f"{name}.{field}") for field, inner in kept.items()})


@cache
def _convert_schema(type_: schema.Type | None) -> types.Type:
    """Convert a schema to a CEL type that has its fields at any depth, with untyped leaves.

    JSONSchemaProps is left untyped, because it is recursive.
    """
    if type_ is None or type_.is_open or type_.name.endswith("JSONSchemaProps"):
        return types.DYN
    if type_.element is not None:
        return (
            types.map_of(types.STRING, _convert_schema(type_.element))
            if type_.is_map
            else types.list_of(_convert_schema(type_.element))
        )
    fields = {name: _convert_schema(field.type) for name, field in type_.fields.items()}
    return types.object_of(type_.name, fields) if fields else types.DYN
