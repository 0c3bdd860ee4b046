"""Formats the results of `kubeproof manifests` for the terminal.

Each event, such as a drain, gets its verdict and its incidents: the violation, the steps that lead to it, and the fix. A large
chart repeats one mistake in many workloads, so similar incidents are merged, and without `--verbose` only the first few are
printed step by step. Notes, assumptions and patches are shared by the events, and follow once at the end.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence

from kubeproof.conformance.report.results import INDENT, format_title, format_verdict, make_printable
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation, Place, Suggestion
from kubeproof.conformance.run.properties import list_checked, list_unchecked
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and, number_sentences

REPORTS_MAX = 2
"""Without --verbose, this many incidents of an event are told step by step, each of another property."""
SUMMARIES_MAX = 10
"""This many others get a short entry, and the rest is counted."""
STEPS_MAX = 16
FIRST_STEPS = 5
REMARKS_MAX = 8


def format_manifests_result(result: Result, verbose: bool = False, *, is_named: bool = False) -> list[str]:
    """Return the verdict of an event with its violations. With `is_named`, the title also names the application."""
    details = result.details
    if not isinstance(details, ManifestsDetails):  # the input could not be read
        return [f"{format_verdict(result.verdict)}  {make_printable(result.subject)}", INDENT + make_printable(result.message)]
    figures = f"{format_count(details.distinct, 'state')}, {result.seconds:.2f} s"
    held = [name for name, verdict in list_checked(result).items() if verdict == Verdict.HOLDS]
    violated = [name for name in list_checked(result) if name not in held]
    title = f"{format_verdict(result.verdict)}  {make_printable(format_title(result) if is_named else details.event)}"
    if violated or held:
        title += make_printable(f": {', '.join(violated or held)}")
    lines = [result.message] if result.verdict is Verdict.UNKNOWN else []
    lines += _format_incidents(details.violations, verbose)
    lines += [f"accepted: {each.property}: {each.message} ({each.reason})" for each in details.accepted_violations]
    if result.verdict is Verdict.VIOLATED:
        undecided = [name for name in list_unchecked(result) if name in (details.properties or ())]
        if undecided:
            lines.append(f"unknown: {join_with_and(undecided)}: {list_unchecked(result)[undecided[0]]}")
    return [f"{title}  ({figures})", *[INDENT + make_printable(line) for line in lines]]


def format_closing_notes(results: Sequence[Result], verbose: bool = False) -> list[str]:
    """Return what follows the verdicts of all events: notes, assumptions, what is not modelled, and the patches."""
    events = [result.details for result in results if isinstance(result.details, ManifestsDetails)]
    notes = [*dict.fromkeys(note for event in events for note in event.notes)]
    lines = _format_remarks("Notes", notes if verbose else _truncate(notes))
    releases = [f"Kubernetes {event.release} (--release)" for event in events if event.release]
    lines += _format_remarks("Assumptions", [text for event in events for text in event.assumptions_made] + releases)
    lines += _format_remarks("Not modelled", [text for event in events for text in event.not_modelled])
    suggestions: list[Suggestion] = []
    for event in events:
        for violation in event.violations:
            if violation.suggestions:
                suggestions += violation.suggestions if verbose else violation.suggestions[:1]
    patches = {_get_change(each): _describe_suggestion(each) for each in suggestions if each.patch}
    if patches:
        lines += ["", "What to change (each was explored on its own: it fixes its violation, and causes no other):"]
    # Patches are not indented, so that they can be pasted into a manifest, or saved for kustomize and `kubectl patch`.
    for patch, what in patches.items():
        lines += ["---", f"# {make_printable(what)}", *map(make_printable, patch.splitlines())]
    return lines


def _format_remarks(title: str, remarks: Sequence[str]) -> list[str]:
    if not remarks:
        return []
    return ["", f"{title}:", *[f"  - {make_printable(remark)}" for remark in dict.fromkeys(remarks)]]


def _truncate(texts: list[str]) -> list[str]:
    if len(texts) <= REMARKS_MAX:
        return texts
    return [*texts[:REMARKS_MAX], f"{len(texts) - REMARKS_MAX} more with --verbose"]


def _get_change(suggestion: Suggestion) -> str:
    """Return the values of a suggestion if it has some, since the user of a chart cannot edit what it renders."""
    return f"# merge into the values of the chart\n{suggestion.values}" if suggestion.values else suggestion.patch


def _group_incidents(violations: Sequence[ManifestViolation], verbose: bool) -> list[list[list[ManifestViolation]]]:
    """Return groups of similar incidents; with `verbose`, a group for each.

    An incident consists of the violations of one workload that have the same steps.
    """
    incidents: dict[object, list[ManifestViolation]] = {}
    for violation in violations:
        workload = violation.places[0].what if violation.places else None
        incidents.setdefault((workload, *[step.sentence for step in violation.steps]), []).append(violation)
    groups: dict[object, list[list[ManifestViolation]]] = {}
    for key, incident in incidents.items():
        groups.setdefault(key if verbose else _generalize(incident), []).append(incident)
    return [*groups.values()]


def _format_incidents(violations: Sequence[ManifestViolation], verbose: bool) -> Iterator[str]:
    """Yield the first incident of each group, in full or as a summary, and the places of the similar ones."""
    groups = _group_incidents(violations, verbose)
    told: list[str] = []  # the property of each incident that was printed in full
    for number, (incident, *others) in enumerate(groups):
        first = incident[0]
        summaries = number - len(told)
        if not verbose and summaries == SUMMARIES_MAX:
            yield f"{format_count(sum(map(len, groups[number:])), 'more incident')}: --verbose and --report FILE show all"
            return
        yield from (f"{violation.property}: {violation.message}" for violation in incident)
        if verbose or (len(told) < REPORTS_MAX and first.property not in told):
            told.append(first.property)
            body = [*map(_format_place, first.places), *_format_steps(first, verbose), *_format_fixes(incident)]
            if first.counterexample:
                body.append(f"replay: kubeproof replay {shlex.quote(first.counterexample)}")
        else:
            body = [*map(_format_place, first.places[:1]), *_format_fixes(incident)[:1]]
        if others:
            places = [_format_place(other.places[0]) if other.places else str(other.object) for other, *_ in others]
            body += ["likewise:", *[f"  {place}" for place in _truncate(places)]]
        yield from (f"  {line}" for line in body)


def _generalize(incident: Sequence[ManifestViolation]) -> frozenset[tuple[str, str]]:
    """Return what an incident says and advises, without the names of its objects and without numbers."""
    found = set()
    for violation in incident:
        text = "; ".join([violation.message, *_format_fixes([violation])[:1]])
        for name in filter(None, [violation.object, *[place.what for place in violation.places]]):
            text = re.sub(rf"{re.escape(name)}(?![\w.-])", "", text)
        found.add((violation.property, re.sub(r"\d+( ready)?( pods?)?", "", text)))
    return frozenset(found)


def _format_steps(violation: ManifestViolation, verbose: bool) -> list[str]:
    steps = number_sentences(step.sentence for step in violation.steps)
    if not verbose and (omitted := len(steps) - STEPS_MAX) > 1:
        steps[FIRST_STEPS : FIRST_STEPS + omitted] = [f"    ({omitted} more steps with --verbose)"]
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
