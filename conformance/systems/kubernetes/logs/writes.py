"""Makes the writes that rules check of the versions in logs, and infers those whose responses have no version."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.logs import facts
from kubeproof.conformance.systems.kubernetes.logs.clocks import time_text
from kubeproof.conformance.systems.kubernetes.logs.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history import History, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.objects import EVENTS, KINDS, Pod
from kubeproof.conformance.systems.kubernetes.logs.sequence import Sequencer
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
        self.sequencer = Sequencer(logs, self._add_version, self._infer)
        self._inferred: dict[str, Outcome] = {}
        """By UID, the response from which the latest version of an object is inferred."""
        self._has_begun = False

    def take_version(self, version: Version) -> None:
        """Take the next version of any object."""
        if version.write is not None and version.write.is_new:
            self.sequencer.pass_write(version.write)
        if version.life.resource not in UNREAD:
            self.sequencer.take_version(version)

    def take_outcome(self, outcome: Outcome) -> None:
        """Take the next response without a version."""
        may_have_written = outcome.request.verb != "get" and outcome.result in (*facts.SUCCESSES, facts.UNKNOWN)
        if may_have_written and outcome.request.sender and outcome.resource not in UNREAD:
            self.sequencer.take_outcome(outcome)

    def take_absence(self, life: Life) -> None:
        """An object may be absent, although no log has its deletion."""
        if life.absence is not None and life.removal is None and life.resource not in UNREAD:
            self.sequencer.later(lambda: self._remove(life))

    def _infer(self, outcome: Outcome) -> None:
        key = _key(outcome.name)
        old = self._latest(outcome.resource, key)
        self._history.now = self.sequencer.now
        if outcome.result == facts.ACCEPTED:  # the audit policy omits its bodies
            self._skip_request(outcome.resource, outcome.request)
            self._store.doubt(outcome.resource, key)
        elif outcome.result == facts.UNKNOWN:
            if old is not None:
                self._store.doubt(outcome.resource, key)
        elif old is None:
            self._skip(outcome.resource, outcome.request.sender, _EFFECTS[outcome.result])
        elif outcome.uid in ("", uid(old)):
            self._inferred[uid(old)] = outcome  # even the eviction of a terminating pod adds a condition
            if (new := _with_effect(old, outcome)) is not old:
                self._add(outcome.resource, old, new, outcome.request, outcome.request.place)

    def _add_version(self, version: Version, request: facts.Request | None) -> None:
        kind, key = version.life.resource, _key(version.life.name)
        self._history.now = self.sequencer.now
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
            if inferred and new and (later := _with_effect(new, inferred)) is not new:
                new, self._inferred[uid(new)] = later or new, inferred  # this version has come first
            write = Write("", kind, old, new)
            outcome = self._outcome_of(version, request, write)
            if not is_watched and not outcome and not _is_explained(version, request, write, is_inferred=bool(inferred)):
                self._note_gap(kind, key)
            if request or outcome or not inferred:
                is_acknowledged = outcome is None or outcome.result != facts.UNKNOWN
                self._add(kind, old, new, outcome.request if outcome else request, version.place, version.at, is_acknowledged)
            else:
                self._history.add(write._replace(revision=version.at, time=self._history.now))

    def _add_without_content(self, version: Version, request: facts.Request | None, old: Object | None) -> None:
        """etcd's events and reduced objects only say that something has changed. A response may say what."""
        kind, key = version.life.resource, _key(version.life.name)
        outcomes = self.sequencer.find_outcomes(kind, version.life.name)
        for outcome in [each for each in outcomes if each.result in _EFFECTS]:
            if old and not request and (new := _with_effect(old, outcome) or _marked(old, outcome, 0)) is not old:
                self._add(kind, old, new, outcome.request, outcome.request.place, version.at)
                return
        if old and request and request.verb == "delete":
            return  # the next version is its removal
        self._store.doubt(kind, key)
        if request is not None or outcomes:
            self._skip_request(kind, request or outcomes[0].request)
        elif version.streams and kind in KINDS:  # etcd also has keys that are no objects
            self._skip_request(kind, None)

    def _add_first(self, version: Version, request: facts.Request | None, new: Object | None) -> None:
        """The object is older than the logs, or they lack its creation."""
        kind, key = version.life.resource, _key(version.life.name)
        if request is not None or version.streams:
            self._skip_request(kind, request)
        should_be_known = kind in self._store.listed or self._store.is_created(IN, key[0])
        if request is not None and should_be_known:
            self._note_gap(kind, key)
        if new is not None:
            self._history.add(Write("", kind, None, new, revision=version.at, time=self._history.now))
        if request is not None or self._store.is_unknown(kind, key):
            self._store.doubt(kind, key, self._history.count)

    def _outcome_of(self, version: Version, request: facts.Request | None, write: Write) -> Outcome | None:
        """Return the response without a version whose request has made a version. An eviction also adds a condition."""
        outcomes = self.sequencer.find_outcomes(write.kind, version.life.name)
        if not outcomes or (request is not None and request.verb == "delete"):
            return None
        own = [outcome for outcome in outcomes if outcome.uid in ("", version.life.uid)]
        fitting = [outcome for outcome in own if write.change in _EFFECTS.get(outcome.result, ())]
        return next(iter(fitting or (own if request is None else ())), None)

    def _add(
        self,
        kind: str,
        old: Object | None,
        new: Object | None,
        request: facts.Request | None,
        place: int,
        revision: int = 0,
        is_acknowledged: bool = True,
    ) -> None:
        actor, sent = "", NO_REQUEST
        metadata = (new or old or {})["metadata"]
        if request is not None:
            path = f"/{kind}/{metadata['name']}/{request.subresource}".removesuffix("/")
            actor, sent = request.sender, Request(METHODS.get(request.verb, ""), path)
            self._has_begun = True
        write = Write(actor, kind, old, new, sent, revision, self._history.now, request is not None and is_acknowledged)
        if not actor and write.change == BINDS and at(new, "spec", "schedulerName") == "default-scheduler":
            write = write._replace(actor=SCHEDULER)
        elif not actor and new is None and self._has_begun and _goes_without_request(kind):
            write = write._replace(actor="kube-apiserver")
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
        if old is not None and uid(old) == life.uid and not self.sequencer.find_outcomes(life.resource, life.name):
            self._remove_unseen(life.resource, key, old, is_watched=False)

    def _remove_unseen(self, kind: str, key: Key, old: Object, is_watched: bool) -> None:
        if not is_deleted(old) and not is_watched and not _goes_without_request(kind):
            self._note_gap(kind, key)
        self._inferred.pop(uid(old), None)
        self._history.add(Write("", kind, old, None, time=self._history.now))

    def _skip_request(self, kind: str, request: facts.Request | None) -> None:
        if request is None:
            self._skip(kind, "", (CREATES, BINDS, UPDATES, DELETES, REMOVES))
        else:
            self._skip(kind, request.sender, _CHANGES.get(request.subresource or request.verb, (UPDATES,)))

    def _note_gap(self, kind: str, key: Key) -> None:
        self.lacks_requests |= self._has_begun and not self._store.is_unknown(kind, key)
        self._store.doubt(kind, key, self._history.count + 1)

    def _latest(self, kind: str, key: Key) -> Object | None:
        version = self._store.latest[kind].get(key)
        return version.write.new if version else None


