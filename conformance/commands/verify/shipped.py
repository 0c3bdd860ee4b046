"""`kubeproof verify` for kubeproof itself: runs the evidence that ships with it, in groups.

That is the proofs of the specifications (proofs.py), and the checks of checks.py. `--quick` runs those that quick.tsv lists,
which `python -m benchmarks.mutants.selection` chooses by the guards that they reach and the mistakes that they notice in a
second. A group that holds is kept in the cache until a file of kubeproof changes. job.py covers `verify` in a user's repository.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby
from pathlib import Path

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.checks import Checks
from kubeproof.conformance.commands.verify.proofs import prove_specifications
from kubeproof.conformance.commands.verify.recorded_runs import check_recorded_runs
from kubeproof.conformance.explore.compiled.compiling import postpone_machine_code
from kubeproof.conformance.run.collector import throttle_collector
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.kinds import read_details
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.kept import Entry
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.properties import restore_account
from kubeproof.conformance.run.unfinished import PACKAGE, PARTS, UnfinishedResults
from kubeproof.conformance.run.verdict import Details, InvalidInput, Result, Verdict
from kubeproof.conformance.scenarios.actions import check_action_coverage
from kubeproof.conformance.scenarios.ahead import Ahead
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.scenarios.track_record import find_skip_reason
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.processes import make_local_executor

QUICK = Path(__file__).with_name("quick.tsv")
"""After its header, each row starts with the name of a check. Its fourth column has the guards that the check looks for."""
NODE_SCENARIOS = ("hashicorp-raft-restart", "tikv-raft-restart")
"""Small scenarios of the nodes that need a compiler. They are explored where these are built."""
_StoredGroup = list[tuple[Result, dict[str, object]]]
"""Results, each apart from its details, whose type is known only after its kind was read."""


def run_groups(
    limits: Callable[[], Limits], executor: Executor | None = None, *, jobs: int | None = None, is_quick: bool = False
) -> Iterator[tuple[str, Iterable[Result]]]:
    """Yield the name and the results of each group.

    A check runs when the iterator reaches it, within the limits at that time. Without an executor, `jobs` local processes share
    the work. After an interruption, the next run resumes with the proofs and explorations that were not finished.
    """
    if executor is None and jobs:
        executor = make_local_executor(jobs)
    groups = Groups(limits, executor, read_selection() if is_quick else None)

    def keep(name: str, results: Iterable[Result]) -> tuple[str, Iterable[Result]]:
        return name, recall_or_run((name, is_quick), results)

    with throttle_collector():
        yield keep("traces of Raft", check_recorded_runs(PACKAGE / "traces", limits))
        yield "proofs", prove_specifications(limits, executor, is_quick=is_quick)
        yield keep("interaction files", groups.run("interaction", checks.list_interactions()))
        yield keep("traces of real components", groups.replay(checks.list_replays()))
        yield keep("traces of specifications", groups.run("check", checks.list_validations(is_quick=is_quick)))
        if is_quick:
            guards = read_sought_guards()
            explorations = checks.list_explorations(guards=guards) | checks.list_faultless_runs(guards)
            yield keep("explorations", groups.run("exploration", explorations))
        else:
            yield "explorations", _add_action_coverage(recall_or_run("all explorations", groups.explore_all()))
            # These are not kept: they depend on programs outside kubeproof.
            if nodes := [name for name in NODE_SCENARIOS if find_skip_reason(load(name)) is None]:
                yield "nodes of other libraries", groups.run("exploration", checks.list_explorations(nodes))
        yield keep("simulations", groups.simulate())


def read_selection(file: Path = QUICK) -> frozenset[str]:
    """Return the names of the checks that `--quick` runs. Raises InvalidInput if one does not exist."""
    names = [row.partition("\t")[0] for row in file.read_text().splitlines()[1:]]
    known = checks.list_all()
    for line, name in enumerate(names, 2):
        if name not in known:
            raise InvalidInput(str(file), line, f"check: expected one that ships, got {name}; rename or delete this row")
    return frozenset(names)


def read_sought_guards(file: Path = QUICK) -> dict[str, list[str]]:
    """Return the guards to look for in each scenario. The full job has the faults that `--quick` may omit, and looks there."""
    rows = [row.split("\t") for row in file.read_text().splitlines()[1:]]
    return {row[0].rpartition("/")[2]: row[3].split() for row in rows if row[3:]}


def describe_skipped(*, is_quick: bool = False) -> str | None:
    """Say in one line what is not checked; None if all is."""
    if is_quick:
        selection = read_selection()
        faultless = checks.list_faultless_runs().keys()  # Each is a part of an exploration, and no further check of the full job.
        share = f"{len(selection)} of {len(checks.list_all().keys() - faultless)} other checks"
        return f"--quick runs all proofs without controls, and {share} ({len(selection & faultless)} without faults)"
    missing = {name: str(scenario.node) for name in NODE_SCENARIOS if find_skip_reason(scenario := load(name))}
    if not missing:
        return None
    command = f"kubeproof adapters {' '.join(missing.values())}"
    return f"skipped, and not counted: {', '.join(missing)} (`{command}` builds the nodes)"


def recall_or_run(group: object, pending: Iterable[Result]) -> Iterator[Result]:
    """Yield the kept results of a group, or else the pending ones. These are kept if all hold, so a failure is always fresh."""
    entry = Entry[_StoredGroup](("verify", group), _StoredGroup, PARTS)
    if kept := entry.recall():
        for result, fields in kept.value:
            yield replace(result, seconds=0.0, details=read_details(result.kind, fields | {"kept": kept.time}))
        return
    results = []
    for result in pending:
        results.append(result)
        yield result
    if all(results):
        entry.keep([(replace(result, details=Details()), dict(result.details)) for result in results])


@dataclass(frozen=True, slots=True)
class Groups:
    """Runs groups of checks on workers. With a `selection`, whose searches are all small, it omits the checks of other names."""

    limits: Callable[[], Limits]
    executor: Executor | None
    selection: frozenset[str] | None = None

    def run(self, kind: str, group: Checks) -> Iterator[Result]:
        """Yield the result of each check. A group without any is invalid, as its files are missing."""
        names = [name for name in group if self.selection is None or name in self.selection]
        if not names:
            yield Result(kind, kind, Verdict.INVALID, message="no shipped input was found: install kubeproof again")
            return
        yield from map(self._start(kind, group, names), names)

    def replay(self, group: Checks) -> Iterator[Result]:
        """Replay recordings on the reference. A component has one result, unless some fail: then each of those has one."""
        # A check that has crashed has its own name in place of the path. Both end with the component and the file.
        for _, replayed in groupby(self.run("check", group), lambda result: Path(result.subject).parent.name):
            results = [*replayed]
            if not all(results):
                yield from [result for result in results if not result]
                continue
            message = f"the reference agrees with {format_count(len(results), 'trace')}"
            details = CheckDetails(recordings=len(results), recorded_files=[result.subject for result in results])
            yield _sum_up(str(Path(results[0].subject).parent), results, details, message)

    def explore_all(self) -> Iterator[Result]:
        """Explore every quick scenario that an interrupted run has not finished."""
        group = checks.list_explorations(guards=read_sought_guards())
        unfinished = UnfinishedResults("verify")
        explored = self._start("exploration", group, unfinished.list_remaining(group))
        for name in group:
            yield unfinished.recall_or_check(name, partial(explored, name))
        unfinished.end()

    def simulate(self) -> Iterator[Result]:
        """Simulate clusters of Raft, which have one result, and then whole systems."""
        yield self._simulate_raft()
        yield from self.run("simulation", checks.list_system_simulations())

    def _simulate_raft(self) -> Result:
        results = []
        for result in self.run("simulation", checks.list_raft_simulations()):
            if not result:
                return result
            results.append(result)
        events = sum(result.get_details(SimulationDetails).events or 0 for result in results)
        return _sum_up("raft, varied", results, SimulationDetails(seeds=len(results), events=events))

    def _start(self, kind: str, group: Checks, names: Sequence[str]) -> Ahead:
        """Each check is a job, so an exception in impl/ names the check that has met it, and hides no other."""

        def run_check(name: str, limits: Limits) -> Result:
            with nullcontext() if self.selection is None else postpone_machine_code():
                return Job(kind, name, lambda _, its_limits: group[name](its_limits)).run(limits)

        return Ahead(kind, run_check, names, self.limits, self.executor)


def _add_action_coverage(explorations: Iterable[Result]) -> Iterator[Result]:
    results = []
    for result in explorations:
        results.append(result)
        yield result
    yield check_action_coverage(results)


def _sum_up(subject: str, results: Sequence[Result], details: Details, message: str = "") -> Result:
    """Return one result for several, in which a property is checked if any of them has checked it."""
    account = Account()
    for result in results:
        account.extend(restore_account(result))
    account.outside = {name: why for name, why in account.outside.items() if name not in account.checked}
    seconds = sum(result.seconds for result in results)
    return decide(account).make_result(subject, results[0].kind, details, message=message, seconds=seconds)
