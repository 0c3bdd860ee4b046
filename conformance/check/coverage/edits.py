"""Makes a wrong trace from a recording, by a few declared changes of its JSON lines."""

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from msgspec import Struct

_KEY = re.compile(r"\[([^\]]+)\]|([^.\[]+)")
_ABSENT = object()


class Change(Struct, forbid_unknown_fields=True):
    """Selects lines, and changes them. Numbers are those of the recording, from 1. A path is like `a.b.0[key.with.dots]`."""

    line: int | None = None
    lines: list[int] | None = None
    """The first and the last line."""
    where: dict[str, Any] = {}
    """The values that a line must have, by their paths."""
    nth: int | None = None
    """Only this one of the selected lines, from 1. The last is -1."""
    copy_after: int | None = None
    """The line after which copies are inserted. The other changes then apply to the copies."""
    move_after: int | None = None
    replace: dict[str, str] = {}
    """Texts, each with its replacement."""
    set: dict[str, Any] = {}
    unset: list[str] = []
    drop: bool = False
    end: bool = False
    """Whether the trace ends with the last of these lines."""


class NotApplicable(Exception):
    """A change does not fit the recording."""


@dataclass(eq=False)
class _Line:
    number: int | None
    """A copy has none."""
    text: str


def apply_changes(text: str, changes: Sequence[Change]) -> str:
    """Return the text after these changes, in their order. Raises NotApplicable."""
    lines = [_Line(number, line) for number, line in enumerate(text.removesuffix("\n").split("\n"), 1)]
    for position, change in enumerate(changes, 1):
        try:
            lines = _apply_change(lines, change)
        except NotApplicable as error:
            raise NotApplicable(f"change {position}: {error}") from None
    return "".join(f"{line.text}\n" for line in lines)


def _apply_change(lines: list[_Line], change: Change) -> list[_Line]:
    chosen = _select(lines, change)
    if change.copy_after is not None:
        chosen = [_Line(None, line.text) for line in chosen]
        lines = _insert(lines, chosen, change.copy_after)
    if change.move_after is not None:
        lines = _insert([line for line in lines if line not in chosen], chosen, change.move_after)
    for old, new in change.replace.items():
        if not any(old in line.text for line in chosen):
            raise NotApplicable(f"no selected line has the text {old!r}")
        for line in chosen:
            line.text = line.text.replace(old, new)
    if change.set or change.unset:
        for line in chosen:
            line.text = _assign(line.text, change.set | dict.fromkeys(change.unset, _ABSENT))
    if change.end:
        lines = lines[: lines.index(chosen[-1]) + 1]
    if change.drop:
        lines = [line for line in lines if line not in chosen]
    return lines


def _select(lines: list[_Line], change: Change) -> list[_Line]:
    if change.line is not None:
        lines = [line for line in lines if line.number == change.line]
    if change.lines:
        lines = [line for line in lines if line.number and change.lines[0] <= line.number <= change.lines[-1]]
    if change.where:
        lines = [line for line in lines if _has_values(line.text, change.where)]
    if change.nth is not None:
        position = change.nth if change.nth > 0 else len(lines) + 1 + change.nth
        lines = [line for number, line in enumerate(lines, 1) if number == position]
    if not lines:
        raise NotApplicable("no line is selected")
    return lines


def _insert(lines: list[_Line], inserted: list[_Line], after: int) -> list[_Line]:
    numbers = [0, *(line.number for line in lines)]
    if after not in numbers:
        raise NotApplicable(f"there is no line {after}")
    position = numbers.index(after)
    return [*lines[:position], *inserted, *lines[position:]]


def _has_values(text: str, values: dict[str, Any]) -> bool:
    try:
        record = json.loads(text)
    except ValueError:
        return False
    return all(_look_up(record, _split(path)) == value for path, value in values.items())


def _split(path: str) -> list[str]:
    return [quoted or plain for quoted, plain in _KEY.findall(path)]


def _look_up(value: Any, keys: Sequence[str]) -> Any:
    """Return the value at a path, or None."""
    for key in keys:
        if isinstance(value, list):
            value = {str(index): item for index, item in enumerate(value)}
        value = value.get(key) if isinstance(value, dict) else None
    return value


def _assign(text: str, values: dict[str, Any]) -> str:
    record = json.loads(text)
    for path, value in values.items():
        *way, last = _split(path)
        parent = record
        try:
            for key in way:
                parent = parent[int(key)] if isinstance(parent, list) else parent.setdefault(key, {})
            place = int(last) if isinstance(parent, list) else last
            if value is _ABSENT:
                del parent[place]
            else:
                parent[place] = value
        except LookupError, ValueError, TypeError, AttributeError:
            raise NotApplicable(f"a selected line has no {path}") from None
    return json.dumps(record, separators=(",", ":"))
