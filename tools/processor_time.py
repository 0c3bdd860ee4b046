"""Measures the processor time of a test, with that of the programs which it uses."""

import os
import time
from contextlib import suppress
from pathlib import Path


def read_processor_seconds() -> float:
    """Return the time of this process and its descendants. Only on Linux does that include those which are still running."""
    times = os.times()
    running = _count_ticks_below(str(os.getpid())) / os.sysconf("SC_CLK_TCK")
    return time.process_time() + times.children_user + times.children_system + running


def _count_ticks_below(pid: str) -> int:
    """Add up the times of the running descendants. psutil would read all processes of the machine to find them."""
    ticks = 0
    with suppress(OSError):  # The process has exited, or the system has no /proc.
        for thread in Path("/proc", pid, "task").iterdir():
            with suppress(OSError):  # The thread or the child has exited.
                for child in (thread / "children").read_text().split():
                    fields = Path("/proc", child, "stat").read_bytes().rpartition(b")")[2].split()
                    ticks += sum(map(int, fields[11:15]))  # utime, stime, cutime and cstime of proc_pid_stat(5)
                    ticks += _count_ticks_below(child)
    return ticks
