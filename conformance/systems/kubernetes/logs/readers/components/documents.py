"""A streaming JSON parser that finds the log records in a collector's export, such as a response of Loki or CloudWatch.

Such a file is one large JSON document whose shape depends on the product. Instead of knowing each shape, this parser takes
every element of an array for a possible record. It yields those that contain a keyword of messages.py, as flat fields with
their line numbers. records.py feeds it line by line, and a truncated file still yields its records.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.readers.components.fields import Fields, flatten, is_attribute

Record = tuple[int, str | Fields]
"""The line at which a record starts, and its text or its fields."""

MAX_DEPTH = 32
MAX_KEPT_ELEMENTS = 256
"""An array keeps this many elements that are no records, such as the names of columns, and all bytes of a message."""

_TOKEN = re.compile(rb'"(?:[^"\\]++|\\.)*+"?|[{}\[\]]|[^\s"{}\[\],:]+')
_BRACKETS = frozenset({b"{", b"}", b"[", b"]"})


@dataclass(slots=True)
class _OpenValue:
    """An object or an array whose end is still to come. `name` is that of the field whose value comes next."""

    value: dict[str, Any] | list[Any]
    line: int
    name: str | None = None
    has_keyword: bool = False


class Document:
    """Takes the lines of a file. A record is an element of an array, or an outermost value.

    It also gets the fields that precede it in the objects around it, where Loki and CloudWatch name the stream.
    """

    def __init__(self) -> None:
        self._open: list[_OpenValue] = []

    def take(self, number: int, line: bytes, *, has_keyword: bool) -> Iterator[Record]:
        """Yield the records that end in this line and may have a message. A line that is no JSON is a record itself."""
        tokens = _tokenize(line) if self._open or line.lstrip().startswith((b"{", b"[")) else None
        if tokens is None or len(self._open) > MAX_DEPTH:
            yield from self.end()
            if has_keyword:
                yield number, line.decode(errors="replace").rstrip()
            return
        for token in tokens:
            if token in (b"{", b"["):
                self._open.append(_OpenValue({} if token == b"{" else [], number))
            elif not self._open:
                continue
            elif isinstance(token, bytes):
                yield from self._close()
            elif len(self._open) == 1 and isinstance(self._open[0].value, list):
                if has_keyword:
                    yield number, str(token)
            else:
                self._add(token, has_keyword=has_keyword)

    def end(self) -> Iterator[Record]:
        """Yield the records that a truncated file has left open."""
        while self._open:
            yield from self._close()

    def _add(self, value: Any, *, has_keyword: bool) -> None:
        parent = self._open[-1]
        parent.has_keyword |= has_keyword
        if isinstance(parent.value, list):
            if has_keyword or len(parent.value) < MAX_KEPT_ELEMENTS or isinstance(value, int):
                parent.value.append(value)
        elif parent.name is None:
            parent.name = str(value)
        else:
            parent.value[parent.name] = value
            parent.name = None

    def _close(self) -> Iterator[Record]:
        closed = self._open.pop()
        is_field = _is_pair(closed.value) or is_attribute(closed.value)
        is_record = not self._open or (isinstance(self._open[-1].value, list) and not is_field)
        if is_record and closed.has_keyword and len(self._open) <= MAX_DEPTH:
            yield closed.line, self._complete(closed.value)
        elif self._open:
            self._add(closed.value, has_keyword=closed.has_keyword)

    def _complete(self, value: dict[str, Any] | list[Any]) -> Fields:
        """Return a record's fields, with those of the objects around it. A row of a table gets the names of its columns."""
        around = {name: field for parent in self._open if isinstance(parent.value, dict) for name, field in parent.value.items()}
        if isinstance(value, dict):
            return flatten(around | value)
        if all(map(_is_pair, value)):  # CloudWatch Logs Insights
            return flatten(around | {str(pair["field"]): pair["value"] for pair in value})
        columns = around.get("columns") or around.get("fields")  # Azure's Log Analytics, Elasticsearch's SQL, Splunk
        if isinstance(columns, list) and len(columns) == len(value):
            names = [str(column.get("name") if isinstance(column, dict) else column) for column in columns]
            return flatten(dict(zip(names, value, strict=True)))
        # Without names, the longest cell is the message, and the others are its header.
        cells = sorted((str(cell) for cell in value if isinstance(cell, str | int | float)), key=len)
        return flatten(around | {"line": "\t".join(cells)})


def _tokenize(line: bytes) -> list[Any] | None:
    """Return a line's brackets as bytes and its other values decoded, or None if it is not JSON."""
    try:
        return [token if token in _BRACKETS else msgspec.json.decode(token) for token in _TOKEN.findall(line)]
    except ValueError:
        return None


def _is_pair(value: object) -> bool:
    return isinstance(value, dict) and value.keys() == {"field", "value"}
