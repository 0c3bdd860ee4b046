"""The checks of `kubeproof verify --shipped` besides the proofs, one by one. Each returns what it has found, or ""."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial

from benchmarks.mutants.trial import OTHER_OUTCOME
from kubeproof.conformance.commands.verify.checks import explore_smallest, list_all, list_explorations, list_raft_simulations
from kubeproof.conformance.commands.verify.simulations import PINNED_SEEDS
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.properties import AS_EXPECTED, list_checked
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios.findings import NOT_AS_PINNED, NOT_WITNESSED
from kubeproof.conformance.scenarios.scenario import load


def list_checks() -> Mapping[str, Callable[[], str]]:
    """Return the checks by name."""
    explorations = {name: partial(_explore, name.rpartition("/")[2]) for name in list_explorations()}
    omitted = [*list_raft_simulations()][PINNED_SEEDS:]  # They are much like the first.
    return {name: partial(_find_violation, check) for name, check in list_all().items() if name not in omitted} | explorations


def _find_violation(check: Callable[[Limits], Result]) -> str:
    result = check(Limits())
    if result.verdict is Verdict.VIOLATED and result.property != AS_EXPECTED:
        return result.property or "a difference"
    return "" if result else OTHER_OUTCOME


def _explore(name: str) -> str:
    """Another number of states, a missing witness and a missing violation are no findings: they may be harmless."""
    result = explore_smallest(name, Limits())
    details = result.get_details(ExplorationDetails)
    if details.as_expected:
        return ""
    if result.verdict is not Verdict.VIOLATED or details.expected is Verdict.VIOLATED:
        return OTHER_OUTCOME
    if result.property not in (NOT_AS_PINNED, NOT_WITNESSED):
        return result.property or OTHER_OUTCOME
    for spec in load(name).refines:
        if list_checked(result).get(spec) == Verdict.VIOLATED:
            return f"refinement of {spec}"
    return OTHER_OUTCOME
