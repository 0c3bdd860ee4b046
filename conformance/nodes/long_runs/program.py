"""Runs a member in a process of its own, which speaks the node protocol.

Most steps, such as ticks and heartbeats, change nothing that a member reports. So a response is decoded only when it is new.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import lru_cache

import msgspec

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.child import RESPONSE_TIMEOUT_S
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.long_runs.features import MEMBERS_MAX
from kubeproof.conformance.nodes.long_runs.members import Delivery, Library, Membership, Outcome, View
from kubeproof.conformance.nodes.node import Event, Panic
from kubeproof.conformance.nodes.translation import convert_observation, encode_event_call


class _Situation(protocol.Situation):
    """A long run offers more events than a search could try. They seldom change, so each list is decoded only once."""

    events: msgspec.Raw = msgspec.Raw(b"null")  # type: ignore[assignment]


class _Offer(msgspec.Struct):
    """The events of a response to `observe`."""

    events: tuple[protocol.Event, ...] | None = None


class _Message(protocol.Message):
    """The body of a message is only passed on, so it is not decoded."""

    body: msgspec.Raw = msgspec.Raw(b"null")


class _Stepped(protocol.Stepped):
    """A long log can take any number of messages."""

    sends: protocol.OrNull[tuple[_Message, ...]] = ()


_encode = msgspec.json.Encoder().encode
_encode_event = lru_cache(maxsize=4096)(encode_event_call)


@contextmanager
def start_programs(command: str) -> Iterator[Library]:
    """Start a process for each member, and end them after the block. Raises InvalidInput."""
    with ExitStack() as processes:
        members = []
        for _ in range(MEMBERS_MAX):
            conversation = Conversation(command, MEMBERS_MAX, {}, RESPONSE_TIMEOUT_S)
            processes.callback(conversation.end)
            members.append(ProgramMember(conversation))
        greeting = conversation.greeting
        yield Library(greeting.name, greeting.library, greeting.election_ticks or 0, greeting.options, greeting.events, members)


def _encode_step(cause: Event | Delivery) -> bytes:
    if isinstance(cause, Event):
        return _encode_event(cause)
    return _encode(protocol.Step(sender=cause.sender, message=cause.message))


class ProgramMember:
    """One process. Every error of the program is InvalidInput."""

    def __init__(self, conversation: Conversation) -> None:
        self._conversation = conversation
        self._members = MEMBERS_MAX
        self._views: dict[bytes, View] = {}
        self._responses: dict[bytes, protocol.Stepped] = {}
        self._offers: dict[bytes, tuple[Event, ...]] = {}

    def start(self, number: int, members: int, options: Mapping[str, protocol.Option]) -> View:
        self._members = members
        self._views.clear()
        self._responses.clear()
        begun, observation = self._conversation.exchange([_encode(protocol.Init(number, members, dict(options))), OBSERVE])
        self._conversation.check_init_response(begun)
        return self._read_view(observation)

    def step(self, causes: Sequence[Event | Delivery]) -> Iterator[Outcome]:
        lines = self._conversation.exchange([line for cause in causes for line in (_encode_step(cause), OBSERVE)])
        return map(self._read_outcome, lines[::2], lines[1::2])

    def _read_outcome(self, line: bytes, observation: bytes) -> Outcome:
        stepped = self._responses.get(line)
        if stepped is None:
            stepped = self._responses[line] = self._conversation.decode(line, _Stepped, "step")
        if stepped.panic is not None:
            raise Panic(stepped.panic)
        return self._views.get(observation) or self._read_view(observation), stepped.sends, stepped.results

    def _read_view(self, line: bytes) -> View:
        told = self._conversation.decode(line, _Situation, "observe")
        self._conversation.check_observation(told, "observe")
        membership = Membership(frozenset(told.voters), frozenset(told.outgoing), frozenset(told.learners))
        if max(membership.everyone, default=0) > self._members:
            raise self._conversation.build_error(f"reports {membership}: expected numbers up to {self._members}")
        events = self._offers.get(bytes(told.events)) or self._read_events(bytes(told.events), line)
        view = self._views[line] = View(convert_observation(told), membership, told.applied, events, told.digest, told.waiting)
        return view

    def _read_events(self, text: bytes, line: bytes) -> tuple[Event, ...]:
        offered = self._conversation.decode(line, _Offer, "observe").events or ()
        events = self._offers[text] = tuple([Event(event.name, event.argument) for event in offered])
        return events
