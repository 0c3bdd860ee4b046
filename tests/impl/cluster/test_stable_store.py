"""What is durable after writes, snapshots and crashes, also with the bugs of an application."""

import pytest

from kubeproof.impl.cluster.bugs import ApplicationBugs
from kubeproof.impl.cluster.stable_store import BACKUP_AFTER_SYNCS, StableStore
from kubeproof.impl.raft.types import EMPTY_HARD_STATE, ConfState, Entry, HardState
from kubeproof.impl.sim.disk import Disk
from kubeproof.impl.sim.world import World


def write(store, indexes=(), hard_state=EMPTY_HARD_STATE, snapshot=None):
    store.write(snapshot, tuple(Entry(term=1, index=index) for index in indexes), hard_state)
    store.sync(lambda: None)


def make_store(*bugs, commit=2):
    """Return a store with five entries of term 1, and a vote for member 3."""
    store = StableStore(Disk(World(1), "1"), lambda: None, ApplicationBugs(**dict.fromkeys(bugs, True)))
    write(store, range(1, 6), HardState(1, 3, commit))
    return store


def read(store):
    return store.storage.initial_state()[0], store.storage.last_index()


@pytest.mark.parametrize(
    ("applied", "term", "index"),
    [(4, 1, 4), (5, 1, 5), (6, 1, 3), (4, 2, 3), (3, 1, 3)],
    ids=["inside", "last", "not stored", "of another term", "covered"],
)
def test_a_snapshot_needs_its_entry_and_commits_it(applied, term, index):
    store = make_store()
    store.snapshot(3, 1, ConfState(), b"")
    store.snapshot(applied, term, ConfState(), b"")
    assert store.storage.stored_snapshot().index == index
    assert read(store) == (HardState(1, 3, index), 5)
    write(store, hard_state=HardState(2, 0, 2))
    assert read(store) == (HardState(2, 0, index), 5)


@pytest.mark.parametrize(("index", "first_index"), [(0, 1), (1, 2), (3, 4), (5, 4)])
def test_only_what_a_snapshot_covers_is_compacted(index, first_index):
    store = make_store()
    store.snapshot(3, 1, ConfState(), b"")
    store.compact(index)
    assert store.storage.first_index() == first_index


@pytest.mark.parametrize(("written", "stored"), [(HardState(2, 0, 9),) * 2, (EMPTY_HARD_STATE, HardState(1, 3, 2))])
def test_a_snapshot_is_one_write_with_its_entries_and_hard_state(written, stored):
    store = make_store()
    snapshot = store.storage.stored_snapshot()._replace(index=9, term=1)
    store.write(snapshot, (Entry(term=1, index=10),), written)
    assert store.crash(kept=1) == 0
    assert read(store) == (stored, 10)


@pytest.mark.parametrize(
    ("bugs", "hard_state", "last_index"),
    [
        ((), HardState(1, 3, 5), 5),
        (("vote_not_stored",), HardState(1, 0, 5), 5),
        (("hard_state_not_stored",), EMPTY_HARD_STATE, 5),
        (("empty_disk_at_restart",), EMPTY_HARD_STATE, 0),
        (("last_entries_lost_at_restart",), HardState(1, 3, 3), 3),
    ],
)
def test_what_a_restart_finds(bugs, hard_state, last_index):
    store = make_store(*bugs, commit=5)
    store.crash()
    assert read(store) == (hard_state, last_index)


def test_entries_in_a_snapshot_are_never_lost():
    store = make_store("last_entries_lost_at_restart")
    store.snapshot(4, 1, ConfState(), b"")
    store.compact(2)
    store.crash()
    assert read(store) == (HardState(1, 3, 4), 4)


def test_a_backup_lacks_later_writes():
    store = make_store("restored_from_backup")
    for _ in range(BACKUP_AFTER_SYNCS):
        write(store)
    write(store, [6])
    store.crash()
    assert store.storage.last_index() == 5
