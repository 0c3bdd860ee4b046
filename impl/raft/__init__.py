"""etcd's Raft: RawNode, its configuration, an in-memory storage, and the types of its input and output."""

from kubeproof.impl.raft.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.raft.config import Config, Logger, ReadOnlyOption, Tracer
from kubeproof.impl.raft.rawnode import Peer, RawNode
from kubeproof.impl.raft.ready import Ready
from kubeproof.impl.raft.storage import MemoryStorage, Storage
from kubeproof.impl.raft.types import (
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    MessageType,
    ReadState,
    Snapshot,
    SoftState,
    StateType,
)

__all__ = [
    "KNOWN_BUGS",
    "Bugs",
    "ConfState",
    "Config",
    "Entry",
    "EntryType",
    "HardState",
    "Logger",
    "MemoryStorage",
    "Message",
    "MessageType",
    "Peer",
    "RawNode",
    "ReadOnlyOption",
    "ReadState",
    "Ready",
    "Snapshot",
    "SoftState",
    "StateType",
    "Storage",
    "Tracer",
]
