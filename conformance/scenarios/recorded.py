"""Saves a counterexample of `kubeproof explore` as a Run (an NDJSON trace), and restores it for `kubeproof replay`.

The header has the explored scenario, and the path as a list of numbers: for each step, the index of the chosen successor in the
order of explore/plain.py. That suffices to take the path again. A path that was taken by hand may leave the bounds of the search,
and is a text instead (by_hand.py). The events after the header describe the steps, and `describe_steps` words them for the
terminal.
"""

from collections.abc import Mapping, Sequence
from itertools import islice
from string import Template
from typing import Annotated, Any

import msgspec

from kubeproof.conformance.catalogue import OF_KUBERNETES
from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action, Message, Model, Narrated
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.replay.former_mix import is_of_mix
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Event, Header, LineSink, write_run
from kubeproof.conformance.run.settings.releases import GivenRelease
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.scenarios.own_model import Own, OwnModel, is_own
from kubeproof.conformance.scenarios.own_system import CheckedSystem
from kubeproof.conformance.scenarios.reading import locate_errors
from kubeproof.conformance.scenarios.scenario import (
    Scenario,
    forbid_hazards,
    require_no_program,
    select_release,
    validate_scenario,
)
from kubeproof.impl.release import Release

WAY = "way"
SENTENCE = "sentence"
LOOP = "From here on the same again and again:"
CUSTOM_MAPPING = "(custom)"
"""Stands in `refines` for a user's mapping, which is a Python file and so cannot be named by a Run."""
STEPS_MAX = 1000
NUMBER_MAX = 1 << 16

Way = Sequence[tuple[Action, GlobalState]]
"""A path from the initial state: actions, each with the state that it leads to."""
Names = dict[Annotated[str, msgspec.Meta(min_length=1)], str]


class Options(msgspec.Struct, forbid_unknown_fields=True):
    """The options in the header of such a Run."""

    size: dict[str, int]
    options: dict[str, bool | str]
    bugs: list[str] = msgspec.field(name="faults")
    way: Annotated[list[Annotated[int, msgspec.Meta(ge=0, le=NUMBER_MAX)]], msgspec.Meta(max_length=STEPS_MAX)] | str
    node: str | None = None
    leaves_out: list[str] = []
    forbid: list[str] | msgspec.UnsetType = msgspec.UNSET
    node_options: dict[str, bool | int | str] | msgspec.UnsetType = msgspec.UNSET
    refines: list[str] | msgspec.UnsetType = msgspec.UNSET
    """The specification with the goal that the path misses."""
    release: GivenRelease | msgspec.UnsetType = msgspec.UNSET
    """A Run of Kubernetes without one is of the former mix (run/replay/former_mix.py)."""
    given: dict[str, Any] | msgspec.UnsetType = msgspec.UNSET
    """The user's workload, as the model of failover takes it."""
    invariants: dict[str, Any] | msgspec.UnsetType = msgspec.UNSET
    plane: dict[str, Any] | msgspec.UnsetType = msgspec.UNSET
    samples: list[dict[str, Any]] | msgspec.UnsetType = msgspec.UNSET
    """Those of a design."""
    hides_values: bool | msgspec.UnsetType = msgspec.UNSET
    """Whether the samples have placeholders for their confidential values. Those in older Runs have none."""
    property: str | msgspec.UnsetType = msgspec.UNSET
    """The one that the path is about, if it may violate several of a design."""
    revision: int | msgspec.UnsetType = msgspec.UNSET
    """Older Runs of the model of failover have it. It is ignored."""
    names: Names | msgspec.UnsetType = msgspec.UNSET
    """For a path by hand, the user's own name for each one that the model has invented."""


