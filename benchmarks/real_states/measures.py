"""Turns the fields that change in a run into numbers, each with its expression in CEL.

The values are computed here, and not with the evaluator of invariants, so that they are an independent oracle.
"""

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from kubeproof.impl.client.requests import Object

UNCOUNTED = ("managedFields", "resourceVersion", "uid")
"""These change with every write or every object, and say nothing about the workload."""
ENUMERATED = re.compile(r"[A-Z][A-Za-z]+")
"""Matches the values that are the same in every cluster, such as phases and reasons. Names, hashes and times are not."""

State = Sequence[Object]


class Item(NamedTuple):
    """A step of a path into a list: to any of its items, or to the condition of a `type`."""

    type: str = ""


Path = tuple[str | Item, ...]


class Measure(NamedTuple):
    """A number that each state has. `field` says what it reads, such as `pods.status.phase`."""

    field: str
    expression: str
    compute: Callable[[State], int]


def find_measures(states: Sequence[State], written: str) -> list[Measure]:
    """Return the measures whose value changes in a run. They may name a text that occurs in the `written` manifests."""
    values: dict[tuple[str, Path], set[Any]] = defaultdict(set)
    versions = [*{id(value): value for state in states for value in state}.values()]
    for value in versions:
        for path, leaf in _list_leaves(value, ()):
            values[value["kind"], path].add(leaf)
    measures = [_count_objects(kind) for kind in sorted({kind for kind, _ in values})]
    for (kind, path), leaves in values.items():
        if _changes(versions, kind, path):
            measures += _measure_field(kind, path, sorted(leaves), written)
    return [measure for measure in measures if len({*map(measure.compute, states)}) > 1]


def _changes(versions: Sequence[Object], kind: str, path: Path) -> bool:
    """Whether the versions of objects differ in a field. If they do not, any count of it would only count the objects."""
    return len({frozenset(_read(value, path)) for value in _select(versions, kind)}) > 1


def _measure_field(kind: str, path: Path, leaves: list[Any], written: str) -> Iterator[Measure]:
    if type(leaves[0]) is int and not any(isinstance(step, Item) for step in path):
        expression = f"{_name_objects(kind)}.map(o, {_write_access('o', path)}.orValue(0)).sum()"
        yield Measure(_name_field(kind, path), expression, partial(_add_values, kind, path))
        return
    nameable = [leaf for leaf in leaves if not isinstance(leaf, str) or ENUMERATED.fullmatch(leaf) or json.dumps(leaf) in written]
    for wanted in nameable or [None]:
        expression = f"{_name_objects(kind)}.filter(o, {_write_test('o', path, wanted)}).size()"
        yield Measure(_name_field(kind, path), expression, partial(_count_matches, kind, path, wanted))


def _count_objects(kind: str) -> Measure:
    return Measure(_name_field(kind, ()), f"{_name_objects(kind)}.size()", lambda state: len(_select(state, kind)))


def _add_values(kind: str, path: Path, state: State) -> int:
    return sum(leaf for value in _select(state, kind) for leaf in _read(value, path))


def _count_matches(kind: str, path: Path, wanted: Any, state: State) -> int:
    """Count the objects in which a field has the `wanted` value or, if that is None, any value."""
    found = [_read(value, path) for value in _select(state, kind)]
    return sum(bool(leaves) if wanted is None else wanted in leaves for leaves in found)


def _select(state: State, kind: str) -> list[Object]:
    return [value for value in state if value["kind"] == kind]


def _list_leaves(value: Any, path: Path) -> Iterator[tuple[Path, Any]]:
    if isinstance(value, dict):
        for key in sorted(value.keys() - UNCOUNTED):
            yield from _list_leaves(value[key], (*path, key))
    elif isinstance(value, list):
        for item in value:
            yield from _list_leaves(item, (*path, Item(item["type"] if path[-1] == "conditions" else "")))
    elif value is not None:
        yield path, value


def _read(value: Any, path: Path) -> list[Any]:
    if value is None:
        return []
    if not path:
        return [value]
    step = path[0]
    if isinstance(step, str):
        return _read(value.get(step), path[1:])
    return [leaf for item in value if not step.type or item["type"] == step.type for leaf in _read(item, path[1:])]


def _name_objects(kind: str) -> str:
    return f'objects("{kind.lower()}s")'


def _name_field(kind: str, path: Path) -> str:
    steps = [step if isinstance(step, str) else step.type for step in path]
    return ".".join(filter(None, [f"{kind.lower()}s", *steps]))


def _write_access(variable: str, keys: Path) -> str:
    """Return the optional value of a path without lists."""
    return variable + "".join(f".?{key}" if str(key).isalnum() else f"[?{json.dumps(key)}]" for key in keys)


def _write_test(variable: str, path: Path, wanted: Any) -> str:
    for position, step in enumerate(path):
        if isinstance(step, Item):
            item = f"{variable}i"
            test = _write_test(item, path[position + 1 :], wanted)
            if step.type:
                test = f'{item}.type == "{step.type}" && {test}'
            return f"{_write_access(variable, path[:position])}.orValue([]).exists({item}, {test})"
    if not path:
        return "true" if wanted is None else f"{variable} == {json.dumps(wanted)}"
    if wanted is None:
        return f"{_write_access(variable, path)}.hasValue()"
    return f"{_write_access(variable, path)} == optional.of({json.dumps(wanted)})"
