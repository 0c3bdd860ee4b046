"""A way through the state space becomes a Run whose header leads along the same way."""

import random
from collections.abc import Iterator
from io import BytesIO

import msgspec
import pytest

from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action, Event, Local, Message, Model, Step
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Header
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario

pytestmark = pytest.mark.fast


def random_way(model: Model, seed: int, steps: int) -> recorded.Way:
    draw, state = random.Random(seed), make_initial_state(model)
    way: list[tuple[Action, GlobalState]] = []
    while len(way) < steps and (choices := list(generate_successors(model, state))):
        way.append(draw.choice(choices))
        state = way[-1][1]
    return way


@pytest.mark.parametrize(
    ("system", "size"),
    [
        ("register", {"servers": 2, "clients": 3}),
        ("two-phase-commit", {"managers": 4}),
        ("raft", {"members": 3, "proposals": 1, "crashes": 1, "drops": 1, "duplicates": 1}),
    ],
)
@pytest.mark.parametrize("seed", range(5))
def test_the_header_leads_along_the_same_way(system: str, size: dict[str, int], seed: int) -> None:
    scenario = validate_scenario("test", Scenario(system, Verdict.HOLDS, size=size))
    model, file = scenario.model(), BytesIO()
    way = random_way(model, seed, steps=25)
    recorded.write(file, "test", scenario, model, way)
    header = msgspec.json.decode(file.getvalue().splitlines()[0], type=Header)
    again, numbers = recorded.read_header(header)
    assert (again.system, again.size) == (system, scenario.size)
    assert recorded.take(again.model(), numbers, Limits()) == way


class Lamp:
    """Is switched on once, and then blinks."""

    def initial(self) -> tuple[Local, ...]:
        return ("new",)

    def events(self, _component: int, _state: Local) -> Iterator[Event]:
        yield Event("switch")

    def step(self, _component: int, state: Local, _event: Event) -> Step:
        return Step("on" if state in ("new", "off") else "off")

    def receive(self, _component: int, _state: Local, _message: Message) -> None:
        return None


def test_a_way_that_goes_round_says_from_where() -> None:
    model = Model(Lamp(), ("lamp",))
    assert number_steps(recorded.describe_steps(model, random_way(model, 1, steps=3))) == [
        "1. lamp: switch -> on",
        "2. From here on the same again and again: lamp: switch -> off",
        "3. lamp: switch -> on",
    ]
