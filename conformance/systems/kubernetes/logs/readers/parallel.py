"""Reads a long audit log with several processes, with exactly the same result as one.

sources.py uses it if it may run more than one job. A worker reads a piece (pieces.py) as if it were a whole log, sorts its
facts, and writes them to a temporary file. The parent "adopts" the pieces in order: it renumbers their lines, clocks and actors
for the whole log. It reads a piece again by itself if that has an error, or if the timestamps jump back in it, which starts the
log of another server.
"""

from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import closing
from functools import partial
from itertools import chain
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange, Malformed, Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.order import Extent, ExternalSorter, Spill
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited, Context, SortedFacts
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Streams
from kubeproof.conformance.systems.kubernetes.logs.readers import pieces
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.exports import Boundary, Export
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import Lines, Lost
from kubeproof.conformance.systems.kubernetes.logs.readers.pieces import Piece
from kubeproof.conformance.systems.kubernetes.logs.readers.polls import Polls
from kubeproof.conformance.systems.kubernetes.logs.readers.servers import Journal
from kubeproof.conformance.workers.processes import map_in_order

FEW_PIECES = 2
"""Up to this many pieces, workers would save no noticeable time."""


class _Summary(NamedTuple):
    """What a worker has found in a piece. Its places count from 0, and its facts are in a Spill."""

    lines: int
    events: int
    lost: dict[int, Lost]
    others: dict[int, bytes]
    """The lines without an event, by their places."""
    journal: Journal
    processes: Processes
    audited: Audited
    versioned: list[Extent]
    timed: list[Extent]
    renewals: list[Extent]
    opaque_reads: list[Extent]
    versioned_resources: set[str]
    exchanges: list[Extent]
    export_lines: Sequence[int] = ()
    """If the piece is of an export, the lines of its events."""


class ParallelReader:
    """Adds to `facts` and to the context what `lines`, which has an AuditReader, would find in a log."""

    def __init__(self, lines: Lines, context: Context, facts: SortedFacts, jobs: int, limits: Limits) -> None:
        assert isinstance(lines.reader, AuditReader)
        self._lines = lines
        self._servers = lines.reader.servers
        self._context = context
        self._facts = facts
        self._jobs = jobs
        self._limits = limits

    def read_file(self, path: str, blocks: Iterator[bytes]) -> None:
        """Read blocks that are the whole text of a file."""
        start = next(blocks, b"")
        with pieces.open_ranges(path, start) as ranges:
            if len(ranges) > FEW_PIECES:
                self._lines.screen(self._lines.place, start)
                self._read_pieces(ranges)
            else:
                self.read_stream(chain((start,), blocks))

    def read_stream(self, blocks: Iterator[bytes]) -> None:
        """Read blocks whose size is not known in advance. Workers start only when there have been many."""
        self._read_here(pieces.take_blocks(blocks, FEW_PIECES * pieces.PIECE_BYTES))
        first = next(blocks, None)
        if first is not None:
            self._read_pieces(pieces.gather(chain((first,), blocks)))

    def read_export(self, export: Export) -> None:
        """Read an export. If it is long, workers also take the events out of its records."""
        blocks = export.generate_blocks()
        self._read_here(pieces.take_blocks(blocks, FEW_PIECES * pieces.PIECE_BYTES))
        if export.boundary is None:
            self._read_here(blocks)
            return
        with closing(self._adopt_records(export, export.chunks, export.boundary)) as export.chunks:
            self._read_here(blocks)

    def _adopt_records(self, export: Export, chunks: Iterator[bytes], boundary: Boundary) -> Generator[bytes]:
        """Have workers parse the pieces of an export, and yield the chunks that the parent must still parse itself.

        Pieces end where records seem to end. A wrong guess only costs time.
        """
        spill = Spill()
        work = partial(_summarise_records, spill, boundary)
        with closing(map_in_order(work, pieces.gather(chunks, boundary.find_last), self._jobs, self._limits.check)) as results:
            for piece, summary in results:
                if summary is not None and export.is_waiting_at(boundary) and self._servers.keeps_clock(summary.journal.times):
                    self._adopt(summary, spill)
                    export.skip(summary.export_lines)
                else:
                    yield from piece

    def _read_pieces(self, tasks: Iterable[Piece]) -> None:
        spill = Spill()
        with closing(map_in_order(partial(_summarise_lines, spill), tasks, self._jobs, self._limits.check)) as results:
            for piece, summary in results:
                if summary is not None and self._servers.keeps_clock(summary.journal.times):
                    self._adopt(summary, spill)
                else:
                    self._read_here(pieces.read_piece(piece))

    def _read_here(self, blocks: Iterable[bytes]) -> None:
        for block in blocks:
            self._limits.check()
            self._facts.add(self._lines.read(block))

    def _adopt(self, summary: _Summary, spill: Spill) -> None:
        lines = self._lines
        audited = self._context.audited
        actors = self._servers.replay(summary.journal)
        self._context.processes.merge(summary.processes, actors)
        audited.with_bodies |= summary.audited.with_bodies
        audited.without_bodies |= summary.audited.without_bodies
        audited.requested |= summary.audited.requested
        audited.reported |= summary.audited.reported
        for plural, time in summary.audited.client_lists.items():
            audited.note_client_list(plural, time)
        audited.unserved |= summary.audited.unserved
        audited.live_nodes |= summary.audited.live_nodes
        audited.has_trimmed_requests |= summary.audited.has_trimmed_requests
        audited.has_controllers |= summary.audited.has_controllers
        audited.controller_writes += summary.audited.controller_writes
        audited.has_reads |= summary.audited.has_reads
        audited.has_routine |= summary.audited.has_routine
        for target, time in summary.audited.last_accepted.items():
            audited.note_accepted(target, time)
        for (dependency, target), errors in summary.audited.refusals.items():
            for error in errors:
                audited.note_refusal(dependency, target, error._replace(place=lines.place + error.place))
        for error in summary.audited.server_errors:
            audited.note_server_error(error._replace(place=lines.place + error.place))
        read = partial(_read_renumbered, spill, lines.place, self._servers.number, actors)
        self._facts.versioned.adopt(summary.versioned, read)
        self._facts.timed.adopt(summary.timed, read)
        self._facts.renewals.adopt(summary.renewals, read)
        self._facts.opaque_reads.adopt(summary.opaque_reads, read)
        self._facts.versioned_resources.update(summary.versioned_resources)
        self._context.exchanges.adopt(summary.exchanges, read)
        for place, lost in summary.lost.items():
            lines.note_lost(lines.place + place, lost)
        for place, line in summary.others.items():
            lines.pass_on(lines.place + place, line)
        lines.advance(summary.lines, summary.events)


