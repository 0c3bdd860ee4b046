"""Reconstructs from logs the writes (actor, old object, new object) that the shared rules about controllers check.

The simple case is two consecutive versions of an object, with the audited request that made the second. The rest of this module
handles what logs omit:

- A response may contain no object. Its effect is then inferred from the previous version (inference.py).
- A version may lack its content, or its predecessor. The object is then marked as unknown (gaps.py), and the write is skipped.
- A change that no logged request explains shows that the audit logs are incomplete (completeness.py).

tallies.py feeds it with notices (notices.py), and gets the writes by callbacks.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache, cached_property
from math import inf
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import (
    KINDS,
    describe_named_object,
    has_dry_runs,
    list_trimmed_parts,
    parse_resource_version,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import GKE
from kubeproof.conformance.systems.kubernetes.logs.history.completeness import Completeness, find_edges, name_scope
from kubeproof.conformance.systems.kubernetes.logs.history.decoding import Undecodable, decode_content, decode_version
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore, Start
from kubeproof.conformance.systems.kubernetes.logs.history.inference import apply_outcome, find_reduced_effect
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed, Vanished
from kubeproof.conformance.systems.kubernetes.logs.history.screening import describe_invalid, describe_invalid_body
from kubeproof.conformance.systems.kubernetes.logs.history.timing import SKEW_S, Timing
from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect, mark_deleted
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, Object, at, is_deleted, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    CONDITIONS,
    DELETION,
    LABELS,
    NODE_NAME,
    OWNERS,
    PHASE,
    REPLICAS,
    Field,
    Knowledge,
)
from kubeproof.conformance.systems.kubernetes.objects.states import IN, Key, iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import (
    BINDS,
    CREATES,
    DELETES,
    NO_REQUEST,
    REMOVES,
    SCHEDULER,
    UPDATES,
    WORKLOADS,
    Write,
)
from kubeproof.conformance.systems.kubernetes.rules.placement import get_scheduler_name
from kubeproof.impl.apiserver.messages import Request

METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
_DELETION = DELETES, REMOVES
_BESIDES_BINDING = CREATES, UPDATES, *_DELETION
_CHANGES = {
    "create": (CREATES,),
    "binding": (BINDS,),
    "eviction": (UPDATES, *_DELETION),
    "delete": _DELETION,
    "deletecollection": _DELETION,
}
"""The changes that a request may make, by its subresource or verb."""
_EFFECTS = {facts.BOUND: (BINDS,), facts.DELETING: _DELETION, facts.REMOVED: _DELETION, facts.EMPTIED: _DELETION}
"""The changes that the result of an Outcome implies."""
_INDEXED = {
    "pods": (LABELS, NODE_NAME),
    "poddisruptionbudgets": (("spec", "selector"),),
    "horizontalpodautoscalers": (("spec", "scaleTargetRef"),),
}
"""The store finds objects by these fields and by their owners, so a query would miss one with a stand-in there."""
_COUNTED = DELETION, PHASE, (*CONDITIONS, "Ready", "status")
"""The store counts the pods of an owner by these fields."""


class Invalid(NamedTuple):
    """What is wrong with an object that the write at a place needs."""

    place: int
    problem: str


class WriteReconstructor:
    """Adds writes to a history, and gives each to `check` with its line.

    `skip` gets the kind, the actor and the possible changes of a write whose object is unknown. If only its previous version
    is, `check_alone` gets the write, too. Any client that binds a pod of the `profiles` that the user has named counts as the
    scheduler.
    """

    def __init__(
        self,
        clocks: Clocks,
        history: History,
        timing: Timing,
        check: Callable[[Write, int], None],
        check_alone: Callable[[Write, int], None],
        skip: Callable[[str, str, Sequence[str]], None],
        profiles: Sequence[str],
    ) -> None:
        assert isinstance(history.store, RecordedStore)
        self._history = history
        self._store = history.store
        self._check = check
        self._check_alone = check_alone
        self._skip = skip
        self._profiles = profiles
        self._clocks = clocks
        self._timing = timing
        self._inferred: dict[str, list[Outcome]] = {}
        """By UID, the last responses from which the latest version of an object is inferred."""
        self._timed_out: Counter[tuple[str, str]] = Counter()
        """By kind and namespace, the creations that may have been stored although they have failed."""
        self.bare_writes: set[tuple[str, Key]] = set()
        """The objects that have had a deletion without bodies, or any such write since a snapshot has supplied them."""
        self.invalid: dict[str, Invalid] = {}
        """By kind, the first object that was skipped because it is invalid."""
        self._started: dict[str, int] = {}
        """By UID, the revisions of the objects that a snapshot has supplied."""
        self._unknown: dict[str, frozenset[Field]] = {}
        """By UID, the fields of these objects that no response has shown yet."""
        self._begin = 0
        """The first revision that a request in the audit logs has certainly made."""

    @cached_property
    def completeness(self) -> Completeness:
        """Where the audit logs have every request. It may be used only when all of them are read."""
        return Completeness(self._clocks.find_common_time())

    @cached_property
    def _edges(self) -> Edges:
        return find_edges(self._store.audited, self._clocks)

    def start_from(self, start: Start) -> None:
        """Add the objects that have existed at the start of the logs. An invalid one is unknown."""
        self._store.scopes |= start.scopes
        for (kind, key), known in start.objects.items():
            self._store.mark_unknown(kind, key)
            if known and known.has(OWNERS, *_INDEXED.get(kind, ())):
                with suppress(Undecodable, *READ_ERRORS):
                    self._add_origin(kind, key, known)

    def has_origin(self, value: Object) -> bool:
        """Whether the start has supplied an object."""
        return uid(value) in self._started

    def _add_origin(self, kind: str, key: Key, known: Knowledge) -> None:
        # A copy has only the fields of logged versions, and so differs from these only where the object has changed.
        value = decode_content(msgspec.json.encode(known.value), key, uid(known.value))
        self._timing.add(Write("", kind, None, self._store.guard(kind, Knowledge(value, known.unknown))))
        self._started[uid(value)] = parse_resource_version(value["metadata"]["resourceVersion"])
        self._store.mark_unknown(kind, key, 0)
        if known.unknown:
            self._unknown[uid(value)] = known.unknown
        if kind == "pods" and not known.has(*_COUNTED):
            self._store.miscounted[key] = inf

    def _carry_unknown(self, kind: str, new: Object, request: facts.Request | None) -> Object:
        """Return a state that was computed from the one before, in which the same fields are unknown."""
        if request and request.replicas is not None:
            self._unknown[uid(new)] -= {REPLICAS}
        return self._store.guard(kind, Knowledge(new, self._unknown[uid(new)]))

    def _note_shown(self, kind: str, value: Object) -> None:
        """Note that the next state has all fields of an object."""
        del self._unknown[uid(value)]
        if kind == "pods" and make_object_key(value) in self._store.miscounted:
            self._store.miscounted[make_object_key(value)] = self._history.count + 1

    def take_version(self, version: Changed) -> None:
        """Add the write that has made a version."""
        if self._started and version.at <= self._started.get(version.uid, -1):
            return
        self._history.now = version.time
        kind = version.resource
        self._store.is_only_watched = version.is_watched and version.request is None and not version.outcomes
        if version.is_watched:
            self._store.watched.add(kind)
        try:
            self._add_version(version, version.request)
            if self._may_lack_reactions(kind, version.request) and version.change != facts.DELETED and not version.is_watched:
                self._store.mark_unknown(kind, _split_name(version.name))
        except UnknownEffect:
            self._skip_object(kind, version.name)
        except Undecodable as error:
            problem = f"{describe_named_object(kind, version.name)} is invalid: {error}"
            self._skip_invalid(kind, version.name, Invalid(version.place, problem))
        except READ_ERRORS:
            problem = self._describe_invalid(kind, version.name, version.outcomes)
            if not problem and version.change != facts.DELETED:
                key = _split_name(version.name)
                problem = describe_invalid([(kind, decode_version(version, key, self._get_latest(kind, key)))])
            if not problem:
                raise
            self._skip_invalid(kind, version.name, Invalid(version.place, problem))

    def take_outcome(self, outcome: Outcome, time: float) -> None:
        """Add the write that a response without a version implies."""
        self._history.now = time
        self._store.is_only_watched = False
        if outcome.request.verb == "deletecollection" and outcome.name.endswith("/"):
            for namespace, name in [*self._store.index.get((outcome.resource, IN, outcome.name[:-1]), ())]:
                if name:
                    self.take_outcome(replace(outcome, name=f"{namespace}/{name}"), time)
            return
        try:
            self._infer(outcome)
        except UnknownEffect:
            self._skip_object(outcome.resource, outcome.name)
        except READ_ERRORS:
            problem = self._describe_invalid(outcome.resource, outcome.name, [outcome])
            if not problem:
                raise
            self._skip_invalid(outcome.resource, outcome.name, Invalid(outcome.request.place, problem))

    def take_absence(self, absent: Vanished) -> None:
        """Remove an object whose deletion is in no log."""
        key = _split_name(absent.name)
        old = self._get_latest(absent.resource, key)
        if old is not None and uid(old) == absent.uid:
            self._remove_unlogged(absent.resource, key, old, is_watched=False)

    def _describe_invalid(self, kind: str, name: str, outcomes: Sequence[Outcome]) -> str:
        """Return what is wrong with the recent versions of an object, or with the bodies that were sent to it, or ""."""
        versions = iter_version_chain(self._store.latest[kind].get(_split_name(name)))
        values = [(kind, value) for version in versions for value in (version.write.new, version.write.old)]
        return describe_invalid_body(outcomes) or describe_invalid(values)

    def _skip_invalid(self, kind: str, name: str, invalid: Invalid) -> None:
        """Skip an invalid object. The logs stay valid, since other properties need fewer fields."""
        self.invalid.setdefault(kind, invalid)
        self._skip_object(kind, name)

    def _skip_object(self, kind: str, name: str) -> None:
        self._store.mark_unknown(kind, _split_name(name), is_new=True)
        self._skip_request(kind, None)

    def _infer(self, outcome: Outcome) -> None:
        kind = outcome.resource
        request = outcome.request
        key = _split_name(outcome.name)
        old = self._get_latest(kind, key)
        if outcome.result == facts.UNKNOWN:
            if old is not None:
                self._store.mark_unknown(kind, key)
            elif request.verb == "create" and not request.subresource:
                self._timed_out[kind, key[0]] += 1
        elif old is None:
            is_new = request.verb == "create" and not request.subresource and outcome.result == facts.ACCEPTED
            if is_new or key not in self._store.latest[kind]:  # otherwise a concurrent deletion has removed it
                self._skip(kind, request.sender, _find_effects(outcome) or _find_changes(request))
                if outcome.result == facts.ACCEPTED:
                    may_adopt = not request.subresource and (not outcome.sent or b"ownerReferences" in outcome.sent)
                    self._store.mark_unknown(kind, key, is_new=is_new or may_adopt)
        elif outcome.uid in ("", uid(old)):
            self._add_inferred(outcome, key, old)

    def _add_inferred(self, outcome: Outcome, key: Key, old: Object) -> None:
        kind = outcome.resource
        request = outcome.request
        try:
            new = apply_outcome(old, outcome)
        except UnknownEffect:
            if request.verb == "delete" or (not outcome.sent and self.has_origin(old)):
                self.bare_writes.add((kind, key))
            self._skip_request(kind, request)
            self._store.mark_unknown(kind, key)
            return
        in_flight = [earlier for earlier in self._inferred.get(uid(old), ()) if earlier.ended >= request.began]
        self._inferred[uid(old)] = [*in_flight, outcome]  # even the eviction of a terminating pod adds a condition
        if new is old:
            return
        if outcome.result == facts.ACCEPTED:
            may_be_dry_run = self._store.audited.provider == GKE and has_dry_runs(kind, request.subresource)
            if may_be_dry_run or not _commutes(new, in_flight):
                self._store.mark_unknown(kind, key)
        if new is None and not is_deleted(old) and request.verb in ("update", "patch"):
            self._remove_unlogged(kind, key, old, is_watched=True)  # It has only completed the deletion of another client.
        else:
            self._add(kind, old, new, request, request.place, is_whole=new is None)

    def _add_version(self, version: Changed, request: facts.Request | None) -> None:
        """Add a version as a creation, as a change of a known object, or as the first sighting of an older object."""
        kind = version.resource
        key = _split_name(version.name)
        old = None
        if self.completeness.pass_version(version.at, version.time):
            self._store.mark_all_unknown()
        if latest := self._store.latest[kind].get(key):
            old = latest.write.new
        if old is not None and version.uid not in ("", old["metadata"]["uid"]):
            self._remove_unlogged(kind, key, old, is_watched=version.is_watched)
            old = None
        if old is None and self._was_added(version):
            return  # its removal was inferred too early
        new = None
        if version.change != facts.DELETED:
            new = decode_version(version, key, old)
            if new is None or self._lacks_status(version, key, old, new):
                self._add_without_content(version, request, old)
                return
            self._store.note_line(kind, new, version.place)
            if version.uid in self._unknown and version.content and version.form not in (facts.PARTIAL, facts.REDUCED):
                self._note_shown(kind, new)
        if old is not None:
            self._add_change(version, request, old, new)
        elif version.change != facts.ADDED:
            self._add_first(version, request, new)
        else:
            if request is None and not version.is_watched:
                self._note_gap(kind, key)
            self._add(kind, None, new, request, _find_place(version, request), version.at)

    def _lacks_status(self, version: Changed, key: Key, old: Object | None, new: Object) -> bool:
        """Whether the status of an object was trimmed, and may have been written since its creation."""
        if "status" in new or version.change == facts.ADDED or not list_trimmed_parts(new):
            return False
        return old is None or "status" in old or self._store.is_unknown(version.resource, key)

    def _was_added(self, version: Changed) -> bool:
        """Whether the history has had an earlier version of this object, even if it has forgotten that."""
        if self._store.keys.get((version.resource, version.uid)) == _split_name(version.name):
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
        inferred = self._inferred.pop(old["metadata"]["uid"], [])
        if inferred and new and self._add_overtaken(version, request, old, new, inferred):
            return
        if version.outcomes and (request is None or request.verb != "delete"):
            outcome = _find_cause(Write("", kind, old, new), version.outcomes, has_request=request is not None)
        if outcome is not None:
            self._add(
                kind,
                old,
                new,
                outcome.request,
                _find_place(version, outcome.request),
                version.at,
                outcome.result != facts.UNKNOWN,
            )
            return
        may_bind = request is not None and self._may_bind_by_edit(request)
        if not version.is_watched and not _is_explained(
            version, request, old, new, is_inferred=bool(inferred), may_bind=may_bind
        ):
            if (
                parse_resource_version(old["metadata"].get("resourceVersion", "")) < self._begin
            ):  # it may have changed before the logs start
                self._store.mark_unknown(kind, _split_name(name), self._history.count + 1)
            else:
                self._note_gap(kind, _split_name(name))
        if request is None and inferred:  # it was checked when it was inferred
            self._timing.add(Write("", kind, old, new, revision=version.at, time=self._history.now))
        else:
            is_whole = new is None or (bool(version.content) and version.form != facts.PARTIAL)
            self._add(kind, old, new, request, _find_place(version, request), version.at, is_whole=is_whole)

    def _may_bind_by_edit(self, request: facts.Request) -> bool:
        """Whether a request may have set a nodeName, as the scheduler of another implementation may do by editing the pod.

        Kubernetes allows that only by a binding. So beside its components, an unnamed client merely repeats a lost one.
        """
        if request.sender == SCHEDULER:
            return not request.subresource
        return request.names_node and (bool(self._profiles) or not self._store.audited.has_controllers)

    def _add_overtaken(
        self, version: Changed, request: facts.Request | None, old: Object, new: Object, inferred: list[Outcome]
    ) -> bool:
        """Add a version if it precedes writes that were inferred, and then repeat these. Return whether it does."""
        kind = version.resource
        now = self._history.now
        sender = request.sender if request else ""
        repeated = []
        value = new
        for outcome in inferred:
            may_be_later = outcome.result != facts.ACCEPTED or outcome.ended + SKEW_S >= now
            if may_be_later and (later := apply_outcome(value, outcome)) is not value:
                repeated.append((outcome, Write("", kind, value, later or value, time=now)))
                value = later or value
        if not repeated:
            return False
        if request and is_deleted(new) and not is_deleted(old):
            self._add(kind, old, new, request, version.place, version.at)
        else:
            self._timing.add(Write(sender, kind, old, new, revision=version.at, time=now), request)
            self._skip(kind, sender, (UPDATES,))
        for outcome, write in repeated:
            self._timing.add(write, outcome.request)
            if request and outcome.result == facts.ACCEPTED and request.subresource == outcome.request.subresource:
                self._store.mark_unknown(kind, _split_name(version.name))  # Either may have overwritten the other.
        self._inferred[uid(new)] = [outcome for outcome, _ in repeated]
        return True

    def _add_without_content(self, version: Changed, request: facts.Request | None, old: Object | None) -> None:
        """Handle a version from etcd's events or a reduced object, which only says that something changed.

        A response may say what.
        """
        kind = version.resource
        key = _split_name(version.name)
        outcomes = version.outcomes
        for outcome in [candidate for candidate in outcomes if candidate.result in _EFFECTS]:
            if old and not request and (new := apply_outcome(old, outcome) or _mark_once(old, outcome)) is not old:
                self._add(kind, old, new, outcome.request, outcome.request.place, version.at)
                return
        is_known = version.form == facts.REDUCED and not self._store.is_unknown(kind, key)
        if old and is_known and not request and (effect := find_reduced_effect(old, outcomes, version.content)):
            cause, changed = effect
            self._add(kind, old, changed, cause.request, cause.request.place, version.at)
            return
        if old and request and request.verb == "delete":
            return  # the next version is its removal
        self._store.trimmed.add(kind)
        if version.form == facts.REDUCED:
            self._store.reduced.add(kind)
        self._store.mark_unknown(kind, key, is_new=version.change == facts.ADDED)
        if request is not None or outcomes:
            self._skip_request(kind, request or outcomes[0].request)
        elif version.is_watched and kind in KINDS:  # etcd also has keys that are no objects
            self._skip_request(kind, None)

    def _add_first(self, version: Changed, request: facts.Request | None, new: Object | None) -> None:
        """Add the first known version of an object that is older than the logs, or whose creation they lack."""
        kind = version.resource
        key = _split_name(version.name)
        if request is not None:
            self._skip_request(kind, request)
        elif version.is_watched:
            may_bind = new is None or node_of(new)
            self._skip(kind, "", (*_BESIDES_BINDING, BINDS) if may_bind else _BESIDES_BINDING)
        should_be_known = kind in self._store.listed or self._store.is_created(IN, key[0])
        if request is not None and should_be_known and self._timed_out[kind, key[0]]:
            self._timed_out[kind, key[0]] -= 1
            self.completeness.doubted.add(name_scope(key))
        elif request is not None and should_be_known:
            self._note_gap(kind, key)
        if new is not None:
            is_report = _is_report(kind, request)
            sender = request.sender if request and is_report else ""
            added = self._timing.add(Write(sender, kind, None, new, revision=version.at, time=self._history.now), request)
            if is_report:
                self._store.note_status(added, self._history.observed)
            elif request is not None:
                sent = _make_request(request.verb, request.subresource)
                self._check_alone(added.write._replace(actor=request.sender, request=sent), request.place)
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
        *,
        is_whole: bool = True,
    ) -> None:
        """Append a write to the history, and check it unless the object's previous version is unknown.

        The object is known again if the log has its new version as a whole, instead of a change to the previous one.
        """
        history = self._history
        store = self._store
        if self._unknown and old and uid(old) in self._unknown:
            if new is None:
                self._note_shown(kind, old)
            else:
                new = self._carry_unknown(kind, new, request)
        if request is None:
            write = Write("", kind, old, new, NO_REQUEST, revision, history.now, False)
            actor = self._presume_actor(write)
            # Only an audit log could show that a scheduler has missed the response to its binding.
            write = write._replace(actor=actor, is_acknowledged=actor == SCHEDULER and not store.has_requests)
        else:
            sent = _make_request(request.verb, request.subresource)
            if request.options:
                sent = Request(sent.method, sent.path, body=request.options)
            write = Write(request.sender, kind, old, new, sent, revision, history.now, is_acknowledged)
            if self._profiles and self._find_profile(write) in self._profiles and self._has_bound(request, write):
                write = write._replace(actor=SCHEDULER)
            if request.is_new and not self._begin:
                self._begin = revision
        added = self._timing.add(write, request)
        key = added.key
        if old is None:
            if not self._may_lack_reactions(kind, request):
                store.note_creation(write)
        elif new is None:
            self._inferred.pop(uid(old), None)
        elif _is_report(kind, request):
            store.note_status(added, history.observed)
        is_unknown = store.is_unknown(kind, key)
        if is_unknown and is_whole:
            store.mark_unknown(kind, key, history.count)
        # Without the previous version, only a request for just this change tells who has made it.
        if is_unknown and not (request and write.change != UPDATES and write.change in _find_changes(request)):
            self._skip(kind, write.actor, (write.change,))
            self._check_alone(added.write, place)
        else:
            self._check(added.write, place)
        if new is None:
            self._remove_companions(kind, key)

    def _has_bound(self, request: facts.Request, write: Write) -> bool:
        """Whether a request has itself given a pod its node, and does not just show a binding that the logs lack."""
        follows_known = self._store.is_known_since(write.kind, make_object_key(write.value), self._history.count)
        return request.verb == "create" or (follows_known and not request.subresource)

    def _may_lack_reactions(self, kind: str, request: facts.Request | None) -> bool:
        return request is not None and self._edges.may_lack_reactions(kind, request.began, request.ended)

    def _remove_companions(self, kind: str, key: Key) -> None:
        """Remove what an API server deletes together with an object, without a request. A watch would show that."""
        if kind == "services":
            companions = [("endpoints", key)]
        elif kind == "customresourcedefinitions":
            companions = [(key[1], custom_key) for custom_key in self._store.latest.get(key[1], ())]
        else:
            return
        for its_kind, its_key in companions:
            if its_kind not in self._store.listed and (old := self._get_latest(its_kind, its_key)):
                self._remove_unlogged(its_kind, its_key, old, is_watched=False)

    def _find_profile(self, write: Write) -> str | None:
        """Return the profile whose pod a write binds, if that is one of the checked scheduler."""
        if write.kind != "pods" or write.change != BINDS:
            return None
        profile = get_scheduler_name(write.value)
        return profile if profile in self._history.flags.scheduler_names else None

    def _presume_actor(self, write: Write) -> str:
        """Return the actor of a write that no audit log has, if only one is possible, or else ""."""
        if self._find_profile(write):
            return SCHEDULER
        return "kube-apiserver" if write.new is None and self._begin and _is_deleted_by_server(write.kind) else ""

    def _remove_unlogged(self, kind: str, key: Key, old: Object, is_watched: bool) -> None:
        if not is_deleted(old) and not is_watched and not _is_deleted_by_server(kind):
            self._note_gap(kind, key)
        self._inferred.pop(uid(old), None)
        self._timing.add(Write("", kind, old, None, time=self._history.now))

    def _skip_request(self, kind: str, request: facts.Request | None) -> None:
        if request is None:
            self._skip(kind, "", (*_BESIDES_BINDING, BINDS))
        else:
            self._skip(kind, request.sender, _find_changes(request))

    def _note_gap(self, kind: str, key: Key) -> None:
        # A creation without bodies does not tell a generated name.
        may_be_unnamed = key not in self._store.latest[kind] and self._store.is_unknown(kind, (key[0], ""))
        if self._begin and not self._store.is_unknown(kind, key) and not may_be_unnamed:
            self.completeness.note_gap(key, self._history.now)
        self._store.mark_unknown(kind, key, self._history.count + 1)

    def _get_latest(self, kind: str, key: Key) -> Object | None:
        version = self._store.latest[kind].get(key)
        return version.write.new if version else None


def _find_place(version: Changed, request: facts.Request | None) -> int:
    """Return the line that a finding cites for a write. The fullest line of an audit log may be a later read."""
    return request.place if request and not version.is_watched else version.place


def _split_name(name: str) -> Key:
    namespace, _, own = name.partition("/")
    return namespace, own


def _is_deleted_by_server(kind: str) -> bool:
    """Whether API servers delete such objects by themselves: with their Service, or their CustomResourceDefinition."""
    return kind == "endpoints" or "." in kind


def _is_report(kind: str, request: facts.Request | None) -> bool:
    """Whether the controller of a workload writes its status."""
    return request is not None and request.subresource == "status" and WORKLOADS.get(request.sender) == kind


def _commutes(new: Object | None, in_flight: Sequence[Outcome]) -> bool:
    """Whether the result of a patch would be the same if the concurrent patches came after it."""
    return new is None or all(apply_outcome(new, other) is new for other in in_flight if other.result == facts.ACCEPTED)


def _mark_once(value: Object, removal: Outcome) -> Object:
    """Return the version that precedes the removal of an object, which is the same one if it is terminating."""
    return value if is_deleted(value) else mark_deleted(value, removal.ended, 0)


def _find_effects(outcome: Outcome) -> Sequence[str]:
    """Return the changes that a response implies. An update can complete a deletion, but never starts one."""
    if outcome.result == facts.REMOVED and outcome.request.verb in ("update", "patch"):
        return (REMOVES,)
    return _EFFECTS.get(outcome.result, ())


def _find_cause(write: Write, outcomes: Sequence[Outcome], *, has_request: bool) -> Outcome | None:
    """Return the response without a version whose request has made a write."""
    own = [outcome for outcome in outcomes if outcome.uid in ("", uid(write.value))]
    own.sort(key=lambda outcome: outcome.request.began)  # Others may have reacted to the first.
    causes = [outcome for outcome in own if write.change in _find_effects(outcome)]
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


def _is_explained(
    version: Changed, request: facts.Request | None, old: Object, new: Object | None, *, is_inferred: bool, may_bind: bool
) -> bool:
    """Whether the request alone can have turned `old` into `new`. If not, the logs lack a write in between."""
    if request is None:
        return is_inferred or (new is None and _is_deleted_by_server(version.resource))
    if any(other.request.began <= request.ended and other.request.place != request.place for other in version.outcomes):
        return True  # A write without a version has started later, and may have overtaken this one.
    if request.verb == "update" and request.expected and not is_inferred:
        return bool(old["metadata"].get("resourceVersion") == str(request.expected))
    if request.verb == "delete" or new is None:
        return version.node_and_phase in (None, (node_of(old), at(old, "status", "phase") or ""))
    steps: int = new["metadata"].get("generation", 0) - old["metadata"].get("generation", 0)
    has_same_node = version.node_and_phase is None or node_of(old) == node_of(new)
    is_same = is_deleted(old) == is_deleted(new) and (has_same_node or (may_bind and not node_of(old)))
    # The request may raise the generation by one unless it writes the status, and so may an inferred write before it.
    allowed_steps = 0 if request.subresource == "status" else 1
    if is_inferred:
        allowed_steps += 1
    return is_same and steps <= allowed_steps
