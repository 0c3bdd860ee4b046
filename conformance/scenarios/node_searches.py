"""The exhaustive scenarios that `kubeproof explore --node` searches if the user names none.

A library with scenarios of its own gets those. Any other node gets each quick scenario of Raft whose options and events it has.
Every search has a budget of steps of the node, since those take nearly all of its time.
"""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from msgspec import structs

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.nodes import causes
from kubeproof.conformance.nodes.catalogue import REFERENCE, find_command, query_abilities
from kubeproof.conformance.nodes.options import collect_changed_options, refuse
from kubeproof.conformance.nodes.process import ProgramFailed
from kubeproof.conformance.nodes.properties import WITH_CAUSES
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.details.node import NodeDetails, NodeProblem
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.scenarios.demands import list_scenario_demands
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.findings import NOT_WITNESSED
from kubeproof.conformance.scenarios.scenario import Scenario, list_shipped, load
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.workers.processes import map_in_order

LOCAL_STEPS_MAX = 40_000


def search_scenarios(
    node: str,
    family: str | None,
    given: Mapping[str, Option],
    account: Account,
    details: NodeDetails,
    processors: int,
    limits: Limits,
) -> None:
    """Add the searches to an account and its details. Raises InvalidInput, LimitReached and WorkerLost."""
    if node != REFERENCE and find_command(node) is None:
        raise InvalidInput("scenarios", None, f"expected a SCENARIO for {node}; `kubeproof explore --list` describes them")
    scenarios = {}
    for name in _list_own(family) or _list_general():
        try:
            scenarios[name] = _adapt(name, node, family, given)
        except ProgramFailed:
            raise
        except InvalidInput as error:
            details.omitted[name] = f"it does not apply: {error}"
    search = partial(_search, scenarios, limits, finds_all=is_accepting())
    for position, (name, results) in enumerate(map_in_order(search, scenarios, processors, limits.check), 1):
        show_progress(f"{position} of {len(scenarios)} exhaustive scenarios")
        for result in results:
            _add_search(name, result, account, details)


def _generate_passing(group: str, prefix: str) -> Iterator[str]:
    names = (path.stem for path in list_shipped(group) if path.stem.startswith(prefix))
    return (name for name in names if load(name).expected is Verdict.HOLDS)


def _list_own(family: str | None) -> list[str]:
    return [*_generate_passing("full", f"{family}-")] if family else []


def _list_general() -> list[str]:
    return [name for name in _generate_passing("quick", "raft-") if load(name).system == "raft"]


def _adapt(name: str, node: str, family: str | None, given: Mapping[str, Option]) -> Scenario:
    """Return a scenario for this node. Raises InvalidInput if the node lacks something that it needs."""
    scenario = load(name, (), node)
    original = load(name)
    if goals := list_scenario_demands(name, scenario, (), (), has_other_node=True):
        raise InvalidInput("goals", None, goals[0].problem)
    settings: dict[str, Any] = {**original.size, **original.options}
    setup = Setup(**settings)
    supported = query_abilities(node).options
    refuse(setup, [key for key in collect_changed_options(setup) if key not in supported], "the node has no such option")
    # The library's own scenarios omit the properties that its known bugs violate.
    leaves_out = original.leaves_out if family and original.node == family else []
    scenario = structs.replace(scenario, leaves_out=leaves_out, node_options={**scenario.node_options, **given})
    scenario.model()
    return scenario


def _search(scenarios: Mapping[str, Scenario], limits: Limits, name: str, *, finds_all: bool) -> list[Result]:
    """A search ends at its first violation. If that may be accepted, it must hide no other, so the search is repeated."""

    def enforce_budget(exploration: Exploration) -> None:
        if exploration.steps.computed > LOCAL_STEPS_MAX:
            raise LimitReached(f"the budget of {LOCAL_STEPS_MAX:,} steps of the node was used up")

    scenario = scenarios[name]
    results = []
    while True:
        result = explore_scenario(name, scenario, limits, How(progress=enforce_budget, node=scenario.node))
        results.append(result)
        if result.property is None or result.property == NOT_WITNESSED or not finds_all:
            return results
        scenario = structs.replace(
            scenario, leaves_out=[*scenario.leaves_out, causes.make_key(result.property, _get_cause(result))]
        )


def _get_cause(result: Result) -> str:
    """Return the cause of a violation. One between two members has none, since the step that shows it need not be wrong."""
    violation = result.get_details(ExplorationDetails).violation
    if result.property in WITH_CAUSES and violation:
        return violation.summary.code or ""
    return ""


def _add_search(name: str, result: Result, account: Account, details: NodeDetails) -> None:
    explored = result.get_details(ExplorationDetails)
    if result.verdict is Verdict.HOLDS:
        account.checked += list_checked(result)
        details.searched[name] = explored.distinct or 0
    elif result.verdict is Verdict.UNKNOWN or result.property == NOT_WITNESSED:
        # Another library may need more steps for a commit than the bounds allow, so that is no violation.
        gaps = result.gaps or [Gap(GapKind.LIMIT, result.message, limit=Limit.SIZE)]
        account.gaps += [gap._replace(reason=f"{name}: {gap.reason}", properties=None) for gap in gaps]
        details.omitted[name] = result.message
    else:
        assert result.property
        violation = explored.violation
        steps = [*(violation.sentences or ())] if violation else []
        message = steps[-1] if steps else result.message
        finding: AnyFinding = Finding(result.property, message, _get_cause(result) or f"in {name}")
        key = make_key(finding)
        if any(problem.key == key for problem in details.causes):
            return
        account.findings.append(finding)
        path = explored.counterexample or None
        details.causes.append(NodeProblem(result.property, key, message, [], f"the scenario {name}", steps, path, scenario=name))
