"""Makes the Problems of `kubeproof manifests`: one for each cause of violations, obstacle, hazard of a failover, and warning."""

import os
import shlex
from collections.abc import Collection, Iterator, Sequence
from pathlib import PurePath

from msgspec import structs

from kubeproof.conformance.commands.manifests.causes import Cause, Obstacle, Symptom
from kubeproof.conformance.commands.manifests.wording import name_applications, name_few, name_occasions
from kubeproof.conformance.manifests.model.events import name_event
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.manifests import (
    Failure,
    ManifestsDetails,
    ManifestViolation,
    ManifestWarning,
    Place,
    Repair,
    Suggestion,
)
from kubeproof.conformance.run.results.gaps import Doubt
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.english import format_count, join_with_and, number_sentences
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application

HEADLINE_LENGTH_MAX = 87
"""With the verdict and the brackets, the sentence and its ids then fill 100 columns."""
WARNINGS_MAX = 8
"""Further warnings need `-v`."""
DOUBTS_MAX = 5
"""Further causes of gaps need `-v`."""
IMPLIED_EVENTS = {"rollout_ends": {"rollout"}, "drain_ends": {"drain", "upgrade"}}
"""The events that go without saying for a property. A node upgrade is a series of drains."""


def are_hazards(violated: Collection[str]) -> bool:
    """Return whether there are violated properties, and each is a hazard that the user has forbidden."""
    if not violated:
        return False
    from kubeproof.conformance.manifests.review.traffic import HAZARDS  # The command starts without the search.

    return HAZARDS.keys() >= {*violated}


def describe_cause(cause: Cause, *, is_named: bool) -> Problem:
    """Return the problem of one cause. If `is_named`, it names its application, unless the cited files tell that."""
    first = cause.first
    violation = first.violation
    ids = tuple(dict.fromkeys(each.property for each in cause.violations))
    places = _list_places(cause.workloads[0])
    sentence = first.brief.sentence
    why = [*first.brief.why]
    circumstances = []
    beside = _select_beside_drain(cause)
    events = [*dict.fromkeys(each.event for each in cause.workloads[0] if each not in beside)] if beside else cause.events
    if _needs_occasion(first, events):
        during = f"during {name_occasions(events)}"
        if len(f"{sentence} {during}{', '.join(ids)}") <= HEADLINE_LENGTH_MAX and len(events) == 1:
            sentence += f" {during}"
        else:
            circumstances.append(during)
    if is_named and not _is_evident(first.result.subject, places):
        circumstances.append(f"in {name_application(first.result.subject)}")
    if circumstances:
        why.append(f"this happens {', '.join(circumstances)}")
    why += [f"also, {text}" for text in _state_with_occasions(beside)]
    why += _list_consequences(cause)
    if others := cause.workloads[1:]:
        why.append(f"the same happens to {format_count(len(others), 'other workload')}")
    return Problem(
        Heading.FAILING_HAZARD if are_hazards(ids) else Heading.VIOLATED,
        sentence,
        ids,
        places=(*places, *[place for symptoms in others for place in _cite_other(symptoms, first)]),
        why=tuple(why),
        steps=tuple(first.brief.steps),
        all_steps=tuple(step.sentence for step in violation.steps),
        fixes=tuple(_list_fixes(cause, places)),
        replay=f"kubeproof replay {shlex.quote(violation.counterexample)}" if violation.counterexample else "",
        notes=(Note("details", tuple(_list_details(cause))),),
    )


def _list_consequences(cause: Cause) -> list[str]:
    """Return the outages that follow from the stuck pods of a cause."""
    outages = [symptom for symptom in cause.workloads[0] if symptom.is_consequence and not cause.first.is_consequence]
    return [f"without these pods, {text}" for text in _state_with_occasions(outages)]


def _select_beside_drain(cause: Cause) -> list[Symptom]:
    """Return the other symptoms of a cause whose headline is a blocked drain. That sentence does not fit their events."""
    if not cause.first.is_blocked_by_budget:
        return []
    return [each for each in cause.workloads[0] if each.violation.property != "drain_ends" and not each.is_consequence]


def _state_with_occasions(symptoms: Sequence[Symptom]) -> list[str]:
    events: dict[str, list[str]] = {}
    for symptom in symptoms:
        events.setdefault(symptom.brief.sentence, []).append(symptom.event)
    return [f"{sentence} during {name_occasions(own)}" for sentence, own in events.items()]


