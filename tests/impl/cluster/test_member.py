"""What a member keeps, sends and answers when: writes, crashes, pauses, reads."""

import pytest

from kubeproof.impl.cluster.cluster import Cluster
from kubeproof.impl.cluster.member import READ_TIMEOUT_TICKS
from kubeproof.impl.cluster.script import Script
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeType
from kubeproof.impl.raft.types import HardState, Message, MessageType
from kubeproof.impl.sim.network import HeldNetwork
from kubeproof.impl.sim.world import World
from tests.impl.cluster.scripts import THREE, commit, converge, notes, script, served

pytestmark = pytest.mark.fast


@pytest.mark.parametrize("asynchronous", [False, True])
def test_an_acknowledgement_leaves_after_the_write(asynchronous: bool) -> None:
    made = script(async_storage_writes=asynchronous)
    made.hold_disk(2)
    made.member(1).propose(b"a")
    made.deliver(to=2, type_=MessageType.MsgApp)
    assert made.deliver(from_=2) == 0
    made.release_disk(2)
    assert made.deliver(from_=2, type_=MessageType.MsgAppResp) == 1


@pytest.mark.parametrize(("kept", "last_index", "term"), [(0, 4, 2), (1, 5, 2), (2, 5, 3)])
def test_a_crash_keeps_entries_before_the_hard_state(kept: int, last_index: int, term: int) -> None:
    made = script()
    made.drop()
    made.member(3).flush()
    made.hold_disk(3)
    made.member(2).campaign()
    made.deliver(to=1, type_=MessageType.MsgVote)
    made.drop(to=3)
    made.deliver(to=2, type_=MessageType.MsgVoteResp)
    made.deliver(to=3, type_=MessageType.MsgApp)
    made.crash(3, kept)
    made.restart(3)
    assert (made.member(3).last_index, made.member(3).term) == (last_index, term)


def test_what_is_synced_survives_and_is_applied_again() -> None:
    made = script()
    made.member(1).propose(b"a")
    made.settle(*THREE)
    made.member(1).flush()
    made.crash(1)
    made.restart(1)
    assert made.member(1).last_index == 5
    assert notes(made).applied(1) == ["a", "a"]


def test_a_snapshot_is_where_a_restart_begins() -> None:
    made = script(keep_entries=0)
    made.member(1).propose(b"a")
    made.settle(*THREE)
    made.member(1).compact()
    before = made.member(1).machine.export()
    made.crash(1)
    made.restart(1)
    assert made.member(1).machine.export() == before
    assert made.member(1).applied == made.member(1).store.storage.first_index() - 1 == 5
    assert notes(made).applied(1) == ["a"]


def test_a_paused_member_handles_everything_later_in_order() -> None:
    made = script()
    made.member(3).pause()
    for payload in (b"a", b"b"):
        made.member(1).propose(payload)
        made.settle(*THREE)
    assert notes(made).applied(3) == []
    made.member(3).resume()
    made.settle(*THREE)
    assert notes(made).applied(3) == ["a", "b"]


def test_a_read_waits_until_its_index_is_applied() -> None:
    made = script()
    made.member(1).propose(b"a")
    made.settle(1, 2)
    made.drop()
    made.member(3).read(b"r")
    made.deliver(to=1, type_=MessageType.MsgReadIndex)
    made.settle(1, 2)
    made.deliver(to=3, type_=MessageType.MsgReadIndexResp)
    assert served(made) == []
    made.tick(1, 1)
    made.settle(*THREE)
    assert served(made) == [(3, {"id": "r", "index": 5})]


def test_a_panic_stops_the_member_and_is_told() -> None:
    made = script()
    member = made.member(2)
    member.receive(Message(MessageType.MsgHeartbeat, to=2, from_=1, term=2, commit=99))
    assert not member.up
    assert member.panic is not None
    assert ("panic", 2, {"reason": member.panic}) in notes(made).seen


def test_a_member_that_panics_at_its_start_gets_no_messages():
    made = script()
    made.crash(2)
    made.member(2).store.storage.set_hard_state(HardState(2, 1, 99))
    made.member(2).tick_ms = 10
    made.restart(2)
    assert not made.member(2).up
    assert made.cluster.world.next_ms is None


def test_a_crash_is_observed_with_its_lost_writes():
    made = script(sync_commit=True)
    made.hold_disk(1)
    made.member(1).propose(b"a")
    made.member(1).retire()
    made.member(1).retire()
    [(id_, arguments)] = notes(made).select("crash")
    assert (id_, made.member(1).retired, made.member(1).up) == (1, True, False)
    assert arguments["lost_writes"] == 5 - made.member(1).store.storage.last_index()


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_calls_to_a_member_that_does_not_run_are_ignored(fault):
    made = script()
    leader = made.member(1)
    getattr(leader, fault)()
    assert not leader.propose(b"a")
    leader.read(b"r")
    assert (leader.is_leader, leader.waits_for_reads, made.cluster.leader()) == (False, False, None)
    leader.resume()
    assert made.network.held == []


def test_a_crash_ends_a_pause_and_loses_the_messages_that_waited():
    made = script()
    follower, ran = made.member(3), []
    follower.pause()
    follower.when_running(ran.append, "waiting")
    follower.later((1, 1), ran.append, "delayed")
    made.crash(3)
    follower.when_running(ran.append, "down")
    made.restart(3)
    assert follower.running
    follower.resume()
    made.pass_time()
    assert ran == []


