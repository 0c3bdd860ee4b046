"""The adapter through which the explorer drives a Raft implementation in any language, running as a child process.

The program speaks the node protocol (docs/exploring-nodes.md). Its state, for the explorer, is the canonical JSON that it returns
from `observe`. Before each step the program is put back into the right state: by the call `encode_restore`, or else by
replaying the shortest known history that leads there.

That is sound only if the program is deterministic and its observation is complete. So the adapter checks that a restored state
is observed as before, and that a repeated step has the same result.

Each process that computes steps (explore/asking.py) starts a child of its own when it needs one.
"""

import os
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field

import msgspec

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.node import Answer, Event, Observed, Panic, Sent
from kubeproof.conformance.nodes.node import State as NodeState
from kubeproof.conformance.nodes.process import format_line
from kubeproof.conformance.nodes.translation import (
    convert_observation,
    convert_sent,
    decode_situation,
    encode_delivery_call,
    encode_event_call,
)

RESPONSE_TIMEOUT_S = 10.0
INCOMPLETE_OBSERVATION = (
    "is in another state when it is brought back to one: `observe` must return all that matters, and nothing else"
)
RESPONSES_DIFFER = "responds differently in the same observed state"
ARRIVALS_PROBED = 2


@dataclass(frozen=True, slots=True)
class State:
    """A node's observation (`told`), and the calls that led to it from the start. Only the observation is compared."""

    told: bytes
    history: tuple[bytes, ...] = field(compare=False, repr=False)


