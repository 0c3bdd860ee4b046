"""A watchdog process that cleans up after the harness, even if that dies from `kill -9`.

process.py starts this script with a pipe as its standard input. When the pipe closes, it kills the operator's remaining
processes and removes the harness's folder. Each line of input has a process id: a positive one is registered for killing, and a
negative one is unregistered.
"""

from __future__ import annotations

import os
import shutil
import signal
import sys
from contextlib import suppress

MARKER = "KUBEPROOF_REPLICA"
"""The variable that all processes of a replica inherit. Its value is a path in the harness's folder."""


def main(folder: str) -> None:
    """Wait for the end of the input, then clean up."""
    pids: set[int] = set()
    for line in sys.stdin:
        pid = int(line)
        if pid > 0:
            pids.add(pid)
        else:
            pids.discard(-pid)
    if os.path.exists(folder):  # a harness that closes has cleaned up itself
        _kill(pids, folder)
        shutil.rmtree(folder, ignore_errors=True)


def _kill(pids: set[int], folder: str) -> None:
    """Kill these processes, their sessions, and all that carry the marker. Repeat until no new one appears."""
    import psutil

    killed: set[int] = set()
    while True:
        for process in psutil.process_iter():
            with suppress(psutil.Error, OSError):
                if os.getsid(process.pid) in pids or process.environ().get(MARKER, "").startswith(folder + os.sep):
                    pids.add(process.pid)
        if pids <= killed:
            return
        for pid in pids - killed:
            with suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        killed |= pids


if __name__ == "__main__":
    main(sys.argv[1])
