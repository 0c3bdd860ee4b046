"""Random edits of etcd's responses, and the verdicts of `check` for them without and with `--spec all`.

The beginning of a recording gets one edit at a time: a number, a flag or a text changes, or a field or an item of a list is
dropped, repeated or swapped.
"""

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from kubeproof.conformance.check.check import check_file
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.verdict import Verdict


class Outcome(NamedTuple):
    """The edited field, and the verdicts without and with `--spec all`."""

    field: str
    rules: Verdict
    specifications: Verdict


def edit_response(lines: Sequence[str], random: Random) -> tuple[list[str], str]:
    """Return the lines with one edit, and the name of its field."""
    while True:
        position = random.randrange(1, len(lines))
        line = json.loads(lines[position])
        holder = line.get("args", line)
        if places := [place for name in ("resp", "got") if name in holder for place in _list_places(holder[name], name)]:
            break
    parent, key, field = random.choice(places)
    value = parent[key]
    if isinstance(parent, list):
        kind = random.choice(("dropped", "repeated", "swapped"))
        replacement = {"dropped": [], "repeated": [value, value], "swapped": [*parent[key + 1 : key + 2], value]}[kind]
        parent[key : key + (2 if kind == "swapped" else 1)] = replacement
        field += f" {kind}"
    elif isinstance(value, bool | dict | list):
        del parent[key]
    else:
        parent[key] = value + (random.choice((-1, 1)) if isinstance(value, int) else "x")
    return [*lines[:position], json.dumps(line), *lines[position + 1 :]], field


def _list_places(value: Any, name: str) -> Iterator[tuple[Any, Any, str]]:
    """Yield each container within a response with each of its keys, and the last two names on the way there."""
    items = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for key, inner in items:
        field = name if isinstance(key, int) else f"{name.rpartition('.')[2]}.{key}"
        if key != "header":  # A response without one is invalid.
            yield value, key, field
        yield from _list_places(inner, field)


def judge_edits(recording: Path, folder: Path, count: int, length: int) -> Iterator[Outcome]:
    """Yield the outcomes of edits of a recording's first lines, or none if these do not hold."""
    lines = read_text(str(recording)).decode().splitlines()[:length]
    path = folder / "edited.ndjson"

    def judge(edited: Sequence[str]) -> tuple[Verdict, Verdict]:
        path.write_text("".join(f"{line}\n" for line in edited))
        return check_file(str(path), None, Limits()).verdict, check_against("all", [str(path)], None, Limits()).verdict

    random = Random(recording.name)
    for _ in range(count if judge(lines) == (Verdict.HOLDS, Verdict.HOLDS) else 0):
        edited, field = edit_response(lines, random)
        yield Outcome(field, *judge(edited))
