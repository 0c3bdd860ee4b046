"""The compiled check that watches and serializable reads of etcd return nothing from the future.

A response with revision r must not arrive before every operation up to r in the linearization was called. This is the fast
counterpart of ../causality.py for long histories. It only says yes or no; on a no, the Python checker takes the whole history.
records.py explains `slots`.
"""

from typing import Any

from kubeproof.conformance.systems.etcd.histories.compiled.order import IGNORED, Order, classify_operation
from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    ANSWER,
    EVENT,
    OPERATION,
    RESPONSE,
    WATCH,
    KnownStrings,
    compiled,
)


@compiled
def is_causal(slots: Any, known: KnownStrings, stale: int, watch: int, order: Order) -> bool:
    """Return whether each revision arrives after all calls that precede it. Turns `order.calls` into running maxima."""
    calls = order.calls
    last = len(order.writers) - 1
    for position in range(1, len(calls)):
        calls[position] = max(calls[position], calls[position - 1])
    while stale:
        revision = slots[slots[stale + OPERATION.answer] + ANSWER.revision]
        if classify_operation(slots, known, stale) != IGNORED and (
            revision > last or slots[stale + OPERATION.end] < calls[2 * revision]
        ):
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