def _needs_occasion(first: Symptom, events: Sequence[str]) -> bool:
    """Return whether the reader has to be told the events of a cause."""
    violation = first.violation
    if not violation.steps or first.event == "install":  # What goes wrong from the start depends on no event.
        return False
    if [*events] == ["upgrade"]:  # A single drain may finish.
        return True
    return not IMPLIED_EVENTS.get(violation.property, set()).issuperset(events)


def _is_evident(subject: str, places: Sequence[Place]) -> bool:
    return subject == "." or any(PurePath(place.file).is_relative_to(subject) for place in places)


def _find_line(symptoms: Sequence[Symptom]) -> Place | None:
    """Return the field that causes a workload's problem, or else the one that its best fix changes, or else the workload."""
    violation = symptoms[0].violation
    fields = [symptom.brief.place for symptom in symptoms]
    changed = [suggestion.place or None for suggestion in (violation.suggestions or [])[:1]]
    return next(filter(None, [*fields, *changed, *violation.places]), None)


def _list_places(symptoms: Sequence[Symptom]) -> list[Place]:
    """Return the line to change. In a pull request the changed line comes first, since only that can get an annotation."""
    violation = symptoms[0].violation
    line = _find_line(symptoms)
    if line is None or not line.file:
        return []
    if line.quote and os.path.isfile(line.file):  # In a pipe, it takes the name of the object to find the line.
        line = structs.replace(line, what="")
    places = [line]
    if change := violation.change:
        if _is_same_line(change, line):
            places = [structs.replace(line, what="this line has changed")]
        else:
            places.insert(0, structs.replace(change, what=f"{change.what} has changed, which may be the cause"))
    if violation.invariant and violation.invariant != line:
        places.append(violation.invariant)
    return places


def _is_same_line(one: Place, other: Place) -> bool:
    return (one.file, one.line) == (other.file, other.line)


def _cite_other(symptoms: Sequence[Symptom], first: Symptom) -> Iterator[Place]:
    result, violation = symptoms[0]
    if line := violation.change or _find_line(symptoms):
        what = f"also {line.what}"
        if result.subject != first.result.subject:
            what += f" in {name_application(result.subject)}"
        yield structs.replace(line, what=what)


def _list_fixes(cause: Cause, places: Sequence[Place]) -> Iterator[Fix]:
    """Yield the fixes of the first violation that has some. That of another may cure only its own symptom."""
    suggestions = next((violation.suggestions for _, violation in cause.workloads[0] if violation.suggestions), [])
    # The same change may have a drawback that only its use against an outage shows.
    others = [each for _, violation in _select_beside_drain(cause) for each in violation.suggestions or ()]
    with_drawback = {each.what: each for each in others if each.drawback}
    for suggestion in [each if each.drawback else with_drawback.get(each.what, each) for each in suggestions]:
        place = _find_target(suggestion, places)
        if place and places and _is_same_line(place, places[0]):
            place = None
        is_only_explored = suggestion.explored_with and not suggestion.is_tested
        remark = " (tested on the rendered manifests only)" if is_only_explored else ""
        yield Fix(suggestion.state() + remark, place, is_tested=suggestion.is_tested)
    if not suggestions:
        yield from make_fixes(cause.first.violation.advice or "")
    if entries := {violation.accept: None for symptoms in cause.workloads for _, violation in symptoms if violation.accept}:
        yield Fix("if it is intended, add to kubeproof.toml:", code=(f"accept = [{', '.join(entries)}]",))


def _find_target(suggestion: Suggestion, places: Sequence[Place]) -> Place | None:
    """Return the line that decides the value of a fix. An addition to the file of the problem needs none."""
    place = suggestion.place or None
    if not suggestion.targets or (place and any(_is_same_line(place, target) for target in suggestion.targets)):
        return place
    target = suggestion.targets[0]
    if not suggestion.values and target.file in [each.file for each in ([place] if place else places[:1])]:
        return place
    return target


def add_repairs(problem: Problem, failures: Collection[Failure], repairs: Sequence[Repair]) -> Problem:
    """Return a problem whose first fix has the edits that remove its failures, if there are any."""
    own = [repair for repair in repairs if any(failure in failures for failure in repair.fixed)]
    if not own:
        return problem
    whats = dict.fromkeys(repair.what for repair in own)
    edits = tuple(dict.fromkeys(edit for repair in own for edit in repair.edits))
    fix = Fix("; and ".join(whats), edits[0].locate(), is_tested=True, edits=edits)
    return structs.replace(problem, fixes=(fix, *[other for other in problem.fixes if other.what not in whats]))


