"""`kubeproof failover`: what each failure does to the user's own control plane (conformance/failover).

Programs get one result for each failure. People get one table for each cluster.
"""

from __future__ import annotations

from contextlib import ExitStack
from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import add_engine_options, add_pairs_option, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.progress import show_preview
from kubeproof.conformance.commands.failover.job import describe_cluster, list_clusters
from kubeproof.conformance.commands.failover.options import DEFAULTS, FailoverOptions
from kubeproof.conformance.commands.failover.outages import format_cluster, tabulate_outages
from kubeproof.conformance.commands.job import split_job
from kubeproof.conformance.run.decision import report_gap
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.progress import is_progress_shown


@click.command(cls=Command, manual="failover.md")
@click.argument("files", nargs=-1, required=True, type=click.Path(allow_dash=True, readable=False), metavar="FILE...")
@add_pairs_option
@click.option(
    "--seeds",
    type=click.IntRange(0, 1000),
    default=DEFAULTS.seeds,
    show_default=True,
    metavar="N",
    help="Simulate each failure N times.",
)
@click.option("--release", metavar="VERSION", help="Your version of Kubernetes. Default: that of the files, or 1.36.")
@click.option("--describe", is_flag=True, help="Only print what was understood, and from where, as a file for this command.")
@add_engine_options
def failover(describe: bool, report: Report, **values: Any) -> int:
    """What each failure does to your control plane, and for how long.

    FILE describes its zones, etcd, endpoint, flags, workloads and limits; `kubeproof init --examples` writes one. Or give a dump
    of the cluster, and the files of kubeadm, Cluster API, k3s, RKE2, Talos, kube-vip, HAProxy, keepalived or etcdctl. A limit
    holds only if a bound from the timers is within it.

    \b
    Examples:
      kubeproof failover examples/cluster.yaml
      kubectl get nodes,pods,deploy,sts,ds,pvc,pv,sc -A -o yaml | kubeproof failover - kubeadm.yaml
    """
    options = fill_options(FailoverOptions, values)
    if describe:
        return _describe(options, report)
    previews = ExitStack()

    def show_bounds(rows: list[FailoverDetails]) -> None:
        previews.enter_context(show_preview("Upper bounds in seconds; typical times follow.", tabulate_outages(rows)))

    presenters = []
    for subject, check in list_clusters(options, show_bounds if options.seeds and is_progress_shown() else None):
        limits = report.make_limits()
        with previews:
            own = [job.run(limits) for job in split_job(options.kind, subject, check)]
        presenters += report.print_together(own, format_cluster)
    return report.end(presenters)


def _describe(options: FailoverOptions, report: Report) -> int:
    if report.as_json or report.files:
        raise click.UsageError("--describe prints YAML and checks nothing: omit --json, --junit, --sarif and --report")
    try:
        click.echo("\n".join(describe_cluster(options, report.make_limits())))
    except LimitReached as limit:
        return report.end([report.print(report_gap(" ".join(options.files), "failover", Gap(GapKind.LIMIT, str(limit))))])
    return 0
