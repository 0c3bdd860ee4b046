"""Decides in which order, and in which processes, the searches of a plan run.

A second delay finds hazards that one delay lacks, while more replicas mostly add to their extent. So all searches first run at
their smallest size, then at that size with a second delay, and only then at larger sizes (sizing.py). The second delay gets few
states, and is no gap if it needs more, unless a forbidden hazard is to pass.

A larger budget must never find less. So a search that has not reached its full size is also run with one fault, outage or delay
less, down to the default budgets.

A time limit changes none of this. Once all searches have had their budgets, it extends those that have left a question open.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace

from msgspec import structs

from kubeproof.conformance.failover_search.budgets import OF_CONTROL_PLANE, SECOND_DELAY_STATES
from kubeproof.conformance.failover_search.planning import Search
from kubeproof.conformance.failover_search.running import Searcher, SearchResult
from kubeproof.conformance.failover_search.sizing import Sizer
from kubeproof.conformance.run.limits import FirstTurn
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.gaps import GapKind, Limit
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.interruptions import make_gap
from kubeproof.conformance.workers.processes import make_local_executor

SHARED_STATES = 240_000
"""The larger sizes of all searches share so many states."""
SHARE_MAX = 40_000
"""No search gets more of these."""
EXTENSION = 4
"""Under a time limit, the undecided searches take turns, with a budget that grows by this factor."""


class Schedule:
    """Runs the searches of a plan once. A size without which a search has no verdict gets `most` states."""

    def __init__(self, searcher: Searcher, most: int | None, *, may_omit_delays: bool = False) -> None:
        self._searcher = searcher
        self._sizer = Sizer(replace(searcher, limits=FirstTurn(searcher.limits)), most, 0, may_omit_delays)
        self._results: dict[str, SearchResult] = {}
        """The latest result of each distinct search, by its key."""

    def run_all(self, main: Sequence[Search], deeper: Sequence[Search] = ()) -> list[SearchResult]:
        """Return a result for each `main` search, for its smaller budgets, and for the `deeper` ones that were of use."""
        self._distribute(self._sizer.start, [search for search in self._list_new(main) if search.starts_small])
        added = self._add_second_delay(main, _omit_known(deeper, main))
        searches: list[Search] = []
        latest = main
        while latest:
            finished = {search.key for search in searches}
            searches += latest
            self._finish([search for search in _omit_equal(latest) if search.key not in finished])
            partial_ = [search for search in latest if self._results[search.key].is_partial]
            has_stated_delays = not self._sizer.may_omit_delays
            smaller = [each for search in partial_ for each in search.list_smaller(has_stated_delays=has_stated_delays)]
            latest = _omit_known(smaller, searches)
        self._extend_undecided()
        return [_narrow_gaps(self._get_own_result(search)) for search in (*searches, *added)]

    def _add_second_delay(self, main: Sequence[Search], deeper: Sequence[Search]) -> list[Search]:
        """Run the `deeper` searches that a forbidden hazard needs, and try those that repeat a main one. Return all these."""
        added: list[Search] = []
        # They take turns, since one that reaches the forbidden hazards makes the others needless.
        for turn in dict.fromkeys((search.activity, search.faults) for search in deeper):
            due = [search for search in deeper if (search.activity, search.faults) == turn and self._is_required(search)]
            self._distribute(self._sizer.start, self._list_new(due))
            added += due
        violated = {search.workload for search in (*main, *added) if self._is_violated(search)}
        titles = {search.title for search in main if search.owner and search.workload not in violated}
        optional = [replace(search, purpose="second_delay") for search in _omit_known(deeper, added) if search.title in titles]
        self._distribute(self._try_second_delay, self._list_new(optional))
        return [*added, *optional]

    def _is_required(self, deeper: Search) -> bool:
        """Whether a search could reach a forbidden hazard that none has reached so far."""
        violated = {searched.result.property for searched in self._results.values()}
        return bool({*self._searcher.select_forbidden(deeper.scenarios[0])} - {*OF_CONTROL_PLANE} - violated)

    def _is_violated(self, search: Search) -> bool:
        return search.key in self._results and self._results[search.key].result.verdict is Verdict.VIOLATED

    def _try_second_delay(self, search: Search) -> SearchResult:
        return self._sizer.searcher.try_size(search, search.scenarios[0], SECOND_DELAY_STATES)

    def _finish(self, searches: Sequence[Search]) -> None:
        """Run the remaining sizes of some distinct searches. Those of one run in one process, as they meet the same objects."""
        sizer = replace(self._sizer, share=_compute_share(searches))

        def finish(search: Search) -> SearchResult:
            return sizer.finish(self._results.get(search.key) or sizer.start(search))

        def is_open(search: Search) -> bool:
            first = self._results.get(search.key)
            return first is None or (first.is_partial and not is_late)

        is_late = any(gap.limit is Limit.TIME for searched in self._results.values() for gap in searched.result.gaps)
        self._distribute(finish, [*filter(is_open, searches)])
        self._distribute(lambda search: sizer.settle(self._results[search.key]), _list_unsettled(self._list_results(searches)))

    def _extend_undecided(self) -> None:
        required = [searched.search for searched in self._results.values() if not searched.search.is_optional]
        most = self._sizer.most
        while (undecided := _list_undecided(self._list_results(required))) and self._searcher.limits.ask_for_more():
            most = most and most * EXTENSION
            self._extend(undecided, Sizer(self._searcher, most if len(undecided) > 1 else None, _compute_share(required)))

    def _extend(self, searches: Sequence[Search], sizer: Sizer) -> None:
        self._distribute(lambda search: sizer.extend(self._results[search.key]), searches)

    def _get_own_result(self, search: Search) -> SearchResult:
        """Return the result of a search, for which an equal one may have run."""
        equal = self._results[search.key]
        if equal.search is search:
            return equal
        if equal.result.property or equal.details.accepted_if_slow or (equal.is_cut_short and equal.scenario.invariants):
            # It is searched again, so that its steps have the right names, and only its own acceptances count.
            size = equal.scenario.size
            for scenario in search.scenarios:
                if scenario.size.get("replicas") == size.get("replicas"):
                    return self._searcher.run_size(search, structs.replace(scenario, size=size), None)
        return equal._replace(search=search, same_as=equal.search.workload)

    def _list_new(self, searches: Iterable[Search]) -> list[Search]:
        return [search for search in _omit_equal(searches) if search.key not in self._results]

    def _list_results(self, searches: Iterable[Search]) -> list[SearchResult]:
        return [self._results[search.key] for search in searches]

    def _distribute(self, run: Callable[[Search], SearchResult], searches: Sequence[Search]) -> None:
        """Run searches in parallel, and note their results. Each checks the limits itself."""

        def work(index: int) -> tuple[int, tuple[Scenario, Result, str, int, bool]]:
            # The search is not sent back, since it refers to all objects of the user.
            return index, run(searches[index])[1:]

        executor = make_local_executor(min(self._searcher.processes, len(searches)))
        show_sightings = self._searcher.sightings.show
        results = {}
        try:
            for index, fields in executor.map_unordered(work, range(len(searches)), show_sightings):
                results[index] = SearchResult(searches[index], *fields)
        except WorkerLost as loss:
            results = {index: results.get(index) or self._report_loss(search, loss) for index, search in enumerate(searches)}
        show_sightings()
        self._results |= {search.key: results[index] for index, search in enumerate(searches)}

    def _report_loss(self, search: Search, loss: WorkerLost) -> SearchResult:
        """Return a result without a verdict. It keeps the hazards of the sizes that have run before."""
        scenario = search.scenarios[0]
        details = ExplorationDetails(complete=False, settings=scenario.format_settings())
        if earlier := self._results.get(search.key):
            if earlier.result.property:
                return earlier
            details.observable = earlier.details.observable
        return SearchResult(search, scenario, report_gap(search.title, "exploration", make_gap(loss), details))


def _omit_equal(searches: Iterable[Search]) -> list[Search]:
    """Return the first of all searches that differ only in their names."""
    firsts: dict[str, Search] = {}
    for search in searches:
        firsts.setdefault(search.key, search)
    return [*firsts.values()]


def _omit_known(searches: Iterable[Search], known: Iterable[Search]) -> list[Search]:
    taken = {(search.title, search.key) for search in known}
    return [search for id_, search in {(search.title, search.key): search for search in searches}.items() if id_ not in taken]


def _narrow_gaps(searched: SearchResult) -> SearchResult:
    """A search with a second delay leaves only the forbidden hazards open if it needs more states."""
    if searched.result.verdict is not Verdict.UNKNOWN:
        return searched
    if searched.search.is_optional:
        return searched._replace(result=replace(searched.result, gaps=tuple(searched.interruptions)))
    if searched.search.purpose != "forbidden":
        return searched
    hazards = tuple(searched.list_forbidden())
    gaps = [gap._replace(properties=hazards) for gap in searched.result.gaps if gap.kind is not GapKind.STOPPED]
    if searched.scenario.size[DELAYS] == 2:
        remedy = "with --set delays=1, the check can pass for one delay"
        gaps = [gap._replace(reason=f"with two delays, {gap.reason}; {remedy}") for gap in gaps]
    return searched._replace(result=replace(searched.result, gaps=tuple(gaps)))


def _compute_share(searches: Iterable[Search]) -> int:
    growing = sum(search.purpose in ("main", "smaller_budget") for search in searches)
    return min(SHARE_MAX, SHARED_STATES // max(1, growing))


def _list_undecided(results: Collection[SearchResult]) -> list[Search]:
    """Return the searches that more states could decide. One that was interrupted would only be interrupted again.

    After a violation the other searches cannot change the verdict, and would only take the time that its fixes need.
    """
    violated = [searched for searched in results if searched.result.verdict is Verdict.VIOLATED]
    cut_short = [searched.search for searched in violated or results if searched.is_cut_short and not searched.interruptions]
    return cut_short + _list_unsettled(results)


def _list_unsettled(results: Collection[SearchResult]) -> list[Search]:
    """Return the searches that lack only the user's own size for a pass."""
    if any(searched.result.verdict is not Verdict.HOLDS for searched in results):
        return []
    return [searched.search for searched in results if _can_settle(searched)]


def _can_settle(searched: SearchResult) -> bool:
    """Whether a forbidden hazard needs the user's own size, and the search has a scenario of that size."""
    if searched.is_cut_short or searched.interruptions:
        return False
    owner = searched.search.owner
    return bool(owner and searched.list_unsettled() and searched.search.scenarios[-1].size["replicas"] == owner.replicas)
