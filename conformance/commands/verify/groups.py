"""The groups in which `kubeproof verify --shipped` reports its checks, and how a group sums up its results."""

import shutil
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.changes import has_expected_outcome
from kubeproof.conformance.commands.verify.claims import RAFT_SEEDS
from kubeproof.conformance.commands.verify.components import list_designs
from kubeproof.conformance.commands.verify.designs import prove_shipped
from kubeproof.conformance.commands.verify.guards import read_sought_guards
from kubeproof.conformance.commands.verify.parts import Part
from kubeproof.conformance.commands.verify.proofs import prove_specifications
from kubeproof.conformance.commands.verify.recorded_runs import check_recorded_runs
from kubeproof.conformance.commands.verify.running import Check
from kubeproof.conformance.explore.compiled.compiling import postpone_machine_code
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import restore_account
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.scenarios.actions import check_action_coverage
from kubeproof.conformance.scenarios.findings import UNVIOLATED
from kubeproof.conformance.workers.executor import Executor

NODE_SCENARIOS = ("hashicorp-raft-restart", "tikv-raft-restart")
"""Small scenarios of the nodes that need a compiler. They are explored where these are built."""


class Group(NamedTuple):
    """Some checks that have one line of progress."""

    title: str
    checks: Mapping[str, Check]
    sum_up: Callable[[Iterable[Result]], Iterable[Result]] = iter
    runs_reference: bool = False
    """Whether its results count for the properties of claims.tsv."""


def list_proof_groups(parts: Sequence[Part], executor: Callable[[], Executor], *, is_quick: bool) -> Iterator[Group]:
    """Yield the groups that prove the specifications and the designs of some parts."""

    def prove(limits: Limits) -> list[Result]:
        return [*prove_specifications(limits, executor(), parts, is_quick=is_quick)]

    # The specifications share most of their obligations, so they are one check.
    yield Group("proofs", {name_proofs(parts): Check("proof", prove)})
    if designs := list_designs(parts):
        yield Group("proofs of designs", {f"prove/{name}": Check("proof", partial(prove_shipped, name)) for name in designs})


def name_proofs(parts: Sequence[Part]) -> str:
    """Return the name of the check that proves the specifications of some parts."""
    return f"proofs of {', '.join(part.id for part in parts)}"


def make_raft_trace_group() -> Group:
    """Return the group of the simulated Runs in traces/."""
    check = Check("check", lambda limits: [*check_recorded_runs(PACKAGE / "traces", limits.restart)])
    return Group("traces of Raft", {"traces": check})


def list_check_groups(selection: Collection[str], *, is_quick: bool, is_whole: bool) -> Iterator[Group]:
    """Yield the groups of the selected checks of checks.py. Only a job that `is_whole` must take each action."""

    def select(kind: str, offered: checks.Checks) -> dict[str, Check]:
        if not offered:
            return {kind: Check(kind, partial(_report_missing, kind))}
        return adapt(kind, {name: offered[name] for name in offered if name in selection}, are_searches_small=is_quick)

    guards = read_sought_guards()
    explorations = select("exploration", checks.list_explorations(guards=guards) | checks.list_faultless_runs(guards))
    groups = (
        Group("interaction files", select("interaction", checks.list_interactions())),
        Group("traces of real components", select("check", checks.list_replays()), sum_up_replays),
        Group("traces of specifications", select("check", checks.list_validations(is_quick=is_quick))),
        Group("explorations", explorations, _add_action_coverage if is_whole else iter, runs_reference=True),
        Group("nodes of other libraries", select("exploration", checks.list_explorations(NODE_SCENARIOS))),
        Group("explorations of designs", select("exploration", checks.list_design_explorations()), runs_reference=True),
        Group("simulations of Raft", select("simulation", checks.list_raft_simulations()), sum_up_seeds, runs_reference=True),
        Group("simulations of whole systems", select("simulation", checks.list_system_simulations()), runs_reference=True),
    )
    return (group for group in groups if group.checks)


def adapt(kind: str, offered: checks.Checks, *, are_searches_small: bool = False) -> dict[str, Check]:
    """Return checks of checks.py for a group. Even if the searches are small, those that are large ask for machine code."""

    def run(check: Callable[[Limits], Result], limits: Limits) -> list[Result]:
        with postpone_machine_code() if are_searches_small else nullcontext():
            return [check(limits)]

    return {name: Check(kind, partial(run, check)) for name, check in offered.items()}


def _report_missing(kind: str, _limits: Limits) -> list[Result]:
    return [Result(kind, kind, Verdict.INVALID, message="no shipped input was found: install kubeproof again")]


def sum_up_replays(replays: Iterable[Result]) -> Iterator[Result]:
    """Yield one result for each component, unless some of its recordings fail: then each of those has one."""
    # A check that has crashed has its own name in place of the path. Both end with the component and the file.
    for _, replayed in groupby(replays, lambda result: Path(result.subject).parent.name):
        results = [*replayed]
        if not all(results):
            yield from [result for result in results if not result]
            continue
        message = f"the reference agrees with {format_count(len(results), 'trace')}"
        details = CheckDetails(recordings=len(results), recorded_files=[result.subject for result in results])
        yield _merge(str(Path(results[0].subject).parent), results, details, message)


def sum_up_seeds(seeds: Iterable[Result]) -> Iterator[Result]:
    """Yield one result for the simulations of Raft. A seed that only gives another Run must not hide a later violation."""
    results = [*seeds]
    if unexpected := [result for result in results if not has_expected_outcome(result)]:
        yield unexpected[0]
        return
    events = sum(result.get_details(SimulationDetails).events or 0 for result in results)
    details = SimulationDetails(seeds=len(results), events=events)
    if changed := [result for result in results if not result]:
        details.run, *other_runs = (result.get_details(SimulationDetails).run for result in changed)
        for run in other_runs:
            shutil.rmtree(Path(str(run)).parent)
        message = f"{UNVIOLATED}, but the Run has changed for {format_count(len(changed), 'seed')}"
        yield replace(changed[0], subject=RAFT_SEEDS, message=message, details=details)
        return
    yield _merge(RAFT_SEEDS, results, details)


def _add_action_coverage(explorations: Iterable[Result]) -> list[Result]:
    results = [*explorations]
    return [*results, check_action_coverage(results)]


def _merge(subject: str, results: Sequence[Result], details: CheckDetails | SimulationDetails, message: str = "") -> Result:
    """Return one result for several, in which a property is checked if any of them has checked it."""
    account = Account()
    for result in results:
        account.extend(restore_account(result))
    account.outside = {name: why for name, why in account.outside.items() if name not in account.checked}
    details.kept = min(map(get_kept_time, results)) or UNSET
    seconds = sum(result.seconds for result in results)
    return decide(account).make_result(subject, results[0].kind, details, message=message, seconds=seconds)
