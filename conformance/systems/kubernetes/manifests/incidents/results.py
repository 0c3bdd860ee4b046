"""Explores one application, and builds the `Result` that `kubeproof manifests` prints for each event.

`check_manifests` runs the `exploration`, and sets aside the violations that the user has accepted or that the deployed version
already had. Each remaining one gets its source lines, a narrative, suggested fixes and, with `--out`, a Run file. A property
whose violation was excused is reported as not checked, never as `holds`.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from zlib import crc32

from kubeproof.conformance.run.details.evidence import EvidenceDetails
from kubeproof.conformance.run.details.manifests import (
    AcceptedViolation,
    ManifestsDetails,
    ManifestViolation,
    Place,
    RenderedChart,
    collect_suggestions,
)
from kubeproof.conformance.run.files import write_atomically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.manifests.accepted import LEFT_OUT, Acceptance
from kubeproof.conformance.systems.kubernetes.manifests.events import DEFAULT_EVENTS, DEFAULT_EVENTS_OF_CHANGE, applies_change
from kubeproof.conformance.systems.kubernetes.manifests.exploration import explore
from kubeproof.conformance.systems.kubernetes.manifests.incidents import runs
from kubeproof.conformance.systems.kubernetes.manifests.incidents.inherited import REASON, find_inherited
from kubeproof.conformance.systems.kubernetes.manifests.incidents.narratives import (
    abbreviate_names,
    describe_incident,
    format_ref,
)
from kubeproof.conformance.systems.kubernetes.manifests.incidents.owners import name_owners
from kubeproof.conformance.systems.kubernetes.manifests.incidents.suggestions import Advice, Adviser
from kubeproof.conformance.systems.kubernetes.manifests.incidents.values import ValuesFinder
from kubeproof.conformance.systems.kubernetes.manifests.left_out import restrict
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Counterexample, Identity, Note, Outcome, Violation
from kubeproof.conformance.systems.kubernetes.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.manifests.properties import OF_CONVERGED_STATES
from kubeproof.conformance.systems.kubernetes.manifests.reading import Inputs
from kubeproof.conformance.systems.kubernetes.manifests.risks import weaken
from kubeproof.conformance.systems.kubernetes.manifests.starts import derive_problem, is_installed_at_minimum
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and
from kubeproof.conformance.workers.executor import Executor, InProcess

KIND = "manifests"
NEW_VERSION_SHARE = 0.7
"""The part of the time that the search of a change may use. The rest is for finding out which violations are new."""
RUNS_MAX = 20
"""Each Run has all objects, so only this many violations of an event get one."""


def check_manifests(
    subject: str,
    inputs: Inputs,
    problem: Problem,
    events: Sequence[str],
    limits: Limits,
    *,
    only_new: bool = False,
    out: str | None = None,
    executor: Executor | None = None,
    progress: Callable[[int, int], None] | None = None,
    suggest: bool = True,
    finder: ValuesFinder | None = None,
) -> list[Result]:
    """Return a result for each event. Raises InvalidInput.

    Without `events`, the default events are explored. One of those that cannot happen, such as the loss of the only zone, has
    no result, and is listed under what is not modelled. The Runs of violations are written to the folder `out`.

    With `only_new`, violations that the deployed version also has are accepted. In the default events that follow a change they
    always are, since a user who checks a change wants to know what that change does.
    """
    chosen = events or (DEFAULT_EVENTS if problem.old is None else DEFAULT_EVENTS_OF_CHANGE)
    is_compared = problem.old is not None and (only_new or not events)
    own_limits = limits.share(NEW_VERSION_SHARE) if is_compared else limits
    exploration = explore(problem, chosen, own_limits, executor=executor or InProcess(), progress=progress)
    outcomes = [outcome for outcome in exploration.outcomes if events or outcome.properties] or [*exploration.outcomes]
    omitted = [f"the event {each.event}: {'; '.join(each.reasons)}" for each in exploration.outcomes if each not in outcomes]
    chart = inputs.application.chart if inputs.application else None
    notes = [note for outcome in outcomes for note in _list_notes(outcome, problem)]
    basis = ManifestsDetails(
        release=problem.release.label,
        chart=RenderedChart(chart.folder, [*chart.values]) if chart else None,
        notes=[*inputs.notes, *_format_notes(dict.fromkeys([*notes, *exploration.notes]))],
        assumptions_made=[*dict.fromkeys([*inputs.assumptions, *exploration.assumptions])],
        not_modelled=[*dict.fromkeys([*inputs.not_modelled, *_format_notes(exploration.not_modelled), *omitted])],
    )
    compared = [outcome for outcome in outcomes if only_new or not (events or applies_change(outcome.event))]
    counterexamples = [example for outcome in compared for example in outcome.counterexamples]
    unaccepted = [example for example in counterexamples if _find_user_reason(inputs, example) is None]
    inheritance = find_inherited(problem, inputs.former_change, unaccepted, limits, executor)
    stand_ins = {stand_in.ref for stand_in in inputs.stand_ins}
    reporter = _Reporter(
        subject,
        inputs,
        problem,
        inheritance.inherited,
        out,
        Adviser(problem, exploration.outcomes, limits, executor, finder, stand_ins) if suggest else None,
    )
    restricted = [inheritance.withhold_undecided(_restrict(outcome, inputs, only_new=only_new)) for outcome in outcomes]
    return [name_owners(reporter.build_result(outcome, basis), inputs.stand_ins) for outcome in restricted]


def _restrict(outcome: Outcome, inputs: Inputs, *, only_new: bool) -> Outcome:
    """Return an outcome that claims nothing about omitted owners and risks, unless they are accepted or, if asked, inherited."""
    inherited = inputs.inherited if only_new else ()
    excused = [Acceptance(LEFT_OUT, REASON, None, *owner.ref) for owner in inputs.left_out if owner.ref in inherited]
    risks = [risk for risk in inputs.risks if risk.key not in inherited]
    risks = [
        risk for risk in risks if risk.target or not inputs.find_acceptance_reason(risk.accepted_as, outcome.event, [risk.ref])
    ]
    return weaken(restrict(outcome, inputs.left_out, inputs.stand_ins, (*inputs.accepted, *excused)), risks)


@dataclass(frozen=True, slots=True)
class _Reporter:
    """Makes results of the outcomes of one problem."""

    subject: str
    inputs: Inputs
    problem: Problem
    inherited: Collection[Identity]
    out: str | None
    adviser: Adviser | None

    def build_result(self, outcome: Outcome, basis: ManifestsDetails) -> Result:
        """Return the result of one event. `basis` has the fields that are the same for all events."""
        started = time.perf_counter()
        reasons = [(example, self._find_acceptance_reason(example)) for example in outcome.counterexamples]
        accepted = [self._report_accepted(example.violation, reason) for example, reason in reasons if reason is not None]
        remaining = [example for example, reason in reasons if reason is None]
        violations = [self._report_violation(example, number) for number, example in enumerate(remaining, 1)]
        properties, not_judged = _settle_verdicts(outcome, violations, accepted)
        verdict, message = _summarize(outcome, properties, violations, accepted)
        details = basis | EvidenceDetails(properties=properties, not_judged=not_judged, line=None, evidence=[])
        details.event = outcome.event
        details.distinct = outcome.states
        details.complete = bool(outcome.properties) and not outcome.reasons
        details.reasons = [*outcome.reasons]
        details.violations = violations
        details.suggestions = collect_suggestions(violations)
        details.accepted_violations = accepted
        violated = None
        if violations:
            first = violations[0]
            violated = first.property
            details.counterexample = first.counterexample or None
            details.line = first.line
            details.evidence = first.evidence
        seconds = outcome.seconds + time.perf_counter() - started
        return Result(self.subject, KIND, verdict, violated, message, seconds, details)

    def _find_acceptance_reason(self, counterexample: Counterexample) -> str | None:
        reason = _find_user_reason(self.inputs, counterexample)
        if reason is None and counterexample.identity in self.inherited:
            return REASON
        return reason

    def _report_accepted(self, violation: Violation, reason: str) -> AcceptedViolation:
        subject = format_ref(violation.subject) if violation.subject else None
        return AcceptedViolation(violation.property, subject, violation.message, reason)

    def _report_violation(self, counterexample: Counterexample, number: int) -> ManifestViolation:
        places = self._locate(counterexample.violation)
        run = None
        if self.out is not None and number <= RUNS_MAX:
            run = str(Path(self.out, self._name_run_file(counterexample)))
            with write_atomically(run) as file:
                source = f"kubeproof manifests {self.subject} --event {counterexample.event}"
                problem = derive_problem(self.problem, counterexample.event, is_at_minimum=counterexample.is_at_minimum)
                runs.write(file, source, problem, counterexample, places)
        advice = self.adviser.suggest(counterexample, self._format_location) if self.adviser else Advice([])
        if is_installed_at_minimum(self.problem, counterexample.event, counterexample.violation.workloads):
            counterexample = replace(counterexample, is_at_minimum=True)
        violation = describe_incident(counterexample, places)
        violation.counterexample = run
        violation.suggestions = advice.suggestions
        violation.suggestions_complete = advice.suggestions_complete
        violation.why_no_suggestion = advice.why_no_suggestion
        return violation

    def _name_run_file(self, counterexample: Counterexample) -> str:
        """Return a name that differs for each input, event and violation, so that all Runs can share a folder."""
        violation = counterexample.violation
        words = f"{counterexample.event}-{violation.property}-{violation.subject.name if violation.subject else 'invariant'}"
        digest = crc32(repr((self.subject, words, violation.subject)).encode())
        return f"{re.sub(r'[^A-Za-z0-9_+-]', '-', words)[:100]}-{digest:08x}.ndjson"

    def _locate(self, violation: Violation) -> list[Place]:
        """Return where the workloads, and the guarantee that they break, are written."""
        origins = [(ref, self.inputs.origins[ref]) for ref in _list_concerned(violation) if ref in self.inputs.origins]
        places = [Place(format_ref(ref), origin.file, origin.line, origin.foreign_source) for ref, origin in origins]
        own = [invariant for invariant in self.problem.invariants if invariant.name == violation.property]
        return places + [Place(f"invariant {invariant.name}", invariant.file, invariant.line) for invariant in own]

    def _format_location(self, ref: Ref) -> str:
        return str(self.inputs.origins.get(ref) or format_ref(ref))


def _find_user_reason(inputs: Inputs, counterexample: Counterexample) -> str | None:
    violation = counterexample.violation
    return inputs.find_acceptance_reason(violation.property, counterexample.event, _list_concerned(violation))


def _list_notes(outcome: Outcome, problem: Problem) -> list[Note]:
    losses = () if problem.strict else outcome.losses
    return [*[Note(loss.subject, f"{loss.subject} {loss.reason}") for loss in losses], *outcome.notes]


def _list_concerned(violation: Violation) -> list[Ref]:
    return [*dict.fromkeys([*violation.workloads, *filter(None, [violation.subject])])]


def _settle_verdicts(
    outcome: Outcome, violations: list[ManifestViolation], accepted: list[AcceptedViolation]
) -> tuple[dict[str, Verdict], dict[str, str]]:
    """Return the verdicts of the properties, and the reasons of those without one. What is excused never `holds`."""
    properties = dict(outcome.properties)
    not_judged = {}
    for excused in accepted:
        if all(excused.property != other.property for other in violations):
            properties.pop(excused.property, None)
            not_judged[excused.property] = f"its violation is accepted: {excused.reason}"
    for loss in outcome.losses:
        if properties.get(loss.property) is Verdict.HOLDS:
            del properties[loss.property]
            not_judged[loss.property] = "it fails only by the losses in the notes, which --strict makes violations"
    if outcome.is_blocked:
        for name in OF_CONVERGED_STATES:
            if properties.get(name) is Verdict.HOLDS:
                del properties[name]
                not_judged[name] = "the blocked upgrade leaves a node cordoned for all workloads: the event drain checks that"
    unknown = [name for name, verdict in properties.items() if verdict is Verdict.UNKNOWN]
    return properties, not_judged | dict.fromkeys(unknown, "; ".join(outcome.reasons))


def _summarize(
    outcome: Outcome, properties: dict[str, Verdict], violations: list[ManifestViolation], accepted: list[AcceptedViolation]
) -> tuple[Verdict, str]:
    if violations:
        more = f" (and {format_count(len(violations) - 1, 'other violation')})" if len(violations) > 1 else ""
        return Verdict.VIOLATED, violations[0].message + more
    if outcome.reasons or Verdict.UNKNOWN in properties.values() or not properties:
        return Verdict.UNKNOWN, "; ".join(outcome.reasons) or "no property was checked"
    known = f"; {format_count(len(accepted), 'violation')} accepted" if accepted else ""
    return Verdict.HOLDS, f"{join_with_and(properties)} {'holds' if len(properties) == 1 else 'hold'}{known}"


def _format_notes(notes: Iterable[Note]) -> list[str]:
    """Return notes as texts. Those that say the same of several objects become one."""
    alike: dict[str, list[Note]] = {}
    for note in notes:
        alike.setdefault(note.text.removeprefix(str(note.subject)), []).append(note)
    texts = []
    for first, *rest in alike.values():
        others = [format_ref(note.subject) for note in rest if note.subject]
        texts.append(first.text + (f" (likewise {abbreviate_names(others)})" if others else ""))
    return texts
