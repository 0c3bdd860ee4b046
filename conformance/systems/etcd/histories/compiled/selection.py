"""Compiled scans that pick operations out of a long history of etcd.

Such a history is too large to turn into Python objects. To explain a violation, ../excerpt needs only a table of all revisions
and times (`list_operations`), the few operations that touch the affected keys (`select`), and their positions in the files
(`find_index_in_file`). records.py explains `slots`.
"""

from typing import Any

from kubeproof.conformance.systems.etcd.histories.compiled.order import ANSWERED, UNANSWERED, classify_operation
from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    ANSWER,
    CONDITION,
    DELETE,
    OPERATION,
    PUT,
    RANGE,
    REQUEST,
    STEP,
    TXN,
    KnownStrings,
    compiled,
    subroutine,
)
from kubeproof.conformance.systems.etcd.histories.compiled.transactions import has_written
from kubeproof.conformance.systems.etcd.histories.order import MAY_WRITE, READS, WRITES


@compiled
def list_operations(slots: Any, known: KnownStrings, operation: int, kind: int, found: Any) -> int:
    """Write one column of `found` for each operation of a kind: record, revision, rank, call and end. Returns their number."""
    count = 0
    while operation:
        if classify_operation(slots, known, operation) == kind:
            request = slots[operation + OPERATION.request]
            response = slots[operation + OPERATION.answer]
            txn = slots[request + REQUEST.txn]
            rank = MAY_WRITE if slots[request + REQUEST.lease_revoke] else READS
            if txn and has_written(slots, known, txn, slots[response + ANSWER.txn]):
                rank = WRITES
            found[0, count] = operation
            found[1, count] = slots[response + ANSWER.revision]
            found[2, count] = rank
            found[3, count] = slots[operation + OPERATION.call]
            found[4, count] = slots[operation + OPERATION.end]
            count += 1
        operation = slots[operation]
    return count


@compiled
def find_index_in_file(slots: Any, record: int, target: int, file_start: int) -> int:
    """Return how many records of its file precede `target`, in the list that starts with `record`."""
    count = 0
    while record != target:
        if record > file_start:
            count += 1
        record = slots[record]
    return count


@compiled
def select(
    slots: Any, known: KnownStrings, operation: int, chosen: Any, ranks: Any, lowest: int, highest: int, found: Any
) -> int:
    """Find the operations that may read or change a chosen key, and all revocations of leases. Returns their number.

    `chosen` marks the keys. If ranges are read, `ranks` has the sort order of all keys, and the ranks of the chosen ones are
    from `lowest` to `highest`.
    """
    count = 0
    while operation:
        kind = classify_operation(slots, known, operation)
        if kind in (ANSWERED, UNANSWERED):
            request = slots[operation + OPERATION.request]
            wanted = slots[request + REQUEST.range]
            txn = slots[request + REQUEST.txn]
            is_about = slots[request + REQUEST.lease_revoke] != 0 or _may_read_chosen_key(
                slots, known, wanted, chosen, ranks, lowest, highest
            )
            condition = slots[txn + TXN.conditions]
            while condition and not is_about:
                is_about = chosen[slots[condition + CONDITION.key]]
                condition = slots[condition]
            for field in (TXN.operations_on_success, TXN.operations_on_failure):
                step = slots[txn + field]
                while step and not is_about:
                    put = slots[slots[step + STEP.put] + PUT.key]
                    delete = slots[slots[step + STEP.delete] + DELETE.key]
                    is_about = chosen[put] or chosen[delete]
                    is_about = is_about or _may_read_chosen_key(
                        slots, known, slots[step + STEP.range], chosen, ranks, lowest, highest
                    )
                    step = slots[step]
            if is_about:
                found[count] = operation
                count += 1
        operation = slots[operation]
    return count


@subroutine
def _may_read_chosen_key(
    slots: Any, known: KnownStrings, wanted: int, chosen: Any, ranks: Any, lowest: int, highest: int
) -> bool:
    start = slots[wanted + RANGE.start]
    end = slots[wanted + RANGE.end]
    if slots[wanted + RANGE.revision]:
        return False
    if not end:
        return chosen[start]
    return ranks[start] <= highest and (end == known.end or lowest < ranks[end])
