"""Makes the diagnosis of `kubeproof prove --mutants`.

A mutant is a deliberately broken protocol, which must violate a property, or a weakened property, which a run must notice.
"""

from collections.abc import Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.commands.prove.text import SPECS_MAX, choose_heading, offer_tables, tabulate_lines
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, make_table, merge
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.proof import MutantDetails
from kubeproof.conformance.run.results.gaps import Limit, name_reached_limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count


def diagnose_mutants(results: Sequence[Result], limits: Sequence[Limit], *, explain: bool) -> Diagnosis:
    """Return a problem for each surprise, and a row for each other mutant. With `explain`, their runs are printed by default."""
    expected = [*filter(_is_expected, results)]
    main = Diagnosis(
        problems=tuple(_list_problems([each for each in results if not _is_expected(each)], limits)),
        passed=tuple(_summarize(results)) if expected else (),
        counts=(format_count(len(results), "mutant"),),
    )
    rows = make_table([(f"{each.subject}: {_state_outcome(each)}",) for each in expected], heads=0)
    runs = [tabulate_lines("", [(each.subject, _explain(each)) for each in expected])]
    are_few = len({_get_mutant(each).spec for each in results}) <= SPECS_MAX
    outcomes = offer_tables("expected results", [rows], is_default=explain or are_few)
    heading = Heading.FOUND if Heading.FOUND in map(choose_heading, expected) else Heading.HOLDS
    return structs.replace(merge([main, outcomes, offer_tables("explanations", runs, is_default=explain)]), heading=heading)


def _get_mutant(result: Result) -> MutantDetails:
    return result.get_details(MutantDetails)


def _is_expected(result: Result) -> bool:
    return result.verdict is _get_mutant(result).expected and choose_heading(result) is not Heading.MISSED


def _state_outcome(result: Result) -> str:
    if _get_mutant(result).weakening:
        return result.message
    if result.verdict is Verdict.VIOLATED:
        return f"violates the property `{result.property}`"
    return "breaks no property" if result.verdict is Verdict.HOLDS else "is not decided"


def _explain(result: Result) -> tuple[str, ...]:
    mutant = _get_mutant(result)
    if mutant.weakening:
        return ()
    lines = [f"the variant: {mutant.sentence}" if mutant.sentence else "", result.message]
    if result.verdict is not Verdict.HOLDS:
        lines += mutant.picture or ()
    return tuple(filter(None, lines))


def _list_problems(results: Sequence[Result], limits: Sequence[Limit]) -> Iterator[Problem]:
    undecided: dict[str, list[Result]] = {}
    for result in results:
        sentence = f"{result.subject} {_state_outcome(result)}"
        ids = (result.property,) if result.property else ()
        if result.verdict is Verdict.UNKNOWN:
            undecided.setdefault(result.message, []).append(result)
        elif _get_mutant(result).weakening:
            fixes = make_fixes("add a run of `never` that notices it, unless the weakened property still says its sentence")
            yield Problem(Heading.MISSED, sentence, ids, fixes=fixes)
        else:
            yield Problem(choose_heading(result), f"{sentence}, which is not expected", ids, why=_explain(result))
    for first, *others in undecided.values():
        sentence = f"{first.subject} is not decided"
        notes: tuple[Note, ...] = ()
        if others:
            sentence += f", like {format_count(len(others), 'other mutant')}"
            notes = (Note("undecided mutants", tuple(each.subject for each in others)),)
        reached = name_reached_limits(first.gaps, limits)
        fixes = make_fixes(reached and f"run it again with a higher {reached}")
        yield Problem(Heading.UNKNOWN, sentence, why=_explain(first), fixes=fixes, notes=notes)


def _summarize(results: Sequence[Result]) -> Iterator[str]:
    if broken := [each for each in results if not _get_mutant(each).weakening]:
        count = sum(map(_is_expected, broken))
        verb = "has" if count == 1 else "have"
        yield f"{count:,} of {format_count(len(broken), 'deliberately broken variant')} {verb} the expected result"
    if fates := [fate for each in results if (fate := _get_mutant(each).weakening)]:
        yield f"{fates.count('survives'):,} of {format_count(len(fates), 'weakened property')} survive"
