"""Adds coordinated leader election to the incident timeline: the decisions of the API server, and elections that are stuck.

A Lease that stays expired violates no safety property. It is an outage, which the result names in a remark.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import ELECTION_S, Tenure
from kubeproof.conformance.systems.kubernetes.logs.incident.leases import LEASE_S
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import (
    Band,
    Mark,
    Place,
    Severity,
    Timeline,
    Weight,
    make_mark,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span, shorten_lease_name
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import Belief
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind


def collect_coordinated(logs: Iterable[Log]) -> Mapping[str, list[Entry]]:
    """Return the lines that only a coordinated election has, by Lease and in the order of time."""
    by_lease = defaultdict(list)
    entries = [entry for log in logs for entry in log.entries if entry.kind in (Kind.EXPIRED, Kind.GRANTS, Kind.PREFERS)]
    for entry in sorted(entries, key=lambda entry: entry.time):
        by_lease[entry.other].append(entry)
    return by_lease


def draw_decisions(entries: Sequence[Entry], timeline: Timeline) -> None:
    """Mark what the election controller has decided about one Lease."""
    lease = shorten_lease_name(entries[0].other)
    subject = f"Lease {entries[0].other}"
    for entry in entries:
        if entry.kind is Kind.GRANTS:
            what = f"{entry.log.name} elects a new holder of Lease {lease}"
            timeline.add(entry.log.name, make_mark(entry, Weight.HINT, what, Severity.NONE, subject))
    for first, *_ in split_runs([entry for entry in entries if entry.kind is Kind.PREFERS], LEASE_S):
        what = f"{first.log.name} tells the holder of Lease {lease} to step down for a better candidate"
        timeline.add(first.log.name, make_mark(first, Weight.FAULT, what, Severity.FAULT, subject, Depth.ROOT))


def draw_logged_vacancies(
    entries: Sequence[Entry], beliefs: Sequence[Belief], tenures: Sequence[Tenure], timeline: Timeline
) -> list[str]:
    """Draw where candidates keep finding one Lease expired, unless an audit log has that too. Return the sentences."""
    acquisitions = [belief.first.time for belief in beliefs]
    by_term = defaultdict(list)
    for entry in entries:
        if entry.kind is Kind.EXPIRED:
            by_term[bisect_left(acquisitions, entry.time)].append(entry)
    audited = [vacancy for tenure in tenures for vacancy in tenure.vacancies]
    sentences = []
    # A leader whose log is missing interrupts these lines for at least the duration of its Lease.
    for run in (run for term in by_term.values() for run in split_runs(term, LEASE_S)):
        first, last = run[0], run[-1]
        is_audited = any(vacancy.expiry.time < last.time and first.time < vacancy.read_at for vacancy in audited)
        if last.time - first.time > ELECTION_S and not is_audited:
            why = "its candidates find it expired, and wait to be elected. Restart the one that the Lease names, or else any"
            sentences.append(_draw_vacancy(first.other, first.time, last.time, why, (first.log.path, first.line), timeline))
    return sentences


def draw_audited_vacancies(tenures: Iterable[Tenure], timeline: Timeline, place: Callable[[int], Place]) -> list[str]:
    """Draw where reads have returned a Lease long after its expiry. Return the sentences."""
    sentences = []
    for tenure in tenures:
        for expiry, read_at, elected, preferred in tenure.vacancies:
            why = "the API server elects no candidate. Restart one"
            if elected:
                refusal = f"yields to the preferredHolder {preferred}" if preferred else "does not renew it"
                why = f"the API server has elected {elected}, which {refusal}. Restart the elected process"
            sentences.append(_draw_vacancy(tenure.lease, expiry.time, read_at, why, place(expiry.place), timeline))
    return sentences


def _draw_vacancy(lease: str, start: float, end: float, why: str, place: Place, timeline: Timeline) -> str:
    name = shorten_lease_name(lease)
    duration = format_time_span(end - start)
    what = f"Lease {name} has no leader for at least {duration}: {why}"
    lane = f"election of {name}"
    timeline.add(lane, Mark(start, Weight.LEADER, what, place, Severity.OUTAGE, f"Lease {lease}"))
    timeline.add(lane, Band(start, end, "gap", f"expired for {duration}", place))
    return what
