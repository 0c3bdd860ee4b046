"""Waits until the operator's processes are quiescent: they can do nothing more until the harness acts.

The lock-step loop calls this between its actions. The processes are idle if all their threads sleep (sandbox/activity.py), and
neither they nor the harness's event loop have made progress during that check. Limits on processor time cover an operator that
computes in the background, or never stops.
"""

import asyncio
import time
from collections.abc import Hashable, Sequence

from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.sandbox.activity import get_probe
from kubeproof.conformance.operators.harness.timing.event_loop import EventLoop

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


async def wait_until_idle(loop: EventLoop, replicas: Sequence[Replica]) -> None:
    """Return at a moment when all threads of the replicas sleep, and nothing is in transit. Raises NeverIdle."""
    started = loop.time()
    used_at_first = None
    while True:
        events = await loop.wait_until_blocked()
        progress = _read_progress(replicas)
        if get_probe().are_asleep(_list_pids(replicas)) and not _find_new_children(replicas):
            if interval_s := get_probe().choose_interval_s():
                await asyncio.sleep(interval_s)
            if _read_progress(replicas) == progress and await loop.wait_until_blocked() == events:
                return
        waited_s = loop.time() - started
        if waited_s > CONCURRENT_S:
            used = time.process_time() + sum(
                replica.process.measure_processor_s() for replica in replicas
            )  # ours grows with its output
            if used_at_first is None:
                used_at_first = used
            if used - used_at_first > CONCURRENT_S and any(replica.endpoint.calls for replica in replicas):
                return
            if used - used_at_first > BUSY_S or waited_s > STUCK_S:
                raise NeverIdle
        await asyncio.sleep(min(PAUSE_MIN_S + waited_s / 3, PAUSE_MAX_S))


def _find_new_children(replicas: Sequence[Replica]) -> bool:
    """Let every process tree look for new children, and return whether any has found one."""
    found = [process.find_children() for replica in replicas for process in replica.processes]
    return any(found)


def _list_pids(replicas: Sequence[Replica]) -> list[int]:
    return [pid for replica in replicas for process in replica.processes for pid in sorted(process.pids)]


def _read_progress(replicas: Sequence[Replica]) -> Hashable:
    return get_probe().read_progress(_list_pids(replicas))
