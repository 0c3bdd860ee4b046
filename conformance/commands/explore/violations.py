"""Makes the problems of a search that has failed: violated properties, forbidden hazards, and rejected steps."""

from collections.abc import Iterator, Sequence

from msgspec import UNSET, structs

from kubeproof.conformance.commands.explore.advice import choose_next_step
from kubeproof.conformance.commands.explore.causes import Reached, describe_cause
from kubeproof.conformance.commands.explore.coverage import state_rejections
from kubeproof.conformance.commands.explore.hazards import is_built_in
from kubeproof.conformance.commands.explore.places import locate_finding
from kubeproof.conformance.report.diagnosis import Problem
from kubeproof.conformance.report.fields import get_evidence
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.report.steps import merge_repeated_steps
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.exploration import (
    ExplorationDetails,
    ExploredHazard,
    ExploredViolation,
    WorkloadSearch,
)
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import list_violated
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.scenarios.findings import NOT_REFINED, NOT_WITNESSED
from kubeproof.conformance.systems.kubernetes.hazard_impact.merging import merge_answers


def describe_violations(result: Result) -> Iterator[Problem]:
    """Yield a problem for each violated property. With files, it has the steps of the first search that violates it."""
    details = result.get_details(ExplorationDetails)
    found = _list_violations(details.searches or ())
    if details.violation and not found:
        found.append((details.violation, details.replay or None))
    if all(violation.property != result.property for violation, _ in found):
        yield _describe_message(result, details)
    told = set()
    for violation, replay in found:
        problem = _describe_violation(result, details, violation)
        yield structs.replace(problem, replay=replay or "", is_similar=violation.property in told)
        told.add(violation.property)
    if found and details.settings and not details.refines:
        yield from _describe_others([id_ for id_ in list_violated(result) if id_ not in told])


def _describe_others(ids: Sequence[str]) -> Iterator[Problem]:
    """Yield one problem for the invariants that a search of a failover has refuted after its first violation."""
    if ids:
        sentence = f"these properties are false too: {', '.join(ids)}"
        yield Problem(Heading.VIOLATED, sentence, ids=tuple(ids), fixes=make_fixes("check one of them alone to get its steps"))


def _list_violations(searches: Sequence[WorkloadSearch]) -> list[tuple[ExploredViolation, str | None]]:
    """Return each violation of an activity once, with its replay, however many groups of faults lead to it."""
    violations = [search.violation for search in searches if search.violation]
    found: dict[tuple[str, str, str], tuple[ExploredViolation, str | None]] = {}
    for search in sorted(searches, key=_rank_order):
        if violation := search.violation:
            answers = [other.answer for other in violations if other.property == violation.property and other.answer]
            merged = structs.replace(violation, answer=merge_answers(answers) if answers else UNSET)
            found.setdefault((search.workload, search.activity, violation.property), (merged, search.replay))
    return [*found.values()]


def _rank_order(search: WorkloadSearch) -> tuple[bool, bool]:
    """An ordinary order comes first. A violation needs a delay only if it does with each group of faults."""
    slow = search.violation and search.violation.slow
    return bool(slow), bool(slow and slow.is_needed)


def _describe_violation(result: Result, details: ExplorationDetails, violation: ExploredViolation) -> Problem:
    id_ = violation.property
    places = _locate(result, details, id_)
    if violation.prevention:
        hazard = ExploredHazard(
            id_,
            violation.sentence,
            violation.steps,
            prevention=violation.prevention,
            summary=violation.summary,
            sentences=violation.sentences,
            found_with=violation.found_with,
            answer=violation.answer,
            fixes=violation.fixes,
            remains=violation.remains,
        )
        problem = describe_cause([Reached(hazard, places, is_built_in(details))], Heading.FAILING_HAZARD)
        return structs.replace(problem, sentence=f"{problem.sentence}; this is forbidden, and fails the check")
    claim = violation.sentence.removesuffix(".")
    sentence = f'"{claim}" is false'
    why = []
    fix = choose_next_step(result, id_)
    if not violation.steps and not details.needs_all_steps:
        why.append("it is false in the initial state, before any step or fault")
        if not details.as_expected:
            fix = "correct the property, or what the search starts with"
    if violation.summary.conflict:
        why.append(violation.summary.conflict)
    if id_ == result.property:
        why += _explain_run(details)
    why += _describe_delays(violation, details)
    steps = tuple(violation.sentences or ())
    return Problem(
        Heading.VIOLATED,
        sentence,
        ids=(id_,),
        places=places,
        why=tuple(why),
        steps=merge_repeated_steps(steps),
        all_steps=steps,
        fixes=make_fixes(fix),
    )


def _describe_delays(violation: ExploredViolation, details: ExplorationDetails) -> Iterator[str]:
    """Yield which components are slow in the steps, and how to accept a violation that needs this."""
    if not (violation.slow and violation.sentences):
        return
    opening = "this needs a delay" if violation.slow.is_needed else "these steps have a delay, which others may not need"
    for component, step in violation.slow.components.items():
        yield f"{opening}: {component} must be slow, so that it is still behind when {violation.sentences[step - 1]}"
    for component, step in violation.slow.failed_writes.items():
        yield f"these steps need a failed request: a status write of {component} must fail before {violation.sentences[step - 1]}"
    if violation.slow.is_needed and any(search.place for search in details.searches or ()):
        from kubeproof.conformance.manifests.reading.accepted import format_entry  # Only a search of files has loaded it.

        entry = format_entry(violation.property, None, if_slow=True)
        yield f"to accept only such orders, add to kubeproof.toml `accept = [{entry}]`"


def _explain_run(details: ExplorationDetails) -> Iterator[str]:
    if details.loop:
        yield f"the run then repeats {format_step_count(details.loop)} forever"
    elif details.needs_all_steps:
        yield "the system is stuck after the run below: it does not get to what the property requires"
    yield from state_rejections(details)
    if details.steps and details.scenario and not details.scenario.has_sentences:
        yield "each step reads `component: event -> its new state`"


def _describe_message(result: Result, details: ExplorationDetails) -> Problem:
    """Return the problem of a finding that is no path to a violated property."""
    id_ = result.property or ""
    sentence = result.message.removesuffix(".")
    why = [*state_rejections(details)]
    evidence = [item.what for item in get_evidence(result) if item.what != result.message]
    if id_ == NOT_REFINED:
        rejecting = [spec for spec, counts in (details.refines or {}).items() if counts.refused]
        why.insert(0, sentence)
        sentence = f"the model does not refine {' and '.join(rejecting) or 'its specification'}"
    elif id_ == NOT_WITNESSED and details.scenario:
        claims = details.scenario.claims
        why += [f'no run confirms "{claims[name].removesuffix(".")}"' for name in list_violated(result) if name in claims]
    has_path = bool(details.counterexample) and details.violation is UNSET
    if not details.counterexample:
        why += evidence
    return Problem(
        Heading.VIOLATED,
        sentence,
        ids=(id_,) if id_ else (),
        places=_locate(result, details, id_),
        why=tuple(why),
        steps=tuple(details.sentences or ()) if has_path else (),
        fixes=make_fixes(choose_next_step(result, id_)),
        replay=(details.replay or "") if has_path else "",
    )


def _locate(result: Result, details: ExplorationDetails, id_: str) -> tuple[Place, ...]:
    run = None
    if details.counterexample:
        run = Place(details.workload or "", details.counterexample, details.at.line if details.at else None)
    return locate_finding(result, id_, [search for search in details.searches or () if search.property == id_], run)
