"""Repeats the searches of a workload with a remedy. The changed files are planned like the user's own.

All trials of a command share a budget of states, so which fixes are confirmed does not depend on the speed of the machine.

A fix that would exceed that budget is marked `not tested`. The searches of a fix run in parallel, but are charged and read in
their order, so the number of processes changes no result either.
"""

from collections.abc import Collection, Generator, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

import msgspec
from msgspec import Struct, structs

from kubeproof.conformance.failover_search.budgets import DEFAULTS, SECOND_DELAY_STATES
from kubeproof.conformance.failover_search.fixes.remedy import Remedy
from kubeproof.conformance.failover_search.planning import Search, plan_searches
from kubeproof.conformance.failover_search.running import Searcher, SearchResult
from kubeproof.conformance.failover_search.sightings import Sightings
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.disk.outputs import make_scratch_folder, redirect_evidence
from kubeproof.conformance.run.limits import FirstTurn, LimitReached
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import CRASH, NONE, PAUSE, read_faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import KINDS, omit_names
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.interruptions import make_gap
from kubeproof.conformance.workers.processes import map_in_order


class Repetition(NamedTuple):
    """A finished search, and that one of its sizes at which it is to be repeated."""

    searched: SearchResult
    scenario: Scenario


class Trial(Struct):
    """What one search with a remedy has found."""

    verdict: Verdict | None = None
    """It is None if no states were left for the search, or for that of an ordinary order."""
    states: int = 0
    hazards: list[str] = []
    violated: str | None = None


def list_faults(scenario: Scenario) -> tuple[str, ...]:
    """Return the kinds of fault in the search of a workload or of an operator's Lease."""
    return read_faults(str(scenario.options.get("fault", CRASH)))


@dataclass
class Trials:
    """Runs trials while there are `states_left`. `scenario` and `stated` are the settings of the command."""

    searcher: Searcher
    scenario: Scenario
    stated: Collection[str]
    states_left: int
    _known: dict[bytes, Trial] = field(default_factory=dict)

    def plan(self, remedy: Remedy, repetitions: Sequence[Repetition]) -> list[Search]:
        """Return the searches of one workload after a remedy, or none if it could not run then. Raises LimitReached."""
        planned = self._plan_workload(remedy, repetitions[0].searched.search) if repetitions else []
        return [_find_counterpart(remedy, repetition, planned) for repetition in repetitions] if planned else []

    def plan_supplements(self, remedy: Remedy, own: Sequence[Search]) -> list[Search]:
        """Return the supplements that the `own` searches of a workload get after a remedy, at their smallest size.

        Raises LimitReached.
        """
        chosen = {search.activity for search in own}.intersection(str(self.scenario.options.get("workload", "")).split("/"))
        return [
            replace(search, scenarios=search.scenarios[:1])
            for search in self._plan_workload(remedy, own[0])
            if search.is_supplement and (not chosen or search.activity in chosen)
        ]

    def run_all(self, searches: Sequence[Search]) -> Generator[Trial]:
        """Yield the trial of each search, which has one size. Closing this stops the others. Raises LimitReached.

        Workloads that are equal but for their names share a trial.
        """
        most = self.states_left
        keys = [*map(_make_key, searches)]
        new = {key: search for key, search in zip(keys, searches, strict=True) if key not in self._known}

        def work(key: bytes) -> Trial | Gap:
            # A worker that raised would take the trials before its own with it.
            try:
                return self._recall_or_search(new[key], most)
            except LimitReached as limit:
                return limit.make_gap()

        processes = min(self.searcher.processes, len(new))
        # A worker that is stopped cannot delete its Runs.
        with (
            make_scratch_folder() as folder,
            redirect_evidence(Path(folder)),
            closing(map_in_order(work, new, processes, lambda: None)) as results,
        ):
            for key in keys:
                if key not in self._known:
                    self._known[key] = _receive(results) if self.states_left > 0 else Trial()
                    if not new[key].is_optional:  # That has a small budget of its own.
                        self.states_left -= self._known[key].states
                yield self._known[key]

    def _plan_workload(self, remedy: Remedy, original: Search) -> list[Search]:
        cluster = remedy.cluster
        limits = self.searcher.limits
        if original.owner is None:
            plan = plan_searches(cluster, self.scenario, self.stated, limits)
            return [search for search in (*plan.searches, *plan.deeper) if search.workload == original.workload]
        ref = original.owner.ref
        if not (cluster.invariants or original.owner.cluster.select("ResourceQuota", ref.namespace)):
            # The other workloads make no difference, and planning them for each fix would take quadratic time.
            objects = [value for value in cluster.objects if value["kind"] not in KINDS or make_ref(value) == ref]
            cluster = replace(cluster, objects=objects)
        plan = plan_searches(cluster, self.scenario, {*self.stated} - {"workload"}, limits)
        return [search for search in (*plan.searches, *plan.deeper) if search.owner and search.owner.ref == ref]

    def _recall_or_search(self, search: Search, states_left: int) -> Trial:
        most = SECOND_DELAY_STATES if search.is_optional else states_left
        keeps_result = self.searcher.how.keeps_result
        entry = Entry[Trial](("the trial of a fix", search.scenarios, most, self.searcher.accepted), Trial)
        if keeps_result and (kept := entry.recall()):
            return kept.value
        trial = self._search(search, most)
        if keeps_result:
            entry.keep(trial)
        return trial

    def _search(self, search: Search, most: int) -> Trial:
        how = How(progress=self.searcher.how.progress, skips_covered=True)
        searcher = replace(self.searcher, forbidden=(), limits=FirstTurn(self.searcher.limits), how=how, sightings=Sightings())
        searched = searcher.run_size(search, search.scenarios[0], most)
        if gaps := searched.interruptions:
            raise LimitReached(gaps[0].reason, gaps[0].limit)
        verdict = None if searched.is_cut_short else searched.result.verdict
        hazards = [hazard.id for hazard in searched.hazards]
        return Trial(verdict, searched.details.distinct or 0, hazards, searched.result.property)


