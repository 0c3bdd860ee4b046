"""The Diagnosis: all that people are told about one or more results, as data.

A presenter returns it. The terminal, `--json`, the page, SARIF, annotations, the summary of a pull request and pytest draw it,
and add no fact of their own. Its texts have no label, indentation, numbering or final full stop, and are not escaped.
"""

from collections.abc import Hashable, Iterable, Sequence

from msgspec import Struct, structs

from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.evidence import Edit, Place


class Fix(Struct, frozen=True, omit_defaults=True):
    """One way to get rid of a problem."""

    what: str
    """What to do, as an imperative."""
    place: Place | None = None
    """The line to change, if that is not the problem's first place."""
    code: tuple[str, ...] = ()
    """Lines to copy: a command, or a diff."""
    is_tested: bool = False
    """Whether the check was repeated with it, and the problem was gone."""
    edits: tuple[Edit, ...] = ()
    """What a program has to change to make it."""
    drawback: str = ""
    """What it costs, as a sentence."""


class Table(Struct, frozen=True, omit_defaults=True):
    """Rows that are part of the answer, such as outages or changes of leader."""

    rows: tuple[tuple[str, ...], ...]
    """The cells of each row."""
    title: str = ""
    """What it lists, unless its heads tell that."""
    heads: int = 1
    """How many of the first rows name the columns."""
    right: tuple[int, ...] = ()
    """The columns that have numbers."""
    is_drawn: bool = False
    """Whether the page omits it, because a picture there lists the same rows."""


class Note(Struct, frozen=True, omit_defaults=True):
    """Facts of one kind that the terminal prints only with `-v`, and that the page folds."""

    title: str
    """What they are, such as "assumptions". The last line of the default output names it."""
    lines: tuple[str, ...] = ()
    """One fact each."""
    table: Table | None = None
    """The facts, if they have columns."""
    code: tuple[str, ...] = ()
    """Lines to copy."""


class Problem(Struct, frozen=True, omit_defaults=True):
    """One cause of bad news, however many searches or properties have shown it."""

    heading: Heading
    """The first word, which tells how bad it is."""
    sentence: str
    """What is wrong with which of the user's objects."""
    ids: tuple[str, ...] = ()
    """The properties or hazards that it concerns, the main one first."""
    places: tuple[Place, ...] = ()
    """The lines of the input. The first is the one to change, at which CI shows the problem."""
    why: tuple[str, ...] = ()
    """The cause."""
    steps: tuple[str, ...] = ()
    """The steps that matter, in their order."""
    all_steps: tuple[str, ...] = ()
    """The whole counterexample, if `steps` is only a part of it."""
    fixes: tuple[Fix, ...] = ()
    """Alternatives, the best first."""
    replay: str = ""
    """The command that reproduces it."""
    notes: tuple[Note, ...] = ()
    """Further facts about it."""
    is_similar: bool = False
    """Whether an earlier problem stands for it, so that the terminal prints it only with `-v`."""
    kind: str = ""
    """The kind of the result that has it."""
    when: tuple[str, ...] = ()
    """The faults of which each is enough for it, and how long they must last."""
    harm: tuple[str, ...] = ()
    """How bad it gets, and whether it heals."""
    is_common: bool = False
    """Whether it is a hazard of Kubernetes itself, and not of this input. Without `-v`, all are one line of the scope."""


class Diagnosis(Struct, frozen=True, omit_defaults=True):
    """What is wrong, what has passed, and how far that reaches."""

    problems: tuple[Problem, ...] = ()
    """The problems, the worst first."""
    tables: tuple[Table, ...] = ()
    """The tables that answer the command's question."""
    passed: tuple[str, ...] = ()
    """What was checked of this input, and is right."""
    scope: tuple[str, ...] = ()
    """The most important things that were assumed or not checked."""
    notes: tuple[Note, ...] = ()
    """All other facts."""
    counts: tuple[str, ...] = ()
    """The size and the conditions of the work, such as "219 states"."""
    patch: tuple[str, ...] = ()
    """The lines of a file that fixes the problems, in a language whose comments start with `#`. A command has one language."""
    heading: Heading = Heading.HOLDS
    """The first word if there is no problem, or if a pass has an `opening`."""
    opening: tuple[str, ...] = ()
    """The lines of `passed` or `scope` with which a pass starts, even above warnings, since less was checked than was asked."""
    partial: tuple[str, ...] = ()
    """Among several inputs, the name and the counts of each for which some properties were not checked."""

    def list_extent(self) -> list[str]:
        """Return how much was checked, which a pass says at its top."""
        return [*filter(None, (", ".join(self.counts), *self.partial))]


