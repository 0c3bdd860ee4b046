"""`kubeproof record`: records traces of real systems, which `kubeproof check` then checks.

- `record etcd` starts an etcd, or connects to one, and records random requests, optionally under faults.
- `record kubernetes` only lists and watches a running cluster.
- `record kubernetes-answers` sends a script of requests to a test cluster, to compare its responses with the reference's.

This module has the options; the recorders are in record/.
"""

from __future__ import annotations

import shlex
import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli.command import Command, Group, Option, point_to_manual
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.fault_options import custom_fault_option, rounds_option, stress_option
from kubeproof.conformance.cli.options import Decorator, make_list_option
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.disk.output_kinds import ETCD_TRACE, RESPONSES
from kubeproof.conformance.run.process.fault_commands import require_valid_commands
from kubeproof.conformance.run.text.progress import hide_progress

if TYPE_CHECKING:
    from kubeproof.conformance.record.etcd.client import User

FAULTS = ("kill", "restart", "pause", "leader")
YEAR_S = 365 * 24 * 3600


def ask_for_user(user: str | None) -> User | None:
    """Return the user of a store, and prompt for a missing password."""
    from kubeproof.conformance.record.etcd.client import User

    if user and ":" not in user:
        with hide_progress():
            user += ":" + click.prompt("Password", hide_input=True, err=True)
    return User(*user.split(":", 1)) if user else None


def make_endpoint_option(help_: str, *, required: bool = False) -> Decorator:
    """Return `--endpoint`, whose URLs may be separated by commas or given one by one. The command gets them as one text."""

    def join(_context: click.Context, _parameter: click.Parameter, texts: Sequence[str]) -> str | None:
        return ",".join(texts) if texts else None

    return click.option("--endpoint", multiple=True, required=required, metavar="URL,...", callback=join, help=help_)


@click.group(cls=Group, epilog=point_to_manual("client-histories.md"))
def record() -> None:
    """Record what a running cluster or etcd does, as a trace for `check`."""


@record.command("etcd", cls=Command, manual="client-histories.md")
@click.option(
    "--out", cls=Option, writes=ETCD_TRACE, metavar="FILE", required=True, help="The file to write, or - for standard output."
)
@click.option("--etcd", "binary", metavar="BINARY", help="The etcd to start. Default: the installed one.")
@make_endpoint_option("Record these members of a running store instead, under a key prefix of its own.")
@custom_fault_option
@rounds_option
@click.option("--compact", is_flag=True, help="Aim --custom-fault at compactions, which discard the history of the whole store.")
@stress_option
@click.option("--cacert", metavar="FILE", help="With --endpoint: the authority of the server's certificate.")
@click.option("--cert", metavar="FILE", help="With --endpoint: the client's certificate.")
@click.option("--key", metavar="FILE", help="With --endpoint: the key of that certificate.")
@click.option("--user", metavar="NAME[:PASSWORD]", help="With --endpoint: the user. Prompts for a missing password.")
@click.option("--members", type=click.IntRange(1, 9), default=1, show_default=True, metavar="N")
@click.option("--clients", type=click.IntRange(1, 100), default=1, show_default=True, metavar="N")
@click.option(
    "--operations",
    type=click.IntRange(min=1),
    default=1000,
    show_default=True,
    metavar="N",
    help="Send this many requests, from all clients together, or more until each fault was injected.",
)
@click.option("--seed", type=int, default=0, show_default=True, help="The same seed chooses the same requests and faults.")
@make_list_option("--faults", f"Faults to inject: {', '.join(FAULTS)}.", make_completer(lambda: FAULTS))
@click.option("--format", "format_", type=click.Choice(["run", "etcd-answers"]), default="run", show_default=True)
@click.option("--scenario", metavar="NAME", help="Reproduce a known bug of etcd instead. Exit with 1 if it does not occur.")
def record_etcd(
    out: str,
    binary: str | None,
    endpoint: str | None,
    custom_faults: dict[str, str],
    rounds: int,
    compact: bool,
    stress: bool,
    cacert: str | None,
    cert: str | None,
    key: str | None,
    user: str | None,
    members: int,
    clients: int,
    operations: int,
    seed: int,
    faults: tuple[str, ...],
    format_: str,
    scenario: str | None,
) -> int:
    """Start an etcd on this machine, and record its responses to random requests while faults are injected.

    kubeproof writes the requests, the responses and the watch events as a trace, in which `kubeproof check` looks for lost
    writes and stale reads. At the end, it stops that etcd and removes its data. The exit code is 1 if a member has exited by
    itself, and 2 if one has not recovered for another reason, or if one of the faults has never taken place.

    With --endpoint, it starts nothing, and injects only the faults that you give with --custom-fault. The exit code is 2 if one
    of them has changed nothing, or if the store has not recovered.

    With --format etcd-answers, it records the whole responses instead, so that `kubeproof check` can compare each with that of
    its own etcd. This needs a fixed order of requests, and therefore one client, one member and no faults.

    \b
    Examples:
      kubeproof record etcd --out run.ndjson --members 3 --clients 4 --faults kill,pause,leader
      kubeproof record etcd --out answers.ndjson --format etcd-answers
      kubeproof record etcd --out mine.ndjson --endpoint http://127.0.0.1:2379 --clients 4
      kubeproof record etcd --out case.ndjson --scenario two-changes-open-range
    """
    from kubeproof.conformance.record.etcd.aiming import Consent
    from kubeproof.conformance.record.etcd.command import CannotBeRecorded, record, record_running
    from kubeproof.conformance.record.etcd.custom_faults import list_faults
    from kubeproof.conformance.record.etcd.endpoint import Security
    from kubeproof.conformance.record.etcd.record import Plan
    from kubeproof.conformance.record.output import is_standard_output

    plan = Plan(members, clients, operations, seed, faults)
    if endpoint is not None and (binary or scenario or faults or members > 1 or format_ != "run"):
        raise click.UsageError(
            "--endpoint starts no etcd, so omit --etcd, --members, --format and --scenario, and use --custom-fault for --faults"
        )
    if endpoint is None and (custom_faults or cacert or cert or key or user):
        raise click.UsageError("--custom-fault, --cacert, --cert, --key and --user need --endpoint")
    for option, is_given in (("--rounds", rounds > 1), ("--compact", compact), ("--stress", stress)):
        if is_given and not custom_faults:
            raise click.UsageError(f"{option} needs --custom-fault")
    require_valid_commands(custom_faults)
    security = Security(cacert, cert, key, ask_for_user(user))
    try:
        if endpoint is not None:
            done = record_running(
                endpoint, plan, out, security, _warn, list_faults(custom_faults, rounds), Consent(compact, stress)
            )
        else:
            done = record(binary, plan, format_, scenario, out)
    except CannotBeRecorded as problem:
        raise click.ClickException(str(problem)) from None
    for line in f"{make_printable(out)}: {done.text}".split("\n"):
        click.echo(make_printable(line), err=is_standard_output(out))
    if not (scenario or is_standard_output(out)):
        click.echo(f"next: for a verdict, run `kubeproof check {make_printable(shlex.quote(out))}`")
    if not done.is_complete:
        return 2
    return 0 if done.as_expected else 1


