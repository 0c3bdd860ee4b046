"""Makes problems of what the checker of a trace has found: violations, hazards, doubts and gaps. One cause is one problem."""

from collections.abc import Hashable, Iterable, Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.commands.check.advice import advise_on_missing_data, advise_on_story
from kubeproof.conformance.commands.check.citations import lay_out
from kubeproof.conformance.commands.check.writes import format_write_diff, index_unexplained
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.demands import DemandKind, make_gaps
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Place, PropertyViolation
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.properties import list_unchecked

DIFF_LINES_MAX = 12
REASONS_SHOWN = 3
CONFLICTS_SHOWN = 3
LINEARIZABLE = "linearizable"
EXPLAINED = "writes_are_explained"
NOTHING_CHECKED = "no property was checked"
TO_SETTLE = "add what the logs lack, if you have it, and check them again"


def describe_finding(heading: Heading, violation: PropertyViolation, result: Result) -> Problem:
    """Return the problem of one finding. Its first place is the line that completes it."""
    details = result.get_details(CheckDetails)
    layout = lay_out(violation, details)
    return Problem(
        heading,
        violation.sentence or violation.message,
        ids=(violation.property,),
        places=tuple(layout.places) or (Place("", result.subject, details.line or None),),
        why=(violation.cause,) if violation.cause else (),
        steps=layout.steps,
        fixes=make_fixes(*layout.advice),
    )


def add_diff(problem: Problem, title: str, diff: Sequence[str]) -> Problem:
    """Return a problem with the fields of its write. Of a long diff, `-v` has the rest."""
    problem = structs.replace(problem, why=(*problem.why, f"{title}:", *diff[:DIFF_LINES_MAX]))
    if rest := diff[DIFF_LINES_MAX:]:
        return structs.replace(problem, notes=(*problem.notes, Note("more fields", code=tuple(rest))))
    return problem


def describe_doubts(result: Result) -> Iterator[Problem]:
    """Yield one problem for all writes that break a rule unless the logs lack something, since that lack is their cause."""
    suspects = result.get_details(CheckDetails).unconfirmed
    if not suspects:
        return
    first, *others = suspects
    why = [item.what for item in first.evidence]
    if others:
        why.append(f"{len(others):,} more may violate {join_names(other.property for other in others)}")
    lines = tuple(
        f"{item.file}:{item.line}: {other.message} [{other.property}]; {item.what}" for other in others for item in other.evidence
    )
    yield Problem(
        _choose_doubt_heading(result),
        f"possible violation: {first.message}",
        ids=(first.property,),
        places=tuple(Place("", item.file or result.subject, item.line) for item in first.evidence),
        why=tuple(why),
        fixes=make_fixes(TO_SETTLE),
        notes=(Note("other possible violations", lines),) if lines else (),
    )


def describe_unexplained(result: Result) -> Iterator[Problem]:
    """Yield the writes that differ from the reference's. That of a violation is joined with it later."""
    details = result.get_details(CheckDetails)
    violated = {(item.file, item.line) for violation in details.violations or () for item in violation.evidence}
    for place, write in index_unexplained(details).items():
        if details.accepted_differences and not write.doubt and place not in violated:
            continue
        problem = Problem(Heading.VIOLATED, write.what, (EXPLAINED,), (Place("", write.file, write.line),))
        if write.doubt:
            why = (f"not proven: {write.doubt}",)
            problem = structs.replace(problem, heading=_choose_doubt_heading(result), why=why, fixes=make_fixes(TO_SETTLE))
        title = f"{write.controller} (+) differs from the reference (-), which is kubeproof's model of it"
        yield add_diff(problem, title, format_write_diff(write))


def _choose_doubt_heading(result: Result) -> Heading:
    return Heading.WARNING if result.verdict is Verdict.HOLDS else Heading.UNKNOWN


