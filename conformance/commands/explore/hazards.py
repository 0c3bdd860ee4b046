"""Selects and counts the hazards in the result of an exploration."""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.commands.explore.failover_bounds import is_failover, may_stop_by_lost_nodes
from kubeproof.conformance.commands.explore.failover_claims import HAZARD_NOUNS
from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.properties import list_checked, list_violated
from kubeproof.conformance.run.verdict import Result, Verdict

OUTAGE = "outage"
"""The hazard in which a control plane accepts no more writes. It is too grave to be only a name in a list."""


def list_reachable_hazards(result: Result) -> list[ExploredHazard]:
    """Return the hazards that are reachable."""
    return [hazard for hazard in _get_all_hazards(result) if hazard.steps is not None]


def list_forbidden_hazards(result: Result) -> list[str]:
    """Return the violated properties if each is a hazard that the user has forbidden, and otherwise none."""
    if not (isinstance(result.details, ExplorationDetails) and result.details.prevention):
        return []
    violated = list_violated(result)
    if others := {*violated} - {result.property}:  # Each search of a user's files has its own violation.
        from kubeproof.conformance.failover.search.result import ALL_HAZARDS

        if not others.issubset(ALL_HAZARDS):
            return []
    return violated


def summarize_hazards(result: Result) -> str:
    """Return how many hazards are reachable, and which. It is empty if the result looks for none."""
    if isinstance(result.details, ExplorationDetails) and result.details.prevention:
        return f"the forbidden hazard {result.property} is reachable"
    total = len(_get_all_hazards(result))
    if not total:
        return ""
    names = [hazard.id for hazard in list_reachable_hazards(result)]
    if result.verdict is Verdict.VIOLATED and not names:  # Beside a violation, that would read as good news.
        return ""
    details = result.get_details(ExplorationDetails)
    if result.verdict is Verdict.HOLDS and is_failover(details):  # A forbidden hazard is checked as a property.
        total += sum(name in HAZARD_NOUNS for name in list_checked(result))
    count = f"{len(names)} of {total} hazard{'' if total == 1 else 's'}"
    # Only a complete search shows that the others are not reachable.
    summary = f"{count} reachable" if result.verdict is Verdict.HOLDS else f"{count} found"
    if result.verdict is not Verdict.HOLDS and not details.complete:
        summary += " before the search stopped"
    if stops_cluster(result):
        summary = f"lost control-plane nodes stop the cluster; {summary}"
    return f"{summary}: {', '.join(names)}" if names else summary


def stops_cluster(result: Result) -> bool:
    """Whether a search has found that lost control-plane nodes stop the cluster."""
    has_outage = any(hazard.id == OUTAGE for hazard in list_reachable_hazards(result))
    return has_outage and may_stop_by_lost_nodes(result.get_details(ExplorationDetails))


def _get_all_hazards(result: Result) -> Sequence[ExploredHazard]:
    if isinstance(result.details, ExplorationDetails):
        return result.details.observable or ()
    return ()
