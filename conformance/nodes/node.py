"""The interface that an adapter implements so that kubeproof can explore a third-party Raft library.

The explorer branches: it tries many events from the same state. So a `Node` is not a running server, but a set of pure
functions from a state and an event or message to the next state. The same call must always have the same result, whatever came
before.

States and messages are the implementation's own, and opaque here. They must be hashable and canonical, which means that they
contain nothing that cannot affect later steps. `observe` and `Sent` expose the few values that the properties need.
"""

from collections.abc import Hashable, Iterable, Sequence
from enum import Enum
from typing import NamedTuple, Protocol, runtime_checkable

State = Hashable
"""The complete local state of a node, including its disk."""


class Role(Enum):
    """The role of a node."""

    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre_candidate"
    CANDIDATE = "candidate"
    LEADER = "leader"


class Entry(NamedTuple):
    """An entry of a log. `data` is any value that distinguishes different entries."""

    index: int  # type: ignore[assignment]  # hides tuple.index, which is not used
    term: int
    data: Hashable = ""


class Progress(NamedTuple):
    """A leader's view of another node's log. `next_index` is None if the implementation has no such value."""

    node: int
    match_index: int
    next_index: int | None = None


class Observed(NamedTuple):
    """The values of a node that properties depend on. Nodes are numbered from 1; 0 means none.

    In a compacted log, the first entry stands for all entries up to it. Only leaders have `progress`.
    """

    role: Role
    term: int
    log: tuple[Entry, ...]
    commit_index: int
    voted_for: int = 0
    leader: int = 0
    progress: tuple[Progress, ...] = ()


class Event(NamedTuple):
    """An event of a node, or a client's request. The names below have the same meaning for every implementation."""

    name: str
    argument: Hashable = None


CAMPAIGN = "campaign"
"""The election timeout has passed."""
HEARTBEAT = "heartbeat"
"""The heartbeat timeout has passed: the leader sends missing entries, or empty messages."""
PROPOSE = "propose"
"""A client proposes an entry."""
RESTART = "restart"
"""The node crashes, and restarts from its disk. Its connections break."""


class Sent(NamedTuple):
    """A message to a node. `term` is the term in the message; None if it has none.

    `acknowledges` is set in responses to the leader of the sender's term: up to this index, the sender has the leader's log.
    """

    to: int
    type: str
    body: Hashable
    term: int | None = None
    acknowledges: int | None = None


class Answer(NamedTuple):
    """The result of a step. `between` has the observations during the step, before the state that it reaches."""

    state: State
    sends: tuple[Sent, ...] = ()
    between: tuple[Observed, ...] = ()


class Panic(Exception):
    """The implementation panicked in a step; the argument is its message."""


class Node(Protocol):
    """An implementation. `number` is the node that the state belongs to, from 1."""

    @property
    def name(self) -> str:
        """The implementation and its version, for people."""

    def initial(self, number: int) -> State:
        """Return the state of a node that has started for the first time."""

    def events(self, number: int, state: State) -> Iterable[Event]:
        """Return the events that are possible in this state, including requests of clients."""

    def step(self, number: int, state: State, event: Event) -> Answer | None:
        """Take one of these events. Returns None if it is not enabled. Raises Panic if the implementation panics."""

    def receive(self, number: int, state: State, sender: int, message: Sent) -> Answer | None:
        """Deliver a message. Returns None if the node does not accept it now. Raises Panic if the implementation panics."""

    def observe(self, number: int, state: State) -> Observed:
        """Return the observation of a state."""


@runtime_checkable
class Renaming(Node, Protocol):
    """A node that can convert its states and messages to other node numbers. Only symmetry needs this.

    The new number of node i is `numbers[i - 1]`.
    """

    def rename_state(self, number: int, state: State, numbers: Sequence[int]) -> State:
        """Return the state of node `number` under the new numbers. Its own number changes, too."""

    def rename_message(self, message: Sent, numbers: Sequence[int]) -> Sent:
        """Return a message under the new numbers."""
