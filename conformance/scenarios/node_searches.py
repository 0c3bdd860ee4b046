"""The exhaustive scenarios that `kubeproof explore --node` searches if the user names none.

A library with scenarios of its own gets those. Any other node gets each quick scenario of Raft whose options and events it has.
Every search has a budget of steps of the node, since those take nearly all of its time.
"""

from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Any, NamedTuple

from msgspec import structs

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.nodes import causes
from kubeproof.conformance.nodes.catalogue import NAMES, REFERENCE, find_command, query_abilities
from kubeproof.conformance.nodes.options import collect_changed_options, refuse
from kubeproof.conformance.nodes.process import ProgramFailed
from kubeproof.conformance.nodes.properties import WITH_CAUSES
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.details.node import NodeDetails, NodeProblem
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import is_accepting, note_tested, reject_wide_key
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
    unguaranteed: Collection[str],
    account: Account,
    details: NodeDetails,
    processors: int,
    limits: Limits,
) -> None:
    """Add the searches to an account and its details. Raises InvalidInput, LimitReached and WorkerLost.

    A scenario may leave out only the properties that are `unguaranteed`, since a known bug violates them.
    """
    if node != REFERENCE and find_command(node) is None:
        raise InvalidInput("scenarios", None, f"expected a SCENARIO for {node}; `kubeproof explore --list` describes them")
    unguaranteed = [id_ for id_ in unguaranteed if node in NAMES or _is_still_violated(id_, node, family, limits)]
    scenarios = {}
    for name in _list_own(family) or _list_general():
        try:
            scenarios[name] = _adapt(name, node, given, unguaranteed)
        except ProgramFailed:
            raise
        except InvalidInput as error:
            details.omitted[name] = f"it does not apply: {error}"
    search = partial(_search, scenarios, limits, finds_all=is_accepting())
    for position, (name, outcomes) in enumerate(map_in_order(search, scenarios, processors, limits.check), 1):
        show_progress(f"{position} of {len(scenarios)} exhaustive scenarios")
        for outcome in outcomes:
            _add_search(name, outcome, account, details)
    account.checked = [id_ for id_ in account.checked if id_ not in unguaranteed]
    account.outside |= dict.fromkeys(unguaranteed, "a known bug of the library violates it")


def _is_still_violated(id_: str, node: str, family: str | None, limits: Limits) -> bool:
    """Return whether a scenario of the library's known bugs violates a property on this node, as it does on the release."""
    names = [path.stem for path in list_shipped("full") if path.stem.startswith(f"{family}-") and load(path.stem).property == id_]
    return any(_search_once(name, _adapt(name, node, {}, ()), limits).result.property == id_ for name in names)


def _generate_passing(group: str, prefix: str) -> Iterator[str]:
    names = (path.stem for path in list_shipped(group) if path.stem.startswith(prefix))
    return (name for name in names if load(name).expected is Verdict.HOLDS)


def _list_own(family: str | None) -> list[str]:
    return [*_generate_passing("full", f"{family}-")] if family else []


def _list_general() -> list[str]:
    return [name for name in _generate_passing("quick", "raft-") if load(name).system == "raft"]


def _adapt(name: str, node: str, given: Mapping[str, Option], unguaranteed: Collection[str]) -> Scenario:
    """Return a scenario for this node. Raises InvalidInput if the node lacks something that it needs."""
    scenario = load(name, (), node)
    original = load(name)
    if goals := list_scenario_demands(name, scenario, (), (), has_other_node=True):
        raise InvalidInput("goals", None, goals[0].problem)
    settings: dict[str, Any] = {**original.size, **original.options}
    setup = Setup(**settings)
    supported = query_abilities(node).options
    refuse(setup, [key for key in collect_changed_options(setup) if key not in supported], "the node has no such option")
    leaves_out = [id_ for id_ in original.leaves_out if id_ in unguaranteed]
    scenario = structs.replace(scenario, leaves_out=leaves_out, node_options={**scenario.node_options, **given})
    scenario.model()
    return scenario


class _Outcome(NamedTuple):
    """The result of one search, and the cause of its violation if that is known."""

    result: Result
    cause: str


