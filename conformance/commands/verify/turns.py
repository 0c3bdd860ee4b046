"""Gives all jobs that share a time limit their default budgets, before one of them gets a longer search."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from kubeproof.conformance.commands.job import Job, split_job
from kubeproof.conformance.run.limits import FirstTurn, Limits
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict


class Turns:
    """Runs each input in one or two turns. The jobs that it yields only return their results."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._waiting: list[tuple[Job, list[Result]]] = []
        """The first job of each input that has asked for more, with the results of all its jobs."""

    def run_first(self, jobs: Iterable[Job]) -> Iterator[Job]:
        """Run all jobs with their default budgets, and yield those that need no more."""
        for job in jobs:
            limits = FirstTurn(self._limits)
            result = job.run(limits)
            if limits.wants_more:
                self._waiting.append((job, [result]))
            elif (siblings := self._find_siblings(job)) is not None:
                siblings.append(result)
            else:
                yield _finish(job, result)

    def run_second(self) -> Iterator[Job]:
        """Check the other inputs again, with the remaining time."""
        for job, first in self._waiting:
            jobs = split_job(job.kind, job.subject, job.judge_all) if job.judge_all else [job]
            for result in _choose(first, [each.run(self._limits) for each in jobs]):
                yield _finish(job, result)

    def _find_siblings(self, job: Job) -> list[Result] | None:
        """Return the waiting results of the same input."""
        return next((results for other, results in self._waiting if job.judge_all and other.judge_all is job.judge_all), None)


def _finish(job: Job, result: Result) -> Job:
    return job._replace(judge=lambda *_: result)


def _choose(first: Sequence[Result], longer: Sequence[Result]) -> Sequence[Result]:
    """The second turn starts again, so it may be stopped before it has come as far as the first."""
    stop = next((gap for result in longer for gap in result.gaps if gap.depends_on_runner), None)
    if stop is None or _count_decided(longer) > _count_decided(first):
        return longer
    return [_add_stop(result, stop) if result.verdict is Verdict.UNKNOWN else result for result in first]


def _count_decided(results: Sequence[Result]) -> tuple[int, int]:
    verdicts = Counter(result.verdict for result in results)
    return verdicts[Verdict.VIOLATED], verdicts[Verdict.HOLDS]


def _add_stop(result: Result, stop: Gap) -> Result:
    gap = Gap(stop.kind, f"a longer search was stopped: {stop.reason}", properties=(), limit=stop.limit)
    return replace(result, message=f"{result.message}; {gap.reason}", gaps=(*result.gaps, gap))
