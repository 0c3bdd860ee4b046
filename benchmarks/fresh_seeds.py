"""Simulates the unchanged reference with many seeds, none of which may give more than a hazard.

    python -m benchmarks.fresh_seeds [--first SEED] [--seeds N] [--seconds S]

The seeds take each kind of fault alone in turn, and then all at once. Each round of that has the next release, topology and
workload. The exit code is 1 if a run is violated or unknown.
"""

import argparse
import time
from collections import Counter

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.plan import TOPOLOGIES, Plan, make_cluster_plan
from kubeproof.conformance.systems.kubernetes.simulation.simulate import FAULTS_S, run_into
from kubeproof.impl.control_plane.faults import FAULTS

KINDS = (*FAULTS, "all")
RELEASES = ("1.36", "1.33", "1.37")
WORKLOADS = ((), (), ("scripts",), (), (), (), ("rivals",))
NODES = 2


def make_plan(seed: int) -> Plan:
    """Return the plan of a seed."""
    round_, kind = divmod(seed, len(KINDS))
    topology = TOPOLOGIES[round_ % len(TOPOLOGIES)]
    workload = WORKLOADS[round_ % len(WORKLOADS)]
    release = RELEASES[round_ % len(RELEASES)]
    return make_cluster_plan(3, NODES, seed, [KINDS[kind]], topology, workload=workload, release=release)


def main() -> int:
    """Print each run that does not hold, and the number of runs with each outcome."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.fresh_seeds", description=__doc__)
    parser.add_argument("--first", type=int, default=100_000)
    parser.add_argument("--seeds", type=int, default=300)
    parser.add_argument("--seconds", type=int, default=FAULTS_S, help="the simulated time in which faults happen")
    options = parser.parse_args()
    outcomes: Counter[str] = Counter()
    failures = 0
    for count, seed in enumerate(range(options.first, options.first + options.seeds), 1):
        plan = make_plan(seed)
        outcome = run_into(plan, Limits(), None, options.seconds)
        details = outcome.details
        outcomes[f"hazard {details.hazard}" if details.hazard else outcome.verdict.value] += 1
        if outcome.verdict is not Verdict.HOLDS:
            failures += 1
            print(f"{plan}\n    {outcome.verdict.value} [{outcome.property}] {outcome.message}", flush=True)
        if count % len(KINDS) == 0 or count == options.seeds:
            print(f"{count} seeds in {time.process_time():.0f} s: {dict(outcomes)}", flush=True)
    return 1 if failures else 0


if __name__ == "__main__":
    raise SystemExit(main())
