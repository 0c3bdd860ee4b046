"""`kubeproof verify` for kubeproof itself: runs all the evidence that ships with it.

That is the proofs of the specifications and their real traces, the traces of Raft and of real components, the interaction tests
of Raft, the quick scenarios, and a set of simulations. Each part gives one result, which holds if its outcome is the expected
one: a scenario that must find a violation holds when it finds it. job.py covers `verify` in a user's repository.
"""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from hashlib import sha256
from itertools import groupby
from pathlib import Path
from typing import Any

import msgspec

from kubeproof.conformance.catalogue import load_simulation
from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.coverage.checking import check_coverage
from kubeproof.conformance.check.coverage.claims import list_recorded
from kubeproof.conformance.nodes.recorded_steps import replay_steps
from kubeproof.conformance.proofs import work
from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.run.collector import throttle_collector
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.properties import AS_EXPECTED, restore_account
from kubeproof.conformance.run.unfinished import UnfinishedResults
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios.actions import check_action_coverage
from kubeproof.conformance.scenarios.ahead import Ahead
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import list_shipped, load
from kubeproof.conformance.scenarios.track_record import find_skip_reason
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count
from kubeproof.conformance.systems.raft.interaction import run_file
from kubeproof.conformance.systems.raft.simulation import simulate_varied
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.models.catalogue import NAMES

PACKAGE = Path(__file__).parents[3]
REAL = PACKAGE / "traces/real"
"""It has a folder of recordings for each real component."""
NODE_SCENARIOS = ("hashicorp-raft-restart", "tikv-raft-restart")
"""Small scenarios of the nodes that need a compiler. They are explored where these are built."""
FENCED: dict[str, Any] = {"nodes": 5, "release": "mixed"}
"""The mix fences its leaders, so any write of a former one reveals a mistake."""
SIMULATED: dict[str, tuple[str, dict[str, Any]]] = {
    "cluster, all faults": ("cluster", FENCED | {"faults": ["all"]}),
    "cluster, stale caches": (
        "cluster",
        FENCED | {"faults": ["restart", "late_server", "late_events"], "workload": ["agents", "tuned", "ownership"]},
    ),
    "cluster, concurrent clients": (
        "cluster",
        FENCED | {"faults": ["partition", "pause", "slow_disk"], "workload": ["scripts", "quotas"]},
    ),
    "etcd, all faults": ("etcd", {"faults": ["all"]}),
    "etcd, five members": ("etcd", {"nodes": 5, "seed": 2, "faults": ["all", "leader_pause"]}),
}
"""Simulations of whole systems by name, each with its subject and options."""
SEEDS = 200
QUICK_SEEDS = 20
QUICK_SIMULATED = ("etcd, all faults",)
QUICK_SCENARIOS = ("etcd-crash", "election-failover", "cluster-binding", "failover")
QUICK_TRACES = 2
"""`--quick` replays this many traces of each real component, and checks as many recordings and edits of a specification."""
QUICK_COVERED = ("election", "mvcc", "api", "job")


class RecordedRun(msgspec.Struct, forbid_unknown_fields=True):
    """The row of a recorded Run in traces/manifest.json."""

    file: str
    source: str
    sha256: str
    events: int
    verdict: Verdict
    property: str | None
    line: int | None


def run_groups(
    limits: Callable[[], Limits], executor: Executor | None = None, *, jobs: int | None = None, is_quick: bool = False
) -> Iterator[tuple[str, Iterable[Result]]]:
    """Yield the name and the results of each group of parts.

    Each part is checked when the iterator reaches it, within the limits at that time. Without an executor, `jobs` local
    processes share the work.

    After an interruption, the next run resumes with the proofs and explorations that were not finished.
    """
    if executor is None and jobs:
        executor = make_local_executor(jobs)
    with throttle_collector():
        yield "traces of Raft", check_recorded_runs(PACKAGE / "traces", limits)
        yield "proofs", prove_specifications(limits, executor)
        yield "interaction files", run_interaction_scenarios(PACKAGE / "conformance/systems/raft/interaction/testdata", limits)
        per_component = QUICK_TRACES if is_quick else None
        yield "traces of real components", replay_real_traces(REAL, limits, executor, per_component)
        yield "traces of specifications", check_specifications_on_traces(limits, executor, is_quick=is_quick)
        if is_quick:
            yield "explorations", explore_scenarios(QUICK_SCENARIOS, limits, executor)
            yield "simulations", run_simulations(QUICK_SEEDS, QUICK_SIMULATED, limits, executor)
            return
        yield "explorations", explore_quick_scenarios(limits, executor)
        if nodes := [name for name in NODE_SCENARIOS if find_skip_reason(load(name)) is None]:
            yield "nodes of other libraries", explore_scenarios(nodes, limits, executor)
        yield "simulations", run_simulations(SEEDS, [*SIMULATED], limits, executor)


