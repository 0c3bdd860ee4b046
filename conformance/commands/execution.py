"""How jobs are executed: their limits, their processors, and the folder for their evidence. Options say what they check."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.result import InvalidInput, Result

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster
    from kubeproof.conformance.workers.executor import Executor


class Execution(NamedTuple):
    """What a front end provides to jobs. One that runs on another machine must not refer to it."""

    limits: Callable[[], Limits]
    """Returns the limits of a job that starts now."""
    resources: ExitStack
    """It is closed after the last job."""
    jobs: int | None = None
    cluster: Cluster | None = None
    out: Path | None = None
    tell: Callable[[str], object] = lambda _: None
    """Takes remarks that are no result, such as what is skipped."""

    @property
    def processors(self) -> int:
        """The number of parts of the work that are done at a time."""
        return self.jobs or available_processors()

    def make_executor(self) -> Executor:
        """Return the cluster, or else local processes."""
        from kubeproof.conformance.workers.processes import make_local_executor

        return self.cluster or make_local_executor(self.processors)

    def distribute(self, jobs: Sequence[Job], executor: Executor | None) -> list[Job]:
        """Return jobs whose results an executor computes ahead, if there is one."""
        if executor is None:
            return [*jobs]
        from kubeproof.conformance.scenarios.ahead import Ahead

        by_number = {str(number): job for number, job in enumerate(jobs) if not job.is_local}  # Subjects need not be unique.

        def check(number: str, limits: Limits) -> Result:
            job = by_number[number]
            return job.judge(job.subject, limits)

        ahead = Ahead("", check, [*by_number], self.limits, executor)

        def fetch(number: str, subject: str, _limits: Limits) -> Result:
            result = ahead(number)
            if not result.kind:  # Its worker was lost.
                return replace(result, kind=by_number[number].kind, subject=subject)
            return result

        return [job if job.is_local else job._replace(judge=partial(fetch, str(number))) for number, job in enumerate(jobs)]

    def keep_runs(self) -> None:
        """Make the engines write their Runs into new folders below `out`, if there is one. Raises InvalidInput."""
        from kubeproof.conformance.run.disk.outputs import redirect_evidence

        if self.out is not None:
            create_out_folder(self.out)
            self.resources.enter_context(redirect_evidence(self.out))


def connect_to_ray(address: str | None) -> Cluster | None:
    """Return the ray cluster at an address, if one is given. Raises InvalidInput."""
    if address is None:
        return None
    from kubeproof.conformance.workers.cluster import Cluster

    return Cluster(address)


def create_out_folder(folder: Path | None) -> None:
    """Create the folder of `--out`, if there is one."""
    if folder is not None:
        try:
            folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise InvalidInput("--out", None, f"cannot create {folder}: {error.strerror}") from error
