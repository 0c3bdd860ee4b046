"""Checks that etcd's watches and serializable reads return nothing before it was requested (`revision_causal`).

Such responses may be stale, so the check of linearizability does not cover them. But they must not come from the future: a
watch cannot deliver revision 10 while the store is still known to be at 9, nor a put that no client has sent yet.
"""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.leases import may_delete
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, PUT, Operation, Put
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watches import Broken, Known, iter_events
from kubeproof.conformance.systems.etcd.histories.watching import Event, Response


def revision_causal(recording: Recording, known: Known) -> Iterator[Broken]:
    """No response contains a revision before the store can have reached it, nor a change before a client has requested it.

    Members return only what is committed, so an operation that is called afterwards finds the store at that revision or later.
    """
    acknowledged = []
    # Until the time `calls[i]`, the store has reached at most the revision `reached[i]`.
    calls = [-NEVER]
    reached = [0]
    for position, call, operation, changes in known.order:
        if operation.end != NEVER and not operation.request.compact:
            is_write = bool(changes and operation.request.txn)
            if is_write:
                acknowledged.append(position // 2)
            if call > calls[-1]:
                calls.append(call)
                reached.append(position // 2 - 1 if is_write else position // 2)
    reached.append(NEVER)
    last = known.order[-1].place // 2 if known.order else recording.begin.revision
    other_calls = _list_possible_write_times(recording)
    logged = recording.log.last if recording.log else 0
    for item, revision, time in list_observations(recording):
        if time == NEVER and revision <= last:
            continue  # the order has a request for each of its revisions
        highest = reached[bisect_right(calls, time)]
        unexplained = revision - recording.begin.revision - bisect_right(acknowledged, revision)
        if revision > highest:
            yield Broken(
                item,
                f"revision {revision} is returned at a time when the store can have reached only {highest}",
                "early revision",
            )
        elif unexplained > bisect_right(other_calls, time):
            # Each revision needs a request of its own, unless unrecorded clients or the members' log account for it.
            if not recording.begin.is_shared and not last < revision <= logged:
                yield Broken(
                    item, f"revision {revision} is returned before clients have sent enough writes to reach it", "unmade revision"
                )
    yield from _find_unrequested_events(recording, {*acknowledged}, last if recording.log else NEVER)


def _list_possible_write_times(recording: Recording) -> list[int]:
    """Return the call times of all that may have created a revision without a response that says so.

    A lease that is never revoked may expire at any time, so it counts from the time 0.
    """
    requests = [op for op in recording.operations if (op.end == NEVER or not op.request.txn) and not op.request.compact]
    granted = Counter(op.request.lease_grant.lease_id for op in requests if op.request.lease_grant)
    revoked = Counter(op.request.lease_revoke.lease_id for op in requests if op.request.lease_revoke and op.end != NEVER)
    expiries = [0 for lease in (granted - revoked).elements() if lease in recording.begin.expiring]
    return sorted([*expiries, *(op.call for op in requests if op.end == NEVER or op.request.lease_revoke)])


def find_uncertain_keys(recording: Recording) -> set[str] | None:
    """Return the keys that may have changed at revisions without an acknowledged write, or None if the store is shared."""
    if recording.begin.is_shared:
        return None
    unanswered = [operation for operation in recording.operations if operation.end == NEVER]
    puts = [put for _, put in _list_puts(recording.operations)]
    keys = {put.key for put in puts if put.lease_id} | {put.key for _, put in _list_puts(unanswered)}
    deleting = [operation.request for operation in unanswered if operation.request.txn]
    other_keys = {put.key for put in puts} - keys
    return keys | {key for key in other_keys if any(may_delete(request, key) for request in deleting)}


def list_observations(recording: Recording) -> Iterator[tuple[Operation | Response, int, int]]:
    """Yield each response that is not in the linearization, with its highest revision and the time of its arrival."""
    for read in recording.stale_reads:
        yield read, read.answer.revision, read.end
    for responses in (recording.headers, *(watch.responses or () for watch in recording.watches)):
        for response in responses:
            revision = response.revision
            for event in response.events or ():
                revision = max(revision, event.revision)
            yield response, revision, recording.received(response) or NEVER


def _find_unrequested_events(recording: Recording, acknowledged: set[int], last: int) -> Iterator[Broken]:
    """Find the events up to the revision `last` that no `acknowledged` write explains, nor any other request sent in time."""
    earliest: dict[tuple[int, str], tuple[int, Response, Event]] = {}
    for watch in recording.watches:
        for response, event in iter_events(watch):
            if event.revision not in acknowledged and recording.begin.revision < event.revision <= last:
                time = recording.received(response) or NEVER
                change = (event.revision, event.key)
                if change not in earliest or time < earliest[change][0]:
                    earliest[change] = time, response, event
    if not earliest:
        return
    unanswered = [op for op in recording.operations if op.end == NEVER]
    puts: defaultdict[str, list[tuple[int, Put]]] = defaultdict(list)
    for call, put in _list_puts(unanswered):
        puts[put.key].append((call, put))
    leased = {put.key for _, put in _list_puts(recording.operations) if put.lease_id} if recording.begin.expiring else set()
    revokes: defaultdict[int, list[Operation]] = defaultdict(list)
    for op in recording.operations:
        if op.request.lease_revoke:
            revokes[op.answer.revision].append(op)
    written: Counter[object] = Counter()
    for (revision, key), (time, response, event) in sorted(earliest.items(), key=lambda item: item[0]):
        if event.type == PUT:
            written[key, event.value] += 1  # a request takes effect once
            calls = sorted(call for call, put in puts[key] if put.value.is_same(event.value))
            is_requested = bisect_right(calls, time) >= written[key, event.value]
        else:
            candidates = (op for found in (revokes[revision], unanswered) for op in found if op.call <= time)
            is_requested = key in leased or any(may_delete(op.request, key) for op in candidates)
        if not is_requested:
            yield Broken(
                response,
                f"the change of {key} at revision {revision} is delivered before any client has requested it",
                "unrequested change",
            )


def _list_puts(operations: Sequence[Operation]) -> Iterator[tuple[int, Put]]:
    for operation in operations:
        if not operation.request.txn:
            continue
        for step in operation.request.txn.iter_steps():
            if step.put is not None and step.type == PUT:
                yield operation.call, step.put
