"""The click options for the timers of a leader election, for `kubeproof failover --lease`."""

from collections.abc import Callable
from functools import partial

import click

from kubeproof.conformance.commands.timers import CLOCK_RATIO, LEASE, RELEASES_LEASE, RENEW, RETRY


def add_timer_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of a leader election. Only `help --all` lists those that few users need."""
    timer = partial(click.option, metavar="DURATION", show_default=True)
    rare = partial(click.option, hidden=True)
    options = [
        timer("--lease", default=LEASE, help="Your --leader-elect-lease-duration."),
        timer("--renew", default=RENEW, help="Your --leader-elect-renew-deadline."),
        timer("--retry", default=RETRY, help="Your --leader-elect-retry-period."),
        click.option(
            "--clock-ratio",
            metavar="R",
            default=str(CLOCK_RATIO),
            show_default=True,
            help="How much faster one node's clock may run than another's, such as 1.01.",
        ),
        rare("--step-down", is_flag=True, help="The leader releases its Lease when it exits, as kube-scheduler does."),
        rare("--component", type=click.Choice(list(RELEASES_LEASE)), help="Only this component has the timers. Default: both."),
        rare("--coordinated", is_flag=True, help="The feature gate CoordinatedLeaderElection is on."),
    ]
    for option in reversed(options):
        command = option(command)
    return command
