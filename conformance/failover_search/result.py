"""The entry point of `kubeproof explore failover FILE...`: runs the searches of a plan, and merges their results into one."""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from msgspec import UNSET, structs

from kubeproof.conformance.failover_search import table
from kubeproof.conformance.failover_search.budgets import OF_CONTROL_PLANE
from kubeproof.conformance.failover_search.demands import account_for_hazards, account_for_invariants
from kubeproof.conformance.failover_search.fixes.advice import add_fixes
from kubeproof.conformance.failover_search.merging import list_deepened, list_size_gaps, merge_accounts, merge_details
from kubeproof.conformance.failover_search.naming import list_own_names, use_own_names
from kubeproof.conformance.failover_search.planning import Search, SearchPlan, plan_searches, plan_second_delay
from kubeproof.conformance.failover_search.reading import ClusterFiles, read_cluster
from kubeproof.conformance.failover_search.running import Searcher, SearchResult, delete_run
from kubeproof.conformance.failover_search.scheduling import Schedule
from kubeproof.conformance.failover_search.sightings import open_sightings
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import collect_if_many, exempt_from_collector
from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.scenarios.explore import How
from kubeproof.conformance.scenarios.idle_settings import reject_idle_settings
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS as ELECTION_HAZARDS
from kubeproof.conformance.systems.coordinated_election.properties import PERMANENT
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import GUARANTEES, HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.static import select_for
from kubeproof.conformance.systems.kubernetes.workload_reduction.omissions import PINNED_POD

STATES_MAX = 150_000
"""A size without which a search has no verdict stops here, unless the user sets `replicas` or a time limit."""
STEPPED_REPLICAS_MAX = 3
"""With more replicas, a state has too many moves to choose from by hand."""
ALL_HAZARDS = (*HAZARDS, PINNED_POD, *ELECTION_HAZARDS)


class Expectations(NamedTuple):
    """The invariants that are given as options, and those of the repository's configuration with its accepted violations."""

    given: Sequence[Invariant] = ()
    configured: Sequence[Invariant] = ()
    accepted: Sequence[Acceptance] = ()


def read_plan(
    name: str, scenario: Scenario, stated: Sequence[str], expected: Expectations, limits: Limits
) -> tuple[ClusterFiles, SearchPlan]:
    """Read the files of a scenario, and plan their searches. Raises InvalidInput and LimitReached."""
    cluster = read_files(name, scenario, expected, limits)
    return cluster, plan_searches(cluster, scenario, stated, limits)


def read_files(name: str, scenario: Scenario, expected: Expectations, limits: Limits) -> ClusterFiles:
    """Read the files of a scenario, with all invariants that apply to them. Raises InvalidInput and LimitReached."""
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
    cluster.named = [invariant for invariant in cluster.invariants if invariant not in applying]
    return cluster


def choose_scenario(name: str, scenario: Scenario, stated: Sequence[str], expected: Expectations) -> tuple[Scenario, str]:
    """Return the first search of some files at a size for stepping by hand, and a sentence on the others. Raises InvalidInput."""
    _, plan = read_plan(name, scenario, stated, expected, Limits())
    if not plan.searches:
        raise InvalidInput(scenario.files[0], None, f"expected a workload that can be searched: {_explain_nothing(plan)}")
    first = plan.searches[0]
    groups = [search.faults for search in plan.searches if search.title == first.title]
    others = [*{search.title: search for search in plan.searches if search.title != first.title}.values()]
    note = ""
    if others and scenario.files:
        note = f"this is the {first.title}; for another, use --set workload={' or '.join(map(_select, others[:3]))}"
    smallest, *larger = first.scenarios
    chosen = [smallest, *[each for each in larger if each.size["replicas"] <= STEPPED_REPLICAS_MAX]][-1]
    if len(groups) > 1:
        chosen = structs.replace(chosen, options=chosen.options | {"fault": ",".join(dict.fromkeys(",".join(groups).split(",")))})
    return chosen, note


