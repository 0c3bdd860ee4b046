"""Moves what systemd and the kernel log about the exit of a process to the log of that process.

"k3s.service: Main process exited" tells that a process is gone, but only its own last error tells why. reader.py calls
`assign_exits` after reading.
"""

import re
from bisect import bisect
from collections.abc import Sequence
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import FAILURES, REPORTS, Kind

LAST_WORDS_S = 10.0
"""An older error does not explain an exit."""
_PROGRAM = re.compile(r"^([\w-]+?)(?:-server|-agent)?\.service|\(([\w-]+)\)")


def assign_exits(logs: Sequence[Log]) -> list[Log]:
    """Return the logs, in which each report of an exit belongs to its process. That gets a log if its machine has no other."""
    reports = [entry for log in logs for entry in log.entries if entry.hint == REPORTS]
    supervisors = {report.log for report in reports if report.log.origin.name}
    processes = [log for log in logs if log not in supervisors]
    added: dict[tuple[str, str], Log] = {}
    for report in reports:
        log = report.log
        host = log.origin.name.rpartition("/")[0]
        unit = _PROGRAM.search(report.other)
        assert unit is not None
        name = f"{host}/{unit[1] or unit[2]}".lstrip("/")
        neighbours = [other for other in processes if _is_beside(other, log)] if log in supervisors else [log]
        # The kernel shortens a name. A unit that runs a script or a container has the label of that.
        named = [other for other in neighbours if other.origin.name.startswith(name)]
        if named or (unit[1] and len(neighbours) == 1):
            _move(report, (named or neighbours)[0])
        elif unit[1] and not neighbours:
            _move(report, added.setdefault((log.path, name), Log(log.path, log.origin._replace(name=name))))
    return [log for log in (*logs, *added.values()) if log.entries]


def _is_beside(one: Log, other: Log) -> bool:
    """Whether two logs are of one machine in one journal."""
    hosts = {log.origin.name.rpartition("/")[0] for log in (one, other)}
    return (one.path, one.origin.file) == (other.path, other.origin.file) and len(hosts) == 1


def _move(report: Entry, log: Log) -> None:
    """Add a report to a log with the last error of its process, unless that process has logged its exit itself."""
    report.log.entries.remove(report)
    report.log = log
    # A journal may cut the time of a report to whole seconds, so within a second the order of the lines decides.
    index = bisect(log.entries, report.time + SIMULTANEOUS_S, key=attrgetter("time"))
    while index and log.entries[index - 1].time >= report.time and log.entries[index - 1].line > report.line:
        index -= 1
    for previous in log.entries[:index][-1:]:
        report.pid = previous.pid
        report.time = max(report.time, previous.time)
        if report.time - previous.last_time < LAST_WORDS_S:
            if previous.kind in (*FAILURES, Kind.EXITS):
                return
            report.error = previous.error or report.error
    log.entries.insert(index, report)
