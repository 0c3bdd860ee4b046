"""Formats the results of `kubeproof manifests` for the terminal.

`kubeproof manifests` prints the verdict of each event, such as a drain, and each cause (`causes`) under the first event that
shows it: the violation, the steps that lead to it, and the fix. `kubeproof verify` prints only the causes. Without `--verbose`,
only the first few are printed step by step. Notes, assumptions and patches are shared, and follow once at the end.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Sequence

from kubeproof.conformance.report.causes import Cause, Obstacle, Symptom, find_causes, find_obstacles
from kubeproof.conformance.report.results import INDENT, format_title, format_verdict, make_printable
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation, Place, Suggestion
from kubeproof.conformance.run.properties import list_checked, list_unchecked
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and, number_sentences

REPORTS_MAX = 2
"""Without --verbose, this many causes are told step by step, each of another property."""
SUMMARIES_MAX = 10
"""This many others get a short entry, and the rest is counted."""
STEPS_MAX = 16
BRIEF_STEPS_MAX = 6
REMARKS_MAX = 8
BRIEF_REMARKS_MAX = 2
"""So many of each kind keep the summary of a pull request on one screen."""


def format_manifests_result(
    result: Result,
    verbose: bool = False,
    *,
    is_named: bool = False,
    causes: Sequence[Cause] | None = None,
    obstacles: Sequence[Obstacle] = (),
) -> list[str]:
    """Return the verdict of an event with its violations. With `is_named`, the title also names the application.

    `causes` and `obstacles` are those of all results that are printed together with this one.
    """
    details = result.details
    if not isinstance(details, ManifestsDetails):  # the input could not be read
        return [f"{format_verdict(result.verdict)}  {make_printable(result.subject)}", INDENT + make_printable(result.message)]
    figures = f"{format_count(details.distinct, 'state')}, {result.seconds:.2f} s"
    held = [name for name, verdict in list_checked(result).items() if verdict == Verdict.HOLDS]
    violated = [name for name in list_checked(result) if name not in held]
    title = f"{format_verdict(result.verdict)}  {make_printable(format_title(result) if is_named else details.event)}"
    if violated or held:
        title += make_printable(f": {', '.join(violated or held)}")
    reasons = _format_reasons(result, () if verbose else obstacles)
    lines = [reasons] if result.verdict is Verdict.UNKNOWN else []
    if verbose:
        lines += [line for cause in _list_incidents(result) for line in _format_cause(cause, is_told=True, steps_max=None)]
    elif details.violations:
        lines += _format_event_causes(result, find_causes([result]) if causes is None else causes)
    if verbose:
        lines += [f"not checked: {text}" for text in _explain_unchecked(details)]
    lines += [f"accepted: {each.property}: {each.message} ({each.reason})" for each in details.accepted_violations]
    if result.verdict is Verdict.VIOLATED:
        undecided = [name for name in list_unchecked(result) if name in (details.properties or ())]
        if undecided:
            lines.append(f"unknown: {join_with_and(undecided)}: {reasons}")
    return [f"{title}  ({figures})", *[INDENT + make_printable(line) for line in lines]]


def format_failures(results: Sequence[Result]) -> list[str]:
    """Return each cause of the violations in some results, and each reason why others do not hold, once."""
    lines = []
    causes = find_causes(results)
    for cause in causes:
        lines.append(f"{format_verdict(cause.first.result.verdict)}  {make_printable(cause.first.result.subject)}")
        body = _format_cause(cause, is_told=len(causes) == 1, has_events=True, steps_max=BRIEF_STEPS_MAX)
        lines += [INDENT + make_printable(line) for line in body]
    for obstacle in find_obstacles(results):
        title = _name_applications([result.subject for result in obstacle.results])
        if obstacle.events:
            title += f": {', '.join(obstacle.events)}"
        summary = obstacle.summary
        lines += [f"{format_verdict(summary.verdict)}  {make_printable(title)}", INDENT + make_printable(summary.message)]
    return lines


def _format_reasons(result: Result, obstacles: Sequence[Obstacle]) -> str:
    """Return why an event is undecided. A reason that an earlier result has is only referred to."""
    firsts = {gap: obstacle.results[0] for obstacle in obstacles for gap in obstacle.summary.gaps}
    texts = []
    for gap in result.gaps:
        first = firsts.get(gap._replace(properties=None), result)
        texts.append(gap.reason if first is result else f"the same reason as in {_name_other(first, result)}")
    return "; ".join(dict.fromkeys(texts))


def _name_other(other: Result, result: Result) -> str:
    return other.get_details(ManifestsDetails).event if other.subject == result.subject else format_title(other)


def format_closing_notes(results: Sequence[Result], verbose: bool = False, *, is_brief: bool = False) -> list[str]:
    """Return what follows the verdicts of all events: notes, assumptions, what is not modelled, and the patches."""
    notes = _collect_remarks(results, lambda event: event.notes)
    assumptions = _collect_remarks(results, lambda event: event.assumptions_made)
    omitted = _collect_remarks(results, lambda event: event.not_modelled)
    releases = _collect_remarks(results, lambda event: [f"Kubernetes {event.release} (--release)"] if event.release else [])
    causes = find_causes(results)
    if is_brief:  # The line of the group has named the release, and the properties that were not checked.
        unchecked = _collect_remarks(results, _explain_unchecked)
        lines = _format_remarks("Not checked", unchecked, REMARKS_MAX)
        for title, remarks in ("Notes", notes), ("Assumptions", assumptions), ("Not modelled", omitted):
            lines += _format_remarks(title, remarks, BRIEF_REMARKS_MAX)
        lines[1:] = filter(None, lines[1:])
        violations = [cause.first.violation for cause in causes[:1]]
    else:
        lines = _format_remarks("Notes", notes if verbose else _truncate(notes))
        lines += _format_remarks("Assumptions", assumptions + releases)
        lines += _format_remarks("Not modelled", omitted)
        violations = [symptom.violation for cause in causes for symptoms in cause.workloads for symptom in symptoms]
    suggestions: list[Suggestion] = []
    for violation in violations:
        if violation.suggestions:
            suggestions += violation.suggestions if verbose else violation.suggestions[:1]
    patches = {_get_change(each): _describe_suggestion(each) for each in suggestions if each.patch}
    if patches:
        lines += ["", "What to change (each was explored on its own: it fixes its violation, and causes no other):"]
    # Patches are not indented, so that they can be pasted into a manifest, or saved for kustomize and `kubectl patch`.
    for patch, what in patches.items():
        lines += ["---", f"# {make_printable(what)}", *map(make_printable, patch.splitlines())]
    return lines


def _explain_unchecked(event: ManifestsDetails) -> list[str]:
    """Return why properties have no verdict. Those that are `unknown` have their reasons among the failures."""
    return [f"{name}: {why}" for name, why in (event.not_judged or {}).items() if name not in (event.properties or ())]


def _collect_remarks(results: Sequence[Result], select: Callable[[ManifestsDetails], Sequence[str]]) -> list[str]:
    """Return each remark once, with its applications unless it is about all."""
    subjects: dict[str, list[str]] = {}
    explored = set()
    for result in results:
        if isinstance(result.details, ManifestsDetails):
            explored.add(result.subject)
            for text in select(result.details):
                subjects.setdefault(text, []).append(result.subject)
    return [text if {*names} == explored else f"{text} [{_name_applications(names)}]" for text, names in subjects.items()]


def _name_applications(subjects: Sequence[str]) -> str:
    first, *others = dict.fromkeys(subjects)
    return join_with_and([first, *others] if len(others) < 2 else [first, format_count(len(others), "other")])


def _format_remarks(title: str, remarks: Sequence[str], count_max: int | None = None) -> list[str]:
    if not remarks:
        return []
    if count_max and len(remarks) > count_max:
        title += f" ({len(remarks) - count_max} more with --verbose)"
    return ["", f"{title}:", *[f"  - {make_printable(remark)}" for remark in remarks[:count_max]]]


def _truncate(texts: list[str]) -> list[str]:
    if len(texts) <= REMARKS_MAX:
        return texts
    return [*texts[:REMARKS_MAX], f"{len(texts) - REMARKS_MAX} more with --verbose"]


def _get_change(suggestion: Suggestion) -> str:
    """Return the values of a suggestion if it has some, since the user of a chart cannot edit what it renders."""
    return f"# merge into the values of the chart\n{suggestion.values}" if suggestion.values else suggestion.patch


def _list_incidents(result: Result) -> list[Cause]:
    """Return the violations of an event, merged only where those of one workload have the same steps."""
    incidents: dict[object, list[Symptom]] = {}
    for violation in result.get_details(ManifestsDetails).violations:
        key = *violation.places[:1], *[step.sentence for step in violation.steps]
        incidents.setdefault(key, []).append(Symptom(result, violation))
    return [Cause([symptoms]) for symptoms in incidents.values()]


def _format_event_causes(result: Result, causes: Sequence[Cause]) -> Iterator[str]:
    """Yield the causes that an event is the first to show, in full or as a summary, and refer to the others."""
    shown = [cause for cause in causes if any(each.result is result for symptoms in cause.workloads for each in symptoms)]
    own = [cause for cause in shown if cause.first.result is result]
    told: list[str] = []  # the property of each cause that was printed in full
    for number, cause in enumerate(own):
        if number - len(told) == SUMMARIES_MAX:
            count = sum(len(rest.workloads) for rest in own[number:])
            yield f"{format_count(count, 'more incident')}: --verbose and --report FILE show all"
            break
        is_told = len(told) < REPORTS_MAX and cause.first.violation.property not in told
        if is_told:
            told.append(cause.first.violation.property)
        yield from _format_cause(cause, is_told=is_told, has_events=len(cause.events) > 1)
    if others := [cause.first for cause in shown if cause.first.result is not result]:
        titles = [_name_other(other.result, result) for other in others]
        yield f"the same {'cause' if len(others) == 1 else 'causes'} as in {join_with_and(dict.fromkeys(titles))}"


def _format_cause(cause: Cause, *, is_told: bool, has_events: bool = False, steps_max: int | None = STEPS_MAX) -> Iterator[str]:
    first = cause.first.violation
    yield from (f"{violation.property}: {violation.message}" for violation in cause.violations)
    body = [f"changed: {_format_place(first.change)}"] if first.change else []
    if has_events:
        body.append(f"events: {', '.join(cause.events)}")
    if is_told:
        body += [*map(_format_place, first.places), *_format_steps(first, steps_max), *_format_fixes(cause.violations)]
        if first.counterexample:
            body.append(f"replay: kubeproof replay {shlex.quote(first.counterexample)}")
    else:
        body += [*map(_format_place, first.places[:1]), *_format_fixes(cause.violations)[:1]]
    if others := list_other_workloads(cause):
        body += ["likewise:", *[f"  {other}" for other in others]]
    yield from (f"  {line}" for line in body)


def list_other_workloads(cause: Cause) -> list[str]:
    """Return the further workloads that have a cause, each with its line and its application."""
    texts = []
    for other, *_ in cause.workloads[1:]:
        text = _format_place(other.place) if other.place else str(other.violation.object)
        texts.append(text if other.result.subject == cause.first.result.subject else f"{text} in {other.result.subject}")
    return _truncate(texts)


def _format_steps(violation: ManifestViolation, count_max: int | None) -> list[str]:
    steps = number_sentences(step.sentence for step in violation.steps)
    if count_max and (omitted := len(steps) - count_max) > 1:
        first = count_max // 3
        steps[first : first + omitted] = [f"    ({omitted} more steps with --verbose)"]
    return [*filter(None, [violation.start.sentence]), *steps, *violation.ending]


def _format_fixes(violations: Sequence[ManifestViolation]) -> list[str]:
    texts = [*dict.fromkeys(_describe_suggestion(each) for violation in violations for each in violation.suggestions or ())]
    if not texts and (reason := violations[0].why_no_suggestion):
        return [f"no fix: {reason}"]
    return [f"{'or' if number else 'fix'}: {text}" for number, text in enumerate(texts)]


def _describe_suggestion(suggestion: Suggestion) -> str:
    return suggestion.what + (f" (but {suggestion.drawback})" if suggestion.drawback else "")


def _format_place(place: Place) -> str:
    file = "standard input" if place.file == "-" else place.file
    where = f"{file}:{place.line}" if place.line else file
    return f"{place.what} ({', '.join(filter(None, (where, place.source)))})"
