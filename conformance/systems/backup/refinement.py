"""The refinement mapping from the model of etcd's backup and restore (model/) to the proven specification, models/backup.py.

With it, `kubeproof explore` checks that each step of the implementation is a sequence of the specification's actions. `Map`
translates states, and `derive_actions` lists the actions that a step should correspond to.

An action of the specification concerns both the store and a client, as does a step of the system: its single component contains
both, so the complete state is known. The contents of compacted revisions are missing in the store's records; they come from the
independent history of writes (systems/store/model/history.py).
"""

from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import IdentityCache
from kubeproof.conformance.systems.backup.model.state import Client, Cluster, Saved
from kubeproof.conformance.systems.backup.model.system import (
    COMPACT,
    DELIVER,
    DISCONNECT,
    LIST,
    RESTORE,
    SAVE,
    WATCH,
    WRITE,
    WRITES,
    BackupSystem,
)
from kubeproof.conformance.systems.store.model.history import History
from kubeproof.conformance.systems.store.model.menu import KEYS
from kubeproof.impl.store import Backend, Committed, KeyValue, Server
from kubeproof.models import backup as spec
from kubeproof.models.logic.formulas import Relation
from kubeproof.models.mvcc import Key, Revision

REVISION_0 = 1
"""The revision of the empty store. It also stands for a missing revision in etcd."""
NOTHING = b""
"""The value of a deleted key. No key is written with this value."""

Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""
Written = Mapping[tuple[int, bytes], bytes]
"""The value that each revision has given to each key."""


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    return [] if isinstance(model.system, BackupSystem) else [OtherSystems.than("backup")]


