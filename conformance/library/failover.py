"""`kubeproof.failover` and `failover_time`: the commands about a user's control plane, as Python functions."""

from collections.abc import Sequence
from functools import partial
from typing import Any, Literal, overload

from kubeproof.conformance.commands.election_timers.options import DEFAULTS as TIMING
from kubeproof.conformance.commands.election_timers.options import TimingOptions
from kubeproof.conformance.commands.failover.options import DEFAULTS as FAILOVER
from kubeproof.conformance.commands.failover.options import FailoverOptions
from kubeproof.conformance.library.arguments import Path, list_names, open_execution, read_arguments
from kubeproof.conformance.library.outcomes import Explored, Outages, Outcomes, Timed, run_as_one, run_jobs
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import GivenRelease


@overload
def failover(
    *files: Path,
    pairs: bool = ...,
    seeds: int = ...,
    release: GivenRelease = ...,
    time_limit_s: float | None = ...,
    memory_limit_mb: float | None = ...,
    search: Literal[False] = ...,
    forbid: Sequence[str] = ...,
) -> Outcomes[Outages]: ...


@overload
def failover(
    *files: Path,
    release: GivenRelease = ...,
    time_limit_s: float | None = ...,
    memory_limit_mb: float | None = ...,
    search: Literal[True],
    **of_search: Any,
) -> Outcomes[Explored]: ...


def failover(
    *files: Path,
    pairs: bool = False,
    seeds: int = FAILOVER.seeds,
    release: GivenRelease = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    search: bool = False,
    **of_search: Any,
) -> Outcomes[Outages] | Outcomes[Explored]:
    """Bound and simulate what each failure does to a control plane. There is a result for each failure.

    `files` are its description, or a dump of the cluster with kubeadm's configuration and static pods. The limits are for each
    control plane. Raises InvalidInput.

    The results are `Outages`. With `search` there is one `Explored` instead: as `--search` does, it tries every kind of fault
    at every moment. That takes the further arguments of `explore`, such as `forbid` and settings. Without `search`, you can
    `forbid` the hazards `stuck_clients` and `long_outage`.
    """
    if search:
        if pairs or seeds != FAILOVER.seeds:
            raise InvalidInput("failover()", None, "expected neither `pairs` nor `seeds` with `search`")
        limits = {"time_limit_s": time_limit_s, "memory_limit_mb": memory_limit_mb}
        return Outcomes([_search(files, {"release": release, **limits, **of_search})])
    forbid = list_names(of_search.pop("forbid", ()))
    if of_search:
        raise TypeError(f"failover() takes {min(of_search)!r} only with search=True")
    from kubeproof.conformance.commands.failover.job import make_outage_jobs, tabulate

    options = read_arguments(
        FailoverOptions, "failover", files=list_names(files), pairs=pairs, seeds=seeds, release=release, forbid=forbid
    )
    if options.list_search_flags():
        raise TypeError("failover() takes 'forbid' with these hazards only with search=True")
    if not files:
        raise InvalidInput("files", None, "expected the files of a control plane")
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_jobs(Outages, make_outage_jobs(options, partial(tabulate, options)), execution)


def _search(files: Sequence[Path], arguments: dict[str, Any]) -> Explored:
    from kubeproof.conformance.library.exploring import explore
    from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import KINDS

    arguments.setdefault("fault", ",".join(KINDS))
    return explore("failover", *files, **arguments)


def failover_time(
    lease: str | float = TIMING.lease,
    renew: str | float = TIMING.renew,
    retry: str | float = TIMING.retry,
    *,
    clock_ratio: str | float = TIMING.clock_ratio,
    step_down: bool = False,
    component: Literal["kube-controller-manager", "kube-scheduler"] | None = None,
    coordinated: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Timed:
    """Compute the time without a leader that the flags of a leader election allow, and whether there can be two leaders.

    Durations are written as for Kubernetes, or in seconds. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.election_timers.job import make_jobs

    options = TimingOptions(lease, renew, retry, clock_ratio, step_down, component, coordinated)
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(Timed, make_jobs(options, execution), execution)
