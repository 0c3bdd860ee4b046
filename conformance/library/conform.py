"""The subcommands of `kubeproof conform` as Python functions, for the test suite of a component."""

from collections.abc import Mapping, Sequence
from typing import Literal

from kubeproof.conformance.commands.conform.apiserver.options import DEFAULTS as APISERVER
from kubeproof.conformance.commands.conform.apiserver.options import ApiServerOptions
from kubeproof.conformance.commands.conform.cluster.options import DEFAULTS as CLUSTER
from kubeproof.conformance.commands.conform.cluster.options import ROUNDS, ClusterOptions
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.conform.elector.options import DEFAULTS as ELECTOR
from kubeproof.conformance.commands.conform.elector.options import ElectorOptions
from kubeproof.conformance.commands.conform.store.options import DEFAULTS as STORE
from kubeproof.conformance.commands.conform.store.options import StoreOptions
from kubeproof.conformance.library.arguments import Names, Path, Paths, format_path, list_names, open_execution, read_arguments
from kubeproof.conformance.library.outcomes import (
    Outcomes,
    Tested,
    TestedCluster,
    TestedElector,
    TestedServers,
    TestedStore,
    run_as_one,
    run_jobs,
)
from kubeproof.conformance.operators.options import PATIENCE_S, split_command
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.settings.releases import GivenRelease


def conform(
    component: Literal["controller-manager", "scheduler"],
    *plans: Path,
    command: str | Sequence[Path] = (),
    no_flags: bool = False,
    forbid: Names = (),
    custom_controllers: Names = (),
    scripts: bool = False,
    generate: int | None = None,
    seed: int | None = None,
    baseline: Path | None = None,
    families: Names = (),
    pairs: bool = False,
    only: str | None = None,
    replay: str | None = None,
    patience_s: float = PATIENCE_S,
    upgrade_from: str | Sequence[Path] = (),
    release: GivenRelease = None,
    out: Path | None = None,
    jobs: int | None = None,
    resume: bool = False,
    ray: str | None = None,
    accepted: Path | None = None,
    update_accepted: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Tested]:
    """Test an unmodified controller manager or scheduler with faults. There is a result for each plan.

    The arguments are the options of the command, and the limits are for each plan. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.conform.component.job import make_jobs
    from kubeproof.conformance.conform.components import COMPONENTS

    require_known("component", [component], COMPONENTS)
    options = read_arguments(
        ComponentOptions,
        "conform",
        plans=list_names(plans),
        command=split_command(command),
        no_flags=no_flags,
        forbid=list_names(forbid),
        custom_controllers=list_names(custom_controllers),
        scripts=scripts,
        generate=generate,
        seed=seed,
        baseline=format_path(baseline),
        families=list_names(families),
        pairs=pairs,
        only=only,
        patience=patience_s,
        upgrade_from=split_command(upgrade_from),
        replay=replay,
        resume=resume,
        release=release,
        accepted=format_path(accepted),
        update_accepted=update_accepted,
    )
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray, out) as execution:
        return run_jobs(Tested, make_jobs(options, execution, component), execution)


def conform_apiserver(
    command: str | Sequence[Path] = (),
    *,
    servers: int | None = None,
    etcd: Path | None = None,
    store: str | None = None,
    faults: Names = (),
    contexts: Names = (),
    kubeconfig: Path | None = None,
    custom_faults: Mapping[str, str] | None = None,
    resources: Names = (),
    objects: Paths = (),
    no_races: bool = False,
    duration_s: float = APISERVER.duration,
    rounds: int = APISERVER.rounds,
    seed: int | None = None,
    timeout_s: float = APISERVER.timeout,
    forbid: Names = (),
    out: Path | None = None,
    accepted: Path | None = None,
    update_accepted: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> TestedServers:
    """Test API servers with concurrent clients, enumerated races and faults.

    The arguments are the options of `kubeproof conform apiserver`. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.conform.apiserver.job import make_jobs

    options = read_arguments(
        ApiServerOptions,
        "conform_apiserver",
        command=split_command(command),
        servers=servers,
        etcd=format_path(etcd),
        store=store,
        faults=list_names(faults),
        contexts=list_names(contexts),
        kubeconfig=format_path(kubeconfig),
        custom_faults=custom_faults or {},
        resources=list_names(resources),
        objects=list_names(objects),
        no_races=no_races,
        duration=duration_s,
        rounds=rounds,
        seed=seed,
        timeout=timeout_s,
        forbid=list_names(forbid),
        out=format_path(out),
        accepted=format_path(accepted),
        update_accepted=update_accepted,
    )
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(TestedServers, make_jobs(options, execution), execution)


