"""`kubeproof serve`: runs the reference implementation as a server, for real clients such as kubectl or an operator's tests.

This module rejects options that do not fit together, and starts one of four modes of serve/:

- By default, one API server with a scheduler, controllers and simulated nodes.
- With `-- COMMAND`, the same while that command runs. Afterwards the recorded trace is checked.
- With `--masters`, a control plane of several nodes, optionally under faults.
- With `--etcd`, only the store, over etcd's gRPC API.
"""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.completion import make_id_completer
from kubeproof.conformance.cli.options import make_list_option, release_option
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.configured_folder import read_configured_release
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.report.screen import format_screen
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.disk.output_kinds import KUBECONFIG, RUN
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.process.extras import format_install_command
from kubeproof.conformance.run.results.verdict import Verdict, exit_code
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.serve import NODES_MAX
from kubeproof.conformance.serve.feature_gates import has_coordinated_election
from kubeproof.conformance.serve.process import GARBAGE_THRESHOLDS, raise_limit_of_open_files

if TYPE_CHECKING:
    from kubeproof.conformance.serve.etcd.tls import Tls
    from kubeproof.conformance.serve.server import Options
    from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
    from kubeproof.impl.apiserver.access import Authorization
    from kubeproof.impl.node.stand_in import Rule

COMPONENTS = "kube-scheduler", "kube-controller-manager", "cloud-controller-manager"
ETCD_PARAMETERS = "cert_file", "key_file", "trusted_ca_file", "client_cert_auth", "allow_unauthenticated"
ALLOWED_IN_MODE = {
    "--etcd": {"etcd", "masters", "faults", "seed", "address", "port", "out", "keep_values", "bugs", *ETCD_PARAMETERS},
    "--masters": {
        "masters",
        "nodes",
        "without",
        "faults",
        "seed",
        "address",
        "port",
        "kubeconfig",
        "out",
        "keep_values",
        "bugs",
        "authorization",
        "release",
        "feature_gates",
    },
}
"""The parameters that each mode accepts."""
REQUIRED_MODE = {
    "bugs": "--masters or --etcd",
    "faults": "--masters",
    "seed": "--masters",
    **dict.fromkeys(ETCD_PARAMETERS, "--etcd"),
}
"""The parameters that are accepted only in some modes, with those modes."""


def _parse_address(_context: click.Context, _parameter: click.Parameter, value: str) -> str:
    try:
        return str(ip_address(value))
    except ValueError:
        raise click.BadParameter(f"expected an IP address, got {value!r}") from None


def _parse_image_rules(_context: click.Context, _parameter: click.Parameter, texts: tuple[str, ...]) -> list[Rule]:
    if not texts:
        return []
    from kubeproof.impl.node.stand_in import Rule

    try:
        return [*map(Rule.parse, texts)]
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


@contextmanager
def _explain_missing_extra() -> Iterator[None]:
    """Name the extra if one of its packages is missing."""
    try:
        yield
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("cryptography", "httptools", "uvicorn"):
            raise
        raise click.ClickException(f"kubeproof serve needs the extra `server`: {format_install_command('server')}") from None


