"""The entry point of `kubeproof prove`: proves the properties of specifications for any number of nodes and objects.

An inductive proof consists of obligations for the SMT solver, such as "this action preserves this invariant". Properties share
many of them, so all are collected first, solved once each on workers (work.py), and then combined: a property holds if every
obligation that it depends on is proven.

"Controls" check that a specification is not vacuous, and get results of their own. "Hints" record which hypotheses an earlier
proof has used, and only make the solver faster.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from msgspec import UNSET

from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.chain import (
    draw_graph,
    find_link,
    is_shipped,
    list_hypotheses,
    list_link_tasks,
    list_links,
    list_omissions,
    list_open_guards,
    list_own_links,
    list_unmet,
    name_hypothesis,
)
from kubeproof.conformance.proofs.describe import build_statement, list_assumptions, list_ghost_guards, state_start
from kubeproof.conformance.proofs.kept import KeptOutcomes, recall_or_prove
from kubeproof.conformance.proofs.notation import format_formula
from kubeproof.conformance.proofs.refutation import refute_unproven
from kubeproof.conformance.proofs.releases import Releases
from kubeproof.conformance.proofs.work import (
    CONTROLS,
    SOLVER,
    Control,
    ControlOutcome,
    ProofOptions,
    list_controls,
    load_specification,
    run_proof_tasks,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.logic import hints
from kubeproof.models.logic.formulas import TRUE
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.obligations import all_names, names_below, rests_on
from kubeproof.models.logic.prover import Outcome, Task
from kubeproof.models.logic.rankings import advise_on_premise, explain_premise
from kubeproof.models.logic.restatements import restates_guard
from kubeproof.models.logic.specification import Kind, Property, Specification, Strength
from kubeproof.models.logic.theorems import Shape, Theorem
from kubeproof.models.logic.unbounded import Status


def prove(
    names: Sequence[str], wanted: str | None, how: ProofOptions, limits: Limits, aliases: Sequence[str] = ()
) -> Iterator[Result]:
    """Yield a result for each published property and each control of the specifications, or only for the property `wanted`.

    That may also be known by one of its `aliases`.
    """
    prove_anew = partial(_load_and_prove, names, wanted, how, limits, aliases)
    if how.keeps:
        yield from recall_or_prove(([*names], wanted, [*aliases]), how, prove_anew)
    else:
        yield from prove_anew()


def _load_and_prove(
    names: Sequence[str], wanted: str | None, how: ProofOptions, limits: Limits, aliases: Sequence[str]
) -> Iterator[Result]:
    specs: dict[str, Specification] = {}
    for name in names:
        try:
            specs[name] = load_specification(name)
        except InvalidInput as error:
            yield error.make_result(name, "proof", make_proof_details(name, 0, 0))
    if wanted is None:
        # The links of lower layers have not changed with these specifications, so they keep their hints.
        list_reported = list_own_links if how.update_hints else list_links
        specs |= {link.name: link.product for spec in specs.values() for link in list_reported(spec)}
    known = {name for spec in specs.values() for name in (*spec.properties, *spec.theorems)}
    yield from prove_loaded(specs, next((name for name in (wanted, *aliases) if name in known), wanted), how, limits)


def prove_loaded(specs: Mapping[str, Specification], wanted: str | None, how: ProofOptions, limits: Limits) -> Iterator[Result]:
    """Yield the results of specifications, which are given by their names."""
    if wanted is not None and specs and not any(select_targets(spec, wanted) for spec in specs.values()):
        yield Result(
            wanted,
            "proof",
            Verdict.INVALID,
            message=f"{', '.join(specs)}: no such property; `kubeproof prove --list SPEC` lists them",
            details=make_proof_details(None, 0, 0),
        )
        return
    attempts = [*attempt_proofs(specs, wanted, how, limits, with_controls=True)]
    for spec in specs.values():
        failed = {attempt.name: attempt for name, attempt in attempts if name == spec.name and attempt.failed_in == name}
        if unproven := {name: attempt for name, attempt in failed.items() if name in spec.properties}:
            refute_unproven(spec, unproven, limits)
    for name, attempt in attempts:
        yield attempt.conclude(name)


def attempt_proofs(
    specs: Mapping[str, Specification], wanted: str | None, how: ProofOptions, limits: Limits, *, with_controls: bool
) -> Iterator[tuple[str, Attempt]]:
    """Yield the attempt at each property and control, after the name of its specification."""
    targets = {name: _list_obligations(spec, wanted, how.releases) for name, spec in specs.items()}
    # controls first: they take long, and a long task at the end would leave the other processes idle
    tasks: list[Task | Control] = []
    if wanted is None and with_controls and how.has_all_controls:
        tasks += [control for spec in specs.values() for control in list_controls(spec)]
    if with_controls:
        inner = dict.fromkeys(
            control for name in specs for target, _ in targets[name] for control in _list_inner_controls(target)
        )
        tasks += [control for control in inner if control not in tasks]
    tasks += dict.fromkeys(task for name in specs for _, obligations in targets[name] for task in obligations)
    parts = {part.spec.name: part.spec for spec in specs.values() for theorem in spec.theorems.values() for part in theorem.parts}
    links = [link for spec in specs.values() for link in list_links(spec)]
    parts |= {side.name: side for link in links for side in (link.lower, link.upper, link.product)}
    hinted = parts.keys() - specs.keys() if how.update_hints else parts.keys()
    how = replace(how, hints={**load_hints(hinted), **how.hints})
    kept = KeptOutcomes({task.spec for task in tasks} if how.keeps else (), how)
    remaining = [task for task in tasks if task not in kept.outcomes]
    done, missing = run_proof_tasks({**parts, **specs}, remaining, how, limits)
    if len(done) == len(remaining):
        kept.keep(done)
    done += [kept.outcomes[task] for task in tasks if task in kept.outcomes]
    if how.update_hints:
        for spec in specs.values():
            save_hints(spec, [each for each in done if isinstance(each, Outcome) and each.task.spec == spec.name])
    yield from _collect_attempts(specs, targets, tasks, done, missing, kept, how.releases)


def select_targets(spec: Specification, wanted: str | None) -> list[Property | Theorem]:
    """Return the property `wanted`, or else those with a source. The others are auxiliary invariants."""
    declared: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    if find_link(spec):  # A link has one result, for all of its obligations.
        declared = [Property("link", Kind.COROLLARY, spec.sentence, (), TRUE, using=(), source=f"models/links/{spec.name}.py")]
    if wanted is None:
        return [target for target in declared if target.source]
    return [target for target in declared if target.name == wanted]


def save_hints(spec: Specification, done: Iterable[Outcome]) -> None:
    """Save the hypotheses that proofs have used, unless no hint is needed, and drop obligations that no longer exist."""
    old = hints.load(spec.name)
    proofs = dict(old.proofs)
    for outcome in done:
        proofs.pop(outcome.task.obligation, None)
        invariant = outcome.task.obligation.partition(": ")[2]
        is_inductive_alone = outcome.used == (f"invariant {invariant}",)
        if outcome.used is not None and not is_inductive_alone:
            proofs[outcome.task.obligation] = (outcome.fingerprint, outcome.used)
    known = set(all_names(spec))
    hints.save(spec.name, Hints({name: proof for name, proof in proofs.items() if name in known}, old.breaks))


def _list_obligations(spec: Specification, wanted: str | None, releases: Releases) -> list[tuple[Property | Theorem, list[Task]]]:
    """Return the targets with their obligations, first the guarantees."""
    targets = sorted(select_targets(spec, wanted), key=lambda target: bool(list_unmet(spec, target, releases)))
    return [(target, _list_tasks(spec, target)) for target in targets]


def _list_tasks(spec: Specification, target: Property | Theorem) -> list[Task]:
    """Return the obligations on which a property depends, with those of the specifications that it relies on."""
    tasks = [task for link in list_links(spec) for task in list_link_tasks(link)]
    if not find_link(spec):
        tasks += [Task(spec.name, name) for name in names_below(spec, target)]
    if isinstance(target, Theorem):
        tasks += [Task(part.spec.name, name) for part in target.parts for name in names_below(part.spec, part.theorem)]
    return list(dict.fromkeys(tasks))


def _list_inner_controls(target: Property | Theorem) -> list[Control]:
    """Return the controls of the specifications that a theorem relies on."""
    return [control for part in target.parts for control in list_controls(part.spec)] if isinstance(target, Theorem) else []


def check_controls(spec: Specification, how: ProofOptions, limits: Limits) -> dict[Control, Attempt]:
    """Return the attempt at each control that is finished within the limits."""
    done, missing = run_proof_tasks({spec.name: spec}, [*list_controls(spec)], how, limits)
    return {each.control: _assess_control(spec, each, missing) for each in done if isinstance(each, ControlOutcome)}


def _collect_attempts(
    specs: Mapping[str, Specification],
    targets: Mapping[str, Sequence[tuple[Property | Theorem, Sequence[Task]]]],
    tasks: Sequence[Task | Control],
    done: Sequence[Outcome | ControlOutcome],
    missing: Gap,
    kept: KeptOutcomes,
    releases: Releases,
) -> Iterator[tuple[str, Attempt]]:
    outcomes = {each.task: each for each in done if isinstance(each, Outcome)}
    checked = {task: ControlOutcome(task, missing.reason, True, 0.0) for task in tasks if isinstance(task, Control)}
    checked |= {each.control: each for each in done if isinstance(each, ControlOutcome)}
    for name, spec in specs.items():
        recorded = hints.load(name) if is_shipped(spec) and not find_link(spec) else None
        for target, obligations in targets[name]:
            attempt = _assess_proof(spec, target, [*map(outcomes.get, obligations)], missing)
            attempt.details.hypotheses = [name_hypothesis(each, releases) for each in list_hypotheses(spec, target)]
            if isinstance(target, Property) and recorded and restates_guard(spec, target, recorded):
                attempt.details.restates_guard = True
            for control in _list_inner_controls(target):
                if attempt.holds and control in checked and checked[control].wrong is not None:
                    reason = f"it relies on {control.spec}, which fails {control.name}: {checked[control].wrong}"
                    attempt.add_gap(GapKind.UNSETTLED, reason)
            if attempt.holds:
                attempt.details.kept = kept.find_time(obligations) or UNSET
            yield spec.name, attempt
        for control in list_controls(spec):
            if control in checked:
                attempt = _assess_control(spec, checked[control], missing)
                attempt.details.kept = kept.find_time([control]) or UNSET
                yield spec.name, attempt


def _assess_proof(spec: Specification, target: Property | Theorem, outcomes: Sequence[Outcome | None], missing: Gap) -> Attempt:
    """Combine the outcomes of a property's obligations. `missing` says why some have none."""
    finished = [outcome for outcome in outcomes if outcome is not None]
    proved = [outcome for outcome in finished if outcome.status is Status.PROVED]
    refuted = next((outcome for outcome in finished if outcome.status is Status.REFUTED), None)
    undecided = next((outcome for outcome in finished if outcome.status is Status.UNKNOWN), None)
    double_checked = [each for each in proved if each.second is not None]
    doubted = next((each for each in double_checked if each.second is not Status.PROVED), None)
    seconds = sum(outcome.seconds for outcome in finished)
    details = make_proof_details(spec.name, len(outcomes), len(proved))
    _describe_target(details, spec, target)
    worst = refuted or undecided or doubted
    if double_checked:
        details.confirmed = sum(each.second is Status.PROVED for each in double_checked)
    attempt = Attempt(target.name, details, seconds)
    if worst:
        _add_failure(attempt, spec, target, worst)
    elif len(proved) < len(outcomes):
        attempt.add_stop(missing)
    elif guards := list_open_guards(spec):
        attempt.add_gap(GapKind.UNSETTLED, f"assumed without a link or a hypothesis: {', '.join(guards)}")
    elif omissions := [omission for link in list_links(spec) for omission in list_omissions(link)]:
        attempt.add_gap(GapKind.UNSETTLED, "; ".join(omissions))
    elif not outcomes:
        attempt.add_gap(GapKind.UNCHECKED, "the proof has no obligation")
    else:
        attempt.add_success()
    # Without a proof, only the obligation that has failed is of interest. Those of the lower layers would bury it.
    noted = finished if attempt.holds else filter(None, [worst])
    details.outside_epr = [f"{outcome.task.obligation}: {' '.join(outcome.cycle)}" for outcome in noted if outcome.cycle]
    return attempt


