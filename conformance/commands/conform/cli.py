"""`kubeproof conform`: tests a real cluster, controller manager, scheduler, API server, store or elector, such as a fork."""

import click

from kubeproof.conformance.cli.command import Group, point_to_manual
from kubeproof.conformance.commands.conform.apiserver.cli import apiserver
from kubeproof.conformance.commands.conform.cluster.cli import cluster
from kubeproof.conformance.commands.conform.component.cli import make_command
from kubeproof.conformance.commands.conform.elector.cli import elector
from kubeproof.conformance.commands.conform.store.cli import store


@click.group(cls=Group, epilog=point_to_manual("conform.md"))
def conform() -> None:
    """Test whether a scheduler, controller manager, API server, etcd replacement, leader election library or running cluster
    behaves as Kubernetes requires.
    """


conform.add_command(make_command("controller-manager", "statefulset-rollout"))
conform.add_command(make_command("scheduler", "binding"))
conform.add_command(cluster)
conform.add_command(apiserver)
conform.add_command(store)
conform.add_command(elector)
