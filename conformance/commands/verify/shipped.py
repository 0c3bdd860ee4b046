"""`kubeproof verify` for kubeproof itself: runs the evidence that ships with it, in groups.

That is the proofs of the specifications (proofs.py, designs.py), and the checks of checks.py. `--quick` and `--part` run those
that selection.py chooses. A group that holds is kept in the cache until a file of kubeproof changes. job.py covers
`verify` in a user's repository.
"""

import shutil
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby
from pathlib import Path
from textwrap import wrap

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.changes import has_expected_outcome
from kubeproof.conformance.commands.verify.checks import Checks
from kubeproof.conformance.commands.verify.claims import RAFT_SEEDS, SUBJECT, get_subject, read_claims, report_properties
from kubeproof.conformance.commands.verify.components import list_designs
from kubeproof.conformance.commands.verify.designs import prove_shipped
from kubeproof.conformance.commands.verify.guards import read_sought_guards
from kubeproof.conformance.commands.verify.parts import PARTS, Part, name_parts
from kubeproof.conformance.commands.verify.proofs import prove_specifications
from kubeproof.conformance.commands.verify.recorded_runs import check_recorded_runs
from kubeproof.conformance.commands.verify.selection import list_full_checks, read_selection
from kubeproof.conformance.commands.verify.totals import SCOPE_WIDTH
from kubeproof.conformance.explore.compiled.compiling import is_large, postpone_machine_code
from kubeproof.conformance.run.disk import unfinished
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.disk.unfinished import PACKAGE, UnfinishedResults
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.kinds import read_details
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import restore_account
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.scenarios.actions import check_action_coverage
from kubeproof.conformance.scenarios.ahead import Ahead
from kubeproof.conformance.scenarios.findings import UNVIOLATED
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.scenarios.track_record import find_skip_reason
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.processes import make_local_executor

NODE_SCENARIOS = ("hashicorp-raft-restart", "tikv-raft-restart")
"""Small scenarios of the nodes that need a compiler. They are explored where these are built."""
_StoredGroup = list[tuple[Result, dict[str, object]]]
"""Results, each apart from its details, whose type is known only after its kind was read."""


def run_groups(
    limits: Callable[[], Limits],
    executor: Executor | None = None,
    *,
    jobs: int | None = None,
    is_quick: bool = False,
    parts: Sequence[Part] = PARTS,
) -> Iterator[tuple[str, Iterable[Result]]]:
    """Yield the name and the results of each group.

    A check runs when the iterator reaches it, within the limits at that time. Without an executor, `jobs` local processes share
    the work. After an interruption, the next run resumes with the proofs and explorations that were not finished.
    """
    if executor is None and jobs:
        executor = make_local_executor(jobs)
    selection = _select(parts, is_quick=is_quick)
    groups = Groups(limits, executor, selection, are_searches_small=is_quick)
    runs: list[Result] = []

    def keep(name: str, results: Iterable[Result]) -> Iterator[Result]:
        return recall_or_run((name, is_quick, [part.id for part in parts]), results)

    def note(results: Iterable[Result]) -> Iterator[Result]:
        for result in results:
            runs.append(result)
            yield result

    def select(name: str, group: Checks, results: Iterable[Result]) -> Iterator[tuple[str, Iterable[Result]]]:
        if selection is None or selection & group.keys():
            yield name, keep(name, results)

    with throttle_collector():
        if not is_quick and any("raft" in part.specifications for part in parts):
            yield "traces of Raft", keep("traces of Raft", check_recorded_runs(PACKAGE / "traces", limits))
        yield "proofs", prove_specifications(limits, executor, parts, is_quick=is_quick)
        if designs := list_designs(parts):
            proofs = (result for name in designs for result in prove_shipped(name, limits()))
            yield "proofs of designs", keep("proofs of designs", proofs)
        interactions = checks.list_interactions()
        yield from select("interaction files", interactions, groups.run("interaction", interactions))
        replays = checks.list_replays()
        yield from select("traces of real components", replays, groups.replay(replays))
        validations = checks.list_validations(is_quick=is_quick)
        yield from select("traces of specifications", validations, groups.run("check", validations))
        if selection is None:
            yield "explorations", _add_action_coverage(note(keep("explorations", groups.explore_all())))
            # These are not kept: they depend on programs outside kubeproof.
            if nodes := [name for name in NODE_SCENARIOS if find_skip_reason(load(name)) is None]:
                yield "nodes of other libraries", groups.run("exploration", checks.list_explorations(nodes))
        else:
            yield "explorations", note(keep("explorations", groups.explore_selected()))
        if designs:
            searches = groups.run("exploration", checks.list_design_explorations())
            yield "explorations of designs", note(keep("explorations of designs", searches))
        if selection is None or any(name.startswith("simulate/") for name in selection):
            yield "simulations", note(keep("simulations", groups.simulate()))
        if runs and all(map(has_expected_outcome, runs)):  # Otherwise the failures say what is missing.
            yield SUBJECT, [report_properties(read_claims(), runs, [part for part in PARTS if part not in parts])]


