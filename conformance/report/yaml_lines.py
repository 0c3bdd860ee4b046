"""Finds and quotes the lines of a user's YAML or JSON file, without what may be confidential.

Only its path tells whether a value is confidential, so a line is quoted only if its document can be parsed. A comment is never
quoted. A pipe cannot be read again, and has no lines here.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import count
from typing import Any, NamedTuple

import yaml
from msgspec import structs

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import is_regular_file, read_chunks
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.confidential import OMITTED, conceal

FILE_BYTES_MAX = 2 << 20
"""Parsing a larger file again would take seconds."""
QUOTE_LENGTH_MAX = 120
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_LINE_BREAK = re.compile("\r\n|[\r\n\x85\u2028\u2029]")
_SEPARATOR = re.compile(r"---(\s|$)")
_NAME = re.compile(r"[\w./-]+")
_PUNCTUATION = re.compile(r"[\s:,\]}]*")

Keys = tuple[str | int, ...]


class _Token(NamedTuple):
    """A key, a scalar, an alias, or the start of a collection. Its event counts lines from 0, within its document."""

    keys: Keys
    event: Any
    is_key: bool
    is_anchored: bool


def find_line(file: str, keys: Sequence[str | int], *, near: int | None = None) -> int | None:
    """Return the line of a field, or else of its closest ancestor. `near` is a line of its document, if there are several."""
    found = None
    depth = 0
    for first, lines in _read_documents(file, near):
        for token in _parse(lines):
            if len(token.keys) > depth and token.keys == tuple(keys[: len(token.keys)]):
                found = first + token.event.start_mark.line
                depth = len(token.keys)
    return found


def quote_line(place: Place) -> Place:
    """Return a place with the text of its line, or unchanged if that cannot be quoted safely.

    Do not quote a line that was rejected: a misspelt key no longer tells that its value is confidential.
    """
    if place.line:
        for first, lines in _read_documents(place.file, place.line):
            if quote := _conceal_line(lines, place.line - first):
                return structs.replace(place, quote=quote)
    return place


def _read_documents(file: str, line: int | None) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yield the number of the first line and the lines of each document, or only of the one that has a line."""
    lines = _LINE_BREAK.split(_read_again(file))
    starts = [number for number, text in enumerate(lines) if number == 0 or _SEPARATOR.match(text)]
    for start, end in zip(starts, [*starts[1:], len(lines)], strict=True):
        if line is None or start < line <= end:
            yield start + 1, tuple(lines[start:end])


def _read_again(file: str) -> str:
    if not is_regular_file(file):
        return ""
    text = b""
    with suppress(InvalidInput, UnicodeDecodeError):
        for chunk in read_chunks(file, Limits()):
            text += chunk
            if len(text) > FILE_BYTES_MAX:
                return ""
        return text.decode()
    return ""


@lru_cache(maxsize=16)
def _parse(lines: tuple[str, ...]) -> list[_Token]:
    events = yaml.parse("\n".join(lines), _LOADER)
    try:
        roots = (event for event in events if isinstance(event, yaml.CollectionStartEvent))
        return [token for root in roots for token in _walk(root, events, (), is_anchored=False)]
    except yaml.YAMLError, ValueError, RecursionError:
        return []


def _walk(event: Any, events: Iterator[Any], keys: Keys, *, is_anchored: bool) -> Iterator[_Token]:
    """Yield the tokens of the value that starts with an event. Raises ValueError for a key that is no text, as in a template."""
    is_anchored = is_anchored or bool(event.anchor)
    yield _Token(keys, event, is_key=False, is_anchored=is_anchored)
    if not isinstance(event, yaml.CollectionStartEvent):
        return
    for position in count():
        child = next(events)
        if isinstance(child, yaml.CollectionEndEvent):
            return
        if isinstance(event, yaml.SequenceStartEvent):
            yield from _walk(child, events, (*keys, position), is_anchored=is_anchored)
        elif isinstance(child, yaml.ScalarEvent):
            inner = keys if child.value == "<<" else (*keys, child.value)
            yield _Token(inner, child, is_key=True, is_anchored=is_anchored)
            yield from _walk(next(events), events, inner, is_anchored=is_anchored)
        else:
            raise ValueError("expected a text as key")


def _conceal_line(lines: tuple[str, ...], number: int) -> str:
    """Return a line up to its last token, with a placeholder for each confidential one."""
    line = lines[number]
    quote = ""
    end = 0
    for token in _parse(lines):
        first = token.event.start_mark
        last = token.event.end_mark
        if not (first.line <= number and (number, 0) < (last.line, last.column)):
            continue
        start = first.column if first.line == number else len(line) - len(line.lstrip())
        quote += line[end:start]
        end = last.column if last.line == number else len(line)
        quote += OMITTED if first.line != last.line or _is_confidential(token) else line[start:end]
        if len(quote) > QUOTE_LENGTH_MAX:
            return f"{quote[:QUOTE_LENGTH_MAX]}..."
    if quote and (rest := _PUNCTUATION.match(line, end)):
        quote += rest[0]
    return quote.rstrip()


def _is_confidential(token: _Token) -> bool:
    if getattr(token.event, "tag", None):  # A password that starts with ! is read as a tag.
        return True
    if not isinstance(token.event, yaml.ScalarEvent):
        return False
    text: str = token.event.value
    if token.is_key and _NAME.fullmatch(text):
        return False
    if token.is_anchored:  # An alias may use it in any field.
        return True
    return bool(conceal(text, token.keys) != text)
