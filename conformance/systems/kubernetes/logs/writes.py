"""Makes the writes that rules check of the versions and responses in logs.

The response to a binding, an eviction or a deletion may have no version. Where a watch has that version, the response only names
its actor. Elsewhere its effect is inferred, and its time places it among the versions. Responses arrive some seconds after the
versions of their time, so versions wait for them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import inf
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.logs import facts
from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, time_text
from kubeproof.conformance.systems.kubernetes.logs.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history import REMEMBERED, History, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.objects import EVENTS, KINDS, Pod
from kubeproof.conformance.systems.kubernetes.logs.rules.succession import is_first_step_of_deletion
from kubeproof.conformance.systems.kubernetes.objects import history as of_rules
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, has_ended, is_deleted, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.states import IN, Key
from kubeproof.conformance.systems.kubernetes.objects.writes import (
    BINDS,
    CREATES,
    DELETES,
    NO_REQUEST,
    REMOVES,
    SCHEDULER,
    UPDATES,
    Write,
)
from kubeproof.impl.apiserver.messages import Request

RESPONSE_S = 1.0
"""The response to a write usually comes within so long. The version of a slower one has no actor."""
UNREAD = frozenset({EVENTS, "leases"})
"""Most writes are of these, and no rule that needs nothing but writes reads them."""
METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
_DELETION = DELETES, REMOVES
_CHANGES = {"create": (CREATES,), "binding": (BINDS,), "eviction": _DELETION, "delete": _DELETION, "deletecollection": _DELETION}
_EFFECTS = {facts.BOUND: (BINDS,), facts.DELETING: _DELETION, facts.REMOVED: _DELETION}


class _Owner(TypedDict, total=False):
    apiVersion: str
    kind: str
    name: str
    uid: str
    controller: bool | None
    blockOwnerDeletion: bool | None


_METADATA = "name namespace uid resourceVersion generateName generation creationTimestamp deletionTimestamp labels annotations"
_FIELDS = "apiVersion kind type value subsets endpoints ports addressType rules aggregationRule revision data secrets"
_OF_CLASSES = "provisioner reclaimPolicy volumeBindingMode allowedTopologies globalDefault preemptionPolicy"
_metadata = dict.fromkeys([*_METADATA.split(), "deletionGracePeriodSeconds", "finalizers"], Any)
_Metadata = TypedDict("_Metadata", {**_metadata, "ownerReferences": list[_Owner] | None}, total=False)  # type: ignore[misc]
_fields = dict.fromkeys([*_FIELDS.split(), *_OF_CLASSES.split(), "spec", "status"], Any)
_decode = msgspec.json.Decoder(TypedDict("_Object", {**_fields, "metadata": _Metadata}, total=False)).decode  # type: ignore[operator]
"""Omits managedFields, which are half of an object."""


@dataclass(slots=True)
class _Waiting:
    """A version with the request that has made it, at a time that is not later than that of the next versions."""

    version: Version
    request: facts.Request | None
    time: float


class Writes:
    """Adds writes to a history, and gives each to `check` with its line.

    `skip` gets the kind, the actor and the possible changes of a write whose object is unknown.
    `lacks_requests` is set if the audit logs prove to be incomplete, as if that of one API server is missing.
    """

    def __init__(
        self,
        logs: History,
        history: of_rules.History,
        check: Callable[[Write, int], None],
        skip: Callable[[str, str, Sequence[str]], None],
    ) -> None:
        assert isinstance(history.store, RecordedStore)
        self._logs, self._history, self._store, self._check, self._skip = logs, history, history.store, check, skip
        self.lacks_requests = False
        self._waiting: deque[_Waiting | Callable[[], object]] = deque()
        self._outcomes: deque[Outcome] = deque()
        self._by_name: dict[tuple[str, str], list[Outcome]] = {}
        self._inferred: dict[str, Outcome] = {}
        """By UID, the response from which the latest version of an object is inferred."""
        self._responded = 0.0
        """The time until which all responses were taken."""
        self._has_begun = False
        self._revision = 0

    def take_version(self, version: Version) -> None:
        """Take the next version of any object."""
        request, clocks = version.write, self._logs.clocks
        if request is not None and request.is_new:
            self._limit_times(request)
            self._flush(self._responded - RESPONSE_S)
            self._responded = clocks.now - CLOCKS_DIFFER_S - clocks.shown_s
        elif len(self._waiting) > REMEMBERED:
            self._add_next()
        if version.life.resource in UNREAD:
            return
        if request is not None and not request.sender:
            request = None
        if request and request.verb == "delete" and version.before and is_first_step_of_deletion(version.before):
            self._note_first_step(version.before, request)
        self._waiting.append(_Waiting(version, request, request.began if request else inf))

    def take_outcome(self, outcome: Outcome) -> None:
        """Take the next response without a version."""
        if not outcome.request.sender or outcome.resource in UNREAD:
            return
        if outcome.result in _EFFECTS:
            self._outcomes.append(outcome)
            self._by_name.setdefault((outcome.resource, outcome.name), []).append(outcome)
        elif outcome.result == facts.ACCEPTED and not self._logs.coverage.has_all(outcome.resource):
            self._skip_request(outcome.resource, outcome.request)
            self._store.doubt(outcome.resource, _key(outcome.name))

    def later(self, call: Callable[[], object]) -> None:
        """Call a function when the versions that were taken so far are added."""
        self._waiting.append(call)

    def take_absence(self, life: Life) -> None:
        """An object is absent, although no log may have its deletion."""
        if life.removal is None and life.resource not in UNREAD:
            self.later(lambda: self._remove(life))

    def end(self) -> None:
        """Add the writes that still wait."""
        self._flush(inf)
        self._infer_until(inf)

    # ---- the order of writes

    def _limit_times(self, request: facts.Request) -> None:
        """A patch that changes nothing returns an old version, and a watch has no times. The next new version bounds both."""
        for waiting in reversed(self._waiting):
            if type(waiting) is _Waiting:
                if waiting.request is not None and waiting.request.is_new:
                    return
                if waiting.time > request.ended:
                    waiting.time = request.began

    def _note_first_step(self, version: Version, request: facts.Request) -> None:
        for waiting in reversed(self._waiting):
            if type(waiting) is _Waiting and waiting.version.at <= version.at:
                if waiting.version is version:
                    waiting.request = request
                return

    def _flush(self, time: float) -> None:
        waiting = self._waiting
        while waiting and (type(waiting[0]) is not _Waiting or waiting[0].time <= time):
            self._add_next()

    def _add_next(self) -> None:
        waiting = self._waiting.popleft()
        if type(waiting) is not _Waiting:
            waiting()
            return
        version, time = waiting.version, waiting.time
        self._revision = version.at
        if waiting.request is None:
            outcomes = self._by_name.get((version.life.resource, version.life.name), ())
            time = min([time, *[outcome.request.began for outcome in outcomes if outcome.ended >= self._history.now]])
        if time < inf:
            self._infer_until(time)
            self._history.now = max(self._history.now, time)
        self._add_version(version, waiting.request)

    def _infer_until(self, time: float) -> None:
        """Others may react to a write before its response is logged, so it counts from the start of its request."""
        due = [outcome for outcome in self._outcomes if outcome.request.began < time]
        for outcome in sorted(due, key=lambda outcome: outcome.request.began):
            is_watched = self._logs.coverage.covers(outcome.resource, outcome.name, self._revision - 1, self._revision + 1)
            if not is_watched:
                self._history.now = max(self._history.now, outcome.request.began)
                self._infer(outcome)
            elif outcome.ended > time - CLOCKS_DIFFER_S:
                continue  # its version may still come
            self._outcomes.remove(outcome)
            same = self._by_name[outcome.resource, outcome.name]
            same.remove(outcome)
            if not same:
                del self._by_name[outcome.resource, outcome.name]

    # ---- writes

    def _infer(self, outcome: Outcome) -> None:
        old = self._latest(outcome.resource, _key(outcome.name))
        if old is None:
            self._skip(outcome.resource, outcome.request.sender, _EFFECTS[outcome.result])
        elif outcome.uid in ("", uid(old)) and (new := _with_effect(old, outcome)) is not old:
            self._inferred[uid(old)] = outcome
            self._add(outcome.resource, old, new, outcome.request, outcome.request.place)

    def _add_version(self, version: Version, request: facts.Request | None) -> None:
        kind, key = version.life.resource, _key(version.life.name)
        old, is_watched = self._latest(kind, key), bool(version.streams)
        if old is not None and version.life.uid not in ("", uid(old)):
            old = self._remove_unseen(kind, key, old, is_watched)
        if old is None and self._store.keys.get((kind, version.life.uid)):
            return  # its removal was inferred too early
        inferred = self._inferred.pop(uid(old), None) if old else None
        new = None if version.change == facts.DELETED else _content(version, key, old, request)
        if new is None and version.change != facts.DELETED:
            self._add_without_content(version, request, old)
        elif old is None and version.change != facts.ADDED:
            self._add_first(version, request, new)
        elif old is not None or new is not None:
            if inferred and new and self._history.now <= inferred.ended + RESPONSE_S:
                new = _with_effect(new, inferred) or new
            write = Write("", kind, old, new)
            outcome = self._outcome_of(version, write)
            if not is_watched and not outcome and not _is_explained(version, request, write, is_inferred=bool(inferred)):
                self._note_gap(kind, key)
            if request or outcome or not inferred:
                self._add(kind, old, new, outcome.request if outcome else request, version.place, version.at)
            else:
                self._history.add(write._replace(revision=version.at, time=self._history.now))

    def _add_without_content(self, version: Version, request: facts.Request | None, old: Object | None) -> None:
        """etcd's events and reduced objects only say that something has changed. A response may say what."""
        kind, key = version.life.resource, _key(version.life.name)
        for outcome in self._by_name.get((kind, version.life.name), ()) if old and not request else ():
            if old and (new := _with_effect(old, outcome) or _marked(old, outcome, 0)) is not old:
                self._add(kind, old, new, outcome.request, outcome.request.place, version.at)
                return
        if old and request and request.verb == "delete":
            return  # the next version is its removal
        self._store.doubt(kind, key)
        # etcd also has keys that are no objects, and a response without a body is counted when it is taken.
        if request is not None or (version.streams and kind in KINDS and kind not in self._store.audited.without_bodies):
            self._skip_request(kind, request)

    def _add_first(self, version: Version, request: facts.Request | None, new: Object | None) -> None:
        """The object is older than the logs, or they lack its creation."""
        kind, key = version.life.resource, _key(version.life.name)
        if request is not None or version.streams:
            self._skip_request(kind, request)
        should_be_known = kind in self._store.listed or self._store.is_created(IN, key[0])
        if request is not None and should_be_known and not self._store.is_unknown(kind, key):
            self._note_gap(kind, key)
        if new is not None:
            self._history.add(Write("", kind, None, new, revision=version.at, time=self._history.now))
        if request is not None or self._store.is_unknown(kind, key):
            self._store.doubt(kind, key, self._history.count)

    def _outcome_of(self, version: Version, write: Write) -> Outcome | None:
        outcomes = self._by_name.get((write.kind, version.life.name), ())
        if version.write is not None and version.write.verb == "delete":
            return None
        fitting = (each for each in outcomes if write.change in _EFFECTS[each.result] and each.uid in ("", version.life.uid))
        return next(fitting, None)

    def _add(
        self, kind: str, old: Object | None, new: Object | None, request: facts.Request | None, place: int, revision: int = 0
    ) -> None:
        actor, sent = "", NO_REQUEST
        metadata = (new or old or {})["metadata"]
        if request is not None:
            path = f"/{kind}/{metadata['name']}/{request.subresource}".removesuffix("/")
            actor, sent = request.sender, Request(METHODS.get(request.verb, ""), path)
            self._has_begun = True
        write = Write(actor, kind, old, new, sent, revision, self._history.now, request is not None)
        if not actor and write.change == BINDS and at(new, "spec", "schedulerName") == "default-scheduler":
            write = write._replace(actor=SCHEDULER)
        key = metadata.get("namespace", ""), metadata["name"]
        is_unknown = self._store.is_unknown(kind, key)
        self._history.add(write)
        if old is None:
            self._store.note_creation(write)
        if new is None:
            self._inferred.pop(metadata["uid"], None)
        if is_unknown:
            self._store.doubt(kind, key, self._history.count)
            self._skip(kind, actor, (write.change,))
        else:
            self._check(write, place)

    def _remove(self, life: Life) -> None:
        key = _key(life.name)
        old = self._latest(life.resource, key)
        if old is not None and uid(old) == life.uid and (life.resource, life.name) not in self._by_name:
            self._remove_unseen(life.resource, key, old, is_watched=False)

    def _remove_unseen(self, kind: str, key: Key, old: Object, is_watched: bool) -> None:
        if not is_deleted(old) and not is_watched and kind != "endpoints":  # an API server deletes them with their Service
            self._note_gap(kind, key)
        self._inferred.pop(uid(old), None)
        self._history.add(Write("", kind, old, None, time=self._history.now))

    def _skip_request(self, kind: str, request: facts.Request | None) -> None:
        if request is None:
            self._skip(kind, "", (CREATES, BINDS, UPDATES, DELETES, REMOVES))
        else:
            self._skip(kind, request.sender, _CHANGES.get(request.subresource or request.verb, (UPDATES,)))

    def _note_gap(self, kind: str, key: Key) -> None:
        self.lacks_requests |= self._has_begun
        self._store.doubt(kind, key, self._history.count + 1)

    def _latest(self, kind: str, key: Key) -> Object | None:
        version = self._store.latest[kind].get(key)
        return version.write.new if version else None


