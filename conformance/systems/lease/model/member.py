"""An etcd member in the model of leases. It runs the real code: the server of impl/store and the `Leases` of impl/etcd.

Each step restores both from an immutable `Member`, calls one method, and turns its outputs into messages to the ideal log and
to clients. A "context" is the id of a pending operation: a keepalive, or EXPIRY for the revocation of expired leases.

A member that takes no step is in effect paused while its clock advances. So no separate event is needed to delay a leader
between its confirmation and its next action, or to delay the news that it was deposed.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.lease.model import labels
from kubeproof.conformance.systems.lease.model.client import Answered, Ask, Ensured, Result, Want
from kubeproof.conformance.systems.lease.model.log import (
    Appended,
    Campaign,
    Confirm,
    Confirmation,
    Deposed,
    Elected,
    Entries,
    Entry,
    Fetch,
    Found,
    Hear,
    Proposal,
)
from kubeproof.impl.etcd.bugs import Bugs
from kubeproof.impl.etcd.leases import (
    EXPIRY,
    NO_TERM,
    Answer,
    Leases,
    LeasesState,
    NotPrimary,
    Output,
    Propose,
    ReadIndex,
    Stage,
)
from kubeproof.impl.store import Backend, Options, Server, ServerState
from kubeproof.impl.store.requests import LeaseKeepAliveResponse, LeaseRevokeRequest
from kubeproof.impl.store.state import LeaseState

TERMS = "terms"
CRASHES = "crashes"

CAMPAIGN = Event("campaign", costs=TERMS)
HEAR = Event("hear_of_newer_term")
APPLY = Event("apply")
REPLAY = Event("replay")
FIND = Event("lessor_tick")
"""The lessor looks for expired leases and for leases due for a checkpoint."""
READ_INDEX = "read_index"
CONFIRMED = "leader_confirmed"
COMMIT = Event("backend_commit")
CRASH = Event("crash", costs=CRASHES)
CLOCK = "clock"


def make_clock_event(advance: int) -> Event:
    """Return a member's part of a tick, in which its clock advances by `advance`."""
    return Event(f"{CLOCK} {advance}", advance)


NOW_MS = 0
"""Times in states are relative, so each step begins at 0."""


class Member(NamedTuple):
    """A member. `entries` is its copy of the log; `confirmations` are those of its leadership for pending requests.

    `is_late` is a history variable: the member became primary after it had been deposed.
    """

    server: ServerState
    leases: LeasesState = LeasesState()
    entries: Entries = ()
    confirmations: tuple[Confirmation, ...] = ()
    is_late: bool = False

    @property
    def applied(self) -> int:
        """The number of applied entries."""
        return self.server.consistent_index

    @property
    def is_replayed(self) -> bool:
        return self.applied == len(self.entries)

    def lease(self, id_: int) -> LeaseState | None:
        """Return the lease with this id in the member's lessor, or None."""
        return next((lease for lease in self.server.leases if lease.id == id_), None)


Act = Callable[[Server, Leases], list[Output]]


