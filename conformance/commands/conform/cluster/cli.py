"""`kubeproof conform cluster`: tests any implementation of Kubernetes from its kubeconfig."""

from pathlib import Path
from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.fault_options import parse_commands
from kubeproof.conformance.cli.options import (
    add_acceptance_options,
    add_engine_options,
    fill_options,
    make_jobs_option,
    make_release_option,
    print_listing,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.conform.cluster.options import DEFAULTS, GENERATED, JOBS, ROUNDS, ClusterOptions
from kubeproof.conformance.run.process.extras import require_extra
from kubeproof.conformance.run.results.result import InvalidInput


@click.command("cluster", cls=Command, manual="conform-cluster.md")
@click.argument("plans", nargs=-1, metavar="[PLAN]...")
@click.option("--kubeconfig", metavar="FILE", help="The cluster to test. There is no default.")
@click.option("--context", metavar="NAME", help="The context, if that file has several.")
@click.option("--list", "is_listing", is_flag=True, help="List the plans that ship.")
@click.option("--generate", type=click.IntRange(1, 10**5), metavar="N", help="Run N newly generated plans.")
@click.option(
    "--seed",
    type=click.IntRange(0),
    default=0,
    metavar="N",
    help=f"The seed of --generate. Default: 0. Another one adds {GENERATED} such plans to the default run.",
)
@click.option("--family", "families", multiple=True, metavar="NAME", help="With --generate: only such plans. Repeatable.")
@click.option(
    "--failover",
    "failovers",
    multiple=True,
    metavar="NAME=COMMAND",
    callback=parse_commands,
    help="A shell command that kills, pauses or restarts a part of the cluster, and ends that fault. Repeatable.",
)
@click.option(
    "--rounds", type=click.IntRange(1, 10**4), default=ROUNDS, show_default=True, metavar="N", help="Run each failover N times."
)
@click.option(
    "--cluster-nodes", metavar="IMAGE", help="Run pods with this image on the cluster's own nodes, instead of simulating nodes."
)
@click.option(
    "--scheduler-name",
    default=DEFAULTS.scheduler_name,
    metavar="NAME",
    help="Test the scheduler with this schedulerName. Default: the one that a new pod gets.",
)
@click.option("--allow-workloads", is_flag=True, help="Test the cluster although it has workloads.")
@click.option(
    "--patience",
    type=Seconds(0.1, 3600),
    default=f"{DEFAULTS.patience}s",
    show_default=True,
    help="Wait this long for a write that the cluster should make.",
)
@click.option("--no-shrink", is_flag=True, help="Do not look for the fewest steps that reproduce a difference.")
@make_release_option("the nearest to the cluster's")
@add_acceptance_options
@click.option("--out", type=click.Path(file_okay=False), metavar="DIR", help="Save the traces of the tests in this folder.")
@make_jobs_option(f"{JOBS} plans, which mostly wait")
@add_engine_options
def cluster(is_listing: bool, failovers: dict[str, str], rounds: int, report: Report, **values: Any) -> int:
    """Test the controllers and the scheduler of a running cluster, with nothing but access to its API.

    A PLAN is a list of steps that a user might take, such as to create and then scale a Deployment. Give the name of a built-in
    plan (see --list), or a YAML file as for `kubeproof operator`. If you give none of PLAN, --generate and --failover,
    kubeproof runs the built-in plans that together cover most. It changes only objects that it has created, and removes them,
    together with any pod that lands on its simulated nodes.

    \b
    Examples:
      kubeproof conform cluster --kubeconfig test.kubeconfig
      kubeproof conform cluster --kubeconfig test.kubeconfig --generate 200 --seed 1
      kubeproof conform cluster --kubeconfig test.kubeconfig --failover 'restart=docker restart control-plane-1'
    """
    from kubeproof.conformance.commands.conform.cluster.job import make_jobs

    if is_listing:
        _list_plans(as_json=report.as_json)
        return 0
    if values["kubeconfig"] is None:
        raise InvalidInput(
            "--kubeconfig", None, "expected the file of a cluster to test: the current context is never used unasked"
        )
    return report.run_all(*make_jobs(fill_options(ClusterOptions, values), report.make_execution(), failovers, rounds))


def _list_plans(*, as_json: bool) -> None:
    require_extra("server", "kubeproof conform cluster")
    from kubeproof.conformance.conform.cluster.plans import KUBELET_PLANS, load_cases, load_shipped

    rows = []
    for case in (*load_shipped(), *load_cases([*KUBELET_PLANS])):
        title = Path(case.plan.file).read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
        rows.append({"plan": case.name, "description": title})
    print_listing(rows, as_json=as_json)
