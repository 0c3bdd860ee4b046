"""Chooses the error with which a result opens if the state (state/) has no failure.

An excerpt in a bug report is often too short for an outage, or is of a program that the state does not follow, such as the
kubelet. But every healthy process logs errors, too. So an error counts only if its process has not got over it, or has repeated
it for a while. ordinary.py calls this module with the parsed logs.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.incident.faults import STALL_S, describe_hint, is_brief
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_errors
from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LASTING_S, OVERDUE_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import FAILED_ATTEMPTS, join_files
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Mark, Severity, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth, classify_error, rate_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import IS_REMOVED, REPAIRS_LOG, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.replicas import find_exit
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible

RECENT_S = 120.0
"""An error is over after this time. Of an unknown one, only a line a minute is read."""
_SUCCESSES = (Kind.READY, Kind.ACQUIRES, Kind.RENEWS, Kind.KNOWS, Kind.WINS, Kind.REACHABLE, Kind.REMOVES, Kind.DISARMS)
_OF_SHUTDOWNS = (Kind.STOPS, Kind.DRAINS)
_WITH_HINT = (Kind.ERROR, Kind.HEARTBEAT, Kind.STORE_ERROR, Kind.HINT)
_PHRASES = {
    Kind.LEASE_ERROR: "cannot read or update its Lease",
    Kind.EXITS: "exits, since it is no longer leader",
    Kind.PROBE_FAILS: "cannot reach a peer",
    Kind.UNREACHABLE: "cannot reach a peer",
    Kind.CAMPAIGNS: "has no leader, and starts an election",
    Kind.LOSES: "loses its leader",
    Kind.NO_QUORUM: "steps down, since it has no quorum",
    Kind.COMPLAINS: "logs an error",
}
_ROUTINE = re.compile(
    r"cancell?ed|\bEOF\b|closed network conn|has been (?:compacted|modified)|(?:old|large) resource version|already exists"
    r"|falling back"
)
"""A client has gone away, or a request will be repeated with newer data or in another form."""


class _Series(NamedTuple):
    """The lines with which a process repeats one error. `what` is a verb phrase."""

    what: str
    lines: Sequence[Entry]

    @property
    def end(self) -> float:
        return max(line.last_time for line in self.lines)

    @property
    def total(self) -> int:
        return sum(line.count for line in self.lines)

    @property
    def is_lasting(self) -> bool:
        return self.total >= FAILED_ATTEMPTS and self.end - self.lines[0].time >= LASTING_S

    @property
    def overdue_s(self) -> float:
        """After this time without the error it is over. That is soon if it has come at a high rate."""
        if not self.is_known or self.total < FAILED_ATTEMPTS:
            return RECENT_S
        return OVERDUE_S + 2 * (self.end - self.lines[0].time) / (self.total - 1)

    @property
    def is_known(self) -> bool:
        return self.lines[0].kind not in (Kind.COMPLAINS, Kind.ALIVE) or classify_error(self.lines[0].error) is not None

    @property
    def depth(self) -> Depth:
        first = self.lines[0]
        if first.hint == IS_REMOVED:
            return Depth.ROOT
        if first.kind is Kind.ALIVE and not self.is_known:  # Its own program does not call it an error.
            return Depth.NONE
        return rate_error(first.error) or Depth.SYMPTOM


def find_complaint(
    logs: Sequence[Log], names: Mapping[Entry, str], of_starts: Collection[Entry], end: float, *, has_verdict: bool
) -> Mark | None:
    """Return the error that explains most. `of_starts` are those of successful starts, and `end` is the last time in all logs.

    Logs that allow a verdict may be long enough to have any error, so less counts there.
    """
    candidates = []
    components = join_files(logs)
    for logged in components.values():
        lines = _omit_shutdown([line for line in logged if is_plausible(line.time)])
        for series in _list_series(lines, of_starts):
            if has_verdict:
                counts = _is_grave(series, end, is_alone=len(components) == 1) and _is_open(series, lines, end)
            else:
                counts = (series.is_known and series.is_lasting) or _is_open(series, lines, lines[-1].last_time)
            if counts:
                candidates.append(series)
    if not candidates:
        return None
    worst = max(candidates, key=lambda series: (series.depth, series.is_known, series.total))
    line = worst.lines[0]
    what = f"{worst.what} ({describe_repeats(worst.lines)})" if worst.total > 1 else worst.what
    if line.kind is Kind.HINT:
        line = max(worst.lines, key=lambda hint: hint.duration_s)
        what = describe_hint(line)
    name = names.get(line, line.log.name)
    return make_mark(line, Weight.HINT, f"{name} {what}", Severity.WARNING, subject=name)


def _is_grave(series: _Series, end: float, *, is_alone: bool) -> bool:
    """Whether it is a root cause that lasts or ends the logs, or a repeated error that ends the only log."""
    if all(line.kind is Kind.HINT and 0 < line.duration_s < STALL_S for line in series.lines):
        return False  # A healthy member sends some heartbeats late.
    is_last = series.end >= end
    if series.lines[0].kind is Kind.ERROR and series.depth is Depth.ROOT:
        return series.is_lasting or is_last
    return is_alone and is_last and series.total > 1


def _omit_shutdown(lines: list[Entry]) -> list[Entry]:
    """Return the lines before a final shutdown, during which requests fail by design."""
    last = find_exit(lines[-1].log) if lines else None
    if last and last.kind in _OF_SHUTDOWNS:
        return [line for line in lines if line.time < last.time or line is last]
    return lines


def _list_series(lines: Sequence[Entry], of_starts: Collection[Entry]) -> Iterator[_Series]:
    alike: dict[tuple[str, str], list[Entry]] = defaultdict(list)
    for line in lines:
        if line in of_starts or is_brief(line) or line.hint == REPAIRS_LOG:
            continue
        if line.kind in _WITH_HINT:
            alike[line.hint, ""].append(line)
        elif line.kind in _PHRASES and not (line.kind is Kind.COMPLAINS and _ROUTINE.search(line.error)):
            alike[_PHRASES[line.kind], line.other].append(line)
        elif line.warning and not _ROUTINE.search(line.warning):
            alike["reports a failure", line.other].append(replace(line, error=line.warning))
    for (what, _), group in alike.items():
        yield from (_Series(what, run) for run in split_errors(group, RECENT_S))
    if lines and (ending := lines[-1].log.ending) and not _ROUTINE.search(ending.error):
        last = replace(lines[-1], kind=Kind.COMPLAINS, line=ending.line, error=ending.error, hint="", count=1)
        yield _Series("ends with an error", [last])


def _is_open(series: _Series, lines: Sequence[Entry], end: float) -> bool:
    """Whether nothing shows that a process has got over an error. A good start has some single errors that no list knows."""
    if end - series.end > series.overdue_s:
        return False
    last = series.lines[-1]
    since = series.end
    if not series.is_known and series.total == 1 and last.line < lines[-1].line:
        since -= START_S
    later = (line for line in lines if (line.time, line.line) > (since, last.line))
    return not any(line.kind in _SUCCESSES or (line.kind, line.other) == (Kind.ROLE, "leader") for line in later)
