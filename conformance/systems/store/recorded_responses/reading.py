"""Reads and validates the files with recorded responses of real etcd servers (format `etcd-answers`).

There are four kinds:

- A trace `NAME.ndjson.gz` has a header, and then one *exchange* per line: a request to one server, with its response.
- An *overlay* `NAME.vNN.overlay.ndjson` has only the lines in which another version of etcd responded differently to the same
  requests. The other lines are read from the trace in the same folder.
- A trace of watches has one *step* of the recorder per line, with the watch responses that followed it.
- A file of *cases* has one short test per line, each on a new server.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.ndjson import LineDecoder, read_blocks, split_first_line
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.store.recorded_responses.recorded import AnyExchange, Case, FirstLine, Recording, Step
from kubeproof.impl.store import Version

_OVERLAY = re.compile(r"(.+)\.v\d+\.overlay\.ndjson(\.gz)?")
_UNRELEASED = re.compile(r"(\d+)\.(\d+)\.0-alpha\.")
"""The main branch has the version of the next release line."""
_RELEASE_LINES = {str(version): version for version in Version}


class Overlaid(NamedTuple):
    """An exchange that an overlay does not change, with its location in the underlying trace."""

    exchange: AnyExchange
    file: str
    line: int


Event = AnyExchange | Overlaid | Step | Case
Block = tuple[int, Sequence[Event | None]]


class AnswersReader:
    """Reads a file's exchanges or cases. `recording` is its first line; None for cases."""

    def __init__(self, path: str, blocks: Iterator[bytes], limits: Limits) -> None:
        self._path = path
        self._limits = limits
        self.recording, self._blocks = _read_header(path, blocks)

    def blocks(self) -> Iterator[Block]:
        """Read blocks: the number of the first line, and the event of each line (None: a blank line)."""
        if self.recording is None:
            cases = LineDecoder[Event](self._path, Case)
            for block in self._blocks:
                yield from cases.decode(block)
            return
        overlay = _OVERLAY.fullmatch(Path(self._path).name)
        if self.recording.operations is None:
            steps = LineDecoder[Step](self._path, Step, line=2)
            yield from _read_numbered(steps, self._blocks, "steps", self.recording.steps)
        elif overlay is None:
            yield from _read_exchanges(self._path, self.recording, self._blocks)
        else:
            yield from self._merge_overlay(self._find_base(overlay[1]))

    def _find_base(self, name: str) -> Path:
        """Find the trace that an overlay belongs to, in the same folder."""
        for ending in (".ndjson.gz", ".ndjson"):
            base = Path(self._path).with_name(name + ending)
            if base.exists():
                return base
        raise InvalidInput(self._path, None, f"expected the trace {name}.ndjson.gz in the overlay's folder")

    def _merge_overlay(self, base: Path) -> Iterator[Block]:
        """Read the trace with the overlay's exchanges substituted, one exchange per block."""
        replacements = self._read_overlay()
        recording, blocks = _read_header(str(base), read_blocks(str(base), self._limits))
        assert self.recording is not None
        if recording is None or (recording.name, recording.operations) != (self.recording.name, self.recording.operations):
            raise InvalidInput(self._path, 1, f"meta.name, meta.operations: expected those of {base.name}")
        for first, exchanges in _read_exchanges(str(base), recording, blocks):
            for line, exchange in enumerate(exchanges, first):
                if exchange is None:
                    continue
                overlay_line, replacement = replacements.pop(exchange.i, (0, None))
                if replacement is None:
                    yield line, [Overlaid(exchange, str(base), line)]
                elif type(replacement) is not type(exchange) or replacement.req != exchange.req:
                    raise InvalidInput(self._path, overlay_line, f"req: expected the request with this number in {base.name}")
                else:
                    yield overlay_line, [replacement]
        for number, (line, _) in replacements.items():
            raise InvalidInput(self._path, line, f"i: expected the number of a request in {base.name}, got {number}")

    def _read_overlay(self) -> dict[int | None, tuple[int, AnyExchange]]:
        """Read the overlay's lines, by the number of the request."""
        replacements: dict[int | None, tuple[int, AnyExchange]] = {}
        for first, exchanges in _decode_blocks(LineDecoder[AnyExchange](self._path, AnyExchange, line=2), self._blocks):
            for line, exchange in enumerate(exchanges, first):
                if exchange is None:
                    continue
                if exchange.i in replacements:
                    raise InvalidInput(self._path, line, f"i: expected each number once, got {exchange.i} again")
                replacements[exchange.i] = line, exchange
        return replacements