def describe_skipped(*, is_quick: bool = False) -> str | None:
    """Say in one line which parts are not checked; None if there are none."""
    if is_quick:
        return f"--quick explores {len(QUICK_SCENARIOS)} of {len(list_shipped())} scenarios, and samples traces and simulations"
    missing = {name: str(scenario.node) for name in NODE_SCENARIOS if find_skip_reason(scenario := load(name))}
    if not missing:
        return None
    command = f"kubeproof adapters {' '.join(missing.values())}"
    return f"skipped, and not counted: {', '.join(missing)} (`{command}` builds the nodes)"


def check_recorded_runs(folder: Path, limits: Callable[[], Limits]) -> Iterator[Result]:
    """Check each Run of the folder against its row in manifest.json: digest, number of events, verdict, property and line."""
    manifest = msgspec.json.decode((folder / "manifest.json").read_bytes(), type=list[RecordedRun])
    if not manifest:
        yield Result("traces", "check", Verdict.INVALID, message="no recorded runs were found")
    listed = {row.file for row in manifest}
    present = {item.name for item in folder.iterdir() if ".ndjson" in item.name}
    for name in sorted(listed ^ present):
        yield Result(f"traces/{name}", "check", Verdict.INVALID, message="manifest.json and the folder disagree about this file")
    for row in manifest:
        if row.file in present:
            yield _check_recorded_run(row, folder / row.file, limits())


def _check_recorded_run(row: RecordedRun, path: Path, limits: Limits) -> Result:
    started = time.perf_counter()
    result = check_file(str(path), None, limits)
    details = result.get_details(CheckDetails)
    facts: dict[str, tuple[object, object]] = {
        "sha256": (row.sha256, sha256(path.read_bytes()).hexdigest()),
        "events": (row.events, details.events),
        "verdict": (row.verdict, result.verdict),
        "property": (row.property, result.property),
        "line": (row.line, details.line),
    }
    if result.verdict is Verdict.UNKNOWN:
        return replace(result, subject=f"traces/{row.file}")
    wrong = [f"{name}: expected {expected}, got {got}" for name, (expected, got) in facts.items() if expected != got]
    decision = decide(Account([AS_EXPECTED], [Finding(AS_EXPECTED, difference) for difference in wrong]))
    message = "; ".join(wrong) or f"{row.verdict} as recorded" + (f" ({row.property}, line {row.line})" if row.property else "")
    seconds = time.perf_counter() - started
    summary = CheckDetails(events=details.events, properties=details.properties, not_judged=details.not_judged)
    return decision.make_summary(f"traces/{row.file}", "check", summary, message=message, seconds=seconds)


def list_real_traces(folder: Path, per_component: int | None = None) -> list[Path]:
    """Return the traces of all real components, or the first few of each."""
    return [path for component in sorted(folder.glob("*")) for path in sorted(component.glob("*.gz"))[:per_component]]


def replay_real_traces(
    folder: Path, limits: Callable[[], Limits], executor: Executor | None, per_component: int | None = None
) -> Iterator[Result]:
    """Replay the recordings of each real component on the reference. A component has one result, and each failure another."""
    paths = list_real_traces(folder, per_component)
    if not paths:
        yield Result("traces/real", "check", Verdict.INVALID, message="no traces of real components were found")
        return
    # A worker gets the path within the package, which may be installed elsewhere on its machine.
    names = [str(path.relative_to(PACKAGE) if path.is_relative_to(PACKAGE) else path) for path in paths]
    replayed = Ahead("check", _replay_by_name, names, limits, executor)
    for component, its_names in groupby(names, lambda name: Path(name).parent):
        results = [*map(replayed, its_names)]
        failures = [result for result in results if result.verdict is not Verdict.HOLDS]
        message = f"the reference agrees with {format_count(len(results), 'trace')}"
        seconds = sum(result.seconds for result in results)
        details = CheckDetails(recordings=len(results))
        merged = decide(_merge_accounts(results)).make_result(str(component), "check", details, message=message, seconds=seconds)
        yield from failures or [merged]


def _replay_by_name(name: str, limits: Limits) -> Result:
    return replace(replay_recording(PACKAGE / name, limits), subject=name)


def replay_recording(path: Path, limits: Limits) -> Result:
    """Replay a recording of a real component on the reference."""
    return replay_steps(path, limits) if path.parent.name == "raft" else check_file(str(path), None, limits)


def check_specifications_on_traces(
    limits: Callable[[], Limits], executor: Executor | None, *, is_quick: bool
) -> Iterator[Result]:
    """Check that real traces cover the actions and guards that traces/specifications/ claims. Each specification has a result."""
    names = [name for name in list_recorded() if not is_quick or name in QUICK_COVERED]
    check = partial(check_coverage, sample=QUICK_TRACES if is_quick else None)
    yield from map(Ahead("check", check, names, limits, executor), names)


