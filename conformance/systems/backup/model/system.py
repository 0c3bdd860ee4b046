"""The transition system of the model of etcd's backup and restore: what can happen, and what each event does.

The store is written, compacted, backed up and restored, while clients list, watch and reconnect like informers. Each step
rebuilds a real server of impl/store from the state, acts on it, and exports it again. Events have the names of the actions in
models/backup.py. One member is enough, as all members of a store return the same.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Event, Local, Message, Step
from kubeproof.conformance.systems.backup.model import labels
from kubeproof.conformance.systems.backup.model.state import Client, Cluster, Saved
from kubeproof.conformance.systems.store.model.history import Change, extend_history
from kubeproof.conformance.systems.store.model.menu import KEYS, generate_compactions
from kubeproof.impl.etcd import backup
from kubeproof.impl.store import Backend, Committed, Options, Server
from kubeproof.impl.store.compaction import remove_batch
from kubeproof.impl.store.requests import (
    CompactionRequest,
    DeleteRangeRequest,
    PutRequest,
    RangeRequest,
    RangeResponse,
    Request,
    WatchCreateRequest,
)

WRITES = "writes"
COMPACTIONS = "compactions"
SAVES = "saves"
DISCONNECTS = "disconnects"
WRITE = "write"
COMPACT = "compact"
SAVE = "save"
RESTORE = "restore"
LIST = "list_all"
WATCH = "watch_from"
DELIVER = "deliver"
DISCONNECT = "stream_ends"

NOW_MS = 0
"""No time passes: there are no leases."""
ALL_KEYS = b"\x00"
TO_THE_END = b"\x00"
NAME = "m1"
PEER_URL = "http://127.0.0.1:2380"


@dataclass(frozen=True, slots=True)
class BackupSystem:
    """A single component, as each step concerns both the store and a client.

    No backup is taken after the last of the `restores`. A restore bumps the revision by `bump`, and marks it as compacted if
    `marks`. A store without writes is backed up only with `saves_empty`.
    """

    clients: int
    keys: int
    restores: int
    bump: int
    marks: bool
    saves_empty: bool
    options: Options

    def initial(self) -> tuple[Cluster]:
        """Return the state with an empty store."""
        return (Cluster(Server.alone(self.options).export(NOW_MS), (Client(),) * self.clients),)

    def events(self, _component: int, state: Local) -> Iterator[Event]:
        """Yield the enabled events."""
        cluster = _cast_cluster(state)
        yield from (Event(WRITE, request, WRITES) for request in self._generate_writes(cluster))
        yield from (Event(COMPACT, request, COMPACTIONS) for request in generate_compactions(cluster.made))
        if cluster.restores < self.restores and (self.saves_empty or cluster.made.changes):
            yield Event(SAVE, None, SAVES)
        if cluster.saved is not None:
            yield Event(RESTORE)
        for number, client in enumerate(cluster.clients):
            stream = cluster.find_stream(number)
            if stream is not None:
                yield Event(DISCONNECT, number, DISCONNECTS)
                if stream.waiting:
                    yield Event(DELIVER, number)
            else:
                yield Event(WATCH if client.has_list else LIST, number)

    def step(self, _component: int, state: Local, event: Event) -> Step:
        """Apply an event."""
        cluster = _cast_cluster(state)
        server = Server.restore(self.options, cluster.server, NOW_MS)
        if event.name == SAVE:
            return self._save(cluster, server)
        if event.name == RESTORE:
            return self._restore(cluster) if cluster.restores < self.restores else Step(cluster, beyond="restores")
        if event.name in (WRITE, COMPACT):
            assert isinstance(event.argument, PutRequest | DeleteRangeRequest | CompactionRequest)
            return self._write(cluster, server, event.argument)
        assert isinstance(event.argument, int)
        return _CLIENT_HANDLERS[event.name](cluster, server, event.argument)

    def receive(self, _component: int, _state: Local, _message: Message) -> Step | None:
        """There are no messages."""
        return None

    # ---- the store

    def _generate_writes(self, cluster: Cluster) -> Iterator[Request]:
        """Yield the possible writes. Each value is written only once, so that a lost write differs from its successor."""
        now = cluster.made.at(cluster.made.revision)
        count = len(cluster.made.changes) + len(cluster.lost) + 1
        for key in KEYS[: self.keys]:
            yield PutRequest(key, b"%d" % count)
        if KEYS[0] in now:
            yield DeleteRangeRequest(KEYS[0])

    def _write(self, cluster: Cluster, server: Server, request: Request) -> Step:
        server.answer(request, NOW_MS)
        label = labels.COMPACTED if isinstance(request, CompactionRequest) else labels.WROTE
        return Step(_export(cluster, server)._replace(made=extend_history(cluster.made, request)), labels=(label,))

    def _save(self, cluster: Cluster, server: Server) -> Step:
        saved = Saved(backup.save(server.backend), cluster.made)
        return Step(_export(cluster, server)._replace(saved=saved), labels=(labels.SAVED,))

    def _restore(self, cluster: Cluster) -> Step:
        """Restore the backup. All streams end, and writes since the backup are lost."""
        assert cluster.saved is not None
        server = Server.alone(self.options, Backend(self.options.batch_limit, self._restore_backend(cluster.saved)))
        while remove_batch(server.store):
            pass
        made = cluster.saved.made
        lost = sorted({*cluster.lost, *cluster.made.changes} - set(made.changes), key=_make_sort_key)
        compacted = max(made.compact_revision, server.store.compact_revision)
        new = _export(cluster, server)._replace(
            made=made._replace(revision=server.store.revision, compact_revision=compacted),
            lost=tuple(lost),
            restores=cluster.restores + 1,
        )
        return Step(new, labels=(labels.RESTORED, labels.WRITES_LOST) if lost else (labels.RESTORED,))

    def _restore_backend(self, saved: Saved) -> Committed:
        """Return the restored backend. etcdutl rejects a bump without the mark, so such a bump is written directly."""
        marked = self.bump if self.marks else 0
        cluster = {NAME: (PEER_URL,)}
        new = backup.restore(saved.snapshot, NAME, cluster, bump_revision=marked, mark_compacted=marked > 0)
        restored = new.disk.backend
        return backup.bumped(restored, self.bump) if self.bump > marked else restored


# ---- clients


def _list(cluster: Cluster, server: Server, number: int) -> Step:
    response = server.answer(RangeRequest(ALL_KEYS, TO_THE_END), NOW_MS)
    assert isinstance(response, RangeResponse)
    assert response.header is not None
    revision = response.header.revision
    client = Client(revision, cluster.restores, response.kvs, (), revision)
    return Step(_export(cluster, server, number, client), labels=(labels.LISTED,))


def _watch(cluster: Cluster, server: Server, number: int) -> Step:
    """Watch from the revision after the client's position. Past revisions are read immediately, unless they are compacted."""
    hub = server.watches
    start = cluster.clients[number].position + 1
    hub.open_stream(number)
    hub.request(number, WatchCreateRequest(ALL_KEYS, TO_THE_END, start))
    hub.send(number)
    hub.sync_unsynced()
    past = start <= cluster.server.revision
    return Step(_export(cluster, server), labels=(labels.RESUMES if past else labels.WATCHES,))


