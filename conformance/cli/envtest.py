"""`kubeproof envtest`: lets an operator's existing envtest suite run on the reference instead of real binaries.

controller-runtime's envtest starts the `kube-apiserver` and `etcd` that it finds in $KUBEBUILDER_ASSETS. This command writes
stand-ins with those names (envtest/assets.py), and prints their folder.
"""

import os
from importlib.util import find_spec
from pathlib import Path

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import release_option
from kubeproof.conformance.commands.configured_folder import read_configured_release
from kubeproof.conformance.run.process.extras import format_install_command
from kubeproof.conformance.run.settings.releases import choose_release


@click.command(cls=Command, manual="control-plane.md")
@click.argument("folder", required=False, type=click.Path(file_okay=False, path_type=Path))
@release_option
def envtest(folder: Path | None, release: str | None) -> int:
    """Run the envtest suites of controller-runtime on kubeproof's API server.

    This prints a folder, to which you set KUBEBUILDER_ASSETS. The folder contains `kube-apiserver`, `etcd`, and a `kubectl`
    that runs yours. Without FOLDER, it is created in your cache. Each suite gets a new API server, which needs the optional
    dependencies `kubeproof[server]`.

    \b
    These environment variables change it. Each takes a list:
      KUBEPROOF_ENVTEST_CONTROLLERS       what else runs: all, or garbage-collector, namespace, scheduler, nodes, ...
      KUBEPROOF_ENVTEST_IGNORE            unsupported flags, feature gates, plugins and versions that are no error
      KUBEPROOF_ENVTEST_WEBHOOK_NETWORKS  where webhooks may be besides loopback

    \b
    Examples:
      KUBEBUILDER_ASSETS=$(kubeproof envtest) go test ./...
      KUBEBUILDER_ASSETS=$(kubeproof envtest) KUBEPROOF_ENVTEST_CONTROLLERS=all go test ./...
    """
    from kubeproof.conformance.envtest.assets import write_assets

    if not (find_spec("uvicorn") and find_spec("httptools")):
        raise click.ClickException(f"kubeproof envtest needs the extra `server`: {format_install_command('server')}")
    choice = choose_release(release or read_configured_release())
    if choice.caveat:
        click.echo(choice.caveat, err=True)
    click.echo(os.fsencode(write_assets(folder, choice.model)))
    return 0
