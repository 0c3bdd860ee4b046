"""The schema of the trace format `raft-facts`, version 1: a msgspec type for each kind of line.

A fact reports one state change of one Raft node, such as `{"node":1,"fact":"vote","term":2,"vote":3}`. The field `fact` selects
the type. Unknown keys are allowed, since loggers add their own. docs/checking-traces.md describes the format for users.
"""

from collections.abc import Container
from typing import Annotated, Any, Literal

from msgspec import Meta, Struct

from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.raft.trace.raft_events import Natural

Id = str | int
Index = Annotated[int, Meta(ge=1, le=2**63 - 1)]
Ids = tuple[Id, ...] | None

UNNAMED = "?"
"""The vote of a node that has stored one, but cannot tell for which node."""


class QuorumSizes(Struct, kw_only=True, frozen=True):
    """How many of so many `voters` elect a leader, and how many commit an entry, if that is not a majority."""

    voters: Index
    election: Index
    commit: Index

    def __post_init__(self) -> None:
        if max(self.election, self.commit) > self.voters or self.election + self.commit <= self.voters:
            raise ValueError("expected quorums of at most `voters` that overlap: election + commit must be above voters")


class Version(Struct, kw_only=True, frozen=True):
    """The optional line that names the format.

    `ordered` says that the lines of all nodes in this file are in the order in which things happened. `clock_skew` is the number
    of seconds by which the clocks of two nodes may differ.
    """

    kubeproof: Literal["raft-facts"]
    version: Literal[1]
    source: str = ""
    ordered: bool = False
    clock_skew: Annotated[float, Meta(ge=0)] | None = None
    quorums: tuple[QuorumSizes, ...] = ()


class Members(Struct, kw_only=True, gc=False):
    """A membership. `outgoing` is the old half of a joint one."""

    voters: Ids
    outgoing: Ids = None
    learners: Ids = None


class Entry(Struct, kw_only=True, gc=False):
    """A log entry. `data` is anything that tells commands apart, and "" in an entry that the state machine need not see.

    A change of the membership has `config` if it counts from its append on, and `changes` if it counts when it is applied.
    """

    term: Natural
    data: Any = None
    config: Members | None = None
    changes: Any = None


class Message(Struct, kw_only=True, gc=False, rename={"from_": "from"}):
    """A message between two nodes. The types have etcd's names; those that say nothing about safety are passed over."""

    type: str
    from_: Id
    to: Id
    term: Natural = 0
    index: Natural = 0
    log_term: Natural = 0
    reject: bool = False


class _Fact(Struct, kw_only=True, gc=False, tag_field="fact"):
    """`time` is in seconds, milliseconds, microseconds or nanoseconds since 1970, or as in RFC 3339.

    `group` tells apart the Raft groups that share a file.
    """

    node: Id
    time: float | str | None = None
    group: Id | None = None


class _Write(_Fact, kw_only=True):
    """`write` numbers a write that starts, so that `stored` can name it when it has ended."""

    write: Natural | None = None


class Start(_Fact, tag="start", kw_only=True):
    """A node has read its storage. `entries` follow the snapshot of entry `base`; `applied` is that of the state machine."""

    term: Natural = 0
    vote: Id | None = None
    commit: Natural = 0
    applied: Natural = 0
    digest: Id | None = None
    base: Natural = 0
    base_term: Natural = 0
    entries: tuple[Entry, ...] | None = None
    voters: Ids = None
    outgoing: Ids = None
    learners: Ids = None


class Term(_Write, tag="term", kw_only=True):
    """A node writes its term."""

    term: Natural


class Vote(_Write, tag="vote", kw_only=True):
    """A node writes its term and its vote in that term."""

    term: Natural
    vote: Id | None


class Role(_Fact, tag="role", kw_only=True):
    """A node takes a role, in its present term unless another is given."""

    role: Literal["follower", "pre_candidate", "candidate", "leader"]
    term: Natural | None = None


class Append(_Write, tag="append", kw_only=True):
    """A node writes entries, which replace all that it has from `index` on."""

    index: Index
    entries: tuple[Entry, ...] | None


class Stored(_Write, tag="stored", kw_only=True):
    """The `writes` with these numbers are durable.

    Without that field all earlier ones are: only those up to `write`, and the entries up to `index`, if these are given.
    """

    writes: tuple[Natural, ...] | None = None
    index: Natural | None = None


class Failed(_Fact, tag="failed", kw_only=True):
    """A write has had no effect, and the node resumes without it."""

    write: Natural


class Commit(_Fact, tag="commit", kw_only=True):
    """A node's commit index has moved."""

    index: Natural


class Apply(_Fact, tag="apply", kw_only=True):
    """A node's state machine gets an entry. `digest` stands for its state after that entry."""

    index: Index
    term: Natural | None = None
    data: Any = None
    digest: Id | None = None


class Snapshot(_Write, tag="snapshot", kw_only=True):
    """A node has installed or taken a snapshot that ends with this entry.

    `restored` says whether its state machine is set to it. If that is not told, it may be: now, or after some older entries.
    """

    index: Index
    term: Natural
    restored: bool | None = None
    digest: Id | None = None
    voters: Ids = None
    outgoing: Ids = None
    learners: Ids = None


class Config(_Fact, tag="config", kw_only=True):
    """A node counts votes and acknowledgements by this membership from now on."""

    voters: Ids
    outgoing: Ids = None
    learners: Ids = None


class ReadRequest(_Fact, tag="read_request", kw_only=True):
    """A client's request for a linearizable read has arrived at a node."""

    id: Id


class ReadServed(_Fact, tag="read_served", kw_only=True):
    """A node serves that read from a state machine that has the entries up to `index`."""

    id: Id
    index: Natural


class Crash(_Fact, tag="crash", kw_only=True):
    """A node stops."""


class Panic(_Fact, tag="panic", kw_only=True):
    """A node finds its own state impossible."""

    reason: str = ""

    def __post_init__(self) -> None:
        self.reason = conceal_output(self.reason)


class Send(_Fact, tag="send", kw_only=True):
    """A message is about to leave a node."""

    message: Message


class Receive(_Fact, tag="receive", kw_only=True):
    """A message has arrived at a node, and has had no effect yet."""

    message: Message


Fact = (
    Start | Term | Vote | Role | Append | Stored | Failed | Commit | Apply | Snapshot | Config | Crash | Panic | Send | Receive
) | (ReadRequest | ReadServed)
Numbered = tuple[int, Fact]
"""A fact with its line."""


def normalize_vote(fact: Start | Vote, ids: Container[Id]) -> str:
    """Return the id in a vote as a string, which is empty if there is no vote.

    Libraries write 0 or -1 for none, unless that is among the `ids` of their nodes. Term 0 has no election.
    """
    is_node = fact.vote in ids or str(fact.vote) in ids
    if fact.vote is None or (fact.vote in (0, -1) and not (fact.term and is_node)):
        return ""
    return str(fact.vote)


def list_ids(fact: Fact) -> tuple[Id, ...]:
    """Return the node of a fact, and the voters that it names."""
    if isinstance(fact, Start | Snapshot | Config):
        return (fact.node, *(fact.voters or ()))
    return (fact.node,)
