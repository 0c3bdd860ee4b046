"""Facts of the reference in runs with crashes, partitions, changes of membership and slow disks."""

from functools import cache

import pytest

from kubeproof.conformance.systems.raft.simulation.plan import Plan
from kubeproof.impl.cluster.settings import Settings
from tests.conformance.systems.raft.facts.reference import printing_facts
from tests.conformance.systems.raft.facts.samples import Fact
from tests.conformance.systems.raft.trace.simulated import planned_run

FAULTS = ("crash", "partition", "slow_disk", "membership", "compaction")
SEEDS = [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 6))]


@cache
def record_run(seed: int, *, is_asynchronous: bool) -> list[Fact]:
    settings = Settings(async_storage_writes=is_asynchronous, disk_ms=(1, 25))
    with printing_facts() as facts:
        planned_run(Plan(nodes=3, seed=seed, events=3000, faults=FAULTS, settings=settings, client_ms=25))
    return facts
