"""`kubeproof failover-time`: how long nobody leads after a failure, and whether two may."""

from __future__ import annotations

from fractions import Fraction

import click

from kubeproof.conformance.cli.options import report_options
from kubeproof.conformance.cli.output import Report, row
from kubeproof.conformance.report.results import lines_for_people
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict

SECONDS = click.IntRange(min=1, max=600)


@click.command()
@click.option("--lease", type=SECONDS, metavar="S", default=15, show_default=True, help="--leader-elect-lease-duration")
@click.option("--renew", type=SECONDS, metavar="S", default=10, show_default=True, help="--leader-elect-renew-deadline")
@click.option("--retry", type=SECONDS, metavar="S", default=2, show_default=True, help="--leader-elect-retry-period")
@click.option("--clock-ratio", metavar="R", default="1", show_default=True, help="Rate of the fastest clock to the slowest: 1.01")
@click.option("--releases", is_flag=True, help="The leader releases its lease when it ends, as kube-scheduler does.")
@report_options
def failover_time(lease: int, renew: int, retry: int, clock_ratio: str, releases: bool, report: Report) -> int:
    """Time without a leader after each kind of failure, for the timing of your control plane.

    It is `violated` if this timing allows two leaders. After a pause no timing prevents that.

    \b
    Examples:
      kubeproof failover-time --lease 15 --renew 10 --retry 2
      kubeproof failover-time --lease 137 --renew 107 --retry 26 --clock-ratio 1.01
    """
    from kubeproof.conformance.systems.election.failover_time import failures
    from kubeproof.impl.election.options import Options

    def judge(subject: str, _limits: Limits) -> Result:
        try:
            options = Options(lease_duration=lease, renew_deadline=renew, retry_period=retry, release_on_cancel=releases)
        except ValueError as error:
            raise InvalidInput("timing", None, str(error)) from error
        found = [*failures(options, _ratio(clock_ratio))]
        unsafe = [each.name for each in found if each.together is not None and each.name != "pause"]
        rows = {
            each.name: {"first": float(each.alone.first), "last": float(each.alone.last), "together": _number(each.together)}
            for each in found
        }
        message = f"two may lead after: {', '.join(unsafe)}" if unsafe else "only after a pause two may lead"
        verdict = Verdict.VIOLATED if unsafe else Verdict.HOLDS
        return Result(subject, "timing", verdict, "one_leader" if unsafe else None, message, details={"failures": rows})

    return report.judge("timing", [f"{lease}/{renew}/{retry} s"], judge, _lines)


def _ratio(text: str) -> Fraction:
    try:
        ratio = Fraction(text)
    except (ValueError, ZeroDivisionError):
        ratio = Fraction(0)
    if not 1 <= ratio <= 10:
        raise InvalidInput("--clock-ratio", None, f"expected a number from 1 to 10, got {text}")
    return ratio


def _number(value: Fraction | None) -> float | None:
    return None if value is None else float(value)


def _lines(result: Result) -> list[str]:
    failures = result.details.get("failures")
    if not isinstance(failures, dict):
        return lines_for_people(result)
    widths = 16, 18, 0
    table = [row(*zip(("after", "without a leader", "two leaders"), widths, strict=True))]
    for name, times in failures.items():
        together = "no" if times["together"] is None else f"for up to {times['together']:g} s"
        alone = f"{times['first']:g} to {times['last']:g} s"
        table.append(row(*zip((name, alone, together), widths, strict=True)))
    return [*lines_for_people(result), *[f"          {line}" for line in table]]
