"""Finds out what makes an invariant false, so that a violation names its object, and an old one excuses no new one.

A false expression is taken apart along `&&`, `||`, `!`, `?:`, `all` and `exists`, down to its *clauses*. An *offence* is a clause
with the objects and the parts of them, such as a container, for which it fails. A comparison of numbers also has an *excess*, the
distance of its sides. Both are in the code of a finding, by which `is_no_worse` compares it with those of another version.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from hashlib import sha256
from itertools import groupby
from math import nan
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.text.english import join_with_and, shortened
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.invariants.expressions import (
    OBJECT,
    OLD_OBJECT,
    PODS,
    READY_PODS,
    name_operation,
    outline,
)
from kubeproof.conformance.systems.kubernetes.invariants.fields import COMPARISONS
from kubeproof.conformance.systems.kubernetes.invariants.invariant import HIDDEN_FAILURE, Invariant, explain_failure
from kubeproof.conformance.systems.kubernetes.invariants.listings import sort_lists
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.cel.notations import UNIT, Quantity
from kubeproof.impl.apiserver.cel.programs import Budget, Program, TooExpensive
from kubeproof.impl.apiserver.cel.syntax import Node
from kubeproof.impl.apiserver.cel.values import EvaluationError
from kubeproof.impl.apiserver.schema import scalars
from kubeproof.impl.apiserver.strategy import Kind

CODE_PREFIX = "offence:"
GRADED = (*COMPARISONS[2:], "all", "size", "isLessThan", "isGreaterThan", "compareTo")
"""The operations by which a condition can be missed narrowly or widely."""
Variables = Mapping[str, Any]
Path = tuple[Any, ...]
"""The elements of the loops around a clause, from the outside."""


class View(NamedTuple):
    """What invariants can read in one state."""

    objects: Callable[[Kind], Sequence[Json]]
    list_pods: Callable[[Ref, bool], Sequence[Json]] = lambda *_: []
    """Returns the pods of a workload, or only its ready ones."""
    owners: Mapping[Ref, Ref] = {}
    """The workload of each pod and ReplicaSet that was read. It stands for them, since their names are generated."""


class _Offence(NamedTuple):
    clause: Node
    path: Path
    excess: float = 0
    """It is NaN if nothing tells what offends, or by how much."""
    remark: str = ""
    operand: str = ""
    """The text of the expression that the remark is about, if any."""


def find_offences(invariant: Invariant, view: View) -> Iterator[Finding[Ref, Any]]:
    """Yield a finding for each offence. A clause that fails with an error is one. Raises InvalidInput."""
    variables = invariant.bind(sort_lists(invariant, view.objects))
    tree = invariant.program.tree
    offences: list[_Offence] = []
    try:
        if not invariant.resources:
            offences += _refute(tree, variables, (), wanted=True)
        for value in invariant.select(view.objects):
            variables[OBJECT] = value
            variables[OLD_OBJECT] = invariant.find_deployed(value)
            for name in invariant.program.variables & {PODS, READY_PODS}:
                variables[name] = view.list_pods(make_ref(value), name == READY_PODS)
            offences += _refute(tree, variables, (value,), wanted=True)
    except EvaluationError as error:
        raise invariant.make_error(HIDDEN_FAILURE if invariant.reads_secrets else explain_failure(error)) from None
    counts: Counter[object] = Counter()
    for offence in offences:
        labels = _label(offence.path)
        counts[offence.clause, labels] += 1
        owned = [view.owners.get(label, label) if isinstance(label, Ref) else label for label in labels]
        key = _outline_clause(offence.clause), owned, counts[offence.clause, labels], offence.excess < 0
        code = f"{CODE_PREFIX}{sha256(repr(key).encode()).hexdigest()[:16]} {abs(offence.excess)}"
        refs = tuple(dict.fromkeys(label for label in owned if isinstance(label, Ref)))
        yield Finding(invariant.name, _describe(invariant, offence, view.owners), code, refs[:1])


def is_no_worse(code: str, former: Iterable[str]) -> bool:
    """Whether the codes of another version have the same offence, with at least the same excess. Empty codes are equal."""
    key, _, excess = code.partition(" ")
    others = [other.partition(" ") for other in former]
    return any(key == other and float(excess or 0) <= float(limit or 0) for other, _, limit in others)


def is_surpassed(code: str, others: Iterable[str]) -> bool:
    """Whether other codes have the same offence with a greater excess."""
    return any(is_no_worse(code, [other]) and not is_no_worse(other, [code]) for other in others)


def _refute(node: Node, variables: Variables, path: Path, *, wanted: bool) -> list[_Offence]:
    """Return why an expression does not have the wanted value; nothing if it has."""
    failure = _Offence(node, path)
    try:
        if _evaluate(node, variables) is wanted:
            return []
    except TooExpensive:
        raise
    except EvaluationError as error:
        failure = failure._replace(remark=explain_failure(error))
    try:
        found = [*_split(node, variables, path, wanted=wanted)]
    except EvaluationError:
        found = []
    # If no object has some name or label, that cannot get worse. Any other clause without an object might.
    is_absence = name_operation(node) == "exists" and not (failure.remark or _has_operation(node, GRADED))
    return found or [failure if path or is_absence else failure._replace(excess=nan)]


def _split(node: Node, variables: Variables, path: Path, *, wanted: bool) -> Iterator[_Offence]:
    """Yield the offences in the parts of an expression that lacks the wanted value."""
    parts = node.parts
    match name_operation(node), wanted:
        case "!_", _:
            yield from _refute(parts[0], variables, path, wanted=not wanted)
        case "_?_:_", _:
            yield from _refute(parts[1 if _evaluate(parts[0], variables) else 2], variables, path, wanted=wanted)
        case ("_&&_", True) | ("_||_", False):
            for part in parts:
                yield from _refute(part, variables, path, wanted=wanted)
        case "_&&_" | "_||_", _:
            yield from _join_alternatives({part: _refute(part, variables, path, wanted=wanted) for part in parts}, path)
        case ("all", True) | ("exists", False):
            for inner, steps in _iterate(node, variables):
                yield from _refute(parts[3].parts[1], inner, path + steps, wanted=wanted)
        case "exists_one", True:
            count = sum(_evaluate(parts[3].parts[0], inner) is True for inner, _ in _iterate(node, variables))
            yield _Offence(node, path, count - 1, f"expected one, got {count}")
        case "_==_" | "_!=_", _ if isinstance(parts[1].value, bool):
            is_equal = (node.name == "_==_") == wanted
            yield from _refute(parts[0], variables, path, wanted=parts[1].value == is_equal)
        case operator, _ if operator in COMPARISONS:
            yield from _compare(node, variables, path, wanted=wanted)


def _join_alternatives(alternatives: Mapping[Node, list[_Offence]], path: Path) -> Iterator[_Offence]:
    """Yield the offences of alternatives that all fail. Some are only guards, which say when another one applies.

    More elements do not make `LIST.size() == 0 || LIST.all(...)` worse, nor do more replicas `replicas < 2 || BUDGET`.
    """
    loops = [part for part in alternatives if _has_operation(part, ("all", "exists", "map"))]
    has_elements = any(len(offence.path) > len(path) for part in loops for offence in alternatives[part])
    for part in reversed(loops if has_elements else [*alternatives]):
        for offence in alternatives[part]:
            is_guard = path and len(offence.path) == len(path) and not _has_operation(offence.clause, ("size",))
            yield _Offence(offence.clause, path) if is_guard and offence.excess else offence


def _compare(node: Node, variables: Variables, path: Path, *, wanted: bool) -> Iterator[_Offence]:
    """Yield the elements that a comparison forbids, as `LIST.size() == 0` does, or else its excess."""
    left, right = [_evaluate(part, variables) for part in node.parts]
    operator = node.name.strip("_")
    if not wanted:
        operator = {"==": "!=", "!=": "==", "<": ">=", "<=": ">", ">": "<=", ">=": "<"}[operator]
    if operator == "==" and [] in (left, right):
        larger = node.parts[0] if left else node.parts[1]
        yield from (_Offence(node, path + steps) for _, steps in _list_elements(larger, variables))
    elif type(left) in (int, float) and type(right) in (int, float):
        is_left_larger = left > right or operator == "<"
        larger, smaller = node.parts if is_left_larger else node.parts[::-1]
        allowed = min(left, right) - (operator in ("<", ">"))
        counted = _list_counted(larger, variables)
        # In `LIST.filter(...).size() == LIST.size()`, the elements that are not counted twice offend.
        exempt = {id(value) for value, _ in _list_counted(smaller, variables) if isinstance(value, dict)}
        surplus = [steps for value, steps in counted if id(value) not in exempt]
        if surplus and len(counted) - len(surplus) == allowed and operator != "!=":
            yield from (_Offence(node, path + steps) for steps in surplus)
        else:
            excess = left - right if operator == "==" else abs(left - right)
            yield _Offence(node, path, excess, *_describe_comparison(node, variables, operator, left, right))


def _describe_comparison(node: Node, variables: Variables, operator: str, left: float, right: float) -> tuple[str, str]:
    """Return the actual and the expected value of a failed comparison, and the text of the side that is no constant."""
    operand = node.parts[0]
    if operand.kind == "literal":
        operand, left, right = node.parts[1], right, left
        operator = operator.translate(str.maketrans("<>", "><"))
    if name_operation(operand) == "compareTo" and right == 0:
        actual, bound = [_evaluate(part, variables) for part in operand.parts]
        if isinstance(actual, Quantity):
            return f"has the quantity {_format_quantity(actual)}, expected {operator} {_format_quantity(bound)}", operand.text
    return f"is {left}, expected {operator} {right}", operand.text


def _format_quantity(quantity: Quantity) -> str:
    """CEL does not keep the suffix with which a quantity was written."""
    mebibytes, rest = divmod(quantity.nanos, UNIT * 2**20)
    return scalars.quantity(f"{quantity.nanos}n" if rest else f"{mebibytes}Mi")


def _list_counted(node: Node, variables: Variables) -> list[tuple[Any, Path]]:
    return _list_elements(node.parts[0], variables) if name_operation(node) == "size" else []


def _iterate(loop: Node, variables: Variables) -> Iterator[tuple[Variables, Path]]:
    """Yield the variables of each round of a loop, and the path to its element."""
    over = _evaluate(loop.parts[0], variables) if len(loop.names) > 1 else None
    for index, (value, steps) in enumerate(_list_elements(loop.parts[0], variables)):
        values = (value, over[value]) if isinstance(over, dict) else (index, value)[-len(loop.names) :]
        yield {**variables, **dict(zip(loop.names, values, strict=True))}, steps


def _list_elements(node: Node, variables: Variables) -> list[tuple[Any, Path]]:
    """Return the elements of a list or the keys of a map, each with the path to what it was made from."""
    match name_operation(node):
        case "map":
            rounds = _iterate(node, variables)
            return [(value, steps) for inner, steps in rounds for value in _evaluate(node.parts[3], {**inner, node.name: []})]
        case "_+_":
            return [element for part in node.parts for element in _list_elements(part, variables)]
        case "flatten" if len(node.parts) == 1:
            lists = _list_elements(node.parts[0], variables)
            if all(isinstance(values, list) for values, _ in lists):
                return [(value, (*steps, value)) for values, steps in lists for value in values]
    values = _evaluate(node, variables)
    return [(value, (value,)) for value in values] if isinstance(values, list | dict) else []


def _evaluate(node: Node, variables: Variables) -> Any:
    return _compile(node).evaluate(variables, Budget())


@lru_cache(4096)
def _compile(node: Node) -> Program:
    return Program(node, LIBRARIES)


@lru_cache(1024)
def _has_operation(tree: Node, names: tuple[str, ...]) -> bool:
    return any(name_operation(node) in names for node in tree.walk())


@lru_cache(1024)
def _outline_clause(clause: Node) -> str:
    """Return what identifies a clause. A bound is no part of it, so that relaxing one makes no offence new."""
    if name_operation(clause) in COMPARISONS:
        return repr([clause.name, *[outline(part) for part in clause.parts if type(part.value) not in (int, float)]])
    return repr(outline(clause))


def _is_object(value: Any) -> bool:
    return isinstance(value, dict) and "kind" in value and isinstance(value.get("metadata"), dict) and "name" in value["metadata"]


def _label(path: Path) -> tuple[Ref | str, ...]:
    """Return what identifies the elements of a path in each version. The nameless parts of an object are only counted."""
    labels: list[Ref | str] = []
    for value in path:
        if _is_object(value):
            labels.append(make_ref(value))
        elif isinstance(value, dict) and labels:
            labels.append(str(value.get("name", value.get("host"))))
        else:
            labels.append(json.dumps(value, sort_keys=True, default=str))
    return tuple(labels)


def _describe(invariant: Invariant, offence: _Offence, owners: Mapping[Ref, Ref]) -> str:
    """Return the message of an offence. It has names and numbers, but no other values, which may be confidential."""
    names = []
    for are_objects, values in groupby(offence.path, _is_object):
        if are_objects:
            names += [
                str(ref) if owners.get(ref, ref) == ref else f"a {ref.kind} of {owners[ref]}" for ref in map(make_ref, values)
            ]
        elif entries := dict.fromkeys(str(value["name"]) for value in values if isinstance(value, dict) and "name" in value):
            names.append(f"in its {'entry' if len(entries) == 1 else 'entries'} named {join_with_and(entries)}")
    text = f"the invariant {invariant.name} is false"
    if names:
        text += f" for {', '.join(names)}"
    remark = offence.remark
    if offence.operand:
        remark = f"`{shortened(_restore_variables(offence.operand, invariant))}` {remark}"
    return ": ".join(filter(None, [text, invariant.message, "" if invariant.reads_secrets else remark]))


def _restore_variables(text: str, invariant: Invariant) -> str:
    """Return a part of an expression as the user has written it. A later definition may contain earlier ones."""
    counts = Counter(definition for _, definition in invariant.variables)
    for name, definition in reversed(invariant.variables):
        if definition and counts[definition] == 1:  # Nothing tells which of two equal variables the user has written.
            text = text.replace(definition, f"variables.{name}")
    return text
