"""Reproduces one documented Raft bug by running its scripted schedule, and checks the resulting trace.

With the bug injected, the checker must report the property that `registry` names. Without it, the same schedule must pass.
Together these show that the checker detects the bug, and that the bug alone causes the violation.
"""

from dataclasses import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.systems.raft.simulation.liveness import LIVENESS, find_recovery_failure
from kubeproof.conformance.systems.raft.simulation.recorder import Recorder
from kubeproof.conformance.systems.raft.simulation.recording import Recording
from kubeproof.conformance.systems.raft.simulation.registry import Bug, inject_bugs
from kubeproof.impl.cluster.client import Client
from kubeproof.impl.cluster.script import Script
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.sim.world import World


def demonstrate(bug: Bug, *, on: bool, limits: Limits, file: LineSink | None = None) -> Result:
    """Run the bug's schedule, write the Run to `file` and check it. For bugs that break liveness, recovery is checked too."""
    names = [bug.name] if on else []
    settings = replace(Settings(), **{**bug.options, **({} if on else bug.off)})
    world = World(0)
    recording = Recording("raft", {"schedule": bug.steps.__name__, "bugs": names}, limits, file)
    script = Script(world, settings, inject_bugs(names), Recorder(world, recording.take, reads=True))
    bug.steps(script)
    failure = None
    if bug.breaks == LIVENESS and recording.violation is None:
        failure = find_recovery_failure(script.cluster, Client(script.cluster, every_ms=1, reads=False), script.pass_timeout)
    subject = f"{bug.name} {'on' if on else 'off'}"
    details = recording.summarize() | SimulationDetails(schedule=bug.steps.__name__)
    account = Account([bug.breaks])
    if recording.violation is not None:
        account.findings.append(Finding(recording.violation.property, recording.violation.message))
    if failure is not None:
        account.findings.append(Finding(LIVENESS, failure))
    return decide(account).make_summary(subject, "simulation", details)
