"""Lists what a user has named for a search of `kubeproof explore`, and finds out what a complete search has used of it.

A budget is used if a step has taken from it. A setting that turns something on is used if the search would be another one
without it. Other sizes, such as the number of members or of messages in flight, shape or bound every search.
"""

import dis
import inspect
from annotationlib import Format
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from msgspec import structs

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.liveness import NotReached
from kubeproof.conformance.explore.plain import list_joint_parts
from kubeproof.conformance.explore.system import DROP, DUPLICATE, Event, Model, list_budget_names
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.refinement.goals import list_theorems
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.coverage import Search
from kubeproof.conformance.scenarios.findings import SearchAccount
from kubeproof.conformance.scenarios.own_model import is_own
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.scenarios.scenario import OF_NODE, Scenario, find_shipped, is_goal, list_stated, load
from kubeproof.impl.client.process import Unrest

Build = Callable[[Scenario], Model]
IDLE_FIX = "change the other settings so that it can apply, or remove it"
LIMITS = (
    *("candidates", "capacity", "window", "page_bytes", "apply_bytes", "command_bytes", "batch_bytes", "snapshot_count"),
    *("writes", "request_timeout", "recovery_deadline", "last_lease_duration", "last_renew_deadline"),
    *("lease_duration", "renew_deadline", "retry_period"),
)
GUARDS = (
    *("fixed", "fixes", "fencing", "mark_compacted", "bump", "validated_timing", "write_gate", "lease_recovery"),
    *("release_only_own", "release_gets_first", "cancel_before_release", "drain_before_release"),
)
CHECKS = ("open_ranges", "keep_values", "unknown_sort", "delivery")
"""These three kinds of setting are in force even if no step changes, as when no message reaches a limit in bytes."""
GUARDED = {
    "fencing": "resource",
    **dict.fromkeys(("release_only_own", "release_gets_first", "cancel_before_release"), "release_on_cancel"),
}
"""The option that turns on what a guard protects. A guard is not in force in a system that has this option off."""


def list_scenario_demands(
    name: str, scenario: Scenario, settings: Sequence[str], refines: Sequence[str], *, has_other_node: bool
) -> list[Demand]:
    """Return the demands of a command line, and of the file of its scenario unless that ships. Raises InvalidInput."""
    demands = [*demand_settings(list_stated(name, settings)), *map(demand_specification, refines)]
    if find_shipped(name):
        return [*demands, *(_demand_goals_of_reference(load(name)) if has_other_node else ())]
    demands += demand_settings([*(OF_NODE + key for key in scenario.node_options), *scenario.bugs])
    demands += map(demand_specification, scenario.refines)
    if scenario.distinct and not settings and scenario.get_pinned_count() is None:
        problem = "no count in `distinct` is for the size of the scenario"
        demands.append(Demand(DemandKind.LIMIT, "distinct", problem, "add one with `size: {}`"))
    return demands


def demand_settings(keys: Iterable[str]) -> list[Demand]:
    """Return a demand for each size, option or bug."""
    return [Demand(DemandKind.VALUE, key, f"the setting {key} changes nothing in this search", IDLE_FIX) for key in keys]


def demand_specification(spec: str) -> Demand:
    """Return the demand that some step is checked against a specification, or with the mapping in a file."""
    problem = f"no explored step was checked as an action of the specification {spec}"
    return Demand(DemandKind.PROPERTY, spec, problem, "explore a scenario that it covers, or do not name it")


def demand_forbidden_goals(scenario: Scenario) -> Iterator[Demand]:
    """Yield a demand for each goal that must not be missed."""
    for goal in filter(is_goal, scenario.forbid):
        fix = "change the scenario so that the goal applies; -v says what it needs"
        yield Demand(DemandKind.HAZARD, goal, f"missing the goal {goal} is forbidden, but it was not checked", fix)


def _demand_goals_of_reference(scenario: Scenario) -> Iterator[Demand]:
    """Yield the goals that a scenario checks for the reference. No specification is mapped to another node."""
    for spec in scenario.refines:
        model = scenario.model()
        mapping = find_refinement_map(spec, model)
        goals = [goal for goal in list_theorems(mapping) if goal not in scenario.leaves_out]
        if goals and not mapping.lacks_for_goals(model):
            names = ", ".join(goals)
            problem = f"the scenario is about goals that are not checked with --node ({names})"
            yield Demand(DemandKind.PROPERTY, names, problem, "to check only safety, explore a copy of it without `refines`")


def demand_budgets(model: Model, demands: Iterable[Demand], *, wants_all: bool) -> list[Demand]:
    """Return the demands, with those of budgets in place of their settings. It `wants_all` budgets of a user's own code."""
    budgets = {}
    for name, count in model.budgets.items():
        if count:
            key = model.set_by.get(name, name)
            problem = f"the budget {key}={count} is not used: no explored step is such an event"
            budgets[key] = Demand(DemandKind.BUDGET, key, problem, "make the event possible, or set the budget to 0")
    named = [budgets.get(demand.name, demand) if demand.kind is DemandKind.VALUE else demand for demand in demands]
    return [*named, *(budgets.values() if wants_all else ())]


