"""Tells which of the logs on a command line are of one cluster, from the objects, the ids of etcd and the times in them.

Logs are of one cluster if they share such a name and a time. The name alone does not prove it: etcd derives its ids from its
flags, so a cluster that is set up again has the same, and two excerpts of one audit log would hide the writes between them.

Most ordinary logs have no such name. One of these belongs to the other logs in its folder, as it does if the user names that.
"""

import re
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import chain, combinations, islice
from math import inf
from operator import attrgetter
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import find_root, is_folder
from kubeproof.conformance.run.reading.format import Incomplete, Link, Recording
from kubeproof.conformance.run.reading.ndjson import align_to_lines
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.bundles.parts import Splitter
from kubeproof.conformance.systems.kubernetes.logs.bundles.sections import has_sections
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import find_audit_event, starts_with_events

ROTATION_S = 3
"""A log that starts so soon after another has ended continues it. A leader renews its Lease every 2 s."""
NEAR_S = 60
"""Logs that are further apart, and share no name, are not of one incident."""
MANY_UIDS = 20
"""Two API servers of one cluster do not each serve so many objects and accounts, and yet none of the other's."""
_UID = re.compile(rb'uid[\\": ]+([0-9a-f-]{36})')
_VERSION = re.compile(rb'resourceVersion[\\": ]+([1-9]\d{0,18})')
_AUDIT_ID = re.compile(rb'auditID[\\": ]+([\w-]+)')
_TIMES = [re.compile(key + rb'[\\": ]+(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)[.\d]*Z') for key in (b"stageTimestamp", b'"timestamp')]
"""The second is that of GKE."""
_ETCD_ID = re.compile(r"[0-9a-f]{12,16}")


@dataclass(slots=True)
class _Marks:
    """What one input says about its cluster."""

    folder: Path | None
    """Where it is, if it is a plain file."""
    is_ordinary: bool = False
    """Whether it is the log of a component."""
    uids: set[bytes] = field(default_factory=set)
    ids: set[str] = field(default_factory=set)
    """Those of etcd's clusters and members."""
    clusters: set[str] = field(default_factory=set)
    first_events: set[Hashable] = field(default_factory=set)
    """Inputs that share one are versions of one recording, and not its parts."""
    first_version: int = 0
    last_version: int = 0
    """The lowest resourceVersion at its start, and the highest at its end, or 0."""
    start: float = inf
    end: float = -inf
    """It has no span unless it has times with a year and a zone."""

    def read_events(self, blocks: Iterable[bytes]) -> None:
        """Read an audit log or a watch, without decoding its JSON."""
        block = b""
        for number, block in enumerate(blocks):
            if number == 0:
                self.first_version = min(map(int, _VERSION.findall(block)), default=0)
                self.first_events.update(_AUDIT_ID.findall(block)[:1])
            self.uids.update(_UID.findall(block))
            if times := _TIMES[0].findall(block) or _TIMES[1].findall(block):
                with suppress(ValueError):
                    self._extend(
                        *[datetime.fromisoformat(pick(times).decode()).replace(tzinfo=UTC).timestamp() for pick in (min, max)]
                    )
        self.last_version = max(map(int, _VERSION.findall(block)), default=0)

    def read_entries(self, entries: Sequence[Entry]) -> None:
        """Take the lines of one component."""
        self.first_events.update(islice(((entry.time, entry.member) for entry in entries if entry.member), 1))
        for entry in entries:
            self.ids.update(filter(_ETCD_ID.fullmatch, (entry.member, entry.other)))
            if entry.kind is Kind.CLUSTER and entry.other:
                self.clusters.add(entry.other)
            if entry.has_zone and entry.has_year:
                self._extend(entry.time, entry.last_time)

    def _extend(self, start: float, end: float) -> None:
        self.start = min(self.start, start)
        self.end = max(self.end, end)


def relate_logs(recordings: Sequence[Recording], limits: Limits) -> Iterator[Link]:
    """Yield the pairs of inputs that are of one cluster, or may be."""
    marks = [_read_marks(recording, limits) for recording in recordings]
    mixed = {one.folder for one, other in combinations(marks, 2) if _are_rivals(one, other)}
    parted = {*_find_parted_recordings(marks)}
    for (first, one), (second, other) in combinations(enumerate(marks), 2):
        if one.first_events & other.first_events:
            continue
        # An ordinary log must not join the files beside it that may be of different clusters.
        is_doubtful = one.folder in mixed or (one.folder in parted and one.is_ordinary != other.is_ordinary)
        if _continues(one, other) or (_are_neighbours(one, other) and not is_doubtful):
            yield Link(first, second, is_certain=True)
        elif _may_be_related(one, other):
            has_other_objects = bool(one.uids and other.uids) and not _share_name(one, other)
            # Clusters that run at the same time, as those of parallel tests do, each count their own resourceVersions.
            yield Link(first, second, is_certain=False, telltale="revision_not_reused" if has_other_objects else "")


