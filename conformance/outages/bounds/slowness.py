"""Bounds the requests to an etcd with slow disks or links, and compares that with the timeouts that wait for them.

A member handles no message while it syncs its log (etcdserver/raft.go), and in Kubernetes it always has entries to sync. Where
that may trip a timeout once, the schedule gets the fault that follows, for the other bounds. Where it may do so again and again,
there is no bound. All slow disks and links of a schedule count as slow at the same time.

These timeouts can trip:

- If the latency plus two heartbeat intervals reaches `election-timeout`, etcd may lose its leader. It certainly does if the
  leader's syncs take more than twice the timeout while a majority is fast. The maximum is that of an election, or unknown if a
  majority is slow.
- If a request may take 2 s, or as long as the timeout of the endpoint's health check, `/readyz` and `/livez` may fail, so the
  endpoint takes the API server out, or its probe restarts it. The maximum is that of a crash of this server, or unknown if all
  backends can be hit.
- If a request may take half of a renew deadline, a renewal may time out, so the leader exits, and so may each successor. The
  maximum is unknown.
- If a request may take 5 s plus two election timeouts, etcd may time the request out. The maximum is unknown.
- If a single sync takes 5 s plus two election timeouts, the member completes no request. The maximum is that of a stalled disk.
- If a request may take more than 1 s while something else fails too, the recovery may run into timeouts. The maximum is
  unknown.

A latency that ends (`for`) always has a maximum, which is at worst that of an etcd that stalls for the same time. With
coordinated leader election, the maximum is unknown as soon as any timeout may trip.
"""

from collections.abc import Iterator
from functools import cached_property
from math import ceil, inf

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule, list_steps
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import format_latency, format_seconds
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, Endpoint, Process
from kubeproof.conformance.run.results.details.failover import LatencyEffects
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.conformance.systems.kubernetes.node_losses import has_majority
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.endpoint import READINESS_S
from kubeproof.impl.etcd.server import REQUEST_TIMEOUT_MS

SYNCS_OF_LEADER = 3
"""A request to a fast member waits for a slow leader to finish the previous round of reads, to send, and to count responses."""
SYNCS_OF_ONLY_MEMBER = 4
"""The sync in progress, that of the entry, and the two with which the backend commits before it applies more."""
SYNCS_OF_FOLLOWER = 6
"""The same, and two before it has forwarded the request."""
SYNCS_OF_MAJORITY = SYNCS_OF_FOLLOWER + SYNCS_OF_LEADER
ROUND_TRIPS = 6
"""To the API server and to its member; then to the leader and to a majority, for the previous round of reads and for its own."""
REQUESTS_OF_RECOVERY = 4
"""An election of etcd, two reads of a Lease, and its update."""
NEGLIGIBLE_S = 1.0
"""Requests that are faster than this change no order of events in the recovery from another failure."""


