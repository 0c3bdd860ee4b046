"""`kubeproof failover-time`: evaluates the timing flags of a leader election."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import click

from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.options import Decorator, add_common_options, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.failover_time.job import RELEASES_LEASE, make_jobs
from kubeproof.conformance.commands.failover_time.options import DEFAULTS, TimingOptions


def make_timer_options(*, hides_rare: bool = False) -> Decorator:
    """Return the options of a leader election, which `kubeproof failover` has too."""
    timer = partial(click.option, metavar="DURATION", show_default=True)
    rare = partial(click.option, hidden=hides_rare)
    options = [
        timer("--lease", default=DEFAULTS.lease, help="Your --leader-elect-lease-duration."),
        timer("--renew", default=DEFAULTS.renew, help="Your --leader-elect-renew-deadline."),
        timer("--retry", default=DEFAULTS.retry, help="Your --leader-elect-retry-period."),
        rare(
            "--clock-ratio",
            metavar="R",
            default=str(DEFAULTS.clock_ratio),
            show_default=True,
            help="How much faster one node's clock may run than another's, such as 1.01.",
        ),
        rare(
            "--step-down",
            "step_down",
            cls=Option,
            aliases=["--releases"],
            is_flag=True,
            help="The leader releases its Lease when it exits, as kube-scheduler does.",
        ),
        rare("--component", type=click.Choice(list(RELEASES_LEASE)), help="Only this component has the timers. Default: both."),
        rare("--coordinated", is_flag=True, help="The feature gate CoordinatedLeaderElection is on."),
    ]

    def add_options(command: Callable[..., int]) -> Callable[..., int]:
        for option in reversed(options):
            command = option(command)
        return command

    return add_options


@click.command(cls=Command, manual="failover.md")
@make_timer_options()
@add_common_options
def failover_time(report: Report, **values: Any) -> int:
    """Time without a leader after each kind of failure, for the timing of your control plane.

    It is `violated` if this timing allows two leaders of kube-controller-manager or of kube-scheduler. After a pause no timing
    prevents that. Durations are written as for Kubernetes (15s, 500ms, 1m30s), or in seconds. `kubeproof failover` takes the
    same options.

    \b
    Examples:
      kubeproof failover --lease 15s --renew 10s --retry 2s
      kubeproof failover --lease 137s --renew 107s --retry 26s --clock-ratio 1.01
    """
    return report.run_all(*make_jobs(fill_options(TimingOptions, values), report.make_execution()))
