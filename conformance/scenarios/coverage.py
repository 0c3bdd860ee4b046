"""Works out what an exploration has really established, so that its `holds` is never vacuous.

A search is exhaustive only within its bounds, such as the number of messages in flight, and its budgets of faults. So the
result (explore.py) lists each bound that has cut off steps, and each property that could not have failed. If the bounds let
nothing happen, or a mere default has cut off steps, the verdict is `unknown`.
"""

from collections.abc import Mapping

from kubeproof.conformance.explore.explorer import DEADLOCK, Exploration
from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.explore.predicates import get_arity
from kubeproof.conformance.explore.system import LINK, MESSAGES, Default, Eventually, Model, Property, Recoverable
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.results.details.exploration import ExploredScenario, SearchBound
from kubeproof.conformance.run.settings.acceptance import read_property
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.scenarios.own_model import is_own
from kubeproof.conformance.scenarios.scenario import Scenario

Search = Exploration | WholeExploration


def describe_scenario(scenario: Scenario, model: Model) -> ExploredScenario:
    """Describe what is explored, for the text of the result."""
    is_custom = is_own(scenario.system)
    deadlock = () if model.may_end is None else (DEADLOCK,)
    properties: list[Property | Recoverable | Eventually] = [*model.always, *model.recoverable, *model.eventually, *deadlock]
    claims = {each.id: each.sentence for each in properties}
    claims |= {id_: f"This hazard is not reached: {claims[id_]}" for id_ in model.preventions if id_ in claims}
    claims |= {witness.id: f"At least one run reaches this: {witness.sentence}" for witness in model.sometimes}
    return ExploredScenario(
        scenario.system,
        origin="model" if is_custom else "file",
        options={} if is_custom else dict(scenario.options),
        bugs=[*scenario.bugs],
        has_node=scenario.node is not None,
        claims=claims,
        has_sentences=bool(model.narrate or model.verbs),
    )


def describe_bounds(scenario: Scenario, model: Model, dropped: Mapping[str, int]) -> dict[str, SearchBound]:
    """Describe the bounds and budgets that have dropped steps, under the names of the settings that raise them."""
    link_max = model.messages_max if model.link_max is None else model.link_max
    values = {MESSAGES: int(model.messages_max), LINK: int(link_max), **model.budgets, **model.bounds}
    counts: dict[str, int] = {}
    found = {}
    for bound, value in values.items():
        if value is not None and dropped.get(bound):
            name = model.set_by.get(bound, bound)
            counts[name] = counts.get(name, 0) + dropped[bound]
            reported = scenario.size.get(name, value) if bound == MESSAGES else value  # it may be a multiple of its size
            found[name] = SearchBound(value=reported, dropped=counts[name], is_size=name in scenario.size)
    return found


def count_dropped_steps(exploration: Search) -> dict[str, int]:
    """Count the steps that each bound and budget has dropped, or has replaced by others."""
    dropped = dict(exploration.statistics.dropped)
    (_, labels) = exploration.coverage()
    return dropped | {bound: dropped.get(bound, 0) + labels[bound] for bound in exploration.model.bounds}


def list_property_ids(model: Model) -> list[str]:
    """Return the ids of all properties that a model can violate."""
    deadlock = () if model.may_end is None else (DEADLOCK,)
    return [property_.id for property_ in (*model.always, *deadlock, *model.sometimes, *model.recoverable, *model.eventually)]


def find_inapplicable(scenario: Scenario, model: Model) -> dict[str, str]:
    """Return the properties that no search of this model checks, each with the reason."""
    reasons = dict.fromkeys(map(read_property, scenario.leaves_out), "the scenario leaves it out") | dict(model.not_guaranteed)
    components = len(model.component_names)
    for property_ in (*model.always, *model.observable):
        if (size := get_arity(property_, components)) > components:
            reasons[property_.id] = f"it is about {size} components, and the model has {components}"
    return reasons


def find_unchecked(scenario: Scenario, exploration: Search) -> dict[str, str]:
    """Return the properties that a complete search has not checked, each with the reason."""
    model = exploration.model
    unchecked = find_inapplicable(scenario, model)
    unchecked |= {id_: "its `when` is true in no state" for id_, applies in exploration.applies.items() if not applies}
    events, _ = exploration.coverage()
    for goal in model.eventually:  # an event may not exist at this size, but one that is misspelt would count as fair
        for name in sorted({*goal.unfair} - events.keys()):
            if hint := suggest_similar(name, events):
                unchecked[goal.id] = f"its `unfair` has {name}, which is no event{hint}"
    return unchecked


def explain_narrow_bounds(scenario: Scenario, exploration: Search, *, is_violated: bool) -> str | None:
    """Return why the bounds of a complete search were too narrow to say anything about the system, or None.

    A result holds within the bounds that the author of a model has chosen. A default is no such choice, nor is a bound that
    rules out a step in every state. If liveness `is_violated` because nothing happens, and no bound is the cause, that is a
    result.
    """
    model = exploration.model
    statistics = exploration.statistics
    dropped = describe_bounds(scenario, model, count_dropped_steps(exploration))
    if statistics.distinct == 1 and (statistics.outside or not is_violated) and _is_stuck_initially(model):
        names = ", ".join(f"{name}={bound.value}" for name, bound in dropped.items())
        return "no step changes the initial state" + (f" within {names}" if names else ": expected an event that is enabled")
    if isinstance(exploration, Exploration) and (count := statistics.dropped.get(MESSAGES)):
        if isinstance(model.messages_max, Default):
            return f"the default messages_max={model.messages_max} dropped {count:,} steps: set it in the model"
        if is_own(scenario.system) and (sent := exploration.steps.count_most_sent()) > model.messages_max:
            return f"a step sends {sent} messages, so it is never taken within messages_max={model.messages_max}: raise it"
    return None


def _is_stuck_initially(model: Model) -> bool:
    """Return whether the initial state has no other successor. The count of states cannot tell, as symmetry merges some."""
    first = make_initial_state(model)
    return all(reached == first for _, reached in generate_successors(model, first))
