"""`kubeproof failover-time`, the former spelling of `kubeproof failover --lease`, which keeps working."""

from __future__ import annotations

from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import add_common_options, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.timers import make_timer_options
from kubeproof.conformance.commands.failover_time.job import make_jobs
from kubeproof.conformance.commands.failover_time.options import TimingOptions


@click.command(cls=Command, manual="failover.md")
@make_timer_options()
@add_common_options
def failover_time(report: Report, **values: Any) -> int:
    """This is a former spelling of `kubeproof failover --lease DURATION`.

    It computes how long a component has no leader after each kind of failure. The verdict is `violated` if these timers allow
    two leaders of kube-controller-manager or of kube-scheduler. No timers can prevent that after a pause. Write durations as
    for Kubernetes (15s, 500ms, 1m30s), or in seconds.

    \b
    Examples:
      kubeproof failover --lease 15s --renew 10s --retry 2s
      kubeproof failover --lease 137s --renew 107s --retry 26s --clock-ratio 1.01
    """
    return report.run_all(*make_jobs(fill_options(TimingOptions, values), report.make_execution()))
