"""Whether a legal history could have been illegal. One of writes alone could not, whatever the object did."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any

from kubeproof.conformance.histories.history import NEVER, History
from kubeproof.conformance.histories.model import REJECTED, Model, State

MOST_STATES = 16
"""Each operation is tried in the first states of its order."""
_FOREIGN = object()
"""A response that no correct object gives."""


def is_contradictable(model: Model, orders: Iterable[History]) -> bool:
    """Whether the model rejects a completed operation of these legal orders with another response, or at another position."""
    for order in orders:
        states = [*islice(_states_before(model, order), MOST_STATES)]
        for each in order:
            if each.end != NEVER and any(
                _rejects(model, state, each.request, response) for state in states for response in (_FOREIGN, each.answer)
            ):
                return True
    return False


def _states_before(model: Model, order: History) -> Iterator[State]:
    state = model.initial
    for each in order:
        yield state
        state = model.step(state, each.request, each.answer)


def _rejects(model: Model, state: State, request: Any, response: Any) -> bool:
    try:
        return model.step(state, request, response) is REJECTED
    except Exception:  # a model that takes the foreign response apart has examined it
        return True
