"""Words hazards, for the terminal and SARIF.

A hazard is a harmful situation that the system allows by design, such as more pods than replicas after a failover. It is no
violation, so the verdict stays `holds`. Every report therefore has to mention the reachable ones separately.
"""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.report.lines import keep_whole
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.exploration import ExploredHazard


def tabulate_hazards(effects: Iterable[tuple[str, str]]) -> list[str]:
    """Return a table of hazards from their ids and what they do."""
    return tabulate([("hazard", "what can happen (it fails the check only with --forbid)"), *effects])


def explain_hazard(hazard: ExploredHazard) -> list[str]:
    """Return the steps that lead to a hazard, what prevents it, and the command that replays it."""
    lines = list(hazard.steps or ())
    if hazard.prevention:
        lines.append(f"prevented by: {hazard.prevention}")
    if hazard.replay:
        lines.append(keep_whole(f"replay: {hazard.replay}"))
    return lines
