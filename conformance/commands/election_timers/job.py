"""The job of `kubeproof failover --lease`.

From the lease duration, the renew deadline and the retry period, systems/election/failover_time.py computes how long each kind
of failure leaves no leader, and whether two can be active at once. This module makes a result of that. A paused leader can
overlap with its successor under any timing, so only the other failures count as a violation.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.election_timers.options import TimingOptions
from kubeproof.conformance.commands.election_timers.presenter import TimingPresenter
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.table import prefer
from kubeproof.conformance.commands.timers import LEASE, RELEASES_LEASE, RENEW, RETRY
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.timing import (
    CLAUSES,
    ONE_LEADER,
    UNAVOIDABLE,
    FailoverTimes,
    TimingDetails,
    list_unsafe,
    state_condition,
)
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.durations import parse_duration
from kubeproof.conformance.run.settings.names import require_known

if TYPE_CHECKING:
    from kubeproof.conformance.systems.election.failover_time import Failure


def make_jobs(options: TimingOptions, _execution: Execution) -> list[Job]:
    """Return the job that evaluates a timing for one component, or for both. Raises InvalidInput."""
    from kubeproof.conformance.systems.election.coordinated_time import analyze_coordinated
    from kubeproof.conformance.systems.election.failover_time import (
        Timing,
        analyze_component,
        analyze_failures,
        compute_fencing_margin,
        compute_survivable_outage,
    )

    lease = _read_timer("--lease", options.lease)
    renew = _read_timer("--renew", options.renew)
    retry = _read_timer("--retry", options.retry)
    releases = options.step_down
    names = [name for name in RELEASES_LEASE if RELEASES_LEASE[name] or not releases]
    if options.component:
        names = [options.component]
        require_known("--component", names, RELEASES_LEASE)

    def check_timing(subject: str, limits: Limits) -> Result:
        try:
            timing = Timing(lease, renew, retry, releases or RELEASES_LEASE[names[0]])
        except ValueError as error:
            given = f"--lease {float(lease):g}s --renew {float(renew):g}s --retry {float(retry):g}s"
            raise InvalidInput(given, None, f"Kubernetes rejects these timers: {error}") from error
        ratio = _parse_ratio(str(options.clock_ratio))
        try:
            limits.check()
        except LimitReached as limit:
            return report_gap(subject, "timing", limit.make_gap())
        analyze = analyze_coordinated if options.coordinated else analyze_component
        timings = {name: replace(timing, release_on_cancel=releases or RELEASES_LEASE[name]) for name in names}
        components = {name: _tabulate(analyze(own, ratio)) for name, own in timings.items()}
        failures = components[names[0]] if options.coordinated else _tabulate(analyze_failures(timing, ratio))
        details = TimingDetails(failures, float(compute_survivable_outage(timing, ratio)), components)
        if not options.coordinated:  # There the API server decides when a Lease expires, so the theorems do not apply.
            details.fencing_margins = {name: float(compute_fencing_margin(own, ratio)) for name, own in timings.items()}
        findings = [*_find_overlaps(components)]
        message = _summarize_overlaps(components)
        if not findings:
            exception = state_condition(name for name in UNAVOIDABLE if name in failures)
            message = f"these timers allow only one active leader at a time, except {exception}, where no timers help"
        if permanent := [name for name, times in failures.items() if times.may_be_permanent]:
            message += f"; the time without a leader may never end {state_condition(permanent)}"
        return decide(Account([ONE_LEADER], findings)).make_result(subject, "timing", details, message=message)

    timers = f"lease duration {float(lease):g} s, renew deadline {float(renew):g} s, retry period {float(retry):g} s"
    subject = f"{float(lease):g}/{float(renew):g}/{float(retry):g} s"
    has_default_timers = [lease, renew, retry] == [*map(parse_duration, (LEASE, RENEW, RETRY))]
    present = prefer(partial(TimingPresenter, has_default_timers=has_default_timers), TimingDetails)
    return [Job("timing", subject, check_timing, lambda result: replace(present(result), label=timers))]


def _tabulate(failures: Iterable[Failure]) -> dict[str, FailoverTimes]:
    return {
        name: FailoverTimes(float(alone.first), float(alone.last), _convert_to_float(together), may_be_permanent)
        for name, alone, together, may_be_permanent in failures
    }


def _find_overlaps(components: Mapping[str, Mapping[str, FailoverTimes]]) -> Iterator[AnyFinding]:
    for component, failures in components.items():
        if unsafe := list_unsafe(failures):
            yield Finding(ONE_LEADER, f"{component} can have two active leaders {state_condition(unsafe)}", objects=(component,))


def _summarize_overlaps(components: Mapping[str, Mapping[str, FailoverTimes]]) -> str:
    """Return when there can be two leaders: first the failures that all components share, then those of single ones."""
    unsafe = {component: names for component, failures in components.items() if (names := list_unsafe(failures))}
    shared = [name for name in CLAUSES if unsafe and all(name in names for names in unsafe.values())]
    clauses = []
    if shared:
        clauses.append(f"{' and '.join(unsafe)} can have two active leaders {state_condition(shared)}")
    for component, names in unsafe.items():
        if own := [name for name in names if name not in shared]:
            clauses.append(f"{component} {'also' if shared else 'can have two active leaders'} {state_condition(own)}")
    return ", and ".join(clauses)


def _parse_ratio(text: str) -> Fraction:
    try:
        ratio = Fraction(text)
    except ValueError, ZeroDivisionError:
        ratio = Fraction(0)
    if not 1 <= ratio <= 10:
        raise InvalidInput("--clock-ratio", None, f"expected a number from 1 to 10, got {text}")
    return ratio


def _convert_to_float(value: Fraction | None) -> float | None:
    return None if value is None else float(value)


def _read_timer(name: str, given: str | float) -> Fraction:
    with suppress(ValueError):
        if seconds := parse_duration(given):
            return seconds
    raise InvalidInput(name, None, f"expected a positive duration, such as 15s, got {given!r}")
