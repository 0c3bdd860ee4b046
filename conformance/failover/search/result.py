"""The entry point of `kubeproof explore failover FILE...`: runs the searches of a plan, and merges their results into one.

Each search starts with the fewest replicas, and is repeated with one more while that is likely to fit into its share of the
states. So the sizes depend on the input, and not on the speed of the machine.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

import msgspec
from msgspec import UNSET

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.failover.search.planning import Search, SearchPlan, plan_searches
from kubeproof.conformance.failover.search.reading import ClusterFiles, read_cluster
from kubeproof.conformance.manifests.accepted import Acceptance
from kubeproof.conformance.run.collector import collect_if_many, exempt_from_collector
from kubeproof.conformance.run.decision import Account, decide, report_gap
from kubeproof.conformance.run.details.evidence import Place
from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard, SearchBound, WorkloadSearch
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.kept import Entry
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.scenarios.explore import OUTSIDE_FAILOVER, How, explore_scenario
from kubeproof.conformance.scenarios.kept import PackedResult, pack_result, unpack_result
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.coordinated.properties import HAZARDS as ELECTION_HAZARDS
from kubeproof.conformance.systems.coordinated.properties import PERMANENT
from kubeproof.conformance.systems.kubernetes.inputs.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.static import select_for
from kubeproof.conformance.systems.kubernetes.model.failover.given import NAME
from kubeproof.conformance.systems.kubernetes.model.failover.properties import GUARANTEES, HAZARDS
from kubeproof.conformance.systems.kubernetes.model.failover.sharing import Sharing

STATES_MAX = 150_000
"""The smallest size of a search stops here, unless the user sets `replicas` or a time limit."""
SHARED_STATES = 120_000
"""The larger sizes of all searches share so many states."""
TIME_SHARE = 0.5
"""Under a time limit, a search leaves the rest of the remaining time to those after it. It then gets what they have left."""
GROWTH = 8
"""One more replica multiplies the states by about so much."""
STEPPED_REPLICAS_MAX = 3
"""With more replicas, a state has too many moves to choose from by hand."""
ALL_HAZARDS = (*HAZARDS, *ELECTION_HAZARDS)
ASSUMED = (
    "users delete pods only in the searches that need it (--set deletions=1 adds that to all)",
    "containers never fail; the steps call the old and the new image app:1 and app:2",
)


class Expectations(NamedTuple):
    """The invariants that are given as options, and those of the repository's configuration with its accepted violations."""

    given: Sequence[Invariant] = ()
    configured: Sequence[Invariant] = ()
    accepted: Sequence[Acceptance] = ()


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


def read_plan(
    name: str, scenario: Scenario, stated: Sequence[str], expected: Expectations, limits: Limits
) -> tuple[ClusterFiles, SearchPlan]:
    """Read the files of a scenario, and plan their searches. Raises InvalidInput and LimitReached."""
    configured = [invariant for invariant in expected.configured if not invariant.written_kinds]
    applying = [invariant for path in scenario.files for invariant in select_for(Application(path), configured)]
    own = read_invariants(scenario.invariants, name, has_tables=True)
    invariants = [*dict.fromkeys(applying), *[invariant.resolve(READABLE) for invariant in (*own, *expected.given)]]
    cluster = read_cluster(scenario.files, invariants, expected.accepted, scenario.release, limits)
    taken = {*GUARANTEES, *ALL_HAZARDS}
    for invariant in cluster.invariants:
        if invariant.name in taken:
            raise invariant.make_error("expected another name: a property or another invariant has this one")
        taken.add(invariant.name)
    return cluster, plan_searches(cluster, scenario, stated, limits)


def choose_scenario(name: str, scenario: Scenario, stated: Sequence[str], expected: Expectations) -> tuple[Scenario, str]:
    """Return the first search of some files at a size for stepping by hand, and a sentence on the others. Raises InvalidInput."""
    _, plan = read_plan(name, scenario, stated, expected, Limits())
    if not plan.searches:
        raise InvalidInput(scenario.files[0], None, f"expected a workload that can be searched: {_explain_nothing(plan)}")
    first, *others = plan.searches
    note = ""
    if others and scenario.files:
        note = f"this is the {_name_search(first)}; for another, use --set workload={' or '.join(map(_select, others[:3]))}"
    smallest, *larger = first.scenarios
    return [smallest, *[each for each in larger if each.size["replicas"] <= STEPPED_REPLICAS_MAX]][-1], note


