"""A member of etcd as a process: its disk, its delays, its failpoints and its watch streams."""

import pytest

from kubeproof.impl.control_plane.cluster import API_SERVER, SHORT
from kubeproof.impl.control_plane.endpoint import is_serving
from kubeproof.impl.control_plane.messages import StoreWatch
from kubeproof.impl.control_plane.operations import restore_etcd
from kubeproof.impl.etcd.member import Member
from kubeproof.impl.etcd.requests import DefragmentRequest
from kubeproof.impl.store import StorePanic
from kubeproof.impl.store.requests import CompactionRequest, PutRequest, RangeRequest, WatchCreateRequest
from tests.impl.choices import Choices
from tests.impl.control_plane.clusters import Peer, build, call, run, start, wait

PUT = PutRequest(b"key", b"value")


def start_etcd(masters=1, **options):
    """Return a cluster of only etcd, and its members with the leader first."""
    cluster = start(masters=masters, without=(API_SERVER,), **options)
    return cluster, *sorted(cluster.etcd, key=lambda member: not member.is_leader)


def send(cluster, member, request):
    return call(cluster, cluster.store_ports[cluster.etcd.index(member)], request)


def get_revision(member):
    return member.member.server.kv.store.revision


def test_the_only_member_holds_requests_until_it_has_committed_an_entry_of_its_new_term():
    cluster, member = start_etcd()
    member.crash()
    member.sync_ms = 100
    member.start()
    responses = []
    cluster.store_ports[0].ask(RangeRequest(b"key", serializable=True), responses.append)
    run(cluster, 0.1)
    assert responses == []
    wait(cluster, lambda: responses)
    assert [response.count for response in responses] == [0]


def test_a_write_survives_the_crash_of_all_members():
    cluster, leader, follower, _ = start_etcd(3)
    assert not follower.is_leader
    revisions = []
    leader.applied = lambda store: revisions.append(store.revision)
    send(cluster, follower, PUT)
    assert revisions[-1] == 2
    for member in cluster.etcd:
        member.crash()
        assert not member.is_leader
        assert not member.is_learner
        member.start()
    assert 0.8 <= wait(cluster, lambda: any(member.is_leader for member in cluster.etcd)) < 5
    assert [pair.value for pair in send(cluster, follower, RangeRequest(b"key")).kvs] == [b"value"]


@pytest.mark.parametrize("delay", ["sync_ms", "apply_ms"])
def test_each_write_waits_for_a_slow_member(delay):
    cluster, member = start_etcd(applies_apart=True)
    setattr(member, delay, 450)
    responses = []
    for _ in range(2):
        cluster.store_ports[0].ask(PUT, responses.append)
        run(cluster, 0.1)
    assert responses == []
    assert wait(cluster, lambda: len(responses) == 2) == 0.8


def test_delayed_messages_arrive_later():
    cluster, leader, follower, _ = start_etcd(3)
    leader.lateness = Choices()
    send(cluster, leader, PUT)
    assert get_revision(follower) == 2
    leader.lateness = Choices(is_lucky=True)
    leader.lateness.between = lambda _low, _high: 300
    since_ms = cluster.world.now_ms
    send(cluster, leader, PUT)
    assert cluster.world.now_ms - since_ms == 400


def test_a_member_crashes_after_its_last_step_unless_it_is_started_before():
    cluster, member = start_etcd()
    member.steps_left = 1
    member.start()
    send(cluster, member, PUT)
    assert member.is_running
    member.steps_left = 1
    send(cluster, member, PUT)
    assert (member.is_running, member.steps_left) == (False, -1)


@pytest.mark.parametrize(("sent", "survives"), [(PUT, True), (DefragmentRequest(), False), (CompactionRequest(2), False)])
def test_a_failpoint_waits_for_maintenance(sent, survives):
    cluster, member = start_etcd()
    member.failpoint_steps = 0
    for request in (PUT, sent, PUT):
        send(cluster, member, request)
    assert member.is_running == survives


