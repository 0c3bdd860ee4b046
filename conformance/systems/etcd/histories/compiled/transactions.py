"""Executes etcd's transactions on the array-based store (store.py), and checks their recorded responses.

replay.py calls these compiled functions for each transaction of a long history. They cover what the robustness tests send.
Anything else, such as a nested transaction or the deletion of a range, counts as not confirmed, and is left to the Python
checker. records.py explains `slots`.
"""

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
    KnownStrings,
    subroutine,
)
from kubeproof.conformance.systems.etcd.histories.compiled.store import (
    REVISION,
    VERSION,
    Store,
    change,
    find_lease,
    is_read_correct,
    is_same,
)


@subroutine
def choose_branch(slots: Any, store: Store, txn: int) -> tuple[int, bool]:
    """Return the first operation of the branch that a transaction takes, and whether its conditions have failed."""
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


@subroutine
def has_written(slots: Any, known: KnownStrings, txn: int, response: int) -> bool:
    """Return whether the response says that the transaction has changed something."""
    failed = slots[response + TXN_ANSWER.failure]
    step = slots[txn + (TXN.operations_on_failure if failed else TXN.operations_on_success)]
    result = slots[response + TXN_ANSWER.results]
    while step and result:
        if slots[step + STEP.type] == known.put or slots[result + RESULT.deleted]:
            return True
        step = slots[step]
        result = slots[result]
    return False


@subroutine
def run(slots: Any, words: Any, known: KnownStrings, store: Store, txn: int, response: int, revision: int) -> bool:
    """Run a transaction, whose changes get this revision. Returns whether the response is confirmed; 0 stands for any."""
    step, failed = choose_branch(slots, store, txn)
    result = slots[response + TXN_ANSWER.results] if response else 0
    if response and slots[response + TXN_ANSWER.failure] != failed:
        return False
    while step:
        type_ = slots[step + STEP.type]
        if response and (not result or slots[result + RESULT.previous] or slots[result + RESULT.txn]):
            return False
        if type_ == known.put:
            put = slots[step + STEP.put]
            lease = find_lease(store, slots[put + PUT.lease_id]) if slots[put + PUT.lease_id] else -1
            if not put or (slots[put + PUT.lease_id] and (lease < 0 or store.granted[lease] != 1)):
                return False
            change(store, slots[put + PUT.key], revision, slots[put + PUT.value], lease, True)
        elif type_ == known.delete:
            delete = slots[step + STEP.delete]
            key = slots[delete + DELETE.key]
            exists = store.changes[store.latest[key], VERSION] > 0
            if not delete or slots[delete + DELETE.end] or (response and slots[result + RESULT.deleted] != exists):
                return False
            if exists:
                change(store, key, revision, 0, -1, False)
        elif type_ == known.range:
            wanted = slots[step + STEP.range]
            if not wanted or slots[wanted + RANGE.revision]:
                return False
            if response and not is_read_correct(slots, words, store, wanted, result, known.end):
                return False
        else:
            return False
        step = slots[step]
        result = slots[result] if result else 0
    return result == 0


@subroutine
def can_have_made(slots: Any, words: Any, known: KnownStrings, store: Store, txn: int, events: Any, event: int) -> bool:
    """Return whether a transaction, if run now, would cause all events in the linked list that starts at `event`."""
    first, _ = choose_branch(slots, store, txn)
    step = first
    while step:
        put = slots[step + STEP.put]
        if slots[step + STEP.type] == known.put and slots[put + PUT.lease_id]:
            lease = find_lease(store, slots[put + PUT.lease_id])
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
