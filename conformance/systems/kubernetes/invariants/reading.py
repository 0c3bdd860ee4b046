"""Reads invariants from a configuration, or from `--always` and `--eventually`."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any, Literal

import msgspec

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert, reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_key, explain_unknown_value
from kubeproof.conformance.systems.kubernetes.invariants.expressions import OLD_OBJECT
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.programs import parse
from kubeproof.impl.apiserver.cel.syntax import CompileError

ALWAYS = "always"
EVENTUALLY = "eventually"
NAME = re.compile(r"[A-Za-z][\w-]*", re.ASCII)
EXAMPLE = 'objects("pods").size() <= 3'
HOW_TO_READ = '; read objects with objects("pods"), as `kubeproof help invariants.md` explains'
NEEDS_RESOURCES = f"; `object` and `{OLD_OBJECT}` exist only for an invariant of manifests that has `resources`"
VARIABLE = re.compile(r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|//.*|(?<![\w.])variables\.(\w+)""")
"""Matches the use of a variable, and the strings and comments in which there is none."""

LineOf = Callable[..., int | None]
"""Returns the line of the value under some keys."""


class _Requirement(msgspec.Struct):
    key: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"]
    values: list[str] = []


class _Selector(msgspec.Struct, rename="camel"):
    match_labels: dict[str, str] = {}
    match_expressions: list[_Requirement] = []


class InvariantTable(msgspec.Struct, rename="camel"):
    """An invariant of manifests. The keys that a ValidatingAdmissionPolicy has are spelt as there."""

    expression: str | None = None
    always: str | None = None
    eventually: str | None = None
    resources: list[str] = []
    applications: list[str] = []
    namespaces: list[str] = []
    object_selector: _Selector | None = None
    events: list[str] = []
    variables: dict[str, str] = {}
    message: str = ""


def read_invariants(
    value: Any,
    file: str,
    line_of: LineOf = lambda *_: None,
    *,
    field: str = "invariants",
    taken: Collection[str] = (),
    has_tables: bool = False,
) -> tuple[Invariant, ...]:
    """Read a map from names to expressions, or to {always: ...} or {eventually: ...}. Raises InvalidInput.

    `field` is the place of the map in its file. Names that are `taken` are those of built-in properties. Only the
    configuration of manifests `has_tables` with further keys.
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
        read = _read_table if has_tables and isinstance(given, Mapping) else read_expression
        found.append(read(invariant, given, line_of))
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
        field = invariant.field if invariant.file == f"--{when}" else f"{invariant.field}.{when}"  # An option has no such key.
        invariant = replace(invariant, is_eventual=when == EVENTUALLY, line=line, field=field)
        if when not in (ALWAYS, EVENTUALLY):
            raise invariant.make_error(explain_unknown_key(str(when), (ALWAYS, EVENTUALLY)))
    if not (isinstance(given, str) and given.strip()):
        raise invariant.make_error(f"expected an expression in CEL, such as {EXAMPLE}")
    invariant = replace(invariant, expression=given)
    try:
        program = invariant.program
    except CompileError as error:
        hint = ""
        if "undeclared reference" in str(error) and not invariant.resources:
            hint = NEEDS_RESOURCES if OLD_OBJECT in given else HOW_TO_READ
        raise invariant.make_error(_explain(error) + hint) from None
    if program.type not in (types.BOOL, types.DYN):
        raise invariant.make_error(f"expected an expression that is true or false, got one of type {program.type}")
    return invariant


def _read_table(invariant: Invariant, given: Mapping[str, Any], line_of: LineOf) -> Invariant:
    """Return an invariant with all that its table says. Raises InvalidInput."""
    try:
        table = convert(given, InvariantTable)
        selector = msgspec.to_builtins(table.object_selector)
        for cause in label_selectors.problems(selector, ""):
            raise reject_key(("objectSelector",), cause.message)
        keys = [key for key in ("expression", ALWAYS, EVENTUALLY) if given.get(key) is not None]
        if len(keys) != 1:
            raise invariant.make_error(f"expected either expression, {ALWAYS} or {EVENTUALLY}, got {len(keys)} of them")
        [when] = keys
        variables: dict[str, str] = {}
        for name, text in table.variables.items():
            variables[name] = _expand(text, variables, "variables", name)
        expression = _expand(given[when], variables, when)
    except InvalidKey as error:
        place = replace(invariant, line=line_of(invariant.name, *error.keys), field=f"{invariant.field}.{error.args[0]}")
        raise place.make_error(error.args[2]) from None
    invariant = replace(
        invariant,
        is_eventual=when == EVENTUALLY,
        line=line_of(invariant.name, when),
        resources=tuple(table.resources),
        applications=tuple(table.applications),
        namespaces=tuple(table.namespaces),
        selector=selector and label_selectors.selector_of(selector),
        events=tuple(table.events),
        message=table.message,
        variables=tuple([(name, _quote(text)) for name, text in variables.items() if _enclose(text) in expression]),
    )
    return read_expression(invariant, expression, line_of)


def _expand(text: str, variables: Mapping[str, str], *keys: str) -> str:
    """Return an expression with the definitions of its variables in their places. Raises InvalidKey."""

    def substitute(found: re.Match[str]) -> str:
        if found[1] is None:
            return found[0]
        if found[1] not in variables:
            raise reject_key(keys, f"variables: {explain_unknown_value(found[1], variables)}")
        return _enclose(variables[found[1]])

    try:
        parse(text)  # The position of a syntax error must be that in the user's text.
        expanded = VARIABLE.sub(substitute, text)
        parse(expanded)  # This limits the length, which each variable can double.
    except CompileError as error:
        raise reject_key(keys, _explain(error)) from None
    return expanded


def _enclose(definition: str) -> str:
    """A definition may end in a comment."""
    return f"({definition}\n)"


def _quote(definition: str) -> str:
    """Return a definition as it stands in the text of an operand, or nothing if it is too long to be one."""
    try:
        return parse(f"{_enclose(definition)}==0").parts[0].text
    except CompileError:
        return ""


def _explain(error: CompileError) -> str:
    return str(error).partition("\n")[0].removeprefix("ERROR: <input>:")
