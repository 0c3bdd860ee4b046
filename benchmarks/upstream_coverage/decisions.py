"""Compares single decisions with kube-scheduler's own code, which tests/impl/scheduler/original runs without an API server.

Unlike a log, this contains each filter's reason, each score, the victims on each node, and the changes that cause a retry.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from random import Random

from benchmarks.upstream_coverage.counters import Case
from benchmarks.upstream_coverage.plans import RELEASE
from tests.impl.scheduler.original.comparison import list_differences
from tests.impl.scheduler.original.corners import make_case
from tests.impl.scheduler.original.program import HERE, answers

PROGRAM = Path("scheduler-decisions")
BATCHES = 8
BATCH_SIZE = 500
EVICTIONS = r"/preemption\.go .*(prepareCandidate|NewEvaluator|Nominated)|/util/utils\.go (Patch|Delete)"
"""The program sends them to a fake client, and does not report them."""


def generate_cases() -> Iterator[Case]:
    """Yield a case for each batch of seeds."""
    content = "".join(path.read_text() for path in sorted([*HERE.glob("*.py"), *HERE.glob("*.go")]))
    for batch in range(BATCHES):
        seeds = range(batch * BATCH_SIZE, (batch + 1) * BATCH_SIZE)
        yield Case(f"decisions/{batch}", partial(_compare, seeds), content, EVICTIONS)


def _compare(seeds: range) -> list[str]:
    cases = [make_case(Random(seed)) for seed in seeds]
    return [
        f"seed {seed}: {difference}"
        for seed, case, answer in zip(seeds, cases, answers(PROGRAM, cases), strict=True)
        for difference in list_differences(case, answer, RELEASE)
    ]
