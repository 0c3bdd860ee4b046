"""Waits until the replicas have done all that they can do without the harness."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Hashable, Sequence

from kubeproof.conformance.operators.harness.activity import probe
from kubeproof.conformance.operators.harness.event_loop import EventLoop
from kubeproof.conformance.operators.harness.replica import Replica

PAUSE_MIN_S = 0.002
PAUSE_MAX_S = 0.02
CONCURRENT_S = 0.5
"""The processor time after which a request is served although other threads still work, such as a compiler's."""
BUSY_S = 30
"""The processor time without a request after which an operator counts as never idle."""
STUCK_S = 600
"""The same in real time, for a process that waits for a disk."""


class NeverIdle(Exception):
    """The operator computes without end."""


async def until_idle(loop: EventLoop, replicas: Sequence[Replica]) -> None:
    """Return at a moment when all threads of the replicas sleep, and nothing is in transit. Raises NeverIdle."""
    begun = loop.time()
    used_at_first = None
    while True:
        events = await loop.blocked()
        progress = _progress(replicas)
        if probe().are_asleep(_pids(replicas)) and not any([it.find_children() for each in replicas for it in each.processes]):  # noqa: C419
            if interval_s := probe().interval_s():
                await asyncio.sleep(interval_s)
            if _progress(replicas) == progress and await loop.blocked() == events:
                return
        waited_s = loop.time() - begun
        if waited_s > CONCURRENT_S:
            used = time.process_time() + sum(each.process.processor_s() for each in replicas)  # ours grows with its output
            used_at_first = used if used_at_first is None else used_at_first
            if used - used_at_first > CONCURRENT_S and any(each.endpoint.calls for each in replicas):
                return
            if used - used_at_first > BUSY_S or waited_s > STUCK_S:
                raise NeverIdle
        await asyncio.sleep(min(PAUSE_MIN_S + waited_s / 3, PAUSE_MAX_S))


def _pids(replicas: Sequence[Replica]) -> list[int]:
    return [pid for each in replicas for process in each.processes for pid in sorted(process.pids)]


def _progress(replicas: Sequence[Replica]) -> Hashable:
    return probe().progress(_pids(replicas))
