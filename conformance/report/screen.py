"""Draws a Diagnosis as text, for the terminal, JUnit, the summary of a pull request and pytest.

    WORD  what is wrong [id]
      --> file:line | that line
      why:  the cause, or the steps that matter
      fix:  what to do

    ok:     what has passed
    scope:  what was assumed or not checked
    FAILED: 1 problem (counts, time). -v: what that adds

The first block of a pass says how much was checked, after `extent:`. If it is the only block, no blank line follows it.
All text is escaped here, since an input may contain terminal sequences.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from click import unstyle

from kubeproof.conformance.report.diagnosis import Diagnosis, Fix, Note, Problem, Table
from kubeproof.conformance.report.headings import Heading, format_heading, paint
from kubeproof.conformance.report.lines import hang, indent, keep_whole, make_printable
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.results.details.evidence import Place

MARGIN = 8
"""The column in which the text after a label starts."""
PLACES_MAX = 5
STEPS_MAX = 8
LINES_MAX = 10
"""Without `-v`, this limits what has passed, and the scope."""
HAZARDS_APART = {Heading.FAILING_HAZARD: "failing hazard", Heading.HAZARD: "other hazard"}
"""How the last line counts hazards if only some of them fail the check."""


def format_screen(
    diagnosis: Diagnosis, *, has_failed: bool, time: str = "", is_verbose: bool = False, offers_verbose: bool = True
) -> list[str]:
    """Return the whole text. Blank lines part its blocks, and the last line says whether the command fails.

    That line names what is omitted, after `-v` if the front end `offers_verbose`.
    """
    problems = [problem for problem in diagnosis.problems if is_verbose or not problem.is_similar]
    common = [problem for problem in problems if problem.is_common and not is_verbose]
    problems = [problem for problem in problems if problem not in common]
    opening = () if has_failed else diagnosis.opening
    passed = _shorten([text for text in diagnosis.passed if text not in opening], is_verbose=is_verbose)
    scope = _shorten([text for text in diagnosis.scope if text not in opening], is_verbose=is_verbose)
    if common:
        scope.insert(0, _join_common(common))
    blocks = [format_problem(problem, is_verbose=is_verbose) for problem in problems]
    if not (has_failed or opening or problems):
        opening, passed = tuple(passed), []
    if opening or not blocks:
        blocks.insert(0, _put_after(f"{format_heading(diagnosis.heading)}  ", opening))
    extent = [] if has_failed else _label("extent:", _shorten(diagnosis.list_extent(), is_verbose=is_verbose))
    blocks[0] += extent
    blocks += map(format_table, diagnosis.tables)
    if is_verbose:
        blocks += map(_format_note, diagnosis.notes)
    ending = [*_label("ok:", passed), *_label("scope:", scope)]
    last = format_last_line(diagnosis, has_failed=has_failed, time=time)
    if not is_verbose and (omitted := _list_omitted(diagnosis)):
        label = "-v" if offers_verbose else "Omitted"
        last += make_printable(f". {label}: {', '.join(omitted)}")
    if diagnosis.patch:  # People save all from its start, so the last line has to be a comment of it.
        blocks += [ending, [*map(keep_whole, diagnosis.patch)], [hang(f"# {last}", "# ")]]
    elif extent and len(blocks) == 1:  # The labels already set the ending apart, and a terminal may have only 24 lines.
        blocks[0] += [*ending, hang(last, " " * MARGIN)]
    else:
        blocks.append([*ending, hang(last, " " * MARGIN)])
    return [line for block in blocks if block for line in ("", *block)][1:]


def _join_common(problems: Sequence[Problem]) -> str:
    sentences = "; ".join(dict.fromkeys(problem.sentence for problem in problems))
    ids = ", ".join(dict.fromkeys(id_ for problem in problems for id_ in problem.ids))
    return f"this is not specific to your cluster: {sentences}" + (f" [{ids}]" if ids else "")


def format_problem(problem: Problem, *, is_verbose: bool = False) -> list[str]:
    """Return the block of one problem."""
    ids = f" [{', '.join(problem.ids)}]" if problem.ids else ""
    lines = _put_after(f"{format_heading(problem.heading)}  ", [problem.sentence + ids])
    for place in _select_places(problem, is_verbose=is_verbose):
        lines += _format_place(place)
    lines += format_explanation(problem, is_verbose=is_verbose)
    return lines


def format_explanation(problem: Problem, *, is_verbose: bool = False) -> list[str]:
    """Return the part of a problem's block that follows its places."""
    lines = _label("  why:", [*problem.why, *_number_steps(problem, is_verbose=is_verbose)])
    lines += _label("  when:", problem.when)
    lines += _label("  harm:", problem.harm)
    for number, fix in enumerate(problem.fixes):
        if number == 0:
            lines += _label("  fix:", [state_fix(fix)])
        else:
            lines += _label("", [f"or {state_fix(fix)}"])
        lines += indent(map(keep_whole, fix.code), " " * MARGIN)
    if problem.replay:
        lines.append(keep_whole(f"  replay: {problem.replay}"))
    if is_verbose:
        lines += indent([line for note in problem.notes for line in _format_note(note)], "  ")
    return lines