def build_world(model: Model) -> World:
    """Build the universes. The revisions are all that can be reached, and one that is never reached."""
    assert isinstance(model.system, BackupSystem)
    system = model.system
    writes = model.budgets[WRITES] or 0
    return World(
        universes={
            spec.Watcher: range(system.clients),
            Key: KEYS[: system.keys],
            spec.Value: [NOTHING, *(b"%d" % count for count in range(1, writes + 1))],
            Revision: range(REVISION_0, REVISION_0 + writes + system.restores * system.bump + 2),
        },
        rigid={},
        values={spec.revision_0.symbol: {(): REVISION_0}},
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate all explored steps."""
    mapped = Map(build_world(model))
    [first] = model.system.initial()
    assert isinstance(first, Cluster)
    return Reading(mapped.world, [First(mapped.map(first), frozenset())], list(taken), mapped.abstract)


class Map:
    """Maps steps. Each state is mapped once, as many steps share it."""

    def __init__(self, common: World) -> None:
        self.world = common
        self.known = IdentityCache(self.map)

    def abstract(self, taken: Transition) -> Abstract:
        """Translate a step into the specification's terms."""
        _, before, event, (after, _, _, *_) = taken
        assert isinstance(before, Cluster)
        assert isinstance(event, Event)
        assert isinstance(after, Cluster)
        calls = tuple(Call(name, tuple(arguments.items())) for name, arguments in derive_actions(before, event.name, after))
        return Abstract(self.known(before), frozenset(), calls, self.known(after), frozenset())

    # ---- states

    def map(self, state: Cluster) -> Known:
        """Map the store, its backup and the clients to the specification's state."""
        known = Known()
        server = state.server
        self._map_records(known, spec.record, collect_written_values(server.written, server.compact_revision, state.made))
        known.assign(spec.current_revision, (), server.revision)
        known.assign(spec.compact_revision, (), max(server.compact_revision, REVISION_0))
        self._map_backup(known, state.saved)
        for number, client in enumerate(state.clients):
            self._map_client(known, number, client, server.revision)
            known.set(spec.watching, (number,), state.is_watching(number))
        return known

    def _map_backup(self, known: Known, saved: Saved | None) -> None:
        """Map the backup. If there is none, it counts as a backup of the empty store."""
        revision = REVISION_0
        compacted = REVISION_0
        records = {}
        if saved is not None:
            revision, compacted = read_revisions(saved.snapshot.content)
            records = dict(collect_written_values(saved.snapshot.content, compacted, saved.made))
        self._map_records(known, spec.saved_record, records)
        known.assign(spec.saved_revision, (), revision)
        known.assign(spec.saved_compact_revision, (), max(compacted, REVISION_0))

    def _map_client(self, known: Known, number: int, client: Client, current_revision: int) -> None:
        """Map a client. One without a list has received nothing after the current revision.

        What it has observed up to the revision of its list stays unknown.
        """
        known.set(spec.has_list, (number,), client.has_list)
        if client.has_list:
            known.assign(spec.position, (number,), client.position)
            known.assign(spec.listed_at, (number,), client.listed_at)
        since = client.listed_at if client.has_list else current_revision
        received = {(record.mod_revision, record.key): record.value for record in client.seen}
        for revision in self.world.universes[Revision]:
            if revision > since:
                for key in self.world.universes[Key]:
                    known.close(spec.saw, (number, revision, key), *_look_up(received, revision, key))

    def _map_records(self, known: Known, relation: Relation, values: Written) -> None:
        for revision in self.world.universes[Revision]:
            for key in self.world.universes[Key]:
                known.close(relation, (revision, key), *_look_up(values, revision, key))


def _look_up(values: Written, revision: int, key: bytes) -> tuple[bytes, ...]:
    value = values.get((revision, key))
    return () if value is None else (value,)


def collect_written_values(content: Committed, compact_revision: int, history: History) -> Written:
    """Return the values in the store's records, completed before the compacted revision from the history of writes."""
    compacted = {(main, record.key): record.value for (main, _), record in history.changes if main < compact_revision}
    return compacted | {(main, record.key): record.value for main, record in read_records(content) if main >= compact_revision}


def read_records(content: Committed) -> Iterator[tuple[int, KeyValue]]:
    """Yield the records that clients can read. The record that a bump writes has no key."""
    yield from ((main, record) for (main, _), record in content.key if record.key)


@lru_cache(maxsize=1 << 12)
def read_revisions(content: Committed) -> tuple[int, int]:
    """Return the current and the compacted revision of a store that is opened on this content."""
    store = Server(backend=Backend(committed=content)).store
    return store.revision, store.compact_revision


# ---- steps


def derive_actions(before: Cluster, name: str, after: Cluster) -> Iterator[Proposal]:
    """Yield the specification's actions that a step should correspond to, in order."""
    revision = after.server.revision
    if name == WRITE:
        for main, record in read_records(after.server.written):
            if main == revision:
                yield "write", {"r": main, "k": record.key, "v": record.value}
    elif name == COMPACT:
        yield "compact", {"r": after.server.compact_revision}
    elif name == SAVE:
        yield "save", {}
    elif name == RESTORE:
        yield "restore", {"r": revision, "between": revision - 1}
    else:
        for number in range(len(after.clients)):
            if _get_client_and_stream(before, number) != _get_client_and_stream(after, number):
                yield from _map_client_event(before, name, after, number)


def _map_client_event(before: Cluster, name: str, after: Cluster, number: int) -> Iterator[Proposal]:
    """Yield the actions of a client's event. A watch that is canceled immediately has none until the client learns of it."""
    now = after.clients[number]
    was = before.clients[number]
    from_next = {"w": number, "r": was.position + 1}
    if name == LIST:
        yield "list_all", {"w": number}
    elif name == WATCH and after.is_watching(number):
        yield "watch_from", from_next
    elif name == DELIVER and now.has_list:
        received = now.seen[len(was.seen) :]
        yield from (
            ("deliver", {"w": number, "r": revision}) for revision in sorted({record.mod_revision for record in received})
        )
    elif name == DELIVER:
        yield "refuse_compacted", from_next
    elif name == DISCONNECT:
        yield "stream_ends", {"w": number}


def _get_client_and_stream(state: Cluster, number: int) -> object:
    return state.clients[number], state.find_stream(number)


BACKUP = RefinementMap(spec.backup, list_unsupported, read)
