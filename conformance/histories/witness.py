"""Confirms a legal order of a history. It shares nothing with the searches but the model."""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.histories.history import NEVER, History
from kubeproof.conformance.histories.model import REJECTED, Model


def is_witness(model: Model, history: History, order: Sequence[int]) -> bool:
    """Whether the order has every operation that returned, none twice, respects time, and is one that the model takes."""
    returned = {index for index, each in enumerate(history) if each.end != NEVER}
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
