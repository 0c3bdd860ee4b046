"""Finds the witnesses that fail where their logs end, and that nothing shows to work again.

A failure starts with a fatal exit, or with repeated requests that the API or etcd has not served. Only this evidence ends it:

- The process logs a success: it syncs its caches, registers its node, acquires its Lease, or does its work.
- The process goes on logging, or is restarted, and its next error is overdue.
- Its errors cease when their cause is repaired, or the others go on for longer than it takes to save all logs. That ends neither
  an exit nor a start which has to log its success.

The failure of a replica is no outage while another one serves. No kubelet vouches for another.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.holders import TAKEOVER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    COLLECTION_S,
    LAG_S,
    LASTING_S,
    Period,
    Status,
    Subject,
    find_next,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import (
    BACKOFF_S,
    FAILED_ATTEMPTS,
    RETRY_S,
    has_replaced,
    is_crash,
    is_of_next_process,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.servers import STALE_S, list_general_errors
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import find_last_symptom
from kubeproof.conformance.systems.kubernetes.logs.incident.state.witnesses import Witness
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import is_access_error, rate_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import (
    API_SERVER,
    ETCD,
    FAILS_TO_READ,
    KUBELET,
    SCHEDULER,
    Kind,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.replicas import compare_names
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import ELECTED, NAMING_LEASES

DRAIN_S = 90.0
"""An API server that is shut down waits a minute for its requests, which may fail meanwhile."""
_STARTS = (Kind.BEGINS, Kind.ATTEMPTS)
_STOPS = (Kind.STOPS, Kind.DRAINS)


class Troubles(NamedTuple):
    """The open failures of witnesses."""

    periods: list[Period]
    """The outages, and the failures of replicas for which another one stands in."""
    unsettled: list[Period]
    """Those of which the logs show too little to call them outages."""


def find_troubles(
    witnesses: Sequence[Witness], known: Sequence[Period], audited: Sequence[Period], repairs: list[float]
) -> Troubles:
    """Return what the `known` periods lack. `audited` are the holders in audit logs, and `repairs` the recoveries of etcd."""
    plane = _ControlPlane(witnesses, known, audited, repairs)
    failures = {witness.name: failure for witness in witnesses if (failure := plane.find_failure(witness))}
    down = {period.name for period in known if period.is_open and period.is_failure} | {*failures}
    running = [witness for witness in witnesses if witness.name not in down]
    troubles = Troubles([], [])
    for witness in witnesses:
        failure = failures.get(witness.name)
        if failure is None or plane.has_outage_of(witness) or any(plane.resumes(other, witness, failure) for other in running):
            continue
        is_outage = failure.value in (Status.CRASHED, Status.LOST) or failure.duration_s >= LASTING_S
        # A replica that was shut down has done its part once another has taken over, even if that one fails later.
        successors = [
            other for other in witnesses if failure.value == Status.STOPPED and _has_taken_over(other, witness, failure)
        ]
        if not plane.has_substitute(witness, failure, [*running, *successors]):
            (troubles.periods if is_outage else troubles.unsettled).append(failure._replace(node=_find_node(witness)))
        elif is_outage and failure.value == Status.FAILING and not plane.is_known(failure):
            subject = Subject.API_SERVER if API_SERVER in witness.roles else Subject.CANDIDATE
            troubles.periods.append(failure._replace(subject=subject))
    return troubles


class _Signs(NamedTuple):
    """The times at which a log shows that its process lives."""

    start: float
    last_return: float
    """Its last successful start or takeover. A leader works all the time, so only these tell that something has changed."""
    quiet_end: float
    """That of its last line, unless that is an error."""
    end: float


def _join_signs(witness: Witness, others: Sequence[_Signs], time: float) -> _Signs:
    """Return the latest signs in the logs that reach back to a time. One that starts much later may be of another cluster."""
    near = [signs for signs in others if signs.start <= time + COLLECTION_S]
    return _Signs(*map(max, zip(_collect_signs(witness), *near, strict=True))) if near else _collect_signs(witness)


def _collect_signs(witness: Witness) -> _Signs:
    first, last = witness.lines[0], witness.lines[-1]
    returns = (line.time for line in witness.lines if line.kind in (Kind.READY, Kind.ACQUIRES) and line.hint != ETCD)
    return _Signs(first.time, max(returns, default=-inf), -inf if last.error else last.time, last.last_time)


class _ControlPlane:
    """What all witnesses together show of service."""

    def __init__(
        self, witnesses: Sequence[Witness], known: Sequence[Period], audited: Sequence[Period], repairs: list[float]
    ) -> None:
        self._known: dict[str, list[Period]] = defaultdict(list)
        for period in known:
            self._known[period.name].append(period)
        self._failing = [period for period in known if period.is_open and period.is_failure]
        self._audited = audited
        self._repairs = repairs
        serving = (period for period in known if period.value == Status.SERVING)
        self._of_servers = [_Signs(period.start, period.start, period.end, period.end) for period in serving]
        self._of_servers += [_collect_signs(witness) for witness in witnesses if API_SERVER in witness.roles]
        self._of_components = [_collect_signs(witness) for witness in witnesses if witness.roles]
        self._of_components += [_Signs(tenure.start, tenure.start, tenure.end, tenure.end) for tenure in audited]
        self._of_kubelets = [_collect_signs(witness) for witness in witnesses if not witness.roles]

    def _list_signs(self, witness: Witness) -> list[_Signs]:
        """Return the signs that tell something about a witness. Each kubelet has a machine and a network of its own."""
        return [*self._of_servers, *self._of_components, *(self._of_kubelets if witness.roles else ())]

    def find_failure(self, witness: Witness) -> Period | None:
        """Return the failure of a witness that nothing ends, or else the shutdown of a replica that the others outlast."""
        served = self._find_last_service(witness)
        series = _take_last_series([line for line in _list_failures(witness) if line.time > served])
        if not series or self._is_over(witness, series, served):
            return self._find_abandoned(witness)
        last = max(line.last_time for line in series)
        exits = [line for line in series if _is_exit(line)]
        error = max((line.error for line in reversed(series + exits)), key=rate_error)
        if exits and last - exits[-1].time < LASTING_S:
            exited = open_period(Subject.WITNESS, witness.name, Status.CRASHED, exits[-1])._replace(end=last, error=error)
            return exited if is_crash(exits[-1]) else exited._replace(value=Status.LOST).show(find_last_symptom(series))
        # A process that has worked gets over a few errors in silence.
        is_brief = last - series[0].time < LASTING_S and served > -inf and not _is_starting(witness, served)
        if not exits and (is_brief or sum(line.count for line in series) < FAILED_ATTEMPTS):
            return None
        # Only informers back off. Any other request may have been served during a long pause.
        first = series[0]
        for line, following in pairwise(series):
            backs_off = series[-1].kind is Kind.ERROR and not is_of_next_process(following, line)
            if following.time - line.last_time > RETRY_S and not backs_off:
                first = following
        failing = open_period(Subject.WITNESS, witness.name, Status.FAILING, first)
        return failing._replace(end=last, error=error).show(find_last_symptom(series))

    def _find_last_service(self, witness: Witness) -> float:
        """Return when a witness has last worked. Of a server or a candidate, the known periods tell when it is back."""
        times = [line.time for line in witness.lines if _shows_service(line)]
        # A scheduler campaigns only once it has listed, but a controller manager does so at once. Neither regains a Lease so.
        lost = max((line.time for line in witness.lines if line.kind is Kind.FAILS), default=-inf)
        if witness.roles == {SCHEDULER} and lost <= _find_last_tenure(witness):
            times += [line.time for line in witness.lines if line.kind is Kind.ATTEMPTS]
        for period in self._known[witness.name]:
            if period.value == Status.SERVING:
                times.append(period.start)
            elif period.value == Status.CRASHED and not period.is_open and period.subject is not Subject.MEMBER:
                times.append(period.end)
        return max(times, default=-inf)

    def _is_over(self, witness: Witness, series: Sequence[Entry], served: float) -> bool:
        """Whether a series of failures has ended, although the process has logged no success since."""
        last = max(line.last_time for line in series)
        later = [line for line in witness.lines if line.time > last and not line.error]
        signs = _join_signs(witness, self._list_signs(witness), last)
        if restart := next((line for line in reversed(later) if line.kind in _STARTS), None):
            return signs.end - restart.time > RETRY_S
        pause_s = max((following.time - line.last_time for line, following in pairwise(series)), default=0.0)
        has_exited = _is_exit(series[-1])
        if later:
            is_same_process = not has_exited and not is_of_next_process(later[-1], series[-1])
            since = last if is_same_process else later[0].time
            if later[-1].time - since > min(BACKOFF_S, max(RETRY_S, 2 * pause_s)):
                return True
        if has_exited or (_is_starting(witness, served) and _logs_its_start(witness)):
            return False
        if signs.quiet_end - last > COLLECTION_S:
            return True
        if API_SERVER not in witness.roles and is_access_error(series[-1].error):
            # A server that starts rejects clients for a moment. That it accepts another client says nothing about this one.
            return _join_signs(witness, self._of_servers, last).last_return > last - CLOCKS_DIFFER_S
        since = max(series[0].time, last - LAG_S)  # A request that waits for its timeout may fail after the repair.
        return signs.last_return > since or find_next(self._repairs, since) < last + COLLECTION_S

    def _find_abandoned(self, witness: Witness) -> Period | None:
        for period in self._known[witness.name]:
            is_stopped = period.value == Status.STOPPED and period.is_open
            last = witness.lines[-1].time
            if is_stopped and _join_signs(witness, self._list_signs(witness), last).end - last > TAKEOVER_S:
                return period._replace(subject=Subject.WITNESS, end=period.start)
        return None

    def is_known(self, failure: Period) -> bool:
        """Whether a known period is about the same process and time."""
        return any(period.is_failure and period.overlaps(failure.span) for period in self._known[failure.name])

    def has_outage_of(self, witness: Witness) -> bool:
        """Whether a known outage says that all replicas of a witness fail."""
        roles = [API_SERVER for period in self._failing if period.subject is Subject.API]
        roles += [period.name.rpartition("/")[2] for period in self._failing if period.subject is Subject.ELECTION]
        return not witness.roles.isdisjoint(roles)

    def resumes(self, later: Witness, witness: Witness, failure: Period) -> bool:
        """Whether a log may be that of the next process of a witness, and shows that process at work."""
        first, last = later.lines[0], later.lines[-1]
        # A supervisor waits for at most this long. A log that starts later may be of another cluster.
        is_late = failure.value != Status.STOPPED and first.time > witness.lines[-1].time + COLLECTION_S
        if is_late or not _may_succeed(witness, later):
            return False
        if API_SERVER not in witness.roles and _find_last_tenure(witness) > -inf:
            return _find_last_tenure(later) > -inf
        has_run_on = not last.error and last.time - first.time > RETRY_S
        return has_run_on or has_replaced(last, witness.lines[-1]) or self._find_last_service(later) > -inf

    def has_substitute(self, witness: Witness, failure: Period, running: Sequence[Witness]) -> bool:
        """Whether other replicas serve in each role of a witness. Nothing stands in for a kubelet."""
        near = [other for other in running if other.lines[0].time <= witness.lines[-1].time + COLLECTION_S]
        others = [other for other in near if not _may_succeed(other, witness)]
        return bool(witness.roles) and all(any(self._list_substitutes(witness, role, failure, others)) for role in witness.roles)

    def _list_substitutes(self, witness: Witness, role: str, failure: Period, others: Sequence[Witness]) -> Iterator[str]:
        replicas = [other for other in others if role in other.roles and not other.may_be_extension]
        if role == API_SERVER:
            # A server in a crash loop has been down since its first exit.
            since = min(period.start for period in (failure, *self._failing) if period.name == witness.name)
            # A healthy server is silent for minutes, but so is a dead one. That suffices only beside a shutdown or a few errors.
            writes = [*map(_find_last_tenure, others), *(tenure.end for tenure in self._audited)]
            is_slight = failure.value == Status.STOPPED or (failure.value == Status.FAILING and failure.end - since < LASTING_S)
            is_served = is_slight or max(writes, default=-inf) > since + CLOCKS_DIFFER_S
            for other in replicas:
                has_run_on = any(line.last_time > since and not line.is_unserved for line in other.lines)
                is_stale = failure.end - other.lines[-1].time >= STALE_S
                if (is_served or has_run_on) and not is_stale and not _is_starting(other, self._find_last_service(other)):
                    yield other.name
            return
        for tenure in self._audited:
            if tenure.name.endswith(role) and tenure.end > failure.end - CLOCKS_DIFFER_S and tenure.is_open:
                yield tenure.value
        # A leader and a standby are both silent. But a standby that serves would have taken the Lease of a failed leader.
        held = _find_last_tenure(witness)
        is_planned = failure.value == Status.STOPPED and held == -inf
        yield from (other.name for other in replicas if is_planned or _find_last_tenure(other) > held)


def _shows_service(line: Entry) -> bool:
    return line.kind in (Kind.ACQUIRES, Kind.RENEWS, Kind.WORKS) or (line.kind is Kind.READY and line.hint != ETCD)


def _is_exit(line: Entry) -> bool:
    """Whether a process ends with a line. It does not for every Lease that it loses."""
    return is_crash(line) or line.kind is Kind.EXITS or (line.kind is Kind.FAILS and line.other.endswith(ELECTED))


def _list_failures(witness: Witness) -> Iterator[Entry]:
    """Yield the exits and the failed requests of a witness, except those that its own shutdown causes."""
    is_server = witness.roles == {API_SERVER}
    of_server = {*list_general_errors(witness.lines)} if API_SERVER in witness.roles else set()
    is_starting = False
    stop: Entry | None = None
    for line in witness.lines:
        if line.kind in (Kind.BEGINS, Kind.SERVES, Kind.READY):
            is_starting = line.kind is Kind.BEGINS
        if line.kind in (*_STARTS, *_STOPS):
            stop = line if line.kind in _STOPS else None
        if stop and line.time - stop.time < DRAIN_S and not is_of_next_process(line, stop):
            continue
        # An API server that serves also logs the errors of its clients, of webhooks, and of single members of etcd.
        is_unserved = (is_starting and line.kind is Kind.ERROR) if is_server else line.is_unserved
        if is_unserved or line in of_server or line.hint == FAILS_TO_READ or _is_exit(line):
            yield line


def _take_last_series(failures: list[Entry]) -> list[Entry]:
    first = len(failures) - 1
    while first > 0 and failures[first].time - failures[first - 1].last_time <= BACKOFF_S:
        first -= 1
    return failures[first:]


def _is_starting(witness: Witness, served: float) -> bool:
    """Whether the last process has started since the last success, and does not yet wait for its Lease."""
    starts = [line for line in witness.lines if line.kind in _STARTS and line.time > served]
    return bool(starts) and starts[-1].kind is Kind.BEGINS


def _logs_its_start(witness: Witness) -> bool:
    """Whether a successful start leaves a line. That of a scheduler without leader election may leave none."""
    return witness.roles != {SCHEDULER} or any(line.kind in NAMING_LEASES for line in witness.lines)


def _find_last_tenure(witness: Witness) -> float:
    """Return the last time at which a log shows its process as leader."""
    kinds = (Kind.ACQUIRES, Kind.RENEWS, Kind.WORKS)
    return max((line.time for line in witness.lines if line.kind in kinds), default=-inf)


def _find_node(witness: Witness) -> str:
    return next((line.other for line in reversed(witness.lines) if line.kind is Kind.READY and line.hint == KUBELET), "")


def _has_taken_over(other: Witness, witness: Witness, stop: Period) -> bool:
    return other is not witness and API_SERVER not in witness.roles and _find_last_tenure(other) > stop.start


def _may_succeed(earlier: Witness, later: Witness) -> bool:
    """Whether a log may be that of the next process of another."""
    first, last = later.lines[0], earlier.lines[-1]
    if earlier.roles:
        return first.log in last.log.possible_successors
    return not later.roles and last.time < first.time and not all(compare_names(earlier.name, later.name))
