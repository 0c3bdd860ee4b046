"""A Job is one input with the function that checks it. It turns exceptions into results: one bad input hides no other."""

import re
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.commands.options import Options
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.presenter import Present
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.internal_errors import explain_crash
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.machine import reject_long_names
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.interruptions import make_gap

CheckInput = Callable[[str, Limits], Result]


class Job(NamedTuple):
    """One input of a command, with the kind of its result, the function that checks it, and the presenter of the result."""

    kind: str
    subject: str
    judge: CheckInput
    present: Present = present
    is_local: bool = False
    """Whether it must run in this process, even with a ray cluster."""
    fingerprint: Callable[[], str | None] = lambda: None
    """Returns a text that changes with all that the result depends on, or None if that is unknown."""
    judge_all: Callable[[Limits], list[Result]] | None = None
    """For an input with several results, the function that returns them all. Its jobs share it."""

    def run(self, limits: Limits) -> Result:
        """Check the input. An exception inside the engine is our bug, and says nothing about the input: the verdict is
        `unknown`.
        """
        begun = time.perf_counter()
        try:
            with reject_long_names():
                return self.judge(self.subject, limits)
        except InvalidInput as error:
            return error.make_result(self.subject, self.kind, seconds=time.perf_counter() - begun)
        except WorkerLost as loss:
            return report_gap(self.subject, self.kind, make_gap(loss))
        except Exception as error:
            return report_gap(self.subject, self.kind, explain_crash(error))


def split_job(kind: str, subject: str, results: Callable[[Limits], list[Result]], present: Present = present) -> Iterator[Job]:
    """Yield a job for each result of an input that has several. Each job must have run before the next is requested.

    The first job computes all results, so that its exceptions are handled like those of any job.
    """
    found: list[Result] = []

    def result(number: int, _subject: str, limits: Limits) -> Result:
        if number == 0:
            found.extend(results(limits))
        return found[number]

    yield Job(kind, subject, partial(result, 0), present, judge_all=results)
    yield from (Job(kind, subject, partial(result, number), present, judge_all=results) for number in range(1, len(found)))


def choose_subfolder(out: str | Path | None, plan: str) -> str | None:
    """Return the folder for the evidence of one plan among several."""
    return None if out is None else str(Path(out, re.sub(r"\W+", "-", plan).strip("-")))


def hash_inputs(options: Options, paths: Sequence[str]) -> str | None:
    """Return the fingerprint of a job that depends only on its options and these files."""
    from kubeproof.conformance.run.disk.unfinished import hash_input

    hashes = [hash_input(Path(path)) for path in paths]
    return None if None in hashes else f"{options!r} {hashes}"
