"""Finds the webhooks and KMS plugins for whose lack the API still refuses requests where the logs end.

The API serves all other requests meanwhile. So a replica makes up for such a failure only if it accepts what was refused.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LASTING_S, Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import (
    BACKOFF_S,
    FAILED_ATTEMPTS,
    RETRY_S,
    find_known_end,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import RECENT_S, Symptom
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import rate_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

GROWTH = 2.5
"""A controller doubles its pause after each failed write, up to many minutes. The rest is a margin."""


class Refusal(NamedTuple):
    """A request that has failed for the lack of a dependency."""

    time: float
    place: tuple[str, int]
    error: str


def follow_dependencies(logs: Sequence[Sequence[Entry]], end: float) -> Iterator[Period]:
    """Yield the open failures in the lines of each witness. `end` is the last time in all logs."""
    refusals: dict[str, list[Refusal]] = defaultdict(list)
    last_lines: dict[str, set[Entry]] = defaultdict(set)
    for lines in logs:
        for line in lines:
            if line.dependency:
                refusals[line.dependency] += [Refusal(time, line.place, line.error) for time in (line.time, line.last_time)]
                last_lines[line.dependency] |= {line, lines[-1]}
    for name, refused in refusals.items():
        periods = find_refusing(name, refused, find_known_end(last_lines[name], end))
        yield from (period for period in periods if not _has_substitute(period, logs))


def _has_substitute(period: Period, logs: Sequence[Sequence[Entry]]) -> bool:
    """Whether a leader's Lease was refused, and another process has since acquired one and got no refusal from its server."""
    refused = [[line for line in lines if line.dependency == period.name and line.last_time >= period.start] for lines in logs]
    since = min((line.time for lines in refused for line in lines if line.kind is Kind.LEASE_ERROR), default=inf)
    served = (lines for lines, errors in zip(logs, refused, strict=True) if not errors)
    return any(line.kind is Kind.ACQUIRES and line.time > since for lines in served for line in lines)


def find_refusing(name: str, refusals: Iterable[Refusal], end: float) -> Iterator[Period]:
    """Yield the last series of some refusals, if it lasts, and its next one is not overdue at `end`."""
    # A server and its client log the same request.
    distinct = sorted({int(refusal.time): refusal for refusal in sorted(refusals, reverse=True)}.values())
    series = distinct[:1]
    due_s = RETRY_S
    for earlier, later in pairwise(distinct):
        pause_s = later.time - earlier.time
        if pause_s > max(BACKOFF_S, due_s):
            series, due_s = [later], RETRY_S
        else:
            series.append(later)
            # Several controllers may retry at about the same time. Scattered errors must not prolong the wait for good.
            due_s = max(due_s if pause_s <= RETRY_S else RETRY_S, GROWTH * pause_s)
    if len(series) < FAILED_ATTEMPTS:
        return
    first, last = series[0], series[-1]
    if last.time - first.time >= LASTING_S and end - last.time <= due_s:
        recent = (refusal.error for refusal in reversed(series) if last.time - refusal.time <= RECENT_S)
        cause = max((error.rpartition("failed calling webhook")[2] for error in recent), key=rate_error)
        period = Period(Subject.DEPENDENCY, name, Status.FAILING, first.time, last.time, True, first.place, last.error)
        yield period.show(Symptom(cause))