def write(
    file: LineSink,
    source: str,
    scenario: Scenario,
    model: Model,
    way: Way,
    refines: Sequence[str] = (),
    numbers: str | None = None,
    names: Mapping[str, str] = {},
) -> None:
    """Write the Run: the system's own events if the model has them, else one event per step. A path by hand has its `numbers`."""
    path = _number_successors(model, way) if numbers is None else numbers
    options = Options(scenario.size, scenario.options, scenario.bugs, path, scenario.node, scenario.leaves_out)
    options.forbid = scenario.forbid or msgspec.UNSET
    options.node_options = scenario.node_options or msgspec.UNSET
    options.refines = [*refines] or msgspec.UNSET
    options.release = scenario.find_release() or msgspec.UNSET
    options.given = scenario.given or msgspec.UNSET
    if samples := scenario.list_samples():
        options.samples = samples
        options.hides_values = True
    if is_own(scenario.system):
        options.property = scenario.property or msgspec.UNSET
    options.plane = scenario.plane or msgspec.UNSET
    options.invariants = scenario.invariants or msgspec.UNSET
    options.names = {**names} or msgspec.UNSET
    header = Header(system=scenario.system, source=source, options=msgspec.to_builtins(options))
    write_run(file, header, _make_events(model, way, names))


def read_header(
    header: Header, node: str | None = None, own: Own | None = None, stand_in: Release | None = None
) -> tuple[Scenario, list[int] | str]:
    """Read the scenario and the successors taken. InvalidInput if they are missing or cannot be explored.

    A Run starts no program and imports no file: the command line must name the `node` or the model that is the user's `own`.
    One of the former mix gets the release `stand_in`, or else the default.
    """
    try:
        options = msgspec.convert(header.options, Options)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, explain_validation_error(str(error), Options)) from error
    refines = [name for name in options.refines or () if name != CUSTOM_MAPPING]
    if own is not None:
        if not isinstance(own, OwnModel):
            own = own.adopt_samples(options.samples or [])
        scenario = own.make_scenario(options.size, options.options, select_release(options.release or None), header.system)
        scenario.property = options.property or None
        return msgspec.structs.replace(scenario, forbid=options.forbid or [], refines=refines), options.way
    if is_own(header.system):
        raise InvalidInput("system", None, f"expected --model with the user's file, as this is a Run of {header.system}")
    if not node:
        with locate_errors("options", {}):
            require_no_program(options.node)
    if header.system in OF_KUBERNETES and is_of_mix(header.options):
        options.release = stand_in
        if header.system == "failover":  # The mix took the model with informers wherever it could.
            options.options["prefers_informers"] = True
    scenario = Scenario(
        header.system,
        expected=Verdict.VIOLATED,
        size=options.size,
        options=options.options,
        bugs=options.bugs,
        node=node or options.node,
        leaves_out=options.leaves_out,
        refines=refines,
        forbid=options.forbid or [],
        node_options=options.node_options or {},
        release=options.release or None,
        given=options.given or {},
        plane=options.plane or {},
        invariants=options.invariants or {},
    )
    return validate_scenario("options", scenario), options.way


def read_names(header: Header) -> Mapping[str, str]:
    """Return the user's own names in a path by hand. Invalid ones are for `read_header` to report."""
    try:
        return msgspec.convert(header.options.get("names", {}), Names)
    except msgspec.ValidationError:
        return {}


def restore(
    scenario: Scenario, numbers: Sequence[int] | str, limits: Limits, *, may_end_early: bool = False
) -> tuple[Model, Way]:
    """Return the model of a Run and its path, given what `read_header` has read. Raises InvalidInput."""
    if not isinstance(numbers, str):
        model = scenario.model()
        return model, take(model, numbers, limits, may_end_early=may_end_early)
    from kubeproof.conformance.scenarios.by_hand import UnboundedModel, parse_path  # It imports the failover model.

    unbounded = UnboundedModel(scenario)
    return forbid_hazards(unbounded.model, scenario.forbid), unbounded.take_all(parse_path(numbers), limits)


def take(model: Model, numbers: Sequence[int], limits: Limits, *, may_end_early: bool = False) -> Way:
    """Take the successors with these numbers, in the plain semantics.

    A number without a successor raises InvalidInput, unless the path `may_end_early`. That is for a Run of Kubernetes, from
    which a correction of the reference may have removed a step: the comparison of the events then names that step.
    """
    way: list[tuple[Action, GlobalState]] = []
    state = make_initial_state(model)
    for number in numbers:
        limits.check()
        found = next(islice(generate_successors(model, state), number, None), None)
        if found is None and may_end_early:
            break
        if found is None:
            problem = f"expected the number of a successor, got {number}: the file does not fit this model, so save it anew"
            raise InvalidInput(f"options.way[{len(way)}]", None, problem)
        way.append(found)
        state = found[1]
    return way


