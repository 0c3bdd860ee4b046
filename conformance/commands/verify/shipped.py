"""`kubeproof verify` for kubeproof itself: runs the evidence that ships with it, in groups.

That is the proofs of the specifications (proofs.py, designs.py), and the checks of checks.py. `--quick` and `--part` run those
that selection.py chooses. groups.py has the groups, batching.py divides their checks among processes, and running.py runs those
that an edit has reached. job.py covers `verify` in a user's repository.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from math import ceil
from textwrap import wrap
from typing import NamedTuple

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.batching import divide
from kubeproof.conformance.commands.verify.changes import has_expected_outcome
from kubeproof.conformance.commands.verify.claims import SUBJECT, read_claims, report_properties
from kubeproof.conformance.commands.verify.groups import (
    NODE_SCENARIOS,
    Group,
    list_check_groups,
    list_proof_groups,
    make_raft_trace_group,
    name_proofs,
)
from kubeproof.conformance.commands.verify.parts import PARTS, Part, name_parts
from kubeproof.conformance.commands.verify.running import Batch, Runner
from kubeproof.conformance.commands.verify.selection import list_full_checks, read_selection
from kubeproof.conformance.commands.verify.totals import SCOPE_WIDTH
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.process.collector import spare_existing, throttle_collector
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.scenarios.track_record import find_skip_reason
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.forking import call_in_fork
from kubeproof.conformance.workers.processes import make_local_executor


class Plan(NamedTuple):
    """What a run checks."""

    parts: Sequence[Part]
    is_quick: bool
    batches: Sequence[Batch]
    """The names of the selected checks of checks.py."""
    skipped: Sequence[str]
    """The lines that say what it omits."""

    def list_checks(self) -> frozenset[str]:
        """Return the names in all batches."""
        return frozenset[str]().union(*self.batches)


def make_plan(parts: Sequence[Part] = PARTS, *, is_quick: bool = False) -> Plan:
    """Choose the checks of a run. Raises InvalidInput."""

    def choose() -> tuple[Sequence[Batch], list[str]]:
        if is_quick or len(parts) < len(PARTS):
            selection = read_selection(parts=parts) if is_quick else frozenset[str]().union(*map(list_full_checks, parts))
            skipped = [*_describe_omitted(selection, parts, is_quick=is_quick)]
        else:
            missing = [name for name in NODE_SCENARIOS if find_skip_reason(load(name))]
            nodes = checks.list_explorations(name for name in NODE_SCENARIOS if name not in missing)
            selection = frozenset(checks.list_all() | nodes).difference(checks.list_faultless_runs())
            skipped = [_describe_missing(missing)] if missing else []
        return divide(selection), skipped

    # This reads each scenario. Had this process done so, each check would depend on all of them.
    return Plan(parts, is_quick, *call_in_fork(choose, lambda: None))


def _describe_omitted(selection: frozenset[str], parts: Sequence[Part], *, is_quick: bool) -> Iterator[str]:
    if others := ", ".join(name_parts([part for part in PARTS if part not in parts])):
        yield from wrap(f"not run: the parts {others}", SCOPE_WIDTH, break_on_hyphens=False)
    # A run without faults is a part of an exploration, and no further check of the full job.
    full = checks.list_all().keys() - checks.list_faultless_runs().keys()
    line = f"not run: {len(full - selection)} of the full job's {len(full)} checks besides proofs"
    yield f"{line}, and its search for vacuous proofs" if is_quick else line


def _describe_missing(scenarios: Sequence[str]) -> str:
    nodes = " ".join(str(load(name).node) for name in scenarios)
    return f"skipped, and not counted: {', '.join(scenarios)} (`kubeproof adapters {nodes}` builds the nodes)"


def run_groups(
    plan: Plan, limits: Callable[[], Limits], cluster: Executor | None = None, *, jobs: int | None = None
) -> Iterator[tuple[str, Iterable[Result]]]:
    """Yield the title and the results of each group. Each group must be read before the next is requested.

    Without a cluster, `jobs` local processes share it.
    """
    processes = jobs or available_processors()
    # The proofs run beside the other checks, so they get only a part of the processes.
    groups = [*_list_groups(plan, lambda: cluster or make_local_executor(ceil(processes / 2)))]
    all_checks = {name: check for group in groups for name, check in group.checks.items()}
    divided = plan.list_checks()
    others = [(name,) for name in all_checks if name not in divided]
    if cluster:  # The proofs distribute their own work, which a worker of a cluster cannot do.
        others.remove((name_proofs(plan.parts),))
    runs: list[Result] = []

    def fetch(group: Group) -> Iterator[Result]:
        for result in group.sum_up(result for name in group.checks for result in runner.fetch(name)):
            if group.runs_reference:
                runs.append(result)
            yield result

    runner = Runner(all_checks, [*others, *plan.batches], limits, processes, cluster, _name_job(plan, limits()))
    with closing(runner), throttle_collector(), spare_existing():
        yield from ((group.title, fetch(group)) for group in groups)
        if runs and all(map(has_expected_outcome, runs)):  # Otherwise the failures say what is missing.
            yield SUBJECT, [report_properties(read_claims(), runs, [part for part in PARTS if part not in plan.parts])]


def _name_job(plan: Plan, limits: Limits) -> str:
    """A time limit extends the budgets of searches, so a check may pass only with one."""
    traits = {"quick": plan.is_quick, "time": limits.has_time_limit, "memory": limits.has_memory_limit}
    return "-".join(["verify", *filter(traits.get, traits)])


def _list_groups(plan: Plan, executor: Callable[[], Executor]) -> Iterator[Group]:
    if not plan.is_quick and any("raft" in part.specifications for part in plan.parts):
        yield make_raft_trace_group()
    yield from list_proof_groups(plan.parts, executor, is_quick=plan.is_quick)
    is_whole = not plan.is_quick and len(plan.parts) == len(PARTS)
    yield from list_check_groups(plan.list_checks(), is_quick=plan.is_quick, is_whole=is_whole)
