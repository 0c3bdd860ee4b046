"""`kubeproof compare`: differential testing of another Raft implementation against the reference, step by step.

The other implementation runs as a child process, a *node* (conformance/nodes). There are three modes:

- `compare` explores a scenario on the reference, and requires the same full state after every distinct step of a member.
- `compare_observable` compares only messages and public state, for a node whose internal state differs.
- `compare_at_random` follows random paths beyond the scenario's bounds.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

from msgspec import UNSET

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.nodes.agreement import Agreement, generate_questions
from kubeproof.conformance.nodes.catalogue import REFERENCE, Options, create_node, query_abilities
from kubeproof.conformance.nodes.child import Child
from kubeproof.conformance.nodes.models import raft_nodes
from kubeproof.conformance.nodes.observable import Pairs
from kubeproof.conformance.nodes.options import collect_all_options, refuse
from kubeproof.conformance.nodes.outcome import Difference
from kubeproof.conformance.nodes.random_walks import RandomWalks, remove_bounds, start_members
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.raft import ComparisonDetails, DifferenceGroup, DifferingStep
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.scenarios.demands import demand_budgets, demand_settings, find_used_settings
from kubeproof.conformance.scenarios.scenario import OF_NODE, Scenario, list_stated, load
from kubeproof.conformance.systems.raft.model.model import build_raft_model
from kubeproof.conformance.systems.raft.model.setup import Setup

KIND = "comparison"
AGREEMENT = "agreement"
"""The property: both take the same step for each event in each state."""
BOTH = "the library and the reference (kubeproof's own Raft)"
NOTHING_HAPPENS = "expected a scenario in which something happens, so that there is something to compare"
OF_EXPLORE = ("symmetry", "recovery")
"""Options of a scenario that a comparison has no use for."""
OTHERS_MAX = 99
"""Differences in the same fields that are reported besides the first: each contains two whole states."""


def compare(
    name: str,
    settings: Sequence[str],
    node: str,
    limits: Limits,
    threads: int = 1,
    progress: Callable[[Exploration], object] | None = None,
) -> Result:
    """Compare all local steps that a scenario reaches."""
    started_s = time.perf_counter()
    scenario = _load_scenario(name, settings)
    setup = _make_setup(scenario)
    exploration = Exploration(_build_reference(scenario), limits, threads=threads, progress=progress)
    agreement = Agreement(
        start_members(setup), make_compared_node(node, setup, collect_all_options(setup), scenario.node_options)
    )
    account = Account()
    try:
        with agreement.child:
            exploration.run()
            agreement.run(generate_questions(exploration, agreement.members), limits)
        if not agreement.asked and not agreement.differences:
            raise InvalidInput(name, None, NOTHING_HAPPENS)
        account.extend(_account_for_settings(name, settings, scenario, exploration, limits))
        account.checked.append(AGREEMENT)
    except LimitReached as limit:
        account.gaps.append(limit.make_gap((AGREEMENT,), progress=f"after {agreement.asked:,} steps"))
    differences = agreement.differences
    if differences:
        message = _summarize_differences(differences, agreement.asked)
        if agreement.behind:
            message += f"; {format_count(agreement.behind, 'step')} after a difference could not be compared"
        account.findings.append(Finding(AGREEMENT, message + _mention_bugs(setup), evidence=differences))
    states = exploration.statistics.distinct
    summary = f"{BOTH} agree on all {agreement.asked:,} steps that one member can take in these states"
    details = ComparisonDetails(
        node, states=states, local_transitions=agreement.asked, differences=group_differences(differences)
    )
    return _make_result(name, account, started_s, details, summary)


def compare_observable(
    name: str, settings: Sequence[str], node: str, limits: Limits, progress: Callable[[Exploration], object] | None = None
) -> Result:
    """Compare only the envelopes of messages and the public state, in all local steps that a scenario reaches."""
    started_s = time.perf_counter()
    scenario = _load_scenario(name, settings)
    setup = replace(_make_setup(scenario), symmetry=False, recovery=False)
    refuse(setup, raft_nodes.UNSUPPORTED_SETTINGS, "only messages between members can be observed")
    theirs = raft_nodes.create_node_for_setup(node, setup, (), scenario.node_options)
    pairs = Pairs(raft_nodes.create_node_for_setup(REFERENCE, setup, setup.bugs, {}), theirs)
    account = Account()
    states = 0
    with theirs if isinstance(theirs, Child) else nullcontext():
        differences = [difference for difference in map(pairs.compare_initial_states, setup.ids) if difference is not None]
        if not differences:
            model = replace(raft_nodes.build_cluster_model(pairs, setup), always=(), sometimes=())
            # The pairs note their differences in this process, so it takes all steps.
            exploration = Exploration(model, limits, threads=1, progress=progress)
            try:
                exploration.run()
                account.extend(_account_for_settings(name, settings, scenario, None, limits))
                account.checked.append(AGREEMENT)
            except LimitReached as limit:
                account.gaps.append(limit.make_gap((AGREEMENT,), progress=f"after {len(pairs.compared):,} steps"))
            differences = pairs.list_differences()
            states = exploration.statistics.distinct
    compared = len(pairs.compared)
    if differences:
        message = f"{_summarize_differences(differences, compared)}; no later step was compared"
        account.findings.append(Finding(AGREEMENT, message + _mention_bugs(setup), evidence=differences))
    elif states == 1 and not account.gaps:
        raise InvalidInput(name, None, NOTHING_HAPPENS)
    summary = f"{BOTH} have the same messages and public state after all {compared:,} steps of one member"
    details = ComparisonDetails(node, states=states, local_transitions=compared, differences=group_differences(differences))
    return _make_result(name, account, started_s, details, summary)


def _summarize_differences(differences: Sequence[Difference], compared: int) -> str:
    """Say how many initial states and steps differ between the library and the reference."""
    initial = sum(difference.state is None for difference in differences)
    parts = []
    if initial:
        parts.append(f"the first states of {initial} members differ" if initial > 1 else "the first state of a member differs")
    if len(differences) > initial:
        parts.append(f"{len(differences) - initial:,} of {compared:,} steps differ between {BOTH}")
    return ", and ".join(parts)


def _mention_bugs(setup: Setup) -> str:
    if not setup.bugs:
        return ""
    return f"; this scenario gives the reference the bug {' and '.join(setup.bugs)} on purpose"


def compare_at_random(name: str, settings: Sequence[str], node: str, steps: int, seed: int, limits: Limits) -> Result:
    """Compare this many steps along random paths, without the scenario's bounds. An equal result proves nothing."""
    started_s = time.perf_counter()
    scenario = _load_scenario(name, settings)
    setup = remove_bounds(_make_setup(scenario))
    walks = RandomWalks(
        setup, make_compared_node(node, setup, {**collect_all_options(setup), "keeps_states": False}, scenario.node_options)
    )
    reason = f"{BOTH} agree on {steps:,} random steps, but other steps may differ"
    gap = Gap(GapKind.LIMIT, reason, (AGREEMENT,), limit=Limit.SIZE)
    difference = None
    try:
        difference = walks.run(steps, seed, limits)
    except LimitReached as limit:
        gap = limit.make_gap((AGREEMENT,), progress=f"after {walks.taken:,} random steps")
    account = Account()
    if difference is None:
        if not walks.taken and gap.limit is Limit.SIZE:
            raise InvalidInput(name, None, NOTHING_HAPPENS)
        account.gaps.append(gap)
    else:
        difference = difference._replace(history=difference.history[:-1])  # A walk's history ends with the step that differs.
        message = f"{BOTH} differ in one of {walks.taken:,} random steps"
        account.findings.append(Finding(AGREEMENT, message + _mention_bugs(setup), evidence=[difference]))
    details = ComparisonDetails(
        node, walked=walks.taken, seed=seed, differences=[] if difference is None else group_differences([difference])
    )
    return _make_result(name, account, started_s, details)


