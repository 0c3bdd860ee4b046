"""Tells the errors of a start that soon succeeds from those of an incident.

The components of a control plane start concurrently. So each gets "connection refused" until the API server listens, and then
Forbidden until that has created the default roles. These errors stay on the timeline, but a report does not open with them.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import DISK_FAILS, OVER_QUOTA, Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

START_S = 60.0
"""A start that takes longer is an incident."""
_ENDS = (Kind.FAILS, Kind.EXITS, Kind.STOPS, Kind.CRASHES, Kind.LOG_LOST, Kind.DAMAGED)


def draw_start_errors(logs: Sequence[Log], names: Mapping[Entry, str], timeline: Timeline) -> set[Entry]:
    """Draw the errors of successful starts without a sentence, and return them."""
    starts = {log: [*_find_starts(log)] for log in logs}
    successes = sorted(end for periods in starts.values() for _, end in periods)
    errors = [error for log in logs if starts[log] for error in _find_errors(log, starts[log], successes)]
    for error in errors:
        mark = make_mark(error, Weight.DRAWN, f"{names[error]} gets an error while it starts")
        timeline.add(names[error], mark._replace(depth=Depth.NONE))
    return {*errors}


def _find_starts(log: Log) -> Iterator[tuple[float, float]]:
    """Yield for each successful start the earliest time that belongs to it, and the time of its success."""
    attempted: float | None = None
    ended = -inf
    for entry in sorted([*log.entries, *log.successes], key=lambda entry: entry.time):
        if entry.kind in _ENDS:
            ended = entry.time
            attempted = None
        elif entry.kind is Kind.ATTEMPTS:
            attempted = entry.time
        elif entry.kind in (Kind.ACQUIRES, Kind.READY):
            if entry.kind is Kind.ACQUIRES and attempted is None:
                attempted = -inf
            # A standby that takes over logs the same lines, but long after it has started.
            if attempted is None or entry.time - attempted <= START_S:
                yield max(ended, entry.time - START_S), entry.time


def _find_errors(log: Log, starts: Sequence[tuple[float, float]], successes: Sequence[float]) -> Iterator[Entry]:
    """Yield the errors that arise in a start and cease soon. `successes` are the times of those of all processes."""
    errors = [entry for entry in log.errors if entry.hint not in (DISK_FAILS, OVER_QUOTA)]
    errors += [entry for entry in log.entries if entry.kind is Kind.LEASE_ERROR]
    ends = sorted(entry.time for entry in log.entries if entry.kind in _ENDS)
    for run in split_runs(sorted(errors, key=lambda entry: entry.time), START_S):
        first = run[0].time
        last = max(entry.time + entry.repeated_s for entry in run)
        # A process may be up before those that it needs. Then their success ends its errors.
        index = bisect_left(successes, last)
        if index == len(successes):
            continue
        success = successes[index]
        latest = bisect_left(starts, first, key=lambda start: start[0]) - 1
        if latest < 0:
            continue
        is_soon = success - min(first, starts[latest][1]) <= START_S
        has_ended = bisect_right(ends, success) > bisect_left(ends, first)
        if is_soon and not has_ended:
            yield from run
