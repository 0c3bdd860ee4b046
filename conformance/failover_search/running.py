"""Runs one search of a plan at one size."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubeproof.conformance.explore.explorer import Exploration, Statistics
from kubeproof.conformance.failover_search.budgets import OF_CONTROL_PLANE
from kubeproof.conformance.failover_search.invariants import EVENTS
from kubeproof.conformance.failover_search.planning import Search
from kubeproof.conformance.failover_search.sightings import Sightings
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.exploration import (
    ExplorationDetails,
    ExploredHazard,
    ExploredViolation,
    SearchSize,
)
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.kept import PackedResult, pack_result, unpack_result
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS

OVERRUN = 1.5
"""A search that is near its end may take so many times its budget of states."""
RESTATING = ("two_leaders", "outage")
"""Only their answers tell whether these hazards say more than that a fault has happened."""


class SearchResult(NamedTuple):
    """A search with the scenario of the largest size that it has run, and its result."""

    search: Search
    scenario: Scenario
    result: Result
    same_as: str = ""
    stopped_at: int = 0
    """The replicas of a larger size that has exceeded its share of the states."""
    is_cut_short: bool = False
    """Whether a budget has left a question open that a longer search could decide."""

    @property
    def details(self) -> ExplorationDetails:
        """The details of the result."""
        return self.result.get_details(ExplorationDetails)

    @property
    def hazards(self) -> list[ExploredHazard]:
        """The hazards that it has reached."""
        return [hazard for hazard in self.details.observable or () if hazard.steps is not None]

    @property
    def interruptions(self) -> list[Gap]:
        """The gaps that a clock, a lack of memory or a lost worker has left."""
        return [gap for gap in self.result.gaps if gap.depends_on_runner]

    def add_gaps(self, gaps: Iterable[Gap]) -> SearchResult:
        """Return this result with further gaps before its own."""
        return self._replace(result=replace(self.result, gaps=(*gaps, *self.result.gaps)))

    def exceeds(self, most: int | None) -> bool:
        """Whether its budget has ended it. That is checked between levels, so a clock can end one with more states, too."""
        has_more = most is not None and (self.details.distinct or 0) > most
        return has_more and not self.interruptions and any(gap.limit is Limit.SIZE for gap in self.result.gaps)

    def is_too_large(self, most: int | None) -> bool:
        """Whether its budget has left it without a verdict."""
        return self.result.verdict is Verdict.UNKNOWN and self.exceeds(most)

    def delete_runs(self) -> None:
        """Delete the Runs of its violation and its hazards."""
        for run in filter(None, [self.details.counterexample, *[hazard.run for hazard in self.hazards]]):
            delete_run(str(run))

    @property
    def is_partial(self) -> bool:
        """Whether it has ended with fewer replicas or delays than it was planned with, or without a verdict."""
        if self.result.property or self.interruptions:
            return False
        return self.is_cut_short or self.scenario.size != self.search.scenarios[-1].size

    def list_forbidden(self) -> list[str]:
        """Return the forbidden hazards that it has looked for, and that a larger size or a further delay might reach."""
        return [hazard for hazard in self.scenario.forbid if hazard not in OF_CONTROL_PLANE]

    def list_unsettled(self) -> list[str]:
        """Return the forbidden hazards that it has not reached, but that the user's larger workload might."""
        owner = self.search.owner
        if self.result.verdict is not Verdict.HOLDS or owner is None or self.scenario.size["replicas"] >= owner.replicas:
            return []
        return self.list_forbidden() if self.search.purpose == "main" else []


