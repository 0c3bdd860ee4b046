"""Decides at which sizes one search runs, and what it gives up if even its first size is too large.

A search starts with the fewest replicas, and is repeated with more while that is likely to fit into its share of the states.
So the sizes depend on the input, and neither on the speed of the machine nor on its processors. A size that turns out to be too
large gives no verdict, but the hazards that it has reached count.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from msgspec import UNSET, structs

from kubeproof.conformance.failover_search.budgets import counts_pods
from kubeproof.conformance.failover_search.merging import merge_hazards
from kubeproof.conformance.failover_search.planning import Search
from kubeproof.conformance.failover_search.running import Searcher, SearchResult, delete_run
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import NODE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS

GROWTH = 3
"""The states grow with about this power of the replicas. Once two sizes of one model have run, their ratio is better."""
WEIGHT = 3
"""A state with counted pods stands for about nine others. So it counts this often against a share, which still buys more."""
CHEAP_STATES = 4
"""Under `node_loss`, so many states with counted pods take the time and the memory of one other state."""
MARGIN = 1.5
"""A search skips the middle of three sizes if the last is estimated to fit so many times."""


@dataclass(frozen=True)
class Sizer:
    """Runs a search at its sizes. One without which it has no verdict gets `most` states, and any other its `share`.

    If it `may_omit_delays`, a search that is too large at any size runs without them.
    """

    searcher: Searcher
    most: int | None
    share: int
    may_omit_delays: bool = False

    def start(self, search: Search) -> SearchResult:
        """Run the first size of a search."""
        first = self.searcher.run_size(search, search.scenarios[0], self._allow(search.scenarios[0]))
        return first._replace(is_cut_short=True) if first.exceeds(self.most) else first

    def finish(self, first: SearchResult) -> SearchResult:
        """Return the result of a search that has run its first size: that of a larger one, or of a simpler search."""
        if not first.is_too_large(self.most):
            return self._grow(first)
        return self._omit_invariants(first) if first.scenario.invariants else self._omit_delays(first)

    def settle(self, last: SearchResult) -> SearchResult:
        """Try the size of the user, which a forbidden hazard needs for a pass."""
        largest = last.search.scenarios[-1]
        return self._enlarge(last, largest, self._allow(largest))

    def extend(self, last: SearchResult) -> SearchResult:
        """Repeat an undecided search with more states. Unless that decides it, what was known before still counts."""
        if last.is_cut_short:
            longer = self._grow(self.start(last.search))
        else:
            largest = last.search.scenarios[-1]
            longer = self.searcher.run_size(last.search, largest, self._allow(largest))
        if longer.result.property or not (longer.interruptions or longer.is_too_large(self.most)):
            if last.details.counterexample:
                delete_run(last.details.counterexample)
            return _keep_hazards(longer, last)
        return _keep_hazards(last, longer).add_gaps(gap._replace(properties=()) for gap in longer.interruptions)

    def _allow(self, scenario: Scenario) -> int | None:
        """Return the states for a size without which there is no verdict."""
        if self.most and scenario.options.get("fault") == NODE and counts_pods(scenario):
            return self.most * CHEAP_STATES
        return self.most

    def _omit_delays(self, stopped: SearchResult) -> SearchResult:
        """Repeat a search without delays, which make most of its states. What the user has demanded must not pass that way."""
        scenario = stopped.scenario
        if not self.may_omit_delays or stopped.search.owner is None or scenario.forbid:
            return stopped
        smaller = self.searcher.run_size(stopped.search, structs.replace(scenario, size=scenario.size | {DELAYS: 0}), self.most)
        return _keep_hazards(smaller, stopped)._replace(is_cut_short=smaller.exceeds(self.most))

    def _omit_invariants(self, stopped: SearchResult) -> SearchResult:
        """Repeat a search with fewer replicas, or else without its invariants and their details. Only these are then unknown."""
        search = stopped.search
        names = tuple(stopped.scenario.invariants)
        reason = f"the search is too large with all that {join_with_and(names)} can read: {stopped.result.message}"
        tried = [] if stopped.list_forbidden() else self._try_fallbacks(search)  # A forbidden hazard needs the real size.
        if holding := [searched for searched in tried if searched.result.verdict is Verdict.HOLDS]:
            smaller = holding[-1]
            decided = f"{smaller.scenario.size['replicas']} of {stopped.scenario.size['replicas']} replicas"
            reason += f"; {'they hold' if len(names) > 1 else 'it holds'} with {decided}"
        else:
            smaller = self.searcher.run_size(search, structs.replace(stopped.scenario, invariants={}), self.most)
        reported = smaller.add_gaps([Gap(GapKind.LIMIT, reason, names, limit=Limit.SIZE)])
        for other in (stopped, *tried):
            if other is not smaller:
                reported = _keep_hazards(reported, other).add_gaps(other.interruptions)
        return reported._replace(is_cut_short=True)

    def _try_fallbacks(self, search: Search) -> list[SearchResult]:
        """Return the results of the smaller sizes that fit. A violation is dropped, as an invariant may need more replicas."""
        tried: list[SearchResult] = []
        for scenario in search.fallbacks:
            if tried and (tried[-1].result.verdict is not Verdict.HOLDS or _estimate_states(tried[-1], scenario) > self.share):
                break
            searched = self.searcher.try_size(search, scenario, self.share)
            if searched.result.property:
                searched.delete_runs()
            else:
                tried.append(searched)
        return tried

    def _grow(self, last: SearchResult) -> SearchResult:
        """Repeat a search at larger sizes. Return the first that does not hold, or else the largest within its share."""
        previous = 0
        larger = last.search.scenarios[1:]
        if len(larger) == 2 and _estimate_states(last, larger[-1]) * MARGIN <= self._get_share(last, larger[-1]):
            larger = larger[-1:]
        for scenario in larger:
            if last.result.verdict is not Verdict.HOLDS or last.is_cut_short or last.stopped_at:
                break
            states = last.details.distinct or 0
            if (states * states / previous if previous else _estimate_states(last, scenario)) > self._get_share(last, scenario):
                break
            previous = states if counts_pods(last.scenario) == counts_pods(scenario) else 0
            last = self._enlarge(last, scenario, self.share)
        return last

    def _get_share(self, last: SearchResult, larger: Scenario) -> int:
        """Return how many states of the model of a result a larger size may be estimated to have."""
        if counts_pods(last.scenario):
            return self.share // WEIGHT
        return self.share * WEIGHT if counts_pods(larger) else self.share

    def _enlarge(self, last: SearchResult, scenario: Scenario, most: int | None) -> SearchResult:
        """Return the result of a larger size. If that is too large, return the last one with the hazards of both."""
        larger = self.searcher.try_size(last.search, scenario, most)
        if larger.is_too_large(most):
            return _keep_hazards(last, larger)._replace(stopped_at=scenario.size["replicas"])
        return _keep_hazards(larger, last)


def _estimate_states(last: SearchResult, larger: Scenario) -> float:
    return (last.details.distinct or 0) * (larger.size["replicas"] / last.scenario.size["replicas"]) ** GROWTH


def _keep_hazards(reported: SearchResult, other: SearchResult) -> SearchResult:
    """Return a result with the further hazards of another size. The other Runs of that size are deleted, with their folders."""
    own = reported.details.observable or []
    merged = merge_hazards([*own, *other.hazards]) if own else []
    kept = {hazard.run for hazard in merged}
    _delete_runs(hazard for hazard in (*reported.hazards, *other.hazards) if hazard.run not in kept)
    details = reported.details | ExplorationDetails(observable=merged or UNSET)
    return reported._replace(result=replace(reported.result, details=details))


def _delete_runs(hazards: Iterable[ExploredHazard]) -> None:
    for hazard in hazards:
        delete_run(str(hazard.run))
