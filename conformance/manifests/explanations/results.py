"""Explores one application, and builds the `Result` that `kubeproof manifests` prints for each event.

`check_manifests` runs the `exploration`, and has the account of each event (`accounts`) decided. Each violation without an excuse
gets its source lines, a narrative, suggested fixes and, with `--out`, a Run file.
"""

import re
import time
from collections.abc import Collection, Hashable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from zlib import crc32

from msgspec import UNSET, structs

from kubeproof.conformance.manifests.explanations import runs
from kubeproof.conformance.manifests.explanations.accounts import (
    build_account,
    collect_causes,
    find_user_reason,
    list_accepted_properties,
    list_causes,
    list_concerned,
    list_exemptions,
    list_fact_causes,
    list_open_risks,
    warn_of_other_causes,
)
from kubeproof.conformance.manifests.explanations.briefs import summarize_counterexample, summarize_fact
from kubeproof.conformance.manifests.explanations.change_remedies import advise_on_change
from kubeproof.conformance.manifests.explanations.excesses import list_excess_risks
from kubeproof.conformance.manifests.explanations.hints import choose_hint
from kubeproof.conformance.manifests.explanations.inherited import Inheritance, find_inherited
from kubeproof.conformance.manifests.explanations.narratives import (
    abbreviate_names,
    describe_incident,
    format_ref,
)
from kubeproof.conformance.manifests.explanations.needless_outages import list_needless_outages
from kubeproof.conformance.manifests.explanations.new_outages import Guards, find_guarded
from kubeproof.conformance.manifests.explanations.owners import name_owners
from kubeproof.conformance.manifests.explanations.suggestions import Advice, Adviser
from kubeproof.conformance.manifests.explanations.values import ValuesFinder
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS, DEFAULT_EVENTS_OF_CHANGE, applies_change
from kubeproof.conformance.manifests.model.properties import WITH_CAUSES
from kubeproof.conformance.manifests.outcomes import Counterexample, Exploration, Note, Outcome
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.planning.starts import derive_problem, find_installed_at_minimum, resize
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.accepted import LEFT_OUT, Acceptance, format_entry
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.results.caveats import EVEN_LOAD
from kubeproof.conformance.manifests.results.headroom import Demand, list_met_demands
from kubeproof.conformance.manifests.results.preferences import PREFERENCE
from kubeproof.conformance.manifests.results.set_values import SetValues
from kubeproof.conformance.manifests.review.citing import cite
from kubeproof.conformance.manifests.review.fields.rejections import VALIDATED
from kubeproof.conformance.manifests.review.risks import FACTS, OBJECTS_ACCEPTED, RENDERED, Effect, Risk
from kubeproof.conformance.manifests.review.wiring import WIRING
from kubeproof.conformance.manifests.settings import spell_option
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, Decision, decide
from kubeproof.conformance.run.results.details.evidence import Evidence, EvidenceDetails
from kubeproof.conformance.run.results.details.manifests import (
    AcceptedViolation,
    ClusterStep,
    ManifestsDetails,
    ManifestViolation,
    ManifestWarning,
    Place,
    RenderedChart,
    collect_suggestions,
)
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.environment import HAS_DEFAULT_CLASS
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.static import Assessment
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

KIND = "manifests"
VALIDATED_KINDS = {BY_RESOURCE[resource].name for resource in VALIDATED}
RUNS_MAX = 20
"""Each Run has all objects, so only this many violations of an event get one."""
ALIKE_MAX = 4
"""A note names this many further objects to which it applies, and counts the others."""
COMMON_ASSUMPTIONS = {PREFERENCE: "the scheduler spreads the pods", HAS_DEFAULT_CLASS: "a default StorageClass"}
"""The short forms of the assumptions that most inputs have, by their first words."""