@dataclass(frozen=True, slots=True)
class MemberComponent:
    """The component of member `number`.

    `log` is a component, `client_of` gives that of a keepalive, `tick_ms` is the length of a tick.
    """

    options: Options
    bugs: Bugs
    number: int
    log: int
    client_of: Callable[[int], int]
    tick_ms: int
    crashes: bool = False

    def initial(self) -> Member:
        """Return a member with an empty store."""
        return Member(Server.start(self.options).export(NOW_MS))

    def events(self, state: Member) -> Iterator[Event]:
        """Yield the events that the member can cause by itself."""
        if is_leader(state):
            yield HEAR
            yield FIND
        else:
            yield CAMPAIGN
        yield APPLY if state.is_replayed else REPLAY
        confirmed = {confirmation.context for confirmation in state.confirmations}
        for context in _list_unconfirmed(state.leases):
            yield Event(CONFIRMED if context in confirmed else READ_INDEX, context)
        if self.crashes:
            yield from (COMMIT, CRASH)

    def step(self, state: Member, event: Event) -> Step | None:
        """Apply an event or the passing of time."""
        match event.name:
            case CAMPAIGN.name:
                return self._call_log(state, Campaign(self.number))
            case HEAR.name:
                return self._call_log(state, Hear(self.number, state.leases.term))
            case APPLY.name:
                return self._call_log(state, Fetch(self.number, len(state.entries), state.leases.term))
            case REPLAY.name:
                return self._apply(state, state.entries[state.applied], labels.REPLAYED)
            case FIND.name:
                found = self._act(state, lambda _, leases: leases.tick(NOW_MS))
                return None if found == Step(state) else found
            case COMMIT.name:
                return self._commit(state)
            case CRASH.name:
                return self._crash(state)
        assert isinstance(event.argument, int)
        if event == make_clock_event(event.argument):
            return Step(state._replace(server=self.restore_server(state).export(NOW_MS + event.argument * self.tick_ms)))
        if event.name == READ_INDEX:
            return self._call_log(state, Confirm(self.number, state.leases.term, event.argument))
        return self._resume(state, event.argument)

    def receive(self, state: Member, body: Elected | Deposed | Appended | Confirmation | Ask | Want) -> Step | None:
        """Apply a response of the log or a client's request, which only a leader accepts."""
        match body:
            case Elected(term):
                return self._act(state, lambda _, leases: leases.lead(term))
            case Deposed():
                return self._act(state._replace(is_late=False), lambda _, leases: leases.follow(), labels.DEPOSED)
            case Appended(entry, newest):
                late = self._is_promoted_by(state, entry) and entry.term < newest
                state = state._replace(entries=(*state.entries, entry), is_late=state.is_late or late)
                return self._apply(state, entry, labels.APPLIED)
            case Confirmation(context):
                ensured = () if context == EXPIRY else (self._build_confirmation_notice(context),)
                confirmations = tuple(sorted((*state.confirmations, body), key=lambda confirmation: confirmation.context))
                return Step(state._replace(confirmations=confirmations), ensured, (labels.CONFIRMED,))
            case Ask() if is_leader(state):
                ensured = (self._build_confirmation_notice(body.context),) if self.bugs.stale_leader_renews else ()
                step = self._act(state, lambda _, leases: leases.ask(body.context, body.request, NOW_MS))
                return step._replace(sends=(*ensured, *step.sends))
            case Want(request) if is_leader(state):
                return self._call_log(state, Proposal(self.number, state.leases.term, request))
        return None

    def restore_server(self, state: Member) -> Server:
        """Return a live server with this state."""
        return Server.restore(self.options, state.server, NOW_MS)

    def get_remaining_ticks(self, state: Member, id_: int) -> int:
        """Return the remaining time of a lease at a primary, in ticks."""
        lease = state.lease(id_)
        assert lease is not None
        assert lease.expires_in_ms is not None
        return lease.expires_in_ms // self.tick_ms

    # ---- steps

    def _call_log(self, state: Member, body: Campaign | Hear | Fetch | Confirm | Proposal) -> Step:
        return Step(state, (Message(self.log, body, synchronous=True),))

    def _act(self, state: Member, act: Act, *step_labels: str) -> Step:
        """Call the member's server or leases, and send the resulting messages."""
        server = self.restore_server(state)
        leases = Leases(server, self.bugs, state.leases)
        outputs = act(server, leases)
        after = state._replace(server=server.export(NOW_MS), leases=leases.export())
        pending = {*_list_unconfirmed(after.leases), *(context for context, _ in after.leases.waiting)}
        after = after._replace(
            confirmations=tuple(confirmation for confirmation in after.confirmations if confirmation.context in pending)
        )
        return Step(after, tuple(self._convert_outputs(state, outputs)), step_labels)

    def _convert_outputs(self, before: Member, outputs: list[Output]) -> Iterator[Message]:
        for output in outputs:
            match output:
                case Propose(request, term):
                    found = self._explain_expiry(before, request.id) if isinstance(request, LeaseRevokeRequest) else None
                    yield Message(self.log, Proposal(self.number, term, request, found), synchronous=True)
                case Answer(context, answer):
                    assert isinstance(answer, LeaseKeepAliveResponse)
                    yield self._build_response(context, Result.RENEWED if answer.ttl else Result.NOT_FOUND)
                case NotPrimary(context):
                    yield self._build_response(context, Result.NOT_PRIMARY)
                case ReadIndex():
                    pass  # READ_INDEX is an event of its own while the request is pending

    def _explain_expiry(self, state: Member, lease: int) -> Found:
        confirmed = not self.bugs.stale_leader_revokes
        return Found(state.leases.term, self.get_remaining_ticks(state, lease), confirmed)

    def _build_response(self, context: int, result: Result) -> Message:
        return Message(self.client_of(context), Answered(context, result), synchronous=True)

    def _build_confirmation_notice(self, context: int) -> Message:
        return Message(self.client_of(context), Ensured(context), synchronous=True)

    def _apply(self, state: Member, entry: Entry, label: str) -> Step:
        index = state.applied + 1

        def act(server: Server, leases: Leases) -> list[Output]:
            if entry.request is None:
                server.consistent_index = index
            else:
                server.apply(index, entry.request, NOW_MS)
            return leases.applied(index, entry.term, entry.request, NOW_MS)

        step_labels = [label]
        if self._is_promoted_by(state, entry):
            step_labels.append(labels.PROMOTED)
            if state.is_late:
                step_labels.append(labels.PROMOTED_LATE)
        return self._act(state, act, *step_labels)

    def _is_promoted_by(self, state: Member, entry: Entry) -> bool:
        return state.leases.term == entry.term and not state.server.is_primary

    def _resume(self, state: Member, context: int) -> Step:
        confirmation = next(pending for pending in state.confirmations if pending.context == context)
        return self._act(state, lambda _, leases: leases.confirmed(context, confirmation.read_index, NOW_MS))

    def _commit(self, state: Member) -> Step | None:
        server = self.restore_server(state)
        server.backend.commit()
        after = server.export(NOW_MS)
        return None if after == state.server else Step(state._replace(server=after), labels=(labels.COMMITTED,))

    def _crash(self, state: Member) -> Step:
        """Restart with the committed data and the log. Pending requests never get a response."""
        server = Server.start(self.options, Backend(self.options.batch_limit, state.server.committed))
        after = Member(server.export(NOW_MS), LeasesState(applied_index=server.consistent_index), state.entries)
        return Step(after, labels=(labels.CRASHED,))


def is_leader(state: Member) -> bool:
    """Return whether the member considers itself the leader of a term."""
    return state.leases.term != NO_TERM


def _list_unconfirmed(leases: LeasesState) -> list[int]:
    """Return the contexts that wait for a quorum to confirm the leader."""
    waiting = [context for context, request in leases.waiting if request.stage is Stage.LEADERSHIP]
    return [EXPIRY, *waiting] if leases.is_confirming else waiting
