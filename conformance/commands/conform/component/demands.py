"""Accounts for the options of `kubeproof conform` over all its plans: it is enough that one plan uses each."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from kubeproof.conformance.commands.job import CheckInput, Job
from kubeproof.conformance.run.demands import Demand
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.unmet import add_demands
from kubeproof.conformance.run.verdict import Result, Verdict


def share_demands(jobs: Sequence[Job], demands: Sequence[Demand]) -> list[Job]:
    """Return jobs of which the last does not hold if all hold, but none has used one of the demands."""
    if not demands:
        return [*jobs]
    results: list[Result] = []

    def judge(check: CheckInput, subject: str, limits: Limits) -> Result:
        result = check(subject, limits)
        results.append(result)
        # A plan that has failed may have stopped before it came to a demand.
        if sum(each.verdict is Verdict.HOLDS for each in results) < len(jobs):
            return result
        return add_demands(replace(result, used=frozenset().union(*(each.used for each in results))), demands)

    return [job._replace(judge=partial(judge, job.judge), is_local=True, fingerprint=lambda: None) for job in jobs]