def format_last_line(diagnosis: Diagnosis, *, has_failed: bool, time: str = "") -> str:
    """Return whether the command fails, how many problems of each kind it has, and the size of the work."""
    headings = {problem.heading for problem in diagnosis.problems}
    apart = HAZARDS_APART if headings.issuperset(HAZARDS_APART) else {}
    nouns = Counter[str]()
    for problem in diagnosis.problems:
        hazards = problem.ids if problem.heading is Heading.HAZARD else ()  # One cause may have several.
        nouns[apart.get(problem.heading, problem.heading.noun)] += len(hazards) or 1
    problems = ", ".join(f"{count:,} {noun}{'s' if count > 1 else ''}" for noun, count in nouns.items())
    line = paint("FAILED" if has_failed else "passed")
    if problems:
        line += f": {problems}" if has_failed else f" with {problems}"
    if counts := ", ".join(filter(None, (*diagnosis.counts, time))):
        line += make_printable(f" ({counts})")
    return line


def format_table(table: Table) -> list[str]:
    """Return the rows of a table, below its title."""
    rows = tabulate(table.rows, heads=table.heads, right=table.right)
    if table.title:
        return [make_printable(f"{table.title}:"), *indent(rows, "  ")]
    return rows


def name_place(place: Place) -> str:
    """Return `file:line`, and the template from which that was rendered."""
    name = "standard input" if place.file == "-" else place.file
    if place.line:
        name += f":{place.line}"
    if place.source:
        name += f" ({place.source})"
    return name


def state_fix(fix: Fix) -> str:
    """Return what to do, whether that was tested, where, and what it costs."""
    text = fix.what
    if fix.is_tested:
        text += " (tested)"
    if fix.place:
        text += f", at {name_place(fix.place)}"
    if fix.drawback:
        text += f"; the drawback is that {fix.drawback}"
    return text


def _select_places(problem: Problem, *, is_verbose: bool) -> Sequence[Place]:
    if problem.heading is Heading.INVALID:  # Its sentence starts with the file and the line.
        return [place for place in problem.places if place.quote or place.what]
    return problem.places if is_verbose else problem.places[:PLACES_MAX]


def _format_place(place: Place) -> list[str]:
    arrow = f"  {paint('-->')} "
    if place.quote and not place.what:
        return _put_after(arrow, [f"{name_place(place)} | {place.quote}"])
    lines = _put_after(arrow, [": ".join(filter(None, (name_place(place), place.what)))])
    if place.quote:
        lines += _put_after("      | ", [place.quote])
    return lines


def _number_steps(problem: Problem, *, is_verbose: bool) -> list[str]:
    """Without `-v`, a long path keeps its end, which is nearest to the harm."""
    steps = problem.steps
    if is_verbose and problem.all_steps:
        steps = problem.all_steps
    if len(steps) == 1:
        return [*steps]
    lines = [f"{number}. {step}" for number, step in enumerate(steps, 1)]
    if is_verbose or len(lines) <= STEPS_MAX:
        return lines
    return [f"({len(lines) - STEPS_MAX + 1:,} earlier steps)", *lines[1 - STEPS_MAX :]]


def _format_note(note: Note) -> list[str]:
    table = format_table(note.table) if note.table else []
    return [make_printable(f"{note.title}:"), *indent([*note.lines, *table, *map(keep_whole, note.code)], "  ")]


def _shorten(lines: Sequence[str], *, is_verbose: bool) -> list[str]:
    if is_verbose or len(lines) <= LINES_MAX:
        return [*lines]
    return [*lines[: LINES_MAX - 1], f"and {len(lines) - LINES_MAX + 1:,} more, which -v prints"]


def _list_omitted(diagnosis: Diagnosis) -> list[str]:
    of_problems = [name for problem in diagnosis.problems for name in _name_omitted(problem)]
    return [*dict.fromkeys([*of_problems, *[note.title for note in diagnosis.notes]])]


def _name_omitted(problem: Problem) -> Iterator[str]:
    if problem.is_similar:
        yield "similar problems"
    if problem.is_common:
        yield "common hazards"
    if len(problem.all_steps) > len(problem.steps) or len(problem.steps) > STEPS_MAX:
        yield "all steps"
    if len(problem.places) > PLACES_MAX:
        yield "all cited lines"
    yield from (note.title for note in problem.notes)


def _label(label: str, texts: Iterable[str]) -> list[str]:
    word = label.strip()
    return _put_after(label.ljust(MARGIN).replace(word, paint(word), 1), texts)


def _put_after(start: str, texts: Iterable[str]) -> list[str]:
    """Return a line for each text, the first after `start`, and all in one column."""
    margin = " " * len(unstyle(start))
    return [hang((margin if number else start) + make_printable(text), margin) for number, text in enumerate(texts)]
