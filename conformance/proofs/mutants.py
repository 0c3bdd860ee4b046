"""Mutation tests of specifications, for `kubeproof prove --mutants`.

A proof says little if the properties also hold for a broken protocol. So each guard is removed in turn, and each declared
mutant is applied, and some property must then fail. A guard that is declared redundant must break none. models/logic/teeth.py
does the checking. In a result, `verdict` is about the mutated protocol, and `expected` is what it must be.

The properties and the links are mutated, too. A weakened property that survives shows where a run of `never` may be missing.
In a user's file it is only counted, since many exempt a case that no protocol has. One that ships needs a reason in
models/harmless.py.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from msgspec import structs

from kubeproof.conformance.proofs.chain import find_link, list_links
from kubeproof.conformance.proofs.link_mutants import check_link_mutants
from kubeproof.conformance.proofs.work import (
    NO_OUTCOME,
    SOLVER,
    LoadedSpecifications,
    ProofOptions,
    load_specification,
    run_resumably,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.proof import MutantDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap
from kubeproof.models.harmless import list_harmless
from kubeproof.models.logic import hints
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.teeth import WITHOUT, Breaker, Change, ChangeOutcome, changes, expected_to_hold, is_weakening
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.logic.weakening import list_weakenings

NEEDLESS_GUARD = "no property needs this guard: add a property that does, remove the guard, or mark it with `needs_not`"


def check_shipped_mutants(
    names: Sequence[str], how: ProofOptions, limits: Limits, wanted: Collection[str] = ()
) -> Iterator[Result]:
    """Yield a result for each mutant and each removed guard, or only for the declared mutants that break a `wanted` property."""
    specs = LoadedSpecifications()
    for name in names:
        try:
            specs[name] = load_specification(name)
        except InvalidInput as error:
            details = MutantDetails(name, expected=Verdict.HOLDS, spec=name, solver=SOLVER)
            yield error.make_result(name, "mutant", details)
    if wanted:
        yield from check_mutants(specs, how, limits, wanted, is_strict=True)
        return
    specs.update({link.name: link.product for spec in specs.values() for link in list_links(spec)})
    yield from map(_require_reason, check_mutants(specs, how, limits, is_strict=True))
    for link in filter(None, map(find_link, specs.values())):
        yield from check_link_mutants(link)


def check_mutants(
    specs: Mapping[str, Specification],
    how: ProofOptions,
    limits: Limits,
    wanted: Collection[str] = (),
    *,
    is_strict: bool = False,
    unproven: Gap | None = None,
) -> Iterator[Result]:
    """Yield the results of specifications, which are given by their names. For `is_strict`, see `Breaker`.

    A mutant without a script is checked by the induction of its changed actions. That tells nothing if the original is not
    inductive, so such a mutant then gets the gap `unproven`.
    """
    make_breaker = partial(Breaker, specs, how.hints, is_strict)
    every = [change for spec in specs.values() for change in _list_changes(spec, wanted)]
    blocked = {change: unproven for change in every if unproven and _needs_induction(specs[change.spec], change)}
    tasks = [change for change in every if change not in blocked]
    found: dict[Change, ChangeOutcome] = {}
    missing = NO_OUTCOME
    try:
        for outcome in run_resumably(make_breaker, tasks, lambda each: each.change, ChangeOutcome, how, limits):
            found[outcome.change] = outcome
            how.progress(len(found), len(tasks))
    except INTERRUPTIONS as reason:
        missing = make_gap(reason)
    if how.update_hints:
        for spec in specs.values():
            save_hints(spec, [each for each in found.values() if each.change.spec == spec.name])
    for change in every:
        yield _build_result(specs[change.spec], change, found.get(change), blocked.get(change, missing))


def _needs_induction(spec: Specification, change: Change) -> bool:
    if mutant := spec.mutants.get(change.mutant):
        return mutant.script is None
    return not is_weakening(spec, change)


def _require_reason(result: Result) -> Result:
    """Return a surviving weakening with the reason why it is harmless. Without one, it should have been noticed."""
    details = result.get_details(MutantDetails)
    if details.weakening != "survives" or details.spec is None:
        return result
    if reason := list_harmless(details.spec).get(details.mutant):
        message = f"survives, and is harmless: {reason}"
        return replace(result, message=message, details=structs.replace(details, sentence=reason))
    return replace(result, details=structs.replace(details, expected=Verdict.VIOLATED))


def _list_changes(spec: Specification, wanted: Collection[str]) -> list[Change]:
    """Return the mutations to check. The guards of a link's two sides are removed in their own specifications."""
    if wanted:
        return [Change(spec.name, name) for name, mutant in spec.mutants.items() if mutant.breaks in wanted]
    if find_link(spec):
        return [Change(spec.name, name) for name in spec.mutants]
    return [*changes(spec), *(Change(spec.name, name) for name in list_weakenings(spec))]


