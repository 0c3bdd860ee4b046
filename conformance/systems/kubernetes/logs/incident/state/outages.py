"""Joins the services that fail at the same time into outages, and tells these from an orderly shutdown.

Without a quorum the API servers fail, and then the leaders lose their Leases. That is one outage, which is named after the
service on which the others depend.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LAG_S,
    QUIET_S,
    SERVICES,
    Period,
    Status,
    Subject,
    get_start,
    merge,
)

SHUTDOWN_S = 600.0
"""The machines of a control plane are shut down within this time of each other."""


class Outage(NamedTuple):
    """The `main` failure of a service, and the `others` that overlap with it. If any is open, the main one is."""

    main: Period
    others: list[Period]


def find_outages(periods: Sequence[Period]) -> list[Outage]:
    """Return the outages, the worst first: one that continues, and then the longest."""
    failures = [period for period in periods if period.subject in SERVICES and period.is_failure]
    if shutdown := find_shutdown(periods):
        failures = [period for period in failures if not accompanies(period, shutdown)]
    failures.sort(key=get_start, reverse=True)
    outages = []
    for whole in merge(failures):
        parts = []
        while failures and failures[-1].start <= whole.span[1]:
            parts.append(failures.pop())
        parts.sort(key=lambda part: (SERVICES.index(part.subject), -part.duration_s))
        groups = [parts]
        if not parts[0].is_open:  # What outlasts the repair of its cause is an outage of its own.
            groups = [[part for part in parts if part.is_open], [part for part in parts if not part.is_open]]
        outages += [Outage(group[0], group[1:]) for group in groups if group]
    return sorted(outages, key=lambda outage: (not outage.main.is_open, -outage.main.duration_s))


def find_shutdown(periods: Sequence[Period]) -> Period | None:
    """Return the time from the first stop to the last, if the logs end with all members or all API servers shut down."""
    stops = sorted((period for period in periods if period.value == Status.STOPPED and period.is_open), key=get_start)
    for subject in Subject.MEMBER, Subject.API_SERVER:
        own = sorted((period for period in periods if period.subject is subject), key=get_start)
        # A member that only its peers mention has no log, which could show its shutdown.
        logged = {period.name for period in own if period.value != Status.UNREACHABLE}
        last = {period.name: period for period in own if period.name in logged}
        remaining = [period for period in last.values() if period.value != Status.REMOVED]
        if remaining:
            return _join_stops(stops) if all(period in stops for period in remaining) else None
    return None


def _join_stops(stops: Sequence[Period]) -> Period:
    """Return the period of the sorted stops around that of the last server. A candidate, such as an operator, starts none."""
    servers = [stop for stop in stops if stop.subject is not Subject.CANDIDATE]
    first = next(stop for stop in servers if servers[-1].start - stop.start <= SHUTDOWN_S)
    return first.last_until(max(stop.start for stop in stops if stop.start - servers[-1].start <= SHUTDOWN_S))


def accompanies(failure: Period, shutdown: Period) -> bool:
    """Whether a failure is only what the processes log that are stopped later than others."""
    if failure.value == Status.STOPPED:
        return shutdown.start - failure.start <= SHUTDOWN_S
    # If logs are missing, the shutdown may have begun with their members.
    is_unseen = (failure.subject, failure.value) == (Subject.QUORUM, Status.DOUBTFUL) and failure.is_open
    has_begun = failure.start >= shutdown.start - (QUIET_S if is_unseen else CLOCKS_DIFFER_S)
    return failure.subject is not Subject.ALARM and has_begun and failure.end <= shutdown.end + LAG_S
