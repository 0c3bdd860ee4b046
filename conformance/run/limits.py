"""Implements `--time-limit` and `--memory-limit`, and finds out how many processors the process may use.

Limits are cooperative: engines call `Limits.check` in their inner loops. So a search that is too large ends with the verdict
`unknown` and what it has found so far, instead of being killed. The same happens shortly before a container's cap of memory.
The number of processors respects a container's CPU quota, which `os.process_cpu_count` ignores.
"""

import os
import resource
import sys
import time
from collections.abc import Callable, Iterator
from math import ceil, inf
from pathlib import Path

from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.machine import MORE_MEMORY, find_memory_cap, list_control_groups

CAP_INTERVAL_S = 0.05
"""How often a process looks at the memory of its container, which takes too long for every check."""

_State = tuple[float | None, float | None, float | None, bool]


def available_processors(root: Path = Path("/")) -> int:
    """Return the number of processors that this process may use, by its affinity mask and its container's CPU quota.

    A part of a processor counts as one. `root` is where /proc and /sys are.
    """
    processors = os.process_cpu_count() or 1
    quotas = [quota for group, is_v2 in list_control_groups("cpu", root) for quota in _read_quota(group, is_v2=is_v2)]
    return max(1, min([processors, *map(ceil, quotas)]))


def _read_quota(folder: Path, *, is_v2: bool) -> Iterator[float]:
    """Yield the quota of a control group in processors, if it has one (kernel: cgroup-v2, sched-bwc)."""
    try:
        if is_v2:
            quota, period = (folder / "cpu.max").read_text().split()
        else:
            quota, period = ((folder / f"cpu.cfs_{name}_us").read_text().strip() for name in ("quota", "period"))
    except OSError:  # a group without this controller, or outside of the container
        return
    if quota not in ("max", "-1"):
        yield int(quota) / int(period)


class LimitReached(Exception):
    """The work was stopped by a limit, which the message names."""

    def __init__(self, message: str = "", limit: Limit | None = Limit.SIZE) -> None:
        super().__init__(message)
        self.limit = limit

    def make_gap(self, properties: tuple[str, ...] | None = None, *, progress: str = "") -> Gap:
        """Return what the stopped work lacks. `progress` says how far it had come, as in "after 10 steps"."""
        return Gap(GapKind.LIMIT, f"{self} {progress}".rstrip(), properties, limit=self.limit)


def explain_stop(error: Exception, reason: str, otherwise: GapKind, properties: tuple[str, ...] | None = None) -> Gap:
    """Return the gap of work that an error has stopped. It is of the kind `otherwise`, unless a limit was reached."""
    if isinstance(error, LimitReached):
        return Gap(GapKind.LIMIT, reason, properties, limit=error.limit)
    return Gap(otherwise, reason, properties)


class Limits:
    """The time and memory that some work may use.

    `time_limit_s` counts from construction, and `memory_limit_mb` is the resident size of this process. None means no limit.
    With `is_for_all`, all inputs share the time, so `restart` does not renew it.
    `clock` returns the time in seconds. Tests replace it, to stop the work at the same point on every machine.
    """

    def __init__(
        self,
        time_limit_s: float | None = None,
        memory_limit_mb: float | None = None,
        *,
        is_for_all: bool = False,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._is_for_all = is_for_all
        self._clock = clock
        self._time_limit_s = time_limit_s
        self._deadline = None if time_limit_s is None else self._clock() + time_limit_s
        self._memory_limit_mb = memory_limit_mb

    def __getstate__(self) -> _State:
        """Send the remaining seconds instead of the deadline, since another machine has another monotonic clock."""
        left = None if self._deadline is None else self._deadline - self._clock()
        return self._time_limit_s, left, self._memory_limit_mb, self._is_for_all

    def __setstate__(self, state: _State) -> None:
        self._time_limit_s, left, self._memory_limit_mb, self._is_for_all = state
        self._clock = time.monotonic
        self._deadline = None if left is None else self._clock() + left

    @property
    def has_time_limit(self) -> bool:
        """Return whether work that continues until a limit is reached would ever stop."""
        return self._deadline is not None

    @property
    def has_memory_limit(self) -> bool:
        """Return whether the memory is limited."""
        return self._memory_limit_mb is not None

    def restart(self) -> Limits:
        """Return the same limits for the next input, with the time counted from now unless it is for all."""
        if self._is_for_all:
            return self
        return Limits(self._time_limit_s, self._memory_limit_mb, clock=self._clock)

    def resume(self, spent_s: float) -> Limits:
        """Return the limits for further work on an input that has already taken some of its time."""
        limits = self.restart()
        if limits._deadline is not None and not self._is_for_all:
            limits._deadline -= spent_s
        return limits

    def ask_for_more(self) -> bool:
        """Return whether a search that its budget has left undecided may go on now."""
        return self.has_time_limit

    def check_time(self) -> float:
        """Return the seconds that remain. Raises LimitReached."""
        remaining_s = inf if self._deadline is None else self._deadline - self._clock()
        if remaining_s < 0:
            raise LimitReached(f"time limit of {self._time_limit_s:g} s reached", Limit.TIME)
        return remaining_s

    def check(self) -> None:
        """Raise LimitReached if a limit is exceeded. It costs some microseconds, so call it every few hundred events."""
        self.check_time()
        if self._memory_limit_mb is not None and resident_mb() > self._memory_limit_mb:
            raise LimitReached(f"memory limit of {self._memory_limit_mb:g} MB reached", Limit.MEMORY)
        _CONTAINER.check()

    def explain_budget(self, states: int) -> LimitReached:
        """Return the exception that ends a search at a budget of states, which a time limit would extend."""
        advice = "" if self.has_time_limit else " (to search longer, give a --time-limit)"
        return LimitReached(f"the limit of {states:,} states{advice} was reached")

    def is_reached(self) -> bool:
        """Return whether `check` would raise. Work that has ignored a limit, such as an explanation, may then be incomplete."""
        try:
            self.check()
        except LimitReached:
            return True
        return False


class FirstTurn(Limits):
    """The same limits for work that gets only its default budgets, since other work waits. It notes whether it `wants_more`."""

    wants_more = False

    def __init__(self, limits: Limits) -> None:
        vars(self).update(vars(limits))

    def ask_for_more(self) -> bool:
        """Note the request, and refuse it."""
        self.wants_more = self.has_time_limit
        return False


class _Container:
    """Stops the work before the kernel would. All workers share the cap, so one of them may use what the others leave."""

    def __init__(self) -> None:
        self._had_room_at = -inf

    def check(self) -> None:
        cap = find_memory_cap()
        if cap is None or 0 <= time.monotonic() - self._had_room_at < CAP_INTERVAL_S:
            return
        if cap.is_nearly_reached():
            raise LimitReached(f"the container's memory limit of {cap.size_mb:.0f} MB reached ({MORE_MEMORY})", Limit.MACHINE)
        self._had_room_at = time.monotonic()


_CONTAINER = _Container()


def resident_mb() -> float:
    """Return the resident size of this process in MiB."""
    try:
        with open("/proc/self/statm", "rb") as statm:
            return int(statm.read().split()[1]) * resource.getpagesize() / 2**20
    except OSError:  # not on Linux: the peak is the best approximation
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        # getrusage(2) reports bytes on macOS, and kilobytes elsewhere.
        return peak / 2**20 if sys.platform == "darwin" else peak / 2**10
