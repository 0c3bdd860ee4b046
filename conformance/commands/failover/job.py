"""The jobs of `kubeproof failover`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.failover.options import FailoverOptions
from kubeproof.conformance.commands.job import Job, split_job
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result


def make_jobs(options: FailoverOptions, _execution: Execution) -> Iterator[Job]:
    """Yield a job for each failure of each control plane."""
    for subject, check in list_clusters(options):
        yield from split_job(options.kind, subject, check)


def list_clusters(
    options: FailoverOptions, preview: Callable[[list[FailoverDetails]], None] | None = None
) -> Iterator[tuple[str, Callable[[Limits], list[Result]]]]:
    """Yield the name of each control plane, and the function that returns a result for each of its failures."""
    from kubeproof.conformance.failover.inputs.reading import group_paths
    from kubeproof.conformance.failover.result import check_failover

    if not options.files:
        raise InvalidInput("files", None, "expected the files of a control plane")
    faults = 2 if options.pairs else 1
    for paths in group_paths(options.files):
        check = partial(check_failover, paths, faults=faults, seeds=options.seeds, release=options.release, preview=preview)
        yield " ".join(paths), check


def describe_cluster(options: FailoverOptions, limits: Limits) -> list[str]:
    """Return the lines of a description of one control plane. Raises InvalidInput and LimitReached."""
    from kubeproof.conformance.failover.describing import format_description
    from kubeproof.conformance.failover.inputs.reading import read_spec

    return format_description(read_spec(options.files, limits, options.release))
