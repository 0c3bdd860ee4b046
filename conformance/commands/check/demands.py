"""What the user of `check` has named beyond one input: files that may be of one cluster, and values for any of them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.shared_demands import share_demands
from kubeproof.conformance.run.reading.format import CACHE_LAG, name_controller, name_profile
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.unmet import add_demands, report_unmet

if TYPE_CHECKING:
    from kubeproof.conformance.check.grouping import Group

MERGEABLE = ("kubernetes", "raft-facts")


def compare_with_candidates(result: Result, group: Group, check_together: Callable[[list[str]], Result]) -> Result:
    """Return a result that passes only if it does not matter whether some other files are of the same cluster."""
    from kubeproof.conformance.check.grouping import is_pipe

    own, candidates, telltale = group
    if not candidates or result.verdict is not Verdict.HOLDS or result.get_details(CheckDetails).format not in MERGEABLE:
        return result
    paths = [*candidates, *own]
    problem = f"{join_names(paths)} were checked separately, because "
    if any(map(is_pipe, own)):
        problem += "a pipe cannot be read in advance to tell its cluster"
    else:
        together = check_together(paths)
        if together.verdict is Verdict.VIOLATED:
            if (together.details.properties or {}).get(telltale) is Verdict.VIOLATED:
                return result
            problem += f"they need not be parts of one recording, but together they would violate {together.property}"
        elif doubt := next((gap for gap in together.gaps if gap.kind is GapKind.UNSETTLED), None):
            problem += f"they need not be parts of one recording, but together they would not pass: {doubt.reason}"
        elif any(gap.depends_on_runner for gap in together.gaps):
            problem += f"their comparison has not ended: {together.message}"
        else:
            return result
    fix = "add --merge if they are all logs of one cluster for that time, and otherwise check each with a command of its own"
    return add_demands(result, [Demand(DemandKind.PART, own[-1], problem, fix)])


def add_shared_demands(jobs: Sequence[Job], options: CheckOptions) -> list[Job]:
    """Return jobs of which the last passes only if each named controller, profile and lag applies to some input."""
    return share_demands(jobs, _list_demands(options))


def report_unknown_controllers(names: Sequence[str], results: Sequence[Result]) -> list[Result]:
    """Return a result for each custom controller of a configuration that is neither built in nor in any of its logs."""
    from kubeproof.conformance.systems.kubernetes.logs.explanations import list_built_in_names

    built_in = list_built_in_names()
    return report_unmet([name_controller(name) for name in names if name not in built_in], results)


def _list_demands(options: CheckOptions) -> Iterator[Demand]:
    if options.cache_lag is not None and options.spec is None:  # A specification that checks no write does not hold.
        yield CACHE_LAG
    yield from map(name_controller, options.custom_controllers)
    yield from map(name_profile, options.scheduler_profiles)
