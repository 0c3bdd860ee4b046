"""Keeps the messages of one stretch of a Raft trace, and expresses them in the terms of the specification `raft`.

There, an append, a heartbeat or a snapshot is an element with fixed contents. Any other message is a tuple of a relation.
"""

from collections import defaultdict
from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.sent_messages import fingerprint
from kubeproof.conformance.systems.raft.translation.members import Incarnation, NodeState, TracedNode
from kubeproof.conformance.systems.raft.translation.origins import Origin
from kubeproof.conformance.validation.events import NOTHING, Named

PAYLOAD = "payload"
KINDS = {"MsgApp": "append", "MsgHeartbeat": "heartbeat", "MsgSnap": "snapshot"}
"""The messages that are elements, with the word that the names of their symbols and actions have."""
REQUESTS = frozenset({*KINDS, "MsgVote"})
"""These messages may leave before their sender's state is written."""
RESPONSES = frozenset({"MsgAppResp", "MsgVoteResp"})
"""These leave only after the write of the state that they promise."""

Poll = tuple[str, str, int]
"""The responses of one type, to one node, in one term."""


class Departure(NamedTuple):
    """The incarnation that has first sent a message, and the number of its state then."""

    incarnation: Incarnation
    state: int
    message: Message

    @property
    def is_undone(self) -> bool:
        return self.incarnation.survivor is not None and self.incarnation.survivor < self.state


class Sent(NamedTuple):
    """An element of the specification, and its sender with the state that it had."""

    element: str
    sender: str
    state: NodeState


