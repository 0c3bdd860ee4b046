"""The jobs of `kubeproof failover`: the table of outages, or the search for what faults do to workloads."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from msgspec import structs

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.failover.options import DEFAULTS, FailoverOptions
from kubeproof.conformance.commands.job import Job, split_job
from kubeproof.conformance.commands.options import list_assignments, reject_option
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.failover import FailoverDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.releases import GivenRelease, check_release

if TYPE_CHECKING:
    from kubeproof.conformance.commands.explore.options import ExploreOptions

Preview = Callable[[list[FailoverDetails]], None]
ONLY_WORKLOADS = (
    "The files have workloads but no control plane, so kubeproof searches them on a default control plane, as with --search. "
    "To learn how long each outage lasts, add a description of your cluster (`kubeproof help failover.md`)."
)


def make_jobs(options: FailoverOptions, execution: Execution, default_release: GivenRelease = None) -> Iterable[Job]:
    """Return the job of the search, or a job for each failure of each control plane. Raises InvalidInput."""
    if not options.search and (flags := options.list_search_flags()):
        if not has_only_workloads(options.files, execution.limits()):
            raise reject_option(flags[0], "only the search takes this key: add `search = true`")
        options = structs.replace(options, search=True)
    options.require_valid()
    if options.search:
        return _make_search_jobs(add_default_release(options, default_release, options.files, execution.limits()), execution)

    def check(paths: Sequence[str], limits: Limits) -> list[Result]:
        return tabulate_or_search(add_default_release(options, default_release, paths, limits), execution, paths, limits)

    return make_outage_jobs(options, check)


def add_default_release(options: FailoverOptions, default: GivenRelease, paths: Sequence[str], limits: Limits) -> FailoverOptions:
    """Return the options for the files of one control plane. They get the default, unless either names a release."""
    if default is None or options.release:
        return options
    from kubeproof.conformance.failover_search.reading import has_own_release

    return options if has_own_release(paths, limits) else structs.replace(options, release=default)


def make_outage_jobs(options: FailoverOptions, check: Callable[[Sequence[str], Limits], list[Result]]) -> Iterator[Job]:
    """Yield a job for each result that `check` returns for the files of each control plane."""
    from kubeproof.conformance.outages.inputs.reading import group_paths

    for paths in group_paths(options.files):
        yield from split_job(options.kind, " ".join(paths), partial(check, paths))


def tabulate(options: FailoverOptions, paths: Sequence[str], limits: Limits, preview: Preview | None = None) -> list[Result]:
    """Return a result for each failure of one control plane. Raises InvalidInput."""
    from kubeproof.conformance.outages.result import check_failover

    faults = 2 if options.pairs else 1
    release = check_release(options.release, "--release")
    return check_failover(
        paths, limits, faults=faults, seeds=options.seeds, release=release, forbid=options.forbid, preview=preview
    )


def tabulate_or_search(
    options: FailoverOptions, execution: Execution, paths: Sequence[str], limits: Limits, preview: Preview | None = None
) -> list[Result]:
    """Return the table of outages, or the result of a search if the files have only workloads. Raises InvalidInput.

    The table is tried first, so that the files of a control plane are read only once.
    """
    try:
        return tabulate(options, paths, limits, preview)
    except InvalidInput:
        if options.pairs or not has_only_workloads(paths, limits):
            raise
    if options.seeds != DEFAULTS.seeds:
        advice = "to search these, run `kubeproof failover FILE --search` without --seeds"
        raise reject_option("--seeds", f"expected a control plane with --seeds: these files have only workloads; {advice}")
    execution.tell(ONLY_WORKLOADS)
    return [job.run(limits) for job in _make_search_jobs(structs.replace(options, files=[*paths]), execution)]


def has_only_workloads(paths: Sequence[str], limits: Limits) -> bool:
    """Return whether some files have workloads, but no control plane. A pipe is not read, since it could not be read again."""
    from kubeproof.conformance.failover_search.reading import lacks_only_plane

    with suppress(InvalidInput, LimitReached):
        return all(os.path.isfile(path) or os.path.isdir(path) for path in paths) and lacks_only_plane(paths, limits)
    return False


def make_search_options(options: FailoverOptions) -> ExploreOptions:
    """Return the options of the search, which by default tries all kinds of fault. Raises InvalidInput."""
    from kubeproof.conformance.commands.explore.inputs import FAILOVER, allow_all_faults
    from kubeproof.conformance.commands.explore.options import ExploreOptions

    return ExploreOptions(
        scenarios=[FAILOVER],
        files=options.files,
        settings=allow_all_faults(list_assignments(options.settings)),
        release=check_release(options.release, "--release"),
        forbid=options.forbid,
        always=options.always,
        eventually=options.eventually,
        no_suggestions=options.no_suggestions,
    )


def _make_search_jobs(options: FailoverOptions, execution: Execution) -> list[Job]:
    from kubeproof.conformance.commands.explore import job

    return job.make_jobs(make_search_options(options), execution._replace(cluster=None))  # Workers lack the user's files.


def describe_cluster(options: FailoverOptions, limits: Limits) -> list[str]:
    """Return the lines of a description of one control plane. Raises InvalidInput and LimitReached."""
    from kubeproof.conformance.outages.describing import format_description
    from kubeproof.conformance.outages.inputs.reading import read_spec

    return format_description(read_spec(options.files, limits, check_release(options.release, "--release")))
