"""`kubeproof check`: checks whether recorded traces, logs or client histories obey the specification."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from kubeproof.conformance.catalogue import FORMAT_NAMES
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.options import (
    OneOf,
    add_acceptance_options,
    add_engine_options,
    cluster_option,
    fill_options,
    jobs_option,
    make_release_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.check.job import make_jobs
from kubeproof.conformance.commands.check.options import CheckOptions

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


def _print_audit_policy(context: click.Context, _parameter: click.Parameter, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        from kubeproof.conformance.systems.kubernetes.logs.policy import AUDIT_POLICY

        click.echo(AUDIT_POLICY, nl=False)
        context.exit()


@click.command(cls=Command, manual="checking-kubernetes.md")
@click.option(
    "--audit-policy",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_print_audit_policy,
    help="Print a policy for kube-apiserver's --audit-policy-file that logs what the checks need, and exit.",
)
@click.argument("files", metavar="PATH...", nargs=-1, required=True)
@click.option(
    "--object", metavar="KIND/NAME", help="Instead of checking audit logs, tell who created, changed and deleted this object."
)
@click.option("--namespace", "-n", metavar="NAME", help="With --object: its namespace, if several have the name.")
@click.option("--format", type=OneOf(lambda: FORMAT_NAMES), help="The format. By default it is recognised by content.")
@click.option(
    "--spec",
    metavar="NAME|FILE.py[:NAME]",
    help="Check that this specification or design explains the trace, such as an audit log. "
    "`all` checks every specification for which the trace has the data.",
)
@click.option("--forbid", multiple=True, metavar="HAZARD", help="Count this hazard of the design as a violation. Repeatable.")
@click.option("--merge", is_flag=True, help="Check the files of several servers as one trace.")
@click.option("--clock-skew", type=Seconds(), help="With --merge: how far clocks may differ.")
@click.option(
    "--rules", type=click.Choice(["raft", "etcd"]), help="Check a trace of Raft by the paper alone, or as strictly as etcd."
)
@click.option("--all", is_flag=True, help="List all violations instead of the first of each property.")
@click.option(
    "--model", metavar="NAME|FILE.py[:NAME]", help="The model of a client history, or your own one of a counterexample."
)
@click.option("--initial-value", metavar="EDN", help="What each register of a client history holds before its first write.")
@click.option("--always", multiple=True, metavar="NAME=CEL", help="An invariant of the objects in Kubernetes' logs. Repeatable.")
@click.option("--eventually", multiple=True, metavar="NAME=CEL", help="An invariant of their last state. Repeatable.")
@click.option(
    "--cache-lag",
    type=Seconds(),
    help="How stale the caches of Kubernetes' components may be. Default: 5s, 1m after a disturbance, any with --spec.",
)
@click.option(
    "--scheduler-profile",
    "scheduler_profiles",
    multiple=True,
    metavar="NAME",
    help="The schedulerName of a further profile or a custom scheduler to check. Repeatable.",
)
@click.option(
    "--custom-controller",
    "custom_controllers",
    multiple=True,
    metavar="NAME",
    help="This controller, kube-scheduler or `all` is customised: its writes may differ from Kubernetes' own. Repeatable.",
)
@add_acceptance_options
@click.option(
    "--whole-cluster",
    is_flag=True,
    help="The files contain the watches of a whole cluster, and all requests of its only client.",
)
@jobs_option
@make_release_option("that of the recording")
@cluster_option
@add_engine_options
def check(jobs: int | None, cluster: Cluster | None, report: Report, **values: Any) -> int:
    """Check traces and logs. Learn what happened in the audit logs, component logs or etcd logs of a cluster, or in the trace
    of a Raft library or a Jepsen test, and whether it was allowed.

    PATH is a file, which may be compressed, a folder, or - for standard input. kubeproof recognises each format by its
    content, and also reads every trace that it has saved itself. For the logs of a control plane, it also prints the
    timeline of the incident, and --report draws that as an HTML page.

    Some violations, such as two leaders, only appear when logs are compared. So put the logs of one cluster, or of all
    replicas of your own controller, into one folder, or name them with --merge. Ordinary logs that you name from one folder
    are checked together, too. Other logs are only if they show that they are of one cluster.

    To let your own program write a trace, look up its format with `kubeproof help PAGE`. The page is checking-traces.md for a
    Raft library, client-histories.md for the clients of a store, and checking-against-specifications.md for any other program.

    \b
    Examples:
      kubeproof check logs-of-the-failover/ --report incident.html
      kubectl logs etcd-0 | kubeproof check -
      kubeproof check audit.log snapshot.txt
      kubeproof check audit.log --object pod/web-0 -n shop
      kubeproof check --merge replica-1.log replica-2.log
      kubeproof check trace.ndjson --spec commit.py
      kubectl get pods -A -w -o json | kubeproof check -
    """
    return report.run_all(*make_jobs(fill_options(CheckOptions, values), report.make_execution(jobs, cluster), announces=True))
