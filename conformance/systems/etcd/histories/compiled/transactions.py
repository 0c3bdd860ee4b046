"""What transactions do to the store, and whether their answers are right."""

from __future__ import annotations

from typing import Any

from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    CONDITION,
    DELETE,
    EVENT,
    PUT,
    RANGE,
    RESULT,
    STEP,
    TXN,
    TXN_ANSWER,
    Words,
    compiled,
)
from kubeproof.conformance.systems.etcd.histories.compiled.store import (
    REVISION,
    VERSION,
    Store,
    change,
    is_right,
    is_same,
    lease_of,
)


@compiled
def branch(slots: Any, store: Store, txn: int) -> tuple[int, bool]:
    """The first operation of the branch that the transaction takes, and whether its conditions have failed."""
    condition = slots[txn + TXN.conditions]
    while condition:
        number = store.latest[slots[condition + CONDITION.key]]
        version = store.changes[number, VERSION]
        expected = slots[condition + CONDITION.expected_version]
        if expected > 0:
            if version != expected:
                return slots[txn + TXN.operations_on_failure], True
        elif (store.changes[number, REVISION] if version else 0) != slots[condition + CONDITION.expected_revision]:
            return slots[txn + TXN.operations_on_failure], True
        condition = slots[condition]
    return slots[txn + TXN.operations_on_success], False


@compiled
def has_written(slots: Any, known: Words, txn: int, answer: int) -> bool:
    """Whether the answer says that the transaction has changed something."""
    failed = slots[answer + TXN_ANSWER.failure]
    step = slots[txn + (TXN.operations_on_failure if failed else TXN.operations_on_success)]
    result = slots[answer + TXN_ANSWER.results]
    while step and result:
        if slots[step + STEP.type] == known.put or slots[result + RESULT.deleted]:
            return True
        step = slots[step]
        result = slots[result]
    return False


@compiled
def run(slots: Any, words: Any, known: Words, store: Store, txn: int, answer: int, revision: int) -> bool:
    """Run a transaction, which makes this revision if it changes anything. Returns whether the answer is right; 0 is any."""
    step, failed = branch(slots, store, txn)
    result = slots[answer + TXN_ANSWER.results] if answer else 0
    if answer and slots[answer + TXN_ANSWER.failure] != failed:
        return False
    while step:
        type_ = slots[step + STEP.type]
        if answer and (not result or slots[result + RESULT.previous] or slots[result + RESULT.txn]):
            return False
        if type_ == known.put:
            put = slots[step + STEP.put]
            lease = lease_of(store, slots[put + PUT.lease_id]) if slots[put + PUT.lease_id] else -1
            if not put or (slots[put + PUT.lease_id] and (lease < 0 or store.granted[lease] != 1)):
                return False
            change(store, slots[put + PUT.key], revision, slots[put + PUT.value], lease, True)
        elif type_ == known.delete:
            delete = slots[step + STEP.delete]
            key = slots[delete + DELETE.key]
            exists = store.changes[store.latest[key], VERSION] > 0
            if not delete or slots[delete + DELETE.end] or (answer and slots[result + RESULT.deleted] != exists):
                return False
            if exists:
                change(store, key, revision, 0, -1, False)
        elif type_ == known.range:
            wanted = slots[step + STEP.range]
            if not wanted or slots[wanted + RANGE.revision]:
                return False
            if answer and not is_right(slots, words, store, wanted, result, known.end):
                return False
        else:
            return False
        step = slots[step]
        result = slots[result] if result else 0
    return result == 0


@compiled
def can_have_made(slots: Any, words: Any, known: Words, store: Store, txn: int, events: Any, event: int) -> bool:
    """Whether a transaction without an answer does now what all these events show. `events` links them."""
    first, _ = branch(slots, store, txn)
    step = first
    while step:
        put = slots[step + STEP.put]
        if slots[step + STEP.type] == known.put and slots[put + PUT.lease_id]:
            lease = lease_of(store, slots[put + PUT.lease_id])
            if lease < 0 or store.granted[lease] != 1:
                return False  # it was rejected
        step = slots[step]
    while event:
        record = events[event, 0]
        step = first
        is_found = False
        while step and not is_found:
            key = slots[record + EVENT.key]
            if slots[record + EVENT.type] == known.delete:
                delete = slots[step + STEP.delete]
                is_found = slots[step + STEP.type] == known.delete and slots[delete + DELETE.key] == key
                is_found = is_found and store.changes[store.latest[key], VERSION] > 0
            else:
                put = slots[step + STEP.put]
                is_found = slots[step + STEP.type] == known.put and slots[put + PUT.key] == key
                is_found = is_found and is_same(slots, words, slots[put + PUT.value], slots[record + EVENT.value])
            step = slots[step]
        if not is_found:
            return False
        event = events[event, 1]
    return True
