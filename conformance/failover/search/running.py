"""Runs one search of a plan at one size."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import msgspec

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.failover.search.planning import Search
from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import Scenario

AT_ANY_SIZE = ("two_leaders", "outage", "lost_write")
"""The hazards of the control plane, to which the replicas of a workload make no difference."""


class SearchResult(NamedTuple):
    """A search with the scenario of the largest size that it has run, and its result."""

    search: Search
    scenario: Scenario
    result: Result
    same_as: str = ""
    stopped_at: int = 0
    """The replicas of a larger size that has exceeded its share of the states."""

    @property
    def details(self) -> ExplorationDetails:
        """The details of the result."""
        return self.result.get_details(ExplorationDetails)

    @property
    def hazards(self) -> list[ExploredHazard]:
        """The hazards that it has reached."""
        return [hazard for hazard in self.details.observable or () if hazard.steps is not None]

    def list_unsettled(self) -> list[str]:
        """Return the forbidden hazards that it has not reached, but that the user's larger workload might."""
        owner = self.search.owner
        if self.result.verdict is not Verdict.HOLDS or owner is None or self.scenario.size["replicas"] >= owner.replicas:
            return []
        return [hazard for hazard in self.scenario.forbid if hazard not in AT_ANY_SIZE]


@dataclass(frozen=True)
class Searcher:
    """Runs searches with the options of one command. `name` is that of the scenario."""

    name: str
    forbidden: Sequence[str]
    limits: Limits
    how: How

    def run_size(self, search: Search, scenario: Scenario, most: int | None) -> SearchResult:
        """Run a search at one of its sizes, up to a number of states."""
        forbid = []
        if self.forbidden:
            known = {hazard.id for hazard in scenario.model().observable}
            forbid = [hazard for hazard in self.forbidden if hazard in known]
        scenario = msgspec.structs.replace(scenario, expected=Verdict.HOLDS, property=None, forbid=forbid)
        return SearchResult(search, scenario, explore_scenario(self.name, scenario, self.limits, _limit_states(self.how, most)))


def _limit_states(how: How, most: int | None) -> How:
    def check(exploration: Exploration) -> None:
        if how.progress is not None:
            how.progress(exploration)
        if most is not None and exploration.statistics.distinct > most:
            raise LimitReached(f"the limit of {most:,} states (to search longer, give a --time-limit) was reached")

    return replace(how, progress=check, forbids=())
