"""Finds the few events of a log that match some patterns, for the timeline, which reads the logs a second time.

Like grep, it searches whole blocks, and finds the bounds and the number of a line only after a match. That is several times as
fast as to test each line. The verdict is decided by then, so what cannot be read again, such as a pipe, is skipped.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.ndjson import count_newlines, is_regular_file, read_chunks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import open_source, show_line


def find_matching_lines(path: str, patterns: Iterable[bytes], limits: Limits) -> Iterator[tuple[int, bytes]]:
    """Yield the line number and the JSON of each event that matches one of some patterns of RE2. Raises LimitReached.

    A pattern is fastest if it starts with a fixed text whose first character is rare, so not with a quotation mark.
    """
    import re2  # Ordinary logs need not wait for it.

    if not is_regular_file(path):
        return
    expressions = [re2.compile(pattern) for pattern in patterns]
    with suppress(InvalidInput, Incomplete):
        source = open_source(path, read_chunks(path, limits), ComponentLogs(), limits)
        if source is None:
            return
        number = 1
        for block in source.blocks:
            limits.check()
            show_line("drawing the timeline", path, number)
            counted = 0
            for start, end in sorted({bounds for expression in expressions for bounds in _find_lines(expression, block)}):
                number += count_newlines(block[counted:start])
                counted = start
                yield source.export.lines[number] if source.export else number, block[start:end]
            number += count_newlines(block[counted:])


def _find_lines(expression: Any, block: bytes) -> Iterator[tuple[int, int]]:
    """Yield the start and the end of each line with a match."""
    end = 0
    while match := expression.search(block, end):
        end = block.find(b"\n", match.end())
        if end < 0:
            end = len(block)
        yield block.rfind(b"\n", 0, match.start()) + 1, end
