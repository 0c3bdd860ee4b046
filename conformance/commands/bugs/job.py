"""The jobs of `kubeproof bugs`. scenarios/track_record.py explores each bug's scenario with it and without it."""

from functools import partial

from kubeproof.conformance.commands.bugs.options import BugOptions
from kubeproof.conformance.commands.bugs.presenter import BugPresenter
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.table import prefer
from kubeproof.conformance.run.results.details.exploration import BugDetails


def make_jobs(options: BugOptions, execution: Execution) -> list[Job]:
    """Return a job for each bug."""
    from kubeproof.conformance.scenarios.ahead import make_warm_executor
    from kubeproof.conformance.scenarios.track_record import check_bug, find_skip_reason, load_bugs

    chosen = [*options.ids]
    if not chosen:
        for id_, scenario in load_bugs().items():
            if why := find_skip_reason(scenario):
                execution.tell(f"skipped: {id_}: {why}")
            else:
                chosen.append(id_)
    present = prefer(partial(BugPresenter, is_named=bool(options.ids)), BugDetails)
    jobs = [Job(options.kind, id_, check_bug, present) for id_ in chosen]
    return execution.distribute(jobs, execution.cluster or make_warm_executor(len(jobs), execution.jobs))