class _Serve(Command):
    reader_of_outputs = "command"

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Run only what follows `--`: in `--apply *.yaml`, the second file is no command."""
        after = len(args) - args.index("--") - 1 if "--" in args else 0
        rest = super().parse_args(ctx, args)
        if len(command := ctx.params.get("command") or []) > after:
            ctx.fail(
                f"Got unexpected extra argument ({make_printable(command[0])}): a command follows --, and --apply takes one path"
            )
        return rest


@click.command(cls=_Serve, manual="control-plane.md")
@click.argument("command", nargs=-1, metavar="[-- COMMAND...]")
@click.option("--apply", "manifests", multiple=True, metavar="FILE|DIR", help="Apply these manifests at the start. Repeatable.")
@click.option(
    "--image",
    "rules",
    multiple=True,
    metavar="PATTERN=BEHAVIOR",
    callback=_parse_image_rules,
    help="How containers of matching images behave: fails, unready, slow, unpullable, ..., or KEY=VALUE. Repeatable.",
)
@click.option(
    "--nodes", type=click.IntRange(0, NODES_MAX), default=3, show_default=True, metavar="N", help="How many nodes run pods."
)
@click.option("--api-only", is_flag=True, help="Serve only the API: no scheduler, no controllers, no nodes.")
@click.option(
    "--without", multiple=True, type=click.Choice(COMPONENTS), help="Omit a component, to run yours instead. Repeatable."
)
@click.option(
    "--authorization",
    type=click.Choice(["AlwaysAllow", "RBAC"]),
    help="Whether roles and bindings decide what users and service accounts may do. Default: AlwaysAllow; with COMMAND, RBAC.",
)
@click.option(
    "--service",
    "services",
    multiple=True,
    metavar="NAMESPACE/NAME=URL",
    help="Call the webhooks of this Service at a URL. Repeatable.",
)
@click.option(
    "--webhook-network",
    "networks",
    multiple=True,
    metavar="CIDR",
    help="Call webhooks in this network, too. Default: only on loopback. Repeatable.",
)
@click.option(
    "--kubeconfig",
    cls=Option,
    writes=KUBECONFIG,
    metavar="FILE",
    help="Where to write the kubeconfig. Default: a temporary file.",
)
@click.option(
    "--address", default="127.0.0.1", show_default=True, metavar="IP", callback=_parse_address, help="The address to listen on."
)
@click.option("--port", type=click.IntRange(0, 65535), default=0, metavar="N", help="The port to listen on. Default: a free one.")
@click.option("--data", metavar="DIR", help="Keep the objects in this folder. Default: in memory.")
@click.option("--out", cls=Option, writes=RUN, metavar="RUN", help="Record all requests and responses in this file, for `check`.")
@click.option("--keep-values", is_flag=True, help="With --out: do not hide the values of env, arguments and Secrets.")
@click.option("--scheduler-config", "config", metavar="FILE", help="A KubeSchedulerConfiguration. Default: that of Kubernetes.")
@click.option("--scheduler-plugins", "plugins", metavar="FILE.py", help="Custom plugins.")
@click.option("--masters", type=click.IntRange(1, 9), metavar="N", help="Run N control-plane nodes. With --etcd: N members.")
@make_list_option(
    "--faults",
    "With --masters: faults, such as pause and partition.",
    make_id_completer("fault", manual.SIMULATIONS),
)
@click.option("--seed", type=int, default=1, show_default=True, metavar="S", help="With --masters: seed of all random choices.")
@click.option("--etcd", is_flag=True, help="Serve only the store, to clients of etcd such as a real API server.")
@click.option(
    "--bug",
    "bugs",
    multiple=True,
    shell_complete=make_id_completer("bug", manual.BUGS),
    metavar="NAME",
    help="With --masters or --etcd: inject a documented bug. Repeatable.",
)
@click.option("--cert-file", metavar="FILE", help="With --etcd: serve TLS with this certificate.")
@click.option("--key-file", metavar="FILE", help="With --etcd: the key of the certificate.")
@click.option(
    "--trusted-ca-file", metavar="FILE", help="With --etcd: require client certificates that this authority has signed."
)
@click.option("--client-cert-auth", is_flag=True, help="With --etcd: require client certificates. It needs --trusted-ca-file.")
@click.option("--allow-unauthenticated", is_flag=True, help="With --etcd: serve other machines without client certificates.")
@click.option(
    "--feature-gates", default="", metavar="GATE=BOOL", help="CoordinatedLeaderElection=true lets the API server elect leaders."
)
@release_option
@click.pass_context
def serve(
    context: click.Context,
    command: tuple[str, ...],
    manifests: tuple[str, ...],
    rules: list[Rule],
    nodes: int,
    api_only: bool,
    without: tuple[str, ...],
    authorization: Authorization | None,
    services: tuple[str, ...],
    networks: tuple[str, ...],
    kubeconfig: str | None,
    address: str,
    port: int,
    data: str | None,
    out: str | None,
    keep_values: bool,
    config: str | None,
    plugins: str | None,
    masters: int | None,
    faults: tuple[str, ...],
    seed: int,
    etcd: bool,
    bugs: tuple[str, ...],
    cert_file: str | None,
    key_file: str | None,
    trusted_ca_file: str | None,
    client_cert_auth: bool,
    allow_unauthenticated: bool,
    feature_gates: str,
    release: str | None,
) -> int:
    """Serve a small test cluster without containers, for kubectl and other clients. It can inject faults.

    It prints one line when it is ready, and exits on Ctrl-C or SIGTERM. It needs the optional dependencies
    `kubeproof[server]`.

    If you give a COMMAND, kubeproof runs it with KUBECONFIG and USE_EXISTING_CLUSTER=true, checks the requests that it has
    recorded, and exits with the command's code.

    \b
    Examples:
      kubeproof serve                                 print the kubectl command to use
      kubeproof serve --kubeconfig config --data dir  keep the objects for the next time
      kubeproof serve --apply crds -- pytest          run a test suite on a new cluster
      kubeproof serve --masters 3 --faults pause      test your operator against pauses of the control plane
      kubeproof serve --etcd                          print the etcdctl command to use
    """
    _reject_unused(context, "--etcd" if etcd else "--masters" if masters else None)
    if command and data:
        raise click.UsageError("--data has no meaning with a command, whose recording must start with an empty cluster")
    if command and out and (out == "-" or (Path(out).exists() and not Path(out).is_file())):
        raise click.UsageError("--out must be a regular file with a command, since the recording is checked afterwards")
    if keep_values and not out:
        raise click.UsageError("--keep-values needs --out")
    if rules and api_only:
        raise click.UsageError("--image has no meaning with --api-only")
    authorization = authorization or ("RBAC" if command else "AlwaysAllow")
    coordinates_elections = has_coordinated_election(feature_gates, "--feature-gates")
    raise_limit_of_open_files()
    if not (release or bugs or etcd):
        release = read_configured_release()
    choice = choose_release(release)
    if choice.caveat:
        click.echo(choice.caveat, err=True)
    plan = None
    if masters:
        from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan

        plan = make_cluster_plan(masters, nodes, seed, faults, bugs=bugs, release=release)
    if etcd:
        from kubeproof.conformance.serve.etcd.tls import read_tls

        tls = read_tls(cert_file, key_file, trusted_ca_file, client_cert_auth=client_cert_auth)
        return _serve_etcd(plan, address, port, out, bugs, tls, allow_unauthenticated, keep_values)
    concealed_out = None if keep_values else out
    complete_out = out if keep_values else None
    if plan:
        _serve_masters(
            plan, without, address, port, kubeconfig, concealed_out, complete_out, authorization, coordinates_elections
        )
        return 0
    with _explain_missing_extra(), pause_collector():
        from kubeproof.conformance.schedule.configuration import load_configuration
        from kubeproof.conformance.serve import components, server
        from kubeproof.conformance.serve.destinations import Destinations
        from kubeproof.conformance.serve.manifests import read_manifests
        from kubeproof.impl.node.stand_in import StandIn

        gc.set_threshold(*GARBAGE_THRESHOLDS)

    def ready(url: str, config: Path) -> None:
        click.echo(f"{url} is ready: kubectl --kubeconfig {make_printable(str(config))} get namespaces")

    with load_configuration(config, plugins, Limits()) as (configuration, _):
        options = server.Options(
            address, port, kubeconfig, data, concealed_out, complete_out, authorization=authorization, release=choice.model
        )
        options = options._replace(
            manifests=read_manifests(manifests),
            webhooks=Destinations.parse(services, networks),
            coordinates_elections=coordinates_elections,
        )
        if not api_only:
            control_plane = partial(components.assemble_control_plane, nodes, Random(), configuration, without, rules=rules)
            options = options._replace(components=control_plane, stand_in=StandIn(rules))
        if command:
            return _serve_command(options, command)
        server.serve(options, ready)
    return 0


def _reject_unused(context: click.Context, mode: str | None) -> None:
    """Reject options that the mode would ignore, and those that need another mode."""
    for parameter in context.command.params:
        name = str(parameter.name)
        if context.get_parameter_source(name) is not ParameterSource.COMMANDLINE:
            continue
        if mode and name not in ALLOWED_IN_MODE[mode] and context.params[name] != ():
            raise click.UsageError(f"{'a command' if name == 'command' else parameter.opts[0]} has no meaning with {mode}")
        needed = REQUIRED_MODE.get(name, "")
        # With both --etcd and --masters the mode is --etcd, but the options of --masters apply, too.
        if needed and not (mode and mode in needed) and context.params["masters"] is None:
            raise click.UsageError(f"{parameter.opts[0]} needs {needed}")


def _serve_command(options: Options, command: Sequence[str]) -> int:
    """Run a command on a cluster, and check the Run. Returns the command's exit code, or that of the check if the former is 0."""
    from kubeproof.conformance.check import check_file
    from kubeproof.conformance.run.process.interruption import interrupt_on_signals
    from kubeproof.conformance.serve.background import IN_CLUSTER, serve_in_background
    from kubeproof.conformance.serve.command import run_command

    with interrupt_on_signals(), TemporaryDirectory(prefix="kubeproof-") as folder:
        complete = Path(options.complete_out or Path(folder, "run.ndjson"))
        with serve_in_background(options, complete) as cluster:
            inherited = {name: value for name, value in os.environ.items() if name not in IN_CLUSTER}
            ended = run_command(command, inherited | cluster.environment)
        if ended.was_interrupted:
            return ended.code
        if not cluster.has_requests():
            click.echo("kubeproof serve: the command has sent no request, so there is nothing to check", err=True)
            return ended.code
        result = check_file(str(cluster.run), None, Limits())
        if result.verdict is Verdict.UNKNOWN and cluster.run != complete:
            result = check_file(str(complete), None, Limits())
            if result.verdict is not Verdict.UNKNOWN:
                problem = (
                    f"{make_printable(str(cluster.run))} hides confidential values, without which it cannot be checked later"
                )
                click.echo(f"kubeproof serve: {problem}; --keep-values saves them. The verdict below has used them.", err=True)
        if Path(result.subject).is_relative_to(folder):
            result = replace(result, subject="the cluster during the command")
        diagnosis = diagnose_all([present(result)])  # It quotes the Run, which goes with the folder.
    if ended.code:
        click.echo(f"kubeproof serve: the command has failed with exit code {ended.code}", err=True)
    else:
        click.echo("kubeproof serve: the command has succeeded; the verdict below is about the cluster's responses", err=True)
    if not (ended.code and result.verdict is Verdict.HOLDS):  # that verdict is about the server, and would read as a pass
        print_text(format_screen(diagnosis, has_failed=not result, offers_verbose=False), sys.stderr)
    return ended.code or exit_code([result.verdict])


