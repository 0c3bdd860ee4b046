"""Validates the fields of a `Model` that a user has written for `kubeproof explore --model`.

`Model` is a plain dataclass, and the explorer would silently ignore many wrong values, such as a string in place of a tuple of
budgets, and report that the model holds. own_system.py turns the first problem found here into an error message.
"""

from collections import Counter
from collections.abc import Iterator, Mapping

from kubeproof.conformance.explore.own_file import shorten_value
from kubeproof.conformance.explore.system import Event, Eventually, JointEvent, Model, Network, Property, Recoverable, Symmetry
from kubeproof.conformance.run.settings.names import explain_unknown_value

SEQUENCES = {
    "component_names": str,
    "joint_events": JointEvent,
    "always": Property,
    "sometimes": Property,
    "observable": Property,
    "recoverable": Recoverable,
    "eventually": Eventually,
    "labels": str,
    "faults": str,
    "timeouts": str,
}
"""Fields of a model that are sequences, with the type of their items."""


def find_first_problem(model: Model) -> str | None:
    """Describe the first wrong field with what is expected, or return None. Each check relies on those before it."""
    checks = _check_types, _check_bounds, _check_properties, _check_joint_events, _check_symmetry
    return next((problem for check in checks for problem in check(model)), None)


def _check_types(model: Model) -> Iterator[str]:
    for field, type_ in SEQUENCES.items():
        value = getattr(model, field)
        if not isinstance(value, tuple | list) or not all(isinstance(item, type_) for item in value):
            yield _format_problem(field, f"a tuple of {type_.__name__}, such as ({type_.__name__}(...),)", value)
    for field in ("budgets", "bounds", "set_by", "verbs"):
        if not isinstance(value := getattr(model, field), Mapping):
            yield _format_problem(field, "a dict", value)
    if not all(isinstance(verb, str) for verb in model.verbs.values()):
        yield _format_problem("verbs", 'a sentence for each name, such as {"crash": "$actor crashes"}', model.verbs)
    if not model.component_names:
        yield _format_problem("component_names", "at least one name", model.component_names)
    if not isinstance(model.network, Network):
        yield _format_problem("network", "Network.CONSUMED, Network.KEPT or Network.FIFO", model.network)


def _check_bounds(model: Model) -> Iterator[str]:
    optional = {"link_max": model.link_max, **{f"budgets: {name}": value for name, value in model.budgets.items()}}
    numbers = {"messages_max": model.messages_max, "chain_max": model.chain_max}
    numbers |= {f"bounds: {name}": value for name, value in model.bounds.items()}
    numbers |= {field: value for field, value in optional.items() if value is not None}
    for field, value in numbers.items():
        if not isinstance(value, int) or value < 0:
            yield _format_problem(field, "a whole number from 0 on", value)
    if model.link_max is not None and model.network is not Network.FIFO:
        yield _format_problem("link_max", "None, as only Network.FIFO has links", model.link_max)


def _check_properties(model: Model) -> Iterator[str]:
    for item in (*model.always, *model.sometimes, *model.observable):
        if item.components is not None and (type(item.components) is not int or item.components < 1):
            yield _format_problem(
                f"{item.id}: components", "how many local states it is given: 1, 2, or None for all", item.components
            )
        if not callable(item.holds):
            yield _format_problem(f"{item.id}: holds", "a function", item.holds)
    goals: list[Recoverable | Eventually] = [*model.recoverable, *model.eventually]
    for goal in goals:
        if not callable(goal.goal) or not callable(goal.when):
            yield _format_problem(goal.id, "functions as goal and when", (goal.goal, goal.when))
    if model.may_end is not None and not callable(model.may_end):
        yield _format_problem("may_end", "a function or None", model.may_end)
    ids = Counter(item.id for field in SEQUENCES for item in getattr(model, field) if hasattr(item, "id"))
    for item in (*model.sometimes, *model.observable):
        if ids[item.id] > 1:  # A witness of one would count for both.
            yield f"{item.id}: expected an id of its own, got {ids[item.id]} properties with it"
    for recovery in model.recoverable:
        if isinstance(recovery.without, str):
            yield _format_problem(f"{recovery.id}: without", "a tuple of the names of budgets", recovery.without)
        for name in recovery.without:
            if name not in model.budgets:
                problem = explain_unknown_value(name, model.budgets) if model.budgets else f"no budget {name}"
                yield f"{recovery.id}: without: {problem}"
    for liveness in model.eventually:
        if isinstance(liveness.unfair, str):
            yield _format_problem(f"{liveness.id}: unfair", "a set of the names of events", liveness.unfair)


def _check_joint_events(model: Model) -> Iterator[str]:
    for joint in model.joint_events:
        events = [part for part in joint.parts if part is not None]
        if len(joint.parts) != len(model.component_names) or not events or not all(isinstance(part, Event) for part in events):
            yield _format_problem(f"{joint.name}: parts", "an Event or None for each component, and not only None", joint.parts)
        if any(part.costs for part in events):
            yield _format_problem(f"{joint.name}: parts", "no costs, which belong to the JointEvent", joint.parts)


def _check_symmetry(model: Model) -> Iterator[str]:
    if model.symmetry is None:
        return
    if not isinstance(model.symmetry, Symmetry):
        yield _format_problem("symmetry", "a Symmetry or None", model.symmetry)
    groups = model.symmetry.groups
    last = len(model.component_names) - 1
    if not all(isinstance(block, tuple | list) and len(block) == len(group[0]) for group in groups for block in group):
        yield _format_problem("symmetry", "components, or groups of blocks of the same length", model.symmetry.components)
    named = [component for group in groups for block in group for component in block]
    if len({*named} & {*range(last + 1)}) != len(named):
        yield _format_problem("symmetry", f"components from 0 to {last}, each at most once", model.symmetry.components)


def _format_problem(field: str, expected: str, value: object) -> str:
    return f"{field}: expected {expected}, got {shorten_value(repr(value))}"