def choose_names(
    name: str, scenario: Scenario, stated: Sequence[str], expected: Expectations, chosen: Scenario
) -> tuple[dict[str, str], list[str]]:
    """Return the user's own names for what `choose_scenario` has `chosen`, and its PodDisruptionBudgets. Raises InvalidInput."""
    cluster, plan = read_plan(name, scenario, stated, expected, Limits())
    search = plan.searches[0]
    budgets = [budget["metadata"]["name"] for budget in search.owner.budgets] if search.owner else []
    return list_own_names(search, chosen, cluster), budgets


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
    reject_idle_settings(scenario, stated, [search.scenarios[0] for search in plan.searches])
    most = None if "replicas" in stated else STATES_MAX
    # Under a limit of memory, each search frees its own memos.
    with nullcontext() if limits.has_memory_limit else _share_memos(), open_sightings() as sightings:
        searcher = Searcher(name, forbidden, limits, how, cluster.accepted, sightings)
        done = Schedule(searcher, most, may_omit_delays="delays" not in stated).run_all(plan.searches, plan.deeper)
        done = [use_own_names(searched, cluster) for searched in done]
        details = merge_details(cluster, plan, done)
        add_fixes(details, cluster, done, searcher, scenario, stated)
    account = merge_accounts(plan, done)
    if "replicas" not in stated:
        account.gaps += list_size_gaps(done)
    for invariant in expected.configured:
        if invariant.written_kinds:
            account.outside[invariant.name] = f"it reads {invariant.written_kinds[0].plural}, which only `manifests` has"
    account.extend(account_for_hazards(forbidden, cluster, plan, done, stated))
    account.extend(account_for_invariants(cluster, plan, done))
    if keys := table.list_keys(cluster, table.KEYS):
        account.extend(table.consult_table(cluster, keys, limits))
        details.assumed = [*(details.assumed or ()), table.state_scope(keys)]
    result = decide(account).make_result(subject, "exploration", details)
    if result.verdict is Verdict.HOLDS:
        result = replace(result, message=_warn_of_permanent_outages(done) or result.message)
    expectation = _compare_with_expected(name, scenario, result)
    return replace(result, seconds=time.perf_counter() - started, details=result.details | expectation)


def try_second_delay(name: str, scenario: Scenario, stated: Sequence[str], passed: Result, limits: Limits, how: How) -> Result:
    """Return the result of a built-in workload that has `passed`, after a search for its forbidden hazards with two delays."""
    hazards = [hazard for hazard in (*scenario.forbid, *how.forbids) if hazard in HAZARDS and hazard not in OF_CONTROL_PLANE]
    if not hazards or DELAYS not in scenario.model().bounds:  # The model with informers has no such budget.
        return passed
    started = time.perf_counter() - passed.seconds
    searcher = Searcher(name, hazards, limits, How(threads=how.threads, progress=how.progress, explains=how.explains))
    done: list[SearchResult] = []
    for search in plan_second_delay(structs.replace(scenario, refines=[]), stated):
        (searched,) = Schedule(searcher, STATES_MAX).run_all([search])
        if (found := searched.result).property:
            details = found.details | _compare_with_expected(name, scenario, found)
            return replace(found, subject=passed.subject, seconds=time.perf_counter() - started, details=details)
        for hazard in searched.hazards:
            delete_run(str(hazard.run))
        done.append(searched)
    details = passed.details | ExplorationDetails(second_delay=list_deepened(done) or UNSET)
    if gaps := [gap for searched in done for gap in searched.result.gaps]:
        account = Account([*list_checked(passed)], gaps=gaps, outside=passed.details.not_judged or {})
        passed = decide(account).make_result(passed.subject, passed.kind, details)
        details = passed.details | _compare_with_expected(name, scenario, passed)
    return replace(passed, seconds=time.perf_counter() - started, details=details)


def _compare_with_expected(name: str, scenario: Scenario, result: Result) -> ExplorationDetails:
    as_expected = scenario.expects(result.verdict, result.property) or (False if Path(name).suffix else None)
    return ExplorationDetails(expected=scenario.expected, expected_property=scenario.property, as_expected=as_expected)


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


def _explain_nothing(plan: SearchPlan) -> str:
    return "; ".join([*[gap.reason for gap in plan.account.gaps], *plan.not_modelled])
