"""Follows the API servers, and finds the periods in which none of those with a log serves.

A healthy API server is silent for minutes, and so is one that was killed. So the end of a log is no failure here. The clients of
a dead server show that one (holders.py).
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LAG_S,
    LASTING_S,
    Period,
    Span,
    Status,
    Subject,
    complement,
    find_next,
    merge,
    open_period,
    subtract,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import (
    RETRY_S,
    close_stale,
    find_exits,
    find_failing,
    find_known_end,
    is_crash,
    list_failures,
    require_survival,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.quorum import find_written
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import find_last_symptom, read_symptom
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import API_SERVER, NO_LEADER, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import find_roles, is_named_after

STALE_S = 3600.0
"""A running API server logs something within this time. An older log is that of a replaced pod, or of a dead node."""
REQUEST_TIMEOUT_S = 60.0
"""An API server that hangs logs no error until its requests time out."""
_UNSERVED = re.compile(
    r'^(?:Get|Put|Post) "?http|^rpc error|^context |^Timeout: |^the server (?:was|is currently) unable|^an error on the server'
)
"""How client-go reports a request that was not served. Any other error is the server's decision about that one request."""


def follow_servers(
    components: Mapping[str, Sequence[Entry]], of_starts: Collection[Entry], writes: list[float], repairs: list[float], end: float
) -> Iterator[Period]:
    """Yield the periods of each API server, and those of the API as a whole.

    `of_starts` are the errors of successful starts. `writes` are the times of successful writes, and `repairs` those at which
    etcd or one of its members has recovered.
    """
    available: list[Span] = []
    failures: list[Period] = []
    for name, logged in components.items():
        if not is_named_after(name, API_SERVER) and API_SERVER not in find_roles(name, logged):
            continue
        lines = _drop_false_starts(logged)
        exits = require_survival(find_exits(Subject.API_SERVER, name, lines, _is_serving), lines, _is_serving, end)
        exits = [part for period in exits for part in _split_at_stuck_start(period, lines)]
        errors = [line for line in list_general_errors(lines) if line not in of_starts]
        series = find_failing(Subject.API_SERVER, name, errors, find_known_end(lines, end))
        failing = [close_if_repaired(period, repairs) for period in series]
        down = [*exits, *subtract(failing, [period.span for period in exits])]
        yield from close_stale(down, end)
        yield from _list_serving(name, lines, errors, down)
        failed = list_failures(down, failing)
        available += complement([*(period.span for period in down + failed), (lines[-1].time + STALE_S, inf)])
        failures += failed
    for failure in merge(failures):
        for part in subtract([failure], [*available, *find_written(writes, failure)]):
            if part.duration_s >= LASTING_S or (part.is_open and part.value == Status.CRASHED):
                yield part._replace(subject=Subject.API, name="", value=Status.DOUBTFUL)


def _is_serving(line: Entry) -> bool:
    return line.kind in (Kind.SERVES, Kind.READY)


def _drop_false_starts(lines: Sequence[Entry]) -> list[Entry]:
    """Omit the line with which a process begins to serve, if it then fails and its caches never sync.

    A connection to etcd is enough for that line, even if the member serves no request. After a failed post-start hook, the next
    process has to sync or to last, since one that hangs logs no error for a minute.
    """
    false_starts = set()
    has_hook_failed = False
    edges = [index for index, line in enumerate(lines) if line.kind in (Kind.SERVES, Kind.BEGINS)]
    for first, following in pairwise([*edges, len(lines)]):
        start, *later = lines[first:following]
        if start.kind is not Kind.SERVES:
            continue
        is_unproven = has_hook_failed and lines[following - 1].time - start.time < START_S
        has_hook_failed = any(is_crash(line) and "PostStartHook" in line.other for line in later)
        fails_early = any(line.error and line.time - start.time <= RETRY_S for line in later)
        if (is_unproven or has_hook_failed or fails_early) and not any(line.kind is Kind.READY for line in later):
            false_starts.add(start)
    return [line for line in lines if line not in false_starts]


def _split_at_stuck_start(period: Period, lines: Sequence[Entry]) -> list[Period]:
    """End a shutdown at the start of a process that runs for a while and never serves. From then on, the server is failing."""
    if period.value != Status.STOPPED:
        return [period]
    during = [line for line in lines if period.start < line.time <= period.span[1]]
    start = next((line for line in during if line.kind is Kind.BEGINS), None)
    if start is None or not (period.is_open or is_crash(during[-1])):
        return [period]
    errors = [line for line in during if (line.error or is_crash(line)) and line.last_time - start.time >= LASTING_S]
    if not errors:
        return [period]
    failing = open_period(Subject.API_SERVER, period.name, Status.FAILING, errors[0])
    failing = failing.show(read_symptom(errors[-1]) if is_crash(errors[-1]) else find_last_symptom(errors))
    return [period.last_until(start.time), failing._replace(start=start.time, end=errors[-1].last_time, is_open=period.is_open)]


def close_if_repaired(period: Period, repairs: list[float]) -> Period:
    """End a series of errors whose cause is repaired. All logs may end there, since a healthy control plane is silent."""
    repair = find_next(repairs, max(period.start, period.end - LAG_S))
    return period.close() if repair < period.span[1] else period


def list_general_errors(lines: Sequence[Entry]) -> Iterator[Entry]:
    """Yield the errors that concern requests of any kind. A heartbeat writes only a Lease, which a webhook may hold up."""
    webhooks = sorted(line.time for line in lines if "failed calling webhook" in line.error)
    for line in lines:
        if _is_error_of_the_store(line):
            yield line
        elif line.kind is Kind.HEARTBEAT and _UNSERVED.match(line.error):
            is_held_up = find_next(webhooks, line.time - 2 * LAG_S) < line.time + LAG_S
            if not is_held_up:
                yield line


def _is_error_of_the_store(line: Entry) -> bool:
    if "request is too large" in line.error:  # That is the fault of one client.
        return False
    return line.kind is Kind.STORE_ERROR or line.hint == NO_LEADER or "etcdserver: " in line.error


def _list_serving(name: str, lines: Sequence[Entry], errors: Sequence[Entry], down: Sequence[Period]) -> Iterator[Period]:
    """Yield the time from each start to the last line before the server's next trouble. It logs no success after that."""
    starts = [line for line in lines if line.kind is Kind.SERVES]
    synced = [line.time for line in lines if line.kind is Kind.READY]
    heartbeats = [line for line in lines if line.kind is Kind.HEARTBEAT]
    troubles = sorted([*(line.time for line in (*errors, *heartbeats, *starts)), *(period.start for period in down)])
    for start in starts:
        limit = find_next(troubles, start.time) - RETRY_S
        last = max((line.time for line in start.log.lines if line.time < limit and not line.error), default=start.time)
        if last - start.time >= LASTING_S or find_next(synced, start.time - LAG_S) < inf:
            shown = min(last, min(find_next(troubles, start.time), lines[-1].time) - REQUEST_TIMEOUT_S)
            yield open_period(Subject.API_SERVER, name, Status.SERVING, start).last_until(max(start.time, shown))
