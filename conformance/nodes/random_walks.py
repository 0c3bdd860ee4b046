"""Randomized differential testing of a Raft program against impl/raft, for `kubeproof compare`.

Exhaustive comparison reaches only shallow states, so this module follows long random paths of a small cluster. Events are
unlimited, and messages are lost or duplicated. Each member takes every step in both implementations, and the outcomes must be
equal. The first difference is shrunk by delta debugging: events are removed from that member's history while it still occurs.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from random import Random
from typing import Any, Protocol

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.walks import WEIGHTS
from kubeproof.conformance.nodes.child import Child
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.options import BUDGETS
from kubeproof.conformance.nodes.outcome import (
    Cause,
    Died,
    Difference,
    Outcome,
    Reached,
    encode_call,
    encode_reference_outcome,
    find_difference,
)
from kubeproof.conformance.nodes.protocol import SENDS_MAX
from kubeproof.conformance.nodes.translation import convert_sent
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.raft.model.client import Ask
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.model import PreparedMembers
from kubeproof.conformance.systems.raft.model.prepare import prepare_initial_state
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft.types import Message

LENGTH = 200
"""The number of steps in a path."""
IN_FLIGHT_MAX = 12
"""The greatest number of messages in flight. Beyond it, random ones are lost."""
DELIVERED = 0.6
"""The probability that the next step delivers a message."""
LOST = 0.05
"""The probability that this message is lost instead."""
TWICE = 0.05
"""The probability that this message also stays in flight."""
READS = 4
"""The number of different reads. They are repeated."""
ENDLESS = 10**6


def remove_bounds(setup: Setup) -> Setup:
    """Return the same setup without its bounds: every event that is possible at all is unlimited."""
    budgets: dict[str, Any] = {name: ENDLESS for name in BUDGETS if type(getattr(setup, name)) is int and getattr(setup, name)}
    return replace(setup, **budgets)


@dataclass
class RandomWalks:
    """Random paths of a setup. `taken` counts their steps. The program has a conversation for each member."""

    setup: Setup
    child: Child
    taken: int = 0

    def run(self, steps: int, seed: int, limits: Limits) -> Difference | None:
        """Return the first difference within this many steps, shrunk."""
        random = Random(seed)
        members = start_members(self.setup)
        with ExitStack() as processes:
            pairs = [self._start_pair(processes, members, number) for number in self.setup.ids]
            while self.taken < steps:
                taken = self.taken
                if (found := self._walk(pairs, random, min(LENGTH, steps - self.taken), limits)) is not None:
                    return _shrink(*found)
                if self.taken == taken:  # Nothing can happen in the first state.
                    break
        return None

    def _start_pair(self, processes: ExitStack, members: Members, number: int) -> Pair:
        conversation = self.child.start_conversation()
        processes.callback(conversation.end)
        return Pair(members, conversation, number)

    def _walk(self, pairs: Sequence[Pair], random: Random, steps: int, limits: Limits) -> tuple[Pair, Difference] | None:
        for pair in pairs:
            if (found := pair.start()) is not None:
                return pair, found
        cluster = WalkingCluster(self.setup, pairs, random)
        for _ in range(steps):
            limits.check()
            if (chosen := cluster.choose_step()) is None:
                break
            number, cause = chosen
            self.taken += 1
            if (found := pairs[number - 1].take(cause)) is not None:
                return pairs[number - 1], found
            if pairs[number - 1].has_ended:
                break
            cluster.in_flight += pairs[number - 1].sends
        return None


def start_members(setup: Setup) -> Members:
    """Return the members in the states from which the setup starts."""
    return PreparedMembers(setup, first=tuple(prepare_initial_state(setup)[0]))


class WalkingMember(Protocol):
    """A member on a random path."""

    number: int

    def events(self) -> Iterator[system.Event]:
        """Yield the events of the member."""


class WalkingCluster:
    """A cluster on a random path. Each path has random weights for the kinds of events, except those in `weights`."""

    def __init__(self, setup: Setup, members: Sequence[WalkingMember], random: Random, weights: Mapping[str, float] = {}) -> None:
        self._setup = setup
        self._members = members
        self._random = random
        self._weights = dict(weights)
        self.in_flight: list[system.Message] = []

    def choose_step(self) -> tuple[int, Cause] | None:
        """Choose the next cause, and the member that it concerns. Return None if nothing can happen any more."""
        random = self._random
        while self.in_flight and random.random() < DELIVERED:
            at = random.randrange(len(self.in_flight))
            chance = random.random()
            message = self.in_flight[at] if chance < TWICE else self.in_flight.pop(at)
            is_lost = TWICE <= chance < TWICE + LOST
            if not is_lost and len(self.in_flight) < IN_FLIGHT_MAX:
                return message.to + 1, message
        choices = [(member.number, cause) for member in self._members for cause in self._generate_causes(member)]
        if not choices:
            return self.choose_step() if self.in_flight else None
        weights = [self._draw_weight(cause) for _, cause in choices]
        return random.choices(choices, weights)[0]

    def _generate_causes(self, member: WalkingMember) -> Iterator[Cause]:
        yield from member.events()
        if self._setup.reads:
            yield system.Message(member.number - 1, Ask(self._random.randint(1, READS), again=True), synchronous=True)

    def _draw_weight(self, cause: Cause) -> float:
        name = cause.name if isinstance(cause, system.Event) else "read"
        return self._weights.setdefault(name, self._random.choice(WEIGHTS))


class Pair:
    """A member in the reference and in a program. `history` has the causes of its steps since it started."""

    def __init__(self, members: Members, conversation: Conversation, number: int) -> None:
        self.number = number
        self.sends: list[system.Message] = []
        self.history: list[Cause] = []
        self._members = members
        self._conversation = conversation
        self._state: system.Local = None
        self._told = b""

    @property
    def has_ended(self) -> bool:
        """Whether the member takes no further steps."""
        return not isinstance(self._state, Running)

    def start(self) -> Difference | None:
        """Start the member in both implementations."""
        self.history = []
        line, observation = self._conversation.exchange([self._conversation.encode_init(self.number), OBSERVE])
        self._conversation.check_init_response(line)
        first = system.Step(self._members.initial()[self.number - 1])
        return self._advance_and_compare("init", first, Reached(self._conversation.decode_observation(observation), ()))

    def events(self) -> Iterator[system.Event]:
        """Yield the events of the member."""
        return self._members.events(self.number - 1, self._state)

    def take(self, cause: Cause) -> Difference | None:
        """Take a step in both implementations. A step that sends more messages than a response may contain ends the path."""
        self.history.append(cause)
        if isinstance(cause, system.Event):
            step = self._members.step(self.number - 1, self._state, cause)
        else:
            step = self._members.receive(self.number - 1, self._state, cause)
        assert step is not None
        if len(step.sends) > SENDS_MAX:
            self._state = None
            return None
        return self._advance_and_compare(cause, step, self._step_program(cause))

    def replay(self, history: Sequence[Cause]) -> Difference | None:
        """Replay a history from the start, and return the difference that it leads to. Events not offered are skipped."""
        found = self.start()
        for cause in history:
            if found is not None or self.has_ended:
                break
            if not isinstance(cause, system.Event) or cause in tuple(self.events()):
                found = self.take(cause)
        return found

    def _step_program(self, cause: Cause) -> Outcome:
        line, observation = self._conversation.exchange([encode_call(cause), OBSERVE])
        stepped = self._conversation.decode_step_response(line)
        if stepped.panic is not None:
            return Died(stepped.panic)
        return (
            Reached(self._conversation.decode_observation(observation), tuple(map(convert_sent, stepped.sends)))
            if stepped.enabled
            else None
        )

    def _advance_and_compare(self, cause: Cause | str, step: system.Step, theirs: Outcome) -> Difference | None:
        ours = encode_reference_outcome(self._members, self.number, step)
        before = self._told or None
        self._told = ours.told if isinstance(ours, Reached) else b""
        self._state = step.state
        self.sends = [message for message in step.sends if isinstance(message.body, Message)]
        return find_difference(self.number, before, cause, ours, theirs, tuple(self.history))


def _shrink(pair: Pair, found: Difference) -> Difference:
    """Shrink the history: remove ever smaller parts, as long as the same fields differ."""
    history = tuple(pair.history)
    size = max(1, len(history) // 2)
    while size:
        at = 0
        while at < len(history):
            shorter = history[:at] + history[at + size :]
            again = pair.replay(shorter)
            if again is not None and again.fields == found.fields:
                found = again
                history = tuple(pair.history)
            else:
                at += size
        size //= 2
    return found