@dataclass(frozen=True)
class Searcher:
    """Runs searches with the options of one command. `name` is that of the scenario."""

    name: str
    forbidden: Sequence[str]
    limits: Limits
    how: How
    accepted: Sequence[Acceptance] = ()
    sightings: Sightings = field(default_factory=Sightings)

    @property
    def processes(self) -> int:
        """How many searches run at a time. A limit of memory is that of one process."""
        return 1 if self.limits.has_memory_limit else self.how.threads

    def select_forbidden(self, scenario: Scenario) -> list[str]:
        """Return the forbidden hazards that the model of a scenario has."""
        if not self.forbidden:
            return []
        known = {hazard.id for hazard in scenario.model().observable}
        return [hazard for hazard in self.forbidden if hazard in known]

    def try_size(self, search: Search, scenario: Scenario, most: int | None) -> SearchResult:
        """Run a size that a search can do without. If it is too large, the cache keeps its hazards, so that it runs only once."""
        options = self.name, self.forbidden, self.accepted, self.how.exact, self.how.explains, self.limits.has_time_limit
        entry = Entry[PackedResult](("an unfinished search", scenario, most, options), PackedResult)
        if self.how.keeps_result and (kept := entry.recall()):
            return SearchResult(search, self._prepare(scenario), unpack_result(kept))
        searched = self.run_size(search, scenario, most)
        if self.how.keeps_result and searched.is_too_large(most) and not self.limits.is_reached():
            entry.keep(pack_result(searched.result))
        return searched

    def run_size(self, search: Search, scenario: Scenario, most: int | None) -> SearchResult:
        """Run a search at one of its sizes, up to about a number of states."""
        scenario = self._prepare(scenario)
        how = replace(self.how, progress=partial(self._finish_level, search, most), forbids=())
        result = explore_scenario(self.name, scenario, self.limits, how)
        searched = SearchResult(search, scenario, result, is_cut_short=bool(_list_order_gaps(result)))
        _note_size(searched)
        self._report_hazards(searched)
        acceptance = self._find_acceptance(searched)
        return self._run_without(acceptance, searched, most) if acceptance else searched

    def _prepare(self, scenario: Scenario) -> Scenario:
        return msgspec.structs.replace(scenario, expected=Verdict.HOLDS, property=None, forbid=self.select_forbidden(scenario))

    def _finish_level(self, search: Search, most: int | None, exploration: Exploration) -> None:
        if self.how.progress is not None:
            self.how.progress(exploration)
        for hazard in exploration.model.observable:
            if hazard.id in exploration.witnessed and hazard.id not in RESTATING:
                self.sightings.report(hazard.id, hazard.sentence, search.title)
        if most is not None and not may_continue(exploration.statistics, most):
            raise self.limits.explain_budget(most)

    def _report_hazards(self, searched: SearchResult) -> None:
        """Report what the levels have not told: a forbidden hazard, one that needs its answer, and those of a kept result."""
        title = searched.search.title
        if (violation := searched.details.violation) and violation.property in self.forbidden:
            self.sightings.report(violation.property, violation.sentence, title)
        for hazard in searched.hazards:
            if not (hazard.answer and hazard.answer.restates_fault):
                self.sightings.report(hazard.id, hazard.sentence, title)

    def _find_acceptance(self, searched: SearchResult) -> Acceptance | None:
        """Return the entry that accepts the violation of a search, if that needs a slow component, or still may."""
        violation = searched.details.violation
        search = searched.search
        if not (violation and violation.slow and search.owner):
            return None
        if not (violation.slow.is_needed or _list_order_gaps(searched.result)):
            return None
        event = f"{EVENTS.get(search.activity, 'install')}+failover"
        refs = [search.owner.ref]
        return next((entry for entry in self.accepted if entry.covers(violation.property, event, refs, needs_delay=True)), None)

    def _run_without(self, acceptance: Acceptance, stopped: SearchResult, most: int | None) -> SearchResult:
        """Repeat a search without an accepted invariant, since its violation has kept the other properties unchecked.

        The invariant is unknown unless the search has shown that its violation needs the delay.
        """
        delete_run(str(stopped.details.counterexample))
        others = {name: table for name, table in stopped.scenario.invariants.items() if name != acceptance.property}
        rest = self.run_size(stopped.search, msgspec.structs.replace(stopped.scenario, invariants=others), most)
        if gaps := _list_order_gaps(stopped.result):
            return stopped._replace(result=rest.result).add_gaps(gaps)
        accepted = {acceptance.property: acceptance.reason, **(rest.details.accepted_if_slow or {})}
        details = rest.details | ExplorationDetails(accepted_if_slow=accepted)
        return stopped._replace(result=replace(rest.result, details=details), is_cut_short=rest.is_cut_short)


def delete_run(path: str) -> None:
    """Delete a Run that no result refers to, with the folder that was made for it."""
    Path(path).unlink()
    Path(path).parent.rmdir()


def _list_order_gaps(result: Result) -> list[Gap]:
    """Return the limits that have left open whether a violation needs a delay."""
    return [gap for gap in result.gaps if gap.kind is GapKind.LIMIT and gap.properties == (result.property,)]


def may_continue(statistics: Statistics, most: int) -> bool:
    """Whether a search is within its budget, or near its end: once its levels shrink, about half of the states lie behind it."""
    is_ending = statistics.levels[-1] < max(statistics.levels)
    return statistics.distinct <= (OVERRUN * most if is_ending else most)


def _note_size(searched: SearchResult) -> None:
    """Write the size of a search into its hazards, whose parts are later merged with those of other sizes."""
    size = searched.scenario.size
    if DELAYS not in size:
        return
    found_with = SearchSize(size["replicas"], size[DELAYS])
    records: list[ExploredHazard | ExploredViolation] = [*searched.hazards]
    if violation := searched.details.violation:
        records.append(violation)
    for record in records:
        record.found_with = found_with
        if record.answer:
            for cause in record.answer.causes:
                cause.found_with = found_with
            if record.answer.extent:
                record.answer.extent.found_with = found_with
