"""Maps local states and steps of members with watch hubs, and of watching clients, to models/watch.py.

The view of a member holds its revisions, its removed records and the watches of the streams that it serves. The view of a client
holds where its watches resume, which of them are canceled and, while it has no stream, that none is open. The changes of each
revision are the same in all runs, as the log is a script. Responses waiting on a stream are in flight.

Only the order of the places of a watcher's responses matters. So within a step the responses in flight have places from 1 on, and
newly sent ones have higher places.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from kubeproof.conformance.explore.system import Event, Message, Model, Step, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, Values, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.systems.store.model.history import history
from kubeproof.conformance.systems.store.model.log import PROPOSALS
from kubeproof.conformance.systems.store.model.member import CRASHES, REPLAY, Entry, Member
from kubeproof.conformance.systems.store.model.menu import KEYS
from kubeproof.conformance.systems.watch.model import WatchSystem
from kubeproof.conformance.systems.watch.model.client import PROGRESS, Client, ClientComponent, is_for
from kubeproof.conformance.systems.watch.model.member import BREAKS, SEND
from kubeproof.conformance.systems.watch.model.messages import Ended, Open, Sent, Snapshot
from kubeproof.conformance.systems.watch.model.properties import event_of, wants
from kubeproof.conformance.systems.watch.refinement.steps import Proposal, calls_of_member, received
from kubeproof.conformance.systems.watch.refinement.views import (
    REVISION_0,
    MemberView,
    Response,
    Watcher,
    WatcherView,
    changes,
    last_place,
    places_after,
    places_before,
    removed,
    view,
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
class Half(Abstract):
    """A client's part of a step taken together with a member. The member's part holds the complete effect of the action."""


def leaves_out(model: Model) -> list[str]:
    """Why a model cannot be checked; empty if it can."""
    return [] if isinstance(model.system, WatchSystem) else ["other systems than watch"]


def world(model: Model) -> World:
    """The writes and watches, with a revision for each possible write and one that is never reached."""
    system = model.system
    assert isinstance(system, WatchSystem)
    writes = model.budgets[PROPOSALS] or 0
    made = history(system.log.first(writes)).changes
    watches = {(client.number, each.watch_id): each for client in system.clients for each in client.requests}
    last = max(REVISION_0 + writes, *(each.start_revision for each in watches.values()))
    return World(
        universes={
            spec.Member: (*range(len(system.members)), ELSEWHERE),
            spec.Watcher: list(watches),
            Key: KEYS[:2],
            Revision: range(REVISION_0, last + 2),
        },
        rigid={
            spec.event: {(change.revision[0], change.record.key) for change in made},
            spec.passes: {
                (w, change.revision[0], change.record.key)
                for w, request in watches.items()
                for change in made
                if wants(request, event_of(change))
            },
        },
        values={
            spec.revision_0.symbol: {(): REVISION_0},
            spec.place_0.symbol: {(): 0},
            spec.start_revision: {(w,): request.start_revision for w, request in watches.items()},
        },
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """The steps of members and clients. The log itself has no counterpart in the specification."""
    system = model.system
    assert isinstance(system, WatchSystem)
    mapped = Map(system)
    members = [mapped.member(view(number, each.store.initial(), mapped.room, {})) for number, each in enumerate(system.members)]
    clients = [mapped.client(each, each.initial()) for each in system.clients]
    first = [First(each, NOTHING) for each in (*members, *clients, nowhere(system))]
    steps = [each for each in taken if isinstance(each[1], Member | Client)]
    return Reading(world(model), first, steps, mapped.abstract, lasting=partial(lasting, all_places(model)), placed=placed)


def nowhere(system: WatchSystem) -> Known:
    """The state of ELSEWHERE and of watches that are not open yet."""
    known = Known()
    known.assign(spec.current_revision, (ELSEWHERE,), REVISION_0)
    known.assign(spec.compact_revision, (ELSEWHERE,), REVISION_0)
    for client in system.clients:
        for each in client.requests:
            w = client.number, each.watch_id
            known.assign(spec.served_by, (w,), ELSEWHERE)
            known.assign(spec.min_revision, (w,), each.start_revision)
            known.assign(spec.last_place, (w,), 0)
    return known


class Map:
    """Maps steps. Facts are computed once for each view, as many states have the same view."""

    def __init__(self, system: WatchSystem) -> None:
        self._system = system
        self.room = system.members[0].store.options.watch.channel_limit
        self._watches = [(client.number, each.watch_id) for client in system.clients for each in client.requests]
        self._values = {spec.served_by: {(w,): ELSEWHERE for w in self._watches}}
        self._known: dict[object, Known] = {}

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification."""
        component, before, cause, step = taken
        body = cause.body if isinstance(cause, Message) else cause
        if isinstance(before, Member):
            return self._of_member(component, before, body, step)
        if not isinstance(before, Client) or not isinstance(step.state, Client):
            return NO_STEP
        return self._of_client(self._system.clients[component - len(self._system.members)], before, body, step.state)

    # ---- members

    def _of_member(self, number: int, before: Member, cause: object, step: Step) -> Abstract:
        after = step.state
        assert isinstance(after, Member)
        sent = step.sends[0].to if isinstance(cause, Event) and cause.name == SEND else None
        is_applied = isinstance(cause, Entry) or (isinstance(cause, Event) and cause.name == REPLAY.name)
        free = last_place(before) + 1
        was = view(number, before, self.room, places_before(before))
        now = view(number, after, self.room, places_after(before, after, sent, together=is_applied))
        calls = calls_of_member(was, cause, now, free)
        places = range(free + 1 + sum(len(stream.waiting) for stream in after.server.watches))
        return _abstract(Abstract, self._before(was, cause, free, places), calls, self.member(now), places, self._values)

    def member(self, seen: MemberView) -> Known:
        """The facts about a member and the watches of the streams that it serves."""
        if seen not in self._known:
            known = self._known[seen] = Known()
            number = seen.number
            known.assign(spec.current_revision, (number,), seen.revision)
            known.assign(spec.compact_revision, (number,), seen.compact_revision)
            _close(known, spec.removed, (number,), seen.removed)
            for each in seen.watchers:
                _watcher(known, number, each)
        return self._known[seen]

    def _before(self, seen: MemberView, cause: object, free: int, places: range) -> Known:
        """The facts before a step, with those that a client or another member sends. The places from `free` on are unused."""
        told = cause if isinstance(cause, Open | Snapshot) else None
        key = seen, told, free, places
        if key not in self._known:
            own = self._known[key] = _copy(self.member(seen))
            for w in self._watches:
                own.assign(spec.last_place, (w,), free - 1)
            for each in seen.watchers:
                for place in places[free:]:
                    _close(own, spec.carries, (each.watcher, place), ())
                    _close(own, spec.progress_at, (each.watcher, place), ())
            if isinstance(told, Open):
                for request in told.watches:
                    w = told.client, request.watch_id
                    _not_open(own, w)
                    own.set(spec.canceled, (w,), False)
                    own.assign(spec.next_revision, (w,), request.start_revision)
            elif isinstance(told, Snapshot):
                made = history(told.log)
                own.assign(spec.current_revision, (told.member,), made.revision)
                own.assign(spec.compact_revision, (told.member,), max(made.compact_revision, REVISION_0))
                _close(own, spec.removed, (told.member,), removed(told.backend, told.log))
        return self._known[key]

    # ---- clients

    def _of_client(self, client: ClientComponent, before: Client, cause: object, after: Client) -> Abstract:
        known = self.client(client, before)
        calls = list[Proposal]()
        if isinstance(cause, Sent):
            known, calls = self._receiving(client, before, cause.response)
        elif isinstance(cause, Ended):
            calls = [("stream_ends", {"w": w}) for w in _live(client, before)]
        return _abstract(Half, known, calls, self.client(client, after), range(2), {})

    def client(self, client: ClientComponent, state: Client) -> Known:
        """Where a client's watches resume and, while it has no stream, that none is open."""
        going_on = tuple(
            (watched.next_revision(request.start_revision), watched.compacted > 0)
            for request, watched in zip(client.requests, state.watches, strict=True)
        )
        key = client.number, going_on, state.member is None
        if key not in self._known:
            known = self._known[key] = Known()
            for request, (revision, is_canceled) in zip(client.requests, going_on, strict=True):
                w = client.number, request.watch_id
                known.assign(spec.next_revision, (w,), revision)
                known.set(spec.canceled, (w,), is_canceled)
                if state.member is None and not is_canceled:
                    _not_open(known, w)
        return self._known[key]

    def _receiving(self, client: ClientComponent, state: Client, response: WatchResponse) -> tuple[Known, list[Proposal]]:
        """The facts of a client when a response arrives, including a cancellation in it, and the actions that deliver it."""
        assert response.header is not None
        told = Response(1, changes(response.events), 0 if response.events else response.header.revision)
        facts = _copy(self.client(client, state))
        calls = list[Proposal]()
        for request, w in zip(client.requests, _watchers(client), strict=True):
            if w in _live(client, state) and is_for(request, response):
                if response.canceled:
                    facts.set(spec.canceled, (w,), True)
                else:
                    _set_in_flight(facts, w, (told,))
                    calls.append(received(w, told))
        return facts, calls


