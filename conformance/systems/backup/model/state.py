"""The state of the model of etcd's backup and restore: the store, its latest backup, and the caches of the watching clients.

These are immutable values, so that the explorer can recognise a state that it has visited. `Cluster` also has history
variables, which no real store has, such as the writes that restores have lost. The properties need them to tell what a client
should know.
"""

from typing import NamedTuple

from kubeproof.conformance.systems.store.model.history import Change, History, compute_contents
from kubeproof.impl.etcd.backup import Snapshot
from kubeproof.impl.store import KeyValue, ServerState
from kubeproof.impl.store.watch_group import Group
from kubeproof.impl.store.watch_state import StreamState


class Client(NamedTuple):
    """A client that lists and then watches, like an informer. It has no list at first, or when it has to list again."""

    listed_at: int = 0
    """The revision of its list."""
    restores: int = 0
    """The number of restores before its list."""
    listed: tuple[KeyValue, ...] = ()
    seen: tuple[KeyValue, ...] = ()
    """The changes received since, including deletions."""
    position: int = 0
    """The last revision that the client knows."""

    @property
    def has_list(self) -> bool:
        return self.listed_at > 0

    @property
    def believes(self) -> tuple[KeyValue, ...]:
        """The contents of the store as the client sees them."""
        changes = [Change((record.mod_revision, 0), record) for record in (*self.listed, *self.seen)]
        return tuple(compute_contents(changes).values())


class Saved(NamedTuple):
    """A backup, and the history of the store that it was taken from."""

    snapshot: Snapshot
    made: History


class Cluster(NamedTuple):
    """A succession of stores. `made` is the history of the present one, `lost` are changes that only former ones had."""

    server: ServerState
    clients: tuple[Client, ...]
    made: History = History()
    last_revision: int = 1
    """The last revision returned by any of the stores."""
    lost: tuple[Change, ...] = ()
    saved: Saved | None = None
    restores: int = 0

    def find_stream(self, client: int) -> StreamState | None:
        """Return the client's stream, which has one watch, or None."""
        return next((open_stream for open_stream in self.server.watches if open_stream.id == client), None)

    def is_watching(self, client: int) -> bool:
        """Return whether the client has an open watch."""
        stream = self.find_stream(client)
        return stream is not None and stream.watchers[0].group is not Group.COMPACTED
