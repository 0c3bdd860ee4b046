"""`kubeproof.failover` and `failover_time`: the commands about a user's control plane, as Python functions."""

from __future__ import annotations

from contextlib import suppress
from fractions import Fraction
from typing import Literal

from kubeproof.conformance.commands.failover.job import list_clusters
from kubeproof.conformance.commands.failover.outages import format_failure
from kubeproof.conformance.commands.failover_time.job import RELEASES_LEASE, make_timing_job
from kubeproof.conformance.library.arguments import Path, list_names, make_entry
from kubeproof.conformance.library.outcomes import Outages, Outcomes, Timed, make_outcome, run_job
from kubeproof.conformance.run.durations import parse_duration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.scenarios.entries import FailoverEntry


def failover(
    *files: Path,
    pairs: bool = False,
    seeds: int = 3,
    release: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Outages]:
    """Bound and simulate what each failure does to a control plane. There is a result for each failure.

    `files` are its description, or a dump of the cluster with kubeadm's configuration and static pods. Raises InvalidInput.
    """
    entry = make_entry(FailoverEntry, "failover", files=list_names(files), pairs=pairs, seeds=seeds, release=release)
    limits = Limits(time_limit_s, memory_limit_mb)
    return Outcomes(
        make_outcome(Outages, result, format_failure) for _, check in list_clusters(entry) for result in check(limits)
    )


def failover_time(
    lease: str | float = "15s",
    renew: str | float = "10s",
    retry: str | float = "2s",
    *,
    clock_ratio: float = 1,
    step_down: bool = False,
    component: Literal["kube-controller-manager", "kube-scheduler"] | None = None,
) -> Timed:
    """Compute the time without a leader that the flags of a leader election allow, and whether there can be two leaders.

    Durations are written as for Kubernetes, or in seconds. Raises InvalidInput.
    """
    require_known("component", list_names(component or ()), RELEASES_LEASE)
    timers = _read_timer("lease", lease), _read_timer("renew", renew), _read_timer("retry", retry)
    return run_job(Timed, make_timing_job(*timers, str(clock_ratio), releases=step_down, component=component), Limits())


def _read_timer(name: str, given: str | float) -> Fraction:
    with suppress(ValueError):
        if seconds := parse_duration(given):
            return seconds
    raise InvalidInput(name, None, f"expected a positive duration, such as 15s, got {given!r}")
