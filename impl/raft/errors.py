"""Errors for rejected input and unavailable entries, and the failed assertion. Names and texts are etcd's."""


class RaftPanic(Exception):
    """An assertion of the implementation failed: etcd's Panicf."""


class RaftError(Exception):
    """An error with a fixed text."""

    text = ""

    def __init__(self) -> None:
        super().__init__(self.text)


class ErrProposalDropped(RaftError):
    """The proposal was not accepted; the client may retry."""

    text = "raft proposal dropped"


class ErrStepLocalMsg(RaftError):
    """Another node sent a message of a type that is local to a node."""

    text = "raft: cannot step raft local message"


class ErrStepPeerNotFound(RaftError):
    """A response came from a node that is not a member."""

    text = "raft: cannot step as peer not found"


class ErrCompacted(RaftError):
    """The index precedes the first entry that the storage still has."""

    text = "requested index is unavailable due to compaction"


class ErrUnavailable(RaftError):
    """The index follows the last entry that the storage has."""

    text = "requested entry at index is unavailable"


class ErrSnapOutOfDate(RaftError):
    """The storage already has a snapshot at this index or a later one."""

    text = "requested index is older than the existing snapshot"


class ErrSnapshotTemporarilyUnavailable(RaftError):
    """The storage is still creating the snapshot; retry later."""

    text = "snapshot is temporarily unavailable"
