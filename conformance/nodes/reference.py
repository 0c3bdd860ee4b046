"""Adapts kubeproof's own Raft, impl/raft, to the interface of a third-party node (`--node reference`).

`kubeproof compare` runs it side by side with another implementation. It can also be explored like any other node, and a test
compares that search with the one of systems/raft/model, which checks more.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields
from functools import cached_property
from typing import Any

from msgspec import json

from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.encoding import convert_event, convert_sends, decode_message, encode_observation
from kubeproof.conformance.nodes.node import Answer, Event, Observed, Panic, Sent, State
from kubeproof.conformance.nodes.translation import convert_observation
from kubeproof.conformance.systems.raft.model.member import CUT_OFF, RECONNECT, STOP, Members
from kubeproof.conformance.systems.raft.model.prepare import prepare_initial_state
from kubeproof.conformance.systems.raft.model.setup import EXPLORED_APPLICATION_BUGS, Setup
from kubeproof.conformance.systems.raft.model.state import Panicked, Running
from kubeproof.impl.raft.bugs import KNOWN_BUGS

ENVIRONMENT_EVENTS = (STOP, CUT_OFF, RECONNECT)
"""Events that the environment causes, which are no steps of the node itself."""


def list_reference_options() -> dict[str, protocol.Option]:
    """Return the options with their defaults: the settings of a setup, and a switch for each bug."""
    return {**_collect_defaults(), **dict.fromkeys((*KNOWN_BUGS, *EXPLORED_APPLICATION_BUGS), False)}


def _collect_defaults() -> dict[str, int]:
    return {field.name: field.default for field in fields(Setup) if isinstance(field.default, int) and field.name != "members"}


class Reference:
    """Nodes of clusters of `members`. The options are those of a setup, and the names of bugs."""

    name = "impl/raft"

    def __init__(self, members: int, options: Mapping[str, protocol.Option]) -> None:
        known = _collect_defaults()
        sizes: dict[str, Any] = {name: value for name, value in options.items() if name in known}
        bugs = [name for name, value in options.items() if name not in known and value]
        self._setup = Setup(members=members, **sizes, bugs=bugs)
        self._members = Members(self._setup)

    @cached_property
    def _first(self) -> tuple[system.Local, ...]:
        return tuple(prepare_initial_state(self._setup)[0])

    def initial(self, number: int) -> State:
        """Return the state of a member that has just started, or at the end of a prepared path."""
        return self._first[number - 1]

    def events(self, number: int, state: State) -> Iterator[Event]:
        """Yield the events that the node offers in this state."""
        return (convert_event(event) for event in self._generate_own_events(number, state))

    def step(self, number: int, state: State, event: Event) -> Answer | None:
        """Take one of these events."""
        [chosen] = [offered for offered in self._generate_own_events(number, state) if convert_event(offered) == event]
        return _convert_step(number, self._members.step(number - 1, state, chosen))

    def receive(self, number: int, state: State, sender: int, message: Sent) -> Answer | None:  # noqa: ARG002 (the body tells)
        """Deliver a message."""
        assert isinstance(message.body, str)
        return _convert_step(
            number, self._members.receive(number - 1, state, system.Message(number - 1, decode_message(message.body)))
        )

    def observe(self, number: int, state: State) -> Observed:  # noqa: ARG002 (the state tells)
        """Convert a state to an observation."""
        return convert_observation(json.decode(encode_observation(_cast_running(state), ()), type=protocol.Situation))

    def _generate_own_events(self, number: int, state: State) -> Iterator[system.Event]:
        return (event for event in self._members.events(number - 1, state) if event.name not in ENVIRONMENT_EVENTS)


def _convert_step(number: int, step: system.Step | None) -> Answer | None:
    if step is None:
        return None
    if isinstance(step.state, Panicked):
        raise Panic(step.state.reason)
    return Answer(step.state, convert_sends(number, step.sends))


def _cast_running(state: State) -> Running:
    assert isinstance(state, Running)
    return state
