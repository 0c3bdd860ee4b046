"""Detects the container format of an ordinary log, and splits the file into records.

Users bring whatever their collector exports: plain lines, a JSON document, CSV, the multi-line entries of `journalctl -o
verbose`, or the YAML of `gcloud logging read`. `find_records` tells these apart by the first lines, and yields each record as
text or as flat fields for reader.py. For speed it skips nearly all records that have no keyword of messages.py.
"""

import csv
import re
from collections.abc import Callable, Iterable, Iterator
from itertools import chain

from kubeproof.conformance.run.reading.ndjson import count_newlines
from kubeproof.conformance.systems.kubernetes.logs.readers.components.documents import Document, Record
from kubeproof.conformance.systems.kubernetes.logs.readers.components.fields import Fields, decode_object, find_layout, flatten
from kubeproof.conformance.systems.kubernetes.logs.readers.components.headings import Heading, begins_with_heading, find_headings
from kubeproof.conformance.systems.kubernetes.logs.readers.components.levels import OF_FAILURE, find_marked_errors
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import find_keywords, has_keyword

Blocks = Iterable[tuple[int, bytes]]
"""Whole lines, with the number of the first."""

DETECTION_LINES = 20
"""The format of a file is detected from this many lines, since a prompt or a title may come first."""
LONGEST_ENTRY = 1000
"""No record of journalctl or gcloud has more lines."""
LONGEST_STACK = 200
"""Go prints at most 100 frames of a stack, each in two lines."""

LAST_LINES = 20
"""A failure below the level of an error is only looked for in so many lines at the end."""

_TIME = re.compile(rb'\d:\d\d:\d\d|"ts": ?\d')
_OPENS_JSON = re.compile(rb'(?:\[ ?)?[\[{]|\[? ?\{ ?"[^"]{1,64}": ?[\[{]{1,2}|\[ ?\{ ?"[^{}]{1,1024},')
_HAS_RECORDS = re.compile(rb'^\[ ?[\[{"]|": ?\[ ?[\[{]|\} ?\{ ?"')
_COLUMN = re.compile(r"[^\W\d][\w .@/\[\]()-]{0,127}|@[\w.]{1,127}|")
_JOURNAL_START = re.compile(r"__CURSOR=|\S{1,8} \d{4}-\d\d-\d\d \S{8,15} \S{1,8} \[s=")
_BREAK = re.compile(rb"\0+|\r")
_WITH_ZONE = (b'time="2', b'"ts":"2', b"\n20")
"""How logrus, etcd and zap's console start a time, which has a zone."""
_OF_THE_RUNTIME = (b"panic: ", b"fatal error: ", b"Error: ")


def find_records(chunks: Iterable[bytes]) -> Iterator[Record | tuple[int, Heading]]:
    """Yield the records and the headings of a file, whose chunks end with a line."""
    blocks = _number_lines(chunks)
    first = next(blocks, (1, b""))
    beginning = [line.rstrip() for line in first[1].lstrip().split(b"\n", DETECTION_LINES)[:DETECTION_LINES]]
    blocks = chain([first], blocks)
    title = next((line for line in beginning if not line.startswith(b"sep=")), b"").decode(errors="replace")  # a line for Excel
    if any(_OPENS_JSON.fullmatch(line) for line in beginning):
        return _read_json(blocks)
    if any(_JOURNAL_START.match(line.decode(errors="replace")) for line in beginning[:2]):
        return _read_entries(blocks, _JOURNAL_START.match, _decode_journal)
    if title == "---" and b"\ninsertId: " in first[1]:
        return _read_entries(blocks, "---".__eq__, _decode_yaml)
    for delimiter in ",;\t":
        if columns := _read_columns(title, delimiter):
            return _read_table(blocks, columns, delimiter)
    return read_lines(blocks, has_headings=begins_with_heading(beginning))


def _number_lines(chunks: Iterable[bytes]) -> Iterator[tuple[int, bytes]]:
    number = 1
    for chunk in chunks:
        if not chunk.isspace():
            yield number, chunk
        number += count_newlines(chunk)


def _split_lines(blocks: Blocks) -> Iterator[tuple[int, str]]:
    for first, block in blocks:
        yield from enumerate(block.decode(errors="replace").removesuffix("\n").split("\n"), first)


def read_lines(blocks: Blocks, *, has_headings: bool) -> Iterator[Record | tuple[int, Heading]]:
    """Yield the lines with keywords or errors, and a few others for their times."""
    for number, block in blocks:
        line_starts = find_keywords(block) | find_marked_errors(block) | _find_ends(block) | {*_find_last_warnings(block)}
        for start in [*line_starts]:
            if block.startswith(_OF_THE_RUNTIME, start):  # Go prints no time, so the last one before it counts.
                line_starts.add(_find_dated_line(block, start))
        line_starts.update(block.rfind(b"\n", 0, at + 1) + 1 for sign in _WITH_ZONE if (at := block.find(sign)) >= 0)
        headings = dict(find_headings(block)) if has_headings else {}
        counted = 0
        for start in sorted({*line_starts, *headings}):
            number += count_newlines(block[counted:start])
            counted = start
            end = block.find(b"\n", start)
            if start in headings:
                yield number, headings[start]
            else:
                yield from _read_line(number, (block[start:] if end < 0 else block[start:end]).rstrip())


