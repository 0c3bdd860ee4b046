"""Draws the features of an implementation, and how its differences compare with the accepted ones."""

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.features import AcceptedDifferences, Feature, Support
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import join_names


def tabulate_features(features: Iterable[Feature]) -> Table:
    """Return a table with a row for each feature."""
    return make_table([("feature", "result", ""), *((row.name, row.support.value, row.detail) for row in features)])


def tabulate_if_partial(features: Sequence[Feature]) -> Iterator[Table]:
    """Yield the table if a feature is absent or unchecked. Otherwise the problems say it all."""
    if not any(row.support in (Support.ABSENT, Support.UNKNOWN) for row in features):
        return
    # The verbs of a resource that have the same result share a row.
    groups: dict[Feature, list[str]] = {}
    for row in features:
        resource, _, verb = row.name.partition(": ")
        groups.setdefault(Feature(resource, row.support, row.detail), []).append(verb)
    yield tabulate_features(
        Feature(f"{row.name}: {', '.join(verbs)}", row.support, row.detail) if all(verbs) else row
        for row, verbs in groups.items()
    )


def tabulate_themes(themes: Iterable[Feature]) -> Table:
    """Return a table in which the themes with the same result and detail share a row."""
    groups: dict[tuple[Support, str], list[str]] = {}
    for theme in themes:
        groups.setdefault((theme.support, theme.detail), []).append(theme.name)
    rows = [(support.value, ", ".join(names) + (f": {detail}" if detail else "")) for (support, detail), names in groups.items()]
    return make_table([("result", "themes"), *rows])


def diagnose_acceptance(results: Iterable[Result]) -> Iterator[Diagnosis]:
    """Yield what is accepted, new and gone, once for each file."""
    by_file: dict[str, list[AcceptedDifferences]] = {}
    keyless = set()
    for result in results:
        if comparison := result.details.accepted_differences:
            by_file.setdefault(comparison.file, []).append(comparison)
            if result.verdict is Verdict.VIOLATED and not comparison.new:
                keyless.add(comparison.file)
    for file, comparisons in by_file.items():
        accepted = tuple(dict.fromkeys(key for comparison in comparisons for key in comparison.accepted))
        new = tuple(dict.fromkeys(key for comparison in comparisons for key in comparison.new))
        last = comparisons[-1]
        scope = [f"apart from {_count(accepted)} that {file} accepts"] if accepted else []
        if file in keyless:
            scope.append(f"{file} cannot accept this kind of violation, since that would hide others")
        too_wide: dict[str, list[str]] = {}
        for wide, narrow in (entry for comparison in comparisons for entry in comparison.too_wide.items()):
            too_wide.setdefault(wide, []).extend(narrow)
        problems = [_describe_wide_key(last, wide, narrow) for wide, narrow in too_wide.items()]
        if last.is_updated:
            scope.append(f"{file} is updated for the next run: {_count(new)} added, {len(last.gone) + len(too_wide):,} removed")
        else:
            if new:
                scope.append(f"{file} lacks {_count(new)}, which --update-accepted adds")
            if last.gone:
                problems.append(_describe_gone(last))
        notes = Note("accepted differences", accepted), Note("new differences", new), Note("gone differences", (*last.gone,))
        yield Diagnosis(tuple(problems), scope=tuple(scope), notes=notes)


def _describe_wide_key(comparison: AcceptedDifferences, wide: str, narrow: Sequence[str]) -> Problem:
    if not narrow:
        fix = "repair this difference and remove the key, since no narrower one can tell it from others"
    elif comparison.is_updated:
        fix = "read the keys that --update-accepted has written in its place, which have your reason"
    else:
        fix = f"write {join_names(f'"{key}"' for key in narrow)} in its place, by hand or with --update-accepted"
    sentence = f'the key "{wide}" accepts nothing, because it would also hide other differences'
    return Problem(Heading.WARNING, sentence, places=(Place("", comparison.file, None),), fixes=make_fixes(fix))


def _describe_gone(comparison: AcceptedDifferences) -> Problem:
    return Problem(
        Heading.WARNING,
        f"{_count(comparison.gone)} that you accept did not occur",
        places=(Place("", comparison.file, None),),
        why=(join_names(f'"{key}"' for key in comparison.gone),),
        fixes=make_fixes("remove what is repaired from the file, by hand or with --update-accepted, so that it cannot return"),
    )


def _count(keys: Sequence[str]) -> str:
    return "1 difference" if len(keys) == 1 else f"{len(keys):,} differences"
