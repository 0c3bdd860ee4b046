"""Finds what a revision has changed if no response says so, as after a timeout, or when a lease has expired."""

from collections import defaultdict
from collections.abc import Iterator

from kubeproof.conformance.systems.etcd.histories.operations import NEVER, PUT, Operation, Pair, Step
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.store import Changes
from kubeproof.conformance.systems.etcd.translation.records import Records


class Undetermined(Exception):
    """A request without a response may have made a revision, and neither the log nor a watch has its changes."""


class Unanswered:
    """The requests without a response, and the changes that the members' log or a watch of all written keys shows."""

    def __init__(self, recording: Recording, records: Records) -> None:
        self._records = records
        self._is_shared = recording.begin.is_shared
        self._requests = [op for op in recording.operations if op.end == NEVER and (op.request.txn or op.request.lease_revoke)]
        last_ms = max(recording.times.values(), default=0) or NEVER  # Without times, any lease may have expired.
        self._expiring = {lease for lease, lives in recording.renewals.items() if any(until <= last_ms for _, until in lives)}
        keys = {step.put.key for op in recording.operations for step in _list_steps(op) if step.put}
        watches = [watch for watch in recording.watches if watch.responses and not watch.request.omitted]
        watches = [watch for watch in watches if all(map(watch.request.selects, keys))]
        self._spans = [(watch.first, watch.last) for watch in watches]
        self._changes: dict[int, Changes] = defaultdict(dict)
        for event in (event for watch in watches for response in watch.responses or () for event in response.events or ()):
            self._changes[event.revision].setdefault(event.key, Pair(event.key, event.value) if event.type == PUT else None)
        if recording.log:
            self._changes.update(recording.log.changes)

    def find_changes(self, revision: int, time: int) -> Changes | None:
        """Return the changes of a revision that exists at a time, or None if nothing can have made them. Raises Undetermined.

        They are empty if unrecorded clients have written other keys.
        """
        requests = [op for op in self._requests if op.call <= time]
        if revision not in self._changes:
            has_cause = bool(requests or self._expiring)
            if self._is_shared and (not has_cause or any(first <= revision <= last for first, last in self._spans)):
                return {}
            if has_cause:
                raise Undetermined
            return None
        shown = self._changes[revision]
        leases = {self._find_lease(key, revision) if pair is None else 0 for key, pair in shown.items()}
        if leases <= self._expiring:
            return dict.fromkeys(shown)
        causes = [(op, changes) for op in requests if (changes := self._explain(op, shown, revision))]
        if len(causes) == 1:  # A request takes effect once.
            self._requests.remove(causes[0][0])
        return causes[0][1] if causes else None

    def _explain(self, operation: Operation, shown: Changes, revision: int) -> Changes | None:
        """Return the changes, with the leases of their keys, if a request can have made all of them."""
        revoked = operation.request.lease_revoke
        puts = [step.put for step in _list_steps(operation) if step.put]
        deletes = [step.delete for step in _list_steps(operation) if step.delete]
        changes: Changes = dict.fromkeys(shown)
        for key, pair in shown.items():
            if pair is None:
                is_revoked = revoked is not None and revoked.lease_id == self._find_lease(key, revision)
                if not is_revoked and not any(key in self._records.list_keys(delete.key, delete.end) for delete in deletes):
                    return None
            elif put := next((put for put in puts if put.key == key and put.value.is_same(pair.value)), None):
                changes[key] = Pair(key, put.value, lease=put.lease_id)
            else:
                return None
        return changes

    def _find_lease(self, key: str, revision: int) -> int:
        pair = self._records.find(key, revision).pair
        return pair.lease if pair else 0


def _list_steps(operation: Operation) -> Iterator[Step]:
    return operation.request.txn.iter_steps() if operation.request.txn else iter(())
