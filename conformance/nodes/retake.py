"""Confirms the result of exploring a third-party Raft node, by replaying paths in fresh processes.

The search jumps between states by restoring them. If a program's observation is incomplete, or its steps are not deterministic,
that can produce paths that no real run has. So a counterexample is run again from the start, with one process for each member
and without restoring anything. If there is no counterexample, a few random paths are replayed instead.
"""

from collections.abc import Sequence
from contextlib import ExitStack
from random import Random
from typing import Protocol, runtime_checkable

from kubeproof.conformance.explore.counterexample import Way
from kubeproof.conformance.explore.plain import GlobalState, generate_moves, is_within_bounds, make_initial_state, take
from kubeproof.conformance.explore.system import Action, Event, Message, Model, Step
from kubeproof.conformance.nodes.child import Child, State, describe_first_difference
from kubeproof.conformance.nodes.cluster import BREAK, Cluster, Delivered
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.member import Member, Panicked
from kubeproof.conformance.nodes.node import Event as NodeEvent
from kubeproof.conformance.nodes.node import Sent
from kubeproof.conformance.nodes.translation import convert_sent, encode_delivery_call, encode_event_call
from kubeproof.conformance.run.results.result import InvalidInput

WAYS = 5
"""The number of random paths."""
STEPS = 60
"""The greatest length of a random path."""


@runtime_checkable
class SelfReplaying(Protocol):
    """A node that replays paths by itself."""

    def retake(self, ways: Sequence[Way]) -> None:
        """Replay paths from scratch, in a fresh process. InvalidInput names the first step with a different result."""


def confirm(model: Model, counterexample: Way | None) -> None:
    """Replay a counterexample of third-party nodes, or random paths if there is none. Raises InvalidInput as `retake` does."""
    if not isinstance(model.system, Cluster) or not isinstance(model.system.node, Child | SelfReplaying):
        return
    random = Random(0)
    paths = [draw_random_path(model, STEPS, random) for _ in range(WAYS)] if counterexample is None else [counterexample]
    if isinstance(model.system.node, SelfReplaying):
        model.system.node.retake(paths)
    else:
        for path in paths:
            retake(model.system.node, path)


def retake(child: Child, way: Way) -> None:
    """Replay a path. InvalidInput names the first step with a different state or different messages."""
    with ExitStack() as processes:
        members: dict[int, ReplayedMember] = {}
        for position, (action, _) in enumerate(way, 1):
            for component, cause, step in action.taken:
                if isinstance(cause, Event) and cause.name == BREAK:
                    continue
                if component not in members:
                    conversation = child.start_conversation()
                    processes.callback(conversation.end)
                    members[component] = ReplayedMember(conversation, component + 1)
                members[component].take(position, cause, step)


def draw_random_path(model: Model, steps: int, random: Random) -> Way:
    """Take random steps of a model: this many, or fewer if there are no successors."""
    state = make_initial_state(model)
    path = Way()
    while len(path) < steps and (successor := _draw_successor(model, state, random)):
        path.append(successor)
        state = successor[1]
    return path


def _draw_successor(model: Model, state: GlobalState, random: Random) -> tuple[Action, GlobalState] | None:
    choices = list(generate_moves(model, state))
    random.shuffle(choices)
    reached = (take(model, state, move) for move in choices)
    return next((successor for successor in reached if successor is not None and is_within_bounds(model, successor[1])), None)


class ReplayedMember:
    """A member in a process of its own."""

    def __init__(self, conversation: Conversation, number: int) -> None:
        self._conversation = conversation
        self._is_dead = False
        begun, _ = conversation.exchange([conversation.encode_init(number), OBSERVE])
        conversation.check_init_response(begun)

    def take(self, position: int, cause: Event | Message, expected: Step) -> None:
        """Take a step, and compare it with the expected one. A member that has panicked ignores it."""
        if self._is_dead:
            return
        line, observation = self._conversation.exchange([_encode_call(cause), OBSERVE])
        stepped = self._conversation.decode_step_response(line)
        self._is_dead = stepped.panic is not None
        if self._is_dead or isinstance(expected.state, Panicked):
            reason = expected.state.reason if isinstance(expected.state, Panicked) else None
            self._require(position, "panic", reason, stepped.panic)
            return
        assert isinstance(expected.state, Member)
        assert isinstance(expected.state.state, State)
        was = expected.state.state.told
        now = self._conversation.decode_observation(observation)
        if was != now:
            raise self._build_error(position, describe_first_difference(was, now))
        self._require(position, "sends", _list_sends(expected), [convert_sent(message) for message in stepped.sends])

    def _require(self, position: int, field: str, was: object, now: object) -> None:
        if was != now:
            raise self._build_error(position, f"{field}: was {was}, now {now}")

    def _build_error(self, position: int, problem: str) -> InvalidInput:
        return self._conversation.build_error(f"takes another path in a fresh process: step {position}: {problem}")


def _encode_call(cause: Event | Message) -> bytes:
    if isinstance(cause, Event):
        return encode_event_call(NodeEvent(cause.name, cause.argument))
    assert isinstance(cause.body, Delivered)
    return encode_delivery_call(cause.body.sender, cause.body.message)


def _list_sends(step: Step) -> list[Sent]:
    return [message.body.message for message in step.sends if isinstance(message.body, Delivered)]