def list_untold_gaps(result: Result) -> list[Gap]:
    """Return the gaps that are not about the writes of `describe_doubts` and `describe_unexplained`."""
    details = result.get_details(CheckDetails)
    doubted = {(suspect.property,) for suspect in details.unconfirmed or ()}
    writes = index_unexplained(details).values()
    if writes and not details.accepted_differences:  # Accepted writes would not tell why the result is unknown.
        doubted.add((EXPLAINED,))
    gaps = [gap for gap in result.gaps if not (gap.kind is GapKind.UNSETTLED and gap.properties in doubted)]
    return [gap for gap in gaps if not (gap.key and any(write.doubt for write in writes))]


def describe_gap(gap: Gap, result: Result, limit_fixes: tuple[Fix, ...]) -> Problem:
    """Return one reason why there is no verdict."""
    problem = Problem(
        Heading.UNKNOWN,
        gap.reason,
        ids=gap.properties if gap.properties and len(gap.properties) == 1 else (),
        places=(Place("", *gap.place),) if gap.place else (),
        fixes=limit_fixes if gap.kind is GapKind.LIMIT else (),
    )
    if gap.properties and len(gap.doubts) == 1:  # The checker knows why these properties are open, and what would help.
        [doubt] = gap.doubts
        return structs.replace(problem, sentence=doubt.sentence, why=doubt.why, fixes=make_fixes(*doubt.fixes))
    says_what_to_do = gap in make_gaps([demand for demand in result.unmet if demand.kind is not DemandKind.PROPERTY])
    if gap.kind is not GapKind.UNCHECKED or says_what_to_do:
        return problem
    reasons = [*dict.fromkeys(list_unchecked(result).values())]
    if gap.properties is None and reasons and gap.reason not in reasons:
        problem = structs.replace(problem, sentence=NOTHING_CHECKED, why=tuple(reasons[:REASONS_SHOWN]))
    return structs.replace(problem, fixes=make_fixes(advise_on_missing_data(result), advise_on_story(result)))


def join_by_line(problems: Iterable[Problem]) -> list[Problem]:
    """Return one problem for all that one line completes, such as a write that breaks two rules. The worst comes first."""
    joined: dict[Hashable, Problem] = {}
    for problem in sorted(problems, key=lambda problem: problem.heading.rank):
        key: Hashable = problem
        if problem.places[0].line:
            key = problem.heading.word, problem.places[0].file, problem.places[0].line
        joined[key] = _join(joined[key], problem) if key in joined else problem
    return [*joined.values()]


def _join(main: Problem, other: Problem) -> Problem:
    cited = {(place.file, place.line) for place in main.places}
    why = [text for text in other.why if text not in (main.sentence, *main.why)]
    notes = main.notes + other.notes
    if main.steps and not {*other.steps} <= {*main.steps}:
        notes += (Note(f"steps of {other.ids[0]}", other.steps),)
    also = f"also, {other.sentence}"
    if other.sentence != main.sentence and also not in main.why:
        why.insert(0, also)
    return structs.replace(
        main,
        ids=tuple(dict.fromkeys(main.ids + other.ids)),
        places=(*main.places, *[place for place in other.places if (place.file, place.line) not in cited]),
        why=(*main.why, *why),
        steps=main.steps or other.steps,
        fixes=tuple(dict.fromkeys(main.fixes + other.fixes)),
        notes=tuple(dict.fromkeys(notes)),
    )


def fold_repetitions(problems: Iterable[Problem], *, shows_all: bool) -> Iterator[Problem]:
    """Yield the problems with each fix only once. Unless it `shows_all`, the first of a property stands for the others.

    The conflicts of a client history have independent causes, so the first few are all shown.
    """
    conflicts = 0
    named: set[tuple[str, str]] = set()
    advised: set[Fix] = set()
    for problem in problems:
        names = {(problem.heading.word, name) for name in problem.ids}
        is_similar = names <= named and not shows_all
        if LINEARIZABLE in problem.ids:
            conflicts += 1
            is_similar = is_similar and conflicts > CONFLICTS_SHOWN
        yield structs.replace(problem, is_similar=is_similar, fixes=tuple(fix for fix in problem.fixes if fix not in advised))
        named |= names
        if not is_similar:
            advised.update(problem.fixes)
