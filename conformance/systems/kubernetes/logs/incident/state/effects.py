"""Tells which failures are only the effects of another, so that the key which accepts that one covers them, too.

Without a quorum, the requests of all clients time out, and the leaders lose their Leases. But it explains no rejected
certificate, no crash of a client, and nothing that has failed before.
"""

import re
from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LAG_S, SERVICES, Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import OVER_QUOTA, Depth, classify_error

_CAUSES = (Subject.QUORUM, Subject.ALARM, Subject.API)
_EFFECTS = (Subject.API, Subject.ELECTION, Subject.WITNESS)
_UNANSWERED = re.compile(
    r"^$|rpc error|etcdserver: |deadline|[Tt]imeout(?!=)|timed out|the server \w+ (?:\w+ )?unable|election lost"
)
"""The errors of a request that waits for etcd. A leader may give its Lease up without an error."""
_UNCONNECTED = re.compile(r"connection refused|connection reset|\bEOF\b")


def is_effect(failure: Period, causes: Sequence[Period], processes: Sequence[Period]) -> bool:
    """Whether one of some open failures explains another. `processes` are the open failures of the witnesses."""
    if failure.subject is not Subject.API and any(symptom.is_crash for symptom in failure.symptoms):
        return False  # A client retries after a timeout, so its crash needs a key of its own, whatever its last error is.
    has_server_exited = any(period.subject is Subject.API_SERVER and period.value != Status.FAILING for period in processes)
    return failure.subject in _EFFECTS and any(
        _precedes(cause, failure)
        and all(_explains(cause, symptom.error, has_server_exited=has_server_exited) for symptom in failure.symptoms)
        for cause in causes
    )


def _precedes(cause: Period, failure: Period) -> bool:
    """Whether a service on which another depends has failed first. Its members may log that later than their clients."""
    is_needed = cause.subject in _CAUSES and SERVICES.index(cause.subject) < SERVICES.index(failure.subject)
    return is_needed and cause.start - LAG_S <= failure.start


def _explains(cause: Period, error: str, *, has_server_exited: bool) -> bool:
    known = classify_error(error)
    if known and known.depth is Depth.ROOT:
        return cause.subject is Subject.ALARM and known.meaning == OVER_QUOTA
    # An API server without etcd still accepts connections, until it exits.
    return bool(_UNANSWERED.search(error) or (has_server_exited and _UNCONNECTED.search(error)))
