"""Checks the reads of a run. The state machine is the log itself, so a read is linearizable if its index is recent enough."""

from collections.abc import Mapping
from typing import NamedTuple

from msgspec import Raw, json

from kubeproof.conformance.nodes.long_runs.members import READ, Membership, View, is_command
from kubeproof.conformance.nodes.long_runs.properties import Failed, Failure, Record
from kubeproof.conformance.nodes.long_runs.steps import Step, name_members
from kubeproof.conformance.nodes.node import Role
from kubeproof.conformance.nodes.protocol import Message
from kubeproof.conformance.run.results.result import InvalidInput

SOLE_VOTER = "a sole voter serves it before it has committed in its term"
NON_VOTERS_COUNT = "non-voters make up for the missing voters"
OLD_RESPONSES = "responses that were sent before the read confirm it"


class _Read(NamedTuple):
    member: int
    label: int
    index_min: int


class Reads:
    """The reads of one run. `served` and `refused` have the labels of those with a response. Labels also tell the time."""

    def __init__(self, record: Record, *, by_lease: bool) -> None:
        self.served: set[int] = set()
        self.refused: set[object] = set()
        self._record = record
        self._by_lease = by_lease
        self._reads: dict[str, _Read] = {}
        self._last_command = 0
        """The highest index of an applied command, whose client may have got its response."""
        self._delivered: dict[int, int] = {}
        self._sent: dict[int, int] = {}
        """When a message of each member was last delivered, and when its newest delivered one was sent."""
        self._led: dict[tuple[int, Membership], int] = {}
        """When each leader last took a step under a membership."""
        self._unsettled = -1
        """When a sole voter last took a step as a leader that had committed nothing in its term."""
        self._term = 0
        self._deposed = -1
        """The highest term that has had a leader, and when a leader of a lower one last took a step."""

    def note(self, step: Step) -> None:
        """Follow a step."""
        view = step.after
        if packet := step.packet:
            self._delivered[packet.sender] = step.label
            if packet.origin > self._sent.get(packet.sender, -1):
                self._sent[packet.sender] = packet.origin
        elif step.event and step.event.name == READ:
            self._reads[str(step.label)] = _Read(step.member, step.label, self._last_command)
        self._note_leader(step, view)
        if view is step.before:
            return
        self._note_leader(step, step.before)
        if view.applied > max(step.before.applied, self._last_command):
            commands = [entry.index for entry in view.state.log if entry.index <= view.applied and is_command(entry.data)]
            self._last_command = max([self._last_command, *commands])

    def _note_leader(self, step: Step, view: View) -> None:
        if view.state.role is Role.LEADER:
            self._led[step.member, view.membership] = step.label
            self._term = max(self._term, view.state.term)
            if view.state.term < self._term:
                self._deposed = step.label
            if len(view.membership.voters) == 1 and not view.has_entry(view.state.commit_index, view.state.term):
                self._unsettled = step.label

    def check(self, step: Step, response: Message) -> None:
        """Check the response to a read. Raises Failed, and InvalidInput if it is malformed."""
        number = step.member
        told = json.decode(response.body) if isinstance(response.body, Raw) else response.body
        body = told if isinstance(told, dict) else {}
        read = self._reads.get(str(body.get("read")))
        index = body.get("index")
        if read is None or not isinstance(index, int):
            raise InvalidInput("node", None, f"expected `read` and `index` in the body of `{response.type}`, got {told}")
        self._record.checked["read_served_where_asked"] += 1
        if number != read.member:
            raise Failed("read_served_where_asked", step.name_cause(), f"member {number} serves a read of member {read.member}")
        self.served.add(read.label)
        if not self._by_lease:
            self._check_quorum(step, read)
        elif self._deposed >= read.label:
            return  # The clocks of a storm keep no lease, so a deposed leader may have confirmed the read.
        self._record.checked["reads_are_linearizable"] += 1
        if index < read.index_min:
            message = f"member {number} serves a read at index {index}, but entry {read.index_min} was applied before it began"
            self._record.note(Failure("reads_are_linearizable", self._explain_stale_read(read), message), step.label)

    def _check_quorum(self, step: Step, read: _Read) -> None:
        self._record.checked["read_quorum"] += 1
        if cause := self._explain_lacking_quorum(read, self._delivered):
            heard = name_members(peer for peer, label in self._delivered.items() if label >= read.label)
            message = f"member {step.member} serves a read, although messages have arrived from {heard} since it began"
            self._record.note(Failure("read_quorum", cause, message), step.label)

    def _explain_stale_read(self, read: _Read) -> str:
        if self._unsettled >= read.label:
            return SOLE_VOTER
        if self._by_lease:
            return "the latest leader confirms it by its lease"
        if cause := self._explain_lacking_quorum(read, self._delivered):
            return cause
        return OLD_RESPONSES if self._explain_lacking_quorum(read, self._sent) else ""

    def _explain_lacking_quorum(self, read: _Read, times: Mapping[int, int]) -> str | None:
        """Return None if a leader and the members with a time after the start of a read are a quorum, and else the cause."""
        heard = {peer for peer, label in times.items() if label >= read.label}
        groups = [({leader, *heard}, membership) for (leader, membership), label in self._led.items() if label >= read.label]
        if any(membership.is_quorum(group) for group, membership in groups):
            return None
        if any(group - membership.electorate and 2 * len(group) > len(membership.voters) for group, membership in groups):
            return NON_VOTERS_COUNT
        return "too few members"
