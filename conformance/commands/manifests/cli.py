"""`kubeproof manifests`: explores what a rollout, a drain or a lost zone can do to the workloads of a chart or of YAML files.

This module combines the options with the repository's configuration. The search starts in conformance/manifests/checking.py.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import make_id_completer
from kubeproof.conformance.cli.options import add_engine_options, cluster_option, fill_options, jobs_option, release_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.commands.configured_folder import find_folder
from kubeproof.conformance.commands.expectations import read_expectations
from kubeproof.conformance.commands.manifests.job import check_manifests, collect_results, generate_event_jobs
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster

COUNT = click.IntRange(min=1)


@click.command(cls=Command, manual="manifests.md")
@click.argument("files", metavar="FILE...", nargs=-1, required=True)
@click.option(
    "--event",
    "events",
    multiple=True,
    metavar="EVENT",
    shell_complete=make_id_completer("event", manual.FAILURES),
    help="What happens to the cluster: install, rollout, next_rollout, bad_rollout, undo, drain, upgrade, scale, node_loss, "
    "zone_loss, or a crash of a leader (crash). Write A+B for events at the same time, and A,B for one after the other. "
    "Repeatable. Default: install, rollout, drain, upgrade, node_loss and zone_loss; with --from, also next_rollout.",
)
@click.option("--from", "deployed", multiple=True, metavar="OLD", help="Check the change from this deployed version or dump.")
@click.option("--values", "-f", multiple=True, metavar="FILE", help="Render charts with these values. Repeatable.")
@click.option("--set", multiple=True, metavar="KEY=VALUE", help="Override values of charts, as Helm does. Repeatable.")
@click.option("--set-string", multiple=True, metavar="KEY=VALUE", help="Like --set, but each value is a string. Repeatable.")
@click.option("--charts", multiple=True, metavar="DIR", help="Look for remote charts in DIR, besides Helm's cache. Repeatable.")
@click.option("--exclude", multiple=True, metavar="PATTERN", help="Omit these paths or applications of a folder. Repeatable.")
@click.option("--only-new", is_flag=True, help="With --from: fail only on violations that the deployed version lacks.")
@click.option(
    "--nodes", type=COUNT, metavar="N", help="Assume N nodes. Default: what the pods need, and a spare one in each zone."
)
@click.option("--zones", type=COUNT, metavar="N", help="Spread those nodes over N zones. Default: 3.")
@click.option("--node-size", metavar="cpu=4,memory=16Gi", help="The capacity of each node. Default: enough for all pods.")
@click.option(
    "--namespace", "-n", metavar="NAME", help="Use this namespace for objects that have none. Default: their chart's, or default."
)
@click.option("--wait", is_flag=True, help="Helm runs with --wait, so post hooks follow the readiness of the workloads.")
@click.option("--helm", type=click.IntRange(3, 4), metavar="3|4", help="The Helm that deploys. Default: the installed one.")
@click.option("--always", multiple=True, metavar="NAME=CEL", help="Check this invariant in every state. Repeatable.")
@click.option(
    "--eventually", multiple=True, metavar="NAME=CEL", help="Check this invariant in every converged state. Repeatable."
)
@click.option("--single-replicas", is_flag=True, help="Require availability even of a workload with one replica and no PDB.")
@click.option(
    "--strict",
    is_flag=True,
    help="Also fail for an outage that no placement of the pods could prevent, and for each rollout that exceeds a budget.",
)
@click.option(
    "--forbid",
    multiple=True,
    metavar="HAZARD",
    shell_complete=make_id_completer("hazard", manual.HAZARDS),
    help="Count no_readiness_probe, no_pre_stop or job_behind_service as a violation, not as a note; "
    "or fail for withdrawn, unmodelled, external, typo or rollout_over_budget. Repeatable.",
)
@click.option(
    "--scores",
    type=click.Choice(["even", "any"]),
    help="Pods go to the best nodes of an evenly loaded cluster (default), or to any node that fits.",
)
@click.option("--ignore-unknown-fields", is_flag=True, help="Name unknown fields and omit them, instead of rejecting the input.")
@click.option("--seed", type=int, metavar="S", help="Seed the random walks that follow an unfinished search.")
@click.option(
    "--out",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Save the steps to each violation in DIR, for `replay`.",
)
@click.option("--no-suggestions", is_flag=True, help="Do not search for small changes that fix each violation.")
@jobs_option
@release_option
@cluster_option
@add_engine_options
def manifests(out: Path | None, jobs: int | None, cluster: Cluster | None, report: Report, **values: Any) -> int:
    """Check manifests as `verify` does, with options. Choose the events, such as a drain, the nodes, the Helm values, the
    deployed version or an invariant of your own.

    kubeproof runs your workloads on a model of Kubernetes, and tries every order of steps during each event. It reports what
    can go wrong, such as a rollout that never finishes or a Service without a ready pod. No cluster is needed.

    FILE contains manifests or the dump of a cluster, in YAML or JSON, or is - for standard input. In a folder, each chart and
    kustomization is rendered and checked by itself, as Flux or Argo CD deploys them. The invariants and accepted violations
    in kubeproof.toml apply, too.

    --search is an option of `kubeproof failover`, which also tries paused leaders and other failures of the control plane.
    The --leader-elect flags of your controllers are not read here. To learn whether their timers allow two leaders, give them
    to `kubeproof failover --lease DURATION --renew DURATION --retry DURATION`.

    `kubeproof help generated/properties.md` lists all properties that kubeproof checks, and says what each means.

    \b
    Examples:
      helm template . | kubeproof manifests - --nodes 6 --zones 3
      kubectl get nodes,deploy,sts,ds,pods,pdb,svc,pvc,pv,sc -A -o yaml | kubeproof manifests - --event drain
      kubeproof manifests new.yaml --from old.yaml --always 'few=objects("pods").size() <= 5'
    """
    options = fill_options(ManifestsOptions, values)
    execution = report.make_execution(jobs, cluster, out)

    def explore_events(limits: Limits) -> list[Result]:
        folder = find_folder(options.files)
        invariants, accepted = read_expectations(folder)
        if project := read_project(folder):
            options.kinds = project.kinds
            options.release = options.release or project.release
        return check_manifests(options, execution, invariants, accepted, limits, configured=folder)

    found = collect_results(options.subject, explore_events, report.make_limits())
    return report.end(report.take(job.run(Limits()), job.present) for job in generate_event_jobs(found))