def _deliver(cluster: Cluster, server: Server, number: int) -> Step:
    """Deliver the next response on the client's stream. If the watch was canceled by a compaction, the client drops its list."""
    [response] = server.watches.send(number)
    if response.canceled:
        server.watches.close_stream(number)
        return Step(_export(cluster, server, number, Client()), labels=(labels.TOLD_COMPACTED,))
    client = cluster.clients[number]
    received = tuple(event.kv for event in response.events)
    updated = client._replace(seen=(*client.seen, *received), position=received[-1].mod_revision)
    return Step(_export(cluster, server, number, updated), labels=(labels.RECEIVED,))


def _disconnect(cluster: Cluster, server: Server, number: int) -> Step:
    server.watches.close_stream(number)
    return Step(_export(cluster, server), labels=(labels.DISCONNECTED,))


_CLIENT_HANDLERS = {LIST: _list, WATCH: _watch, DELIVER: _deliver, DISCONNECT: _disconnect}


def _export(cluster: Cluster, server: Server, number: int = 0, client: Client | None = None) -> Cluster:
    """Commit the server's writes, and return the cluster with its state and, if given, the new state of a client."""
    server.backend.commit()
    clients = cluster.clients
    return cluster._replace(
        server=server.export(NOW_MS),
        clients=clients if client is None else (*clients[:number], client, *clients[number + 1 :]),
        last_revision=max(cluster.last_revision, server.store.revision),
    )


def _make_sort_key(change: Change) -> tuple[object, ...]:
    return change.revision, change.record.key, change.record.value


def _cast_cluster(state: Local) -> Cluster:
    assert isinstance(state, Cluster)
    return state
