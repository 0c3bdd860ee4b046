"""Mutation of recordings: every line and every field is altered, dropped, duplicated and swapped, one edit at a time."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from random import Random
from typing import Any, NamedTuple

Lines = list[Any]
"""A recording as JSON values."""


class Edit(NamedTuple):
    """`name` has the kind of the line, the field and what was done, as in `return Put .args.resp.header.revision +1`."""

    name: str
    at: int
    lines: Lines


class Legal(NamedTuple):
    """A row of a table: the edits whose name matches, and of which `when` is true, leave a recording legal."""

    names: str
    reason: str
    when: Callable[[Edit], bool] = lambda _: True


def edits(lines: Lines, kind_of: Callable[[int], str], ignored: Sequence[str] = ()) -> Iterator[Edit]:
    """All edits. `kind_of` names the line at a position; the `ignored` fields say nothing about the recorded object."""
    for at, line in enumerate(lines):
        for how, edited in _of_item(lines, at):
            yield Edit(f"{kind_of(at)} {how}", at, edited)
        for how, value in _of_value(line, ignored):
            yield Edit(f"{kind_of(at)} {how}", at, [*lines[:at], value, *lines[at + 1 :]])


def _of_item(items: Lines, at: int) -> Iterator[tuple[str, Lines]]:
    yield "dropped", [*items[:at], *items[at + 1 :]]
    yield "duplicated", [*items[: at + 1], *items[at:]]
    if at + 1 < len(items) and items[at] != items[at + 1]:
        yield "swapped", [*items[:at], items[at + 1], items[at], *items[at + 2 :]]


def _of_value(value: Any, ignored: Sequence[str]) -> Iterator[tuple[str, Any]]:
    match value:
        case dict():
            for key in (each for each in value if each not in ignored):
                if value[key]:  # else it has the default, as a missing field has
                    yield f".{key} removed", {name: each for name, each in value.items() if name != key}
                yield from ((f".{key}{_spaced(how)}", value | {key: each}) for how, each in _of_value(value[key], ignored))
        case list():
            for at, item in enumerate(value):
                yield from ((f"[] {how}", each) for how, each in _of_item(value, at))
                for how, each in _of_value(item, ignored):
                    yield f"[]{_spaced(how)}", [*value[:at], each, *value[at + 1 :]]
        case bool():
            yield "negated", not value
        case int():
            yield from (("+1", value + 1), ("-1", value - 1), ("as text", str(value)), ("as boolean", bool(value)))
        case str():
            yield "altered", type(value)(f"{value}x")


def _spaced(how: str) -> str:
    return how if how[0] in ".[" else f" {how}"


def sample(all_edits: Iterable[Edit], each: int, seed: int = 1) -> list[Edit]:
    """At most so many edits of each name, chosen evenly (reservoir sampling)."""
    random, seen = Random(seed), Counter[str]()
    kept: dict[tuple[str, int], Edit] = {}
    for edit in all_edits:
        seen[edit.name] += 1
        slot = seen[edit.name] - 1 if seen[edit.name] <= each else random.randrange(seen[edit.name])
        if slot < each:
            kept[edit.name, slot] = edit
    return [*kept.values()]


def outcomes(all_edits: Iterable[Edit], verdict_of: Callable[[Lines], str], table: Sequence[Legal]) -> Counter[str]:
    """Count the edits by their verdict, or by the reason why they are legal. Fails if one is neither detected nor legal."""
    counts, missed = Counter[str](), Counter[str]()
    for edit in all_edits:
        verdict = verdict_of(edit.lines)
        rows = (row for row in table if re.fullmatch(row.names, edit.name) and row.when(edit))
        if verdict in ("violated", "invalid"):
            counts[verdict] += 1
        elif row := next(rows, None):
            counts[row.reason] += 1
        else:
            missed[edit.name] += 1
    total, detected = counts.total() + missed.total(), counts["violated"] + counts["invalid"]
    legal = counts.total() - detected
    print(f"{total} edits: {counts['violated']} violated, {counts['invalid']} invalid, {legal} legal, {missed.total()} missed")
    assert not missed, "\n".join(f"{count} x {name}" for name, count in missed.items())
    return counts
