"""Finds the locks of a history that pass from one lease to another.

A transaction takes a lock if it finds a key absent, and puts it with a lease. If another one takes it although no request has
changed the key since, the first lease must have ended.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from itertools import groupby, pairwise
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import ALL, DELETE, NEVER, PUT, Operation, Step
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.translation.compares import requires_absence


class Taking(NamedTuple):
    """A transaction that has created a key with a lease."""

    key: str
    revision: int
    lease: int
    operation: Operation


def find_handovers(recording: Recording, limits: Limits) -> Iterator[tuple[Taking, Taking]]:
    """Yield the pairs of takings of a lock between which only the end of the first lease can have released it."""
    if recording.begin.is_shared:
        return
    takings = [taking for operation in recording.operations for taking in _list_takings(operation)]
    takings.sort(key=attrgetter("key", "revision"))
    candidates = [
        (first, second)
        for first, second in pairwise(takings)
        if first.key == second.key and first.lease != second.lease and first.operation.end <= second.operation.call
    ]
    writers = _collect_writers(recording, sorted({first.key for first, _ in candidates}), limits)
    for key, pairs in groupby(candidates, key=lambda pair: pair[0].key):
        calls = sorted(operation.call for operation in writers[key])
        ends = sorted(operation.end for operation in writers[key])
        for first, second in pairs:
            limits.check()
            # What has ended before the first taking was also called before the second one has ended.
            meanwhile = bisect_right(calls, second.operation.end) - bisect_left(ends, first.operation.call)
            if meanwhile == 2:  # These are the two takings.
                yield first, second


def _collect_writers(recording: Recording, keys: list[str], limits: Limits) -> dict[str, list[Operation]]:
    """Return for each of the sorted keys the operations that may have changed it, once for each such step."""
    writers: dict[str, list[Operation]] = {key: [] for key in keys}
    for operation in recording.operations if keys else ():
        limits.check()
        for step in _list_possible_steps(operation):
            for key in _select_changed(step, keys):
                writers[key].append(operation)
    return writers


def _list_takings(operation: Operation) -> Iterator[Taking]:
    txn = operation.request.txn
    if txn and operation.end != NEVER and operation.answer.txn and not operation.answer.txn.failure:
        absent = {condition.key for condition in txn.conditions or () if requires_absence(condition)}
        for step in txn.operations_on_success or ():
            if step.type == PUT and step.put and step.put.lease_id and step.put.key in absent:
                yield Taking(step.put.key, operation.answer.revision, step.put.lease_id, operation)


def _list_possible_steps(operation: Operation) -> list[Step]:
    """Return the steps that a transaction has executed, or all if its response does not say which."""
    txn = operation.request.txn
    answer = operation.answer.txn
    if txn is None:
        return []
    return [*txn.iter_steps()] if answer is None or operation.end == NEVER else [step for step, _ in txn.iter_executed(answer)]


def _select_changed(step: Step, keys: list[str]) -> list[str]:
    if step.type == DELETE and step.delete:
        start, end = step.delete.key, step.delete.end
    elif step.type == PUT and step.put:
        start, end = step.put.key, ""
    else:
        return []
    first = bisect_left(keys, start)
    if end == ALL:
        return keys[first:]
    return keys[first : bisect_left(keys, end) if end else bisect_right(keys, start)]