def make_table(rows: Iterable[Iterable[str]], title: str = "", *, heads: int = 1, right: Iterable[int] = ()) -> Table:
    """Return a table from any kind of rows."""
    return Table(tuple(map(tuple, rows)), title, heads, tuple(right))


def merge(diagnoses: Sequence[Diagnosis]) -> Diagnosis:
    """Return one diagnosis for several, in which each fact stands once, and the worst problem first."""
    problems = _keep_once(each.problems for each in diagnoses)
    headings = {each.heading for each in diagnoses if each.opening} or {each.heading for each in diagnoses}
    return Diagnosis(
        problems=tuple(sorted(problems, key=lambda problem: problem.heading.rank)),
        tables=tuple(table for table in _keep_once(each.tables for each in diagnoses) if table.rows[table.heads :]),
        passed=_keep_once(each.passed for each in diagnoses),
        scope=_keep_once(each.scope for each in diagnoses),
        notes=_merge_notes(note for each in diagnoses for note in each.notes),
        counts=_keep_once(each.counts for each in diagnoses),
        patch=tuple(line for patch in dict.fromkeys(each.patch for each in diagnoses) for line in patch),
        heading=headings.pop() if len(headings) == 1 else Heading.HOLDS,
        opening=_keep_once(each.opening for each in diagnoses),
        partial=_keep_once(each.partial for each in diagnoses),
    )


def name_input(diagnosis: Diagnosis, name: str) -> Diagnosis:
    """Return a diagnosis whose parts say which input they are about, so that they can stand among those of others."""

    def prefix(texts: Iterable[str]) -> tuple[str, ...]:
        return tuple(name if text == name else f"{name}: {text}" for text in texts)

    def name_table(table: Table) -> Table:
        return structs.replace(table, title=": ".join(filter(None, (name, table.title))))

    def name_note(note: Note) -> Note:
        return structs.replace(note, lines=prefix(note.lines), table=note.table and name_table(note.table))

    whole = (Place("", name, None),)
    return structs.replace(
        diagnosis,
        problems=tuple(structs.replace(problem, places=problem.places or whole) for problem in diagnosis.problems),
        tables=tuple(map(name_table, diagnosis.tables)),
        passed=prefix(diagnosis.passed),
        scope=prefix(diagnosis.scope),
        partial=prefix(diagnosis.partial),
        notes=tuple(map(name_note, diagnosis.notes)),
    )


def _keep_once[T: Hashable](groups: Iterable[Iterable[T]]) -> tuple[T, ...]:
    return tuple(dict.fromkeys(item for group in groups for item in group if item))


def _merge_notes(notes: Iterable[Note]) -> tuple[Note, ...]:
    """Join the lines of notes that are otherwise equal, and drop the empty ones."""
    groups: dict[Note, list[tuple[str, ...]]] = {}
    for note in notes:
        if note.lines or note.table or note.code:
            groups.setdefault(structs.replace(note, lines=()), []).append(note.lines)
    return tuple(structs.replace(note, lines=_join_lines(lines)) for note, lines in groups.items())


def _join_lines(groups: Iterable[Sequence[str]]) -> tuple[str, ...]:
    """Drop what an earlier note has said. Within one note a line may repeat, as a step does."""
    joined: list[str] = []
    said: set[str] = set()
    for lines in groups:
        joined += [line for line in lines if line not in said]
        said.update(lines)
    return tuple(joined)
