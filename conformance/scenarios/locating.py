"""Leads from a violation in an exploration of the reference to its code: the step, its objects, the guard, and lines of impl/.

It takes only the counterexample again, under a tracer (executed.py), and ranks what that executes (suspects.py). A refinement
check knows the rejected steps, but no path to them, so a second search finds the shortest one.
"""

import re
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.graph import Way, replay_states, way_to
from kubeproof.conformance.explore.plain import make_initial_state
from kubeproof.conformance.explore.system import (
    Action,
    Event,
    Local,
    Message,
    Model,
    Property,
    Retaking,
    Step,
    System,
    Taken,
    Transition,
)
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.evidence import FailedGuard
from kubeproof.conformance.run.results.details.exploration import CodePlace, ExplorationDetails
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.executed import Executed, Line, Steps, record_path
from kubeproof.conformance.scenarios.findings import NOT_REFINED, SearchAccount
from kubeproof.conformance.scenarios.refine import Refused, Rejection
from kubeproof.conformance.scenarios.suspects import rank_files
from kubeproof.models.guards import get_guard_sentence

SENTENCE_MAX = 400
"""A step may be described by whole states."""
ARGUMENT_MAX = 80
"""A longer argument of an action is no name, but a whole message, which the sentence of the step describes."""


class Located(NamedTuple):
    """The sentences that lead to the code, and the same for tools. `names` has the names of objects by their UIDs."""

    sentences: str
    details: ExplorationDetails
    names: Mapping[str, str]

    def extend(self, message: str) -> str:
        """Return the message of the violation with these sentences, and with names in place of UIDs."""
        return _rename(f"{message} {self.sentences}".strip(), self.names)


def locate_first_finding(account: SearchAccount, model: Model, rebuild: Callable[[], Model], limits: Limits) -> None:
    """Add to the first finding where in impl/ it arises. `rebuild` returns the model anew."""
    first = account.findings[0]
    wording = f"{first.property} {first.message}"
    try:
        if account.rejections:  # A rejected step is nearer to the mistake than what follows from it.
            located = _locate_rejection(model, rebuild, account.rejections[0], wording, limits)
        elif account.counterexample is not None:
            located = _locate_violation(model, rebuild, account.counterexample, wording)
        else:
            return
    except Exception as error:  # This runs code that is known to be wrong, in other ways than the search. The verdict stands.
        account.findings[0] = first._replace(message=f"{first.message} No line of impl/ is named, as tracing raised {error!r}.")
        return
    account.findings[0] = first._replace(message=located.extend("" if first.code == NOT_REFINED else first.message))
    account.details |= located.details


def _locate_violation(model: Model, rebuild: Callable[[], Model], way: Way, wording: str) -> Located:
    """Locate the violation at the end of a path. `wording` describes the property."""
    step = recorded.describe_steps(model, way, marks_loop=False)[-1] if way else ""
    executed = record_path(model, _list_steps(model, way), rebuild)
    return _describe(executed, f"{wording} {step}", [f"The last step: {_shorten(step)}."] if step else [])


def _locate_rejection(model: Model, rebuild: Callable[[], Model], rejection: Rejection, wording: str, limits: Limits) -> Located:
    """Locate the rejected step that the shortest path reaches."""
    is_one = isinstance(model.system, Retaking)
    refused, path, step = _find_among_taken(model, rejection) if is_one else _search_again(model, rejection, limits)
    spec = rejection.specification
    why = refused.why
    guard = FailedGuard(spec.name, why.action, why.guard) if why.action and why.guard else None
    arguments = [f"{name} = {value}" for name, value in why.call.arguments] if why.call else []
    named = ", ".join(argument for argument in arguments if len(argument) <= ARGUMENT_MAX)
    reason = f"There, {why} for {named}." if named else f"There, {why}."
    sentences = [
        f"The specification {spec.name} forbids {format_step_count(len(rejection.refused))}.",
        f"The earliest: {_shorten(step)}.",
        _rename(reason, model.name_elements([each for action in path for each in action])),
    ]
    if guard and (required := get_guard_sentence(guard.spec, guard.action, guard.guard)):
        sentences.append(f'The guard requires: "{required}"')
    if hypothesis := spec.find_hypothesis(why.reason):
        sentences.append(f"That guard is the hypothesis {hypothesis.name}: {hypothesis}.")
    if why.symbol is not None and why.symbol.says:
        sentences.append(f'{why.symbol.name} means: "{why.symbol.says}"')
    says = spec.actions[why.action].says if why.action else ""
    located = _describe(record_path(model, path, rebuild), " ".join([wording, says, *sentences]), sentences)
    located.details.guard = guard or UNSET
    return located


