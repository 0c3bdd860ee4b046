"""Selects and words the hazards in the result of an exploration, for the terminal, the HTML page, JUnit and SARIF.

A hazard is a harmful situation that the system allows by design, such as more pods than replicas after a failover. It is no
violation, so the verdict stays `holds`. Every report therefore has to mention the reachable ones separately.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kubeproof.conformance.report.lines import keep_whole
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.verdict import Result

OUTAGE = "outage"
"""The hazard in which a control plane accepts no more writes. It is too grave to be only a name in a list."""


def list_reachable_hazards(result: Result) -> list[ExploredHazard]:
    """Return the hazards that are reachable."""
    return [hazard for hazard in _get_all_hazards(result) if hazard.steps is not None]


def summarize_hazards(result: Result) -> str:
    """Return how many hazards are reachable, and which. It is empty if the result looks for none."""
    total = len(_get_all_hazards(result))
    if not total:
        return ""
    names = [hazard.id for hazard in list_reachable_hazards(result)]
    summary = f"{len(names)} of {total} hazard{'' if total == 1 else 's'} reachable"
    if OUTAGE in names:
        summary = f"the fault stops the cluster; {summary}"
    return f"{summary}: {', '.join(names)}" if names else summary


def tabulate_hazards(effects: Iterable[tuple[str, str]]) -> list[str]:
    """Return a table of hazards from their ids and what they do."""
    return tabulate([("hazard", "can happen; no violation unless you --forbid it"), *effects])


def explain_hazard(hazard: ExploredHazard) -> list[str]:
    """Return the steps that lead to a hazard, what prevents it, and the command that replays it."""
    lines = list(hazard.steps or ())
    if hazard.prevention:
        lines.append(f"prevented by: {hazard.prevention}")
    if hazard.replay:
        lines.append(keep_whole(f"replay: {hazard.replay}"))
    return lines


def _get_all_hazards(result: Result) -> Sequence[ExploredHazard]:
    if isinstance(result.details, ExplorationDetails):
        return result.details.observable or ()
    return ()
