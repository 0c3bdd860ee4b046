"""Turns the history of logs into the events of a run, and adds a version with unknown fields wherever the logs lack one.

Nothing in an audit log says that a line is missing. As in the other checks of logs, they are taken to have every request unless
they contradict that: an update has read a version that no request has made, an owner was never created, and the like.
"""

from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import cache, cached_property
from math import inf
from typing import NamedTuple

import msgspec
from msgspec import Raw

from kubeproof.conformance.designs.checker.calls import LoggedCalls
from kubeproof.conformance.designs.checker.mapping import DesignMapping, make_wildcard, normalize_resource
from kubeproof.conformance.designs.checker.paths import may_patch
from kubeproof.conformance.designs.checker.preconditions import add_precondition, read_request
from kubeproof.conformance.designs.checker.run import (
    Event,
    HiddenWrite,
    Period,
    RealVersion,
    RealWrite,
    Request,
    Restore,
    Sender,
    Traffic,
    UndeclaredWrites,
    Unknown,
    list_writes,
)
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import Body, parse_body
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Window
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.owners import COLLECTOR
from kubeproof.conformance.systems.kubernetes.logs.history.completeness import FEW_OBJECTS
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.history.sequence import Sequencer
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.objects.effects import scale
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.models.typed_store.decisions import Verb

_NO_SENDER = Sender("", None)
_NO_REQUEST = Unknown("no audit log has the request")
_MISSING_LINES = Unknown("the logs lack some writes; add the audit logs of all API servers")
_FAILED = Unknown("a request that has failed may have taken effect")
_UNORDERED = Unknown("the clocks of several API servers do not tell the order of a deletion and another write")
_NO_PREVIOUS = Unknown("the logs do not have the previous version of that object")
_BEFORE_START = "it may depend on an object from before the start of the logs"


class _Latest(NamedTuple):
    """What the logs last said about a name. `version` is None if the object belongs to no kind."""

    uid: str
    at: int
    version: RealVersion | None
    doubt: Unknown | None = None
    """Why a later version may exist."""
    generation: int = 0
    value: Object | None = None


class _Timed(NamedTuple):
    """An event with the request that has caused it. One that `is_placed` has no resourceVersion, but only a time."""

    event: Event
    request: facts.Request | None
    is_placed: bool