def _serve_masters(
    plan: Plan,
    without: tuple[str, ...],
    address: str,
    port: int,
    kubeconfig: str | None,
    concealed_out: str | None,
    complete_out: str | None,
    authorization: Authorization,
    coordinates_elections: bool,
) -> None:
    """Serve a cluster with several control-plane nodes."""
    with _explain_missing_extra():
        from kubeproof.conformance.serve import masters

    def ready(urls: Mapping[str, str], config: Path) -> None:
        command = f"kubectl --kubeconfig {make_printable(str(config))} --context {[*urls][-1]} get nodes"
        click.echo(f"{' '.join(urls.values())} are ready: {command}")

    masters.serve(
        masters.Options(
            plan, without, address, port, kubeconfig, concealed_out, complete_out, authorization, coordinates_elections
        ),
        ready,
    )


def _serve_etcd(
    plan: Plan | None,
    address: str,
    port: int,
    out: str | None,
    bugs: tuple[str, ...],
    tls: Tls | None,
    allows_unauthenticated: bool,
    keeps_values: bool,
) -> int:
    """Serve the store. The exit code is 1 if it panics."""
    with _explain_missing_extra():
        from kubeproof.conformance.serve.etcd import server

    def ready(urls: Sequence[str]) -> None:
        verb = "are" if len(urls) > 1 else "is"
        files = ""
        if tls is not None:
            files = " --cacert FILE"
            if tls.trusted is not None:
                files += " --cert FILE --key FILE"
        click.echo(f"{' '.join(urls)} {verb} ready: etcdctl --endpoints {','.join(urls)}{files} endpoint status")

    panic = server.serve(server.Options(address, port, out, bugs, plan, tls, allows_unauthenticated, keeps_values), ready)
    if panic:
        click.echo(f"kubeproof serve: the store has panicked: {make_printable(panic)}", err=True)
    return 1 if panic else 0
