"""The transition system of the Raft model: which events can happen to a member, and what each one does.

The explorer calls `Members` with one member's state at a time. A step restores a real impl/raft node from that state, applies
one event or message, processes the resulting Readys, and exports the new state. Ticks are replaced by their effects (a
campaign, a heartbeat, the expiry of a lease), so that equivalent situations do not differ in a counter.

An event's `costs` names the budget that limits how often it can happen on a path, such as `crashes`.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property

from kubeproof.conformance.explore import system
from kubeproof.conformance.systems.raft.model import client
from kubeproof.conformance.systems.raft.model.changes import LEAVE, list_changes
from kubeproof.conformance.systems.raft.model.labels import label_step
from kubeproof.conformance.systems.raft.model.process import ELECTION_TICK, Process, TraceHooks
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Panicked, Running, Stopped, convert_to_conf_state
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeV2
from kubeproof.impl.raft.errors import (
    ErrCompacted,
    ErrProposalDropped,
    ErrSnapOutOfDate,
    ErrStepPeerNotFound,
    ErrUnavailable,
    RaftPanic,
)
from kubeproof.impl.raft.storage import StorageState
from kubeproof.impl.raft.tracker import StateSnapshot
from kubeproof.impl.raft.types import EMPTY_HARD_STATE, NO_ID, Entry, Message, MessageType, Snapshot

RESTART = "restart"
STOP = "stop"
CUT_OFF = "cut_off"
RECONNECT = "reconnect"
CAMPAIGN = "campaign"
LEASE_ENDS = "lease_ends"
ELECTION_TIMEOUT = "election_timeout"
HEARTBEAT = "heartbeat"
PROPOSE = "propose"
CHANGE = "change_membership"
TRANSFER = "transfer_leader"
FORGET_LEADER = "forget_leader"
COMPACT = "compact"
REPORT_SNAPSHOT = "report_snapshot"
WRITTEN = "written"
WRITE = "write"
ANSWER = "answer"
APPLY = "apply"

TIMEOUTS = "timeouts"
QUORUM_CHECKS = "quorum_checks"
"""Budgets without a limit. Recovery properties exclude events by their budgets."""

FATAL = (RaftPanic, ErrCompacted, ErrSnapOutOfDate, ErrUnavailable)
"""An application panics, too, if its storage rejects what the node asks of it."""


@dataclass(frozen=True)
class Members:
    """The system. Component k is the member with id k + 1; the client, if there is one, comes after the members."""

    setup: Setup
    watch: TraceHooks | None = None

    @cached_property
    def _processes(self) -> dict[tuple[int, bool], Process]:
        return {}

    @cached_property
    def _budgets(self) -> dict[str, int | None]:
        return self.setup.collect_budgets()

    def initial(self) -> tuple[system.Local, ...]:
        """Every member starts from an empty disk with the first membership."""
        empty = StorageState(EMPTY_HARD_STATE, Snapshot(conf_state=self.setup.conf_state), (Entry(0, 0),))
        pre_vote = self.setup.pre_vote and not self.setup.pre_vote_rollout
        members = [self._start(member, empty, pre_vote=pre_vote).state for member in self.setup.ids]
        return (*members, client.Client()) if self.setup.has_client else tuple(members)

    # ---- events

    def events(self, component: int, state: system.Local) -> Iterator[system.Event]:
        """Yield the events of a member or the client in this state, except those whose budget in the setup is zero."""
        budgets = self._budgets
        return (
            event
            for event in self._generate_events(component, state)
            if all(budgets[budget] != 0 for budget in system.list_budget_names(event.costs))
        )

    def _generate_events(self, component: int, state: system.Local) -> Iterator[system.Event]:
        member = component + 1
        setup = self.setup
        if component == setup.members:
            yield from client.generate_client_events(state, setup.ids)
        if not isinstance(state, Running):
            return
        yield from _generate_timer_events(setup, member, state)
        yield from _generate_storage_events(state)
        yield from _generate_requests(setup, state)
        if setup.may_crash(member):
            yield system.Event(RESTART, costs="crashes")
        if state.leads:
            yield system.Event(STOP, costs="stops")
        if state.cut_off:
            yield system.Event(RECONNECT)
        else:
            yield system.Event(CUT_OFF, costs="partitions")

    def step(self, component: int, state: system.Local, event: system.Event) -> system.Step | None:
        """Apply an event."""
        if isinstance(state, client.Client):
            return client.step(state, event)
        assert isinstance(state, Running)
        if event.name == RESTART:
            return self._restart(component + 1, state)
        if event.name == STOP:
            return system.Step(Stopped())
        if event.name in (CUT_OFF, RECONNECT):
            return system.Step(state._replace(cut_off=event.name == CUT_OFF))
        return self._run_step(component + 1, state, event, lambda process: EFFECTS[event.name](process, event.argument))

    def receive(self, component: int, state: system.Local, message: system.Message) -> system.Step | None:
        """Apply a message. A stopped member discards it; a member that is cut off receives it only after it has reconnected."""
        body = message.body
        if component == self.setup.members:
            return client.receive(state, body)
        if not isinstance(state, Running):
            return None if message.synchronous else system.Step(state)
        if isinstance(body, client.Ask):
            return self._run_step(component + 1, state, message, lambda process: _read(process, body))
        assert isinstance(body, Message)
        if state.cut_off:
            return None
        return self._run_step(component + 1, state, message, lambda process: process.node.step(body))

    # ---- steps

    def _get_process(self, member: int, *, pre_vote: bool) -> Process:
        key = member, pre_vote
        if key not in self._processes:
            self._processes[key] = Process(self.setup, member, pre_vote=pre_vote, watch=self.watch)
        return self._processes[key]

    def _restart(self, member: int, state: Running) -> system.Step:
        stored = recover_storage(self.setup, state.storage)
        return self._start(member, stored, pre_vote=self.setup.pre_vote)

    def _start(self, member: int, stored: StorageState, *, pre_vote: bool) -> system.Step:
        process = self._get_process(member, pre_vote=pre_vote)
        try:
            process.start(stored)
            process.settle()
        except FATAL as panic:
            return system.Step(Panicked(str(panic)))
        return system.Step(*process.export())

    def _run_step(
        self, member: int, state: Running, cause: system.Event | system.Message, effect: Callable[[Process], object]
    ) -> system.Step:
        process = self._get_process(member, pre_vote=state.pre_vote)
        process.restore(state)
        try:
            with suppress(ErrProposalDropped, ErrStepPeerNotFound):
                effect(process)
            process.settle()
        except FATAL as panic:
            return system.Step(Panicked(str(panic)))
        reached, sends = process.export()
        return system.Step(reached, sends, label_step(state, cause, reached, sends))


def recover_storage(setup: Setup, stored: StorageState) -> StorageState:
    """Return the storage after a crash: everything stored, unless an injected bug of the application loses some of it."""
    bugs = setup.application
    if bugs.empty_disk_at_restart:
        return StorageState(EMPTY_HARD_STATE, Snapshot(conf_state=setup.conf_state), (Entry(0, 0),))
    if bugs.last_entries_lost_at_restart and len(stored.entries) > 1:
        entries = stored.entries[:-1]
        hard_state = stored.hard_state._replace(commit=min(stored.hard_state.commit, entries[-1].index))
        return stored._replace(hard_state=hard_state, entries=entries)
    return stored


def _generate_timer_events(setup: Setup, member: int, state: Running) -> Iterator[system.Event]:
    """Yield the events that stand for passing time. A follower's lease must expire before the follower campaigns."""
    if state.leads:
        yield system.Event(HEARTBEAT, costs=None if setup.endless_heartbeats else "heartbeats")
        if setup.check_quorum or state.node.raft.lead_transferee != NO_ID:
            yield system.Event(ELECTION_TIMEOUT, costs=QUORUM_CHECKS)
    elif _is_in_lease(setup, state):
        yield system.Event(LEASE_ENDS, costs=TIMEOUTS)
    elif state.term < setup.terms and would_campaign(setup, member, state):
        yield system.Event(CAMPAIGN)