class Reconstruction(Rule):
    """Collects the events while the logs are replayed."""

    def __init__(self, mapping: DesignMapping, calls: LoggedCalls, shared: Shared) -> None:
        super().__init__(shared)
        self._mapping = mapping
        self._calls = calls
        self._sequencer = Sequencer(self.history, self._take_version, self._take_outcome)
        self._events: list[_Timed] = []
        self._latest: dict[tuple[str, str], _Latest] = {}
        self._removals: dict[str, RealVersion] = {}
        """By UID, the final states that only a time has placed."""
        self._created: set[str] = set()
        """The UIDs of the objects whose creation is in the period that all logs cover."""
        self._before_start = Unknown(_BEFORE_START, excluded=self._created)
        self._from_beginning: set[str] = set()
        """The resources that had no objects before the logs."""
        self._with_gaps: set[str] = set()
        """The UIDs of the objects of which a write is missing."""
        self._unlogged: list[RealVersion] = []
        """For each object whose creation is missing, a version that stands for its unknown ones."""
        self._undeclared = Counter[tuple[Sender, str]]()
        self._identify = cache(self._make_sender)

    @cached_property
    def _period(self) -> tuple[float, float]:
        return self.clocks.find_common_time()

    # ---- hooks

    def changed(self, version: Version, _known: Version | None) -> None:
        life = version.life
        if version.write is not None and version.write.is_new:
            self._sequencer.pass_write(version.write)
        if version.write is not None and version.change == facts.ADDED:
            self._note_beginning(life.resource, life.name, version.write)
        if life.resource in self._mapping.by_resource:
            self._sequencer.take_version(version)
        elif version.write is not None:
            self._count_undeclared(life.resource, version.write)

    def responded(self, outcome: facts.Outcome, _window: Window) -> None:
        request = outcome.request
        if request.verb == "get" or outcome.result not in (*facts.SUCCESSES, facts.UNKNOWN):
            return
        if request.verb == "create" and outcome.result == facts.ACCEPTED:
            self._note_beginning(outcome.resource, outcome.name, request)
        if outcome.resource in self._mapping.by_resource:
            self._sequencer.take_outcome(outcome)
        elif outcome.result != facts.UNKNOWN:
            self._count_undeclared(outcome.resource, request)

    def end(self) -> None:
        self._sequencer.finish()
        self._note_vanished_owners()

    def _note_beginning(self, resource: str, name: str, creation: facts.Request) -> None:
        """No object is older than its CustomResourceDefinition, nor than the first namespace of the cluster."""
        if creation.ended < self._period[0]:
            return
        if resource == "customresourcedefinitions":
            self._from_beginning.add(normalize_resource(name.removeprefix("/")))
        elif (resource, name) == ("namespaces", "/kube-system"):
            self._from_beginning.update(self._mapping.by_resource)

    def _count_undeclared(self, resource: str, request: facts.Request) -> None:
        if resource not in (EVENTS, "leases"):
            self._undeclared[self._identify(request.actor), resource] += 1

    # ---- requests

    def _make_sender(self, number: int) -> Sender:
        if number == facts.NO_ACTOR:
            return _NO_SENDER
        actor = self.processes.actors[number]
        return self._calls.identify(actor.user, actor.product)

    def _convert(self, request: facts.Request, resource: str, patch: bytes = b"") -> Request:
        call = self._calls.by_place.get(request.place)
        converted = Request(
            request.place,
            call.sender if call and call.sender.is_operator else self._identify(request.actor),
            request.verb,
            period=Period(request.began, request.ended),
            call=call,
            is_by_collector=request.sender == COLLECTOR,
        )
        if call and call.body is not None and call.verb in ("update", "patch") and not request.expected:
            return read_request(call, self._mapping)._replace(place=request.place)
        is_custom_status = request.subresource == "status" and self._mapping.is_custom(resource)
        body = Body(str(request.expected), request.expected_uid)
        if request.subresource == "eviction":
            body = parse_body(Raw(request.options), "create")
        elif is_custom_status and request.verb == "patch" and request.expected_uid and not request.expected:
            if not patch:
                return converted._replace(precondition=_explain_lack_of_bodies(resource))
            body = parse_body(Raw(patch), "patch")
        return add_precondition(converted, body, is_custom_status=is_custom_status)

    def _emit(self, event: Event, request: facts.Request | None = None, *, is_placed: bool = False) -> None:
        self._events.append(_Timed(event, request, is_placed))

    # ---- versions

    def _take_version(self, version: Version, request: facts.Request | None) -> None:
        life = version.life
        latest = self._latest.get((life.resource, life.name))
        if version.change == facts.DELETED and request is None:
            outcomes = self._sequencer.find_outcomes(life.resource, life.name)
            request = next((each.request for each in outcomes if each.result in (facts.REMOVED, facts.DELETING)), None)
        value = _read_object(version, request, latest)
        if value is None:
            self._hide(life.resource, life.name, request, _explain_lack_of_bodies(life.resource))
            return
        new = self._mapping.read(life.resource, value, version.place)
        if new and not version.exists:
            new = new.mark_absent(version.place)
        generation = at(value, "metadata", "generation") or 0
        self._latest[life.resource, life.name] = _Latest(life.uid, version.at, new, None, generation, value)
        if version.change == facts.ADDED and (request or version.write):
            self._take_creation(version, request, latest, new)
        elif latest is None or latest.uid != life.uid:
            self._take_first_sighting(version, request, latest, new, value)
        else:
            self._take_change(version, request, latest, new)
        if version.exists and life.uid in self._removals:  # The deletion has started before this write, and ended after it.
            self._emit(self._removals[life.uid])

    def _take_creation(
        self, version: Version, request: facts.Request | None, latest: _Latest | None, new: RealVersion | None
    ) -> None:
        life = version.life
        self._note_successor(life.resource, life.name, latest)
        if request and request.ended >= self._period[0]:
            self._created.add(life.uid)
        self._emit_writes(version, request, None, new)

    def _take_first_sighting(
        self, version: Version, request: facts.Request | None, latest: _Latest | None, new: RealVersion | None, value: Object
    ) -> None:
        """Take a version of an object whose earlier versions are unknown."""
        life = version.life
        self._note_successor(life.resource, life.name, latest)
        unknown = latest.doubt if latest else None
        if unknown is None and new and (life.resource in self._from_beginning or self._is_younger_than_logs(value)):
            unknown = _MISSING_LINES
            self._unlogged.append(make_wildcard(new.kind, unknown, new.key, {"uid": life.uid}))
        old = None
        if new:
            old = self._guess_previous(version, request, new, unknown or _NO_PREVIOUS)
        if request or not new:
            self._emit_writes(version, request, old, new)
        else:
            self._emit(new)

    def _take_change(self, version: Version, request: facts.Request | None, latest: _Latest, new: RealVersion | None) -> None:
        life = version.life
        old = latest.version
        doubt = latest.doubt
        if not (doubt or version.is_direct) and (request is None or self._has_missed_version(version, request, latest, new)):
            doubt = _MISSING_LINES
            self._note_gap(life.resource, life.name, life.uid)
        if doubt and new:
            old = self._guess_previous(version, request, new, doubt)
        if latest.doubt and request is None and new:
            self._emit(new)  # The write that has made it is already counted.
        else:
            self._emit_writes(version, request, old, new)

    def _has_missed_version(self, version: Version, request: facts.Request, latest: _Latest, new: RealVersion | None) -> bool:
        """Return whether a request was applied to another version than the latest that is known."""
        if request.expected:
            return request.expected != latest.at
        if version.object and version.object.metadata.generation > latest.generation + 1:
            return True
        if not (new and latest.version and latest.version.kind is new.kind):
            return False
        untouched = self._list_untouched(version, request, new)
        return any(new.values[name] != latest.version.values[name] for name in untouched)

    def _guess_previous(self, version: Version, request: facts.Request | None, new: RealVersion, unknown: Unknown) -> RealVersion:
        untouched = self._list_untouched(version, request, new) if request else ["uid"]
        known = {name: new.values[name] for name in untouched}
        return replace(make_wildcard(new.kind, unknown, new.key, known), doubt=None)

    def _list_untouched(self, version: Version, request: facts.Request, new: RealVersion) -> list[str]:
        """Return the fields that a request cannot have changed."""
        body = _get_patch(version, request)
        patch = msgspec.json.decode(body) if body else None
        touched = set()
        for field, path in self._mapping.by_kind[new.kind].paths.items():
            if field.name in ("uid", "namespace"):
                continue
            if request.verb in ("delete", "deletecollection") or request.subresource == "eviction":
                is_touched = field.name == "deleting" or field.finalizer is not None
            elif field.name == "deleting" or (request.subresource == "status" and path[0] not in ("status", "metadata")):
                is_touched = False
            else:
                is_touched = patch is None or may_patch(patch, path)
            if is_touched:
                touched.add(field.name)
        return [name for name in new.values if name not in touched]

    def _emit_writes(
        self, version: Version, request: facts.Request | None, old: RealVersion | None, new: RealVersion | None
    ) -> None:
        if request is None:
            is_deletion = bool(old and new and new.values["deleting"] and old.values["deleting"] is not True)
            converted = Request(version.place, _NO_SENDER, "delete" if is_deletion else "update", _NO_REQUEST)
        else:
            converted = self._convert(request, version.life.resource, _get_patch(version, request))
        writes = list_writes(converted, old, new)
        for write in writes:
            self._emit(write, request)
        if request and not writes:
            self._count_undeclared(version.life.resource, request)

    def _is_younger_than_logs(self, value: Object) -> bool:
        start, _ = self._period
        with suppress(TypeError, ValueError):
            return 0 < start < datetime.fromisoformat(at(value, "metadata", "creationTimestamp")).timestamp() - CLOCKS_DIFFER_S
        return False

    # ---- lines that other lines show to be missing

    def _note_successor(self, resource: str, name: str, latest: _Latest | None) -> None:
        """Another object has the name now, so the `latest` one must have been removed."""
        if latest and latest.version and not latest.doubt and latest.version.is_present is True:
            self._note_gap(resource, name, latest.uid)

    def _note_unseen(self, outcome: facts.Outcome, latest: _Latest | None) -> None:
        """An object of which the logs have no version is deleted. Unless it can be older, its creation is missing."""
        self._note_successor(outcome.resource, outcome.name, latest)
        if outcome.resource in self._from_beginning:
            guesses = (mapping.guess(outcome.name, _MISSING_LINES) for mapping in self._mapping.by_resource[outcome.resource])
            self._unlogged += filter(None, guesses)

    def _note_vanished_owners(self) -> None:
        """The garbage collector deletes only the dependents of an object that was deleted."""
        owners = {
            event.new.values.get("owner")
            for event, request, _ in self._events
            if isinstance(event, RealWrite) and event.verb is Verb.DELETE and request and request.sender == COLLECTOR
        }
        for (resource, name), latest in self._latest.items():
            if latest.uid in owners and latest.version and not latest.doubt and not latest.version.values["deleting"]:
                self._note_gap(resource, name, latest.uid)

    def _note_gap(self, resource: str, name: str, uid: str) -> None:
        self._with_gaps.add(uid)
        for mapping in self._mapping.by_resource[resource]:
            if guess := mapping.guess(name, _MISSING_LINES):
                self._emit_since_latest(replace(guess, values={**guess.values, "uid": uid}))

    def _emit_since_latest(self, guess: RealVersion) -> None:
        """Insert a missing version right after the latest known one of its name, since any later write may have read it."""
        position = len(self._events)
        while position and not _is_about(self._events[position - 1].event, guess):
            position -= 1
        self._events.insert(position, _Timed(guess, None, False))

    # ---- responses without a version

    def _take_outcome(self, outcome: facts.Outcome) -> None:
        request = outcome.request
        if outcome.result == facts.UNKNOWN:
            self._hide(outcome.resource, outcome.name, None, _FAILED)
            return
        latest = self._latest.get((outcome.resource, outcome.name))
        is_known = latest is not None and not latest.doubt and outcome.uid in ("", latest.uid)
        if outcome.result not in (facts.REMOVED, facts.DELETING):
            self._hide(outcome.resource, outcome.name, request, _explain_lack_of_bodies(outcome.resource))
        elif latest is None or not is_known:
            if outcome.name and not (latest and latest.doubt):
                self._note_unseen(outcome, latest)
            self._hide(outcome.resource, outcome.name, request, (latest and latest.doubt) or _NO_PREVIOUS)
        elif request.expected > latest.at or (outcome.result == facts.REMOVED and _lacks_deletion(request, latest)):
            self._note_gap(outcome.resource, outcome.name, latest.uid)
            self._hide(outcome.resource, outcome.name, request, _MISSING_LINES)
        elif latest.version is None:
            self._count_undeclared(outcome.resource, request)
        elif not latest.version.is_absent:
            self._take_deletion(outcome, latest, latest.version)

    def _take_deletion(self, outcome: facts.Outcome, latest: _Latest, old: RealVersion) -> None:
        request = outcome.request
        if outcome.result == facts.REMOVED:
            new = self._removals[latest.uid] = old.mark_absent(request.place)
        else:
            new = old.mark_deleting(request.place)
        self._latest[outcome.resource, outcome.name] = latest._replace(version=new, generation=latest.generation + 1)
        for write in list_writes(self._convert(request, outcome.resource), old, new):
            self._emit(write, request, is_placed=True)

    def _hide(self, resource: str, name: str, request: facts.Request | None, unknown: Unknown) -> None:
        """Note that an object may have changed in any way. Without a name, that is any object of the resource."""
        guesses = [guess for mapping in self._mapping.by_resource[resource] if (guess := mapping.guess(name, unknown))]
        for guess in guesses:
            self._emit(guess, request, is_placed=True)
        if request and guesses:
            self._emit(HiddenWrite(self._convert(request, resource), describe_named_object(resource, name), unknown))
        elif request:
            self._count_undeclared(resource, request)
        latest = self._latest.get((resource, name)) or _Latest("", 0, None)
        self._latest[resource, name] = latest._replace(doubt=unknown)

    # ---- the result

    def list_events(self) -> Iterator[Event]:
        """Yield the run, after the logs have been replayed."""
        lost = [*self._list_lost_objects()]
        has_many_gaps = len(self._with_gaps) + len(lost) > FEW_OBJECTS
        yield from lost
        yield from self._list_wildcards(has_many_gaps=has_many_gaps)
        _, end = self._period
        restored_at = min(filter(None, (self.history.lost_at, self.history.went_back_at)), default=inf)
        for event, request, _ in _allow_for_skew(self._events):
            if request and request.ended >= restored_at:
                restored_at = inf
                yield Restore(request.place)
            if request and not has_many_gaps and request.ended > end > 0:  # The log of some API server has ended.
                has_many_gaps = True
                yield from self._list_wildcards(has_many_gaps=True)
            yield event
            if has_many_gaps and (version := _get_version(event)):
                yield make_wildcard(version.kind, _MISSING_LINES, version.key)
        for (sender, resource), number in self._undeclared.items():
            yield UndeclaredWrites(sender, resource, number)

    def get_traffic(self) -> Traffic:
        """Return the requests, after the logs have been replayed."""
        has_several_clocks = sum(bool(clock.earliest) for clock in self.clocks.all) > 1
        skew = CLOCKS_DIFFER_S + self.clocks.shown_s if has_several_clocks else 0.0
        return Traffic(self._calls.list_calls(), has_all_reads=False, skew=skew)

    def _list_wildcards(self, *, has_many_gaps: bool) -> Iterator[RealVersion]:
        logged = {resource for resource, _ in self._latest}
        for kind, mapping in self._mapping.by_kind.items():
            if has_many_gaps:
                yield make_wildcard(kind, _MISSING_LINES)
            elif mapping.resource not in logged:
                yield make_wildcard(kind, Unknown(f"the logs have no object of {kind.resource}; check the audit policy"))
            elif mapping.resource not in self._from_beginning:
                yield make_wildcard(kind, self._before_start)

    def _list_lost_objects(self) -> Iterator[RealVersion]:
        """Yield a version of each object that was created during the logs, but by no request in them."""
        yield from self._unlogged
        versions = [version for timed in self._events if (version := _get_version(timed.event)) and not version.doubt]
        known = {version.values["uid"] for version in versions}
        for version in versions:
            owner = version.kind.owner
            uid = version.values.get("owner")
            if owner and isinstance(uid, str) and uid not in known and uid not in self._created:
                known.add(uid)
                if self._mapping.by_kind[owner].resource in self._from_beginning:
                    yield make_wildcard(owner, _MISSING_LINES, known={"uid": uid})