def _select(parts: Sequence[Part], *, is_quick: bool) -> frozenset[str] | None:
    """Return the names of the checks to run; None for all."""
    if is_quick:
        return read_selection(parts=parts)
    return None if len(parts) == len(PARTS) else frozenset[str]().union(*map(list_full_checks, parts))


def describe_skipped(*, is_quick: bool = False, parts: Sequence[Part] = PARTS) -> str | None:
    """Say in a few lines what is not checked; None if all is."""
    if (selection := _select(parts, is_quick=is_quick)) is not None:
        # A run without faults is a part of an exploration, and no further check of the full job.
        total = len(checks.list_all().keys() - checks.list_faultless_runs().keys())
        omitted = total - len(selection - checks.list_faultless_runs().keys())
        line = f"not run: {omitted} of the full job's {total} checks besides proofs"
        if is_quick:
            line += ", and its search for vacuous proofs"
        if others := ", ".join(name_parts([part for part in PARTS if part not in parts])):
            return "\n".join([*wrap(f"not run: the parts {others}", SCOPE_WIDTH, break_on_hyphens=False), line])
        return line
    missing = {name: str(scenario.node) for name in NODE_SCENARIOS if find_skip_reason(scenario := load(name))}
    if not missing:
        return None
    command = f"kubeproof adapters {' '.join(missing.values())}"
    return f"skipped, and not counted: {', '.join(missing)} (`{command}` builds the nodes)"


def recall_or_run(group: object, pending: Iterable[Result]) -> Iterator[Result]:
    """Yield the kept results of a group, or else the pending ones. These are kept if all hold, so a failure is always fresh."""
    entry = Entry[_StoredGroup](("verify", group), _StoredGroup, unfinished.PARTS)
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
    """Runs groups of checks on workers. With a `selection`, it omits the checks of other names."""

    limits: Callable[[], Limits]
    executor: Executor | None
    selection: frozenset[str] | None = None
    are_searches_small: bool = False
    """Whether all are, except those that ask for machine code themselves."""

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
        interrupted = UnfinishedResults("verify")
        explored = self._start("exploration", group, interrupted.list_remaining(group))
        for name in group:
            yield interrupted.recall_or_check(name, partial(explored, name))
        interrupted.end()

    def explore_selected(self) -> Iterator[Result]:
        """Explore the selected scenarios, with or without their faults."""
        guards = read_sought_guards()
        group = checks.list_explorations(guards=guards) | checks.list_faultless_runs(guards)
        explored = checks.list_explorations().keys() & (self.selection or ())
        if any(is_large(checks.load_smallest(get_subject(name)).get_pinned_count() or 0) for name in explored):
            checks.load_search()  # Otherwise each worker would compile it.
        yield from self.run("exploration", group)

    def simulate(self) -> Iterator[Result]:
        """Simulate clusters of Raft, which have one result, and then whole systems."""
        if self._has_any(checks.list_raft_simulations()):
            yield self._simulate_raft()
        if self._has_any(systems := checks.list_system_simulations()):
            yield from self.run("simulation", systems)

    def _has_any(self, group: Checks) -> bool:
        return self.selection is None or not self.selection.isdisjoint(group)

    def _simulate_raft(self) -> Result:
        """A seed that only gives another Run must not hide the violation of a later one."""
        results = []
        for result in self.run("simulation", checks.list_raft_simulations()):
            if not has_expected_outcome(result):
                return result
            results.append(result)
        events = sum(result.get_details(SimulationDetails).events or 0 for result in results)
        details = SimulationDetails(seeds=len(results), events=events)
        if changed := [result for result in results if not result]:
            details.run, *other_runs = (result.get_details(SimulationDetails).run for result in changed)
            for run in other_runs:
                shutil.rmtree(Path(str(run)).parent)
            seeds = format_count(len(changed), "seed")
            message = f"{UNVIOLATED}, but the Run has changed for {seeds}"
            return replace(changed[0], subject=RAFT_SEEDS, message=message, details=details)
        return _sum_up(RAFT_SEEDS, results, details)

    def _start(self, kind: str, group: Checks, names: Sequence[str]) -> Ahead:
        """Each check is a job, so an exception in impl/ names the check that has met it, and hides no other."""

        def run_check(name: str, limits: Limits) -> Result:
            with postpone_machine_code() if self.are_searches_small else nullcontext():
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
