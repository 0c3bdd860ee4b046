"""Marks lines of text with when they are printed, and fits them into a terminal.

A formatter returns all that is known about a result, as a list of strings. That is the text of `-v`, of JUnit and of the library.
It marks the parts that the default output omits (`detail`) or shortens (`abridge`), and those that must not be wrapped
(`keep_whole`). So no formatter needs to know about `-v` or terminals, and nothing is chosen by its wording.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

import click

INDENT = " " * 10
"""The lines below a verdict start in the column of its subject."""
_WORD = re.compile(r"( *)((?:\(?[\d,.]*\d (?=[a-z]{1,12}\b))?(?:`[^`]*`|[^ ])+)")
"""A command between backticks counts as one word, and so does a number with its unit."""
_LABEL = re.compile(r" *(\d+\. |\S{1,9}  +|[A-Z]{9} )")
"""The number of a step, a label in a column, or a verdict."""

Layout = Callable[[int], Iterable[str]]


class Line(str):
    """A line with marks. A plain string is always printed, and is wrapped at words."""

    brief: Sequence[str] | None = None
    """What the default output has in its place; None for the line itself."""
    omitted: Mapping[str, int] = {}
    """How many things the default output thereby lacks, by their noun in the singular."""
    layout: Layout | None = None
    """Returns what a terminal of some width has in its place."""
    advice: str = ""
    """What to do, if that is what the line says after its label. The page sets it apart."""
    is_general: bool = False
    """Whether it applies to all results alike, so that a command prints it only once."""


def _copy(line: str, text: str) -> Line:
    """Return a text with the marks of a line."""
    copy = Line(text)
    if isinstance(line, Line):
        vars(copy).update(vars(line))
    return copy


def abridge(lines: Iterable[str], brief: Iterable[str], noun: str = "", count: int = 1) -> list[str]:
    """Mark lines for which the default output has `brief`. With a noun, it counts so many such things as omitted."""
    marked = [_copy(line, line) for line in lines]
    for line in marked:
        line.brief = ()
        line.omitted = {}
    if marked:
        marked[0].brief = [*brief]
        if noun:
            marked[0].omitted = {noun: count}
    return [*marked]


def detail(lines: Iterable[str], noun: str = "", count: int | None = None) -> list[str]:
    """Mark lines that only `-v` prints. Without a count, each is one omitted thing."""
    lines = [*lines]
    return abridge(lines, (), noun, len(lines) if count is None else count)


def keep_first(lines: Sequence[str], most: int, noun: str) -> list[str]:
    """Mark all but the first lines as details."""
    return [*lines[:most], *detail(lines[most:], noun)]


def set_layout(line: str, layout: Layout) -> str:
    """Mark a line that fits itself into a terminal."""
    marked = _copy(line, line)
    marked.layout = layout
    return marked


def keep_whole(line: str) -> str:
    """Mark a line that people copy, such as a command or a patch."""
    text = make_printable(line)
    return set_layout(text, lambda _: [text])


def hang(line: str, margin: str) -> str:
    """Mark a line whose further rows start with `margin`."""

    def lay_out(width: int) -> list[str]:
        first, *others = wrap(line, width, len(margin)) or [""]
        if margin.strip():
            others = [margin + row.lstrip() for row in others]
        return [first, *others]

    return set_layout(line, lay_out)


def say_once(line: str) -> str:
    """Mark a line that is not repeated below further results."""
    marked = _copy(line, line)
    marked.is_general = True
    return marked


def drop_repetitions(lines: Iterable[str], said: set[str]) -> Iterator[str]:
    """Yield the lines without the general ones that were `said` already, and add the others to those."""
    for line in lines:
        if not (isinstance(line, Line) and line.is_general):
            yield line
        elif line not in said:
            said.add(line)
            yield line


def label_advice(label: str, advice: str) -> str:
    """Return a line that says what to do, after a label such as "fix"."""
    line = Line(f"{label}: {advice}")
    line.advice = advice
    return line


def indent(lines: Iterable[str], prefix: str = INDENT) -> list[str]:
    """Indent lines and escape their control characters. They keep their marks."""
    return [_indent_line(line, prefix) for line in lines]


def _indent_line(line: str, prefix: str) -> str:
    moved = _copy(line, (prefix + make_printable(line)).rstrip())
    if moved.brief:
        moved.brief = indent(moved.brief, prefix)
    if layout := moved.layout:
        moved.layout = lambda width: indent(layout(width - len(prefix)), prefix)
    return moved


def make_printable(text: str) -> str:
    """Escape control characters, as input may contain terminal sequences."""
    return "".join(c if c.isprintable() else f"\\x{ord(c):02x}" for c in text)


def select_brief(lines: Iterable[str], omitted: Counter[str]) -> Iterator[str]:
    """Yield the lines of the default output, and add to `omitted` what they lack."""
    for line in lines:
        if isinstance(line, Line) and line.brief is not None:
            omitted.update(line.omitted)
            yield from select_brief(line.brief, omitted)
        else:
            yield line


def format_omitted(omitted: Mapping[str, int]) -> list[str]:
    """Return the line that counts the rest, if there is any. An explanation, which starts with "why", has no count."""
    amounts = []
    for noun, count in omitted.items():
        if count and noun.startswith("why "):
            amounts.append(noun)
        elif count == 1:
            amounts.append(f"1 {noun}")
        elif count:
            amounts.append(f"{count:,} {re.sub('y$', 'ie', noun)}s")
    return [f"-v also prints: {', '.join(amounts)}"] if amounts else []


def fit(lines: Iterable[str], width: int) -> Iterator[str]:
    """Yield the rows of a terminal that has so many columns."""
    for line in lines:
        if isinstance(line, Line) and line.layout:
            yield from line.layout(width)
        else:
            yield from wrap(line, width)


def wrap(line: str, width: int, hanging: int | None = None) -> list[str]:
    """Break a line between words. By default, further rows start below the text after its label, or else two columns in.

    Unlike textwrap, this ignores colours, and keeps commands, paths and addresses whole.
    """
    plain = click.unstyle(line)
    if len(plain) <= width:
        return [line]
    if hanging is None:
        label = _LABEL.match(plain)
        hanging = label.end() if label else len(plain) - len(plain.lstrip()) + 2
    hanging = min(hanging, width // 2)
    rows = [""]
    for space, word in _split_words(line, width - hanging):
        if len(click.unstyle(rows[-1] + space + word)) <= width:
            rows[-1] += space + word
        else:
            rows.append(" " * min(hanging, width - len(word)) + word)  # A long word moves to the left until it fits.
    return [row for row in rows if row]


def _split_words(line: str, width: int) -> Iterator[tuple[str, str]]:
    """Yield each word after the spaces before it. One that is too long, such as compact JSON, is split after its commas."""
    for space, word in _WORD.findall(line):
        if len(word) <= width or "`" in word:
            yield space, word
        else:
            first, *others = re.split(r"(?<=,)(?=.)", word)
            yield space, first
            yield from (("", part) for part in others)


def list_brief(lines: Iterable[str]) -> list[str]:
    """Return the lines that the terminal prints by default."""
    return [*select_brief(lines, Counter())]