def _list_details(cause: Cause) -> Iterator[str]:
    """Yield where the steps start, and each violation with what the problem has not said of it."""
    first = cause.first.violation
    if first.start.sentence:
        yield first.start.sentence
    if first.why_no_suggestion and not any(each.suggestions for each in cause.violations):
        yield f"no fix was found: {first.why_no_suggestion}"
    told = {*_list_passages(first)}
    for symptom in (symptom for symptoms in cause.workloads for symptom in symptoms):
        violation = symptom.violation
        verdict = f"{name_event(symptom.event)} violates {violation.property}: {violation.message}"
        for passage in [(verdict,), *_list_passages(violation)]:
            if passage not in told:
                told.add(passage)
                yield from passage


def _list_passages(violation: ManifestViolation) -> Iterator[tuple[str, ...]]:
    """Yield the story of a violation, each of its fixes, and its replay."""
    steps = number_sentences(step.sentence for step in violation.steps)
    yield tuple(filter(None, (violation.start.sentence, *steps, *violation.ending)))
    for suggestion in violation.suggestions or ():
        yield (f"to fix that, {suggestion.state()}",)
    if violation.counterexample:
        yield (f"`kubeproof replay {shlex.quote(violation.counterexample)}` reproduces it",)


def describe_doubt(doubt: Doubt, general: Sequence[Fix], *, is_similar: bool) -> Problem:
    """Return the problem of one cause of a gap. The `general` fixes fit any gap of its kind."""
    fixes = [*general, *make_fixes(*doubt.fixes)]
    if doubt.accept:
        fixes.append(Fix("accept it in kubeproof.toml:", code=(f"accept = [{doubt.accept}]",)))
    places = (doubt.place,) if doubt.place else ()
    return Problem(Heading.UNKNOWN, doubt.sentence, places=places, why=doubt.why, fixes=tuple(fixes), is_similar=is_similar)


def add_extent(problem: Problem, obstacle: Obstacle, *, is_named: bool) -> Problem:
    """Return the problem of an obstacle with the events and applications that it concerns."""
    subjects = [result.subject for result in obstacle.results]
    extent = [join_with_and(obstacle.events)] if obstacle.events else []
    if is_named and not all(_is_evident(subject, problem.places) for subject in subjects):
        extent.append(name_applications(subjects))
    if not extent:
        return problem
    if problem.heading is Heading.UNKNOWN and len(obstacle.results) == 1 and not obstacle.doubt:
        return structs.replace(problem, sentence=f"{' of '.join(extent)}: {problem.sentence}")
    return structs.replace(problem, why=(*problem.why, f"this leaves {' of '.join(extent)} undecided"))


def describe_hazards(results: Sequence[Result]) -> Iterator[Problem]:
    """Yield what other faults than a crash can do to the workloads of each application."""
    for result in results:
        if not (isinstance(result.details, ManifestsDetails) and (hazards := result.details.hazards)):
            continue
        from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS  # It is slow to import.

        file = shlex.quote(result.subject) if os.path.isfile(result.subject) else "FILE"
        workloads = name_few(name for names in hazards.values() for name in names)
        yield Problem(
            Heading.HAZARD,
            f"other faults, such as a paused leader, can harm {workloads}",
            tuple(hazards),
            why=tuple(f"{name}: {HAZARDS[name].sentence} ({name_few(names)})" for name, names in hazards.items()),
            fixes=make_fixes(f"`kubeproof failover {file} --search` prints the cause of each hazard, and what prevents it"),
        )


def add_warnings(problems: Sequence[Problem], warnings: Sequence[ManifestWarning]) -> list[Problem]:
    """Return the problems with one for each warning. One about the very field of a problem only helps to explain that."""
    found = [*problems]
    positions = {structs.replace(each.places[0], what=""): number for number, each in enumerate(problems) if each.places}
    for warning in warnings:
        place = Place("", warning.file, warning.line, warning.source, warning.quote)
        fixes = make_fixes(warning.advice or "")
        if place.quote and place in positions:
            problem = found[positions[place]]
            found[positions[place]] = structs.replace(problem, why=(*problem.why, warning.what), fixes=(*fixes, *problem.fixes))
        else:
            places = tuple(each for each in (place, warning.related) if each and each.file)
            is_similar = len(found) - len(problems) >= WARNINGS_MAX
            found.append(Problem(Heading.WARNING, warning.what, places=places, fixes=fixes, is_similar=is_similar))
    return found
