"""Checks the responses that have no resourceVersion against the history: 404s, deletions, evictions, and writes without bodies.

Such a response is located by its timestamps, as a `Window` of revisions. An accepted request must fit some version in that
window, and an object that was found absent must never be seen again. For example, a 404 for a pod that exists both before and
after the request violates `acknowledged_write_is_kept`.
"""

from collections import deque
from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.history.history import Absence, Life, Version, is_first_step_of_deletion
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import (
    IGNORES_VERSION,
    LOSES_DERIVED,
    LOSES_STATUS,
    StaleRemoval,
    match_hazards,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

KEPT = "acknowledged_write_is_kept"
_ACCEPTED_RESULTS = (facts.ACCEPTED, facts.DELETING, facts.REMOVED)
"""With these results, the precondition of a write must have held at some time during its request."""


class Absences(Rule):
    """The base of the rules that observe an object's absence.

    Its deletion may be in no log, so only a later sighting is wrong.
    """

    def note_absence(self, version: Version, absence: Absence) -> None:
        """Record that the object of this version no longer exists, and check that against what is known already."""
        life = version.life
        if absence.by is not None and not version.change & facts.DELETED and self.history.has_lasted(version, absence.by):
            life.until = max(life.until, absence.by)
        life.absence = life.absence or absence
        self.refute(life, absence)
        self.history.retire(life)

    def refute(self, life: Life, absence: Absence) -> None:
        """Report a violation if a line proves that the object still existed after its absence."""
        read = life.read
        request = absence.request
        if absence.by is not None and life.until >= absence.by:
            proof = (life.place, f"it exists up to resourceVersion {life.until} at least")
            is_later = absence.is_certain
        elif read is not None and request is not None and self.clocks.precedes(request, read):
            proof = read.place, f"the {read.verb} that started at {format_timestamp(read.began)} finds it"

            def is_later() -> bool:
                return absence.is_certain() and self.clocks.precedes(request, read)
        else:
            return
        life.absence = None
        property_ = "list_consistent" if read is not None and read.verb == "list" and read.place == proof[0] else absence.property
        self.violated(property_, life, absence.reason, proof, *absence.evidence, is_certain=is_later)


class Existence(Absences):
    """Compares each response that lacks a version with the versions that its object had during the request."""

    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._unbounded: deque[Version] = deque(maxlen=MAX_SUSPECTED)
        """The objects that got a 404 after the last write that has certainly made a version."""

    def changed(self, version: Version, _known: Version | None) -> None:
        life = version.life
        if life.deleting is not None:
            self._check_deleting(version, life.deleting)
        if life.absence is not None:
            self.refute(life, life.absence)
            if life.absence is not None:
                self.history.retire(life)

    def responded(self, outcome: Outcome, window: Window) -> None:
        result = outcome.result
        if (
            outcome.request.expected
            and result in _ACCEPTED_RESULTS
            and (result, outcome.request.verb) != (facts.REMOVED, "delete")
        ):
            self._check_precondition(outcome, window)
        if result == facts.NOT_FOUND_SINCE and outcome.request.expected <= (window.last or self.history.revision):
            first = outcome.request.expected
            versions, _ = self.history.find_versions_during(outcome.resource, outcome.name, first, window.last)
            self._note_not_found(outcome.request, window._replace(after=None), versions, first)
        if result == facts.DELETING:
            self._note_deleting(outcome, window)
        if result in (facts.FOUND, facts.NOT_FOUND, facts.REMOVED) or (result in facts.SUCCESSES and self.history.coverage.names):
            versions, are_all = self.history.find_versions_during(outcome.resource, outcome.name, window.first, window.last)
            own_versions = [
                version for version in versions if "" in (outcome.uid, version.life.uid) or version.life.uid == outcome.uid
            ]
            if result == facts.NOT_FOUND:
                self._note_not_found(outcome.request, window, versions, window.first)
            elif are_all and not outcome.name.endswith("/"):  # a generated name is only in the body of the response
                self._check_effect(outcome, window, own_versions)
            if result == facts.REMOVED:
                self._check_removal(outcome, window, own_versions)

    def end(self) -> None:
        """Bound the last 404s by the last write, although that is a patch which may have changed nothing."""
        write = self.history.find_last_write()
        for version in self._unbounded:
            absence = version.life.absence
            if write and absence and absence.request and self.clocks.precedes(absence.request, write):
                self.note_absence(version, absence._replace(by=write.at))

    def _check_precondition(self, outcome: Outcome, window: Window) -> None:
        request = outcome.request
        versions = self.history.list_versions_since(outcome.resource, outcome.name, window.first)
        if not versions or (earlier := versions[0]).at > window.first or not earlier.exists:
            return
        self.checked("cas_no_lost_update")
        if earlier.at > request.expected:
            self.violated(
                "cas_no_lost_update",
                outcome,
                f"the {request.verb} of {earlier.what} with resourceVersion {request.expected} is accepted, "
                f"but the object already had resourceVersion {earlier.at}",
                (earlier.place, f"{earlier.what} had resourceVersion {earlier.at}"),
                (request.place, f"it is accepted at {format_timestamp(request.ended)}"),
                is_certain=lambda: self.clocks.confirms(window._replace(before=None)) and self.history.has_lost_nothing(),
            )

    def _note_deleting(self, outcome: Outcome, window: Window) -> None:
        versions = self.history.list_versions_since(outcome.resource, outcome.name, window.first)
        # An eviction names no uid. It is about the pod that has the name before and after it.
        uid = outcome.uid or (versions[0].life.uid if versions and versions[0].at <= window.first else None)
        for version in versions:
            if version.life.uid != uid:
                continue
            self.checked(KEPT)
            version.life.deleting = window
            self._check_deleting(version, window)

    def _check_deleting(self, version: Version, window: Window) -> None:
        """Check that after an accepted eviction or deletion, an object has a deletionTimestamp as long as it exists."""
        request = window.request
        read = version.read
        if not version.exists or version.object is None or version.object.metadata.deletion_timestamp:
            return
        if read is not None and self.clocks.precedes(request, read):
            window = Window(request, window.after, read)
        elif window.last is None or not self.history.has_lasted(version, window.last):
            return
        self.violated(
            KEPT,
            version.life,
            f"{version.what} is not being deleted, although its eviction or deletion was accepted",
            (request.place, f"it is accepted at {format_timestamp(request.ended)}"),
            (version.place, f"it has no deletionTimestamp at resourceVersion {version.at}"),
            is_certain=partial(self.clocks.confirms, window),
        )

    def _note_not_found(self, request: Request, window: Window, versions: list[Version], since: int) -> None:
        if not versions or versions[0].at > since or not versions[0].exists:
            return
        self.checked(KEPT)
        first = versions[0]
        if first.life.absence is None:
            reason = f"the {request.verb} of {first.what} gets 404, but the object exists before and after"
            lines = (
                (first.place, f"it exists at resourceVersion {first.at}"),
                (request.place, f"it gets 404 at {format_timestamp(request.ended)}"),
            )
            last = next(version for version in reversed(versions) if version.life is first.life)
            self.note_absence(last, Absence(KEPT, reason, lines, window.last, request, partial(self.clocks.confirms, window)))
            if window.last is None and self.history.coverage.names:
                self._unbounded.append(last)

    def _check_effect(self, outcome: Outcome, window: Window, versions: list[Version]) -> None:
        """Check that an accepted request was possible, given all versions that its object had during the request."""
        request = outcome.request
        self.checked(KEPT)
        property_ = KEPT
        problem = ""
        present = [version for version in versions if version.change != facts.DELETED]
        if request.verb == "create" and not outcome.subresource:
            if not any(version.change & facts.ADDED and version.at > window.first for version in versions):
                problem = "it is not created"
        elif not present and request.verb != "deletecollection":
            problem = f"no object with uid {outcome.uid} exists" if outcome.uid else "it does not exist"
        elif request.expected_uid and all(version.life.uid not in ("", request.expected_uid) for version in present):
            property_ = "delete_hits_uid"
            problem = f"it never has the uid {request.expected_uid} that was sent"
        elif request.expected and all(version.at != request.expected for version in present):
            property_ = "cas_no_lost_update"
            problem = f"it never has the resourceVersion {request.expected} that was sent"
        if problem:
            verb = outcome.subresource if request.verb == "create" and outcome.subresource else request.verb
            self.violated(
                property_,
                outcome,
                f"the {verb} of {describe_named_object(outcome.resource, outcome.name)} is accepted, but {problem}",
                *[(version.place, f"its last change has resourceVersion {version.at}") for version in versions[-1:]],
                (request.place, f"it is accepted at {format_timestamp(request.ended)}"),
                is_certain=partial(self.clocks.confirms, window),
            )

    def _check_removal(self, outcome: Outcome, window: Window, versions: list[Version]) -> None:
        """Check the preconditions of a request that has removed an object, and record the object's absence."""
        request = outcome.request
        what = describe_named_object(outcome.resource, outcome.name)
        if request.expected_uid and outcome.uid:
            self.checked("delete_hits_uid")
            if request.expected_uid != outcome.uid:
                reason = f"a deletion of {what} with uid {request.expected_uid} removes the object with uid {outcome.uid}"
                self.violated(
                    "delete_hits_uid", outcome, reason, (request.place, f"the precondition was uid {request.expected_uid}")
                )
        if outcome.uid:
            versions = [version for version in versions if version.life.uid == outcome.uid]
        if not versions or any(version.life is not versions[0].life for version in versions):
            return
        if request.verb == "deletecollection" and any(
            version.object and version.object.metadata.finalizers for version in versions
        ):
            self._note_deleting(outcome, window)  # The object may have got a finalizer after it was listed.
            return
        # All versions of the object precede its removal, so the request must have sent the last one. An update that removes
        # the last finalizer deletes in a second step, without that precondition (k8s.io/apiserver, deleteWithoutFinalizers).
        states = [
            version
            for version in versions
            if version.exists and (version.at == request.expected or not is_first_step_of_deletion(version))
        ]
        if request.expected and states:
            self.checked("cas_no_lost_update")
            if later := [version for version in states if version.at > request.expected]:
                self._report_stale_removal(request, later, window)
        line = request.place, f"its {request.verb} is accepted at {format_timestamp(request.ended)}"
        is_certain = partial(self.clocks.confirms, window._replace(after=None))
        self.note_absence(
            versions[-1], Absence(KEPT, f"{what} still exists after it was removed", (line,), window.last, request, is_certain)
        )

    def _report_stale_removal(self, request: Request, later: list[Version], window: Window) -> None:
        """Report a removal that has ignored the versions after the one that it has sent."""
        last = later[-1]
        sent = f"the {request.verb} of {last.what} with resourceVersion {request.expected}"
        reason = f"{sent} is accepted, but the object already had resourceVersion {last.at}"
        lines = (last.place, f"{last.what} had resourceVersion {last.at}"), (request.place, "it is removed")
        finding = make_finding("cas_no_lost_update", last.life, reason, *lines)
        hazards = [IGNORES_VERSION] if self.audited.is_test else [LOSES_STATUS, LOSES_DERIVED, IGNORES_VERSION]
        logged = [version for version in later if version.write or version.streams]
        writers = {self.processes.actors[version.write.actor].product if version.write else "" for version in logged}
        before = later[0].before
        named = before if before and before.at == request.expected else None
        finding = match_hazards(finding, StaleRemoval(request, window, named, later, writers), *hazards)
        if len(logged) < len(later) and finding.excuse and finding.excuse.id == LOSES_DERIVED:
            line = request.place, "that is a harmless race if a controller has made the lost write, which the logs lack"
            self.findings.unconfirmed.append(make_finding(finding.property, last.life, reason, line))
        else:
            self.findings.add(finding)