def _make_key(search: Search) -> bytes:
    (scenario,) = search.scenarios
    return msgspec.json.encode([structs.replace(scenario, given=omit_names(scenario.given)), search.is_optional], order="sorted")


def _receive(results: Iterator[tuple[bytes, Trial | Gap]]) -> Trial:
    """Return the next trial. Raises LimitReached if it was interrupted."""
    try:
        _, result = next(results)
    except WorkerLost as loss:
        result = make_gap(loss)
    if isinstance(result, Gap):
        raise LimitReached(result.reason, result.limit)
    return result


def _find_counterpart(remedy: Remedy, repetition: Repetition, planned: Sequence[Search]) -> Search:
    """Return the search of the changed workload that has the same activity, replicas, faults and budgets."""
    searched, before = repetition
    kinds = [kind for kind in list_faults(before) if kind != remedy.unaffected]
    alike = [
        scenario
        for search in planned
        if search.is_deeper == searched.search.is_deeper
        for scenario in (*search.scenarios, *search.fallbacks)
        if search.activity == searched.search.activity and scenario.size.get("replicas") == before.size.get("replicas")
    ]
    if alike:
        after = max(alike, key=lambda scenario: len({*kinds}.intersection(list_faults(scenario))))
    else:
        after = _keep_activity(before, remedy)
    if searched.search.purpose == "smaller_budget":
        after = structs.replace(after, size=after.size | {name: searched.search.scenarios[0].size[name] for name in DEFAULTS})
    if remedy.unaffected == PAUSE and DELAYS in after.size:
        # Only the timers decide whether two leaders overlap, and delays would use up the budget of the other fixes.
        after = structs.replace(after, size=after.size | {DELAYS: 0})
    return replace(
        searched.search, scenarios=[structs.replace(after, options=after.options | {"fault": ",".join(kinds) or NONE})]
    )


def _keep_activity(before: Scenario, remedy: Remedy) -> Scenario:
    """Patch a search that the changed workload would not get, such as the scaling of a StatefulSet that keeps its claims."""
    spec = before.given.get("spec", {}) | (remedy.patch or {}).get("spec", {})
    settings = {name: value for name, value in spec.items() if value is not None and name not in ("template", "jobTemplate")}
    return structs.replace(before, given=before.given | {"spec": settings})
