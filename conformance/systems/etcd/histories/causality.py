"""Nothing is observed before its cause: what watches and stale reads show, some request must have done by then."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.leases import may_delete
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, PUT, Operation, Put
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watches import Broken, Known, events_of
from kubeproof.conformance.systems.etcd.histories.watching import Event, Response


def revision_causal(recording: Recording, known: Known) -> Iterator[Broken]:
    """No response shows a revision before the store can have reached it, nor a change before a client has requested it.

    Members show only what is committed, so an operation that is called afterwards finds the store at that revision or later.
    """
    made, calls, reached = [], [-NEVER], [0]  # until each of the calls, the store has at most reached this revision
    for place, call, operation, changes in known.order:
        if operation.end != NEVER and not operation.request.compact:
            is_write = bool(changes and operation.request.txn)
            if is_write:
                made.append(place // 2)
            if call > calls[-1]:
                calls.append(call)
                reached.append(place // 2 - is_write)
    reached.append(NEVER)
    last = known.order[-1].place // 2 if known.order else recording.begin.revision
    other_calls = _calls_of_other_writers(recording)
    logged = recording.log.last if recording.log else 0
    for item, revision, time in _sightings(recording):
        if time == NEVER and revision <= last:
            continue  # the order has a request for each of its revisions
        highest = reached[bisect_right(calls, time)]
        unmade = revision - recording.begin.revision - bisect_right(made, revision)
        if revision > highest:
            yield Broken(item, f"revision {revision} is returned at a time when the store can have reached only {highest}")
        elif unmade > bisect_right(other_calls, time) and not recording.begin.is_shared and not last < revision <= logged:
            yield Broken(item, f"revision {revision} is returned before clients have sent enough writes to reach it")
    yield from _unrequested(recording, {*made}, last if recording.log else NEVER)


def _calls_of_other_writers(recording: Recording) -> list[int]:
    """The calls of all that may have made a revision without saying so. A lease that is not revoked may expire at any time."""
    requests = [each for each in recording.operations if (each.end == NEVER or not each.request.txn) and not each.request.compact]
    granted = Counter(each.request.lease_grant.lease_id for each in requests if each.request.lease_grant)
    revoked = Counter(each.request.lease_revoke.lease_id for each in requests if each.request.lease_revoke and each.end != NEVER)
    expiries = [0 for lease in (granted - revoked).elements() if lease in recording.begin.expiring]
    return sorted([*expiries, *(each.call for each in requests if each.end == NEVER or each.request.lease_revoke)])


def keys_of_other_writers(recording: Recording) -> set[str] | None:
    """The keys that can have changed at revisions that no answered write has made; None if clients are not the only writers."""
    if recording.begin.is_shared:
        return None
    unanswered = [each for each in recording.operations if each.end == NEVER]
    puts = [put for _, put in _puts(recording.operations)]
    keys = {put.key for put in puts if put.lease_id} | {put.key for _, put in _puts(unanswered)}
    deleting = [each.request for each in unanswered if each.request.txn]
    return keys | {key for key in {put.key for put in puts} - keys if any(may_delete(each, key) for each in deleting)}


def _sightings(recording: Recording) -> Iterator[tuple[Operation | Response, int, int]]:
    """Each response that is no part of the order, with its highest revision and the time of its arrival."""
    for read in recording.stale_reads:
        yield read, read.answer.revision, read.end
    for responses in (recording.headers, *(watch.responses or () for watch in recording.watches)):
        for response in responses:
            revision = response.revision
            for event in response.events or ():
                revision = max(revision, event.revision)
            yield response, revision, recording.received(response) or NEVER


def _unrequested(recording: Recording, made: set[int], last: int) -> Iterator[Broken]:
    """The events up to a revision that no answered write has `made`, and that no other request can have made in time."""
    first: dict[tuple[int, str], tuple[int, Response, Event]] = {}
    for watch in recording.watches:
        for response, event in events_of(watch):
            if event.revision not in made and recording.begin.revision < event.revision <= last:
                time = recording.received(response) or NEVER
                change = (event.revision, event.key)
                if change not in first or time < first[change][0]:
                    first[change] = time, response, event
    if not first:
        return
    unanswered = [each for each in recording.operations if each.end == NEVER]
    puts: defaultdict[str, list[tuple[int, Put]]] = defaultdict(list)
    for call, put in _puts(unanswered):
        puts[put.key].append((call, put))
    leased = {put.key for _, put in _puts(recording.operations) if put.lease_id} if recording.begin.expiring else set()
    revokes: defaultdict[int, list[Operation]] = defaultdict(list)
    for each in recording.operations:
        if each.request.lease_revoke:
            revokes[each.answer.revision].append(each)
    written: Counter[object] = Counter()
    for (revision, key), (time, response, event) in sorted(first.items(), key=lambda item: item[0]):
        if event.type == PUT:
            written[key, event.value] += 1  # a request takes effect once
            calls = sorted(call for call, put in puts[key] if put.value.is_same(event.value))
            is_requested = bisect_right(calls, time) >= written[key, event.value]
        else:
            candidates = (each for found in (revokes[revision], unanswered) for each in found if each.call <= time)
            is_requested = key in leased or any(may_delete(each.request, key) for each in candidates)
        if not is_requested:
            yield Broken(response, f"the change of {key} at revision {revision} is delivered before any client has requested it")


def _puts(operations: Sequence[Operation]) -> Iterator[tuple[int, Put]]:
    for each in operations:
        for step in each.request.txn.steps() if each.request.txn else ():
            if step.put is not None and step.type == PUT:
                yield each.call, step.put
