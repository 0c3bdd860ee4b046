"""Formats the result of `kubeproof conform controller-manager` or `conform scheduler` for the terminal.

A component is tested like an operator, so the text starts as in operators.py. Then follow a table of the tests by kind of
fault, the known hazards (harmful behaviour that Kubernetes allows), and the differences from the reference.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.report.operators import ITEMS_MAX, count_tests, format_operator_result, label_lines, truncate_lines
from kubeproof.conformance.report.results import INDENT, make_printable
from kubeproof.conformance.run.details.campaign import ComponentDetails, FaultRow, KnownHazard
from kubeproof.conformance.run.verdict import Result


def format_component_result(result: Result) -> list[str]:
    """Return the result for people. `--json` and `--report` have everything that is cut here."""
    details = result.details
    lines = []
    if isinstance(details, ComponentDetails) and details.table:
        if details.version:
            lines += label_lines("version", [details.version])
        lines += label_lines("tests", _format_table(details.table))
        for hazard in details.hazards:
            lines += label_lines("hazard", [*_describe_hazard(hazard)])
        lines += label_lines("differs", truncate_lines([difference.message for difference in details.differences], ITEMS_MAX))
    return [*format_operator_result(result), *(f"{INDENT}{make_printable(line)}" for line in lines)]


def tabulate_faults(rows: Sequence[FaultRow]) -> list[Sequence[str]]:
    """Return the heads of the table of faults, and then the cells of each row."""
    return [FaultRow.__struct_fields__, *([*map(str, structs.astuple(row))] for row in rows)]


def _format_table(rows: Sequence[FaultRow]) -> list[str]:
    table = tabulate_faults(rows)
    width = max(len(row.fault) for row in rows)
    lines = []
    for fault, *counts in table:
        aligned = [count.rjust(len(head)) for count, head in zip(counts, table[0][1:], strict=True)]
        lines.append("  ".join([fault.ljust(width), *aligned]))
    return lines


def _describe_hazard(hazard: KnownHazard) -> Iterator[str]:
    example = f"such as if {hazard.fault}" if hazard.fault else "even without a fault"
    yield f"{hazard.id}: {hazard.effect}"
    yield f"  {count_tests(hazard.faults)}, {example}"
    if hazard.see:
        yield f"  see {hazard.see}"
    yield f"  {hazard.replay}"
