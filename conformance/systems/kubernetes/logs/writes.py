"""Makes the writes that rules check of the versions in logs, and infers those whose responses have no version."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache

from kubeproof.conformance.systems.kubernetes.logs import facts
from kubeproof.conformance.systems.kubernetes.logs.clocks import time_text
from kubeproof.conformance.systems.kubernetes.logs.decoding import decode_version
from kubeproof.conformance.systems.kubernetes.logs.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.gaps import Completeness, RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history import History, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.objects import EVENTS, KINDS, Pod, version_of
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
from kubeproof.conformance.systems.kubernetes.rules.checker import UNREADABLE
from kubeproof.impl.apiserver.messages import Request

UNREAD = frozenset({EVENTS, "leases"})
"""Most writes are of these, and no rule that needs nothing but writes reads them."""
METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
_DELETION = DELETES, REMOVES
_CHANGES = {
    "create": (CREATES,),
    "binding": (BINDS,),
    "eviction": (UPDATES, *_DELETION),
    "delete": _DELETION,
    "deletecollection": _DELETION,
}
_EFFECTS = {facts.BOUND: (BINDS,), facts.DELETING: _DELETION, facts.REMOVED: _DELETION}


class Writes:
    """Adds writes to a history, and gives each to `check` with its line.

    `skip` gets the kind, the actor and the possible changes of a write whose object is unknown.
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
        self.completeness = Completeness(logs.clocks, history.store)
        self.sequencer = Sequencer(logs, self._try_version, self._try_outcome)
        self._inferred: dict[str, Outcome] = {}
        """By UID, the response from which the latest version of an object is inferred."""
        self.deleting_until = 0.0
        """When the last deletion ended of those that were inferred at their start."""
        self._begin = 0
        """The first revision that a request in the audit logs has certainly made."""

    def take_version(self, version: Version) -> None:
        """Take the next version of any object."""
        if version.write is not None and version.write.is_new:
            self.sequencer.pass_write(version.write)
        if version.life.resource not in UNREAD:
            self.sequencer.take_version(version)
        if version.change == facts.DELETED and version.write is not None and _hides_a_step(version):
            life, request = version.life, version.write
            if request.sender and self._logs.clocks.has_write_since(request):
                self.sequencer.take_outcome(Outcome(request.ended, request, facts.REMOVED, life.resource, life.name, life.uid))

    def take_outcome(self, outcome: Outcome) -> None:
        """Take the next response without a version."""
        may_have_written = outcome.request.verb != "get" and outcome.result in (*facts.SUCCESSES, facts.UNKNOWN)
        if may_have_written and outcome.request.sender and outcome.resource not in UNREAD:
            self.sequencer.take_outcome(outcome)

    def take_absence(self, life: Life) -> None:
        """An object may be absent, although no log has its deletion."""
        if life.absence is not None and life.removal is None and life.resource not in UNREAD:
            self.sequencer.later(lambda: self._remove(life))

    def _try_version(self, version: Version, request: facts.Request | None) -> None:
        try:
            self._add_version(version, request)
        except UNREADABLE:
            self._note_unreadable(version.life.resource, version.life.name)

    def _try_outcome(self, outcome: Outcome) -> None:
        try:
            self._infer(outcome)
        except UNREADABLE:
            self._note_unreadable(outcome.resource, outcome.name)

    def _note_unreadable(self, kind: str, name: str) -> None:
        """Other properties need fewer fields, so the logs stay valid."""
        self._store.doubt(kind, _key(name), is_new=True)
        self._skip_request(kind, None)

    def _infer(self, outcome: Outcome) -> None:
        key = _key(outcome.name)
        old = self._latest(outcome.resource, key)
        self._history.now = self.sequencer.now
        if outcome.result == facts.ACCEPTED:  # the audit policy omits its bodies
            self._skip_request(outcome.resource, outcome.request)
            self._store.doubt(outcome.resource, key, is_new=outcome.request.verb == "create")
        elif outcome.result == facts.UNKNOWN:
            if old is not None:
                self._store.doubt(outcome.resource, key)
        elif old is None:
            if key not in self._store.latest[outcome.resource]:  # otherwise a concurrent deletion has removed it
                self._skip(outcome.resource, outcome.request.sender, _EFFECTS[outcome.result])
        elif outcome.uid in ("", uid(old)):
            self._inferred[uid(old)] = outcome  # even the eviction of a terminating pod adds a condition
            if (new := _with_effect(old, outcome)) is not old:
                self._add(outcome.resource, old, new, outcome.request, outcome.request.place)
                if outcome.result != facts.BOUND:
                    self.deleting_until = max(self.deleting_until, outcome.ended)

    def _add_version(self, version: Version, request: facts.Request | None) -> None:
        life = version.life
        kind, key, old = life.resource, _key(life.name), None
        self._history.now = self.sequencer.now
        self.completeness.pass_version(version.at, self.sequencer.now)
        if latest := self._store.latest[kind].get(key):
            old = latest.write.new
        if old is not None and life.uid not in ("", old["metadata"]["uid"]):
            self._remove_unseen(kind, key, old, is_watched=bool(version.streams))
            old = None
        if old is None and self._was_added(version):
            return  # its removal was inferred too early
        new = None
        if version.change != facts.DELETED and (new := decode_version(version, key, old, request)) is None:
            self._add_without_content(version, request, old)
        elif old is not None:
            self._add_change(version, request, old, new)
        elif version.change != facts.ADDED:
            self._add_first(version, request, new)
        else:
            if request is None and not version.streams:
                self._note_gap(kind, key)
            self._add(kind, None, new, request, version.place, version.at)

    def _was_added(self, version: Version) -> bool:
        """Whether the history has had an earlier version of this object, even if it has forgotten that."""
        before, life = version.before, version.life
        was_whole = before is not None and before.life is life and before.is_whole
        return (life.resource, life.uid) in self._store.keys or (
            was_whole and not self._store.is_unknown(life.resource, _key(life.name))
        )

    def _add_change(self, version: Version, request: facts.Request | None, old: Object, new: Object | None) -> None:
        kind, name, outcome = version.life.resource, version.life.name, None
        if (rival := version.rival) is not None and request is not None and rival.sender and not request.is_new:
            is_deletion = Write("", kind, old, new).change in _DELETION
            request = rival if (rival.verb == "delete") == is_deletion else request
        inferred = self._inferred.pop(old["metadata"]["uid"], None)
        if inferred and new and (later := _with_effect(new, inferred)) is not new:
            # This version has come first. Caches may have it, and the next one is still to come.
            self._history.add(
                Write(request.sender if request else "", kind, old, new, revision=version.at, time=self._history.now)
            )
            self._history.add(Write("", kind, new, later or new, time=self._history.now))
            self._inferred[uid(new)] = inferred
            self._skip(kind, request.sender if request else "", (UPDATES,))
            return
        if (outcomes := self.sequencer.find_outcomes(kind, name)) and (request is None or request.verb != "delete"):
            outcome = _find_cause(Write("", kind, old, new), outcomes, has_request=request is not None)
        if outcome is not None:
            self._add(kind, old, new, outcome.request, version.place, version.at, outcome.result != facts.UNKNOWN)
            return
        if not version.streams and not _is_explained(version, request, old, new, is_inferred=inferred is not None):
            if version_of(old["metadata"].get("resourceVersion", "")) < self._begin:  # it may have changed before the logs begin
                self._store.doubt(kind, _key(name), self._history.count + 1)
            else:
                self._note_gap(kind, _key(name))
        if request is None and inferred:  # it was checked when it was inferred
            self._history.add(Write("", kind, old, new, revision=version.at, time=self._history.now))
        else:
            self._add(kind, old, new, request, version.place, version.at)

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
        self._store.doubt(kind, key, is_new=version.change == facts.ADDED)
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
        history, store = self._history, self._store
        if request is None:
            write = Write("", kind, old, new, NO_REQUEST, revision, history.now, False)
            write = write._replace(actor=self._presume_actor(write))
        else:
            sent = _make_request(request.verb, request.subresource)
            write = Write(request.sender, kind, old, new, sent, revision, history.now, is_acknowledged)
            if request.is_new and not self._begin:
                self._begin = revision
        key = history.add(write).key
        if old is None:
            store.note_creation(write)
        elif new is None:
            self._inferred.pop(uid(old), None)
        if store.is_unknown(kind, key):
            store.doubt(kind, key, history.count)
            self._skip(kind, write.actor, (write.change,))
        else:
            self._check(write, place)

    def _presume_actor(self, write: Write) -> str:
        """Return the actor of a write that no audit log has, where only one comes into question."""
        if write.change == BINDS and at(write.new, "spec", "schedulerName") == "default-scheduler":
            return SCHEDULER
        return "kube-apiserver" if write.new is None and self._begin and _goes_without_request(write.kind) else ""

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
            self._skip(kind, request.sender, _find_changes(request))

    def _note_gap(self, kind: str, key: Key) -> None:
        if self._begin and not self._store.is_unknown(kind, key):
            self.completeness.note_gap(self._history.now)
        self._store.doubt(kind, key, self._history.count + 1)

    def _latest(self, kind: str, key: Key) -> Object | None:
        version = self._store.latest[kind].get(key)
        return version.write.new if version else None