def check_manifests(
    subject: str,
    inputs: Inputs,
    problem: Problem,
    events: Sequence[str],
    limits: Limits,
    *,
    only_new: bool = False,
    out: str | None = None,
    explorer: Explorer,
    suggest: bool = True,
    finder: ValuesFinder | None = None,
    set_values: SetValues | None = None,
) -> list[Result]:
    """Return a result for each event. Raises InvalidInput.

    Without `events`, the default events are explored. One of those that cannot happen, such as the loss of the only zone, has
    no result, and is listed under what is not modelled. Without workloads, only `install` has a result.
    The Runs of violations are written to the folder `out`.

    With `only_new`, violations that the deployed version also has are accepted. In the default events that follow a change they
    always are, since a user who checks a change wants to know what that change does.
    """
    chosen = _choose_events(problem, events)
    is_compared = problem.old is not None and (only_new or not events)
    exploration = Exploration(())
    guards = Guards()
    if inputs.has_workloads:
        if only_new:
            guards = find_guarded(problem, inputs.former_change, chosen, limits, explorer)
            problem = replace(problem, guarded=guards.guarded)
        tells_causes = is_compared or any(entry.property in (*WITH_CAUSES, *WIRING) for entry in inputs.accepted)
        uncompared = [event for event in chosen if not is_compared or (applies_change(event) and not only_new)]
        searched = replace(problem, tells_causes=tells_causes, uncompared=tuple(uncompared) if tells_causes else ())
        exploration = explorer.explore(
            searched,
            chosen,
            limits,
            is_announced=True,
            is_accepted=lambda example: find_user_reason(inputs, example) is not None,
            accepted=inputs.accepted if only_new else (),
        )
    if problem.has_only_invariants:
        exploration = _select_invariants(exploration, problem)
    outcomes = [outcome for outcome in exploration.outcomes if outcome.checked]
    if LEFT_OUT in inputs.forbidden and (events or not outcomes):
        outcomes = [*exploration.outcomes]
    if not outcomes:
        # Custom objects and their definitions are not validated.
        is_validated = any(ref.kind in VALIDATED_KINDS for ref in inputs.changed)
        outcomes = [Outcome("install", (RENDERED, OBJECTS_ACCEPTED) if is_validated else (RENDERED,))]
    omitted = [f"the event {each.event}: {'; '.join(each.reasons)}" for each in exploration.outcomes if each not in outcomes]
    checked = {name for outcome in outcomes for name in outcome.checked}
    omitted += [f"the invariant {each.name}: it applies to no event" for each in problem.invariants if each.name not in checked]
    chart = inputs.application.chart if inputs.application else None
    notes = [note for outcome in outcomes for note in _list_notes(outcome, problem)]
    excesses = list_excess_risks(outcomes, inputs, only_new=only_new)
    outages = list_needless_outages(outcomes, inputs, only_new=only_new)
    inputs = replace(inputs, risks=(*inputs.risks, *excesses, *outages), causes=collect_causes(outcomes))
    risks = list_open_risks(inputs, "", inputs.inherited if only_new else ())
    warnings = [risk for risk in risks if risk.effect is Effect.WARNING and risk.accepted_as not in inputs.forbidden]
    remarks = [str(risk) for risk in inputs.risks if risk.effect is not Effect.FACT and risk not in warnings]
    notes_of_search = _format_notes(dict.fromkeys([*notes, *exploration.notes]))
    demands = list_met_demands(problem, exploration) if inputs.cluster_assumption else []
    guesses = [*exploration.guesses, *[demand.explain() for demand in demands]]
    basis = ManifestsDetails(
        warnings=[_report_warning(risk, inputs) for risk in warnings],
        workloads=[*dict.fromkeys(format_ref(ref) for group in exploration.groups for ref in group)],
        main_assumptions=_list_main_assumptions(inputs, problem, exploration.guesses, demands),
        autoscaled=[*exploration.ranges] or UNSET,
        main_notes=[*inputs.notes, *_format_notes(exploration.notes)],
        release=problem.release.value,
        cluster_release=inputs.choice.cluster_release,
        chart=RenderedChart(chart.folder, [*chart.values]) if chart else None,
        notes=[*inputs.notes, *notes_of_search],
        notes_of_search=notes_of_search,
        assumptions_made=[*dict.fromkeys([*inputs.assumptions, *guesses, *exploration.assumptions])],
        assumptions_of_search=[text for text in exploration.assumptions if text not in exploration.guesses],
        not_modelled=[*dict.fromkeys([*inputs.not_modelled, *remarks, *_format_notes(exploration.not_modelled), *omitted])],
    )
    basis.notes += [warning.what for warning in basis.warnings]
    compared = [outcome for outcome in outcomes if only_new or not (events or applies_change(outcome.event))]
    counterexamples = [example for outcome in compared for example in outcome.counterexamples]
    unaccepted = [example for example in counterexamples if find_user_reason(inputs, example) is None]
    undecided = guards.list_undecided(unaccepted)
    comparable = [example for example in unaccepted if example.identity not in undecided]
    inheritance = find_inherited(problem, inputs.former_change, comparable, limits, explorer)
    inheritance.add_undecided(undecided)
    outcomes[0] = _add_assessment(outcomes[0], inputs.assessment, inheritance if only_new else Inheritance())
    stand_ins = {stand_in.ref for stand_in in inputs.stand_ins}
    adviser = None
    if suggest and inputs.has_workloads:
        adviser = Adviser(problem, exploration.outcomes, limits, explorer, finder, stand_ins, inputs.application)
    reporter = _Reporter(subject, inputs, problem, out, adviser, offers_entries=only_new, set_values=set_values)
    results = []
    for outcome in outcomes:
        if explorer.is_postponed(outcome.event):
            continue
        account = build_account(outcome, inputs, inheritance, only_new=only_new, is_configured=problem.is_configured)
        results.append(name_owners(reporter.build_result(outcome, account, basis), inputs.stand_ins))
    return results


