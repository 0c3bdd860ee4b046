"""Adapts a member of the reference etcd (impl/etcd) to the model checker, as one component of the explored cluster.

The explorer needs pure steps on immutable states. So each step restores a `Member` from the exported state, applies one event
or message, and exports the state again. A crash keeps only what was synced to disk. What the member applies and responds is
reported to the client (client.py), which checks it.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Local, Message, Step
from kubeproof.conformance.systems.etcd.model import client, labels
from kubeproof.conformance.systems.etcd.model.client import Answered, Applied, Ask, Asked
from kubeproof.conformance.systems.raft.model.canonical import canonicalize_node, sort_by_receiver
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.impl.etcd.encoding import decode_request
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.requests import InternalRaftRequest
from kubeproof.impl.etcd.state import MemberState
from kubeproof.impl.raft.errors import RaftPanic
from kubeproof.impl.raft.types import NO_LIMIT, Entry, EntryType, MessageType
from kubeproof.impl.raft.types import Message as RaftMessage
from kubeproof.impl.store import StoreError, StorePanic
from kubeproof.impl.store.requests import RangeRequest

CRASHES = "crashes"
DEFRAGMENTS = "defragments"
READ_RETRIES = "read_retries"
HEARTBEATS = "heartbeats"
REPORTS = "reports"
STEP = Event("step")
COMMIT = Event("backend_commit")
CRASH = Event("crash", costs=CRASHES)
DEFRAGMENT = Event("defragment", costs=DEFRAGMENTS)
CAMPAIGN = Event("campaign")
RETRY_READ_INDEX = Event("read_index_again", costs=READ_RETRIES)
HEARTBEAT = Event("heartbeat", costs=HEARTBEATS)
REPORT_SNAPSHOT_FAILURE = Event("snapshot_failed", costs=REPORTS)

NOW_MS = 0
"""No time passes: timeouts are events."""

CANONICAL_SETUP = Setup(members=1)
"""The setup for normalizing a Raft node's state: only what matters without timeouts is kept (raft/model/canonical.py)."""


class Running(NamedTuple):
    """A member between two events.

    `boots` counts its starts; `publishing` is the id of the request that publishes it, 0 once applied.
    """

    member: MemberState
    boots: int = 1
    publishing: int = 0

    @property
    def applied(self) -> int:
        """The index of the last entry applied to the store."""
        return self.member.server.kv.consistent_index

    @property
    def term(self) -> int:
        return self.member.node.raft.term

    @property
    def is_leader(self) -> bool:
        return self.member.server.leadership.leads

    def __str__(self) -> str:
        return f"{self.member.node.raft.state.name} {self.describe_progress()}"

    def describe_progress(self) -> str:
        """Return its term, its indexes and its pending work."""
        server = self.member.server
        raft = self.member.node.raft
        synced = self.member.wal.synced.entries[-1].index
        committed = dict(server.kv.committed.meta).get("consistent_index", 0)
        progress = f"term {raft.term}, log synced to {synced}, applied {self.applied}, committed {committed}"
        pending = f", to do: {', '.join(self.member.phases)}" if self.member.phases else ""
        return f"{progress}, revision {server.kv.revision}{pending}"


class Panicked(NamedTuple):
    """A member that has panicked, or cannot start."""

    reason: str


