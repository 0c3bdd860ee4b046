"""Fits lines of text into a terminal.

A plain string is wrapped at words. A Line knows its own layout, as a table or a command to copy does. In a pipe, both are printed
as they are, so no formatter needs to know about terminals.
"""

import re
from collections.abc import Callable, Iterable, Iterator

import click

_WORD = re.compile(r"( *)((?:\(?[\d,.]*\d (?=[a-z]{1,12}\b))?(?:`[^`]*`|[^ ])+)")
"""A command between backticks counts as one word, and so does a number with its unit."""
_LABEL = re.compile(r" *(\d+\. |\S{1,9}  +)")
"""The number of a step, or a label in a column."""

Layout = Callable[[int], Iterable[str]]


class Line(str):
    """A line that fits itself into a terminal."""

    layout: Layout
    """Returns what a terminal of some width has in its place."""


def set_layout(line: str, layout: Layout) -> str:
    """Mark a line that fits itself into a terminal."""
    marked = Line(line)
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


def indent(lines: Iterable[str], prefix: str) -> list[str]:
    """Indent lines and escape their control characters. They keep their layout."""
    return [_indent_line(line, prefix) for line in lines]


def _indent_line(line: str, prefix: str) -> str:
    moved = (prefix + make_printable(line)).rstrip()
    if isinstance(line, Line):
        return set_layout(moved, lambda width: indent(line.layout(width - len(prefix)), prefix))
    return moved


def make_printable(text: str) -> str:
    """Escape control characters, as input may contain terminal sequences."""
    return "".join(c if c.isprintable() else f"\\x{ord(c):02x}" for c in text)


def fit(lines: Iterable[str], width: int) -> Iterator[str]:
    """Yield the rows of a terminal that has so many columns."""
    for line in lines:
        if isinstance(line, Line):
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
