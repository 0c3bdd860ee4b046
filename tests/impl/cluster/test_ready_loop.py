"""Each way to process a Ready keeps the contract of etcd-io/raft's doc.go."""

from zlib import crc32

import pytest

from kubeproof.impl.raft.types import MessageType
from tests.impl.cluster.scripts import THREE, commit, converge, notes, script, served

ASYNCHRONOUS = {"async_storage_writes": True}
LOOPS = {
    "synchronous": {},
    "slow": {"disk_ms": (1, 3), "apply_ms": (1, 9)},
    "applies-while-writing": {"apply_while_writing": True},
    "asynchronous": ASYNCHRONOUS,
    "asynchronous-slow": ASYNCHRONOUS | {"disk_ms": (1, 3), "apply_ms": (1, 99), "answer_ms": (1, 9)},
}
for_each_loop = pytest.mark.parametrize("settings", LOOPS.values(), ids=LOOPS)


@for_each_loop
def test_entries_are_applied_once_and_in_order(settings):
    made = script(**settings)
    for letter in "abcdef":
        made.member(1).propose(letter.encode())
        made.cluster.world.run(made.cluster.world.now_ms + 10)
        made.settle(*THREE)
    converge(made)
    made.member(2).read(b"r")
    converge(made)
    for id_ in THREE:
        assert notes(made).applied(id_) == [*"abcdef"]
        assert made.member(id_).machine.export() == b"6:%08x" % crc32(b"abcdef")
        assert made.member(id_).node.raft.log.applied == 10
    assert served(made) == [(2, {"id": "r", "index": 10})]


@for_each_loop
def test_a_member_that_lags_behind_a_compaction_gets_a_durable_snapshot(settings):
    made = script(snapshot_every=2, keep_entries=0, **settings)
    made.crash(3)
    for payload in (b"a", b"b", b"c", b"d"):
        made.member(1).propose(payload)
        converge(made)
    made.restart(3)
    made.tick(1, 1)
    converge(made)
    for _ in range(2):
        assert (made.member(3).applied, made.member(3).conf_state.voters) == (8, THREE)
        assert made.member(3).machine.export() == made.member(1).machine.export()
        made.crash(3)
        made.restart(3)
    assert notes(made).applied(3) == []


@pytest.mark.parametrize(("entries", "snapshot", "first_index"), [(1, 0, 1), (2, 6, 5), (7, 6, 5), (8, 12, 11)])
def test_a_snapshot_is_taken_periodically_and_keeps_some_entries(entries, snapshot, first_index):
    made = script(snapshot_every=6, keep_entries=2)
    commit(made, *[b"a"] * entries)
    storage = made.member(1).store.storage
    assert (storage.stored_snapshot().index, storage.first_index()) == (snapshot, first_index)


@pytest.mark.parametrize("settings", [{}, ASYNCHRONOUS])
def test_applying_takes_its_time(settings):
    made = script(apply_ms=(5, 5), **settings)
    commit(made, b"a")
    assert notes(made).applied(1) == []
    made.pass_time()
    assert notes(made).applied(1) == ["a"]


def test_a_leader_counts_its_own_write_when_the_append_thread_has_responded():
    made = script(answer_ms=(5, 5), **ASYNCHRONOUS)
    commit(made, b"a", among=(1, 2))
    assert made.member(1).node.raft.log.committed == 4
    made.pass_time()
    assert made.member(1).node.raft.log.committed == 5


@pytest.mark.parametrize(
    ("settings", "applied"),
    [({}, ["a"]), ({"sync_commit": True}, []), ({"sync_commit": True, "apply_while_writing": True}, ["a"])],
)
def test_a_commit_index_alone_needs_no_sync(settings, applied):
    made = script(**settings)
    made.member(1).propose(b"a")
    made.hold_disk(1)
    made.settle(*THREE)
    assert notes(made).applied(1) == applied


def test_a_heartbeat_needs_no_sync():
    made = script(sync_commit=True)
    made.hold_disk(1)
    made.tick(1, 1)
    assert made.drop(type_=MessageType.MsgHeartbeat) == 2


@pytest.mark.parametrize("settings", [{}, ASYNCHRONOUS])
@pytest.mark.parametrize(("bugs", "before", "after"), [((), 0, 1), (("sent_before_written",), 1, 0)])
def test_an_acknowledgement_is_sent_once(settings, bugs, before, after):
    made = script(*bugs, **settings)
    made.hold_disk(2)
    made.member(1).propose(b"a")
    made.deliver(to=2)
    assert made.drop(from_=2, to=1) == before
    made.release_sync(2)
    assert made.drop(from_=2) == after
