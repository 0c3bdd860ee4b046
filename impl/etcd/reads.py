"""Linearizable reads (etcd v3_server.go, linearizableReadLoop): all reads that arrive during a round share the next read index.

A round requests the leader's commit index, which a quorum confirms. When that index is applied, all reads of the round are
served from the local store. Reads that arrive during a round wait for the next one, since the round's index may be older than
they are.
"""

from collections.abc import Callable
from typing import NamedTuple

RETRY_MS = 500
"""The time between tries: the leader may not have received the request, or may not respond (etcd readIndexRetryTime)."""


class Round(NamedTuple):
    """A round: the `requests` that wait, the `ids` of its tries in Raft, and the confirmed `index`. Times are absolute."""

    requests: tuple[int, ...]
    ids: tuple[int, ...]
    begun_ms: int
    sent_ms: int
    index: int | None = None  # type: ignore[assignment]  # the field hides tuple.index


class ReadsState(NamedTuple):
    """The current round, with times relative to now, and the requests that wait for the next one."""

    round: Round | None = None
    next: tuple[int, ...] = ()


class Reads:
    """The rounds of a member. `new_id` makes ids, `ask_raft` requests a read index under an id.

    Each try has a new id, so that a late response to an earlier one does not confirm a later one; `reuse_id` is a bug.
    """

    def __init__(self, new_id: Callable[[], int], ask_raft: Callable[[int], None], *, reuse_id: bool = False) -> None:
        self._new_id = new_id
        self._ask_raft = ask_raft
        self._reuse_id = reuse_id
        self._round: Round | None = None
        self._next: list[int] = []

    def export(self, now_ms: int) -> ReadsState:
        return ReadsState(_shifted(self._round, -now_ms), tuple(self._next))

    def restore(self, state: ReadsState, now_ms: int) -> None:
        self._round, self._next = _shifted(state.round, now_ms), list(state.next)

    @property
    def is_asking(self) -> bool:
        """Whether a response of Raft is awaited."""
        return self._round is not None and self._round.index is None

    def wait(self, request: int, now_ms: int) -> None:
        """Add a read."""
        self._next.append(request)
        self._begin(now_ms)

    def ask_again(self, now_ms: int) -> None:
        """Request the read index again, since Raft may have dropped the request."""
        if self._round is None or self._round.index is not None:
            return
        ids = self._round.ids
        id_ = ids[0] if self._reuse_id else self._new_id()
        self._round = self._round._replace(ids=ids if id_ in ids else (*ids, id_), sent_ms=now_ms)
        self._ask_raft(id_)

    def confirm(self, id_: int, index: int) -> None:
        """Handle Raft's response. Responses to earlier rounds are ignored."""
        if self._round is not None and self._round.index is None and id_ in self._round.ids:
            self._round = self._round._replace(index=index)

    def served(self, applied_index: int, now_ms: int) -> tuple[int, ...]:
        """End the round if its index is applied. Returns the reads that can be served."""
        if self._round is None or self._round.index is None or applied_index < self._round.index:
            return ()
        return self.end(now_ms)

    def tick(self, now_ms: int, timeout_ms: int) -> tuple[int, ...]:
        """Retry the request for a read index. After the timeout, end the round and return its reads, which were not served."""
        if self._round is None or self._round.index is not None:
            return ()
        if now_ms - self._round.begun_ms >= timeout_ms:
            return self.end(now_ms)
        if now_ms - self._round.sent_ms >= RETRY_MS:
            self.ask_again(now_ms)
        return ()

    def end(self, now_ms: int) -> tuple[int, ...]:
        """End the round, and begin the next one if reads wait for it. Returns the reads of the ended round."""
        assert self._round is not None
        ended, self._round = self._round, None
        self._begin(now_ms)
        return ended.requests

    def _begin(self, now_ms: int) -> None:
        if self._round is None and self._next:
            id_ = self._new_id()
            self._round = Round(tuple(self._next), (id_,), now_ms, now_ms)
            self._next.clear()
            self._ask_raft(id_)


def _shifted(round_: Round | None, by_ms: int) -> Round | None:
    if round_ is None:
        return None
    return round_._replace(begun_ms=round_.begun_ms + by_ms, sent_ms=round_.sent_ms + by_ms)
