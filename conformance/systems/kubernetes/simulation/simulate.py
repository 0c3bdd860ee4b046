"""The entry point of `kubeproof simulate cluster`: one seeded run of a whole cluster under random faults.

A run has three phases in simulated time. The cluster starts (5 s). Simulated users work while faults are injected (60 s). Then
all faults are healed, and the cluster must converge within 180 s.

checks.py has the cluster with its checks. This module adds the users and the faults, and turns the findings into a result.
"""

from collections.abc import Callable, Collection, Mapping
from functools import partial
from math import inf
from typing import NamedTuple

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.replay.simulation import Outcome, conclude, run_simulation
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.evidence import Evidence, RejectionDetails
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.run.settings.failures import SIMULATION, name_failure
from kubeproof.conformance.run.settings.releases import GivenRelease, choose_release
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.systems.kubernetes.simulation import blame, repetition
from kubeproof.conformance.systems.kubernetes.simulation.broken import NEEDS, PropertyViolated
from kubeproof.conformance.systems.kubernetes.simulation.bugs import NOT_GUARANTEED
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.conformance.systems.kubernetes.simulation.convergence import CONVERGENCE, Problem
from kubeproof.conformance.systems.kubernetes.simulation.fencing import UNFENCED
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan, make_cluster_plan, read_cluster_plan
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import LONG, SHORT, Flags, Options
from kubeproof.impl.control_plane.faults import COLLECTIONS, Faults
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.operations import OLD, upgrade
from kubeproof.impl.control_plane.people import People
from kubeproof.impl.control_plane.program import Component
from kubeproof.impl.control_plane.users import Users
from kubeproof.impl.control_plane.workloads import WORKLOADS
from kubeproof.impl.sim.world import World

START_S = 5
FAULTS_S = 60
"""The time in which the cluster starts, and that in which faults happen."""
CONVERGED_WITHIN_S = 180
"""The time after the last fault within which a cluster must converge."""
STABLE_S = 4
"""A cluster has converged when everything has been as specified for this long."""
STEP_S = 2
FAULT_EVERY_S = 5.0
"""The mean time between two faults."""
FAULTS_NAMED = 3
OUTAGE_S = 10
"""Leases are renewed more often, so a longer time without any write is an outage."""
RESPONSE_MS = 3000
"""A write takes effect before its request is logged. That of a violation is awaited for so long."""


def simulate(
    _system: str,
    *,
    masters: int = 3,
    nodes: int = 10,
    seed: int = 1,
    faults: Collection[str] = (),
    topology: str = "stacked",
    bug: Collection[str] = (),
    workload: Collection[str] = (),
    release: GivenRelease = None,
    fenced: bool | None = None,
    out: str | None = None,
    limits: Limits | None = None,
) -> Result:
    """Simulate a cluster and check it. The Run is written to `out`; a violation is always kept. Raises InvalidInput."""
    plan = make_cluster_plan(masters, nodes, seed, faults, topology, bug, workload, release, fenced)
    parameters = SimulationDetails(**plan._asdict())
    return choose_release(release).mark(run_simulation("cluster", parameters, partial(run_into, plan), out, limits))


def remake(options: Mapping[str, object]) -> Callable[[Limits, LineSink], object] | None:
    """Return a function that repeats the run with these options, or None for another simulator's. Raises InvalidInput."""
    if options.get("simulation") != "cluster":
        return None
    plan = read_cluster_plan(options)
    return repetition.remake(plan, options) if repetition.has_clients(options) else partial(run_into, plan)


def run_into(plan: Plan, limits: Limits, file: LineSink | None, faults_s: int = FAULTS_S) -> Outcome:
    """Run a plan and write its Run. Only one with the default time for faults can be replayed."""
    with pause_collector():
        return _Simulation(plan, limits, file).run(faults_s)


def _raise(broken: PropertyViolated) -> None:
    raise broken


class _InjectedFault(NamedTuple):
    name: str
    where: str
    start_s: float
    end_s: float


