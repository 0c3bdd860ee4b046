"""Changes fields in the text of a YAML or JSON file, and keeps its comments, layout and line breaks.

The actions of a template are masked, so that its literal fields can be changed. A literal block, in which Argo CD has values and
kustomize patches, is read as YAML in its place.
"""

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import accumulate
from math import inf
from textwrap import indent
from typing import Any, NamedTuple

import yaml
from yaml import MappingNode, Node, ScalarNode, SequenceNode

from kubeproof.conformance.manifests.explanations.patches import CONTAINERS, derive_patch
from kubeproof.conformance.manifests.repairs.edits import Edits, derive_edits
from kubeproof.conformance.systems.kubernetes.objects.references import Json

ACTION = re.compile(r"\{\{.*?\}\}", re.DOTALL)
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_MASK = "\u00a4"
_MASKED_LINE = re.compile(rf"^[ {_MASK}]+(?=\r?$)", re.MULTILINE)
_SEPARATOR = re.compile(r"^---.*\n?|\Z", re.MULTILINE)


class NotEditable(Exception):
    """A template or a variable decides the field, or its container is written elsewhere."""


class Splice(NamedTuple):
    """The text that replaces a range of characters."""

    start: int
    end: int
    text: str


class YamlFile:
    """The documents of a file. One that is no YAML has none."""

    def __init__(self, name: str, text: str) -> None:
        self.name = name
        self._text = text
        masked = ACTION.sub(lambda action: re.sub(r"[^\r\n]", _MASK, action[0]), text.removeprefix("\ufeff"))
        masked = _MASKED_LINE.sub(lambda line: " " * len(line[0]), masked)
        self._lines = masked.splitlines(keepends=True)
        self._starts = [*accumulate(map(len, self._lines), initial=len(text) - len(masked))]
        self.documents = _compose(masked)

    def find(self, node: Node, *keys: str) -> list[Node]:
        """Return the values at a path. A list stands for its items, and a literal block for its documents."""
        nodes = [node]
        if isinstance(node, ScalarNode) and node.style == "|":
            first = node.start_mark.line + 1
            last = node.end_mark.line + bool(node.end_mark.column)
            nodes = _compose("\n" * first + "".join(self._lines[first:last]))
        nodes = [item for each in nodes for item in (each.value if isinstance(each, SequenceNode) else [each])]
        if not keys:
            return nodes
        children = [get_child(each, keys[0]) for each in nodes]
        return [found for child in children if child for found in self.find(child, *keys[1:])]

    def find_document(self, line: int) -> Node | None:
        """Return the first document that does not end before a line."""
        start = self._starts[min(line, len(self._starts)) - 1]
        return next((node for node in self.documents if self._find_end(node) > start), None)

    def merge(self, node: Node, patch: Json, *, keeps_null: bool) -> Iterator[Splice]:
        """Yield what applies a merge patch. A layer over other values `keeps_null`. Raises NotEditable."""
        if not isinstance(node, MappingNode):
            raise NotEditable
        members = {key.value: (key, value) for key, value in node.value if isinstance(key, ScalarNode)}
        added = {name: value for name, value in patch.items() if name not in members}
        if not keeps_null:
            added = _drop_nulls(added)
        for name, wanted in patch.items():
            if name not in members:
                continue
            key, value = members[name]
            if wanted is None and not keeps_null:
                yield self._replace(node, key, value, added) if added else self._remove(node, key, value)
                added = {}
            elif isinstance(wanted, dict) and isinstance(value, MappingNode) and value.value:
                yield from self.merge(value, wanted, keeps_null=keeps_null)
            elif name in CONTAINERS and isinstance(wanted, list):
                yield from self._merge_containers(value, wanted, keeps_null=keeps_null)
            elif patches := _derive_item_patches(value, wanted):
                for item, own in zip(value.value, patches, strict=True):
                    yield from self.merge(item, own, keeps_null=False)
            else:
                yield self._replace(node, key, value, {name: wanted if keeps_null else _drop_nulls(wanted)})
        if added:
            yield self._add(node, added)

    def append_document(self, text: str) -> Splice:
        """Return what adds a document at the end."""
        separator = "---\n" if self._text.endswith("\n") else "\n---\n"
        return Splice(len(self._text), len(self._text), separator + text)

    def remove_document(self, node: Node) -> Splice:
        """Return what removes a document, and the separator after it."""
        separator = next(_SEPARATOR.finditer(self._text, self._find_end(node)))
        return Splice(self._starts[node.start_mark.line], separator.end(), "")

    def make_edits(self, splices: Iterable[Splice]) -> Edits:
        """Return splices as edits of whole lines. Of two insertions at one place, the earlier one comes first."""
        line_break = "\r\n" if "\r\n" in self._text else "\n"
        text = self._text
        for start, end, new in sorted(splices, key=lambda splice: (splice.start, splice.end))[::-1]:
            text = text[:start] + new.replace("\n", line_break) + text[end:]
        return tuple(derive_edits(self.name, self._text, text))

    def _merge_containers(self, node: Node, patches: Iterable[Json], *, keeps_null: bool) -> Iterator[Splice]:
        containers = {get_text(item, "name"): item for item in self.find(node)}
        for patch in patches:
            if patch.get("name") not in containers:
                raise NotEditable
            fields = {name: value for name, value in patch.items() if name != "name"}
            yield from self.merge(containers[patch["name"]], fields, keeps_null=keeps_null)

    def _replace(self, parent: MappingNode, key: Node, value: Node, fields: Json) -> Splice:
        return Splice(*self._find_span(key, value), self._format(parent, fields).lstrip())

    def _remove(self, parent: MappingNode, key: Node, value: Node) -> Splice:
        start, end = self._find_span(key, value)
        line_start = self._starts[key.start_mark.line]
        if parent.flow_style or self._text[line_start:start].strip():  # It shares its line, and null means the same.
            return self._replace(parent, key, value, {key.value: None})
        return Splice(line_start, self._find_next_line(end), "")

    def _add(self, parent: MappingNode, fields: Json) -> Splice:
        text = self._format(parent, fields)
        if not parent.value:
            end = self._find_end(parent) - len("}")
            return Splice(end, end, text)
        if parent.flow_style:
            end = self._find_end(parent.value[-1][1])
            return Splice(end, end, f", {text}")
        # After the last field, a template may be within a condition, or go on with that field's value.
        if ACTION.search(self._text, self._locate(parent.start_mark)):
            first = parent.value[0][0].start_mark
            return Splice(self._locate(first), self._locate(first), f"{text.lstrip()}\n{' ' * first.column}")
        end = self._find_next_line(self._find_end(parent))
        return Splice(end, end, f"{text}\n" if self._text.endswith("\n", 0, end) else f"\n{text}")

    def _format(self, parent: MappingNode, fields: Json) -> str:
        if self.name.endswith(".json"):
            return json.dumps(fields)[1:-1]
        text = yaml.safe_dump(fields, default_flow_style=bool(parent.flow_style), sort_keys=False, width=inf).rstrip()
        return text[1:-1] if parent.flow_style else indent(text, " " * parent.value[0][0].start_mark.column)

    def _find_span(self, key: Node, value: Node) -> tuple[int, int]:
        """Return where a field starts and ends. Raises NotEditable, also for an alias, whose value precedes its key."""
        start = self._locate(key.start_mark)
        end = self._find_end(value)
        if end <= start or re.search(r"[{$]\{", self._text[start:end]):
            raise NotEditable
        return start, end

    def _find_end(self, node: Node) -> int:
        """Return the end of a value. The parser lets a block run on to the next field, over the comments of that."""
        while isinstance(node, MappingNode | SequenceNode) and not node.flow_style:
            key, last = node.value[-1] if isinstance(node, MappingNode) else (node, node.value[-1])
            if last.start_mark.index <= key.start_mark.index:  # It is an alias.
                node = key
                break
            node = last
        return len(self._text[: self._locate(node.end_mark)].rstrip())

    def _find_next_line(self, position: int) -> int:
        return self._text.find("\n", position) + 1 or len(self._text)

    def _locate(self, mark: Any) -> int:
        return int(self._starts[mark.line] + mark.column)


