"""`kubeproof serve`: the reference for a real kubectl."""

from __future__ import annotations

import resource
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from kubeproof.conformance.report.results import printable
from kubeproof.conformance.run.extras import how_to_get

if TYPE_CHECKING:
    from kubeproof.conformance.serve.etcd.tls import Tls
    from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
    from kubeproof.impl.apiserver.access import Authorization

NODES_MAX = 250
"""Each node has a number, which is a part of the addresses of its pods."""
OPEN_MAX = 10_240
"""The limit of open files that macOS accepts where its hard limit is infinite."""
COMPONENTS = "kube-scheduler", "kube-controller-manager", "cloud-controller-manager"
OF_ETCD = "cert_file", "key_file", "trusted_ca_file", "client_cert_auth", "allow_unauthenticated"
MEANINGS = {
    "--etcd": {"etcd", "masters", "chaos", "seed", "address", "port", "out", "bugs", *OF_ETCD},
    "--masters": {
        "masters",
        "nodes",
        "without",
        "chaos",
        "seed",
        "address",
        "port",
        "kubeconfig",
        "out",
        "bugs",
        "authorization",
    },
}
"""The parameters that have a meaning with these options."""
NEED = {"bugs": "--masters or --etcd", "chaos": "--masters", "seed": "--masters", **dict.fromkeys(OF_ETCD, "--etcd")}
"""The parameters that have none without them."""


def _address(_context: click.Context, _parameter: click.Parameter, value: str) -> str:
    try:
        return str(ip_address(value))
    except ValueError:
        raise click.BadParameter(f"expected an IP address, got {value!r}") from None


@contextmanager
def _extra_needed() -> Iterator[None]:
    """Name the extra if one of its packages is missing."""
    try:
        yield
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("cryptography", "grpc", "httptools", "uvicorn"):
            raise
        raise click.ClickException(f"kubeproof serve needs the extra `server`: {how_to_get('server')}") from None


@click.command()
@click.option(
    "--nodes", type=click.IntRange(0, NODES_MAX), default=3, show_default=True, metavar="N", help="How many nodes run pods."
)
@click.option("--api-only", is_flag=True, help="Serve only the API: no scheduler, no controllers, no nodes.")
@click.option(
    "--without", multiple=True, type=click.Choice(COMPONENTS), help="Leave out a component, as one of yours runs. Repeatable."
)
@click.option(
    "--authorization",
    type=click.Choice(["AlwaysAllow", "RBAC"]),
    default="AlwaysAllow",
    show_default=True,
    help="Whether roles and bindings decide what users and service accounts may do.",
)
@click.option("--kubeconfig", metavar="FILE", help="Where to write the kubeconfig. Default: a temporary file.")
@click.option(
    "--address", default="127.0.0.1", show_default=True, metavar="IP", callback=_address, help="The address to listen on."
)
@click.option("--port", type=click.IntRange(0, 65535), default=0, metavar="N", help="The port to listen on. Default: a free one.")
@click.option("--data", metavar="DIR", help="Keep the objects in this folder. Default: in memory.")
@click.option("--out", metavar="RUN", help="Record all requests and responses, with secrets, as a Run.")
@click.option("--scheduler-config", "config", metavar="FILE", help="A KubeSchedulerConfiguration. Default: that of Kubernetes.")
@click.option("--scheduler-plugins", "plugins", metavar="FILE.py", help="Plugins of your own.")
@click.option(
    "--masters", type=click.IntRange(1, 9), metavar="N", help="Run N masters, each with an address. With --etcd: N members."
)
@click.option("--chaos", default="", metavar="NAME,...", help="With --masters: faults, such as pause and partition.")
@click.option("--seed", type=int, default=1, show_default=True, metavar="S", help="With --masters: seed of all random choices.")
@click.option("--etcd", is_flag=True, help="Serve only the store, to clients of etcd such as a real API server.")
@click.option(
    "--bug", "bugs", multiple=True, metavar="NAME", help="With --masters or --etcd: switch on a documented bug. Repeatable."
)
@click.option("--cert-file", metavar="FILE", help="With --etcd: serve TLS with this certificate.")
@click.option("--key-file", metavar="FILE", help="With --etcd: the key of the certificate.")
@click.option(
    "--trusted-ca-file", metavar="FILE", help="With --etcd: require client certificates that this authority has signed."
)
@click.option("--client-cert-auth", is_flag=True, help="With --etcd: require client certificates. It needs --trusted-ca-file.")
@click.option("--allow-unauthenticated", is_flag=True, help="With --etcd: serve other machines without client certificates.")
@click.pass_context
def serve(
    context: click.Context,
    nodes: int,
    api_only: bool,
    without: tuple[str, ...],
    authorization: Authorization,
    kubeconfig: str | None,
    address: str,
    port: int,
    data: str | None,
    out: str | None,
    config: str | None,
    plugins: str | None,
    masters: int | None,
    chaos: str,
    seed: int,
    etcd: bool,
    bugs: tuple[str, ...],
    cert_file: str | None,
    key_file: str | None,
    trusted_ca_file: str | None,
    client_cert_auth: bool,
    allow_unauthenticated: bool,
) -> int:
    """Serve a small cluster over HTTPS, for kubectl and other clients.

    It prints one line when it is ready, and ends by Ctrl-C or SIGTERM. It needs the extra `server`.

    \b
    Examples:
      kubeproof serve                                 print the kubectl command to use
      kubeproof serve --kubeconfig config --data dir  keep the objects for the next time
      kubeproof serve --masters 3 --chaos pause       see what your operator does when its master stands still
      kubeproof serve --etcd                          print the etcdctl command to use
    """
    _reject_unused(context, "--etcd" if etcd else "--masters" if masters else None)
    _raise_limit_of_open_files()
    plan = None
    if masters:
        from kubeproof.conformance.systems.kubernetes.simulation.plan import plan_of

        plan = plan_of(masters, nodes, seed, [name for name in chaos.split(",") if name], bugs=bugs, option="--chaos")
    if etcd:
        from kubeproof.conformance.serve.etcd.tls import read_tls

        tls = read_tls(cert_file, key_file, trusted_ca_file, client_cert_auth=client_cert_auth)
        return _serve_etcd(plan, address, port, out, bugs, tls, allow_unauthenticated)
    if plan:
        _serve_masters(plan, without, address, port, kubeconfig, out, authorization)
        return 0
    from kubeproof.conformance.run.limits import Limits
    from kubeproof.conformance.schedule.configuration import configured

    with _extra_needed():
        from kubeproof.conformance.serve import components, server

    def ready(url: str, config: Path) -> None:
        click.echo(f"{url} is ready: kubectl --kubeconfig {printable(str(config))} get namespaces")

    with configured(config, plugins, Limits()) as configuration:
        options = server.Options(address, port, kubeconfig, data, out, authorization=authorization)
        if not api_only:
            options = options._replace(components=partial(components.control_plane, nodes, Random(), configuration, without))
        server.serve(options, ready)
    return 0


