"""The entry point for parsing ordinary component logs: turns files into a `Log` of recognized entries for each process.

sources.py gives `ComponentLogs` all text that is no audit log or watch. records.py splits it into records, and headers.py
extracts the message, time and process of each. After the last file, `finish` completes the dates and names of all logs.

A recognized message without a time or a subject cannot be checked. It is kept as `Unplaced`, so that it prevents a verdict of
`holds`.
"""

import re
from bisect import insort
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import chain, islice, takewhile
from pathlib import PurePath
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import is_regular_file, read_blocks
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.readers.components.dates import complete_dates
from kubeproof.conformance.systems.kubernetes.logs.readers.components.documents import Record
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import (
    is_about_the_api,
    quote_error,
    quote_known_error,
    shorten_error,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.headers import Message, read_line, read_record
from kubeproof.conformance.systems.kubernetes.logs.readers.components.headings import Heading
from kubeproof.conformance.systems.kubernetes.logs.readers.components.last_words import (
    LONGEST_USAGE,
    LastWords,
    UndatedCrash,
    find_ending,
    find_final_lines,
    find_plain_output,
    find_usage,
    list_unattributed,
    quote_printed,
    select_exits,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.levels import OF_FAILURE, match_header
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import (
    ETCD,
    FAILS_TO_START,
    FAILURES,
    FATAL,
    MINIKUBE,
    Kind,
    MessageMatch,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.names import name_log, name_logs
from kubeproof.conformance.systems.kubernetes.logs.readers.components.origins import Origin
from kubeproof.conformance.systems.kubernetes.logs.readers.components.records import (
    DETECTION_LINES,
    LONGEST_STACK,
    find_records,
    read_lines,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.replicas import join_replicas
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import find_roles, is_named_after
from kubeproof.conformance.systems.kubernetes.logs.readers.components.supervisors import assign_exits
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import Time
from kubeproof.conformance.systems.kubernetes.logs.readers.components.wrappers import join_wrappers
from kubeproof.conformance.systems.kubernetes.logs.readers.dependencies import name_dependency

BURST_S = 10.0
"""Equal hints within this many seconds of a first one are only counted."""

_ERRORS = (Kind.ERROR, Kind.HEARTBEAT, Kind.STORE_ERROR)
_SIGNS_OF_LIFE = (Kind.COMPLAINS, Kind.ALIVE, Kind.BEGINS)
_OF_PEERS = (Kind.PROBE_FAILS, Kind.REACHABLE, Kind.REMOVES, Kind.FOREIGN, Kind.VOTERS)
_OF_THE_STATE = (*_OF_PEERS, Kind.DISARMS, Kind.SERVES, Kind.DRAINS, *_SIGNS_OF_LIFE)
_UNCHECKED = frozenset((*_ERRORS, Kind.READY, *_OF_THE_STATE))
_WITH_ERROR = (Kind.LEASE_ERROR, Kind.FAILS, Kind.HEARTBEAT, Kind.UNREACHABLE, Kind.PEERS, Kind.PROBE_FAILS, Kind.STORE_ERROR)
_REPEATED = (Kind.HINT, Kind.UNREACHABLE, Kind.CORRUPT, Kind.FOREIGN, *_ERRORS)
_UNCLEAR = (Kind.SOME_LEASE, Kind.SOME_TERM, Kind.OTHER_RAFT)
_SIGNS = (b"leaderelection.go", b" at term ")
"""Ordinary lines about leaders have these words, and audit events hardly ever."""
_WRITERS = {"Last Start": MINIKUBE}
"""The sections of `minikube logs` that are not named after the program that has written them."""
_STRUCTURED = re.compile(r'"((?:[^"\\]|\\.)+)"(?: [\w.-]+=|$)')
_FIELDS = re.compile(r" [\w@.-]{1,64}=|\t\{")
_RACE = re.compile("has been modified|already exists")
"""The API has served such a request for a Lease, and another process was faster."""
_LOGGER = re.compile(r"(?<![\w.])([\w.]{0,64}raft): ")


class Unplaced(NamedTuple):
    """A message that lacks its time, or else the Lease, the member or the term that it is about."""

    path: str
    line: int
    has_time: bool


@dataclass(slots=True)
class _File:
    """What the lines of a file have said about those that follow: the last heading, and the last time with its line."""

    heading: Origin = field(default_factory=Origin)
    is_by_hand: bool = False
    has_headings: bool = False
    has_exit: bool = False
    final_lines: range = range(0)
    dated: Time | None = None
    dated_line: int = 0


def has_entries(block: bytes) -> bool:
    """Whether some lines have a known message, or the header of a known program."""
    return ComponentLogs().recognizes(block)


def is_failed_start(path: str, text: bytes) -> bool:
    """Whether a file without entries has the last words of a component."""
    logs = ComponentLogs()
    if len(text) < LONGEST_USAGE:
        logs.read(path, [text])
    return bool(logs.paths)


class ComponentLogs:
    """Collects the entries of all files. `skipped` counts the recognized messages that could not become entries."""

    def __init__(self) -> None:
        self.skipped = 0
        self.paths: set[str] = set()
        """The files that have a known message, or the header of a known program."""
        self.unplaced: dict[Kind, Unplaced] = {}
        """The first skipped message of each kind."""
        self.undated_crashes: dict[Log, UndatedCrash] = {}
        """The last crash without a time in each log."""
        self.unattributed: list[LastWords] = []
        """The printed errors of unknown programs."""
        self.undated_error: Evidence | None = None
        """The last error of a known logger that has no time."""
        self._last_words: dict[tuple[Log, str], LastWords] = {}
        self._logs: dict[tuple[str, str, str], Log] = {}
        self._files: dict[str, _File] = {}

    def read(self, path: str, blocks: Iterable[bytes]) -> None:
        """Read a file, whose blocks end with a line."""
        rest = iter(blocks)
        start = [*islice(rest, 2)]
        self._files[path] = _File(final_lines=find_final_lines(b"".join(start)))
        self._take(path, find_records(chain(start, rest)))
        if sum(map(len, start)) < LONGEST_USAGE:
            self._read_failed_start(path, b"".join(start))

    def _read_failed_start(self, path: str, text: bytes) -> None:
        """Read a short file as a whole. Its plain text may be an error, and a usage tells whose it is."""
        plain = None if self._files[path].has_exit else find_plain_output(text)
        if plain and (plain[1].time or path not in self.paths):
            self._add(path, *plain)
        if self._files[path].has_exit and (program := find_usage(text)):
            logs = [log for log in self._logs.values() if log.path == path]
            if len(logs) == 1:
                logs[0].program = program
                self.paths.add(path)
        if path in self.paths and (ending := find_ending(text)) and ending.line > self._files[path].dated_line:
            logs = [log for log in self._logs.values() if log.path == path and log.entries]
            if logs:
                max(logs, key=lambda log: log.entries[-1].line).ending = ending

    def recognizes(self, block: bytes) -> bool:
        """Read some lines up to the first that is known, and return whether there is one."""
        self._files[""] = _File()
        self._take("", takewhile(lambda _: not self.paths, find_records([block])))
        return bool(self.paths)

    def read_line(self, path: str, number: int, line: bytes) -> None:
        """Read a further line of a file. It stands among the events of an audit log or a watch."""
        has_headings = self._files[path].has_headings or number <= DETECTION_LINES
        self._take(path, read_lines([(number, line)], has_headings=has_headings))

    def scan_export(self, path: str, chunks: Iterable[bytes], limits: Limits) -> Iterator[bytes]:
        """Pass on the chunks of an export of audit events. If it also has ordinary lines, read the file again for those."""
        is_mixed = False
        for chunk in chunks:
            is_mixed = is_mixed or _has_ordinary_line(chunk)
            yield chunk
        if not is_mixed:
            return
        if not is_regular_file(path):
            raise InvalidInput(path, None, "expected a file: an export of both audit events and other logs is read twice")
        self.read(path, read_blocks(path, limits))

    def _take(self, path: str, records: Iterable[Record | tuple[int, Heading]]) -> None:
        file = self._files[path]
        for line, record in records:
            if isinstance(record, Heading):
                # Two files may have the same heading, such as the name of their component.
                file.heading = Origin(file=record.file and f"{PurePath(path).stem}/{record.file}")
                file.has_headings = file.is_by_hand = True
                file.dated = None
                continue
            messages = read_line(record) if isinstance(record, str) else read_record(record)
            for found, time, origin in messages:
                if found and found.pattern.kind is Kind.HEADING:
                    title = found.groups["other"] or ""
                    file.heading = Origin(file=_WRITERS.get(title, title))
                    file.is_by_hand = False
                    file.dated = None
                    continue
                if time is not None:
                    file.dated_line = line
                    file.dated = time
                elif found and found.pattern.kind in FAILURES and line - file.dated_line <= LONGEST_STACK:
                    time = file.dated
                # A line's own label says more than a heading that a person has written.
                is_under_heading = file.heading.file and not (file.is_by_hand and origin.name)
                self._add(path, line, Message(found, time, origin.add_envelope(file.heading) if is_under_heading else origin))

    def _add(self, path: str, line: int, message: Message) -> None:
        found, time, origin = message
        if found and (text := quote_printed(found)):
            is_final = line in self._files[path].final_lines
            self._keep_last_words(LastWords(self._open_log(path, origin), line, text, time, origin.pid, is_final))
            if found.pattern.kind is Kind.PRINTS:
                return
        if found and found.pattern.kind in FAILURES:
            self._files[path].has_exit = True
            _note_program(self._open_log(path, origin), found)
        if found and time is None and (error := _quote_undated(found)):
            self.paths.add(path)
            self.undated_error = Evidence(path, line, error)
        if found and found.pattern.kind in (Kind.ERROR, Kind.READY, *_SIGNS_OF_LIFE) and time is None:
            return  # Any text may quote these.
        if found:
            self.paths.add(path)
        if found and (time is None or found.pattern.kind in _UNCLEAR):
            self.skipped += 1
            self.unplaced.setdefault(found.pattern.kind, Unplaced(path, line, time is not None))
            if found.pattern.kind in FAILURES:
                hint = found.pattern.hint
                words = quote_error(found.text, len(found.text)) or shorten_error(_read_other(found))
                crash = UndatedCrash(self._open_log(path, origin), line, f'{hint}: "{words}"', is_start=hint == FAILS_TO_START)
                self._add_undated(crash)
        elif time is not None:
            log = self._open_log(path, origin)
            if time.has_zone and time.ahead_s is not None and (not log.zones or log.zones[-1].ahead_s != time.ahead_s):
                log.zones.append(time)
            if found:
                _append(log, _make_entry(log, line, found, time, origin.pid))

    def _open_log(self, path: str, origin: Origin) -> Log:
        key = path, origin.file, origin.name
        return self._logs.get(key) or self._logs.setdefault(key, Log(path, origin))

    def _add_undated(self, crash: UndatedCrash) -> None:
        crash.log.name = name_log(crash.log)
        self.undated_crashes[crash.log] = crash

    def _keep_last_words(self, words: LastWords) -> None:
        """Keep a printed error. In a pasted text, one that does not follow the log immediately may be that of a command."""
        log = words.log
        file = self._files[log.path]
        if words.time is None and file.dated and words.line > file.dated_line + 1:
            return
        is_new = (log, words.pid) not in self._last_words
        if is_new and (words.is_exit(find_roles(name_log(log), ())) or words.is_unnamed_start or words.is_whole_output):
            self.paths.add(log.path)
        file.has_exit = True
        self._last_words[log, words.pid] = words._replace(time=words.time or file.dated)

    def _add_last_words(self) -> None:
        """Add the printed errors of components as crashes."""
        exits = select_exits(self._last_words.values(), self._logs.values())
        exits += [words for words in self._last_words.values() if words not in exits and words.is_unnamed_start]
        self.unattributed = list_unattributed(words for words in self._last_words.values() if words not in exits)
        for words in exits:
            log, line, text, time, pid, _ = words
            self.paths.add(log.path)
            logged = next((entry for entry in reversed(log.entries) if entry.line < line and pid in ("", entry.pid)), None)
            hint = FATAL if logged else FAILS_TO_START
            error = shorten_error(text.removeprefix("Error: "))
            if time is None:
                self.skipped += 1
                what = hint if words.is_certain else "may have failed to start"
                self._add_undated(UndatedCrash(log, line, f'{what}: "{error}"', words.is_certain, is_start=not logged))
            else:
                crash = Entry(log, line, Kind.CRASHES, *time, logged.pid if logged else pid, "", None, error, hint, error=error)
                insort(log.entries, crash, key=lambda entry: entry.line)

    def finish(self, near: float | None) -> list[Log]:
        """Return all logs, with complete dates and names. `near` helps to choose the year of times that lack one."""
        if self._last_words:
            self._add_last_words()
        logs = join_wrappers([log for log in self._logs.values() if log.entries])
        complete_dates(logs, near)
        logs = assign_exits(logs)
        name_logs(logs)
        for log in logs:
            _name_servers(log)
            log.lines = log.entries
            log.errors = [entry for entry in log.entries if entry.kind in _ERRORS]
            log.successes = [entry for entry in log.entries if entry.kind is Kind.READY]
            log.entries = [entry for entry in log.entries if entry.kind not in _UNCHECKED]
        join_replicas(logs)
        return logs


def _note_program(log: Log, crash: MessageMatch) -> None:
    """Note which program has crashed. Of the control plane, only etcd reports a wrong flag without "Error:"."""
    if header := match_header(crash.text):
        log.program = header.pattern.hint
    elif crash.pattern.hint == FAILS_TO_START and "Error: " not in crash.text and is_named_after(name_log(log), ETCD):
        log.program = ETCD


def _has_ordinary_line(chunk: bytes) -> bool:
    for sign in _SIGNS:
        at = chunk.find(sign)
        while at >= 0:
            # The status of a terminated container may quote the last 2 KB of its log.
            if chunk.find(b"terminated", max(0, at - 4096), at) < 0:
                return True
            at = chunk.find(sign, at + 1)
    return False


def _read_other(found: MessageMatch) -> str:
    other = found.groups.get("other") or ""
    return shorten_error(other.removeprefix("Error: ")) if found.pattern.hint == FAILS_TO_START else other


def _make_entry(log: Log, line: int, found: MessageMatch, time: Time, pid: str) -> Entry:
    pattern = found.pattern
    groups = found.groups
    term = groups.get("term")
    other = _read_other(found)
    hint = pattern.hint
    if pattern.kind in (Kind.ENTERS, Kind.WINS):
        logger = _LOGGER.search(found.text)
        hint = logger[1] if logger else "raft"
        other = other.lower()
    entry = Entry(log, line, pattern.kind, *time, pid, groups.get("member") or "", int(term) if term else None, other, hint)
    if error := groups.get("error"):
        entry.error = shorten_error(error.strip())
    elif pattern.kind in _WITH_ERROR:
        entry.error = quote_error(found.text, found.end)
    elif pattern.kind in (*FAILURES, Kind.CORRUPT):
        entry.error = quote_error(found.text, len(found.text)) or other.strip()
    elif pattern.kind is Kind.ERROR:
        entry.error = quote_known_error(found.text) or quote_error(found.text, found.end)
    elif pattern.kind is Kind.COMPLAINS:
        entry.error = _quote_complaint(found)
    elif (
        pattern.kind is Kind.ALIVE
        and OF_FAILURE.search(groups["text"] or "")
        and OF_FAILURE.search(said := _quote_complaint(found))
    ):
        entry.warning = said
    if pattern.kind in (Kind.ERROR, Kind.COMPLAINS):
        entry.is_unserved = is_about_the_api(found.text)
    elif pattern.kind in (Kind.LEASE_ERROR, Kind.HEARTBEAT):
        entry.is_unserved = not _RACE.search(found.text)
    if pattern.kind in (Kind.ERROR, Kind.LEASE_ERROR, Kind.HEARTBEAT):
        entry.dependency = name_dependency(found.text)
    if groups.get("last_term"):
        entry.last = tuple(int(digits) for name in ("last_term", "last_index") if (digits := groups.get(name)))
        entry.offered = tuple(int(digits) for name in ("offered_term", "offered_index") if (digits := groups.get(name)))
        entry.commit = int(groups.get("commit") or 0)
    return entry


def _quote_undated(found: MessageMatch) -> str:
    """Return the error of a line that a known program has logged, or ""."""
    if found.pattern.kind in _WITH_ERROR:
        error = quote_error(found.text, found.end)
        return error and shorten_error(f"{found.text[found.text.rfind(' ', 0, found.at) + 1 : found.end]}: {error}")
    header = match_header(found.text) if found.pattern.kind in (Kind.ERROR, Kind.COMPLAINS) else None
    return _quote_complaint(header) if header and header.pattern.kind is Kind.COMPLAINS else ""


def _quote_complaint(found: MessageMatch) -> str:
    """Return the message of an unknown error with its field `err`. Its other fields may be confidential."""
    text = found.text[found.at : found.end]
    structured = _STRUCTURED.match(text)
    message = shorten_error(structured[1].replace('\\"', '"') if structured else _FIELDS.split(text, maxsplit=1)[0])
    error = quote_error(found.text, len(found.text))
    return message if error in message else shorten_error(f"{message}: {error}")


def _append(log: Log, entry: Entry) -> None:
    """Append an entry to its log, unless it only repeats a recent one."""
    if entry.kind is Kind.WORKS and log.entries and (log.entries[-1].kind, log.entries[-1].pid) == (Kind.WORKS, entry.pid):
        # Only the latest work of a process matters.
        entry = max(log.entries.pop(), entry, key=lambda work: work.time)
    if entry.kind in (Kind.REACHABLE, Kind.DISARMS):
        log.bursts.clear()  # What follows a recovery is no repetition of what preceded it.
    if entry.kind in _REPEATED:
        key = entry.kind, entry.hint or entry.other, entry.is_unserved, entry.dependency
        first = log.bursts.get(key)
        if first is not None and abs(entry.time - first.time) < (BURST_S if entry.hint else SIMULTANEOUS_S):
            first.count += 1
            first.repeated_s = max(first.repeated_s, entry.time - first.time)
            if entry.kind is Kind.HINT and entry.other and entry.duration_s > first.duration_s:
                first.other = entry.other
                first.longest_after_s = entry.time - first.time
                first.longest_line = entry.line
            return
        log.bursts[key] = entry
    log.entries.append(entry)


def _name_servers(log: Log) -> None:
    """Use the log's name as the member's, if a log of hashicorp/raft lacks its server's address, as all in JSON do."""
    entries = [entry for entry in log.entries if entry.kind in (Kind.ENTERS, Kind.WINS)]
    if not any(entry.member for entry in entries):
        for entry in entries:
            entry.member = log.name
