"""A recording whose requests are sent again."""

from __future__ import annotations

from typing import Any, Literal, NamedTuple

import msgspec
from msgspec import Struct, field

from kubeproof.conformance.run.ndjson import LineDecoder, first_line, read_blocks
from kubeproof.conformance.run.verdict import InvalidInput

ANSWERS = ("code", "answer", "message", "warnings")
"""The fields of a line that come from the server."""


class Header(Struct):
    """The fields of the first line that matter here."""

    format: Literal["kubernetes-answers"]
    version: Literal[1]
    of: Literal["api"]
    namespace: str


class Step(Struct):
    """A request, or the end of a watch. `i` is its number."""

    i: int
    method: str = ""
    path: str = ""
    headers: dict[str, str] = {}
    body: Any = None
    open_: str = field(name="open", default="")
    close: str = ""


class Line(NamedTuple):
    """`shown` are the fields of the line that do not come from the server."""

    number: int
    step: Step
    shown: dict[str, Any]


class Story(NamedTuple):
    """`header` is the first line. Names begin with that of the namespace, so that another one makes other names."""

    namespace: str
    header: dict[str, Any]
    lines: list[Line]


def read_story(path: str) -> Story:
    """Read a file, also a compressed one. Raises InvalidInput."""
    number, text, blocks = first_line(read_blocks(path))
    header = LineDecoder[Header](path, Header).decode_line(text, number)
    assert header is not None
    lines: list[Line] = []
    for block in blocks:
        decoder = LineDecoder[dict[str, Any]](path, dict[str, Any], number + 1 + len(lines))
        for first, objects in decoder.decode(block):
            lines += [_line(path, line, each) for line, each in enumerate(objects, first) if each is not None]
    return Story(header.namespace, msgspec.json.decode(text), lines)


def _line(path: str, number: int, value: dict[str, Any]) -> Line:
    for name, what in (("restart", "is restarted"), ("compact", "compacts its store")):
        if name in value:
            raise InvalidInput(path, number, f"cannot be recorded: the server {what} here, which clients cannot request")
    try:
        step = msgspec.convert(value, Step)
    except msgspec.ValidationError as error:
        raise InvalidInput(path, number, str(error)) from None
    if not step.method and not step.close:
        raise InvalidInput(path, number, "expected method or close")
    return Line(number, step, {name: each for name, each in value.items() if name not in ANSWERS})
