"""Runs a member of kubeproof's own Raft in this process.

It is the application of the explored model (systems/raft/model/process.py), whose state is here neither exported nor restored.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, replace
from typing import Any

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.encoding import ROLES
from kubeproof.conformance.nodes.long_runs.features import MEMBERS_MAX
from kubeproof.conformance.nodes.long_runs.members import (
    LONG_RUN,
    READ,
    SERVED,
    TICK,
    Delivery,
    Library,
    Membership,
    Outcome,
    View,
)
from kubeproof.conformance.nodes.node import Entry, Event, Observed, Panic, Progress, Role
from kubeproof.conformance.nodes.programs import ETCD
from kubeproof.conformance.nodes.reference import list_reference_options
from kubeproof.conformance.systems.raft.model import member as model
from kubeproof.conformance.systems.raft.model.changes import LEAVE
from kubeproof.conformance.systems.raft.model.client import Served
from kubeproof.conformance.systems.raft.model.process import ELECTION_TICK, Process
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.impl.raft import Config, ReadState
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeTransition, ConfChangeV2, conf_changes_from_string
from kubeproof.impl.raft.config import Tracer
from kubeproof.impl.raft.errors import ErrProposalDropped, ErrStepPeerNotFound
from kubeproof.impl.raft.storage import StorageState
from kubeproof.impl.raft.tracker import StateSnapshot
from kubeproof.impl.raft.types import EMPTY_HARD_STATE, Message, MessageType, Snapshot, StateType
from kubeproof.impl.raft.types import Entry as RaftEntry

NAME = "impl/raft"
_LIMITS = {"uncommitted_bytes": "max_uncommitted_entries_size", "window_bytes": "max_inflight_bytes"}
"""The options that only long runs have, with their fields in a Config."""
_SETTINGS = frozenset(field.name for field in fields(Setup))
_ROLES = {state: Role(name) for state, name in ROLES.items()}
_PURPOSES: Mapping[tuple[MessageType, bool], protocol.Purpose] = {
    (MessageType.MsgVote, False): "vote_request",
    (MessageType.MsgVoteResp, False): "vote_granted",
    (MessageType.MsgVoteResp, True): "vote_refused",
    (MessageType.MsgPreVote, False): "pre_vote_request",
    (MessageType.MsgPreVoteResp, False): "pre_vote_granted",
    (MessageType.MsgPreVoteResp, True): "pre_vote_refused",
    (MessageType.MsgSnap, False): "snapshot",
    (MessageType.MsgTimeoutNow, False): "timeout_now",
}
"""The purpose of a message, by its type and whether it is a rejection."""


def create_reference() -> Library:
    """Return kubeproof's own Raft, which has the flaws of etcd-io/raft. Each documented bug is an option."""
    options = {**list_reference_options(), **dict.fromkeys(_LIMITS, 0), LONG_RUN: False}
    return Library(
        NAME, ETCD.name, ELECTION_TICK, options, (*model.EFFECTS, READ, TICK), [ReferenceMember() for _ in range(MEMBERS_MAX)]
    )


class _LimitedProcess(Process):
    """A process with further fields in its Config, which keeps the index at which each read was confirmed."""

    def __init__(self, setup: Setup, member: int, limits: Mapping[str, Any]) -> None:
        self._limits = limits
        self.read_indexes: dict[bytes, int] = {}
        super().__init__(setup, member, pre_vote=setup.pre_vote, watch=None)

    def _build_config(self, trace: Tracer | None) -> Config:
        return replace(super()._build_config(trace), **self._limits)

    def _confirm(self, reads: Iterable[ReadState]) -> None:
        confirmed = [*reads]
        self.read_indexes |= {read.request_ctx: read.index for read in confirmed}
        super()._confirm(confirmed)

    def take_sent(self) -> list[object]:
        """Return what was sent since the last call."""
        bodies: list[object] = [message.body for message in self._sent]
        self._sent.clear()
        return bodies


