"""Maps the states and steps of a store that is backed up and restored to models/backup.py.

An action of the specification concerns both the store and a client, as does a step of the system: its single component contains
both, so the complete state is known. The contents of compacted revisions are missing in the store's records; they come from the
independent history of writes (systems/store/model/history.py).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.refinement.once import Once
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


def leaves_out(model: Model) -> list[str]:
    """Why a model cannot be checked; empty if it can."""
    return [] if isinstance(model.system, BackupSystem) else ["other systems than backup"]


def world(model: Model) -> World:
    """All revisions that can be reached, and one that is never reached."""
    assert isinstance(model.system, BackupSystem)
    system = model.system
    writes = model.budgets[WRITES] or 0
    return World(
        universes={
            spec.Watcher: range(system.clients),
            Key: KEYS[: system.keys],
            spec.Value: [NOTHING, *(b"%d" % each for each in range(1, writes + 1))],
            Revision: range(REVISION_0, REVISION_0 + writes + system.restores * system.bump + 2),
        },
        rigid={},
        values={spec.revision_0.symbol: {(): REVISION_0}},
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """All steps."""
    mapped = Map(world(model))
    [first] = model.system.initial()
    assert isinstance(first, Cluster)
    return Reading(mapped.world, [First(mapped.map(first), frozenset())], list(taken), mapped.abstract)


class Map:
    """Maps steps. Each state is mapped once, as many steps share it."""

    def __init__(self, common: World) -> None:
        self.world = common
        self.known = Once(self.map)

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification."""
        _, before, event, (after, _, _, *_) = taken
        assert isinstance(before, Cluster)
        assert isinstance(event, Event)
        assert isinstance(after, Cluster)
        calls = tuple(Call(name, tuple(arguments.items())) for name, arguments in proposed(before, event.name, after))
        return Abstract(self.known(before), frozenset(), calls, self.known(after), frozenset())

    # ---- states

    def map(self, state: Cluster) -> Known:
        """The facts about the store, its backup and the clients."""
        known = Known()
        server = state.server
        self._written(known, spec.record, written(server.written, server.compact_revision, state.made))
        known.assign(spec.current_revision, (), server.revision)
        known.assign(spec.compact_revision, (), max(server.compact_revision, REVISION_0))
        self._saved(known, state.saved)
        for number, client in enumerate(state.clients):
            self._client(known, number, client, server.revision)
            known.set(spec.watching, (number,), state.watches(number))
        return known

    def _saved(self, known: Known, saved: Saved | None) -> None:
        """The facts about the backup. A missing one is mapped to a backup of the empty store."""
        revision = REVISION_0
        compacted = REVISION_0
        records = {}
        if saved is not None:
            revision, compacted = revisions(saved.snapshot.content)
            records = dict(written(saved.snapshot.content, compacted, saved.made))
        self._written(known, spec.saved_record, records)
        known.assign(spec.saved_revision, (), revision)
        known.assign(spec.saved_compact_revision, (), max(compacted, REVISION_0))

    def _client(self, known: Known, number: int, client: Client, current_revision: int) -> None:
        """The facts about a client. One without a list has received nothing after the current revision.

        Changes up to its list are left open.
        """
        known.set(spec.has_list, (number,), client.has_list)
        if client.has_list:
            known.assign(spec.position, (number,), client.position)
            known.assign(spec.listed_at, (number,), client.listed_at)
        since = client.listed_at if client.has_list else current_revision
        seen = {(record.mod_revision, record.key): record.value for record in client.seen}
        for revision in self.world.universes[Revision]:
            if revision > since:
                for key in self.world.universes[Key]:
                    known.close(spec.saw, (number, revision, key), *_value(seen, revision, key))

    def _written(self, known: Known, relation: Relation, by: Written) -> None:
        for revision in self.world.universes[Revision]:
            for key in self.world.universes[Key]:
                known.close(relation, (revision, key), *_value(by, revision, key))


def _value(by: Written, revision: int, key: bytes) -> tuple[bytes, ...]:
    value = by.get((revision, key))
    return () if value is None else (value,)


def written(content: Committed, compact_revision: int, made: History) -> Written:
    """The values in the records; before the compacted revision, those in the history of writes."""
    forgotten = {(main, record.key): record.value for (main, _), record in made.changes if main < compact_revision}
    return forgotten | {(main, record.key): record.value for main, record in records(content) if main >= compact_revision}


def records(content: Committed) -> Iterator[tuple[int, KeyValue]]:
    """The records that clients can read. The record written by a bump has no key."""
    yield from ((main, record) for (main, _), record in content.key if record.key)


@lru_cache(maxsize=1 << 12)
def revisions(content: Committed) -> tuple[int, int]:
    """The current and the compacted revision of a store opened on this content."""
    store = Server(backend=Backend(committed=content)).store
    return store.revision, store.compact_revision


# ---- steps


def proposed(before: Cluster, name: str, after: Cluster) -> Iterator[Proposal]:
    """The actions that a step may refine, in order."""
    revision = after.server.revision
    if name == WRITE:
        made = ((main, each) for main, each in records(after.server.written) if main == revision)
        yield from (("write", {"r": main, "k": each.key, "v": each.value}) for main, each in made)
    elif name == COMPACT:
        yield "compact", {"r": after.server.compact_revision}
    elif name == SAVE:
        yield "save", {}
    elif name == RESTORE:
        yield "restore", {"r": revision, "between": revision - 1}
    else:
        for number in range(len(after.clients)):
            if _of(before, number) != _of(after, number):
                yield from _of_client(before, name, after, number)


def _of_client(before: Cluster, name: str, after: Cluster, number: int) -> Iterator[Proposal]:
    """The action of a client's event. A watch that is canceled at once has no action yet: the client learns of it later."""
    is_ = after.clients[number]
    was = before.clients[number]
    behind = {"w": number, "r": was.position + 1}
    if name == LIST:
        yield "list_all", {"w": number}
    elif name == WATCH and after.watches(number):
        yield "watch_from", behind
    elif name == DELIVER and is_.has_list:
        told = is_.seen[len(was.seen) :]
        yield from (("deliver", {"w": number, "r": each}) for each in sorted({record.mod_revision for record in told}))
    elif name == DELIVER:
        yield "refuse_compacted", behind
    elif name == DISCONNECT:
        yield "stream_ends", {"w": number}


def _of(state: Cluster, number: int) -> object:
    return state.clients[number], state.stream(number)


BACKUP = RefinementMap(spec.backup, leaves_out, read)
