"""`kubeproof conform apiserver`: tests API servers with concurrent clients, enumerated races and faults.

The servers are either started here, or already run and are named by contexts. This module keeps the options of the two ways
apart, so that no option is silently ignored and no cluster is used unasked. The test is in conform/apiserver/.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Mapping, Sequence
from pathlib import Path

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.completion import (
    make_id_completer,
)
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.options import add_engine_options, create_out_folder, make_list_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.progress import open_progress_line
from kubeproof.conformance.report.apiserver import format_api_server_result
from kubeproof.conformance.run.extras import require_extra
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.verdict import InvalidInput, Result


def _parse_commands(_context: click.Context, _parameter: click.Parameter, texts: Sequence[str]) -> dict[str, str]:
    commands = {}
    for text in texts:
        name, _, command = text.partition("=")
        if not re.fullmatch(r"[\w.-]+", name) or not command.strip() or name in commands:
            raise InvalidInput("--custom-fault", None, f"expected NAME=COMMAND with a name of its own, got {text!r}")
        commands[name] = command
    return commands


def _parse_resources(_context: click.Context, _parameter: click.Parameter, names: Sequence[str]) -> Sequence[str]:
    for name in names:
        if not re.fullmatch(r"[a-z0-9-]+(\.[a-z0-9-]+)*", name):
            raise InvalidInput("--resource", None, f"expected a plural with its group, such as deployments.apps, got {name!r}")
    return names


@click.command("apiserver", cls=Command, manual="conform-apiserver.md")
@click.argument("command", nargs=-1, metavar="[-- COMMAND...]")
@click.option("--servers", type=click.IntRange(1, 9), metavar="N", help="Start N servers. Default: 2.")
@click.option("--etcd", metavar="FILE", help="The etcd to start. Default: the one on the PATH.")
@click.option("--store", metavar="COMMAND", help="Start this instead of etcd. {address} is its HOST:PORT, and {data} a folder.")
@make_list_option(
    "--faults",
    "The faults of the started servers, or `none`. Default: all.",
    make_id_completer("fault", "reference/apiserver-tests.md"),
)
@click.option("--context", "contexts", multiple=True, metavar="NAME", help="Test this running server instead. Repeatable.")
@click.option("--kubeconfig", metavar="FILE", help="The file with those contexts. Default: as for kubectl.")
@click.option(
    "--custom-fault",
    "commands",
    cls=Option,
    aliases=["--fault"],
    multiple=True,
    metavar="NAME=COMMAND",
    callback=_parse_commands,
    help="A shell command that starts a fault and ends it. Repeatable.",
)
@click.option(
    "--resource",
    "resources",
    multiple=True,
    metavar="PLURAL[.GROUP]",
    callback=_parse_resources,
    help="Test this resource. Repeatable. Default: configmaps, and on started servers also pods and a custom resource.",
)
@click.option("--object", "objects", multiple=True, metavar="FILE", help="A valid object of such a resource. Repeatable.")
@click.option("--no-races", is_flag=True, help="Omit the enumeration of races.")
@click.option(
    "--duration",
    "seconds",
    cls=Option,
    aliases=["--seconds"],
    type=Seconds(0, 3600),
    default="2s",
    show_default=True,
    help="Run the clients for this time without a fault, and then under each fault.",
)
@click.option("--rounds", type=click.IntRange(1), default=1, show_default=True, metavar="N", help="Do that N times.")
@click.option("--seed", type=click.IntRange(0), metavar="N", help="The seed of the clients' choices. Default: a random one.")
@click.option(
    "--timeout",
    type=Seconds(0.1, 3600),
    default="30s",
    show_default=True,
    help="Wait this long for a watch event, and four times as long for the recovery from a fault.",
)
@click.option(
    "--forbid",
    "forbids",
    multiple=True,
    metavar="HAZARD",
    shell_complete=make_id_completer("hazard", manual.HAZARDS),
    help="Count this hazard as a violation. Repeatable.",
)
@click.option("--out", type=click.Path(file_okay=False, path_type=Path), metavar="DIR", help="Save all Runs in this folder.")
@add_engine_options
def apiserver(
    command: tuple[str, ...],
    servers: int | None,
    etcd: str | None,
    store: str | None,
    faults: tuple[str, ...],
    contexts: tuple[str, ...],
    kubeconfig: str | None,
    commands: dict[str, str],
    resources: tuple[str, ...],
    objects: tuple[str, ...],
    no_races: bool,
    seconds: float,
    rounds: int,
    seed: int | None,
    timeout: float,
    forbids: tuple[str, ...],
    out: Path | None,
    report: Report,
) -> int:
    """Test API servers with concurrent clients, enumerated races and faults.

    COMMAND starts a server, and gets the flags of kube-apiserver that the test needs. The default is the one on the PATH. With
    --context nothing is started: the test writes only into namespaces of its own, removes them, and injects only
    custom faults.

    \b
    Examples:
      kubeproof conform apiserver
      kubeproof conform apiserver -- ./my-fork --feature-gates=MyGate=true
      kubeproof conform apiserver --store 'kine --listen-address {address}'
      kubeproof conform apiserver --context a --context b --resource widgets.example.com --object widget.yaml
    """
    require_extra("server", "kubeproof conform apiserver")
    from kubeproof.conformance.conform.apiserver.campaign import Plan
    from kubeproof.conformance.conform.apiserver.cluster import Setup
    from kubeproof.conformance.conform.apiserver.hazards import HAZARDS
    from kubeproof.conformance.conform.apiserver.resources import read_object
    from kubeproof.conformance.conform.apiserver.result import KIND, check_api_servers
    from kubeproof.conformance.record.interruption import interrupt_on_signals
    from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig

    require_known("--forbid", forbids, HAZARDS)
    if not all(contexts):  # An unset variable in a script must not select the current context.
        raise InvalidInput("--context", None, "expected the name of a context, got an empty one")
    if contexts:
        of_started = {
            "COMMAND": command or None,
            "--servers": servers,
            "--etcd": etcd,
            "--store": store,
            "--faults": faults or None,
        }
        _reject(of_started, "expected either this or --context, which starts no servers")
    else:
        _reject({"--kubeconfig": kubeconfig}, "expected --context, too: the current context is never used unasked")
    if store is not None:
        _reject({"--etcd": etcd}, "expected either this or --store")
    create_out_folder(out)

    def check(subject: str, limits: Limits) -> Result:
        running = [read_kubeconfig(kubeconfig, context) for context in dict.fromkeys(contexts)]
        plan = Plan(
            servers=running or Setup(command, servers or 2, etcd, store),
            resources=resources,
            objects=[read_object(path) for path in objects],
            faults=() if running else _choose_faults(faults, has_etcd=store is None),
            commands=commands,
            has_races=not no_races,
            seconds=seconds,
            rounds=rounds,
            seed=secrets.randbits(32) if seed is None else seed,
            timeout_s=timeout,
        )
        with interrupt_on_signals(), open_progress_line() as show:
            return check_api_servers(subject, plan, forbids, out, limits, show or (lambda _: None))

    program = command[0] if command and not command[0].startswith("-") else "kube-apiserver"
    return report.check_all(KIND, [", ".join(contexts) or program], check, format_api_server_result)


def _reject(options: Mapping[str, object], problem: str) -> None:
    for option, value in options.items():
        if value is not None:
            raise InvalidInput(option, None, problem)


def _choose_faults(names: tuple[str, ...], *, has_etcd: bool) -> list[str]:
    from kubeproof.conformance.conform.apiserver.faults import FAULTS, NEW_LEADER

    possible = [name for name in FAULTS if has_etcd or name != NEW_LEADER]
    if names in ((), ("all",)):
        return possible
    if names == ("none",):
        return []
    require_known("--faults", names, possible)
    return [*names]