class ReferenceMember:
    """One member."""

    _process: _LimitedProcess

    def start(self, number: int, members: int, options: Mapping[str, protocol.Option]) -> View:
        settings: dict[str, Any] = {name: value for name, value in options.items() if name in _SETTINGS}
        bugs = [name for name, value in options.items() if value and name not in (*_SETTINGS, *_LIMITS, LONG_RUN)]
        if settings.get("lease_based_reads"):
            settings["check_quorum"] = True  # The library has no lease without it.
        settings["client"] = True
        setup = Setup(members, **settings, bugs=bugs)
        limits = {field: int(options.get(name, 0)) for name, field in _LIMITS.items()}
        if limits["max_inflight_bytes"]:  # A window must have room for one message.
            limits["max_inflight_bytes"] = max(limits["max_inflight_bytes"], setup.max_size_per_msg)
        self._process = _LimitedProcess(setup, number, limits)
        self._seen: tuple[object, ...] = ()
        empty = StorageState(EMPTY_HARD_STATE, Snapshot(conf_state=setup.conf_state), (RaftEntry(0, 0),))
        return self._step(lambda: self._process.start(empty))[0]

    def step(self, causes: Sequence[Event | Delivery]) -> Iterator[Outcome]:
        return (self.take(cause) if isinstance(cause, Event) else self.receive(cause.message) for cause in causes)

    def take(self, event: Event) -> Outcome:
        """Take an event."""
        return self._step(lambda: self._cause(event.name, event.argument))

    def receive(self, message: protocol.Message) -> Outcome:
        """Take a message."""
        return self._step(lambda: self._process.node.step(message.body))

    def _step(self, effect: Callable[[], object]) -> Outcome:
        process = self._process
        try:
            with suppress(ErrProposalDropped, ErrStepPeerNotFound):
                effect()
            process.settle()
            view = self._observe()  # It reads the log, which a bug may have corrupted.
        except model.FATAL as panic:
            raise Panic(str(panic)) from None
        sends = []
        for body in process.take_sent():
            if isinstance(body, Message):
                sends.append(_convert_message(body))
            elif isinstance(body, Served):
                index = min(body.index, process.read_indexes.get(b"%d" % body.read, body.index))
                sends.append(protocol.Message(process.id, SERVED, {"read": str(body.read), "index": index}))
        return view, sends, ()

    def _cause(self, name: str, argument: Any) -> None:
        process = self._process
        if name == TICK:
            process.node.raft.randomized_election_timeout = argument
            process.node.tick()
        elif name == READ:
            process.read(argument)
        elif name == model.PROPOSE:
            process.node.propose(b"p%d" % argument)
        elif name == model.RESTART:
            process.start(model.recover_storage(process.setup, process.storage.export()))
        elif name == model.CHANGE:
            model.EFFECTS[name](process, _parse_change(process.setup, argument))
        elif name == model.REPORT_SNAPSHOT:
            number, outcome = argument.split()
            model.EFFECTS[name](process, (int(number), outcome == "succeeded"))
        else:
            model.EFFECTS[name](process, argument)

    def _observe(self) -> View:
        """Return the view, which is built only if something in it has changed."""
        process = self._process
        raft = process.node.raft
        log = raft.log
        progress = []
        if raft.state is StateType.StateLeader:
            progress = [(number, peer.match, peer.next, peer.state) for number, peer in raft.tracker.progress.items()]
        work = len(process.writes), len(process.answers), len(process.applies), process.ready is None
        indexes = log.first_index(), log.last_entry_id(), log.committed, log.applied, process.applied, log.unstable.offset
        is_in_lease = raft.election_elapsed < ELECTION_TICK
        seen = raft.state, raft.term, raft.vote, raft.lead, raft.lead_transferee, is_in_lease, raft.tracker.config
        seen_all = seen, indexes, work, progress
        if seen_all != self._seen:
            self._seen = seen_all
            self._view = self._build_view()
        return self._view

    def _build_view(self) -> View:
        process = self._process
        raft = process.node.raft
        config = raft.tracker.config
        membership = Membership(
            frozenset(config.voters.incoming), frozenset(config.voters.outgoing), frozenset(config.learners or ())
        )
        progress: tuple[Progress, ...] = ()
        if raft.state is StateType.StateLeader:
            peers = raft.tracker.progress.items()
            progress = tuple([Progress(number, peer.match, peer.next) for number, peer in peers if number != process.id])
        first = raft.log.first_index() - 1
        entries = [Entry(entry.index, entry.term, entry.data.decode("latin-1")) for entry in raft.log.entries(first + 1)]
        log = Entry(first, raft.log.term(first)), *entries
        state = Observed(_ROLES[raft.state], raft.term, log, raft.log.committed, raft.vote, raft.lead, progress)
        return View(state, membership, process.applied, tuple(_generate_events(process, membership)))


