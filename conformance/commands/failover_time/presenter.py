"""Formats the result of `kubeproof failover-time`, for the terminal and the HTML page.

The table has a row for each way in which a leader can fail, such as a crash or a partition. It says how long there is no leader
afterwards, and whether two can be active at the same time. systems/election/failover_time.py computes these times.
"""

from __future__ import annotations

from kubeproof.conformance.report.lines import indent
from kubeproof.conformance.report.results import format_result
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.timing import TimingDetails
from kubeproof.conformance.run.verdict import Result


def format_timing(result: Result) -> list[str]:
    """Return the result for people."""
    return [*format_result(result), *indent(format_failures(result))]


def format_failures(result: Result) -> list[str]:
    """Return the table of the failures. An invalid timing has none."""
    if not isinstance(result.details, TimingDetails):
        return []
    rows = []
    for component, failures in result.details.components.items():
        rows.append((component, "without a leader", "two leaders"))
        for name, times in failures.items():
            together = "no" if times.together is None else f"for up to {times.together:g} s"
            rows.append((f"  {name}", f"{times.first:g} to {times.last:g} s", together))
    outage = f"the leader survives an outage of the API server that is shorter than {result.details.outage_survived:g} s"
    return [*tabulate(rows), outage]