@cache
def _explain_lack_of_bodies(resource: str) -> Unknown:
    return Unknown(f"the logs lack the bodies of {resource}; log them at the level RequestResponse")


def _read_object(version: Version, request: facts.Request | None, latest: _Latest | None) -> Object | None:
    """Return the object of a version, if the logs have it. The response to a write of `scale` has only the replicas."""
    if version.change == facts.LEFT:
        return None
    if version.is_whole:
        whole: Object = msgspec.json.decode(version.fullest.content)
        return whole
    if request is None or request.replicas is None or latest is None or latest.doubt or latest.uid != version.life.uid:
        return None
    if latest.value is None or at(latest.value, "spec", "replicas") is None:  # A custom resource may have them anywhere.
        return None
    scaled = scale(latest.value, request.replicas)
    return scaled | {"metadata": scaled["metadata"] | {"resourceVersion": str(version.at)}}


def _get_patch(version: Version, request: facts.Request) -> bytes:
    """Return the body of the patch that has made a version, unless a webhook has changed its result."""
    sighting = version.first
    if request.verb != "patch" or sighting.request is not request:
        return b""
    return sighting.patch or sighting.sent


def _lacks_deletion(request: facts.Request, latest: _Latest) -> bool:
    """Return whether an update has removed an object that, by the logs, nobody had deleted."""
    return request.verb in ("update", "patch") and latest.version is not None and not latest.version.values["deleting"]