def _key(name: str) -> Key:
    namespace, _, own = name.partition("/")
    return namespace, own


def _goes_without_request(kind: str) -> bool:
    """Whether API servers delete such objects by themselves: with their Service, or their CustomResourceDefinition."""
    return kind == "endpoints" or "." in kind


def _content(version: Version, key: Key, old: Object | None, request: facts.Request | None) -> Object | None:
    """Return the whole object of a version, or None if the logs do not have it."""
    sighting = version.fullest
    if sighting.form == facts.PARTIAL and sighting.content and old is not None and request is not None:
        # The garbage collector and the namespace controller write and receive only metadata.
        metadata = _decode(sighting.content).get("metadata", {})
        has_same_spec = request.verb == "delete" or metadata.get("generation") == old["metadata"].get("generation")
        return old | {"metadata": metadata} if has_same_spec and not request.subresource else None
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
        return request is not None or is_inferred or (new is None and _goes_without_request(write.kind))
    if request.verb == "update" and request.expected and not is_inferred:
        return old["metadata"].get("resourceVersion") == str(request.expected)
    if request.verb == "delete":
        pod = version.object
        return type(pod) is not Pod or (pod.spec.node_name, pod.status.phase) == (node_of(old), at(old, "status", "phase") or "")
    steps = (at(new, "metadata", "generation") or 0) - (old["metadata"].get("generation") or 0)
    return write.change not in (BINDS, DELETES) and steps <= is_inferred + (request.subresource != "status")
