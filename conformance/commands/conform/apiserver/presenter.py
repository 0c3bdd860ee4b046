"""Formats the result of `kubeproof conform apiserver`, for the terminal and the HTML page.

A table has a row for each guarantee. Each violation follows as a sequence diagram in text, with a lane for each client and
server. A known hazard gets only a sentence in the terminal, since every run on Kubernetes has some.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from kubeproof.conformance.report.hazards import tabulate_hazards
from kubeproof.conformance.report.lines import INDENT, abridge, detail, indent, set_layout, wrap
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.apiserver import ApiServerDetails, Guarantee, LaneStep, ShrunkViolation
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.verdict import Verdict

STEPS_MAX = 40
"""Of a longer example only the evidence and the faults are drawn."""


class ApiServerPresenter(Presenter[ApiServerDetails]):
    """The tests of API servers."""

    template = "commands/conform/apiserver/section.html"

    @property
    def hazard_ids(self) -> list[str]:
        return [hazard.id for hazard in self.details.hazards]

    @property
    def has_only_forbidden_hazards(self) -> bool:
        violations = self.details.violations
        return bool(violations) and all(violation.effect for violation in violations)

    def format_text(self) -> list[str]:
        lines = super().format_text()
        if self.details.requests:
            lines += format_guarantees(self.details)
        return lines

    @staticmethod
    def select_steps(example: ShrunkViolation) -> list[LaneStep]:
        """Return the steps of an example that are drawn."""
        if len(example.steps) <= STEPS_MAX:
            return example.steps
        evidence = {step.line for step in example.steps if step.note or step.kind == "fault"}
        return [step for step in example.steps if step.line in evidence]

    @staticmethod
    def list_lanes(steps: Sequence[LaneStep]) -> list[str]:
        """Return the clients, and then the servers."""
        return [*dict.fromkeys(step.client for step in steps if step.client), *sorted({step.server for step in steps})]

    def advise_on_violation(self) -> str:
        if self.has_only_forbidden_hazards:
            return "next: Kubernetes itself has this flaw; make your clients safe against it, or omit --forbid"
        return "next: report the example below to the maintainers of this API server, or of its store"

    def advise_on_gaps(self) -> str:
        if any(gap.kind is GapKind.LIMIT for gap in self.result.gaps):
            return "next: raise that limit, or test less, such as with --no-races or a shorter --duration"
        if all(gap.kind is GapKind.UNCHECKED for gap in self.result.gaps):  # Only `--require` is unmet.
            return ""
        return "next: look for the cause in the logs of the API server and its store; if they are only slow, raise --timeout"


def format_guarantees(details: ApiServerDetails) -> list[str]:
    """Return the table, what was tested, and the examples."""
    others = [row for row in details.guarantees if row.verdict != Verdict.HOLDS]
    count = len(details.guarantees) - len(others)
    lines = abridge(_tabulate_guarantees(details.guarantees), _tabulate_guarantees(others), "kept guarantee", count)
    facts = {
        "version": details.version,
        "etcd": details.etcd_version,
        "resources": ", ".join(details.resources),
        "faults": ", ".join(dict.fromkeys(details.faults)) or "none",
        "not offered": ", ".join(details.not_offered),
        "seed": str(details.seed),
        "whole recordings": ", ".join(details.runs),
    }
    lines += detail(["", *(f"{name}: {text}" for name, text in facts.items() if text)])
    hazards = []
    for hazard in details.hazards:
        hazards += ["", f"hazard    {hazard.id} ({', '.join(hazard.resources)})", f"{INDENT}{hazard.effect}"]
    lines += abridge(hazards, tabulate_hazards((hazard.id, hazard.effect or "") for hazard in details.hazards))
    for violation in details.violations:
        lines += ["", f"{'HAZARD' if violation.effect else 'VIOLATED':10}{violation.id}", *_format_example(violation)]
    return indent(lines, "")


def _tabulate_guarantees(guarantees: Sequence[Guarantee]) -> list[str]:
    if not guarantees:
        return []
    rows = [("verdict", "guarantee", "times checked", "")]
    for row in guarantees:
        if row.verdict == Verdict.VIOLATED:
            rows.append((row.verdict.upper(), row.id, f"{row.comparisons:,}", row.sentence))
        else:
            rows.append((row.verdict, row.id, f"{row.comparisons:,}", row.message or row.sentence))
    return tabulate(rows, right={2})


def _format_example(example: ShrunkViolation) -> Iterator[str]:
    yield f"{INDENT}{example.message}"
    steps = ApiServerPresenter.select_steps(example)
    if len(steps) < len(example.steps):
        yield f"{INDENT}{len(example.steps) - len(steps):,} further steps are only in the recording"
    if steps:
        yield from draw_lanes(steps)
    if example.run:
        yield f"{INDENT}recording: {example.run}"


def draw_lanes(steps: Sequence[LaneStep]) -> Iterator[str]:
    """Yield a heading with the clients and then the servers, and a line for each step."""
    lanes = ApiServerPresenter.list_lanes(steps)
    headings = [f"{name}  " for name in lanes]
    idle = "".join("|".ljust(len(heading)) for heading in headings).rstrip()
    columns = [column for column, character in enumerate(idle) if character == "|"]
    yield f"{'ms':>8}  {''.join(headings)}".rstrip()
    for step in steps:
        left = right = columns[lanes.index(step.server)]
        mark = "X"
        if step.client:
            left = columns[lanes.index(step.client)]
            shaft = "-" * (right - left - 2)
            mark = f"o{shaft}>|" if step.kind == "request" else f"|<{shaft}o"
        lines = [f"{step.time_ms:8.0f}  {idle[:left]}{mark}{idle[right + 1 :]}  {step.what}"]
        if step.note:
            lines.append(f"{INDENT}{idle}    ^ {step.note}")
        yield from (set_layout(line, partial(wrap, line, hanging=len(INDENT + idle) + 4)) for line in lines)
