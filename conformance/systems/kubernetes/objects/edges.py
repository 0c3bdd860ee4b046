"""What an audit log cannot show at its two ends, where a rotation or a copy has cut it.

An API server logs a request when it has responded. Watches may have delivered the write before, and controllers may have reacted.
So a cut can separate a write from the reactions to it: at the start the log then lacks these, and at the end their cause. The
rules about controllers and the explanation of writes both ask here.
"""

from collections.abc import Collection
from math import inf
from typing import NamedTuple

UNLOGGED_S = 5.0
"""A write is assumed to be logged within this time of its effect. On a busy machine, the longest that was measured is 23 ms."""
EMPTYING_S = 60.0
"""The deletion of a collection takes effect from its start, and may last until the default --request-timeout."""
AT_END = "it may react to a write that was still in flight when the logs ended; add their next lines"
AT_EXCERPT_END = "these logs have only accepted writes, so they count as an excerpt; if they were cut here, add their next lines"
FIRST_NAMESPACE = "kube-system"
"""Logs with its creation start with their cluster, unless they have an object in a namespace whose creation they lack."""


class Edges(NamedTuple):
    """The times at which logs were cut, and the namespaces that were being emptied at the end. By default nothing was cut."""

    start: float = -inf
    end: float = inf
    terminating: Collection[str] = ()
    excerpt_end: float = inf
    """The end of logs that are taken not to be cut there."""

    def may_lack_reactions(self, plural: str, began: float, ended: float) -> bool:
        """Whether a write was in flight at the start, so that later writes may have been logged before it.

        Clients fill a namespace only when they have the response to its creation.
        """
        return began < self.start <= ended and plural != "namespaces"

    def may_lack_cause(self, time: float, namespace: str) -> bool:
        """Whether a request that was sent at a time may follow from a write that was logged after the end."""
        return time > self.end - (EMPTYING_S if namespace in self.terminating else UNLOGGED_S)

    def qualify(self, evidence: str, time: float) -> str:
        """Return what proves that a write at a time is wrong, with the assumption that this needs at the end of an excerpt."""
        return f"{evidence}; {AT_EXCERPT_END}" if time > self.excerpt_end - UNLOGGED_S else evidence
