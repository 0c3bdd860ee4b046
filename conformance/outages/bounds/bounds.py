"""Upper bounds on the outages of a control plane under a schedule of faults.

Each part gets the periods in which it *may* be unavailable, from those of the parts that it needs: a member of etcd needs a
majority, an API server its members, a client the endpoint, and a leader an API server. The periods cover every phase of every
timer, and every placement of leaders and connections.

A recovery is a chain of waits, and its bound adds up the worst case of each, and 1 s for its requests. The longest waits are:

- For etcd to elect a leader: 4 election timeouts, which allows for one split vote.
- For the endpoint to take a server out: `failures` * `every` of its health check, or `failures` * (`every` + `timeout`) if the
  server does not respond at all.
- For a client to drop a silent connection that nothing closes: 45 s.
- For a client to notice that keepalived has moved the address of a silent machine: as long again as the move, and 1 s.
- For an API server to reconnect to a member of etcd that was down: gRPC's back-off, which is up to 144 s. If the liveness probe
  has restarted the server, the kubelet's back-off applies, which is up to 5 minutes.
- For a standby to take over a Lease: 23.8 s with the default timers, counted from when the standby reaches a working API
  server.
- For an address that follows a Lease or a session to move: the same takeover, with the timers of that Lease or session.
- For the Service `kubernetes` to drop a server: 28 s, once etcd and kube-proxy work. A new connection to a silent server waits
  for 30 s more.
- For a dead node to be noticed: `node-monitor-grace-period` + 3 * `node-monitor-period`.
- For that node to be tainted: the number of dead nodes in its zone / that zone's eviction rate.
- For its pods to be evicted: the time for which they tolerate the taint.
- For a replacement to become ready: `pod-start`, its probes, and its requests at `kube-api-qps`. Without fencing, detaching a
  volume takes 6 minutes more.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property, partial
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.coordinated import CoordinatedBounds
from kubeproof.conformance.outages.bounds.learning import bound_forgetting
from kubeproof.conformance.outages.bounds.renewal import Interruption, bound_return, find_outlasted, list_interruptions
from kubeproof.conformance.outages.bounds.routing import (
    bound_empty_pool,
    bound_empty_service,
    bound_impaired_backends,
    bound_misrouting,
    bound_removal,
    bound_service_misrouting,
    list_dead_backends,
)
from kubeproof.conformance.outages.bounds.servers import (
    LATENCY_S,
    STALL_NOTICED_S,
    ServerBounds,
    add_back_off,
    bound_retransmission,
)
from kubeproof.conformance.outages.bounds.succession import Succession
from kubeproof.conformance.outages.inputs.faults import PAST_S, Fault, Schedule
from kubeproof.conformance.outages.inputs.lifecycle import bound_exit
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import (
    Period,
    drop_past,
    find_longest,
    format_seconds,
    intersect,
    subtract,
    unite,
)
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, Endpoint, Process, point_to
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.election.failover_time import compute_step_down_time
from kubeproof.impl.control_plane.cluster import API_SERVER


class Route(NamedTuple):
    """What the clients of one endpoint may meet."""

    outages: list[Period]
    """The periods in which a client may reach no working API server."""
    misrouted: list[Period]
    """The periods in which the endpoint may keep a client from the API servers that work."""
    doubt: str = ""
    """Why a client needs luck to recover within these."""


class Bounds(ServerBounds):
    """The periods of clients and leaders. These depend on each other, since an address may follow a Lease."""

    def __init__(self, plane: Plane, schedule: Schedule) -> None:
        super().__init__(plane, schedule)
        self._routes: dict[Endpoint, Route] = {}

    def list_recoveries(self) -> list[float]:
        """Return the times by which API servers have etcd again, work, and are reached."""
        clients = [process for name in (*ELECTED, *self.plane.operators) for process in self.plane.list_processes(name)]
        endpoints = [*self.plane.writers.values(), *self.plane.node_endpoints, *map(self.plane.get_endpoint, clients)]
        misrouted = [self.bound_route(endpoint).misrouted for endpoint in endpoints]
        return [period.end for periods in (*self.storage.values(), *self.servers.values(), *misrouted) for period in periods]

    # ---- clients

    def bound_writes(self, endpoint: Endpoint) -> list[Period]:
        """Return the periods in which a client may be unable to write, if it keeps its connection as client-go does."""
        return self.blame_etcd(drop_past(period.extend(LATENCY_S) for period in self.bound_route(endpoint).outages))

    def bound_route(self, endpoint: Endpoint) -> Route:
        """Return what the clients of an endpoint may meet."""
        if endpoint not in self._routes:
            if endpoint.is_elected:
                route = self._bound_elected_address()
            elif endpoint.kind == "service":
                route = self._bound_service(endpoint)
            else:
                misrouted = unite(bound_misrouting(self, endpoint))
                doubt = find_longest(list_dead_backends(self, endpoint)).cause
                route = Route(unite([*bound_empty_pool(self, endpoint), *misrouted]), misrouted, doubt)
            if endpoint.learns:
                route = self._add_forgetting(endpoint, route)
            if self.impairing:
                impaired = [*bound_impaired_backends(self, endpoint)]
                route = route._replace(outages=unite([*impaired, *route.outages]), misrouted=unite([*impaired, *route.misrouted]))
            self._routes[endpoint] = route
        return self._routes[endpoint]

    def _add_forgetting(self, endpoint: Endpoint, route: Route) -> Route:
        periods = bound_forgetting(self, endpoint, route.outages)
        longest = find_longest(periods)
        if endpoint.fallback is None and longest.end == inf:
            route = route._replace(doubt=f"{longest.cause}; your files name no `fallback` (k3s: `server`)")
            periods = [period for period in periods if period.end < inf]
        return route._replace(outages=unite([*route.outages, *periods]), misrouted=unite([*route.misrouted, *periods]))

    def _bound_elected_address(self) -> Route:
        """Bound an address that is on the machine of a leader, and leads to the API server there."""
        periods = [*self._bound_takeovers(ENDPOINT)]
        for holder in self.plane.list_running(ENDPOINT):
            if holder.endpoint == point_to(holder.host):
                continue  # It cannot renew its Lease without that server, and then removes the address.
            absences = self.list_absences(holder.host, ENDPOINT)
            absences += [own.period for own in self.list_impairments(holder) if own.share_of_checks == 1]
            for member in holder.members:
                absences += [*self.list_absences(member, ETCD), *self.membership.list_idle(member)]
            absences += self._list_resignations(holder)
            for period in subtract(self.bound_server(holder.host), absences):
                periods.append(period._replace(cause=f"{period.cause}, and the address can stay on {holder.host}"))
        return Route(unite(periods), unite(periods), self.doubt_leader(ENDPOINT))

    def _list_resignations(self, holder: Process) -> Iterator[Period]:
        """Yield when Talos has given up its address, as the pod of its API server was removed (network/operator/vip.go).

        It campaigns again without waiting for that server, so the address may return with a fault of another machine.
        """
        server = self.plane.get(holder.host, API_SERVER)
        others = {other.host for other in self.plane.list_running(ENDPOINT)} - {holder.host}
        if not (holder.members and server and others):
            return
        _, exit_s = bound_exit(server.timers)
        for fault in self.list_faults(holder.host, API_SERVER):
            left = fault.start + exit_s + LATENCY_S
            rivals = [other for other in self.schedule if others.intersection(other.hosts) and other.end >= fault.start]
            back = min((other.start for other in rivals), default=inf)
            back = min([back, *[own.start for own in self.list_faults(holder.host, API_SERVER) if own.start > fault.start]])
            if fault.manner.is_graceful and fault.component and left < back:
                yield Period(left, min(back, self.find_recovery(holder.host, fault.start)))

    def _bound_service(self, endpoint: Endpoint) -> Route:
        """Bound the Service `kubernetes`, whose changes each kube-proxy learns through the endpoint of its node."""
        of_nodes = self.plane.proxy_endpoint
        if of_nodes.is_elected and any(holder.endpoint == endpoint for holder in self.plane.list_processes(ENDPOINT)):
            # Each waits for the other, until a candidate happens to connect to a server that works.
            stale = [Period(0.0, inf)] if self._is_any_hit(endpoint) else []
        else:
            stale = [*map(add_back_off, self.bound_route(of_nodes).outages)]
        passing = [period for period in stale if period.end < inf]
        misrouted = unite(bound_service_misrouting(self, endpoint, passing))
        doubt = ""
        if passing != stale and drop_past(misrouted):
            doubt = "kube-proxy may reach no API server, and then the Service `kubernetes` keeps leading to a failed one"
        elif passing:
            doubt = self.bound_route(of_nodes).doubt
        return Route(unite([*bound_empty_service(self, endpoint, passing), *misrouted]), misrouted, doubt)

    def _is_any_hit(self, endpoint: Endpoint) -> bool:
        return any(fault.hits(server, API_SERVER) for fault in self.schedule for server in endpoint.backends)

    # ---- leaders

    @cached_property
    def without_leader(self) -> dict[str, list[Period]]:
        """For each elected component, the periods in which no leader may be able to renew its Lease."""
        return {name: self.blame_etcd(drop_past(self._bound_takeovers(name))) for name in (*ELECTED, *self.plane.operators)}

    @cached_property
    def _coordinated(self) -> dict[str, CoordinatedBounds]:
        def bound_route(process: Process) -> list[Period]:
            return self.bound_route(self.plane.get_endpoint(process)).outages

        return {name: CoordinatedBounds(self, name, bound_route) for name in self.plane.coordinated}

    def doubt_leader(self, component: str) -> str:
        """Return why the candidates need luck to reach the API within their bounds, if they do."""
        doubts = [self.bound_route(process.endpoint).doubt for process in self.plane.list_running(component) if process.endpoint]
        return next(filter(None, doubts), self.doubt_election(component))

    def doubt_election(self, component: str) -> str:
        """Return why a coordinated election may never end although its bound does, if so."""
        return self._coordinated[component].doubt if component in self.plane.coordinated else ""

    def list_certain_vacancies(self, component: str) -> list[Period]:
        """Return the periods in which a component *must* lose its leader. Unlike all others, they have no allowances."""
        plane = self.plane
        processes = plane.list_processes(component)
        if not processes:
            return [Period(PAST_S, inf)]
        candidates = []
        for process in processes:
            endpoint = plane.get_endpoint(process)
            absences = self.list_absences(process.host, component)
            absences += intersect([self._list_server_absences(server) for server in endpoint.backends])
            if endpoint.is_hosted:
                absences += intersect([self.list_absences(host, ENDPOINT) for host in plane.list_hosts(ENDPOINT)])
            candidates.append(absences)
        periods = self.list_certain_minorities()
        step_down_s = max(compute_step_down_time(process.timers.election).last for process in processes)
        return [period for period in unite([*periods, *intersect(candidates)]) if period.length > step_down_s]

    def _list_server_absences(self, host: str) -> list[Period]:
        server = self.plane.get(host, API_SERVER)
        if server is None:
            return [Period(PAST_S, inf)]
        without_members = intersect([self.list_absences(member, ETCD) for member in server.members])
        return [*self.list_absences(host, API_SERVER), *without_members]

    def may_exit(self, component: str) -> bool:
        """Whether a leader that is not hit itself may lack its API server until its last attempt to renew."""
        for process in self.plane.list_running(component):
            patience_s = process.timers.election.renew_deadline - process.timers.election.retry_period
            for outage in self._bound_candidate(process):
                if outage.start >= 0 and outage.length >= patience_s and not self._list_faults_during(process, outage):
                    return True
        return False

    def list_exits(self, component: str) -> Iterator[Fault]:
        """Yield the latest exit of each candidate that would lose its Lease to more than an election of etcd."""
        for process in self.plane.list_running(component):
            timing = process.timers.election
            patience_s = float(timing.renew_deadline - timing.request_timeout - timing.retry_period)
            step_down_s = float(compute_step_down_time(timing).last) + LATENCY_S
            interruptions = self.list_interruptions(process)
            for outage in self._bound_candidate(process):
                own = self._list_faults_during(process, outage)
                is_election = not own and outage.length < self.election_s + STALL_NOTICED_S + LATENCY_S
                if outage.start < 0 or outage.length < patience_s or is_election or find_outlasted(interruptions, outage):
                    continue
                causes = [fault.start for fault in self.schedule if outage.start <= fault.start <= outage.end and not fault.step]
                # A paused leader notices nothing until it resumes.
                causes += [fault.end for fault in own if fault.manner.pauses_processes and fault.end < inf]
                last = max(causes, default=outage.start)
                if not any(fault.manner.ends_processes and last <= fault.end for fault in own):
                    time = min(outage.end, last + step_down_s)
                    yield Fault(Manner.RESET, (process.host,), component, time, time + self.plane.durations.restart)

    def may_miss_renewal(self, component: str) -> bool:
        """Whether the candidates that outlive the leader may all be unable to read its Lease, for longer than an election."""
        processes = self.plane.list_running(component)
        if len(processes) == 1 or all(self.list_faults(process.host, component) for process in processes):
            return False
        cut_off = drop_past(intersect([*map(self._bound_candidate, processes)]))
        return any(period.length > self.election_s + STALL_NOTICED_S for period in cut_off)

    def _list_faults_during(self, process: Process, outage: Period) -> list[Fault]:
        return [fault for fault in self.list_faults(process.host, process.component) if outage.start <= fault.start <= outage.end]

    def _bound_takeovers(self, component: str) -> Iterator[Period]:
        """Yield a period for each time that a candidate fails, since that one may be the leader."""
        if component in self.plane.coordinated:
            yield from self._coordinated[component].bound_vacancies()
            return
        candidates = [(process, self._bound_candidate(process)) for process in self.plane.list_running(component)]
        if not candidates:
            yield Period(PAST_S, inf, f"no {component} runs")
        for leader, outages in candidates:
            if outages:
                yield from self._bound_departures(leader, outages, candidates)

    def _bound_departures(
        self, leader: Process, outages: list[Period], candidates: list[tuple[Process, list[Period]]]
    ) -> Iterator[Period]:
        """Yield the period from each outage of a leader until it has renewed its Lease, or a candidate has taken that."""
        timing = leader.timers.election
        interruptions = self.list_interruptions(leader)
        follow = partial(
            Succession, timing, late_renewals=self._list_late_renewals(leader), restart_s=self.plane.durations.restart
        )
        successions = [(successor, follow(successor.timers.election, own)) for successor, own in candidates]
        for outage in outages:
            if outlasted := find_outlasted(interruptions, outage):
                yield from outlasted
                continue
            faults = self._list_faults_during(leader, outage)
            runs_on = not any(fault.manner.ends_processes for fault in faults)
            is_released = self._is_released(leader, outage, faults)
            takeovers = [
                succession.bound(outage, is_released=is_released, must_exit=runs_on and successor is leader)
                for successor, succession in successions
            ]
            if outage.end == inf and (restarted := self._reconnect(leader, outage)):
                takeovers.append(follow(timing, self._bound_candidate(restarted)).bound(outage, must_exit=runs_on))
            takeover = min(takeovers, key=lambda period: period.end)
            if takeover.end < inf:
                wait = "a candidate takes the released Lease at its next attempt" if is_released else _describe_wait(leader)
                takeover = takeover._replace(cause="; then ".join(filter(None, (takeover.cause, wait))))
            elif all(self._is_lost(candidate) for candidate, _ in candidates):
                hosts = join_with_and(candidate.host for candidate, _ in candidates)
                takeover = takeover._replace(cause=f"{leader.component} runs only on {hosts}, so no other replica can take over")
            yield takeover

    def _is_lost(self, process: Process) -> bool:
        return any(fault.end == inf for fault in self.list_faults(process.host, process.component))

    def _is_released(self, leader: Process, outage: Period, faults: list[Fault]) -> bool:
        """Whether an outage of a leader is nothing but one SIGTERM, at which its release certainly succeeds."""
        if not leader.timers.election.release_on_cancel or self.is_slow or len(faults) != 1 or not faults[0].manner.is_graceful:
            return False
        # After its restart it may take the Lease again, and lose it within the same outage.
        moments = (Period(outage.start, faults[0].start + LATENCY_S), Period(faults[0].end, outage.end))
        cuts = self.bound_access(leader)
        return not any(cut.start <= own.end and own.start <= cut.end for own in moments if own.start < inf for cut in cuts)

    def _reconnect(self, leader: Process, outage: Period) -> Process | None:
        """Return a leader as if its endpoint closed connections, if its exit has that effect in the last outage.

        The endpoint must take the failed server out before the restart. A candidate that does not lead would stay on it.
        """
        endpoint = leader.endpoint
        if endpoint is None or endpoint.kind not in ("balancer", "vip", "local"):
            return None
        if any(fault.start > outage.start or fault.hits(leader.host, leader.component) for fault in self.schedule):
            return None
        if bound_removal(endpoint, times_out=True) >= leader.timers.election.renew_deadline + self.plane.durations.restart:
            return None
        return replace(leader, endpoint=replace(endpoint, balancing=endpoint.balancing._replace(closes_connections=True)))

    def _list_late_renewals(self, leader: Process) -> list[Period]:
        """Return when a renewal that was held up may still be applied. The candidates then count the Lease anew."""
        held = [fault for fault in self.schedule if not fault.manner.ends_processes and fault.start < fault.end < inf]
        return [
            Period(fault.end, fault.end + bound_retransmission(fault) + LATENCY_S, "a delayed renewal is applied")
            for fault in held
            if leader.host in fault.hosts or not self.plane.workers.issuperset(fault.hosts)
        ]

    def bound_access(self, process: Process) -> list[Period]:
        """Return the periods in which a healthy candidate may not reach its Lease or its session."""
        if process.members:
            return [*self.bound_storage(process)]
        return [*self.bound_route(self.plane.get_endpoint(process)).outages]

    def list_interruptions(self, leader: Process) -> list[Interruption]:
        """Return the periods in which a leader may not renew its Lease."""
        return [*list_interruptions(self, leader, self.bound_access(leader))]

    def _bound_candidate(self, process: Process) -> list[Period]:
        periods = self.bound_access(process)
        for fault in self.list_faults(process.host, process.component):
            end = bound_return(fault)
            if fault.manner.pauses_processes:  # A leader may find only then that it has to exit.
                step_down_s = float(compute_step_down_time(process.timers.election).last)
                end = max(end, fault.end + step_down_s + self.plane.durations.restart + LATENCY_S)
            periods.append(Period(fault.start, end, f"no other {process.component} can take over"))
        return unite(periods)


def _describe_wait(leader: Process) -> str:
    duration = format_seconds(float(leader.timers.election.lease_duration))
    if leader.component != ENDPOINT:
        return f"a candidate may have to wait until the Lease of {duration} has expired"
    return f"the address may move only when its {'session' if leader.members else 'Lease'} of {duration} has expired"
