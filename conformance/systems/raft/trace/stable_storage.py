"""Tracks what a Raft node must and may have on its disk, so that the trace checker can tell if a restart has lost too much.

etcd's trace has no event for a completed write. It records only a Ready, the batch of data that the node hands over to be
written. But responses leave after the write, so a received response proves that everything up to its Ready is stored.

A crash may undo any later part. Within a write the entries come first, one by one, and then the term and vote (etcd-io/raft
doc.go; etcd server/storage/wal). The commit index need not be stored.
"""

from bisect import bisect_left
from collections import deque
from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace.log_trie import Log, measure_common_prefix


class DiskState(NamedTuple):
    """The contents of the disk once the Ready with the number `ready` is written, until the next one that changes them."""

    ready: int
    term: int
    vote: str
    log: Log


class Restart(NamedTuple):
    """A restart: how many Readys there were before, the last one whose write it can have survived, and its line."""

    readys: int
    survived: int
    line: int


class Survivor(NamedTuple):
    """A possible state of the disk after a crash."""

    log: Log
    written: DiskState
    survived: int


class StableStorage:
    """The possible contents of one node's disk. Readys are numbered from 1, across all restarts."""

    __slots__ = ("_restarts", "_window", "begun", "proof", "readys")

    def __init__(self, log: Log) -> None:
        self.readys = 0
        # Whether the node has ever loaded its state, and the line of the response that proves the window's first state.
        self.begun = False
        self.proof = 0
        self._restarts: list[Restart] = []
        # The last state that is known to be stored, then those that may be.
        self._window = deque([DiskState(0, 0, "", log)])

    def copy(self) -> StableStorage:
        """Return a copy that shares nothing mutable."""
        other = StableStorage(self._window[0].log)
        other.readys = self.readys
        other.begun = self.begun
        other.proof = self.proof
        other._restarts = list(self._restarts)
        other._window = deque(self._window)
        return other

    def get_confirmed(self) -> DiskState:
        """Return the latest state that is certainly stored."""
        return self._window[0]

    def assume_stored(self, term: int, vote: str, log: Log) -> None:
        """Allow that this state, or a part of it, is stored. That is for traces without any Ready."""
        self._window.append(DiskState(self.readys, term, vote, log))

    def record_ready(self, term: int, vote: str, log: Log) -> None:
        """Record that the node hands over a Ready in this state."""
        self.readys += 1
        last = self._window[-1]
        if last.log != log or last.term != term or last.vote != vote:
            self._window.append(DiskState(self.readys, term, vote, log))

    def confirm(self, ready: int, line: int) -> Restart | None:
        """Record that a Ready was written, as its response arrives on `line`. Return the restart that contradicts it, if any."""
        window = self._window
        if not self._restarts or ready > self._restarts[-1].readys:
            while len(window) > 1 and window[1].ready <= ready:
                window.popleft()
                self.proof = line
            return None
        return self._find_losing_restart(ready)

    def is_lost(self, ready: int) -> bool:
        """Return whether a restart has revealed that this Ready was not written."""
        return bool(self._restarts) and ready <= self._restarts[-1].readys and self._find_losing_restart(ready) is not None

    def _find_losing_restart(self, ready: int) -> Restart | None:
        restart = self._restarts[bisect_left(self._restarts, (ready,))]
        return restart if ready > restart.survived else None

    def list_survivors(self, last_index: int) -> list[Survivor]:
        """Return every state with a log of this length that a crash can leave now, the latest first."""
        found = []
        states = list(self._window)
        for written, following in zip(states, [*states[1:], None], strict=True):
            survived = self.readys if following is None else following.ready - 1
            if written.log.last == last_index:
                found.append(Survivor(written.log, written, survived))
            # A torn write: some of the next Ready's entries are stored, but not yet its term and vote.
            if following is not None and measure_common_prefix(written.log, following.log) < last_index <= following.log.last:
                found.append(Survivor(following.log.take_prefix(last_index), written, survived))
        return found[::-1]

    def restart(self, term: int, vote: str, log: Log, survived: int, line: int) -> None:
        """Record the state that the node has loaded, which is certainly on its disk."""
        if self.readys or self._restarts:
            self._restarts.append(Restart(self.readys, survived, line))
        self.begun = True
        self._window = deque([DiskState(self.readys, term, vote, log)])
