"""The faults and bugs that a user has named for `kubeproof simulate`. Faults come at random, so any of the seeds may use one."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.simulate.options import SimulateOptions
from kubeproof.conformance.run.demands import Demand, DemandKind
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.failures import SIMULATION, find_id
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.simulation import ALL_FAULTS
from kubeproof.conformance.run.unmet import add_demands
from kubeproof.conformance.run.verdict import Result, Verdict

BUG = Demand(DemandKind.VALUE, "--bug")
"""A run shows that it has come to an injected bug only by a violation."""


def list_demands(options: SimulateOptions) -> list[Demand]:
    """Return a demand for each fault, and one for the bugs."""
    runs = "this run" if options.seeds == 1 else "these runs"
    more = "try more runs with --seeds"
    fix = f"{more}, or longer ones with --events" if options.system == "raft" else f"{more}, or name fewer faults"
    demands = [
        Demand(DemandKind.BUDGET, find_id(SIMULATION, name), f"{runs} did not inject the fault {name}", fix)
        for name in options.faults
    ]
    if options.bugs:
        problem = f"{runs} did not expose the injected bug {' and '.join(options.bugs)}"
        fix = f"inject {'other ' if options.faults else ''}faults with --faults, and {more}"
        demands.append(Demand(BUG.kind, BUG.name, problem, fix))
    return demands


def share_demands(jobs: Sequence[Job], demands: Sequence[Demand]) -> list[Job]:
    """Return jobs of which the last holds only if each demand was used by one of them."""
    if not demands:
        return [*jobs]
    used: dict[str, set[Demand]] = {}

    def judge(job: Job, subject: str, limits: Limits) -> Result:
        result = job.judge(subject, limits)
        used[subject] = {*_list_used(result)}
        return result

    def judge_last(subject: str, limits: Limits) -> Result:
        result = judge(jobs[-1], subject, limits)
        unmet = [*demands]
        for job in reversed(jobs):
            if unmet and job.subject not in used:  # `verify` has given it to another process, or has kept its result.
                judge(job, job.subject, limits)
            unmet = [demand for demand in unmet if demand not in used[job.subject]]
        return add_demands(result, unmet)

    return [*(job._replace(judge=partial(judge, job)) for job in jobs[:-1]), jobs[-1]._replace(judge=judge_last)]


def _list_used(result: Result) -> Iterable[Demand]:
    if result.verdict is Verdict.VIOLATED:
        yield BUG
    injected = result.details.environment if isinstance(result.details, SimulationDetails) else None  # A worker may be lost.
    for id_, count in (injected or {}).items():
        if count:
            yield from (Demand(DemandKind.BUDGET, id_), Demand(DemandKind.BUDGET, ALL_FAULTS))
