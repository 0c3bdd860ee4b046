"""Tells whether processes are idle. A thread that waits for a processor is not, so the answer does not depend on the load."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Collection, Hashable, Iterable
from contextlib import suppress
from functools import cache
from typing import Protocol

import psutil

SAMPLE_S = 0.02


class Probe(Protocol):
    """Processes were idle at one moment if `are_asleep` holds between two equal results of `progress`, `interval_s` apart."""

    def progress(self, pids: Collection[int]) -> Hashable:
        """A value that changes whenever one of their threads has run."""

    def are_asleep(self, pids: Collection[int]) -> bool:
        """Whether none of their threads runs, or waits for a processor or a disk."""

    def interval_s(self) -> float:
        """How long to wait between both looks."""


class ThreadProbe:
    """Reads the scheduler's state of each thread from Linux's /proc, which psutil does not offer."""

    def __init__(self) -> None:
        self._awake = 0, ""
        """The process and the thread that were last found awake. On a busy machine they often still are."""

    def progress(self, pids: Collection[int]) -> Hashable:
        """The processor time of each process in nanoseconds."""
        return tuple(map(_processor_ns, pids))

    def are_asleep(self, pids: Collection[int]) -> bool:
        """Stops at the first thread that is awake."""
        if self._awake[0] in pids and _is_awake(self._awake[1]):
            return False
        self._awake = next(((pid, each) for pid in pids for each in _threads([pid]) if _is_awake(each)), (0, ""))
        return not self._awake[0]

    def interval_s(self) -> float:
        """The states are exact, so there is no need to wait."""
        return 0


class SamplingProbe:
    """Where the states of threads are hidden, as on macOS, a process is idle if it has not run for a while."""

    def progress(self, pids: Collection[int]) -> Hashable:
        """The processor time and the context switches of each process."""
        found = []
        for pid in pids:
            with suppress(psutil.Error):
                process = psutil.Process(pid)
                found.append((process.cpu_times()[:2], process.num_ctx_switches()))
        return tuple(found)

    def are_asleep(self, pids: Collection[int]) -> bool:  # noqa: ARG002
        """macOS reports every live process as running."""
        return True

    def interval_s(self) -> float:
        """Several time slices, and more when threads queue for the processors."""
        return SAMPLE_S * max(1.0, psutil.getloadavg()[0] / (psutil.cpu_count() or 1))


@cache
def probe() -> Probe:
    """The best probe for this system."""
    is_linux = sys.platform == "linux" and _processor_ns(os.getppid()) is not None and _threads([os.getpid()])
    return ThreadProbe() if is_linux else SamplingProbe()


def newest_pid() -> int:
    """The id of the process or thread that was created last; 0 where the system does not tell."""
    return int(_read("/proc/sys/kernel/ns_last_pid") or 0) if isinstance(probe(), ThreadProbe) else 0


def processes_among(pids: Iterable[int]) -> set[int]:
    """The ids that belong to a process, not to a thread or to nothing. Only for systems that have a `newest_pid`."""
    return {pid for pid in pids if _processor_ns(pid) is not None}


def _processor_ns(pid: int) -> int | None:
    try:
        return time.clock_gettime_ns(~pid << 3 | 2)  # the clock that clock_getcpuclockid(3) returns
    except OSError:
        return None


def _is_awake(thread: str) -> bool:
    """The state follows the name of the program, which may contain parentheses."""
    return _read(f"{thread}/stat").rpartition(b")")[2][1:2] in (b"R", b"D")


def _threads(pids: Collection[int]) -> list[str]:
    found: list[str] = []
    for pid in pids:
        with suppress(OSError):
            found += [f"/proc/{pid}/task/{thread}" for thread in os.listdir(f"/proc/{pid}/task")]
    return found


def _read(path: str) -> bytes:
    """The content of a small file; nothing if its thread has ended."""
    try:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            return os.read(descriptor, 512)
        finally:
            os.close(descriptor)
    except OSError:
        return b""
