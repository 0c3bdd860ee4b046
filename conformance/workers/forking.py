"""Calls a function in a copy of this process, so that it can change a large state which this process still needs.

The kernel copies only the pages that the function touches, which is much cheaper than to copy or to rebuild the state. Unlike a
process of multiprocessing, such a copy can be made in a worker.
"""

import os
import signal
from collections.abc import Callable
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe
from threading import Thread
from typing import NoReturn

from kubeproof.conformance.run.process.children import allow_fork
from kubeproof.conformance.run.process.internal_errors import keep_traceback
from kubeproof.conformance.workers.executor import WorkerLost, describe_exit

CHECK_EVERY_S = 0.5


def call_in_fork[R](work: Callable[[], R], check: Callable[[], None]) -> R:
    """Return the result of `work`, or raise its exception. An exception from `check` ends it. Raises WorkerLost."""
    ours, theirs = Pipe()
    with allow_fork():
        pid = os.fork()
    if not pid:
        ours.close()
        _serve(work, theirs)
    theirs.close()
    received: list[R | Exception] = []
    try:
        while not ours.poll(CHECK_EVERY_S):
            check()
        with suppress(EOFError, OSError):  # The latter means that it has ended in the middle of its result.
            received.append(ours.recv())
    finally:
        ours.close()
        os.kill(pid, signal.SIGKILL)
        _, status = os.waitpid(pid, 0)
    if not received:
        raise WorkerLost(describe_exit("a forked process", os.waitstatus_to_exitcode(status)))
    [result] = received
    if isinstance(result, Exception):
        raise result
    return result


def _serve(work: Callable[[], object], parent: Connection) -> NoReturn:
    def exit_with_parent() -> None:
        parent.poll(None)  # The parent sends nothing, so only its end makes the pipe readable.
        os._exit(1)

    try:
        Thread(target=exit_with_parent, daemon=True).start()
        try:
            parent.send(work())
        except Exception as error:
            parent.send(keep_traceback(error))
    finally:
        os._exit(0)  # The handlers of the parent, such as those that remove its files, must not run here.
