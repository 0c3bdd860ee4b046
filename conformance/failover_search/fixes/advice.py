"""Gives each hazard of a result the fixes that were tried for its workloads, and says what remains.

A fix is confirmed if each main search of the workload holds with it, and does not reach the hazard. Those that have reached it
are repeated at their size, and the others at their smallest one. It must also add no hazard that lasts, and must not make the
table of outages worse. Then it is tried with a second delay, where that has reached the hazard. The fix of a forbidden hazard
must pass all further searches that the check would then run.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import yaml
from msgspec import UNSET

from kubeproof.conformance.failover_search import budgets
from kubeproof.conformance.failover_search.fixes import control_plane, workloads
from kubeproof.conformance.failover_search.fixes.remedy import Remedy
from kubeproof.conformance.failover_search.fixes.table import compare_tables
from kubeproof.conformance.failover_search.fixes.trials import Repetition, Trial, Trials, list_faults
from kubeproof.conformance.failover_search.leases import allows_overlap
from kubeproof.conformance.failover_search.planning import Search
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.failover_search.running import Searcher, SearchResult
from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.inputs.records import ELECTED
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard, ExploredViolation, TriedFix
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import CRASH, MACHINE, NODE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS
from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import TRANSIENT
from kubeproof.impl.release import Behaviour

STATES_MIN = 20_000
"""The trials get as many states as the searches had, but at least these, since a forbidden hazard ends a search early."""
FURTHER_STATES_MIN = 50_000
"""The further searches with the fixes of forbidden hazards get these besides, since a second delay multiplies the states."""
AFTER_RESTORE = "restore the latest data that you have, and stop the containers on all nodes first"
REMAINS = {
    "outage": "keep backups, and rehearse the repair",
    "lost_write": AFTER_RESTORE,
    "duplicate_pod": AFTER_RESTORE,
    "two_leaders": "shorten the overlap with a lower renew deadline",
    "deleted_claim": "keep the volume with the reclaim policy `Retain`",
    "missing_pod": "repair it with any change of the StatefulSet",
    "broken_anti_affinity": "watch for two such pods, and delete one of them",
    "miscounted_job": "check the Job's results instead of `status.succeeded`",
    "stranded_pod": "bring the node back, or fence it and keep a node to spare",
    "concurrent_jobs": "take a lock in the application",
    "unexpected_job": "monitor the Jobs instead of the CronJob's `status.active`",
    "more_pods": "let the application tolerate an extra pod",
    "overcommitted_node": "give every pod a controller, which replaces it if the kubelet rejects it",
    "deleted_replacement": "let the application survive one more restart",
    "exceeded_budget": "check the other pods before each eviction",
    "repeated_work": "make the Job's work idempotent",
}
"""How to live with each hazard. Fixes are tried in this order, so that harm which lasts gets the budget first.

