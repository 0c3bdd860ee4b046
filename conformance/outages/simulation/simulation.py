"""Plays a schedule of faults on the simulated control plane of impl/control_plane, and observes its outages.

The cluster has the user's members of etcd, API servers, balancer and electors, with all leaders and connections on the first
machine that fails. Simulated seconds are expensive, so it has only the node lifecycle controller and one node for each fault,
and stops once everything has recovered and each dead node has its taint. The rest of an eviction is a plain timer.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from itertools import pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.inputs import records
from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.periods import Period, find_longest, unite
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, KUBELET, Endpoint, Health, Timers
from kubeproof.conformance.outages.simulation.lifecycle import SAMPLE_S, OperatorService, Stopwatch, count_leaders
from kubeproof.conformance.outages.simulation.plane import STEP_S, Goal
from kubeproof.conformance.outages.simulation.serving import PATIENCE_S, list_failing_spans
from kubeproof.conformance.outages.simulation.steps import MaintainedPlane
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client import candidate
from kubeproof.impl.client.requests import LEASES, create
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from kubeproof.impl.controllers.node_taints import taints_of

IDLE_ELECTION_S = 4.0
"""The election timeout of a single member that never fails, whose ticks only cost time."""
IN_FLIGHT_S = 0.15
MEAN_RETRY = 1.6
"""client-go waits for 1 to 2.2 retry periods."""
MOMENTS_MAX = 30
SLOW_WATCH_S = (10.0, 60.0)
"""A slow disk or link is watched for forty times its latency, within these limits."""
IMPAIRED_WATCH_S = 60.0
"""A server that never serves again is watched for so long after the start of the last fault."""
SIMULATED_MAX_S = 3600.0
"""A longer schedule has only its bounds."""
AFTERMATH_S = 30.0
"""A run may last so long after a step or a watched period, even if the bounds expect no outage from it."""


class Observation(NamedTuple):
    """What one run has observed. An outage that has not ended with the run is infinite."""

    outages: dict[str, list[Period]]
    """Those of writes, and of the leader of each component."""
    taints: dict[Fault, list[float]]
    """When the node of each fault was tainted as unreachable."""
    heartbeats: dict[Fault, list[float]]
    takeovers: list[float]
    """When the controller manager got a new leader."""
    elections: int
    """How often etcd got a leader in a new term."""
    refused: list[Fault]
    """The steps that etcd has rejected, or not confirmed in time."""
    unanswered: set[Fault]
    """Those of them that it may still have applied later."""
    shares: Mapping[str, float] = {}
    """The share of the writes that have failed in a client's longest stay on impaired servers."""
    overlaps: Mapping[str, list[Period]] = {}
    """When each component had two leaders, if the goal asks for that."""


def compute_read_chance(candidates: int) -> float:
    """Return the chance that any of some candidates has read the leader's last renewal, at a random moment.

    The leader renews once in a retry period, and a candidate reads once in 1.6 of them on average. So at a share `u` of the
    period, none has read it with a chance of (1 - u / 1.6) ** candidates. This is one minus the mean of that.
    """
    return 1 - MEAN_RETRY / (candidates + 1) * (1 - (1 - 1 / MEAN_RETRY) ** (candidates + 1))


def simulate(plane: Plane, schedule: Schedule, goal: Goal, seed: int, limits: Limits) -> Observation:
    """Play a schedule once. Raises LimitReached."""
    return _Simulation(_shrink(plane, schedule), schedule, goal, seed).run(limits)


def _shrink(plane: Plane, schedule: Schedule) -> Plane:
    """Keep one replica of what never fails, since the others only cost time."""
    if plane.endpoint.is_hosted or any(process.health is not Health.UP for process in plane.processes):
        return plane
    hit = {fault.component for fault in schedule if not (fault.hosts and plane.workers.issuperset(fault.hosts))}
    if not hit.isdisjoint((None, ETCD)) or (hit and plane.version.is_one_process):
        return plane
    processes = [records.Process(ETCD, ETCD, timers=Timers(etcd_election=IDLE_ELECTION_S))]
    standbys = [] if hit else plane.list_processes(CONTROLLER_MANAGER)[1:]
    for process in plane.processes:
        if process.component == API_SERVER:
            processes.append(replace(process, members=(ETCD,)))
        elif process.component != ETCD and process not in standbys:
            processes.append(process)
    return replace(plane, processes=tuple(processes))


