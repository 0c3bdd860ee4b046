"""Formats the results of `kubeproof manifests` for the terminal.

`kubeproof manifests` prints the verdict of each event, such as a drain, and each cause (`causes`) under the first event that
shows it: the violation, the steps that lead to it, and the fix. `kubeproof verify` prints only the causes. Without `--verbose`,
only the first few are printed step by step. Notes, assumptions and patches are shared, and follow once at the end.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.commands.manifests.causes import Cause, Obstacle, Symptom, find_causes, find_obstacles, find_warnings
from kubeproof.conformance.commands.manifests.wording import OCCASIONS, join_claims, name_claims, name_event, state_claims
from kubeproof.conformance.manifests.settings import spell_option
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import INDENT, abridge, detail, indent, keep_first, keep_whole, say_once, set_layout, wrap
from kubeproof.conformance.report.results import format_time, format_verdict, make_printable
from kubeproof.conformance.run.details.manifests import BaseDetails, ManifestsDetails, ManifestViolation, Place, Suggestion
from kubeproof.conformance.run.properties import list_checked, list_unchecked, list_violated
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import (
    format_count,
    join_with_and,
    name_application,
    number_sentences,
)

REPORTS_MAX = 2
"""Without --verbose, this many causes are told step by step, each of another property."""
SUMMARIES_MAX = 10
"""This many others get a short entry, and the rest is counted."""
STEPS_MAX = 16
BRIEF_STEPS_MAX = 6
REMARKS_MAX = 8
BRIEF_REMARKS_MAX = 2
"""So many of each kind keep the default output on one screen."""
HAZARDS_TITLE = "with other faults, such as a paused leader, Kubernetes allows these hazards, which fail no check"


def choose_heading(result: Result, violated: Sequence[str] | None = None) -> Heading:
    """Return the first word of a result, or of those of its properties that are `violated` for one cause."""
    if result.verdict is Verdict.HOLDS and isinstance(result.details, ManifestsDetails) and result.details.hazards:
        return Heading.HAZARD
    if result.verdict is Verdict.VIOLATED and _is_hazard(violated or list_violated(result)):
        return Heading.FAILING_HAZARD
    return Heading[result.verdict.name]


def _is_hazard(violated: Sequence[str]) -> bool:
    """Return whether there are violated properties, and each is a hazard that the user has forbidden."""
    from kubeproof.conformance.manifests.traffic import HAZARDS

    return bool(violated) and HAZARDS.keys() >= {*violated}


def format_manifests_result(
    result: Result,
    *,
    is_named: bool = False,
    causes: Sequence[Cause] | None = None,
    obstacles: Sequence[Obstacle] = (),
) -> list[str]:
    """Return the verdict of an event with its violations. With `is_named`, the title also names the application.

    `causes` and `obstacles` are those of all results that are printed together with this one.
    """
    details = result.details
    if isinstance(details, BaseDetails):
        # The comparison says nothing of the change, so it does not hold.
        title = "COMPARED  with the base" if result else f"{format_verdict(result.verdict)}  {result.subject}"
        title += f"  ({format_coverage([result])})"
        return [title, *format_comparison(result), *indent(gap.reason for gap in result.gaps)]
    if not isinstance(details, ManifestsDetails):  # the input could not be read
        return [
            f"{format_verdict(result.verdict)}  {make_printable(name_application(result.subject))}",
            *indent([result.message]),
        ]
    figures = f"{format_count(details.distinct, 'state')}, {format_time(result)}"
    held = [name for name, verdict in list_checked(result).items() if verdict == Verdict.HOLDS]
    violated = [name for name in list_checked(result) if name not in held]
    heading = choose_heading(result)
    subject = f"{name_application(result.subject)}: {details.event}" if is_named else details.event
    title = f"{format_verdict(heading)}  {make_printable(subject)}"
    if named := [*(details.hazards or ())] if heading is Heading.HAZARD else violated or held:
        title += make_printable(f": {', '.join(named)}")
    lines = _explain_gaps(result, obstacles) if result.verdict is Verdict.UNKNOWN else []
    if result.verdict is Verdict.HOLDS:
        lines += _state_held(result, held)
    if details.violations:
        incidents = [line for cause in _list_incidents(result) for line in _format_cause(cause, is_told=True, steps_max=None)]
        lines += abridge(incidents, _format_event_causes(result, find_causes([result]) if causes is None else causes))
    if details.hazards:
        lines += [f"{HAZARDS_TITLE}:", *indent(_describe_hazards(details), "  ")]
    exceptions = _list_exceptions(result, has_closing_notes=causes is not None)
    lines += detail(exceptions)
    if result.verdict is Verdict.VIOLATED:
        undecided = [name for name in list_unchecked(result) if name in (details.properties or ())]
        if undecided:
            lines += _explain_gaps(result, obstacles, f"it is unknown whether {name_claims(undecided)}: ")
    if "failover" in re.split("[+,]", details.event):
        lines.append(_advise_search(result.subject, has_hazards=bool(details.hazards)))
    return [f"{title}  ({figures})", *indent(lines)]


def _state_held(result: Result, held: Sequence[str]) -> Iterator[str]:
    """Yield what an event guarantees. An accepted violation comes first, since the verdict hides it."""
    event = result.get_details(ManifestsDetails)
    messages = [*dict.fromkeys(each.message for each in event.accepted_violations)]
    if messages:
        more = f" (and {len(messages) - 1:,} more)" if len(messages) > 1 else ""
        yield f"this can happen, but is accepted: {messages[0]}{more}"
    if claims := state_claims(held):
        if event.event in OCCASIONS and _has_searched(result):
            claims = f"{OCCASIONS[event.event]}: {claims}"
        # The same events hold for many applications, whose titles still name the properties.
        yield f"apart from that, {claims}" if messages else say_once(claims)


def _list_exceptions(result: Result, *, has_closing_notes: bool) -> list[str]:
    """Return what the verdict of an event does not cover. If the closing notes give the reasons, only name the properties."""
    event = result.get_details(ManifestsDetails)
    if not has_closing_notes:
        unchecked = [f"not checked: {text}" for text in _explain_unchecked([event])]
        return [*unchecked, *[f"accepted: {text}" for text in _list_accepted(event)]]
    accepted = () if result.verdict is Verdict.HOLDS else event.accepted_violations  # `_state_held` has told them.
    names = {
        "not checked": [*_select_unchecked(event)],
        "accepted violations": [*dict.fromkeys(each.property for each in accepted)],
    }
    return [f"{label}: {join_with_and(own)} (see below)" for label, own in names.items() if own]


def _describe_hazards(event: ManifestsDetails) -> list[str]:
    """Return what other faults than a crash can do to which workloads."""
    if not event.hazards:
        return []
    from kubeproof.conformance.systems.kubernetes.model.failover.properties import HAZARDS

    return [f"{name}: {HAZARDS[name].sentence} ({_name_applications(workloads)})" for name, workloads in event.hazards.items()]


def _advise_search(subject: str, *, has_hazards: bool) -> str:
    command = f"`kubeproof failover {shlex.quote(subject) if os.path.isfile(subject) else 'FILE'} --search`"
    if has_hazards:
        return f"next: {command} prints the steps to each hazard, and what prevents it"
    return f"next: {command} also tries paused leaders and lost responses"


def explain_missing_hazards(event: ManifestsDetails) -> list[str]:
    """Return why a failover may have hazards that its result does not name."""
    if event.hazards_incomplete:
        return [f"the search for the hazards of a failover has stopped: {event.hazards_incomplete}; raise the limit to find all"]
    if event.hazards_states_max:
        most = f"{event.hazards_states_max:,} states"
        advice = "`kubeproof failover --search` goes further"
        return [f"hazards have a search of their own, which stops after {most} and can miss some; {advice}"]
    return []


def _explain_gaps(result: Result, obstacles: Sequence[Obstacle], label: str = "") -> list[str]:
    return abridge([label + _format_reasons(result, ())], [label + _format_reasons(result, obstacles)])


def format_failures(results: Sequence[Result]) -> list[str]:
    """Return each cause of the violations in some results, and each reason why others do not hold, once."""
    lines = []
    causes = find_causes(results)
    for number, cause in enumerate(causes):
        is_told = number < REPORTS_MAX
        heading = choose_heading(cause.first.result, [violation.property for violation in cause.violations])
        lines.append(f"{format_verdict(heading)}  {make_printable(_name_culprit(cause))}")
        body = [*_format_cause(cause, is_told=is_told, has_events=True, steps_max=BRIEF_STEPS_MAX)]
        if not is_told and cause.first.violation.steps:
            body = abridge(body, body, "step-by-step example")
        lines += indent(body)
    for obstacle in find_obstacles(results):
        title = _name_applications([result.subject for result in obstacle.results])
        if obstacle.events:
            title += f": {', '.join(obstacle.events)}"
        summary = obstacle.summary
        lines += [f"{format_verdict(summary.verdict)}  {make_printable(title)}", INDENT + make_printable(summary.message)]
    return lines


def _name_culprit(cause: Cause) -> str:
    """Return the application of a cause, with its first workload."""
    subject = cause.first.result.subject
    workloads = [place.what for place in cause.first.violation.places[:1]]
    if subject == "." and workloads:
        return workloads[0]
    return ": ".join([name_application(subject), *workloads])


def _format_reasons(result: Result, obstacles: Sequence[Obstacle]) -> str:
    """Return why an event is undecided. A reason that an earlier result has is only referred to."""
    firsts = {gap: obstacle.results[0] for obstacle in obstacles for gap in obstacle.summary.gaps}
    texts = []
    for gap in result.gaps:
        first = firsts.get(gap._replace(properties=None), result)
        texts.append(gap.reason if first is result else f"the same reason as in {_name_other(first, result)}")
    return "; ".join(dict.fromkeys(texts))


def _name_other(other: Result, result: Result) -> str:
    event = other.get_details(ManifestsDetails).event
    return event if other.subject == result.subject else f"{name_application(other.subject)}: {event}"


def format_coverage(results: Sequence[Result]) -> str:
    """Return how many of the changed applications were checked, or "" without a base."""
    for result in results:
        if isinstance(details := result.details, BaseDetails):
            if not details.applications_changed:
                return "no changed application to check"
            return (
                f"{details.applications_checked} of {format_count(details.applications_changed, 'changed application')} checked"
            )
    return ""


class _Pass(NamedTuple):
    """What has passed for an application. Those with equal passes share a line."""

    events: tuple[str, ...]
    has_accepted: bool


def list_passed_events(results: Sequence[Result]) -> list[str]:
    """Return a line for the applications in which the same checks have passed, with what that guarantees."""
    own: dict[tuple[str, bool, bool], list[Result]] = {}
    for result in results:
        if result and isinstance(result.details, ManifestsDetails):
            key = result.subject, _has_searched(result), bool(result.details.accepted_violations)
            own.setdefault(key, []).append(result)
    alike: dict[_Pass, list[Result]] = {}
    for (_, has_searched, has_accepted), passed in own.items():
        events = [result.get_details(ManifestsDetails).event for result in passed if has_searched]
        alike.setdefault(_Pass(tuple(dict.fromkeys(events)), has_accepted), []).extend(passed)
    return [_state_pass(kind, passed) for kind, passed in alike.items()]


def _has_searched(result: Result) -> bool:
    """Return whether the search of an event has a verdict, and not only the review of its manifests."""
    from kubeproof.conformance.manifests.properties import PROPERTIES

    return not PROPERTIES.keys().isdisjoint(list_checked(result))


def has_passed_without_pods(result: Result) -> bool:
    """Return whether an event holds only since its manifests are rendered and valid."""
    from kubeproof.conformance.manifests.risks import OBJECTS_ACCEPTED, RENDERED

    is_passed_event = bool(result) and isinstance(result.details, ManifestsDetails)
    return is_passed_event and {*list_checked(result)} <= {RENDERED, OBJECTS_ACCEPTED}


def _state_pass(kind: _Pass, results: Sequence[Result]) -> str:
    """Return the line for some results that hold. It claims no property that one of them has not checked."""
    unchecked = {name for result in results for name in list_unchecked(result)}
    held = [*dict.fromkeys(name for result in results for name in list_checked(result) if name not in unchecked)]
    start = f"passed for {_name_applications([result.subject for result in results])}"
    if kind.has_accepted:
        start += ", apart from the accepted violations below"
    if not kind.events:
        return f"{start}: only that {join_claims(held)}"
    events = join_with_and(map(name_event, kind.events))
    return f"{start}: {events} ({claims})" if (claims := state_claims(held)) else f"{start}: {events}"


def format_comparison(result: Result) -> list[str]:
    """Return what differs from the base, and what of that was not checked."""
    unchecked = [f"not checked: {text}" for text in result.get_details(BaseDetails).not_modelled]
    return indent([*result.message.split("; "), *keep_first(unchecked, REMARKS_MAX, "more unchecked change")])


def list_warnings(results: Sequence[Result]) -> list[str]:
    """Return a line for each warning."""
    return [make_printable(_format_place(place) if place.line else place.what) for place in find_warnings(results)]


def _format_warnings(results: Sequence[Result]) -> list[str]:
    """Return the one list of all warnings, of which `--verbose` unfolds the rest."""
    lines = [f"  - {text}" for text in list_warnings(results)]
    return ["Warnings:", *keep_first(lines, REMARKS_MAX, "more warning")] if lines else []


def _list_plain_notes(event: ManifestsDetails) -> list[str]:
    """Return the notes without that on hazards, which is the first, and the warnings, which are the last ones."""
    return event.notes[bool(event.hazards) : len(event.notes) - len(event.warnings)]


def format_closing_notes(results: Sequence[Result], *, has_warnings: bool = True, is_configured: bool = False) -> list[str]:
    """Return what follows the verdicts of all events: what was not checked, notes, assumptions, and what is not modelled.

    If the check `is_configured` in a file, its options are spelled as the keys of that.
    """
    no_suggestions = spell_option("no_suggestions", is_configured=is_configured)
    collect = partial(_collect_remarks, results)
    releases = collect(lambda event: [f"the cluster runs Kubernetes {event.release} (see --release)"] if event.release else [])
    specific = collect(lambda event: [text for text in event.assumptions_made if text not in event.assumptions_of_search])
    general = collect(lambda event: event.assumptions_of_search)
    has_unsought_fixes = any(
        (violation.steps or _is_hazard([violation.property])) and violation.suggestions_complete is None
        for cause in find_causes(results)
        for violation in cause.violations
    )
    # What has passed may rest on any assumption about the input.
    has_passed = any(result and isinstance(result.details, ManifestsDetails) for result in results)
    told = _join_told(results)
    omissions = collect(lambda event: [text for text in event.not_modelled if text not in told])
    return [
        *(_format_warnings(results) if has_warnings else ()),
        *_format_remarks("Incomplete", collect(explain_missing_hazards), "more limit"),
        *_format_remarks("Accepted violations", collect(_list_accepted), "more accepted violation"),
        *_format_remarks("Not checked", _collect_unchecked(results), "more unchecked property"),
        *_format_notes(results),
        *_format_selection(
            "assumption", [*specific, *general, *releases], specific, REMARKS_MAX if has_passed else BRIEF_REMARKS_MAX
        ),
        *_format_remarks("Not modelled", omissions, "more unmodelled part"),
        *([f"next: to get a tested fix, run it again without {no_suggestions}"] if has_unsought_fixes else ()),
    ]


def format_hazards(results: Sequence[Result]) -> list[str]:
    """Return the hazards of failovers, for a summary that lacks the results of their events."""
    return _format_remarks(
        HAZARDS_TITLE[0].upper() + HAZARDS_TITLE[1:], _collect_remarks(results, _describe_hazards), "more hazard"
    )


def _format_notes(results: Sequence[Result]) -> list[str]:
    """Return the notes. Beside a violation, the default has only those about the input, since they may explain it."""
    notes = _collect_remarks(results, _list_plain_notes)
    is_violated = any(map(list_violated, results))
    return _format_selection("note", notes, _collect_remarks(results, _list_input_notes) if is_violated else notes)


def _list_input_notes(event: ManifestsDetails) -> list[str]:
    return [text for text in _list_plain_notes(event) if text not in event.notes_of_search]


def _format_selection(noun: str, remarks: Sequence[str], important: Sequence[str], most: int = BRIEF_REMARKS_MAX) -> list[str]:
    """Return a list of remarks, of which the default output has the first important ones. An only one follows its title."""
    title = noun.capitalize()
    shown = important[:most]
    brief = [f"{title}: {make_printable(shown[0])}"] if len(shown) == 1 else _format_remarks(f"{title}s", shown, most=most)
    return abridge(_format_remarks(f"{title}s", remarks), brief, f"more {noun}" if shown else noun, len(remarks) - len(shown))


def _join_told(results: Sequence[Result]) -> str:
    """Return the reasons for `unknown` and the unchecked changes as one text. What it names need not be listed again."""
    told = {gap.reason for result in results for gap in result.gaps}
    for result in results:
        if isinstance(result.details, BaseDetails):
            told.update(result.details.not_modelled[:REMARKS_MAX])
    return "\n".join(told)


def format_patches(results: Sequence[Result]) -> list[str]:
    """Return the patches. By default each violation has only its best one."""
    violations = [symptom.violation for cause in find_causes(results) for symptoms in cause.workloads for symptom in symptoms]
    every = [suggestion for violation in violations for suggestion in violation.suggestions or ()]
    best = [violation.suggestions[0] for violation in violations if violation.suggestions]
    others = {_get_change(each) for each in every if each.patch} - {_get_change(each) for each in best}
    return abridge(_format_suggestions(every), _format_suggestions(best), "alternative", len(others))


def _format_suggestions(suggestions: Sequence[Suggestion]) -> Iterator[str]:
    patches = {_get_change(each): _describe_suggestion(each) for each in suggestions if each.patch}
    if patches:
        yield from detail([""])
    if len(patches) > 1:  # The comments of an only patch say enough.
        yield "What to change (each was checked on its own: it fixes its violation, and causes no other):"
    # Patches are not indented, so that they can be pasted into a manifest, or saved for kustomize and `kubectl patch`.
    for patch, what in patches.items():
        yield "---"
        yield _format_comment(make_printable(what))
        yield from map(keep_whole, patch.splitlines())


def _format_comment(text: str) -> str:
    return set_layout(f"# {text}", lambda width: [f"# {row}" for row in wrap(text, width - 2, hanging=0)])


def _select_unchecked(event: ManifestsDetails) -> dict[str, str]:
    """Return why properties have no verdict. Those that are `unknown` or accepted have their reasons elsewhere."""
    return {
        name: why
        for name, why in (event.not_judged or {}).items()
        if name not in (event.properties or ())
        and not any(each.property == name and why.endswith(each.reason) for each in event.accepted_violations)
    }


def _explain_unchecked(events: Sequence[ManifestsDetails]) -> list[str]:
    """Return each reason why properties have no verdict in some events, after those properties."""
    names: dict[str, dict[str, None]] = {}
    for event in events:
        for name, why in _select_unchecked(event).items():
            names.setdefault(why, {})[name] = None
    return [f"that {name_claims(own)}: {why}" for why, own in names.items()]


def _collect_unchecked(results: Sequence[Result]) -> list[str]:
    """Return each reason why properties have no verdict once for all events of an application."""
    events: dict[str, list[ManifestsDetails]] = {}
    for result in results:
        if isinstance(result.details, ManifestsDetails):
            events.setdefault(result.subject, []).append(result.details)
    return _merge_remarks({subject: _explain_unchecked(own) for subject, own in events.items()})


def _list_accepted(event: ManifestsDetails) -> list[str]:
    return [f"{each.property}: {each.message} ({each.reason})" for each in event.accepted_violations]


def _collect_remarks(results: Sequence[Result], select: Callable[[ManifestsDetails], Sequence[str]]) -> list[str]:
    """Return each remark once, with its applications unless it is about all."""
    remarks: dict[str, list[str]] = {}
    for result in results:
        if isinstance(result.details, ManifestsDetails):
            remarks.setdefault(result.subject, []).extend(select(result.details))
    return _merge_remarks(remarks)


def _merge_remarks(remarks: Mapping[str, Sequence[str]]) -> list[str]:
    subjects: dict[str, list[str]] = {}
    for subject, texts in remarks.items():
        for text in texts:
            subjects.setdefault(text, []).append(subject)
    return [text if {*names} == {*remarks} else f"{text} [{_name_applications(names)}]" for text, names in subjects.items()]


def _name_applications(subjects: Sequence[str]) -> str:
    first, *others = dict.fromkeys(map(name_application, subjects))
    return join_with_and([first, *others] if len(others) < 2 else [first, format_count(len(others), "other")])


def _format_remarks(title: str, remarks: Sequence[str], noun: str = "", most: int = BRIEF_REMARKS_MAX) -> list[str]:
    if not remarks:
        return []
    items = [f"  - {make_printable(text)}" for text in remarks]
    return [*detail([""]), f"{title}:", *keep_first(items, most, noun)]


def _truncate(texts: list[str]) -> list[str]:
    if len(texts) <= REMARKS_MAX:
        return texts
    return [*texts[:REMARKS_MAX], f"{len(texts) - REMARKS_MAX} more with --verbose"]


def _get_change(suggestion: Suggestion) -> str:
    """Return the values of a suggestion if it has some, since the user of a chart cannot edit what it renders."""
    return (
        f"# for the same effect, merge into the values of the chart\n{suggestion.values}"
        if suggestion.values
        else suggestion.patch
    )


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
    body = [f"changed: {_format_place(first.change)}, which may be the cause"] if first.change else []
    if has_events:
        body += format_events(cause)
    if is_told:
        body += [*map(_format_place, first.places), *_format_steps(first, steps_max), *_format_fixes(cause.violations)]
        if first.counterexample:
            body.append(keep_whole(f"replay: kubeproof replay {shlex.quote(first.counterexample)}"))
    else:
        body += [*map(_format_place, first.places[:1]), *_format_fixes(cause.violations)[:1]]
    if others := list_other_workloads(cause):
        body += ["the same happens to:", *[f"  {other}" for other in others]]
    if entries := {violation.accept: None for symptoms in cause.workloads for _, violation in symptoms if violation.accept}:
        body.append(keep_whole(f"if intended, add to kubeproof.toml: accept = [{', '.join(entries)}]"))
    yield from indent(body, "  ")


def format_events(cause: Cause) -> list[str]:
    """Return the line with the events that show a cause. An error that takes no step depends on none."""
    has_steps = any(violation.steps for symptoms in cause.workloads for _, violation in symptoms)
    return [f"during: {', '.join(map(name_event, cause.events))}"] if has_steps else []


def list_other_workloads(cause: Cause) -> list[str]:
    """Return the further workloads that have a cause, each with its line and its application."""
    texts = []
    for other, *_ in cause.workloads[1:]:
        text = _format_place(other.place) if other.place else str(other.violation.object)
        texts.append(
            text if other.result.subject == cause.first.result.subject else f"{text} in {name_application(other.result.subject)}"
        )
    return _truncate(texts)


def _format_steps(violation: ManifestViolation, count_max: int | None) -> list[str]:
    steps = number_sentences(step.sentence for step in violation.steps)
    if count_max and (omitted := len(steps) - count_max) > 1:
        first = count_max // 3
        steps[first : first + omitted] = [f"    ({omitted} more steps with --verbose)"]
    return [*filter(None, [violation.start.sentence]), *steps, *violation.ending]


def _format_fixes(violations: Sequence[ManifestViolation]) -> list[str]:
    texts = [*dict.fromkeys(_describe_suggestion(each) for violation in violations for each in violation.suggestions or ())]
    if not texts and (advice := violations[0].advice):
        return [f"fix: {advice}"]
    if not texts and (reason := violations[0].why_no_suggestion):
        return [f"no fix: {reason}"]
    return [f"{'or' if number else 'fix'}: {text}" for number, text in enumerate(texts)]


def _describe_suggestion(suggestion: Suggestion) -> str:
    return suggestion.what + (f" (but {suggestion.drawback})" if suggestion.drawback else "")


def _format_place(place: Place) -> str:
    file = "standard input" if place.file == "-" else place.file
    where = f"{file}:{place.line}" if place.line else file
    if file.startswith("--"):
        where = f"given with {file}"
    return f"{place.what} ({', '.join(filter(None, (where, place.source)))})"


def format_title(result: Result) -> str:
    """Return the application of a result with its event."""
    event = result.details.event if isinstance(result.details, ManifestsDetails) else ""
    return ": ".join(filter(None, (result.subject, event)))