def _copy(known: Known) -> Known:
    return Known(
        {relation: set(tuples) for relation, tuples in known.true.items()},
        {relation: set(tuples) for relation, tuples in known.closed.items()},
        {function: dict(values) for function, values in known.values.items()},
    )


def _watcher(known: Known, number: int, seen: WatcherView) -> None:
    w = seen.watcher
    known.assign(spec.served_by, (w,), number)
    for relation, group in GROUPS.items():
        known.set(relation, (w,), seen.group is group)
    if seen.group is not Group.COMPACTED:
        known.assign(spec.min_revision, (w,), seen.min_revision)
        known.set(spec.full, (w,), seen.full)
        _close(known, spec.pending, (w,), seen.pending)
        _set_in_flight(known, w, seen.on_stream)


def _set_in_flight(known: Known, w: Watcher, responses: Iterable[Response]) -> None:
    """Assign the responses in flight on a stream, and close the relations."""
    _close(known, spec.on_stream, (w,), ((each.place,) for each in responses))
    for each in responses:
        _close(known, spec.carries, (w, each.place), each.events)
        _close(known, spec.progress_at, (w, each.place), [(each.progress,)] if each.progress else ())


def _not_open(known: Known, w: Watcher) -> None:
    """State that no member has the watch."""
    for relation in (spec.synced, spec.unsynced, spec.victim, spec.full):
        known.set(relation, (w,), False)
    _close(known, spec.pending, (w,), ())
    _close(known, spec.on_stream, (w,), ())