@pytest.mark.parametrize("applies_apart", [False, True])
def test_a_snapshot_is_sent_again_after_a_crash_at_its_failpoint(applies_apart):
    cluster, leader, follower, _ = start_etcd(3, times=SHORT._replace(entries=1), applies_apart=applies_apart)
    follower.failpoint_steps = 0
    send(cluster, leader, PUT)
    assert follower.is_running
    cluster.network.cut([leader.id], [follower.id])
    for _ in range(5):
        send(cluster, leader, PUT)
    assert leader.member.node.raft.tracker.progress[follower.id].state.name != "StateReplicate"
    cluster.network.heal()
    assert wait(cluster, lambda: not follower.is_running, 5) < 5
    follower.start()
    assert wait(cluster, lambda: get_revision(follower) == 7, 5) < 5


def panic(*_):
    raise StorePanic("corrupt")


def test_a_member_that_panics_is_restarted_unless_it_panics_at_its_start(monkeypatch):
    cluster, member = start_etcd()
    member.do(panic)
    assert wait(cluster, lambda: member.is_running) == 5
    member.crash()
    monkeypatch.setattr(Member, "tick", panic)
    member.start()
    run(cluster, 10)
    assert (member.is_running, member.panics) == (False, ["corrupt"] * 2)


def list_revisions(responses):
    return [event.kv.mod_revision for response in responses for event in response.events]


def test_a_stream_that_is_not_read_gets_its_events_later():
    cluster, member = start_etcd()
    streams = [cluster.store_ports[0].open(list) for _ in range(2)]
    for stream in streams:
        stream.request(WatchCreateRequest(b"key"))
        run(cluster, 0.1)
        assert [response.created for response in stream.responses] == [True]
    streams[0].read(is_reading=False)
    run(cluster, 0.1)
    send(cluster, member, PUT)
    assert [list_revisions(stream.responses) for stream in streams] == [[], [2]]
    streams[0].read(is_reading=True)
    run(cluster, 0.1)
    assert list_revisions(streams[0].responses) == [2]


@pytest.mark.parametrize(("is_new", "revisions"), [(False, [2, 2]), (True, [2])])
def test_a_new_stream_replaces_the_watches_of_a_client(is_new, revisions):
    cluster, member = start_etcd()
    client = Peer("client", cluster.connections, cluster.world)
    for _ in range(2):
        client.send(member.name, StoreWatch("client", WatchCreateRequest(b"key"), is_new))
    run(cluster, 0.1)
    send(cluster, member, PUT)
    assert list_revisions(client.got[-1].responses) == revisions


def test_after_a_pause_only_each_connection_keeps_its_order():
    member, ran = build(without=(API_SERVER,)).etcd[0], []
    messages = [StoreWatch("a", 1), StoreWatch("b", 2), StoreWatch("a", 3), StoreWatch("b", 4)]
    member.pause()
    for message in messages:
        member.do(ran.append, message)
    member.resume_in_any_order(Choices(1, 1))
    assert [message.request for message in ran] == [2, 4, 1, 3]


def test_a_member_serves_with_a_leader_a_working_disk_and_a_connection():
    cluster = build(without=(API_SERVER,))
    member, client = cluster.etcd[0], cluster.store_ports[0].name
    assert not is_serving(member, client)
    run(cluster, 3)
    member.sync_ms = 2001
    assert not is_serving(member, client)
    member.sync_ms = 2000
    assert is_serving(member, client)
    member.pause()
    assert not is_serving(member, client)


def test_a_restore_takes_the_state_of_the_member_that_is_ahead():
    cluster, leader, follower, _ = start_etcd(3)
    follower.pause()
    send(cluster, leader, PUT)
    assert restore_etcd(cluster)
    assert [get_revision(member) for member in cluster.etcd] == [1002] * 3
