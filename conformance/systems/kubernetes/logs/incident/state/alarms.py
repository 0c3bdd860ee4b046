"""Finds the periods in which an alarm makes etcd reject writes.

An alarm outlasts any restart. etcd 3.4 logs when it raises and disarms one, but 3.7 logs neither, and nor do its clients. Their
logs have only the rejections, so there an alarm ends when a series of these ceases while the same logs go on.
"""

import re
from collections.abc import Iterator, Sequence
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    COLLECTION_S,
    INSTANT_S,
    OVERDUE_S,
    Period,
    Subject,
    find_next,
    merge,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import FAILED_ATTEMPTS, RETRY_S, find_known_end
from kubeproof.conformance.systems.kubernetes.logs.incident.state.writes import Writes
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import OVER_QUOTA, classify_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

NOSPACE = "NOSPACE"
CORRUPT = "CORRUPT"
_RAISED = re.compile(r"alarm\W{1,4}[A-Z]+(?: raised)?")


def find_alarms(logs: Sequence[Log], writes: Writes, end: float) -> Iterator[Period]:
    """Yield the periods of each alarm. `end` is that of the last line."""
    lines = sorted((line for log in logs for line in log.lines if line.error and _read_alarm(line)), key=attrgetter("time"))
    for alarm in NOSPACE, CORRUPT:
        disarmed = sorted(line.time for log in logs for line in log.lines if (line.kind, line.other) == (Kind.DISARMS, alarm))
        periods = []
        for run in split_runs([line for line in lines if _read_alarm(line) == alarm], RETRY_S):
            last = max(line.last_time for line in run)
            recoveries = sorted([*disarmed, *writes.list_times(max(line.log.lines[-1].last_time for line in run))])
            # A client may log a rejection just after the alarm has ended.
            over = find_next(recoveries, max(run[0].time - INSTANT_S, last - CLOCKS_DIFFER_S))
            if _has_ceased(run, last, min(over, find_known_end((line.log.lines[-1] for line in run), end))):
                over = last
            periods.append(open_period(Subject.ALARM, "", alarm, run[0])._replace(end=last).last_until(over))
        # A member that replays its log raises and disarms old alarms within an instant.
        yield from (period for period in merge(periods) if period.is_open or period.duration_s > CLOCKS_DIFFER_S)


def _has_ceased(run: Sequence[Entry], last: float, now: float) -> bool:
    """Whether the next rejection is overdue, and no line can be expected that disarms the alarm."""
    is_announced = any(_RAISED.fullmatch(line.error) for line in run)
    is_series = sum(line.count for line in run) >= FAILED_ATTEMPTS
    return not is_announced and now - last > (OVERDUE_S if is_series else COLLECTION_S)


def _read_alarm(line: Entry) -> str:
    if line.kind is Kind.CORRUPT:
        return CORRUPT if CORRUPT in line.other.upper() else ""
    known = classify_error(line.error)
    return NOSPACE if line.hint == OVER_QUOTA or (known and known.meaning == OVER_QUOTA) else ""
