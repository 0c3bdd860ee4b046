"""Simulates whole clusters with all faults on all processors: `cluster_seeds.py [FIRST [LAST]]`, seeds 1 to 20 by default.

It prints each seed that is not safe or does not come to rest, and in the end the processor time of a seed.
"""

from __future__ import annotations

import sys
import time
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.simulation import Outcome
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan
from kubeproof.conformance.systems.kubernetes.simulation.simulate import run_into
from kubeproof.conformance.workers.processes import make_local_executor


class Seed(NamedTuple):
    """A seed with its outcome, and the processor time that it took."""

    number: int
    outcome: Outcome
    seconds: float


def run(number: int) -> Seed:
    """Simulate a cluster."""
    begun = time.process_time()
    outcome = run_into(make_cluster_plan(seed=number, faults=["all"], release="mixed"), Limits(), None)
    return Seed(number, outcome, time.process_time() - begun)


def main() -> int:
    """Returns the exit code: 1 if a seed has failed."""
    first, last = (int(each) for each in (*sys.argv[1:3], *("1", "20")[len(sys.argv) - 1 :]))
    failed, seconds = 0, 0.0
    for seed in make_local_executor(available_processors()).map_unordered(run, range(first, last + 1), lambda: None):
        seconds += seed.seconds
        if seed.outcome.verdict is not Verdict.HOLDS:
            failed += 1
            print(f"seed {seed.number}: {seed.outcome.property}: {seed.outcome.message}", flush=True)
    count = last - first + 1
    print(f"{count - failed} of {count} clusters hold, {seconds / count:.2f} s of processor time each")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