@dataclass(frozen=True, slots=True)
class MemberComponent:
    """The component of the member `id`. `client` is the number of the client's component.

    - If it is `stepwise`, each phase of Raft's Ready is an event of its own. Otherwise all run immediately.
    - It may campaign up to the term `terms`, and crash if `crashes`.
    - With `forwards`, it accepts writes as a follower.
    - Its messages to member 1 are lost from the term `unheard` on (0: never).
    - After a restart it serves clients once it has published itself, or immediately with `serves_at_once`.
    """

    id: int
    options: MemberOptions
    client: int
    stepwise: bool
    terms: int
    crashes: bool
    forwards: bool
    unheard: int
    serves_at_once: bool

    def events(self, state: Local) -> Iterator[Event]:
        """Yield the member's internal events. Those whose budget is 0 never occur."""
        if not isinstance(state, Running):
            return
        if self.stepwise:
            yield from (STEP, COMMIT)
        if self.crashes:
            yield CRASH
        if state.is_leader:
            yield from (HEARTBEAT, REPORT_SNAPSHOT_FAILURE)
        else:
            yield RETRY_READ_INDEX
            if self.terms:
                yield CAMPAIGN
        yield DEFRAGMENT

    def step(self, state: Local, event: Event) -> Step | None:
        """Apply an event. Returns None if it changes nothing."""
        assert isinstance(state, Running)
        if event == CRASH:
            return self._restart(state)
        if event == CAMPAIGN and state.term >= self.terms:
            return Step(state, beyond="terms")
        member = self.restore_member(state)
        match event:
            case _ if event == COMMIT:
                member.server.kv.backend.commit()
            case _ if event == DEFRAGMENT:
                member.ask(client.DEFRAGMENT, NOW_MS)
            case _ if event == CAMPAIGN:
                member.node.campaign()
            case _ if event == HEARTBEAT:
                member.node.raft.step(RaftMessage(MessageType.MsgBeat))
            case _ if event == RETRY_READ_INDEX:
                member.server.reads.ask_again(NOW_MS)
            case _ if event == REPORT_SNAPSHOT_FAILURE:
                for id_ in member.match():
                    if id_ != self.id:
                        member.report_snapshot(id_, succeeded=False)
        step = self._finish_step(member, state, 1 if event == STEP else 0, event.name)
        return None if step.state == state and not step.sends else step

    def receive(self, state: Local, message: Message) -> Step | None:
        """Apply a client's request or another member's message."""
        if not isinstance(state, Running):
            return None if message.synchronous else Step(state)
        member = self.restore_member(state)
        body = message.body
        if isinstance(body, RaftMessage):
            member.receive(body, NOW_MS)
            return self._finish_step(member, state, 0, labels.RECEIVED)
        assert isinstance(body, Ask)
        accepts_request = self.forwards or state.is_leader or isinstance(body.request, RangeRequest)
        if state.publishing or not accepts_request:
            return None
        id_ = member.ask(body.request, NOW_MS)
        accepted = Message(self.client, Asked(self.id, id_, body.request), synchronous=True)
        step = self._finish_step(member, state, 0, labels.ASKED)
        return step._replace(sends=(accepted, *step.sends))

    def restore_member(self, state: Running) -> Member:
        """Return a mutable member with this state."""
        return Member.restore(self.id, self.options, state.member, NOW_MS, lambda ticks: ticks)

    def _restart(self, state: Running) -> Step:
        """Restart with the synced data only. A step has at most one sync point."""
        crashed = Message(self.client, client.Crashed(self.id), synchronous=True)
        disk = self.restore_member(state).disk()
        try:
            member = Member(self.id, self.options, disk, lambda ticks: ticks, first_id=compute_first_id(self.id, state.boots + 1))
        except (StorePanic, RaftPanic) as panic:
            return Step(Panicked(str(panic)), (crashed,), (labels.CRASHED, labels.PANICKED))
        publishing = 0 if self.serves_at_once else member.server.publish(f"m{self.id}", (), NOW_MS)
        step = self._finish_step(member, state._replace(boots=state.boots + 1, publishing=publishing), 0, labels.CRASHED)
        return step._replace(sends=(crashed, *step.sends))

    def _finish_step(self, member: Member, state: Running, steps: int, label: str) -> Step:
        """Run `steps` phases of the member, or all unless it is stepwise, and return its new state with all that it sends."""
        applied: list[Message] = []
        done = 0
        try:
            while not self.stepwise or done < steps:
                before = member.server.applied_index
                if not member.step(NOW_MS):
                    break
                done += 1
                # If the index has advanced to an entry that is not in the log, a snapshot was applied.
                if before < member.server.applied_index >= member.log.first_index():
                    [entry] = member.log.entries(before + 1, before + 2, NO_LIMIT)
                    applied.append(self._report(Applied(entry.index, _decode_entry(entry))))
        except (StorePanic, RaftPanic) as panic:
            return Step(Panicked(str(panic)), (), (label, labels.PANICKED))
        responses = member.take_answers()
        if state.publishing in [response.id for response in responses]:
            state = state._replace(publishing=0)
        reports = [self._report(_make_response_report(self.id, response.id, response.answer)) for response in responses]
        sends = [Message(message.to - 1, message) for message in sort_by_receiver(self._take_raft_messages(member))]
        exported = member.export(NOW_MS)
        exported = exported._replace(node=canonicalize_node(exported.node, CANONICAL_SETUP))
        step_labels = [label]
        if applied:
            step_labels.append(labels.APPLIED)
        if reports:
            step_labels.append(labels.ANSWERED)
        return Step(state._replace(member=exported), (*applied, *reports, *sends), tuple(step_labels))

    def _take_raft_messages(self, member: Member) -> Iterator[RaftMessage]:
        for message in member.take_messages():
            if isinstance(message, RaftMessage):
                is_lost = message.to == 1 and 0 < self.unheard <= message.term
                if not is_lost:
                    yield message

    def _report(self, body: Applied | Answered) -> Message:
        return Message(self.client, body, synchronous=True)


def compute_first_id(member: int, boot: int) -> int:
    """Return the first id of a member's requests. No two members and no two starts share ids (etcd pkg/idutil)."""
    return (member << 24) + (boot << 16)


def _decode_entry(entry: Entry) -> InternalRaftRequest | None:
    return decode_request(entry.data) if entry.type is EntryType.EntryNormal and entry.data else None


def _make_response_report(member: int, id_: int, response: object) -> Answered:
    return Answered(member, id_, None if isinstance(response, StoreError) else response)  # type: ignore[arg-type]