def _number_successors(model: Model, way: Way) -> list[int]:
    before = (make_initial_state(model), *(state for _, state in way))
    return [
        next(number for number, successor in enumerate(generate_successors(model, state)) if successor == step)
        for state, step in zip(before, way, strict=False)
    ]


def _make_events(model: Model, way: Way, names: Mapping[str, str]) -> Sequence[msgspec.Struct]:
    if model.record is not None:
        return model.record([action for action, _ in way])
    return list_step_events(model, way, names)


def list_step_events(model: Model, way: Way, names: Mapping[str, str] = {}) -> list[Event]:
    """Return one event for each step, with the states and messages in words."""
    events = [_make_event(model, action, state) for action, state in way]
    rename = Renaming(names).rename
    for event, step in zip(events, narrate_path(model, way), strict=False):
        event.actor = step.actor
        event.args = {**(event.args or {}), SENTENCE: rename(step.sentence), **(step.args or {})}
    return events


def narrate_path(model: Model, way: Way) -> Sequence[Narrated]:
    """Return the actor and the sentence of each step, if the model words its steps."""
    before = (make_initial_state(model), *(state for _, state in way))
    path = tuple([(state.locals, action) for state, (action, _) in zip(before, way, strict=False)])
    return () if model.narrate is None else model.narrate(path)


def _make_event(model: Model, action: Action, state: GlobalState) -> Event:
    message = action.message
    return Event(
        action=action.name,
        actor=model.component_names[action.component],
        state={model.component_names[step.component]: model.describe(state.locals[step.component]) for step in action.taken},
        args={"sends": [f"{model.component_names[sent.to]}: {model.describe(sent.body)}" for sent in action.sends]},
        message=None if message is None else {"body": model.describe(message.body)},
    )


def describe_steps(model: Model, way: Way, *, marks_loop: bool = True) -> list[str]:
    """Describe each step for people, with the changed states. The first of a final loop says so."""
    states = [make_initial_state(model), *(state for _, state in way)]
    texts = [step.sentence for step in narrate_path(model, way)]
    texts = texts or [describe_action(model, action, before, after) for (action, after), before in zip(way, states, strict=False)]
    start = states.index(states[-1])
    if marks_loop and start < len(way):
        texts[start] = f"{LOOP} {texts[start]}"
    return texts


def describe_action(model: Model, action: Action, before: GlobalState, after: GlobalState) -> str:
    """Describe an action and the local state that it leads to, or all changed states if several components have changed."""
    message = "" if action.message is None else f" {model.describe(action.message.body)}"
    names = model.component_names
    concerned = dict.fromkeys(step.component for step in action.taken)
    changed = [component for component in concerned if before.locals[component] != after.locals[component]]
    if action.name in model.verbs:
        return _narrate_action(model, action, {component: model.describe(after.locals[component]) for component in changed})
    if len(changed) < 2:
        component = changed[0] if changed else action.component
        return f"{names[action.component]}: {name_action(model, action)}{message} -> {model.describe(after.locals[component])}"
    states = "; ".join(f"{names[component]} -> {model.describe(after.locals[component])}" for component in changed)
    return f"{names[action.component]}: {name_action(model, action)}{message}: {states}"


def _narrate_action(model: Model, action: Action, changed: Mapping[int, str]) -> str:
    """Return the model's sentence for an action, and in parentheses the states that it has changed."""
    names = model.component_names
    cause = action.taken[0].cause if action.taken else action.message
    sentence = Template(model.verbs[action.name]).safe_substitute(
        actor=names[action.component],
        argument=getattr(cause, "argument", ""),
        message="" if action.message is None else model.describe(action.message.body),
    )
    if len(names) == 1:
        states = [*changed.values()]
    else:
        states = [f"{names[component]}: {state}" for component, state in changed.items()]
    return f"{sentence} ({'; '.join(states)})" if states else sentence


def name_action(model: Model, action: Action) -> str:
    """Return the name of an action, with the arguments of its events in a user's model. Those of our own are mere indices."""
    if not isinstance(model.system, CheckedSystem):
        return action.name
    arguments = [taken.cause.argument for taken in action.taken if not isinstance(taken.cause, Message)]
    return " ".join([action.name, *[str(argument) for argument in arguments if argument is not None]])
