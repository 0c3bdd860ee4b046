"""Tells the faults of the machine that runs a check, such as a full disk, from errors of the input and from bugs of kubeproof.

The readers of a repository tolerate many errors, since a pull request must not fail for an old one. Any of them could swallow a
fault of the machine, too. So a fault is recorded where it occurs, and the comparison with the base reports what was recorded.

It also reads the cap that a container puts on memory. The kernel enforces that by killing a process, or all of them.
"""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened

WORKER_MB = 512
"""The memory that is set aside for each worker that searches or proves."""
_NO_CAP = 2**62
"""Version 1 of control groups has no word for "unlimited", and shows a number of bytes above this one."""

MORE_SPACE = "free some disk space, or set TMPDIR to a folder that has some"
MORE_MEMORY = "give the job more memory, or lower --jobs, and run it again"
MORE_FILES = "raise the limit of open files (`ulimit -n`)"
FIXES = {
    errno.ENOSPC: MORE_SPACE,
    errno.EDQUOT: MORE_SPACE,
    errno.EFBIG: "raise the limit of the size of files (`ulimit -f`)",
    errno.EROFS: "set TMPDIR to a folder that this user can write",
    errno.EACCES: "give this user access to that path; if it is temporary, set TMPDIR to a writable folder without `noexec`",
    errno.EMFILE: MORE_FILES,
    errno.ENFILE: MORE_FILES,
    errno.ENOMEM: MORE_MEMORY,
    errno.EAGAIN: "raise the limit of processes (`ulimit -u`, or that of the container), or lower --jobs",
    errno.EIO: "check the disk of this machine, and run the job again",
}


class MachineFault(NamedTuple):
    """What does not work on this machine, and how to repair it."""

    problem: str
    fix: str

    def __str__(self) -> str:
        return f"{self.problem}; {self.fix}"

    def make_gap(self, place: tuple[str, int | None] | None = None) -> Gap:
        """Return the gap of a check that it has hindered. No entry of `accept` covers that."""
        doubt = Doubt("the check cannot be completed on this machine", (self.problem,), (self.fix,))
        return Gap(GapKind.FAILED_WORK, str(self), place=place, doubts=(doubt,))


_recorded: ContextVar[list[MachineFault]] = ContextVar("faults")


@contextmanager
def collect_faults() -> Iterator[list[MachineFault]]:
    """Yield a list that gets the faults of a block."""
    faults: list[MachineFault] = []
    token = _recorded.set(faults)
    try:
        yield faults
    finally:
        _recorded.reset(token)


def record_fault(fault: MachineFault) -> None:
    """Give a fault to the enclosing `collect_faults`, if there is one."""
    _recorded.get([]).append(fault)


def record_failed_read(error: Exception) -> None:
    """Record why a file cannot be read, unless that is due to the file itself, which may be none of the inputs."""
    if not isinstance(error, PermissionError) and (fault := explain_exception(error)):
        record_fault(fault)


def explain_exception(error: Exception) -> MachineFault | None:
    """Return the fault that an exception stands for, if any."""
    if isinstance(error, MemoryError):
        return MachineFault("kubeproof is out of memory", MORE_MEMORY)
    if isinstance(error, ImportError) and error.name and not error.name.startswith("kubeproof"):
        return MachineFault(f"a library is missing or broken: {error}", "install kubeproof again, in a new environment")
    if isinstance(error, OSError) and error.errno in FIXES:
        return MachineFault(f"{error.filename or 'a system call has failed'}: {error.strerror}", FIXES[error.errno])
    return None


@contextmanager
def reject_long_names() -> Iterator[None]:
    """Raise InvalidInput for a path that is too long, since only a user's input can give one."""
    try:
        yield
    except OSError as error:
        if error.errno != errno.ENAMETOOLONG:
            raise
        raise InvalidInput(
            shortened(max(Path(str(error.filename)).parts, key=len), 80), None, f"expected a path: {error.strerror}"
        ) from None


def find_system_fix(complaint: str) -> str | None:
    """Return the fix if another program complains of the system. Go has the words of the C library, in lower case."""
    fixes = {os.strerror(number).lower(): fix for number, fix in FIXES.items()}
    fixes |= {"out of memory": MORE_MEMORY, "failed to reserve": MORE_MEMORY, "signal: killed": MORE_MEMORY}
    fixes["failed to create new os thread"] = FIXES[errno.EAGAIN]
    fixes["error while loading shared libraries"] = "install that library, or correct LD_LIBRARY_PATH and LD_PRELOAD"
    fixes["unable to write file"] = MORE_SPACE  # Git omits the reason.
    return next((fix for words, fix in fixes.items() if f": {words}" in complaint.lower()), None)


def list_control_groups(controller: str, root: Path) -> Iterator[tuple[Path, bool]]:
    """Yield the folders of this process's control groups and of their ancestors, and whether each is of version 2.

    `root` is where /proc and /sys are. A folder may be missing, since a container sees its own group as the topmost one.
    """
    try:
        lines = (root / "proc/self/cgroup").read_text().splitlines()
    except OSError:  # not on Linux
        return
    for line in lines:
        _, controllers, group = line.split(":", 2)
        if controllers and controller not in controllers.split(","):
            continue
        mount = root / "sys/fs/cgroup" / (controller if controllers else "")
        inner = mount / group.lstrip("/")
        yield from ((folder, not controllers) for folder in (inner, *inner.parents) if folder.is_relative_to(mount))


class MemoryCap(NamedTuple):
    """The memory that all processes of a control group may use together."""

    size_mb: float
    group: Path

    def is_nearly_reached(self) -> bool:
        """Return whether little more is left than a report needs. Cached files do not count, since the kernel drops them."""
        try:
            counters = dict(line.split() for line in (self.group / "memory.stat").read_text().splitlines())
        except OSError:
            return False
        names = ("anon", "shmem") if "anon" in counters else ("total_rss", "total_shmem")
        used_mb = sum(int(counters.get(name, 0)) for name in names) / 2**20
        return self.size_mb - used_mb < min(self.size_mb / 10, WORKER_MB)


@cache
def find_memory_cap(root: Path = Path("/")) -> MemoryCap | None:
    """Return the lowest cap on the memory of this process and its workers (kernel: cgroup-v2, cgroup-v1/memory)."""
    caps = []
    for group, is_v2 in list_control_groups("memory", root):
        try:
            size = (group / ("memory.max" if is_v2 else "memory.limit_in_bytes")).read_text().strip()
        except OSError:  # a group without this controller, or outside of the container
            continue
        if size.isdecimal() and int(size) < _NO_CAP:
            caps.append(MemoryCap(int(size) / 2**20, group))
    return min(caps, default=None)


def fit_workers(wanted: int, each_mb: float = WORKER_MB) -> int:
    """Return how many of the wanted workers fit into the container's memory. One always may try."""
    cap = find_memory_cap()
    return wanted if cap is None else min(wanted, max(1, int(cap.size_mb / each_mb)))
