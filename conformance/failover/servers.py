"""Upper bounds on the outages of etcd and of each API server, from which bounds.py derives those of their clients."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from math import inf

from kubeproof.conformance.failover.faults import Fault, Manner, Schedule
from kubeproof.conformance.failover.periods import Period, find_longest, find_overlaps, finish_work, intersect, unite
from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import DATASTORE, ETCD, Health, Process
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count
from kubeproof.conformance.systems.kubernetes.outages import has_majority
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.connection import BACKOFF_MAX_S, HANDSHAKE_S
from kubeproof.impl.control_plane.keepalive import DEAD_CONNECTION_MS

DEAD_CONNECTION_S = DEAD_CONNECTION_MS / 1000
LATENCY_S = 1.0
"""The allowance for the requests of a recovery, on servers that work."""
ELECTION_TIMEOUTS = 4
"""A member campaigns after less than two election timeouts. This allows for one split vote."""
STALL_NOTICED_S = 2.0
"""A member sends heartbeats until its next write reaches the stalled disk."""
STORAGE_WAIT_S = 20.0
"""A starting API server exits if it cannot connect to etcd for this long (storagebackend/factory/etcd3.go, dialTimeout)."""
CRASH_LOOP_MAX_S = 300.0
PAST_S = -1e8
"""A process that is down already counts as lost at this time, so that only the lasting effects remain."""


class ServerBounds:
    """The periods of one schedule, whose faults all name their machines."""

    def __init__(self, plane: Plane, schedule: Schedule) -> None:
        self.plane = plane
        self.schedule = schedule
        self.election_s = ELECTION_TIMEOUTS * max(member.timers.etcd_election for member in plane.list_processes(ETCD))
        self.storage = {server.host: unite(self.bound_storage(server)) for server in plane.list_processes(API_SERVER)}
        self.servers = {server.host: unite(self._bound_server(server)) for server in plane.list_processes(API_SERVER)}

    def list_faults(self, host: str, component: str) -> list[Fault]:
        """Return the faults of a process. One that is down already, or that the machine lacks, has a fault in the past."""
        process = self.plane.get(host, component)
        if process is None or process.health is Health.DOWN:
            return [Fault(Manner.RESET, (host,), component, PAST_S)]
        if process.health is Health.UNREACHABLE:
            return [Fault(Manner.SILENT, (host,), None, PAST_S)]
        return [fault for fault in self.schedule if fault.hits(host, component)]

    def list_absences(self, host: str, component: str) -> list[Period]:
        """Return the periods in which a process certainly does not work."""
        return [Period(fault.start, fault.end) for fault in self.list_faults(host, component)]

    def find_loss(self, host: str) -> float:
        """Return when a whole machine is lost for good."""
        lasting = [fault for fault in self.schedule if fault.end == inf and fault.component is None]
        return min((fault.start for fault in lasting if host in fault.hosts), default=inf)

    # ---- etcd

    @property
    def loses_majority(self) -> bool:
        """Whether etcd never recovers."""
        return any(period.end == inf for period in self.without_etcd_leader)

    def blame_etcd(self, periods: list[Period]) -> list[Period]:
        """Name a lost majority as the cause of what never ends, even if another fault has begun that period."""
        if not self.loses_majority:
            return periods
        cause = find_longest(self.without_etcd_leader).cause
        return [period._replace(cause=cause) if period.end == inf else period for period in periods]

    def count_fatal(self) -> int:
        """Return the fewest members without which etcd has no majority."""
        size = len(self.plane.list_hosts(ETCD))
        return next(count for count in range(size + 1) if not has_majority(size - count, size))

    @cached_property
    def without_etcd_leader(self) -> list[Period]:
        members = self.plane.list_hosts(ETCD)
        faults = [self.list_faults(member, ETCD) for member in members]
        absences = [[Period(fault.start, fault.end + LATENCY_S) for fault in own] for own in faults]
        periods = []
        for period in find_overlaps(absences, self.count_fatal()):
            kept = sum(not any(absence.start < period.end <= absence.end for absence in own) for own in absences)
            cause = f"etcd keeps {kept} of {format_count(len(members), 'member')}, which is no majority"
            if members == [DATASTORE]:
                cause = "the datastore is down"
            periods.append(Period(period.start, period.end + self.election_s, cause))
        for own in faults:
            for fault in own:
                lag = STALL_NOTICED_S if fault.manner is Manner.STALLED else 0.0
                periods.append(Period(fault.start, fault.start + lag + self.election_s, "etcd elects a leader"))
        return periods

    def bound_storage(self, client: Process) -> Iterator[Period]:
        """Yield the periods in which requests of a process to etcd may fail."""
        yield from self.without_etcd_leader
        members = client.members
        absences = [[self._bound_absence(client, fault) for fault in self.list_faults(member, ETCD)] for member in members]
        yield from intersect(absences)
        if len(members) == 1:
            return
        # gRPC sends requests to all connected members in turn, and knows nothing of their health.
        for member in members:
            for fault in self.list_faults(member, ETCD):
                if fault.manner.drops_packets:
                    cause = f"the API servers send requests to etcd on {member} until their connections time out"
                    yield Period(fault.start, fault.start + DEAD_CONNECTION_S, cause)
                if fault.manner is Manner.STALLED:
                    cause = f"the API servers keep sending requests to the stalled member on {member}"
                    yield Period(fault.start, fault.end + self.election_s, cause)

    def _bound_absence(self, client: Process, fault: Fault) -> Period:
        """Return the period in which an API server cannot use a member."""
        lag = self.election_s
        if fault.manner is not Manner.STALLED and not fault.hits(client.host, client.component):
            # gRPC waits 1 s before it connects again, then 1.6 times as long, up to 120 s, with a jitter of 20 %.
            lag = max(lag, 1.2 * min(120.0, 1 + 0.75 * (fault.end - fault.start)))
        return Period(fault.start, fault.end + lag + LATENCY_S, f"the API server on {client.host} has no working member of etcd")

    # ---- API servers

    def bound_server(self, host: str) -> list[Period]:
        """Return the periods in which the API server on a machine may not work."""
        return self.servers.get(host, [Period(PAST_S, inf, f"{host} has no API server")])

    def _bound_server(self, process: Process) -> Iterator[Period]:
        server = process.host
        durations = self.plane.durations
        storage = self.storage[server]
        faults = self.list_faults(server, API_SERVER)
        yield from self.without_etcd_leader  # It comes first, as the deepest of equally long causes.
        for fault in faults:
            end = fault.end + bound_retransmission(fault)
            if fault.manner.ends_processes:
                end = max(end, finish_work(fault.end, durations.apiserver_start, storage).end)
            yield Period(fault.start, end, f"the API server on {server} is down")
        for period in storage:
            starts = [fault.end for fault in faults if fault.manner.ends_processes and fault.start <= period.start <= fault.end]
            first_exit = min(starts) + STORAGE_WAIT_S if starts else period.start + process.timers.liveness
            if first_exit < period.end:
                # The kubelet doubles its back-off, so the last one is at most as long as all before it, plus the first.
                back_off = min(CRASH_LOOP_MAX_S, period.end - first_exit) + durations.restart
                yield period.extend(back_off + durations.apiserver_start)
            else:
                yield period

    def find_recovery(self, server: str, time: float) -> float:
        """Return when an API server works again that does not at some time."""
        return next(period.end for period in self.servers[server] if period.start <= time <= period.end)


def bound_retransmission(fault: Fault) -> float:
    """Return how long a connection may stay silent after a fault. TCP doubles its pauses, until the client connects again."""
    if not fault.manner.drops_packets:
        return 0.0
    length = fault.end - fault.start
    return min(length + LATENCY_S, max(DEAD_CONNECTION_S - length, HANDSHAKE_S))


def add_back_off(period: Period) -> Period:
    """Add the time until informers watch again. They double their pauses, and add up to as much again."""
    return period.extend(2 * min(period.length + LATENCY_S, BACKOFF_MAX_S))
