"""Upper bounds on the time without a leader under coordinated leader election, in place of the takeovers of bounds.py.

A takeover needs the election controller, which has a classic Lease among the API servers. A better candidate that returns deposes
the leader. And an election that is disturbed may never end: docs/coordinated-election.md has these hazards.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cached_property
from math import floor, inf
from typing import NamedTuple

from kubeproof.conformance.failover.faults import PAST_S, Fault, Manner
from kubeproof.conformance.failover.periods import Period, finish_work, format_seconds, unite
from kubeproof.conformance.failover.records import ETCD, Process
from kubeproof.conformance.failover.servers import (
    LATENCY_S,
    STALL_NOTICED_S,
    ServerBounds,
    add_back_off,
    bound_retransmission,
)
from kubeproof.conformance.systems.election.coordinated_time import GATE, GRANT_S, VOTE_S, compute_election_time, compute_expiry
from kubeproof.conformance.systems.election.failover_time import ZERO, compute_step_down_time, compute_takeover_time
from kubeproof.impl.control_plane.cluster import API_SERVER

STALL = f"with {GATE}, a new holder whose first update of the Lease is lost never retries, and no other is elected"


class Election(NamedTuple):
    """The `period` without a leader after one has failed, and the earliest time at which the controller names another."""

    leader: Process
    period: Period
    earliest: float
    is_certain: bool
    """Whether this leader must lose its Lease, whatever the allowances of the bounds."""

    def covers(self, time: float) -> bool:
        """Whether a further fault at this time can come between the grant and the first renewal."""
        return self.period.start < time and self.earliest <= time <= self.period.end


class CoordinatedBounds:
    """The elections of one component. `bound_route` returns the periods in which a candidate may reach no API server."""

    def __init__(self, bounds: ServerBounds, component: str, bound_route: Callable[[Process], list[Period]]) -> None:
        self._bounds = bounds
        self._routes = {process: bound_route(process) for process in bounds.plane.list_running(component)}
        self._servers = [server for server in bounds.plane.list_running(API_SERVER) if server.timers.is_coordinated]

    def bound_vacancies(self) -> Iterator[Period]:
        """Yield the periods in which no leader may be able to renew the Lease."""
        if not self._servers:
            yield Period(PAST_S, inf, f"its candidates wait to be elected, but no API server has the feature gate {GATE}")
            return
        for process, outages in self._routes.items():
            yield from (outage.extend(_bound_retry(process)) for outage in outages if _survives(process, outage))
        for election in self._elections:
            yield Period(election.period.start, inf, STALL) if self._stalls(election) else election.period

    @cached_property
    def doubt(self) -> str:
        """Why an election may never end although its bound does, if so."""
        if any(self._may_stall(election) for election in self._elections if election.period.end < inf):
            return f"with {GATE}, an election in which a request fails or the preferred holder exits may never end"
        return ""

    @cached_property
    def _elections(self) -> list[Election]:
        elections = []
        for leader, outages in self._routes.items():
            for fault in self._list_faults(leader):
                elections.append(self._elect(leader, Period(fault.start, fault.end), fault.manner))
            for outage in outages:
                if not _survives(leader, outage) and not self._is_ended(leader, outage.start):
                    elections.append(self._elect(leader, outage))
        elections = [election for election in elections if election.period.end >= 0]
        return [*elections, *[deposition for process in self._routes for deposition in self._depose(process, elections)]]

    def _elect(self, leader: Process, outage: Period, manner: Manner | None = None) -> Election:
        """Return the election after an outage of the leader, with the `manner` of the fault if it hits the process itself."""
        timing = leader.timers.election
        has_ended = manner is not None and manner.ends_processes
        exit_s = ZERO if has_ended else compute_step_down_time(timing).last
        expiry = outage.start + float(compute_expiry(timing, exit_s))
        seconds = max(float(compute_election_time(process.timers.election)) for process in self._routes) + LATENCY_S
        works = []
        for successor in self._routes:
            obstacles = [*self._without_controller, *self._bound_silence(successor)]
            # Whoever has been leader during an outage exits, and competes again only after its restart.
            starts = [period.start for period in self._routes[successor] if period.start < outage.start]
            if successor is leader and not has_ended:
                starts.append(outage.start)
            restart_s = float(compute_step_down_time(successor.timers.election).last) + self._bounds.plane.durations.restart
            obstacles += [Period(start, start + restart_s + LATENCY_S, outage.cause) for start in starts]
            works.append(finish_work(expiry, seconds, obstacles))
        _, end, cause = min(works, key=lambda work: work.end)
        if end < inf:
            lease = format_seconds(float(timing.lease_duration))
            wait = f"with {GATE}, an election takes up to {format_seconds(seconds)} once the Lease of {lease} is free"
            cause = "; then ".join(filter(None, (cause, wait)))
        earliest = outage.start
        if not (manner is Manner.GRACEFUL and timing.release_on_cancel):
            earliest += floor(timing.lease_duration) - float(timing.retry_period)
        is_certain = has_ended or outage.end == inf or (manner is not None and outage.length > exit_s)
        return Election(leader, Period(outage.start, end, cause), earliest, is_certain)

    def _depose(self, better: Process, elections: list[Election]) -> Iterator[Election]:
        """Yield the elections that a candidate can cause when it responds again, after it has missed one."""
        for silence in self._bound_silence(better):
            missed = [
                election
                for election in elections
                if silence.start <= election.period.end and (election.earliest < silence.end or self._is_older(better))
            ]
            if silence.end == inf or not any(self._may_outrank(better, election, silence.end) for election in missed):
                continue
            # It can respond as soon as a fault has ended, or at any time if none does.
            start = min(
                (fault.end for fault in self._bounds.schedule if silence.start < fault.end <= silence.end), default=silence.start
            )
            cause = f"with {GATE}, {better.component} on {better.host} can depose a healthy leader when it returns"
            for leader in self._routes:
                if leader is not better:
                    latest = self._elect(leader, Period(silence.end + VOTE_S, silence.end + VOTE_S))
                    yield latest._replace(period=Period(start, latest.period.end, cause), earliest=start)

    def _may_outrank(self, process: Process, missed: Election, time: float) -> bool:
        """Whether it may be better than the winner of an election. Among equal versions, the oldest process is the best."""
        if self._is_older(process):
            return True
        has_restarted = any(missed.period.start <= fault.end <= time for fault in self._list_exits(process))
        return process is not missed.leader and not has_restarted

    def _is_older(self, process: Process) -> bool:
        return any(process.minor and other.minor and process.minor < other.minor for other in self._routes)

    def _stalls(self, election: Election) -> bool:
        """Whether a later fault can lose the first update of a holder that remains the best candidate."""
        if not election.is_certain or election.period.end == inf:
            return False
        abrupt = {fault.start for fault in self._bounds.schedule if fault.manner not in (Manner.GRACEFUL, Manner.PLANNED)}
        for holder in self._routes:
            others = [self._bound_absences(other) for other in self._routes if other is not holder]
            if holder is election.leader and others:
                continue
            for start, end, _ in self._bound_absences(holder):
                if start in abrupt and election.covers(start) and self._stays(holder, start):
                    # A holder that misses its ping is replaced, if there is another candidate.
                    vote = start + GRANT_S + VOTE_S
                    if end <= vote or all(any(own.start <= vote < own.end for own in absences) for absences in others):
                        return True
        return False

    def _may_stall(self, election: Election) -> bool:
        """Whether a request of this election can fail, or a preferred holder can exit."""
        bounds = self._bounds
        times = [fault.start for fault in bounds.schedule if election.covers(fault.start) and not fault.creates]
        for process, outages in self._routes.items():
            for time in times:
                if self._stays(process, time) and any(outage.start <= time < outage.end for outage in outages):
                    return True
                has_returned = any(own.start < time and election.earliest < own.end for own in self._bound_silence(process))
                if has_returned and self._is_ended(process, time) and self._may_outrank(process, election, time):
                    return True
        # An API server with several members loses only some requests, so a read can succeed and the next write fail.
        return any(
            outage.start <= fault.start <= election.period.end and max(fault.start, election.earliest) < outage.end
            for server in self._servers
            if len(server.members) > 1
            for outage in bounds.storage[server.host]
            for member in server.members
            for fault in bounds.list_faults(member, ETCD)
            if fault.manner.drops_packets or fault.manner is Manner.STALLED
        )

    @cached_property
    def _without_controller(self) -> list[Period]:
        """The periods in which no API server may run the election controller. Any of them may have its Lease."""
        outages = {server: self._bounds.bound_server(server.host) for server in self._servers}
        seconds = max((float(compute_takeover_time(server.timers.election).last) for server in outages), default=0.0) + LATENCY_S
        periods = []
        for server, own in outages.items():
            for outage in own:
                is_hit = any(outage.start <= fault.start <= outage.end for fault in self._list_exits(server))
                end = outage.end
                if is_hit or not _survives(server, outage):
                    end = min(finish_work(outage.start, seconds, obstacles).end for obstacles in outages.values())
                cause = outage.cause if end == inf else "an API server may first have to take over the election controller"
                periods.append(Period(outage.start, end, cause))
        return periods

    def _bound_absences(self, process: Process) -> list[Period]:
        """Return the periods in which a candidate may not run, or reach no API server."""
        cause = f"no other {process.component} can take over"
        faults = self._list_faults(process)
        own = [Period(fault.start, fault.end + bound_retransmission(fault) + LATENCY_S, cause) for fault in faults]
        return unite([*self._routes[process], *own])

    def _bound_silence(self, process: Process) -> list[Period]:
        """Return the periods in which a candidate may not respond to a ping, which reaches it through a watch."""
        cut = [Period(fault.start, fault.end) for fault in self._list_faults(process) if not fault.manner.ends_processes]
        # A watch outlasts an election of etcd.
        cut += [outage for outage in self._routes[process] if outage.length > self._bounds.election_s + STALL_NOTICED_S]
        return unite([*self._bound_absences(process), *map(add_back_off, cut)])

    def _list_faults(self, process: Process) -> list[Fault]:
        return self._bounds.list_faults(process.host, process.component)

    def _list_exits(self, process: Process) -> list[Fault]:
        return [fault for fault in self._list_faults(process) if fault.manner.ends_processes]

    def _is_ended(self, process: Process, time: float) -> bool:
        return any(fault.start <= time < fault.end for fault in self._list_exits(process))

    def _stays(self, process: Process, time: float) -> bool:
        """Whether the process that runs at a time never exits, and reaches the API in the end."""
        exits = any(time < fault.end for fault in self._list_exits(process))
        return not exits and all(period.end < inf for period in self._bound_absences(process))


def _bound_retry(process: Process) -> float:
    return float(process.timers.election.request_timeout + process.timers.election.retry_period) + LATENCY_S


def _survives(leader: Process, outage: Period) -> bool:
    """Whether a leader has time for another attempt: after the outage, and after the timeout of a request that it has lost."""
    timing = leader.timers.election
    return outage.length + float(max(timing.request_timeout, timing.retry_period)) + LATENCY_S <= timing.renew_deadline
