"""Checks what the state machines in a `raft-facts` trace contain and serve: their digests and their reads.

These rules need no log, so both `steps` and `partial` use them.
"""

from bisect import bisect_left
from math import inf, isnan
from typing import Any, NamedTuple

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.paper.cluster import PaperCluster
from kubeproof.conformance.systems.raft.trace.properties import READS_ARE_LINEARIZABLE, STATE_MACHINE_SAFETY
from kubeproof.conformance.systems.raft.trace.times import parse_timestamp
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent


class Clock(NamedTuple):
    """What orders the facts of different nodes: the lines of one ordered file, or times that differ by at most `skew`."""

    follows_lines: bool
    skew: float | None


class _Applied(NamedTuple):
    entry: int
    line: int
    node: str


_NOTHING = _Applied(0, 0, "")


class StateMachines:
    """What the state machines of one group have shown. Its methods raise WrongEvent."""

    def __init__(self, cluster: PaperCluster, clock: Clock) -> None:
        self.has_compared_digests = False
        self._cluster = cluster
        self._clock = clock
        self._digests: dict[int, tuple[Any, Evidence]] = {}
        # The highest command that each node has applied, and the times at which the highest of all has risen.
        self._highest: dict[str, _Applied] = {}
        self._times: list[float] = []
        self._rises: list[_Applied] = []
        # By node and id: the command that a read has to observe, and the line of its request.
        self._requests: dict[tuple[str, lines.Id], tuple[_Applied, int]] = {}

    def compare_digest(self, node: str, index: int, digest: Any) -> None:
        """Require that all state machines are equal after the same entries."""
        here = Evidence(self._cluster.line, f"node {node} has the digest {digest!r} after entry {index}")
        known, first = self._digests.setdefault(index, (digest, here))
        if known != digest:
            reason = Deed(f"has the digest {digest!r} after entry {index}, but the same entries have led to {known!r} before")
            raise WrongEvent(STATE_MACHINE_SAFETY, node, reason, evidence=(first,))
        if first.line != here.line:
            self.has_compared_digests = True
            self._cluster.checked.add(STATE_MACHINE_SAFETY.id)

    def note_apply(self, node: str, fact: lines.Apply) -> None:
        """Record a command that later reads have to observe."""
        if fact.data == "" or fact.index <= self._highest.get(node, _NOTHING).entry:
            return
        applied = self._highest[node] = _Applied(fact.index, self._cluster.line, node)
        time = _read_time(fact)
        if self._clock.skew is not None and time is not None and (not self._rises or fact.index > self._rises[-1].entry):
            self._times.append(max(time, self._times[-1] if self._times else -inf))
            self._rises.append(applied)

    def request_read(self, node: str, fact: lines.ReadRequest) -> None:
        """Record the highest command that was certainly applied before this request."""
        earlier = [self._highest.get(node, _NOTHING)]
        time = _read_time(fact)
        if self._clock.follows_lines:
            earlier += self._highest.values()
        elif self._clock.skew is not None and time is not None and (count := bisect_left(self._times, time - self._clock.skew)):
            earlier.append(self._rises[count - 1])
        self._requests.setdefault((node, fact.id), (max(earlier), self._cluster.line))

    def serve_read(self, node: str, fact: lines.ReadServed) -> None:
        """Require that a read observes that command (Raft thesis, section 6.4)."""
        due, line = self._requests.pop((node, fact.id), (_NOTHING, 0))
        if fact.index < due.entry:
            reason = Deed(
                f"serves the read {fact.id} as of entry {fact.index}, "
                f"but node {due.node} had applied entry {due.entry} before it was requested"
            )
            evidence = (
                Evidence(due.line, f"node {due.node} applies entry {due.entry}"),
                Evidence(line, f"node {node} gets the request for the read {fact.id}"),
            )
            raise WrongEvent(READS_ARE_LINEARIZABLE, node, reason, evidence=evidence)
        if due.entry and (self._clock.follows_lines or self._rises):
            self._cluster.checked.add(READS_ARE_LINEARIZABLE.id)


def _read_time(fact: lines.Fact) -> float | None:
    if fact.time is None or isnan(time := parse_timestamp(fact.time)):
        return None
    return time
