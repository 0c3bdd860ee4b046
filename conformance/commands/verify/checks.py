"""The checks that ship with kubeproof besides its proofs, each under a name such as `explore/etcd/etcd-crash`.

`kubeproof verify --shipped` runs them in groups (shipped.py), and `make mutants` one by one on mistakes in impl/.
A check holds if its outcome is the expected one: a scenario that must find a violation holds when it finds it.
A name without its last part is that of a *family* of similar checks.
"""

import shutil
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from msgspec import UNSET, structs

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.coverage.checking import check_coverage
from kubeproof.conformance.check.coverage.claims import list_recorded
from kubeproof.conformance.commands.verify.components import DESIGNS
from kubeproof.conformance.commands.verify.designs import check_logs, explore_shipped
from kubeproof.conformance.commands.verify.long_runs import PLANTED, check_planted, check_reference
from kubeproof.conformance.commands.verify.simulations import Simulation, check_pinned, list_pinned_seeds, list_pinned_systems
from kubeproof.conformance.explore.compiled.compiling import expect_states
from kubeproof.conformance.nodes.recorded_steps import replay_steps
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import AS_EXPECTED, list_unchecked
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.findings import UNVIOLATED
from kubeproof.conformance.scenarios.scenario import Scenario, list_shipped, load_in_default_release
from kubeproof.conformance.systems.raft.interaction import run_file
from kubeproof.conformance.systems.raft.simulation import simulate_varied

Checks = dict[str, Callable[[Limits], Result]]

REAL = PACKAGE / "traces/real"
"""It has a folder of recordings for each real component."""
INTERACTIONS = PACKAGE / "conformance/systems/raft/interaction/testdata"
SEEDS = 200
FAULTLESS = "explore/faultless"
"""The family of the scripts that run once, without the faults that their scenarios inject."""


def list_all() -> Checks:
    """Return all checks from which those of `--quick` are chosen."""
    return {
        **list_interactions(),
        **list_replays(),
        **list_validations(is_quick=True),
        **list_explorations(),
        **list_faultless_runs(),
        **list_design_explorations(),
        **list_raft_simulations(),
        **list_system_simulations(),
    }


def list_interactions() -> Checks:
    """Return the runs of our files in etcd-io/raft's datadriven format on the reference."""
    return {f"interaction/{path.name}": partial(_run_interaction, path.name) for path in sorted(INTERACTIONS.glob("*.txt"))}


def _run_interaction(name: str, limits: Limits) -> Result:
    return replace(run_file(str(INTERACTIONS / name), limits), subject=f"scenarios/{name}")


def list_replays(folder: Path = REAL) -> Checks:
    """Return the replays of the recordings of real components on the reference."""
    # A worker gets the path within the package, which may be installed elsewhere on its machine.
    paths = [path.relative_to(PACKAGE) if path.is_relative_to(PACKAGE) else path for path in sorted(folder.glob("*/*.gz"))]
    return {f"check/{path.parent.name}/{path.name}": partial(replay_recording, path) for path in paths}


def replay_recording(path: Path, limits: Limits) -> Result:
    """Replay a recording of a real component on the reference. A relative path is one within the package."""
    if path.parent.name == "raft":
        result = replay_steps(PACKAGE / path, limits)
    else:
        result = check_file(str(PACKAGE / path), None, limits)
    return replace(result, subject=str(path))


def list_validations(*, is_quick: bool) -> Checks:
    """Return the checks of each specification against its real traces and their edits, or against the first of both."""
    sample = 1 if is_quick else None
    recorded: Checks = {f"validate/{name}": partial(check_coverage, name, sample=sample) for name in list_recorded()}
    return recorded | {f"validate/{name}": partial(check_logs, name) for name in DESIGNS}


def list_design_explorations() -> Checks:
    """Return the exploration of the reference against each design."""
    return {f"design/{name}": partial(explore_shipped, name) for name in DESIGNS}


def list_explorations(scenarios: Iterable[str] | None = None, guards: Mapping[str, Sequence[str]] | None = None) -> Checks:
    """Return the explorations of these shipped scenarios, or of all quick ones. `guards` has those to look for in each."""
    if scenarios is None:
        scenarios = [path.stem for path in list_shipped()]
    names = {f"explore/{scenario.partition('-')[0]}/{scenario}": scenario for scenario in scenarios}
    return {
        name: partial(_verify_scenario, scenario, load_smallest, (guards or {}).get(scenario, ()))
        for name, scenario in names.items()
    }


def list_faultless_runs(guards: Mapping[str, Sequence[str]] | None = None) -> Checks:
    """Return the run of each script without injected faults, which takes a small part of the time of its exploration."""
    names = {f"{FAULTLESS}/{path.stem}": path.stem for path in list_shipped() if path.stem.startswith("scripted-")}
    return {
        name: partial(_verify_scenario, scenario, load_faultless, (guards or {}).get(scenario, ()))
        for name, scenario in names.items()
    }