def _select_invariants(exploration: Exploration, problem: Problem) -> Exploration:
    """Return only what an exploration says of the invariants, in the events that have any."""
    names = {invariant.name for invariant in problem.invariants}
    outcomes = []
    for outcome in exploration.outcomes:
        if checked := tuple(name for name in outcome.checked if name in names):
            examples = tuple(example for example in outcome.counterexamples if example.violation.property in names)
            gaps = tuple(gap for gap in outcome.gaps if gap.properties is None or not names.isdisjoint(gap.properties))
            outcomes.append(replace(outcome, checked=checked, counterexamples=examples, gaps=gaps, outages=(), losses=()))
    return replace(exploration, outcomes=tuple(outcomes), notes=(), not_modelled=())


def _report_warning(risk: Risk, inputs: Inputs) -> ManifestWarning:
    place = risk.cite(f"{risk.ref}: {risk.text}", inputs.application)
    related = cite(risk.related, inputs.application) if risk.related else None
    return ManifestWarning(**structs.asdict(place), advice=risk.fix or UNSET, related=related or UNSET)


def _list_main_assumptions(inputs: Inputs, problem: Problem, guesses: Sequence[str], demands: Sequence[Demand]) -> list[str]:
    """Return what is assumed of this input. What most inputs share takes the first line, with the invented nodes."""
    texts = [*dict.fromkeys([*inputs.assumptions, *guesses])]
    if not inputs.cluster_assumption:
        return texts
    zones = [value["metadata"]["labels"].get(ZONE) for value in inputs.objects if value["kind"] == "Node"]
    nodes = format_count(len(zones), "equally loaded node" if EVEN_LOAD in guesses else "node")
    cluster = f"{nodes} in {format_count(len({*zones}), 'zone')}, each with {inputs.node_size or 'ample capacity'}"
    largest = {demand.unit: demand for demand in reversed(demands)}
    for demand in largest.values():
        cluster += f"; {demand.state(is_configured=problem.is_configured)}"
    shared = [short for start, short in COMMON_ASSUMPTIONS.items() if any(text.startswith(start) for text in texts)]
    own = [text for text in texts if not text.startswith((inputs.cluster_assumption, EVEN_LOAD, *COMMON_ASSUMPTIONS))]
    return ["; ".join([cluster, *shared]), *own]


def _choose_events(problem: Problem, events: Sequence[str]) -> list[str]:
    defaults = DEFAULT_EVENTS if problem.old is None else DEFAULT_EVENTS_OF_CHANGE
    chosen = [*events] or [*defaults, *[event for invariant in problem.invariants for event in invariant.events]]
    if problem.former_invariants is not None:  # In the change's own rollout, an offence may be left over from the base.
        chosen += [re.sub(r"\brollout", "next_rollout", event) for event in chosen]
    return [*dict.fromkeys(chosen)]