def _raise_limit_of_open_files() -> None:
    """Each watch has a connection, and the soft limit of macOS is 256. Go's runtime raises it, too, for etcd and Kubernetes."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in (hard, OPEN_MAX):
        if wanted > soft >= 0:
            with suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
                return


def _reject_unused(context: click.Context, mode: str | None) -> None:
    """Reject options that have no meaning beside others."""
    for parameter in context.command.params:
        name = str(parameter.name)
        if context.get_parameter_source(name) is not ParameterSource.COMMANDLINE:
            continue
        if mode and name not in MEANINGS[mode]:
            raise click.UsageError(f"{parameter.opts[0]} has no meaning with {mode}")
        needed = NEED.get(name, "")
        if needed and not (mode and mode in needed) and context.params["masters"] is None:
            raise click.UsageError(f"{parameter.opts[0]} needs {needed}")


def _serve_masters(
    plan: Plan,
    without: tuple[str, ...],
    address: str,
    port: int,
    kubeconfig: str | None,
    out: str | None,
    authorization: Authorization,
) -> None:
    """Serve a cluster with several masters."""
    with _extra_needed():
        from kubeproof.conformance.serve import masters

    def ready(urls: Mapping[str, str], config: Path) -> None:
        command = f"kubectl --kubeconfig {printable(str(config))} --context {[*urls][-1]} get nodes"
        click.echo(f"{' '.join(urls.values())} are ready: {command}")

    masters.serve(masters.Options(plan, without, address, port, kubeconfig, out, authorization), ready)


def _serve_etcd(
    plan: Plan | None,
    address: str,
    port: int,
    out: str | None,
    bugs: tuple[str, ...],
    tls: Tls | None,
    allows_unauthenticated: bool,
) -> int:
    """Serve the store. The exit code is 1 if it panics."""
    with _extra_needed():
        from kubeproof.conformance.serve.etcd import server

    def ready(urls: Sequence[str]) -> None:
        verb = "are" if len(urls) > 1 else "is"
        files = "" if tls is None else " --cacert FILE" if tls.trusted is None else " --cacert FILE --cert FILE --key FILE"
        click.echo(f"{' '.join(urls)} {verb} ready: etcdctl --endpoints {','.join(urls)}{files} endpoint status")

    panic = server.serve(server.Options(address, port, out, bugs, plan, tls, allows_unauthenticated), ready)
    if panic:
        click.echo(f"kubeproof serve: the store has panicked: {printable(panic)}", err=True)
    return 1 if panic else 0
