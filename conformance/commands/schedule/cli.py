"""`kubeproof schedule`: predicts on which node a pod would run, and explains why not on the others.

It runs the reference scheduler on a saved dump of a cluster, so a Pending pod can be debugged without access to that cluster.
"""

from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import add_common_options, fill_options, release_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.configured_folder import read_configured_release
from kubeproof.conformance.commands.schedule.job import make_jobs
from kubeproof.conformance.commands.schedule.options import ScheduleOptions


@click.command(cls=Command, manual="manifests.md")
@click.option(
    "--cluster",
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
    metavar="FILE",
    help="A KubeSchedulerConfiguration. Default: that of Kubernetes.",
)
@click.option("--scheduler-plugins", metavar="FILE.py", help="Also run the custom plugins in this file.")
@click.option("--without-bugs", is_flag=True, help="Decide as kube-scheduler would without its known bugs.")
@release_option
@add_common_options
def schedule(more: tuple[str, ...], report: Report, **values: Any) -> int:
    """Predict where kube-scheduler places a pod, or explain why the pod stays Pending.

    It also places all pods of a workload, and says why each other node was not chosen. It only reads files, and never calls a
    cluster. FILE may be compressed, or - for standard input.

    \b
    Examples:
      kubectl get nodes,pods -A -o json | kubeproof schedule --cluster - --pod web.yaml
      kubeproof schedule --cluster nodes.yaml pods.yaml --pod default/web
    """
    options = fill_options(ScheduleOptions, values)
    options.cluster += more
    options.release = options.release or read_configured_release(options.cluster)
    return report.run_all(*make_jobs(options, report.make_execution()))