def _get_version(event: Event) -> RealVersion | None:
    if isinstance(event, RealWrite):
        return event.new
    return event if isinstance(event, RealVersion) else None


def _is_about(event: Event, guess: RealVersion) -> bool:
    version = _get_version(event)
    return version is not None and version.kind is guess.kind and version.key == guess.key


def _allow_for_skew(events: list[_Timed]) -> Iterator[_Timed]:
    """Let a version possibly exist earlier, if only the clocks of two API servers have put it after another event."""
    early: dict[int, list[RealVersion]] = {}
    recent: deque[tuple[int, facts.Request, bool]] = deque()
    has_several_clocks = len({timed.request.clock for timed in events if timed.request}) > 1
    for position, (event, request, is_placed) in enumerate(events if has_several_clocks else ()):
        version = _get_version(event)
        if request is None or version is None:
            continue
        while recent and recent[0][1].ended < request.began - CLOCKS_DIFFER_S:
            recent.popleft()
        for earlier, other, is_other_placed in recent:
            if other.clock != request.clock and (is_placed or is_other_placed):
                early.setdefault(earlier, []).append(replace(version, doubt=version.doubt or _UNORDERED))
                break
        recent.append((position, request, is_placed))
    for position, timed in enumerate(events):
        yield from (_Timed(version, None, False) for version in early.get(position, ()))
        yield timed
