"""The state of one member of the Raft model between two steps: `Running`, `Panicked` or `Stopped`.

These are immutable, hashable values, so that the explorer can recognise a state that it has visited. `process` restores a live
node from one, and exports the next. The accessors of `Running` spare the invariants from knowing the node's internals.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.impl.raft import ConfState
from kubeproof.impl.raft.ready import Ready
from kubeproof.impl.raft.state import NodeState
from kubeproof.impl.raft.storage import StorageState
from kubeproof.impl.raft.tracker import TrackerConfig
from kubeproof.impl.raft.types import Entry, EntryType, Message, ReadState, StateType


class Running(NamedTuple):
    """A running member: its node and storage, and the pending work of the application, if any.

    `storage` and `pre_vote` survive a crash; `pre_vote` is the configuration after a restart.
    """

    id: int
    node: NodeState
    storage: StorageState
    writes: tuple[Message, ...] = ()  # handed to the append thread
    answers: tuple[tuple[Message, ...], ...] = ()  # responses of the append thread to its node, one tuple for each write
    applies: tuple[Message, ...] = ()  # handed to the apply thread
    ready: Ready | None = None  # already applied, and being written
    reads: tuple[ReadState, ...] = ()  # confirmed, but not applied yet
    pre_vote: bool = False
    cut_off: bool = False

    @property
    def role(self) -> StateType:
        return self.node.raft.state

    @property
    def term(self) -> int:
        return self.node.raft.term

    @property
    def commit(self) -> int:
        return self.node.raft.log.committed

    @property
    def applied(self) -> int:
        return self.node.raft.log.applied

    @property
    def leads(self) -> bool:
        return self.node.raft.state is StateType.StateLeader

    @property
    def campaigns(self) -> bool:
        return self.node.raft.state in (StateType.StateCandidate, StateType.StatePreCandidate)

    @property
    def config(self) -> TrackerConfig:
        """The membership that the member uses."""
        return self.node.raft.tracker.config

    @property
    def log(self) -> tuple[Entry, ...]:
        """The member's view of its log, stored or not. The first entry represents the compacted prefix, and has no payload."""
        return merge_log(self.node, self.storage)

    @property
    def changes(self) -> Iterator[Entry]:
        """The unapplied membership changes in the log."""
        return (entry for entry in self.log if entry.index > self.applied and entry.type is not EntryType.EntryNormal)

    def __str__(self) -> str:
        return f"{self.role.name} {self.describe_progress()}"

    def describe_progress(self) -> str:
        """Return its term, its log and its pending work."""
        first, *log = self.log
        compacted = f"..{first.index} " if first.index else ""
        entries = f"{compacted}{' '.join(map(_format_entry, log))}"
        text = f"term {self.term}, commit index {self.commit}, log as term/index [{entries}]"
        if self.config.is_joint:
            text += f", voters {self.config.voters}"
        for queue, what in self.list_queues():
            if queue:
                text += f", {len(queue)} {what}"
        if self.cut_off:
            text += ", cut off"
        return text

    def list_queues(self) -> tuple[tuple[tuple[object, ...], str], ...]:
        """Return the pending work of the application, each queue with the words for it."""
        writes = self.writes if self.ready is None else (self.ready,)
        return (writes, "to write"), (self.answers, "responses"), (self.applies, "to apply"), (self.reads, "reads to serve")


def merge_log(node: NodeState, storage: StorageState) -> tuple[Entry, ...]:
    """Return the stored entries of a node, followed or replaced by those that are not stored yet."""
    unstable = node.raft.log.unstable
    if unstable.snapshot is not None:
        return (Entry(unstable.snapshot.term, unstable.snapshot.index), *unstable.entries)
    stored = storage.entries
    return (*stored[: unstable.offset - stored[0].index], *unstable.entries) if unstable.entries else stored


def _format_entry(entry: Entry) -> str:
    kind = "" if entry.type is EntryType.EntryNormal else "c"
    return f"{entry.term}/{entry.index}{kind}"


class Panicked(NamedTuple):
    """A member that has panicked."""

    reason: str


class Stopped(NamedTuple):
    """A member that has stopped permanently."""


def convert_to_conf_state(config: TrackerConfig) -> ConfState:
    """Return a membership in the form that snapshots store."""
    return ConfState(
        voters=tuple(sorted(config.voters.incoming)),
        learners=tuple(sorted(config.learners or ())),
        voters_outgoing=tuple(sorted(config.voters.outgoing)),
        learners_next=tuple(sorted(config.learners_next or ())),
        auto_leave=config.auto_leave,
    )
