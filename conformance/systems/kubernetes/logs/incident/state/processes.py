"""Follows a process of Kubernetes through its own log: when its requests keep failing, and when it is down.

Such a process logs each failure, but no success. So it fails from the first error of a series to the last, and still does at
the end if its log stops before its next attempt is due.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    COLLECTION_S,
    LASTING_S,
    OVERDUE_S,
    Period,
    Status,
    Subject,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import find_last_symptom
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import rate_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import FAILS_TO_START, FAILURES, KUBELET, Kind

RETRY_S = 20.0
"""A failing process logs its next error within this time: an API server renews its Lease every 10 s, with a timeout as long."""
BACKOFF_S = 70.0
"""An informer waits for up to a minute before it lists again, and a connection times out after 10 s."""
FAILED_ATTEMPTS = 3
"""Fewer errors are no series."""
TAIL_LINES = 20
"""A log with this many lines, but without the first ones of a process, is the tail of a longer one."""


def is_crash(line: Entry) -> bool:
    """Whether a process exits with this line, and not by request."""
    return line.kind in FAILURES


def is_work(line: Entry) -> bool:
    """Whether a line shows that a scheduler or a controller does its work."""
    return line.kind is Kind.WORKS or (line.kind is Kind.READY and (not line.other or line.hint == KUBELET))


def join_files(logs: Iterable[Log]) -> dict[str, list[Entry]]:
    """Return the lines of each component from all its files, in the order of time."""
    by_name: dict[str, list[Entry]] = defaultdict(list)
    for log in logs:
        by_name[log.name] += log.lines
    return {name: sorted(lines, key=attrgetter("time")) for name, lines in by_name.items()}


def find_known_end(lines: Iterable[Entry], end: float) -> float:
    """Return the time up to which the log with some lines is known to be complete. `end` is the last time in all logs."""
    return max(end - COLLECTION_S, *(line.last_time for line in lines))


def close_stale(periods: Iterable[Period], end: float) -> Iterator[Period]:
    """End each series of errors that other logs outlast. It may go on, which keeps an outage open, but is too little to state."""
    for period in periods:
        is_stale = period.value == Status.FAILING and end - period.end > OVERDUE_S
        yield period.close() if is_stale else period


def find_failing(subject: Subject, name: str, errors: Sequence[Entry], end: float) -> Iterator[Period]:
    """Yield the series of some errors. Their log is complete up to `end`."""
    run: list[Entry] = []
    last = 0.0
    for line, following in pairwise([*errors, None]):
        assert line is not None
        run.append(line)
        last = max(last, line.last_time)
        if following and following.time - last <= RETRY_S:
            continue
        if sum(error.count for error in run) >= FAILED_ATTEMPTS and last - run[0].time >= LASTING_S:
            period = open_period(subject, name, Status.FAILING, run[0])
            error = max((error.error for error in run), key=rate_error)
            pause_s = max((later.time - earlier.last_time for earlier, later in pairwise(run)), default=0.0)
            is_open = end - last <= min(RETRY_S, max(OVERDUE_S, 2 * pause_s))
            yield period._replace(end=last, is_open=is_open, error=error).show(find_last_symptom(run))
        run = []


def list_failures(down: Sequence[Period], failing: Iterable[Period]) -> list[Period]:
    """Return the periods in which a process is down, and not by request. A shutdown repairs nothing that has long failed."""
    failures = [period for period in down if period.value != Status.STOPPED]
    lasting = {period.start for period in failures if period.duration_s >= LASTING_S}
    return failures + [period for period in failing if period.is_open and period.start in lasting]


def is_of_next_process(line: Entry, exited: Entry) -> bool:
    """Whether a line that follows an exit is of another process."""
    return (line.log, line.pid) != (exited.log, exited.pid) or line.hint == FAILS_TO_START


def has_replaced(line: Entry, exited: Entry) -> bool:
    """Whether a line shows that a later process runs, although a rotation has removed its start."""
    is_settled = line.kind is Kind.WORKS or line.time - line.log.lines[0].time > START_S or _ends_tail(line)
    return line.log is not exited.log and is_settled and not is_crash(line)


def _ends_tail(line: Entry) -> bool:
    """Whether a line without an error ends the tail of a log, such as minikube prints. The successful start is cut off there."""
    lines = line.log.lines
    if line is not lines[-1] or line.kind not in (Kind.ALIVE, Kind.HINT) or line.line - lines[0].line < TAIL_LINES:
        return False
    return not any(other.kind in (Kind.BEGINS, Kind.NAME) for other in lines)


def require_survival(exits: list[Period], lines: Sequence[Entry], is_back: Callable[[Entry], bool], end: float) -> list[Period]:
    """Keep a crash loop open whose processes were all back for a moment, until one has outlasted them."""
    if not exits or exits[-1].value != Status.CRASHED:
        return exits
    lifetimes: list[float] = []
    back: float | None = None
    for line in lines:
        if back is None and is_back(line):
            back = line.time
        elif back is not None and is_crash(line):
            lifetimes = [*lifetimes[-1:], line.time - back] if line.time - back < START_S else []
            back = None
    if back is not None and len(lifetimes) > 1 and end - back <= max(lifetimes):
        return [*exits[:-1], exits[-1]._replace(is_open=True)]
    return exits


def find_exits(subject: Subject, name: str, lines: Sequence[Entry], is_back: Callable[[Entry], bool]) -> list[Period]:
    """Return the periods from each crash or shutdown of a process to the line with which it is back. A crash loop is one."""
    exits: list[Period] = []
    exited: Entry | None = None
    waits_until = 0.0
    for line in lines:
        if subject is Subject.CANDIDATE and line.kind is Kind.ERROR:
            waits_until = line.last_time + RETRY_S  # A new scheduler campaigns only once it can list.
        may_work = line.kind in (Kind.WORKS, Kind.RENEWS) or line.time > waits_until
        if exited and exits[-1].is_open and (is_back(line) or (may_work and has_replaced(line, exited))):
            # Without its start, the process may have been back at any time.
            exits[-1] = exits[-1].last_until(line.time if is_back(line) else exited.time)
        if not is_crash(line) and line.kind not in (Kind.STOPS, Kind.DRAINS):
            continue
        period = open_period(subject, name, Status.CRASHED if is_crash(line) else Status.STOPPED, line)
        previous = exits[-1] if exits else None
        is_same_process = exited is not None and not is_of_next_process(line, exited)
        if previous and previous.value == period.value == Status.CRASHED and line.time - previous.span[1] < RETRY_S:
            exits[-1] = previous._replace(end=line.time, is_open=True, symptoms=period.symptoms)
        elif previous is None or not previous.is_open:
            exits.append(period)
        elif not is_same_process or line.time - previous.start > RETRY_S:  # Otherwise this is an error of the shutdown.
            exits[-1:] = [previous.last_until(line.time), period]
        exited = line
    return exits