def find_used(
    demands: Sequence[Demand], account: SearchAccount, scenario: Scenario, search: Search, limits: Limits
) -> set[Demand]:
    """Return the demands that a complete search and its further checks have used. Raises LimitReached."""
    refined = account.details.refines or {}
    checked = [id_ for id_ in account.checked if id_ not in refined or any(refined[id_].actions.values())]
    used = {Demand(kind, id_) for id_ in checked for kind in (DemandKind.PROPERTY, DemandKind.HAZARD)}
    used.update(find_used_settings(demands, scenario, search, limits))
    if scenario.options.get("delivery") and not refined:  # Only the check against a specification reads this option.
        used.discard(Demand(DemandKind.VALUE, "delivery"))
    return used


def find_used_settings(
    demands: Sequence[Demand], scenario: Scenario, search: Search, limits: Limits, build: Build = Scenario.model
) -> Iterator[Demand]:
    """Yield the budgets and settings that a complete search has used. `build` has made its model. Raises LimitReached."""
    budgets = {demand.name: demand for demand in demands if demand.kind is DemandKind.BUDGET}
    yield from (budgets[key] for key in budgets.keys() - _find_unpaid(search, {*budgets}))
    for demand in dict.fromkeys(demand for demand in demands if demand.kind is DemandKind.VALUE):
        if is_own(scenario.system):
            # Its properties may be all that a setting changes, and these cannot be compared.
            is_used = _reads_argument(scenario, demand.name)
        else:
            others = _vary(scenario, demand.name)
            is_used = not others or any(_searches_differently(build, other, search, limits) for other in others)
        if is_used:
            yield demand


def _find_unpaid(search: Search, keys: set[str]) -> set[str]:
    """Return those settings of budgets from which no step has taken."""
    if not keys:
        return keys
    model = search.model
    taken: set[tuple[int, str]] = set()
    unpaid = {*keys}

    def pay(budgets: Iterable[str]) -> None:
        unpaid.difference_update(model.set_by.get(name, name) for name in budgets)

    for component, state, cause, step in search.taken_steps():
        if not unpaid:
            break
        if any(not message.synchronous for message in step.sends):
            pay((DROP, DUPLICATE))
        if isinstance(cause, Event):  # A taken event has only its name.
            taken.add((component, cause.name))
            offered = [event for event in model.system.events(component, state) if event.name == cause.name]
            pay(name for event in offered for name in list_budget_names(event.costs))
    for joint in model.joint_events:
        if all((component, part.name) in taken for component, part in list_joint_parts(joint)):
            pay(list_budget_names(joint.costs))
    return unpaid


def _reads_argument(scenario: Scenario, key: str) -> bool:
    """Return whether the function of a custom model can read this argument."""
    function = inspect.unwrap(scenario.maker())
    if not inspect.isfunction(function) or "locals" in function.__code__.co_names:
        return True
    # One instruction can have two variables.
    operands = [each.argval for each in dis.get_instructions(function)]
    return any(key == operand or (isinstance(operand, tuple) and key in operand) for operand in operands)


def _vary(scenario: Scenario, key: str) -> list[Scenario]:
    """Return the scenario without what a setting turns on, or with another amount of it. It may turn nothing on."""
    parameters = inspect.signature(scenario.maker(), annotation_format=Format.FORWARDREF).parameters
    guards_nothing = GUARDED.get(key) in parameters and not scenario.options.get(GUARDED[key])
    if key in (*LIMITS, *GUARDS, *CHECKS) and not guards_nothing:
        return []
    if key in scenario.bugs:
        return [structs.replace(scenario, bugs=[bug for bug in scenario.bugs if bug != key])]
    if key.startswith(OF_NODE):
        # A number only configures the library, which has received it.
        name = key.removeprefix(OF_NODE)
        return [_change(scenario, "node_options", name, False)] if scenario.node_options[name] is True else []
    if scenario.size.get(key) and parameters[key].default == 0:
        # 0 can also mean no limit, and then equals any amount that is large enough.
        return [_change(scenario, "size", key, amount) for amount in (0, 2 if scenario.size[key] == 1 else 1)]
    if key in scenario.options and scenario.options[key] != parameters[key].default:
        return [_change(scenario, "options", key, parameters[key].default)]
    return []


def _change(scenario: Scenario, table: str, key: str, value: object) -> Scenario:
    values: Mapping[str, Any] = getattr(scenario, table)
    return structs.replace(scenario, **{table: {**values, key: value}})


class _Diverged(Exception):
    """A level of a search has another number of states than that of the one with which it is compared."""


def _searches_differently(build: Build, other: Scenario, search: Search, limits: Limits) -> bool:
    """Return whether another scenario has other properties or steps. Its search ends at the first sign of that."""
    levels = search.statistics.levels

    def compare_levels(partial: Search) -> None:
        if partial.statistics.levels != levels[: len(partial.statistics.levels)]:
            raise _Diverged

    try:
        model = build(other)
        if _outline(model) != _outline(search.model):
            return True
        again = (WholeExploration if model.is_whole else Exploration)(model, limits, progress=compare_levels)
        again.run()
    except InvalidInput, _Diverged, Broken, NotReached, Unrest:
        return True
    if (again.statistics.levels, again.statistics.generated) != (levels, search.statistics.generated):
        return True
    return {*again.taken_steps()} != {*search.taken_steps()}


def _outline(model: Model) -> tuple[object, ...]:
    """Return what can be compared of two models without a search."""
    groups = (model.always, model.sometimes, model.observable, model.recoverable, model.eventually)
    claims = [(each.id, each.sentence) for group in groups for each in group]
    return claims, model.not_guaranteed, model.may_end is None, model.symmetry is None, model.network, [*model.system.initial()]