def run_interaction_scenarios(folder: Path, limits: Callable[[], Limits]) -> Iterator[Result]:
    """Run our scenarios in etcd-io/raft's datadriven format on the reference."""
    scenarios = sorted(folder.glob("*.txt"))
    if not scenarios:
        yield Result("scenarios", "interaction", Verdict.INVALID, message="no interaction scenarios were found")
    for scenario in scenarios:
        yield replace(run_file(str(scenario), limits()), subject=f"scenarios/{scenario.name}")


def prove_specifications(limits: Callable[[], Limits], executor: Executor | None) -> Iterator[Result]:
    """Prove every promised property of every specification with hints, and check that the specifications are not vacuous.

    This runs before any exploration: worker processes are forked from this process, which has no other threads yet.
    """
    how = work.ProofOptions(executor or make_local_executor(available_processors()), load_hints(NAMES), resumes=True)
    yield from prove(NAMES, None, how, limits())


def explore_scenarios(names: Sequence[str], limits: Callable[[], Limits], executor: Executor | None) -> Iterator[Result]:
    """Explore some shipped scenarios."""
    yield from map(Ahead("exploration", _verify_scenario, names, limits, executor), names)


def explore_quick_scenarios(limits: Callable[[], Limits], executor: Executor | None) -> Iterator[Result]:
    """Explore every quick scenario. A result holds if the outcome and the number of states are the expected ones."""
    if not list_shipped():
        yield Result("scenarios", "exploration", Verdict.INVALID, message="no exploration scenarios were found")
    unfinished = UnfinishedResults("verify")
    names = [path.stem for path in list_shipped()]
    explored = Ahead("exploration", _verify_scenario, unfinished.list_remaining(names), limits, executor)
    results = []
    for name in names:
        results.append(unfinished.recall_or_check(name, partial(explored, name)))
        yield results[-1]
    unfinished.end()
    yield check_action_coverage(results)


def explore_smallest(name: str, limits: Limits) -> Result:
    """Explore a shipped scenario at its smallest pinned size, and check the specifications that it refines."""
    scenario = load(name).shrink_to_smallest()
    return explore_scenario(name, scenario, limits, How(refines=tuple(scenario.refines)))


def _verify_scenario(name: str, limits: Limits) -> Result:
    result = explore_smallest(name, limits)
    if result.verdict is Verdict.UNKNOWN:
        return result
    details = result.get_details(ExplorationDetails)
    account = Account([AS_EXPECTED], gaps=[gap for gap in result.gaps if gap.kind in (GapKind.LIMIT, GapKind.FAILED_WORK)])
    if not (details.as_expected or account.gaps):
        account.findings.append(Finding(AS_EXPECTED, f"expected otherwise: {result.message}"))
    elif details.counterexample:
        shutil.rmtree(Path(details.counterexample).parent)  # the counterexample is expected, so it is not kept
    decision = decide(account)
    message = decision.explain() or f"{result.verdict} as expected"
    summary = ExplorationDetails(
        distinct=details.distinct,
        generated=details.generated,
        refines=details.refines,
        bounds=details.bounds,
        release=details.release,
        properties=details.properties,
        not_judged=details.not_judged,
    )
    return decision.make_summary(result.subject, "exploration", summary, message=message, seconds=result.seconds)


def run_simulations(
    seeds: int, systems: Sequence[str], limits: Callable[[], Limits], executor: Executor | None
) -> Iterator[Result]:
    """Simulate clusters of Raft, and then some systems of SIMULATED."""
    yield simulate_seeds(seeds, limits, executor)
    yield from map(Ahead("simulation", simulate_system, systems, limits, executor), systems)


def simulate_seeds(seeds: int, limits: Callable[[], Limits], executor: Executor | None) -> Result:
    """Simulate clusters of varied size, options and faults, checked while they run. The first violation is the result."""
    started = time.perf_counter()
    numbers = [str(seed) for seed in range(1, seeds + 1)]
    simulated = Ahead("simulation", lambda seed, its_limits: simulate_varied(int(seed), its_limits), numbers, limits, executor)
    results = []
    for result in map(simulated, numbers):
        if result.verdict is not Verdict.HOLDS:
            return result
        results.append(result)
    events = sum(result.get_details(SimulationDetails).events or 0 for result in results)
    details = SimulationDetails(seeds=seeds, events=events)
    return decide(_merge_accounts(results)).make_result(
        "raft, varied", "simulation", details, seconds=time.perf_counter() - started
    )


def simulate_system(name: str, limits: Limits) -> Result:
    """Run one of SIMULATED."""
    subject, options = SIMULATED[name]
    result: Result = load_simulation(subject).simulate(subject, **options, limits=limits)
    return replace(result, subject=name)


def _merge_accounts(results: Sequence[Result]) -> Account:
    """Return one account of these results, in which a property is checked if any of them has checked it."""
    account = Account()
    for result in results:
        account.extend(restore_account(result))
    account.outside = {name: why for name, why in account.outside.items() if name not in account.checked}
    return account
