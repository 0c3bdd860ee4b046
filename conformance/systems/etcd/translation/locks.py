"""Finds the locks of a history that pass from one lease to another.

A transaction takes a lock if it finds a key absent, and puts it with a lease. If another one takes it although no request has
changed the key since, the first lease must have ended.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import ALL, DELETE, NEVER, PUT, Operation, Step
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.translation.compares import requires_absence


class Taking(NamedTuple):
    """A transaction that has created a key with a lease."""

    key: str
    revision: int
    lease: int
    operation: Operation


def find_handovers(recording: Recording) -> Iterator[tuple[Taking, Taking]]:
    """Yield the pairs of takings of a lock between which only the end of the first lease can have released it."""
    if recording.begin.is_shared:
        return
    takings = [taking for operation in recording.operations for taking in _list_takings(operation)]
    for first, second in pairwise(sorted(takings, key=attrgetter("key", "revision"))):
        if first.key != second.key or first.lease == second.lease or second.operation.call < first.operation.end:
            continue
        meanwhile = (op for op in recording.operations if op.call <= second.operation.end and first.operation.call <= op.end)
        if sum(_changes(step, first.key) for operation in meanwhile for step in _list_possible_steps(operation)) == 2:
            yield first, second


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


def _changes(step: Step, key: str) -> bool:
    if step.type == DELETE and step.delete:
        start, end = step.delete.key, step.delete.end
        return start <= key and (key < end or end == ALL) if end else key == start
    return step.type == PUT and step.put is not None and step.put.key == key
