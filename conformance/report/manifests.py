"""The results of `kubeproof manifests` as text: an incident report for each event, and once what they all share."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence

from kubeproof.conformance.report.results import coloured, printable, title_of
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation, Place, Suggestion
from kubeproof.conformance.run.properties import checked, unchecked
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import counted, listed, numbered

INDENT = " " * 10
REPORTS_MAX = 2
"""Without --verbose, this many incidents of an event are told step by step, each of another property."""
SUMMARIES_MAX = 10
"""This many others get a short entry, and the rest is counted."""
STEPS_MAX = 16
FIRST_STEPS = 5
REMARKS_MAX = 8


def manifests_lines(result: Result, verbose: bool = False, *, is_named: bool = False) -> list[str]:
    """Return the verdict of an event with its violations. Among several applications, each `is_named`."""
    details = result.details
    if not isinstance(details, ManifestsDetails):  # the input could not be read
        return [f"{coloured(result.verdict)}  {printable(result.subject)}", INDENT + printable(result.message)]
    figures = f"{counted(details.distinct, 'state')}, {result.seconds:.2f} s"
    held = [name for name, verdict in checked(result).items() if verdict == Verdict.HOLDS]
    violated = [name for name in checked(result) if name not in held]
    title = f"{coloured(result.verdict)}  {printable(title_of(result) if is_named else details.event)}"
    title += printable(f": {', '.join(violated or held)}") if violated or held else ""
    lines = [result.message] if result.verdict is Verdict.UNKNOWN else []
    lines += _incidents(details.violations, verbose)
    lines += [f"accepted: {each.property}: {each.message} ({each.reason})" for each in details.accepted_violations]
    if result.verdict is Verdict.VIOLATED:
        undecided = [name for name in unchecked(result) if name in (details.properties or ())]
        lines += [f"unknown: {listed(undecided)}: {unchecked(result)[undecided[0]]}"] if undecided else []
    return [f"{title}  ({figures})", *[INDENT + printable(line) for line in lines]]


def closing_lines(results: Sequence[Result], verbose: bool = False) -> list[str]:
    """Return what follows the verdicts of all events: notes, assumptions, what is not modelled, and the patches."""
    events = [result.details for result in results if isinstance(result.details, ManifestsDetails)]
    notes = [*dict.fromkeys(note for event in events for note in event.notes)]
    lines = _format_remarks("Notes", notes if verbose else _truncate(notes))
    lines += _format_remarks("Assumptions", [text for event in events for text in event.assumptions_made])
    lines += _format_remarks("Not modelled", [text for event in events for text in event.not_modelled])
    suggestions: list[Suggestion] = []
    for event in events:
        for violation in event.violations:
            if violation.suggestions:
                suggestions += violation.suggestions if verbose else violation.suggestions[:1]
    patches = {_get_change(each): _with_drawback(each) for each in suggestions if each.patch}
    if patches:
        lines += ["", "What to change (each was explored on its own: it fixes its violation, and causes no other):"]
    # Patches are not indented, so that they can be pasted into a manifest, or saved for kustomize and `kubectl patch`.
    for patch, what in patches.items():
        lines += ["---", f"# {printable(what)}", *map(printable, patch.splitlines())]
    return lines


def _format_remarks(title: str, remarks: Sequence[str]) -> list[str]:
    if not remarks:
        return []
    return ["", f"{title}:", *[f"  - {printable(remark)}" for remark in dict.fromkeys(remarks)]]


def _truncate(texts: list[str]) -> list[str]:
    if len(texts) <= REMARKS_MAX:
        return texts
    return [*texts[:REMARKS_MAX], f"{len(texts) - REMARKS_MAX} more with --verbose"]


def _get_change(suggestion: Suggestion) -> str:
    """Return the values of a suggestion if it has some, since the user of a chart cannot edit what it renders."""
    return f"# merge into the values of the chart\n{suggestion.values}" if suggestion.values else suggestion.patch


def _incidents(violations: Sequence[ManifestViolation], verbose: bool) -> Iterator[str]:
    """Yield the incidents. Violations of one workload with the same steps are one incident."""
    incidents: dict[object, list[ManifestViolation]] = {}
    for each in violations:
        workload = next((place.what for place in each.places), None)
        incidents.setdefault((workload, *[step.sentence for step in each.steps]), []).append(each)
    groups: dict[object, list[list[ManifestViolation]]] = {}
    for key, alike in incidents.items():
        groups.setdefault(key if verbose else _generalize(alike), []).append(alike)
    told: list[str] = []
    for number, (alike, *others) in enumerate(groups.values()):
        first = alike[0]
        if not verbose and number - len(told) == SUMMARIES_MAX:
            yield f"{counted(sum(map(len, [*groups.values()][number:])), 'more incident')}: --verbose and --report FILE show all"
            return
        yield from (f"{each.property}: {each.message}" for each in alike)
        is_told = verbose or (len(told) < REPORTS_MAX and first.property not in told)
        told += [first.property] * is_told
        body = [*map(_place, first.places), *_story(first, verbose)] if is_told else [*map(_place, first.places[:1])]
        body += _advice(alike, is_told)
        body += [f"replay: kubeproof replay {shlex.quote(first.counterexample)}"] if is_told and first.counterexample else []
        if others:
            places = [_place(other.places[0]) if other.places else str(other.object) for other, *_ in others]
            body += ["likewise:", *[f"  {place}" for place in _truncate(places)]]
        yield from (f"  {line}" for line in body)


def _generalize(incident: Sequence[ManifestViolation]) -> frozenset[tuple[str, str]]:
    """Return what an incident says and advises, without the names of its objects and without numbers."""
    found = set()
    for each in incident:
        text = "; ".join([each.message, *_advice([each], is_told=False)])
        for name in filter(None, [each.object, *[place.what for place in each.places]]):
            text = re.sub(rf"{re.escape(name)}(?![\w.-])", "", text)
        found.add((each.property, re.sub(r"\d+( ready)?( pods?)?", "", text)))
    return frozenset(found)


def _story(violation: ManifestViolation, verbose: bool) -> list[str]:
    steps = numbered(step.sentence for step in violation.steps)
    if not verbose and (omitted := len(steps) - STEPS_MAX) > 1:
        steps[FIRST_STEPS : FIRST_STEPS + omitted] = [f"    ({omitted} more steps with --verbose)"]
    return [*filter(None, [violation.start.sentence]), *steps, *violation.ending]


def _advice(violations: Sequence[ManifestViolation], is_told: bool) -> list[str]:
    texts = [*dict.fromkeys(_with_drawback(each) for violation in violations for each in violation.suggestions or ())]
    if not texts and (reason := violations[0].why_no_suggestion):
        return [f"no fix: {reason}"]
    return [f"{'or' if number else 'fix'}: {text}" for number, text in enumerate(texts[: None if is_told else 1])]


def _with_drawback(suggestion: Suggestion) -> str:
    return suggestion.what + (f" (but {suggestion.drawback})" if suggestion.drawback else "")


def _place(place: Place) -> str:
    file = "standard input" if place.file == "-" else place.file
    where = f"{file}:{place.line}" if place.line else file
    return f"{place.what} ({', '.join(filter(None, (where, place.source)))})"
