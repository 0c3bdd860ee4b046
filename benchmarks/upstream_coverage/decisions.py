"""Compares single decisions with kube-scheduler's own code, which tests/impl/scheduler/original runs without an API server.

Unlike a log, this contains each filter's reason, each score, the victims on each node, and the changes that cause a retry.
"""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from random import Random

from benchmarks.upstream_coverage.counters import Case
from benchmarks.upstream_coverage.programs import DECISIONS
from kubeproof.impl.release import Release
from tests.impl.scheduler.original.comparison import list_differences
from tests.impl.scheduler.original.corners import make_case
from tests.impl.scheduler.original.program import HERE, answers

BATCHES = 8
BATCH_SIZE = 500
UNREPORTED = r"/preemption/executor\.go |/util/utils\.go (Patch|Delete)|SignPod"
"""The program sends evictions to a fake client, and reports neither them nor the signatures of pods."""


def generate_cases() -> Iterator[Case]:
    """Yield a case for each batch of seeds."""
    content = "".join(path.read_text() for path in sorted([*HERE.glob("*.py"), *HERE.glob("*.go")]))
    for batch in range(BATCHES):
        seeds = range(batch * BATCH_SIZE, (batch + 1) * BATCH_SIZE)
        yield Case(f"decisions/{batch}", partial(_compare, seeds), content, UNREPORTED)


def _compare(seeds: range, release: Release) -> list[str]:
    cases = [make_case(Random(seed)) for seed in seeds]
    return [
        f"seed {seed}: {difference}"
        for seed, case, answer in zip(seeds, cases, answers(Path(DECISIONS), cases), strict=True)
        for difference in list_differences(case, answer, release)
    ]