Only a forbidden hazard comes before all these.
"""
OF_OUTAGES = ("outage", "lost_write", "duplicate_pod")
OF_CONTROL_PLANE = (*OF_OUTAGES, "two_leaders")
"""Whether a fault stops the cluster or overlaps two leaders does not depend on the size of a workload."""
OF_MANIFESTS = {
    "broken_anti_affinity": workloads.add_host_port,
    "miscounted_job": workloads.index_completions,
    "deleted_claim": workloads.retain_claims,
    "missing_pod": workloads.retain_claims,
    "concurrent_jobs": workloads.add_deadline,
}
OF_RELEASES = {
    "unexpected_job": Behaviour.EXISTING_JOBS_ADOPTED,
    "concurrent_jobs": Behaviour.EXISTING_JOBS_ADOPTED,
    "repeated_work": Behaviour.OWN_WRITES_AWAITED,
    "overcommitted_node": Behaviour.SCHEDULER_STARTS_CONSISTENTLY,
}
"""What a later release does against a hazard. Except for the first, that helps only if no fault is worse than a crash."""


class Conclusion(NamedTuple):
    """The outcome of the searches with a remedy, what they have found besides, and the hazards that only they have."""

    outcome: Literal["removed", "remains", "unknown"]
    finding: str = ""
    adds: Sequence[str] = ()


@dataclass
class Advice:
    """What was tried against one hazard of one workload, and what remains unless one of these has removed it."""

    fixes: list[TriedFix] = field(default_factory=list)
    remains: str = ""


def add_fixes(
    details: ExplorationDetails,
    cluster: ClusterFiles,
    done: Sequence[SearchResult],
    searcher: Searcher,
    scenario: Scenario,
    stated: Collection[str],
) -> None:
    """Fill the records of the reached and the forbidden hazards in the merged `details` of some searches."""
    states = sum(searched.details.distinct or 0 for searched in done if not (searched.same_as or searched.search.is_optional))
    budget = max(states, STATES_MIN) if searcher.how.suggests else 0
    further_trials = Trials(searcher, scenario, stated, max(budget, FURTHER_STATES_MIN))
    adviser = _Adviser(cluster, Trials(searcher, scenario, stated, budget), further_trials)
    by_workload: dict[str, list[SearchResult]] = {}
    for searched in done:
        if searched.scenario.system != "coordinated-election":
            by_workload.setdefault(searched.search.workload, []).append(searched)
    for hazard in sorted(REMAINS, key=lambda hazard: hazard not in searcher.forbidden):
        if not cluster.objects and hazard not in OF_CONTROL_PLANE:
            continue  # A built-in workload has no file to change, and keeps the general advice.
        affected = {name: own for name, own in by_workload.items() if any(_has_reached(searched, hazard) for searched in own)}
        advice = {name: adviser.advise(hazard, own) for name, own in affected.items()}
        if hazard == "outage" and not any(own.fixes for own in advice.values()):
            continue  # Its prevention says what this cluster lacks, as with a size that is only a setting.
        for record in _list_records(details, hazard) if advice else ():
            _fill_record(record, hazard, advice)
            if hazard == "more_pods" and any(_has_quota(own[0]) for own in affected.values()):
                record.prevention = f"{record.prevention}; your ResourceQuota does not prevent it"
    if details.violation and details.violation.prevention:
        details.prevention = details.violation.prevention


def _has_reached(searched: SearchResult, hazard: str) -> bool:
    return searched.result.property == hazard or any(reached.id == hazard for reached in searched.hazards)


def _has_quota(searched: SearchResult) -> bool:
    return searched.search.owner is not None and searched.search.owner.headroom.spare is not None


def _list_records(details: ExplorationDetails, hazard: str) -> Iterator[ExploredHazard | ExploredViolation]:
    yield from (record for record in details.observable or () if record.id == hazard and record.steps is not None)
    for violation in (details.violation, *[search.violation for search in details.searches or ()]):
        if violation and violation.property == hazard:
            yield violation


def _fill_record(record: ExploredHazard | ExploredViolation, hazard: str, advice: dict[str, Advice]) -> None:
    record.fixes = [fix for own in advice.values() for fix in own.fixes]
    names: dict[str, list[str]] = {}
    for name, own in advice.items():
        names.setdefault(own.remains, []).append(name)
    remains = [text if len(names) == 1 else f"for {name_some(own)}, {text}" for text, own in names.items() if text]
    record.remains = "; ".join(remains) or UNSET
    confirmed = [f"a change for {fix.workload}: {fix.change}" for fix in record.fixes if fix.outcome == "removed"]
    if hazard != "outage":  # The prevention of an outage is about this cluster already.
        record.prevention = "; ".join(confirmed) or "no change that a search has confirmed"


@dataclass
class _Adviser:
    """Proposes and tries the remedies for one cluster."""

    cluster: ClusterFiles
    trials: Trials
    further_trials: Trials
    """Those with a second delay, and the others before a forbidden hazard passes. They have their own budget."""

    def advise(self, hazard: str, own: Sequence[SearchResult]) -> Advice:
        """Try the remedies for a workload, whose searches these are, until one removes the hazard."""
        advice = Advice()
        kinds = {kind for searched in own for kind in list_faults(searched.scenario)}
        try:
            remedies = [*filter(None, self._propose(hazard, own, kinds))]
        except LimitReached as limit:
            return Advice(remains=f"no change was tried ({limit}); meanwhile, {REMAINS[hazard]}")
        for remedy in remedies:
            fix = self._try(hazard, remedy, own)
            advice.fixes.append(fix)
            if fix.outcome == "removed" and remedy.unaffected in kinds:
                fix.outcome = "remains"
                return Advice(advice.fixes, _state_fix(fix, f"tested, but it does not help against a {remedy.unaffected}"))
            if fix.outcome == "removed" and (doubt := self._search_further(hazard, remedy, own)):
                fix.outcome = doubt.outcome
                fix.caveat = "; ".join(filter(None, [doubt.finding, fix.caveat]))
                return Advice(advice.fixes, _state_fix(fix, doubt.finding))
            if fix.outcome == "removed":
                return Advice(advice.fixes)
            if fix.outcome == "unknown" and not advice.remains:
                advice.remains = _state_fix(fix, "not tested")
        advice.remains = advice.remains or f"no tested change prevents this, so {REMAINS[hazard]}"
        return advice

    def _propose(self, hazard: str, own: Sequence[SearchResult], kinds: Collection[str]) -> Iterator[Remedy | None]:
        cluster = self.cluster
        search = own[0].search
        causes = {kind for searched in own if _has_reached(searched, hazard) for kind in list_faults(searched.scenario)}
        if hazard in OF_MANIFESTS and search.owner:
            yield OF_MANIFESTS[hazard](cluster, search.owner)
        if hazard == "unexpected_job" or (hazard in OF_RELEASES and causes <= {CRASH}):
            yield control_plane.upgrade(cluster, OF_RELEASES[hazard])
        if hazard in OF_OUTAGES and MACHINE in causes:
            faults = own[0].scenario.size["faults"]
            yield control_plane.add_redundancy(cluster, faults, self.trials.searcher.limits, loses_zones=NODE in kinds)
        if hazard == "two_leaders" and any(allows_overlap(searched.scenario) for searched in own):
            is_operator = search.owner is None and search.activity
            yield control_plane.lengthen_leases(cluster, [search.workload] if is_operator else ELECTED)
        if hazard == "stranded_pod":
            yield control_plane.fence_nodes(cluster)

    def _try(self, hazard: str, remedy: Remedy, own: Sequence[SearchResult]) -> TriedFix:
        try:
            outcome, finding, adds = self._repeat_searches(hazard, remedy, own)
            if outcome == "removed" and (worsening := self._compare_tables(remedy, own[0].search)):
                outcome, finding = "remains", f"it makes the table of outages worse, as {worsening}"
        except (LimitReached, InvalidInput) as obstacle:
            outcome, finding, adds = Conclusion("unknown", f"not tested: {obstacle}")
        patch = yaml.safe_dump(remedy.patch, sort_keys=False).splitlines() if remedy.patch else []
        caveat = "; ".join(filter(None, [finding, remedy.drawback]))
        return TriedFix(own[0].search.workload, remedy.change, outcome, patch, caveat, remedy.place, [*adds], remedy.drawback)

    def _search_further(self, hazard: str, remedy: Remedy, own: Sequence[SearchResult]) -> Conclusion | None:
        """Return why a hazard might still be found with a remedy that the main searches have confirmed."""
        if hazard in budgets.OF_CONTROL_PLANE:
            return None
        try:
            if hazard in self.trials.searcher.forbidden:
                searches = self.further_trials.plan_supplements(remedy, [searched.search for searched in own])
            else:
                deeper = [searched for searched in own if searched.search.is_optional and _has_reached(searched, hazard)]
                searches = self.further_trials.plan(remedy, [Repetition(searched, searched.scenario) for searched in deeper])
            with closing(self.further_trials.run_all(searches)) as trials:
                return _find_doubt(hazard, searches, trials)
        except (LimitReached, InvalidInput) as obstacle:
            return Conclusion("unknown", f"it helps, but was not fully tested: {obstacle}")

    def _compare_tables(self, remedy: Remedy, search: Search) -> str:
        workload = search.owner.ref if search.owner else None
        return compare_tables(self.cluster, remedy.cluster, workload, self.trials.searcher.limits)

    def _repeat_searches(self, hazard: str, remedy: Remedy, own: Sequence[SearchResult]) -> Conclusion:
        """Repeat the searches of a workload with a remedy, until one refutes it. Raises LimitReached."""
        if not self.trials.searcher.how.suggests:
            return Conclusion("unknown", "not tested, as suggestions are turned off")
        self.trials.searcher.limits.check()
        repetitions = _choose_repetitions(hazard, own, remedy)
        searches = self.trials.plan(remedy, repetitions)
        if not searches:
            return Conclusion("remains", "its pods could not run with that")
        with closing(self.trials.run_all(searches)) as trials:
            return _conclude(hazard, own, zip(repetitions, searches, trials, strict=True))


def _conclude(hazard: str, own: Sequence[SearchResult], tried: Iterable[tuple[Repetition, Search, Trial]]) -> Conclusion:
    """Return what the trials of a remedy say. None is read after the first that refutes it."""
    added = set[str]()
    searches = []
    for (searched, _), search, trial in tried:
        what = _name_search(search)
        if hazard in trial.hazards:
            return Conclusion("remains", f"{what} still reaches it")
        if trial.violated and trial.violated == searched.result.property:
            return Conclusion("unknown", f"not tested, as {what} violates {trial.violated} anyway")
        if trial.violated:
            return Conclusion("remains", f"{what} then violates {trial.violated}")
        if not _is_enough(search, trial):
            return Conclusion("unknown", "its search has reached a limit: apply it, and search again")
        if searched.result.verdict is Verdict.HOLDS:
            added |= {other for other in trial.hazards if not any(_has_reached(first, other) for first in own)}
        searches.append(search)
    if lasting := sorted(added.difference(TRANSIENT)):
        return Conclusion("remains", f"it makes the search worse, as it adds {join_with_and(lasting)}", sorted(added))
    findings = [_state_size(searches), f"it adds {join_with_and(sorted(added))}" if added else ""]
    return Conclusion("removed", "; ".join(filter(None, findings)), sorted(added))


def _find_doubt(hazard: str, searches: Sequence[Search], trials: Iterable[Trial]) -> Conclusion | None:
    doubt = None
    for search, trial in zip(searches, trials, strict=True):
        what = _name_search(search)
        if hazard in trial.hazards:
            return Conclusion("remains", f"it helps, but {what} still reaches the hazard")
        if trial.violated:
            return Conclusion("remains", f"it helps, but {what} then violates {trial.violated}")
        if not _is_enough(search, trial):
            doubt = doubt or Conclusion("unknown", f"it helps, but {what} was too large to test")
    return doubt


def _is_enough(search: Search, trial: Trial) -> bool:
    """Whether a trial has come as far as the search of the changed files would."""
    return trial.verdict is Verdict.HOLDS or (trial.verdict is Verdict.UNKNOWN and search.is_optional)


def _name_search(search: Search) -> str:
    has_second_delay = search.is_deeper and search.scenarios[0].size[DELAYS] == 2
    return f"the {search.title}{' with a second delay' if has_second_delay else ''}"


def _state_fix(fix: TriedFix, status: str) -> str:
    text = f"{fix.change} ({status})"
    return f"{text}; the drawback is that {fix.drawback}" if fix.drawback else text


def _state_size(searches: Sequence[Search]) -> str:
    """Return the replicas of the trials of a workload, unless each had all of them."""
    owner = searches[0].owner
    if owner is None:
        return ""
    sizes = sorted({search.scenarios[0].size["replicas"] for search in searches})
    if sizes[0] >= owner.replicas:
        return ""
    return f"searched with {' or '.join(map(str, sizes))} of {owner.replicas} replicas"


def _choose_repetitions(hazard: str, own: Sequence[SearchResult], remedy: Remedy) -> list[Repetition]:
    """Return the searches that can refute a remedy, with their sizes. Those that have reached the hazard come first."""
    causing = [searched for searched in own if _has_reached(searched, hazard)]
    causing = [searched for searched in causing if not searched.search.is_optional] or causing
    if hazard in OF_CONTROL_PLANE:
        avoidable = [searched for searched in causing if list_faults(searched.scenario) != (remedy.unaffected,)]
        return [Repetition(searched, searched.search.scenarios[0]) for searched in avoidable or causing]
    repeated = [Repetition(searched, _find_size(searched, hazard)) for searched in causing]
    required = [searched for searched in own if not searched.search.is_optional]
    if hazard == "stranded_pod" and all(searched.result.verdict is Verdict.HOLDS for searched in required):
        return repeated  # Fencing changes no step, so the other searches would hold again.
    # Supplements would use up the budget of the fixes.
    others = [searched for searched in own if not _has_reached(searched, hazard) and not searched.search.is_supplement]
    return [*repeated, *[Repetition(searched, searched.search.scenarios[0]) for searched in others]]


def _find_size(searched: SearchResult, hazard: str) -> Scenario:
    """Return the size of a search's result, or else the unfinished one if only that has reached a hazard."""
    for reached in searched.hazards:
        if reached.id == hazard and reached.found_with and reached.found_with.replicas == searched.stopped_at:
            return next(each for each in searched.search.scenarios if each.size["replicas"] == searched.stopped_at)
    return searched.scenario
