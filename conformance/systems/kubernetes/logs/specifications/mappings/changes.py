"""Describes each write to the store with what an API server checks for it, in terms that several specifications share.

Only versions tell which resourceVersion a write has replaced, and which name a creation has found taken: `Changes` follows these.
Only the reconstructed writes tell which finalizers a removed object had, since most removals return no version:
`decide_removal` takes those.
"""

from collections.abc import Callable, Sequence
from functools import cache, partial
from typing import ClassVar, NamedTuple

import msgspec

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import always
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, Pod, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version, is_first_step_of_deletion
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.logs.rules.assignments import get_logged_node
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Judge, Suspicion, name_sender
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, is_deleted, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.api import COLLECTOR_FINALIZERS, is_kept
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision

CREATE, PUT, PATCH, BIND, DELETE, FINALIZE = "creates", "updates", "changes", "binds", "deletes", "finalizes"
"""The verbs of changes. DELETE and FINALIZE remove the object, the second by an update."""
NO_VERSION, EARLIER, STORED, NEW = range(4)
SAME, OTHER = "same", "other"
REQUEST_TIMEOUT_S = 60
CHOICES = (
    f"a removal may have been decided on any version of the last {REQUEST_TIMEOUT_S} s, and is in the background unless its "
    "body says otherwise"
)


class Content(NamedTuple):
    """A version of an object. Its `uid` and its `node`, if it has one, are the SAME as those of the stored version, or OTHER."""

    uid: str = SAME
    node: str = ""
    is_finalized: bool = False
    is_kept: bool = False
    """Whether it has a finalizer that is not the garbage collector's."""
    is_terminating: bool = False


class Change(NamedTuple):
    """A write, and the STORED version before it, which is `old`. The request may name a `version` and a `uid`."""

    verb: str
    old: Content | None = Content()
    new: Content = Content()
    version: int = NO_VERSION
    uid: str = ""
    was_removed: bool = False
    """Whether the stored version is a removal."""
    is_late: bool = False
    """Whether another write has got its resourceVersion already."""
    requires_version: bool = False
    in_background: bool = False
    read: Content | None = None
    """The EARLIER version on which a removal was decided."""

    @property
    def binds(self) -> bool:
        """Whether it gives a pod a node."""
        return self.verb == BIND or self.new.node == OTHER


_decode_placement = msgspec.json.Decoder(Pod).decode
_RENEWAL = Change(PUT, version=STORED, requires_version=True)


