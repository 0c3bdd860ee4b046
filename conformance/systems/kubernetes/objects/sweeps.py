"""When the controllers of nodes have decided on the pods that they write.

They decide on all pods of a node at once. Their rate limit then spreads the requests of such a *sweep* over many seconds, so a
late one rests on a cache that is far older than the usual lag. The rules and the reference both ask here.
"""

from math import inf

SWEEPERS = ("node-controller", "pod-garbage-collector")
SWEEP_PAUSE_S = 5
"""A longer pause between their writes of pods ends a sweep. An eviction reads its pod first, and 100 reads take this time."""


class Sweeps:
    """Takes the writes of a recording in their order."""

    def __init__(self) -> None:
        self._latest: dict[str, tuple[float, float]] = {}
        """By actor, when its latest sweep has begun and ended."""

    def date_write(self, actor: str, plural: str, began: float, ended: float) -> float:
        """Take the next write, and return the earliest time at which its sender may have decided on it."""
        if actor not in SWEEPERS or plural != "pods":
            return began
        first, last = self._latest.get(actor, (-inf, -inf))
        first = began if began > last + SWEEP_PAUSE_S else min(first, began)
        self._latest[actor] = first, max(last, ended)
        return first
