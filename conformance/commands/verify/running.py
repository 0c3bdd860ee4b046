"""Runs the checks of all groups on one pool of workers, and reuses each pass that no edit has reached (conformance/reuse)."""

from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime
from typing import NamedTuple

import msgspec

from kubeproof.conformance.commands.job import split_job
from kubeproof.conformance.reuse.batches import Passes
from kubeproof.conformance.reuse.watching import PACKAGE, Watcher
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.disk.unfinished import PARTS, StoredResult, restore_result, store_result
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.progress import show_position
from kubeproof.conformance.workers.executor import Executor, WorkerLost
from kubeproof.conformance.workers.interruptions import make_gap
from kubeproof.conformance.workers.processes import make_supervising_executor

Batch = Sequence[str]
"""The names of some checks that one process runs in turn."""
_Finished = dict[str, list[Result]]


class Check(NamedTuple):
    """Some work whose results are reused together."""

    kind: str
    run: Callable[[Limits], list[Result]]


class Runner:
    """Returns the results of a check when they are requested. The workers start then, and take the batches in their order.

    A check that is in no batch runs in this process. `job` names all options that can change a result. With a `cluster`, nothing
    is reused, since its machines are not watched.
    """

    def __init__(
        self,
        checks: Mapping[str, Check],
        batches: Sequence[Batch],
        limits: Callable[[], Limits],
        jobs: int,
        cluster: Executor | None = None,
        job: str = "",
    ) -> None:
        self._checks = checks
        self._limits = limits
        self._passes = Passes(job) if job and kept.is_on() and cluster is None else None
        values = self._passes.values if self._passes else {}
        self._results = {name: _decode(values[name]) for name in checks if name in values}
        due = [names for batch in batches if (names := [name for name in batch if name not in self._results])]
        self._waiting = {name for batch in due for name in batch}
        self._total = len(self._waiting)
        self._finished = self._run_watched(self._passes, due, jobs) if self._passes else self._run_plainly(due, jobs, cluster)

    def fetch(self, name: str) -> list[Result]:
        """Wait for the results of a check."""
        while name in self._waiting:
            show_position(f"{self._total - len(self._waiting):,} of {self._total:,} are done")
            try:
                self._add(next(self._finished))
            except WorkerLost as loss:
                self._add(self._report_loss([*self._waiting], loss))
        if name not in self._results:
            self._results[name] = _run_check(name, self._checks[name], self._limits())
        return self._results[name]

    def close(self) -> None:
        """Stop the workers, and save the passes."""
        self._finished.close()

    def _add(self, finished: _Finished) -> None:
        self._results |= finished
        self._waiting -= finished.keys()
        if not self._waiting:
            self.close()

    def _run_plainly(self, batches: Sequence[Batch], jobs: int, cluster: Executor | None) -> Generator[_Finished]:
        checks = {name: self._checks[name] for name in self._waiting}  # Another machine gets these, and nothing else of `self`.

        def work(task: tuple[Batch, Limits]) -> _Finished:
            batch, limits = task
            return {name: _run_check(name, checks[name], limits.restart()) for name in batch}

        executor = cluster or make_supervising_executor(jobs)  # The proofs have workers of their own.
        yield from executor.map_unordered(work, ((batch, self._limits()) for batch in batches), lambda: None)

    def _run_watched(self, passes: Passes, batches: Sequence[Batch], jobs: int) -> Generator[_Finished]:
        def work(batch: Batch, watcher: Watcher) -> _Finished:
            for part in PARTS:  # No audit event tells that a check has asked whether a file exists.
                watcher.note_folder(PACKAGE / part, with_contents=False)
            finished = {}
            for name in batch:
                finished[name] = results = _run_check(name, self._checks[name], self._limits())
                if all(results):
                    watcher.note_pass(name, _encode(results))
            return finished

        with closing(passes.run(work, batches, jobs)) as outcomes:
            for batch, outcome in outcomes:
                yield self._report_loss(batch, outcome) if isinstance(outcome, WorkerLost) else outcome

    def _report_loss(self, names: Batch, loss: WorkerLost) -> _Finished:
        return {name: [report_gap(name, self._checks[name].kind, make_gap(loss))] for name in names}


def _run_check(name: str, check: Check, limits: Limits) -> list[Result]:
    """Each check is a job, so an exception in impl/ names the check that has met it, and hides no other."""
    return [job.run(limits) for job in split_job(check.kind, name, check.run)]


def _encode(results: Sequence[Result]) -> str:
    return msgspec.json.encode(kept.Kept(f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}", [*map(store_result, results)])).decode()


def _decode(value: str) -> list[Result]:
    stored = msgspec.json.decode(value, type=kept.Kept[list[StoredResult]])
    return [replace(restore_result(result, kept=stored.time), seconds=0.0) for result in stored.value]
