"""Reads the lines of ordinary logs that are about leaders. There are few of them, so all are kept."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import chain, pairwise
from pathlib import Path

from kubeproof.conformance.run.format import Evidence
from kubeproof.conformance.run.ndjson import line_ends
from kubeproof.conformance.systems.kubernetes.logs.components.headers import Message, message_in
from kubeproof.conformance.systems.kubernetes.logs.components.messages import Kind, lines_with_keywords, matched

BURST_S = 10.0
"""Equal hints within so many seconds of a first one are only counted."""
LONGEST_MESSAGE = 1 << 14
"""Longer lines are dumps of objects."""
AT_ONCE_S = 1.0
"""Connections that break within this time have one cause."""

_REPEATED = (Kind.HINT, Kind.UNREACHABLE, Kind.CORRUPT)
_LOGGER = re.compile(r"([\w.]*raft): ")
_SUFFIXES = re.compile(r"(\.(log|txt|json|ndjson|gz|zst|xz|bz2|\d+))+$")


@dataclass(slots=True, eq=False)
class Log:
    """The lines of one component in one file, in the order in which it wrote them."""

    path: str
    name: str
    entries: list[Entry] = field(default_factory=list)
    bursts: dict[tuple[str, str], Entry] = field(default_factory=dict)


@dataclass(slots=True, eq=False)
class Entry:
    """A line with what its pattern has found in it, as `Kind` explains. It stands for `count` equal lines."""

    log: Log = field(repr=False)
    line: int
    kind: Kind
    time: float
    has_zone: bool
    has_year: bool
    is_whole: bool
    pid: str
    member: str
    term: int | None
    other: str
    hint: str
    """For hashicorp/raft, the name of the logger, which tells Consul, Nomad and Vault apart."""
    last: tuple[int, ...] = ()
    """The term and index of the member's last entry, if the line has them. `offered` are those of a candidate."""
    offered: tuple[int, ...] = ()
    commit: int = 0
    count: int = 1

    def evidence(self, what: str) -> Evidence:
        """The line, as part of a proof."""
        return Evidence(self.log.path, self.line, what)


def has_entries(block: bytes) -> bool:
    """Whether some lines have a message about leaders."""
    logs = ComponentLogs()
    logs.read("", 1, block)
    return bool(logs.count or logs.undated)


class ComponentLogs:
    """Takes the blocks of files. `count` is that of their entries, and `undated` of those that are omitted for lack of a time."""

    def __init__(self) -> None:
        self.count = self.undated = 0
        self.paths: set[str] = set()
        """The files that have a message about leaders."""
        self._logs: dict[tuple[str, str], Log] = {}

    def read(self, path: str, line: int, block: bytes) -> None:
        """Read a block that begins with this line."""
        counted = 0
        for begin, end in lines_with_keywords(block):
            line, counted = line + line_ends(block[counted:begin]), begin
            if end - begin < LONGEST_MESSAGE and block.find(b"auditID", begin, end) < 0:
                self._add(path, line, message_in(block[begin:end].decode(errors="replace").rstrip()))

    def _add(self, path: str, line: int, message: Message) -> None:
        found = matched(message.text)
        if found is None:
            return
        self.paths.add(path)
        if message.time is None:
            self.undated += 1
            return
        self.count += 1
        (pattern, groups), key = found, (path, message.origin)
        log = self._logs.get(key) or self._logs.setdefault(key, Log(path, _name(path, message.origin)))
        member, term, other, hint = groups.get("member") or "", groups.get("term"), groups.get("other") or "", pattern.hint
        if pattern.kind in (Kind.ENTERS, Kind.WINS):
            logger = _LOGGER.search(message.text)
            hint, other = logger[1] if logger else "raft", other.lower()
        entry = Entry(log, line, pattern.kind, *message.time, message.pid, member, int(term) if term else None, other, hint)
        entry.last = tuple(int(each) for name in ("last_term", "last_index") if (each := groups.get(name)))
        entry.offered = tuple(int(each) for name in ("offered_term", "offered_index") if (each := groups.get(name)))
        entry.commit = int(groups.get("commit") or 0)
        if pattern.kind is Kind.WORKS and log.entries and (log.entries[-1].kind, log.entries[-1].pid) == (Kind.WORKS, entry.pid):
            entry = max(log.entries.pop(), entry, key=lambda each: each.time)  # Only the latest work of a process matters.
        if pattern.kind in _REPEATED:
            first = log.bursts.get((hint, "" if hint else other))
            if first is not None and abs(entry.time - first.time) < (BURST_S if hint else AT_ONCE_S):
                first.count += 1
                return
            log.bursts[hint, "" if hint else other] = entry
        log.entries.append(entry)

    def finished(self, near: float | None) -> list[Log]:
        """All logs. Times without a year get that which puts them closest to the other lines, or to `near`."""
        logs = list(self._logs.values())
        entries = [entry for log in logs for entry in log.entries]
        times = chain((each.time for each in entries if each.has_year), [near] if near else (), (each.time for each in entries))
        near = next(filter(is_plausible, times), 0.0)
        for entry in entries:
            entry.time = entry.time if entry.has_year else _in_nearest_year(entry.time, near)
        for log in logs:
            _put_in_order(log.entries)
        _tell_apart(logs)
        return logs


def is_plausible(time: float) -> bool:
    """Whether a time is between the years 1970 and 9000. Dates at the ends of the calendar cannot be computed with."""
    return 0 <= time < 222e9


def _name(path: str, origin: str) -> str:
    """A container is named after its pod, and a file of /var/log/pods after its folders."""
    if origin:
        pod, _, container = origin.partition("/")
        return pod if container and container in pod else origin
    file = Path(path)
    name = _SUFFIXES.sub("", file.name)
    return "/".join(file.parts[-3:-1]) or name if name[:1].isdecimal() else name


def _tell_apart(logs: Iterable[Log]) -> None:
    """Files of one name in several folders are those of several machines."""
    by_name: dict[str, list[Log]] = {}
    for log in logs:
        by_name.setdefault(log.name, []).append(log)
    for same in by_name.values():
        if len({Path(log.path).parent for log in same}) > 1:
            for log in same:
                log.name = f"{Path(log.path).parent.name}/{log.name}"


def _in_nearest_year(time: float, near: float) -> float:
    date, year, times = datetime.fromtimestamp(time, UTC), datetime.fromtimestamp(near, UTC).year, []
    for each in (year - 1, year, year + 1):
        with suppress(ValueError):  # 29 February
            times.append(date.replace(year=each).timestamp())
    return min(times, key=lambda each: abs(each - near), default=time)


def _put_in_order(entries: list[Entry]) -> None:
    """`journalctl -r` and clouds print the latest line first. etcd 3.4 gives some lines only whole seconds."""
    steps = [later.time - earlier.time for earlier, later in pairwise(entries)]
    if sum(step <= -1 for step in steps) > sum(step >= 1 for step in steps):
        entries.reverse()
    for earlier, later in pairwise(entries):
        if later.is_whole and 0 < earlier.time - later.time < 1:
            later.time = earlier.time
