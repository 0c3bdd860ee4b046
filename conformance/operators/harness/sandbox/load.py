"""Measures how far a busy machine has delayed some processes, so that a check in real time does not blame them for that.

Linux counts for each thread the time in which it could run, but had no processor (Documentation/scheduler/sched-stats.rst).
On other systems, only the states of the processes are known.
"""

from collections.abc import Callable, Collection
from contextlib import suppress

import psutil

from kubeproof.conformance.operators.harness.sandbox.activity import read_waits_ns


class DelayMeter:
    """Measures the delay of some processes from one call to the next. `clock` returns seconds."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._measured = clock()
        self._waits_ns: dict[str, int] = {}

    def measure_s(self, pids: Collection[int], *, is_paused: bool = False) -> float:
        """Return the longest time that one thread has waited for a processor. `is_paused` says that the test has stopped them.

        The whole interval counts if a process cannot run at all, or if all have exited, which loses their counters.
        """
        now = self._clock()
        interval_s = now - self._measured
        self._measured = now
        before = self._waits_ns
        self._waits_ns = read_waits_ns(pids)
        states = _read_states(pids) - {psutil.STATUS_ZOMBIE}
        if not states or psutil.STATUS_DISK_SLEEP in states or (psutil.STATUS_STOPPED in states and not is_paused):
            return interval_s
        longest_ns = max((wait_ns - before.get(thread, 0) for thread, wait_ns in self._waits_ns.items()), default=0)
        return longest_ns / 1e9


def _read_states(pids: Collection[int]) -> set[str]:
    states: set[str] = set()
    for pid in pids:
        with suppress(psutil.Error):
            states.add(psutil.Process(pid).status())
    return states