def _convert_message(message: Message) -> protocol.Message:
    purpose = _PURPOSES.get((message.type, message.reject))
    acknowledges = message.index if message.type is MessageType.MsgAppResp and not message.reject else None
    return protocol.Message(message.to, message.type.name, message, message.term, acknowledges, purpose=purpose)


def _generate_events(process: Process, membership: Membership) -> Iterator[Event]:
    raft = process.node.raft
    setup = process.setup
    yield Event(model.RESTART)
    work = {model.WRITTEN: process.ready, model.WRITE: process.writes, model.ANSWER: process.answers}
    yield from (Event(name) for name, pending in (work | {model.APPLY: process.applies}).items() if pending)
    is_stored = process.applied < raft.log.unstable.offset and not raft.log.unstable.snapshot
    if is_stored and process.storage.snapshot().index < raft.log.applied:
        yield Event(model.COMPACT)
    if raft.state is StateType.StateLeader:
        yield from _generate_leader_events(process, membership)
        return
    is_in_lease = setup.check_quorum and raft.lead and raft.election_elapsed < ELECTION_TICK
    yield Event(model.LEASE_ENDS if is_in_lease else model.CAMPAIGN)
    if raft.lead and setup.forward_proposals:
        yield Event(model.PROPOSE)
    if raft.lead and setup.forget_leader:
        yield Event(model.FORGET_LEADER)


def _generate_leader_events(process: Process, membership: Membership) -> Iterator[Event]:
    yield from map(Event, (model.HEARTBEAT, model.PROPOSE, model.ELECTION_TIMEOUT))
    yield from (Event(model.TRANSFER, number) for number in sorted(membership.everyone))
    yield from (Event(model.CHANGE, change) for change in _generate_changes(process.setup, membership))
    for number, peer in process.node.raft.tracker.progress.items():
        if peer.state is StateSnapshot:
            yield Event(model.REPORT_SNAPSHOT, f"{number} succeeded")
            yield Event(model.REPORT_SNAPSHOT, f"{number} failed")


def _generate_changes(setup: Setup, membership: Membership) -> Iterator[str]:
    if membership.outgoing:
        if setup.explicit:
            yield "leave"
        return
    for number in setup.ids:
        if number not in membership.voters:
            yield f"v{number}"
            if setup.replace:
                yield from (f"r{voter} v{number}" for voter in sorted(membership.voters))
        if membership.voters == {number}:
            continue
        if number not in membership.learners:
            yield f"l{number}"
        if number in membership.everyone:
            yield f"r{number}"


def _parse_change(setup: Setup, text: str) -> ConfChange | ConfChangeV2:
    if text == "leave":
        return LEAVE
    changes = tuple(conf_changes_from_string(text))
    if len(changes) == 1:
        return ConfChangeV2(changes=changes) if setup.as_v2 else ConfChange(changes[0].type, changes[0].node_id)
    if setup.explicit:
        return ConfChangeV2(ConfChangeTransition.ConfChangeTransitionJointExplicit, changes)
    return ConfChangeV2(ConfChangeTransition.ConfChangeTransitionJointImplicit, changes)
