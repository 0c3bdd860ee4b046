"""`kubeproof explore DESIGN.py`: searches the runs of the reference's controller that a design names, and assembles the result.

Unlike the search of another scenario, this one goes on after a violation, since a reader of a design wants to know the verdict of
each property, and whether its violation needs a fault. designs/exploration has the model.
"""

import time
from collections.abc import Collection, Iterable, Iterator, Sequence

from msgspec import UNSET, structs

from kubeproof.conformance.designs.exploration.deepening import Deepening
from kubeproof.conformance.designs.exploration.model import LEAST_BOUNDS
from kubeproof.conformance.designs.exploration.outcome import Found, Outcome, summarize
from kubeproof.conformance.designs.exploration.users import is_creation
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.proofs.design_refutations import list_refuted
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import exempt_if_large
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.exploration import (
    DesignViolation,
    ExplorationDetails,
    ExploredDesign,
    ExploredHazard,
    RefusedStep,
)
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios import coverage
from kubeproof.conformance.scenarios.explore import Counterexample, How, collect_statistics, save_counterexample
from kubeproof.conformance.scenarios.own_design import DesignScenario, OwnDesign, import_design


def explore_design_file(
    name: str, limits: Limits, settings: Iterable[str] = (), refuted: Collection[str] | None = None
) -> Result:
    """Explore the design FILE.py[:NAME] with the samples beside it. Raises InvalidInput."""
    return explore_design(name, import_design(name), settings, limits, How(), refuted)


def explore_design(
    name: str, own: OwnDesign, settings: Iterable[str], limits: Limits, how: How, refuted: Collection[str] | None = None
) -> Result:
    """Explore an imported design. Raises InvalidInput.

    A search that misses a counterexample of the prover is no pass. Unless the caller knows which properties are `refuted`, the
    prover looks at those that the search has not violated.
    """
    started = time.perf_counter()
    _reject_other_modes(how)
    own.found.require_hazards(how.forbids)
    settings = [*settings]
    scenario = own.make_scenario(LEAST_BOUNDS._asdict(), settings=settings, limits=limits)
    deepening = Deepening(scenario.model(), limits, [setting.partition("=")[0] for setting in settings], how.progress)
    account = Account()
    design = own.found.design
    try:
        with exempt_if_large():  # The searches share most of their objects, so a collection between them would free little.
            deepening.start()
            if refuted is None and deepening.search.is_complete:
                settled = {*deepening.search.broken, *design.hazards}
                claims = [each for each in design.properties | design.goals if each not in settled]
                refuted = list_refuted(design, claims, limits)
            deepening.deepen(refuted or ())
        if not deepening.search.is_complete:
            account.gaps.append(Gap(GapKind.STOPPED, "the search has stopped at a violation"))
    except LimitReached as limit:
        account.gaps.append(limit.make_gap())
    search = deepening.search
    model = search.model
    scenario.size = dict(model.bounds)
    outcome = summarize(search, refuted or (), limits)
    account.checked += outcome.checked
    account.gaps += outcome.gaps
    if search.is_complete:
        account.gaps += _list_missing_samples(outcome)

    found = sorted(outcome.found, key=lambda each: (not _fails(each, how.forbids), each.needs_fault))
    saved = [_save(name, scenario, model, each) for each in found]
    violations = [_describe(scenario, model, each, run, how.forbids) for each, run in zip(found, saved, strict=True)]
    for violation in violations:
        if violation.fails:
            account.findings.append(Finding(violation.property, _state(violation), step=len(violation.sentences)))
        else:
            account.outside[violation.property] = "a fault can violate it, which the design declares as a hazard"

    details = ExplorationDetails(complete=search.is_complete, counterexample=None, steps=None)
    if account.findings:
        details |= saved[0]
    details |= collect_statistics(search)
    details.observable = [*_list_hazards(violations)] or UNSET
    details.sizes = dict(scenario.size)
    details.scenario = coverage.describe_scenario(scenario, model)
    release = choose_release(scenario.release)
    details.release = release.model.value
    details.cluster_release = release.cluster_release
    refused = [RefusedStep(intent, message, advice) for intent, (advice, message) in outcome.refused.items()]
    samples = scenario.samples.file if scenario.samples.objects else None
    details.design = ExploredDesign(design.sender, samples, violations, dict(outcome.taken), refused, [*outcome.remarks])
    return decide(account).make_result(name, "exploration", details, seconds=time.perf_counter() - started)


def _reject_other_modes(how: How) -> None:
    given = {"--checkpoint": how.checkpoint, "--ray": how.cluster, "--refines": how.refines}
    for flag, value in given.items():
        if value:
            raise InvalidInput(flag, None, f"expected no {flag} with a design")


def _list_missing_samples(outcome: Outcome) -> Iterator[Gap]:
    """Yield a gap for each object that users should create, and never could. A refused value may not exist at all."""
    for intent, (advice, message) in outcome.refused.items():
        if is_creation(intent):
            yield Gap(GapKind.UNREAD, f"no user could {intent}: {advice}; the API server says: {message}")


def _fails(found: Found, forbids: Collection[str]) -> bool:
    return not found.is_hazard or found.property in forbids


def _get_sentence(model: Model, id_: str) -> str:
    return next(each.sentence for each in model.always if each.id == id_)


def _save(name: str, scenario: DesignScenario, model: Model, found: Found) -> ExplorationDetails:
    """Write the Run. That of a hazard forbids it, so that a replay looks for it."""
    scenario = structs.replace(scenario, property=found.property, forbid=[found.property] if found.is_hazard else [])
    path = Counterexample(found.property, _get_sentence(model, found.property), found.way, [], is_safety=True)
    return save_counterexample(name, scenario, model, path)


def _describe(
    scenario: DesignScenario, model: Model, found: Found, saved: ExplorationDetails, forbids: Collection[str]
) -> DesignViolation:
    assert saved.violation
    hazard = scenario.checker.design.hazards.get(found.property)
    cause = found.violation.cause
    if hazard and found.needs_fault:
        cause = hazard.cause if found.is_hazard else hazard.describe_limits()
    return DesignViolation(
        found.property,
        _get_sentence(model, found.property),
        needs_fault=found.needs_fault,
        is_hazard=found.is_hazard,
        fails=_fails(found, forbids),
        effect=found.violation.sentence,
        cause=cause,
        advice=hazard.advice if hazard and found.is_hazard else found.violation.advice,
        place=found.violation.declaration,
        sentences=[*(saved.violation.sentences or ())],
        run=str(saved.counterexample),
        replay=str(saved.replay),
    )


def _state(violation: DesignViolation) -> str:
    fault = "with a fault" if violation.needs_fault else "without any fault"
    return f"{violation.sentence} Violated {fault} after {format_step_count(len(violation.sentences))}: {violation.effect}."


def _list_hazards(violations: Sequence[DesignViolation]) -> Iterator[ExploredHazard]:
    """Yield the reached hazards that fail no check, in the form that all searches have."""
    for each in violations:
        if not each.fails:
            steps = number_steps(each.sentences)
            sentence = f'"{each.sentence.removesuffix(".")}" is false after a fault.'
            yield ExploredHazard(
                each.property, sentence, steps, each.run, each.replay, prevention=each.advice, sentences=each.sentences
            )