def load_smallest(name: str) -> Scenario:
    """Return a shipped scenario at its smallest pinned size."""
    return load_in_default_release(name).shrink_to_smallest()


def load_faultless(name: str) -> Scenario:
    """Return the scenario of a script without its faults. It has no pinned count, and need not put each rule to the test."""
    scenario = load_smallest(name)
    options = {key: value for key, value in scenario.options.items() if key in ("script", "fixed")}
    faultless = structs.replace(scenario, options=options, distinct=[])
    witnesses = [witness.id for witness in faultless.model().sometimes]
    return structs.replace(faultless, leaves_out=[*scenario.leaves_out, *witnesses])


def explore_smallest(name: str, limits: Limits) -> Result:
    """Explore a shipped scenario at its smallest pinned size, and check the specifications that it refines."""
    return explore_with_refinements(name, load_smallest(name), limits)


def explore_with_refinements(
    name: str, scenario: Scenario, limits: Limits, guards: Sequence[str] = (), *, locates: bool = False
) -> Result:
    """Explore a scenario, check the specifications that it refines, and look for these guards in them."""
    how = How(refines=tuple(scenario.refines), guards=tuple(guards), locates=locates, lists_hazards=False)
    with expect_states(scenario.get_pinned_count() or 0):
        return explore_scenario(name, scenario, limits, how)


def _verify_scenario(name: str, load: Callable[[str], Scenario], guards: Sequence[str], limits: Limits) -> Result:
    scenario = load(name)
    pinned = scenario.get_pinned_count()
    # The count is compared last, so that `as_expected` is about the properties alone.
    with expect_states(pinned or 0):
        result = explore_with_refinements(name, structs.replace(scenario, distinct=[]), limits, guards, locates=True)
    if result.verdict is Verdict.UNKNOWN:
        return result
    details = result.get_details(ExplorationDetails)
    if details.sweep:
        return _drop_hazards(result, details)
    account = Account([AS_EXPECTED], gaps=[gap for gap in result.gaps if gap.kind in (GapKind.LIMIT, GapKind.FAILED_WORK)])
    is_surprising = not (details.as_expected or account.gaps)
    if is_surprising:
        account.findings.append(Finding(AS_EXPECTED, _describe_surprise(scenario, result)))
    elif details.counterexample:
        shutil.rmtree(Path(details.counterexample).parent)  # the counterexample is expected, so it is not kept
    if details.as_expected and not account.gaps and pinned not in (None, details.distinct):
        exception = "" if result else " except the one that this scenario demonstrates"
        change = f"the search has changed: expected {pinned} states at this size, got {details.distinct}"
        account.findings.append(Finding(AS_EXPECTED, f"{UNVIOLATED}{exception}, but {change}"))
    decision = decide(account)
    message = decision.explain() or f"{result.verdict} as expected"
    summary = ExplorationDetails(
        distinct=details.distinct,
        generated=details.generated,
        depth=details.depth,
        refines=details.refines,
        bounds=details.bounds,
        release=details.release,
        properties=details.properties,
        not_judged=details.not_judged,
    )
    if is_surprising:
        summary |= ExplorationDetails(
            counterexample=details.counterexample,
            replay=details.replay,
            evidence=details.evidence,
            steps=details.steps,
            loop=details.loop,
            code=details.code,
            guard=details.guard,
        )
    return decision.make_summary(result.subject, "exploration", summary, message=message, seconds=result.seconds)


def _drop_hazards(result: Result, details: ExplorationDetails) -> Result:
    """Return the result of a sweep without the stories of its hazards, which are expected."""
    for hazard in details.observable or ():
        shutil.rmtree(Path(str(hazard.run)).parent)
    return replace(result, details=structs.replace(details, observable=UNSET))


def _describe_surprise(scenario: Scenario, result: Result) -> str:
    """Say in what an exploration differs from its scenario: the outcome, or the specifications."""
    if not scenario.expects(result.verdict, result.property):
        if result.property:
            return f"unexpected violation of {result.property}: {result.message}"
        return result.message
    reasons = list_unchecked(result)
    return "; ".join(f"{spec} was not checked: {reasons[spec]}" for spec in scenario.refines if spec in reasons)


def list_raft_simulations() -> Checks:
    """Return simulations of Raft clusters of varied size, options and faults, which are checked while they run."""
    seeds: Checks = {f"simulate/raft/{seed}": partial(simulate_varied, seed) for seed in range(1, SEEDS + 1)}
    planted: Checks = {f"simulate/raft/long-runs-{bug}": partial(check_planted, bug) for bug in PLANTED}
    return seeds | _pin(list_pinned_seeds()) | {"simulate/raft/long-runs": check_reference} | planted


def list_system_simulations() -> Checks:
    """Return the simulations of etcd and of whole clusters."""
    return _pin(list_pinned_systems())


def _pin(simulations: Mapping[str, Simulation]) -> Checks:
    return {name: partial(check_pinned, name, simulate) for name, simulate in simulations.items()}
