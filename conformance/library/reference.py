"""`kubeproof.replay`, `bugs`, `compare` and `interaction`: the commands that repeat known runs, as Python functions."""

from __future__ import annotations

import os
from contextlib import closing

from kubeproof.conformance.commands.compare.job import make_comparison
from kubeproof.conformance.commands.compare.presenter import format_comparison
from kubeproof.conformance.commands.explore.presenter import format_bug
from kubeproof.conformance.library.arguments import Path, Setting, format_path, format_settings
from kubeproof.conformance.library.outcomes import Compared, Injected, Outcome, Outcomes, Replayed, make_outcome
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput


def replay(
    run: Path,
    *,
    node: str | None = None,
    model: Path | None = None,
    real: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Replayed:
    """Reproduce a Run. It holds if all happens again, even if that is a counterexample.

    With `real`, a counterexample of a failover runs on the Kubernetes from the PATH, and is violated if that confirms it.
    """
    limits = Limits(time_limit_s, memory_limit_mb)
    if not real:
        from kubeproof.conformance.scenarios.replay import replay as replay_run

        return make_outcome(Replayed, replay_run(os.fspath(run), limits, node, format_path(model)))
    if node or model:
        raise InvalidInput("real", None, "expected no node or model: only Runs of `explore failover` run on Kubernetes")
    from kubeproof.conformance.conform.real.replay import RealCluster

    with closing(RealCluster()) as cluster:
        return make_outcome(Replayed, cluster.replay(os.fspath(run), limits))


def bugs(*ids: str, time_limit_s: float | None = None, memory_limit_mb: float | None = None) -> Outcomes[Injected]:
    """Check that documented bugs are found, and nothing without them. Without ids, these are all whose nodes are installed."""
    from kubeproof.conformance.scenarios.track_record import check_bug, find_skip_reason, load_bugs

    chosen = ids or [id_ for id_, scenario in load_bugs().items() if find_skip_reason(scenario) is None]
    return Outcomes(make_outcome(Injected, check_bug(id_, Limits(time_limit_s, memory_limit_mb)), format_bug) for id_ in chosen)


def compare(
    scenario: Path,
    node: str,
    *,
    observable: bool = False,
    steps: int | None = None,
    seed: int = 1,
    jobs: int | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Setting,
) -> Compared:
    """Compare an implementation of Raft with the reference in each state of a scenario, or for random `steps`."""
    check = make_comparison(node, format_settings(settings), observable=observable, steps=steps, seed=seed, jobs=jobs)
    return make_outcome(Compared, check(os.fspath(scenario), Limits(time_limit_s, memory_limit_mb)), format_comparison)


def interaction(
    path: Path, *, rewrite: bool = False, time_limit_s: float | None = None, memory_limit_mb: float | None = None
) -> Outcome:
    """Run a datadriven file of etcd-io/raft on the reference. With `rewrite`, its expected output is replaced."""
    from kubeproof.conformance.systems.raft.interaction import run_file

    return make_outcome(Outcome, run_file(os.fspath(path), Limits(time_limit_s, memory_limit_mb), rewrite=rewrite))