def _describe(executed: Executed, wording: str, sentences: Sequence[str]) -> Located:
    ranked = rank_files(executed, wording)
    last_step = executed.steps[-1] if executed.steps else []
    first = executed.sender or next((line for line in ranked if line in last_step), None)
    places = [CodePlace(*line, "ran") for line in ranked if line != first]
    sentences = [*sentences]
    if first:
        places.insert(0, CodePlace(*first, "sent" if executed.sender else "stepped"))
        opening = "The step's last request was sent at" if executed.sender else "The step has executed"
        sentences.append(f"{opening} {_format_line(first)}.")
    if others := [_format_line(line) for line in ranked if line != first]:
        sentences.append(f"Code that has run on the path, the most suspicious first (a guess): {', '.join(others)}.")
    return Located(" ".join(sentences), ExplorationDetails(code=places or UNSET), executed.names)


def _rename(sentence: str, names: Mapping[str, str]) -> str:
    if not names:
        return sentence
    known = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    return re.sub(rf"(?<![\w/-])(?:{known})(?![\w-])", lambda found: names[found[0]], sentence)


def _format_line(line: Line) -> str:
    return f"{line.file}:{line.number} ({line.function})"


def _shorten(sentence: str) -> str:
    return sentence.removesuffix(".") if len(sentence) <= SENTENCE_MAX else f"{sentence[:SENTENCE_MAX]} [shortened]"


def _list_steps(model: Model, way: Way) -> list[list[Transition]]:
    """Return the local steps of each action of a path, with the local states before them."""
    locals_ = [*make_initial_state(model).locals]
    path = []
    for action, _ in way:
        steps: list[Transition] = []
        for component, cause, step in action.taken:
            steps.append((component, locals_[component], cause, step))
            locals_[component] = step.state
        path.append(steps)
    return path


# ---- the path to a rejected step


class _Found(NamedTuple):
    """A rejected step, a path that ends with it, and its description."""

    refused: Refused
    path: Steps
    sentence: str


def _find_among_taken(model: Model, rejection: Rejection) -> _Found:
    """Search the steps of a system that has one component. They are its whole graph."""
    refused = rejection.refused
    rejected = {(each.step[1], each.step[3].state): each for each in reversed(refused)}
    leaving: dict[Local, list[Local]] = {}
    for _, before, _, step in rejection.taken:
        leaving.setdefault(before, []).append(step.state)
    first = make_initial_state(model)
    paths = {first.locals[0]: [first]}
    waiting = deque(paths)
    while waiting:
        before = waiting.popleft()
        for after in leaving.get(before, ()):
            states = [*paths[before], first._replace(locals=(after,))]
            if found := rejected.get((before, after)):
                way = replay_states(model, iter(states))
                if model.is_whole:  # Several moves can lead to one state.
                    component, _, cause, step = found.step
                    assert isinstance(cause, Event)
                    way[-1] = Action(cause.name, None, (Taken(component, cause, step),)), states[-1]
                return _Found(found, _list_steps(model, way), recorded.describe_steps(model, way, marks_loop=False)[-1])
            if after not in paths:
                paths[after] = states
                waiting.append(after)
    # The search has not taken the steps of a setup, nor those of a world one by one.
    return _Found(refused[0], [[refused[0].step]], model.describe(refused[0].step[3].state))


