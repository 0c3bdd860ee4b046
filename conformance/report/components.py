"""The result of `kubeproof conform` for one plan as text: that of an operator, then a table of the faults, and the hazards."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from kubeproof.conformance.report.operators import INDENT, ITEMS_MAX, cut, labelled, operator_lines
from kubeproof.conformance.report.results import printable
from kubeproof.conformance.run.verdict import Result


def component_lines(result: Result) -> list[str]:
    """Return the result for people. `--json` and `--report` have everything that is cut here."""
    details: Mapping[str, Any] = result.details
    lines = []
    if details.get("table"):
        lines += labelled("version", [details["version"]] if details["version"] else [])
        lines += labelled("tests", _format_table(details["table"]))
        for hazard in details["hazards"]:
            lines += labelled("hazard", [*_describe(hazard)])
        lines += labelled("differs", cut([each["message"] for each in details.get("differences", ())], ITEMS_MAX))
    return [*operator_lines(result), *(f"{INDENT}{printable(line)}" for line in lines)]


def _format_table(rows: Sequence[Mapping[str, Any]]) -> list[str]:
    first, *columns = rows[0]
    width = max(len(row[first]) for row in rows)
    cells = [{name: name for name in rows[0]}, *rows]
    return ["  ".join([row[first].ljust(width), *(str(row[name]).rjust(len(name)) for name in columns)]) for row in cells]


def _describe(hazard: Mapping[str, Any]) -> Iterator[str]:
    count = len(hazard["faults"])
    yield f"{hazard['id']}: {hazard['effect']}"
    yield f"  {count:,} test{'s' * (count > 1)}, " + (
        f"such as if {hazard['fault']}" if hazard["fault"] else "even without a fault"
    )
    if hazard["see"]:
        yield f"  see {hazard['see']}"
    yield f"  {hazard['replay']}"
