"""Replaces a counterexample by one that is easier to believe and to read. The solver returns just any of the shortest runs."""

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace

from kubeproof.models.typed_store.concrete import Invented
from kubeproof.models.typed_store.decisions import Property
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.processes import list_clashes
from kubeproof.models.typed_store.replay import History, Impossible, Move, find_violation
from kubeproof.models.typed_store.search.deepening import Search
from kubeproof.models.typed_store.terms import ValueType, Variable
from kubeproof.models.typed_store.verification import GLANCE

EXTRA_WRITES = 2
"""A run of one process is preferred if it is at most so much longer."""

Choice = tuple[int, Variable]
"""The position of a move, and a variable for which it has chosen a value."""


def simplify(outline: Outline, claim: Property, run: History) -> History:
    """Return a run that violates the property too, if possible with one process, and without needless uses of named values."""
    if any(list_clashes(run)):
        run = _search_one_process(outline, claim, len(run.moves)) or run
    for choices in [*_group_texts(run)]:
        run = _replay(claim, _invent_value(run.moves, choices)) or run
    return _replay(claim, _renumber(run.moves)) or run


def _search_one_process(outline: Outline, claim: Property, shortest: int) -> History | None:
    search = Search(outline, GLANCE, has_one_process=True)
    for length in range(shortest + EXTRA_WRITES + 1):
        if found := search.deepen([claim] if length >= shortest else []):
            return found[claim]
    return None


def _replay(claim: Property, moves: Sequence[Move]) -> History | None:
    """Return the run of these moves, if they are possible and violate the property."""
    run = History()
    try:
        for move in moves:
            run.apply(move)
    except Impossible:
        return None
    return None if find_violation(claim, run) is None else run


def _group_texts(run: History) -> Iterator[list[Choice]]:
    """Yield the choices that have taken the same text of the design, and then each alone, as only some may need that text."""
    groups: dict[tuple[ValueType, str], list[Choice]] = {}
    for number, move in enumerate(run.moves):
        for variable, value in move.values.items():
            if isinstance(value, str) and not variable.type.choices:
                groups.setdefault((variable.type, value), []).append((number, variable))
    for choices in groups.values():
        yield choices
        yield from ([choice] for choice in choices)


def _invent_value(moves: Sequence[Move], choices: Sequence[Choice]) -> list[Move]:
    """Return the moves with one new value for these choices."""
    used = [value for move in moves for value in (*move.values.values(), move.generated_name)]
    highest = max((value.number for value in used if isinstance(value, Invented)), default=0)
    changed = [*moves]
    for number, variable in choices:
        values = {**changed[number].values, variable: Invented(variable.type, highest + 1)}
        changed[number] = replace(changed[number], values=values)
    return changed


def _renumber(moves: Sequence[Move]) -> list[Move]:
    """Return the moves with the invented values of each type numbered in the order in which they appear."""
    counts: Counter[ValueType] = Counter()
    renamed: dict[Invented, Invented] = {}

    def rename(value: Hashable) -> Hashable:
        if not isinstance(value, Invented) or value.type.is_uid:
            return value
        if value not in renamed:
            counts[value.type] += 1
            renamed[value] = Invented(value.type, counts[value.type])
        return renamed[value]

    changed = []
    for move in moves:
        values = {variable: rename(value) for variable, value in move.values.items()}
        changed.append(replace(move, values=values, generated_name=rename(move.generated_name)))
    return changed
