"""The job of `kubeproof conform cluster`. The test is in conform/cluster/."""

from collections.abc import Mapping
from pathlib import Path

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.conform.cluster.options import GENERATED, JOBS, ROUNDS, ClusterOptions
from kubeproof.conformance.commands.execution import Execution, create_out_folder
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.extras import require_extra
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.settings.releases import check_release


def make_jobs(
    options: ClusterOptions, execution: Execution, failovers: Mapping[str, str] = {}, rounds: int = ROUNDS
) -> list[Job]:
    """Return the job that tests a cluster. Raises InvalidInput."""
    require_extra("server", "kubeproof conform cluster")
    from kubeproof.conformance.conform.cluster.campaign import Agenda
    from kubeproof.conformance.conform.cluster.generating import list_families
    from kubeproof.conformance.conform.cluster.plans import KUBELET_PLANS, load_cases
    from kubeproof.conformance.conform.cluster.result import KIND, Target, check_cluster
    from kubeproof.conformance.conform.components import list_chosen

    options.require_valid()
    if rounds < 1:
        raise InvalidInput("--rounds", None, f"expected at least 1, got {rounds}")
    if options.families:
        require_known("--family", options.families, list_families())
    is_default = not (options.plans or options.generate or failovers)
    if rounds != ROUNDS and not failovers:
        raise InvalidInput("--rounds", None, "expected --failover, too: only failovers are repeated")
    if options.seed and not (is_default or options.generate or failovers):
        raise InvalidInput("--seed", None, "expected --generate or --failover, too: the named plans have no random choices")
    cases = load_cases(list_chosen() if is_default else options.plans)
    if is_default and options.cluster_nodes:
        cases += load_cases([*KUBELET_PLANS])
    for case in cases:
        if case.is_about_kubelets and not options.cluster_nodes:
            raise InvalidInput(case.name, None, "expected --cluster-nodes, since this plan tests the cluster's own kubelets")
    agenda = Agenda(
        cases=cases,
        generate=GENERATED if is_default and options.seed else options.generate or 0,
        seed=options.seed,
        families=options.families,
        failovers=failovers,
        rounds=rounds,
        jobs=options.jobs or JOBS,
        shrinks=not options.no_shrink,
        is_default=is_default,
    )
    of_plans = {case.plan.release for case in cases if case.plan.release}
    if len(of_plans) > 1 and not options.release:
        raise InvalidInput("PLAN", None, "expected plans with the same `release`, since they share a cluster, or --release")
    release = check_release(options.release) or min(of_plans, default=None)
    out = Path(options.out) if options.out else None
    create_out_folder(out)

    def check(subject: str, limits: Limits) -> Result:
        access = read_kubeconfig(options.kubeconfig, options.context, needs_choice=True)
        target = Target(access, release, options.cluster_nodes, options.allow_workloads, options.patience, options.scheduler_name)
        with interrupt_on_signals():
            return check_cluster(subject, target, agenda, out, limits, execution.tell)

    jobs = [Job(KIND, options.context or options.kubeconfig, check)]
    return add_acceptance(jobs, options.accepted, updates=options.update_accepted)
