"""The wire types of the node protocol, version 1, by which kubeproof drives a Raft implementation in any language.

The implementation runs as a child process, and responds to each call with one line of JSON (docs/exploring-nodes.md):

- `hello` requests its name, options and abilities (`Greeting`).
- `init` starts it as a fresh node (`Begun`), and `restore` puts it into an earlier state (`Restored`).
- `step` applies one event or message, and returns the messages that it sends (`Stepped`).
- `observe` returns its state and the events that are possible next (`Situation`).

node-v1.schema.json is generated from these classes and their docstrings.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Literal, Optional

from msgspec import Meta, Struct, field, json

from kubeproof.conformance.run.text.credentials import conceal_output

VERSION = 1
STANDARD_EVENTS = ("campaign", "heartbeat", "propose", "restart")
"""node.py defines their meaning."""
EVENTS_MAX = 32
"""The greatest number of events that a state may offer."""
SENDS_MAX = 64
"""The greatest number of messages that a step may send."""

COUNT_MAX = 2**63 - 1
Count = Annotated[int, Meta(ge=0, le=COUNT_MAX)]
Number = Annotated[int, Meta(ge=1, le=COUNT_MAX)]
Option = bool | int | str
Purpose = Literal[
    "vote_request",
    "vote_granted",
    "vote_refused",
    "pre_vote_request",
    "pre_vote_granted",
    "pre_vote_refused",
    "snapshot",
    "timeout_now",
]


class _Line(Struct, forbid_unknown_fields=True, omit_defaults=True): ...


# Go encodes an empty slice or map as null, and Rust a missing value. Decoding replaces it, so no other code sees it.
if TYPE_CHECKING:
    type OrNull[Value] = Value
else:
    OrNull = Optional


# ---- both directions


class Event(_Line):
    """What a node does by itself, or what is asked of it."""

    name: str
    argument: int | str | None = None


class Message(_Line):
    """A message to a node. It is delivered as it was sent, except for its `purpose`, which only explains a failure."""

    to: Number
    type: str
    body: Any = None
    term: Count | None = None
    acknowledges: Count | None = None
    purpose: Purpose | None = None


# ---- calls


class _Call(_Line, tag_field="call"): ...


class Hello(_Call, tag="hello", omit_defaults=False):
    """The first call: who are you?"""

    version: int = VERSION


class Init(_Call, tag="init", omit_defaults=False):
    """Be this node, freshly started for the first time."""

    node: Number
    members: Number
    options: dict[str, Option]


class Restore(Init, tag="restore"):
    """Be this node, in a state that `observe` has told; another process may have told it."""

    state: Any


class Step(_Call, tag="step"):
    """Take an event that is offered, or a message from another node."""

    event: Event | None = None
    sender: Number | None = field(default=None, name="from")
    message: Message | None = None


class Observe(_Call, tag="observe"):
    """What is there to see, and what may happen?"""


# ---- responses


class Greeting(_Line):
    """To `hello`. `restores`: `restore` is known; `options` with their defaults; `events`: names besides the standard ones.

    `library` names the shipped adapter of the library that the node runs. `election_ticks` is its shortest election timeout.
    """

    version: int
    name: str
    restores: bool = False
    options: OrNull[dict[str, Option]] = {}
    events: OrNull[tuple[str, ...]] = ()
    library: str | None = None
    election_ticks: Number | None = None

    def __post_init__(self) -> None:
        self.options = self.options or {}
        self.events = self.events or ()


class Begun(_Line):
    """To `init`."""


class Restored(_Line):
    """To `restore`: false if this process does not know the state."""

    restored: bool


class Entry(_Line):
    """An entry of the log."""

    index: Count
    term: Count
    data: str = ""


class Progress(_Line):
    """What a leader believes of another node's log."""

    node: Number
    match_index: Count
    next_index: Count | None = None


class Observation(_Line):
    """What there is to see of a node. The log begins with the entry that stands for all up to it."""

    role: Literal["follower", "pre_candidate", "candidate", "leader"]
    term: Count
    log: Annotated[tuple[Entry, ...], Meta(min_length=1)]
    commit_index: Count
    voted_for: OrNull[Count] = 0
    leader: OrNull[Count] = 0
    progress: OrNull[tuple[Progress, ...]] = ()

    def __post_init__(self) -> None:
        self.voted_for = self.voted_for or 0
        self.leader = self.leader or 0
        self.progress = self.progress or ()


class Situation(Observation):
    """To `observe`: also the events that are offered now, and all else that matters, in canonical form.

    A long run needs no `state`, but the fields after it: the membership that the node acts on, and what its application sees.
    """

    events: OrNull[Annotated[tuple[Event, ...], Meta(max_length=EVENTS_MAX)]] = ()
    state: Any = None
    voters: OrNull[tuple[Number, ...]] = ()
    outgoing: OrNull[tuple[Number, ...]] = ()
    learners: OrNull[tuple[Number, ...]] = ()
    applied: Count = 0
    digest: str = ""
    waiting: Count = 0

    def __post_init__(self) -> None:
        super().__post_init__()
        self.events = self.events or ()
        self.voters = self.voters or ()
        self.outgoing = self.outgoing or ()
        self.learners = self.learners or ()


class Result(Event):
    """The outcome of the library's call for an event of this step or an earlier one: its `error`, or its entry's `index`."""

    index: Count = 0
    error: str | None = None


class Stepped(_Line):
    """To `step`: what is sent, and what could be seen in between; or that it is not enabled; or the last words."""

    enabled: bool = True
    sends: OrNull[Annotated[tuple[Message, ...], Meta(max_length=SENDS_MAX)]] = ()
    between: OrNull[tuple[Observation, ...]] = ()
    panic: str | None = None
    results: OrNull[tuple[Result, ...]] = ()

    def __post_init__(self) -> None:
        self.results = self.results or ()
        self.sends = self.sends or ()
        self.between = self.between or ()
        self.panic = self.panic and conceal_output(self.panic)


# ---- JSON


def encode_canonically(value: object) -> bytes:
    """Encode a value in canonical JSON: equal values have equal bytes."""
    return json.encode(value, order="deterministic")
