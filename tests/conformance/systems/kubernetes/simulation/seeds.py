"""Finds seeds that reproduce documented bugs in simulated control planes.

`python -m tests.conformance.systems.kubernetes.simulation.seeds LAST BUG FAULTS [WORKLOAD [MASTERS]]` prints the row for
conformance/systems/kubernetes/simulation/bugs.py with the first seed up to LAST.
"""

import sys

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.replay.simulation import Outcome
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.bugs import NODES, BugReproduction
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan
from kubeproof.conformance.systems.kubernetes.simulation.simulate import FAULTS_S, run_into


def run(row: BugReproduction, *, has_bug: bool = True, faults_s: int = FAULTS_S) -> Outcome:
    """Simulate the cluster of a row, with its bug or without."""
    faults, workload = ([name for name in names.split(",") if name] for names in (row.faults, row.workload))
    bugs = [row.bug] if has_bug else []
    plan = make_cluster_plan(row.masters, NODES, row.seed, faults, bugs=bugs, workload=workload, fenced=True)
    return run_into(plan, Limits(), None, faults_s)


def search(last: int, bug: str, faults: str, workload: str = "", masters: int = 3) -> BugReproduction | None:
    """The first seed that shows a bug, and holds without it."""
    for seed in range(1, last + 1):
        row = BugReproduction(bug, faults, seed, "", masters, workload)
        outcome = run(row)
        if outcome.property and run(row, has_bug=False).verdict is Verdict.HOLDS:
            return row._replace(property=outcome.property)
    return None


if __name__ == "__main__":
    last_seed, wanted, injected, *rest = sys.argv[1:]
    print(search(int(last_seed), wanted, injected, *rest[:1], *map(int, rest[1:])))
