"""Passes the writes and the rests of a whole cluster to their checks (writes.py and rests.py), in one order.

It decides which of them belong to a failover, during which Kubernetes guarantees less (failovers.py).
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.checker.cluster import ReplayedCluster
from kubeproof.conformance.conform.cluster.checker.rests import check_rest
from kubeproof.conformance.conform.cluster.checker.results import Found, Results, Settings
from kubeproof.conformance.conform.cluster.checker.writes import check_change, check_specifications, skip_effects
from kubeproof.conformance.conform.cluster.comparison import failovers
from kubeproof.conformance.conform.cluster.trace.actors import OwnRequests
from kubeproof.conformance.conform.cluster.trace.periods import Period
from kubeproof.conformance.conform.cluster.trace.trace import Change, Rest, Trace
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.properties import CONVERGES
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER

AFTER_FAILOVER = "it does not hold after a failover, and Kubernetes does not guarantee that it recovers"
RESTLESS_CHANGES_MAX = 80
"""Of a step that never ends, only so many changes are checked. A cache may have any state since the last rest, so each change
costs more than the one before it, and a thousand take many minutes."""


class Replay(NamedTuple):
    """The cluster at the end of its trace, and the results of all checks."""

    cluster: ReplayedCluster
    results: Results


def check_periods(trace: Trace, periods: Iterable[Period], settings: Settings) -> Replay:
    """Check each write and each rest of a trace."""
    cluster, results = replay = _start(trace, settings)
    accepted: dict[int, Change] = {}  # By position, the writes outside of failovers that have kept all rules.
    damaged: set[Key] = set()  # The objects that a failover has left wrong.
    for period in periods:
        has_all_writes = not any(change.is_listed for change in period.changes)
        checked = period._replace(changes=period.changes[:RESTLESS_CHANGES_MAX]) if is_cut(period, trace) else period
        for change, actors, is_failover in _add_changes(checked, replay):
            if has_all_writes:
                wrong = check_change(change, actors, cluster, results, is_failover=is_failover)
                results.found += wrong
                if actors and not wrong and not is_failover:
                    accepted[len(cluster.recorded) - 1] = change
            else:
                skip_effects(cluster.history.writes[-1], results)
        if period.rest:
            damaged = _end_period(period, period.rest, damaged, replay)
    results.found += check_specifications(accepted, cluster, results)
    return replay


def is_cut(period: Period, trace: Trace) -> bool:
    """Whether the test has reported that a period does not end, and it has too many changes to check them all."""
    is_restless = not period.rest and any(reported.property == CONVERGES for reported, _ in trace.reported)
    return is_restless and len(period.changes) > RESTLESS_CHANGES_MAX


def check_last_state(trace: Trace, periods: Iterable[Period], rest: Rest, settings: Settings) -> list[Found]:
    """Return what keeps the last state of a trace from being converged. Its writes and earlier rests are not checked."""
    cluster, results = replay = _start(trace, settings)
    for period in periods:
        for _ in _add_changes(period, replay):
            pass
        if period.rest:
            cluster.pass_rest(period.rest)
    return check_rest(rest, cluster, results)


def _start(trace: Trace, settings: Settings) -> Replay:
    flags = Flags(scheduler_names=(DEFAULT_SCHEDULER, *settings.profiles))
    return Replay(ReplayedCluster(trace, flags), Results(trace, settings))


def _add_changes(period: Period, replay: Replay) -> Iterator[tuple[Change, list[str], bool]]:
    """Add each change to the cluster, and then yield it with its possible actors, and whether it is part of a failover."""
    requests = OwnRequests(period.requests)
    for change in period.changes:
        replay.results.settings.limits.check()
        is_failover = _is_failover(change.time, period, replay.cluster.trace)
        yield change, replay.cluster.add(change, requests, is_failover=is_failover), is_failover


def _end_period(period: Period, rest: Rest, damaged: set[Key], replay: Replay) -> set[Key]:
    """Check a rest, and return the objects that failovers have left wrong so far."""
    cluster, results = replay
    is_recovery = _is_failover(rest.time, period, cluster.trace)
    for found in check_rest(rest, cluster, results):
        finding = found.finding
        is_guaranteed = finding.property in (*failovers.RECOVERING_RULES, failovers.DURABLE)
        if not is_guaranteed and (is_recovery or damaged.intersection(finding.objects)):
            damaged = damaged.union(finding.objects)
            results.unchecked[finding.property] = AFTER_FAILOVER
        else:
            results.found.append(found)
    cluster.pass_rest(rest)
    return damaged


def _is_failover(time: float, period: Period, trace: Trace) -> bool:
    """Whether a time is in a failover, which lasts from its fault to the next rest, and as long as caches may be stale."""
    return any(fault <= time for fault in period.faults) or any(0 < time - fault <= failovers.BACKOFF_S for fault in trace.faults)