class Child:
    """Nodes of a cluster, by the command line of their program. Use it as a context manager, which ends its processes.

    Each response may take `answer_s` seconds. Every error of the program is InvalidInput.
    """

    def __init__(
        self,
        command: str,
        members: int,
        options: Mapping[str, protocol.Option] | None = None,
        answer_s: float = RESPONSE_TIMEOUT_S,
    ) -> None:
        self.name = command
        self._members = members
        self._options = dict(options or {})
        self._answer_s = answer_s
        self._conversations: dict[int, Conversation] = {}
        self._histories: dict[tuple[int, bytes], tuple[bytes, ...]] = {}
        self._ways: Counter[tuple[int, bytes]] = Counter()
        self._answers: dict[tuple[int, bytes, bytes], int] = {}

    def __enter__(self) -> Child:
        return self

    def __exit__(self, *_: object) -> None:
        if conversation := self._conversations.pop(os.getpid(), None):
            conversation.end()

    # ---- the interface of a node

    def initial(self, number: int) -> NodeState:
        """Return the state of a node that has started for the first time."""
        with self._use_conversation() as conversation:
            started, observation = conversation.exchange([conversation.encode_init(number), OBSERVE])
            conversation.check_init_response(started)
            return State(conversation.decode_observation(observation), ())

    def events(self, number: int, state: NodeState) -> Iterator[Event]:  # noqa: ARG002 (the state tells)
        """Yield the events that the node offers in this state."""
        for event in decode_situation(_cast_state(state).told).events:
            yield Event(event.name, event.argument)

    def step(self, number: int, state: NodeState, event: Event) -> Answer | None:
        """Take one of these events."""
        return self._take_step(number, _cast_state(state), encode_event_call(event))

    def receive(self, number: int, state: NodeState, sender: int, message: Sent) -> Answer | None:
        """Deliver a message as it was sent."""
        return self._take_step(number, _cast_state(state), encode_delivery_call(sender, message))

    def observe(self, number: int, state: NodeState) -> Observed:  # noqa: ARG002 (the state tells)
        """Return the node's observation in this state."""
        return convert_observation(decode_situation(_cast_state(state).told))

    @property
    def greeting(self) -> protocol.Greeting:
        """The program's response to `hello`."""
        return self._conversation.greeting

    def start_conversation(self) -> Conversation:
        """Start a separate process, which has not received any calls."""
        return Conversation(self.name, self._members, self._options, self._answer_s)

    # ---- calls

    @property
    def _conversation(self) -> Conversation:
        """The conversation of this process. One that was started before a fork belongs to the parent process."""
        pid = os.getpid()
        if pid not in self._conversations:
            self._conversations[pid] = self.start_conversation()
        return self._conversations[pid]

    @contextmanager
    def _use_conversation(self) -> Iterator[Conversation]:
        """Provide the conversation, and stop its process if an error occurs."""
        try:
            yield self._conversation
        except BaseException:
            self.__exit__()
            raise

    def _take_step(self, number: int, before: State, call: bytes) -> Answer | None:
        with self._use_conversation() as conversation:
            observed_before, line, observed_after = self._restore_and_call(conversation, number, before, call)
            observation = conversation.decode_observation(observed_before)
            if observation != before.told:
                raise conversation.build_error(f"{INCOMPLETE_OBSERVATION}: {describe_first_difference(before.told, observation)}")
            result = self._decode_step(conversation, number, before, call, line, observed_after)
            if isinstance(result, Answer):
                self._probe_next_event(conversation, number, result.state)
        if isinstance(result, Panic):
            raise result
        return result

    def _probe_next_event(self, conversation: Conversation, number: int, reached: NodeState) -> None:
        """Take an event right after a step, and compare the result with that of the same event in the restored state.

        A difference shows that the observation is incomplete. Only the first arrivals at a state are checked, with one event
        each.
        """
        state = _cast_state(reached)
        arrivals = self._ways[number, state.told]
        self._ways[number, state.told] += 1
        events = decode_situation(state.told).events
        if arrivals < ARRIVALS_PROBED and events:
            call = protocol.encode_canonically(protocol.Step(event=events[arrivals % len(events)]))
            line, observed_after = conversation.exchange([call, OBSERVE])
            self._decode_step(conversation, number, state, call, line, observed_after)

    def _restore_and_call(self, conversation: Conversation, number: int, before: State, call: bytes) -> list[bytes]:
        """Return the observation in this state, the response to the call, and the observation after it."""
        calls = [OBSERVE, call, OBSERVE]
        if conversation.restores:
            state = decode_situation(before.told).state
            restored, *responses = conversation.exchange([conversation.encode_restore(number, state), *calls])
            if conversation.decode_restore_response(restored):
                return responses
        history = self._keep_shortest(number, before.told, before.history)
        started, *responses = conversation.exchange([conversation.encode_init(number), *history, *calls])
        conversation.check_init_response(started)
        return responses[-len(calls) :]

    def _decode_step(
        self, conversation: Conversation, number: int, before: State, call: bytes, line: bytes, observed_after: bytes
    ) -> Answer | Panic | None:
        """Decode the response to a step. It must be the same each time the step is taken from this state."""
        stepped = conversation.decode_step_response(line)
        result = None
        if stepped.panic is None:
            observation = conversation.decode_observation(observed_after)
            if stepped.enabled:
                history = (*self._keep_shortest(number, before.told, before.history), call)
                result = Answer(
                    State(observation, self._keep_shortest(number, observation, history)),
                    tuple([convert_sent(message) for message in stepped.sends]),
                    tuple([convert_observation(intermediate) for intermediate in stepped.between]),
                )
            elif observation != before.told:
                raise conversation.build_error(
                    f"changed in a step that is not enabled: {describe_first_difference(before.told, observation)}"
                )
        summary = hash((stepped.panic, result))
        if self._answers.setdefault((number, before.told, call), summary) != summary:
            raise conversation.build_error(f"{RESPONSES_DIFFER}: {format_line(call)} in the state {format_line(before.told)}")
        return result if stepped.panic is None else Panic(stepped.panic)

    def _keep_shortest(self, number: int, observation: bytes, history: tuple[bytes, ...]) -> tuple[bytes, ...]:
        """Remember `history` if it is the shortest that leads to this state, and return the shortest."""
        known = self._histories.setdefault((number, observation), history)
        if len(history) < len(known):
            self._histories[number, observation] = known = history
        return known


def _cast_state(state: NodeState) -> State:
    assert isinstance(state, State)
    return state


def describe_first_difference(expected: bytes, got: bytes) -> str:
    """Describe the first field that differs between two observations."""
    one, other = [msgspec.json.decode(observation) for observation in (expected, got)]
    name = next(name for name in one | other if one.get(name) != other.get(name))
    was, now = [format_line(msgspec.json.encode(observation.get(name), order="deterministic")) for observation in (one, other)]
    return f"{name}: was {was}, now {now}"