def would_campaign(setup: Setup, member: int, state: Running) -> bool:
    """Return whether a member would campaign at its next timeout, regardless of the bound on terms."""
    is_waiting = not state.leads and not _is_in_lease(setup, state)
    return is_waiting and setup.may_campaign(member) and member in state.config.voters.ids()


def _is_in_lease(setup: Setup, state: Running) -> bool:
    return setup.check_quorum and state.node.raft.lead != NO_ID and state.node.raft.election_elapsed < ELECTION_TICK


def _generate_storage_events(state: Running) -> Iterator[system.Event]:
    if state.ready is not None:
        yield system.Event(WRITTEN)
    if state.writes:
        yield system.Event(WRITE)
    if state.answers:
        yield system.Event(ANSWER)
    if state.applies:
        yield system.Event(APPLY)


def _generate_requests(setup: Setup, state: Running) -> Iterator[system.Event]:
    """Yield the requests of clients and administrators."""
    raft = state.node.raft
    if state.leads or (setup.forward_proposals and raft.lead != NO_ID):
        yield system.Event(PROPOSE, costs="proposals")
    if setup.forget_leader and raft.lead != NO_ID and not state.leads:
        yield system.Event(FORGET_LEADER)
    if not state.leads:
        return
    current = convert_to_conf_state(state.config)
    for change in list_changes(setup, current):
        yield system.Event(CHANGE, change, "changes")
    for voter in current.voters:
        yield system.Event(TRANSFER, voter, "transfers")
    # A snapshot needs newly applied entries, all of which are already in stable storage.
    if state.applied > state.storage.snapshot.index and state.applied < state.node.raft.log.unstable.offset:
        yield system.Event(COMPACT, costs="compactions")
    if setup.report_snapshots:
        for member, progress in raft.tracker.progress:
            if progress.state is StateSnapshot:
                yield system.Event(REPORT_SNAPSHOT, (member, True))
                yield system.Event(REPORT_SNAPSHOT, (member, False))


