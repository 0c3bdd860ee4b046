"""Follows the candidates for each Lease, and finds the periods in which none of those with a log can lead.

A leader and a standby are both silent while all is well. So a candidate is available unless its log says otherwise, and a leader
that exits is no outage by itself: its successor may have no log here. The election fails while some candidate keeps failing or
has crashed, and no other is available. A component without leader election is followed under the name of its usual Lease.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.incident.state.crash_loops import find_crash_loops
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LASTING_S,
    RENEW_DEADLINE_S,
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
    is_work,
    list_failures,
    require_survival,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.servers import close_if_repaired
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import Belief
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import SCHEDULER, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import (
    ELECTED,
    NAMING_LEASES,
    find_roles,
    is_named_after,
)

TAKEOVER_S = 20.0
"""By default, a standby has taken over this long after the last renewal: 15 s for the Lease, and up to 4.4 s for its retry."""
_OF_HOLDERS = (Kind.RENEWS, Kind.WORKS)


def is_of_control_plane(lease: str) -> bool:
    """Whether a Lease is that of a component. OpenShift keeps some of these in namespaces of their own."""
    namespace, _, name = lease.rpartition("/")
    return namespace == "kube-system" or name in ELECTED


def list_holders(beliefs: Sequence[Belief]) -> Iterator[Period]:
    """Yield who holds one Lease. The holder is empty from a failed renewal to the takeover, if no one can have led in between."""
    for belief, successor in pairwise([*beliefs, None]):
        assert belief is not None
        period = open_period(Subject.LEASE, belief.lease, belief.name, belief.first)._replace(error="")
        taken_over = successor.first.time if successor else inf
        last = belief.last.time - (RENEW_DEADLINE_S if belief.last.kind is Kind.FAILS else 0)
        if not belief.is_given_up and not belief.restart:
            last = max(line.last_time for line in belief.last.log.lines if line.pid == belief.last.pid)
        yield period.last_until(min(last, taken_over - TAKEOVER_S))
        if belief.is_given_up and belief.last.time < taken_over < belief.last.time + TAKEOVER_S:
            yield open_period(Subject.LEASE, belief.lease, "", belief.last).last_until(taken_over)


def follow_candidates(
    components: Mapping[str, Sequence[Entry]],
    of_starts: Collection[Entry],
    audited: Sequence[Period],
    repairs: list[float],
    end: float,
) -> Iterator[Period]:
    """Yield the failures of each candidate, and those of each election.

    `of_starts` are the errors of successful starts, and `audited` the holders in audit logs. `repairs` are the times at which
    etcd or an API server has recovered.
    """
    for lease, candidates in _group_candidates(components).items():
        available = [period.span for period in audited if period.name == lease and period.value]
        held = [
            *available,
            *((line.time, line.time) for lines in candidates.values() for line in lines if line.kind in _OF_HOLDERS),
        ]
        running: list[Span] = []
        acquired = sorted(line.time for lines in candidates.values() for line in lines if line.kind is Kind.ACQUIRES)
        # A silent standby that does not take a free Lease is dead, unless a candidate without a log was faster.
        vacant = [*_find_last_vacancy(candidates)]
        failures = []
        for name, lines in candidates.items():
            successes = sorted([*repairs, *(line.time for line in lines if line.kind in (Kind.ACQUIRES, Kind.RENEWS))])
            errors = [line for line in _list_errors(lines) if line not in of_starts]
            series = find_failing(Subject.CANDIDATE, name, errors, find_known_end(lines, end))
            failing = [close_if_repaired(period, successes) for period in series]
            exits = _find_downtimes(lease, name, lines, end)
            down = [*exits, *subtract(failing, [period.span for period in exits])]
            yield from close_stale(down, end)
            running += complement(period.span for period in down)
            failed = list_failures(down, failing)
            available += complement([*(period.span for period in down + failed), *_list_absences(lines, acquired), *vacant])
            # A leader keeps working while it tries to renew its Lease.
            available += [(line.time - RENEW_DEADLINE_S, line.time) for line in lines if line.kind is Kind.FAILS]
            failures += failed
        outages = _list_outages(lease, candidates, subtract(merge(failures, RETRY_S), available), held, end)
        yield from merge([*outages, *find_crash_loops(lease, candidates.values(), running, held, end)])


def _find_downtimes(lease: str, name: str, lines: Sequence[Entry], end: float) -> list[Period]:
    """Return the periods from each exit of a replica until it campaigns, or without an election until it works."""
    if any(line.kind in NAMING_LEASES for line in lines):
        return find_exits(Subject.CANDIDATE, name, lines, lambda line: line.kind in (Kind.ATTEMPTS, Kind.ACQUIRES))

    def is_back(line: Entry) -> bool:
        # By default, the caches for authentication are the last thing that a scheduler logs.
        return is_work(line) or (line.kind is Kind.READY and lease.endswith(SCHEDULER))

    return require_survival(find_exits(Subject.CANDIDATE, name, lines, is_back), lines, is_back, end)


def _list_outages(
    lease: str, candidates: Mapping[str, Sequence[Entry]], failures: Iterable[Period], held: Sequence[Span], end: float
) -> Iterator[Period]:
    """Yield the outages among the failures during which no candidate is available."""
    lines = [line for own in candidates.values() for line in own if line.kind in NAMING_LEASES]
    acquired = sorted(line.time for line in lines if line.kind is Kind.ACQUIRES)
    attempts = {line.time for line in lines if line.kind is Kind.ATTEMPTS}
    last_held = max([*acquired, *(last for _, last in held)], default=inf)
    for part in failures:
        has_crashed = part.value == Status.CRASHED
        # An attempt is no recovery. But if it takes longer than a takeover, a replica without a log is leader.
        is_waiting = has_crashed and part.end in attempts and last_held < part.start and end - part.end < TAKEOVER_S
        if part.duration_s >= LASTING_S or (part.is_open and has_crashed) or is_waiting:
            over = inf if is_waiting else min(part.span[1], find_next(acquired, part.end))
            value = Status.CRASHED if has_crashed and not lines else Status.DOUBTFUL
            yield part._replace(subject=Subject.ELECTION, name=lease, value=value).last_until(over)


def _group_candidates(components: Mapping[str, Sequence[Entry]]) -> dict[str, dict[str, list[Entry]]]:
    """Return the lines of the candidates for each Lease. A rotated log may not name it, but then its component does."""
    by_lease: dict[str, dict[str, list[Entry]]] = defaultdict(dict)
    for name, lines in components.items():
        leases = {line.other for line in lines if line.kind in NAMING_LEASES and line.other}
        roles = set() if leases else find_roles(name, lines)
        programs = [program for program in ELECTED if roles == {program} or is_named_after(name, program)]
        for lease in sorted(leases) or [f"kube-system/{program}" for program in programs]:
            by_lease[lease][name] = [line for line in lines if line.kind not in NAMING_LEASES or line.other in ("", lease)]
    return by_lease


def _list_errors(lines: Sequence[Entry]) -> Iterator[Entry]:
    """Yield the errors that keep a candidate from its Lease. After a restart, a scheduler campaigns only once it can list."""
    has_left = False
    for line in lines:
        if line.kind in (Kind.FAILS, Kind.EXITS, Kind.ATTEMPTS, Kind.ACQUIRES):
            has_left = line.kind in (Kind.FAILS, Kind.EXITS)
        if line.kind in (Kind.LEASE_ERROR, Kind.FAILS) or (has_left and line.kind is Kind.ERROR):
            yield line


def _find_last_vacancy(candidates: Mapping[str, Sequence[Entry]]) -> Iterator[Span]:
    """Yield the time from when a takeover is overdue, if the last logged holder has given the Lease up."""
    changes = [(line.time, line.kind, name) for name, lines in candidates.items() for line in lines]
    _, holder = max(((time, name) for time, kind, name in changes if kind is Kind.ACQUIRES), default=(0.0, ""))
    own = [(time, kind) for time, kind, name in changes if kind in (Kind.ACQUIRES, Kind.FAILS) and holder in ("", name)]
    if own and own[-1][1] is Kind.FAILS:
        overdue = own[-1][0] + TAKEOVER_S
        # A rotation may have removed the takeover from the successor's log.
        if not any(kind in _OF_HOLDERS and time > overdue for time, kind, _ in changes):
            yield overdue, inf


def _list_absences(lines: Sequence[Entry], acquired: list[float]) -> Iterator[Span]:
    """Yield the times from each loss of the Lease on, until this candidate or another has acquired it again."""
    attempts = [line.time for line in lines if line.kind in (Kind.ATTEMPTS, Kind.ACQUIRES)]
    for line in lines:
        if line.kind in (Kind.FAILS, Kind.EXITS):
            yield line.time, max(find_next(attempts, line.time), find_next(acquired, line.time))
