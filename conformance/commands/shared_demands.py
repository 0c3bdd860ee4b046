"""Accounts for the demands that are meant for any of a command's inputs, such as an option that only some files need."""

from collections.abc import Iterable, Sequence
from functools import partial

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.unmet import add_demands


def share_demands(jobs: Sequence[Job], demands: Iterable[Demand]) -> list[Job]:
    """Return jobs that do not all hold unless each demand has applied to some input. The last one to run names the others."""
    unmet = [*demands]
    if not unmet:
        return [*jobs]
    waiting = {*range(len(jobs))}

    def judge(number: int, subject: str, limits: Limits) -> Result:
        result = jobs[number].judge(subject, limits)
        unmet[:] = [demand for demand in unmet if demand not in result.used]
        if result.verdict is Verdict.HOLDS:  # An input that has failed may have stopped before it came to a demand.
            waiting.discard(number)
        return result if waiting else add_demands(result, unmet)

    return [
        job._replace(judge=partial(judge, number), is_local=True, fingerprint=lambda: None) for number, job in enumerate(jobs)
    ]