def _add_failure(attempt: Attempt, spec: Specification, target: Property | Theorem, outcome: Outcome) -> None:
    """Record an obligation that one of the solvers has not proven. That refutes the proof, but only a run the property."""
    is_refuted = Status.REFUTED in (outcome.status, outcome.second) and not isinstance(target, Theorem)
    message = f"not proven: {outcome.task.obligation}"
    if not outcome.picture:
        solver = "the second solver" if outcome.status is Status.PROVED else "the solver"
        message += f" ({solver} says {'violated' if is_refuted else 'unknown'})"
    premise, _, failed = outcome.task.obligation.partition(": ")
    if outcome.task.spec != spec.name:
        message += f", in {outcome.task.spec}"
    elif failed in spec.theorems and spec.theorems[failed].shape is not Shape.CHOOSES:
        message += f"; {explain_premise(premise)}"
        if outcome.picture:
            attempt.details.advice = advise_on_premise(premise)
    attempt.lacks_facts = outcome.status is Status.REFUTED and not outcome.picture
    attempt.failed = failed
    attempt.failed_in = outcome.task.spec
    attempt.details.picture = list(outcome.picture)
    attempt.add_gap(GapKind.UNSETTLED, message)


def _describe_target(details: ProofDetails, spec: Specification, target: Property | Theorem) -> None:
    """Set the fields that say what a property claims, and what its proof relies on."""
    details.sentence = target.sentence
    details.source = target.source
    if not find_link(spec):
        details.ghost_guards = list_ghost_guards(spec)
    details.links = [link.name for link in list_links(spec)]
    details.graph = draw_graph(spec)
    details.rests_on = [each.name for each in rests_on(spec, target) if each is not target]
    if isinstance(target, Property):
        details.strength = target.strength.value
        details.assumes = list(map(str, target.assumes))
        if not target.sentence:
            details.formula = format_formula(build_statement(spec, target))
    else:
        details.liveness = True
        details.strength = Strength.EVENTUAL.value
        details.assumes = list(list_assumptions(spec, target))
        if target.start is not None:
            details.start = state_start(target.start)
            details.rests_on = [*target.start]
        details.rests_on += [lemma.name for lemma in target.lemmas]
        details.rests_on += [f"{part.spec.name}.{part.theorem.name}" for part in target.parts]


def _assess_control(spec: Specification, checked: ControlOutcome, missing: Gap) -> Attempt:
    name = checked.control.name
    details = make_proof_details(spec.name, 1, 1 if checked.wrong is None else 0)
    details.sentence = spec.witnesses[name].sentence if checked.control.is_witness else CONTROLS[name]
    attempt = Attempt(name, details, checked.seconds)
    if checked.wrong is None:
        attempt.add_success()
    elif checked.unknown:
        attempt.add_stop(missing if checked.wrong == missing.reason else Gap(GapKind.LIMIT, checked.wrong, limit=Limit.SIZE))
    else:
        attempt.add_finding(checked.wrong)
    return attempt


def make_proof_details(spec: str | None, obligations: int, proved: int) -> ProofDetails:
    """Return the details that every result of a proof has."""
    return ProofDetails(obligations, proved, spec=spec, solver=SOLVER)


def load_hints(names: Iterable[str]) -> dict[str, Hints]:
    """Return the shipped hints of these specifications."""
    return {name: hints.load(name) for name in names}
