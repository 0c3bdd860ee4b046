"""`kubeproof failover-time`: evaluates the timing flags of a leader election."""

from __future__ import annotations

from typing import Any

import click

from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.options import add_common_options, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.failover_time.job import RELEASES_LEASE, make_jobs
from kubeproof.conformance.commands.failover_time.options import DEFAULTS, TimingOptions


@click.command(cls=Command, manual="failover.md")
@click.option("--lease", metavar="DURATION", default=DEFAULTS.lease, show_default=True, help="--leader-elect-lease-duration")
@click.option("--renew", metavar="DURATION", default=DEFAULTS.renew, show_default=True, help="--leader-elect-renew-deadline")
@click.option("--retry", metavar="DURATION", default=DEFAULTS.retry, show_default=True, help="--leader-elect-retry-period")
@click.option(
    "--clock-ratio",
    metavar="R",
    default=str(DEFAULTS.clock_ratio),
    show_default=True,
    help="Rate of the fastest clock to the slowest: 1.01",
)
@click.option(
    "--step-down",
    "step_down",
    cls=Option,
    aliases=["--releases"],
    is_flag=True,
    help="The leader releases its lease when it exits, as kube-scheduler does.",
)
@click.option(
    "--component", type=click.Choice(list(RELEASES_LEASE)), help="Check only this one. By default both have the timing."
)
@click.option("--coordinated", is_flag=True, help="The feature gate CoordinatedLeaderElection is on.")
@add_common_options
def failover_time(report: Report, **values: Any) -> int:
    """Time without a leader after each kind of failure, for the timing of your control plane.

    It is `violated` if this timing allows two leaders of kube-controller-manager or of kube-scheduler. After a pause no timing
    prevents that. Durations are written as for Kubernetes (15s, 500ms, 1m30s), or in seconds.

    \b
    Examples:
      kubeproof failover-time --lease 15s --renew 10s --retry 2s
      kubeproof failover-time --lease 137s --renew 107s --retry 26s --clock-ratio 1.01
    """
    return report.run_all(*make_jobs(fill_options(TimingOptions, values), report.make_execution()))
