"""`kubeproof schedule`: predicts on which node a pod would run, and explains why not on the others.

It runs the reference scheduler on a saved dump of a cluster, so a Pending pod can be debugged without access to that cluster.
This module has the options; schedule/ makes the decision.
"""

from __future__ import annotations

import click

from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.options import add_common_options, release_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.report.results import format_result
from kubeproof.conformance.run.details.placement import PlacementDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Result
from kubeproof.impl.release import MIXED, Release


@click.command(cls=Command, manual="scheduler.md")
@click.option(
    "--cluster",
    "first",
    metavar="FILE...",
    multiple=True,
    required=True,
    help="What `kubectl get -o json`, `-o yaml` or `kubectl cluster-info dump -A` has printed.",
)
# A click option takes a fixed number of values, so the further files after --cluster arrive as arguments.
@click.argument("more", metavar="", nargs=-1)
@click.option(
    "--pod",
    metavar="POD",
    required=True,
    help="The manifests of pods, Deployments, Jobs and so on, or NAMESPACE/NAME of a pod in the cluster.",
)
@click.option(
    "--scheduler-config",
    "config",
    cls=Option,
    aliases=["--config"],
    metavar="FILE",
    help="A KubeSchedulerConfiguration. Default: that of Kubernetes.",
)
@click.option("--scheduler-plugins", "plugins", cls=Option, aliases=["--plugins"], metavar="FILE.py", help="Custom plugins.")
@click.option("--without-bugs", is_flag=True, help="Decide as kube-scheduler would without its known bugs.")
@release_option
@add_common_options
def schedule(
    first: tuple[str, ...],
    more: tuple[str, ...],
    pod: str,
    config: str | None,
    plugins: str | None,
    without_bugs: bool,
    release: Release | None,
    report: Report,
) -> int:
    """Predict where kube-scheduler places a pod, or all pods of a workload, and why not elsewhere.

    It reads files only, and never calls a cluster. FILE is compressed or not, or - for standard input.

    \b
    Examples:
      kubectl get nodes,pods -A -o json | kubeproof schedule --cluster - --pod web.yaml
      kubeproof schedule --cluster nodes.yaml pods.yaml --pod default/web
    """
    from kubeproof.conformance.commands.schedule.presenter import format_table
    from kubeproof.conformance.schedule.placement import place

    def format_placement(result: Result) -> list[str]:
        rows = format_table(result.details) if isinstance(result.details, PlacementDetails) else []
        return [*format_result(result), *rows]

    def place_pod(wanted: str, limits: Limits) -> Result:
        return place([*first, *more], wanted, config, limits, plugins, without_bugs=without_bugs, release=release or MIXED)

    return report.check_all("placement", [pod], place_pod, format_placement)
