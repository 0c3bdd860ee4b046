"""`kubeproof conform store`: tests whether a running etcd, or a replacement, behaves as kube-apiserver needs.

A store may implement etcd's API and still break Kubernetes, for example with a watch that skips events. This module has the
options for the connection; the checks, one for each need, are in conform/store/.
"""

from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.fault_options import custom_fault_option, rounds_option, stress_option
from kubeproof.conformance.cli.options import add_acceptance_options, add_engine_options, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.record import ask_for_user, make_endpoint_option
from kubeproof.conformance.commands.conform.store.options import DEFAULTS, StoreOptions


@click.command("store", cls=Command, manual="conform-store.md")
@make_endpoint_option("The members of the store, such as http://127.0.0.1:2379.", required=True)
@click.option("--cacert", metavar="FILE", help="The authority of the server's certificate.")
@click.option("--cert", metavar="FILE", help="The client's certificate.")
@click.option("--key", metavar="FILE", help="The key of that certificate.")
@click.option("--user", metavar="NAME[:PASSWORD]", help="The user. Prompts for a missing password.")
@click.option(
    "--compact/--no-compact",
    default=None,
    help="Check compaction, which discards the history of the whole store, or omit it. With neither, its needs are `unknown`.",
)
@click.option("--only", metavar="REGEX", help="Check only the needs whose ids match.")
@custom_fault_option
@rounds_option
@stress_option
@click.option(
    "--timeout",
    type=Seconds(0.1, 3600),
    default=f"{DEFAULTS.timeout}s",
    show_default=True,
    help="Wait this long for a response, an event or a notification, and four times as long for the recovery from a fault.",
)
@click.option(
    "--duration",
    type=Seconds(0, 86400),
    default=f"{DEFAULTS.duration}s",
    show_default=True,
    help="Repeat each check of a race for this time.",
)
@click.option(
    "--release",
    metavar="VERSION",
    help="The Kubernetes that will use the store. Older ones work without progress requests. Default: a current one.",
)
@add_acceptance_options
@add_engine_options
def store(user: str | None, report: Report, **values: Any) -> int:
    """Check whether a store with etcd's API gives Kubernetes what it needs.

    kubeproof sends the requests that kube-apiserver would send, and gives a verdict for each behaviour on which Kubernetes
    relies, such as the order of watch events. It writes only keys below /kubeproof/, and deletes them at the end, so other
    clients may use the store meanwhile.

    With several members, it checks that each one has what the others have acknowledged. It runs each --custom-fault while
    clients and watchers work, and then checks the store again.

    \b
    Examples:
      kubeproof conform store --endpoint http://127.0.0.1:2379 --compact
      kubeproof conform store --endpoint https://127.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key --no-compact
      kubeproof conform store --endpoint a:2379,b:2379,c:2379 --compact --custom-fault 'restart=docker restart -t 0 a'
    """
    from kubeproof.conformance.commands.conform.store.job import make_jobs

    return report.run_all(*make_jobs(fill_options(StoreOptions, values), report.make_execution(), ask_for_user(user)))