def _add_assessment(outcome: Outcome, assessment: Assessment, inheritance: Inheritance) -> Outcome:
    """Add the invariants that need no search to an outcome, and record which of their violations are inherited."""
    examples = [Counterexample.from_violation(outcome.event, finding) for finding in assessment.findings]
    for example in examples:
        inheritance.record(example.identity, is_inherited=example.violation in assessment.inherited)
    return outcome.add_checks([invariant.name for invariant in assessment.evaluated], examples)


def report_assessed(subject: str, inputs: Inputs, accepted: Sequence[Acceptance]) -> Result:
    """Return the result of an application of which only invariants were evaluated."""
    inputs = replace(inputs, accepted=(*accepted, *inputs.accepted))
    inheritance = Inheritance()
    outcome = _add_assessment(Outcome("install", (RENDERED,)), inputs.assessment, inheritance)
    account = build_account(outcome, inputs, inheritance, only_new=True)
    basis = ManifestsDetails(cluster_release=inputs.choice.cluster_release)
    result = _Reporter(subject, inputs, Problem(()), None, None).build_result(outcome, account, basis)
    return name_owners(result, inputs.stand_ins)


def report_unrendered(subject: str, inputs: Inputs) -> list[Result]:
    """Return the result of an application without objects, if it has gaps or its deployer refuses it."""
    outcome = Outcome("install")
    account = build_account(outcome, inputs, Inheritance(), only_new=True)
    decision = decide(account)
    if decision.violations:
        return [_Reporter(subject, inputs, Problem(()), None, None).build_result(outcome, account, ManifestsDetails())]
    return [decision.make_summary(subject, KIND)] if inputs.gaps else []


