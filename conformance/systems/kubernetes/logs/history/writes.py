"""Reconstructs from logs the writes (actor, old object, new object) that the shared rules about controllers check.

The simple case is two consecutive versions of an object, with the audited request that made the second. The rest of this module
handles what logs omit:

- The response to a binding, an eviction or a deletion may contain no object. Its effect is then inferred from the previous
  version.
- A version may lack its content, or its predecessor. The object is then marked as unknown (gaps.py), and the write is skipped.
- A change that no logged request explains shows that the audit logs are incomplete.

tallies.py feeds it with notices (notices.py), and gets the writes by callbacks.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS, parse_resource_version
from kubeproof.conformance.systems.kubernetes.logs.history.decoding import decode_version
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Completeness, RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed, Vanished
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, has_ended, is_deleted, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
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
from kubeproof.conformance.systems.kubernetes.rules.checker import MALFORMED_OBJECT_ERRORS
from kubeproof.impl.apiserver.messages import Request

METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
_DELETION = DELETES, REMOVES
_CHANGES = {
    "create": (CREATES,),
    "binding": (BINDS,),
    "eviction": (UPDATES, *_DELETION),
    "delete": _DELETION,
    "deletecollection": _DELETION,
}
"""The changes that a request may make, by its subresource or verb."""
_EFFECTS = {facts.BOUND: (BINDS,), facts.DELETING: _DELETION, facts.REMOVED: _DELETION}
"""The changes that the result of an Outcome implies."""


class WriteReconstructor:
    """Adds writes to a history, and gives each to `check` with its line.

    `skip` gets the kind, the actor and the possible changes of a write whose object is unknown.
    """

    def __init__(
        self,
        clocks: Clocks,
        history: History,
        check: Callable[[Write, int], None],
        skip: Callable[[str, str, Sequence[str]], None],
    ) -> None:
        assert isinstance(history.store, RecordedStore)
        self._history = history
        self._store = history.store
        self._check = check
        self._skip = skip
        self.completeness = Completeness(clocks, history.store)
        self._inferred: dict[str, Outcome] = {}
        """By UID, the response from which the latest version of an object is inferred."""
        self.deleting_until = 0.0
        """The latest end of an inferred deletion. Such a deletion is added at the start of its request."""
        self._begin = 0
        """The first revision that a request in the audit logs has certainly made."""

    def take_version(self, version: Changed) -> None:
        """Add the write that has made a version."""
        self._history.now = version.time
        try:
            self._add_version(version, version.request)
        except MALFORMED_OBJECT_ERRORS:
            self._note_unreadable(version.resource, version.name)

    def take_outcome(self, outcome: Outcome, time: float) -> None:
        """Add the write that a response without a version implies."""
        self._history.now = time
        try:
            self._infer(outcome)
        except MALFORMED_OBJECT_ERRORS:
            self._note_unreadable(outcome.resource, outcome.name)

    def take_absence(self, absent: Vanished) -> None:
        """Remove an object whose deletion is in no log."""
        key = _split_name(absent.name)
        old = self._get_latest(absent.resource, key)
        if old is not None and uid(old) == absent.uid:
            self._remove_unlogged(absent.resource, key, old, is_watched=False)

    def _note_unreadable(self, kind: str, name: str) -> None:
        """Skip an object that cannot be decoded. The logs stay valid, since other properties need fewer fields."""
        self._store.mark_unknown(kind, _split_name(name), is_new=True)
        self._skip_request(kind, None)

    def _infer(self, outcome: Outcome) -> None:
        key = _split_name(outcome.name)
        old = self._get_latest(outcome.resource, key)
        if outcome.result == facts.ACCEPTED:  # the audit policy omits its bodies
            self._skip_request(outcome.resource, outcome.request)
            self._store.mark_unknown(outcome.resource, key, is_new=outcome.request.verb == "create")
        elif outcome.result == facts.UNKNOWN:
            if old is not None:
                self._store.mark_unknown(outcome.resource, key)
        elif old is None:
            if key not in self._store.latest[outcome.resource]:  # otherwise a concurrent deletion has removed it
                self._skip(outcome.resource, outcome.request.sender, _EFFECTS[outcome.result])
        elif outcome.uid in ("", uid(old)):
            self._inferred[uid(old)] = outcome  # even the eviction of a terminating pod adds a condition
            if (new := _apply_outcome(old, outcome)) is not old:
                self._add(outcome.resource, old, new, outcome.request, outcome.request.place)
                if outcome.result != facts.BOUND:
                    self.deleting_until = max(self.deleting_until, outcome.ended)

    def _add_version(self, version: Changed, request: facts.Request | None) -> None:
        """Add a version as a creation, as a change of a known object, or as the first sighting of an older object."""
        kind = version.resource
        key = _split_name(version.name)
        old = None
        self.completeness.pass_version(version.at, version.time)
        if latest := self._store.latest[kind].get(key):
            old = latest.write.new
        if old is not None and version.uid not in ("", old["metadata"]["uid"]):
            self._remove_unlogged(kind, key, old, is_watched=version.is_watched)
            old = None
        if old is None and self._was_added(version):
            return  # its removal was inferred too early
        new = None
        if version.change != facts.DELETED and (new := decode_version(version, key, old)) is None:
            self._add_without_content(version, request, old)
            return
        if new is not None:
            self._store.note_line(kind, new, version.place)
        if old is not None:
            self._add_change(version, request, old, new)
        elif version.change != facts.ADDED:
            self._add_first(version, request, new)
        else:
            if request is None and not version.is_watched:
                self._note_gap(kind, key)
            self._add(kind, None, new, request, version.place, version.at)

    def _was_added(self, version: Changed) -> bool:
        """Whether the history has had an earlier version of this object, even if it has forgotten that."""
        if (version.resource, version.uid) in self._store.keys:
            return True
        return version.follows_whole and not self._store.is_unknown(version.resource, _split_name(version.name))

    def _add_change(self, version: Changed, request: facts.Request | None, old: Object, new: Object | None) -> None:
        """Add the write that turns a known object into its next version, and find the request that has made it."""
        kind = version.resource
        name = version.name
        outcome = None
        if (rival := version.rival) is not None and request is not None and rival.sender and not request.is_new:
            # A deletion and another write have both returned this version. The kind of change tells which has made it.
            is_deletion = Write("", kind, old, new).change in _DELETION
            if (rival.verb == "delete") == is_deletion:
                request = rival
        inferred = self._inferred.pop(old["metadata"]["uid"], None)
        if inferred and new and (later := _apply_outcome(new, inferred)) is not new:
            # This version precedes the write that was inferred. Caches may have it, and that write's version is still to come.
            self._history.add(
                Write(request.sender if request else "", kind, old, new, revision=version.at, time=self._history.now)
            )
            self._history.add(Write("", kind, new, later or new, time=self._history.now))
            self._inferred[uid(new)] = inferred
            self._skip(kind, request.sender if request else "", (UPDATES,))
            return
        if version.outcomes and (request is None or request.verb != "delete"):
            outcome = _find_cause(Write("", kind, old, new), version.outcomes, has_request=request is not None)
        if outcome is not None:
            self._add(kind, old, new, outcome.request, version.place, version.at, outcome.result != facts.UNKNOWN)
            return
        if not version.is_watched and not _is_explained(version, request, old, new, is_inferred=inferred is not None):
            if (
                parse_resource_version(old["metadata"].get("resourceVersion", "")) < self._begin
            ):  # it may have changed before the logs start
                self._store.mark_unknown(kind, _split_name(name), self._history.count + 1)
            else:
                self._note_gap(kind, _split_name(name))
        if request is None and inferred:  # it was checked when it was inferred
            self._history.add(Write("", kind, old, new, revision=version.at, time=self._history.now))
        else:
            self._add(kind, old, new, request, version.place, version.at)

    def _add_without_content(self, version: Changed, request: facts.Request | None, old: Object | None) -> None:
        """Handle a version from etcd's events or a reduced object, which only says that something changed.

        A response may say what.
        """
        kind = version.resource
        key = _split_name(version.name)
        outcomes = version.outcomes
        for outcome in [candidate for candidate in outcomes if candidate.result in _EFFECTS]:
            if old and not request and (new := _apply_outcome(old, outcome) or _mark_deleted(old, outcome, 0)) is not old:
                self._add(kind, old, new, outcome.request, outcome.request.place, version.at)
                return
        if old and request and request.verb == "delete":
            return  # the next version is its removal
        self._store.mark_unknown(kind, key, is_new=version.change == facts.ADDED)
        if request is not None or outcomes:
            self._skip_request(kind, request or outcomes[0].request)
        elif version.is_watched and kind in KINDS:  # etcd also has keys that are no objects
            self._skip_request(kind, None)

    def _add_first(self, version: Changed, request: facts.Request | None, new: Object | None) -> None:
        """Add the first known version of an object that is older than the logs, or whose creation they lack."""
        kind = version.resource
        key = _split_name(version.name)
        if request is not None or version.is_watched:
            self._skip_request(kind, request)
        should_be_known = kind in self._store.listed or self._store.is_created(IN, key[0])
        if request is not None and should_be_known:
            self._note_gap(kind, key)
        if new is not None:
            self._history.add(Write("", kind, None, new, revision=version.at, time=self._history.now))
        if request is not None or self._store.is_unknown(kind, key):
            self._store.mark_unknown(kind, key, self._history.count)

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
        """Append a write to the history, and check it unless the object's previous version is unknown."""
        history = self._history
        store = self._store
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
            store.mark_unknown(kind, key, history.count)
            self._skip(kind, write.actor, (write.change,))
        else:
            self._check(write, place)

    def _presume_actor(self, write: Write) -> str:
        """Return the actor of a write that no audit log has, if only one is possible, or else ""."""
        if write.change == BINDS and at(write.new, "spec", "schedulerName") == "default-scheduler":
            return SCHEDULER
        return "kube-apiserver" if write.new is None and self._begin and _is_deleted_by_server(write.kind) else ""

    def _remove_unlogged(self, kind: str, key: Key, old: Object, is_watched: bool) -> None:
        if not is_deleted(old) and not is_watched and not _is_deleted_by_server(kind):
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
        self._store.mark_unknown(kind, key, self._history.count + 1)

    def _get_latest(self, kind: str, key: Key) -> Object | None:
        version = self._store.latest[kind].get(key)
        return version.write.new if version else None


