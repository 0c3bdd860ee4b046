"""The jobs of an entry of `designs`: those of `prove`, `explore` and `check --spec` for the same file."""

from collections.abc import Iterable, Iterator
from itertools import chain

from kubeproof.conformance.commands.check import job as check
from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.designs.options import DesignOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.explore import job as explore
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.options import reject_option
from kubeproof.conformance.commands.prove import job as prove
from kubeproof.conformance.commands.prove.options import ProveOptions


def make_jobs(options: DesignOptions, execution: Execution) -> Iterable[Job]:
    """Return the jobs of each design in turn. Each must have run before the next is requested. Raises InvalidInput."""
    from kubeproof.conformance.proofs.custom_file import is_file_name

    if not options.files:
        raise reject_option("files", "expected the file of a design")
    for name in options.files:
        if not is_file_name(name):
            raise reject_option("files", f"expected FILE.py[:NAME] with a design, got {name!r}")
    if options.cache_lag is not None and not options.logs:
        raise reject_option("--cache-lag", "expected logs with --cache-lag, which is the greatest lag that they may show")
    local = execution._replace(cluster=None)  # Workers cannot prove a file, nor share the search of one.
    return chain(*[jobs for name in options.files for jobs in _list_stages(name, options, local)])


def _list_stages(name: str, options: DesignOptions, execution: Execution) -> Iterator[Iterable[Job]]:
    yield prove.make_jobs(ProveOptions([name], forbid=options.forbid), execution)
    search = ExploreOptions(
        models=[name], samples=options.samples, settings=options.settings, forbid=options.forbid, release=options.release
    )
    yield explore.make_jobs(search, execution)
    if options.logs:
        logs = CheckOptions(options.logs, spec=name, forbid=options.forbid, cache_lag=options.cache_lag)
        yield check.make_jobs(logs, execution, has_replay=True)
