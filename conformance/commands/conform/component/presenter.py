"""Formats the result of `kubeproof conform controller-manager` or `conform scheduler` for the terminal.

A component is tested like an operator, so the text starts as in operators.py. Then follow a table of the tests by kind of
fault, the known hazards (harmful behaviour that Kubernetes allows), and the differences from the reference.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import structs

from kubeproof.conformance.commands.operator.presenter import describe_hazard, format_operator_result, label_lines
from kubeproof.conformance.report.hazards import tabulate_hazards
from kubeproof.conformance.report.lines import abridge, indent, keep_first
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.campaign import ComponentDetails, FaultRow
from kubeproof.conformance.run.verdict import Result


def format_component_result(result: Result) -> list[str]:
    """Return the result for people."""
    details = result.details
    lines = []
    if isinstance(details, ComponentDetails) and details.table:
        table = tabulate_faults(details.table)
        lines += tabulate(table, heads=1, right=range(1, len(table[0])))
        effects = tabulate_hazards((hazard.id, hazard.effect) for hazard in details.hazards)
        examples = [line for hazard in details.hazards for line in describe_hazard(hazard)]
        lines += abridge(examples, effects, "replay command", len(details.hazards))
        lines += keep_first(
            label_lines("differs", [difference.message for difference in details.differences]), 1, "more difference"
        )
    return [*format_operator_result(result), *indent(lines)]


def tabulate_faults(rows: Sequence[FaultRow]) -> list[Sequence[str]]:
    """Return the heads of the table of faults, and then the cells of each row."""
    return [FaultRow.__struct_fields__, *([*map(str, structs.astuple(row))] for row in rows)]
