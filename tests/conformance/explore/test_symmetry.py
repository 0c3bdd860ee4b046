"""A declared symmetry is accepted if it is true, and rejected if anything tells the components apart."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import pytest
from hypothesis import given, settings

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.symmetry import tested as with_tests
from kubeproof.conformance.explore.system import Event, JointEvent, Message, Model, Property, Recoverable, Step, Symmetry
from kubeproof.conformance.run.limits import Limits
from tests.conformance.explore.random_systems import naive, orbits, symmetric_models, without_symmetry


def distinct(model: Model) -> int:
    exploration = Exploration(with_tests(model), Limits())
    exploration.run()
    return exploration.statistics.distinct


@settings(max_examples=30, derandomize=True, deadline=None)
@given(symmetric_models())
def test_true_symmetries_are_accepted(model: Model) -> None:
    try:
        states = naive(without_symmetry(model)).states
    except ValueError:  # an endless action
        return
    assert distinct(model) == orbits(model, states)


@dataclass(frozen=True)
class Greeting:
    """Three components greet each other once. A state has a flag for each of them, which is set when it has been heard."""

    mistake: str = ""

    def initial(self) -> Any:
        first = (self.mistake == "initial state", False, False)
        return first, (False,) * 3, (False,) * 3

    def events(self, component: int, state: Any) -> list[Event]:
        costs = "more" if self.mistake == "costs" and component == 2 else None
        is_mute = self.mistake == "event" and component == 2
        return [] if state[component] or is_mute else [Event(f"greet as {component}", costs=costs)]

    def step(self, component: int, state: Any, event: Event) -> Step | None:
        if event.name == "tick":
            return None if self.mistake == "part" and component == 1 else Step(state)
        others = [(component + 1) % 3] if self.mistake == "ring" else [each for each in range(3) if each != component]
        return Step(heard(state, component), tuple(Message(to, heard((False,) * 3, component)) for to in others))

    def receive(self, component: int, state: Any, message: Message) -> Step | None:
        body: Any = message.body
        return Step(state if self.mistake == "receive" and component == 0 else heard(state, body.index(True)))


def heard(flags: tuple[bool, ...], component: int) -> tuple[bool, ...]:
    return (*flags[:component], True, *flags[component + 1 :])


def rename(flags: Any, numbers: tuple[int, ...]) -> Any:
    return tuple(flags[numbers.index(new)] for new in range(3))


def greeting(mistake: str = "", renaming: Callable[..., Any] = rename, **fields: Any) -> Model:
    return Model(Greeting(mistake), ("a", "b", "c"), budgets={"more": 1}, symmetry=Symmetry((0, 1, 2), renaming), **fields)


TICK = Event("tick")
FIRST = Property("first", "The first has greeted only if the last has.", lambda a, _, c: a[0] <= c[2], None)


@pytest.mark.parametrize(
    ("model", "problem"),
    [
        (greeting("event"), "event greet as 0 of a"),
        (greeting("costs"), "event greet as 0 of a"),
        (greeting("ring"), "event greet as 0 of a"),
        (greeting("receive"), "receive"),
        (greeting("part", joint_events=(JointEvent("tick", (TICK,) * 3),)), "joint event tick"),
        (greeting(joint_events=(JointEvent("tick", (TICK, TICK, None)),)), "expected a joint event like tick for a, c"),
        (greeting(renaming=lambda flags, _: flags), "expected equivalent steps"),
        (greeting(renaming=lambda flags, numbers: tuple(flags[new] for new in numbers)), "rename: expected that renaming by"),
        (greeting(renaming=lambda flags, _: flags[3] if any(flags) else flags), "rename: IndexError"),
        (greeting(always=(FIRST,)), "first: expected the same result"),
        (greeting(sometimes=(Property("heard", "Somebody has heard a.", lambda flags: flags[0]),)), "heard: expected the same"),
        (greeting(recoverable=(Recoverable("again", "", FIRST.holds),)), "again: expected the same result"),
        (greeting(always=(Property("pairs", "", lambda *_: True, 2, ascending=True),)), "pairs: expected no `ascending`"),
    ],
)
def test_false_symmetries_are_rejected(model: Model, problem: str) -> None:
    with pytest.raises(ValueError, match=f"symmetry: .*{problem}"):
        distinct(model)


@pytest.mark.parametrize("mistake", ["", "initial state"])
def test_names_of_events_and_the_initial_state_may_differ(mistake: str) -> None:
    own = Property(
        "own",
        "All have greeted before they are heard.",
        lambda *all_: all(all_[other][other] for flags in all_ for other in range(3) if flags[other]),
        None,
    )
    model = greeting(mistake, always=(own,), joint_events=(JointEvent("tick", (TICK,) * 3),))
    assert 1 < distinct(model) < distinct(replace(model, symmetry=None))
