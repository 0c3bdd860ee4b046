"""Upper bounds on the outages of etcd and of each API server, from which bounds.py derives those of their clients.

A member of etcd that is cut off starts elections that it cannot win. Without PreVote it raises its term each time, so when it
returns, the healthy leader has to step down. Each failure from which such a member returns then causes a second outage on all
API servers, of up to 6 election timeouts.

etcd has PreVote by default since 3.5, so kubeproof assumes it from Kubernetes 1.22 on.
"""

from collections.abc import Iterator
from functools import cached_property
from math import inf

from kubeproof.conformance.outages.bounds.bundling import add_bundled_faults
from kubeproof.conformance.outages.bounds.serving import (
    PROBE_SHARE,
    RECONNECT_S,
    Impairment,
    add_aftermath,
    bound_redial,
    is_absence,
    list_impairments,
)
from kubeproof.conformance.outages.bounds.slowness import translate_slowness
from kubeproof.conformance.outages.inputs.faults import PAST_S, Fault, Schedule, list_steps
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.lifecycle import bound_exit
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.membership import Members, Membership
from kubeproof.conformance.outages.inputs.periods import (
    Period,
    Work,
    find_longest,
    find_overlaps,
    format_seconds,
    intersect,
    subtract,
    unite,
)
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import DATASTORE, ETCD, STORAGE_WAIT_S, Health, Process
from kubeproof.conformance.outages.inputs.steps import ATTEMPT_S, Action
from kubeproof.conformance.run.text.english import format_count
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
CRASH_LOOP_MAX_S = 300.0


