"""`kubeproof explore failover --all`: an overview of what each kind of failover can do to each kind of workload.

Every pair of a workload and a fault is a cell of the table, and one exploration (scenarios/failover_table.py). The cells run in
parallel. Instead of dozens of results, the user gets one table of the reachable hazards (failover_table.py), and each
distinct failure once.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.commands.explore.failover_bounds import format_amounts
from kubeproof.conformance.commands.explore.failover_claims import state_guarantees
from kubeproof.conformance.commands.explore.failover_table import describe_hazards, make_pair_rows, make_rows
from kubeproof.conformance.commands.explore.hazards import list_forbidden_hazards, list_reachable_hazards
from kubeproof.conformance.commands.explore.inputs import FAILOVER
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.failover.advice.caveats import name_some
from kubeproof.conformance.report.hazards import tabulate_hazards
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import abridge, indent
from kubeproof.conformance.report.results import format_verdict, make_printable
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.properties import list_checked, list_property_ids
from kubeproof.conformance.run.verdict import SEVERITY, Result, Verdict
from kubeproof.conformance.scenarios.failover_table import Cell, Table
from kubeproof.conformance.systems.kubernetes.model.failover.faults import NONE
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and


def format_overview(table: Table, results: Sequence[Result], *, unmatched: Sequence[Result]) -> list[str]:
    """Return the table of the hazards, from a result for each cell and for each required property that no cell has."""
    cells = dict(zip(table.cells.values(), results, strict=True))
    singles = {(cell.workload, cell.fault): result for cell, result in cells.items() if not cell.pair}
    hazards = describe_hazards(results)
    figures = f"{format_count(len(results), 'search')}, Kubernetes {table.release.label.partition(':')[0]}"
    rows = make_rows(singles)
    # A search with several kinds does not tell which of them a hazard needs.
    is_mix = any("," in fault for _, fault in singles)
    faults = "when these faults are allowed together" if is_mix else "after any of these faults"
    heading = _choose_heading([*results, *unmatched])
    summary = _summarize(results)
    if unmatched:
        known = dict.fromkeys(name for result in results for name in list_property_ids(result))
        summary += f"; --require has an unknown name: use one of {make_printable(', '.join(known))}"
    return [
        f"{format_verdict(heading)}  {make_printable(table.name)}  ({figures})  {summary}",
        *(tabulate([("hazard", "workloads", faults), *rows], heads=1) if rows else ()),
        *_format_pairs(cells),
        *(("", *tabulate_hazards(hazards), "") if hazards else ()),
        *abridge([line for result in results for line in present(result).format_text()], _format_violations(cells)),
        *_format_claim(results),
        *_format_coverage(cells),
        *_advise(table, cells),
    ]


def _summarize(results: Sequence[Result]) -> str:
    forbidden = dict.fromkeys(hazard for result in results for hazard in list_forbidden_hazards(result))
    count = len({*dict(describe_hazards(results)), *forbidden})
    summary = f"{format_count(count, 'hazard')} reached"
    if forbidden:
        return f"{summary}, of which you forbid {join_with_and([*forbidden])}"
    if any(result.verdict is not Verdict.HOLDS for result in results):
        return f"{summary}, but not every search has finished"
    return summary


def _choose_heading(results: Sequence[Result]) -> Heading:
    worst = max((result.verdict for result in results), key=SEVERITY.__getitem__)
    if worst is Verdict.HOLDS and any(map(list_reachable_hazards, results)):
        return Heading.HAZARD
    if worst is Verdict.VIOLATED and all(list_forbidden_hazards(result) for result in results if result.verdict is worst):
        return Heading.FAILING_HAZARD
    return Heading[worst.name]


def _format_pairs(cells: Mapping[Cell, Result]) -> Iterator[str]:
    """Yield the hazards that only pairs of faults cause, if pairs were explored."""
    pairs = [cell for cell in cells if cell.pair]
    if not pairs:
        return
    yield ""
    rows = make_pair_rows({(cell.workload, cell.fault): result for cell, result in cells.items()})
    if not rows:
        yield "No pair of faults has reached a hazard that its faults do not cause alone."
        return
    yield from tabulate([("hazard", "workloads", "only after two faults together"), *rows], heads=1)


def _format_claim(results: Sequence[Result]) -> Iterator[str]:
    """Yield what holds in all searches, if there is no other news."""
    if _choose_heading(results) is Heading.HOLDS:
        held = [name for name in list_checked(results[0]) if all(name in list_checked(result) for result in results)]
        hazards = [hazard for result in results for hazard in result.get_details(ExplorationDetails).observable or ()]
        yield state_guarantees(held, hazards)


def _format_coverage(cells: Mapping[Cell, Result]) -> Iterator[str]:
    """Yield what was searched. Only a complete search has all its hazards, so the others are named."""
    yield f"workloads searched: {', '.join(dict.fromkeys(cell.workload for cell in cells))}"
    yield from format_amounts([result.get_details(ExplorationDetails).settings or "" for result in cells.values()])
    stopped = defaultdict[str, list[str]](list)
    for cell, result in cells.items():
        if result.verdict is not Verdict.HOLDS:
            cause = "a search ends at the first finding that fails the check" if result.property else result.message
            stopped[cause].append(_name_cell(cell))
    for cause, names in stopped.items():
        yield make_printable(f"not finished, and may have more hazards: {name_some(names)} ({cause})")


def _format_violations(cells: Mapping[Cell, Result]) -> Iterator[str]:
    """Yield each violated property once, with the steps of the first cell that has it."""
    groups = defaultdict[str, list[Cell]](list)
    for cell, result in cells.items():
        if result.verdict is Verdict.VIOLATED:
            groups[result.property or result.message].append(cell)
    for first, *others in groups.values():
        likewise = f", and likewise in {format_count(len(others), 'other search')}" if others else ""
        yield f"in the search of {_name_cell(first)}{likewise}:"
        yield from indent(present(cells[first]).format_findings(), "  ")


def _advise(table: Table, cells: Mapping[Cell, Result]) -> Iterator[str]:
    """Yield the command of the search that has reached the most hazards."""
    reaching = [cell for cell, result in cells.items() if list_reachable_hazards(result)]
    if not reaching:
        return
    example = max(reaching, key=lambda cell: (len(list_reachable_hazards(cells[cell])), not cell.pair))
    chosen = {setting.partition("=")[0] for setting in example.settings}
    shared = [setting for setting in table.settings if setting.partition("=")[0] not in chosen]
    search = "kubeproof failover --search" if table.name == FAILOVER else f"kubeproof explore {table.name}"
    command = make_printable(" ".join((search, "-v --set", *shared, *example.settings)))
    yield f"next: for the steps to a hazard and what prevents it, search its workload and fault, as in `{command}`"


def _name_cell(cell: Cell) -> str:
    return f"{cell.workload} {'without a fault' if cell.fault == NONE else f'with fault={cell.fault}'}"
