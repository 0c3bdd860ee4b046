"""Selects the hazards in the result of an exploration."""

from collections.abc import Sequence

from kubeproof.conformance.commands.explore.causes import Reached
from kubeproof.conformance.commands.explore.places import locate_finding
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import list_violated


def list_reachable_hazards(result: Result) -> list[ExploredHazard]:
    """Return the hazards that are reachable."""
    return [hazard for hazard in _get_all_hazards(result) if hazard.steps is not None]


def list_findings(result: Result) -> list[ExploredHazard]:
    """Return the reachable hazards that say more than that their fault has happened."""
    return [hazard for hazard in list_reachable_hazards(result) if not (hazard.answer and hazard.answer.restates_fault)]


def list_forbidden_hazards(result: Result) -> list[str]:
    """Return the violated properties if each is a hazard that the user has forbidden, and otherwise none."""
    if not (isinstance(result.details, ExplorationDetails) and result.details.prevention):
        return []
    violated = list_violated(result)
    if others := {*violated} - {result.property}:  # Each search of a user's files has its own violation.
        from kubeproof.conformance.failover_search.result import ALL_HAZARDS

        if not others.issubset(ALL_HAZARDS):
            return []
    return violated


def locate_hazards(result: Result) -> list[Reached]:
    """Return the hazards that are findings, with their places."""
    details = result.get_details(ExplorationDetails)
    reached = []
    for hazard in list_findings(result):
        searches = [search for search in details.searches or () if hazard.id in search.hazards]
        searches.sort(key=lambda search: search.hazards[hazard.id] != hazard.run)  # The steps are those of the first place.
        workloads = details.workload or " and ".join(dict.fromkeys(search.workload for search in searches))
        what = ", ".join(filter(None, (workloads, "for `kubeproof replay`")))
        run = Place(what, hazard.run, hazard.line or None) if hazard.run else None
        real_replicas = searches[0].real_replicas if searches and hazard.found_with else None
        if hazard.found_with and hazard.found_with.replicas >= (real_replicas or 0):
            real_replicas = None
        places = locate_finding(result, hazard.id, searches, run)
        reached.append(Reached(hazard, places, is_built_in(details), real_replicas))
    return reached


def is_built_in(details: ExplorationDetails) -> bool:
    """Whether the model ships with kubeproof."""
    return not details.scenario or details.scenario.origin != "model"


def _get_all_hazards(result: Result) -> Sequence[ExploredHazard]:
    if isinstance(result.details, ExplorationDetails):
        return result.details.observable or ()
    return ()