def _select(search: Search) -> str:
    return f"{search.owner.ref.name}/{search.activity}" if search.owner else search.workload


def explore_files(
    name: str, scenario: Scenario, stated: Sequence[str], expected: Expectations, limits: Limits, how: How
) -> Result:
    """Explore a scenario with files. `stated` names the settings that the user has given. Raises InvalidInput."""
    started = time.perf_counter()
    subject = name if Path(name).suffix else " ".join([name, *scenario.files])
    forbidden = [*scenario.forbid, *how.forbids]
    require_known("forbid", forbidden, ALL_HAZARDS)
    if how.refines or scenario.refines or how.checkpoint or how.cluster:
        raise InvalidInput(subject, None, "expected no --refines, --checkpoint or --ray with files or a coordinated election")
    try:
        cluster, plan = read_plan(name, scenario, stated, expected, limits)
    except LimitReached as limit:
        return report_gap(subject, "exploration", limit.make_gap(progress="while the files were read"))
    most = None if "replicas" in stated or limits.has_time_limit else STATES_MAX
    # Under a limit of memory, each search frees its own memos.
    with nullcontext() if limits.has_memory_limit else _share_memos():
        done = _Searcher(name, forbidden, limits, how).run_all(plan.searches, most)
    account = _merge_accounts(plan, done)
    for invariant in expected.configured:
        if invariant.written_kinds:
            account.outside[invariant.name] = f"it reads {invariant.written_kinds[0].plural}, which only `manifests` has"
    looked_for = {hazard.id for searched in done for hazard in searched.details.observable or ()}
    for hazard in forbidden:
        if hazard not in looked_for and not any(hazard in searched.scenario.forbid for searched in done):
            account.outside[hazard] = "none of these workloads and faults has this hazard"
    result = decide(account).make_result(subject, "exploration", _merge_details(cluster, plan, done))
    if result.verdict is Verdict.HOLDS:
        result = replace(result, message=_warn_of_permanent_outages(done) or result.message)
    as_expected = scenario.expects(result.verdict, result.property) or (False if Path(name).suffix else None)
    expectation = ExplorationDetails(expected=scenario.expected, expected_property=scenario.property, as_expected=as_expected)
    return replace(result, seconds=time.perf_counter() - started, details=result.details | expectation)


@contextmanager
def _share_memos() -> Iterator[None]:
    """Let the sizes and the searches, which meet mostly the same objects, share their memos. A later call frees these."""
    collect_if_many()
    with Sharing().activate(), exempt_from_collector():
        yield


def _warn_of_permanent_outages(done: Sequence[SearchResult]) -> str:
    """Return the message of a result that holds although an election may never end, which a reader of verdicts must not miss."""
    stuck = [searched.search.workload for searched in done if any(hazard.id in PERMANENT for hazard in searched.hazards)]
    if not stuck:
        return ""
    return f"no checked property is violated, but a hazard leaves no leader of {' or '.join(stuck)} permanently"


