"""Detects whether a set of OS processes is idle, that is, whether all their threads are asleep.

The harness must know when an unmodified operator has finished reacting to an event (timing/idleness.py). A fixed delay would be
slow, and wrong on a busy machine. On Linux, `ThreadProbe` reads each thread's scheduler state from /proc. A thread that waits for
a processor counts as active, so the result does not depend on the load. Elsewhere, `SamplingProbe` checks that the processor time
has stopped growing.
"""

import os
import sys
import threading
import time
import weakref
from collections.abc import Callable, Collection, Hashable, Iterable
from contextlib import suppress
from functools import cache, partial
from typing import Protocol

import psutil

SAMPLE_S = 0.02
OPEN_MAX = 200
"""The status files of threads that stay open. A process may usually have 1,024 open files."""
STATE = 0
THREAD_COUNT = 17
"""Fields of a thread's status file, counted from the first one after the program's name."""


class Probe(Protocol):
    """Processes were idle at one moment if `are_asleep` holds between two equal results of `read_progress`,
    `choose_interval_s` apart.
    """

    def read_progress(self, pids: Collection[int]) -> Hashable:
        """Return a value that changes whenever one of their threads has run."""

    def are_asleep(self, pids: Collection[int]) -> bool:
        """Whether none of their threads runs, or waits for a processor or a disk."""

    def choose_interval_s(self) -> float:
        """Return how long to wait between the two readings."""


class ThreadProbe:
    """Reads the scheduler's state of each thread from Linux's /proc, which psutil does not offer."""

    def __init__(self) -> None:
        self._processes: dict[int, _Threads] = {}

    def read_progress(self, pids: Collection[int]) -> Hashable:
        """Return the processor time of each process in nanoseconds."""
        return tuple(map(_read_processor_ns, pids))

    def are_asleep(self, pids: Collection[int]) -> bool:
        """Whether all threads are asleep, apart from the caller."""
        if self._processes.keys() != {*pids}:
            self._processes = {pid: _Threads(pid, OPEN_MAX // len(pids)) for pid in pids}
        return all(threads.are_asleep() for threads in self._processes.values())

    def choose_interval_s(self) -> float:
        """Return 0: the states are exact, so there is no need to wait."""
        return 0


class _Threads:
    """The threads of a process. The status files of some stay open, since opening one costs more than reading it."""

    def __init__(self, pid: int, open_max: int) -> None:
        self._pid = pid
        self._open_max = open_max
        self._readers: list[Callable[[], bytes]] = []

    def are_asleep(self) -> bool:
        """Whether all threads sleep. They are listed again only if one has exited or their number has changed."""
        is_asleep, are_current = self._read_states()
        if is_asleep and not are_current:
            paths = [f"{folder}/stat" for folder in _list_threads(self._pid)]
            self._readers = [_open_reader(path) if n < self._open_max else partial(_read, path) for n, path in enumerate(paths)]
            is_asleep, _ = self._read_states()
        return is_asleep

    def _read_states(self) -> tuple[bool, bool]:
        """Whether the known threads sleep, and whether they are all that the process has."""
        are_current = bool(self._readers)
        for number, read in enumerate(self._readers):
            # The fields follow the name of the program, which may contain parentheses (proc_pid_stat(5)).
            status = read()
            fields = status.rpartition(b")")[2].split(maxsplit=THREAD_COUNT + 1)
            if fields and fields[STATE] in (b"R", b"D") and not status.startswith(b"%d " % threading.get_native_id()):
                self._readers.insert(0, self._readers.pop(number))  # on a busy machine it is often still awake at the next look
                return False, are_current
            are_current = are_current and bool(fields) and int(fields[THREAD_COUNT]) == len(self._readers)
        return True, are_current


class SamplingProbe:
    """Where the states of threads are hidden, as on macOS, a process is idle if it has not run for a while."""

    def read_progress(self, pids: Collection[int]) -> Hashable:
        """Return the processor time and the context switches of each process."""
        found = []
        for pid in pids:
            with suppress(psutil.Error):
                process = psutil.Process(pid)
                found.append((process.cpu_times()[:2], process.num_ctx_switches()))
        return tuple(found)

    def are_asleep(self, pids: Collection[int]) -> bool:  # noqa: ARG002
        """Return True, since the state is of no use: macOS reports every live process as running."""
        return True

    def choose_interval_s(self) -> float:
        """Return several time slices, and more when threads queue for the processors."""
        return SAMPLE_S * max(1.0, psutil.getloadavg()[0] / (psutil.cpu_count() or 1))


@cache
def get_probe() -> Probe:
    """Return the best probe for this system."""
    is_linux = sys.platform == "linux" and _read_processor_ns(os.getppid()) is not None and _list_threads(os.getpid())
    return ThreadProbe() if is_linux else SamplingProbe()


def read_latest_pid() -> int:
    """Return the id of the process or thread that was created last, or 0 if the system does not expose it."""
    return int(_open_last_pid()() or 0) if isinstance(get_probe(), ThreadProbe) else 0


@cache
def _open_last_pid() -> Callable[[], bytes]:
    return _open_reader("/proc/sys/kernel/ns_last_pid")


def filter_processes(pids: Iterable[int]) -> set[int]:
    """Return the ids that belong to a process, and not to a thread or to nothing. This needs a system with a
    `read_latest_pid`.
    """
    return {pid for pid in pids if _read_processor_ns(pid) is not None}


def read_waits_ns(pids: Iterable[int]) -> dict[str, int]:
    """Return for how long each thread of some processes has waited for a processor, if the system counts that."""
    waits = {}
    for pid in pids:
        for thread in _list_threads(pid):
            if fields := _read(f"{thread}/schedstat").split():
                waits[thread] = int(fields[1])
    return waits


def _read_processor_ns(pid: int) -> int | None:
    try:
        return time.clock_gettime_ns(~pid << 3 | 2)  # the clock that clock_getcpuclockid(3) returns
    except OSError:
        return None


def _list_threads(pid: int) -> list[str]:
    try:
        return [f"/proc/{pid}/task/{thread}" for thread in os.listdir(f"/proc/{pid}/task")]
    except OSError:
        return []


def _open_reader(path: str) -> Callable[[], bytes]:
    """Return a function that reads a file like `_read`, but keeps it open for as long as the function exists."""
    try:
        descriptor = os.open(path, os.O_RDONLY)
    except OSError:
        return partial(_read, path)

    def read() -> bytes:
        try:
            return os.pread(descriptor, 512, 0)
        except OSError:
            return b""

    weakref.finalize(read, os.close, descriptor)
    return read


def _read(path: str) -> bytes:
    """Return the content of a small file in /proc, or b"" if its thread has exited."""
    try:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            return os.read(descriptor, 512)
        finally:
            os.close(descriptor)
    except OSError:
        return b""
