"""Turns what interrupts a check into a gap, so that the findings until then still count."""

from kubeproof.conformance.run.limits import LimitReached, explain_stop
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.workers.executor import WorkerLost

INTERRUPTIONS = (LimitReached, WorkerLost, MemoryError)


def make_gap(interruption: Exception, events: int | None = None, properties: tuple[str, ...] | None = None) -> Gap:
    """Return the gap that one of INTERRUPTIONS leaves, after so many `events`."""
    if isinstance(interruption, MemoryError):
        interruption = LimitReached("no memory left", Limit.MACHINE)
    reason = str(interruption)
    if events:
        reason += f" after {events:,} {'event' if events == 1 else 'events'}"
    return explain_stop(interruption, reason, GapKind.FAILED_WORK, properties)
