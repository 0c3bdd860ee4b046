"""Every way to search counts the same dropped steps as the plain semantics, for each bound and budget."""

from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.explore.distributed.search import DistributedExploration
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.plain import attempt, generate_moves
from kubeproof.conformance.explore.system import Event, Message, Model, Step
from kubeproof.conformance.run.limits import Limits
from tests.conformance.explore.random_systems import STATES, among, models, naive, value_of, with_single_steps
from tests.conformance.explore.teams import InThisProcess

SEARCHES: dict[str, Callable[[Model], Exploration]] = {
    "one thread": lambda model: Exploration(model, Limits()),
    "two threads": lambda model: Exploration(model, Limits(), threads=2),
    "exact": lambda model: Exploration(model, Limits(), exact=True),
    "distributed": lambda model: DistributedExploration(model, Limits(), partial(InThisProcess, 2), 2),
}


@dataclass(frozen=True)
class Fenced:
    """A system whose steps into the `forbidden` state are beyond a bound."""

    system: Any
    forbidden: Hashable

    def __getattr__(self, name: str) -> Any:
        return getattr(self.system, name)

    def step(self, component: int, state: Hashable, event: Event) -> Step | None:
        return self._fenced(self.system.step(component, state, event))

    def receive(self, component: int, state: Hashable, message: Message) -> Step | None:
        return self._fenced(self.system.receive(component, state, message))

    def _fenced(self, step: Step | None) -> Step | None:
        return step._replace(beyond="fence") if step and among(step.state, [self.forbidden]) else step


@settings(max_examples=60, derandomize=True, deadline=None)
@given(models() | models().map(with_single_steps), st.integers(0, STATES - 1), st.sampled_from(sorted(SEARCHES)))
def test_dropped_steps_are_those_of_the_plain_semantics(model: Model, forbidden: int, search: str) -> None:
    model = replace(model, system=Fenced(model.system, value_of(model)(forbidden)), bounds={"fence": 1})
    try:
        wanted = naive(model)
    except ValueError:  # an endless action
        return
    attempts = [[attempt(model, state, move) for move in generate_moves(model, state)] for state in wanted.states]
    dropped = Counter(each for of_state in attempts for each in of_state if isinstance(each, str))
    exploration = SEARCHES[search](model)
    exploration.run()
    found = exploration.statistics
    assert (found.levels, found.generated, found.dropped) == (wanted.levels, wanted.generated, dict(dropped))
    assert found.outside == wanted.outside + dropped["fence"]
    assert found.ends == sum(all(each in (None, *model.budgets) for each in of_state) for of_state in attempts)
