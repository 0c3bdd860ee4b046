"""The checks of `kubeproof verify --shipped` that execute impl/, one by one. Each returns what it has found, or ""."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path

from benchmarks.mutants.coverage import EXPLORE
from kubeproof.conformance.commands.verify import shipped as verify
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.properties import list_checked
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios.findings import NOT_AS_PINNED, NOT_WITNESSED
from kubeproof.conformance.scenarios.scenario import list_shipped, load
from kubeproof.conformance.systems.raft.interaction import run_file
from kubeproof.conformance.systems.raft.simulation import simulate_varied


def checks() -> Mapping[str, Callable[[], str]]:
    """Return the checks by name. The name before its last part is that of a family of similar checks."""
    interactions = sorted((verify.PACKAGE / "conformance/systems/raft/interaction/testdata").glob("*.txt"))
    judges: dict[str, Callable[[Limits], Result]] = {
        **{
            f"check/{path.parent.name}/{path.name}": partial(verify.replay_recording, path)
            for path in verify.list_real_traces(verify.REAL)
        },
        **{f"interaction/{path.name}": partial(run_file, str(path)) for path in interactions},
        **{f"simulate/raft/{seed}": partial(simulate_varied, seed) for seed in range(1, verify.QUICK_SEEDS + 1)},
        **{f"simulate/{name}": partial(verify.simulate_system, name) for name in verify.SIMULATED},
    }
    explorations = {f"{EXPLORE}/{path.stem.partition('-')[0]}/{path.stem}": partial(_explored, path) for path in list_shipped()}
    return {name: partial(_violation, judge) for name, judge in judges.items()} | explorations


def _violation(judge: Callable[[Limits], Result]) -> str:
    result = judge(Limits())
    return (result.property or "a difference") if result.verdict is Verdict.VIOLATED else ""


def _explored(path: Path) -> str:
    """Another number of states, a missing witness and a missing violation do not count: they may be harmless."""
    result, scenario = verify.explore_smallest(path.stem, Limits()), load(path.stem)
    if result.verdict is not Verdict.VIOLATED or scenario.expected is Verdict.VIOLATED:
        return ""
    if result.property in (NOT_AS_PINNED, NOT_WITNESSED):
        return next(
            (f"refinement of {name}" for name in scenario.refines if list_checked(result).get(name) == Verdict.VIOLATED), ""
        )
    return result.property or ""
