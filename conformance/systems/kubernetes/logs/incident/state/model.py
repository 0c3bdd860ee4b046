"""Builds the state of a control plane from its ordinary logs: first that of etcd, and then of those that depend on it."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.incident.state import alarms, holders, members, quorum, servers, splits, stalls
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import join_files
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Store
from kubeproof.conformance.systems.kubernetes.logs.incident.state.successors import doubt_exits
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import Belief
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible


class State(NamedTuple):
    """All periods, the evidence for each split, the elections that outlast the logs, their end, and what they leave open."""

    periods: list[Period]
    splits: list[splits.Split]
    unfinished_elections: list[Period]
    end: float
    remarks: list[str]


def build_state(
    logs: Sequence[Log],
    stores: Sequence[Store],
    beliefs: Mapping[str, Sequence[Belief]],
    of_starts: Collection[Entry],
    audited: Sequence[Period],
) -> State:
    """Return the state. `of_starts` are the errors of successful starts, and `audited` the holders of Leases in audit logs."""
    end = max((line.last_time for log in logs for line in log.lines if is_plausible(line.time)), default=0.0)
    writes = [line.time for log in logs for line in log.entries if line.kind in (Kind.ACQUIRES, Kind.RENEWS)]
    writes = sorted([*writes, *(time for period in audited for time in (period.start, period.end))])

    periods = [*alarms.find_alarms(logs, writes, end)]
    found = []
    elections = []
    for store in stores:
        # With several stores, a write tells nothing about one of them.
        own_writes = [] if store.name else writes
        periods += _follow_store(store, own_writes)
        if election := quorum.find_unfinished_election(store, own_writes, end):
            elections.append(election)
        if split := splits.find_split(store):
            found.append(split)
            periods.append(split.period)
        elif mismatch := splits.find_mismatch(store):
            periods.append(mismatch)

    components = join_files(logs)
    periods += servers.follow_servers(components, of_starts, writes, _list_repairs(periods), end)
    has_control_plane = bool(periods)
    for period in holders.follow_candidates(components, of_starts, audited, _list_repairs(periods), end):
        # A bundle also has the logs of operators. Their failure is named, but is no outage of the control plane.
        if not has_control_plane or period.subject is not Subject.ELECTION or holders.is_of_control_plane(period.name):
            periods.append(period)
    periods += [period for of_lease in beliefs.values() for period in holders.list_holders(of_lease)]
    periods, remarks = doubt_exits(periods, logs)
    return State(periods, found, elections, end, remarks)


def _follow_store(store: Store, writes: list[float]) -> list[Period]:
    losses = quorum.find_losses(store, writes)
    periods = [*losses, *stalls.find_stalled_quorum(store), *members.follow_members(store, losses)]
    return [*periods, *quorum.find_leaders(store, [period for period in periods if period.is_failure])]


def _list_repairs(periods: Sequence[Period]) -> list[float]:
    """Return the times at which a failure has ended without giving way to another, and those at which an API server starts."""
    failures = [period for period in periods if period.is_failure]
    starts = {(period.subject, period.name, period.start) for period in failures}
    ends = [period.end for period in failures if not period.is_open and (period.subject, period.name, period.end) not in starts]
    served = [period.start for period in periods if (period.subject, period.value) == (Subject.API_SERVER, Status.SERVING)]
    return sorted([*ends, *served])
