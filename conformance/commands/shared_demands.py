"""Accounts for the demands that are meant for any of a command's inputs, such as an option that only some files need."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial

from kubeproof.conformance.commands.job import CheckInput, Job
from kubeproof.conformance.run.demands import Demand
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.unmet import add_demands
from kubeproof.conformance.run.verdict import Result, Verdict


def share_demands(jobs: Sequence[Job], demands: Iterable[Demand]) -> list[Job]:
    """Return jobs of which the last passes only if each demand has applied to some input."""
    unmet = [*demands]
    if not unmet:
        return [*jobs]

    def judge(check: CheckInput, is_last: bool, subject: str, limits: Limits) -> Result:
        result = check(subject, limits)
        # An input that has failed may not have been read to its end.
        unmet[:] = [demand for demand in unmet if demand not in result.used and result.verdict is Verdict.HOLDS]
        return add_demands(result, unmet) if is_last else result

    return [
        job._replace(judge=partial(judge, job.judge, job is jobs[-1]), is_local=True, fingerprint=lambda: None) for job in jobs
    ]
