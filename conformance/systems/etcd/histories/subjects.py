"""Finds out which of etcd's guarantees a history has exercised, so that none is reported to hold vacuously.

A history without progress notifications cannot violate `watch_bookmarkable`, so it is no evidence for it either. `SUBJECTS`
says what a history must contain for each guarantee. judge.py reports the others as not checked, with what is lacking.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watches import Known
from kubeproof.conformance.systems.etcd.histories.watching import Response

LEASE_KEPT = "lease_kept"
LINEARIZABLE = "linearizable"
CAUSAL = "revision_causal"
HEADER_REVISION = "header_revision"
MEMBERS_RUN = "members_run"
MONOTONE = "revision_monotone"
NO_ORDER = "no legal order of the operations"


class Coverage(NamedTuple):
    """Which kinds of situations a history contains; `SUBJECTS` describes them. Only Runs can have the last six."""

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
    supervised: bool = False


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
    LEASE_KEPT: ("expired", "leases that have expired"),
    "serializable_revision": ("past_reads", "reads at past revisions"),
    "serializable_stale": ("stale_reads", "reads that may be stale"),
    "no_revision_reuse": ("repeated", "revision that two watches or reads return"),
    HEADER_REVISION: ("headers", "headers of responses with events or keys"),
    MONOTONE: ("succession", "successful operation that follows another"),
    CAUSAL: ("sightings", "responses of watches, nor reads that may be stale"),
    "lease_terms": ("lease_terms", "responses with the TTL of a lease"),
    "error_justified": ("errors", "rejected reads or watches"),
    "leases_end": ("overdue", "responses long after the TTL of a lease"),
    MEMBERS_RUN: ("supervised", "responses of members whose processes were observed"),
}
"""For each property, the field of `Coverage` that it needs, and that need in words.

The order matters: of several violations, the first is reported as the main one. Only the exit of a member precedes all.
"""


def measure_coverage(recording: Recording, known: Known) -> Coverage:
    """Return which kinds of situations a history contains."""
    answered = [op for op in recording.operations if op.end != NEVER and op.answer.revision > 0]
    watched = [
        (watch.request, [response for response in watch.responses or () if response.events]) for watch in recording.watches
    ]
    requests = [request for request, responses in watched if responses]
    responses = [response for _, delivered in watched for response in delivered]
    progress = any(response.is_progress_notify for watch in recording.watches for response in watch.responses or ())
    return Coverage(
        answers=len(answered) > 1,
        succession=bool(answered) and min(op.end for op in answered) < max(op.call for op in answered),
        events=bool(requests),
        selected=any(request.is_selective for request in requests),
        followed=any(len(delivered) > 1 or len(delivered[0].events or ()) > 1 for _, delivered in watched if delivered),
        repeated=_overlap([*(delivered for _, delivered in watched), *([response] for response in recording.shown)]),
        resumed=any(request.revision for request in requests),
        previous=any(event.prev_value for response in responses for event in response.events or ()),
        progress=progress,
        headers=any(response.revision and response.events for response in (*responses, *recording.shown)),
        sightings=bool(requests or progress or recording.stale_reads),
        past_reads=any(map(_reads_past, answered)),
        stale_reads=bool(recording.stale_reads),
        awaited=any(next(known.timeline.iter_changes(watch.first, recording.settled), None) for watch in recording.awaited),
        expired=any(lease in recording.renewals for _, lease in known.expired),
        overdue=bool(recording.deadlines),
        supervised=len(answered) > 1 and any(action == "start" for _, action in recording.member_events),
    )


def find_unchecked_guarantees(recording: Recording, coverage: Coverage, *, is_ordered: bool) -> dict[str, str]:
    """Return the guarantees that a history could not have violated, each with what it lacks.

    Some need a linearization, and `is_ordered` says whether one was found.
    """
    need_order: list[str] = []
    if not is_ordered:
        need_order += CAUSAL, "leases_end"
        if not recording.log:
            need_order += "serializable_revision", "serializable_stale"
    absent = {name: f"no {subject}" for name, (field, subject) in SUBJECTS.items() if not getattr(coverage, field)}
    if coverage.answers:
        absent.pop(HEADER_REVISION, None)
    if LEASE_KEPT in absent and recording.renewals and not is_ordered:  # Expiries are inferred from the order.
        absent[LEASE_KEPT] = NO_ORDER
    lacking = dict.fromkeys(need_order, NO_ORDER) | absent | dict(recording.lacking)
    lacking = {name: reason for name, reason in lacking.items() if name not in recording.compared}
    return lacking if is_ordered else lacking | {HEADER_REVISION: NO_ORDER}


def _reads_past(operation: Operation) -> bool:
    request = operation.request
    if request.txn is None:
        return bool(request.range and request.range.revision)
    for steps in (request.txn.operations_on_success, request.txn.operations_on_failure):
        for step in steps or ():
            if step.txn or (step.range and step.range.revision):  # few have one, and this is faster than their results
                return any(wanted.revision for wanted, _ in operation.iter_reads())
    return False


def _overlap(sources: Iterable[Iterable[Response]]) -> bool:
    """Return whether two sources have events of the same revision."""
    earlier: set[int] = set()
    for responses in sources:
        revisions = {event.revision for response in responses for event in response.events or ()}
        if not earlier.isdisjoint(revisions):
            return True
        earlier |= revisions
    return False
