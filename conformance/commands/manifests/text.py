"""Says what has passed in the results of `kubeproof manifests`, and what was assumed or not checked.

The events of an application share most remarks, and so do applications. Each stands once, and names its applications unless it
is about all of them.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial

from kubeproof.conformance.commands.manifests.wording import CLAIMS, join_claims, name_applications, name_claims, name_few
from kubeproof.conformance.manifests.model.events import name_event
from kubeproof.conformance.report.diagnosis import Note, make_table
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.run.results.details.manifests import BaseDetails, Exemption, ManifestsDetails, Repairs
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import list_checked, list_unchecked
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application

CLAIMS_MAX = 3
ENFORCEMENTS = {
    "namespace": "by a network namespace",
    "proxy": "only by a proxy, since no network namespace is available",
    "url": "only by a check of the URL for git over SSH or git://",
}
CHANGES_MAX = 8
REMARKS_MAX = 2
"""So many of each kind keep the default output on one screen."""
ASSUMPTIONS_MAX = 8
"""What has passed may rest on any assumption about the input, so more of those are printed."""

Events = Sequence[ManifestsDetails]


def list_passed(results: Sequence[Result], *, is_named: bool, is_brief: bool) -> Iterator[str]:
    """Yield a line for the applications in which the same events have passed. Unless it `is_brief`, it says what that means."""
    own: dict[tuple[str, bool], list[Result]] = {}
    for result in filter(None, _select_events(results)):
        own.setdefault((result.subject, _has_searched(result)), []).append(result)
    alike: dict[tuple[str, ...], list[Result]] = {}
    for (_, has_searched), passed in own.items():
        events = [name_event(result.get_details(ManifestsDetails).event) for result in passed if has_searched]
        alike.setdefault(tuple(dict.fromkeys(events)), []).extend(passed)
    for names, passed in alike.items():
        yield _state_pass(names, passed, is_named=is_named, is_brief=is_brief)


def _select_events(results: Iterable[Result]) -> list[Result]:
    return [result for result in results if isinstance(result.details, ManifestsDetails)]


def _has_searched(result: Result) -> bool:
    """Return whether the search of an event has a verdict, and not only the review of its manifests."""
    from kubeproof.conformance.manifests.model.properties import PROPERTIES  # The command starts without the search.

    return not PROPERTIES.keys().isdisjoint(list_checked(result))


def _state_pass(events: Sequence[str], results: Sequence[Result], *, is_named: bool, is_brief: bool) -> str:
    """Return the line for some results that hold. It claims no property that one of them has not checked."""
    details = [result.get_details(ManifestsDetails) for result in results]
    checked = {name for result in results for name in list_checked(result)}
    checked -= {name for result in results for name in list_unchecked(result)}
    held = [*sorted(checked - CLAIMS.keys()), *[name for name in CLAIMS if name in checked][:CLAIMS_MAX]]
    subject = name_applications(result.subject for result in results)
    if not events:
        return f"{subject}: only that {join_claims(held)}, not what happens to pods"
    if workloads := [name for event in details for name in event.workloads]:
        subject = f"{name_few(workloads)} in {subject}" if is_named else name_few(workloads)
    text = f"{subject}: {', '.join(events)}"
    if any(event.accepted_violations for event in details):
        text += ", apart from the accepted violations"
    return f"{text} ({join_claims(held)})" if held and not is_brief else text


def state_comparison(results: Sequence[Result]) -> Iterator[str]:
    """Yield how many of the changed applications were checked, and which differ from the base."""
    for result in results:
        if not isinstance(details := result.details, BaseDetails):
            continue
        if changed := details.applications_changed:
            only = "only " if 0 < details.applications_checked < changed else ""
            yield f"{only}{details.applications_checked} of {format_count(changed, 'changed application')} checked"
        else:
            yield "no changed application to check"
        yield result.message
        if details.repairs:
            yield _state_repairs(details.repairs)


def _state_repairs(repairs: Repairs) -> str:
    if repairs.stop and not repairs.is_enough:
        return f"the diff {'fixes only a part' if repairs.parts else 'is empty'}, since its search was stopped: {repairs.stop}"
    if not repairs.parts:
        return "the diff is empty, since no edit was found that helps"
    if repairs.is_enough:
        return "with the diff, the manifests pass: `git apply` it in the root of the repository"
    return "the diff fixes only a part: `git apply` it in the root of the repository"


def list_scope(results: Sequence[Result], *, is_brief: bool) -> Iterator[str]:
    """Yield what the verdicts do not cover. If it `is_brief`, as below a violation, it omits what cannot explain one."""
    changes = _list_unchecked_changes(results)
    yield from state_unchecked_changes(results)
    yield from _keep_first("accepted: ", _collect(results, _list_accepted))
    if is_brief:
        yield from _keep_first("not checked: ", _collect([*filter(None, results)], _name_unchecked))
    else:
        yield from _keep_first("not checked: ", _collect(results, partial(_explain_unchecked, omits_exempt=True)))
    exemptions = _collect([*filter(None, results)], _list_exemptions)
    yield from _keep_first("tolerated: ", exemptions, REMARKS_MAX if is_brief else ASSUMPTIONS_MAX)
    yield from _keep_first("", _collect_each(results, _list_ranges), REMARKS_MAX if is_brief else ASSUMPTIONS_MAX)
    assumptions = _collect_each(results, lambda event: event.main_assumptions)
    yield from _keep_first("assumed: ", assumptions, REMARKS_MAX if is_brief else ASSUMPTIONS_MAX)
    told = "\n".join([*changes, *[gap.reason for result in results for gap in result.gaps]])
    omissions = _collect_each(results, lambda event: [text for text in event.not_modelled if text not in told])
    yield from _keep_first("not modelled: ", omissions)
    yield from _collect_each(results, _explain_missing_hazards)
    yield from _keep_first("", _collect_each(results, _list_input_notes if is_brief else _list_short_notes))
    for details in (result.details for result in results):
        if isinstance(details, ManifestsDetails | BaseDetails):
            yield from (f"the list of hosts was enforced {ENFORCEMENTS[each]}" for each in details.hosts_enforced_by or ())


def state_unchecked_changes(results: Sequence[Result]) -> list[str]:
    """Return what has changed since the base and was not checked, with the reasons."""
    return _keep_first("not checked: ", _list_unchecked_changes(results), CHANGES_MAX)


def _list_ranges(event: ManifestsDetails) -> list[str]:
    return event.autoscaled or []


def _list_unchecked_changes(results: Sequence[Result]) -> tuple[str, ...]:
    return tuple(text for result in results if isinstance(result.details, BaseDetails) for text in result.details.not_modelled)


def _keep_first(start: str, remarks: Sequence[str], most: int = REMARKS_MAX) -> list[str]:
    lines = [start + text for text in remarks[:most]]
    if len(remarks) > most:
        lines[-1] += f" (and {len(remarks) - most:,} more)"
    return lines


def list_notes(results: Sequence[Result]) -> Iterator[Note]:
    """Yield all remarks, and the verdict of each event."""
    if len(accepted := _collect(results, _list_accepted)) > REMARKS_MAX:
        yield Note("accepted violations", accepted)
    if len(changes := _list_unchecked_changes(results)) > CHANGES_MAX:
        yield Note("changes that are not checked", changes)
    unchecked = [f"not checked: {text}" for text in _collect(results, _explain_unchecked)]
    omitted = [f"not modelled: {text}" for text in _collect_each(results, lambda event: event.not_modelled)]
    rows = [*_list_rows(_select_events(results))]
    table = make_table([("event", "verdict", "states", "what holds"), *rows], right=[2]) if rows else None
    yield Note(
        "details",
        (*_collect_each(results, _list_plain_notes), *_collect_each(results, _list_ranges), *unchecked, *omitted),
        table,
    )
    yield Note("assumptions", _collect_each(results, lambda event: event.assumptions_made))


def _list_rows(results: Sequence[Result]) -> Iterator[tuple[str, ...]]:
    has_several = len({result.subject for result in results}) > 1
    for result in results:
        event = result.get_details(ManifestsDetails)
        name = name_event(event.event)
        title = f"{name_application(result.subject)}: {name}" if has_several else name
        held = [name for name, verdict in list_checked(result).items() if verdict == Verdict.HOLDS]
        yield title, result.verdict.value, f"{event.distinct:,}", ", ".join(held)


def list_counts(results: Sequence[Result]) -> Iterator[str]:
    """Yield the size of the searches, and the release."""
    if states := sum(result.get_details(ManifestsDetails).distinct for result in _select_events(results)):
        yield format_count(states, "state")
    yield from dict.fromkeys(filter(None, map(format_release, results)))


def _explain_missing_hazards(event: ManifestsDetails) -> Iterator[str]:
    """Yield why a failover may have hazards that its result does not name."""
    if event.hazards_incomplete:
        yield f"the search for the hazards of a failover has stopped: {event.hazards_incomplete}; raise the limit to find all"
    elif event.hazards_states_max:
        most = f"{event.hazards_states_max:,} states"
        advice = "`kubeproof failover --search` goes further"
        yield f"hazards have a search of their own, which stops after {most} and can miss some; {advice}"
    elif not event.hazards and "failover" in re.split("[+,]", event.event):
        yield "`kubeproof failover FILE --search` also tries paused leaders and lost responses"


def _list_plain_notes(event: ManifestsDetails) -> list[str]:
    """Return the notes without that on hazards, which is the first, and the warnings, which are the last ones."""
    return event.notes[bool(event.hazards) : len(event.notes) - len(event.warnings)]


def _list_input_notes(event: ManifestsDetails) -> list[str]:
    return [text for text in event.main_notes if text not in event.notes_of_search]


def _list_accepted(events: Events) -> list[str]:
    return [f"{each.message} [{each.property}]: {each.reason}" for event in events for each in event.accepted_violations]


def _list_exemptions(events: Events) -> list[str]:
    """Return what can happen to which objects without failing the check."""
    occasions: dict[Exemption, dict[str, None]] = {}
    for event in events:
        for exemption in event.exemptions or ():
            occasions.setdefault(exemption, {})[name_event(event.event)] = None
    alike: dict[str, list[str]] = {}
    for exemption, names in occasions.items():
        alike.setdefault(f"{exemption.reason} ({', '.join(names)})", []).append(exemption.object)
    return [f"{name_few(objects)} {text}" for text, objects in alike.items()]


def _list_short_notes(event: ManifestsDetails) -> list[str]:
    from kubeproof.conformance.manifests.review.traffic import omit_option  # The command starts without the search.

    return [*map(omit_option, event.main_notes)]


def _select_unchecked(event: ManifestsDetails, *, omits_exempt: bool) -> dict[str, str]:
    """Return why properties have no verdict. Those that are `unknown` or accepted have their reasons elsewhere."""
    told = {*(event.properties or ()), *event.accepted_properties}
    if omits_exempt:
        told |= {exemption.property for exemption in event.exemptions or ()}
    return {name: why for name, why in (event.not_judged or {}).items() if name not in told}


def _name_unchecked(events: Events) -> list[str]:
    """Return which properties have no verdict in which events."""
    alike: dict[tuple[str, ...], list[str]] = {}
    for event in events:
        alike.setdefault(tuple(_select_unchecked(event, omits_exempt=True)), []).append(name_event(event.event))
    return [f"that {join_claims(names)} in {join_with_and(own)}" for names, own in alike.items() if names]


def _explain_unchecked(events: Events, *, omits_exempt: bool = False) -> list[str]:
    """Return each reason why properties have no verdict."""
    names: dict[str, dict[str, None]] = {}
    for event in events:
        for name, why in _select_unchecked(event, omits_exempt=omits_exempt).items():
            names.setdefault(why, {})[name] = None
    return [f"that {name_claims(own)}: {why}" for why, own in names.items()]


def _collect_each(results: Sequence[Result], select: Callable[[ManifestsDetails], Iterable[str]]) -> tuple[str, ...]:
    return _collect(results, lambda events: [text for event in events for text in select(event)])


def _collect(results: Sequence[Result], select: Callable[[Events], Iterable[str]]) -> tuple[str, ...]:
    """Return each remark about the events of an application once, with its applications unless it is about all."""
    events: dict[str, list[ManifestsDetails]] = {}
    for result in _select_events(results):
        events.setdefault(result.subject, []).append(result.get_details(ManifestsDetails))
    subjects: dict[str, list[str]] = {}
    for subject, own in events.items():
        for text in select(own):
            subjects.setdefault(text, []).append(subject)
    return tuple(text if {*names} == {*events} else f"{text} [{name_applications(names)}]" for text, names in subjects.items())
