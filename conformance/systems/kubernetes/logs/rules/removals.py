"""Checks in logs that a request explains each removal of an object, and that finalizers have delayed it.

The other rules start from a request, and look for its effect. That misses a request which removes another object than its
response shows. kube-apiserver has two such races, because it reads an object, decides to remove it, and deletes its key in a
second step (k8s.io/apiserver, `Store.Delete` and `deleteWithoutFinalizers`). A violation is marked as that hazard only if the
race can explain it.

A removal without a request is a violation in a test, which has all requests. In other logs the request may be missing, so
`removal_is_requested` is then `unknown` if they seem complete otherwise, and else not checked.
"""

from collections import OrderedDict, deque
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import IN_NODE_LEASES, Metadata
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import KEPT
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import (
    IGNORES_FINALIZER,
    REMOVES_SUCCESSOR,
    deletes_by_name,
    list_finalizers,
    match_hazards,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

REQUESTED = "removal_is_requested"
FINALIZERS = "finalizers_delay_removal"
_UPDATES = ("update", "patch")
_MAY_REMOVE = frozenset({facts.REMOVED, facts.DELETING, facts.EMPTIED, facts.ACCEPTED, facts.UNKNOWN})
_MAX_WAITING = REMEMBERED // 10
"""This many removals wait for their requests, whose responses may come much later."""


class _Removal(NamedTuple):
    """An object was removed at a revision from `first` to `last`, as the line `place` shows. `version` is its last known one."""

    version: Version
    first: int
    last: int | None
    place: int

    @property
    def metadata(self) -> Metadata | None:
        """The metadata with which it was removed, if a line has that."""
        version = self.version
        return version.object.metadata if version.change == facts.DELETED and version.object else None


class _Attempt(NamedTuple):
    """A request that may have removed an object."""

    outcome: Outcome
    window: Window

    @property
    def request(self) -> Request:
        return self.outcome.request

    def is_proof_of(self, removal: _Removal) -> bool:
        """Whether its response says that it has removed this very object."""
        outcome = self.outcome
        is_own = outcome.uid == removal.version.life.uid
        return is_own and outcome.result == facts.REMOVED and outcome.request.verb != "deletecollection"

    def overlaps(self, removal: _Removal) -> bool:
        """Whether it was in flight during a removal. A write without a response may be committed at any later time."""
        last = None if self.outcome.result == facts.UNKNOWN else self.window.last
        return (removal.last is None or self.window.first < removal.last) and (last is None or removal.first <= last)

    def is_meant_for(self, removal: _Removal) -> bool:
        """Whether it may rightly have removed this object."""
        if self.request.verb == "deletecollection":  # It deletes by name what it has listed.
            return True
        if not {self.outcome.uid, self.request.expected_uid} <= {"", removal.version.life.uid}:
            return False
        metadata = removal.metadata
        return self.request.verb not in _UPDATES or metadata is None or metadata.deletion_timestamp is not None


class Removals(Rule):
    """Collects the removals and the requests that may remove an object, and matches them once both must have arrived."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._waiting: OrderedDict[Life, _Removal] = OrderedDict()
        self._attempts: dict[tuple[str, str], list[_Attempt]] = {}
        """By resource and name. Those for a whole collection have no name after the namespace."""
        self._keys: deque[tuple[str, str]] = deque()
        """The key of each attempt, the oldest first."""
        self._unexplained: list[_Removal] = []

    def retired(self, life: Life) -> None:
        latest = self.history.latest[life.resource].get(life.name)
        if latest is None or not life.uid:
            return
        if latest.life is not life:
            if latest.before is None or latest.before.life is not life or latest.life.uid in ("", life.uid):
                return
            removal = _Removal(latest.before, life.until + 1, latest.at - 1, latest.place)
        elif latest.change == facts.DELETED:
            if latest.write is not None and not list_finalizers(latest):  # The response to a deletion has this version.
                self.checked(REQUESTED)
                return
            removal = _Removal(latest, latest.at, latest.at, latest.typed.place)
        elif life.absence is not None:
            removal = _Removal(latest, life.until + 1, life.absence.by, life.absence.evidence[-1][0])
        else:
            return  # It may only have left a selector.
        self._waiting[life] = removal
        if len(self._waiting) > _MAX_WAITING:
            self._check(self._waiting.popitem(last=False)[1])

    def responded(self, outcome: Outcome, window: Window) -> None:
        if outcome.result not in _MAY_REMOVE or not self._may_remove(outcome, window):
            return
        key = outcome.resource, outcome.name
        self._attempts.setdefault(key, []).append(_Attempt(outcome, window))
        self._keys.append(key)
        if len(self._keys) > REMEMBERED:
            oldest = self._keys.popleft()
            del self._attempts[oldest][0]
            if not self._attempts[oldest]:
                del self._attempts[oldest]

    def end(self) -> None:
        for removal in self._waiting.values():
            self._check(removal)
        # Rejections has counted these removals, too. Any further change without a request shows that a log is missing.
        changes = sum(count for resource, count in self.history.unexplained.items() if self._is_audited(resource))
        if 0 < changes <= len(self._unexplained) and self.history.has_lost_nothing():
            for removal in self._unexplained:
                line = removal.place, "the audit logs have a request for every other change, but may lack this one"
                self.findings.unconfirmed.append(
                    make_finding(REQUESTED, removal.version.life, _describe_unexplained(removal), line)
                )
                self.findings.obstacles.setdefault("delete_hits_uid", _describe_unexplained(removal))

    def _may_remove(self, outcome: Outcome, window: Window) -> bool:
        verb = outcome.request.verb
        if verb == "create":
            return outcome.subresource == "eviction"
        if verb not in _UPDATES or outcome.result == facts.REMOVED:
            return True
        is_kubelets_status = outcome.subresource == "status" and outcome.resource in ("pods", "nodes")
        if is_kubelets_status or outcome.name.startswith(IN_NODE_LEASES):  # These are many, and keep finalizers.
            return False
        if outcome.result == facts.UNKNOWN:
            return True
        versions = self.history.list_versions_since(outcome.resource, outcome.name, window.first)
        return any(version.object is None or version.object.metadata.deletion_timestamp for version in versions)

    def _is_audited(self, resource: str) -> bool:
        return resource in self.audited.with_bodies or resource in self.audited.without_bodies

    def _check(self, removal: _Removal) -> None:
        version = removal.version
        life = version.life
        if not life.is_retired:
            return  # It was sighted again, which other rules report.
        attempts = self._list_attempts(version)
        causes = [attempt for attempt in attempts if attempt.is_proof_of(removal)]
        is_proven = bool(causes)
        strays = []
        if not is_proven:
            concurrent = [attempt for attempt in attempts if attempt.overlaps(removal)]
            causes = [attempt for attempt in concurrent if attempt.is_meant_for(removal)]
            strays = [attempt for attempt in concurrent if self._is_for_predecessor(attempt, removal)]

        is_premature = False
        if removal.metadata and list_finalizers(version):
            self.checked(FINALIZERS)
            # The update that removes the last finalizer is never stored, so a terminating object is removed with it.
            may_be_released = any(cause.request.verb in _UPDATES for cause in causes) or not (is_proven or self.audited.is_test)
            is_premature = not (removal.metadata.deletion_timestamp and may_be_released)
        if strays and (is_premature or (self.audited.is_test and not causes)):
            # Of two accepted requests, the first has removed the predecessor.
            culprit = max(
                strays, key=lambda stray: (deletes_by_name(stray.request), bool(stray.outcome.uid), stray.request.ended)
            )
            self._report_stray(removal, culprit)
            return
        if is_premature:
            self._report_finalizers(removal, causes)
        if causes:
            self.checked(REQUESTED)
        elif self._is_audited(life.resource) and life.resource != "endpoints":  # A server deletes these with their Service.
            self._report_unexplained(removal, strays)

    def _list_attempts(self, version: Version) -> list[_Attempt]:
        life = version.life
        collection = f"{life.name.partition('/')[0]}/"
        attempts = [*self._attempts.get((life.resource, life.name), ()), *self._attempts.get((life.resource, collection), ())]
        if not version.exists and (write := version.write):
            outcome = Outcome(write.ended, write, facts.REMOVED, life.resource, life.name, life.uid)
            attempts.append(_Attempt(outcome, self.clocks.find_window(write)))
        return attempts

    def _list_readable(self, attempt: _Attempt, removal: _Removal) -> list[Version]:
        """Return the versions under the name that a request may have read before a removal."""
        life = removal.version.life
        versions = self.history.list_versions_since(life.resource, life.name, attempt.window.first)
        return [version for version in versions if version.exists and version.at < removal.first]

    def _is_for_predecessor(self, attempt: _Attempt, removal: _Removal) -> bool:
        """Whether a request was about to remove an earlier object of this name."""
        if attempt.is_meant_for(removal):
            return False
        return any(
            version.life is not removal.version.life
            and attempt.outcome.uid in ("", version.life.uid)
            and (attempt.request.verb not in _UPDATES or version.object is None or version.object.metadata.deletion_timestamp)
            for version in self._list_readable(attempt, removal)
        )

    def _report_stray(self, removal: _Removal, stray: _Attempt) -> None:
        version = removal.version
        request = stray.request
        uid = stray.outcome.uid or request.expected_uid
        meant = f"the one with uid {uid}" if uid else "an earlier one"
        reason = f"the {request.verb} of {version.what} removes the object with uid {version.life.uid}, but was for {meant}"
        lines = (request.place, f"the {request.verb} is for {meant}"), (removal.place, "the next object is removed")
        finding = make_finding(REQUESTED, version.life, reason, *lines)
        self.findings.add(match_hazards(finding, request, REMOVES_SUCCESSOR))
        if request.expected_uid:
            self.findings.add(match_hazards(finding._replace(property="delete_hits_uid"), request, REMOVES_SUCCESSOR))
        elif not self.audited.is_test:
            self.findings.obstacles.setdefault("delete_hits_uid", _describe_unexplained(removal))

    def _report_finalizers(self, removal: _Removal, causes: list[_Attempt]) -> None:
        version = removal.version
        racing = [cause for cause in causes if not all(map(list_finalizers, self._list_readable(cause, removal)))]
        finalizer = list_finalizers(version)[0]
        reason = f"{version.what} is removed at resourceVersion {version.at}, although it has the finalizer {finalizer}"
        lines = [(cause.request.place, f"the {cause.request.verb}") for cause in (racing or causes)[-1:]]
        if version.before and version.is_direct:
            lines.append((version.before.place, f"it has the finalizer at resourceVersion {version.before.at}"))
        finding = make_finding(FINALIZERS, version.life, reason, *lines, (removal.place, "it is removed"))
        readable = [earlier for cause in causes for earlier in self._list_readable(cause, removal)]
        self.findings.add(match_hazards(finding, readable, IGNORES_FINALIZER))

    def _report_unexplained(self, removal: _Removal, strays: list[_Attempt]) -> None:
        reason = _describe_unexplained(removal)
        life = removal.version.life
        if self.audited.is_test:
            if not removal.version.exists and removal.version.at in self.audited.trials.rejected_effects:
                return
            if any(version.write for version in self.history.list_versions_since(life.resource, life.name, 0)):
                self.violated(REQUESTED, life, reason, (removal.place, "it no longer exists"))
            return
        self.findings.obstacles.setdefault(REQUESTED, reason)
        if strays or (removal.metadata and list_finalizers(removal.version)):
            self.findings.obstacles.setdefault("delete_hits_uid", reason)
        # A server deletes custom objects with their definition, without a request.
        if removal.metadata and "." not in life.resource and len(self._unexplained) < KEPT:
            self._unexplained.append(removal)


def _describe_unexplained(removal: _Removal) -> str:
    return f"no request in the logs explains the removal of {removal.version.what} with uid {removal.version.life.uid}"
