"""Reads the state from audit logs: who holds each Lease, and whether the API servers fail where the logs end."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure
from kubeproof.conformance.systems.kubernetes.logs.incident.state.dependencies import Refusal, find_refusing
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    COLLECTION_S,
    LASTING_S,
    RENEW_DEADLINE_S,
    Period,
    Status,
    Subject,
    merge,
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
    last_write = max((time for (*_, manner), time in audited.last_accepted.items() if not manner), default=0.0)
    failures = sorted(line for line in audited.server_errors if line.time > last_write)
    if len(failures) >= FAILED_ATTEMPTS:
        first, last = failures[0], failures[-1]
        if last.time - first.time >= LASTING_S:
            recent = (shorten_error(line.message) for line in reversed(failures) if last.time - line.time <= RECENT_S)
            period = Period(Subject.API, "", Status.DOUBTFUL, first.time, last.time, True, locate(first.place))
            yield period.show(Symptom(max(recent, key=rate_error)))


def add_refusals(periods: Sequence[Period], audited: Audited, end: float, locate: Locate) -> list[Period]:
    """Return some periods with the dependencies that fail in the audit logs, and without those that these show to work again."""
    refusals: dict[str, list[Refusal]] = defaultdict(list)
    served: dict[str, float] = defaultdict(float)
    refusing_writes = {name for name, (*_, manner) in audited.refusals if not manner}
    for (name, target), errors in audited.refusals.items():
        stored = (*target[:4], "")  # A write needs all that its dry run needs.
        accepted = max(audited.last_accepted.get(each, 0.0) for each in (target, stored))
        if target == stored or name not in refusing_writes:  # A dry run or a read does not show that writes work again.
            served[name] = max(served[name], accepted)
        refusals[name] += [Refusal(time, locate(place), shorten_error(text)) for time, place, text in errors if time > accepted]
    logged = [period for period in periods if period.subject is Subject.DEPENDENCY]
    # An ordinary log does not say which requests were refused, so any that is accepted again counts against its errors.
    failing = [period for period in logged if period.end - served[period.name] >= LASTING_S]
    for name, refused in refusals.items():
        # An audit log would show the next accepted request, so a short silence is no recovery.
        failing += [period for period in find_refusing(name, refused, end - COLLECTION_S) if period.end > served[name]]
    names = sorted({period.name for period in failing})
    joined = [whole for name in names for whole in merge(period for period in failing if period.name == name)]
    return [*(period for period in periods if period.subject is not Subject.DEPENDENCY), *joined]