class Changes(Rule):
    """Has a specification decide about each change that the versions and responses in logs prove."""

    on_heartbeat = "note_heartbeat"
    counted: ClassVar[Sequence[str]] = (CREATE, PUT, PATCH, BIND)
    """The verbs of the changes that no oracle of writes counts."""

    def __init__(self, explain: Callable[[Change], Sequence[Run]], score: Score, shared: Shared) -> None:
        super().__init__(shared)
        self.judge = Judge(score, self.history)
        self._explain = cache(explain)
        self._bindings: dict[Life, Outcome] = {}
        self._removals: dict[Life, Request] = {}
        """The deletions whose responses have a UID, but no version."""
        self._previous: Version | None = None

    def changed(self, version: Version, known: Version | None) -> None:
        if version.life.resource == EVENTS or not version.life.uid:
            return
        previous = self._previous
        self._previous = version
        is_late = previous is not None and previous.at == version.at
        for request in (version.write, *version.others):
            change = _describe_version(version, known, request)
            if change is None:
                continue
            cited = previous if is_late else version.before
            place = request.place if request else version.place
            self._check(change._replace(is_late=True) if is_late else change, place, version.life, request, cited)
        self._check_after_removal(version)

    def sighted_again(self, version: Version, sighting: Sighting) -> None:
        """Take two lines that have one version of a pod on different nodes for a write between them."""
        first = version.fullest
        if sighting.resource != "pods" or first.content == sighting.content:
            return
        if len({_read_node(first.content), _read_node(sighting.content)} - {""}) > 1:
            self._check(Change(PATCH, Content(node=SAME), Content(node=OTHER)), sighting.place, version.life, None, version)

    def note_heartbeat(self, version: Version, _before: Version) -> None:
        """Take a renewal that has named the stored version."""
        self._check(_RENEWAL, version.place, version.life, version.write, None)

    def responded(self, outcome: Outcome, window: Window) -> None:
        request = outcome.request
        if outcome.result == facts.REMOVED and request.verb == "delete":
            self._note_removal(outcome)
        has_precondition = request.expected or request.expected_uid
        if outcome.result != facts.BOUND and not (outcome.result in facts.SUCCESSES and has_precondition):
            return
        versions = self.history.list_versions_since(outcome.resource, outcome.name, window.first)
        versions = [version for version in versions if outcome.uid in ("", version.life.uid)]
        if outcome.result == facts.REMOVED:
            if request.verb == "delete" and outcome.uid:
                self._check_deletion(outcome, versions)
        elif versions and versions[0].life is versions[-1].life:
            self._check_accepted(outcome, window, versions[0])

    def retired(self, life: Life) -> None:
        self._bindings.pop(life, None)
        self._removals.pop(life, None)

    def end(self) -> None:
        self.judge.conclude()

    def _note_removal(self, outcome: Outcome) -> None:
        """The history may have taken a later write of the object already."""
        latest = self.history.latest[outcome.resource].get(outcome.name)
        if latest is not None and outcome.uid and latest.life.uid == outcome.uid and latest.exists:
            self._removals[latest.life] = outcome.request
            self._check_after_removal(latest)

    def _check_after_removal(self, version: Version) -> None:
        """Only the times tell that an update follows a removal without a version."""
        removal = self._removals.get(version.life)
        write = version.write
        if not (removal and write and write.verb in ("update", "patch") and self.clocks.precedes(removal, write)):
            return
        if change := _describe_version(version, None, write):
            is_proven = partial(self.clocks.precedes, removal, write)
            self._check(change._replace(was_removed=True), write.place, version.life, write, None, is_proven)

    def _check_deletion(self, outcome: Outcome, versions: list[Version]) -> None:
        """All versions of a removed object precede its removal."""
        request = outcome.request
        stored = [version for version in versions if version.exists and not is_first_step_of_deletion(version)]
        is_outdated = bool(stored) and 0 < request.expected < stored[-1].at
        change = Change(DELETE, version=EARLIER if is_outdated else NO_VERSION, uid=_compare(request.expected_uid, outcome.uid))
        self._check(change, request.place, outcome, request, stored[-1] if stored else None)

    def _check_accepted(self, outcome: Outcome, window: Window, first: Version) -> None:
        """Compare a write without a version in its response with the `first` version that it may have found."""
        request = outcome.request
        precedes = first.at <= window.first
        is_outdated = precedes and first.at > request.expected > 0 and first.exists
        is_proven = partial(self.clocks.confirms, window._replace(before=None))
        if outcome.result == facts.BOUND:
            other = self._bindings.setdefault(first.life, outcome)
            is_second = (other.request.began, other.ended) != (request.began, outcome.ended)  # A line may be in a log twice.
            is_bound = is_second or (precedes and bool(get_logged_node(first)))
            # Without a UID, the binding may be for a successor that the logs lack.
            precedes = precedes and bool(outcome.uid)
            is_terminating = precedes and bool(first.object and first.object.metadata.deletion_timestamp)
            old = Content(node=OTHER if is_bound else "", is_terminating=is_terminating)
            version = EARLIER if is_outdated else NO_VERSION
            change = Change(BIND, old, Content(node=SAME), version, was_removed=precedes and first.change == facts.DELETED)
            self._check(change, request.place, outcome, request, first, always if is_second else is_proven)
        elif request.verb == "update" and is_outdated:
            self._check(Change(PUT, version=EARLIER), request.place, outcome, request, first, is_proven)

    def _check(
        self,
        change: Change,
        place: int,
        about: Life | Outcome,
        request: Request | None,
        cited: Version | None,
        is_proven: Callable[[], bool] = always,
    ) -> None:
        runs = self._explain(change)
        if not runs:
            return
        error = self.judge.check(runs) if change.verb in self.counted else self.judge.find_error(runs)
        if error:
            what = f"{name_sender(request)} {change.verb} {describe_named_object(about.resource, about.name)}"
            if request and request.expected:
                what += f" at resourceVersion {request.expected}"
            evidence = [(cited.place, f"{cited.what} has resourceVersion {cited.at}")] if cited else []
            self.judge.suspect(error, Suspicion(place, about, what, evidence, is_proven))


class PodChanges(Changes):
    """Adds only rejections to what an oracle of writes counts."""

    resources = ("pods",)
    counted = ()


