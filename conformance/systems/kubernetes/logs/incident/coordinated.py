"""Adds coordinated leader election to the incident timeline: the decisions of the API server, and elections that are stuck.

A Lease that stays expired violates no safety property. It is an outage, and so a period of the state (state/).
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import ELECTION_S, Tenure
from kubeproof.conformance.systems.kubernetes.logs.incident.leases import LEASE_S
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period, Status, Subject, open_period
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import (
    Place,
    Severity,
    Timeline,
    Weight,
    make_mark,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import shorten_lease_name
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


def find_logged_vacancies(
    entries: Sequence[Entry], beliefs: Sequence[Belief], tenures: Sequence[Tenure], end: float
) -> Iterator[Period]:
    """Yield where candidates keep finding one Lease expired, unless an audit log has that too. All logs stop at `end`."""
    acquisitions = [belief.first.time for belief in beliefs]
    by_term = defaultdict(list)
    for entry in entries:
        if entry.kind is Kind.EXPIRED:
            by_term[bisect_left(acquisitions, entry.time)].append(entry)
    audited = [vacancy for tenure in tenures for vacancy in tenure.vacancies]
    # A leader whose log is missing interrupts these lines for at least the duration of its Lease.
    for run in (run for term in by_term.values() for run in split_runs(term, LEASE_S)):
        first, last = run[0], run[-1]
        is_audited = any(vacancy.expiry.time < last.time and first.time < vacancy.read_at for vacancy in audited)
        if last.time - first.time > ELECTION_S and not is_audited:
            why = "its candidates find it expired, and wait to be elected. Restart the one that the Lease names, or else any"
            is_open = end - last.time <= LEASE_S and all(time < last.time for time in acquisitions)
            period = open_period(Subject.ELECTION, first.other, Status.LOST, first)
            yield period._replace(end=last.time, is_open=is_open, cause=why)


def find_audited_vacancies(tenures: Sequence[Tenure], place: Callable[[int], Place]) -> Iterator[Period]:
    """Yield where reads have returned a Lease long after its expiry."""
    renewed = {tenure.lease: tenure.last.time for tenure in tenures if tenure.holder}
    for tenure in tenures:
        for expiry, read_at, elected, preferred in tenure.vacancies:
            why = "the API server elects no candidate. Restart one"
            if elected:
                refusal = f"yields to the preferredHolder {preferred}" if preferred else "does not renew it"
                why = f"the API server has elected {elected}, which {refusal}. Restart the elected process"
            is_open = renewed.get(tenure.lease, 0.0) < read_at
            yield Period(
                Subject.ELECTION, tenure.lease, Status.LOST, expiry.time, read_at, is_open, place(expiry.place), cause=why
            )
