"""Finds unknown and duplicate fields, which `fieldValidation` is about (sigs.k8s.io/json, UnmarshalStrict)."""

import json
import re
from collections.abc import Iterator
from itertools import islice
from typing import Any

from kubeproof.impl.apiserver.schema.parsing import members
from kubeproof.impl.apiserver.schema.types import Type

MOST = 100
UNKNOWN = "unknown field "
KEY_OR_BRACE = re.compile(r'("(?:\\.|[^"\\]++)*+")([ \t]*:)?|[{}\n]')


def strict_problems(value: Any, type_: Type | None = None) -> list[str]:
    """The fields of a JSON value that are there twice, and those that the type lacks, if there is one."""
    return [*islice(dict.fromkeys(_problems(value, type_, "")), MOST)]


def unknown_path(problem: str) -> str:
    """The field that a problem calls unknown; "" for other problems."""
    return json.loads(problem.removeprefix(UNKNOWN)) if problem.startswith(UNKNOWN) else ""


def repeated_keys(text: str) -> Iterator[str]:
    """The duplicate fields in a JSON text, with their lines, as Go's YAML library reports them."""
    return (f"line {line}: key {key} already set in map" for line, key in find_repeated_keys(text))


def find_repeated_keys(text: str) -> Iterator[tuple[int, str]]:
    """Yield the line and the quoted name of each duplicate field in a JSON text."""
    line, objects = 1, list[set[str]]()
    for found in KEY_OR_BRACE.finditer(text):
        if found[0] == "\n":
            line += 1
        elif found[0] == "{":
            objects.append(set())
        elif found[0] == "}":
            objects.pop()
        elif found[2]:
            if found[1] in objects[-1]:
                yield line, found[1]
            objects[-1].add(found[1])


def _problems(value: Any, type_: Type | None, path: str) -> Iterator[str]:
    if isinstance(value, list):
        for number, each in enumerate(value):
            yield from _problems(each, type_ and type_.element, f"{path}[{number}]")
    elif isinstance(value, dict):
        seen = set()
        for name, each in members(value):
            place = f"{path}.{name}" if path else name
            if name in seen:
                yield f"duplicate field {json.dumps(place, ensure_ascii=False)}"
            seen.add(name)
            if type_ is None or type_.element is not None:
                yield from _problems(each, type_ and type_.element, place)
            elif field := type_.fields.get(name):
                yield from _problems(each, field.type, place)
            elif type_.is_open:
                yield from _problems(each, None, place)
            elif type_.is_struct:
                yield UNKNOWN + json.dumps(place, ensure_ascii=False)