def _describe_version(version: Version, known: Version | None, request: Request | None) -> Change | None:
    """Return the change that has made a version, or None if the logs prove nothing about it."""
    before = version.before
    if before is not None and not before.life.uid:
        return None
    is_same = before is not None and before.life is version.life
    follows = before is not None and (is_same or version.is_direct)
    was_removed = before is not None and before.change == facts.DELETED
    new = Content(SAME if is_same else OTHER)
    # An update that may have changed nothing can return a creation, but not directly after another object.
    is_update = before is not None and before.exists and request is not None and request.verb in ("update", "patch")
    if version.change == facts.ADDED or (follows and not (is_same or is_update) and version.change & facts.ADDED):
        # An object that has left the selector of a watch may have been removed.
        is_known = before is not None and follows and (before.exists or was_removed)
        # A webhook may have cleared the version.
        given = EARLIER if request and request.brings_version and not request.admission else NO_VERSION
        return Change(CREATE, Content() if is_known else None, new, given, was_removed=is_known and was_removed)
    if before is None or not follows or (request is None and not version.streams and not was_removed):
        return None
    named = _find_named(version, before, request)
    if named is None:
        return None
    if request and request.verb == "delete":
        named_uid = _compare(request.expected_uid, version.life.uid)
        if version.change == facts.DELETED or named_uid == OTHER:
            node = SAME if get_logged_node(version) else ""
            # Whether an earlier version had no finalizer is for `decide_removal` to say.
            read = Content(node=node) if named != STORED and _is_kept(version) else None
            return Change(DELETE, Content(node=node), new._replace(node=node), named, named_uid, was_removed, read=read)
        new = new._replace(is_terminating=True)
    if not version.exists:
        return None
    old = Content()
    if known and (old_node := get_logged_node(known)) and (new_node := get_logged_node(version)) is not None:
        old = Content(node=SAME)
        new = new._replace(node=_compare(new_node, old_node))
    # Only the body of a request proves that it names no version.
    is_put = request is not None and request.verb == "update" and not request.subresource and version.first.loss is not None
    requires_version = version.life.resource == "leases"
    return Change(PUT if is_put or named else PATCH, old, new, named, "", was_removed, False, requires_version)


def _is_kept(version: Version) -> bool:
    """Whether a version has a finalizer that no DELETE drops."""
    return version.object is not None and not COLLECTOR_FINALIZERS.issuperset(version.object.metadata.finalizers or ())


def _find_named(version: Version, before: Version, request: Request | None) -> int | None:
    """Return which version a request has named, or None if the logs may lack that one."""
    if request is None or not request.expected:
        return NO_VERSION
    if request.expected in (before.at, version.at):  # The second has changed nothing.
        return STORED
    if request.verb == "delete" and is_first_step_of_deletion(before):
        return _find_named(version, before.before, request) if before.before else None
    return EARLIER if before.until >= request.expected or request.expected > version.at else None


def _read_node(content: bytes) -> str:
    try:
        return _decode_placement(content).spec.node_name
    except DECODING_ERRORS:  # A line may lack the content, and the replay reports an invalid one.
        return ""


def _compare(value: str, stored: str) -> str:
    if not value:
        return ""
    return SAME if value == stored else OTHER


def decide_removal(
    explain: Callable[[Change], Sequence[Run]], checker: StepChecker, write: Write, history: History
) -> Decision | None:
    """Return the decision about a write that removes an object, or None for any other."""
    runs = [run for change in _describe_removal(write, history) for run in explain(change)]
    return decide(checker, runs) if runs else None


def _describe_removal(write: Write, history: History) -> list[Change]:
    """Return the changes as which an API server may have removed an object. There are none for any other write."""
    if write.new is not None or not write.request.method:
        return []
    stored = _describe_content(write.value)
    if write.request.method in ("PUT", "PATCH"):
        return [Change(FINALIZE, stored, stored)]
    options = write.body if write.request.method == "DELETE" else {}
    keeps = at(options, "propagationPolicy") in ("Orphan", "Foreground") or at(options, "orphanDependents") is True
    named_uid = SAME if at(options, "preconditions", "uid") else ""
    change = Change(DELETE, stored, stored, uid=named_uid, in_background=not keeps)
    if not stored.is_finalized:
        return [change]
    versions = history.find_cached(write.kind, make_object_key(write.value)).iter_versions()
    replaced = [version.write.old for version in versions if version.write.time > write.time - REQUEST_TIMEOUT_S]
    earlier = [_describe_content(value) for value in replaced if value and uid(value) == uid(write.value)]
    return [change, *(change._replace(read=read) for read in earlier)]


def _describe_content(value: Object) -> Content:
    return Content(SAME, "", bool(finalizers(value)), is_kept(value), is_deleted(value))