def _key(name: str) -> Key:
    namespace, _, own = name.partition("/")
    return namespace, own


def _hides_a_step(removal: Version) -> bool:
    """Whether a deletion has marked a pod before it removed it, in a version that no log has, but controllers observe."""
    pod = removal.before.object if removal.before else None
    return type(pod) is Pod and not pod.metadata.deletion_timestamp and not removal.streams


def _goes_without_request(kind: str) -> bool:
    """Whether API servers delete such objects by themselves: with their Service, or their CustomResourceDefinition."""
    return kind == "endpoints" or "." in kind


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


def _find_cause(write: Write, outcomes: Sequence[Outcome], *, has_request: bool) -> Outcome | None:
    """Return the response without a version whose request has made a write."""
    own = [outcome for outcome in outcomes if outcome.uid in ("", uid(write.value))]
    causes = [outcome for outcome in own if write.change in _EFFECTS.get(outcome.result, ())]
    if not has_request:
        causes += [outcome for outcome in own if write.change in _find_changes(outcome.request)]
    return causes[0] if causes else None


def _find_changes(request: facts.Request) -> Sequence[str]:
    """Return the changes that a request may make."""
    return _CHANGES.get(request.subresource or request.verb, (UPDATES,))


@cache
def _make_request(verb: str, subresource: str) -> Request:
    """Rules that run on logs read only the method, and the end of the path."""
    return Request(METHODS.get(verb, ""), f"/{subresource}")


def _is_explained(version: Version, request: facts.Request | None, old: Object, new: Object | None, *, is_inferred: bool) -> bool:
    """Whether a request alone can have made a version of the one before it."""
    if request is None:
        return is_inferred or (new is None and _goes_without_request(version.life.resource))
    if request.verb == "update" and request.expected and not is_inferred:
        return bool(old["metadata"].get("resourceVersion") == str(request.expected))
    if request.verb == "delete" or new is None:
        pod = version.object
        return type(pod) is not Pod or (pod.spec.node_name, pod.status.phase) == (node_of(old), at(old, "status", "phase") or "")
    steps: int = new["metadata"].get("generation", 0) - old["metadata"].get("generation", 0)
    is_same = is_deleted(old) == is_deleted(new) and (type(version.object) is not Pod or node_of(old) == node_of(new))
    return is_same and steps <= is_inferred + (request.subresource != "status")
