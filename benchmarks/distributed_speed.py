"""What a search by several workers costs: processor time, and bytes that are kept and sent, each for a state.

All workers are in this process, so that their processor time is that of the process. With the address of a ray cluster, its wall
time is measured as well: `distributed_speed [HOST:PORT]`.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from kubeproof.conformance.explore.compiled.compiling import force_machine_code
from kubeproof.conformance.explore.distributed.search import DistributedExploration
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.workers.cluster import Cluster
from kubeproof.conformance.workers.team import InThisProcess

SCENARIOS = (("raft-lossy", ()), ("two-phase-commit", ("managers=8",)))
SIZES = (1, 2, 4, 16)


class Counting(InThisProcess):
    """Counts the bytes that workers send each other."""

    sent = 0

    def call(self, member: int, method: str, *arguments: Any, results: int = 1) -> list[Any]:
        found = super().call(member, method, *arguments, results=results)
        if method == "expand":
            batches = [batch for owner, batch in enumerate(found[1:]) if owner != member]
            Counting.sent += sum(batch.rows.nbytes + batch.words.nbytes for batch in batches)
        return found


def measured(clock: Callable[[], float], exploration: Exploration) -> tuple[int, float]:
    """States, and microseconds for each, with those for local steps."""
    begun = clock()
    exploration.search()
    states = exploration.statistics.distinct
    return states, (clock() - begun) / states * 1e6


@force_machine_code()
def main() -> None:
    """Measure all scenarios."""
    DistributedExploration(load("register").model(), Limits(), partial(InThisProcess, 2), 2).search()  # compiles
    for name, settings in SCENARIOS:
        scenario = load(name, settings)
        states, alone = measured(time.process_time, Exploration(scenario.model(), Limits()))
        print(f"{name} {' '.join(settings)}: {states:,} states, {alone:.2f} µs each by one thread", flush=True)
        for size in SIZES:
            Counting.sent = 0
            search = DistributedExploration(scenario.model(), Limits(), partial(Counting, size), size)
            found, each = measured(time.process_time, search)
            assert found == states
            print(f"  {size} workers: {each:.2f} µs, {Counting.sent / states:.0f} bytes sent", flush=True)
        for address in sys.argv[1:]:
            cluster = Cluster(address)
            search = DistributedExploration(scenario.model(), Limits(), cluster.gather, cluster.size)
            found, each = measured(time.perf_counter, search)
            assert found == states
            print(f"  {cluster.size} workers of the cluster: {each:.2f} µs of wall time", flush=True)


if __name__ == "__main__":
    main()
