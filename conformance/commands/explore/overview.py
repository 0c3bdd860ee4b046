"""`kubeproof explore failover --all`: an overview of what each kind of failover can do to each kind of workload.

Every pair of a workload and a fault is a cell of the table, and one exploration (scenarios/failover_table.py). Instead of
dozens of results, the user gets each hazard and each distinct failure once, and a table of where they occur (failover_table.py).
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.commands.explore.causes import Reached, describe_hazards
from kubeproof.conformance.commands.explore.failover_bounds import format_amounts, read_settings, state_budgets, summarize_bounds
from kubeproof.conformance.commands.explore.failover_claims import state_guarantees
from kubeproof.conformance.commands.explore.failover_table import Cells, make_pair_rows, make_rows
from kubeproof.conformance.commands.explore.hazards import locate_hazards
from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, Table, make_table, merge, name_input
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import NONE

Searches = Sequence[Presenter[ExplorationDetails]]


def diagnose_cells(searches: Searches) -> Diagnosis:
    """Return one diagnosis for some cells of the table."""
    cells = {(search.details.workload or "", search.details.fault or ""): search.result for search in searches}
    settings = [search.details.settings or "" for search in searches]
    states = sum(search.details.distinct or 0 for search in searches)
    overview = Diagnosis(
        problems=(*_list_failures(searches), *_list_hazards(searches)),
        tables=tuple(_tabulate(cells)),
        passed=tuple(_list_passed(searches, cells)),
        scope=(summarize_bounds(settings), *_name_unfinished(searches)),
        notes=(Note("bounds", tuple(format_amounts(settings))),),
        counts=(format_count(len(searches), "search"), format_count(states, "state"), format_release(searches[0].result)),
    )
    return merge([overview, *map(_note_search, searches)])


def _list_failures(searches: Searches) -> Iterator[Problem]:
    """Yield what fails the check. The first cell with a violated property, or with a gap, stands for the others."""
    told = set()
    for search in searches:
        for problem in search.list_problems():
            if problem.heading is not Heading.HAZARD:
                key = problem.heading, problem.ids
                yield structs.replace(problem, is_similar=key in told)
                told.add(key)


def _list_hazards(searches: Searches) -> Iterator[Problem]:
    """Yield each hazard once, from the first cell that needs the fewest faults for it."""
    reached = [each for search in searches for each in locate_hazards(search.result)]
    simplest: dict[str, Reached] = {}
    for each in sorted(reached, key=lambda each: len(each.faults or ())):
        simplest.setdefault(each.hazard.id, each)
    return describe_hazards([*simplest.values()])


def _select_singles(cells: Cells) -> Cells:
    """Omit the pairs of faults. Unlike a mix of kinds, these come with a cell without any fault."""
    return {(row, fault): result for (row, fault), result in cells.items() if "," not in fault or (row, NONE) not in cells}


def _tabulate(cells: Cells) -> Iterator[Table]:
    singles = _select_singles(cells)
    # A search with several kinds does not tell which of them a hazard needs.
    is_mix = any("," in fault for _, fault in singles)
    faults = "when these faults are allowed together" if is_mix else "after any of these faults"
    yield make_table([("hazard", "workloads", faults), *make_rows(singles)])
    if len(singles) < len(cells):
        yield make_table([("hazard", "workloads", "only after two faults together"), *make_pair_rows(cells)])


def _list_passed(searches: Searches, cells: Cells) -> Iterator[str]:
    if any(result.verdict is not Verdict.HOLDS for result in cells.values()):
        return
    first, *others = map(list_checked, cells.values())
    held = [name for name in first if all(name in checked for checked in others)]
    hazards = [hazard for search in searches for hazard in search.details.observable or ()]
    settings = [search.details.settings or "" for search in searches]
    with_faults = [text for text in settings if read_settings(text).get("fault") != "none"]
    second_delay = state_budgets(with_faults or settings, has_second_delay=True)
    deepened = {hazard: second_delay for search in searches for hazard in search.details.second_delay or ()}
    yield from state_guarantees(held, hazards, state_budgets(with_faults or settings), deepened)
    if len(_select_singles(cells)) < len(cells) and not make_pair_rows(cells):
        yield "no pair of faults has reached a hazard that its faults do not cause alone"


def _name_unfinished(searches: Searches) -> Iterator[str]:
    """Only a complete search has all its hazards, so the others are named."""
    stopped = defaultdict[str, list[str]](list)
    for search in searches:
        result = search.result
        if result.verdict is not Verdict.HOLDS:
            cause = "a search ends at the first finding that fails the check" if result.property else result.message
            stopped[cause].append(_name_cell(search.details))
    for cause, names in stopped.items():
        yield f"not finished, and may have more hazards: {name_some(names)} ({cause})"


def _note_search(search: Presenter[ExplorationDetails]) -> Diagnosis:
    steps = [f"{hazard.id}: {line}" for hazard in search.hazards for line in (*(hazard.steps or ()), hazard.replay)]
    notes = *search.list_notes(), Note("steps of each search", tuple(steps))
    return name_input(Diagnosis(notes=notes), _name_cell(search.details))


def _name_cell(details: ExplorationDetails) -> str:
    faults = "without a fault" if details.fault == NONE else f"with fault={name_faults(details.fault or '')}"
    return f"{details.workload} {faults}"
