"""Steps through a scenario by hand. A `Stepper` has the model, and a `Position` is a path in it.

Positions are immutable: each operation returns another one, so going back and branching need no bookkeeping.
"""

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from itertools import pairwise
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.interactive.address import Address
from kubeproof.conformance.interactive.choices import group_choices, label_outcomes, select_choice
from kubeproof.conformance.interactive.coordinated import ElectionPresenter
from kubeproof.conformance.interactive.failover import FailoverPresenter
from kubeproof.conformance.interactive.goals import Goals
from kubeproof.conformance.interactive.presenter import EnabledStep, Presenter, TrackedState
from kubeproof.conformance.interactive.screen import Choice, Frame, Goal, PastStep, Progress, Screen
from kubeproof.conformance.interactive.search import STATES_MAX, Search, SearchResult, choose_budgets
from kubeproof.conformance.interactive.views.parts import View, mark_changes
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import RUN
from kubeproof.conformance.run.disk.replacing import Output, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.by_hand import STEPS_MAX, MoveNumber, UnboundedModel, make_missing_step_error, parse_path
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.coordinated_election.steps import Election

RUN_ON_MAX = 200
"""Some models never converge, since their time passes without a limit."""
SCREENS_KEPT = 64


class EnabledSteps(NamedTuple):
    """The steps that are enabled in a state, and the bounds that hide others."""

    steps: list[EnabledStep]
    hidden: list[str]


class Stepper:
    """A scenario in which one can step. It memoizes, and so must not be used by two threads at once. Raises InvalidInput.

    A failover without a `workload` gets the default one, since the other model of it has no picture. With `is_exact`, the
    scenario is taken as it is, as a Run needs it. A failover numbers its nodes and processes from `first_number`. `names` has
    the user's own name for each one that the model has invented, which the page shows and a saved path keeps.
    """

    def __init__(
        self, scenario: Scenario, *, is_exact: bool = False, first_number: int = 1, names: Mapping[str, str] = {}
    ) -> None:
        self.names = names
        self.unbounded = UnboundedModel(scenario if is_exact else _choose_workload(scenario))
        self.scenario = self.unbounded.scenario
        cluster = self.unbounded.cluster
        plain_presenter = ElectionPresenter if isinstance(self.unbounded.model.system, Election) else Presenter
        self.presenter = (
            plain_presenter(self.unbounded) if cluster is None else FailoverPresenter(self.unbounded, cluster, first_number)
        )
        self.goals = Goals(self.unbounded.model, self.unbounded.bounded)
        self.start = Position(self, self.presenter.start())
        self.list_enabled = lru_cache(SCREENS_KEPT)(self._list_enabled)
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
        for number in parse_path(text):
            position = position.take_move(number)
        if dash and position.address != address:
            raise InvalidInput("path", None, "expected a path of this scenario and this version, but its steps are other ones")
        return position

    def _list_enabled(self, position: Position) -> EnabledSteps:
        enabled = EnabledSteps([], [*self.unbounded.fixed])
        for number, move, reached in self.unbounded.generate_steps(position.tracked.state):
            if not isinstance(reached, str):
                enabled.steps.append(EnabledStep(number, move, reached))
            elif reached not in enabled.hidden:
                enabled.hidden.append(reached)
        return enabled

    def _list_choices(self, position: Position) -> dict[MoveNumber, Choice]:
        presenter = self.presenter
        choices: dict[MoveNumber, Choice] = {}
        steps = self.list_enabled(position).steps if position.depth < STEPS_MAX else []
        for step, label in label_outcomes(presenter, position.tracked, steps):
            choices[step.number] = Choice(
                number=len(choices),
                actor=label.actor,
                sentence=label.sentence,
                headline=label.headline,
                variant=label.variant,
                is_fault=presenter.is_fault(step),
                beyond=presenter.list_exceeded(position.tracked, step),
                address=str(position._address.extend(step.number, presenter.identify(step))),
            )
        return choices