def _split_name(name: str) -> Key:
    namespace, _, own = name.partition("/")
    return namespace, own


def _is_deleted_by_server(kind: str) -> bool:
    """Whether API servers delete such objects by themselves: with their Service, or their CustomResourceDefinition."""
    return kind == "endpoints" or "." in kind


def _apply_outcome(value: Object, outcome: Outcome) -> Object | None:
    """Return an object after a request without a version in its response; the same object if it has that effect already."""
    if outcome.result == facts.BOUND:
        return value if node_of(value) else value | {"spec": value.get("spec", {}) | {"nodeName": outcome.node}}
    is_running = outcome.resource == "pods" and node_of(value) and not has_ended(value)
    if outcome.result == facts.REMOVED or (outcome.resource == "pods" and not is_running and not finalizers(value)):
        return None
    if not is_running:
        return _mark_deleted(value, outcome, 0)
    return _mark_deleted(value, outcome, at(value, "spec", "terminationGracePeriodSeconds") or 0)


def _mark_deleted(value: Object, outcome: Outcome, grace_s: int) -> Object:
    marks = {"deletionTimestamp": format_timestamp(outcome.ended + grace_s), "deletionGracePeriodSeconds": grace_s}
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


def _is_explained(version: Changed, request: facts.Request | None, old: Object, new: Object | None, *, is_inferred: bool) -> bool:
    """Whether the request alone can have turned `old` into `new`. If not, the logs lack a write in between."""
    if request is None:
        return is_inferred or (new is None and _is_deleted_by_server(version.resource))
    if request.verb == "update" and request.expected and not is_inferred:
        return bool(old["metadata"].get("resourceVersion") == str(request.expected))
    if request.verb == "delete" or new is None:
        return version.node_and_phase in (None, (node_of(old), at(old, "status", "phase") or ""))
    steps: int = new["metadata"].get("generation", 0) - old["metadata"].get("generation", 0)
    is_same = is_deleted(old) == is_deleted(new) and (version.node_and_phase is None or node_of(old) == node_of(new))
    # The request may raise the generation by one unless it writes the status, and so may an inferred write before it.
    allowed_steps = 0 if request.subresource == "status" else 1
    if is_inferred:
        allowed_steps += 1
    return is_same and steps <= allowed_steps
