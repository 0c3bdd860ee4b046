"""Reads the grammar of generated plans from families/, and turns its parts into strategies of Hypothesis.

A *family* is a kind of plan: the controllers under test, and the *moves* that a user can make, each with a weight. A move is a
*part* of the form `VERB KIND NAME: BODY`, which moves.py turns into a step. A family may define a part anew, so that the common
move `create-pod`, for example, gets the fields that matter to it. A part is a YAML value with this notation:

    !one [A, B]    one of the values, which shrinks to the first
    !some {...}    a list of one such mapping, or sometimes two
    !use NAME      the part of that name
    !change NAME   a merge patch that sets or removes one field of that part
    !name 63       a name of that length
    KEY/30: A      a field that 30% of the values have, and that shrinks to none
    +NAME: A       the fields of A, merged into the mapping. The name only tells several such keys apart

The grammar need not exclude every invalid object, since the API server checks each move before it becomes a step.
"""

import re
from collections.abc import Callable, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
import yaml
from hypothesis import strategies as st

from kubeproof.impl.apiserver.strategy import Object

FOLDER = Path(__file__).with_name("families")
SECOND_ITEM_PERCENT = 20
REMOVAL_PERCENT = 30

Builder = Callable[[st.DrawFn], Any]
"""Builds a value from its choices. A strategy for each of its constants and mappings would cost more than the choices do."""


class Tagged(NamedTuple):
    """A value with one of the tags of the notation."""

    tag: str
    value: Any


class Family(msgspec.Struct, forbid_unknown_fields=True, eq=False):
    """A kind of plan. Each starts with the `first` moves, in a cluster with one of these numbers of `nodes`."""

    name: str
    replaces: tuple[str, ...]
    first: tuple[str, ...]
    moves: dict[str, int]
    parts: dict[str, Any]
    needs: tuple[str, ...] = ()
    """The built-in controllers that react to its moves. The others stay off, which saves time."""
    kind: str = ""
    """What `$kind` stands for in its moves."""
    nodes: tuple[int, ...] = (1,)
    setup: str | None = None
    """The part that lists the objects with which its cluster starts."""
    feature: str | None = None
    """A key of `FEATURES_SINCE` that all its plans need. The reference does not implement it."""
    weight: int = 1
    """Its share of all plans."""


class _Loader(yaml.SafeLoader):
    def construct_tagged(self, tag: str, node: yaml.Node) -> Tagged:
        if isinstance(node, yaml.MappingNode):
            return Tagged(tag, self.construct_mapping(node, deep=True))
        if isinstance(node, yaml.SequenceNode):
            return Tagged(tag, self.construct_sequence(node, deep=True))
        return Tagged(tag, node.value)


yaml.add_multi_constructor("!", _Loader.construct_tagged, _Loader)


def read_grammar(path: Path) -> Object:
    """Return the content of a file in the notation."""
    content: Object = yaml.load(path.read_bytes(), _Loader)
    return content


@cache
def load_families() -> dict[str, Family]:
    """Return all families that ship, by their names."""
    return read_families(sorted(FOLDER.glob("*.yaml")))


def read_families(paths: Sequence[Path]) -> dict[str, Family]:
    """Return the families of some files by their names. The parts of each include the common ones of all these files."""
    files = [read_grammar(path) for path in paths]
    common = {name: part for file in files for name, part in file.get("parts", {}).items()}
    return {
        name: msgspec.convert(fields | {"name": name, "parts": common | fields["parts"]}, Family)
        for file in files
        for name, fields in file.get("families", {}).items()
    }


@cache
def build_strategy(family: Family, part: str) -> st.SearchStrategy[Any]:
    """Return the strategy that draws a part of a family."""
    return _make_strategy(_compile(family.parts[part], family))


def merge_fields(*values: Object) -> Object:
    """Return the fields of several mappings. Nested mappings are merged, and otherwise the last value counts."""
    merged: Object = {}
    for value in values:
        for key, child in value.items():
            if isinstance(child, dict) and isinstance(merged.get(key), dict):
                merged[key] = merge_fields(merged[key], child)
            else:
                merged[key] = child
    return merged


def _compile(value: Any, family: Family) -> Builder:
    match value:
        case Tagged("use", name):
            return _draw_from(build_strategy(family, name))
        case Tagged("one", alternatives) if _is_constant(alternatives):
            return _draw_from(st.sampled_from(alternatives))
        case Tagged("one", alternatives):
            return _choose([_compile(alternative, family) for alternative in alternatives])
        case Tagged("some", item):
            return _sometimes(_compile([item], family), _compile([item, item], family), SECOND_ITEM_PERCENT)
        case Tagged("name", length):
            return lambda _: "web-".ljust(int(length), "x")
        case Tagged("change", name):
            changes = []
            for key, child in family.parts[name].items():
                field, _ = split_key(key)
                changes.append(_sometimes(_compile({field: child}, family), _compile({field: None}, family), REMOVAL_PERCENT))
            return _choose(changes)
        case Tagged(tag, _):
            raise ValueError(f"the family {family.name} has the unknown tag !{tag}")
        case _ if _is_constant(value):
            return lambda _: value
        case list():
            items = [_compile(item, family) for item in value]
            return lambda draw: [build(draw) for build in items]
        case _:
            fields = [_compile_field(key, child, family) for key, child in value.items()]
            return lambda draw: merge_fields(*[build(draw) for build in fields])


def _compile_field(key: str, value: Any, family: Family) -> Builder:
    name, percent = split_key(key)
    build_value = _compile(value, family)

    def build_field(draw: st.DrawFn) -> Any:
        return build_value(draw) if name.startswith("+") else {name: build_value(draw)}

    return build_field if percent == 100 else _sometimes(lambda _: {}, build_field, percent)


def split_key(key: str) -> tuple[str, int]:
    """Return the name in a key, and the percentage of the values that have it."""
    found = re.fullmatch(r"(.+)/(\d+)", key)
    return (found[1], int(found[2])) if found else (key, 100)


def _is_constant(value: Any) -> bool:
    if isinstance(value, dict):
        return all(key[0] != "+" and split_key(key)[0] == key and _is_constant(child) for key, child in value.items())
    if isinstance(value, list):
        return all(map(_is_constant, value))
    return not isinstance(value, Tagged)


@st.composite
def _make_strategy(draw: st.DrawFn, build: Builder) -> Any:
    return build(draw)


def _draw_from(strategy: st.SearchStrategy[Any]) -> Builder:
    strategy.validate()  # Otherwise each worker would do that again, at its first draw.
    return lambda draw: draw(strategy)


def _choose(alternatives: list[Builder]) -> Builder:
    """Build one of the alternatives, whose repetitions are their weights. As a strategy, the choice shrinks as a whole."""
    draw_index = _draw_from(st.integers(0, len(alternatives) - 1))
    return _draw_from(_make_strategy(lambda draw: alternatives[draw_index(draw)](draw)))


def _sometimes(simple: Builder, other: Builder, percent: int) -> Builder:
    return _choose([simple] * (100 - percent) + [other] * percent)
