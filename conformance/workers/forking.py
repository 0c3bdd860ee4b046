"""Calls a function in a copy of this process, so that it can change a large state which this process still needs.

The kernel copies only the pages that the function touches, which is much cheaper than to copy or to rebuild the state. Unlike a
process of multiprocessing, such a copy can be made in a worker.
"""

import os
import signal
from collections.abc import Callable
from multiprocessing.connection import Connection, Pipe
from threading import Thread
from typing import NoReturn

from kubeproof.conformance.run.process.internal_errors import keep_traceback
from kubeproof.conformance.workers.executor import WorkerLost

CHECK_EVERY_S = 0.5


def call_in_fork[R](work: Callable[[], R], check: Callable[[], None]) -> R:
    """Return the result of `work`, or raise its exception. An exception from `check` ends it. Raises WorkerLost."""
    ours, theirs = Pipe()
    pid = os.fork()
    if not pid:
        ours.close()
        _serve(work, theirs)
    theirs.close()
    try:
        while not ours.poll(CHECK_EVERY_S):
            check()
        result: R | Exception = ours.recv()
    except EOFError, OSError:  # The latter means that it has ended in the middle of its result.
        raise WorkerLost("a forked process has ended without a result, as when memory runs out") from None
    finally:
        ours.close()
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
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
