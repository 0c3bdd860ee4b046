"""The interface of a member in a long run. Unlike the explorer's `Node` it has one state, which only moves forward."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple, Protocol

from msgspec import Struct

from kubeproof.conformance.nodes.node import Event, Observed
from kubeproof.conformance.nodes.protocol import Message, Option, Result

LONG_RUN = "long_run"
"""The option that a node needs for long runs."""
READ = "read"
TICK = "tick"
"""`read` and `tick` are never offered: a node that declares them takes them at any time."""
REQUEST_SNAPSHOT = "request_snapshot"
"""The event by which a follower of tikv's raft asks for a snapshot with its whole log."""

SERVED = "served"
"""The type of the message by which a member responds to a read."""

REQUESTS = ("vote_request", "pre_vote_request")
GRANTS = ("vote_granted", "pre_vote_granted")
REFUSALS = ("vote_refused", "pre_vote_refused")
VOTE_REQUEST, PRE_VOTE_REQUEST = REQUESTS
PRE_VOTE_GRANTED = GRANTS[1]
SNAPSHOT = "snapshot"
TIMEOUT_NOW = "timeout_now"
"""The purposes of messages."""


def is_command(data: object) -> bool:
    """Return whether an entry's data is that of a command, such as "p7"."""
    return isinstance(data, str) and data[:1] == "p" and data[1:].isdigit()


def is_change(data: object) -> bool:
    """Return whether an entry's data is that of a change of membership. A leader's first entry has none."""
    return bool(data) and not is_command(data)


class Membership(NamedTuple):
    """The members that a node acts on. While `outgoing` is not empty, a quorum needs a majority of those too."""

    voters: frozenset[int]
    outgoing: frozenset[int] = frozenset()
    learners: frozenset[int] = frozenset()

    @property
    def electorate(self) -> frozenset[int]:
        return self.voters | self.outgoing

    @property
    def everyone(self) -> frozenset[int]:
        return self.voters | self.outgoing | self.learners

    def has_vote(self, number: int) -> bool:
        return number in self.voters or number in self.outgoing

    def is_quorum(self, numbers: Collection[int]) -> bool:
        """Return whether these members include a majority of each half."""
        halves = [half for half in (self.voters, self.outgoing) if half]
        return bool(halves) and all(2 * len(half.intersection(numbers)) > len(half) for half in halves)

    def __str__(self) -> str:
        parts = {"voters": self.voters, "outgoing voters": self.outgoing, "non-voters": self.learners}
        named = [f"{name} {' '.join(map(str, sorted(numbers)))}" for name, numbers in parts.items() if numbers]
        return ", ".join(named) or "no members"


class View(Struct, frozen=True, gc=False):
    """What a member reports between two steps. `digest` sums up its state machine, and `waiting` counts its open requests."""

    state: Observed
    membership: Membership
    applied: int
    events: tuple[Event, ...]
    digest: str = ""
    waiting: int = 0

    @property
    def last(self) -> tuple[int, int]:
        """The term and the index of the last entry, by which elections compare logs."""
        entry = self.state.log[-1]
        return entry.term, entry.index

    def has_entry(self, index: int, term: int) -> bool:
        log = self.state.log
        position = index - log[0].index
        return 0 <= position < len(log) and log[position].term == term

    def name_last_entry(self) -> str:
        term, index = self.last
        return f"entry {index} of term {term}"

    def offers(self, *names: str) -> bool:
        return any(event.name in names for event in self.events)


Outcome = tuple[View, Sequence[Message], Sequence[Result]]
"""The view after a step, what the step has sent, and the results of calls that it has reported."""


class Delivery(Protocol):
    """A message with its sender."""

    @property
    def sender(self) -> int: ...

    @property
    def message(self) -> Message: ...


class LiveMember(Protocol):
    """A running member. A step raises Panic if the library panics."""

    def start(self, number: int, members: int, options: Mapping[str, Option]) -> View:
        """Become this member of a new cluster."""

    def step(self, causes: Sequence[Event | Delivery]) -> Iterator[Outcome]:
        """Take some events and messages in their order. Most of a program's time goes into waking it, so they come together."""


class Library(NamedTuple):
    """An implementation as it describes itself, with as many members as the largest run needs."""

    name: str
    family: str | None
    """The shipped adapter of the library, whose hazards apply."""
    election_ticks: int
    options: Mapping[str, Option]
    events: Collection[str]
    members: Sequence[LiveMember]
