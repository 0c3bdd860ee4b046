"""The scheduling loop of a worker pool: it gives each worker the next task as soon as that worker is free.

Tasks are drawn lazily, and the caller's limits are checked twice a second. If a worker dies, for example for lack of memory,
only its own task is lost. Forked processes (processes.py) and actors of a ray cluster (cluster.py) share this loop,
and differ only in how they are started and awaited.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import count, islice
from typing import Any, Protocol

from kubeproof.conformance.workers.executor import WorkerLost

NAMED_MAX = 2
"""Only so many lost workers are reported with their reasons."""


class Worker(Protocol):
    """A process that does one task after the other."""

    def send(self, task: Any) -> None:
        """Give it the next task."""

    def receive(self) -> Any:
        """Return the result of its task, or the exception that the task has raised. Raises WorkerLost if there will be none."""

    def close(self) -> None:
        """Let the worker exit, since there are no more tasks."""

    def stop(self) -> None:
        """Terminate the worker, even in the middle of a task."""


class Pool[W: Worker](ABC):
    """Runs tasks on workers that a subclass starts."""

    size: int
    """The largest number of workers that run at a time."""
    attempts = 1
    """How often a task is tried in all. Only the loss of its worker causes another attempt, never an exception."""

    @abstractmethod
    def start(self, work: Callable[[Any], Any], number: int) -> W:
        """Start a worker."""

    @abstractmethod
    def wait_for_ready(self, workers: Collection[W]) -> Iterable[W]:
        """Return the workers that have a result or are lost. It waits for half a second at most, so that limits are checked."""

    def map_unordered[T, R](self, work: Callable[[T], R], tasks: Iterable[T], check: Callable[[], None]) -> Iterator[R]:
        """Run the tasks as `Executor` describes."""
        waiting = iter(tasks)
        numbers = count(1)
        busy: dict[W, tuple[T, int]] = {}
        lost: list[str] = []

        def assign(worker: W, task: T, attempt: int) -> None:
            busy[worker] = task, attempt
            worker.send(task)

        try:
            for task in islice(waiting, self.size):
                assign(self.start(work, next(numbers)), task, 1)
            while busy:
                check()
                for worker in self.wait_for_ready(busy):
                    task, attempt = busy[worker]
                    try:
                        result = worker.receive()
                    except WorkerLost as reason:
                        del busy[worker]
                        if attempt < self.attempts:
                            assign(self.start(work, next(numbers)), task, attempt + 1)
                        else:
                            lost.append(str(reason))
                            for following in islice(waiting, 1):
                                assign(self.start(work, next(numbers)), following, 1)
                        continue
                    if isinstance(result, Exception):
                        raise result
                    # The worker gets its next task before the result is yielded, so that it is not idle while the caller runs.
                    for following in waiting:
                        assign(worker, following, 1)
                        break
                    else:
                        del busy[worker]
                        worker.close()
                    yield result
        finally:
            for worker in busy:
                worker.stop()
        # The loss is raised last, so that it costs no results of other tasks.
        if len(lost) > NAMED_MAX:
            lost[NAMED_MAX:] = [f"{len(lost)} workers were lost in all"]
        if lost:
            raise WorkerLost("; ".join(lost))
