"""Builds the state of a control plane from its ordinary logs: first that of etcd, and then of those that depend on it."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.incident.state import alarms, holders, members, quorum, servers, splits, stalls
from kubeproof.conformance.systems.kubernetes.logs.incident.state.dependencies import follow_dependencies
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import is_crash, join_files
from kubeproof.conformance.systems.kubernetes.logs.incident.state.service import find_troubles
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Store
from kubeproof.conformance.systems.kubernetes.logs.incident.state.successors import doubt_exits
from kubeproof.conformance.systems.kubernetes.logs.incident.state.witnesses import describe_bystanders, find_witnesses
from kubeproof.conformance.systems.kubernetes.logs.incident.state.writes import Writes
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import Belief
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import API_SERVER, MINIKUBE
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import ELECTED
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible


class State(NamedTuple):
    """All periods, the evidence for each split, the end of the logs, and what they leave open."""

    periods: list[Period]
    splits: list[splits.Split]
    unsettled: list[Period]
    """The elections that outlast the logs, and the other failures of which these show too little."""
    witnesses: list[str]
    """The names of the processes that the claim is about."""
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
    components = join_files(logs)
    witnesses = [*find_witnesses(components)]
    watched = {witness.name for witness in witnesses}
    of_stores = {line.log.name: member.name for store in stores for member in store.members for line in member.lines}
    bystanders = components.keys() - watched - of_stores.keys() if watched or of_stores else set()
    # What other programs log ends no failure of the control plane.
    own = [log for log in logs if log.name not in bystanders]
    end = max((line.last_time for log in own for line in log.lines if is_plausible(line.time)), default=0.0)
    renewals = [period for period in audited if period.name.endswith(ELECTED)]
    writes = Writes(own, renewals)

    periods = [*alarms.find_alarms(logs, writes, end)]
    found = []
    elections = []
    for store in stores:
        # With several stores, a write tells nothing about one of them.
        own_writes = [] if store.name else writes.list_times(store.end)
        periods += _follow_store(store, own_writes)
        if election := quorum.find_unfinished_election(store, own_writes, end):
            elections.append(election)
        if split := splits.find_split(store):
            found.append(split)
            periods.append(split.period)
        elif mismatch := splits.find_mismatch(store):
            periods.append(mismatch)

    repairs_of_etcd = _list_repairs(periods)
    periods += servers.follow_servers(components, of_starts, writes.list_times(), repairs_of_etcd, end)
    has_control_plane = bool(periods)
    for period in holders.follow_candidates(components, of_starts, audited, _list_repairs(periods), end):
        # A bundle also has the logs of operators. Their failure is named, but is no outage of the control plane.
        if not has_control_plane or period.subject is not Subject.ELECTION or holders.is_of_control_plane(period.name):
            periods.append(period)
    periods += [period for of_lease in beliefs.values() for period in holders.list_holders(of_lease)]
    troubles = find_troubles(witnesses, periods, renewals, repairs_of_etcd)
    periods, remarks = doubt_exits(periods, logs)
    periods += follow_dependencies([witness.lines for witness in witnesses], end)
    candidates = {belief.name for lease in beliefs if holders.is_of_control_plane(lease) for belief in beliefs[lease]}
    if outside := bystanders - candidates:
        remarks.append(describe_bystanders(outside))
    names = watched | {member for name, member in of_stores.items() if name not in watched}
    if not any(API_SERVER in witness.roles for witness in witnesses):  # Other logs do not show that minikube has started it.
        starts = {name: lines for name, lines in components.items() if name.endswith(MINIKUBE)}
        names |= {name for name, lines in starts.items() if not names or any(map(is_crash, lines))}
    return State([*periods, *troubles.periods], found, [*elections, *troubles.unsettled], sorted(names), end, remarks)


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
