"""Detects a vacuous pass of the linearizability check: a history that no behaviour of the object could have made illegal.

A history of writes alone, for example, is linearizable whatever the object did, so it is no evidence for `holds`. To find out,
each operation is tried with a nonsensical response, and in other states. The model must reject at least one such variant.
"""

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any

from kubeproof.conformance.histories.history import NEVER, History
from kubeproof.conformance.histories.known import MODELS
from kubeproof.conformance.histories.model import REJECTED, Model, State

MOST_STATES = 16
"""Each operation is tried in this many of the first states of its order."""
_FOREIGN = object()
"""A response that no correct object gives."""
_BUILT_IN = frozenset(map(type, MODELS.values()))


def is_contradictable(model: Model, orders: Iterable[History]) -> bool:
    """Return whether the model rejects a completed operation of these orders with another response, or at another position."""
    for order in orders:
        states = [*islice(_generate_states(model, order), MOST_STATES)]
        for operation in order:
            if operation.end == NEVER:
                continue
            for state in states:
                if any(_rejects(model, state, operation.request, response) for response in (_FOREIGN, operation.answer)):
                    return True
    return False


def _generate_states(model: Model, order: History) -> Iterator[State]:
    """Yield the state before each operation."""
    state = model.initial
    for operation in order:
        yield state
        state = model.step(state, operation.request, operation.answer)


def _rejects(model: Model, state: State, request: Any, response: Any) -> bool:
    try:
        return model.step(state, request, response) is REJECTED
    except Exception:
        if type(model) in _BUILT_IN:
            raise
        # A user's model need not expect this response or this state. If it fails on them, it has examined them.
        return True
