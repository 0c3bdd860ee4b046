"""The entry point of the refinement mapping from the model of etcd's watches to the proven specification, models/watch.

`kubeproof explore` uses it to check that the specification allows each step of the implementation. `Map.abstract` translates a
step, by combining the states from `views` with the actions from `steps`.

A member is mapped to its revisions, its removed records and the watches of the streams that it serves. A client is mapped to
where its watches resume, which of them are canceled and, while it has no stream, that none is open. The changes of each
revision are constants, since the log is a fixed script.

The specification identifies a response in flight by its position ("place") on the stream, of which only the order matters. So
within one step the waiting responses are numbered from 1, and new ones follow. The last section converts these numbers into
ones that are stable across steps.

The specification has a channel for each watcher, which may be full at any moment (`stall`). Here the watches of a stream share
one, so a watch may also get capacity because its client has received the responses of others (`make_room`).
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from kubeproof.conformance.explore.system import Event, Message, Model, Step, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, Values, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Progress, Reading, RefinementMap
from kubeproof.conformance.systems.store.model.history import compute_history
from kubeproof.conformance.systems.store.model.log import PROPOSALS
from kubeproof.conformance.systems.store.model.member import CRASHES, REPLAY, Entry, Member
from kubeproof.conformance.systems.store.model.menu import KEYS
from kubeproof.conformance.systems.watch.model import WatchSystem
from kubeproof.conformance.systems.watch.model.client import PROGRESS, Client, ClientComponent, is_for
from kubeproof.conformance.systems.watch.model.member import BREAKS, SEND
from kubeproof.conformance.systems.watch.model.messages import Ended, Open, Sent, Snapshot
from kubeproof.conformance.systems.watch.model.properties import convert_change, is_matching
from kubeproof.conformance.systems.watch.refinement.steps import Proposal, derive_member_actions, map_delivery
from kubeproof.conformance.systems.watch.refinement.views import (
    REVISION_0,
    MemberView,
    Response,
    Watcher,
    WatcherView,
    assign_positions_after,
    assign_positions_before,
    collect_changes,
    find_last_position,
    find_removed,
    view_member,
)
from kubeproof.impl.store.requests import WatchResponse
from kubeproof.impl.store.watch_group import Group
from kubeproof.models import watch as spec
from kubeproof.models.logic.formulas import Relation, Sort
from kubeproof.models.logic.structures import Structure
from kubeproof.models.mvcc import Key, Revision

ELSEWHERE = -1
"""A dummy member that takes no steps: it serves the watches that are not open. No member's action depends on it."""

GROUPS = {
    spec.synced: Group.SYNCED,
    spec.unsynced: Group.UNSYNCED,
    spec.victim: Group.VICTIM,
    spec.canceled: Group.COMPACTED,
}
NOTHING: frozenset[Any] = frozenset()
NO_STEP = Abstract(Known(), NOTHING, (), Known(), NOTHING)
"""A step of the log: it changes no member and no client."""


@dataclass(frozen=True, slots=True)
class ClientHalf(Abstract):
    """A client's part of a step taken together with a member. The member's part holds the complete effect of the action."""


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    return [] if isinstance(model.system, WatchSystem) else [OtherSystems.than("watch")]


