"""The store as a model for the oracle, which knows nothing of revisions."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.histories import REJECTED, UNKNOWN, Model
from kubeproof.conformance.histories import Operation as Called
from kubeproof.conformance.systems.etcd.histories import operations
from kubeproof.conformance.systems.etcd.histories.operations import COMPACTED, FUTURE, Operation, Pair
from kubeproof.conformance.systems.etcd.histories.store import Store, WrongResponse


class State(NamedTuple):
    """An immutable state of the store. `compacted` is -1 before the first compaction, which may be at revision 0."""

    revision: int = 1
    compacted: int = -1
    pairs: frozenset[Pair] = frozenset()
    leases: frozenset[int] = frozenset()


class EtcdModel(Model):
    """The model for a list of operations. A request is the index of one."""

    initial = State()

    def __init__(self, history: Sequence[Operation]) -> None:
        self._operations = history

    def step(self, state: Any, request: Any, answer: Any) -> Any:
        operation = self._operations[request]
        if operation.request.compact is not None:
            return compacted(state, operation.request.compact.revision, answer)
        if answer is not UNKNOWN and operation.request.range and 0 < operation.request.range.revision < state.compacted:
            return REJECTED
        store = Store(state.revision, state.pairs, state.leases)
        try:
            changes = store.compute_changes(operation.request, None if answer is UNKNOWN else answer)
        except WrongResponse:
            return REJECTED
        store.commit(operation.request, changes)
        if answer is not UNKNOWN and answer.revision != store.revision:
            return REJECTED
        return State(store.revision, state.compacted, frozenset(store.pairs.values()), frozenset(store.leases))


def compacted(state: State, revision: int, answer: Any) -> Any:
    """The state after a compaction with this answer."""
    if revision <= state.compacted or revision > state.revision:
        error = FUTURE if revision > state.compacted else COMPACTED
        return state if answer is UNKNOWN or answer.client_error == error else REJECTED
    return state._replace(compacted=revision) if answer is UNKNOWN or not answer.client_error else REJECTED


def called(found: Sequence[Operation]) -> list[Called]:
    """The operations as the oracle takes them."""
    return [
        Called(each.client, number, UNKNOWN, each.call)
        if each.end == operations.NEVER
        else Called(each.client, number, each.answer, each.call, each.end)
        for number, each in enumerate(found)
    ]