def save_hints(spec: Specification, outcomes: Iterable[ChangeOutcome]) -> None:
    """Save which property is violated without each guard."""
    guards = {each.change.mutant: each.breaks for each in outcomes if each.breaks and each.change.mutant.startswith(WITHOUT)}
    breaks = {name.removeprefix(WITHOUT): breaks for name, breaks in guards.items()}
    hints.save(spec.name, Hints(hints.load(spec.name).proofs, breaks))


def _build_result(spec: Specification, change: Change, outcome: ChangeOutcome | None, missing: Gap) -> Result:
    """Return the result of a mutation. Without an outcome it is `unknown`, for the reason `missing`."""
    mutant = spec.mutants.get(change.mutant)
    sentence = mutant.sentence if mutant else spec.redundant.get(change.mutant.removeprefix(WITHOUT), "")
    expected = Verdict.HOLDS if expected_to_hold(spec, change) else Verdict.VIOLATED
    if outcome is not None and outcome.status is Status.UNKNOWN and outcome.breaks is not None:
        expected = Verdict.UNKNOWN  # The mutant of a theorem has no lasso, and a premise fails as it must.
    details = MutantDetails(change.mutant, expected, spec=spec.name, solver=SOLVER, sentence=sentence)
    subject = f"{spec.name} {change.mutant}"
    if outcome is None:
        return report_gap(subject, "mutant", missing, details)
    details.picture = list(outcome.picture)
    decision = decide(_make_account(outcome))
    message = outcome.problem or decision.explain()
    if is_weakening(spec, change) and outcome.status is not Status.UNKNOWN:
        details.expected = decision.verdict
        details.weakening, message = _describe_weakening(outcome)
    elif not message and decision.verdict is not expected:
        message = f"expected {expected}: {sentence}" if sentence else NEEDLESS_GUARD
    result = decision.make_summary(subject, "mutant", details, message=message, seconds=outcome.seconds)
    return replace(result, property=outcome.breaks)


def _describe_weakening(outcome: ChangeOutcome) -> tuple[str, str]:
    """Return what has become of a weakened property, as a word and as a message."""
    if outcome.noticed_by:
        return "noticed", f"noticed by {outcome.noticed_by}"
    if outcome.is_equivalent:
        return "equivalent", "says the same"
    return "survives", "survives, as no run of never notices it"


def _make_account(outcome: ChangeOutcome) -> Account:
    """Return what is known of the mutated protocol."""
    if outcome.status is Status.PROVED:
        return Account(checked=[outcome.change.mutant])
    if outcome.status is Status.REFUTED:
        return Account(findings=[Finding(outcome.breaks or "", outcome.problem, evidence=outcome.picture)])
    if outcome.breaks is not None:
        return Account(gaps=[Gap(GapKind.UNSETTLED, f"the proof of {outcome.breaks} fails; no finite lasso is declared")])
    return Account(gaps=[Gap(GapKind.UNSETTLED, "neither a counterexample nor a proof was found")])