def build_world(model: Model) -> World:
    """Build the universes and constants, with a revision for each possible write and one that is never reached."""
    system = model.system
    assert isinstance(system, WatchSystem)
    writes = model.budgets[PROPOSALS] or 0
    scripted = compute_history(system.log.list_first(writes)).changes
    watches = {(client.number, watch.watch_id): watch for client in system.clients for watch in client.requests}
    last = max(REVISION_0 + writes, *(watch.start_revision for watch in watches.values()))
    return World(
        universes={
            spec.Member: (*range(len(system.members)), ELSEWHERE),
            spec.Watcher: list(watches),
            Key: KEYS[:2],
            Revision: range(REVISION_0, last + 2),
        },
        rigid={
            spec.event: {(change.revision[0], change.record.key) for change in scripted},
            spec.passes: {
                (w, change.revision[0], change.record.key)
                for w, request in watches.items()
                for change in scripted
                if is_matching(request, convert_change(change))
            },
        },
        values={
            spec.revision_0.symbol: {(): REVISION_0},
            spec.place_0.symbol: {(): 0},
            spec.start_revision: {(w,): request.start_revision for w, request in watches.items()},
        },
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of members and clients. The log itself has no counterpart in the specification."""
    system = model.system
    assert isinstance(system, WatchSystem)
    mapped = Map(system)
    members = [
        mapped.map_member(view_member(number, member.store.initial(), mapped.room, {}))
        for number, member in enumerate(system.members)
    ]
    clients = [mapped.map_client(client, client.initial()) for client in system.clients]
    first = [First(known, NOTHING) for known in (*members, *clients, map_unopened_watches(system))]
    steps = [transition for transition in taken if isinstance(transition[1], Member | Client)]
    return Reading(
        build_world(model),
        first,
        steps,
        mapped.abstract,
        lasting=partial(extend_positions, list_all_positions(model)),
        placed=renumber_positions,
        progress=Progress(unneeded=frozenset({"numbers_remain", "stream_is_finite", "stall"})),
    )


def map_unopened_watches(system: WatchSystem) -> Known:
    """Return the initial state of the dummy member ELSEWHERE, and of the watches before they are opened."""
    known = Known()
    known.assign(spec.current_revision, (ELSEWHERE,), REVISION_0)
    known.assign(spec.compact_revision, (ELSEWHERE,), REVISION_0)
    for client in system.clients:
        for request in client.requests:
            w = client.number, request.watch_id
            known.assign(spec.served_by, (w,), ELSEWHERE)
            known.assign(spec.min_revision, (w,), request.start_revision)
            known.assign(spec.last_place, (w,), 0)
    return known


class Map:
    """Maps steps. Facts are computed once for each view, as many states have the same view."""

    def __init__(self, system: WatchSystem) -> None:
        self._system = system
        self.room = system.members[0].store.options.watch.channel_limit
        self._watches = [(client.number, request.watch_id) for client in system.clients for request in client.requests]
        self._values = {spec.served_by: {(w,): ELSEWHERE for w in self._watches}}
        self._known: dict[object, Known] = {}

    def abstract(self, taken: Transition) -> Abstract:
        """Translate a step into the specification's terms."""
        component, before, cause, step = taken
        body = cause.body if isinstance(cause, Message) else cause
        if isinstance(before, Member):
            return self._map_member_step(component, before, body, step)
        if not isinstance(before, Client) or not isinstance(step.state, Client):
            return NO_STEP
        return self._map_client_step(self._system.clients[component - len(self._system.members)], before, body, step.state)

    # ---- members

    def _map_member_step(self, number: int, before: Member, cause: object, step: Step) -> Abstract:
        after = step.state
        assert isinstance(after, Member)
        sent = step.sends[0].to if isinstance(cause, Event) and cause.name == SEND else None
        is_applied = isinstance(cause, Entry) or (isinstance(cause, Event) and cause.name == REPLAY.name)
        free = find_last_position(before) + 1
        was = view_member(number, before, self.room, assign_positions_before(before))
        now = view_member(number, after, self.room, assign_positions_after(before, after, sent, together=is_applied))
        calls = derive_member_actions(was, cause, now, free)
        positions = range(free + 1 + sum(len(stream.waiting) for stream in after.server.watches))
        return _assemble_step(
            Abstract, self._map_member_before(was, cause, free, positions), calls, self.map_member(now), positions, self._values
        )

    def map_member(self, member_view: MemberView) -> Known:
        """Return what a member's view determines about it, and about the watches of the streams that it serves."""
        if member_view not in self._known:
            known = self._known[member_view] = Known()
            number = member_view.number
            known.assign(spec.current_revision, (number,), member_view.revision)
            known.assign(spec.compact_revision, (number,), member_view.compact_revision)
            _close(known, spec.removed, (number,), member_view.removed)
            for watcher in member_view.watchers:
                _map_watcher(known, number, watcher)
        return self._known[member_view]

    def _map_member_before(self, member_view: MemberView, cause: object, free: int, positions: range) -> Known:
        """Map a member before a step, with what the received message reveals. The positions from `free` on are unused."""
        message = cause if isinstance(cause, Open | Snapshot) else None
        key = member_view, message, free, positions
        if key not in self._known:
            own = self._known[key] = _copy(self.map_member(member_view))
            for w in self._watches:
                own.assign(spec.last_place, (w,), free - 1)
            for watcher in member_view.watchers:
                for position in positions[free:]:
                    _close(own, spec.carries, (watcher.watcher, position), ())
                    _close(own, spec.progress_at, (watcher.watcher, position), ())
            if isinstance(message, Open):
                for request in message.watches:
                    w = message.client, request.watch_id
                    _set_not_open(own, w)
                    own.set(spec.canceled, (w,), False)
                    own.assign(spec.next_revision, (w,), request.start_revision)
            elif isinstance(message, Snapshot):
                sender_history = compute_history(message.log)
                own.assign(spec.current_revision, (message.member,), sender_history.revision)
                own.assign(spec.compact_revision, (message.member,), max(sender_history.compact_revision, REVISION_0))
                _close(own, spec.removed, (message.member,), find_removed(message.backend, message.log))
        return self._known[key]

    # ---- clients

    def _map_client_step(self, client: ClientComponent, before: Client, cause: object, after: Client) -> Abstract:
        known = self.map_client(client, before)
        calls = list[Proposal]()
        if isinstance(cause, Sent):
            known, calls = self._map_response(client, before, cause.response)
        elif isinstance(cause, Ended):
            calls = [("stream_ends", {"w": w}) for w in _list_live_watchers(client, before)]
        return _assemble_step(ClientHalf, known, calls, self.map_client(client, after), range(2), {})

    def map_client(self, client: ClientComponent, state: Client) -> Known:
        """Map where a client's watches resume and, while it has no stream, that none is open."""
        resume_points = tuple(
            (watched.compute_next_revision(request.start_revision), watched.compacted > 0)
            for request, watched in zip(client.requests, state.watches, strict=True)
        )
        key = client.number, resume_points, state.member is None
        if key not in self._known:
            known = self._known[key] = Known()
            for request, (revision, is_canceled) in zip(client.requests, resume_points, strict=True):
                w = client.number, request.watch_id
                known.assign(spec.next_revision, (w,), revision)
                known.set(spec.canceled, (w,), is_canceled)
                if state.member is None and not is_canceled:
                    _set_not_open(known, w)
        return self._known[key]

    def _map_response(self, client: ClientComponent, state: Client, response: WatchResponse) -> tuple[Known, list[Proposal]]:
        """Return what a client knows when a response or cancellation arrives, and the actions that deliver it."""
        assert response.header is not None
        arriving = Response(1, collect_changes(response.events), 0 if response.events else response.header.revision)
        facts = _copy(self.map_client(client, state))
        calls = list[Proposal]()
        for request, w in zip(client.requests, _list_watchers(client), strict=True):
            if w in _list_live_watchers(client, state) and is_for(request, response):
                if response.canceled:
                    facts.set(spec.canceled, (w,), True)
                else:
                    _set_in_flight(facts, w, (arriving,))
                    calls.append(map_delivery(w, arriving))
        return facts, calls


def _copy(known: Known) -> Known:
    return Known(
        {relation: set(tuples) for relation, tuples in known.true.items()},
        {relation: set(tuples) for relation, tuples in known.closed.items()},
        {function: dict(values) for function, values in known.values.items()},
    )


def _map_watcher(known: Known, number: int, watcher_view: WatcherView) -> None:
    w = watcher_view.watcher
    known.assign(spec.served_by, (w,), number)
    for relation, group in GROUPS.items():
        known.set(relation, (w,), watcher_view.group is group)
    if watcher_view.group is not Group.COMPACTED:
        known.assign(spec.min_revision, (w,), watcher_view.min_revision)
        known.set(spec.full, (w,), watcher_view.full)
        _close(known, spec.pending, (w,), watcher_view.pending)
        _set_in_flight(known, w, watcher_view.on_stream)


def _set_in_flight(known: Known, w: Watcher, responses: Iterable[Response]) -> None:
    """Assign the responses in flight on a stream, and close the relations."""
    _close(known, spec.on_stream, (w,), ((response.place,) for response in responses))
    for response in responses:
        _close(known, spec.carries, (w, response.place), response.events)
        _close(known, spec.progress_at, (w, response.place), [(response.progress,)] if response.progress else ())


def _set_not_open(known: Known, w: Watcher) -> None:
    """State that no member has the watch."""
    for relation in (spec.synced, spec.unsynced, spec.victim, spec.full):
        known.set(relation, (w,), False)
    _close(known, spec.pending, (w,), ())
    _close(known, spec.on_stream, (w,), ())


def _close(known: Known, relation: Relation, prefix: tuple[Any, ...], ends: Iterable[tuple[Any, ...]]) -> None:
    """Record that among the tuples that start with `prefix`, the relation holds for exactly these `ends`."""
    known.closed.setdefault(relation, set()).add(prefix)
    known.true.setdefault(relation, set()).update((*prefix, *end) for end in ends)


def _list_watchers(client: ClientComponent) -> list[Watcher]:
    return [(client.number, request.watch_id) for request in client.requests]


def _list_live_watchers(client: ClientComponent, state: Client) -> list[Watcher]:
    """Return the watches that are not canceled."""
    return [w for w, watched in zip(_list_watchers(client), state.watches, strict=True) if not watched.compacted]


def _assemble_step(
    kind: type[Abstract], before: Known, calls: Iterable[Proposal], after: Known, positions: range, values: Values
) -> Abstract:
    named = tuple(Call(name, tuple(arguments.items())) for name, arguments in calls)
    return kind(before, NOTHING, named, after, NOTHING, _declare_positions(positions), values)


def _declare_positions(positions: range) -> Mapping[Sort, Sequence[int]]:
    return {spec.Place: positions}


# ---- positions that are stable across steps


def list_all_positions(model: Model) -> range:
    """Return enough positions for all responses: one for every write and progress notification, for each watch and stream."""
    system = model.system
    budgets = {name: left or 0 for name, left in model.budgets.items()}
    assert isinstance(system, WatchSystem)
    watches = sum(len(client.requests) for client in system.clients)
    streams = 1 + budgets[BREAKS] + budgets[CRASHES]
    return range(1 + watches * streams * (budgets[PROPOSALS] + budgets[PROGRESS]))


def extend_positions(positions: range, step: Abstract) -> Abstract:
    """Return the step over the positions of all responses. A client's half keeps only its effect."""
    if isinstance(step, ClientHalf):
        return replace(step, before=Known(), calls=(), elements=_declare_positions(positions))
    return replace(step, elements=_declare_positions(positions))


def renumber_positions(step: Abstract, state: Structure) -> Abstract:
    """Return the step with each response's position replaced by its position among all that were sent so far."""
    free: int = max(state.values[spec.last_place].values())
    last = max(step.before.values.get(spec.last_place, {}).values(), default=0)
    here = step.before.true.get(spec.on_stream, set())
    in_flight = state.true[spec.on_stream]
    names: dict[tuple[Any, Any], int] = {
        (w, position): absolute
        for w in {w for w, _ in here}
        for position, absolute in zip(_list_positions(w, here), _list_positions(w, in_flight), strict=False)
    }

    def renumber(w: Any, position: int) -> int:
        return names.get((w, position), free + position - last)

    def renumber_known(known: Known) -> Known:
        true = dict(known.true)
        closed = dict(known.closed)
        for relation in (spec.on_stream, spec.carries, spec.progress_at):
            for tuples in (true, closed):
                if relation in tuples:
                    # The position is a tuple's second element. The slices allow for a closed prefix that has none.
                    tuples[relation] = {(at[0], *map(renumber, at[:1], at[1:2]), *at[2:]) for at in tuples[relation]}
        return Known(true, closed, known.values)

    calls = tuple(
        Call(
            name,
            tuple(
                (parameter, renumber(dict(arguments).get("w"), value) if parameter == "i" else value)
                for parameter, value in arguments
            ),
        )
        for name, arguments in step.calls
    )
    return replace(step, before=renumber_known(step.before), calls=calls, after=renumber_known(step.after))


def _list_positions(w: Any, on_stream: Iterable[tuple[Any, ...]]) -> list[int]:
    """Return the positions of the responses in flight to a watcher, in order."""
    return sorted(position for watcher, position in on_stream if watcher == w)


def _list_unmet_liveness_needs(model: Model) -> list[str]:
    assert isinstance(model.system, WatchSystem)
    return [] if model.system.must_deliver else ["delivery=true"]


WATCH = RefinementMap(spec.watch, list_unsupported, read, _list_unmet_liveness_needs)
