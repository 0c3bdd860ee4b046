"""Plants each mistake of a table, and tells whether the full job's sweeps find it, and whether random seeds do in the same time.

    python -m benchmarks.mutants.sweeps TABLE

The table has tabs and the columns file, line, old and new. A model that had not read the checks wrote failover.tsv, whose
mistakes each need a failover. Only a violation counts, and no crash or hazard. The seeds are those of `kubeproof simulate
cluster` with all faults, from 1 on. They get the processor time that the sweeps take without a mistake, and each side stops at
its first violation.
"""

import argparse
import os
from collections.abc import Callable, Iterator
from functools import partial
from itertools import count, cycle
from pathlib import Path

from benchmarks.mutants.main_job import Report, run_in_fork
from benchmarks.mutants.mutations import Mutation, import_mutated, listed
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict

NODES = 3
WORKLOADS = (("rivals",), ("scripts",), ())
"""The seeds take these in turn."""
SLOWER = 10
"""A mistake can make a run endless, so a side is given up when the clock shows so many times its processor time."""

Runs = Iterator[tuple[str, Callable[[Limits], tuple[Verdict, str | None]]]]
"""The name of each run, and what returns its verdict with the violated property."""


def read_processor_time() -> float:
    """Return the seconds of this process and of its children that have exited."""
    return sum(os.times()[:4])


def list_sweeps() -> Runs:
    """Yield the sweeps of the full job."""
    from kubeproof.conformance.commands.verify.checks import list_explorations

    explorations = list_explorations()

    def sweep(name: str, limits: Limits) -> tuple[Verdict, str | None]:
        result = explorations[name](limits)
        return result.verdict, result.property

    for name in explorations:
        if name.startswith("explore/sweep/"):
            yield name.rpartition("/")[2], partial(sweep, name)


def list_seeds() -> Runs:
    """Yield simulations without end."""
    from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan, make_cluster_plan
    from kubeproof.conformance.systems.kubernetes.simulation.simulate import run_into

    def simulate(plan: Plan, limits: Limits) -> tuple[Verdict, str | None]:
        outcome = run_into(plan, limits, None)
        return outcome.verdict, outcome.property

    for seed, workload in zip(count(1), cycle(WORKLOADS)):
        yield f"seed {seed}", partial(simulate, make_cluster_plan(nodes=NODES, seed=seed, faults=["all"], workload=workload))


def try_runs(mutation: Mutation | None, list_runs: Callable[[], Runs], seconds: float | None, limit_s: float | None) -> Report:
    """Return the first violation. No run starts after `seconds`. This process must not have imported the mutated module."""
    if mutation:
        import_mutated(mutation)
    limits = Limits(limit_s)
    remarks = []
    for name, run in list_runs():
        try:
            verdict, violated = run(limits)
        except Exception as error:
            remarks.append(f"{name}: {type(error).__name__}")
        else:
            if verdict is Verdict.VIOLATED:
                return Report(name, violated or "")
            if verdict is not Verdict.HOLDS:
                remarks.append(f"{name}: {verdict}")
        if limits.is_reached() or (seconds is not None and read_processor_time() > seconds):
            break
    return Report(remarks=tuple(remarks))


def measure(work: Callable[[], Report]) -> tuple[Report, float]:
    """Return the report of some work in a fork, and its processor time."""
    started = read_processor_time()
    return run_in_fork(work), read_processor_time() - started


def format_report(report: Report, seconds: float) -> str:
    """Say what was found after how much processor time."""
    if report.check:
        return f"violated after {seconds:.0f} s ({report.check}: {report.violated})"
    return f"missed in {seconds:.0f} s ({'; '.join(report.remarks[:3]) or 'all runs pass'})"


def main() -> None:
    """Print both reports for each mistake, and the scores."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.sweeps", description=__doc__)
    parser.add_argument("table", type=Path)
    parser.add_argument("--seconds", type=float, help="the processor time of the sweeps without a mistake, if it is known")
    options = parser.parse_args()
    mutations = listed(options.table)
    seconds = options.seconds
    if seconds is None:
        clean, seconds = measure(partial(try_runs, None, list_sweeps, None, None))
        if clean.check or clean.remarks:
            raise SystemExit(f"the sweeps fail without a mistake: {format_report(clean, seconds)}")
        print(f"without a mistake, the sweeps take {seconds:.0f} s", flush=True)
    found = []
    for mutation in mutations:
        swept = measure(partial(try_runs, mutation, list_sweeps, None, SLOWER * seconds))
        seeded = measure(partial(try_runs, mutation, list_seeds, seconds, SLOWER * seconds))
        found.append((bool(swept[0].check), bool(seeded[0].check)))
        print(f"{mutation}\n    sweeps: {format_report(*swept)}\n    seeds:  {format_report(*seeded)}", flush=True)
    both, only_sweeps, only_seeds = (found.count(pair) for pair in ((True, True), (True, False), (False, True)))
    print(f"of {len(found)} mistakes, the sweeps report {both + only_sweeps} and the seeds {both + only_seeds}")
    print(f"only the sweeps report {only_sweeps}, and only the seeds {only_seeds}")


if __name__ == "__main__":
    main()