class _Simulation(MaintainedPlane):
    """Runs a plane through its faults, and observes the responses of its API servers."""

    def __init__(self, plane: Plane, schedule: Schedule, goal: Goal, seed: int) -> None:
        super().__init__(plane, schedule, goal, seed)
        self._successes: dict[str, list[float]] = defaultdict(list)
        self._windows = unite(self._list_windows())
        self._writes: dict[Endpoint, dict[float, float]] = defaultdict(dict)
        """When each write has succeeded, by when it was sent."""
        self._exposures: dict[Endpoint, list[tuple[float, bool]]] = defaultdict(list)
        """When each write was sent, and whether that was to an impaired server."""
        self._overlaps = {name: Stopwatch() for name in self._candidates if goal.counts_leaders}
        self._unready = {name: Stopwatch() for name in self._served}
        self._retired: dict[str, float] = {}
        self._depositions: dict[str, list[float]] = defaultdict(list)
        self._holders: dict[str, str] = {}
        self._read_leases: set[str] = set()
        """Those that a candidate without a fault has read since their last renewal."""
        self._tainted: set[str] = set()
        self._seen = Observation({}, {fault: [] for fault in goal.faults}, {fault: [] for fault in goal.faults}, [], 0, [], set())
        self._doomed = {self._processes[key].name for fault in schedule for key in self._list_hit(fault)}

    def run(self, limits: Limits) -> Observation:
        """Play the schedule."""
        self._warm_up()
        self._choose_moment()
        warnings = [*self._list_warnings()]
        lead_s = max((seconds for seconds, _, _, _ in warnings), default=0.0)
        self._zero_ms = self._world.now_ms + round(1000 * lead_s)
        for fault in self._schedule:
            if fault.start + lead_s > STEP_S and not fault.step:
                self._at(fault.start - STEP_S, self._write_all)
            if fault.start > 2 * STEP_S and self._goal.is_unlucky:
                self._at(fault.start - 2 * STEP_S, self._reconnect)
            self._plan(fault)
        for seconds, fault, balancer, server in warnings:
            self._at(fault.start - seconds, balancer.stopping.add, server)
        if self._overlaps or self._served:
            self._at(0.0, self._sample, {name: self._make_service(operator) for name, operator in self._served.items()})
        terms = self._list_terms()
        self._pass(lead_s + 0.05)
        ends = [*[fault.start for fault in self._schedule if fault.step], *[window.end for window in self._windows]]
        horizon_s = max([self._goal.horizon_s, *[end + AFTERMATH_S for end in ends]])
        while self._now < horizon_s and not self._is_done():
            limits.check()
            start = self._find_last_start(self._now)
            for endpoint in dict.fromkeys(own for name, own in self._probed.items() if not self._has_recovered(name, start)):
                self._write(endpoint)
            if self._impaired:
                self._impaired.update_health()
            self._leave_silent_members()
            if self._goal.is_unlucky:
                self._seek_stalled_members()
            self._probe_liveness()
            self._update_backends()
            self._retire_candidates()
            self._pass(STEP_S)
            terms |= self._list_terms()
            self._note_late_changes()
        outages = {name: self._list_outages(name) for name in self._goal.names}
        return self._seen._replace(
            outages=outages,
            overlaps={name: watch.periods for name, watch in self._overlaps.items()},
            shares={name: spans[find_longest(spans)] for name in self._probed if (spans := self._find_failing_spans(name))},
            elections=max(0, len(terms) - 1),
            refused=self._administrator.refused,
            unanswered=self._administrator.unanswered,
        )

    def _warm_up(self) -> None:
        """Start the first member and the first candidates ahead of the others, so that they are the leaders."""
        self._start_servers()
        self._degrade()
        for balancer in self._balancers.values():
            balancer.is_pinned = True
            balancer.start()
        if self._keepalived:
            for host in self._plane.list_hosts(ENDPOINT):
                self._start(host, ENDPOINT)
            self._keepalived.start()
        self._elect([[*self._electors.values()]])
        for process in (*self._clients, *self._kubelets):
            process.start()
        for service, proxy in self._proxies:
            service.follow(proxy)
        self._write_all()
        self._elect_coordinated()
        self._elect([[*own.values()] for own in self._candidates.values()])
        self._pass(self._stream.between(self._retry_ms, 2 * self._retry_ms) / 1000)
        for endpoint, balancer in self._balancers.items():
            balancer.is_pinned = self._goal.is_unlucky or endpoint.kind == "vip"

    def _choose_moment(self) -> None:
        """Try random moments for the start of the schedule, until the candidates know what the goal says."""
        for _ in range(MOMENTS_MAX):
            self._write_all()
            self._pass(STEP_S)
            if all((name in self._read_leases) == self._goal.is_renewal_read for name in self._goal.bimodal):
                return
            self._pass(self._stream.between(0, self._retry_ms) / 1000)

    def _retire_candidates(self) -> None:
        """Stop the electors that can no longer change an observation, since their requests are most of the work."""
        for component, candidates in self._candidates.items():
            taints_nodes = component == CONTROLLER_MANAGER and self._nodes
            is_needed = taints_nodes or self._overlaps or self._served or self._may_be_deposed(component)
            if not is_needed and self._has_recovered(component, self._find_last_start(inf)):
                self._retired.setdefault(component, self._now)
                for process in candidates.values():
                    process.crash()

    # ---- observations

    def _make_service(self, operator: str) -> OperatorService:
        pod = self._plane.get_pod(operator)
        phase_s = pod.probe_period_s * self._stream.between(0, 100) / 100
        return OperatorService(pod, self._candidates[operator], phase_s, partial(self._is_out_of_reach, operator))

    def _is_out_of_reach(self, operator: str, host: str) -> bool:
        """Whether a replica is cut off, or its kubelet has been away for so long that its node is NotReady."""
        return self._is_cut(host, operator) or any(own.start < self._now < own.end for own in self._list_unlisted(operator, host))

    def _list_unlisted(self, operator: str, host: str) -> list[Period]:
        """Return when the present faults of a kubelet cost a Service its pod. A replacement is not simulated, but timed."""
        plane = self._plane
        timers = plane.list_processes(operator)[0].timers
        grace_s = plane.eviction_timers[0].controllers.node_monitor_grace_period
        replaced_s = inf
        if timers.pod.ready == "always":
            fenced_s = inf if plane.fencing is None else max(plane.fencing, grace_s)
            replaced_s = min(grace_s + timers.toleration, fenced_s) + plane.durations.pod_start
        starts = [fault.start for fault in self._active if fault.component == KUBELET and host in fault.hosts]
        return [Period(start + grace_s, start + replaced_s) for start in starts]

    def _sample(self, services: Mapping[str, OperatorService]) -> None:
        """Note which components have two leaders, and which Services of operators have no endpoint, again and again."""
        now = self._now
        self._at(now + SAMPLE_S, self._sample, services)
        for name, watch in self._overlaps.items():
            watch.sample(now, holds=count_leaders(self._candidates[name]) > 1)
        for name, service in services.items():
            serves = service.serves(now, has_controller=count_leaders(self._candidates[CONTROLLER_MANAGER]) > 0)
            self._unready[name].sample(now, holds=not (serves or self._is_rolling(self._served[name])))

    def _is_rolling(self, operator: str) -> bool:
        """Whether a rolling update has a ready pod in place of one that it has stopped."""
        ready_s = self._plane.get_pod(operator).probe_period_s + 2 * STEP_S
        relieved = [fault for fault in self._schedule if fault.is_relieved and fault.component == operator]
        return any(fault.start <= self._now <= fault.end + ready_s for fault in relieved)

    def _list_windows(self) -> Iterator[Period]:
        """Yield the periods in which an outage may start at any time, and not only with a fault. Users keep writing in them."""
        disruptive = [member for member in self._plane.list_processes(ETCD) if not member.timers.has_pre_vote]
        for fault in self._schedule:
            if fault.manner.is_slow:
                least, most = SLOW_WATCH_S
                yield Period(fault.start, min(fault.end, fault.start + min(most, max(least, 40 * fault.latency))))
            if fault.manner.fails_requests:
                last = max(other.start for other in self._schedule)
                yield Period(fault.start, fault.end + PATIENCE_S if fault.end < inf else last + IMPAIRED_WATCH_S)
            for member in disruptive:
                if fault.component in (None, ETCD) and fault.start < fault.end < inf:
                    yield Period(fault.end, fault.end + 2 * member.timers.etcd_election)

    def _list_terms(self) -> set[int]:
        return {own.member.server.leadership.term for own in self._members.values() if own.member and own.is_leader}

    def _reconnect(self) -> None:
        """End the users' connections that work, so that the next fault may meet them on a server that has returned."""
        for name, endpoint in self._probed.items():
            user = self._users[endpoint]
            if user.connection and user.connection.server and self._has_recovered(name, self._find_last_start(self._now)):
                self._connections.reset(user.name, user.connection.server)

    def _write_all(self) -> None:
        for endpoint in self._users:
            self._write(endpoint)

    def _write(self, endpoint: Endpoint) -> None:
        user = self._users[endpoint]
        assert user.connection
        request = create(LEASES.path(candidate.NAMESPACE), {"metadata": {"generateName": "probe-"}})
        self._writes[endpoint][self._now] = inf
        user.connection.send(request, partial(self._note_write, endpoint, self._now))
        if self._impaired and user.connection.server:
            self._exposures[endpoint].append((self._now, self._impaired.is_impaired(user.connection.server)))

    def _note_write(self, endpoint: Endpoint, sent: float, response: Response) -> None:
        for name, own in self._probed.items():
            if own == endpoint and response.code == HTTPStatus.CREATED:
                self._writes[endpoint][sent] = self._now
                self._successes[name].append(self._now)

    def answered(self, server: str, call: Call, response: Response, begun: float, ended: float) -> None:  # noqa: ARG002
        """Note reads and renewals of Leases, and taints."""
        lease = call.request.path.rpartition("/")[2]
        if call.request.method == "GET" and lease in self._candidates and call.sender not in self._doomed:
            self._read_leases.add(lease)
        if call.request.method == "GET" or response.code >= HTTPStatus.BAD_REQUEST:
            return
        body = response.body
        name = body["metadata"].get("name")
        if name in self._coordinated and call.request.headers["user-agent"].startswith(API_SERVER):
            if body["spec"].get("preferredHolder") and self._now >= 0:  # A grant makes no leader, and this ends one's renewals.
                self._depositions[name].append(self._now)
        elif name in self._candidates and (holder := body["spec"].get("holderIdentity")):
            self._successes[name].append(self._now)
            self._read_leases.discard(name)
            if name == CONTROLLER_MANAGER and self._holders.get(name, holder) != holder:
                self._seen.takeovers.append(self._now)
                self._tainted.clear()
            self._holders[name] = holder
        elif name in self._nodes and call.sender == name:
            self._seen.heartbeats[self._nodes[name]].append(self._now)
        elif name in self._nodes and name not in self._tainted and taints_of(body, "NoExecute"):
            self._tainted.add(name)
            self._seen.taints[self._nodes[name]].append(self._now)

    def _find_last_start(self, time: float) -> float:
        starts = [*[fault.start for fault in self._schedule], *self._completions]
        starts += [min(time, window.end) for window in self._windows if window.start <= time]
        if self._administrator.is_busy:
            starts.append(self._now)
        return max((start for start in starts if start <= time), default=-inf)

    def _find_recovery(self, name: str, start: float) -> float:
        """Return the first success after a fault. One that was in flight does not count."""
        successes = self._successes[name]
        number = bisect_right(successes, start + IN_FLIGHT_S)
        return successes[number] if number < len(successes) else inf

    def _has_recovered(self, name: str, start: float) -> bool:
        return start == -inf or self._find_recovery(name, start) < inf

    def _may_be_deposed(self, name: str) -> bool:
        """Whether a better candidate may yet return, or has left no leader. It is older, or has missed an election."""
        if name not in self._coordinated:
            return False
        can_be_better = len(self._schedule) > 1 or len({each.versions for each in self._candidates[name].values()}) > 1
        is_returning = any(self._now < fault.end + AFTERMATH_S < inf for fault in self._schedule)
        return (can_be_better and is_returning) or not self._has_recovered(name, max(self._depositions[name], default=-inf))

    def _is_done(self) -> bool:
        if self._overlaps or any(watch.is_running for watch in self._unready.values()):
            return False
        replicas = [(operator, host) for operator in self._served.values() for host in self._candidates[operator]]
        if any(self._now < period.end for replica in replicas for period in self._list_unlisted(*replica)):
            return False
        if any(map(self._may_be_deposed, self._coordinated)):
            return False
        last = self._find_last_start(inf)
        if self._now < last or not all(self._has_recovered(self._served.get(name, name), last) for name in self._goal.names):
            return False
        return all(
            (name in self._tainted and fault.end == inf) or max(self._seen.heartbeats[fault], default=0) > fault.end
            for name, fault in self._nodes.items()
        )

    def _list_outages(self, name: str) -> list[Period]:
        if name in self._unready:
            return self._unready[name].list_periods()
        sudden = [fault for fault in self._schedule if not (fault.step or fault.manner.is_slow)]
        periods = [Period(fault.start, self._find_recovery(name, fault.start)) for fault in sudden]
        periods += [Period(time, self._find_recovery(name, time)) for time in self._depositions[name]]
        # Most steps interrupt nothing, and the usual wait for the next request is no outage.
        usual_s = STEP_S + (self._retry_ms / 1000 if name in self._candidates else STEP_S)
        waits = [Period(time, self._find_recovery(name, time)) for time in self._completions]
        periods = unite([*periods, *[wait for wait in waits if wait.length > usual_s]])
        for window in self._windows:
            # The waits of concurrent writes overlap, so they must not be united.
            longest = find_longest(
                wait for wait in self._list_waits(name) if wait.start <= window.end and wait.end > window.start
            )
            overlapping = [period for period in periods if period.start < longest.end and longest.start < period.end]
            if longest.length > find_longest(overlapping).length:
                periods = sorted({*periods, longest}.difference(overlapping))
        if name in self._probed and (spans := self._find_failing_spans(name)):
            return unite([*periods, *spans])
        return periods

    def _find_failing_spans(self, name: str) -> dict[Period, float]:
        endpoint = self._probed[name]
        return dict(list_failing_spans(self._writes[endpoint], self._exposures[endpoint]))

    def _list_waits(self, name: str) -> Iterator[Period]:
        """Yield the time from each write until it or a later one succeeds, or from each missed renewal to the next success."""
        if name in self._probed:
            end = self._now
            for sent, succeeded in reversed(self._writes[self._probed[name]].items()):
                end = min(end, succeeded)
                if sent >= 0:
                    yield Period(sent, end)
            return
        timing = max((process.timers.election for process in self._plane.list_running(name)), key=lambda own: own.retry_period)
        for last, following in pairwise([*self._successes[name], self._retired.get(name, self._now)]):
            due = max(0.0, last + float(timing.retry_period))
            if following - due > timing.request_timeout:
                yield Period(due, following)
