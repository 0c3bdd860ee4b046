"""Decides for which failed requests a replay waits, since their retry may come only after a minute.

Most conflicts are ordinary: the operator has reconciled once more from its cache, which lacked its own latest write. Its retry
then has nothing to write, so the request never succeeds, and to wait for that would only cost time.
"""

from collections.abc import Sequence

from kubeproof.conformance.operators.harness.inputs import DETOURS, Fault, FaultKind
from kubeproof.conformance.operators.harness.record import OPERATOR, FailedRequest, Key, RecordedWrite

CONFLICT = 409
WITHOUT_STALENESS: tuple[FaultKind, ...] = (*DETOURS, "kill-before", "kill-after", "down", "outage")
"""These faults hide none of its own writes from a running operator."""


def awaits_retry(
    failed: FailedRequest, writes: Sequence[RecordedWrite], faults: Sequence[Fault], reached: Sequence[int | None]
) -> bool:
    """Whether a request may still be retried. `reached` has the number of writes before each fault that has happened."""
    if failed.code != CONFLICT:
        return True
    earlier = [
        fault.kind
        for fault, position in zip(faults, reached, strict=True)
        if position is not None and position <= failed.position
    ]
    if not earlier:
        return False
    if any(kind not in WITHOUT_STALENESS for kind in earlier):
        return True
    namespace, _, name = failed.request.target.rpartition("/")
    key = Key(failed.request.resource.partition("/")[0], namespace, name)
    actors = [write.actor for write in writes[: failed.position] if write.key == key]
    return actors[-1:] != [OPERATOR]