class Traffic:
    """The messages that were sent and received since an origin."""

    def __init__(self, origin: Origin) -> None:
        self._origin = origin
        self._departures: dict[object, Departure] = {}
        self._elements: dict[str, Sent] = {}
        """The latest element with each description."""
        self._count = 0
        self._sent: dict[Poll, dict[str, int]] = defaultdict(dict)
        """The highest index in the positive responses of each node."""
        self._arrived: dict[Poll, dict[str, int]] = defaultdict(dict)

    def send(self, incarnation: Incarnation, message: Message) -> None:
        """Note that an incarnation sends a message in its present state."""
        key = _identify(message)
        earlier = self._departures.get(key)
        if earlier is None or earlier.is_undone:
            self._departures[key] = Departure(incarnation, len(incarnation.history), message)
        _note_response(self._sent, message)

    def receive(self, message: Message) -> None:
        """Note that a message has arrived, which tells how far its sender had come."""
        _note_response(self._arrived, message)
        departure = self._departures.get(_identify(message))
        if departure is None:
            return
        incarnation = departure.incarnation
        if message.type in RESPONSES:
            incarnation.promised = max(incarnation.promised, departure.state)
        elif message.type in REQUESTS:
            incarnation.exposed = max(incarnation.exposed, departure.state)

    def is_undone_request(self, message: Message) -> bool:
        """Return whether a request was sent only in a state that a crash has lost."""
        departure = self._departures.get(_identify(message)) if message.type in REQUESTS else None
        return departure is not None and departure.is_undone

    def is_replaced_snapshot(self, message: Message) -> bool:
        """Return whether a snapshot is later than the one that the library has handed out. etcd's server replaces it so."""
        departure = self._departures.get(_identify(message)) if message.type == "MsgSnap" else None
        if departure is None or self.get_sent(message) is not None:
            return False
        return self.find_last_index(departure.message) < self.find_last_index(message)

    def has_arrived(self, poll: Poll, index: int, node: str) -> bool:
        """Return whether a positive response of a node for at least this index has arrived."""
        return self._arrived[poll].get(node, -1) >= index

    def is_under_way(self, poll: Poll, index: int, node: str) -> bool:
        """Return whether a node has sent such a response, and it has not arrived."""
        return self._sent[poll].get(node, -1) >= index and not self.has_arrived(poll, index, node)

    def rank_support(self, poll: Poll, index: int, node: str) -> tuple[bool, bool, str]:
        """Return a key that sorts first the nodes whose response for an index has arrived, then those that have sent one."""
        return not self.has_arrived(poll, index, node), self._sent[poll].get(node, -1) < index, node

    def find_last_index(self, message: Message) -> int:
        """Return the index of the last entry of an append or a snapshot."""
        if message.snapshot is not None:
            return self._origin.clamp(message.snapshot.index)
        return self._origin.clamp(message.index + (message.entry_count or len(message.entries)))

    def describe(self, message: Message) -> str | None:
        """Return the contents of a message in words, or None if it is no element of the specification."""
        origin = self._origin
        term = message.term
        commit = origin.clamp(message.commit)
        if term < origin.term:
            return None
        if message.type == "MsgApp":
            previous, previous_term = self._find_previous(message)
            last = self.find_last_index(message)
            if origin.leader and (term, last, commit) == (origin.term, origin.base, origin.base):
                return "MsgApp(before the trace)"
            return (
                f"MsgApp(term {term}, to {message.to}, after {previous} of term {previous_term}, up to {last}, commit {commit})"
            )
        if message.type == "MsgSnap":
            return f"MsgSnap(term {term}, up to {self.find_last_index(message)})"
        if message.type == "MsgHeartbeat" and commit > origin.base:
            return f"MsgHeartbeat(term {term}, to {message.to}, commit {commit})"
        return None

    def _find_previous(self, append: Message) -> tuple[int, int]:
        if append.index <= self._origin.base:
            return self._origin.base, self._origin.term_0
        return append.index, max(append.log_term, self._origin.term_0)

    def get_sent(self, message: Message) -> Sent | None:
        """Return the latest element that has the contents of a message, if one was sent."""
        return self._elements.get(self.describe(message) or "")

    def add_element(self, sender: TracedNode, message: Message) -> str | None:
        """Return a new element for a message, or None if its sender has already sent it in the same state."""
        description = self.describe(message) or ""
        earlier = self._elements.get(description)
        if earlier is not None and earlier.sender == sender.id and earlier.state == sender.state:
            return None
        self._count += 1
        # The justification of the commit index is a part of the element, and may have changed.
        element = description if earlier is None else f"{description} #{self._count}"
        self._elements[description] = Sent(element, sender.id, sender.state)
        return element

    def list_contents(self, sender: NodeState, message: Message) -> Named:
        """Return the values of an element's functions. The trace only counts entries, so they are those of the sender's log."""
        by, at = sender.justification
        common = {"term": message.term, "by": by, "at": at}
        commit = self._origin.clamp(message.commit)
        if message.type == "MsgHeartbeat":
            return {**common, "to": message.to, "commit": commit}
        last = self.find_last_index(message)
        previous, previous_term = self._find_previous(message)
        first = previous + 1 if message.type == "MsgApp" else self._origin.base
        terms = {index: sender.log.get_term(index) for index in range(first, min(last, sender.log.last) + 1)}
        values = dict.fromkeys(terms, PAYLOAD)
        if message.type == "MsgSnap":
            return {**common, "index": last, "entry": {last: message.term} | terms, "value": values}
        bounds = {"previous": previous, "previous_term": previous_term, "last": last, "commit": commit}
        return {**common, **bounds, "entry": terms, "value": values}

    def express_sent(self, message: Message) -> Named:
        """Return the part of the specification's state which says that a message was sent, if it has one."""
        origin = self._origin
        sender = message.from_
        term = message.term
        if message.reject or term < origin.term:
            return NOTHING
        if message.type == "MsgVote" and term > origin.open_term:
            index, entry_term = origin.clamp_entry(message.index, message.log_term)
            return {"vote_requested": {sender: {term: {index: {entry_term: True}}}}}
        if message.type == "MsgVoteResp" and term > origin.open_term:
            return {"vote_granted": {sender: {term: {message.to: True}}}}
        if message.type == "MsgAppResp" and message.index > origin.base:
            return {"acked": {sender: {term: {message.index: True}}}}
        if description := self.describe(message):
            sent = self._elements.get(description)
            return {f"{KINDS[message.type]}_sent": {sent.element if sent else description: True}}
        return NOTHING


def _identify(message: Message) -> object:
    """Return what a message has both when it is sent and when it is received."""
    return (message.from_, message.to, message.term) if message.type == "MsgSnap" else fingerprint(message)


def _note_response(polls: dict[Poll, dict[str, int]], message: Message) -> None:
    if message.type in RESPONSES and not message.reject:
        indexes = polls[message.type, message.to, message.term]
        indexes[message.from_] = max(message.index, indexes.get(message.from_, 0))