class _Simulation:
    def __init__(self, plan: Plan, limits: Limits, file: LineSink | None) -> None:
        self._limits = limits
        self._world = World(plan.seed)
        workloads = {name: WORKLOADS[name] for name in plan.workload}
        flags = Flags(**{name: value for workload in workloads.values() for name, value in workload.flags.items()})
        is_external = plan.topology == "external"
        bugs = switched_on(plan.bugs)
        nodes = plan.nodes + sum(workload.spare_nodes for workload in workloads.values())
        times = SHORT
        if not plan.fenced:  # A node's grace period must outlast a dead connection.
            times = SHORT._replace(silence_s=LONG.silence_s, lease_s=LONG.lease_s)
        options = plan.configure(Options(plan.masters, nodes, is_external, bugs, times=times, flags=flags))
        self._checks = CheckedCluster(self._world, options, plan.to_options(), file)
        self._checks.stop = _raise
        self._checks.answered = self._note_response
        self._cluster = self._checks.cluster
        self._recording = self._checks.recording
        self._safety = self._checks.safety
        if "upgrade" in plan.faults:
            for machine in self._cluster.masters:
                upgrade(self._cluster, machine, OLD)
        self._asked: dict[str, int] = {}
        """When each simulated user got the last response before noticing a violation."""
        late = tuple(dict.fromkeys(name for workload in workloads.values() for name in workload.late)) or COLLECTIONS
        self._faults = Faults(self._cluster, plan.faults, FAULT_EVERY_S, self._take_fault, late)
        self._injected: list[_InjectedFault] = []
        self._people: dict[str, People] = {"users": Users(self._world.stream("users"), plan.nodes)}
        for name, workload in workloads.items():
            workload.happens(self._cluster, self._world.stream(name))
            for number, start in enumerate(workload.people, 1):
                self._people[f"{name}-{number}"] = start(self._world.stream(f"{name}-{number}"), plan.nodes)

    def run(self, faults_s: int) -> Outcome:
        """Run all phases, and merge the accounts of all checks."""
        try:
            failure = self._run_phases(faults_s)
            account = self._checks.judge(self._limits)
        except PropertyViolated as broken:
            return self._report_violation(
                broken.finding._replace(step=broken.line), Account(findings=[broken.finding]), broken.actor
            )
        except Unrest as unrest:
            spin: AnyFinding = Finding(QUIESCENT, str(unrest))
            return self._report_violation(spin, Account(findings=[spin]))
        except LimitReached as limit:
            return conclude(Account(gaps=[limit.make_gap()]), self._collect_details())
        account.checked += sorted({name for people in self._people.values() for name in people.checked} - {*account.checked})
        account.checked.append(CONVERGENCE)
        lacking = {name: f"this run had no {needs}" for name, needs in NEEDS.items()} | account.outside
        account.outside = {name: why for name, why in lacking.items() if name not in account.checked}
        account.outside |= {name: reason for name, reason in NOT_GUARANTEED.items() if name in account.checked}

        if failure:
            # It follows the findings in the trace, which are its likely causes, and precedes those that point to no line.
            account.findings.insert(sum(bool(found.evidence) for found in account.findings), failure)
        hazards: dict[str, str] = {}
        for found in account.findings:
            if found.excuse:
                account.outside[found.property] = f"not kept, which Kubernetes allows: {found.message}"
                hazards.setdefault(found.excuse.id, f"{found.excuse.effect}: {found.message}")
        if first := next((found for found in account.findings if found.excuse is None), None):
            return self._report_violation(first, account)
        details = self._collect_details()
        if hazards:
            details.hazard = UNFENCED.id if UNFENCED.id in hazards else next(iter(hazards))
        remarks = [*hazards.values()]
        start_s, gap_s = self._safety.find_longest_gap()
        if gap_s > OUTAGE_S:
            remarks.append(self._describe_outage(start_s, gap_s))
        return conclude(account, details, "; ".join(remarks))

    def _take_fault(self, name: str, where: str, seconds: int) -> None:
        now_s = self._world.now_ms / 1000
        self._injected.append(_InjectedFault(name_failure(SIMULATION, name), where, now_s, now_s + seconds))
        self._recording.fault(name, where, seconds)

    def _describe_outage(self, start_s: float, gap_s: float) -> str:
        """Say when no write was accepted, and under which faults. Which of them have caused it is not known."""
        outage = f"the API accepted no write for {gap_s:.0f} s, from second {start_s:.0f} of the run"
        active = [fault for fault in self._injected if fault.start_s <= start_s + gap_s and fault.end_s >= start_s]
        faults = [f"{fault.name} ({fault.where}) at second {fault.start_s:.0f}" for fault in active[:FAULTS_NAMED]]
        if len(active) > FAULTS_NAMED:
            faults.append(f"and {len(active) - FAULTS_NAMED} more after these")
        return f"{outage}, under these faults: {', '.join(faults)}" if faults else outage

    def _report_violation(self, found: AnyFinding, account: Account, actor: str = "") -> Outcome:
        """Return a violation with its actor, time and line. The checker's evidence begins with the line that completes it."""
        lines = self._recording.get_lines()
        log_evidence = [item for item in found.evidence if isinstance(item, Evidence)]
        line = log_evidence[0].line if log_evidence else found.step
        if actor:
            line = blame.find_last_line(lines, blame.match_actor(actor, self._asked.get(actor, inf)))
        line = line or blame.find_last_line(lines, blame.match_writes([*map(str, found.objects)])) or len(lines)
        at, sentence = blame.describe_event(lines, line)
        evidence = [(item.line, item.what) for item in log_evidence[1:]]
        evidence.append((None, sentence))

        def attach_evidence(run: str | None) -> RejectionDetails:
            return RejectionDetails(evidence=[Evidence(run, number, what) for number, what in evidence])

        return conclude(account, self._collect_details() | SimulationDetails(line=line, at=at), evidence=attach_evidence)

    def _note_response(self, call: Call) -> None:
        if call.sender in self._people and not self._people[call.sender].complaint:
            self._asked[call.sender] = self._world.now_ms

    def _run_phases(self, faults_s: int) -> Problem | None:
        """Run the simulation. Return why the cluster has not converged, or None if it has."""
        for name, people in self._people.items():
            self._start_users(name, people)
        self._run_for(START_S)
        self._faults.start()
        self._run_for(faults_s)
        for name, people in self._people.items():
            if people.complaint:
                raise PropertyViolated(*people.complaint, name)
            people.is_calm = True
        self._faults.heal()
        self._recording.note("heal", "environment")
        stable_s = 0
        for _ in range(0, CONVERGED_WITHIN_S, STEP_S):
            self._run_for(STEP_S)
            problem = self._checks.find_problem()
            stable_s = 0 if problem else stable_s + STEP_S
            if stable_s > STABLE_S:
                return None
        problem = problem or Finding(CONVERGENCE, f"the cluster has been stable for only {stable_s} s")
        return problem._replace(message=f"{CONVERGED_WITHIN_S} s after the last fault {problem.message}")

    def _start_users(self, name: str, people: People) -> None:
        """Start simulated users, who can reach all API servers."""
        cluster = self._cluster
        Component(name, Machine(self._world, "office"), cluster.connections, cluster.address, lambda *_: people).start()

    def _run_for(self, seconds: int) -> None:
        for _ in range(seconds):
            self._world.run(self._world.now_ms + 1000)
            self._limits.check()
            self._safety.take_clocks()
            for broken in self._safety.violations.values():
                if broken.property in NEEDS:
                    self._world.run(self._world.now_ms + RESPONSE_MS)
                    raise broken

    def _collect_details(self) -> SimulationDetails:
        return SimulationDetails(
            requests=self._recording.requests,
            revision=self._safety.revision,
            simulated_s=self._world.now_ms // 1000,
            without_writes_s=round(self._safety.find_longest_gap()[1], 1),
            environment=self._faults.happened,
        )
