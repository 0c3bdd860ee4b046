"""Derives and applies edits. Each counts the lines of the file as it is in the working tree, so they can be combined."""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from difflib import SequenceMatcher
from itertools import takewhile
from operator import eq
from pathlib import Path

from kubeproof.conformance.run.results.details.evidence import Edit

FILE_BYTES_MAX = 2 << 20

Edits = tuple[Edit, ...]


def read_editable(file: Path) -> str | None:
    """Return a text with its own line breaks. An absent file is empty, and one that cannot be edited gives None."""
    if not os.path.lexists(file):
        return ""
    with suppress(OSError, UnicodeDecodeError):
        if file.is_file() and not file.is_symlink() and file.stat().st_size <= FILE_BYTES_MAX:
            return file.read_bytes().decode()
    return None


def split_lines(text: str) -> list[str]:
    """Return the lines as git counts them, with their ends."""
    return re.findall(r"[^\n]*\n|[^\n]+", text)


def derive_edits(file: str, text: str, wanted: str) -> Iterator[Edit]:
    """Yield small edits that turn a text into another. Neighbouring fields that only get other values have one each."""
    old = split_lines(text)
    new = split_lines(wanted)
    # Matching takes quadratic time, and most of a large file stays.
    head = _count_equal(old, new)
    tail = _count_equal(reversed(old[head:]), reversed(new[head:]))
    old = old[head : len(old) - tail]
    new = new[head : len(new) - tail]
    for change, start, end, first, last in SequenceMatcher(None, old, new).get_opcodes():
        if change != "equal":
            yield from _split_by_field(file, head + start + 1, old[start:end], new[first:last])


def _count_equal(old: Iterable[str], new: Iterable[str]) -> int:
    return sum(takewhile(bool, map(eq, old, new)))


def _split_by_field(file: str, line: int, old: Sequence[str], new: Sequence[str]) -> Iterator[Edit]:
    old_keys = [text.partition(":")[0] for text in old]
    new_keys = [text.partition(":")[0] for text in new]
    for change, start, end, first, last in SequenceMatcher(None, old_keys, new_keys).get_opcodes():
        if change == "equal":
            yield from (Edit(file, line + at, 1, text) for at, text in enumerate(new[first:last], start) if text != old[at])
        else:
            yield Edit(file, line + start, end - start, "".join(new[first:last]))


def apply_edits(text: str, edits: Iterable[Edit]) -> str:
    """Return a text after edits that do not overlap."""
    lines = split_lines(text)
    for edit in sorted(edits, reverse=True):
        lines[edit.line - 1 : edit.line - 1 + edit.removed] = [edit.text]
    return "".join(lines)


def group_by_file(edits: Iterable[Edit]) -> dict[str, list[Edit]]:
    """Return the distinct edits of each file, from top to bottom."""
    groups: dict[str, list[Edit]] = {}
    for edit in sorted({*edits}):
        groups.setdefault(edit.file, []).append(edit)
    return groups


def overlaps(edit: Edit, others: Iterable[Edit]) -> bool:
    """Return whether a different edit changes the same lines."""
    rivals = [other for other in others if other.file == edit.file and other != edit]
    return any(edit.line < other.line + other.removed and other.line < edit.line + edit.removed for other in rivals)
