"""`kubeproof explore failover --all`: an overview of what each kind of failover can do to each kind of workload.

Every pair of a workload and a fault is a cell of the table, and one exploration (scenarios/failover_table.py). The cells run in
parallel. Instead of dozens of results, the user gets one table of the reachable hazards (report/failover_table.py), and each
distinct failure once.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kubeproof.conformance.cli.output import Report, count_inputs
from kubeproof.conformance.jobs.job import Job
from kubeproof.conformance.report.exploration import format_exploration
from kubeproof.conformance.report.failover_table import NO_HAZARD, assign_letters, make_legend, make_rows
from kubeproof.conformance.report.lines import abridge
from kubeproof.conformance.report.results import format_verdict, make_printable
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import SEVERITY, Result, Verdict
from kubeproof.conformance.scenarios.ahead import Ahead
from kubeproof.conformance.scenarios.failover_table import Cell, Table
from kubeproof.conformance.systems.kubernetes.model.failover.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count
from kubeproof.conformance.workers.executor import Executor

KIND = "exploration"


def explore_all(table: Table, executor: Executor, report: Report) -> int:
    """Print a JSON result for each cell, or else the table. Return the exit code of all cells."""
    subjects = [*table.cells]
    if report.as_json:
        return report.check_all(KIND, subjects, table.explore_cell, executor=executor)
    ahead = Ahead(KIND, table.explore_cell, subjects, lambda: Limits(report.time_limit, report.memory_limit), executor)
    # The workers apply the limits. A Job is used only to turn a cell's exception into its result.
    results = [
        report.required.apply(Job(KIND, subject, lambda each, _: ahead(each)).run(Limits())) for subject in count_inputs(subjects)
    ]
    letters = assign_letters(HAZARDS)
    worst = max((result.verdict for result in results), key=SEVERITY.__getitem__)
    figures = f"{format_count(len(results), 'exploration')}, Kubernetes {table.release.label.partition(':')[0]}"
    shared = [setting for setting in table.settings if not setting.startswith(("workload=", "fault="))]
    command = " ".join(("kubeproof explore", table.name, "-v --set", *shared, *Cell("WORKLOAD", "FAULT").settings))
    lines = [
        f"{format_verdict(worst)}  {make_printable(table.name)}  ({figures})",
        *tabulate(make_rows(dict(zip(table.cells.values(), results, strict=True)), letters), heads=1),
        "",
        "A letter is a hazard that this fault can cause. Kubernetes allows these:",
        *tabulate([*make_legend(results, letters), (NO_HAZARD, "", "No hazard is reachable within the bounds.")]),
        f"The bounds of a cell, the steps to its hazards, and what prevents them: `{make_printable(command)}`",
        *abridge([line for result in results for line in format_exploration(result)], _format_failures(results)),
    ]
    report.print_lines(lines)
    for result in results:
        report.annotate(result)
    return report.end(results)


def _format_failures(results: Iterable[Result]) -> Iterator[str]:
    """Yield each cause for which cells do not hold once, with the first of these cells."""
    groups: dict[tuple[Verdict, str], list[Result]] = {}
    for result in results:
        if result.verdict is not Verdict.HOLDS:
            groups.setdefault((result.verdict, result.property or result.message), []).append(result)
    for (verdict, cause), (first, *others) in groups.items():
        if verdict is Verdict.VIOLATED:
            yield from format_exploration(first)
        else:
            yield (f"{format_verdict(verdict)}  {make_printable(first.subject)}: {make_printable(cause)}")
        if others:
            yield (f"          likewise in {format_count(len(others), 'other cell')}")
