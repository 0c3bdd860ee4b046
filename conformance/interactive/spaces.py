"""The states that a search from a position visits.

The compiled search starts only where no message is in flight, and waits seconds for its compiler. So this search runs on the
plain semantics (explore/plain.py). To be fast enough, it replaces local states and messages by numbers, and calls the system once
for each distinct local step.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple, cast

from msgspec import structs

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.plain import GlobalState, UnderWay
from kubeproof.conformance.explore.system import LINK, MESSAGES, Costs, Event, Message, Model, Step, System
from kubeproof.conformance.scenarios.by_hand import UnboundedModel


class Space(NamedTuple):
    """States in any hashable form: the `first`, the successors of each with their costs, and the state that each stands for.

    They are states of this `model`. `bounds` has all that has kept `expand` from a step so far.
    """

    model: Model
    first: Hashable
    expand: Callable[[Any], Iterable[tuple[Costs, Hashable]]]
    decode: Callable[[Any], GlobalState]
    bounds: Mapping[str, int | str]


def build_plain_space(unbounded: UnboundedModel, first: GlobalState, budgets: Mapping[str, int], used: Iterable[str]) -> Space:
    """Return the states of the scenario's model from `first` on, given the budgets that the path to it has `used`.

    A state that has more messages than a search allows raises their limits.
    """
    own = _enable_budgets(unbounded, [*used, *[name for name, left in budgets.items() if left]])
    left = tuple([budgets.get(name) for name in own.budgets])
    numbered = _Numbered(own.system)
    model = replace(admit_messages(own, first), system=cast(System, numbered))
    limits = _list_limits(model)
    bounds: dict[str, int | str] = {**name_bounds(model), **budgets}

    def expand(state: GlobalState) -> Iterator[tuple[Costs, GlobalState]]:
        for move in plain.generate_moves(model, state):
            reached = plain.attempt(model, state, move)
            if isinstance(reached, tuple):
                yield move.costs, reached[1]
            elif reached in limits:
                bounds.setdefault(model.set_by.get(reached, reached), limits[reached])

    start = _translate(first, numbered.values.number)._replace(budgets=left)
    return Space(own, start, expand, lambda state: _translate(state, numbered.values.values.__getitem__), bounds)


def admit_messages(model: Model, state: GlobalState) -> Model:
    """Return the model whose limits on messages allow those of a state."""
    model = replace(model, messages_max=max(model.messages_max, len(state.messages)))
    while model.link_max is not None and not plain.is_within_bounds(model, state):
        model = replace(model, link_max=model.link_max + 1)
    return model


def name_bounds(model: Model) -> dict[str, int]:
    """Return the bounds of a model by their settings. One of 0 may mean that there is none, and is left out."""
    return {model.set_by.get(name, name): limit for name, limit in _list_limits(model).items() if limit}


def _list_limits(model: Model) -> dict[str, int]:
    return {**model.bounds, MESSAGES: int(model.messages_max), LINK: model.link_max or 0}


def _enable_budgets(unbounded: UnboundedModel, budgets: Iterable[str]) -> Model:
    """Return the scenario's model with these budgets. With one of 0, it may lack the events, and the data for them."""
    scenario = unbounded.scenario
    settings = [unbounded.bounded.set_by.get(name, name) for name in budgets]
    raised = {name: unbounded.enabled[name] for name in settings if name in unbounded.enabled}
    return structs.replace(scenario, size=scenario.size | raised).model() if raised else unbounded.bounded


def _translate(state: GlobalState, translate: Callable[[Any], Hashable]) -> GlobalState:
    """Return a state with other values for its local states and the bodies of its messages, in the same order."""
    messages = [UnderWay(Message(message.to, translate(message.body)), sender) for message, sender in state.messages]
    return GlobalState(tuple(map(translate, state.locals)), tuple(messages), state.budgets)


class _Numbered:
    """A system whose local states and bodies of messages are numbers, which stand for the `values` of another system."""

    def __init__(self, system: System) -> None:
        self._system = system
        self.values = Interned[Hashable]()
        self.events = cache(self._list_events)
        self.receive = cache(self._receive)
        self._steps: dict[tuple[int, int, int], Step | None] = {}
        self._events = Interned[Event]()

    def _list_events(self, component: int, state: int) -> list[Event]:
        return [*self._system.events(component, self.values.values[state])]

    def step(self, component: int, state: int, event: Event) -> Step | None:
        key = component, state, self._events.number(event)
        if key not in self._steps:
            self._steps[key] = self._number_step(self._system.step(component, self.values.values[state], event))
        return self._steps[key]

    def _receive(self, component: int, state: int, message: Message) -> Step | None:
        values = self.values.values
        body = values[cast(int, message.body)]
        return self._number_step(self._system.receive(component, values[state], message._replace(body=body)))

    def _number_step(self, step: Step | None) -> Step | None:
        if step is None:
            return None
        sends = tuple([message._replace(body=self.values.number(message.body)) for message in step.sends])
        return step._replace(state=self.values.number(step.state), sends=sends)
