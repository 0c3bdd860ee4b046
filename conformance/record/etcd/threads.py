"""The threads of a recording, which the main thread can poll and leave behind whenever it is interrupted.

A KeyboardInterrupt can come between the acquisition of a lock and the start of its `with` block, if `__enter__` is written in
Python, as that of `threading.Condition` is. The lock then stays held. `Future.done` takes such a lock, and its thread needs that
lock to end, so a pool that is polled may never shut down. Polling these threads takes no lock.
"""

import time
from collections.abc import Callable
from threading import Thread

from kubeproof.conformance.run.process.interruption import defer_signals


class Task:
    """A function that runs in a thread of its own, which does not keep the program from ending."""

    def __init__(self, work: Callable[[], object]) -> None:
        self.is_done = False
        self.error: BaseException | None = None
        self.thread = Thread(target=self._run, args=(work,), daemon=True)

    def _run(self, work: Callable[[], object]) -> None:
        try:
            work()
        except BaseException as error:
            self.error = error
        self.is_done = True


class Tasks:
    """All tasks that one thread has started."""

    def __init__(self) -> None:
        self._tasks: list[Task] = []

    def start(self, work: Callable[[], object]) -> Task:
        """Start a task."""
        task = Task(work)
        with defer_signals():  # Otherwise `join` could miss a thread that was just starting.
            task.thread.start()
            self._tasks.append(task)
        return task

    def raise_errors(self) -> None:
        """Raise the error of the first task that has failed, if any."""
        for task in self._tasks:
            if task.error:
                raise task.error

    def join(self, limit_s: float | None) -> None:
        """Wait until all tasks have ended, or until the time is up."""
        begun = time.monotonic()
        for task in self._tasks:
            task.thread.join(None if limit_s is None else begun + limit_s - time.monotonic())