def _measure_gap(one: _Marks, other: _Marks) -> float:
    """Return the time between two inputs. It is negative if they overlap, and infinite if one has no span."""
    return max(one.start - other.end, other.start - one.end)


def _share_name(one: _Marks, other: _Marks) -> bool:
    return not (one.uids.isdisjoint(other.uids) and one.ids.isdisjoint(other.ids))


def _continues(one: _Marks, other: _Marks) -> bool:
    """Whether their content shows that two inputs are parts of one recording."""
    is_related = one.first_events.isdisjoint(other.first_events) and (_share_name(one, other) or _counts_on(one, other))
    return is_related and _measure_gap(one, other) <= ROTATION_S


def _find_parted_recordings(marks: Sequence[_Marks]) -> Iterator[Path | None]:
    """Yield the folders with an audit log or a watch that continues none of the earlier ones."""
    recordings = sorted((one for one in marks if not one.is_ordinary), key=attrgetter("start"))
    for position, one in enumerate(recordings):
        earlier = [other for other in recordings[:position] if other.folder == one.folder]
        if earlier and not any(_continues(one, other) for other in earlier):
            yield one.folder


def _counts_on(one: _Marks, other: _Marks) -> bool:
    """Whether a log follows another in the same folder, with higher resourceVersions. A rotation may part all objects."""
    earlier, later = sorted((one, other), key=attrgetter("start"))
    return one.folder == other.folder and earlier.end <= later.start and 0 < earlier.last_version < later.first_version


def _are_rivals(one: _Marks, other: _Marks) -> bool:
    """Whether two files of a folder are of different clusters. A restore changes the id, too, but ends the old cluster."""
    if one.folder != other.folder or not (one.clusters and other.clusters) or one.clusters & other.clusters:
        return False
    return one.ids.isdisjoint(other.ids) and not 0 < _measure_gap(one, other) < inf


def _are_neighbours(one: _Marks, other: _Marks) -> bool:
    """Whether two files are in one folder, and one of them is an ordinary log that nothing else ties to a cluster."""
    if one.folder is None or one.folder != other.folder or (one.ids and other.ids):
        return False
    if one.is_ordinary == other.is_ordinary:
        return one.is_ordinary
    apart_s = _measure_gap(one, other)
    return apart_s <= NEAR_S or apart_s == inf


def _may_be_related(one: _Marks, other: _Marks) -> bool:
    if one.clusters and other.clusters:
        return not one.clusters.isdisjoint(other.clusters)
    if _share_name(one, other):
        return True  # A restore or a second leader of a term may come at any later time.
    apart_s = _measure_gap(one, other)
    if one.uids and other.uids:
        if apart_s <= 0:
            return min(len(one.uids), len(other.uids)) < MANY_UIDS
        earlier, later = sorted((one, other), key=attrgetter("start"))
        return apart_s <= NEAR_S and earlier.last_version < later.last_version
    return apart_s <= NEAR_S or apart_s == inf


def _read_marks(recording: Recording, limits: Limits) -> _Marks:
    marks = _Marks(Path(recording.path).absolute().parent)
    components = ComponentLogs()
    parts: Iterable[Recording] = [recording]
    if is_folder(Path(recording.path)):
        marks.folder = None
        parts = (Recording(part.path, part.read()) for part in Splitter(limits).split_folder(find_root(Path(recording.path))))
    for path, chunks in parts:
        with suppress(InvalidInput, Incomplete):  # Its check reports that.
            start = next(chunks, b"")
            if has_sections(start):  # Such a text has a whole cluster.
                marks.folder = None
            blocks = align_to_lines(chain([start], chunks), path, limits)
            if starts_with_events(start) or find_audit_event(start) >= 0:
                marks.read_events(blocks)
            else:
                components.read(path, blocks)
    for log in components.finish(None):
        marks.read_entries(log.lines)
    marks.is_ordinary = bool(components.paths)
    return marks
