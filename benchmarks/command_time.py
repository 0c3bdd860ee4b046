"""Prints how long a command takes, and the processor time of all its processes. The default command is `make test`.

The shell's `time` omits a process that outlives its parent. The tests' fork server is one, and it runs most of their commands.
This needs Linux.
"""

import argparse
import ctypes
import subprocess
import time
from collections.abc import Callable

from benchmarks.provenance import print_provenance
from tools.processor_time import read_processor_seconds

PR_SET_CHILD_SUBREAPER = 36
"""With this option of prctl(2), orphans among the descendants of a process become its children."""


def measure(work: Callable[[], object]) -> float:
    """Return the processor time of some work, with that of its programs."""
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot adopt orphaned processes")
    before = read_processor_seconds()
    work()
    return read_processor_seconds() - before


def main() -> None:
    """Run the command that the arguments give. It must succeed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    command = parser.parse_args().command or ["make", "test"]
    print_provenance(None)
    started = time.perf_counter()
    seconds = measure(lambda: subprocess.run(command, check=True))
    print(f"By the clock: {time.perf_counter() - started:.1f} s")
    print(f"Processor time: {seconds:.1f} s")


if __name__ == "__main__":
    main()