# ---- the effect of each event


def _propose(process: Process, _: object) -> None:
    process.node.propose(b"p%d" % process.id)


def _change(process: Process, change: object) -> None:
    assert isinstance(change, ConfChange | ConfChangeV2)
    process.node.propose_conf_change(change if change != LEAVE else None)
    if process.setup.application.conf_change_applied_when_proposed and change != LEAVE:
        process.node.apply_conf_change(change)


def _end_lease(process: Process, _: object) -> None:
    process.node.raft.election_elapsed = ELECTION_TICK


def _time_out_leader(process: Process, _: object) -> None:
    """Run the tick at which a leader checks its quorum and aborts a transfer, without that tick's heartbeat."""
    raft = process.node.raft
    raft.election_elapsed = ELECTION_TICK - 1
    raft.heartbeat_elapsed = -1
    process.node.tick()


def _report_snapshot(process: Process, argument: object) -> None:
    assert isinstance(argument, tuple)
    process.node.report_snapshot(argument[0], succeeded=argument[1])


def _transfer(process: Process, target: object) -> None:
    assert isinstance(target, int)
    process.node.transfer_leader(target)


def _read(process: Process, ask: client.Ask) -> None:
    if not ask.again:
        process.observe("read_request", {"id": str(ask.read)})
    process.read(ask.read)


EFFECTS: Mapping[str, Callable[[Process, object], object]] = {
    CAMPAIGN: lambda process, _: process.node.campaign(),
    LEASE_ENDS: _end_lease,
    ELECTION_TIMEOUT: _time_out_leader,
    HEARTBEAT: lambda process, _: process.node.raft.step(Message(MessageType.MsgBeat)),
    PROPOSE: _propose,
    CHANGE: _change,
    TRANSFER: _transfer,
    FORGET_LEADER: lambda process, _: process.node.forget_leader(),
    COMPACT: lambda process, _: process.compact(),
    REPORT_SNAPSHOT: _report_snapshot,
    WRITTEN: lambda process, _: process.finish_write(),
    WRITE: lambda process, _: process.write_next(),
    ANSWER: lambda process, _: process.deliver_responses(),
    APPLY: lambda process, _: process.apply_next(),
}
