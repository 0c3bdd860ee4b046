"""Encodes the states, events and messages of impl/raft in the JSON of the node protocol.

`kubeproof compare` checks that another Raft program takes the same steps as the reference. To compare whole states, both must
use the same encoding, which this module defines.

States and messages are objects with the field names of impl/raft/state.py, types.py and systems/raft/model/state.py. Zero and
empty values are omitted. Enumerations are written as their names, and bytes as text with one character per byte. Membership
changes are written as in etcd-io/raft's datadriven files: `v1 l2 r3`.
"""

from collections.abc import Iterable, Iterator, Mapping
from enum import Enum
from typing import Any

from msgspec import json

from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.node import Event, Sent
from kubeproof.conformance.systems.raft.model.changes import LEAVE
from kubeproof.conformance.systems.raft.model.client import READ, Ask, Served
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft import ConfState
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeSingle, ConfChangeV2, conf_changes_to_string
from kubeproof.impl.raft.types import Entry, EntryType, Message, MessageType, Snapshot, StateType

SERVED = "served"
"""The response to a read. As the client is no member, it is encoded as a message of the member to itself."""

ROLES: Mapping[StateType, Any] = {
    StateType.StateFollower: "follower",
    StateType.StatePreCandidate: "pre_candidate",
    StateType.StateCandidate: "candidate",
    StateType.StateLeader: "leader",
}
_PLAIN = frozenset([int, bool, str])


def convert_to_json(value: object) -> Any:
    """Convert a value of impl/raft to JSON."""
    if type(value) in _PLAIN:  # Most values are, and replays convert millions.
        return value
    if isinstance(value, Enum):
        return value.name if value else ""
    if isinstance(value, bytes):
        return value.decode("latin-1")
    if isinstance(value, frozenset):
        return sorted(value)
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        named = zip(value._fields, value, strict=True)
        return {name.rstrip("_"): converted for name, item in named if item and (converted := convert_to_json(item))}
    return [convert_to_json(item) for item in value] if isinstance(value, tuple) else value


# ---- a member


def encode_observation(state: Running, events: Iterable[system.Event]) -> bytes:
    """Encode a member's response to `observe`."""
    offered = tuple([protocol.Event(event.name, convert_argument(event.argument)) for event in events])
    raft = state.node.raft
    return protocol.encode_canonically(
        protocol.Situation(
            role=ROLES[state.role],
            term=state.term,
            log=tuple([protocol.Entry(entry.index, entry.term, entry.data.decode("latin-1")) for entry in state.log]),
            commit_index=state.commit,
            voted_for=raft.vote,
            leader=raft.lead,
            progress=_convert_progress(state),
            events=offered,
            state=convert_to_json(state),
        )
    )


def _convert_progress(state: Running) -> tuple[protocol.Progress, ...]:
    others = [(member, known) for member, known in state.node.raft.tracker.progress if member != state.id]
    return tuple([protocol.Progress(member, known.match, known.next) for member, known in others]) if state.leads else ()


# ---- events


def convert_event(cause: system.Event | system.Message) -> Event:
    """Convert an event of a member, or a client's read request."""
    if isinstance(cause, system.Event):
        return Event(cause.name, convert_argument(cause.argument))
    assert isinstance(cause.body, Ask)
    return Event(READ, cause.body.read)


def convert_argument(argument: object) -> int | str | None:
    """Convert an event's argument."""
    match argument:
        case ConfChange(type_, member):
            return conf_changes_to_string([ConfChangeSingle(type_, member)])
        case ConfChangeV2():
            return "leave" if argument == LEAVE else conf_changes_to_string(argument.changes)
        case (member, bool(succeeded)):
            return f"{member} {'succeeded' if succeeded else 'failed'}"
    assert argument is None or isinstance(argument, int | str)
    return argument


# ---- messages


def convert_sends(number: int, sends: tuple[system.Message, ...]) -> tuple[Sent, ...]:
    """Convert a member's messages to others, and the reads that it serves. Applied entries are part of its state."""
    return tuple([sent for message in sends for sent in _convert_send(number, message.body)])


def _convert_send(number: int, body: object) -> Iterator[Sent]:
    if isinstance(body, Message):
        acknowledges = body.index if body.type is MessageType.MsgAppResp and not body.reject else None
        yield Sent(body.to, body.type.name, encode_message(body), body.term, acknowledges)
    if isinstance(body, Served):
        text = protocol.encode_canonically({"read": str(body.read), "index": body.index}).decode()
        yield Sent(number, SERVED, text, 0)


def encode_message(message: Message) -> str:
    """Encode the body of a message."""
    return protocol.encode_canonically(convert_to_json(message)).decode()


def decode_message(body: str) -> Message:
    """Decode the body of a message. Messages of the storage threads, which contain responses, are never sent."""
    raw = json.decode(body)
    fields: dict[str, Any] = {("from_" if name == "from" else name): value for name, value in raw.items()}
    fields["type"] = MessageType[fields["type"]]
    fields["entries"] = tuple([_decode_entry(entry) for entry in fields.get("entries", ())])
    fields["context"] = fields.get("context", "").encode("latin-1")
    if "snapshot" in fields:
        fields["snapshot"] = _decode_snapshot(fields["snapshot"])
    return Message(**fields)


def _decode_entry(raw: Mapping[str, Any]) -> Entry:
    type_ = EntryType[raw.get("type", "EntryNormal")]
    return Entry(raw.get("term", 0), raw.get("index", 0), type_, raw.get("data", "").encode("latin-1"))


def _decode_snapshot(raw: Mapping[str, Any]) -> Snapshot:
    membership: dict[str, Any] = {
        name: value if isinstance(value, bool) else tuple(value) for name, value in raw.get("conf_state", {}).items()
    }
    data = raw.get("data", "").encode("latin-1")
    return Snapshot(raw.get("index", 0), raw.get("term", 0), ConfState(**membership), data)