def get_child(node: Node | None, *keys: str) -> Node | None:
    """Return the value at a path through mappings."""
    for name in keys:
        members = node.value if isinstance(node, MappingNode) else []
        node = next((value for key, value in reversed(members) if key.value == name), None)
    return node


def get_text(node: Node, *keys: str) -> str | None:
    """Return the scalar at a path through mappings."""
    child = get_child(node, *keys)
    return str(child.value) if isinstance(child, ScalarNode) else None


def _compose(text: str) -> list[Node]:
    try:
        return [node for node in yaml.compose_all(text, _LOADER) if not isinstance(node, ScalarNode)]
    except yaml.YAMLError, RecursionError:
        return []


def _derive_item_patches(node: Node, wanted: Any) -> list[Json]:
    """Return a patch for each mapping of a list whose length stays. Replacing the list would drop its comments."""
    if isinstance(node, SequenceNode) and isinstance(wanted, list) and len(node.value) == len(wanted):
        with suppress(yaml.YAMLError, ValueError):
            written = yaml.safe_load(yaml.serialize(node))
            if all(isinstance(item, dict) for item in (*written, *wanted)):
                return [*map(derive_patch, written, wanted)]
    return []


def _drop_nulls(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _drop_nulls(child) for name, child in value.items() if child is not None}
    return value
