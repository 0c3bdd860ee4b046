"""Reads lines of a checked input again, for the diagnosis and the page. They may have confidential values."""

from collections.abc import Iterable, Iterator
from contextlib import suppress

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.ndjson import count_newlines, is_regular_file, read_blocks
from kubeproof.conformance.run.results.result import InvalidInput

COUNTED_BYTES_MAX = 1 << 20
OBJECT_LINES_MAX = 4000


def read_lines(path: str, wanted: set[int], limits: Limits) -> Iterator[tuple[int, str]]:
    """Yield the wanted lines of a file, until the time is up.

    Standard input and pipes cannot be read again, nor can a line that is a whole export.
    """
    if is_regular_file(path):
        with suppress(InvalidInput, LimitReached):
            for number, text in _select_lines(read_blocks(path), wanted, limits):
                yield number, text.decode(errors="replace").strip()


def count_lines(path: str) -> int | None:
    """Return the length of a file, unless reading it all would take noticeable time."""
    if not is_regular_file(path):
        return None
    text = b""
    try:
        for block in read_blocks(path):
            text += block
            if len(text) > COUNTED_BYTES_MAX:
                return None
    except InvalidInput:
        return None
    return count_newlines(text.rstrip()) + 1


def _select_lines(blocks: Iterable[bytes], wanted: set[int], limits: Limits) -> Iterator[tuple[int, bytes]]:
    """Yield the wanted lines with their numbers. A line that opens an indented JSON object comes with the rest of it."""
    first = 1
    last = max(wanted)
    for block in blocks:
        end = first + count_newlines(block) + (not block.endswith(b"\n"))
        if numbers := [number for number in wanted if first <= number < end]:
            lines = block.split(b"\n")
            for number in numbers:
                yield number, _complete_object(*lines[number - first : number - first + OBJECT_LINES_MAX])
        if end > last:
            return
        limits.check_time()
        first = end


def _complete_object(line: bytes, *following: bytes) -> bytes:
    if line.strip() != b"{":
        return line
    closing = line.replace(b"{", b"}").rstrip()  # The closing brace has the indentation of the opening one.
    count = next((at for at, later in enumerate(following, 1) if later.startswith(closing)), 0)
    return b"\n".join([line, *following[:count]])
