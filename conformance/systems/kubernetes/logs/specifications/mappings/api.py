"""Maps the writes, lists and watches in logs to models/api.py."""

from functools import cache, partial

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import ETCD, Listing, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings import changes
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.changes import (
    EARLIER,
    NEW,
    SAME,
    STORED,
    Change,
    Changes,
    decide_removal,
)
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Suspicion, name_sender
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, REMOVES
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.models import api as spec

NEEDS = "writes with their bodies"
RIVAL = NEW + 1
"""The write of another object that the store has made first."""


@cache
def _explain(change: Change) -> tuple[Run]:
    old = change.old
    written = [*list_if(old, EARLIER, STORED), *list_if(change.is_late, RIVAL)]
    state: Tuples = {
        spec.name: [(EARLIER, "name"), (STORED, "name"), (NEW, "name"), (RIVAL, "other name")],
        spec.uid: [(EARLIER, SAME), (STORED, SAME), (NEW, change.new.uid), (RIVAL, "rival")],
        spec.versioned: list_if(change.requires_version, "name"),
        spec.deletes: list_if(change.verb in (changes.DELETE, changes.FINALIZE), NEW),
        spec.finalized: list_if(old and old.is_kept, STORED),
        spec.written: written,
        spec.ended: list_if(change.was_removed, SAME),
    }
    return (Run.of(spec.api, state, [_choose_action(change)]),)


def _choose_action(change: Change) -> Proposal:
    versions = {"v": NEW, "w": STORED}
    if change.verb == changes.CREATE:
        return "create", {"v": NEW}
    if change.verb == changes.PUT:
        return "update" if change.version else "update_unconditionally", versions | {"read": change.version or STORED}
    if change.verb in (changes.PATCH, changes.BIND):
        return "patch", versions
    meets_preconditions = change.version != EARLIER and change.uid != changes.OTHER
    if change.read and not change.read.is_kept and meets_preconditions:
        return "remove_overtaken", versions | {"read": EARLIER}
    if change.verb == changes.FINALIZE or change.version == EARLIER or (change.version and not change.uid):
        return "remove_unchanged", versions | {"read": change.version or STORED}
    return ("delete", {**versions, "u": change.uid}) if change.uid else ("delete_by_name", versions)


@cache
def _explain_list(action: str, *, is_behind: bool) -> tuple[Run]:
    """Map a list that must have the STORED version, unless it may be of any age."""
    seen = [("client", EARLIER), ("client", STORED)]
    state: Tuples = {spec.written: [EARLIER, STORED], spec.sees: list_if(action == "list_not_older", *seen)}
    observed = [("server_observe", {"s": "server", "v": v}) for v in (EARLIER, *list_if(not is_behind, STORED))]
    return (Run.of(spec.api, state, [*observed, ("list_request", {"c": "client"}), (action, {"c": "client", "s": "server"})]),)


@cache
def _explain_events(*, is_delivered: bool) -> tuple[Run]:
    """Map a watch that has passed the STORED version."""
    state: Tuples = {spec.written: [STORED, NEW], spec.cached: [("server", STORED), ("server", NEW)]}
    events = [("watch_event", {"c": "client", "s": "server", "v": STORED if is_delivered else NEW})]
    return (Run.of(spec.api, state, events),)


class _Requests(Changes):
    """Adds the lists, and the watches without selectors."""

    def changed(self, version: Version, known: Version | None) -> None:
        super().changed(version, known)
        coverage = self.history.coverage
        if not coverage.namespaces:
            return
        for stream in coverage.find_covering_streams(version.life.resource, version.life.name, version.at):
            if coverage.names[stream] == ETCD:
                continue
            if error := self.judge.check(_explain_events(is_delivered=stream in version.streams), writes=0):
                what = f"{coverage.names[stream]} skips {version.what} at resourceVersion {version.at}"
                self.judge.suspect(error, Suspicion(version.place, version.life, what))

    def listed(self, listing: Listing) -> None:
        if listing.request is not None:
            self.agenda.run_after(listing.request, partial(self._check_consistent, listing.resource, listing.request))
            return
        action = "list_not_older" if listing.oldest else "list_any"
        if error := self.judge.check(_explain_list(action, is_behind=listing.at < listing.oldest), writes=0):
            what = f"a list of {listing.resource} from resourceVersion {listing.oldest} on returns {listing.at}"
            self.judge.suspect(error, Suspicion(listing.place, ObjectName(listing.resource), what))

    def _check_consistent(self, resource: str, request: Request) -> None:
        window = self.clocks.find_window(request)._replace(before=None)
        if window.after is None:
            return
        if error := self.judge.check(_explain_list("list_consistent", is_behind=request.at < window.first), writes=0):
            what = f"{name_sender(request)} lists {resource} and gets resourceVersion {request.at}"
            evidence = [(window.after.place, f"the store has reached {window.first} before")]
            is_proven = partial(self.clocks.confirms, window)
            self.judge.suspect(error, Suspicion(request.place, ObjectName(resource), what, evidence, is_proven))


ORACLES = (
    VersionOracle("api", partial(_Requests, _explain), NEEDS),
    WriteOracle("api", partial(decide_removal, _explain), NEEDS, changes=(DELETES, REMOVES), choices=changes.CHOICES),
)
