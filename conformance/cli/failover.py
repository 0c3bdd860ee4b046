"""`kubeproof failover`: what each failure does to the user's own control plane (conformance/failover).

Programs get one result for each failure. People get one table for each cluster.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import add_engine_options, add_pairs_option
from kubeproof.conformance.cli.output import Report, split_job
from kubeproof.conformance.cli.table import print_table
from kubeproof.conformance.report.outages import LEGEND, explain_outages, list_rows, tabulate_outages
from kubeproof.conformance.report.results import format_result, format_verdict, make_printable
from kubeproof.conformance.run.decision import Account, account_for, decide
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Result
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count


@click.command(cls=Command, manual="failover.md")
@click.argument("files", nargs=-1, required=True, type=click.Path(allow_dash=True, readable=False), metavar="FILE...")
@add_pairs_option
@click.option(
    "--seeds", type=click.IntRange(0, 1000), default=3, show_default=True, metavar="N", help="Simulate each failure N times."
)
@click.option("--release", metavar="VERSION", help="Your version of Kubernetes, in place of the one in the files.")
@add_engine_options
def failover(files: tuple[str, ...], faults: int, seeds: int, release: str | None, report: Report) -> int:
    """What each failure does to your control plane, and for how long.

    FILE describes its zones, etcd, endpoint, flags, workloads and limits; `kubeproof init --examples` writes one. Or give a dump
    of the cluster, kubeadm's configuration and static pods. A limit holds only if a bound from the timers is within it.

    \b
    Examples:
      kubeproof failover examples/cluster.yaml
      kubectl get nodes,pods,deploy,sts,ds,pvc,pv,sc -A -o yaml | kubeproof failover - kubeadm.yaml
    """
    from kubeproof.conformance.failover.reading import group_paths
    from kubeproof.conformance.failover.result import KIND, check_failover

    results: list[Result] = []
    for paths in group_paths(files):
        check = partial(check_failover, paths, faults=faults, seeds=seeds, release=release)
        limits = Limits(report.time_limit, report.memory_limit)
        own = [job.run(limits) for job in split_job(KIND, " ".join(paths), check, format_result)]
        results += map(report.print, own) if report.as_json else _print_cluster(own, report)
    return report.end(results)


def _print_cluster(results: Sequence[Result], report: Report) -> list[Result]:
    """Print the table of a cluster, and return its results as they are reported."""
    checked = [report.apply_requirements(result) for result in results if isinstance(result.details, FailoverDetails)]
    others = [result for result in results if not isinstance(result.details, FailoverDetails)]
    if rows := list_rows(checked):
        account = Account()
        for result in (*checked, *others):
            account.extend(account_for(result, result.subject))
        verdict = decide(account).verdict
        names = dict.fromkeys(name for row in rows for name, own in (row.properties or {}).items() if own is verdict)
        seconds = sum(result.seconds for result in checked)
        figures = f"{format_count(len(rows), 'failure')}, Kubernetes {rows[0].release}, {seconds:.2f} s"
        print(f"{format_verdict(verdict)}  {make_printable(checked[0].subject)}  ({figures})  {', '.join(names)}")
        print_table(tabulate_outages(rows))
        print(LEGEND, "", *map(make_printable, explain_outages(rows, verbose=report.verbose)), sep="\n")
    for result in checked:
        report.annotate(result)
    return [*checked, *map(report.print, others)]
