"""Finds the times at which a write is known to have succeeded, which end a failure of etcd or of the API."""

from collections.abc import Sequence
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import COLLECTION_S, Period
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind


class Writes:
    """The writes of Leases in the logs of processes, and the `renewals` in audit logs."""

    def __init__(self, logs: Sequence[Log], renewals: Sequence[Period]) -> None:
        starts: dict[str, float] = {}
        for log in logs:
            if log.lines:
                starts[log.name] = min(starts.get(log.name, inf), log.lines[0].time)
        kinds = Kind.ACQUIRES, Kind.RENEWS
        logged = [(line.time, starts[log.name]) for log in logs for line in log.lines if line.kind in kinds]
        first = min((period.start for period in renewals), default=inf)
        self._writes = sorted([*logged, *((time, first) for period in renewals for time in (period.start, period.end))])

    def list_times(self, reached: float = inf) -> list[float]:
        """Return the sorted times in the logs that reach back to a time. One that starts much later may be of another cluster."""
        return [time for time, start in self._writes if start <= reached + COLLECTION_S]
