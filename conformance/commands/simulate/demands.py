"""The faults and bugs that a user has named for `kubeproof simulate`. Faults come at random, so any of the seeds may use one."""

from dataclasses import replace

from kubeproof.conformance.commands.simulate.options import SimulateOptions
from kubeproof.conformance.run.replay.simulation import ALL_FAULTS
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.failures import SIMULATION, find_id

BUG = Demand(DemandKind.VALUE, "--bug")
"""No run that holds uses it, since only a violation shows that a run has come to an injected bug."""


def list_demands(options: SimulateOptions) -> list[Demand]:
    """Return a demand for each fault, and one for the bugs."""
    runs = "this run" if options.seeds == 1 else "these runs"
    more = "try more runs with --seeds"
    fix = f"{more}, or longer ones with --events" if options.system == "raft" else f"{more}, or name fewer faults"
    demands = [
        Demand(DemandKind.BUDGET, find_id(SIMULATION, name), f"{runs} did not inject the fault {name}", fix)
        for name in options.faults
    ]
    if options.bugs:
        problem = f"{runs} did not expose the injected bug {' and '.join(options.bugs)}"
        fix = f"inject {'other ' if options.faults else ''}faults with --faults, and {more}"
        demands.append(Demand(BUG.kind, BUG.name, problem, fix))
    return demands


def note_injected(result: Result) -> Result:
    """Return the result of a run, with the faults that it has injected among its used demands."""
    counts = result.details.environment if isinstance(result.details, SimulationDetails) else None
    injected = [id_ for id_, count in (counts or {}).items() if count]
    if not injected:
        return result
    return replace(result, used=result.used | {Demand(DemandKind.BUDGET, id_) for id_ in (*injected, ALL_FAULTS)})
