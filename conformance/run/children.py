"""Makes child processes exit with this one, whatever ends it.

A signal handler could not do that: SIGKILL has none, and Python runs none while Z3 or compiled code is busy. So each child is
tied to a pipe, which the kernel closes when this process exits.
"""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from multiprocessing import parent_process
from threading import Thread
from typing import Any


def exit_with_parent() -> None:
    """Make this forked worker exit as soon as its parent has, even in the middle of a task."""
    parent = parent_process()
    assert parent is not None

    def wait() -> None:
        parent.join()
        os._exit(1)

    Thread(target=wait, daemon=True).start()


class Watchdog:
    """A process that kills a command when this process exits. With `has_group` it kills the command's process group."""

    def __init__(self, pid: int, *, has_group: bool = True) -> None:
        self._target = -pid if has_group else pid
        self._process = subprocess.Popen(
            ["/bin/sh", "-c", f"read line; kill -9 {self._target}"],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # A signal to our own group must not end it.
        )

    def send_signal(self, number: int) -> None:
        """Send a signal to what is left of the command."""
        with suppress(ProcessLookupError, PermissionError):  # macOS refuses signals to a group of zombies.
            os.kill(self._target, number)

    def close(self) -> None:
        """End the watchdog, and leave the command alone."""
        self._process.kill()
        self._process.communicate()


@contextmanager
def start_command(
    arguments: Sequence[str], *, leaves_children: bool = False, **options: Any
) -> Iterator[subprocess.Popen[bytes]]:
    """Start a command that outlives neither the block nor this process. It takes the options of Popen. Raises OSError.

    It gets a process group, so that its own children end, too. In the foreground of a terminal it stays in ours: only that
    group may ask for a passphrase there, and the terminal sends Ctrl-C and its hangup to all of it. With
    `leaves_children`, a command that has exited by itself keeps what it has started in the background.
    """
    has_group = not is_in_foreground()
    with subprocess.Popen(arguments, process_group=0 if has_group else None, **options) as process:
        watchdog = Watchdog(process.pid, has_group=has_group)
        try:
            yield process
        finally:
            keeps_children = leaves_children and process.returncode is not None
            if has_group and not keeps_children:
                watchdog.send_signal(signal.SIGKILL)
            process.kill()
            watchdog.close()


def is_in_foreground() -> bool:
    """Return whether this process is in the foreground of a terminal."""
    try:
        with open("/dev/tty", "rb", buffering=0) as terminal:
            return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    except OSError:
        return False
