"""The client in the Raft model: an observer that checks Raft's guarantees to its users.

Whenever a member applies an entry or serves a read, it reports that to this component within the same step. The client keeps
the sequence of entries that were applied anywhere, so it notices a gap, an acknowledged write that is replaced, and a stale
read. Its state then becomes `Contradicted`, which the invariants in `properties` reject. The only requests that it sends are
reads.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.impl.raft.types import Entry

READ = "read"
READ_AGAIN = "read_again"


class Ask(NamedTuple):
    """A request to a member for a linearizable read. `again` marks a retry."""

    read: int
    again: bool


class Applied(NamedTuple):
    """From a member: it has applied an entry, and the previous one was at index `after`.

    The entry's proposer may be notified now.
    """

    entry: Entry
    after: int


class Served(NamedTuple):
    """A member's report that it has served a read from its state as of `index`."""

    read: int
    index: int  # type: ignore[assignment]  # the field hides tuple.index


class Read(NamedTuple):
    """A pending read at a member. It must include everything up to `least`, the last index applied anywhere when it was sent."""

    number: int
    member: int
    least: int


class Client(NamedTuple):
    """The entries applied by any member, by index, and the pending reads."""

    applied: tuple[Entry, ...] = ()
    asked: int = 0
    waiting: tuple[Read, ...] = ()

    def __str__(self) -> str:
        waiting = "".join(f", read {read.number} at member {read.member} from {read.least} on" for read in self.waiting)
        return f"{len(self.applied)} applied{waiting}"


class Contradicted(NamedTuple):
    """The client's final state after a violation: the id of the property, and a description."""

    promise: str
    how: str


def generate_client_events(state: system.Local, members: tuple[int, ...]) -> Iterator[system.Event]:
    """Yield the client's events: a new read at each member, and a retry of each pending read."""
    if isinstance(state, Client):
        for member in members:
            yield system.Event(READ, member, "reads")
        for read in state.waiting:
            yield system.Event(READ_AGAIN, read.number, "read_retries")


def step(state: Client, event: system.Event) -> system.Step:
    """Send a read to a member."""
    if event.name == READ:
        assert isinstance(event.argument, int)
        read = Read(state.asked + 1, event.argument, len(state.applied))
        after = state._replace(asked=read.number, waiting=(*state.waiting, read))
        return system.Step(after, (_build_read_request(read, again=False),))
    [read] = [pending for pending in state.waiting if pending.number == event.argument]
    return system.Step(state, (_build_read_request(read, again=True),))


def _build_read_request(read: Read, *, again: bool) -> system.Message:
    return system.Message(read.member - 1, Ask(read.number, again), synchronous=True)


def receive(state: system.Local, body: object) -> system.Step | None:
    """Check a member's report against the earlier ones. After a contradiction the client ignores all messages."""
    if not isinstance(state, Client):
        return system.Step(state)
    if isinstance(body, Applied):
        return system.Step(_check_applied(state, body))
    assert isinstance(body, Served)
    return system.Step(_check_served(state, body))


def _check_applied(state: Client, applied: Applied) -> system.Local:
    entry = applied.entry
    known = state.applied
    if entry.index != applied.after + 1:
        return Contradicted("applied_in_order", f"{_describe_entry(entry)} is applied after entry {applied.after}")
    if entry.index > len(known):
        return state._replace(applied=(*known, entry))
    if known[entry.index - 1] != entry:
        earlier = _describe_entry(known[entry.index - 1])
        how = f"{earlier} was applied and acknowledged, but now {_describe_entry(entry)} is applied at its index"
        return Contradicted("acknowledged_writes_survive", how)
    return state


def _describe_entry(entry: Entry) -> str:
    return f"{entry.term}/{entry.index} {entry.data.decode(errors='replace') or 'empty'}"


def _check_served(state: Client, served: Served) -> system.Local:
    read = next((pending for pending in state.waiting if pending.number == served.read), None)
    if read is None:
        return state  # an earlier attempt was served
    if served.index < read.least:
        how = f"read {read.number} is served at index {served.index}, but {read.least} was applied before it was sent"
        return Contradicted("reads_are_linearizable", how)
    return state._replace(waiting=tuple([pending for pending in state.waiting if pending != read]))