def _key(name: str) -> Key:
    namespace, _, own = name.partition("/")
    return namespace, own


def _content(version: Version, key: Key, old: Object | None, request: facts.Request | None) -> Object | None:
    """Return the whole object of a version, or None if the logs do not have it."""
    sighting = version.fullest
    if not sighting.content or sighting.form in (facts.PARTIAL, facts.REDUCED):
        if old is None or request is None or request.replicas is None:
            return None
        generation = old["metadata"].get("generation", 0) + (at(old, "spec", "replicas") != request.replicas)
        metadata = old["metadata"] | {"resourceVersion": str(version.at), "generation": generation}
        return old | {"metadata": metadata, "spec": (old.get("spec") or {}) | {"replicas": request.replicas}}
    value: Object = _decode(sighting.content)
    metadata = value.setdefault("metadata", {})
    metadata["name"], metadata["uid"] = key[1], version.life.uid
    if key[0]:
        metadata["namespace"] = key[0]
    if "kind" not in value and version.life.resource in KINDS:  # the items of a list have none
        value["kind"] = KINDS[version.life.resource].name
    return value


def _with_effect(value: Object, outcome: Outcome) -> Object | None:
    """Return an object after a request without a version in its response; the same object if it has that effect already."""
    if outcome.result == facts.BOUND:
        return value if node_of(value) else value | {"spec": value.get("spec", {}) | {"nodeName": outcome.node}}
    is_running = outcome.resource == "pods" and node_of(value) and not has_ended(value)
    if outcome.result == facts.REMOVED or (outcome.resource == "pods" and not is_running and not finalizers(value)):
        return None
    return _marked(value, outcome, (at(value, "spec", "terminationGracePeriodSeconds") or 0) if is_running else 0)


def _marked(value: Object, outcome: Outcome, grace_s: int) -> Object:
    marks = {"deletionTimestamp": time_text(outcome.ended + grace_s), "deletionGracePeriodSeconds": grace_s}
    return value if is_deleted(value) else value | {"metadata": value["metadata"] | marks}


def _is_explained(version: Version, request: facts.Request | None, write: Write, *, is_inferred: bool) -> bool:
    """Whether a request alone can have made a version of the one before it."""
    old, new = write.old, write.new
    if request is None or old is None:
        return request is not None or is_inferred
    if request.verb == "update" and request.expected and not is_inferred:
        return old["metadata"].get("resourceVersion") == str(request.expected)
    if request.verb == "delete":
        pod = version.object
        return type(pod) is not Pod or (pod.spec.node_name, pod.status.phase) == (node_of(old), at(old, "status", "phase") or "")
    steps = (at(new, "metadata", "generation") or 0) - (old["metadata"].get("generation") or 0)
    return write.change not in (BINDS, DELETES) and steps <= is_inferred + (request.subresource != "status")
