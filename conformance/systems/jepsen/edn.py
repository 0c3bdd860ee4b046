"""A parser for EDN, the data notation of Clojure in which Jepsen writes histories (https://github.com/edn-format/edn).

An entry looks like `{:process 0, :type :invoke, :f :write, :value 3}`. All parsed values are hashable, so that they can be part
of a model's state. Each top-level value comes with its position, for the line numbers in messages.
"""

import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.conformance.histories.model import format_edn

MOST_NESTED = 100

_TOKEN = re.compile(
    r"""[\s,]+ | ;[^\n]* | (?P<string>"(?:[^"\\]|\\.)*") | (?P<open>\#?[\[({]) | (?P<close>[\])}])
    | (?P<tag>\#_|\#[A-Za-z][\w.*+!?$%&=<>/-]*) | (?P<char>\\(?:\w+|.)) | (?P<atom>[^\s,;"\[\](){}\\]+)""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPE = re.compile(r"\\(u[0-9A-Fa-f]{4}|.)", re.DOTALL)
_ESCAPED = {"t": "\t", "r": "\r", "n": "\n", "b": "\b", "f": "\f"}
_CLOSING = {"[": "]", "(": ")", "{": "}", "#{": "}", "#(": ")", "#[": "]"}
_OUTER_BRACKETS = ("[", "(")
"""Brackets around the values of a whole text."""
_NAMED = {"nil": None, "true": True, "false": False}
_NUMBER = re.compile(r"[+-]?\d+(?P<rest>(\.\d*)?([eE][+-]?\d+)?)[NM]?")


class Keyword(str):
    """A keyword, without its colon."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f":{self}"


class Symbol(str):
    """A symbol or a character, as it is written."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


class Set(tuple[Any, ...]):
    """A set, in the order in which it is written."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"#{{{' '.join(map(format_edn, self))}}}"


class Map(dict[Any, Any]):
    """A map, which may be a part of a state."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))

    def __repr__(self) -> str:
        return f"{{{', '.join(f'{format_edn(key)} {format_edn(value)}' for key, value in self.items())}}}"


class NotEdn(Exception):
    """The text is no EDN; the message says what was expected, `at` is the position."""

    def __init__(self, problem: str, at: int) -> None:
        super().__init__(problem)
        self.at = at


class _Open(NamedTuple):
    """A collection that is being read. `tags` are the unused tags before its next item: #_ discards it."""

    bracket: str
    at: int
    items: list[Any]
    tags: list[str]


def read(text: str) -> Iterator[tuple[int, Any]]:
    """Yield the top-level values of a text with their positions. The items of a top-level vector are yielded one by one.

    Vectors, lists and sets become tuples. Tags are ignored. Raises NotEdn.
    """
    stack: list[_Open] = [_Open("", 0, [], [])]
    at = 0
    while at < len(text):
        token = _TOKEN.match(text, at)
        if token is None:
            raise NotEdn(f"expected EDN, got {text[at : at + 20]!r}", at)
        kind = token.lastgroup
        start = at
        at = token.end()
        if kind is None:
            continue
        if kind == "open":
            if len(stack) > MOST_NESTED:
                raise NotEdn(f"expected at most {MOST_NESTED} nested collections", start)
            stack.append(_Open(token[0], start, [], []))
            continue
        if kind == "tag":
            stack[-1].tags.append(token[0])
            continue
        value: Any
        if kind == "close":
            closed = stack.pop()
            if _CLOSING.get(closed.bracket) != token[0]:
                raise NotEdn(f"expected {_CLOSING.get(closed.bracket, 'a value')}, got {token[0]}", start)
            if len(stack) == 1 and closed.bracket in _OUTER_BRACKETS:
                continue
            start = closed.at
            value = _build_collection(closed)
        else:
            value = _parse_atom(kind, token[0])
        if stack[-1].tags and stack[-1].tags.pop() == "#_":
            continue
        stack[-1].tags.clear()
        if len(stack) == 1 or (len(stack) == 2 and stack[1].bracket in _OUTER_BRACKETS):
            yield start, value
        else:
            stack[-1].items.append(value)
    if len(stack) > 1:
        raise NotEdn(f"expected {_CLOSING[stack[-1].bracket]} before the end of the file", stack[-1].at)


def _build_collection(closed: _Open) -> Any:
    if closed.bracket == "#{":
        return Set(closed.items)
    if closed.bracket != "{":
        return tuple(closed.items)
    keys = closed.items[::2]
    if len(closed.items) % 2:
        raise NotEdn("expected a value for each key of the map", closed.at)
    return Map(zip(keys, closed.items[1::2], strict=True))


def _parse_atom(kind: str, text: str) -> Any:
    if kind == "string":
        return _ESCAPE.sub(lambda found: _unescape(found[1]), text[1:-1]) if "\\" in text else text[1:-1]
    if text in _NAMED:
        return _NAMED[text]
    if text.startswith(":"):
        return Keyword(text[1:])
    if (number := _NUMBER.fullmatch(text)) and len(text) < 1000:
        return float(text.rstrip("MN")) if number["rest"] else int(text.rstrip("MN"))
    return Symbol(text)


def _unescape(code: str) -> str:
    return chr(int(code[1:], 16)) if len(code) == 5 else _ESCAPED.get(code, code)
