"""Judges many subjects by workers, and has the results in the order in which they are asked for."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from kubeproof.conformance.catalogue import model_of
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.internal_errors import keep_traceback
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.workers.executor import Executor, WorkerLost
from kubeproof.conformance.workers.processes import Processes, processes

Judge = Callable[[str, Limits], Result]


def local_processes(tasks: int) -> Executor:
    """A process for each processor, but no more than there are tasks. They have the compiled search already."""
    executor = processes(min(tasks, available_processors()))
    if isinstance(executor, Processes):
        Exploration(model_of("register")(), Limits()).run()
    return executor


class Ahead:
    """Returns the result of each subject when called, also repeatedly. The executor judges them in their order.

    `limits` is called when the work on a subject begins. An exception of `judge` is raised where the result is asked for. If a
    worker is lost, its subject is `unknown`.
    """

    def __init__(
        self, kind: str, judge: Judge, subjects: Sequence[str], limits: Callable[[], Limits], executor: Executor | None = None
    ) -> None:
        def work(task: tuple[str, Limits]) -> tuple[str, Result | Exception]:
            subject, its_limits = task
            try:
                return subject, judge(subject, its_limits)
            except Exception as error:
                return subject, keep_traceback(error)

        subjects = [*dict.fromkeys(subjects)]
        executor = executor or local_processes(len(subjects))
        self._kind = kind
        self._results = executor.over(work, ((subject, limits()) for subject in subjects), lambda: None)
        self._ready: dict[str, Result | Exception] = {}
        self._lost = ""

    def __call__(self, subject: str) -> Result:
        while subject not in self._ready and not self._lost:
            try:
                done, result = next(self._results)
                self._ready[done] = result
            except WorkerLost as lost:
                self._lost = str(lost)
        found = self._ready.get(subject)
        if isinstance(found, Exception):
            raise found
        return found or Result(subject, self._kind, Verdict.UNKNOWN, message=self._lost)
