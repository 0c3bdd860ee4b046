"""Formats the result of `kubeproof conform store` as a table, for the terminal and the HTML page.

A need is a behaviour of etcd on which Kubernetes relies, such as consistent pagination. Each row has the verdict on one need,
and what breaks without it. Differences from etcd that do not harm Kubernetes follow in a second table.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from kubeproof.conformance.report.lines import INDENT, abridge, detail, indent, set_layout, wrap
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import make_printable
from kubeproof.conformance.run.details.store import StoreDetails, StoreNeed
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.verdict import Verdict


class StorePresenter(Presenter[StoreDetails]):
    """The tests of a store."""

    template = "commands/conform/store/section.html"

    def format_text(self) -> list[str]:
        return [*super().format_text(), *format_needs(self.details)]

    def advise_on_violation(self) -> str:
        return "next: report each violated row to the maintainers of this store, or try a later release of it"

    def advise_on_gaps(self) -> str:
        if any(gap.kind is GapKind.FAILED_WORK for gap in self.result.gaps):
            return "next: look for the cause in the store's log, and repeat the undecided needs with --only"
        return ""


def format_needs(details: StoreDetails) -> list[str]:
    """Return the table of the needs. Of what Kubernetes does not use, only the differences from etcd are listed."""
    if not details.needs:
        return []
    needs = [row for row in details.needs if row.required]
    unmet = [row for row in needs if row.verdict != Verdict.HOLDS]
    heads = "verdict", "need", "what breaks without it"
    lines = abridge(_tabulate_needs(heads, needs), _tabulate_needs(heads, unmet), "met need", len(needs) - len(unmet))
    differences = [row for row in details.needs if not row.required and row.verdict != Verdict.HOLDS]
    heads = "verdict", "differs from etcd", "why it does not matter"
    return lines + detail(_tabulate_needs(heads, differences), "harmless difference", len(differences))


def _tabulate_needs(heads: Sequence[str], needs: Sequence[StoreNeed]) -> list[str]:
    if not needs:
        return []
    lines = ["", *_format_row(heads, needs)]
    for need in needs:
        is_violated = need.verdict == Verdict.VIOLATED
        verdict = need.verdict.upper() if is_violated else need.verdict
        attempts = f" ({need.attempts:,} attempts)" if need.attempts else ""
        lines += _format_row((verdict, need.id, need.reason + attempts), needs)
        if need.message:
            lines += indent([f"  {need.message}"])
        if is_violated:
            lines += indent([f"  Kubernetes relies on it in {need.source}"])
    return lines


def _format_row(cells: Sequence[str], needs: Sequence[StoreNeed]) -> list[str]:
    verdict, id_, text = cells
    width = max(len(need.id) for need in needs)
    row = make_printable(f"{verdict:8}  {id_:{width}}  {text}")
    return [set_layout(row, partial(wrap, row, hanging=len(INDENT) + width + 2))]