class ServerBounds:
    """The periods of one schedule, whose faults all name their machines, and whose steps all succeed (outcomes.py)."""

    def __init__(self, plane: Plane, schedule: Schedule) -> None:
        self.plane = plane = add_machines(plane, list_steps(schedule))
        self.schedule = add_bundled_faults(plane, translate_slowness(plane, schedule))
        self.impairing = [fault for fault in schedule if fault.manner.fails_requests]
        """The faults that fail requests. Only those that are absences too are in the `schedule`."""
        if self.impairing:
            self.schedule = tuple(filter(is_absence, self.schedule))
        self.is_slow = any(fault.manner.is_slow for fault in schedule)
        self.membership = Membership(plane, schedule)
        self._faults: dict[tuple[str, str], list[Fault]] = {}
        self.election_s = ELECTION_TIMEOUTS * max(member.timers.etcd_election for member in plane.list_processes(ETCD))

    @cached_property
    def storage(self) -> dict[str, list[Period]]:
        """The periods in which each API server may lack etcd."""
        return {server.host: unite(self.bound_storage(server)) for server in self.plane.list_processes(API_SERVER)}

    @cached_property
    def servers(self) -> dict[str, list[Period]]:
        """The periods in which each API server may not work."""
        return {server.host: unite(self._bound_server(server)) for server in self.plane.list_processes(API_SERVER)}

    def list_faults(self, host: str, component: str) -> list[Fault]:
        """Return the faults of a process. One that is down already, or that the machine lacks, has a fault in the past."""
        self.plane.work_limits.check_time()  # Each loop over a schedule comes by here.
        key = host, component
        if key not in self._faults:
            faults = self.find_given_faults(host, component)
            if component == API_SERVER and (server := self.plane.get(host, component)):
                least_s, _ = bound_exit(server.timers)
                faults = [fault._replace(end=max(fault.end, _find_exit(fault, least_s, faults))) for fault in faults]
            self._faults[key] = faults
        return self._faults[key]

    def find_given_faults(self, host: str, component: str) -> list[Fault]:
        """Return the same with the ends that the schedule gives them, although an API server may exit later."""
        process = self.plane.get(host, component)
        if process is None or process.health is Health.DOWN:
            return [Fault(Manner.RESET, (host,), component, PAST_S)]
        if process.health is Health.UNREACHABLE:
            return [Fault(Manner.SILENT, (host,), None, PAST_S)]
        own = [fault for fault in self.schedule if fault.hits(host, component)]
        return [*self.membership.list_faults(host, component), *own]

    def list_impairments(self, client: Process | None) -> list[Impairment]:
        """Return the periods in which a client of etcd runs, and a share of its requests fails although etcd has a majority."""
        if not self.impairing or client is None:
            return []
        faults = tuple(add_aftermath(fault, self.election_s) for fault in self.impairing)
        return [
            impairment._replace(period=period)
            for impairment in list_impairments(client, faults, self._list_effective_faults)
            for period in subtract([impairment.period], self.list_certain_minorities())
        ]

    def _list_effective_faults(self, host: str, component: str) -> list[Fault]:
        """Return the faults of a process, without a removal of which no peer can tell it."""
        cuts = [fault for fault in self.schedule if fault.manner.cuts_peers and fault.hits(host, component)]
        removals = self.membership.list_faults(host, component)
        unheard = [fault for fault in removals if any(cut.start <= fault.start < cut.end for cut in cuts)]
        return [fault for fault in self.list_faults(host, component) if fault not in unheard]

    def is_hidden(self, server: str, fault: Fault) -> bool:
        """Whether an API server does not run before a fault, nor after it."""
        others = self.list_faults(server, API_SERVER)
        return any(other.manner.ends_processes for other in others if other.start <= fault.start and fault.end < other.end)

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
        """Name a lost majority as the cause of what waits for it, even if another fault has begun that period."""
        periods = [*map(self._blame_passing_minority, periods)]
        if not self.loses_majority:
            return periods
        cause = find_longest(self.without_etcd_leader).cause
        return [period._replace(cause=cause) if period.end == inf else period for period in periods]

    def _blame_passing_minority(self, period: Period) -> Period:
        """Name a lost majority that takes up most of a period, unless that also waits for a later repair."""
        for minority in self._passing_minorities:
            shared_s = min(minority.end, period.end) - max(minority.start, period.start)
            if shared_s > period.length / 2 and not any(minority.end < fault.end <= period.end for fault in self.schedule):
                return period._replace(cause=minority.cause)
        return period

    @cached_property
    def _passing_minorities(self) -> list[Period]:
        replicated = [members for members in self.membership.history if len(members.voters) > 1]
        return [period for members in replicated for period in self._bound_minorities(members) if period.end < inf]

    def list_certain_minorities(self) -> Iterator[Period]:
        """Yield the periods in which etcd certainly has no majority."""
        for members in self.membership.history:
            yield from _list_minorities(members, [self.list_absences(voter, ETCD) for voter in members.voters])

    @cached_property
    def without_etcd_leader(self) -> list[Period]:
        periods = [period for members in self.membership.history for period in self._bound_minorities(members)]
        for fault in self.schedule:
            if any(self._may_lead(host, fault) for host in fault.hosts if fault.hits(host, ETCD)):
                lag = STALL_NOTICED_S if fault.manner.stalls_disk else 0.0
                periods.append(Period(fault.start, fault.start + lag + self.election_s, "etcd elects a leader"))
        return [*periods, *self._bound_handovers(), *self.list_disruptions()]

    def _may_lead(self, host: str, fault: Fault) -> bool:
        return host in self.membership.find_members(fault.start).voters and fault in self.list_faults(host, ETCD)

    def _bound_minorities(self, members: Members) -> Iterator[Period]:
        voters = members.voters
        absences = []
        for voter in voters:
            own = [period.extend(LATENCY_S) for period in self.list_absences(voter, ETCD)]
            cuts = [fault for fault in self.impairing if fault.manner.cuts_peers and fault.hits(voter, ETCD)]
            own += [Period(fault.start, fault.end + RECONNECT_S) for fault in cuts]
            absences.append([*own, *self.membership.list_idle(voter)])
        for period in _list_minorities(members, absences):
            kept = sum(not any(absence.start < period.end <= absence.end for absence in own) for own in absences)
            cause = f"etcd keeps {kept} of {format_count(len(voters), 'member')}, which is no majority"
            if voters == (DATASTORE,):
                cause = "the datastore is down"
            yield Period(period.start, period.end + self.election_s, cause)

    def _bound_handovers(self) -> Iterator[Period]:
        """Yield the changes of etcd's leader that steps cause. A leader that is removed hands over to no other."""
        moved: tuple[str, float] | None = None
        for time, step in self.membership.steps:
            if step.action is Action.MOVE_LEADER:
                moved = step.host, time
                if self._is_calm(time, time + ATTEMPT_S):
                    yield Period(time, time + ATTEMPT_S, "the leader of etcd hands over")
                else:
                    yield Period(time, time + self.election_s, "the leader of etcd may hand over to a member that is down")
            elif step.action is Action.REMOVE_MEMBER:
                was_voter = any(members.end == time and step.host in members.voters for members in self.membership.history)
                is_down = any(own.start < time < own.end for own in self.list_absences(step.host, ETCD))
                has_moved = moved and moved[0] == step.host and moved[1] + ATTEMPT_S <= time and self._is_calm(moved[1], time)
                if was_voter and not is_down and not has_moved:
                    moved = None
                    cause = f"etcd elects a leader if the removed member {step.host} was its leader"
                    yield Period(time, time + ATTEMPT_S + self.election_s, cause)

    def _is_calm(self, start: float, end: float) -> bool:
        """Whether all voters work throughout a period, and have done so for the time of an election."""
        absences = [own for voter in self.membership.find_members(start).voters for own in self.list_absences(voter, ETCD)]
        return not any(absence.start < end and start < absence.end + self.election_s for absence in absences)

    def list_disruptions(self) -> Iterator[Period]:
        """Yield the elections that members without PreVote may force: they campaign until they hear from the leader again."""
        members = self.plane.list_processes(ETCD)
        for member in members:
            if member.timers.has_pre_vote or len(members) == 1:
                continue
            cause = f"etcd on {member.host} has no PreVote, so it may return with a higher term and depose the leader"
            for fault in self.list_faults(member.host, ETCD):
                if fault.end < inf and fault in self.schedule:
                    # Its own campaign, which fails for its old log, comes on top of the election.
                    yield Period(fault.end, fault.end + 2 * member.timers.etcd_election + self.election_s, cause)

    def bound_storage(self, client: Process) -> Iterator[Period]:
        """Yield the periods in which requests of a process to etcd may fail."""
        yield from self.without_etcd_leader
        yield from (own.period for own in self.list_impairments(client) if own.share_of_checks > PROBE_SHARE)
        members = client.members
        yield from intersect([self._bound_member(client, member) for member in members])
        if len(members) == 1:
            return
        # gRPC sends requests to all connected members in turn, and knows nothing of their health.
        for member in members:
            for fault in self.list_faults(member, ETCD):
                if fault.manner.drops_packets:
                    cause = f"the API servers send requests to etcd on {member} until their connections time out"
                    yield Period(fault.start, fault.start + DEAD_CONNECTION_S, cause)
                if fault.manner.keeps_connections and not fault.manner.fails_requests:
                    cause = f"the API servers keep sending requests to the stalled member on {member}"
                    yield Period(fault.start, fault.end + self.election_s, cause)

    def _bound_member(self, client: Process, member: str) -> Iterator[Period]:
        for period in self.membership.list_idle(member):
            lack = "outlives its member of etcd" if period.start >= 0 else "waits for its member of etcd to vote"
            yield Period(period.start, period.end + self.election_s + LATENCY_S, f"the API server on {client.host} {lack}")
        yield from (self._bound_absence(client, fault) for fault in self.list_faults(member, ETCD))

    def _bound_absence(self, client: Process, fault: Fault) -> Period:
        """Return the period in which an API server cannot use a member."""
        lag = self.election_s
        own = self.list_faults(client.host, client.component)
        starts_later = any(other.manner.ends_processes and other.start <= fault.end <= other.end for other in own)
        if not fault.manner.keeps_connections and not fault.hits(client.host, client.component) and not starts_later:
            lag = max(lag, bound_redial(fault))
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
        yield from (impairment.period for impairment in self.list_impairments(process))
        _, most_s = bound_exit(process.timers)
        starting = Work(durations.apiserver_start, storage)
        for fault in faults:
            end = fault.end + bound_retransmission(fault)
            exited = _find_exit(fault, most_s, faults)
            if fault.manner.ends_processes:
                end = max(end, starting.finish(Period(fault.start, max(fault.end, exited))).end)
            cause = f"the API server on {server} is down"
            if fault.start < exited and fault.end <= exited and end < inf:
                cause = f"the stopped API server on {server} waits up to {format_seconds(exited - fault.start)} for its watches"
            yield Period(fault.start, end, cause)
        ending = [fault for fault in faults if fault.manner.ends_processes]
        for period in storage:
            during = [fault for fault in ending if fault.start <= period.end and period.start <= fault.end]
            starts = [fault.end for fault in during if fault.start <= period.start]
            first_exit = min(starts) + STORAGE_WAIT_S if starts else period.start + process.timers.liveness
            for fault in during:
                if period.start < fault.start and not self.is_hidden(server, fault):
                    first_exit = min(first_exit, fault.end + STORAGE_WAIT_S)
            if first_exit < period.end:
                # The kubelet doubles its back-off, so the last one is at most as long as all before it, plus the first.
                back_off = min(CRASH_LOOP_MAX_S, period.end - first_exit) + durations.restart
                yield period.extend(back_off + durations.apiserver_start)
            else:
                yield period

    def find_recovery(self, server: str, time: float) -> float:
        """Return when an API server works again that does not at some time."""
        return next(period.end for period in self.servers[server] if period.start <= time <= period.end)


def _find_exit(fault: Fault, seconds: float, faults: list[Fault]) -> float:
    """Return when an API server is gone that outlives SIGTERM by some time, unless one of its other faults kills it."""
    if not fault.manner.is_graceful:
        return fault.start
    kills = [other for other in faults if other.manner.ends_processes and not other.manner.is_graceful]
    return min([fault.start + seconds, *[kill.start for kill in kills if kill.start > fault.start]])


def _list_minorities(members: Members, absences: list[list[Period]]) -> list[Period]:
    """Return when too many voters are absent, while these are the members."""
    return subtract(find_overlaps(absences, members.fatal), [Period(-inf, members.start), Period(members.end, inf)])


def bound_retransmission(fault: Fault) -> float:
    """Return how long a connection may stay silent after a fault. TCP doubles its pauses, until the client connects again."""
    if not fault.manner.drops_packets:
        return 0.0
    length = fault.end - fault.start
    return min(length + LATENCY_S, max(DEAD_CONNECTION_S - length, HANDSHAKE_S))


def add_back_off(period: Period) -> Period:
    """Add the time until informers watch again. They double their pauses, and add up to as much again."""
    return period.extend(2 * min(period.length + LATENCY_S, BACKOFF_MAX_S))
