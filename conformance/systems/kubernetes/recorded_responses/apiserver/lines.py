"""Reads a recording in the format `kubernetes-answers`: an NDJSON header, then one line for each request.

The checkers of `kubeproof check` pass in the types of their header and lines. The header may state the number of requests, so
that a truncated file is rejected instead of passing with fewer checks.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Literal

from msgspec import Struct

from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.ndjson import LineDecoder, split_first_line
from kubeproof.conformance.run.results.result import InvalidInput

_OF_HEADERS = ("format", "of", "kubernetes", "recordings", "about", "theme", "name")
_OF_LINES = ("warnings", "note")
"""These keys only describe a recording."""


class Header(Struct):
    """The first line. `requests` is the number of lines that follow, if it is known."""

    version: Literal[1]
    requests: int | None = None


class LineReader[AnyHeader: Header]:
    """Decodes the lines after the header into objects of a given type."""

    def __init__(self, path: str, blocks: Iterator[bytes], type_: type, header: type[AnyHeader]) -> None:
        number, line, self._blocks = split_first_line(blocks)
        KeyScanner(Schema(header, others=_OF_HEADERS)).scan_lines(path, number, line)
        found = LineDecoder[AnyHeader](path, header).decode_line(line, number)
        assert found is not None
        self._path = path
        self._expected = found.requests
        self.header = found
        self._lines = LineDecoder[Any](path, type_, number + 1)
        self._keys = KeyScanner(Schema(type_, others=_OF_LINES))

    def blocks(self) -> Iterator[tuple[int, Sequence[Any]]]:
        """Yield batches of objects, each with the number of its first line. Raises InvalidInput if the file is truncated."""
        count = 0
        try:
            for block in self._blocks:
                self._keys.scan_lines(self._path, self._lines.line, block)
                for first, objects in self._lines.decode(block):
                    count += sum(decoded is not None for decoded in objects)
                    yield first, objects
        except Incomplete:
            raise InvalidInput(self._path, self._lines.line, "expected a whole line, got one that is cut off") from None
        if self._expected is not None and count < self._expected:
            problem = f"expected {self._expected} requests, the trace ends after {count}"
            raise InvalidInput(self._path, self._lines.line, problem)
