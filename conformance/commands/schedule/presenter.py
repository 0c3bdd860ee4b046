"""Formats the result of `kubeproof schedule` as a table, with a row for each node.

Nodes that fit come first, from the best to the worst, with a column for each scoring plugin. Then follow the nodes on which a
preemption would help, and then the others with the filter that rejected them. Many nodes with the same reason share a row.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby

from msgspec import UNSET

from kubeproof.conformance.report.lines import abridge, indent
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_heading
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.placement import PlacementDetails
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and

ALIKE_MAX = 20
"""More nodes with the same reason share a row."""
NAMED_MAX = 3


class PlacementPresenter(Presenter[PlacementDetails]):
    """Where a pod is placed, and why not elsewhere."""

    template = "commands/schedule/section.html"
    hidden_figures = ("why_pending", "post_filter")

    def format_text(self) -> list[str]:
        if not self.details.pod or self.result.verdict is Verdict.UNKNOWN:
            return [*super().format_text(), *format_table(self.details)]
        lines = [self.state_outcome()]
        if reason := self.details.why_pending:
            whole = f"the scheduler says: {reason} {self.details.post_filter}"
            is_in_table = 0 < len(self.details.refused or ()) <= NAMED_MAX  # A few rows need no summary.
            lines += abridge([whole], () if is_in_table else [f"the scheduler says: {reason}"])
        lines += [*(self.details.notes or ()), *filter(None, [self.advise()])]
        return [*format_heading(self), *indent(lines), *format_table(self.details)]

    def list_explanations(self) -> Sequence[str]:
        if not self.details.pod or self.result.verdict is Verdict.UNKNOWN:  # Then the message has them.
            return ()
        reasons = [f"the scheduler says: {self.details.why_pending}"] if self.details.why_pending else []
        return [*reasons, *(self.details.notes or ())]

    def list_nodes(self) -> tuple[list[str], list[list[str]]]:
        """Return the plugins and the rows of the page's table."""
        return _score_nodes(self.details)

    def state_outcome(self) -> str:
        details = self.details
        if not details.pod or self.result.verdict is Verdict.UNKNOWN:
            return self.result.message
        if details.node:
            best = _name_best(details.best or [details.node], has_scores=bool(details.scores))
            return f"pod {details.pod} can be scheduled: it goes to {best}"
        if preemption := details.preemption:
            victims = next(option.victims for option in preemption.candidates if option.node == preemption.node)
            eviction = f"{join_with_and(victims)} from {_name_node(preemption.node)}"
            return f"pod {details.pod} fits on no node, so the scheduler evicts {eviction}"
        return f"pod {details.pod} stays Pending: it fits on no node, and the scheduler evicts no pod for it"

    def advise_on_gaps(self) -> str:
        if any(gap.kind is GapKind.UNSETTLED for gap in self.result.gaps):
            return (
                "next: save the cluster again once the claim exists and is Bound, or use a StorageClass with WaitForFirstConsumer"
            )
        return ""

    def advise_on_violation(self) -> str:
        if not self.details.pod:
            return "next: change the workload, or the object for which the API server rejects its pod"
        from kubeproof.conformance.commands.schedule.advice import list_remedies

        remedies = "; or ".join(list_remedies((self.details.refused or {}).values()))
        if not remedies:
            return ""
        return f"next: to avoid the eviction, {remedies}" if self.details.preemption else f"next: {remedies}"


def _name_best(nodes: Sequence[str], *, has_scores: bool) -> str:
    """Return the nodes among which the scheduler chooses."""
    first, *others = map(_name_node, nodes)
    if not others:
        return f"{first}, which has the highest score" if has_scores else first
    if len(others) >= NAMED_MAX:
        return f"{first} or one of {len(others):,} others that are equally good"
    return f"{' or '.join([first, *others])}, which are equally good"


def _name_node(name: str) -> str:
    return name if "node" in name else f"node {name}"


def format_table(details: PlacementDetails) -> list[str]:
    """Return the lines of the table."""
    if details.scores is UNSET:  # No pod has reached the scheduler.
        return []
    columns, nodes = _score_nodes(details)
    heads = ["node", *["total score" if name == "total" else name for name in columns]]
    heads.append("verdict" if details.node else "why the pod does not fit")
    return tabulate([heads, *nodes], heads=1, right=range(1, len(columns) + 1))


def _score_nodes(details: PlacementDetails) -> tuple[list[str], list[list[str]]]:
    """Return the plugins, and each node with their scores and its verdict. Plugins that give 0 to all nodes are omitted."""
    scores = details.scores or {}
    names = dict.fromkeys(name for of_node in scores.values() for name, score in of_node.items() if score)
    columns = sorted(names, key=lambda name: name != "total")
    rows = []
    for node, verdict in _list_verdicts(details):
        rows.append([node, *[str(scores[node].get(name, 0)) if node in scores else "" for name in columns], verdict])
    return columns, rows


def _list_verdicts(details: PlacementDetails) -> Iterator[tuple[str, str]]:
    """Yield each node with its verdict: those that fit, then those on which evictions help, then the others."""
    scores = details.scores or {}
    for node in sorted(scores, key=lambda name: -scores[name]["total"]) or filter(None, [details.node]):
        yield node, "best" if scores and node in (details.best or ()) else "fits"
    candidates = {option.node: option for option in details.preemption.candidates} if details.preemption else {}
    reasons = {
        node: f"{status.by or 'other nodes'}: {', '.join(status.reasons)}" for node, status in (details.refused or {}).items()
    }
    for node, option in candidates.items():
        budget = ", against a PodDisruptionBudget" if option.pdb_violations else ""
        yield node, f"{reasons[node]}; a preemption here evicts {join_with_and(option.victims)}{budget}"
    others = sorted([node for node in reasons if node not in candidates], key=reasons.__getitem__)
    for reason, alike in groupby(others, reasons.__getitem__):
        first, *more = alike
        if len(more) < ALIKE_MAX:
            yield from [(node, reason) for node in (first, *more)]
        else:
            yield f"{first} and {len(more):,} others", reason
