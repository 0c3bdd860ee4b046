"""Gives the calling shell, and all that it starts, longer time slices: `python tools/time_slices.py`.

CI runs more processes than a small machine has cores. With two cores, Linux switches between them after 1.4 ms, and each then
refills the processor's caches. That takes a sixth of their time. Linux 6.12 and later lets a process choose its slice.
"""

import ctypes
import os
import platform
import struct
from contextlib import suppress

SLICE_NS = 20_000_000
SCHED_SETATTR = {("Linux", "x86_64"): 314, ("Linux", "aarch64"): 274}
"""The numbers of the system call. The C library has a function for it only since glibc 2.41."""
ATTRIBUTES = struct.Struct("IIQiIQQQ")
"""`sched_attr` of sched_setattr(2): size, policy, flags, nice, priority, runtime, deadline and period."""


def lengthen_slices(pid: int) -> None:
    """Ask for longer slices."""
    if number := SCHED_SETATTR.get((platform.system(), platform.machine())):
        policy, nice = os.sched_getscheduler(pid), os.getpriority(os.PRIO_PROCESS, pid)
        attributes = ATTRIBUTES.pack(ATTRIBUTES.size, policy, 0, nice, 0, SLICE_NS, 0, 0)
        ctypes.CDLL(None).syscall(number, pid, attributes, 0)


if __name__ == "__main__":
    with suppress(OSError):  # If the system refuses, CI is only slower.
        lengthen_slices(os.getppid())
