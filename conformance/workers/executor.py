"""The interface through which commands run independent tasks, and its sequential implementation.

A command passes a function and its tasks, such as scenarios, and gets the results as they finish. The user's options
decide whether that happens here, in forked processes (processes.py) or on a ray cluster (cluster.py). The result of a task does
not depend on that.
"""

import signal
from collections.abc import Callable, Iterable, Iterator
from typing import Protocol


class WorkerLost(Exception):
    """Raised if workers have exited without a result. The message says which, and why."""


def describe_exit(name: str, code: int) -> str:
    """Say how a worker has exited. A negative code is the signal that has killed it."""
    if code == -signal.SIGKILL:
        return f"{name} was killed by SIGKILL, which the kernel sends when memory runs out"
    if code < 0:
        cause = next((known.name for known in signal.Signals if known == -code), f"signal {-code}")
        return f"{name} was killed by {cause}"
    return f"{name} exited with code {code}"


class Executor(Protocol):
    """Runs independent tasks, possibly concurrently. Their results may arrive in any order."""

    def map_unordered[T, R](self, work: Callable[[T], R], tasks: Iterable[T], check: Callable[[], None]) -> Iterator[R]:
        """Yield the result of each task as soon as it is ready. A task is taken from `tasks` when its work begins.

        `check` is called between results and twice a second; an exception from it, or from `work`, ends everything. If a worker
        is lost with its task, a new one takes its place, and WorkerLost is raised after all other results.
        """


class InProcess:
    """Does one task after the other in this process."""

    def map_unordered[T, R](self, work: Callable[[T], R], tasks: Iterable[T], check: Callable[[], None]) -> Iterator[R]:
        for task in tasks:
            check()
            yield work(task)
