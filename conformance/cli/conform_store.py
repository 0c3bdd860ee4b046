"""`kubeproof conform store`: tests whether a running etcd, or a replacement, behaves as kube-apiserver needs.

A store may implement etcd's API and still break Kubernetes, for example with a watch that skips events. This module has the
options for the connection; the checks, one for each need, are in conform/store/.
"""

from __future__ import annotations

import re

import click

from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.options import add_engine_options, parse_pattern
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.progress import open_progress_line
from kubeproof.conformance.cli.record import make_security
from kubeproof.conformance.report.store import format_store_result
from kubeproof.conformance.run.findings import Version
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.impl.release import parse_version


def _parse_release(_context: click.Context, _parameter: click.Parameter, text: str | None) -> Version | None:
    try:
        return None if text is None else parse_version(text)
    except ValueError as error:
        raise InvalidInput("--release", None, str(error)) from None


@click.command("store", cls=Command, manual="conform-store.md")
@click.option("--endpoint", metavar="URL", required=True, help="The store, such as http://127.0.0.1:2379.")
@click.option("--cacert", metavar="FILE", help="The authority of the server's certificate.")
@click.option("--cert", metavar="FILE", help="The client's certificate.")
@click.option("--key", metavar="FILE", help="The key of that certificate.")
@click.option("--user", metavar="NAME[:PASSWORD]", help="The user. Prompts for a missing password.")
@click.option(
    "--compact/--no-compact",
    default=None,
    help="Check compaction, which discards the history of the whole store, or omit it. With neither, its needs are `unknown`.",
)
@click.option("--only", metavar="REGEX", callback=parse_pattern, help="Check only the needs whose ids match.")
@click.option(
    "--timeout",
    type=Seconds(0.1, 3600),
    default="12s",
    show_default=True,
    help="Wait this long for a response, an event or a notification.",
)
@click.option(
    "--duration",
    "race_seconds",
    cls=Option,
    aliases=["--race-seconds"],
    type=Seconds(0, 86400),
    default="10s",
    show_default=True,
    help="Repeat each check of a race for this time.",
)
@click.option(
    "--release",
    metavar="VERSION",
    callback=_parse_release,
    help="The Kubernetes that will use the store. Older ones work without progress requests. Default: a current one.",
)
@add_engine_options
def store(
    endpoint: str,
    cacert: str | None,
    cert: str | None,
    key: str | None,
    user: str | None,
    compact: bool | None,
    only: re.Pattern[str] | None,
    timeout: float,
    race_seconds: float,
    release: Version | None,
    report: Report,
) -> int:
    """Check whether a store with etcd's API gives Kubernetes what it needs.

    Each need is checked on its own, with the requests of kube-apiserver. All keys are below /kubeproof/, and are deleted at the
    end. Other clients may use the store meanwhile.

    \b
    Examples:
      kubeproof conform store --endpoint http://127.0.0.1:2379 --compact
      kubeproof conform store --endpoint https://127.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key --no-compact
    """
    from kubeproof.conformance.conform.store.result import KIND, Options, check_store
    from kubeproof.conformance.record.interruption import interrupt_on_signals

    options = Options(make_security(cacert, cert, key, user), compact, only, timeout, race_seconds, release)

    def check(url: str, limits: Limits) -> Result:
        with interrupt_on_signals(), open_progress_line() as show:
            return check_store(url, options, limits, show)

    return report.check_all(KIND, [endpoint], check, format_store_result)