def _find_ends(block: bytes) -> set[int]:
    """Return where the first and the last line with a time start. They tell which period a log covers."""
    first = _TIME.search(block)
    if first is None:
        return set()
    return {block.rfind(b"\n", 0, first.start()) + 1, _find_dated_line(block, len(block))} - {len(block)}


def _find_last_warnings(block: bytes) -> Iterator[int]:
    """Yield where those of the last lines start whose words tell of a failure."""
    end = len(block)
    for _ in range(LAST_LINES):
        start = block.rfind(b"\n", 0, max(0, end - 1)) + 1
        if _TIME.search(block, start, end) and OF_FAILURE.search(block[start:end].decode(errors="replace")):
            yield start
        end = start


def _find_dated_line(block: bytes, position: int) -> int:
    """Return where the last line with a time starts before a position, or else that position."""
    end = position
    for _ in range(LONGEST_STACK):
        start = block.rfind(b"\n", 0, max(0, end - 1)) + 1
        if _TIME.search(block, start, end):
            return start
        if not start or block.startswith(_OF_THE_RUNTIME, start):
            break
        end = start
    return position


def _read_line(number: int, line: bytes) -> Iterator[Record]:
    if b"\0" in line or b"\r" in line:  # After a loss of power, zeros stand for the lines that were not written.
        for piece in _BREAK.split(line):
            yield from _read_line(number, piece)
    elif line.startswith((b"{", b"[")) and (b"[" in line or line.rfind(b"{") > 0) and _HAS_RECORDS.search(line):
        document = Document()
        yield from document.take(number, line, has_keyword=True)
        yield from document.end()
    elif b"auditID" not in line:
        yield number, line.decode(errors="replace")


def _read_json(blocks: Blocks) -> Iterator[Record]:
    document = Document()
    for first, block in blocks:
        keyword_lines = find_keywords(block) | find_marked_errors(block)
        offset = 0
        for number, line in enumerate(block.removesuffix(b"\n").split(b"\n"), first):
            yield from document.take(number, line, has_keyword=offset in keyword_lines and b"auditID" not in line)
            offset += len(line) + 1
    yield from document.end()


def _read_entries(blocks: Blocks, is_start: Callable[[str], object], decode: Callable[[list[str]], Fields]) -> Iterator[Record]:
    """Yield the records of a format with multi-line entries. The lines of one that cannot be decoded are yielded one by one."""
    for first, lines in _group_lines(blocks, is_start):
        if has_keyword(" ".join(line.strip() for line in lines)):  # YAML folds long texts.
            fields = decode(lines) if is_start(lines[0]) else {}
            if fields:
                yield first, fields
            else:
                yield from enumerate(lines, first)


def _group_lines(blocks: Blocks, is_start: Callable[[str], object]) -> Iterator[tuple[int, list[str]]]:
    first = 1
    lines: list[str] = []
    for number, line in _split_lines(blocks):
        if not lines or is_start(line.rstrip()) or len(lines) == LONGEST_ENTRY:
            yield first, lines
            first = number
            lines = []
        lines.append(line.rstrip())
    yield first, lines


def _decode_journal(lines: list[str]) -> Fields:
    """Decode an entry of `journalctl -o verbose` or `-o export`. The latter writes a message with control codes as binary."""
    fields = {name: value for name, _, value in (line.strip().partition("=") for line in lines)}
    return {"time": lines[0].partition(" ")[2], **fields} if "MESSAGE" in fields else {}


def _decode_yaml(lines: list[str]) -> Fields:
    """Decode an entry as `gcloud logging read` prints it by default."""
    import yaml  # Other logs need not wait for the import.

    try:
        if not any(isinstance(token, yaml.AliasToken) for token in yaml.scan("\n".join(lines))):
            entry = yaml.load("\n".join(lines), yaml.BaseLoader)
            return flatten(entry) if isinstance(entry, dict) else {}
    except yaml.YAMLError, RecursionError:
        pass
    return {}


def _read_columns(title: str, delimiter: str) -> list[str]:
    """Return the names of the columns, if a line has nothing else, and one of them is known for messages."""
    names = [name.strip().strip('"') for name in title.split(delimiter)]
    is_title = len(names) > 1 and all(map(_COLUMN.fullmatch, names)) and find_layout(tuple(names)).texts
    return names if is_title else []


def _read_table(blocks: Blocks, columns: list[str], delimiter: str) -> Iterator[Record]:
    """Yield the rows of a CSV file. The lines of a row that does not fit the columns are yielded one by one."""
    taken: list[tuple[int, str]] = []

    def take_lines() -> Iterator[str]:
        for number, line in _split_lines(blocks):
            taken.append((number, line))
            yield f"{line}\n"

    rows = csv.reader(take_lines(), delimiter=delimiter, strict=True)
    while True:
        try:
            cells = next(rows)
        except StopIteration:
            return
        except csv.Error:
            cells = []
        if len(cells) != len(columns):
            yield from (line for line in taken if has_keyword(line[1]))
        elif has_keyword(" ".join(cells)):
            yield taken[0][0], flatten({name: _decode_cell(name, cell) for name, cell in zip(columns, cells, strict=True)})
        taken.clear()


def _decode_cell(column: str, cell: str) -> object:
    """Return a cell's text, or its object if it has JSON outside the message column, as Grafana has for the labels."""
    is_labels = cell.startswith("{") and not find_layout((column,)).texts
    return (decode_object(cell) or cell) if is_labels else cell