@dataclass(frozen=True, slots=True)
class _Reporter:
    """Makes results of the outcomes of one problem."""

    subject: str
    inputs: Inputs
    problem: Problem
    out: str | None
    adviser: Adviser | None
    offers_entries: bool = True
    """Whether each violation gets the entry that accepts it."""
    set_values: SetValues | None = None
    _concealed: dict[Hashable, runs.Concealed] = field(default_factory=dict)

    def build_result(self, outcome: Outcome, account: Account, basis: ManifestsDetails) -> Result:
        """Return the result of one event. `basis` has the fields that are the same for all events."""
        started = time.perf_counter()
        decision = decide(account)
        examples: dict[object, Counterexample] = {
            (example.violation.property, example.violation.code, *example.violation.objects): example
            # Of those with the same key, the last one stays. It must not be an accepted one if another is not.
            for example in sorted(outcome.counterexamples, key=lambda each: find_user_reason(self.inputs, each) is None)
        }
        at_minimum = find_installed_at_minimum(self.problem, outcome.event) if examples else set()
        violations: list[ManifestViolation] = []
        accepted = []
        warnings: list[ManifestWarning] = []
        for finding in account.findings:
            if finding.property in FACTS:
                [risk] = [item for item in finding.evidence if isinstance(item, Risk)]
                fact = _report_fact(finding, risk, self.inputs)
                if finding.excuse:
                    accepted.append(AcceptedViolation(fact.property, fact.object, fact.message, finding.excuse.effect))
                else:
                    causes = list_fact_causes(self.inputs, risk)
                    violations.append(self._add_entry(fact, finding.objects, causes))
                    warnings += warn_of_other_causes(self.inputs, finding.property, outcome.event, risk.objects, causes)
                continue
            example = examples[finding.property, finding.code, *finding.objects]
            if finding.excuse:
                accepted.append(_report_accepted(example, finding.excuse.effect))
            else:
                violation = self._report_violation(example, len(violations) + 1, at_minimum)
                causes = list_causes(self.inputs, example)
                violations.append(self._add_entry(violation, [*finding.objects, *example.workloads], causes))
                warnings += warn_of_other_causes(self.inputs, finding.property, outcome.event, list_concerned(example), causes)
        details = basis | EvidenceDetails(line=None, evidence=[])
        for warning in dict.fromkeys(warnings):
            details.warnings = [*details.warnings, warning]
            details.notes = [*details.notes, warning.what]
        details.event = outcome.event
        details.distinct = outcome.states
        details.kept = outcome.kept or UNSET
        details.complete = bool(outcome.checked) and not account.gaps
        details.reasons = [*dict.fromkeys(gap.reason for gap in account.gaps)]
        details.violations = violations
        details.suggestions = collect_suggestions(violations)
        details.accepted_violations = accepted
        details.exemptions = list_exemptions(outcome, self.inputs, account) or UNSET
        details.accepted_properties = list_accepted_properties(account)
        if violations:
            first = violations[0]
            details.counterexample = first.counterexample or None
            details.line = first.line
            details.evidence = first.evidence
        seconds = outcome.seconds + time.perf_counter() - started
        return decision.make_result(self.subject, KIND, details, message=_summarize(decision, len(accepted)), seconds=seconds)

    def _add_entry(self, violation: ManifestViolation, objects: Sequence[object], causes: Sequence[str]) -> ManifestViolation:
        if self.offers_entries:
            owners = {stand_in.ref: stand_in.owner for stand_in in self.inputs.stand_ins}
            refs = [ref for ref in objects if isinstance(ref, Ref)]
            owner = next((owners.get(ref, ref) for ref in refs), None)
            shown = [*map((self.set_values or SetValues()).hide, causes)]
            violation.accept = format_entry(violation.property, owner, if_slow=bool(violation.slow_components), causes=shown)
        return violation

    def _report_violation(self, counterexample: Counterexample, number: int, at_minimum: Collection[Ref]) -> ManifestViolation:
        places = self._locate(counterexample)
        run = None
        needs_secrets = any(invariant.reads_secrets for invariant in self._find_invariants(counterexample))
        if self.out is not None and number <= RUNS_MAX and not needs_secrets:  # No Run has Secrets, so none could show it.
            run = str(Path(self.out, self._name_run_file(counterexample)))
            with write_atomically(run) as file:
                source = f"kubeproof manifests {self.subject} --event {counterexample.event}"
                runs.write(file, source, self._conceal(counterexample), counterexample, places, self.set_values or SetValues())
        advice = (
            self.adviser.suggest(counterexample, self.inputs.origins) if self.adviser and counterexample.group else Advice([])
        )
        if not counterexample.sizes and any(ref in at_minimum for ref in counterexample.workloads):
            counterexample = replace(counterexample, is_at_minimum=True)
        violation = describe_incident(counterexample, places)
        violation.counterexample = run
        violation.suggestions = advice.suggestions
        violation.suggestions_complete = advice.suggestions_complete
        violation.why_no_suggestion = advice.why_no_suggestion
        violation.brief = summarize_counterexample(counterexample, self.inputs)
        if self._find_invariants(counterexample):
            violation.invariant = places[-1]
        if counterexample.group and not self.adviser:
            option = spell_option("no_suggestions", is_configured=self.problem.is_configured)
            violation.advice = next(advise_on_change(counterexample, self.problem), f"run it without {option} for a tested fix")
        elif not advice.suggestions:
            violation.advice = counterexample.violation.advice or f"{choose_hint(counterexample, self.inputs)} (not tested)"
        return violation

    def _conceal(self, example: Counterexample) -> runs.Concealed:
        """Return the problem in which a counterexample happens. Most of them share one, which may be the dump of a cluster."""
        key = example.event, example.is_at_minimum, example.sizes, bool(example.group)
        if key not in self._concealed:
            if example.group:
                problem = derive_problem(self.problem, example.event, is_at_minimum=example.is_at_minimum)
                problem = resize(problem, dict(example.sizes))
            else:
                assessment = self.inputs.assessment
                old = tuple(assessment.deployed) if any(each.reads_old_object for each in assessment.evaluated) else None
                problem = Problem(tuple(assessment.objects), old, tuple(assessment.evaluated), release=self.problem.release)
            self._concealed[key] = runs.conceal_problem(problem)
        return self._concealed[key]

    def _name_run_file(self, counterexample: Counterexample) -> str:
        """Return a name that differs for each input, event and violation, so that all Runs can share a folder."""
        event, name, ref, _ = counterexample.identity
        words = f"{event}-{name}-{ref.name if ref else 'invariant'}"
        digest = crc32(repr((self.subject, words, ref)).encode())
        return f"{re.sub(r'[^A-Za-z0-9_+-]', '-', words)[:100]}-{digest:08x}.ndjson"

    def _locate(self, counterexample: Counterexample) -> list[Place]:
        """Return where the workloads, and the guarantee that they break, are written."""
        origins = [(ref, self.inputs.origins[ref]) for ref in list_concerned(counterexample) if ref in self.inputs.origins]
        places = [Place(format_ref(ref), origin.file, origin.line, origin.foreign_source) for ref, origin in origins]
        own = self._find_invariants(counterexample)
        return places + [Place(_name_invariant(invariant), invariant.file, invariant.line) for invariant in own]

    def _find_invariants(self, counterexample: Counterexample) -> list[Invariant]:
        invariants = [*self.problem.invariants, *self.inputs.assessment.evaluated]
        return [invariant for invariant in invariants if invariant.name == counterexample.violation.property]


