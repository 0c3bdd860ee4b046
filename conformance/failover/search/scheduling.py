"""Decides at which sizes the searches of a plan run.

Each search starts with the fewest replicas, and is repeated with one more while that is likely to fit into its share of the
states. So the sizes depend on the input, and not on the speed of the machine.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from msgspec import UNSET

from kubeproof.conformance.failover.search.merging import merge_hazards
from kubeproof.conformance.failover.search.planning import Search
from kubeproof.conformance.failover.search.running import Searcher, SearchResult
from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.kept import Entry
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.scenarios.kept import PackedResult, pack_result, unpack_result
from kubeproof.conformance.scenarios.scenario import Scenario

SHARED_STATES = 120_000
"""The larger sizes of all searches share so many states."""
TIME_SHARE = 0.5
"""Under a time limit, a search leaves the rest of the remaining time to those after it. It then gets what they have left."""
GROWTH = 8
"""One more replica multiplies the states by about so much."""


@dataclass(frozen=True)
class Schedule:
    """Runs the searches of a plan at their sizes."""

    searcher: Searcher

    def run_all(self, searches: Sequence[Search], most: int | None) -> list[SearchResult]:
        """Run each distinct search once. All get their smallest size first, so that a time limit leaves none without a result."""
        distinct = {search.key: search for search in reversed(searches)}
        results = self._run_smallest([search for search in searches if distinct[search.key] is search], most)
        if not any(_has_run_out_of_time(first, self.searcher.limits) for first in results):
            results = [self._grow(first, SHARED_STATES // len(results)) for first in results]
        by_key = {searched.search.key: self.searcher.finish(searched) for searched in results}
        done = []
        for search in searches:
            equal = by_key[search.key]
            if equal.search is search:
                done.append(equal)
            elif equal.result.property:  # It is searched again, so that its steps have the right names.
                (scenario,) = [scenario for scenario in search.scenarios if scenario.size == equal.scenario.size]
                done.append(self.searcher.finish(self.searcher.run_size(search, scenario, None)))
            else:
                done.append(equal._replace(search=search, same_as=equal.search.workload))
        return done

    def _run_smallest(self, searches: Sequence[Search], most: int | None) -> list[SearchResult]:
        """Run each search at its smallest size. Only the last one that waits may use all the time that remains.

        One that has used up its share starts again after the others, and is then faster for the steps that it has memoized.
        """
        results: dict[int, SearchResult] = {}
        waiting = [*range(len(searches))]
        while waiting:
            stopped = []
            for index in waiting:
                if index in results and _is_expired(self.searcher.limits):
                    continue
                search = searches[index]
                limits = self.searcher.limits if index == waiting[-1] else self.searcher.limits.share(TIME_SHARE)
                searched = replace(self.searcher, limits=limits).run_size(search, search.scenarios[0], most)
                results[index] = _keep_hazards(searched, results[index]) if index in results else searched
                if _has_run_out_of_time(searched, limits):
                    stopped.append(index)
            waiting = stopped
        return [*results.values()]

    def _grow(self, last: SearchResult, share: int) -> SearchResult:
        """Repeat a search at larger sizes. Return the first that does not hold, or else the largest within its share."""
        for scenario in last.search.scenarios[1:]:
            if last.result.verdict is not Verdict.HOLDS or (last.details.distinct or 0) * GROWTH > share:
                break
            last = self._enlarge(last, scenario, share)
            if last.stopped_at:
                break
        return last

    def _enlarge(self, last: SearchResult, scenario: Scenario, share: int) -> SearchResult:
        """Return the result of the next size. If that is too large, return the last one with the hazards of both.

        The unfinished search has no result to keep. So that it does not run again, the one that it adds its hazards to is kept.
        """
        replicas = scenario.size["replicas"]
        search = (
            "with the hazards of a larger size",
            self.searcher.name,
            last.search.scenarios,
            scenario,
            self.searcher.forbidden,
            self.searcher.how.exact,
        )
        entry = Entry[PackedResult]((search, share), PackedResult)
        if self.searcher.how.keeps_result and (kept := entry.recall()):
            _delete_runs(last.hazards)
            return last._replace(result=unpack_result(kept), stopped_at=replicas)
        larger = self.searcher.run_size(last.search, scenario, share)
        if larger.result.verdict is not Verdict.UNKNOWN or (larger.details.distinct or 0) <= share:
            return _keep_hazards(larger, last)
        last = _keep_hazards(last, larger)._replace(stopped_at=replicas)
        if (
            self.searcher.how.keeps_result
            and not self.searcher.limits.has_time_limit
            and not self.searcher.limits.has_memory_limit
        ):
            entry.keep(pack_result(last.result))
        return last


def _has_run_out_of_time(searched: SearchResult, limits: Limits) -> bool:
    return searched.result.verdict is Verdict.UNKNOWN and _is_expired(limits)


def _is_expired(limits: Limits) -> bool:
    try:
        limits.check_time()
    except LimitReached:
        return True
    return False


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
        run = Path(str(hazard.run))
        run.unlink()
        run.parent.rmdir()
