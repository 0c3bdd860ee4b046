"""Formats the result of `kubeproof schedule` as a table, with a row for each node.

Nodes that fit come first, from the best to the worst, with a column for each scoring plugin. Then follow the nodes on which a
preemption would help, and then the others with the filter that rejected them. Many nodes with the same reason share a row.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import groupby

from msgspec import UNSET

from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.placement import PlacementDetails
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.verdict import Verdict

ALIKE_MAX = 20
"""More nodes with the same reason share a row."""
VOLUME_PLUGINS = ("VolumeBinding", "VolumeRestrictions", "VolumeZone")
WORD = re.compile(r"[A-Z]?[a-z]+")


class PlacementPresenter(Presenter[PlacementDetails]):
    """Where a pod is placed, and why not elsewhere."""

    template = "commands/schedule/section.html"

    def format_text(self) -> list[str]:
        return [*super().format_text(), *format_table(self.details)]

    def state_opening(self) -> str:
        sentence = super().state_opening()
        return f"Pod {sentence}" if self.result.verdict is Verdict.HOLDS and self.details.node else sentence

    def list_nodes(self) -> tuple[list[str], list[list[str]]]:
        """Return the plugins and the rows of the page's table."""
        return _score_nodes(self.details)

    def state_outcome(self) -> str:
        if self.result.verdict is not Verdict.VIOLATED:
            return super().state_outcome()
        pod = f"pod {self.details.pod}" if self.details.pod else "a pod"
        return f"{pod} is not schedulable: {self.result.message}"

    def advise_on_gaps(self) -> str:
        if any(gap.kind is GapKind.UNSETTLED for gap in self.result.gaps):
            return (
                "next: save the cluster again once the claim exists and is Bound, or use a StorageClass with WaitForFirstConsumer"
            )
        return ""

    def advise_on_violation(self) -> str:
        if not self.details.pod:
            return "next: change the workload, or the object for which the API server rejects its pod"
        if self.details.preemption:
            return "next: to avoid that eviction, change the pod or the nodes so that one of these reasons no longer applies"
        if any(status.by in VOLUME_PLUGINS for status in (self.details.refused or {}).values()):
            return "next: check the pod's volumes and PersistentVolumeClaims (`kubectl describe pvc`), then any other reason"
        return "next: change the pod or the nodes so that one of these reasons no longer applies"


def format_table(details: PlacementDetails) -> list[str]:
    """Return the lines of the table."""
    if details.scores is UNSET:  # No pod has reached the scheduler.
        return []
    columns, nodes = _score_nodes(details)
    heads = [["total", "score"] if name == "total" else WORD.findall(name) for name in ("node", *columns, "verdict")]
    height = max(map(len, heads))
    # To keep the columns narrow, a plugin's name gets a line for each word, aligned at the bottom.
    padded = [[""] * (height - len(words)) + words for words in heads]
    rows = [list(line) for line in zip(*padded, strict=True)]
    return tabulate([*rows, *nodes], heads=height, right=range(1, len(columns) + 1))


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
        yield node, "best" if node in (details.best or ()) else "fits"
    candidates = {option.node: option.victims for option in details.preemption.candidates} if details.preemption else {}
    reasons = {
        node: f"{status.by or 'other nodes'}: {', '.join(status.reasons)}" for node, status in (details.refused or {}).items()
    }
    for node, victims in candidates.items():
        yield node, f"{reasons[node]}; the pod would fit after evicting {', '.join(victims)}"
    others = sorted([node for node in reasons if node not in candidates], key=reasons.__getitem__)
    for reason, alike in groupby(others, reasons.__getitem__):
        first, *more = alike
        if len(more) < ALIKE_MAX:
            yield from [(node, reason) for node in (first, *more)]
        else:
            yield f"{first} and {len(more):,} others", reason