def _report_fact(finding: AnyFinding, risk: Risk, inputs: Inputs) -> ManifestViolation:
    """Return a certain fact as a violation without steps."""
    place = risk.make_place(format_ref(risk.ref))
    return ManifestViolation(
        property=finding.property,
        message=finding.message,
        evidence=[Evidence(place.file, place.line, place.what)],
        advice=finding.advice or UNSET,
        object=place.what,
        file=place.file,
        line=place.line,
        places=[place],
        start=ClusterStep("", {}, {}),
        steps=[],
        ending=[],
        counterexample=None,
        suggestions=[],
        suggestions_complete=None,
        why_no_suggestion=None,
        brief=summarize_fact(risk, inputs),
    )


def _report_accepted(example: Counterexample, reason: str) -> AcceptedViolation:
    subject = format_ref(example.subject) if example.subject else None
    return AcceptedViolation(example.violation.property, subject, example.violation.message, reason)


def _list_notes(outcome: Outcome, problem: Problem) -> list[Note]:
    losses = () if problem.strict else outcome.losses
    notes = [Note(loss.subject, f"{loss.subject} {loss.reason}") for loss in losses]
    notes += [Note(ref, f"{ref} has a single pod, so it is down whenever that pod is") for ref in outcome.outages]
    guarded = [example.subject for example in outcome.counterexamples if (outcome.event, example.subject) in problem.guarded]
    return notes + [
        Note(ref, f"{ref} has a single pod, whose outage counts since the deployed version has shown none") for ref in guarded
    ]


def _summarize(decision: Decision, accepted: int) -> str:
    if len(decision.violations) > 1:
        return f"{decision.explain()} (and {format_count(len(decision.violations) - 1, 'other violation')})"
    if decision.verdict is not Verdict.HOLDS:
        return decision.explain()
    known = f"; {format_count(accepted, 'violation')} accepted" if accepted else ""
    return f"{join_with_and(decision.properties)} {'holds' if len(decision.properties) == 1 else 'hold'}{known}"


def _format_notes(notes: Iterable[Note]) -> list[str]:
    """Return notes as texts. Those that say the same of several objects become one."""
    alike: dict[str, list[Note]] = {}
    for note in notes:
        alike.setdefault(note.text.removeprefix(str(note.subject)), []).append(note)
    texts = []
    for first, *rest in alike.values():
        others = [format_ref(note.subject) for note in rest if note.subject]
        texts.append(first.text + (f"; the same goes for {abbreviate_names(others, ALIKE_MAX)}" if others else ""))
    return texts


def _name_invariant(invariant: Invariant) -> str:
    """Name an invariant, with its expression if no line of a file shows that."""
    if invariant.line:
        return f"invariant {invariant.name}"
    return f"invariant {invariant.name}: {conceal(' '.join(invariant.expression.split()))}"
