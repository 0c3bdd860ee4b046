"""`kubeproof failover-time`: evaluates the timing flags of a leader election.

From the lease duration, the renew deadline and the retry period, systems/election/failover_time.py computes how long each kind
of failure leaves no leader, and whether two can be active at once. This module makes a result of that. A paused leader can
overlap with its successor under any timing, so only the other failures count as a violation.
"""

from __future__ import annotations

from fractions import Fraction

import click

from kubeproof.conformance.cli.durations import Duration
from kubeproof.conformance.cli.options import add_report_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.report.timing import format_timing
from kubeproof.conformance.run.details.timing import FailoverTimes, TimingDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict


@click.command()
@click.option("--lease", type=Duration(), default="15s", show_default=True, help="--leader-elect-lease-duration")
@click.option("--renew", type=Duration(), default="10s", show_default=True, help="--leader-elect-renew-deadline")
@click.option("--retry", type=Duration(), default="2s", show_default=True, help="--leader-elect-retry-period")
@click.option("--clock-ratio", metavar="R", default="1", show_default=True, help="Rate of the fastest clock to the slowest: 1.01")
@click.option("--releases", is_flag=True, help="The leader releases its lease when it exits, as kube-scheduler does.")
@add_report_options
def failover_time(lease: Fraction, renew: Fraction, retry: Fraction, clock_ratio: str, releases: bool, report: Report) -> int:
    """Time without a leader after each kind of failure, for the timing of your control plane.

    It is `violated` if this timing allows two leaders. After a pause no timing prevents that. Durations are written as for
    Kubernetes (15s, 500ms, 1m30s), or in seconds.

    \b
    Examples:
      kubeproof failover-time --lease 15s --renew 10s --retry 2s
      kubeproof failover-time --lease 137 --renew 107 --retry 26 --clock-ratio 1.01
    """
    from kubeproof.conformance.systems.election.failover_time import Timing, analyze_failures, compute_survivable_outage

    def check_timing(subject: str, _limits: Limits) -> Result:
        try:
            timing = Timing(lease, renew, retry, releases)
        except ValueError as error:
            raise InvalidInput("timing", None, str(error)) from error
        ratio = _parse_ratio(clock_ratio)
        found = [*analyze_failures(timing, ratio)]
        unsafe = [failure.name for failure in found if failure.together is not None and failure.name != "pause"]
        rows = {
            each.name: FailoverTimes(float(each.alone.first), float(each.alone.last), _convert_to_float(each.together))
            for each in found
        }
        message = (
            f"two leaders are possible after: {', '.join(unsafe)}" if unsafe else "two leaders are possible only after a pause"
        )
        verdict = Verdict.VIOLATED if unsafe else Verdict.HOLDS
        details = TimingDetails(rows, float(compute_survivable_outage(timing, ratio)))
        return Result(subject, "timing", verdict, "one_leader" if unsafe else None, message, details=details)

    return report.check_all("timing", [f"{float(lease):g}/{float(renew):g}/{float(retry):g} s"], check_timing, format_timing)


def _parse_ratio(text: str) -> Fraction:
    try:
        ratio = Fraction(text)
    except (ValueError, ZeroDivisionError):
        ratio = Fraction(0)
    if not 1 <= ratio <= 10:
        raise InvalidInput("--clock-ratio", None, f"expected a number from 1 to 10, got {text}")
    return ratio


def _convert_to_float(value: Fraction | None) -> float | None:
    return None if value is None else float(value)
