"""A pool of forked worker processes on this machine, with which commands use several cores.

Workers inherit the parent's data, so the function need not be picklable, and only tasks and results are sent through pipes.
They exit with the parent, and one that is killed is reported with the reason. `map_in_order` also keeps the order of the tasks,
with a bounded backlog.
"""

import signal
from collections.abc import Callable, Collection, Generator, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import chain
from multiprocessing import current_process, get_all_start_methods, get_context
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from typing import Any

from kubeproof.conformance.run.process.children import allow_fork, exit_with_parent
from kubeproof.conformance.run.process.internal_errors import keep_traceback
from kubeproof.conformance.run.results.machine import fit_workers
from kubeproof.conformance.workers.executor import Executor, InProcess, WorkerLost, describe_exit
from kubeproof.conformance.workers.pool import Pool

BACKLOG_PER_PROCESS = 3
"""The number of tasks per process that may be in flight, or wait for an earlier one."""
SMALLEST_WORKER_MB = 128
"""The memory that is set aside for a worker that searches nothing, such as one that tests a program."""


def make_local_executor(count: int) -> Executor:
    """Return an executor with up to this many processes, as far as they fit into the container's memory.

    For a count of 1, or if forking is impossible, it uses only this process.
    """
    count = fit_workers(count)
    # Workers are daemons, which multiprocessing allows no children.
    can_fork = "fork" in get_all_start_methods() and not current_process().daemon
    return Processes(count) if count > 1 and can_fork else InProcess()


def make_supervising_executor(count: int) -> Executor:
    """Return the same for tasks that fork workers of their own."""
    executor = make_local_executor(count)
    return Supervisors(executor.size) if isinstance(executor, Processes) else executor


def map_in_order[T, R](
    work: Callable[[T], R], tasks: Iterable[T], count: int, check: Callable[[], None]
) -> Generator[tuple[T, R]]:
    """Yield each task with its result, in the order of the tasks, from up to `count` processes. Raises WorkerLost.

    An exception from `tasks` is raised in its turn, after the results of the tasks before it.
    """
    waiting: dict[int, T] = {}
    results: dict[int, R] = {}
    failures: list[Exception] = []

    def number_tasks() -> Iterator[tuple[int, T]]:
        try:
            yield from enumerate(tasks)
        except Exception as error:
            failures.append(error)

    def hand_out(numbered: Iterable[tuple[int, T]]) -> Iterator[tuple[int, T]]:
        for number, task in numbered:
            waiting[number] = task
            yield number, task
            if len(waiting) >= BACKLOG_PER_PROCESS * count:
                return

    def work_on(numbered: tuple[int, T]) -> tuple[int, R]:
        return numbered[0], work(numbered[1])

    remaining = number_tasks()
    # A round ends early if a worker is slow or lost. Otherwise all later tasks would pile up behind its own.
    for first in remaining:
        turn = first[0]
        for number, result in make_local_executor(count).map_unordered(work_on, hand_out(chain((first,), remaining)), check):
            results[number] = result
            while turn in results:
                yield waiting.pop(turn), results.pop(turn)
                turn += 1
    if failures:
        raise failures[0]


class Process:
    """A process at the other end of a pipe."""

    def __init__(self, connection: Connection, process: BaseProcess) -> None:
        self.connection = connection
        self._process = process

    def send(self, task: Any) -> None:
        """Send a task."""
        with suppress(ConnectionError):  # The process has exited, which the next `receive` reports.
            self.connection.send(task)

    def receive(self) -> Any:
        """Receive a result."""
        try:
            return self.connection.recv()
        except EOFError, OSError:
            self.connection.close()
            raise WorkerLost(self._describe_exit()) from None

    def close(self) -> None:
        """Close the pipe, and wait for the process."""
        self.connection.close()
        self._process.join()

    def stop(self) -> None:
        """Terminate the process."""
        self._process.terminate()
        self._process.join()

    def _describe_exit(self) -> str:
        """Wait for a process that has closed its pipe, and describe how it has exited."""
        self._process.join()
        return describe_exit(self._process.name, self._process.exitcode or 0)


class Processes(Pool[Process]):
    """Forked processes. A task whose process was killed is not repeated: it may have taken all memory."""

    def __init__(self, count: int) -> None:
        self.size = fit_workers(count, SMALLEST_WORKER_MB)
        self._ends: list[Connection] = []

    def start(self, work: Callable[[Any], Any], number: int) -> Process:
        """Fork a process."""
        fork = get_context("fork")
        ours, theirs = fork.Pipe()
        self._ends = [*(end for end in self._ends if not end.closed), ours]
        process = fork.Process(target=_serve, args=(work, theirs, self._ends), name=f"worker {number}", daemon=True)
        with allow_fork():
            process.start()
        theirs.close()
        return Process(ours, process)

    def wait_for_ready(self, workers: Collection[Process]) -> Iterable[Process]:
        """Wait for the pipes of the workers."""
        ready = wait([worker.connection for worker in workers], timeout=0.5)
        return [worker for worker in workers if worker.connection in ready]


class Supervisors(Processes):
    """Forked processes whose tasks fork workers of their own."""

    def start(self, work: Callable[[Any], Any], number: int) -> Process:
        """Fork a process."""
        return super().start(partial(_supervise, work), number)


def _supervise[T, R](work: Callable[[T], R], task: T) -> R:
    # multiprocessing allows a daemon no children, lest they outlive it. Ours exit with their parent.
    current_process().daemon = False
    return work(task)


def _serve(work: Callable[[Any], Any], connection: Connection, inherited: Iterable[Connection]) -> None:
    """Process tasks until the parent closes the pipe or ends.

    The worker closes the inherited copies of the parent's ends of pipes. Otherwise no pipe would ever count as closed.
    """
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl+C reaches the parent too, which ends its workers
    exit_with_parent()
    for pipe in inherited:
        pipe.close()
    with suppress(EOFError, ConnectionError):  # a parent that is killed with unread results resets the connection
        while True:
            task = connection.recv()
            try:
                result = work(task)
            except Exception as error:
                result = keep_traceback(error)
            connection.send(result)
