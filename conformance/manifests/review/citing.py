"""Finds the line in which a user can change a field, and quotes the field without its confidential values.

The quote comes from the value that was read, so standard input has one, too. A rendered field is traced to the values of its
chart or to a patch of its overlay, but only if these have the very value that was rendered. report/yaml_lines.py
quotes for the commands that know only a line, and so have to read its file again.
"""

import json
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from msgspec import UNSET

from kubeproof.conformance.manifests.reading.app_version import read_template
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import (
    Document,
    Key,
    Kustomized,
    Location,
    Origin,
    read_documents,
)
from kubeproof.conformance.systems.kubernetes.inputs.rendering.locating import VALUES
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal

QUOTE_LENGTH_MAX = 80
_CHART_VALUE = re.compile(r"\.Values\.([\w.]+)")

Keys = tuple[Key, ...]


class WrittenField(NamedTuple):
    """A field of an object in the input, or the whole object if there are no keys."""

    origin: Origin
    keys: Keys = ()

    @property
    def file(self) -> str:
        """The file of the object."""
        return self.origin.file

    @property
    def line(self) -> int:
        """The line of the field, or that of the object if it was rendered."""
        return self.origin.find_line(*self.keys)

    @property
    def value(self) -> Any:
        """Its value, or None if the object omits it."""
        return get_field(json.loads(self.origin.text or "null"), self.keys)


def cite(field: WrittenField, application: Application | None) -> Place | None:
    """Return the line to change, with the field as its quote. A field that is not written has none."""
    origin = field.origin
    if not field.keys or field.value is None or origin.owner:
        return None
    name = field.keys[-1]
    location = Location(field.file, field.line)
    if origin.kustomized:
        location = _trace_in_overlay(field, origin.kustomized, application)
    elif origin.is_rendered and (template := read_template(origin).split("\n")) and not origin.foreign_source:
        line, rest = _find_in_template(template, origin.line, field.keys)
        location = Location(origin.file, line)
        if source := _trace_in_values(field, template[max(0, line - 2) : line + 1], rest, application):
            name = source.keys[-1]
            location = Location(source.file, source.line)
    return Place("", *location, origin.foreign_source, _quote(name, field) or UNSET)


def _quote(name: Key, field: WrittenField) -> str:
    """Return a field in one line of YAML. A value that is too long is omitted."""
    value = get_field(conceal(json.loads(field.origin.text)), field.keys)
    text = yaml.safe_dump([value], default_flow_style=True, sort_keys=False, allow_unicode=True, width=inf).strip()[1:-1]
    if len(text) > QUOTE_LENGTH_MAX or "\n" in text:
        return f"{name}:" if isinstance(name, str) else ""
    return f"{name}: {text}" if isinstance(name, str) else f"- {text}"


def _trace_in_overlay(field: WrittenField, kustomized: Kustomized, application: Application | None) -> Location:
    """Return the line of the resource, or of the patch that overrides it, or else the kustomization."""
    written = WrittenField(Origin(field.file, text=kustomized.written), field.keys)
    if written.value == field.value:
        return Location(field.file, field.origin.line + written.line - written.origin.line)
    resource = json.loads(kustomized.written)
    for value, origin in _read_files(application.list_sources() if application else ()):
        is_patch = all(get_field(value, keys) == get_field(resource, keys) for keys in (["kind"], ["metadata", "name"]))
        if is_patch and get_field(value, field.keys) == field.value:
            return Location(origin.file, origin.find_line(*field.keys))
    return kustomized.renderer


def _find_in_template(lines: Sequence[str], line: int, keys: Keys) -> tuple[int, Keys]:
    """Follow a path from the line of an object as far as a template spells it out. Return that line, and the remaining keys."""
    column = -1
    rest = keys
    for depth, key in enumerate(keys):
        if key == 0:
            continue
        found = _find_key(lines, line, column, key) if isinstance(key, str) else None  # A loop may render any later item.
        if found is None:
            break
        line, column = found
        rest = keys[depth + 1 :]
    return line, rest


def _find_key(lines: Sequence[str], line: int, column: int, key: str) -> tuple[int, int] | None:
    """Return the line and column of the least indented such key within the field that starts at a line and a column."""
    pattern = re.compile(rf"(?<![\w./-]){re.escape(key)}:")
    found = []
    for number, text in enumerate(lines[line - 1 :], line):
        content = text.lstrip(" -")
        is_outside = content[:1].isalnum() and len(text) - len(content) <= column
        if number > line and (is_outside or text.startswith("---")):
            break
        if match := pattern.search(text.partition("#")[0], column + 1):
            found.append((number, match.start()))
    return min(found, key=lambda position: position[1], default=None)


def _trace_in_values(
    field: WrittenField, near: Sequence[str], rest: Keys, application: Application | None
) -> WrittenField | None:
    """Return the chart's value that the line of a field inserts, or one of the lines around it, as with `with` and `toYaml`."""
    if application is None or application.chart is None:
        return None
    chart = application.chart
    paths = _CHART_VALUE.findall("".join(near[1:2]))
    if not paths and (rest or isinstance(field.value, dict | list)):
        paths = _CHART_VALUE.findall(" ".join(near))
    documents = [*_read_files([*map(Path, reversed(chart.values)), Path(chart.folder, VALUES)])]
    for path in paths:
        candidates = [WrittenField(document.origin, (*path.split("."), *rest)) for document in documents]
        effective = next((each for each in candidates if each.value is not None), None)
        if effective and effective.value == field.value:
            return effective
    return None


def _read_files(paths: Iterable[Path]) -> Iterator[Document]:
    for path in filter(os.path.isfile, paths):
        with suppress(InvalidInput):
            yield from read_documents(str(path), Limits())