@dataclass(frozen=True)
class _Searcher:
    """Runs the searches of a plan at their sizes. `name` is that of the scenario."""

    name: str
    forbidden: Sequence[str]
    limits: Limits
    how: How

    def run_all(self, searches: Sequence[Search], most: int | None) -> list[SearchResult]:
        """Run each distinct search once. All get their smallest size first, so that a time limit leaves none without a result."""
        distinct = {search.key: search for search in reversed(searches)}
        results = self._run_smallest([search for search in searches if distinct[search.key] is search], most)
        if not any(_has_run_out_of_time(first, self.limits) for first in results):
            results = [self._grow(first, SHARED_STATES // len(results)) for first in results]
        by_key = {searched.search.key: searched for searched in results}
        done = []
        for search in searches:
            equal = by_key[search.key]
            if equal.search is search:
                done.append(equal)
            elif equal.result.property:  # It is searched again, so that its steps have the right names.
                (scenario,) = [scenario for scenario in search.scenarios if scenario.size == equal.scenario.size]
                done.append(self._run_size(search, scenario, None))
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
                if index in results and _is_expired(self.limits):
                    continue
                search = searches[index]
                limits = self.limits if index == waiting[-1] else self.limits.share(TIME_SHARE)
                searched = replace(self, limits=limits)._run_size(search, search.scenarios[0], most)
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
        search = "with the hazards of a larger size", self.name, last.search.scenarios, scenario, self.forbidden, self.how.exact
        entry = Entry[PackedResult]((search, share), PackedResult)
        if self.how.keeps_result and (kept := entry.recall()):
            _delete_runs(last.hazards)
            return last._replace(result=unpack_result(kept), stopped_at=replicas)
        larger = self._run_size(last.search, scenario, share)
        if larger.result.verdict is not Verdict.UNKNOWN or (larger.details.distinct or 0) <= share:
            return _keep_hazards(larger, last)
        last = _keep_hazards(last, larger)._replace(stopped_at=replicas)
        if self.how.keeps_result and not self.limits.has_time_limit and not self.limits.has_memory_limit:
            entry.keep(pack_result(last.result))
        return last

    def _run_size(self, search: Search, scenario: Scenario, most: int | None) -> SearchResult:
        """Run a search at one of its sizes, up to a number of states."""
        forbid = []
        if self.forbidden:
            known = {hazard.id for hazard in scenario.model().observable}
            forbid = [hazard for hazard in self.forbidden if hazard in known]
        scenario = msgspec.structs.replace(scenario, expected=Verdict.HOLDS, property=None, forbid=forbid)
        return SearchResult(search, scenario, explore_scenario(self.name, scenario, self.limits, _limit_states(self.how, most)))


def _has_run_out_of_time(searched: SearchResult, limits: Limits) -> bool:
    return searched.result.verdict is Verdict.UNKNOWN and _is_expired(limits)


def _is_expired(limits: Limits) -> bool:
    try:
        limits.check_time()
    except LimitReached:
        return True
    return False


def _limit_states(how: How, most: int | None) -> How:
    def check(exploration: Exploration) -> None:
        if how.progress is not None:
            how.progress(exploration)
        if most is not None and exploration.statistics.distinct > most:
            raise LimitReached(f"the limit of {most:,} states (to search longer, give a --time-limit) was reached")

    return replace(how, progress=check, forbids=())


def _keep_hazards(reported: SearchResult, other: SearchResult) -> SearchResult:
    """Return a result with the further hazards of another size. The other Runs of that size are deleted, with their folders."""
    own = reported.details.observable or []
    merged = _merge_hazards([*own, *other.hazards]) if own else []
    _delete_runs(hazard for hazard in other.hazards if hazard not in merged)
    details = reported.details | ExplorationDetails(observable=merged or UNSET)
    return reported._replace(result=replace(reported.result, details=details))


def _delete_runs(hazards: Iterable[ExploredHazard]) -> None:
    for hazard in hazards:
        run = Path(str(hazard.run))
        run.unlink()
        run.parent.rmdir()


def _explain_nothing(plan: SearchPlan) -> str:
    return "; ".join([*[gap.reason for gap in plan.account.gaps], *plan.not_modelled])


def _merge_accounts(plan: SearchPlan, done: Sequence[SearchResult]) -> Account:
    account = Account()
    for searched in done:
        result = searched.result
        where = _name_search(searched.search)
        properties = searched.details.properties or {}
        account.checked += [name for name, verdict in properties.items() if verdict is Verdict.HOLDS]
        account.gaps += [gap._replace(reason=f"{where}: {gap.reason}") for gap in result.gaps]
        if result.property:
            account.findings.append(Finding(result.property, f"{where}: {result.message}", step=searched.details.steps or None))
        elif not result.gaps:
            account.outside |= searched.details.not_judged or {}
    account.extend(plan.account)
    if not done:
        omitted = [f"not modelled: {text}" for text in plan.not_modelled]
        account.gaps.append(Gap(GapKind.UNCHECKED, "; ".join(["no workload was searched", *omitted])))
    return account


def _name_search(search: Search) -> str:
    return f"{search.activity} of {search.workload}" if search.activity else search.workload


def _merge_details(cluster: ClusterFiles, plan: SearchPlan, done: Sequence[SearchResult]) -> ExplorationDetails:
    """Return the details of the first violation or else of the first search, with the sums and the hazards of all."""
    merged = ExplorationDetails(
        control_plane=plan.control_plane.summary,
        searches=[_describe(searched, cluster) for searched in done],
        reductions=[*plan.reductions, *_list_reductions(done)],
        assumed=[*OUTSIDE_FAILOVER, *cluster.assumptions, *(ASSUMED if cluster.objects else ())],
        not_modelled=plan.not_modelled,
        invariants={each.name: Place("", each.file, each.line) for each in cluster.invariants if each.line} or UNSET,
        release=cluster.release.label,
    )
    if not done:
        return merged
    main = next((searched for searched in done if searched.result.property), done[0])
    own = [searched.details for searched in done if not searched.same_as]
    sums = ExplorationDetails(
        complete=all(details.complete for details in own),
        distinct=sum(details.distinct or 0 for details in own),
        generated=sum(details.generated or 0 for details in own),
        observable=_merge_hazards(hazard for details in own for hazard in details.observable or ()) or UNSET,
        bounds=_merge_bounds(own),
    )
    times = [details.kept or "" for details in own]
    return msgspec.structs.replace(main.details | sums | merged, kept=min(times) or UNSET)


def _describe(searched: SearchResult, cluster: ClusterFiles) -> WorkloadSearch:
    owner = searched.search.owner
    size = searched.scenario.size
    real_replicas = None
    real_nodes = None
    if owner and not cluster.has_invented_nodes:
        real_nodes = len(owner.placement.nodes)
    if owner and (real_nodes or owner.ref.kind != "DaemonSet"):
        real_replicas = owner.replicas
    return WorkloadSearch(
        workload=searched.search.workload,
        activity=searched.search.activity,
        replicas=size.get("candidates") or size["replicas"],
        real_replicas=real_replicas,
        nodes=size.get("candidates") or size["nodes"],
        real_nodes=real_nodes,
        settings=searched.details.settings or "",
        verdict=searched.result.verdict,
        property=searched.result.property,
        replay=searched.details.replay or None,
        distinct=searched.details.distinct or 0,
        hazards={hazard.id: str(hazard.run) for hazard in searched.hazards},
        same_as=searched.same_as or None,
        place=_locate(searched.search, cluster),
        violation=searched.details.violation or None,
    )


def _locate(search: Search, cluster: ClusterFiles) -> Place | None:
    if search.owner is None or search.owner.ref not in cluster.written:
        return None
    origin = cluster.written[search.owner.ref]
    return Place(search.workload, origin.file, origin.find_line("metadata", "name"), origin.foreign_source)


def _list_reductions(done: Sequence[SearchResult]) -> Iterable[str]:
    for searched in done:
        if searched.stopped_at and not searched.same_as:
            larger = f"the {_name_search(searched.search)} with {searched.stopped_at} replicas"
            yield f"{larger} was too large to finish; the hazards that it has reached are included"
    owners = {searched.search.workload: searched for searched in done if searched.search.owner}
    if len(owners) > 1:
        yield "one workload changes at a time, and takes no capacity from the others"
    for workload, (search, scenario, *_) in owners.items():
        assert search.owner is not None
        if scenario.given.get("pods_per_node", 1) == 1 < search.owner.placement.pods_per_node:
            yield f"a node has capacity for one pod of {workload}, not {search.owner.placement.pods_per_node}, as yours are full"
        if scenario.given.get("name", NAME) != search.owner.ref.name and not owners[workload].same_as:
            yield f"the steps call {workload} {scenario.given['name']}"


def _merge_hazards(hazards: Iterable[ExploredHazard]) -> list[ExploredHazard]:
    """Return each hazard once, with the steps of the first search that has reached it."""
    merged: dict[str, ExploredHazard] = {}
    for hazard in hazards:
        if hazard.id not in merged or merged[hazard.id].steps is None:
            merged[hazard.id] = hazard
    return [*merged.values()]


def _merge_bounds(all_details: Sequence[ExplorationDetails]) -> dict[str, SearchBound]:
    """Return for each bound its least value, within which all searches are complete."""
    merged: dict[str, SearchBound] = {}
    for details in all_details:
        for name, bound in (details.bounds or {}).items():
            other = merged.get(name, SearchBound(bound.value, 0, bound.is_size))
            merged[name] = SearchBound(min(bound.value, other.value), bound.dropped + other.dropped, bound.is_size)
    return merged
