"""The simulations of `kubeproof verify --shipped`. Each must hold, and write the Run that is pinned for its seed.

A digest pins the Run of a seed, as a number of states pins a scenario, so that an unintended change of the reference is noticed.
After an intended one, `python -m tools.seeds` writes the digests anew.
"""

import json
import shutil
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any

from kubeproof.conformance.catalogue import load_simulation
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import AS_EXPECTED
from kubeproof.conformance.scenarios.findings import UNVIOLATED
from kubeproof.conformance.systems.raft.simulation.plan import draw_plan
from kubeproof.conformance.systems.raft.simulation.simulate import VARIED_EVENTS, run_plan

Simulation = Callable[[Limits, str], Result]
"""It writes its Run to the given path."""

FENCED: dict[str, Any] = {"nodes": 5, "fenced": True}
"""With fenced leaders, any write of a former one reveals a mistake."""
FAILOVERS = "cluster, failovers"
"""In this simulation of the default release, the Lease of each elected component passes to another control-plane node."""
SIMULATED: dict[str, tuple[str, dict[str, Any]]] = {
    "cluster, all faults": ("cluster", FENCED | {"faults": ["all"]}),
    "cluster, stale caches": (
        "cluster",
        FENCED | {"faults": ["restart", "late_server", "late_events"], "workload": ["agents", "tuned", "ownership"]},
    ),
    "cluster, concurrent clients": (
        "cluster",
        FENCED | {"faults": ["partition", "pause", "slow_disk"], "workload": ["scripts", "quotas"]},
    ),
    FAILOVERS: ("cluster", {"nodes": 3, "seed": 1, "faults": ["restart"]}),
    "cluster, broken connections": ("cluster", {"nodes": 3, "faults": ["partition", "crash", "pause"]}),
    "etcd, all faults": ("etcd", {"faults": ["all"]}),
    "etcd, five members": ("etcd", {"nodes": 5, "seed": 2, "faults": ["all", "leader_pause"]}),
}
"""Simulations of whole systems by name, each with its subject and options."""
PINNED_SEEDS = 40
"""So many simulations of Raft have a digest. Further ones only have to hold."""
DIGESTS = Path(__file__).with_name("seeds.json")


def list_pinned_seeds() -> dict[str, Simulation]:
    """Return simulations of Raft clusters of varied size, options and faults, by the names of their checks."""
    return {f"simulate/raft/{seed}": partial(run_plan, draw_plan(seed, VARIED_EVENTS)) for seed in range(1, PINNED_SEEDS + 1)}


def list_pinned_systems() -> dict[str, Simulation]:
    """Return the simulations of SIMULATED, by the names of their checks."""
    return {f"simulate/{subject}/{name}": partial(_simulate_system, name) for name, (subject, _) in SIMULATED.items()}


def _simulate_system(name: str, limits: Limits, out: str) -> Result:
    subject, options = SIMULATED[name]
    result: Result = load_simulation(subject).simulate(subject, **options, limits=limits, out=out)
    return replace(result, subject=name)


def check_pinned(name: str, simulate: Simulation, limits: Limits) -> Result:
    """Run a simulation, and compare its Run with the digest of that name. Only the Run of a failure is kept."""
    run = make_evidence_folder() / "simulation.ndjson"
    result = simulate(limits, str(run))
    if not result:
        return result
    if hash_run(run) == json.loads(DIGESTS.read_text()).get(name):
        shutil.rmtree(run.parent)
        return replace(result, details=result.details | SimulationDetails(run=None))
    message = f"{UNVIOLATED}, but this seed gives another Run than before"
    decision = decide(Account([AS_EXPECTED], [Finding(AS_EXPECTED, message)]))
    return decision.make_summary(result.subject, result.kind, result.details, message=message, seconds=result.seconds)


def hash_run(path: Path) -> str:
    """Return a short digest of a Run."""
    return sha256(path.read_bytes()).hexdigest()[:16]
