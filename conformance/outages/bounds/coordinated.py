"""Upper bounds on the time without a leader under coordinated leader election, in place of the takeovers of bounds.py.

A takeover needs the election controller, which has a classic Lease among the API servers. A better candidate that returns deposes
the leader. And an election that is disturbed may never end: docs/coordinated-election.md has these hazards.

The flags `coordinated-leadership-...` are the timers of the election controller's Lease. The outage is permanent if no API
server has the gate, or if a further fault briefly cuts off the newly chosen leader.

kubeproof cannot bound the outage, and says `unknown`, if a request of the election may fail, the preferred candidate may exit,
only some replicas have the gate, or the release is older than 1.33.
"""

from collections.abc import Callable, Iterator
from functools import cache, cached_property
from math import floor, inf
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.servers import (
    LATENCY_S,
    STALL_NOTICED_S,
    ServerBounds,
    add_back_off,
    bound_retransmission,
)
from kubeproof.conformance.outages.inputs.faults import PAST_S, Fault
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import Period, finish_work, format_seconds, unite
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, Process
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.outages.inputs.versions import parse_minor
from kubeproof.conformance.systems.election.coordinated_time import GATE, GRANT_S, VOTE_S, compute_election_time, compute_expiry
from kubeproof.conformance.systems.election.failover_time import ZERO, Timing, compute_step_down_time, compute_takeover_time
from kubeproof.impl.control_plane.cluster import API_SERVER

ON_THE_WAY = (ENDPOINT, API_SERVER, ETCD)
"""The components through which a request passes."""
STALL = f"with {GATE}, a new holder whose first update of the Lease is lost never retries, and no other is elected"


class Seconds(NamedTuple):
    """What follows from the timing of an elector."""

    retry: float
    """From the end of an outage to the next renewal."""
    survived: float
    """The longest outage after which a leader has time for another attempt, even if it has lost a request."""
    exit: float
    election: float
    classic_takeover: float
    earliest_expiry: float
    expiry_after_crash: float
    expiry_after_outage: float


@cache
def _compute_seconds(timing: Timing) -> Seconds:
    exit_s = compute_step_down_time(timing).last
    return Seconds(
        retry=float(timing.request_timeout + timing.retry_period) + LATENCY_S,
        survived=float(timing.renew_deadline - max(timing.request_timeout, timing.retry_period)) - LATENCY_S,
        exit=float(exit_s),
        election=float(compute_election_time(timing)) + LATENCY_S,
        classic_takeover=float(compute_takeover_time(timing).last) + LATENCY_S,
        earliest_expiry=float(floor(timing.lease_duration) - timing.retry_period),
        expiry_after_crash=float(compute_expiry(timing, ZERO)),
        expiry_after_outage=float(compute_expiry(timing, exit_s)),
    )


class Candidate:
    """The replica on one machine, with the `outages` in which it may reach no API server."""

    def __init__(self, bounds: ServerBounds, process: Process, outages: list[Period]) -> None:
        self.process = process
        self.outages = outages
        self.seconds = _compute_seconds(process.timers.election)
        self.faults = bounds.list_faults(process.host, process.component)
        self.exits = [fault for fault in self.faults if fault.manner.ends_processes]
        cause = f"no other {process.component} can take over"
        own = [Period(fault.start, fault.end + bound_retransmission(fault) + LATENCY_S, cause) for fault in self.faults]
        self.absences = unite([*outages, *own])
        """The periods in which it may not run, or reach no API server."""
        cut = [Period(fault.start, fault.end, cause) for fault in self.faults if fault not in self.exits]
        cut += [outage for outage in outages if outage.length > bounds.election_s + STALL_NOTICED_S]
        self.silences = unite([*self.absences, *map(add_back_off, cut)])
        """The periods in which it may miss a ping. That comes through a watch, which outlasts an election of etcd."""
        self._schedule = bounds.schedule

    def find_minor(self, time: float) -> int | None:
        """Return its minor version at a time, after the steps of maintenance until then."""
        minor = self.process.minor
        for step in [fault.step for fault in self._schedule if fault.step and fault.start <= time]:
            if (
                step.action is Action.SET_VERSION
                and step.host == self.process.host
                and step.component in (None, self.process.component)
            ):
                minor = parse_minor(step.value)
        return minor

    def is_ended(self, time: float) -> bool:
        """Whether no process runs at a time."""
        return any(fault.start <= time < fault.end for fault in self.exits)

    def stays(self, time: float) -> bool:
        """Whether the process that runs at a time never exits, and reaches the API in the end."""
        return all(fault.end <= time for fault in self.exits) and all(period.end < inf for period in self.absences)


