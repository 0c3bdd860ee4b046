"""A model that tests one follower of impl/raft against every append and snapshot that the specification allows a leader to send.

The leader of impl/raft sends only some of these appends: the first one that is accepted always reaches the entry at which the
logs diverge. So exploring a whole cluster cannot tell whether a follower is also safe with a leader that probes differently.
Here the follower starts with any plausible log, and receives slices and snapshots of a fixed leader's log in any order. It
must commit and acknowledge only entries that match the leader's, and keep them.
"""

from collections.abc import Iterator
from itertools import combinations_with_replacement, product
from typing import Any, NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Property, Step
from kubeproof.impl.raft import Config, ConfState, Entry, HardState, MemoryStorage, Message, MessageType, RawNode, Snapshot

LEADER = 1
FOLLOWER = 2
MEMBERSHIP = ConfState((LEADER, FOLLOWER, 3))
TERM = 4
LOG = 1, 1, 3, TERM
"""The terms of the leader's entries. The first one is in a snapshot."""


class Follower(NamedTuple):
    """The terms of the entries, the commit index, and the highest index that the follower has acknowledged."""

    log: tuple[int, ...] = ()
    commit: int = 1
    acknowledged: int = 1


def _build_entries(log: tuple[int, ...], after: int) -> tuple[Entry, ...]:
    return tuple([Entry(term, index) for index, term in enumerate(log, 1) if index > after])


def _generate_earlier_logs() -> Iterator[tuple[int, ...]]:
    """Yield the logs of earlier terms that agree with the leader's up to each entry that they share with it."""
    for length in range(len(LOG) + 1):
        for rest in combinations_with_replacement(range(1, TERM), length):
            log = (LOG[0], *rest)
            shared = [ours == theirs for ours, theirs in zip(log, LOG, strict=False)]
            # Log Matching: the shared entries must form a prefix.
            if shared == sorted(shared, reverse=True):
                yield log


class Appends:
    """The system. Its first step chooses the follower's log."""

    def initial(self) -> tuple[Follower]:
        """Return a follower without a log."""
        return (Follower(),)

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield the logs, and then each slice of the leader's log with each commit index, and each snapshot of it."""
        if not state.log:
            yield from (Event("start", log) for log in _generate_earlier_logs())
            return
        indexes = range(1, len(LOG) + 1)
        for (after, last), commit in product(combinations_with_replacement(indexes, 2), indexes):
            entries = _build_entries(LOG[:last], after)
            yield Event("append", Message(MessageType.MsgApp, FOLLOWER, LEADER, TERM, LOG[after - 1], after, entries, commit))
        for index in indexes:
            snapshot = Snapshot(index, LOG[index - 1], MEMBERSHIP)
            yield Event("snapshot", Message(MessageType.MsgSnap, FOLLOWER, LEADER, TERM, snapshot=snapshot))

    def step(self, _component: int, state: Any, event: Event) -> Step:
        """Let the follower handle a message, and store what it must. It compacts its log before it gets a snapshot."""
        argument: Any = event.argument
        if event.name == "start":
            return Step(Follower(argument))
        storage = MemoryStorage()
        compacted = state.commit if event.name == "snapshot" else 1
        storage.apply_snapshot(Snapshot(compacted, LOG[compacted - 1], MEMBERSHIP))
        storage.append(_build_entries(state.log, compacted))
        storage.set_hard_state(HardState(TERM, commit=state.commit))
        node = RawNode(Config(id=FOLLOWER, election_tick=10, heartbeat_tick=1, storage=storage, draw_election_timeout=int))
        node.step(argument)
        ready = node.ready()
        if ready.snapshot is not None:
            compacted = ready.snapshot.index
            storage = MemoryStorage()
            storage.apply_snapshot(ready.snapshot)
        storage.append(ready.entries)
        log = (*LOG[:compacted], *map(storage.term, range(compacted + 1, storage.last_index() + 1)))
        acknowledged = max([state.acknowledged, *(response.index for response in ready.messages if not response.reject)])
        return Step(Follower(log, node.raft.log.committed, acknowledged))

    def receive(self, _component: int, _state: Any, _message: system.Message) -> None:
        """There are no other components."""


def _matches_leader(state: Follower, index: int) -> bool:
    return not state.log or state.log[:index] == LOG[:index]


def model() -> Model:
    """Build the model."""
    always = (
        Property(
            "committed_entries_match",
            "A follower commits only entries of its leader.",
            lambda follower: _matches_leader(follower, follower.commit),
        ),
        Property(
            "acknowledged_entries_match",
            "A follower has and keeps the entries that it has acknowledged.",
            lambda follower: _matches_leader(follower, follower.acknowledged),
        ),
    )
    caught_up = Property(
        "catches_up", "The follower commits the leader's whole log.", lambda follower: follower.commit == len(LOG)
    )
    return Model(Appends(), ("follower",), messages_max=0, always=always, sometimes=(caught_up,))
