"""Compares the times at which watches and stale reads show revisions with the calls that precede these in the order."""

from __future__ import annotations

from typing import Any

from kubeproof.conformance.systems.etcd.histories.compiled.order import IGNORED, Order, kind_of
from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    ANSWER,
    EVENT,
    OPERATION,
    RESPONSE,
    WATCH,
    Words,
    compiled,
)


@compiled
def is_causal(slots: Any, known: Words, stale: int, watch: int, order: Order) -> bool:
    """Whether each revision is shown only after all calls that precede it. Makes `calls` the latest of all up to a place."""
    calls = order.calls
    last = len(order.writers) - 1
    for place in range(1, len(calls)):
        calls[place] = max(calls[place], calls[place - 1])
    while stale:
        revision = slots[slots[stale + OPERATION.answer] + ANSWER.revision]
        if kind_of(slots, known, stale) != IGNORED and (revision > last or slots[stale + OPERATION.end] < calls[2 * revision]):
            return False
        stale = slots[stale]
    while watch:
        response = slots[watch + WATCH.responses]
        while response:
            revision = slots[response + RESPONSE.revision]
            time = slots[response + RESPONSE.time]
            event = slots[response + RESPONSE.events]
            while event:
                revision = max(revision, slots[event + EVENT.revision])
                event = slots[event]
            if revision > last or (time != 0 and time < calls[2 * revision]):
                return False
            response = slots[response]
        watch = slots[watch]
    return True
