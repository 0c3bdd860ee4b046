"""`kubeproof.replay`, `bugs`, `compare` and `interaction`: the commands that repeat known runs, as Python functions."""

import os

from kubeproof.conformance.commands.bugs.options import BugOptions
from kubeproof.conformance.commands.compare.options import CompareOptions
from kubeproof.conformance.commands.interaction.options import InteractionOptions
from kubeproof.conformance.commands.replay.options import ReplayOptions
from kubeproof.conformance.library.arguments import Path, Setting, format_path, open_execution
from kubeproof.conformance.library.outcomes import (
    Compared,
    Injected,
    Outcome,
    Outcomes,
    Replayed,
    run_as_one,
    run_jobs,
)


def replay(
    run: Path,
    *,
    node: str | None = None,
    model: Path | None = None,
    real: bool = False,
    lasting: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Replayed:
    """Reproduce a Run. It holds if all happens again, even if that is a counterexample.

    With `real`, a counterexample of a failover runs on the Kubernetes from the PATH, and is violated if that confirms it.
    `lasting`, such as "14s", is then the duration of its fault.
    """
    from kubeproof.conformance.commands.replay.job import make_jobs

    options = ReplayOptions([os.fspath(run)], node, format_path(model), real, lasting)
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(Replayed, make_jobs(options, execution), execution)


def bugs(
    *ids: str,
    jobs: int | None = None,
    ray: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Injected]:
    """Check that documented bugs are found, and nothing without them. Without ids, these are all whose nodes are installed."""
    from kubeproof.conformance.commands.bugs.job import make_jobs

    options = BugOptions([*ids])
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray) as execution:
        return run_jobs(Injected, make_jobs(options, execution), execution)


def compare(
    scenario: Path,
    node: str,
    *,
    observable: bool = False,
    steps: int | None = None,
    seed: int | None = None,
    jobs: int | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Setting,
) -> Compared:
    """Compare an implementation of Raft with the reference in each state of a scenario, or for random `steps`."""
    from kubeproof.conformance.commands.compare.job import make_jobs

    options = CompareOptions([os.fspath(scenario)], node, observable, settings, steps, seed)
    with open_execution(time_limit_s, memory_limit_mb, jobs) as execution:
        return run_as_one(Compared, make_jobs(options, execution), execution)


def interaction(
    path: Path, *, rewrite: bool = False, time_limit_s: float | None = None, memory_limit_mb: float | None = None
) -> Outcome:
    """Run a datadriven file of etcd-io/raft on the reference. With `rewrite`, its expected output is replaced."""
    from kubeproof.conformance.commands.interaction.job import make_jobs

    options = InteractionOptions([os.fspath(path)], rewrite)
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(Outcome, make_jobs(options, execution), execution)
