"""Finds the failed transactions that return the record of a deletion as if it were the key.

kine does so to the loser of two deletions (`Delete` in pkg/logstructured/logstructured.go). That violates linearizability, but
it is clear what the response should have been. So judge.py reports it, and goes on with a response that has no key.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from kubeproof.conformance.systems.etcd.histories.describe import describe_operation
from kubeproof.conformance.systems.etcd.histories.operations import NO_VALUE, Operation, Pair, Result, TxnAnswer
from kubeproof.conformance.systems.etcd.histories.order import Evidence
from kubeproof.conformance.systems.etcd.histories.watches import Broken


def find_tombstones(operations: Sequence[Operation], watched: Evidence) -> Iterator[tuple[Broken, Operation, Operation]]:
    """Yield each such violation, its operation, and a copy of that in which the key is absent."""
    for operation in operations:
        match operation.answer.txn:
            case TxnAnswer(failure=True, results=[Result(pairs=[Pair(key, value, revision)]) as result]):
                if value == NO_VALUE and watched.get(revision, {}).get(key, NO_VALUE) is None:
                    reason = f"{describe_operation(operation)} returns {key} as changed at revision {revision}, which deleted it"
                    answer = replace(operation.answer, txn=TxnAnswer(True, [replace(result, pairs=[], count=0)]))
                    yield Broken(operation, reason, "deleted_key"), operation, replace(operation, answer=answer)