def _summarise_lines(spill: Spill, piece: Piece) -> _Summary | None:
    return _summarise(spill, pieces.read_piece(piece))


def _summarise_records(spill: Spill, boundary: Boundary, piece: list[bytes]) -> _Summary | None:
    export = Export("", boundary.enclose(piece))
    summary = _summarise(spill, export.generate_blocks())
    return summary and summary._replace(export_lines=export.list_lines())


def _summarise(spill: Spill, blocks: Iterable[bytes]) -> _Summary | None:
    """Read a piece in a worker. Return None if it has an error."""
    facts = SortedFacts(
        ExternalSorter("at", inf), ExternalSorter("ended", inf), ExternalSorter("ended", inf), ExternalSorter("ended", inf), set()
    )
    context = Context(Clocks(), Streams(lambda *_: None), Processes(), facts.renewals, Audited(), ExternalSorter("ended", inf))
    journal = Journal(context.clocks, context.processes)
    others: dict[int, bytes] = {}
    reader = AuditReader(context, journal)
    lines = Lines(reader, context.streams, 0, others.__setitem__)
    lines.try_read = Polls(reader).try_read
    try:
        for block in blocks:
            facts.add(lines.read(block))
    except Malformed, InvalidInput, Incomplete:
        return None
    return _Summary(
        lines.place,
        lines.events,
        lines.lost,
        others,
        journal,
        context.processes,
        context.audited,
        facts.versioned.hand_over(spill),
        facts.timed.hand_over(spill),
        facts.renewals.hand_over(spill),
        facts.opaque_reads.hand_over(spill),
        facts.versioned_resources,
        context.exchanges.hand_over(spill),
    )


def _read_renumbered(spill: Spill, place: int, clock: int, actors: dict[int, int], extent: Extent) -> list[Any]:
    """Load a worker's batch, and convert its line, clock and actor numbers to those of the whole log."""
    batch = spill.read(extent)
    for fact in batch:
        if type(fact) not in (Outcome, Exchange):
            fact.place += place
        if (request := fact.request) is not None:
            request.place += place
            request.clock = clock
            request.actor = actors[request.actor]
    return batch
