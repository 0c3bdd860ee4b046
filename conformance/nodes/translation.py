"""Converts between the JSON types of the node protocol (protocol.py) and the adapter interface (node.py).

The explorer needs hashable values, whereas a third-party program may put any JSON into a message. So on the explorer's side a
message body is canonical JSON text, which is embedded unchanged when the message is delivered.
"""

from functools import lru_cache

from msgspec import Raw, json

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.node import Entry, Event, Observed, Progress, Role, Sent

_situations = json.Decoder(protocol.Situation)


@lru_cache(maxsize=4096)
def decode_situation(response: bytes) -> protocol.Situation:
    """Decode a response to `observe`."""
    return _situations.decode(response)


def convert_observation(observation: protocol.Observation) -> Observed:
    """Convert an observation."""
    return Observed(
        Role(observation.role),
        observation.term,
        tuple([Entry(entry.index, entry.term, entry.data) for entry in observation.log]),
        observation.commit_index,
        observation.voted_for,
        observation.leader,
        tuple([Progress(peer.node, peer.match_index, peer.next_index) for peer in observation.progress]),
    )


def convert_sent(message: protocol.Message) -> Sent:
    """Convert a message that a node has sent."""
    return Sent(message.to, message.type, protocol.encode_canonically(message.body).decode(), message.term, message.acknowledges)


def encode_event_call(event: Event) -> bytes:
    """Encode the call for an event."""
    argument = event.argument
    assert argument is None or isinstance(argument, int | str)
    return protocol.encode_canonically(protocol.Step(event=protocol.Event(event.name, argument)))


def encode_delivery_call(sender: int, message: Sent) -> bytes:
    """Encode the call for a message."""
    assert isinstance(message.body, str)
    body = None if message.body == "null" else Raw(message.body.encode())
    delivered = protocol.Message(message.to, message.type, body, message.term, message.acknowledges)
    return protocol.encode_canonically(protocol.Step(sender=sender, message=delivered))