def _warn(line: str) -> None:
    click.echo(make_printable(line), err=True)


@record.command("kubernetes", cls=Command, manual="checking-kubernetes.md")
@click.option("--kubeconfig", metavar="FILE", help="The cluster, and the credentials for it. Default: as for kubectl.")
@click.option("--context", "contexts", metavar="NAME", multiple=True, help="Record the API server of this context. Repeatable.")
@click.option("--out", metavar="DIR", required=True, help="The folder to write, with a file for each API server.")
@click.option(
    "--duration",
    "seconds",
    type=Seconds(0, YEAR_S),
    help="Stop after this time. Default: at Ctrl-C or SIGTERM.",
)
@click.option("--all-fields", is_flag=True, help="Keep whole objects, also the values of env, for custom invariants.")
@click.option("--whole-cluster", is_flag=True, help="Keep whole objects of more kinds, for `kubeproof check --whole-cluster`.")
def record_control_plane(
    kubeconfig: str | None, contexts: tuple[str, ...], out: str, seconds: float | None, all_fields: bool, whole_cluster: bool
) -> int:
    """Record how the objects of a running cluster change, without writing anything to it.

    kubeproof lists and watches pods, nodes, Leases, Events and other objects, but no Secrets or ConfigMaps. It keeps only the
    fields that `kubeproof check` needs. It uses the API server of the current context. To record several API servers, give a
    --context for each.

    \b
    Examples:
      kubeproof record kubernetes --out recorded --duration 10m
      kubeproof record kubernetes --out recorded --context master-1 --context master-2
      kubeproof check recorded
    """
    from kubeproof.conformance.record.kubernetes.watches import record

    done = record(kubeconfig, out, seconds, contexts, all_fields=all_fields, whole_cluster=whole_cluster)
    for gap in done.gaps:
        print_text([f"Warning: {make_printable(gap)}"], sys.stderr)
    click.echo(f"{make_printable(out)}: {done.lines:,} lines from {', '.join(map(make_printable, done.servers))}")
    return 0


@record.command("kubernetes-answers", cls=Command, manual="apiserver-responses.md")
@click.option("--kubeconfig", metavar="FILE", required=True, help="The test server, and the credentials for it.")
@click.option("--context", metavar="NAME", help="The context to use. Default: the current one.")
@click.option("--story", metavar="FILE", help="The request script, or a trace, to send. Default: the scripts that ship.")
@click.option("--allow-workloads", is_flag=True, help="Create cluster-wide objects although the cluster has workloads.")
@click.option(
    "--out", cls=Option, writes=RESPONSES, metavar="FILE", default="-", help="The file to write. Default: standard output."
)
def record_kubernetes(kubeconfig: str, context: str | None, story: str | None, out: str, *, allow_workloads: bool) -> int:
    """Send scripts of requests to a Kubernetes API server, and record its responses.

    kubeproof uses the server of the kubeconfig's current context. Each script gets a namespace of its own, and everything
    that it creates is deleted at the end. `kubeproof check` then compares the responses with those of its own API server.

    \b
    Example:
      kubeproof record kubernetes-answers --kubeconfig config --out mine.ndjson
      kubeproof check mine.ndjson
    """
    from kubeproof.conformance.conform.responses import record_shipped_scripts
    from kubeproof.conformance.record.kubernetes.record import record
    from kubeproof.conformance.record.output import is_standard_output

    if story:
        done = record(kubeconfig, story, out, context)
    else:
        done = record_shipped_scripts(kubeconfig, out, context, allows_workloads=allow_workloads)
    for reason in dict.fromkeys(done.unsent.values()):
        themes = ", ".join(theme for theme in done.unsent if done.unsent[theme] == reason)
        print_text([f"Note: skipped {themes}: {make_printable(reason)}"], sys.stderr)
    if done.unanswered:
        warning = f"Warning: no response to {done.unanswered:,} of the requests; `kubeproof check` says what the server lacks"
        print_text([warning], sys.stderr)
    click.echo(f"{make_printable(out)}: {done.requests:,} requests to {done.server}", err=is_standard_output(out))
    return 0
