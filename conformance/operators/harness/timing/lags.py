"""Decides how long the operator's watches lag.

A lag usually ends at the first *rest*, when the operator has been silent for a moment. That misses all that it does on a timer,
such as a reconcile after `RequeueAfter`, although a real watch can be behind for seconds. To wait in every test would be slow, so
one test of each lag is *lasting*: after the first rest, its watches stay behind for the whole patience.
"""

from kubeproof.conformance.operators.harness.inputs import Fault, FaultKind
from kubeproof.conformance.operators.harness.timing.silence import Silence

LAGS: tuple[FaultKind, ...] = ("lag", "hold", "stale-restart")
"""The faults in which the leader works on a step with a stale cache. During `expire` it does not learn of the step at all."""


def identify_lag(fault: Fault) -> Fault:
    """Return what the tests of one lag have in common: the same cache is stale from the same moment on."""
    return fault._replace(span=1, is_batch=False)


class LastingLag:
    """The timer of a lasting lag. It counts the operator's sleep, so a busy machine does not shorten it.

    Requests do not restart it, since the lag of an operator that requeues forever would never end.
    """

    def __init__(self, silence: Silence, duration_s: float) -> None:
        self._silence = silence
        self._duration_s = duration_s
        self._end_s: float | None = None

    def start(self) -> None:
        """Start the timer, unless it runs."""
        if self._end_s is None:
            self._end_s = self._silence.total_s + self._duration_s

    @property
    def remaining_s(self) -> float:
        """How much longer the watches must stay behind."""
        if self._end_s is None:
            return self._duration_s
        return max(0, self._end_s - self._silence.total_s)