def parse_release_line(server: str) -> Version | None:
    """Return the release line of a server's version, or None if it is unknown. The main branch counts as the latest line."""
    unreleased = _UNRELEASED.match(server)
    is_main = server.split(maxsplit=1)[:1] == ["main"]
    if is_main or (unreleased and int(unreleased[1]) * 100 + int(unreleased[2]) > max(Version)):
        return max(Version)
    return _RELEASE_LINES.get(".".join(server.split(".")[:2]))


def _read_header(path: str, blocks: Iterator[bytes]) -> tuple[Recording | None, Iterable[bytes]]:
    """Return the header (None if the first line is a case already), and the lines to check."""
    line, head, rest = split_first_line(blocks)
    before = b"\n" * (line - 1)
    if _is_case(head):
        return None, chain((before + head + b"\n",), rest)
    first = LineDecoder[FirstLine](path, FirstLine).decode_line(head, line)
    if first is None:
        raise InvalidInput(path, 1, 'expected {"meta":{...}} or a case, got an empty file')
    recording = first.meta
    if recording.operations is None and recording.steps is None:
        raise InvalidInput(path, 1, "meta: expected operations (of requests) or steps (of watches), got neither")
    if parse_release_line(recording.server) is None:
        known = ", ".join(_RELEASE_LINES)
        raise InvalidInput(path, 1, f"meta.server: expected a version of {known}, got {recording.server[:40]!r}")
    return recording, chain((before,), rest) if before else rest


class _CaseMark(msgspec.Struct):
    """Recognises a case, also an invalid one."""

    case: msgspec.Raw


def _is_case(line: bytes) -> bool:
    try:
        msgspec.json.decode(line, type=_CaseMark)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return False
    return True


def _decode_blocks[Numbered: AnyExchange | Step](
    decoder: LineDecoder[Numbered], blocks: Iterable[bytes]
) -> Iterator[tuple[int, list[Numbered | None]]]:
    for block in blocks:
        yield from decoder.decode(block)


def _read_exchanges(path: str, recording: Recording, blocks: Iterable[bytes]) -> Iterator[tuple[int, list[AnyExchange | None]]]:
    return _read_numbered(LineDecoder[AnyExchange](path, AnyExchange, line=2), blocks, "operations", recording.operations)


def _read_numbered[Numbered: AnyExchange | Step](
    decoder: LineDecoder[Numbered], blocks: Iterable[bytes], name: str, expected: int | None
) -> Iterator[tuple[int, list[Numbered | None]]]:
    """Yield the events of a trace, which must be numbered from 0. Raises Incomplete if there are fewer than `expected`."""
    count = 0
    try:
        for first, events in _decode_blocks(decoder, blocks):
            for line, event in enumerate(events, first):
                if event is None:
                    continue
                if event.i != count:
                    yield first, events[: line - first]
                    raise InvalidInput(
                        decoder.name, line, f"i: expected {count}, the number of the {_ITEM_NAMES[name]}, got {event.i}"
                    )
                count += 1
            yield first, events
    except Incomplete:  # the last line is cut off, so its event is missing, too
        if count == expected:
            raise
    if expected is not None and count < expected:
        missing = expected - count
        raise Incomplete(f"interrupted: the last {missing:,} of {expected:,} {_ITEM_NAMES[name]}s are missing (meta.{name})")
    if count != expected:
        raise InvalidInput(decoder.name, None, f"expected {expected} {_ITEM_NAMES[name]}s (meta.{name}), got {count}")


_ITEM_NAMES = {"operations": "request", "steps": "step"}