def _load_scenario(name: str, settings: Sequence[str]) -> Scenario:
    """Load a scenario of Raft. Raises InvalidInput for another system."""
    scenario = load(name, settings)
    if scenario.system != "raft":
        raise InvalidInput(name, None, f"expected a scenario of the system raft, got one of {scenario.system}")
    for setting in settings:
        if (key := setting.partition("=")[0]) in OF_EXPLORE:
            raise InvalidInput("--set", None, f"{key}: expected it only for `kubeproof explore`, as it changes no step")
    return scenario


def _make_setup(scenario: Scenario) -> Setup:
    sizes: dict[str, Any] = {**scenario.size, **scenario.options}
    return Setup(**sizes, bugs=scenario.bugs)


def _build_reference(scenario: Scenario) -> Model:
    """Build the reference's model without its properties."""
    return replace(build_raft_model(_make_setup(scenario)), symmetry=None, always=(), sometimes=(), recoverable=())


def _account_for_settings(
    name: str, settings: Sequence[str], scenario: Scenario, search: Exploration | None, limits: Limits
) -> Account:
    """Account for the sizes and options that the user has named, by a search of the reference. Raises LimitReached."""
    keys = [key for key in list_stated(name, settings) if key not in OF_EXPLORE and not key.startswith(OF_NODE)]
    if not keys:
        return Account()
    if search is None:
        search = Exploration(_build_reference(scenario), limits)
        search.run()
    demands = demand_budgets(search.model, demand_settings(keys), wants_all=False)
    return Account(demands=demands, used={*find_used_settings(demands, scenario, search, limits, _build_reference)})


def make_compared_node(node: str, setup: Setup, options: Options, own: Options | None = None) -> Child:
    """Return the process to compare. Raises InvalidInput if the node is not a process, or lacks the reference's options."""
    child = create_node(node, setup.members, options, own) if options.keys() <= query_abilities(node).options.keys() else None
    if not isinstance(child, Child):
        expected = "an implementation that returns its state as the reference does and has its options, such as etcd-raft"
        raise InvalidInput("--node", None, f"expected {expected}, got {node}; --observable compares any other node")
    return child


def _make_result(name: str, account: Account, started_s: float, details: ComparisonDetails, summary: str = "") -> Result:
    decision = decide(account)
    message = decision.explain() or summary
    return decision.make_result(name, KIND, details, message=message, seconds=time.perf_counter() - started_s)


def group_differences(differences: Iterable[Difference]) -> list[DifferenceGroup]:
    """Group differences by the fields that differ, the most frequent first. Each has the first difference and some others."""
    by_fields: dict[tuple[str, ...], list[Difference]] = defaultdict(list)
    for difference in differences:
        by_fields[difference.fields].append(difference)
    return [
        DifferenceGroup(
            list(cause),
            len(group),
            _report_difference(group[0]),
            [_report_difference(difference) for difference in group[1 : OTHERS_MAX + 1]],
        )
        for cause, group in sorted(by_fields.items(), key=lambda item: -len(item[1]))
    ]


def _report_difference(difference: Difference) -> DifferingStep:
    return DifferingStep(
        difference.number,
        difference.state,
        difference.event,
        difference.ours,
        difference.theirs,
        list(difference.history) or UNSET,
    )
