"""The checks of `kubeproof verify --shipped` besides the proofs, one by one. Each returns what it has found, or ""."""

from collections.abc import Callable, Mapping
from functools import partial

from benchmarks.mutants.trial import OTHER_OUTCOME
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import AS_EXPECTED, list_checked
from kubeproof.conformance.scenarios.findings import NOT_AS_PINNED, NOT_WITNESSED
from kubeproof.conformance.scenarios.scenario import Scenario


def list_checks() -> Mapping[str, Callable[[], str]]:
    """Return the checks by name."""
    return {
        **{name: partial(_find_violation, check) for name, check in checks.list_all().items()},
        **{name: partial(_explore, name, checks.load_smallest) for name in checks.list_explorations()},
        **{name: partial(_explore, name, checks.load_faultless) for name in checks.list_faultless_runs()},
    }


def _find_violation(check: Callable[[Limits], Result]) -> str:
    result = check(Limits())
    if result.verdict is Verdict.VIOLATED and result.property != AS_EXPECTED:
        return result.property or "a difference"
    return "" if result else OTHER_OUTCOME


def _explore(check: str, load: Callable[[str], Scenario]) -> str:
    """Another number of states, a missing witness and a missing violation are no findings: they may be harmless."""
    name = check.rpartition("/")[2]
    scenario = load(name)
    result = checks.explore_with_refinements(name, scenario, Limits())
    details = result.get_details(ExplorationDetails)
    if details.as_expected:
        return ""
    if result.verdict is not Verdict.VIOLATED or details.expected is Verdict.VIOLATED:
        return OTHER_OUTCOME
    if result.property not in (NOT_AS_PINNED, NOT_WITNESSED):
        return result.property or OTHER_OUTCOME
    for spec in scenario.refines:
        if list_checked(result).get(spec) == Verdict.VIOLATED:
            return f"refinement of {spec}"
    return OTHER_OUTCOME