def _search(scenarios: Mapping[str, Scenario], limits: Limits, name: str, *, finds_all: bool) -> list[_Outcome]:
    """A search ends at its first violation. If that may be accepted, it must hide no other, so the search is repeated."""
    scenario = scenarios[name]
    if not finds_all:
        return [_search_once(name, scenario, limits)]
    outcomes = _search_past_violations(name, scenario, limits)
    caused = [outcome for outcome in outcomes if outcome.cause]
    wrong_steps = [outcome for outcome in caused if outcome.result.property != "no_panic"]  # Nothing follows from a panic.
    contradictions = [outcome for outcome in outcomes if _is_violation(outcome.result) and not outcome.cause]
    if not (wrong_steps and contradictions):
        return outcomes

    # The wrong steps are the cause of a contradiction between members only if no path without them leads to it.
    avoided = [_make_key(outcome) + causes.AND_LATER for outcome in wrong_steps]
    avoiding = structs.replace(scenario, leaves_out=[*scenario.leaves_out, *map(_make_key, caused), *avoided])
    *independent, last = _search_past_violations(name, avoiding, limits)
    if last.result.verdict is not Verdict.HOLDS and last.result.property != NOT_WITNESSED:
        return outcomes
    violated = {outcome.result.property for outcome in independent}
    blamed = " or ".join(sorted({str(outcome.result.property) for outcome in wrong_steps}))
    cause = f"after a violation of {blamed} in {name}"
    consequences = [_Outcome(outcome.result, cause) for outcome in contradictions if outcome.result.property not in violated]
    return [*caused, *independent, *consequences, outcomes[-1]]


def _search_past_violations(name: str, scenario: Scenario, limits: Limits) -> list[_Outcome]:
    """Leave out each violation that is found, until a search finds none."""
    outcomes = [_search_once(name, scenario, limits)]
    while _is_violation(outcomes[-1].result):
        scenario = structs.replace(scenario, leaves_out=[*scenario.leaves_out, _make_key(outcomes[-1])])
        outcomes.append(_search_once(name, scenario, limits))
    return outcomes


def _search_once(name: str, scenario: Scenario, limits: Limits) -> _Outcome:
    def enforce_budget(exploration: Exploration) -> None:
        if exploration.steps.computed > LOCAL_STEPS_MAX:
            raise LimitReached(f"the budget of {LOCAL_STEPS_MAX:,} steps of the node was used up")

    result = explore_scenario(name, scenario, limits, How(progress=enforce_budget, node=scenario.node))
    violation = result.get_details(ExplorationDetails).violation
    # A violation between two members has no cause, since the step that shows it need not be wrong.
    if violation and result.property in WITH_CAUSES:
        return _Outcome(result, violation.summary.code or "")
    return _Outcome(result, "")


def _is_violation(result: Result) -> bool:
    """Another library may need more steps for a commit than the bounds allow, so a missing witness is none."""
    return result.property not in (None, NOT_WITNESSED)


def _make_key(outcome: _Outcome) -> str:
    assert outcome.result.property
    return causes.make_key(outcome.result.property, outcome.cause)


def _add_search(name: str, outcome: _Outcome, account: Account, details: NodeDetails) -> None:
    result = outcome.result
    explored = result.get_details(ExplorationDetails)
    if result.verdict is Verdict.HOLDS:
        account.checked += list_checked(result)
        details.searched[name] = explored.distinct or 0
        # Any other key may stem from a long run, which can miss its failure by chance.
        note_tested(lambda key: key.endswith(f" in {name}"))
    elif not _is_violation(result):
        gaps = result.gaps or [Gap(GapKind.LIMIT, result.message, limit=Limit.SIZE)]
        account.gaps += [gap._replace(reason=f"{name}: {gap.reason}", properties=None) for gap in gaps]
        details.omitted[name] = result.message
    else:
        assert result.property
        key = _make_key(outcome)
        reject_wide_key(causes.make_key(result.property, f"in {name}"), key if outcome.cause else None)
        if any(problem.key == key for problem in details.causes):
            return
        violation = explored.violation
        steps = [*(violation.sentences or ())] if violation else []
        message = steps[-1] if steps else result.message
        account.findings.append(Finding(result.property, message, outcome.cause))
        path = explored.counterexample or None
        details.causes.append(NodeProblem(result.property, key, message, [], f"the scenario {name}", steps, path, scenario=name))
