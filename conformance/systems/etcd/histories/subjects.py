"""What each promise of etcd is about. A recording without it cannot break the promise, so it does not keep it either."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watches import Known
from kubeproof.conformance.systems.etcd.histories.watching import Response

LINEARIZABLE = "linearizable"
CAUSAL = "revision_causal"


class Shown(NamedTuple):
    """Whether a recording has each subject; SUBJECTS says what they are. Only Runs have the last ones."""

    answers: bool
    succession: bool
    events: bool
    selected: bool
    followed: bool
    repeated: bool
    resumed: bool
    previous: bool
    progress: bool
    headers: bool
    sightings: bool
    past_reads: bool
    stale_reads: bool
    awaited: bool = False
    expired: bool = False
    lease_terms: bool = False
    errors: bool = False
    overdue: bool = False


SUBJECTS = {
    LINEARIZABLE: ("answers", "two successful operations"),
    "watch_filter": ("selected", "events of watches that select some keys"),
    "watch_ordered": ("followed", "watch with two events"),
    "watch_unique": ("followed", "watch with two events"),
    "watch_atomic": ("followed", "watch with two events"),
    "watch_bookmarkable": ("progress", "progress notifications"),
    "watch_resumable": ("resumed", "events of watches from a revision on"),
    "watch_is_create": ("events", "events of watches"),
    "watch_reliable": ("events", "events of watches"),
    "watch_prev_kv": ("previous", "previous values in events"),
    "watch_alive": ("awaited", "watches that were open for long enough"),
    "lease_kept": ("expired", "leases that have expired"),
    "serializable_revision": ("past_reads", "reads at past revisions"),
    "serializable_stale": ("stale_reads", "reads that may be stale"),
    "revision_monotone": ("succession", "successful operation that follows another"),
    "no_revision_reuse": ("repeated", "revision that two watches or reads return"),
    "header_revision": ("headers", "headers of responses with events or keys"),
    CAUSAL: ("sightings", "responses of watches, nor reads that may be stale"),
    "lease_terms": ("lease_terms", "responses with the TTL of a lease"),
    "error_justified": ("errors", "rejected reads or watches"),
    "leases_end": ("overdue", "responses long after the TTL of a lease"),
}
"""For each property its field of Shown, and its subject in words. Of several violations, the first is the main one."""


def shown_by(recording: Recording, known: Known) -> Shown:
    """The subjects that a recording has."""
    answered = [each for each in recording.operations if each.end != NEVER and each.answer.revision > 0]
    watched = [(watch.request, [each for each in watch.responses or () if each.events]) for watch in recording.watches]
    requests = [request for request, responses in watched if responses]
    responses = [each for _, found in watched for each in found]
    progress = any(each.is_progress_notify for watch in recording.watches for each in watch.responses or ())
    return Shown(
        answers=len(answered) > 1,
        succession=bool(answered) and min(each.end for each in answered) < max(each.call for each in answered),
        events=bool(requests),
        selected=any(each.is_selective for each in requests),
        followed=any(len(found) > 1 or len(found[0].events or ()) > 1 for _, found in watched if found),
        repeated=_overlap([*(found for _, found in watched), *([each] for each in recording.shown)]),
        resumed=any(each.revision for each in requests),
        previous=any(event.prev_value for each in responses for event in each.events or ()),
        progress=progress,
        headers=any(each.revision and each.events for each in (*responses, *recording.shown)),
        sightings=bool(requests or progress or recording.stale_reads),
        past_reads=any(map(_reads_past, answered)),
        stale_reads=bool(recording.stale_reads),
        awaited=any(next(known.timeline.between(each.first, recording.settled), None) for each in recording.awaited),
        expired=any(lease in recording.renewals for _, lease in known.expired),
        overdue=bool(recording.deadlines),
    )


def lacking_in(recording: Recording, shown: Shown, *, is_ordered: bool) -> dict[str, str]:
    """The promises that a recording could not have broken, each with what it lacks. `is_ordered`: it is linearizable."""
    needy: list[str] = []
    if not is_ordered:
        needy += CAUSAL, "leases_end"
        if not recording.log:
            needy += "serializable_revision", "serializable_stale"
    absent = {name: f"no {subject}" for name, (field, subject) in SUBJECTS.items() if not getattr(shown, field)}
    lacking = dict.fromkeys(needy, "no legal order of the operations") | absent | dict(recording.lacking)
    return {name: reason for name, reason in lacking.items() if name not in recording.compared}


def _reads_past(operation: Operation) -> bool:
    request = operation.request
    if request.txn is None:
        return bool(request.range and request.range.revision)
    for steps in (request.txn.operations_on_success, request.txn.operations_on_failure):
        for step in steps or ():
            if step.txn or (step.range and step.range.revision):  # few have one, and this is faster than their results
                return any(wanted.revision for wanted, _ in operation.reads())
    return False


def _overlap(sources: Iterable[Iterable[Response]]) -> bool:
    """Whether two sources have events of one revision."""
    seen: set[int] = set()
    for responses in sources:
        revisions = {event.revision for each in responses for event in each.events or ()}
        if not seen.isdisjoint(revisions):
            return True
        seen |= revisions
    return False
