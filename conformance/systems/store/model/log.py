"""The stand-in for Raft and the clients in the explored model of etcd's store.

This component appends a request immediately to one shared log, so the order is the same for all members. Each member fetches
the entries at its own pace (member.py). That keeps elections and replication, which are explored elsewhere, out of the state
space.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.store.model import menu
from kubeproof.conformance.systems.store.model.history import Log, compute_history
from kubeproof.conformance.systems.store.model.member import Entry, Fetch, ReadIndex
from kubeproof.impl.store.requests import CompactionRequest, Request

PROPOSALS = "proposals"
COMPACTIONS = "compactions"
PROPOSE = "propose"
COMPACT = "propose_compaction"


class Proposed(NamedTuple):
    """The state of the component: all entries so far."""

    log: Log = ()


@dataclass(frozen=True, slots=True)
class LogComponent:
    """The log, and the clients that propose. Requests that a server rejects before consensus are not proposed."""

    requests: tuple[Request, ...]

    def events(self, state: Proposed) -> Iterator[Event]:
        """Yield an event for each request and each compaction that may be proposed."""
        yield from (Event(PROPOSE, request, PROPOSALS) for request in self.list_proposals(state.log))
        yield from (Event(COMPACT, request, COMPACTIONS) for request in menu.generate_compactions(compute_history(state.log)))

    def list_proposals(self, _: Log) -> Iterable[Request]:
        """Return the possible next entries, except compactions."""
        return self.requests

    def step(self, state: Proposed, event: Event) -> Step:
        """Append a proposal."""
        request: Request = event.argument  # type: ignore[assignment]
        return Step(Proposed((*state.log, request)))

    def receive(self, state: Proposed, body: Fetch | ReadIndex) -> Step | None:
        """Send a member its next entry, or enable its read if it has the complete log."""
        if isinstance(body, ReadIndex):
            return Step(state) if body.place == len(state.log) else None
        if body.place >= len(state.log):
            return None
        return Step(state, (Message(body.member, Entry(state.log[body.place]), synchronous=True),))


@dataclass(frozen=True, slots=True)
class Script(LogComponent):
    """Proposes the requests in order, repeatedly, so that each revision has the same changes in all runs."""

    def list_proposals(self, log: Log) -> Iterable[Request]:
        """Yield the next of the requests."""
        written = sum(not isinstance(entry, CompactionRequest) for entry in log)
        yield self.list_first(written + 1)[-1]

    def list_first(self, count: int) -> Log:
        """Return the first `count` requests, as a log without compactions."""
        return tuple(self.requests[number % len(self.requests)] for number in range(count))