def conform_cluster(
    kubeconfig: Path,
    plans: Paths = (),
    *,
    context: str | None = None,
    generate: int | None = None,
    seed: int = CLUSTER.seed,
    families: Names = (),
    failovers: Mapping[str, str] | None = None,
    rounds: int = ROUNDS,
    cluster_nodes: str | None = None,
    scheduler_name: str = CLUSTER.scheduler_name,
    allow_workloads: bool = False,
    patience_s: float = CLUSTER.patience,
    no_shrink: bool = False,
    release: GivenRelease = None,
    accepted: Path | None = None,
    update_accepted: bool = False,
    out: Path | None = None,
    jobs: int | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> TestedCluster:
    """Test the controllers and the scheduler of any running cluster, as a client.

    The arguments are the options of `kubeproof conform cluster`. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.conform.cluster.job import make_jobs

    options = read_arguments(
        ClusterOptions,
        "conform_cluster",
        kubeconfig=format_path(kubeconfig),
        context=context,
        plans=list_names(plans),
        generate=generate,
        seed=seed,
        families=list_names(families),
        cluster_nodes=cluster_nodes,
        scheduler_name=scheduler_name,
        allow_workloads=allow_workloads,
        patience=patience_s,
        no_shrink=no_shrink,
        release=release,
        accepted=format_path(accepted),
        update_accepted=update_accepted,
        out=format_path(out),
        jobs=jobs,
    )
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(TestedCluster, make_jobs(options, execution, failovers or {}, rounds), execution)


def conform_elector(
    command: str | Sequence[Path],
    *,
    lease_s: int = ELECTOR.lease,
    renew_s: int = ELECTOR.renew,
    retry_s: int = ELECTOR.retry,
    leading: str = ELECTOR.leading,
    stopped: str = ELECTOR.stopped,
    existing_lease: bool = False,
    only: str | None = None,
    forbid: Names = (),
    out: Path | None = None,
    jobs: int | None = None,
    accepted: Path | None = None,
    update_accepted: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> TestedElector:
    """Test leader election in any language, with a fault at each request.

    The arguments are the options of `kubeproof conform elector`. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.conform.elector.job import make_jobs

    options = read_arguments(
        ElectorOptions,
        "conform_elector",
        command=split_command(command),
        lease=lease_s,
        renew=renew_s,
        retry=retry_s,
        leading=leading,
        stopped=stopped,
        existing_lease=existing_lease,
        only=only,
        forbid=list_names(forbid),
        out=format_path(out),
        jobs=jobs,
        accepted=format_path(accepted),
        update_accepted=update_accepted,
    )
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(TestedElector, make_jobs(options, execution), execution)


def conform_store(
    endpoint: str | Sequence[str],
    *,
    cacert: Path | None = None,
    cert: Path | None = None,
    key: Path | None = None,
    user: tuple[str, str] | None = None,
    compact: bool | None = None,
    only: str | None = None,
    timeout_s: float = STORE.timeout,
    duration_s: float = STORE.duration,
    release: str | None = None,
    custom_faults: Mapping[str, str] | None = None,
    rounds: int = STORE.rounds,
    stress: bool = False,
    accepted: Path | None = None,
    update_accepted: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> TestedStore:
    """Check whether a running store with etcd's API gives Kubernetes what it needs.

    `user` is a name with its password. The other arguments are the options of `kubeproof conform store`. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.conform.store.job import make_jobs
    from kubeproof.conformance.record.etcd.client import User

    options = read_arguments(
        StoreOptions,
        "conform_store",
        endpoint=list_names(endpoint),
        cacert=format_path(cacert),
        cert=format_path(cert),
        key=format_path(key),
        compact=compact,
        only=only,
        timeout=timeout_s,
        duration=duration_s,
        release=release,
        custom_faults=custom_faults or {},
        rounds=rounds,
        stress=stress,
        accepted=format_path(accepted),
        update_accepted=update_accepted,
    )
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(TestedStore, make_jobs(options, execution, User(*user) if user else None), execution)