class Election(NamedTuple):
    """The `period` without a leader after one has failed, and the earliest time at which the controller names another."""

    leader: Candidate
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
        self._candidates = [Candidate(bounds, process, bound_route(process)) for process in bounds.plane.list_running(component)]
        self._servers = [server for server in bounds.plane.list_running(API_SERVER) if server.timers.is_coordinated]

    def bound_vacancies(self) -> Iterator[Period]:
        """Yield the periods in which no leader may be able to renew the Lease."""
        if not self._servers:
            yield Period(PAST_S, inf, f"its candidates wait to be elected, but no API server has the feature gate {GATE}")
            return
        for leader in self._candidates:
            yield from (
                outage.extend(leader.seconds.retry) for outage in leader.outages if outage.length <= leader.seconds.survived
            )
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
        for leader in self._candidates:
            for fault in leader.faults:
                elections.append(self._elect(leader, Period(fault.start, fault.end), fault.manner))
            for outage in leader.outages:
                if outage.length > leader.seconds.survived and not leader.is_ended(outage.start):
                    elections.append(self._elect(leader, outage))
        elections = [election for election in elections if election.period.end >= 0]
        return [*elections, *[deposition for better in self._candidates for deposition in self._depose(better, elections)]]

    def _elect(self, leader: Candidate, outage: Period, manner: Manner | None = None) -> Election:
        """Return the election after an outage of the leader, with the `manner` of the fault if it hits the process itself."""
        timing = leader.process.timers.election
        has_ended = manner is not None and manner.ends_processes
        expiry = outage.start + (leader.seconds.expiry_after_crash if has_ended else leader.seconds.expiry_after_outage)
        seconds = max(candidate.seconds.election for candidate in self._candidates)
        works = []
        for successor in self._candidates:
            # Whoever has been leader during an outage exits, and competes again only after its restart.
            starts = [period.start for period in successor.outages if period.start < outage.start]
            if successor is leader and not has_ended:
                starts.append(outage.start)
            restart_s = successor.seconds.exit + self._bounds.plane.durations.restart + LATENCY_S
            restarts = [Period(start, start + restart_s, outage.cause) for start in starts]
            works.append(finish_work(expiry, seconds, [*self._without_controller, *successor.silences, *restarts]))
        _, end, cause = min(works, key=lambda work: work.end)
        if end < inf:
            lease = format_seconds(float(timing.lease_duration))
            wait = f"with {GATE}, an election takes up to {format_seconds(seconds)} once the Lease of {lease} is free"
            cause = "; then ".join(filter(None, (cause, wait)))
        earliest = outage.start
        is_released = manner is not None and manner.is_graceful and timing.release_on_cancel
        if not is_released:
            earliest += leader.seconds.earliest_expiry
        is_certain = has_ended or outage.end == inf or (manner is not None and outage.length > leader.seconds.exit)
        return Election(leader, Period(outage.start, end, cause), earliest, is_certain)

    def _depose(self, better: Candidate, elections: list[Election]) -> Iterator[Election]:
        """Yield the elections that a candidate can cause when it starts, or responds again after it has missed one."""
        cause = f"with {GATE}, {better.process.component} on {better.process.host} can depose a healthy leader when it returns"
        for start, end, _ in better.silences:
            if not 0 <= end < inf:
                continue
            missed = [election for election in elections if start <= election.period.end and election.earliest < end]
            starts_older = any(start <= fault.end <= end for fault in better.exits) and self._is_older(better, end)
            if not starts_older and not any(self._may_outrank(better, election, end) for election in missed):
                continue
            # It can respond as soon as a fault has ended, or at any time if none does.
            faults = [fault for fault in (*self._bounds.schedule, *better.faults) if fault.step is None]
            first = min((fault.end for fault in faults if start < fault.end <= end), default=start)
            for leader in self._candidates:
                if leader is not better:
                    latest = self._elect(leader, Period(end + VOTE_S, end + VOTE_S))
                    yield latest._replace(period=Period(first, latest.period.end, cause), earliest=first)

    def _may_outrank(self, candidate: Candidate, missed: Election, time: float) -> bool:
        """Whether it may be better than the winner of an election. Among equal versions, the oldest process is the best."""
        has_restarted = any(missed.period.start <= fault.end <= time for fault in candidate.exits)
        return (candidate is not missed.leader and not has_restarted) or self._is_older(candidate, time)

    def _is_older(self, candidate: Candidate, time: float) -> bool:
        own = candidate.find_minor(time)
        return own is not None and any(own < (other.find_minor(time) or 0) for other in self._candidates)

    def _list_disturbances(self, candidate: Candidate, election: Election) -> list[Fault]:
        """Return the further faults during an election that can fail a request of a candidate which keeps running."""
        plane = self._bounds.plane
        return [
            fault
            for fault in self._bounds.schedule
            if election.covers(fault.start) and candidate.stays(fault.start)
            if fault in candidate.faults or any(fault.hits(host, name) for name in ON_THE_WAY for host in plane.list_hosts(name))
        ]

    def _stalls(self, election: Election) -> bool:
        """Whether a later fault can lose the first update of a holder that remains the best candidate."""
        if not election.is_certain or election.period.end == inf:
            return False
        for holder in self._candidates:
            others = [other for other in self._candidates if other is not holder]
            if holder is election.leader and others:
                continue
            abrupt = {fault.start for fault in self._list_disturbances(holder, election) if not fault.manner.is_graceful}
            for start, end, _ in holder.absences:
                # A holder that misses its ping is replaced, if there is another candidate.
                vote = start + GRANT_S + VOTE_S
                if start in abrupt and (end < vote or all(_includes(other.absences, vote) for other in others)):
                    return True
        return False

    def _may_stall(self, election: Election) -> bool:
        """Whether a request of this election can fail, or a preferred holder can exit."""
        bounds = self._bounds
        # The controller does not retry a write that fails in an outage which it survives.
        brief = [own for server in self._servers for own in bounds.storage[server.host] if own.length <= VOTE_S]
        for candidate in self._candidates:
            if any(
                _includes([*candidate.absences, *brief], fault.start) for fault in self._list_disturbances(candidate, election)
            ):
                return True
            for time in [fault.start for fault in candidate.exits if election.covers(fault.start)]:
                has_returned = any(own.start < time and election.earliest < own.end for own in candidate.silences)
                if has_returned and self._may_outrank(candidate, election, time):
                    return True
        # An API server with several members loses only some requests, so a read can succeed and the next write fail.
        return any(
            outage.start <= fault.start <= election.period.end and max(fault.start, election.earliest) < outage.end
            for server in self._servers
            if len(server.members) > 1
            for outage in bounds.storage[server.host]
            for member in server.members
            for fault in bounds.list_faults(member, ETCD)
            if not fault.manner.resets_connections
        )

    @cached_property
    def _without_controller(self) -> list[Period]:
        """The periods in which no API server may run the election controller. Any of them may have its Lease."""
        servers = [Candidate(self._bounds, server, self._bounds.bound_server(server.host)) for server in self._servers]
        periods = []
        for server in servers:
            seconds = max(other.seconds.classic_takeover for other in servers)
            for outage in server.outages:
                end = outage.end
                if outage.length > server.seconds.survived or any(outage.start <= own.start <= end for own in server.exits):
                    end = min(finish_work(outage.start, seconds, other.outages).end for other in servers)
                cause = outage.cause if end == inf else "an API server may first have to take over the election controller"
                periods.append(Period(outage.start, end, cause))
        return unite(periods)


def _includes(periods: list[Period], time: float) -> bool:
    return any(period.start <= time < period.end for period in periods)
