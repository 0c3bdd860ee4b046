"""Steps through a scenario by hand. A `Stepper` has the model, and a `Position` is a path in it.

Positions are immutable: each operation returns another one, so going back and branching need no bookkeeping. A position's
`address` is its path with a checksum of the kinds of its steps, such as `0.3.12-9c1e`. The checksum notices an address that was
made for another scenario or by another version of the model.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from itertools import pairwise
from typing import Literal, NamedTuple
from zlib import crc32

from msgspec import structs

from kubeproof.conformance.explore.plain import GlobalState, make_initial_state
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.interactive.choices import group_choices, label_outcomes
from kubeproof.conformance.interactive.failover import FailoverPresenter
from kubeproof.conformance.interactive.goals import Goals
from kubeproof.conformance.interactive.presenter import Option, Place, Presenter
from kubeproof.conformance.interactive.screen import Choice, Frame, Goal, PastStep, Progress, Screen
from kubeproof.conformance.interactive.search import Searched, search_dead_end, search_state
from kubeproof.conformance.interactive.spaces import Space
from kubeproof.conformance.interactive.views.parts import View, mark_changes
from kubeproof.conformance.run.difference import ReplayMismatch
from kubeproof.conformance.run.files import write_atomically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import explain_unknown_key, explain_unknown_value
from kubeproof.conformance.run.run import Event, LineSink, RunReader
from kubeproof.conformance.run.verdict import InvalidInput, format_step_count, shortened
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.by_hand import STEPS_MAX, Turn, Walkway, make_missing_step_error, parse_turns
from kubeproof.conformance.scenarios.own_model import OwnModel
from kubeproof.conformance.scenarios.replay import Comparison, compare_path
from kubeproof.conformance.scenarios.scenario import SIZE_MAX, Scenario

RUN_ON_MAX = 200
"""Some models never come to rest, since their time passes without a limit."""
STATES_MAX = 1_000_000
SCREENS_KEPT = 64


class Offer(NamedTuple):
    """The steps that are enabled in a state, and the bounds that hide others."""

    options: list[Option]
    hidden: list[str]


class Found(NamedTuple):
    """The result of a search: the `position` at the end of a shortest way, and the number of its `steps`, or None and 0.

    The outcome is `unreachable` only if the search has seen all `states` within its `bounds`. `message` says all this in a line.
    """

    outcome: Literal["found", "unreachable", "cancelled", "limit"]
    position: Position | None
    steps: int
    states: int
    bounds: dict[str, int | str]
    message: str


class Stepper:
    """A scenario in which one can step. It memoizes, and so must not be used by two threads at once. Raises InvalidInput.

    A failover without a `workload` gets the default one, since the other model of it has no picture. With `is_exact`, the
    scenario is taken as it is, as a Run needs it.
    """

    def __init__(self, scenario: Scenario, *, is_exact: bool = False) -> None:
        self.walkway = Walkway(scenario if is_exact else _choose_workload(scenario))
        self.scenario = self.walkway.scenario
        cluster = self.walkway.cluster
        self.presenter = Presenter(self.walkway) if cluster is None else FailoverPresenter(self.walkway, cluster)
        self.goals = Goals(self.walkway.model)
        self.start = Position(self, self.presenter.start())
        self.list_offer = lru_cache(SCREENS_KEPT)(self._list_offer)
        self.list_choices = lru_cache(SCREENS_KEPT)(self._list_choices)

    @cached_property
    def title(self) -> str:
        """The system and its settings."""
        return f"{self.scenario.system} {self.scenario.format_settings()}".strip()

    @cached_property
    def condition_example(self) -> str:
        """A CEL expression that `Position.find` takes."""
        return self.presenter.make_example()

    def open(self, address: str) -> Position:
        """Return the position with this address, whose checksum may be left out. Raises InvalidInput."""
        text, dash, _ = address.partition("-")
        position = self.start
        for turn in parse_turns(text):
            position = position.take_turn(turn)
        if dash and position.address != address:
            raise InvalidInput("path", None, "expected a path of this scenario and this version, but its steps are other ones")
        return position

    def _list_offer(self, position: Position) -> Offer:
        offer = Offer([], [*self.walkway.fixed])
        for turn, move, reached in self.walkway.generate_steps(position.place.state):
            if not isinstance(reached, str):
                offer.options.append(Option(turn, move, reached))
            elif reached not in offer.hidden:
                offer.hidden.append(reached)
        return offer

    def _list_choices(self, position: Position) -> dict[Turn, Choice]:
        presenter = self.presenter
        choices: dict[Turn, Choice] = {}
        options = self.list_offer(position).options if position.depth < STEPS_MAX else []
        for option, label in label_outcomes(presenter, position.place, options):
            choices[option.turn] = Choice(
                number=len(choices),
                actor=label.actor,
                sentence=label.sentence,
                headline=label.headline,
                variant=label.variant,
                is_fault=presenter.is_fault(option),
                beyond=presenter.list_exceeded(position.place, option),
                address=position.trail.extend(option.turn, presenter.identify(option)).address,
            )
        return choices


class Trail(NamedTuple):
    """The text form of a path, and the checksum of its steps."""

    text: str = ""
    checksum: int = 0

    @property
    def address(self) -> str:
        """The text with the checksum, or "" for the empty path."""
        return self.text and f"{self.text}-{self.checksum & 0xFFFF:04x}"

    def extend(self, turn: Turn, kind: str) -> Trail:
        """Return the path with one more step."""
        return Trail(f"{self.text}.{turn}" if self.text else str(turn), crc32(kind.encode(errors="replace"), self.checksum))


class Position:
    """A path of a model from its first state, and the state at its end. Each operation returns another position."""

    def __init__(self, stepper: Stepper, place: Place, last: tuple[Position, Option] | None = None) -> None:
        self.stepper = stepper
        self.place = place
        self._last = last
        self._next: dict[Turn, Position] = {}
        self.depth: int = 0
        self.trail: Trail = Trail()
        if last is not None:
            before, option = last
            self.depth = before.depth + 1
            self.trail = before.trail.extend(option.turn, stepper.presenter.identify(option))

    def __repr__(self) -> str:
        return f"<Position {self.address!r} of {self.stepper.scenario.system}>"

    def __str__(self) -> str:
        lines = [f"{number}. {step.sentence}" for number, step in enumerate(self.steps, 1)]
        lines += [f"reached: {goal.id}" for goal in self.reached]
        lines.append("next:" if self.choices else "no step is possible")
        for choice in self.choices:
            lines.append(f"  {choice.number}: {'[fault] ' if choice.is_fault else ''}{choice.sentence}")
        return "\n".join(lines)

    # ---- what it shows

    @property
    def address(self) -> str:
        """The path as a short text, which `open` takes."""
        return self.trail.address

    @property
    def choices(self) -> list[Choice]:
        """The steps that can come next."""
        return [*self.stepper.list_choices(self).values()]

    @property
    def steps(self) -> list[PastStep]:
        """The steps that have led here."""
        return [position._step for position in self._list_positions() if position._step is not None]

    @cached_property
    def reached(self) -> list[Goal]:
        """The hazards that are present, the invariants that are violated, and the witnesses that hold."""
        goals = self.stepper.goals.list_reached(self.place.state)
        if not goals or self._last is None:
            return goals
        before, option = self._last
        detail = self.stepper.presenter.narrate(before.place, option).conflict
        return [*goals[:-1], structs.replace(goals[-1], detail=detail)]

    @property
    def view(self) -> View:
        """The state as data, in which the changes of the last step are marked."""
        make_view = self.stepper.presenter.make_view
        view = make_view(self.place)
        return view if self._last is None else mark_changes(make_view(self._last[0].place), view)

    def make_screen(self) -> Screen:
        """Return all that the page shows here."""
        choices = self.choices
        return Screen(
            title=self.stepper.title,
            address=self.address,
            view=self.view,
            path=self.steps,
            actors=group_choices(self.stepper.presenter, [choice for choice in choices if not choice.is_fault]),
            faults=group_choices(self.stepper.presenter, [choice for choice in choices if choice.is_fault]),
            reached=self.reached,
            goals=[*self.stepper.goals.all.values()],
            budgets=dict(self.place.budgets),
            hidden=self.stepper.list_offer(self).hidden,
            is_at_rest=self._choose_next({self.place.state}) is None,
        )

    def list_frames(self) -> list[Frame]:
        """Return the first state, and each step with the state after it."""
        return [Frame(position._step, position.view, position.reached) for position in self._list_positions()]

    @cached_property
    def _step(self) -> PastStep | None:
        if self._last is None:
            return None
        before, option = self._last
        presenter = self.stepper.presenter
        (label,) = presenter.label(before.place, [option])
        return PastStep(
            actor=label.actor,
            headline=label.sentence,
            sentence=presenter.narrate(before.place, option).sentence,
            is_fault=presenter.is_fault(option),
            address=self.address,
            reached=[goal.id for goal in self.reached],
        )

    def list_way(self) -> recorded.Way:
        """Return the actions of the path, each with the state after it."""
        return [position._last[1].reached for position in self._list_positions() if position._last is not None]

    def _list_positions(self) -> list[Position]:
        positions = [self]
        while (last := positions[-1]._last) is not None:
            positions.append(last[0])
        return positions[::-1]

    # ---- moving

    def take(self, choice: Choice | int | str) -> Position:
        """Take a step: a choice, its number, or words of its sentence. Raises InvalidInput unless they name one step.

        Words select an ordinary step rather than a fault, and a plain step rather than its variants.
        """
        choices = self.stepper.list_choices(self)
        if isinstance(choice, str):
            choice = _select_choice([*choices.values()], choice)
        for turn, offered in choices.items():
            if choice in (offered, offered.number):
                return self.take_turn(turn)
        given = choice.sentence if isinstance(choice, Choice) else choice
        raise InvalidInput("choice", None, f"expected one of the {len(choices)} choices of this position, got {given!r}")

    def take_turn(self, turn: Turn) -> Position:
        """Take the move with this number. Raises InvalidInput."""
        if turn not in self._next:
            taken = self.stepper.walkway.take(self.place.state, turn)
            if taken is None:
                raise make_missing_step_error(self.depth, turn)
            self._take_option(Option(turn, *taken))
        return self._next[turn]

    def _take_option(self, option: Option) -> Position:
        if self.depth == STEPS_MAX:
            raise InvalidInput("path", None, f"expected at most {STEPS_MAX} steps")
        if option.turn not in self._next:
            self._next[option.turn] = Position(self.stepper, self.stepper.presenter.follow(self.place, option), (self, option))
        return self._next[option.turn]

    def back(self, steps: int = 1) -> Position:
        """Go back by so many steps, but no further than to the first state."""
        return self._list_positions()[min(self.depth, max(0, self.depth - steps))]

    def open(self, address: str) -> Position:
        """Return the position of the same scenario that has this address. Raises InvalidInput."""
        return self.stepper.open(address)

    def run_on(self) -> Position:
        """Take steps that need no fault, delay, timeout or user, until nothing new happens. It stops after 200 steps."""
        position = self
        visited = {self.place.state}
        for _ in range(min(RUN_ON_MAX, STEPS_MAX - self.depth)):
            option = position._choose_next(visited)
            if option is None:
                break
            position = position._take_option(option)
            visited.add(position.place.state)
        return position

    def _choose_next(self, visited: set[GlobalState]) -> Option | None:
        """Return a step that happens by itself and leads to a new state. Messages are delivered first."""
        options = filter(self.stepper.presenter.happens_by_itself, self.stepper.list_offer(self).options)
        ordered = sorted(options, key=lambda option: option.move.under_way is None)
        return next((option for option in ordered if option.reached[1] not in visited), None)

    def follow(self, model: Model, states: Sequence[GlobalState]) -> Position | None:
        """Return the position after the steps between these states of a search in a model, or None if there are no such steps.

        If the search has a step of its own, all are taken in its model, since the two may keep different data in a state.
        """
        return self._follow_in(model, states, False) or self._follow_in(model, states, True)

    def _follow_in(self, model: Model, states: Sequence[GlobalState], is_of_search: bool) -> Position | None:
        position = self
        for before, after in pairwise(states):
            is_wanted = self.stepper.presenter.recognize_step(model, before, after)
            for turn, move, reached in self.stepper.walkway.generate_steps(position.place.state, is_of_search):
                if not isinstance(reached, str) and is_wanted(option := Option(turn, move, reached)):
                    position = position._take_option(option)
                    break
            else:
                return None
        return position

    # ---- searching

    def find(
        self,
        goal: str | None = None,
        *,
        condition: str | None = None,
        budgets: Mapping[str, int] = {},
        states_max: int = STATES_MAX,
        progress: Callable[[Progress], object] = lambda _: None,
        is_cancelled: Callable[[], bool] = lambda: False,
    ) -> Found:
        """Search for a shortest way from here to a hazard or a property, named by its id, or to a `condition` in CEL.

        The search has what the path has left of the scenario's budgets, unless `budgets` sets them. Raises InvalidInput.
        """
        space = self._build_space(budgets)
        for report in self._search(space, goal, condition, states_max):
            if isinstance(report, Found):
                return report
            progress(report)
            if is_cancelled():
                return _report_stop("cancelled", "cancelled", report, space)
        raise AssertionError("a search ends with its result")

    def search(
        self,
        goal: str | None = None,
        *,
        condition: str | None = None,
        budgets: Mapping[str, int] = {},
        states_max: int = STATES_MAX,
    ) -> Iterator[Progress | Found]:
        """Search as `find` does, but yield the progress every few states, and the result last. To cancel, stop iterating."""
        return self._search(self._build_space(budgets), goal, condition, states_max)

    def _build_space(self, budgets: Mapping[str, int]) -> Space:
        for name, left in budgets.items():
            if name not in self.place.budgets:
                raise InvalidInput("budgets", None, f"{name}: {explain_unknown_key(name, self.place.budgets)}")
            if type(left) is not int or not 0 <= left <= SIZE_MAX:
                raise InvalidInput("budgets", None, shortened(f"{name}: expected a number from 0 to {SIZE_MAX}, got {left!r}"))
        return self.stepper.presenter.build_space(self.place, {**self.place.budgets, **budgets})

    def _search(self, space: Space, goal: str | None, condition: str | None, states_max: int) -> Iterator[Progress | Found]:
        goals = self.stepper.goals
        if (goal is None) == (condition is None):
            raise InvalidInput("goal", None, "expected either the id of a hazard or a property, or a condition")
        if condition is not None:
            search = search_state(space, self.stepper.presenter.compile_condition(condition))
        elif goal in goals.tests:
            search = search_state(space, goals.tests[goal])
        elif goal in goals.recoveries:
            search = search_dead_end(space, goals.recoveries[goal])
        else:
            raise InvalidInput("goal", None, explain_unknown_value(str(goal), goals.all))
        return self._report(search, space, states_max)

    def _report(self, search: Generator[Progress, None, Searched], space: Space, states_max: int) -> Iterator[Progress | Found]:
        try:
            while (progress := next(search)).states < states_max:
                yield progress
        except StopIteration as end:
            yield self._conclude(end.value, space)
        else:
            yield _report_stop("limit", "stopped at its limit", progress, space)

    def _conclude(self, searched: Searched, space: Space) -> Found:
        bounds = dict(space.bounds)
        if searched.states is None:
            message = f"not reachable from here{_format_bounds(space)}; the search has seen all {searched.seen:,} states"
            return Found("unreachable", None, 0, searched.seen, bounds, message)
        position = self.follow(space.model, searched.states)
        assert position is not None, "the model without bounds lacks a step of the search"
        steps = len(searched.states) - 1
        message = f"reached in {format_step_count(steps)}, which is the shortest way{_format_bounds(space)}"
        return Found("found", position, steps, searched.seen, bounds, message if steps else "reached here already")

    # ---- saving

    def write(self, file: LineSink, goal: str | None = None) -> None:
        """Write the path as a Run, as `save` does. Raises InvalidInput."""
        violated = self._list_violated()
        if goal is not None and goal not in violated:
            raise InvalidInput("goal", None, shortened(f"expected a hazard or a violation at the end of the path, got {goal!r}"))
        walkway = self.stepper.walkway
        scenario = structs.replace(walkway.scenario, forbid=[goal] if goal else violated[-1:])
        recorded.write(file, "kubeproof explore --interactive", scenario, walkway.model, self.list_way(), turns=self.trail.text)

    def save(self, path: str | os.PathLike[str], goal: str | None = None) -> None:
        """Save the path as a Run, which `replay`, `report`, `show` and `verify` take.

        If it ends in hazards or violations, the Run is a counterexample of the `goal`, or else of the one that was reached last.
        """
        with write_atomically(os.fspath(path)) as file:
            self.write(file, goal)

    def _list_violated(self) -> list[str]:
        """Return the hazards and violated invariants, in the order in which they were reached."""
        positions = self._list_positions()

        def find_last_absence(id_: str) -> int:
            return max((other.depth for other in positions if all(goal.id != id_ for goal in other.reached)), default=-1)

        ids = [goal.id for goal in self.reached if goal.kind in ("hazard", "invariant")]
        return sorted(ids, key=find_last_absence)


def open_run(path: str, own: OwnModel | None = None, node: str | None = None) -> Position:
    """Return the position at the end of a counterexample or a saved path. Raises InvalidInput."""
    run = RunReader[Event](path)
    if recorded.WAY not in run.header.options:
        raise InvalidInput(path, 1, "expected a counterexample of `kubeproof explore`, or a path that was saved by hand")
    try:
        scenario, numbers = recorded.read_header(run.header, node, own)
        stepper = Stepper(scenario, is_exact=True)
        walkway = stepper.walkway
        model = walkway.model if isinstance(numbers, str) else walkway.bounded
        way = stepper.open(numbers).list_way() if isinstance(numbers, str) else recorded.take(model, numbers, Limits())
    except InvalidInput as error:
        raise InvalidInput(path, 1, str(error)) from error
    try:
        compare_path(Comparison(run), scenario, model, way)
    except ReplayMismatch as different:
        raise InvalidInput(path, None, f"the Run does not happen again: {different}") from None
    if isinstance(numbers, str):
        return stepper.open(numbers)
    position = stepper.start.follow(model, [make_initial_state(model), *[state for _, state in way]])
    assert position is not None, "the scenario's own model lacks a step of its counterexample"
    return position


def _choose_workload(scenario: Scenario) -> Scenario:
    if scenario.system != "failover" or scenario.given or scenario.options.get("workload"):
        return scenario
    return structs.replace(scenario, options=scenario.options | {"workload": "replicaset"})


def _select_choice(choices: Sequence[Choice], words: str) -> Choice:
    matches = [choice for choice in choices if choice.sentence == words]
    whole_words = re.compile(rf"(?<![\w-]){re.escape(words)}(?![\w-])")
    matches = matches or [choice for choice in choices if whole_words.search(choice.sentence)]
    matches = [choice for choice in matches if not choice.is_fault] or matches
    matches = [choice for choice in matches if not choice.variant] or matches
    if matches and all(choice.sentence.startswith(matches[0].sentence) for choice in matches):
        return matches[0]
    examples = "; ".join(repr(choice.sentence) for choice in (matches or choices)[:3])
    raise InvalidInput("choice", None, f"expected words of one step, but {len(matches)} have {words!r}; there are {examples}")


def _report_stop(outcome: Literal["cancelled", "limit"], words: str, progress: Progress, space: Space) -> Found:
    message = f"undecided: the search was {words} after {progress.states:,} states, at a depth of {progress.depth}"
    return Found(outcome, None, 0, progress.states, dict(space.bounds), message)


def _format_bounds(space: Space) -> str:
    settings = " ".join(f"{name}={value}" for name, value in space.bounds.items())
    return settings and f" within the bounds {settings}"
