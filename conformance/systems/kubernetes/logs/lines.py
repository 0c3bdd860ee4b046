"""Decodes the lines of a file, which may have other text before or between them."""

from __future__ import annotations

from collections.abc import Callable
from io import BytesIO
from typing import Any, Final

import msgspec

from kubeproof.conformance.run.log_lines import views
from kubeproof.conformance.run.ndjson import LineDecoder

ERRORS = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
TRUNCATED = "Input data was truncated"
"""What msgspec says of a line that ends early."""
CUT: Final = object()
"""Stands for a line that is only a piece of an event, as after a crash, or where a log was cut by size."""


class Lines:
    """`number` is that of the next line, `events` counts those that are not empty, and `cut` are those that are incomplete.

    Most lines are events as they are, so that only a line that cannot be decoded is looked at more closely.
    """

    def __init__(self, path: str, reader: Any) -> None:
        self._decode: Callable[[bytes], Any] = reader.decode
        self._is_skipped: Callable[[bytes], object] = getattr(reader, "is_skipped", b"".__eq__)
        self._explained = LineDecoder[Any](path, reader.type)
        self.number = 1
        self.events = 0
        self.cut: list[int] = []

    def decoded(self, block: bytes) -> list[Any]:
        """One value for each line; None for those without an event. Raises InvalidInput."""
        lines = BytesIO(block).readlines()  # several times as fast as to split the block
        try:
            decode, is_skipped = self._decode, self._is_skipped
            decoded = [None if line == b"\n" or is_skipped(line) else decode(line) for line in lines]
        except ERRORS:
            decoded = [self._cleaned(line, number) for number, line in enumerate(lines, self.number)]
        self.number += len(lines)
        self.events += len(lines) - lines.count(b"\n")
        return decoded

    def _cleaned(self, line: bytes, number: int) -> Any:
        """Decode the object in a line that has something else before it."""
        text = next((text for text, _ in views(line.removesuffix(b"\n"))), b"").strip()
        try:
            return self._decode(text) if text else None
        except ERRORS as error:
            if not line.endswith(b"\n") or not text.startswith(b"{") or str(error) == TRUNCATED:
                self.cut.append(number)
                return CUT
            return self._explained.decode_line(text, number)
