"""Reads the state from audit logs: who holds each Lease, and whether the API servers fail where the logs end."""

from collections.abc import Callable, Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LASTING_S,
    RENEW_DEADLINE_S,
    Period,
    Status,
    Subject,
    subtract,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import FAILED_ATTEMPTS
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import RECENT_S, Symptom
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import rate_error, shorten_error

Locate = Callable[[int], tuple[str, int]]


def list_tenures(tenures: Iterable[Tenure], end: float, locate: Locate) -> Iterator[Period]:
    """Yield the periods in which a holder renews its Lease. `end` is the time of the last audit event."""
    for tenure in tenures:
        if tenure.holder:
            first, last = tenure.first, tenure.last
            is_open = end - last.time < RENEW_DEADLINE_S
            period = Period(Subject.LEASE, tenure.lease, tenure.holder, first.time, last.time, is_open, locate(first.place))
            yield from subtract([period], [(before.time, after.time) for before, after in tenure.pauses])


def find_failing_writes(audited: Audited, locate: Locate) -> Iterator[Period]:
    """Yield the series of server errors that no accepted write follows. A read does not end it, since a cache may serve that."""
    failures = sorted(line for line in audited.server_errors if line.time > audited.last_write)
    if len(failures) >= FAILED_ATTEMPTS:
        first, last = failures[0], failures[-1]
        if last.time - first.time >= LASTING_S:
            recent = (shorten_error(line.message) for line in reversed(failures) if last.time - line.time <= RECENT_S)
            period = Period(Subject.API, "", Status.DOUBTFUL, first.time, last.time, True, locate(first.place))
            yield period.show(Symptom(max(recent, key=rate_error)))
