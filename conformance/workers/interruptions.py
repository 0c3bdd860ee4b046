"""Turns what interrupts the check of a trace into a gap, so that the findings until then still count."""

from __future__ import annotations

from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.workers.executor import WorkerLost

INTERRUPTIONS = (LimitReached, WorkerLost, MemoryError)


def make_gap(interruption: Exception, events: int | None = None, properties: tuple[str, ...] | None = None) -> Gap:
    """Return the gap that one of INTERRUPTIONS leaves, after so many `events`."""
    kind = GapKind.FAILED_WORK if isinstance(interruption, WorkerLost) else GapKind.LIMIT
    reason = "no memory left" if isinstance(interruption, MemoryError) else str(interruption)
    if events:
        reason += f" after {events:,} {'event' if events == 1 else 'events'}"
    return Gap(kind, reason, properties, limit=interruption.limit if isinstance(interruption, LimitReached) else None)