def test_a_follower_without_a_leader_drops_proposals():
    made = script()
    made.member(2).forget_leader()
    assert not made.member(2).propose(b"a")
    assert made.member(3).propose(b"a")


def test_the_leader_of_a_cluster_is_that_of_the_highest_term():
    made = script()
    made.elect(2, (2, 3))
    assert made.member(1).is_leader
    assert made.cluster.leader() is made.member(2)


def test_the_backlog_has_the_entries_that_are_not_applied():
    made = script()
    commit(made, b"a", b"b", among=(1,))
    assert [made.member(id_).backlog for id_ in THREE] == [2, 0, 0]


def test_a_read_is_served_once_although_it_is_requested_twice():
    made = script()
    made.member(2).read(b"r")
    made.duplicate()
    assert made.member(2).waits_for_reads
    converge(made)
    commit(made, b"a")
    assert notes(made).select("read_request") == [(2, {"id": "r"})]
    assert served(made) == [(2, {"id": "r", "index": 4})]
    assert not made.member(2).waits_for_reads
    made.member(2).read_again(b"r")
    converge(made)
    assert served(made)[1:] == [(2, {"id": "r", "index": 5})]


def test_a_snapshot_serves_the_reads_that_it_covers():
    made = script(keep_entries=0)
    commit(made, b"a", among=(1, 2))
    made.member(1).compact()
    made.member(3).read(b"r")
    made.deliver(to=1)
    made.settle(1, 2)
    made.deliver(type_=MessageType.MsgReadIndexResp)
    assert made.member(3).waits_for_reads
    converge(made)
    assert served(made) == [(3, {"id": "r", "index": 5})]


def test_a_restart_forgets_reads():
    made = script()
    made.member(2).read(b"r")
    made.crash(2)
    made.restart(2)
    assert not made.member(2).waits_for_reads


def restart_with_clock(made, id_):
    made.crash(id_)
    made.member(id_).tick_ms = 1
    made.restart(id_)


def test_a_lost_read_is_repeated_every_ten_ticks_and_then_abandoned():
    made = script(election_tick=100)
    restart_with_clock(made, 2)
    restart_with_clock(made, 2)  # The clock of the earlier start must not tick, too.
    made.tick(1, 1)
    made.settle(*THREE)
    made.member(2).read(b"r")
    assert made.drop(type_=MessageType.MsgReadIndex) == 1
    made.cluster.world.run(READ_TIMEOUT_TICKS)
    assert made.drop(type_=MessageType.MsgReadIndex) == 3
    assert made.member(2).waits_for_reads
    made.cluster.world.run(READ_TIMEOUT_TICKS + 1)
    assert not made.member(2).waits_for_reads
    made.crash(2)
    made.cluster.world.run(100)
    assert made.cluster.world.next_ms is None


def test_election_timeouts_are_below_twice_the_least():
    timeouts = set()
    for seed in range(20):
        made = Script(World(seed), Settings(election_tick=2))
        made.cluster.bootstrap((1,))
        for ticks in range(1, 9):
            made.tick(1, 1)
            if made.member(1).is_leader:
                timeouts.add(ticks)
                break
    assert timeouts == {2, 3}


def test_a_new_cluster_is_on_disk_before_it_starts():
    cluster = Cluster(World(1), HeldNetwork(), Settings(disk_ms=(5, 5)))
    cluster.bootstrap(THREE)
    store = cluster.members[1].store
    assert (store.storage.last_index(), store.disk.latency_ms) == (3, (5, 5))


def get_progress(made, id_):
    return made.member(1).node.raft.tracker.progress[id_].state.name


def test_a_peer_that_cannot_be_reached_is_probed(monkeypatch):
    made = script()
    monkeypatch.setattr(made.network, "send", lambda _sender, receiver, _message: receiver != 3)
    made.member(1).propose(b"a")
    made.pass_time()
    assert [get_progress(made, id_) for id_ in (2, 3)] == ["StateReplicate", "StateProbe"]
    made.member(1).report_unreachable(2)
    assert get_progress(made, 2) == "StateProbe"


@pytest.mark.parametrize(("reports", "progress"), [(True, "StateProbe"), (False, "StateSnapshot")])
def test_a_leader_waits_for_the_report_about_a_snapshot(reports, progress):
    made = script(keep_entries=0, report_snapshots=reports)
    commit(made, b"a", among=(1, 2))
    made.member(1).compact()
    made.tick(1, 1)
    while made.deliver(where=lambda message: message.type is not MessageType.MsgSnap):
        pass
    made.pass_time()
    assert get_progress(made, 3) == progress
    made.member(1).report_snapshot(3, ok=False)
    assert get_progress(made, 3) == "StateProbe"


def test_a_membership_is_stored_when_it_is_applied_and_its_commit_index_is_synced():
    made = script()
    leader = made.member(1)
    leader.propose_conf_change(ConfChange(type=ConfChangeType.ConfChangeRemoveNode, node_id=3))
    assert leader.conf_state.voters == THREE
    converge(made)
    assert (leader.conf_state.voters, leader.conf_index, leader.has_stored(5)) == ((1, 2), 5, False)
    leader.flush()
    assert leader.has_stored(5)
    commit(made, b"a")
    leader.flush()
    assert not leader.has_stored(6)
