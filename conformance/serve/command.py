"""Runs the user's command in `kubeproof serve -- COMMAND`, typically a test suite, and returns its exit code.

Signals are forwarded to the command, which gets a grace period to clean up while the cluster is still running. Then it is
killed, so that none of its processes is left behind.

After a signal the trace is not checked, and the exit code is 128 plus the signal's number.
"""

import os
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from math import inf
from types import FrameType
from typing import NamedTuple

from kubeproof.conformance.run.process.children import is_in_foreground, start_command
from kubeproof.conformance.run.results.result import InvalidInput

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
GRACE_S = 10
"""How long a command may clean up after a signal. The cluster is still there meanwhile."""
POLL_S = 0.1


class CommandExit(NamedTuple):
    """The exit code of a command as a shell reports it, and whether this process was told to stop meanwhile."""

    code: int
    was_interrupted: bool


def run_command(command: Sequence[str], environment: Mapping[str, str]) -> CommandExit:
    """Run a command, and pass signals on to it. Raises InvalidInput.

    In the foreground of a terminal it shares our process group, so it gets Ctrl-C without our help.
    """
    is_interactive = is_in_foreground()
    received: list[int] = []

    def on_signal(number: int, _frame: FrameType | None) -> None:
        if not (is_interactive and number == signal.SIGINT):
            received.append(number)

    handled = [number for number in SIGNALS if signal.getsignal(number) is not signal.SIG_IGN]
    before = {number: signal.signal(number, on_signal) for number in handled}
    try:
        with start_command(command, env=environment) as process:
            code = _wait(process, received, has_group=not is_interactive)
    except OSError as error:
        raise InvalidInput(command[0], None, f"cannot run the command: {error.strerror}") from None
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
    return CommandExit(128 - code if code < 0 else code, bool(received) or code == -signal.SIGINT)


def _wait(process: subprocess.Popen[bytes], received: list[int], *, has_group: bool) -> int:
    def send(number: int) -> None:
        with suppress(ProcessLookupError, PermissionError):  # macOS refuses signals to a group of zombies
            if has_group:
                os.killpg(process.pid, number)
            else:
                process.send_signal(number)

    deadline = inf
    sent = 0
    while process.returncode is None and time.monotonic() < deadline:
        for number in received[sent:]:
            send(number)
            deadline = min(deadline, time.monotonic() + GRACE_S)
            sent += 1
        with suppress(subprocess.TimeoutExpired):
            process.wait(POLL_S)
    send(signal.SIGKILL)
    return process.wait()