def _search_again(model: Model, rejection: Rejection, limits: Limits) -> _Found:
    """Search a copy of the model in which a rejected step violates an invariant. If that fails, the path is the step alone."""
    found = rejection.refused[0]
    path = _take_alone(model.system, found.step)
    wanted = _identify(*found.step)
    is_taken = any(_identify(*step) == wanted for step in rejection.taken)  # Otherwise it has prepared the initial state.
    if is_taken and (way := _find_way_to_rejection(model, rejection, limits)):
        path = _list_steps(model, way)
        states = [step.state for *_, step in path[-1]]
        stop = next(state for state in states if isinstance(state, _AfterRejection))
        found = rejection.refused[stop.number]
        del path[-1][states.index(stop) + 1 :]
    component, _, cause, step = found.step
    what = f"takes the step {cause.name}" if isinstance(cause, Event) else f"receives {model.describe(cause.body)}"
    return _Found(found, path, f"{model.component_names[component]} {what} -> {model.describe(step.state)}")


def _find_way_to_rejection(model: Model, rejection: Rejection, limits: Limits) -> Way | None:
    """Return None at a limit, or if the step is a part of a joint event that is never enabled as a whole."""

    def require_known_depth(search: Exploration) -> None:
        # The first search may have ended only at a violation, and this one has no such invariant.
        if search.statistics.depth > rejection.depth + 1:
            raise LimitReached

    allowed = Property(NOT_REFINED, "", lambda state: not isinstance(state, _AfterRejection))
    bare = replace(model, symmetry=None, sometimes=(), observable=(), may_end=None, recoverable=(), eventually=())
    stopping = replace(bare, system=_Stopping(model.system, rejection.refused), always=(allowed,))
    search = Exploration(stopping, limits, numbered=True, progress=require_known_depth)
    try:
        with suppress(LimitReached):
            search.search()
    except Broken as broken:
        return way_to(search, broken.state)
    return None


def _take_alone(system: System, transition: Transition) -> list[list[Transition]]:
    """Return a path of only this step, with the argument of its event, or an empty one if the system does not offer it."""
    component, before, cause, step = transition
    if type(before) is not type(system.initial()[component]):  # A mapping may describe a setup in other terms.
        return []
    if isinstance(cause, Message):
        return [[transition]]
    for event in system.events(component, before):
        if event.name == cause.name and (again := system.step(component, before, event)) and again.state == step.state:
            return [[(component, before, event, step)]]
    return []


class _AfterRejection(NamedTuple):
    """The local state after the rejected step with this number."""

    number: int
    kind: str = "rejected"


class _Stopping:
    """A system whose components stop at a rejected step."""

    def __init__(self, system: System, refused: Sequence[Refused]) -> None:
        self._system = system
        self._numbers = {_identify(*each.step): number for number, each in enumerate(refused)}

    def initial(self) -> Sequence[Local]:
        return self._system.initial()

    def events(self, component: int, state: Local) -> Iterator[Event]:
        if not isinstance(state, _AfterRejection):
            yield from self._system.events(component, state)

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        if isinstance(state, _AfterRejection):
            return Step(state)
        return self._stop_if_rejected(component, state, event, self._system.step(component, state, event))

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        if isinstance(state, _AfterRejection):
            return Step(state)
        return self._stop_if_rejected(component, state, message, self._system.receive(component, state, message))

    def _stop_if_rejected(self, component: int, state: Local, cause: Event | Message, step: Step | None) -> Step | None:
        if step is None or step.beyond is not None:
            return step
        number = self._numbers.get(_identify(component, state, cause, step))
        return step if number is None else Step(_AfterRejection(number))


def _identify(component: int, before: Local, cause: Event | Message, step: Step) -> tuple[object, ...]:
    """Return what tells a step from others. A search keeps only the name of an event."""
    return component, before, cause.name if isinstance(cause, Event) else cause, step.state, step.sends
