"""The entry point of `kubeproof simulate raft`: runs a cluster of impl/raft under random faults, and checks its trace.

Simulation covers larger clusters and far longer runs than exhaustive exploration can. `run_into` assembles the cluster, a
client and the fault injector in a deterministic world, so a seed reproduces a run exactly. After the requested number of events
it can heal all faults and check that the cluster recovers.
"""

from collections.abc import Collection, Mapping
from functools import partial
from typing import Any

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.replay.simulation import Outcome, conclude, run_simulation
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.run.settings.unmet import add_demands
from kubeproof.conformance.systems.raft.simulation.liveness import LIVENESS, find_recovery_failure
from kubeproof.conformance.systems.raft.simulation.needs import list_idle
from kubeproof.conformance.systems.raft.simulation.plan import Plan, build_plan, draw_plan
from kubeproof.conformance.systems.raft.simulation.recorder import Recorder
from kubeproof.conformance.systems.raft.simulation.recording import Recording
from kubeproof.conformance.systems.raft.simulation.registry import inject_bugs
from kubeproof.conformance.systems.raft.trace.properties import ELECTION_SAFETY, PROPERTIES
from kubeproof.impl.cluster.client import Client
from kubeproof.impl.cluster.cluster import Cluster
from kubeproof.impl.cluster.environment import Environment
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World

VARIED_EVENTS = 3000


def simulate(
    system: str,
    *,
    nodes: int = 3,
    seed: int = 1,
    events: int = 10_000,
    faults: Collection[str] = (),
    bug: Collection[str] = (),
    options: Mapping[str, Any] | None = None,
    liveness: bool = False,
    out: str | None = None,
    limits: Limits | None = None,
) -> Result:
    """Simulate a cluster of `nodes` for `events` events and check it. The Run is written to `out`; a violation is always kept.

    `faults` are names of ENVIRONMENT_FAULTS, `bug` names of BUGS, `options` fields of Settings. Raises InvalidInput for others.
    """
    if system != "raft":
        raise InvalidInput("SYSTEM", None, f"unknown system {system!r} (known: raft)")
    plan = build_plan(nodes=nodes, seed=seed, events=events, faults=faults, bugs=bug, options=options or {}, liveness=liveness)
    return add_demands(run_plan(plan, limits or Limits(), out), list_idle(plan, options or ()))


def simulate_varied(seed: int, limits: Limits, events: int = VARIED_EVENTS) -> Result:
    """Simulate a cluster with all parameters drawn from the seed."""
    return run_plan(draw_plan(seed, events), limits, None)


def run_plan(plan: Plan, limits: Limits, out: str | None) -> Result:
    """Run a plan and return its result. The trace is written to the path `out`, if one is given."""
    given = SimulationDetails(seed=plan.seed, nodes=plan.nodes, faults=tuple(plan.faults), bugs=tuple(plan.bugs))
    return run_simulation("raft", given, partial(run_into, plan), out, limits)


def run_into(plan: Plan, limits: Limits, file: LineSink | None) -> Outcome:
    """Run a plan, and write its trace to `file`."""
    world = World(plan.seed)
    recording = Recording("raft", plan.options(), limits, file)
    recorder = Recorder(world, recording.take, reads=plan.reads)
    network = Network(world, recorder.network)
    cluster = Cluster(world, network, plan.settings, inject_bugs(plan.bugs), recorder)
    client = Client(cluster, plan.client_ms, reads=plan.reads)
    environment = Environment(cluster, network, plan.faults, plan.fault_ms)

    def pass_timeout() -> None:
        world.run(until_ms=world.now_ms + plan.settings.election_timeout_ms)
        environment.stop_removed()

    account = Account([*(guarantee.id for guarantee in PROPERTIES), LIVENESS])
    failure = None
    try:
        recording.stop_at(plan.events, world.stop)
        _bootstrap(cluster, plan)
        client.start()
        environment.start()
        world.run()
        if plan.liveness and recording.violation is None:
            recording.stop_at(None, world.stop)
            client.stop()
            environment.heal()
            failure = find_recovery_failure(cluster, client, pass_timeout)
    except LimitReached as reached:
        account.gaps.append(reached.make_gap())
    violation = recording.violation
    details = recording.summarize() | SimulationDetails(delivered=network.delivered, environment=environment.happened)
    account.outside = recording.not_judged()
    if not plan.liveness or violation is not None:
        account.outside[LIVENESS] = "the Run ended with a violation" if plan.liveness else "needs --liveness"
    if violation is not None:
        sentence = violation.make_finding().sentence
        account.findings.append(
            Finding(violation.property, violation.message, objects=(violation.node,), step=violation.event, sentence=sentence)
        )
        return conclude(account, details, evidence=violation.details)
    if failure is not None:
        account.findings.append(Finding(LIVENESS, failure))
    return conclude(account, details, "" if recording.elections else account.outside[ELECTION_SAFETY.id])


def _bootstrap(cluster: Cluster, plan: Plan) -> None:
    try:
        cluster.bootstrap(range(1, plan.nodes + 1))
    except ValueError as error:  # raft/config.py rejects settings that contradict each other
        raise InvalidInput("options", None, str(error)) from error
