"""`kubeproof explore failover --all`: an overview of what each kind of failover can do to each kind of workload.

Every pair of a workload and a fault is a cell of the table, and one exploration (scenarios/failover_table.py). The cells run in
parallel. Instead of dozens of results, the user gets one table of the reachable hazards (failover_table.py), and each
distinct failure once.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.commands.explore.failover_bounds import format_amounts
from kubeproof.conformance.commands.explore.failover_table import describe_hazards, make_pair_rows, make_rows
from kubeproof.conformance.commands.explore.hazards import list_forbidden_hazards, list_reachable_hazards
from kubeproof.conformance.commands.explore.inputs import FAILOVER
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.failover.caveats import name_some
from kubeproof.conformance.report.hazards import tabulate_hazards
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import abridge
from kubeproof.conformance.report.results import format_verdict, make_printable
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.verdict import SEVERITY, Result, Verdict
from kubeproof.conformance.scenarios.failover_table import Cell, Table
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and


def format_overview(table: Table, results: Sequence[Result]) -> list[str]:
    """Return the table of the hazards, from a result for each cell."""
    cells = dict(zip(table.cells.values(), results, strict=True))
    singles = {(cell.workload, cell.fault): result for cell, result in cells.items() if not cell.pair}
    hazards = describe_hazards(results)
    figures = f"{format_count(len(results), 'search')}, Kubernetes {table.release.label.partition(':')[0]}"
    forbidden = dict.fromkeys(hazard for result in results for hazard in list_forbidden_hazards(result))
    summary = f"{format_count(len({*dict(hazards), *forbidden}), 'hazard')} reached"
    if forbidden:
        summary += f", of which you forbid {join_with_and([*forbidden])}"
    shared = [setting for setting in table.settings if not setting.startswith(("workload=", "fault="))]
    search = "kubeproof failover --search" if table.name == FAILOVER else f"kubeproof explore {table.name}"
    command = " ".join((search, "-v --set", *shared, *Cell("WORKLOAD", "FAULT").settings))
    rows = make_rows(singles)
    return [
        f"{format_verdict(_choose_heading(results))}  {make_printable(table.name)}  ({figures})  {summary}",
        *(tabulate([("hazard", "workloads", "after any of these faults"), *rows], heads=1) if rows else ()),
        *_format_pairs(cells),
        *(("", *tabulate_hazards(hazards), "") if hazards else ()),
        *_format_coverage(cells),
        f"next: `{make_printable(command)}` prints the bounds of one search, the steps to its hazards, and what prevents them",
        *abridge([line for result in results for line in present(result).format_text()], _format_failures(results)),
    ]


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
    yield from tabulate([("hazard", "workloads", "only after two faults"), *rows], heads=1)
    yield "A pair is `--set fault=FIRST,SECOND faults=2`; with a node, `--set fault=FIRST outages=1 deletions=0`."


def _format_coverage(cells: Mapping[Cell, Result]) -> Iterator[str]:
    """Yield what was searched. Only a complete search has all its hazards, so the others are named."""
    yield f"workloads searched: {', '.join(dict.fromkeys(cell.workload for cell in cells))}"
    yield f"faults tried: {', '.join(dict.fromkeys(cell.fault for cell in cells if not cell.pair))}"
    yield from format_amounts([result.get_details(ExplorationDetails).settings or "" for result in cells.values()])
    if stopped := [f"{cell.workload} with {cell.fault}" for cell, result in cells.items() if result.verdict is not Verdict.HOLDS]:
        yield f"these searches ended early, and may have more hazards: {name_some(stopped)}"


def _format_failures(results: Iterable[Result]) -> Iterator[str]:
    """Yield each cause for which cells do not hold once, with the first of these cells."""
    groups: dict[tuple[Verdict, str], list[Result]] = {}
    for result in results:
        if result.verdict is not Verdict.HOLDS:
            groups.setdefault((result.verdict, result.property or result.message), []).append(result)
    for (verdict, cause), (first, *others) in groups.items():
        if verdict is Verdict.VIOLATED:
            yield from present(first).format_text()
        else:
            yield (f"{format_verdict(verdict)}  {make_printable(first.subject)}: {make_printable(cause)}")
        if others:
            yield (f"          likewise in {format_count(len(others), 'other search')}")