class Slowness:
    """What the slow disks and links of a schedule do. It must have one."""

    def __init__(self, plane: Plane, schedule: Schedule) -> None:
        self._plane = plane = add_machines(plane, list_steps(schedule))
        self.faults = [fault for fault in schedule if fault.manner.is_slow]
        self.is_alone = len(self.faults) == len(schedule)
        self._statistic = next((fault.statistic for fault in self.faults if fault.statistic), "")
        self._members = plane.list_processes(ETCD)
        self._hosts = {host for fault in self.faults for host in fault.hosts}
        self._disks = [fault for fault in self.faults if fault.manner.slows_disk]
        self._sync_s = max((fault.latency for fault in self._disks), default=0.0)
        self._round_trip_s = max((fault.latency for fault in self.faults if fault.manner.slows_link), default=0.0)
        self._elections = [member.timers.etcd_election for member in self._members]
        self._heartbeats_s = 2 * max(member.timers.etcd_heartbeat for member in self._members)
        fast = [member for member in plane.list_running(ETCD) if member.host not in self._hosts]
        self._is_minority = self.is_alone and has_majority(len(fast), len(self._members))
        self.request_s = self._bound_request(is_member_slow=True)
        """The longest time of a read or a write."""

    def _bound_request(self, *, is_member_slow: bool) -> float:
        syncs = SYNCS_OF_ONLY_MEMBER if len(self._members) == 1 else SYNCS_OF_MAJORITY
        if self._is_minority:
            syncs = SYNCS_OF_FOLLOWER if is_member_slow else SYNCS_OF_LEADER
        return syncs * self._sync_s + ROUND_TRIPS * self._round_trip_s

    @property
    def is_stall(self) -> bool:
        """Whether no sync of a slow disk ends before etcd's requests time out."""
        timeout_s = REQUEST_TIMEOUT_MS / 1000 + 2 * max(self._elections)
        return self._disks == self.faults and all(fault.latency >= timeout_s for fault in self._disks)

    @property
    def _silence_s(self) -> float:
        """The longest time between two messages of a peer, as a member counts it in whole heartbeats."""
        return self._sync_s + self._round_trip_s + self._heartbeats_s

    @property
    def _keeps_leader(self) -> bool:
        return len(self._members) == 1 or self._silence_s < min(self._elections)

    def _may_renew_late(self, component: str) -> bool:
        return any(self.request_s >= process.timers.election.request_timeout for process in self._plane.list_running(component))

    def _may_fail_check(self, server: Process, timeout_s: float = READINESS_S) -> bool:
        """Whether /readyz and /livez, which read from etcd, may time out."""
        return self._bound_request(is_member_slow=not self._hosts.isdisjoint(server.members)) >= min(READINESS_S, timeout_s)

    def _may_be_restarted(self, server: Process) -> bool:
        return server.timers.liveness < inf and self._may_fail_check(server)

    def _may_drop(self, endpoint: Endpoint, server: Process) -> bool:
        """Whether a server may become unavailable through an endpoint."""
        balancing = endpoint.balancing
        is_checked = endpoint.kind in ("balancer", "vip", "local") and balancing.has_check and balancing.checks_readiness
        return self._may_be_restarted(server) or (is_checked and self._may_fail_check(server, balancing.check_timeout_s))

    @cached_property
    def _obstacle(self) -> str:
        """Why a recovery may fail again and again while it is slow."""
        plane = self._plane
        if self.is_stall:
            return ""
        if self.request_s >= REQUEST_TIMEOUT_MS / 1000 + 2 * min(self._elections):
            return "they may time out again and again"
        if late := [*filter(self._may_renew_late, (*ELECTED, *plane.operators, *[ENDPOINT] * plane.endpoint.is_elected))]:
            return f"{join_with_and(late)} may lose one leader after the other"
        if not self._keeps_leader and not self._is_minority:
            timeout = format_latency(min(self._elections))
            return f"etcd may elect one leader after the other, as its --election-timeout is only {timeout}"
        for endpoint in (plane.endpoint, *plane.clients.values(), *plane.node_endpoints):
            servers = [server for server in plane.list_running(API_SERVER) if server.host in endpoint.backends]
            if servers and all(self._may_drop(endpoint, server) for server in servers):
                return "each API server may fail its health checks"
        if not self.is_alone and self.request_s > NEGLIGIBLE_S:
            return "the recovery from another failure may run into timeouts"
        return ""

    @property
    def cause(self) -> str:
        """What takes the time."""
        consequence = self._obstacle
        if not consequence and (dropped := self._list_dropped()):
            consequence = f"the API server on {join_with_and(dropped)} may fail its health checks"
        return f"requests take up to {format_seconds(self.request_s)}" + (consequence and f", so {consequence}")

    @property
    def doubt(self) -> str:
        """Why there are no bounds, if so."""
        if self._statistic:
            return self._describe_spikes()
        if self._is_recurring:
            return self.cause
        is_coordinated = any(process.timers.is_coordinated for name in ELECTED for process in self._plane.list_running(name))
        if is_coordinated and not self.is_stall and any(self.list_implied_faults()):
            return f"{self.cause}; with {GATE}, an election in which a request fails may never end"
        return ""

    @property
    def _is_recurring(self) -> bool:
        return bool(self._obstacle) and any(fault.end == inf for fault in self.faults)

    def _describe_spikes(self) -> str:
        sentence = f"the {self._statistic} hides the longest latency"
        if len(self._members) == 1:
            return sentence
        return f"{sentence}, and {format_seconds(self._spike_s)} just once may cost etcd its leader"

    @property
    def _spike_s(self) -> float:
        return min(self._elections) - self._heartbeats_s

    def _list_dropped(self) -> list[str]:
        endpoints = (self._plane.endpoint, *self._plane.node_endpoints)
        servers = self._plane.list_running(API_SERVER)
        return [server.host for server in servers if any(self._may_drop(endpoint, server) for endpoint in endpoints)]

    def list_implied_faults(self) -> Iterator[Fault]:
        """Yield faults that do at least the harm of the timeouts that may trip."""
        start = min(fault.start for fault in self.faults)
        if self.is_stall:
            yield from (Fault(Manner.STALLED, fault.hosts, ETCD, fault.start, fault.end + fault.latency) for fault in self.faults)
        elif self._obstacle:
            end = start if self._is_recurring else max(fault.end + 2 * fault.latency for fault in self.faults)
            yield Fault(Manner.STALLED, tuple(self._plane.list_hosts(ETCD)), ETCD, start, end)
        else:
            if not self._keeps_leader:
                yield Fault(Manner.STALLED, tuple(sorted(self._hosts)), ETCD, start, start)
            if dropped := self._list_dropped():
                yield Fault(Manner.RESET, tuple(dropped), API_SERVER, start, start + self._plane.durations.restart)

    def summarize(self) -> LatencyEffects:
        """Say whether etcd keeps its leader, and whether Leases are renewed in time."""
        if self._statistic and not self.is_stall:
            return LatencyEffects(round(self.request_s, 3), None, None, [self._describe_spikes()])
        keeps_leader, of_etcd = self._explain_leader()
        renews_leases, of_leases = self._explain_leases()
        return LatencyEffects(
            None if self.is_stall else round(self.request_s, 3), keeps_leader, renews_leases, [of_etcd, of_leases]
        )

    def _explain_leader(self) -> tuple[bool | None, str]:
        if self._keeps_leader:
            kept = "etcd keeps its leader" if self.is_alone else "the latency does not cost etcd its leader"
            if len(self._members) > 1:
                kept += f", unless a single sync or round trip takes {format_seconds(self._spike_s)}"
            return True, kept
        reason = f"heartbeats pause for up to {format_seconds(self._silence_s)}"
        reason += f", and its --election-timeout is {format_seconds(min(self._elections))}"
        if self._is_minority and any(
            min(fault.latency, fault.end - fault.start) > 2 * max(self._elections) for fault in self._disks
        ):
            return False, f"a leader of etcd with this disk is replaced: {reason}"
        return None, f"etcd may lose its leader: {reason}"

    def _explain_leases(self) -> tuple[bool | None, str]:
        components = (*ELECTED, *self._plane.operators)
        if self.is_stall and any(fault.end == inf for fault in self.faults):
            return False, "no Lease is renewed through a slow member, so a leader that uses it exits"
        requests = f"requests take up to {format_seconds(self.request_s)}"
        if late := [*filter(self._may_renew_late, components)]:
            needed = f"which needs a deadline of more than {ceil(2 * self.request_s)} s"
            return (
                None,
                f"{join_with_and(late)} may miss a renew deadline, and exit: {requests}, {needed}",
            )
        if not self._keeps_leader:
            return None, f"Leases are renewed in time, except perhaps while etcd elects a leader: {requests}"
        if self._list_dropped():
            return None, f"Leases are renewed in time, unless an API server fails its health checks: {requests}"
        return True, f"Leases are renewed in time: {requests}"


def find_slowness(plane: Plane, schedule: Schedule) -> Slowness | None:
    """Return what the slow disks and links of a schedule do, if it has any."""
    return Slowness(plane, schedule) if any(fault.manner.is_slow for fault in schedule) else None


def translate_slowness(plane: Plane, schedule: Schedule) -> Schedule:
    """Return the schedule with the faults that its slow disks and links imply in their place."""
    slowness = find_slowness(plane, schedule)
    if slowness is None:
        return schedule
    faults = [*[fault for fault in schedule if not fault.manner.is_slow], *slowness.list_implied_faults()]
    return tuple(sorted(faults, key=lambda fault: fault.start))
