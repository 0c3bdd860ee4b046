"""Compares the outcome of one step of a third-party Raft program with that of the reference.

An outcome is the observed state and the sent messages, or a panic, or "not enabled". Both sides are encoded as in the node
protocol. If they differ, a `Difference` records the state before, the event, both outcomes and the paths of the differing
fields. All methods of `kubeproof compare` report in this form.
"""

from typing import Any, NamedTuple

from msgspec import json

from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.encoding import convert_event, convert_sends, encode_observation
from kubeproof.conformance.nodes.node import Sent
from kubeproof.conformance.nodes.translation import encode_delivery_call, encode_event_call
from kubeproof.conformance.systems.raft.model.client import Ask
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.state import Panicked, Running
from kubeproof.impl.raft.types import Message

Cause = system.Event | system.Message
"""The cause of a member's step: an event, a message of another member, or a client's read request."""


PANIC = "panic"
ENABLED = "enabled"


class Reached(NamedTuple):
    """The observation after a step, and the messages that it sends."""

    told: bytes
    sends: tuple[Sent, ...]


class Died(NamedTuple):
    """The message of a panic."""

    panic: str


Outcome = Reached | Died | None
"""None if the event is not enabled."""


class Difference(NamedTuple):
    """An outcome that differs from the reference's, with its cause and the node's state before the step.

    `fields` are the fields that differ, without positions in lists. `history` has the causes of all steps of a fresh node, if
    known.
    """

    number: int
    state: Any
    event: Any
    ours: Any
    theirs: Any
    fields: tuple[str, ...]
    history: tuple[Any, ...] = ()


def encode_reference_outcome(members: Members, number: int, step: system.Step) -> Outcome:
    """Return the outcome of a step of the reference."""
    if isinstance(step.state, Panicked):
        return Died(step.state.reason)
    assert isinstance(step.state, Running)
    return Reached(encode_observation(step.state, members.events(number - 1, step.state)), convert_sends(number, step.sends))


def encode_call(cause: Cause) -> bytes:
    """Encode the call that takes the same step in a program."""
    if isinstance(cause, system.Event) or isinstance(cause.body, Ask):
        return encode_event_call(convert_event(cause))
    return encode_delivery_call(*convert_delivery(cause))


def convert_delivery(cause: system.Message) -> tuple[int, Sent]:
    """Return the sender of a message, and the message."""
    assert isinstance(cause.body, Message)
    [message] = convert_sends(0, (cause,))
    return cause.body.from_, message


def find_difference(
    number: int, before: bytes | None, cause: Cause | str, ours: Outcome, theirs: Outcome, history: tuple[Cause, ...] = ()
) -> Difference | None:
    """Return the difference between two outcomes, if there is one."""
    if ours == theirs:
        return None
    one = _convert_outcome(ours)
    other = _convert_outcome(theirs)
    state = None if before is None else json.decode(before)
    if type(ours) is type(theirs):
        fields = _find_differing_fields(one, other)
    else:  # One side has panicked or is not enabled, so comparing states would only add noise.
        fields = {PANIC, ENABLED} & {*one, *other}
    return Difference(
        number, state, describe_cause(cause), one, other, tuple(sorted(fields)), tuple(map(describe_cause, history))
    )


def describe_cause(cause: Cause | str) -> Any:
    """Return a cause as JSON."""
    if isinstance(cause, str):
        return {"name": cause}
    call = json.decode(encode_call(cause))
    return call.get("event") or call["message"]


def _convert_outcome(outcome: Outcome) -> Any:
    match outcome:
        case Reached(situation, sends):
            return {"sends": [_convert_message(sent) for sent in sends], **json.decode(situation)}
        case Died(words):
            return {PANIC: words}
    return {ENABLED: False}


def _convert_message(message: Sent) -> Any:
    return json.decode(encode_delivery_call(0, message))["message"]


def _find_differing_fields(ours: Any, theirs: Any, path: str = "") -> set[str]:
    """Return the fields that differ, each as the path of names that leads to it."""
    if ours == theirs:
        return set()
    if isinstance(ours, dict) and isinstance(theirs, dict):
        inner = [(name, ours.get(name), theirs.get(name)) for name in {*ours, *theirs}]
        return set().union(
            *[_find_differing_fields(one, other, f"{path}.{name}" if path else name) for name, one, other in inner]
        )
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        return set().union(*[_find_differing_fields(one, other, path) for one, other in zip(ours, theirs, strict=True)])
    return {path}