class Position:
    """A path of a model from its first state, and the state at its end. Each operation returns another position."""

    def __init__(self, stepper: Stepper, tracked: TrackedState, last: tuple[Position, EnabledStep] | None = None) -> None:
        self.stepper = stepper
        self.tracked = tracked
        self._last = last
        self._next: dict[MoveNumber, Position] = {}
        self.depth: int = 0
        self._address: Address = Address()
        if last is not None:
            before, step = last
            self.depth = before.depth + 1
            self._address = before._address.extend(step.number, stepper.presenter.identify(step))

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
        return str(self._address)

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
        goals = self.stepper.goals.list_reached(self.tracked.state)
        if not goals or self._last is None:
            return goals
        before, step = self._last
        goals = [self.stepper.presenter.reword(goal, step) for goal in goals]
        detail = self.stepper.presenter.narrate(before.tracked, step).conflict
        return [*goals[:-1], structs.replace(goals[-1], detail=detail)]

    @property
    def view(self) -> View:
        """The state as data, in which the changes of the last step are marked."""
        make_view = self.stepper.presenter.make_view
        view = make_view(self.tracked)
        return view if self._last is None else mark_changes(make_view(self._last[0].tracked), view)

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
            reached=self._explain_reached(),
            goals=[*self.stepper.goals.all.values()],
            budgets=dict(self.tracked.budgets),
            bounds=self.stepper.presenter.list_bounds(self.tracked),
            hidden=self.stepper.list_enabled(self).hidden,
            is_converged=self._choose_next({self.tracked.state}) is None,
        )

    def _explain_reached(self) -> list[Goal]:
        steps = self._list_taken()
        return [self.stepper.presenter.explain(goal, steps) for goal in self.reached] if steps else self.reached

    def list_frames(self) -> list[Frame]:
        """Return the first state, and each step with the state after it."""
        return [Frame(position._step, position.view, position.reached) for position in self._list_positions()]

    @cached_property
    def _step(self) -> PastStep | None:
        if self._last is None:
            return None
        before, step = self._last
        presenter = self.stepper.presenter
        (label,) = presenter.label(before.tracked, [step])
        narrated = presenter.narrate(before.tracked, step)
        return PastStep(
            actor=label.actor,
            headline=label.sentence,
            sentence=narrated.sentence,
            adds_only_state=narrated.adds_only_state and label.sentence == narrated.headline,
            is_fault=presenter.is_fault(step),
            address=self.address,
            reached=[goal.id for goal in self.reached],
        )

    def list_way(self) -> recorded.Way:
        """Return the actions of the path, each with the state after it."""
        return [step.reached for step in self._list_taken()]

    def _list_taken(self) -> list[EnabledStep]:
        return [position._last[1] for position in self._list_positions() if position._last is not None]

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
            choice = select_choice([*choices.values()], choice)
        for number, offered in choices.items():
            if choice in (offered, offered.number):
                return self.take_move(number)
        given = choice.sentence if isinstance(choice, Choice) else choice
        raise InvalidInput("choice", None, f"expected one of the {len(choices)} choices of this position, got {given!r}")

    def take_move(self, number: MoveNumber) -> Position:
        """Take the move with this number. Raises InvalidInput."""
        if number not in self._next:
            taken = self.stepper.unbounded.take(self.tracked.state, number)
            if taken is None:
                raise make_missing_step_error(self.depth, number)
            self._take_step(EnabledStep(number, *taken))
        return self._next[number]

    def _take_step(self, step: EnabledStep) -> Position:
        if self.depth == STEPS_MAX:
            raise InvalidInput("path", None, f"expected at most {STEPS_MAX} steps")
        if step.number not in self._next:
            self._next[step.number] = Position(self.stepper, self.stepper.presenter.follow(self.tracked, step), (self, step))
        return self._next[step.number]

    def back(self, steps: int = 1) -> Position:
        """Go back by so many steps, but no further than to the first state."""
        return self._list_positions()[min(self.depth, max(0, self.depth - steps))]

    def open(self, address: str) -> Position:
        """Return the position of the same scenario that has this address. Raises InvalidInput."""
        return self.stepper.open(address)

    def run_on(self) -> Position:
        """Take steps that need no fault, delay, timeout or user, until nothing new happens. It stops after 200 steps."""
        position = self
        visited = {self.tracked.state}
        for _ in range(min(RUN_ON_MAX, STEPS_MAX - self.depth)):
            step = position._choose_next(visited)
            if step is None:
                break
            position = position._take_step(step)
            visited.add(position.tracked.state)
        return position

    def _choose_next(self, visited: set[GlobalState]) -> EnabledStep | None:
        """Return a step that happens by itself and leads to a new state. Messages are delivered first."""
        steps = filter(self.stepper.presenter.happens_by_itself, self.stepper.list_enabled(self).steps)
        ordered = sorted(steps, key=lambda step: step.move.under_way is None)
        return next((step for step in ordered if step.reached[1] not in visited), None)

    def follow(self, model: Model, states: Sequence[GlobalState]) -> Position | None:
        """Return the position after the steps between these states of a search in a model, or None if there are no such steps.

        If the search has a step of its own, all are taken in its model, since the two may keep different data in a state.
        """
        return self._follow_in(model, states, False) or self._follow_in(model, states, True)

    def _follow_in(self, model: Model, states: Sequence[GlobalState], is_of_search: bool) -> Position | None:
        position = self
        for before, after in pairwise(states):
            is_wanted = self.stepper.presenter.recognize_step(model, before, after)
            for number, move, reached in self.stepper.unbounded.generate_steps(position.tracked.state, is_of_search):
                if not isinstance(reached, str) and is_wanted(step := EnabledStep(number, move, reached)):
                    position = position._take_step(step)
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
    ) -> SearchResult[Position]:
        """Search for a shortest path from here to a hazard or a property, named by its id, or to a `condition` in CEL.

        The search has what the path has left of the scenario's budgets, unless `budgets` sets them. Raises InvalidInput.
        """
        return self._prepare_search(goal, condition, budgets).finish(states_max, progress, is_cancelled)

    def search(
        self,
        goal: str | None = None,
        *,
        condition: str | None = None,
        budgets: Mapping[str, int] = {},
        states_max: int = STATES_MAX,
    ) -> Iterator[Progress | SearchResult[Position]]:
        """Search as `find` does, but yield the progress every few states, and the result last. To cancel, stop iterating."""
        return self._prepare_search(goal, condition, budgets).run(states_max)

    def _prepare_search(self, goal: str | None, condition: str | None, budgets: Mapping[str, int]) -> Search[Position]:
        presenter = self.stepper.presenter
        space = presenter.build_space(self.tracked, choose_budgets(self.tracked.budgets, budgets, self.stepper.unbounded.fixed))
        if (goal is None) == (condition is None):
            raise InvalidInput("goal", None, "expected either the id of a hazard or a property, or a condition")
        if condition is not None:
            return Search(space, presenter.compile_condition(condition), self.follow, presenter.explain_missed_states(condition))
        target = self.stepper.goals.get_target(str(goal))
        return Search(space, target, self.follow, proof=presenter.prepare_proof(self._list_taken(), space, str(goal)))

    # ---- saving

    def write(self, file: LineSink, goal: str | None = None) -> None:
        """Write the path as a Run, as `save` does. Raises InvalidInput."""
        violated = self._list_violated()
        if goal is not None and goal not in violated:
            raise InvalidInput("goal", None, shortened(f"expected a hazard or a violation at the end of the path, got {goal!r}"))
        unbounded = self.stepper.unbounded
        scenario = structs.replace(unbounded.scenario, forbid=[goal] if goal else violated[-1:])
        source = "kubeproof explore --interactive"
        recorded.write(
            file, source, scenario, unbounded.model, self.list_way(), numbers=self._address.path, names=self.stepper.names
        )

    def save(self, path: str | os.PathLike[str], goal: str | None = None) -> None:
        """Save the path as a Run, which `replay`, `check`, `show` and `verify` take.

        If it ends in hazards or violations, the Run is a counterexample of the `goal`, or else of the one that was reached last.
        """
        require_replaceable([Output("path", os.fspath(path), RUN)])
        with write_atomically(os.fspath(path)) as file:
            self.write(file, goal)

    def _list_violated(self) -> list[str]:
        """Return the hazards and violated invariants, in the order in which they were reached."""
        positions = self._list_positions()

        def find_last_absence(id_: str) -> int:
            return max((other.depth for other in positions if all(goal.id != id_ for goal in other.reached)), default=-1)

        ids = [goal.id for goal in self.reached if goal.kind in ("hazard", "invariant")]
        return sorted(ids, key=find_last_absence)


def _choose_workload(scenario: Scenario) -> Scenario:
    if scenario.system != "failover" or scenario.given or scenario.options.get("workload"):
        return scenario
    return structs.replace(scenario, options=scenario.options | {"workload": "replicaset"})
