"""Makes child processes exit with this one, whatever ends it.

A signal handler could not do that: SIGKILL has none, and Python runs none while Z3 or compiled code is busy. So each child is
tied to a pipe, which the kernel closes when this process exits.
"""

import os
import signal
import subprocess
import sys
import warnings
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from multiprocessing import parent_process
from pathlib import Path
from threading import Thread
from typing import Any

from kubeproof.conformance.run.process import orphans
from kubeproof.conformance.run.process.interruption import defer_signals

_AWAIT_EXIT = 'pids=; while read -r pid; do pids="$pids $pid"; done; echo "$pids" | "$@"'
"""A shell does the waiting, since a Python for each command would cost more time than many commands do."""


@contextmanager
def allow_fork() -> Iterator[None]:
    """Let a block fork although this process has threads, as each worker of pytest-xdist has.

    Python warns of that, since a lock that another thread holds would stay locked in the child. But a child only runs the work of
    the forking thread, and Python renews its own locks there. If warnings are errors, Python 3.15 raises this one after the fork,
    so the child would be lost.
    """
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", r"This process .* is multi-threaded", DeprecationWarning)
        yield


def exit_with_parent() -> None:
    """Make this forked worker exit as soon as its parent has, even in the middle of a task."""
    parent = parent_process()
    assert parent is not None

    def wait() -> None:
        parent.join()
        os._exit(1)

    Thread(target=wait, daemon=True).start()


class Child(subprocess.Popen[bytes]):
    """A process that can be polled while signals arrive. One in Popen's own `poll` may leave held the lock that `wait` needs."""

    def poll(self) -> int | None:
        with defer_signals():
            return super().poll()


class Watchdog:
    """A process that kills the watched processes and their groups when this process exits.

    With a `folder`, it also kills their sessions and each process whose `orphans.MARKER` is in it, and removes the folder.
    """

    def __init__(self, *pids: int, folder: Path | None = None) -> None:
        command = [sys.executable, "-P", orphans.__file__]
        if folder:
            command.append(str(folder))
        self._process = subprocess.Popen(
            ["/bin/sh", "-c", _AWAIT_EXIT, "watchdog", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            bufsize=0,
            start_new_session=True,  # A signal to our own group must not end it.
        )
        for pid in pids:
            self.watch(pid)

    def watch(self, pid: int) -> None:
        """Have a process killed when this one exits."""
        self._send(pid)

    def release(self, pid: int) -> None:
        """Forget a process that has exited, since another may get its id."""
        self._send(-pid)

    def _send(self, number: int) -> None:
        assert self._process.stdin
        with suppress(OSError):
            self._process.stdin.write(b"%d\n" % number)

    def close(self) -> None:
        """End the watchdog, and leave the watched processes alone."""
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

    def end() -> None:
        keeps_children = leaves_children and process.returncode is not None
        if has_group and not keeps_children:
            orphans.signal_group(process.pid, signal.SIGKILL)
        process.kill()

    with ExitStack() as stack:
        with defer_signals():  # An interruption within Popen would lose a command that already runs.
            process = stack.enter_context(Child(arguments, process_group=0 if has_group else None, **options))
            try:
                stack.callback(Watchdog(process.pid).close)
            finally:  # Popen would wait for the command, also if no watchdog could start.
                stack.callback(end)
        yield process


def is_in_foreground() -> bool:
    """Return whether this process is in the foreground of a terminal."""
    try:
        with open("/dev/tty", "rb", buffering=0) as terminal:
            return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    except OSError:
        return False
