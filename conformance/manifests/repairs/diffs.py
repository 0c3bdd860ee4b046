"""Writes edits as one diff for `git apply`.

Git needs the replaced lines and one line of context. If one of these is confidential, the file gets a binary patch instead, which
refers to the old text only by positions (gitformat-pack, "Deltified representation").
"""

import json
import os
import zlib
from base64 import b85encode
from collections.abc import Iterable, Iterator, Sequence
from difflib import unified_diff
from hashlib import sha1
from itertools import accumulate
from pathlib import Path
from string import ascii_lowercase, ascii_uppercase

from kubeproof.conformance.manifests.repairs.edits import apply_edits, group_by_file, read_editable, split_lines
from kubeproof.conformance.manifests.repairs.secrecy import list_confidential_lines
from kubeproof.conformance.run.results.details.evidence import Edit

CONTEXTS = (3, 1)
LENGTHS = ascii_uppercase + ascii_lowercase
"""The first character of a line of a binary patch tells the number of its bytes."""
INSERTION_MAX = 127
COPY = b"\xff"
"""The instruction that is followed by an offset of four bytes, and a size of three."""


def format_diff(edits: Iterable[Edit], root: Path) -> str:
    """Return the diff, with paths from the root of the repository. A file of which nothing remains is deleted."""
    return "".join(line for file, own in group_by_file(edits).items() for line in _format_file(file, own, root))


def _format_file(file: str, edits: Sequence[Edit], root: Path) -> Iterator[str]:
    old = read_editable(Path(file)) or ""
    new = apply_edits(old, edits)
    before, after = (_quote(f"{side}/{os.path.relpath(file, root)}") for side in "ab")
    yield f"diff --git {before} {after}\n"
    if not os.path.exists(file):
        before = "/dev/null"
        yield "new file mode 100644\n"
    elif not new:
        after = "/dev/null"
        yield "deleted file mode 100644\n"
    confidential = list_confidential_lines(file, old)
    for context in CONTEXTS:
        lines = [*unified_diff(split_lines(old), split_lines(new), before, after, n=context)]
        if confidential.isdisjoint(line[1:] for line in lines):
            yield from (line if line.endswith("\n") else f"{line}\n\\ No newline at end of file\n" for line in lines)
            return
    yield f"index {_name_blob(old)}..{_name_blob(new)}\nGIT binary patch\n"
    yield from _format_binary("delta", b"".join(_encode_delta(old, new, edits))) if new else _format_binary("literal", b"")


def _quote(path: str) -> str:
    quoted = json.dumps(path, ensure_ascii=False)
    return quoted if " " in path or quoted[1:-1] != path else path


def _name_blob(text: str) -> str:
    if not text:
        return "0" * 40
    data = text.encode()
    return sha1(b"blob %d\0%b" % (len(data), data), usedforsecurity=False).hexdigest()


def _format_binary(method: str, data: bytes) -> Iterator[str]:
    yield f"{method} {len(data)}\n"
    for part in _cut(zlib.compress(data), len(LENGTHS)):
        yield f"{LENGTHS[len(part) - 1]}{b85encode(part, pad=True).decode()}\n"
    yield "\n"


def _encode_delta(old: str, new: str, edits: Sequence[Edit]) -> Iterator[bytes]:
    starts = [*accumulate((len(line.encode()) for line in split_lines(old)), initial=0)]
    yield _encode_size(starts[-1])
    yield _encode_size(len(new.encode()))
    position = 0
    for edit in edits:
        yield _encode_copy(position, starts[edit.line - 1])
        yield from (bytes([len(part)]) + part for part in _cut(edit.text.encode(), INSERTION_MAX))
        position = starts[edit.line - 1 + edit.removed]
    yield _encode_copy(position, starts[-1])


def _encode_copy(start: int, end: int) -> bytes:
    return COPY + start.to_bytes(4, "little") + (end - start).to_bytes(3, "little") if end > start else b""


def _encode_size(size: int) -> bytes:
    rest, digit = divmod(size, 128)
    return bytes([128 + digit]) + _encode_size(rest) if rest else bytes([digit])


def _cut(data: bytes, size: int) -> list[bytes]:
    return [data[start : start + size] for start in range(0, len(data), size)]
