"""Kills the processes that kubeproof has left behind, even after `kill -9`: `python orphans.py [FOLDER]`.

The watchdog (children.py) runs this script once kubeproof has exited. Its input has a process id for each process that was
watched, and the negative id for each that was released. It imports nothing of kubeproof, so that it starts quickly.
"""

import os
import shutil
import signal
import sys
from contextlib import suppress

MARKER = "KUBEPROOF_REPLICA"
"""The variable that all processes of a replica inherit. Its value is a path in the watchdog's folder."""


def signal_group(leader: int, number: int) -> None:
    """Send a signal to what is left of a process group."""
    with suppress(ProcessLookupError, PermissionError):  # macOS refuses signals to a group of zombies.
        os.killpg(leader, number)


def main(folder: str | None = None) -> None:
    """Kill the watched processes with their groups. With a folder, also kill their daemons, and remove it."""
    pids: set[int] = set()
    for pid in map(int, sys.stdin.read().split()):
        if pid > 0:
            pids.add(pid)
        else:
            pids.discard(-pid)
    for pid in pids:
        signal_group(pid, signal.SIGKILL)
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    if folder:
        _kill_daemons(pids, folder)
        shutil.rmtree(folder, ignore_errors=True)


def _kill_daemons(pids: set[int], folder: str) -> None:
    """Kill these processes, their sessions, and all that carry the marker. Repeat until no new one appears."""
    import psutil  # Only commands that need the extra `server` have a folder.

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
    main(*sys.argv[1:])
