"""`kubeproof conform elector`: tests an implementation of leader election against the proven specification."""

from fractions import Fraction
from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Duration
from kubeproof.conformance.cli.options import (
    Decorator,
    add_acceptance_options,
    add_engine_options,
    fill_options,
    forbid_option,
    make_jobs_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.conform.elector.job import make_jobs
from kubeproof.conformance.commands.conform.elector.options import DEFAULTS, ElectorOptions


def _convert_to_seconds(context: click.Context, parameter: click.Parameter, duration: Fraction) -> int:
    if duration.denominator != 1:
        raise click.BadParameter(f"expected whole seconds, got {float(duration):g}s", context, parameter)
    return int(duration)


def _make_timer_option(name: str, help_: str) -> Decorator:
    default = f"{getattr(DEFAULTS, name)}s"
    return click.option(
        f"--{name}", type=Duration(), default=default, show_default=True, callback=_convert_to_seconds, help=help_
    )


def _make_marker_option(name: str, help_: str) -> Decorator:
    return click.option(f"--{name}", metavar="REGEX", default=getattr(DEFAULTS, name), show_default=True, help=help_)


@click.command("elector", cls=Command, manual="electors.md")
@click.argument("command", nargs=-1, metavar="-- COMMAND...")
@_make_timer_option("lease", "The driver's lease duration.")
@_make_timer_option("renew", "The driver's renew deadline.")
@_make_timer_option("retry", "The driver's retry period.")
@_make_marker_option("leading", "The line that it prints when its work starts.")
@_make_marker_option("stopped", "The line that it prints when its work has ended.")
@click.option("--existing-lease", is_flag=True, help="Start each test with an empty Lease, for an elector that creates none.")
@click.option("--only", metavar="REGEX", help="Run only the tests whose names match, and those without a fault that they need.")
@forbid_option
@click.option("--out", type=click.Path(file_okay=False), metavar="DIR", help="Save all Runs in this folder.")
@make_jobs_option("as many as the memory allows")
@add_acceptance_options
@add_engine_options
def elector(report: Report, **values: Any) -> int:
    """Test a library for leader election, in any language, by injecting a fault at each of its requests.

    COMMAND starts a driver: a small program that runs your library, prints LEADING when it starts to work as the leader, and
    prints STOPPED when that work has ended. `kubeproof init --examples` writes drivers for Python, Go and Java.

    kubeproof serves the API itself, so you need no cluster. The driver finds its settings in the environment variables
    KUBECONFIG, ELECTOR_ID, ELECTOR_NAME, ELECTOR_NAMESPACE, ELECTOR_LEASE, ELECTOR_RENEW and ELECTOR_RETRY.

    \b
    Examples:
      kubeproof conform elector -- python examples/electors/driver.py
      kubeproof conform elector --only '^partition' --out runs -- ./driver
    """
    return report.run_all(*make_jobs(fill_options(ElectorOptions, values), report.make_execution()))