def _close(known: Known, relation: Relation, beginning: tuple[Any, ...], ends: Iterable[tuple[Any, ...]]) -> None:
    """The relation holds for exactly these `ends` among the tuples that start with `beginning`."""
    known.closed.setdefault(relation, set()).add(beginning)
    known.true.setdefault(relation, set()).update((*beginning, *end) for end in ends)


def _watchers(client: ClientComponent) -> list[Watcher]:
    return [(client.number, each.watch_id) for each in client.requests]


def _live(client: ClientComponent, state: Client) -> list[Watcher]:
    """The watches that are not canceled."""
    return [w for w, watched in zip(_watchers(client), state.watches, strict=True) if not watched.compacted]


def _abstract(
    kind: type[Abstract], before: Known, calls: Iterable[Proposal], after: Known, places: range, values: Values
) -> Abstract:
    named = tuple(Call(name, tuple(arguments.items())) for name, arguments in calls)
    return kind(before, NOTHING, named, after, NOTHING, _places(places), values)


def _places(places: range) -> Mapping[Sort, Sequence[int]]:
    return {spec.Place: places}


# ---- with the places of all responses ever sent


def all_places(model: Model) -> range:
    """Enough places for all responses: for each watch of each stream, every proposal and every progress notification."""
    system = model.system
    budgets = {name: left or 0 for name, left in model.budgets.items()}
    assert isinstance(system, WatchSystem)
    watches = sum(len(client.requests) for client in system.clients)
    streams = 1 + budgets[BREAKS] + budgets[CRASHES]
    return range(1 + watches * streams * (budgets[PROPOSALS] + budgets[PROGRESS]))


def lasting(places: range, step: Abstract) -> Abstract:
    """The same step over the places of all responses. A client's half keeps only its effect."""
    if isinstance(step, Half):
        return replace(step, before=Known(), calls=(), elements=_places(places))
    return replace(step, elements=_places(places))


def placed(step: Abstract, state: Structure) -> Abstract:
    """The same step, with each place replaced by the response's place among all sent so far."""
    free: int = max(state.values[spec.last_place].values())
    last = max(step.before.values.get(spec.last_place, {}).values(), default=0)
    here = step.before.true.get(spec.on_stream, set())
    in_flight = state.true[spec.on_stream]
    names: dict[tuple[Any, Any], int] = {
        (w, place): whole for w in {w for w, _ in here} for place, whole in zip(_of(w, here), _of(w, in_flight), strict=False)
    }

    def through(w: Any, place: int) -> int:
        return names.get((w, place), free + place - last)

    def renamed(known: Known) -> Known:
        true = dict(known.true)
        closed = dict(known.closed)
        for relation in (spec.on_stream, spec.carries, spec.progress_at):
            for tuples in (true, closed):
                if relation in tuples:
                    tuples[relation] = {(at[0], *map(through, at[:1], at[1:2]), *at[2:]) for at in tuples[relation]}
        return Known(true, closed, known.values)

    calls = tuple(
        Call(name, tuple((each, through(dict(arguments).get("w"), value) if each == "i" else value) for each, value in arguments))
        for name, arguments in step.calls
    )
    return replace(step, before=renamed(step.before), calls=calls, after=renamed(step.after))


def _of(w: Any, on_stream: Iterable[tuple[Any, ...]]) -> list[int]:
    """The places of the responses in flight to a watcher, in order."""
    return sorted(place for each, place in on_stream if each == w)


WATCH = RefinementMap(spec.watch, leaves_out, read)
