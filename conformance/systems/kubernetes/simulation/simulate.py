"""Random Runs of a whole cluster: users work while faults happen, then all faults end, and it has to come to rest."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from math import inf

from kubeproof.conformance.run.collector import without_collector
from kubeproof.conformance.run.details.evidence import Evidence, RejectionDetails
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.properties import judged_as
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.run.simulation import Outcome, simulated
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.rules.checker import all_rules
from kubeproof.conformance.systems.kubernetes.simulation import blame, repetition
from kubeproof.conformance.systems.kubernetes.simulation.broken import NEEDS, Broken
from kubeproof.conformance.systems.kubernetes.simulation.bugs import NOT_GUARANTEED
from kubeproof.conformance.systems.kubernetes.simulation.convergence import problems
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan, plan_from, plan_of
from kubeproof.conformance.systems.kubernetes.simulation.recording import Recording
from kubeproof.conformance.systems.kubernetes.simulation.renewals import Renewals
from kubeproof.conformance.systems.kubernetes.simulation.safety import Safety
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import SHORT, Cluster, Flags, Options
from kubeproof.impl.control_plane.faults import COLLECTIONS, Faults
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.operations import OLD, upgrade
from kubeproof.impl.control_plane.people import People
from kubeproof.impl.control_plane.program import Component
from kubeproof.impl.control_plane.users import Users
from kubeproof.impl.control_plane.workloads import WORKLOADS
from kubeproof.impl.sim.world import World

CONVERGENCE = "convergence"
START_S, FAULTS_S = 5, 60
"""The time in which the cluster starts, and that in which faults happen."""
CONVERGED_WITHIN_S = 180
"""The time after the last fault in which a cluster must come to rest."""
REST_S = 4
"""A cluster is at rest when everything has been as specified for so long."""
STEP_S = 2
RECORDED = "kube-controller-manager"
"""The component whose watches are recorded: it sees all objects."""
FAULT_EVERY_S = 5.0
"""The mean time between two faults."""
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
    out: str | None = None,
    limits: Limits | None = None,
) -> Result:
    """Simulate a cluster and check it. The Run is written to `out`; a violation is always kept. Raises InvalidInput."""
    plan = plan_of(masters, nodes, seed, faults, topology, bug, workload)
    return simulated("cluster", SimulationDetails(**plan._asdict()), partial(run_into, plan), out, limits)


def remake(options: Mapping[str, object]) -> Callable[[Limits, LineSink], object] | None:
    """A function that writes the Run with these options again. None if the simulator did not write it. Raises InvalidInput."""
    if options.get("simulation") != "cluster":
        return None
    plan = plan_from(options)
    return repetition.remake(plan, options) if repetition.has_clients(options) else partial(run_into, plan)


def run_into(plan: Plan, limits: Limits, file: LineSink | None) -> Outcome:
    """Run a plan and write its Run."""
    with without_collector():
        return _Simulation(plan, limits, file).run()


class _Simulation:
    def __init__(self, plan: Plan, limits: Limits, file: LineSink | None) -> None:
        self._limits = limits
        self._world = World(plan.seed)
        self._recording = Recording(self._world, plan.options(), file)
        workloads = {name: WORKLOADS[name] for name in plan.workload}
        flags = Flags(**{name: value for each in workloads.values() for name, value in each.flags.items()})
        is_external = plan.topology == "external"
        bugs = switched_on(plan.bugs)
        nodes = plan.nodes + sum(each.spare_nodes for each in workloads.values())
        options = Options(plan.masters, nodes, is_external, bugs, times=SHORT, flags=flags)
        self._cluster = Cluster(self._world, options, self._recording)
        if "upgrade" in plan.faults:
            for machine in self._cluster.masters:
                upgrade(self._cluster, machine, OLD)
        self._safety = Safety(self._cluster)
        self._renewals = Renewals(self._safety.history, self._safety.checked)
        for each in self._cluster.components:
            each.released = partial(self._renewals.take_release, each.name)
            if each.lease == RECORDED:
                self._recording.watch(each)
        self._recording.proposed, self._recording.judge_answer = self._safety.take_proposal, self._judge_answer
        self._asked: dict[str, int] = {}
        """When each of the people got their last response before they had a complaint."""
        late = tuple(dict.fromkeys(name for each in workloads.values() for name in each.late)) or COLLECTIONS
        self._faults = Faults(self._cluster, plan.faults, FAULT_EVERY_S, self._recording.fault, late)
        self._people: dict[str, People] = {"users": Users(self._world.stream("users"), plan.nodes)}
        for name, workload in workloads.items():
            workload.happens(self._cluster, self._world.stream(name))
            for number, start in enumerate(workload.people, 1):
                self._people[f"{name}-{number}"] = start(self._world.stream(f"{name}-{number}"), plan.nodes)

    def run(self) -> Outcome:
        """All phases."""
        try:
            failure = self._phases()
            judged = self._recording.judged(self._limits)
        except Broken as broken:
            return self._violated(broken, self._details() | judged_as((), [broken.property]))
        except LimitReached as limit:
            return Outcome(Verdict.UNKNOWN, None, str(limit), self._details())
        violations = [Broken(each.property, each.reason) for each in judged.violations]
        if failure:
            violations.append(Broken(CONVERGENCE, failure))
        violations += self._safety.violations.values()
        held = [name for name, verdict in judged.properties.items() if verdict is Verdict.HOLDS]
        unknown = {name: judged.remark for name, verdict in judged.properties.items() if verdict is Verdict.UNKNOWN}
        held += sorted(self._safety.checked.union(*[each.checked for each in self._people.values()]))
        lacking = {name: f"no {needs}" for name, needs in NEEDS.items()} | dict(judged.not_judged) | unknown
        held.append(CONVERGENCE)
        lacking |= {name: reason for name, reason in NOT_GUARANTEED.items() if name in held}
        held = [name for name in held if name not in NOT_GUARANTEED]
        details = self._details() | judged_as(held, [each.property for each in violations], lacking)
        if violations:
            return self._violated(violations[0], details, judged.violations[0].evidence if judged.violations else ())
        return Outcome(Verdict.UNKNOWN, None, judged.remark, details) if unknown else Outcome(Verdict.HOLDS, None, "", details)

    def _violated(self, broken: Broken, details: SimulationDetails, shown: Sequence[Evidence] = ()) -> Outcome:
        """Return a violation with its actor, time and line. The checker's evidence begins with the line that completes it."""
        lines = self._recording.lines()
        line = shown[0].line if shown else broken.line
        if broken.actor:
            line = blame.last_line(lines, blame.by(broken.actor, self._asked.get(broken.actor, inf)))
        line = line or blame.last_line(lines, blame.named_in(str(broken))) or len(lines)
        at, sentence = blame.describe_event(lines, line)
        evidence = [(each.line, each.what) for each in shown[1:]]
        evidence.append((None, sentence))

        def of_run(run: str | None) -> RejectionDetails:
            return RejectionDetails(evidence=[Evidence(run, number, what) for number, what in evidence])

        return Outcome(Verdict.VIOLATED, broken.property, str(broken), details | SimulationDetails(line=line, at=at), of_run)

    def _judge_answer(self, call: Call, response: Response) -> None:
        for broken in self._safety.violations.values():
            if broken.request is call.request:
                broken.line = len(self._recording.lines())
                if broken.property in NEEDS:
                    raise broken
        if call.request.method == "GET":
            self._safety.take_read(call.request)
        self._renewals.take(call, response)
        if call.sender in self._people and not self._people[call.sender].complaint:
            self._asked[call.sender] = self._world.now_ms

    def _phases(self) -> str | None:
        for name, people in self._people.items():
            self._begin(name, people)
        self._pass(START_S)
        self._faults.start()
        self._pass(FAULTS_S)
        for name, people in self._people.items():
            if people.complaint:
                raise Broken(*people.complaint, name)
            people.is_calm = True
        self._faults.heal()
        self._recording.note("heal", "environment")
        rest = 0
        for _ in range(0, CONVERGED_WITHIN_S, STEP_S):
            self._pass(STEP_S)
            problem = next(problems(self._safety, self._cluster), None)
            rest = 0 if problem else rest + STEP_S
            self._recording.has_ended |= rest > REST_S
            if self._recording.has_ended:
                problem = next(problems(self._safety, self._cluster, all_rules()), None)
                if problem is None:
                    return None
        return f"{CONVERGED_WITHIN_S} s after the last fault {problem}"

    def _begin(self, name: str, people: People) -> None:
        """Let people work. They have access to all API servers."""
        cluster = self._cluster
        servers = [each.name for each in cluster.servers]
        Component(name, Machine(self._world, "office"), cluster.connections, servers, lambda *_: people).start()

    def _pass(self, seconds: int) -> None:
        for _ in range(seconds):
            self._world.run(self._world.now_ms + 1000)
            self._limits.check()
            self._safety.take_clocks()
            for broken in self._safety.violations.values():
                if broken.property in NEEDS:
                    self._world.run(self._world.now_ms + RESPONSE_MS)
                    raise broken

    def _details(self) -> SimulationDetails:
        return SimulationDetails(
            requests=self._recording.requests,
            revision=self._safety.revision,
            simulated_s=self._world.now_ms // 1000,
            environment=self._faults.happened,
        )
