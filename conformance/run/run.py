"""Reads and writes Runs, kubeproof's file format for traces (docs/run-format.md). Both directions stream.

Simulators, explorers and recorders all write this format, so that one `check`, `replay` and `show` serves them all. A Run is
JSON Lines: a header, and then one line per event. The envelope is the same for every system; each system defines the types of
its own actions, arguments, messages and states on top of it, as raft_events.py does.
"""

import os
from collections.abc import Callable, Iterable, Iterator
from typing import Annotated, Any, Literal, Protocol

from msgspec import Meta, Struct, field, json

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.duplicate_keys import require_single_keys
from kubeproof.conformance.run.reading.format import CheckedTrace, Checker, Format, Reader
from kubeproof.conformance.run.reading.ndjson import LineDecoder, read_blocks, split_first_line
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.results.result import InvalidInput

SPECIFICATION = "specification"
"""The system in the header of a counterexample of `kubeproof prove`."""
LONG_RUN_SYSTEM = "raft-long-run"
"""The system in the header of a failed long run of `kubeproof explore --node`."""
RUN_SIGNATURE = Signature(("action", "actor"), ("kubeproof", "version"), others=("time_ms", "state", "args", "message"))


class Header(Struct, forbid_unknown_fields=True, kw_only=True):
    """The first line: `system` names the vocabulary of the events, `source` their origin; `options` may have any fields."""

    kubeproof: Literal["run"] = "run"
    version: Literal[1] = 1
    system: str
    source: str = ""
    options: dict[str, Any] = field(default_factory=dict)
    """A Run can be replayed only if these determine its events."""

    @property
    def is_counterexample(self) -> bool:
        """Whether `explore` or `prove` has written the Run, so that it is a path of a model."""
        return "way" in self.options or self.system == SPECIFICATION

    @property
    def is_simulated(self) -> bool:
        """Whether `simulate` has written the Run, so that no real program has taken part."""
        return self.source.startswith("kubeproof simulate")


class _Kind(Struct):
    """The field that identifies a header, even if the rest of it is invalid."""

    kubeproof: Any


class _System(_Kind):
    """The field that names the system of a Run."""

    system: Any = None


class _Mark(Struct):
    """The fields that are required in a file. `Header` has defaults for them, for writers."""

    kubeproof: Literal["run"]
    version: Literal[1]


class Event(Struct, forbid_unknown_fields=True, omit_defaults=True, kw_only=True):
    """The envelope: any system's event, untyped. `time_ms` counts from the start of the run."""

    action: str
    actor: str
    time_ms: Annotated[int, Meta(ge=0, le=2**63 - 1)] | None = None
    state: dict[str, Any] | None = None
    args: dict[str, Any] | None = None
    message: dict[str, Any] | None = None


class LineSink(Protocol):
    """The output for a Run: a binary file, or an object that replaces one. Every write is a whole line."""

    def write(self, line: bytearray, /) -> object: ...


class RunWriter:
    """Writes a Run, event by event. Equal events give equal bytes, so that two Runs can be compared as files."""

    def __init__(self, file: LineSink, header: Header) -> None:
        self._file = file
        self._encoder = json.Encoder(order="deterministic")
        self._line = bytearray()
        self.write(header)

    def write(self, event: Struct) -> None:
        """Write one event: an `Event`, or one of a system's typed events."""
        self._encoder.encode_into(event, self._line)
        self._line += b"\n"
        self._file.write(self._line)


def write_run(file: LineSink, header: Header, events: Iterable[Struct]) -> None:
    """Write a whole Run."""
    writer = RunWriter(file, header)
    for event in events:
        writer.write(event)


class RunReader[AnyEvent]:
    """Reads a Run: `header`, then the events in blocks. Raises InvalidInput, with the line, for anything that is not a Run."""

    def __init__(self, path: str, event_type: Any = Event, blocks: Iterator[bytes] | None = None) -> None:
        number, line, self._blocks = split_first_line(read_blocks(path) if blocks is None else blocks)
        self.header = _read_header(path, number, line)
        self._decoder = _EventDecoder[AnyEvent](path, event_type, line=number + 1)

    def blocks(self) -> Iterator[tuple[int, list[AnyEvent | None]]]:
        """Yield the number of a line, and the events from that line on. A blank line is None, which keeps the count."""
        for block in self._blocks:
            yield from self._decoder.decode(block)

    def numbered(self) -> Iterator[tuple[int, AnyEvent]]:
        """Yield each event with its line."""
        for first, events in self.blocks():
            for line, event in enumerate(events, first):
                if event is not None:
                    yield line, event

    def __iter__(self) -> Iterator[AnyEvent]:
        for _, events in self.blocks():
            for event in events:
                if event is not None:
                    yield event


def peek_header(path: str) -> Header | None:
    """Return the header if the path is a Run in a regular file. A pipe is not read, since it cannot be read again."""
    if path == "-" or not os.path.isfile(path):
        return None
    try:
        return RunReader[Event](path).header
    except InvalidInput:
        return None


_HEADER = 'a trace that kubeproof has saved, which starts with {"kubeproof":"run","version":1,"system":...}'


def _read_header(path: str, number: int, line: bytes) -> Header:
    if not _is_header(line):
        raise InvalidInput(path, number, f"expected {_HEADER}" + ("" if line else ", got an empty file"))
    require_single_keys(path, number, line)
    LineDecoder[_Mark](path, _Mark).decode_line(line, number)
    header = LineDecoder[Header](path, Header).decode_line(line, number)
    assert header is not None
    return header


class _EventDecoder[AnyEvent](LineDecoder[AnyEvent]):
    """Also rejects duplicate fields, of which the decoder would use the last, and reports a second header as such."""

    def __init__(self, name: str, type_: Any, line: int) -> None:
        super().__init__(name, type_, line)
        self._encoder = json.Encoder()

    def _decode_whole(self, block: bytes, count: int) -> list[AnyEvent | None] | None:
        events = super()._decode_whole(block, count)
        # If encoding the events reproduces the block, no field is duplicated.
        if events is None or not any(events) or self._encoder.encode_lines(events) == block:
            return events
        return None

    def decode_line(self, line: bytes, number: int) -> AnyEvent | None:
        try:
            event = super().decode_line(line, number)
        except InvalidInput as error:
            require_single_keys(self.name, number, line)
            if _is_header(line):
                raise InvalidInput(self.name, number, "expected an event, got a second header") from error
            raise
        if event is not None and self._encoder.encode(event) != line:
            require_single_keys(self.name, number, line)
        return event


def _is_header(line: bytes) -> bool:
    try:
        json.decode(line, type=_Kind)
    except ValueError, RecursionError:
        return False
    return True


def make_run_format(
    system: str, open_: Callable[[str, Iterator[bytes], Limits], tuple[Reader, Checker] | CheckedTrace]
) -> Format:
    """Return the format of a system's Runs."""

    def recognises(line: bytes) -> bool:
        try:
            # Every format is offered the line, so a search for bytes spares most of them the parsing.
            return b'"kubeproof"' in line and bool(json.decode(line, type=_System).system == system)
        except ValueError, RecursionError:
            return False

    begins = f'"kubeproof":"run" (the header of a Run of {system})'
    return Format("run", recognises, open_, begins, RUN_SIGNATURE, system, marks=(b'"kubeproof"',))
