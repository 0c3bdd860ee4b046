"""`kubeproof conform apiserver`: tests API servers with concurrent clients, enumerated races and faults."""

from typing import Any

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.fault_options import custom_fault_option, rounds_option
from kubeproof.conformance.cli.options import (
    add_acceptance_options,
    add_engine_options,
    fill_options,
    forbid_option,
    make_list_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.conform.apiserver.job import make_jobs
from kubeproof.conformance.commands.conform.apiserver.options import DEFAULTS, ApiServerOptions


def _list_faults() -> list[str]:
    return [entry.ids[0] for entry in manual.read_entries(manual.FAULTS) if "conform apiserver" in entry.section]


@click.command("apiserver", cls=Command, manual="conform-apiserver.md")
@click.argument("command", nargs=-1, metavar="[-- COMMAND...]")
@click.option("--servers", type=click.IntRange(1, 9), metavar="N", help="Start N servers. Default: 2.")
@click.option("--etcd", metavar="FILE", help="The etcd to start. Default: the one on the PATH.")
@click.option("--store", metavar="COMMAND", help="Start this instead of etcd. {address} is its HOST:PORT, and {data} a folder.")
@make_list_option(
    "--faults",
    "The faults of the started servers, or `none`. Default: all.",
    make_completer(_list_faults),
)
@click.option("--context", "contexts", multiple=True, metavar="NAME", help="Test this running server instead. Repeatable.")
@click.option("--kubeconfig", metavar="FILE", help="The file with those contexts. Default: as for kubectl.")
@custom_fault_option
@click.option(
    "--resource",
    "resources",
    multiple=True,
    metavar="PLURAL[.GROUP]",
    help="Test this resource. Repeatable. Default: configmaps, and on started servers also pods and a custom resource.",
)
@click.option("--object", "objects", multiple=True, metavar="FILE", help="A valid object of such a resource. Repeatable.")
@click.option("--no-races", is_flag=True, help="Do not race two writes against each other at each step.")
@click.option(
    "--duration",
    type=Seconds(0, 3600),
    default=f"{DEFAULTS.duration}s",
    show_default=True,
    help="Run the clients for this time without a fault, and then under each fault.",
)
@rounds_option
@click.option("--seed", type=click.IntRange(0), metavar="N", help="The seed of the clients' choices. Default: a random one.")
@click.option(
    "--timeout",
    type=Seconds(0.1, 3600),
    default=f"{DEFAULTS.timeout}s",
    show_default=True,
    help="Wait this long for a watch event, and four times as long for the recovery from a fault.",
)
@forbid_option
@click.option("--out", type=click.Path(file_okay=False), metavar="DIR", help="Save the traces of all tests in this folder.")
@add_acceptance_options
@add_engine_options
def apiserver(report: Report, **values: Any) -> int:
    """Test whether an API server keeps its guarantees while clients write concurrently and faults are injected.

    COMMAND starts your server, and kubeproof appends the flags of kube-apiserver that the test needs. Without COMMAND, it tests
    the kube-apiserver on the PATH. Besides random requests, it races two writes against each other at each step.

    With --context, kubeproof starts nothing and tests a running server. It then writes only into namespaces of its own, removes
    them at the end, and injects only the faults that you give with --custom-fault.

    \b
    Examples:
      kubeproof conform apiserver
      kubeproof conform apiserver -- ./my-fork --feature-gates=MyGate=true
      kubeproof conform apiserver --store 'kine --listen-address {address}'
      kubeproof conform apiserver --context a --context b --resource widgets.example.com --object widget.yaml
    """
    return report.run_all(*make_jobs(fill_options(ApiServerOptions, values), report.make_execution()))
