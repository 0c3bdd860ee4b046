"""Verifies a linearization that the search has found, by simply replaying it on the model.

The search (frontier.py) is heavily optimized. This check shares nothing with it but the model, so that a bug in the search
cannot produce a false `holds`.
"""

from collections.abc import Sequence

from kubeproof.conformance.histories.history import NEVER, History
from kubeproof.conformance.histories.model import REJECTED, Model


def is_witness(model: Model, history: History, order: Sequence[int]) -> bool:
    """Return whether the order has every completed operation and none twice, respects real time, and is legal in the model."""
    returned = {index for index, operation in enumerate(history) if operation.end != NEVER}
    if len(set(order)) != len(order) or not returned <= set(order):
        return False
    state = model.initial
    latest_call = -NEVER
    for index in order:
        operation = history[index]
        if operation.end < latest_call:
            return False  # it had returned before an operation that precedes it was called
        latest_call = max(latest_call, operation.call)
        state = model.step(state, operation.request, operation.answer)
        if state is REJECTED:
            return False
    return True
