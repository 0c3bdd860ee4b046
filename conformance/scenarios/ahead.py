"""Checks many inputs in parallel, while the caller reads the results in its own order.

A command such as `kubeproof verify` prints one line for each scenario or file (a *subject*), in a fixed order. Workers run
ahead of that output, and `Ahead` keeps their results until they are requested, much like a dictionary of futures.
"""

from collections.abc import Callable, Hashable, Sequence
from itertools import groupby

from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.process.internal_errors import keep_traceback
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.workers.executor import Executor, WorkerLost
from kubeproof.conformance.workers.processes import Processes, make_local_executor

Check = Callable[[str, Limits], Result]


def make_warm_executor(tasks: int, jobs: int | None = None) -> Executor:
    """Return an executor with `jobs` processes or one per processor, but no more than there are tasks.

    A tiny exploration runs first, so that the forked workers inherit what the search has loaded.
    """
    executor = make_local_executor(min(tasks, jobs or available_processors()))
    if isinstance(executor, Processes):
        Exploration(load_model_factory("register")(), Limits()).run()
    return executor


class Ahead:
    """Returns the result of a subject when called, also repeatedly. The executor checks the subjects in their order.

    `limits` is called when the work on a subject starts. An exception of `check` is raised where the result is requested. If a
    worker is lost, its subject is `unknown`. With `batch`, one worker checks all consecutive subjects for which that returns the
    same value, so that they can share its memory.
    """

    def __init__(
        self,
        kind: str,
        check: Check,
        subjects: Sequence[str],
        limits: Callable[[], Limits],
        executor: Executor | None = None,
        batch: Callable[[str], Hashable] | None = None,
    ) -> None:
        def work(task: tuple[list[str], Limits]) -> dict[str, Result | Exception]:
            its_subjects, its_limits = task
            results: dict[str, Result | Exception] = {}
            for subject in its_subjects:
                try:
                    results[subject] = check(subject, its_limits)
                except Exception as error:
                    results[subject] = keep_traceback(error)
                its_limits = its_limits.restart()
            return results

        batches = [[*grouped] for _, grouped in groupby(dict.fromkeys(subjects), batch)]
        executor = executor or make_warm_executor(len(batches))
        self._kind = kind
        self._results = executor.map_unordered(work, ((grouped, limits()) for grouped in batches), lambda: None)
        self._ready: dict[str, Result | Exception] = {}
        self._lost = ""

    def __call__(self, subject: str) -> Result:
        while subject not in self._ready and not self._lost:
            try:
                self._ready |= next(self._results)
            except WorkerLost as lost:
                self._lost = str(lost)
        found = self._ready.get(subject)
        if isinstance(found, Exception):
            raise found
        if found is None:
            return report_gap(subject, self._kind, Gap(GapKind.FAILED_WORK, self._lost))
        return found
